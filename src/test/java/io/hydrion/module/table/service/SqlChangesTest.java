package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LoggedCommands;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests SQL statements that modify tables. {@code RandomChangesTest} checks the values that they
 * compute.
 */
class SqlChangesTest extends StoreServers {
  private Hydrion server;
  private HydrionClient client;

  @BeforeEach
  void create() {
    server = start("primary", "appendonly yes", "appendfsync always");
    client = server.client();
    assertThat(sql("t", "CREATE TABLE t (id BIGINT NOT NULL, s VARCHAR(300))")).isEqualTo("OK");
    assertThat(sql("t", "INSERT INTO t VALUES (1, 'a'), (2, NULL);")).isEqualTo("2");
  }

  /** Runs an SQL statement, and returns the rows of a query or else the whole reply. */
  static String sql(HydrionClient by, String keys, String statement, String... parameters) {
    List<String> command = new ArrayList<>(List.of("TABLE.SQL", "" + keys.split(" ").length));
    command.addAll(List.of(keys.split(" ")));
    command.addAll(List.of(statement, "PARAMS", "" + parameters.length));
    command.addAll(List.of(parameters));
    Object reply = CommandTest.run(by, command.toArray(String[]::new));
    return String.valueOf(reply instanceof List<?> parts ? parts.get(2) : reply);
  }

  private String sql(String keys, String statement, String... parameters) {
    return sql(client, keys, statement, parameters);
  }

  private String rows() {
    return sql("t", "SELECT * FROM t ORDER BY id, s");
  }

  @Test
  void parameters_belongToTheirPlaces() {
    assertThat(
            sql(
                "t",
                "/* ? */ -- '\n insert into T (S, \"id\") values ('?''', ?), (?, 2 + ?)",
                "3",
                "x",
                "2"))
        .isEqualTo("2");
    assertThat(sql("t", "UPDATE t SET s = ?, id = id * ? WHERE t.id > ? -- 2", "y", "10", "3"))
        .isEqualTo("1");
    assertThat(sql("t", "DELETE FROM t WHERE s = ?", "a")).isEqualTo("1");
    assertThat(sql("t", "INSERT INTO t (SELECT -id, s FROM t WHERE id = ?)", "2")).isEqualTo("1");
    assertThat(rows()).isEqualTo("[[-2, null], [2, null], [3, ?'], [40, y]]");
  }

  @Test
  void parameterInTheConditionOfAnOperand_getsItsType() {
    assertThat(
            sql(
                "t",
                "SELECT SUM(CASE WHEN id = $1 THEN 8 END) / 4, MAX(NULLIF(id, $1)) + 1 FROM t",
                "2"))
        .isEqualTo("[[2, 2]]");
  }

  @Test
  void substring_needsTheTypeOfAParameter() {
    assertThat(sql("t", "SELECT SUBSTRING('abc' FROM $1)", "2")).contains("write $1::INT");
    assertThat(sql("t", "SELECT SUBSTRING('abc' FROM $1::INT), SUBSTR('abc', $1)", "2"))
        .isEqualTo("[[bc, bc]]");
  }

  @Test
  void constants_keepTheirDigits() {
    sql("t", "INSERT INTO t VALUES (-9223372036854775808, 1.50), (9007199254740993, 1e1)");
    assertThat(sql("t", "SELECT * FROM t WHERE id NOT IN (1, 2) ORDER BY id"))
        .isEqualTo("[[-9223372036854775808, 1.50], [9007199254740993, 10]]");
  }

  @Test
  void shortInsert_withLargeDefaults_addsItsRowsOnce() {
    sql("u", "CREATE TABLE u (n INT, s TEXT DEFAULT '" + "x".repeat(50_000) + "')");
    assertThat(sql("u", "INSERT INTO u (n) VALUES (1)" + ", (2)".repeat(19))).isEqualTo("20");
    assertThat(sql("u", "SELECT count(*), sum(length(s)) FROM u")).isEqualTo("[[20, 1000000]]");
  }

  @Test
  void longInsert_checksItsParametersAsAShortOneDoes() {
    for (int rows : new int[] {0, 500}) {
      String insert = "INSERT INTO t VALUES ($1, 'x')" + ", (7, 'y')".repeat(rows) + ", ($2, 'z')";
      assertThat(sql("t", insert, "5")).contains("has 2 parameters, not 1");
      assertThat(sql("t", insert, "5", "6")).isEqualTo("" + (rows + 2));
    }
  }

