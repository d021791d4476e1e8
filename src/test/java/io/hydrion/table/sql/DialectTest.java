package io.hydrion.table.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Statements that Calcite by itself would read differently from DuckDB (decision 193). */
class DialectTest {
  private static final String TABLES =
      "WITH t(a, b) AS (VALUES (1, 5), (2, 0), (3, 5), (4, 7)), u(a, c) AS (VALUES (1, 1), (9, 2))"
          + " ";

  private static Duck duck;

  @BeforeAll
  static void open() throws SQLException {
    duck = new Duck();
  }

  @AfterAll
  static void close() throws SQLException {
    duck.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT COUNT(*) FROM t, t s RIGHT JOIN u ON s.a = u.a",
        "SELECT COUNT(*) FROM t, t s JOIN t r ON r.a = s.a FULL JOIN u ON s.a = u.a, u v",
        "SELECT * FROM (SELECT 2 AS c) v, t NATURAL JOIN u",
        "SELECT a FROM t LEFT JOIN u USING (a) JOIN t s USING (a) ORDER BY 1",
        "SELECT SUM(b) OVER (w ROWS 1 PRECEDING) FROM t WINDOW w AS (ORDER BY a) ORDER BY a",
        "SELECT SUM(a) OVER (w ORDER BY a) FROM t WINDOW w AS (PARTITION BY b) ORDER BY a",
        "SELECT SUM(a) OVER (w ROWS 1 PRECEDING) FROM t"
            + " WINDOW v AS (PARTITION BY b), w AS (v ORDER BY a) ORDER BY a",
        "SELECT -a AS a FROM t ORDER BY a + 0",
        "SELECT -a AS a FROM t ORDER BY a DESC NULLS LAST",
        "SELECT SUM(a) AS b FROM t GROUP BY ROLLUP(b) HAVING b = 5",
        "SELECT SUM(a) AS a FROM t GROUP BY b HAVING a = 2",
        "SELECT -a AS n FROM t ORDER BY n + 0",
        "SELECT b, SUM(a) AS a FROM t GROUP BY b ORDER BY SUM(a) DESC, b",
        "SELECT -a AS a FROM t QUALIFY ROW_NUMBER() OVER (ORDER BY a) = 1",
        "SELECT * FROM (SELECT a FROM t ORDER BY a DESC) LIMIT 2",
        ", w AS (SELECT a FROM t ORDER BY b DESC, a) SELECT a + 1 FROM w WHERE a > 1",
        "SELECT (SELECT c FROM u WHERE u.a = t.a ORDER BY c) FROM t ORDER BY a",
        "SELECT (SELECT SUM(b + c) + SUM(b) FILTER (WHERE c = 1) FROM u) FROM t ORDER BY a",
        "SELECT a ISNULL, a + 1 NOTNULL AS notnull FROM u",
        "SELECT (a + 1) || '//', a * 2 || '' FROM t ORDER BY a -- //",
        "SELECT 'ｚ' < '😁', '😀' BETWEEN 'ｚ' AND '😁'",
        "SELECT TIMESTAMP '1969-12-31T10:00:00.25', TIMESTAMP '2024-01-01 10:00'",
        "SELECT DATE '2024-1-5', TIMESTAMP '2024-1-5 1:2:3', DATE '1582-10-10' - DATE '1500-01-01'",
        "SELECT date::DATE, CAST(date AS DATE), DATE(date), YEAR(date), DATE_TRUNC('month', date)"
            + " FROM (SELECT DATE '2024-02-03' AS date)",
      })
  void statement_givesTheAnswerOfDuckDb(String sql) throws SQLException {
    assertThat(duck.actual(TABLES + sql)).isEqualTo(duck.expected(TABLES + sql));
  }

  @ParameterizedTest
  @ValueSource(strings = {"date", "time", "timestamp", "uuid", "stream", "monday", "user", "pi"})
  void commonName_needsNoQuotes(String name) throws SQLException {
    statement_givesTheAnswerOfDuckDb(
        "SELECT #, MAX(v.#) FROM t v(#, b) WHERE # > 1 GROUP BY # ORDER BY #".replace("#", name));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          SELECT b FROM t ANTI JOIN u ON b = c > use EXISTS
          SELECT b FROM t SEMI JOIN u USING (a) > use EXISTS
          SELECT * FROM t RIGHT JOIN u USING (a) JOIN t s USING (A) > use ON
          SELECT a FROM t NATURAL JOIN u NATURAL FULL JOIN t s > use ON
          SELECT a + 1 || '0' FROM t > brackets
          SELECT a || 1 / 2 FROM t > brackets
          SELECT 7 // 2 > neither a comment
          SELECT a FROM t LIMIT 1.0 > whole numbers
          SELECT LAG(a, 0.1) OVER (ORDER BY a) FROM t > can't be computed
          SELECT (SELECT SUM(b) FROM u) FROM t > outer query
          SELECT 'a' LIKE '%%' ESCAPE '%' > escape character
          SELECT DATE '1500-02-29' > not a valid DATE
          SELECT SUM(a) OVER (w ROWS 1 PRECEDING EXCLUDE TIES) FROM t WINDOW w AS (ORDER BY a) > EXCLUDE
          SELECT SUM(a) OVER w FROM t WINDOW v AS (w), w AS (v) > refers to itself
          """)
  void statement_isRefused(String sql, String reason) {
    assertThatThrownBy(() -> duck.actual(TABLES + sql)).hasMessageContaining(reason);
  }

  @Test
  void twoSlashes_doNotCutOffTheConditionOfAChange() {
    assertThatThrownBy(() -> new ChangeParser("DELETE FROM t WHERE a < 9 // 2", List.of()).parse())
        .hasMessageContaining("neither a comment");
  }

  @ParameterizedTest
  @ValueSource(strings = {"DESC) LIMIT 2", "LIMIT 1) LIMIT 3", "LIMIT 2) ORDER BY a DESC LIMIT 1"})
  void queryInBrackets_takesAnotherLimit(String end) throws SQLException {
    String sql = "(SELECT a FROM (VALUES (1), (2), (3)) t(a) ORDER BY a " + end;
    assertThat(duck.actual(sql)).isEqualTo(duck.expected(sql));
  }
}
