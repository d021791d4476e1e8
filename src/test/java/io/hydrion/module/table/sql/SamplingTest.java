package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.plan.Plan;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests RANDOM() and samples by properties that a folded, copied or moved call would break. */
class SamplingTest {
  private static final String TABLES =
      "WITH t AS (SELECT i FROM RANGE(3000) g(i)), r AS (SELECT i, RANDOM() x FROM t), s AS (SELECT"
          + " i FROM t USING SAMPLE 50%) ";

  private static Object run(String sql, long seed) {
    Plan plan = Sql.plan(TABLES + sql, List.of(), List.of(), 0, new Budget());
    return CpuEngine.execute(plan, Query.unlimited().seededBy(new Random(seed)))
        .slice(0, 1)
        .pages()
        .getFirst()
        .columns()
        .getFirst()
        .get(0);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      textBlock =
          """
          SELECT COUNT(DISTINCT x) = 3000 AND MIN(x) >= 0 AND MAX(x) < 1 AND ABS(AVG(x) - 0.5) < 0.05 FROM r
          SELECT COUNT(*) = 0 FROM t WHERE RANDOM() = RANDOM()
          SELECT SUM(RANDOM()) <> SUM(RANDOM()) FROM t
          SELECT MAX(x) < 0.5 AND MAX(x - x) = 0 FROM r WHERE x < 0.5
          SELECT COUNT(*) BETWEEN 500 AND 700 FROM t WHERE RANDOM() BETWEEN 0.4 AND 0.6
          SELECT COUNT(CASE FLOOR(RANDOM() * 2) WHEN 0 THEN 0 WHEN 1 THEN 1 END) = 3000 AND MIN(GREATEST(RANDOM(), 0.5)) = 0.5 FROM t
          SELECT COUNT(DISTINCT (SELECT RANDOM())) = 1 FROM t
          SELECT COUNT(DISTINCT i) > 2900 AND COUNT(DISTINCT j) = 10 FROM t, RANGE(10) g(j) WHERE RANDOM() < 0.5
          SELECT MIN(n) = 30 AND COUNT(*) < 100 FROM (SELECT COUNT(*) n FROM t GROUP BY i % 100 HAVING RANDOM() < 0.5)
          SELECT COUNT(*) = 3 AND SUM(k) = 3 FROM (SELECT FLOOR(RANDOM() * 3) k FROM t GROUP BY k)
          SELECT MAX(x) < 0.05 FROM (SELECT RANDOM() x FROM t ORDER BY x LIMIT 9)
          SELECT COUNT(*) < 20 FROM (SELECT i, ROW_NUMBER() OVER (ORDER BY RANDOM()) n FROM t) WHERE n = i + 1
          SELECT COUNT(*) = 10 FROM r a JOIN r b ON a.x = b.x WHERE a.i < 10
          SELECT COUNT(*) = 3000 FROM s FULL JOIN t ON s.i = t.i
          SELECT SUM(n) = 2 * MAX(n) FROM (SELECT COUNT(*) n FROM s GROUP BY ROLLUP(i % 2))
          SELECT COUNT(*) + (SELECT COUNT(*) FROM s) = 3000 FROM t WHERE i NOT IN (SELECT i FROM s)
          SELECT MIN((SELECT COUNT(*) FROM RANGE(2) g(j) WHERE j < x)) = 1 FROM r
          SELECT COUNT(*) = 5 FROM t WHERE RANDOM() < 1 AND EXISTS (SELECT 1 FROM RANGE(5) g(j) WHERE j = i)
          SELECT COUNT(DISTINCT t.i) = 7 AND MAX(i) > 7 FROM t TABLESAMPLE RESERVOIR(7 ROWS)
          SELECT COUNT(*) BETWEEN 20 AND 80 FROM t WHERE i < 1500 USING SAMPLE 100
          SELECT COUNT(*) BETWEEN 650 AND 850 FROM t a TABLESAMPLE BERNOULLI (50) JOIN t b TABLESAMPLE 50 PERCENT ON a.i = b.i
          SELECT COUNT(*) = 0 FROM (SELECT * FROM t) USING SAMPLE 0% (system)
          """)
  void property_holds(String sql) {
    assertThat(run(sql, 1)).isEqualTo(1L);
  }

  @Test
  void numbers_dependOnTheGenerator_notOnTheCachedPlan() {
    assertThat(run("SELECT RANDOM()", 1))
        .isEqualTo(run("SELECT RANDOM()", 1))
        .isNotEqualTo(run("SELECT RANDOM()", 2));
  }
}
