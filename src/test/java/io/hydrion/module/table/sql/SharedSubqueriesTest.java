package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.PlanTest;
import io.hydrion.module.table.plan.RowOrder;
import io.hydrion.module.table.plan.ScanUsage;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which subqueries are computed once for all their uses, and which are copied. */
class SharedSubqueriesTest {
  private static final Table TABLE = table();

  private static Table table() {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .nullable("k", Type.I64)
            .column("x", Type.F64)
            .build();
    Rows rows = new Rows(schema);
    for (long i = 0; i < 1000; i++) {
      rows.add(i, i % 10, i / 7.0);
    }
    return Table.empty(schema).with(rows);
  }

  /** The table has two names, so that a test can count the scans of one of them. */
  private static Plan plan(String sql) {
    List<Plan.Scan> tables = List.of(new Plan.Scan("t", TABLE), new Plan.Scan("u", TABLE));
    return Sql.plan(sql, tables, List.of(), 0, new Budget());
  }

  private static String explain(String sql) {
    return Explain.explain(Optimizer.optimize(plan(sql)));
  }

  private static List<List<Object>> run(Plan plan) {
    return PlanTest.rows(CpuEngine.execute(plan, Query.unlimited()));
  }

  @ParameterizedTest
  @ValueSource(strings = {"JOIN", "LEFT JOIN", "RIGHT JOIN"})
  void correlatedSubquery_inTheRightSideOfAJoin_leavesTheJoinsCondition(String join) {
    Schema schema = Schema.builder().nullable("a", Type.I32).nullable("b", Type.I32).build();
    Rows two = new Rows(schema);
    two.add(1L, 10L);
    two.add(2L, 20L);
    List<Plan.Scan> tables = List.of(new Plan.Scan("t", Table.empty(schema).with(two)));
    for (String rows : List.of("t", "w")) {
      String sql =
          "WITH w AS (SELECT * FROM t ORDER BY a LIMIT 9) SELECT o.a, d.m FROM # o "
              + join
              + " (SELECT a, (SELECT MIN(b) FROM # i WHERE i.b < x.b) m FROM t x) d ON o.a = d.a";
      assertThat(run(Sql.plan(sql.replace("#", rows), tables, List.of(), 0, new Budget())))
          .containsExactlyInAnyOrder(Arrays.asList(1L, null), List.of(2L, 10L));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT id, k FROM t ORDER BY k LIMIT 50",
        "SELECT id, ROW_NUMBER() OVER (ORDER BY k) k, LAG(x) OVER (ORDER BY x) y FROM t",
        "SELECT k id, CAST(SUM(x) AS BIGINT) k FROM t GROUP BY 1",
        "SELECT id, k FROM t WHERE RANDOM() < 0.5",
        "SELECT id, k FROM u WHERE EXISTS (SELECT 1 FROM t WHERE t.id = u.k) LIMIT 5"
      })
  void subqueryWhoseRowsMayVary_isComputedOnce(String subquery) {
    List<String> uses =
        List.of(
            "WITH s AS (%s) SELECT a.k FROM s a JOIN s b ON a.k = b.id WHERE a.id = 1 AND b.k = 2",
            "WITH s AS (%s) SELECT id FROM s WHERE k = (SELECT MAX(k) FROM s)",
            "SELECT s.k FROM (%s) s FULL JOIN u ON s.id = u.id WHERE s.id IS DISTINCT FROM 3",
            "SELECT k, COUNT(*) FILTER (WHERE id > 1) FROM (%s) s GROUP BY ROLLUP (k)",
            "SELECT id FROM u WHERE k NOT IN (SELECT k FROM (%s) s)",
            "SELECT id FROM u WHERE k <> ANY (SELECT k FROM (%s) s)",
            "SELECT id FROM u WHERE (SELECT MAX(k) FROM (%s) s) BETWEEN id AND k",
            "SELECT id FROM (%s) s WHERE EXISTS (SELECT 1 FROM u WHERE u.id < s.k)",
            "SELECT id, (SELECT id FROM u WHERE u.k < s.k ORDER BY x LIMIT 1) FROM (%s) s");
    for (String use : uses) {
      String sql = use.formatted(subquery);
      assertThat(explain(sql)).as(sql).containsOnlyOnce("Scan t");
      assertThat(RowOrder.matters(plan(sql))).as(sql).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT id FROM t WHERE NOT EXISTS (SELECT 1 FROM u WHERE u.k = t.id AND u.x > 1)",
        "SELECT id FROM t WHERE k NOT IN (SELECT k FROM u WHERE u.id = t.id)",
        "SELECT COALESCE((SELECT x FROM u WHERE u.id IS NOT DISTINCT FROM t.k), 0) FROM t",
        "SELECT (SELECT COUNT(*) + t.x FROM u WHERE u.k = t.id AND u.id = t.k) FROM t"
      })
  void subqueryThatIsCorrelatedByEqualities_readsTheOuterRowsOnce(String sql) {
    assertThat(explain(sql)).containsOnlyOnce("Scan t").doesNotContain("Shared");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "k IN (SELECT k FROM u)",
        "EXISTS (SELECT 1 FROM u WHERE u.k = t.id)",
        "x > (SELECT AVG(x) FROM u WHERE u.k = t.k)"
      })
  void subqueryThatFiltersRows_isAnInnerJoin_whichCanBeReordered(String condition) {
    assertThat(explain("SELECT id FROM t WHERE " + condition))
        .containsOnlyOnce("Join")
        .contains("Join INNER on");
  }

  @Test
  void lateralJoin_isEvaluatedOnlyForTheRowsThatWhereLeaves() {
    String sql =
        """
        SELECT l.id FROM t a, t b, LATERAL (SELECT id FROM u WHERE u.k < a.k + b.k LIMIT 1) l
        WHERE a.id = b.id AND a.id = 7
        """;
    assertThat(explain(sql).lines())
        .filteredOn(line -> line.contains("Aggregate"))
        .singleElement()
        .asString()
        .endsWith("(about 1 rows)");
  }

  @Test
  void windowOfCorrelatedSubquery_isComputedOnce() {
    assertThat(
            explain(
                """
                SELECT (SELECT MAX(id) FROM
                  (SELECT id, ROW_NUMBER() OVER (ORDER BY k) n FROM t WHERE t.id > o.id) s
                  WHERE EXISTS (SELECT 1 FROM u WHERE u.id < s.n))
                FROM u o
                """))
        .containsOnlyOnce("Scan t");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "WITH s AS (SELECT id + 1 n FROM t WHERE k > 0) SELECT * FROM s a JOIN s b USING (n)",
        "WITH s AS (SELECT k, COUNT(*) n FROM t GROUP BY k)"
            + " SELECT a.n - b.n FROM s a, s b WHERE a.k = 1 AND b.k = 2",
        "SELECT t.id, COUNT(*) FROM t, u GROUP BY ROLLUP (t.id)"
      })
  void subqueryThatIsCheaperToRepeat_isCopied(String sql) {
    assertThat(explain(sql)).doesNotContain("Shared").containsSubsequence("Scan t", "Scan t");
  }

  @Test
  void largeJoin_isSharedOnlyIfItDropsMostRows() {
    String sql =
        "SELECT i, COUNT(*) FROM RANGE(10000000) g (i) JOIN t ON i %% 1000 = id WHERE id < %s GROUP"
            + " BY ROLLUP (i)";
    assertThat(explain(sql.formatted(20))).containsOnlyOnce("Scan t");
    assertThat(explain(sql.formatted(200))).doesNotContain("Shared");
  }

  @Test
  void explain_showsSharedInputOnce_withTheColumnsOfAllUses() {
    String sql =
        """
        WITH s AS (SELECT k, MIN(id) low, MAX(id) high, COUNT(*) unused FROM t GROUP BY k)
        SELECT low FROM s UNION ALL SELECT high FROM s
        """;
    assertThat(explain(sql).lines().map(String::strip))
        .filteredOn(line -> !line.startsWith("Project"))
        .containsExactly(
            "Union (about 20 rows)",
            "Shared #1 (about 10 rows)",
            "Aggregate MIN(id) AS low, MAX(id) AS high by k (about 10 rows)",
            "Scan t (about 1000 rows)",
            "Shared #1, as above (about 10 rows)");
  }

  @Test
  void sharedSubquery_keepsItsOrder() {
    String sql =
        """
        WITH s AS (SELECT id FROM t ORDER BY id DESC LIMIT 900)
        (SELECT id FROM s LIMIT 1) UNION ALL (SELECT id FROM s LIMIT 1 OFFSET 899)
        """;
    assertThat(run(plan(sql))).containsExactly(List.of(999L), List.of(100L));
  }

  @ParameterizedTest
  @Timeout(60)
  @ValueSource(
      strings = {
        "SELECT a.id, a.k + b.k k FROM %1$s a JOIN %1$s b ON a.id = b.id AND a.k = b.k",
        "SELECT id, SUM(k)::BIGINT k FROM (TABLE %1$s UNION ALL TABLE %1$s) z WHERE id >= 0 GROUP"
            + " BY id",
        "SELECT id, k + (SELECT MAX(k) FROM %1$s b WHERE b.id = a.id) k FROM %1$s a"
      })
  void chainOfQueriesThatUseThePreviousTwice_takesLinearTime(String link) {
    StringBuilder sql = new StringBuilder("WITH s0 AS (SELECT id, k FROM t)");
    for (int i = 0; i < 30; i++) {
      sql.append(", s%s AS (%s)".formatted(i + 1, link.formatted("s" + i)));
    }
    Plan plan = plan(sql + " SELECT k FROM s30 WHERE id = 3").replaceScans(scan -> scan);
    assertThat(Explain.explain(Optimizer.optimize(plan)).lines()).hasSizeLessThan(1000);
    assertThat(ScanUsage.of(plan)).containsOnlyKeys(TABLE);
    assertThat(run(plan)).containsExactly(List.of(3L << 30));
  }

  @Test
  void depth_countsSharedSubqueriesAtTheirDeepestUse() {
    StringBuilder sql = new StringBuilder("WITH s0 AS (SELECT id FROM t)");
    StringBuilder all = new StringBuilder(" TABLE s0");
    for (int i = 1; i <= 5; i++) {
      String query = "(SELECT id FROM ".repeat(60) + "s" + (i - 1) + " LIMIT 9)".repeat(60);
      sql.append(", s%s AS %s".formatted(i, query));
      all.append(" UNION ALL TABLE s").append(i);
    }
    assertThatThrownBy(() -> plan(sql.toString() + all)).hasMessageContaining("deeper than 250");
  }
}
