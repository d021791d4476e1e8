package io.hydrion.module.table.service;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.assertj.core.api.SoftAssertions;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that a stored view keeps the meaning that it had in the dialect it was written in. */
class ViewDialectsTest extends StoreServers {
  private static final String COLUMNS =
      "id I64 n I32 x F64 r F32 m DECIMAL(9,2) s TEXT d DATE ts TIMESTAMP b BYTES";

  private static final String ROWS =
      "1,2000000000,2.5,0.1,1.25,ada,2026-03-04,2026-03-04 10:00:00.25,ab,"
          + "2,0,-4,1.7,-2.5,1.5,2026-03-05,2026-03-04 23:30:07,cd,"
          + "3,7,1e15,3.3,10,a\\b,2026-12-31,2026-03-05 11:00:00,ef,"
          + "10,-,-,-,-,-,-,-,-";

  private static final String HALF = "SELECT id FROM t WHERE id / 2 = 1 ORDER BY id";

  private static final String NEWER =
      "the format 'SQL view' has version 4, and this build knows only up to 3";

  private Hydrion server;
  private HydrionClient client;

  @BeforeEach
  void fill() {
    server = start("primary", "appendonly yes");
    client = server.client();
    script(client, "TABLE.CREATE t SCHEMA 9 " + COLUMNS.replaceAll("(\\S+ \\S+)", "$1 NULL"));
    assertThat(call(("TABLE.INSERT,t,NULL,-,ROWS,4," + ROWS).split(",", -1))).isEqualTo(4L);
  }

  private @Nullable Object call(String... command) {
    return CommandTest.run(client, command);
  }

  /** Stores a view on the table t as builds without versions did. */
  private void storeUnversioned(String name, String query, String... columns) {
    List<String> command = new ArrayList<>(List.of("TABLE.APPLYVIEW", name, query));
    for (int i = 0; i < columns.length; i += 2) {
      Collections.addAll(command, name, columns[i], columns[i + 1]);
    }
    String[] ofTable = COLUMNS.split(" ", -1);
    for (int i = 0; i < ofTable.length; i += 2) {
      Collections.addAll(command, "t", ofTable[i], ofTable[i + 1]);
    }
    assertThat(call(command.toArray(String[]::new))).isEqualTo("OK");
  }

  private String sql(String statement) {
    Object reply = call("TABLE.SQL", "1", "t", statement, "TIMEZONE", "Asia/Tokyo");
    return String.valueOf(reply instanceof List<?> parts ? parts.get(2) : reply);
  }

  private void restart() {
    server.close();
    server = start("primary", "appendonly yes");
    client = server.client();
  }

  @Test
  @Integration
  void viewsOfTheFirstDialect_giveTheAnswersOfTheirBuild() throws IOException {
    call("HSET", "h:1", "at", "2026-03-04 12:00:00+02");
    call("HSET", "h:2", "at", "2026-03-04 12:00:00");
    script(client, "TS.ADD heat 1772618400000 20.5 LABELS kind heat; TS.ADD heat 1772625600000 21");
    String recorded;
    try (InputStream in = getClass().getResourceAsStream("/sql/dialect-1-views.txt")) {
      recorded = new String(requireNonNull(in).readAllBytes(), ISO_8859_1);
    }
    SoftAssertions softly = new SoftAssertions();
    boolean isAlike = false;
    for (String paragraph : recorded.replace("\r", "").split("\n\n", -1)) {
      String[] lines = paragraph.split("\n", -1);
      if (paragraph.startsWith("#") || paragraph.equals("alike")) {
        isAlike = paragraph.equals("alike");
        continue;
      }
      storeUnversioned("v", lines[0], lines[1].split(" \\| ", -1));
      if (!isAlike) {
        softly.assertThat(sql("TABLE v")).as("unmarked: %s", lines[0]).isEqualTo(lines[2]);
      }
      script(client, "TABLE.DIALECT SET 1");
      softly.assertThat(sql("TABLE v")).as(lines[0]).isEqualTo(lines[2]);
    }
    softly.assertAll();
    assertThat(isAlike).isTrue();
  }