  @Test
  void merge_takesAVarcharWithoutALengthForAText() {
    sql("u", "CREATE TABLE u (s TEXT)"); // as earlier builds stored a VARCHAR
    sql("v", "CREATE TABLE v (s VARCHAR)");
    sql("v", "INSERT INTO v VALUES ('x')");
    assertThat(CommandTest.run(client, "TABLE.MERGE", "u", "v")).isEqualTo(1L);
  }

  @Test
  void newerTableFormat_needsClusterVersion2() {
    Schema.Builder plain = Schema.builder().column("n", Type.I64);
    StoredTables.checkFormat(plain.build(), 1);
    Schema keyed = plain.addKey("k", true, List.of("n")).build();
    StoredTables.checkFormat(keyed, 2);
    assertThatThrownBy(() -> StoredTables.checkFormat(keyed, 1)).hasMessageContaining("upgraded");
  }

  @Test
  void newView_needsClusterVersion2() {
    StoredTables.checkViewFormat(2);
    assertThatThrownBy(() -> StoredTables.checkViewFormat(1)).hasMessageContaining("upgraded");
  }

  @Test
  void createAndDrop() {
    assertThat(sql("u t", "CREATE TABLE u AS SELECT s FROM t WHERE id < ?", "2")).isEqualTo("1");
    assertThat(sql("u", "CREATE TABLE u (a INT)")).startsWith("-BUSYKEY");
    assertThat(sql("u t", "CREATE TABLE IF NOT EXISTS u AS TABLE t")).isEqualTo("null");
    assertThat(sql("u", "CREATE OR REPLACE TABLE u AS SELECT s || s AS s FROM u")).isEqualTo("1");
    assertThat(sql("u", "TABLE u")).isEqualTo("[[aa]]");
    assertThat(sql("u", "DROP TABLE u")).isEqualTo("OK");
    assertThat(sql("u", "DROP TABLE u"))
        .isEqualTo("-ERR relation \"u\" does not exist (SQLSTATE 42P01)");
    assertThat(sql("u", "DROP TABLE IF EXISTS u")).isEqualTo("null");

    check(client, "SET u text", "OK");
    assertThat(sql("u", "DROP TABLE IF EXISTS u")).startsWith("-WRONGTYPE");
    assertThat(sql("u", "CREATE OR REPLACE TABLE u (a INT)")).startsWith("-WRONGTYPE");

    sql(
        "a:b",
        "CREATE TABLE \"a:b\" (a NUMERIC(5, 2) NULL, b TEXT DICT NOT NULL, c DOUBLE PRECISION)");
    assertThat(run(client, "TABLE.INFO a:b"))
        .asString()
        .contains("[[a, DECIMAL(5,2), NULL], [b, TEXT, NOT NULL], [c, F64, NULL]]")
        .contains("dictionaries, [b],");
  }

