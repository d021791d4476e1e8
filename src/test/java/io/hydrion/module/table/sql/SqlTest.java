package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import java.io.File;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the results of SQL statements with those of DuckDB on the same rows. */
class SqlTest {
  private static Duck duck;

  @BeforeAll
  static void load() throws IOException, SQLException {
    duck = new Duck();
    Schema people =
        Schema.builder()
            .column("id", Type.I64)
            .nullable("name", Type.TEXT)
            .nullable("boss", Type.I64)
            .nullable("pay", Type.decimal(9, 2))
            .column("born", Type.DATE)
            .nullable("seen", Type.TIMESTAMP)
            .nullable("rank", Type.I32)
            .nullable("score", Type.F64)
            .column("active", Type.BOOL)
            .build();
    duck.add(
        "people",
        table(
            people,
            "1,Ada,,90.50,1990-02-28,2024-01-31 10:20:30.5,3,1.5,true",
            "2,Bob,1,40,1985-12-31,2024-02-29 00:00:00,1,-2.5,true",
            "3,Cyd,1,40,2000-01-01,,2,,false",
            "4,Dan%,2,10.05,1999-06-15,2023-12-31 23:59:59,,0.25,true",
            "5,,2,,1990-02-28,2024-01-31 10:20:30.5,5,1e10,false",
            "6,日本 é,,0.01,1970-01-01,2020-05-05 05:05:05,3,3.75,true"));
    Schema tasks =
        Schema.builder()
            .column("task", Type.I32)
            .nullable("person", Type.I32)
            .column("hours", Type.F64)
            .column("kind", Type.TEXT)
            .build();
    duck.add(
        "tasks",
        table(
            tasks,
            "1,1,1.5,a",
            "2,1,2.5,b",
            "3,2,8,a",
            "4,,1,c",
            "5,9,0.5,a",
            "6,4,2,b",
            "7,4,2,b"));
    duck.add("nothing", table(tasks));
  }

  @AfterAll
  static void close() throws SQLException {
    duck.close();
  }

