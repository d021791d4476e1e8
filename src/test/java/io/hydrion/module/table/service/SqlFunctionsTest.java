package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the aspects of SQL functions that a comparison with DuckDB cannot cover: the clock,
 * parameters and limits.
 */
class SqlFunctionsTest extends CommandTest {
  @BeforeEach
  void createTable() {
    run("TABLE.CREATE", "t", "SCHEMA", "3", "id", "I64", "s", "TEXT", "seen", "TIMESTAMP");
    run("TABLE.INSERT", "t", "ROWS", "2", "1", "a-b", now(), "2", "c-d", now());
  }

  private String now() {
    return ValueText.format(Type.TIMESTAMP, clock.micros());
  }

  /** Runs an SQL statement and returns its first row or its error. */
  private @Nullable Object sql(String statement, String... parameters) {
    List<String> command = new ArrayList<>(List.of("TABLE.SQL", "1", "t", statement, "PARAMS"));
    command.add("" + parameters.length);
    command.addAll(List.of(parameters));
    Object reply = run(command.toArray(String[]::new));
    return reply instanceof List<?> parts ? ((List<?>) parts.getLast()).getFirst() : reply;
  }

  @Test
  void now_isTheTimeOfEachExecution() {
    String statement =
        "SELECT NOW(), CURRENT_TIMESTAMP, CURRENT_DATE, COUNT(*) FROM t WHERE seen > NOW() -"
            + " INTERVAL '36 hours'";
    for (long recent : new long[] {2, 2, 0}) {
      assertThat(sql(statement))
          .isEqualTo(list(now() + "+00", now() + "+00", now().substring(0, 10), recent));
      clock.advanceMillis(Times.DAY_MICROS / 1000 + 7);
    }
  }

  @Test
  void now_isTheTimeOfEachChangeAndLookUp() {
    for (int id = 3; id < 6; id++) {
      clock.advanceMillis(Times.DAY_MICROS / 1000 + 7);
      assertThat(sql("INSERT INTO t VALUES (?, 'new', NOW())", "" + id)).isEqualTo(1L);
      assertThat(sql("UPDATE t SET s = NOW()::TEXT WHERE NOW() - seen < INTERVAL 1 HOUR"))
          .isEqualTo(1L);
      assertThat(sql("SELECT s, seen, NOW() FROM t WHERE id = " + id))
          .isEqualTo(list(now() + "+00", now(), now() + "+00"));
    }
    assertThat(sql("DELETE FROM t WHERE seen < NOW() - '36 hours'::INTERVAL")).isEqualTo(3L);
  }

  @Test
  void parameters_areArguments() {
    assertThat(sql("SELECT STRING_AGG(s, ? ORDER BY id), QUANTILE_DISC(id, ?) FROM t", "+", "0.9"))
        .isEqualTo(list("a-b+c-d", 2L));
    assertThat(
            sql(
                "SELECT SPLIT_PART(s, ?, ?) FROM t WHERE REGEXP_LIKE(s, ?) AND s LIKE ?",
                "-",
                "2",
                "^c",
                "%d"))
        .isEqualTo(list("d"));
    assertThat(
            sql(
                "SELECT DATE_DIFF('day', seen, seen + INTERVAL (?) WEEK), ? + INTERVAL 1 HOUR FROM"
                    + " t",
                "2",
                "2024-01-01"))
        .isEqualTo(list(14L, "2024-01-01 01:00:00"));
  }

  @Test
  void parameters_withoutAType_areTexts() {
    assertThat(
            sql(
                "SELECT REPLACE(s, ?, ?), ? FROM t WHERE s LIKE '%' || ? || '%' AND s = LOWER(?)",
                "-", "+", "07", "-d", "C-D"))
        .isEqualTo(list("c+d", "07"));
  }

  @Test
  void parameters_besideADate_areDays() {
    assertThat(sql("SELECT ? - DATE '2024-01-01'", "2024-01-05")).isEqualTo(list(4L));
    assertThat(
            sql("SELECT DATE '2024-01-31' + ?, ? + CURRENT_DATE - ? - CURRENT_DATE", "1", "5", "3"))
        .isEqualTo(list("2024-02-01", 2L));
  }

  @Test
  void parameters_thatCalciteRepeats_countOnce() {
    assertThat(sql("SELECT NULLIF(?, 'a'), NULLIF(?, '')", "a", "b")).isEqualTo(list(null, "b"));
  }

  @Test
  void insertion_mayHaveAConditionAndNoTable() {
    String statement =
        "INSERT INTO t SELECT ?, 'e', NOW() WHERE NOT EXISTS (SELECT 1 FROM t WHERE id = ?)";
    assertThat(sql(statement, "3", "3")).isEqualTo(1L);
    assertThat(sql(statement, "3", "3")).isEqualTo(0L);
  }