  @Test
  void errors_changeNothing() {
    sql("T", "CREATE TABLE T (id INT)");
    Object digest = run(client, "DEBUG DIGEST");
    String[][] cases = {
      {"INSERT INTO t VALUES (3, 'c'), (NULL, 'd')", "column 'id' can't be NULL"},
      {"INSERT INTO t VALUES (3, 'c'), ('x', 'd')", "'x' is not a valid I64"},
      {"INSERT INTO t VALUES (3, 'c'), (4)", "a row has 2 values, not 1"},
      {"INSERT INTO t (s) VALUES ('c')", "column 'id' can't be NULL"},
      {"INSERT INTO t (id, ID) VALUES (1, 2)", "named twice"},
      {"INSERT INTO t VALUES (?, 'c')", "has 1 parameters, not 0"},
      {"INSERT INTO t VALUES (3, 'c') RETURNING id", "'RETURNING' is not supported"},
      {"INSERT INTO t (id, s) SELECT 1", "a row has 2 values, not 1"},
      {"INSERT INTO t\n SELECT 1, x", "line 2, column 12"},
      {"INSERT INTO t DELETE FROM t", "only queries"},
      {"UPDATE t SET id = 1 / (id - 2)", "division by zero"},
      {"UPDATE t SET id = NULLIF(id, 2)", "can't be NULL"},
      {"UPDATE t SET x = 1", "there is no column 'x'"},
      {"UPDATE t SET id = x", "-ERR Column 'x' not found"},
      {"UPDATE t SET id = SUM(id)", "not being grouped"},
      {"UPDATE t SET id = 1 FROM t", "syntax error at or near \"from\""},
      {"UPDATE t SET id = (1", "-ERR "},
      {"UPDATE t SET", "a name is expected, not the end"},
      {"DELETE FROM t WHERE", "a value or a query is expected"},
      {"DELETE FROM t WHERE id = 1) OR (TRUE", "the end is expected"},
      {"DELETE FROM t WHERE id = 1; DELETE FROM t", "-ERR "},
      {"DELETE FROM t WHERE id IN (SELECT id FROM other)", "not among the keys"},
      {"DELETE FROM other", "must be the first key"},
      {"CREATE OR REPLACE TABLE t (id INT REFERENCES u)", "'REFERENCES' is not supported"},
      {"CREATE OR REPLACE TABLE t (id DECIMAL(", "syntax error"},
      {"CREATE UNIQUE INDEX i ON t (id)", "never unique"},
      {"DROP TABLE t, u", "the end is expected"},
    };
    for (String[] each : cases) {
      assertThat(sql("t", each[0]))
          .as(each[0])
          .startsWith("-ERR ")
          .contains(each[1])
          .doesNotContain("internal");
    }
    assertThat(sql("t T", "DELETE FROM T")).contains("must be the first key");
    for (String command :
        List.of(
            "TABLE.SQL_RO|1|t|DELETE FROM t",
            "TABLE.QUERY|1|t|SQL|DELETE FROM t",
            "TABLE.SQL|1|t|INTO|u|DELETE FROM t",
            "TABLE.SQL|1|t|DELETE FROM t|FILTER|id = 1")) {
      assertThat(CommandTest.run(client, command.split("\\|"))).asString().contains("only");
    }
    check(client, "DEBUG DIGEST", digest);
  }

  @Test
  void theFirstKeyIsWritten_andTheOthersAreRead() {
    sql("own", "CREATE TABLE own (id BIGINT)");
    sql("blind", "CREATE TABLE blind (id BIGINT)");
    check(client, "ACL SETUSER u on nopass +@all %R~t ~own %W~blind", "OK");
    HydrionClient user = server.newClient();
    check(user, "AUTH u x", "OK");
    for (String statement :
        List.of(
            "INSERT INTO t VALUES (3, 'c')",
            "/**/UPDATE t SET id = 0",
            "--\rDELETE FROM t",
            "--\n\tDROP TABLE t",
            "CREATE OR REPLACE TABLE t (a INT)")) {
      assertThat(sql(user, "t", statement)).startsWith("-NOPERM");
      assertThat(sql(user, "own t", statement)).contains("must be the first key");
    }
    assertThat(sql(user, "own t", "//\nDROP TABLE t")).contains("neither a comment");
    assertThat(sql(user, "blind", "INSERT INTO blind SELECT id FROM blind")).startsWith("-NOPERM");
    assertThat(sql(user, "own blind", "INSERT INTO own TABLE blind")).startsWith("-NOPERM");
    assertThat(sql(user, "own t", "INSERT INTO own SELECT id FROM t")).isEqualTo("2");
    assertThat(sql(user, "t", "/* delete */ SELECT COUNT(*) FROM t")).isEqualTo("[[2]]");
  }

