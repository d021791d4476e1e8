package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SqlChange;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests SQL statements that unmodified Calcite would interpret differently from PostgreSQL and
 * DuckDB (decision 26).
 */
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
        "SELECT a + b AS n, -a AS b FROM t WHERE n > 3 AND b > 0 AND n IN (SELECT c * 4 FROM u)",
        "SELECT a + 1 AS n, COUNT(*) FROM t JOIN u USING (a) WHERE N = 2 GROUP BY n",
        "SELECT COUNT(DISTINCT (b, a % 2)), COUNT(DISTINCT (NULLIF(b, 5), NULL)), COUNT((a, b))"
            + " FROM t",
        "SELECT COUNT(DISTINCT (x, y)) FROM (VALUES ('a,', ''), ('a', ','), ('', NULL), (NULL, ''))"
            + " v(x, y)",
        "SELECT PRINTF('%% %5s|%-5s|%.1s|%03d|%+d|%X|%,d', 'a', 'b', 'cd', -a, b, -255, 1000) FROM"
            + " t",
        "SELECT PRINTF('%f %8.2f %.1e %g', 1.5, -2.0 / 3, 12345.6, 0.25), PRINTF('%2$s', 1, 'a')",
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
        ", U2 AS (SELECT 1) SELECT * FROM (WITH T AS (SELECT 7) SELECT * FROM t, u2)",
        "SELECT COALESCE(NULLIF(a, 1), '10') > '3', (a > 1) = 2, 1 = (a > 1) FROM t ORDER "
            + "BY a",
        "SELECT 1 /***/ + 1 /*+ a */, '/* /*', E'a\\tb\\\\q'",
        "SELECT (a IS DISTINCT FROM 1) < (b = 5), a = 1 OR a BETWEEN 2 AND 3 AND b = 5 FROM" + " t",
        "SELECT UPPER('ŉﬁᾳé'), LOWER('İΑΣ'), 'İ' ILIKE 'i'",
        "SELECT * FROM (SELECT 9 AS a) v, t JOIN u USING (a)",
        "SELECT b FROM t FULL JOIN u USING (a) WHERE a > 2 ORDER BY a DESC",
        "SELECT a, SUM(c) FROM t FULL JOIN u USING (a) GROUP BY a HAVING a > 3 ORDER BY -a",
        "SELECT a FROM t RIGHT JOIN u USING (a) CROSS JOIN (SELECT 1) v WHERE a > 2",
        "SELECT LTRIM(' a '), RTRIM(' a '), RTRIM('éäé😀', '😀é'), TRIM(LEADING 'ba' FROM "
            + "'abca')",
        "SELECT IFNULL(NULLIF(a, 1), 7), SIGN(a - 2), SIGN(a * -0.1), SIGN(b / 9) FROM t",
        "SELECT BOOL_OR(a > 3), BOOL_AND(a > 3), BOOL_OR(a > 3) FILTER (WHERE a > 9) FROM t",
        "SELECT ROUND(a * -5, -1), ROUND(14.99, -1), ROUND(a * 75e0, -2), ROUND(26e16, -17)"
            + " FROM t",
        "SELECT TIMESTAMP '2024-01-01 10:00:00+00:00', '2024-01-01T10:00:00Z'::TIMESTAMP(6)",
        "SELECT c, *, u.*, * FROM t JOIN u USING (a)",
        "SELECT * FROM t JOIN u USING (a) GROUP BY a, b, c",
        "SELECT * FROM t, LATERAL (SELECT a + 1 AS z) ORDER BY -z",
        "SELECT unknown, NOT unknown IS NOT UNKNOWN FROM (SELECT TRUE AS unknown)",
        "SELECT 0 IN (SELECT NULLIF(c, 1) FROM u) IS TRUE, 0 IN (SELECT NULLIF(c, 7) FROM u)"
            + " IS NOT FALSE, 3 IN (SELECT NULLIF(c, 2) FROM u) IS NOT FALSE",
        "SELECT ((a IN (SELECT NULLIF(c, 1) FROM u)) = (b > 9)) IS TRUE FROM t ORDER BY a",
        "SELECT b AS a FROM t GROUP BY b HAVING COUNT(*) FILTER (WHERE a = 2) > 0",
        "SELECT SUM(b) AS a FROM t HAVING COUNT(*) FILTER (WHERE a = 2) > 0",
        "SELECT a <> ALL (SELECT c FROM u WHERE c = b INTERSECT SELECT a FROM t x"
            + " WHERE EXISTS (SELECT c FROM u WHERE c > 1 ORDER BY c LIMIT 1)) FROM t ORDER BY a",
        "SELECT EXTRACT(EPOCH FROM d - a), DATE_PART('epoch', d - 1 - NULLIF(a, 2))"
            + " FROM t, (SELECT DATE '1970-01-03' AS d) ORDER BY a",
        "SELECT m, (SELECT COUNT(*) FROM u WHERE c < b) FROM (SELECT b, a + 1 m FROM t) ORDER BY 1",
        "SELECT m, m IN (SELECT c FROM u WHERE c < b)"
            + " FROM (SELECT b, (SELECT MAX(c) FROM u WHERE c < t.a) m FROM t) ORDER BY 1, 2",
        "SELECT a, b, (SELECT COUNT(*) FROM u WHERE c < t.b - t.a OR t.a IS NULL) FROM t"
            + " GROUP BY ROLLUP(b, a) ORDER BY 1, 2",
        "SELECT a ISNULL, a + 1 NOTNULL AS notnull FROM u",
        "SELECT GROUPING(a, b::TEXT) FROM t GROUP BY ROLLUP(a, b::TEXT) ORDER BY 1",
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
          SELECT TRUE IS DISTINCT FROM FALSE < TRUE > chain of comparisons
          SELECT TRUE < FALSE = ANY (SELECT TRUE) > chain of comparisons
          SELECT SUM(a) WITHIN DISTINCT (b) FROM t > WITHIN DISTINCT
          SELECT LAG(DISTINCT a) OVER (ORDER BY a) FROM t > DISTINCT
          SELECT SUM(a) OVER (ORDER BY a ROWS 2 PRECEDING DISALLOW PARTIAL) FROM t > PARTIAL
          SELECT TRY_CAST('2024-01-02' AS DATE FORMAT 'YYYY-DD-MM') > FORMAT
          SELECT CAST('a' AS VARCHAR CHARACTER SET latin1) > CHARACTER SET
          SELECT NOW()::TIMESTAMP(0) > TIMESTAMP(0)
          SELECT 1::INT ARRAY > ARRAY
          SELECT NOW() + INTERVAL '1' DECADE > needs a unit
          SELECT NOW() + INTERVAL '1.5' DAY > fraction
          SELECT NOW() + INTERVAL '1.55' SECOND(1) > precision
          SELECT (NOW(), NOW()) OVERLAPS (NOW(), NOW()) > OVERLAPS
          SELECT b'01' FROM t > alias
          SELECT E'\\xc3\\xa9' > escapes
          SELECT U&'\\+01F600' > can't be computed
          SELECT '\\x41\\x42'::BYTES > escapes
          SELECT 1 /* /* */ + 1 -- */ > comment
          SELECT 1e1000 > 1000 digits
          SELECT 1::NUMERIC(1001) > 1000 digits
          SELECT ROUND(9223372036854775807, -1)::BIGINT > out of range
          SELECT RANDOM() r FROM t WHERE r < 0.5 > two clauses
          SELECT 1 FROM t JOIN u ON RANDOM() < 0.5 > can't be in ON
          SELECT (SELECT c FROM u WHERE c < b ORDER BY RANDOM() LIMIT 1) FROM t > correlated
          SELECT 1 FROM t, LATERAL (SELECT a + RANDOM()) v > correlated
          SELECT (SELECT COUNT(*) FROM generate_series(1, a) v) FROM t > series of an outer column
          SELECT 1 FROM t HAVING EXISTS (SELECT RANK() OVER (ORDER BY c) FROM u) > HAVING
          SELECT 1 FROM generate_series(1, (SELECT 2)) v > in this place
          SELECT 1 FROM t, u USING SAMPLE 1 > join can't be sampled
          SELECT 1 FROM t TABLESAMPLE SYSTEM (1) REPEATABLE (1) > seed
          SELECT 1 FROM t USING SAMPLE 101% > constant size
          SELECT SUM(a) n FROM t WHERE n = 1 > Aggregate
          SELECT PRINTF('%d', 'a') > can't format
          SELECT FORMAT('%s %s', 1) > a value for each
          SELECT a BY b FROM t > BY
          SELECT a FROM t TABLESAMPLE SUBSTITUTE('a') > TABLESAMPLE
          SELECT * FROM t PIVOT (COUNT(*) FOR a IN (1, NULL)) > PIVOT
          SELECT a FROM t ORDER BY 1.5 > position
          SELECT a FROM t LIMIT 1, 2 OFFSET 3 > LIMIT
          , T AS (SELECT 1) SELECT 1 > twice
          SELECT 1.0_1 > can't contain _
          SELECT * FROM ((SELECT a FROM t ORDER BY a LIMIT 3) OFFSET 1) > offset
          SELECT -a AS a FROM t WINDOW a AS () ORDER BY a + 0 > both a window
          SELECT 'true' LIKE 'true' = ANY (SELECT TRUE) > brackets
          SELECT TRUE BETWEEN TRUE AND FALSE = ANY (SELECT TRUE) > brackets
          SELECT EXTRACT(EPOCH FROM NOW() - 1) > whole days
          SELECT EXTRACT(EPOCH FROM CURRENT_DATE - 1.5) > whole days
          SELECT 7 // 2 > neither a comment
          SELECT * FROM t GROUP BY ALL > name the columns
          SELECT (SELECT MAX(c) FROM u WHERE c < b) FROM t GROUP BY ALL > name the keys
          SELECT a + COUNT(*) FROM t GROUP BY ALL > not being grouped
          SELECT DISTINCT ON (2) * FROM t > name the column
          SELECT DISTINCT ON (a) a FROM t QUALIFY RANK() OVER (ORDER BY b) = 1 > QUALIFY
          SELECT DISTINCT ON (a) a FROM t ORDER BY (SELECT 1) > subquery
          SELECT GENERATE_SERIES(1, 3) > is a table
          SELECT * FROM RANGE(1, 3, 0) > can't be 0
          SELECT * FROM RANGE(0.5, 3) > integers
          SELECT * FROM RANGE(1, 2, 3, 4) > integers
          SELECT * FROM RANGE(CURRENT_DATE, CURRENT_DATE) > INTERVAL
          SELECT * FROM RANGE(-9223372036854775807, 9223372036854775807) > at most
          SELECT * FROM RANGE(60000000) v, RANGE(60000000) w > at most
          SELECT * FROM RANGE(DATE '2024-01-31', DATE '2025-01-01', INTERVAL 1 MONTH) > 28th
          SELECT * FROM RANGE(NOW(), NOW(), INTERVAL '1 month 1 day') > no fixed length
          SELECT CORR(DISTINCT a, b) FROM t > DISTINCT
          SELECT STRFTIME(NOW(), '%Q') > no format %Q
          SELECT TO_CHAR(NOW(), 'DDth') > no pattern at 'th'
          SELECT TO_DATE('1', 'Q') > use STRPTIME
          SELECT NOW() + INTERVAL 1 DAY * (a / 2.0) FROM t > whole number
          SELECT TO_CHAR(NOW(), '%Y') > no pattern
          SELECT STRPTIME('2023-02-29', '%Y-%m-%d') > is not a time like
          SELECT TRY_STRPTIME('1', '%U') > format of STRPTIME
          SELECT MAKE_DATE(2023, 2, 29) > not a valid DATE
          SELECT TO_TIMESTAMP(1e18) > out of range
          SELECT REPEAT('ab', 9223372036854775807) > too long
          SELECT LPAD('a', 2000000000, 'b') > too long
          SELECT CHR(55296) > code of a character
          SELECT GCD(1.5, 3) > GCD takes
          SELECT LCM(9223372036854775807, 2) > out of range
          SELECT TRUNC(1.5::FLOAT8, a) FROM t > constant
          SELECT 2 ^ 3 > can't be computed
          SELECT '1e999999999'::INT > not a valid I32
          SELECT a FROM t WHERE a = '1.5' > not a valid
          SELECT a FROM t WHERE a || '.4' = 1 > not a valid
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

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          SELECT count(*), SUM(a)+1, MAX(b) m, t.b FROM t GROUP BY b > count|?column?|m|b
          SELECT DISTINCT (a + 1) /* c */  * 2, a::TEXT, a IS DISTINCT FROM 1 FROM t > ?column?|a|?column?
          SELECT 'a', 'A', 1, 1, 2 AS "1_2" > ?column?|?column?|?column?|?column?|1_2
          SELECT * FROM (SELECT -a, * FROM u) UNION SELECT 1, 2, 3 > ?column?|a|c
          SELECT DISTINCT ON (a, b) COALESCE(a, b) FROM t > coalesce
          SELECT i AS j FROM RANGE(1) r(i) > j
          SELECT * FROM RANGE(1), GENERATE_SERIES(1) g > range|g
          """)
  void columns_areNamedAsInPostgreSql(String sql, String names) {
    assertThat(duck.execute(TABLES + sql).fields())
        .map(Field::name)
        .containsExactly(names.split("\\|", -1));
  }

  @Test
  void twoSlashes_doNotCutOffTheConditionOfAChange() {
    assertThatThrownBy(
            () -> SqlChange.parse("DELETE FROM t WHERE a < 9 // 2", Parameters.of(List.of())))
        .hasMessageContaining("neither a comment");
  }

  @ParameterizedTest
  @ValueSource(strings = {"DESC) LIMIT 2", "LIMIT 1) LIMIT 3", "LIMIT 2) ORDER BY a DESC LIMIT 1"})
  void queryInBrackets_takesAnotherLimit(String end) throws SQLException {
    String sql = "(SELECT a FROM (VALUES (1), (2), (3)) t(a) ORDER BY a " + end;
    assertThat(duck.actual(sql)).isEqualTo(duck.expected(sql));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DELETE FROM t LIMIT",
        "DELETE FROM t /* WHERE a = 1",
        "CREATE TABLE t (a TIMESTAMP(0))",
        "CREATE TABLE t (a FLOAT(10))",
        "CREATE TABLE t (LIKE text)"
      })
  void change_withAPartThatWouldBeIgnored_isRefused(String sql) {
    assertThatThrownBy(() -> SqlChange.parse(sql, Parameters.of(List.of())))
        .isInstanceOf(TableException.class);
  }

  /** The expected results are taken from PostgreSQL 15. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          SUBSTRING('bcd', -1, 3) > 'b'
          (1, NULLIF(1, 1)) = (1, 5) > NULL
          (SELECT (SELECT 1 AS x WHERE x = 2) FROM (SELECT 2 AS x) v) > 1
          0.1::FLOAT = 0.1::DOUBLE PRECISION > TRUE
          LAG(1, 1, 0.5) OVER (ORDER BY 1) > 0.5
          """)
  void whereDuckDbDiffers_theAnswerIsThatOfPostgreSql(String value, String answer)
      throws SQLException {
    assertThat(duck.actual("SELECT " + value)).isEqualTo(duck.expected("SELECT " + answer));
  }
}