  private static Table table(Schema schema, String... lines) {
    Table table = Table.empty(schema);
    Rows rows = new Rows(schema);
    for (String line : lines) {
      String[] values = line.split(",", -1);
      for (int i = 0; i < values.length; i++) {
        byte[] text = Bytes.utf8(values[i]);
        if (text.length == 0) {
          rows.column(i).appendNull();
        } else {
          ValueText.append(rows.column(i), text, 0, text.length);
        }
      }
    }
    table = table.with(rows);
    return table;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT * FROM people",
        "SELECT id, name AS who FROM people WHERE pay BETWEEN 10 AND 50 ORDER BY pay DESC, id",
        "SELECT p.*, kind FROM people p JOIN tasks ON id = person",
        "SELECT name, task FROM people LEFT JOIN tasks ON id = person AND hours > 1.9",
        "SELECT name, task FROM tasks RIGHT JOIN people ON id = person AND hours > 1.9",
        "SELECT name, task FROM people FULL JOIN tasks ON id = person AND kind <> 'a'",
        "SELECT a.name, b.name FROM people a, people b WHERE a.boss = b.id",
        "SELECT a.id, b.id FROM people a CROSS JOIN people b WHERE a.id < b.id AND a.pay > b.pay",
        "SELECT kind, COUNT(*), COUNT(person), SUM(hours), AVG(hours), MIN(task), MAX(kind)"
            + " FROM tasks GROUP BY kind",
        "SELECT COUNT(DISTINCT person), SUM(DISTINCT hours), COUNT(*) FROM tasks",
        "SELECT COUNT(*), SUM(hours), MIN(kind) FROM nothing",
        "SELECT kind FROM nothing GROUP BY kind",
        "SELECT kind, COUNT(*) AS n FROM tasks GROUP BY kind HAVING COUNT(*) > 1 ORDER BY n, kind",
        "SELECT COUNT(*) FILTER (WHERE hours > 2), SUM(hours) FILTER (WHERE kind = 'a') FROM tasks",
        "SELECT kind, person, SUM(hours) FROM tasks GROUP BY ROLLUP (kind, person)",
        "SELECT DISTINCT kind FROM tasks ORDER BY kind DESC LIMIT 2 OFFSET 1",
        "SELECT id FROM people ORDER BY rank, id",
        "SELECT id FROM people ORDER BY rank DESC, id",
        "SELECT id FROM people ORDER BY rank NULLS FIRST, id",
        "SELECT id FROM people ORDER BY pay * 2, id LIMIT 3",
        "SELECT id FROM people WHERE id IN (SELECT person FROM tasks)",
        "SELECT id FROM people WHERE id NOT IN (SELECT person FROM tasks)",
        "SELECT id FROM people WHERE id NOT IN (SELECT person FROM tasks WHERE person > 0)",
        "SELECT id FROM people WHERE rank NOT IN (SELECT task FROM tasks WHERE task > 2)",
        "SELECT id FROM people p WHERE EXISTS (SELECT 1 FROM tasks WHERE person = p.id)",
        "SELECT id FROM people p WHERE NOT EXISTS"
            + " (SELECT 1 FROM tasks WHERE person = p.id AND hours > rank)",
        "SELECT id FROM people p WHERE EXISTS (SELECT 1 FROM tasks WHERE person = p.id) OR id = 3",
        "SELECT id, (SELECT SUM(hours) FROM tasks WHERE person = p.id) FROM people p",
        "SELECT id, (SELECT COUNT(*) FROM tasks WHERE person = p.id) FROM people p",
        "SELECT id, id IN (SELECT person FROM tasks) FROM people",
        "SELECT id FROM people WHERE pay > (SELECT AVG(pay) FROM people)",
        "SELECT id FROM people WHERE pay = (SELECT MAX(pay) FROM people q WHERE q.boss ="
            + " people.boss)",
        "SELECT id FROM people WHERE pay >= ALL (SELECT pay FROM people WHERE pay IS NOT NULL)",
        "SELECT id FROM people WHERE pay > ANY (SELECT pay FROM people)",
        "SELECT id FROM people WHERE id >= ANY (SELECT SUM(task) FROM tasks WHERE person = id"
            + " GROUP BY GROUPING SETS ((task), (person)) HAVING COUNT(*) < 2)",
        "SELECT id, (SELECT COUNT(m) FROM (SELECT MAX(task) AS m FROM tasks WHERE person = id"
            + " GROUP BY kind, ROLLUP (task) HAVING COUNT(*) < 2)) FROM people",
        "SELECT (SELECT name FROM people WHERE id = 1), (SELECT name FROM people WHERE id = 77)",
        "SELECT x, COUNT(*) FROM (SELECT rank % 2 AS x FROM people) t GROUP BY x",
        "WITH t AS (SELECT kind, SUM(hours) AS h FROM tasks GROUP BY kind)"
            + " SELECT a.kind, b.kind FROM t a JOIN t b ON a.h < b.h",
        "SELECT id FROM people UNION ALL SELECT task FROM tasks",
        "SELECT boss FROM people UNION SELECT person FROM tasks",
        "SELECT id FROM people INTERSECT SELECT person FROM tasks",
        "SELECT id FROM people EXCEPT SELECT person FROM tasks",
        "SELECT LEFT(name, 2), RIGHT(name, 3), LEFT(name, 0), RIGHT(name, 99) FROM people",
        "SELECT LEFT(name, task - 5), RIGHT(name, person - 5) FROM people, tasks",
        "SELECT GREATEST(boss, rank), LEAST(boss, rank, pay), GREATEST(score, 1, id) FROM people",
        "SELECT GREATEST(name, 'C'), LEAST(born, CAST(seen AS DATE)), LEAST(id), LEAST(NULL, boss)"
            + " FROM people",
        "SELECT GREATEST('a', 'bcd'), LEAST('a', 'bcd'), LEAST(boss, pay) IS NULL FROM people",
        "SELECT id FROM people LEFT JOIN tasks ON id = person WHERE GREATEST(task, id) > 2",
        "SELECT DATE_TRUNC('year', seen), DATE_TRUNC('QUARTER', p.seen) FROM people p",
        "SELECT DATE_TRUNC('week', born), DATE_TRUNC('day', seen) FROM people",
        "SELECT DATE_TRUNC('hour', seen), DATE_TRUNC('second', seen) FROM people",
        "SELECT DATE_TRUNC('minute', TIMESTAMP '1969-12-31 23:58:30.5')",
        "SELECT DATE_TRUNC('month', day), COUNT(*) FROM (SELECT born AS day FROM people) GROUP BY"
            + " DATE_TRUNC('month', day)",
        "SELECT person FROM tasks EXCEPT ALL SELECT id FROM people",
        "SELECT boss FROM people EXCEPT ALL SELECT person FROM tasks EXCEPT ALL SELECT 2",
        "SELECT boss FROM people INTERSECT ALL SELECT person FROM tasks",
        "SELECT kind, hours FROM tasks INTERSECT ALL SELECT 'b', boss FROM people",
        "SELECT COUNT(*) FROM (SELECT kind FROM tasks EXCEPT ALL SELECT kind FROM nothing)",
        "SELECT boss FROM people INTERSECT ALL SELECT person FROM tasks INTERSECT SELECT 1",
        "WITH t(x) AS (VALUES (-9223372036854775807), (-1), (0), (1), (9223372036854775807)) SELECT"
            + " a.x, b.x, a.x < b.x, a.x <= b.x, a.x = b.x, a.x <> b.x FROM t a, t b",
        "SELECT rank FROM people UNION ALL SELECT score FROM people",
        "VALUES (1, 'a'), (2, 'bcd'), (3, NULL)",
        "SELECT 1 + 1, 'it''s', NULL, TRUE, 1.25, 1e3, DATE '2024-02-29'",
        "SELECT id, CASE WHEN pay > 50 THEN 'rich' WHEN pay > 20 THEN 'ok' ELSE '-' END FROM"
            + " people",
        "SELECT id, CASE boss WHEN 1 THEN 1.5 WHEN 2 THEN 2 END FROM people",
        "SELECT COALESCE(boss, rank, 0), NULLIF(rank, 3) FROM people",
        "SELECT id FROM people WHERE rank IN (1, 2, 7) OR name IN ('Ada', 'Eve')",
        "SELECT id FROM people WHERE rank NOT IN (1, 2)",
        "SELECT id FROM people WHERE rank IS NULL OR pay IS NOT NULL AND NOT active",
        "SELECT id FROM people WHERE active IS TRUE AND (rank > 1) IS NOT TRUE",
        "SELECT id FROM people WHERE boss IS DISTINCT FROM 1",
        "SELECT a.id, b.id FROM people a JOIN people b ON a.boss IS NOT DISTINCT FROM b.boss",
        "SELECT id FROM people WHERE name LIKE '%a%' OR name LIKE 'B_b'",
        "SELECT id FROM people WHERE name LIKE '%!%' ESCAPE '!'",
        "SELECT id FROM people WHERE name NOT LIKE 'A%'",
        "SELECT name || '-' || kind FROM people LEFT JOIN tasks ON id = person",
        "SELECT UPPER(name), LOWER(name), CHAR_LENGTH(name), SUBSTRING(name, 2, 2) FROM people",
        "SELECT SUBSTRING(name FROM 2), TRIM('  x '), REPLACE(name, 'a', 'oo') FROM people",
        "SELECT pay + 1, pay - rank, pay * 1.1, pay / 3, -pay, rank / 2, rank % 2 FROM people",
        "SELECT ABS(score), FLOOR(score), CEIL(score), ROUND(score + 0.1), ROUND(pay, 1) FROM"
            + " people",
        "SELECT SQRT(pay), EXP(rank), LN(pay), LOG10(pay), POWER(rank, 2) FROM people WHERE pay >"
            + " 0",
        "SELECT CAST(pay AS INTEGER), CAST(rank AS VARCHAR), CAST('12' AS BIGINT) FROM people",
        "SELECT CAST(id AS DOUBLE) / 4, CAST(pay AS DECIMAL(5, 1)) FROM people",
        "SELECT EXTRACT(YEAR FROM born), EXTRACT(MONTH FROM born), EXTRACT(DAY FROM seen),"
            + " EXTRACT(HOUR FROM seen), EXTRACT(MINUTE FROM seen), QUARTER(born) FROM people",
        "SELECT id FROM people WHERE born + INTERVAL '1' YEAR < DATE '1991-03-01'",
        "SELECT id FROM people WHERE born - INTERVAL '3' MONTH >= DATE '1989-11-28'",
        "SELECT id FROM people WHERE born BETWEEN DATE '1990-01-01' AND DATE '1999-12-31'",
        "SELECT id FROM people WHERE born > '1990-01-01'",
        "SELECT id FROM people WHERE seen >= TIMESTAMP '2024-01-31 10:20:30.5'",
        "SELECT id FROM people WHERE seen < DATE '2024-01-01' + INTERVAL '30' DAY",
        "SELECT MIN(born), MAX(seen), MIN(name), MAX(active) FROM people",
        "SELECT name FROM people WHERE name = '日本 é'",
        "SELECT STRING_AGG(name, '+' ORDER BY id), QUANTILE_CONT(id, 0.1) FROM people WHERE FALSE",
        "SELECT boss, STRING_AGG(name, '+' ORDER BY -id), MEDIAN(id) FROM people GROUP BY"
            + " ROLLUP(boss) ORDER BY 1, 2",
        "SELECT STRING_AGG(name) OVER (ORDER BY id ROWS 1 PRECEDING), SUM(id) OVER (ORDER BY seen"
            + " RANGE INTERVAL '100 years' PRECEDING), SUM(id) OVER (ORDER BY seen RANGE INTERVAL"
            + " '36500 days 0.5 s' PRECEDING) FROM people",
        "SELECT born + 1, COUNT(*) FROM people GROUP BY born + 1 HAVING born + 1 > '1980-01-01'",
        "SELECT WEEK(born), DAYOFWEEK(born), DAYOFYEAR(born), DATE_PART('epoch', seen) FROM people",
        "SELECT 0.4 + pay::INT, -score::DOUBLE PRECISION, id::TEXT::DECIMAL(5, 1) * 2 FROM people",
        "SELECT SUM(pay * 100000) * 1.0000, SUM(CAST(pay AS DECIMAL(4, 2))) * 1.000 FROM people",
        "SELECT id, ROW_NUMBER() OVER (ORDER BY pay, id), RANK() OVER (ORDER BY pay),"
            + " DENSE_RANK() OVER (PARTITION BY active ORDER BY pay DESC) FROM people",
        "SELECT id, SUM(rank) OVER (ORDER BY pay), AVG(pay) OVER (PARTITION BY active), COUNT(*)"
            + " OVER (), MIN(name) OVER (PARTITION BY boss ORDER BY id),"
            + " MAX(score) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) FROM people",
        "SELECT id, LAG(name) OVER (ORDER BY id), LEAD(pay, 2, 0) OVER (ORDER BY id) FROM people",
        "SELECT id FROM (SELECT id, RANK() OVER (PARTITION BY active ORDER BY pay) AS r FROM"
            + " people) WHERE r = 1",
        "SELECT kind, SUM(hours), RANK() OVER (ORDER BY SUM(hours) DESC) FROM tasks GROUP BY kind",
        "SELECT id FROM people WHERE active QUALIFY ROW_NUMBER() OVER (ORDER BY pay, id) < 3",
        "SELECT p.id FROM people p, tasks t, people b"
            + " WHERE p.id = t.person AND b.id = p.boss AND t.hours < 5",
        "SELECT COALESCE(rank / 2, 0), CASE WHEN id > 2 THEN pay / 7 ELSE rank END FROM people",
        "SELECT id / 2 FROM people UNION ALL SELECT task FROM tasks",
        "SELECT id, task FROM people JOIN tasks ON id / 2 = task",
        "SELECT id, id / 2 IN (SELECT task FROM tasks), CAST(id / 3 AS INT) FROM people",
        "SELECT id / 4, id % 2, COUNT(*) FROM people GROUP BY id / 4, id % 2 HAVING id / 4 < 1",
        "SELECT COALESCE(1 / NULLIF(id - 1, 0), 9), MOD(5, NULLIF(id - 1, 0)) IS NULL FROM"
            + " people",
        "SELECT COUNT(1 / NULLIF(id - 1, 0)), COUNT(1 % NULLIF(id - 1, 0)) FROM people",
        "SELECT id FROM people WHERE (boss, rank) IN (SELECT person, task FROM tasks)",
        "SELECT id, x FROM people, LATERAL (SELECT MAX(task) x FROM tasks WHERE person = boss)",
        "SELECT id, x FROM people, LATERAL (SELECT COUNT(*) x FROM tasks WHERE person = id)",
        "SELECT id, task FROM people LEFT JOIN LATERAL (SELECT task FROM tasks WHERE person = id)"
            + " ON TRUE",
        "SELECT id, task FROM people, LATERAL (SELECT task FROM tasks WHERE person = id ORDER BY"
            + " task LIMIT 1) ORDER BY id",
        "SELECT id, (SELECT MAX(z) FROM (SELECT ROW_NUMBER() OVER (ORDER BY task) z FROM tasks"
            + " WHERE person = id)) FROM people",
        "SELECT seen = '2024-01-31 10:20:30.500001', seen < '2024-01-31 10:20:30.500001' FROM"
            + " people",
        "SELECT id FROM people WHERE born IN ('1990-02-28', '2000-01-01')",
        "SELECT CAST(2.7 AS INT), CAST(1.25 AS DECIMAL(5, 1)), CAST(0.5 AS VARCHAR), CAST(TRUE AS"
            + " TEXT)",
        "SELECT CAST(x AS INT), CAST('abc' AS VARCHAR(3)) FROM (SELECT 2.7" + " x)",
        "SELECT LENGTH(name), SUBSTR(name, 2, 1), CONCAT(name, '-', name) FROM people;",
        "SELECT name ILIKE 'a%A', name NOT ILIKE 'b%', STARTS_WITH(name, 'B'), ENDS_WITH(name, 'd')"
            + " FROM people",
        "SELECT kind, person, GROUPING(kind, person), COUNT(*) FROM tasks GROUP BY ROLLUP(kind,"
            + " person)",
        "SELECT id, x, n FROM people, LATERAL (SELECT COALESCE(MAX(task), 7) x, COUNT(*) n FROM"
            + " tasks WHERE person = boss)",
        "SELECT id FROM people, LATERAL (SELECT MAX(task) x FROM tasks WHERE person = id) WHERE x"
            + " IS NULL",
        "SELECT id, task FROM people, tasks WHERE (id = person AND kind = 'a' AND rank = 3) OR (id"
            + " = person AND kind = 'b' AND boss IN (1, 2))",
        "SELECT id, task FROM people, tasks WHERE (kind = 'a' AND rank = 3) OR boss = 2",
        "WITH t(a, c) AS (VALUES (1, 5), (2, 0)) SELECT a FROM t WHERE a = ALL (SELECT MIN(a) FROM"
            + " t)",
        "SELECT id = ALL (SELECT task FROM nothing), id = ALL (SELECT 2) FROM people",
        "SELECT COALESCE(LAG(NULLIF(id, 1), 1, 0) OVER (ORDER BY id), -1) FROM people",
        "SELECT LEAD(name, 1, 'x') OVER (ORDER BY id) IS NULL FROM people",
        "SELECT FLOOR(LOG10(1000))",
        "SELECT 1 IS DISTINCT FROM 2, (SELECT MAX(id) FILTER (WHERE active) FROM people) WHERE 1 <"
            + " 2 UNION ALL SELECT TRUE, EXTRACT(DAY FROM DATE '2024-01-31') WHERE 1 > 2",
        "SELECT id FROM people WHERE EXISTS (SELECT 1 WHERE boss = 1)",
        "SELECT pay::NUMERIC, ROUND((score / 7)::DECIMAL, 2), TRY_CAST('1.25' AS DEC) FROM people",
        "SELECT SUM(active::INT), SUM(CAST(pay > 20 AS BIGINT)) FROM people",
        "SELECT DATE(seen), DAY(born), DATE_TRUNC('days', seen) FROM people",
        "SELECT DATE_DIFF('day', '2000-01-01', born), DATEDIFF('h', seen, '2024-01-01 10:00:00')"
            + " FROM people",
        "SELECT DATE_PART('epoch', seen - TIMESTAMP '2020-01-01 00:00:00') FROM people",
        "SELECT seen - CAST('1 day 2 hours' AS INTERVAL) FROM people",
        "SELECT LAST_VALUE(rank IGNORE NULLS) OVER (ORDER BY id) FROM people",
        "SELECT EXISTS (SELECT 1 FROM nothing), (SELECT MAX(task) FROM tasks WHERE person = id)"
            + " FROM people",
        "SELECT (SELECT MAX(task) FROM tasks WHERE person = id OR TRUE) FROM people",
        "SELECT x FROM people, LATERAL (SELECT MAX(task) x FROM tasks WHERE person = id LIMIT 1)",
        "SELECT seen + INTERVAL '1.5' SECOND, seen - INTERVAL '36' HOUR FROM people",
      })
  void statement_givesTheAnswerOfDuckDb(String sql) throws SQLException {
    List<String> actual = new ArrayList<>(duck.actual(sql));
    List<String> expected = new ArrayList<>(duck.expected(sql));
    if (!sql.replaceAll("OVER \\([^)]*\\)", "").contains("ORDER BY")) {
      Collections.sort(actual);
      Collections.sort(expected);
    }
    assertThat(actual).isEqualTo(expected);
  }

  @Test
  void truncatedDates_andTimeBetweenTwo() {
    assertThat(
            duck.actual(
                "SELECT FLOOR(born TO MONTH), FLOOR(born TO YEAR), FLOOR(born TO QUARTER),"
                    + " TIMESTAMPDIFF(DAY, born, DATE '2000-06-25') FROM people WHERE id = 4"))
        .containsExactly("1999-06-01|1999-01-01|1999-04-01|3.760000e+02|");
  }

  @Test
  void timestampAdd_keepsUnitsBelowADay() {
    assertThat(
            duck.actual(
                "SELECT TIMESTAMPADD(HOUR, 2, TIMESTAMP '2024-01-01 10:00:00'),"
                    + " TIMESTAMPADD(SQL_TSI_MICROSECOND, -1, DATE '2024-01-01'),"
                    + " TIMESTAMP '2024-01-01 10:00:00' + INTERVAL '1 2' DAY TO HOUR"))
        .containsExactly("2024-01-01 12:00:00|2023-12-31 23:59:59.999999|2024-01-02 12:00:00|");
  }

  @Test
  @Timeout(120)
  @Integration
  void statementsWithoutEnd_areRefused() {
    // A WITH query that refers to an outer row is planned again for each use.
    StringBuilder doubling = new StringBuilder("SELECT (WITH t0 AS (SELECT people.id)");
    for (int i = 0; i < 40; i++) {
      doubling.append(", t%d AS (SELECT a.id FROM t%d a, t%d b)".formatted(i + 1, i, i));
    }
    doubling.append(" SELECT id FROM t40) FROM people");
    String[][] endless = {
      {
        "SELECT " + "COALESCE(".repeat(40) + "boss" + ", 1)".repeat(40) + " FROM people",
        "too complex"
      },
      {
        "SELECT " + "LOWER(name || ".repeat(40) + "name" + ")".repeat(40) + " FROM people",
        "too complex"
      },
      {
        "SELECT " + "NULLIF(".repeat(30) + "boss" + ", 1)".repeat(30) + " FROM people",
        "too complex"
      },
      {
        "SELECT " + "LEAST(".repeat(30) + "boss" + ", id)".repeat(30) + " FROM people",
        "too complex"
      },
      {"SELECT id FROM people" + " EXCEPT ALL SELECT 1".repeat(40), "deeper than 250"},
      {doubling.toString(), "too complex"},
      {
        "SELECT 1"
            + " FROM tasks WHERE 1 NOT IN (SELECT person".repeat(30)
            + " FROM tasks)"
            + ")".repeat(29),
        "too complex"
      },
      {
        "SELECT " + "(".repeat(30) + "TRUE" + " = ALL (SELECT rank > 1 FROM people))".repeat(30),
        "too complex"
      },
      {"SELECT id" + " + id".repeat(1000) + " FROM people", "deeper than 250"},
      {"SELECT id" + "+id".repeat(8001) + " FROM people", "at most 8000 operators"},
      {"SELECT id" + ("+id".repeat(3000) + "+MOD(1, 2)").repeat(3), "at most 8000 operators"},
      {"SELECT nothing" + ", 1".repeat(4096), "more than 4096 columns"},
      {"SELECT " + "people.".repeat(8) + "id FROM people", "at most 8 dotted parts"},
      {"SELECT 1 FROM people GROUP BY CUBE(" + "id, ".repeat(30) + "id)", "256 ways"},
      {"SELECT id" + " ".repeat(65_536), "at most 65536 characters"},
    };
    for (String[] one : endless) {
      assertThatThrownBy(() -> duck.actual(one[0]))
          .as(one[1])
          .isInstanceOf(TableException.class)
          .hasMessageContaining(one[1]);
    }
  }

  @Test
  void planning_canBeStopped() {
    TableException late = TableException.invalid("late");
    Budget budget = new Budget();
    budget.setSupervisor(
        () -> {
          if (Sql.isLoaded) {
            throw late;
          }
        });
    Scan people = new Scan("people", duck.tables.get("people"));
    assertThatThrownBy(
            () ->
                Sql.plan(
                    "SELECT id FROM people WHERE id = 12345",
                    List.of(people),
                    List.of(),
                    0,
                    budget))
        .isSameAs(late);
  }

  /** Plans SQL statements in a fresh class loader that sees only selected class path entries. */
  private interface Plans {
    void plan(String sql) throws ReflectiveOperationException;
  }

  private static void withNewClasses(Predicate<String> entries, Consumer<Plans> test)
      throws IOException, ReflectiveOperationException {
    List<URL> places = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
      if (entries.test(entry)) {
        places.add(Path.of(entry).toUri().toURL());
      }
    }
    ClassLoader platform = ClassLoader.getPlatformClassLoader();
    try (URLClassLoader loader = new URLClassLoader(places.toArray(URL[]::new), platform)) {
      Class<?> sql = loader.loadClass(Sql.class.getName());
      Object budget = loader.loadClass(Budget.class.getName()).getConstructor().newInstance();
      var plan =
          sql.getMethod(
              "plan", String.class, List.class, List.class, long.class, budget.getClass());
      test.accept(statement -> plan.invoke(null, statement, List.of(), List.of(), 0L, budget));
    }
  }

  @Test
  void withoutCalcite_theErrorSaysWhatIsMissing() throws Exception {
    withNewClasses(
        entry -> !entry.contains("calcite"),
        planner ->
            assertThatThrownBy(() -> planner.plan("SELECT 1"))
                .rootCause()
                .hasMessageContaining("<classifier>sql</classifier>"));
  }

  /**
   * Runs the deeply nested statements first, in a fresh class loader, because a stack overflow
   * during class initialization would leave that class unusable.
   */
  @Test
  @Integration
  void deepStatements_doNoHarmToLaterOnes() throws Exception {
    withNewClasses(
        entry -> true,
        planner -> {
          for (String deep :
              List.of(
                  "SELECT " + "ABS(".repeat(5000) + "1" + ")".repeat(5000),
                  "SELECT /* ' */ " + "(".repeat(65_000),
                  "SELECT " + "CASE ".repeat(13_000),
                  "SELECT 1" + " + 1".repeat(5000),
                  "SELECT " + "NOT ".repeat(5000) + "TRUE")) {
            assertThatThrownBy(() -> planner.plan(deep))
                .hasRootCauseMessage("the statement is too deep");
          }
          assertThatCode(() -> planner.plan("SELECT 1")).doesNotThrowAnyException();
        });
  }

  @Test
  void wrongStatements_areRefused() {
    String[][] wrong = {
      {"SELECT x FROM people", "column 8: Column 'x' not found"},
      {"SELECT id FROM peeple", "'peeple' is not among the keys of the query"},
      {"SELECT id FROM", "line 1, column 11"},
      {"SELECT (id, id) < ANY (SELECT task, task FROM tasks) FROM people", "one column"},
      {"SELECT TIMESTAMPADD(NANOSECOND, 1, seen) FROM people", "NANOSECOND"},
      {"SELECT \"TIMESTAMPDIFF\"(name, born, seen) FROM people", "the unit must be"},
      {"SELECT seen + INTERVAL '0.0000001' SECOND FROM people", "part of a microsecond"},
      {"SELECT seen + INTERVAL '1.5 months' FROM people", "part of a month"},
      {"SELECT seen + INTERVAL '1 day 2' FROM people", "not a valid interval"},
      {"SELECT seen + INTERVAL '2 hours' DAY FROM people", "not a valid interval"},
      {"SELECT seen - seen FROM people", "DATE_DIFF"},
      {"SELECT seen - seen > INTERVAL '1' MONTH FROM people", "no fixed length"},
      {"SELECT id - id > INTERVAL '1' DAY FROM people", "TIMESTAMPDIFF"},
      {"SELECT INTERVAL '1' DAY - seen FROM people", "added to a time"},
      {"SELECT CURRENT_TIMESTAMP(3)", "number of arguments"},
      {"SELECT TRY_CAST(300 AS TINYINT)", "no type TINYINT"},
      {"SELECT MEDIAN(born) FROM people", "MEDIAN"},
      {"SELECT QUANTILE_CONT(id, 1.5) FROM people", "between 0 and 1"},
      {"SELECT STRING_AGG(name, name) FROM people", "must be a constant"},
      {"SELECT STRING_AGG(DISTINCT name, ',' ORDER BY id) FROM people", "by its argument"},
      {"SELECT NTH_VALUE(id, 0) OVER (ORDER BY id) FROM people", "at least 1"},
      {"SELECT SPLIT_PART(name, 'a', 1.5) FROM people", "can't be computed"},
      {"SELECT REGEXP_LIKE(name, '(') FROM people", "invalid regular expression"},
      {"SELECT REGEXP_LIKE(name, 'a', 'g') FROM people", "no option 'g'"},
      {"SELECT REGEXP_EXTRACT(name, 'a', 1) FROM people", "no group 1"},
      {"SELECT REGEXP_REPLACE(name, 'a', '\\x') FROM people", "a backslash is followed by"},
      {"SELECT seen + INTERVAL '1' DAY * 1.5 FROM people", "whole number"},
      {"SELECT COUNT(*) FROM tasks t GROUP BY ROLLUP(kind, t.KIND)", "repeat a key"},
      {"SELECT INTERVAL '1' DAY", "added to a time"},
      {"SELECT CAST((seen - seen) DAY AS TEXT) FROM people", "added to a time"},
      {"SELECT DATE_TRUNC('age', born) FROM people", "the unit must be"},
      {"SELECT DATE_TRUNC(name, born) FROM people", "the unit must be"},
      {"SELECT LEAST(id" + ", id".repeat(16) + ") FROM people", "1 to 16 arguments"},
      {"DELETE FROM people", "only queries"},
      {"SELECT name + 1 FROM people WHERE (SELECT id FROM people) = 1", "single row"},
      {"SELECT SUM(born) FROM people", "SUM"},
      {"SELECT SUM(id) OVER (ORDER BY id ROWS 2 PRECEDING EXCLUDE TIES) FROM people", "EXCLUDE"},
      {"SELECT id FROM people; SELECT 1", "one statement at a time"},
      {"SELECT ? FROM people", "parameter"},
      {"", "there is no query"},
    };
    for (String[] one : wrong) {
      assertThatThrownBy(() -> duck.actual(one[0])).as(one[0]).hasMessageContaining(one[1]);
    }
  }

  /**
   * Adjacent tables in FROM share no join condition, so joining them in the written order would
   * produce at least 7^12 rows.
   */
  @ParameterizedTest
  @ValueSource(ints = {25, 63})
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @Integration
  void joinOfManyTables_followsItsConditions(int count) {
    StringBuilder from = new StringBuilder("SELECT COUNT(*) FROM tasks t0");
    StringBuilder where = new StringBuilder(" WHERE TRUE");
    for (int i = 1; i < count; i++) {
      from.append(", tasks t").append(2 * i % count);
      where.append(" AND t%d.task = t%d.task".formatted(i - 1, i));
    }
    assertThat(duck.actual(from.append(where).toString())).containsExactly("7.000000e+00|");
  }

  @Test
  void longConcatenation_isOneCall() throws SQLException {
    statement_givesTheAnswerOfDuckDb("SELECT name" + " || name".repeat(40) + " FROM people");
  }

  @Test
  void loadingThePlanner_doesNotCountTowardsTheTimeout() {
    ManualClock clock = new ManualClock();
    Budget budget = new Budget(Long.MAX_VALUE, clock);
    budget.startClock();
    budget.setTimeoutNanos(10_000_000);
    budget.setSupervisor(() -> clock.advanceMillis(Sql.isLoaded ? 0 : 60_000));
    clock.advanceMillis(9);
    long began = clock.millis();
    Sql.isLoaded = false;

    assertThat(Sql.plan("SELECT 1", List.of(), List.of(), 0, budget).fields()).hasSize(1);

    assertThat(clock.millis()).isGreaterThan(began);
    budget.check();
    clock.advanceMillis(2);
    assertThatThrownBy(budget::check).hasMessageContaining("10 ms");
  }

  @Test
  void queryThatLoadsThePlanner_canBeCancelled() {
    Budget budget = new Budget();
    budget.cancel();
    Sql.isLoaded = false;

    assertThatThrownBy(() -> Sql.plan("SELECT 1", List.of(), List.of(), 0, budget))
        .isInstanceOf(BudgetException.class);
    assertThat(Sql.isLoaded).isFalse();
  }

  /** Calcite derives some row types only when the plan is first used, after it has been cached. */
  @Test
  void cachedPlan_worksAfterItsFirstQueryWasCancelled() {
    AtomicInteger checks = new AtomicInteger();
    Budget counting = new Budget();
    counting.setSupervisor(checks::incrementAndGet);
    planJoin("warm_up", new Budget());
    planJoin("counted", counting);

    for (int fromEnd = 0; fromEnd < 5; fromEnd++) {
      String alias = "cancelled" + fromEnd;
      AtomicInteger left = new AtomicInteger(checks.get() - fromEnd);
      Budget budget = new Budget();
      budget.setSupervisor(
          () -> {
            if (left.decrementAndGet() == 0) {
              budget.cancel();
            }
          });
      try {
        planJoin(alias, budget);
      } catch (BudgetException expected) {
        // Slow planning adds checks, so a faster run may end before the one that cancels it.
      }

      assertThatCode(() -> planJoin(alias, new Budget())).doesNotThrowAnyException();
    }
  }

  /** A query's budget leads to its client and its server, which the shared cache outlives. */
  @Test
  void cachedPlan_doesNotKeepTheBudgetOfItsFirstQuery() {
    Budget budget = new Budget();
    planJoin("kept", budget);
    WeakReference<Budget> reference = new WeakReference<>(budget);
    budget = null;

    await()
        .until(
            () -> {
              System.gc();
              return reference.refersTo(null);
            });
  }

  private static void planJoin(String alias, Budget budget) {
    String text =
        "SELECT count(*) AS %s FROM generate_series(1, 3) a(x), generate_series(1, 3) b(y) WHERE x"
            + " < y";
    Sql.plan(text.formatted(alias), List.of(), List.of(), 0, budget);
  }
}