  @Test
  void viewsOfEarlierDialects_letFloatsUnderflow() {
    String tiny = "(x / '1e215'::FLOAT8)";
    for (String value :
        List.of(
            "EXP(-x)",
            "POWER(0.5, x)",
            tiny + " * " + tiny + " * 2",
            tiny + " / '1e200'::FLOAT8",
            tiny + "::REAL::FLOAT8",
            "(id || 'e-400')::FLOAT8")) {
      String query = "SELECT " + value + " AS y FROM t WHERE id = 3";
      assertThat(sql(query)).as(value).contains("too close to 0");
      storeUnversioned("v", query, "y", "F64");
      for (int dialect = 1; dialect <= 2; dialect++) {
        script(client, "TABLE.DIALECT SET " + dialect + " v");
        assertThat(sql("SELECT y = 0 FROM v")).as(value).isEqualTo("[[1]]");
      }
    }
  }

  @Test
  void viewOfTheSecondDialect_keepsItsColumnsAndItsIntegers() {
    storeUnversioned(
        "v",
        "SELECT SUM(id) a, SUM(m * m) b, AVG(m) c, ROUND(AVG(id), 2) d, MAX(n::SMALLINT) e,"
            + " REPEAT('x', SUM(id) - 14) f, MAX(m)::DECIMAL(30,1) g FROM t",
        "a",
        "DECIMAL(18,0)",
        "b",
        "DECIMAL(18,4)",
        "c",
        "NUMERIC",
        "d",
        "DECIMAL(18,2)",
        "e",
        "I32",
        "f",
        "TEXT",
        "g",
        "DECIMAL(18,1)");
    String rows = "[[16, 107.8125, 2.916666666666667, 4.00, 2000000000, xx, 10.0]]";
    assertThat(sql("TABLE v")).isEqualTo(rows);
    script(client, "TABLE.DIALECT SET 2 v");
    assertThat(sql("TABLE v")).isEqualTo(rows);
  }

  @Test
  void viewOfTheSecondDialect_hasQuotientsWithoutTrailingZeros() {
    storeUnversioned(
        "v",
        "SELECT MAX(m) / 4 a, MAX(m) / 40 * 100 || '%' b, POWER(MAX(m), 2)::TEXT c,"
            + " CONCAT(ROUND(MAX(m) / 4, 3), ' ', MAX(m) * 2, ' ', -(MAX(m) / 1)) d FROM t",
        "a",
        "NUMERIC",
        "b",
        "TEXT",
        "c",
        "TEXT",
        "d",
        "TEXT");
    assertThat(sql("TABLE v")).isEqualTo("[[2.5, 25%, 100, 2.500 20.00 -10]]");
  }

  @Test
  void sumOfLiveKeysBeyond64Bits_readsThemAgain() {
    script(client, "HSET h:1 n 9223372036854775807; HSET h:2 n 9223372036854775807");
    assertThat(sql("SELECT SUM(n) FROM hashes('h:*')")).isEqualTo("[[18446744073709551614]]");
  }

  @Test
  void viewWithColumnsOfTheFirstDialect_needsNoCommand() {
    storeUnversioned(
        "v", "SELECT count(*), SUM(id) / 5 AS X FROM t", "count(*)", "I64", "X", "F64");
    assertThat(sql("TABLE v")).isEqualTo("[[4, 3.2]]");
  }

