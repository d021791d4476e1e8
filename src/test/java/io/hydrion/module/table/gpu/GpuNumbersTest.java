package io.hydrion.module.table.gpu;

import static io.hydrion.module.table.expression.Function.MULTIPLY;
import static io.hydrion.module.table.expression.Function.OR_ZERO;
import static io.hydrion.module.table.gpu.NumberPlans.sql;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.Duck;
import io.hydrion.testing.TestSeed;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Arithmetic gives the values and the errors of the CPU. */
class GpuNumbersTest extends GpuFixture {
  /** Returns a table with each pair of some numbers at the limits of their types. */
  private static Table extremes() {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .nullable("d", Type.F64)
            .nullable("e", Type.F64)
            .nullable("any", Type.I64)
            .nullable("n", Type.I64)
            .build();
    double infinity = Double.POSITIVE_INFINITY;
    Double[] doubles = {2.5, 0.0, 1.0, -1e300, null, Double.NaN, infinity, -infinity, 5e-324};
    Long[] longs = {Long.MIN_VALUE, Long.MAX_VALUE, 0L, null, -7L, 7L, 20L, -20L, 1L << 40};
    Rows rows = new Rows(schema);
    for (int i = 0; i < 81; i++) {
      rows.add((long) i, doubles[i % 9], doubles[i / 9], longs[i % 9], longs[2 + i % 7]);
    }
    return Table.empty(schema).with(rows);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT id FROM t ORDER BY d, id",
        "SELECT id FROM t ORDER BY d DESC NULLS LAST, e NULLS FIRST",
        "SELECT id FROM t ORDER BY \"any\" DESC, e * 2, id LIMIT 20 OFFSET 3",
        "SELECT d, COUNT(*), MIN(e), MAX(\"any\") FROM t GROUP BY d ORDER BY d",
        "SELECT COUNT(*), SUM(u.id) FROM t JOIN t u ON t.d = u.e",
        "SELECT id FROM t WHERE id % 7 = 0",
        "SELECT CAST(n AS REAL) * CAST(id / 7::FLOAT8 AS REAL), CAST(d AS REAL) FROM t WHERE id % 9"
            + " NOT IN (3, 8)",
        "SELECT SQRT(ABS(d) * id), SQRT(-0e0 * id), POWER(d * id / 3, 2) FROM t WHERE id % 9 NOT IN"
            + " (3, 8)",
        "SELECT n % 7, n % -7, n % (2 * id - 81), \"any\" % 3, -n, ABS(n), -d, ABS(d) FROM t",
        "SELECT n / 7, n / -7, n / (2 * id - 81), n / NULLIF(id, 0), n * 0.5 % 0.3 FROM t",
        "SELECT id / 0.3, id * 0.1 / 0.1, id * 0.01 / (id + 0.5) + 1, ROUND(d), ROUND(-e) FROM t",
        "SELECT SUM(id * 0.25), AVG(id * 0.1), STDDEV(id), MAX(id) / 7.0 FROM t WHERE id / 8.0 <"
            + " 9.5",
        "SELECT FLOOR(id / -2.5), SUM(CASE WHEN id > 40 THEN id * 1.50 ELSE 0 END) FROM t GROUP BY"
            + " 1 ORDER BY 1",
        "SELECT id FROM t WHERE id < (SELECT 0.2 * AVG(id) FROM t) ORDER BY id",
        "SELECT CASE WHEN n <> 0 THEN id / n WHEN id = 0 THEN 0 ELSE 100 / id END FROM t",
        "SELECT CASE WHEN n = 0 THEN 0 WHEN id / n > 1 THEN 1 END FROM t",
        "SELECT n % 3, COUNT(*) FROM t GROUP BY 1 ORDER BY 1",
        "SELECT d < e, d = e, d > 1, d >= 1, d <> 1, d < 1, d <= 1, d = 1 FROM t"
      })
  void numbers_atTheLimitsOfTheirTypes(String text) {
    assertSameOrder(sql(text, extremes()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "id % n",
        "id / n",
        "d / (d * 2)",
        "id / (n * 0.0001) > 1",
        "CASE WHEN n > 0 THEN id / n END + id / n"
      })
  void divisionByZero_isLeftToTheCpu(String quotient) {
    String text = "SELECT MAX(" + quotient + ") FROM t";
    assertThatThrownBy(() -> engine.execute(sql(text, extremes()), Query.unlimited(), Choice.GPU))
        .hasMessage("DEVICE GPU: a division by zero");
    assertThatThrownBy(() -> CpuEngine.execute(sql(text, extremes()), Query.unlimited()))
        .hasMessage("division by zero");
    assertSame(sql(text + " WHERE n <> 0 AND d <> 0", extremes()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "MAX(\"any\" + id)",
        "MAX(\"any\" - id)",
        "MAX(\"any\" * 2)",
        "MAX(-\"any\")",
        "MAX(ABS(\"any\"))",
        "MAX(CAST(\"any\" AS INT))",
        "MAX(CAST(\"any\" AS DECIMAL(9, 2)))"
      })
  void overflow_isFoundInTheRowsThatHaveIt(String aggregate) {
    String text = "SELECT " + aggregate + " FROM t";
    assertIsOutOfRange(sql(text, extremes()));
    assertSameOrder(sql(text + " WHERE id % 9 BETWEEN 2 AND 7", extremes()));
  }

  @Test
  void negativeZero_keepsItsSign() {
    Schema schema = Schema.builder().column("d", Type.F64).build();
    Table table = Table.empty(schema).with(new Rows(schema).add(-0.0).add(-0.0));
    for (String text :
        List.of("MIN(d) FROM t", "MAX(d) FROM t", "d FROM t GROUP BY d", "DISTINCT d FROM t")) {
      assertThat(onGpu(sql("SELECT " + text, table)).pages().getFirst().columns().getFirst().get(0))
          .as(text)
          .hasToString("-0.0");
    }
  }

  @Test
  void sumBeyond64Bits_isLeftToTheCpu() {
    Plan sum = sql("SELECT SUM(\"any\") FROM t WHERE \"any\" > 0", extremes());
    assertThatThrownBy(() -> onGpu(sum)).hasMessage("DEVICE GPU: a value that is out of range");
    assertThat(Duck.rows(onCpu(sum))).containsExactly("8.301036e+19|");
  }

  @Test
  void floatsThatOverflow_areLeftToTheCpu() {
    assertIsOutOfRange(sql("SELECT d * 1e10 FROM t", extremes()));
    assertIsOutOfRange(sql("SELECT SUM(d * 1e8) FROM t WHERE d = -1e300", extremes()));
    assertIsOutOfRange(sql("SELECT CAST(d AS REAL) FROM t", extremes()));
    Plan variance = sql("SELECT VAR_POP(d * 1e8) FROM t WHERE d = -1e300", extremes());
    assertThatThrownBy(() -> onGpu(variance)).hasMessageEndingWith("out of range");
  }

  @ParameterizedTest
  @ValueSource(strings = {"d * 1e-10", "d / 1e10", "CAST(d AS REAL)", "POWER(d, 2)", "d * e * 0.1"})
  void floatsThatUnderflow_areLeftToTheCpu(String value) {
    String text = "SELECT " + value + " FROM t WHERE id % 9 <> 3";
    assertThatThrownBy(() -> onGpu(sql(text, extremes()))).hasMessageEndingWith("out of range");
    assertThatThrownBy(() -> onCpu(sql(text, extremes()))).hasMessageContaining("too close to 0");
    assertSameOrder(sql(text + " AND id % 9 < 8 AND id < 72", extremes()));
  }

  @Test
  void productOfAnEarlierDialect_runsOnTheGpuUnlessItUnderflows() {
    Function<String, Plan> square =
        rows -> {
          Plan d = sql("SELECT d FROM t WHERE " + rows, extremes());
          Expression product = Expressions.call(MULTIPLY, d.column(0), d.column(0));
          return new Plan.Project(d, List.of(Expressions.call(OR_ZERO, product)), List.of("y"));
        };
    assertSameOrder(square.apply("id % 9 NOT IN (3, 8)"));
    Plan tiny = square.apply("id % 9 = 8");
    assertThatThrownBy(() -> onGpu(tiny)).hasMessageEndingWith("out of range");
    assertThat(onCpu(tiny).rows()).isPositive();
  }

  /** Beyond 2^53, converting the digits and then dividing them would round twice. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 9, 17, 18})
  void largeDecimals_becomeTheDoublesOfTheCpu(int scale) {
    Random random = new Random(TestSeed.get());
    Schema schema = Schema.builder().column("p", Type.decimal(18, scale)).build();
    Rows rows = new Rows(schema);
    long most = 999_999_999_999_999_999L;
    LongStream.concat(random.longs(1000, 1L << 53, most), LongStream.of(0, 1, most))
        .flatMap(n -> LongStream.of(n, -n, n >> 6, n & -256))
        .forEach(n -> rows.add(n));
    LongStream.rangeClosed(-5, 5).forEach(n -> rows.add((1L << 53) + n));
    assertSameOrder(
        sql("SELECT CAST(p AS DOUBLE PRECISION) FROM t", Table.empty(schema).with(rows)));
  }
}
