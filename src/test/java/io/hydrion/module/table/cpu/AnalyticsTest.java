package io.hydrion.module.table.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.Duck;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.testing.Integration;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests statistical aggregates, window frames and regular expressions on large tables. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class AnalyticsTest {
  private static final int ROWS = 3 * RowGroup.ROWS;
  private static final Table TABLE = numbers();

  private static Table numbers() {
    Rows rows = new Rows(Schema.builder().column("id", Type.I64).build());
    for (long i = 0; i < ROWS; i++) {
      rows.add(i);
    }
    return Table.empty(rows.schema()).with(rows);
  }

  private static List<String> rows(String sql, Query query, String... parameters) {
    Plan plan =
        Sql.plan(sql, List.of(new Plan.Scan("t", TABLE)), List.of(parameters), 0, new Budget());
    return Duck.rows(CpuEngine.execute(plan, query));
  }

  /**
   * Covers both ways of merging the threads' results: many groups are merged partition by
   * partition, and few groups in one step.
   */
  @ParameterizedTest
  @ValueSource(ints = {3, 10_000})
  @Integration
  void statistics_areTheSameOnSeveralThreads(int groups) {
    String sql =
        "SELECT MEDIAN(id), STDDEV(id), VAR_POP(DISTINCT id % 7), STRING_AGG(DISTINCT id % 11),"
            + " CORR(id, id % 1009), COVAR_POP(id, -id), MODE(id % 13), QUANTILE_DISC(id % 5, 0.9),"
            + " ARG_MAX(id::TEXT, id * 7919 % 200003), ARG_MIN(id, -id),"
            + " STRING_AGG(id, '' ORDER BY -id) FROM t GROUP BY id % ? ORDER BY MIN(id)";
    try (ExecutorService pool = Executors.newFixedThreadPool(2)) {
      Query parallel = new Query(pool, 3, Long.MAX_VALUE, Long.MAX_VALUE, Clock.system());
      assertThat(rows(sql, parallel, "" + groups))
          .isEqualTo(rows(sql, Query.unlimited(), "" + groups));
    }
  }

  @Test
  void percentiles_ofOneGroup_areSelectedOnSeveralThreads() {
    String sql =
        "SELECT MEDIAN(n) - 99999, QUANTILE_DISC(n * 7 % 200000, 0.25), MEDIAN(n % 3), MEDIAN(1)"
            + " FROM RANGE(200000) n";
    try (ExecutorService pool = Executors.newFixedThreadPool(2)) {
      Query parallel = new Query(pool, 3, Long.MAX_VALUE, Long.MAX_VALUE, Clock.system());
      assertThat(rows(sql, parallel))
          .containsExactly("5.000000e-01|4.999900e+04|1.000000e+00|1.000000e+00|");
    }
  }

  /** Evaluating any of these window frames separately for each row would take 10^10 steps. */
  @Test
  @Integration
  void wideFrames_takeNoQuadraticTime() {
    String sql =
        "SELECT COUNT(*) FROM (SELECT id, MAX(id) OVER w AS m, AVG(id) OVER w AS a, VAR_POP(id)"
            + " OVER w AS v, COUNT(*) OVER w AS n FROM t WINDOW w AS (ORDER BY id RANGE BETWEEN"
            + " 100000 PRECEDING AND CURRENT ROW)) WHERE m <> id OR a <> id - (n - 1) / 2.0 OR"
            + " ABS(v - (n * n - 1) / 12.0) > 1";
    assertThat(rows(sql, Query.unlimited())).containsExactly("0.000000e+00|");
  }

  @Test
  void sumOfAFrame_mayExceed64Bits() {
    String sql =
        "SELECT MAX(s) FROM (SELECT SUM(9000000000000000000 * (1 - id % 2 * 2)) OVER (ORDER BY id"
            + " %s ROWS 1 PRECEDING) AS s FROM t WHERE id < 9)";
    assertThat(rows(sql.replace("%s", ""), Query.unlimited())).containsExactly("9.000000e+18|");
    assertThat(rows(sql.replace("%s", "% 2"), Query.unlimited())).containsExactly("1.800000e+19|");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"SELECT MEDIAN(id) FROM t", "SELECT STRING_AGG('a', ?) FROM t WHERE id < 100"})
  @Integration
  void keptValues_countAsMemory(String sql) {
    Query small = new Query(Runnable::run, 1, 1 << 20, Long.MAX_VALUE, Clock.system());
    String[] separator = sql.contains("?") ? new String[] {"-".repeat(20_000)} : new String[0];
    assertThatThrownBy(() -> rows(sql, small, separator)).hasMessageContaining("bytes of memory");
  }

  /** Without a timeout, each of these queries would run for hours, the first on a single row. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT REGEXP_REPLACE(?, 'x*y|y{900}|x', '', 'g')",
        "SELECT MEDIAN(id) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING), ?::TEXT IS NULL FROM t"
      })
  @Integration
  void longComputations_timeOut(String sql) {
    Query brief = new Query(Runnable::run, 1, Long.MAX_VALUE, 1000, new TickingClock());
    assertThatThrownBy(() -> rows(sql, brief, "x".repeat(1 << 20)))
        .hasMessageContaining("took longer");
  }

  /** A clock that advances by two nanoseconds each time it is read. */
  private static final class TickingClock implements Clock {
    private long nanos;

    @Override
    public long millis() {
      return 0;
    }

    @Override
    public long micros() {
      return 0;
    }

    @Override
    public long nanos() {
      nanos += 2;
      return nanos;
    }
  }
}