  @Test
  void effectsAreLogged_andReplicasOnlyAnswerQueries() throws IOException {
    Hydrion replica = start("replica", "replicaof 127.0.0.1 " + server.port());
    awaitSync(server, replica);
    sql("t", "INSERT INTO t SELECT id + 2, 'b' FROM t");
    sql("t", "UPDATE t SET s = 'c' WHERE id = 2");
    sql("t", "DELETE FROM t WHERE id = 3");
    sql("t", "DELETE FROM t WHERE FALSE");
    assertThat(sql("w", "CREATE TABLE w AS SELECT NOW() AS a, NOW() AS b")).isEqualTo("1");
    assertThat(sql("w", "INSERT INTO w VALUES (NOW(), NULL)")).isEqualTo("1");
    assertThat(sql("w", "UPDATE w SET b = NOW() + INTERVAL 1 DAY")).isEqualTo("2");
    sql("u t", "CREATE TABLE u AS TABLE t");
    sql("v t", "CREATE TABLE v AS TABLE t");
    sql("v", "DROP TABLE v");
    awaitSync(server, replica);
    Object digest = run(client, "DEBUG DIGEST");
    check(replica.client(), "DEBUG DIGEST", digest);
    assertThat(sql(replica.client(), "u", "SELECT s FROM u ORDER BY id"))
        .isEqualTo("[[a], [c], [b]]");
    assertThat(sql(replica.client(), "t", "DELETE FROM t")).startsWith("-READONLY");
    assertThat(LoggedCommands.in(directory.resolve("primary")))
        .extracting(List::getFirst)
        .contains("TABLE.APPLY", "DEL")
        .doesNotContain("TABLE.SQL");
    server.close();
    HydrionClient restarted = start("primary", "appendonly yes").client();
    check(restarted, "DEBUG DIGEST", digest);
    assertThat(sql(restarted, "t", "INSERT INTO t VALUES (9, REPEAT('x', 301))"))
        .contains("more than 300 characters");
  }

  private void inParallel(Consumer<HydrionClient> task) {
    IntStream.range(0, 4)
        .mapToObj(i -> server.newClient())
        .map(
            by -> CompletableFuture.runAsync(() -> task.accept(by), run -> new Thread(run).start()))
        .toList()
        .forEach(CompletableFuture::join);
  }

  @Test
  @Integration
  void concurrentWriters_loseNoUpdate() {
    check(client, "CONFIG SET appendonly no", "OK");
    sql("n", "CREATE TABLE n AS SELECT CAST(0 AS BIGINT) AS id");
    inParallel(
        by -> {
          for (int i = 0; i < 100; i++) { // enough changes to trigger a compaction of the table
            assertThat(sql(by, "t", "UPDATE t SET id = id + 1 WHERE s = 'a'")).isEqualTo("1");
            assertThat(sql(by, "t", "INSERT INTO t VALUES (0, 'b')")).isEqualTo("1");
            assertThat(sql(by, "n", "INSERT INTO n SELECT MAX(id) + 1 FROM n")).isEqualTo("1");
          }
        });
    assertThat(sql("t", "SELECT MAX(id), COUNT(*) FROM t")).isEqualTo("[[401, 402]]");
    assertThat(sql("n", "SELECT COUNT(DISTINCT id) FROM n")).isEqualTo("[[401]]");
  }

  @Test
  void rowsOfManyGroups_andOfOlderSchemas_areFound() {
    for (int i = 1; i < 17; i++) {
      sql("t", "INSERT INTO t SELECT id + ?, s FROM t", "" + (1 << i));
    }
    check(client, "TABLE.ALTER t ADD n I32 DEFAULT 7", "OK");
    check(client, "TABLE.INDEX t id", "OK");
    assertThat(sql("t", "DELETE FROM t WHERE id % 3 = 0")).isEqualTo("43690");
    assertThat(sql("t", "UPDATE t SET n = n + 1 WHERE id IN (3, 4, 131072)")).isEqualTo("2");
    assertThat(sql("t", "SELECT id FROM t WHERE n = 8 OR id % 3 = 0 ORDER BY id"))
        .isEqualTo("[[4], [131072]]");
  }

  @Test
  void repeatedUpdate_keepsConstraints_andFollowsTheSchema() {
    sql("k", "CREATE TABLE k (id INT PRIMARY KEY, n INT NOT NULL)");
    sql("k", "INSERT INTO k VALUES (1, 10), (2, 20), (4, 40)");
    String move = "UPDATE k SET ID = id + 1 WHERE id = ";
    assertThat(sql("k", move + 4)).isEqualTo("1");
    assertThat(sql("k", move + 1)).contains("23505");
    assertThat(sql("k", move + 2)).isEqualTo("1");
    String halve = "UPDATE k SET n = NULLIF(n / 2, 10) WHERE id = ";
    assertThat(sql("k", halve + 1)).isEqualTo("1");
    assertThat(sql("k", halve + 2)).isEqualTo("0");
    assertThat(sql("k", halve + 3)).contains("can't be NULL");
    check(client, "TABLE.ALTER k RETYPE n F64", "OK");
    assertThat(sql("k", halve + 1)).isEqualTo("1");
    assertThat(sql("k", "SELECT id FROM k WHERE n = 2.5")).isEqualTo("[[1]]");
    check(client, "TABLE.ALTER k RENAME n m", "OK");
    assertThat(sql("k", halve + 1)).contains("not found");
  }