  @Test
  void query_needsNoTable() {
    for (String command : List.of("TABLE.SQL", "TABLE.SQL_RO", "TABLE.SQL")) {
      assertThat(run(command, "0", "SELECT 1 + 1"))
          .isEqualTo(list(list("?column?"), list("I32"), list(list(2L))));
    }
    String series = "SELECT n, n * n AS square, '" + "x".repeat(200) + "' FROM RANGE(?) n";
    assertThat(run("TABLE.SQL", "0", "INTO", "squares", series, "PARAMS", "1", "70000"))
        .isEqualTo(70_000L);
    assertThat(run("TABLE.EXPLAIN", "0", "SQL", "SELECT 1")).asString().contains("Scan");
    assertThat(run("TABLE.SQL", "0", "DROP TABLE t")).asString().contains("must be the first key");
    assertThat(run("TABLE.QUERY", "0", "DISTINCT")).asString().contains("without a table");
    List<?> page = (List<?>) run("TABLE.SQL", "0", "VALUES (7), (8)", "WITHCURSOR", "COUNT", "1");
    assertThat(page.getFirst()).asString().endsWith("[[7]]]");
    assertThat(run("TABLE.CURSOR", "FETCH", page.getLast().toString()))
        .asString()
        .endsWith("[[8]]], 0]");
  }

  @Test
  void describeAndExplain_giveRows() {
    assertThat(sql("DESCRIBE \"t\";")).isEqualTo(list("id", "I64", "NO"));
    assertThat(sql("desc SELECT MAX(seen) FROM t")).isEqualTo(list("max", "TIMESTAMP", "YES"));
    assertThat(sql("DESCRIBE u"))
        .isEqualTo("-ERR 'u' is not among the keys of the query (SQLSTATE 42P01)");
    assertThat(sql("EXPLAIN SELECT * FROM t WHERE id = ?", "2"))
        .asString()
        .contains("Scan t where id = 2");
    assertThat(sql("EXPLAIN SELECT x FROM t")).asString().contains("line 1, column 16");
    assertThat(sql("EXPLAIN DELETE FROM t")).asString().contains("only queries");
  }

  @Test
  void stages_haveTheRowFunctionsAndCasts() {
    Object reply =
        run(
            "TABLE.QUERY",
            "1",
            "t",
            "FILTER",
            "id = CAST(' 1 ' AS INT)",
            "PROJECT",
            "1",
            "lpad(s, 4, '.')");
    assertThat(((List<?>) reply).getLast()).isEqualTo(list(list(".a-b")));
    assertThat(run("TABLE.QUERY", "1", "t", "GROUPBY", "0", "REDUCE", "ARG_MAX", "id"))
        .asString()
        .contains("takes two arguments");
  }

  @Test
  void load_saysWhereAMarkerOfNullStaysAText() {
    String csv = "mass,sex\n1,f\nNA,NA\n";
    assertThat(run("TABLE.LOAD", "a", csv))
        .isEqualTo(
            list(
                2L,
                "'NA' is NULL in the other columns, but stays a text in sex; the option NULL NA"
                    + " makes it NULL in all"));
    assertThat(run("TABLE.LOAD", "b", csv, "NULL", "NA")).isEqualTo(2L);
    assertThat(run("TABLE.LOAD", "c", "mass,land\n1,NA\n-,DE\n")).isEqualTo(2L);
  }

  @Test
  void variance_keepsItsDigitsBesideALargeMean() {
    assertThat(sql("SELECT (VAR_POP(id + 1000000000000) * 100)::INT FROM t")).isEqualTo(list(25L));
  }

  @Test
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void regularExpressions_thatWouldHarmTheLibrary_areRefused() {
    String statement = "SELECT REGEXP_LIKE(s, ?) FROM t";
    for (String large :
        List.of(
            "((a{1000}){1000}){1000}",
            "a{999}\\Q\\E{999}",
            "a{999}(?i){1,999}",
            "(".repeat(5000))) {
      assertThat(sql(statement, large)).isEqualTo("-ERR the regular expression is too large");
    }
    for (String endless : List.of("(?i)\u1c80", "(?i)[a-\u4e00]", "(?si:\\x{1c88})")) {
      String bytes = new String(Bytes.utf8(endless), StandardCharsets.ISO_8859_1);
      assertThat(sql(statement, bytes)).asString().contains("that ignores case");
    }
    for (String deep : List.of("(".repeat(999) + ")".repeat(999), "x*".repeat(999), "(|){499}")) {
      assertThat(sql(statement, deep)).isEqualTo(list(1L));
    }
  }

  /**
   * The query's second execution starts on the event loop, but the regex match takes too long to
   * finish there.
   */
  @Test
  void longMatch_ofFewRows_isAnswered() {
    run("TABLE.INSERT", "t", "ROWS", "1", "3", "x".repeat(20_000), now());
    for (int i = 0; i < 2; i++) {
      assertThat(sql("SELECT id FROM t WHERE REGEXP_FULL_MATCH(s, 'y{900}|x*')"))
          .isEqualTo(list(3L));
    }
  }

  @Test
  @Integration
  void replacement_thatIsTooLong_isRefused() {
    assertThat(sql("SELECT REGEXP_REPLACE(?, '', ?, 'g')", "a".repeat(100), "b".repeat(1 << 20)))
        .asString()
        .contains("is too long");
  }
}