  @Test
  void viewThatFitsBothDialects_isReportedUntilItsDialectIsSet() {
    storeUnversioned("old", HALF, "id", "I64");
    storeUnversioned("mean", "SELECT AVG(id / 2) AS a FROM t", "a", "NUMERIC");
    assertThat(sql("CREATE VIEW fresh AS " + HALF)).isEqualTo("OK");
    assertThat(sql("TABLE old")).isEqualTo("[[2], [3]]");
    assertThat(String.valueOf(call("INFO.WARNINGS"))).contains("view-dialect-unknown");
    script(
        client,
        """
        TABLE.DIALECT LIST => [[fresh, 3], [mean, 2], [old, null]]
        TABLE.DIALECT SET 1; TABLE.DIALECT SET 2
        TABLE.DIALECT LIST => [[fresh, 3], [mean, 2], [old, 1]]
        """);
    restart();
    assertThat(String.valueOf(call("INFO.WARNINGS"))).doesNotContain("view-dialect");
    assertThat(sql("TABLE old")).isEqualTo("[[2]]");
    assertThat(sql("TABLE fresh")).isEqualTo("[[2], [3]]");
    script(client, "TABLE.DIALECT SET 2 old");
    assertThat(sql("TABLE old")).isEqualTo("[[2], [3]]");
  }

  @Test
  void set_checksItsArgumentsAndThePermissions() {
    storeUnversioned("mine", HALF, "id", "I64");
    storeUnversioned("other", HALF, "id", "I64");
    script(
        client,
        """
        TABLE.DIALECT SET 0 => -ERR…; TABLE.DIALECT SET 4 => -ERR…
        TABLE.DIALECT SET 1 mine none => -ERR there is no view 'none'…
        ACL SETUSER u on nopass +@all ~mine ~t
        """);
    script(
        server.newClient(),
        """
        AUTH u any; TABLE.DIALECT LIST => [[mine, null]]
        TABLE.DIALECT SET 1 => -NOPERM…; TABLE.DIALECT SET 1 other => -NOPERM…
        TABLE.DIALECT SET 1 mine
        """);
    script(client, "TABLE.DIALECT LIST => [[mine, 1], [other, null]]");
  }

  @Test
  void viewThatTheReadersZoneMakesFail_isNotTakenForTheFirstDialect() {
    storeUnversioned(
        "v",
        "SELECT count(*) OVER (ORDER BY ts::TIMESTAMPTZ RANGE INTERVAL 2 DAY PRECEDING) AS c FROM"
            + " t",
        "c",
        "I64");
    assertThat(sql("TABLE v")).contains("a frame of days in a time zone");
  }

  @Test
  void viewOfTheFirstDialect_readsOtherViewsInTheReadersZone() {
    assertThat(sql("CREATE VIEW w AS SELECT HOUR(TO_TIMESTAMP(0)) AS h")).isEqualTo("OK");
    script(client, "TABLE.APPLYVIEW v TABLE\"w\" v h I64 w h I64; TABLE.DIALECT SET 1");
    assertThat(sql("SELECT * FROM v, w")).isEqualTo("[[9, 9]]");
  }

  @Test
  void retypeToTimestamptz_keepsTheInstantsAndTheViews() {
    storeUnversioned("v", "SELECT ts FROM t WHERE id = 2", "ts", "TIMESTAMP");
    script(client, "TABLE.ALTER t RETYPE ts TIMESTAMPTZ");
    assertThat(sql("SELECT id FROM t WHERE ts = '2026-03-05 13:00:00+02'")).isEqualTo("[[3]]");
    assertThat(sql("TABLE v")).isEqualTo("[[2026-03-04 23:30:07]]");
  }

  @Test
  void viewOfANewerVersion_isRefusedByNameAndKept() {
    String[] view = {"TABLE.APPLYVIEW", "v", "'", "", "4", "I32", "v", "a", "LIST", "more"};
    assertThat(call(view)).isEqualTo("OK");
    script(client, "TABLE.DIALECT SET 1; DEBUG RELOAD");
    restart();
    assertThat(sql("TABLE v")).startsWith("-ERR " + NEWER);
    assertThat(String.valueOf(call("TABLE.DIALECT", "SET", "2", "v"))).startsWith("-ERR " + NEWER);
    assertThat(String.valueOf(call("INFO.WARNINGS"))).contains(NEWER);
    assertThat(String.valueOf(call("TABLE.CATALOG", "SELECT relname FROM pg_class")))
        .contains("[t]");
    script(client, "TABLE.DIALECT LIST => [[v, 4]]");
  }
}