  @Test
  void key_isFoundAmongItsDeletedVersions_alsoAfterAReload() {
    sql("k", "CREATE TABLE k (id INT PRIMARY KEY, n INT)");
    sql("k", "INSERT INTO k VALUES (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0)");
    for (int round = 0; round < 3; round++) {
      assertThat(sql("k", "INSERT INTO k VALUES (8, ?)", "" + round)).isEqualTo("1");
      assertThat(sql("k", "INSERT INTO k VALUES (8, 9)")).contains("23505");
      assertThat(sql("k", "SELECT n FROM k WHERE id = 8")).isEqualTo("[[" + round + "]]");
      assertThat(sql("k", "DELETE FROM k WHERE id = 8")).isEqualTo("1");
      assertThat(sql("k", "DELETE FROM k WHERE id = 8")).isEqualTo("0");
      // A snapshot gives deleted rows the values of the first live one.
      check(client, "DEBUG RELOAD", "OK");
      assertThat(sql("k", "SELECT n FROM k WHERE id = 1")).isEqualTo("[[0]]");
      assertThat(sql("k", "INSERT INTO k VALUES (1, 9)")).contains("23505");
    }
  }

  @Test
  @Integration
  void widestTable_canBeChanged() {
    List<String> columns =
        IntStream.range(0, Schema.COLUMNS_MAX).mapToObj(i -> "c" + i + " INT").toList();
    assertThat(sql("w", "CREATE TABLE w (" + String.join(", ", columns) + ")")).isEqualTo("OK");
    sql("w", "INSERT INTO w (c0, c1) VALUES (1, 10), (2, 20), (3, 30)");
    assertThat(sql("w", "UPDATE w SET c1 = c1 + 1 WHERE c0 = 1")).isEqualTo("1");
    assertThat(sql("w", "UPDATE w SET c1 = c1 + 1 WHERE c0 = 2")).isEqualTo("1");
    assertThat(sql("w", "DELETE FROM w WHERE c0 = 3")).isEqualTo("1");
    assertThat(sql("w", "SELECT c1 FROM w ORDER BY c0")).isEqualTo("[[11], [21]]");
    assertThat(run(client, "TABLE.ALTER w ADD n I32 DEFAULT 7"))
        .asString()
        .contains("1024 columns");
  }

  @Test
  void fullMemory_allowsOnlyWhatFreesSome() {
    check(client, "CONFIG SET maxmemory 1", "OK");
    assertThat(sql("t", "INSERT INTO t VALUES (3, 'c')")).isEqualTo(OOM);
    assertThat(sql("t", "UPDATE t SET id = 0")).isEqualTo(OOM);
    assertThat(sql("u", "CREATE TABLE u (a INT)")).isEqualTo(OOM);
    assertThat(sql("t", "DELETE FROM t WHERE id = 1")).isEqualTo("1");
    assertThat(rows()).isEqualTo("[[2, null]]");
    assertThat(sql("t", "DROP TABLE t")).isEqualTo("OK");
  }

  @Test
  void overHttp_onlyPostChanges() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      sql(http.server.client(), "t", "CREATE TABLE t (a INT)");
      String insert = "[\"TABLE.SQL\",1,\"t\",\"INSERT INTO t VALUES (?)\",\"PARAMS\",1,7]";
      assertThat(http.post("/", insert)).isEqualTo("200 {\"result\":1}");
      assertThat(http.get("/table.sql/1/t/DELETE%20FROM%20t")).startsWith("405");
      assertThat(http.get("/table.explain/1/t/analyze")).startsWith("405");
      assertThat(http.post("/table.sql/1/t/TABLE%20t/PARAMS/0", ""))
          .startsWith("200")
          .contains("[[7]]");
    }
  }
}
