package io.hydrion.module.table.postgres;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.module.table.postgres.PostgresSocket.NONE;
import static io.hydrion.module.table.postgres.PostgresSocket.ONE;
import static io.hydrion.module.table.postgres.PostgresSocket.message;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The messages of a client that has logged in. */
class PostgresProtocolTest extends PostgresFixture {
  static final String ENDLESS =
      "SELECT count(*) FROM generate_series(1, 300000) a(x), generate_series(1, 300000) b(y) WHERE"
          + " x + y < 0";

  /** About 30 MB of rows, which is more than the buffers of a socket hold. */
  static final String LARGE =
      "SELECT n, '" + "x".repeat(1000) + "' AS s FROM generate_series(1, 30000) g(n)";

  /** The first bytes of COPY's binary format, in hexadecimal. */
  private static final String SIGNATURE = "5047434f50590aff0d0a00";

  private static final String HEADER = SIGNATURE + "00000000 00000000";

  private PostgresSocket client;

  @BeforeEach
  void connect() throws IOException {
    start();
    client = PostgresSocket.open(port, "anybody");
    check(
        "CREATE TABLE t (n int, s text); INSERT INTO t VALUES (1, 'a'), (2, NULL), (3, '')",
        "<CREATE TABLE> <INSERT 0 3> ZI");
  }

  @AfterEach
  void disconnect() throws IOException {
    client.close();
  }

  private void check(String query, String expected) throws IOException {
    assertThat(client.query(query)).as(client.lastError).isEqualTo(expected);
  }

  @Test
  void simpleQuery_runsStatementsUpToTheFirstError() throws IOException {
    check(" ; -- nothing", "I ZI");
    check("DELETE FROM t WHERE n = 1; SELECT x FROM t; DROP TABLE t", "<DELETE 1> E42703 ZI");
    check("SELECT * FROM t", "T [1, a] [2, null] [3, ] <SELECT 3> ZI");
    check("SELECT * FROM t, missing", "E42P01 ZI");
    assertThat(client.lastError).contains("relation \"missing\" does not exist");
    check("CREATE TABLE t (n int)", "E42P07 ZI");
    check("SELECT 'open", "E42601 ZI");
    assertThat(client.send('Q', new byte[] {-1, 0}).answers()).isEqualTo("E22021 ZI");
  }

  @Test
  void parseThatFails_leavesItsNameFree() throws IOException {
    for (String sql : List.of("SELECT * FROM missing", "SELECT FROM FROM", "INSERT INTO t")) {
      assertThat(client.send('P', "q", sql, NONE).send('D', 'S', "q").sync()).matches("E42... ZI");
    }
    assertThat(client.send('P', "q", "SELECT n FROM t", NONE).sync()).isEqualTo("1 ZI");
  }

  @Test
  void extendedQuery_describesLimitsRowsAndSkipsAfterAnError() throws IOException {
    client.send('P', "q", "SELECT n FROM t WHERE s IS DISTINCT FROM $1", NONE).send('D', 'S', "q");
    client.send('B', "p", "q", NONE, ONE, 1, 'z', NONE).send('E', "p", 2).send('E', "p", 2);
    assertThat(client.sync()).isEqualTo("1 t[25] T 2 [1] [2] s [3] <SELECT 1> ZI");
    assertThat(client.send('E', "p", 0).bind("", "DROP TABLE t").send('E', "", 0).sync())
        .isEqualTo("E34000 ZI");
    assertThat(client.send('P', "q", "", NONE).sync()).isEqualTo("E42P05 ZI");
    assertThat(client.send('B', "", "q", NONE, NONE, NONE).sync()).isEqualTo("E08P01 ZI");

    command("TABLE.ALTER", "t", "RETYPE", "n", "I64");
    assertThat(client.send('B', "", "q", NONE, ONE, -1, NONE).send('E', "", 0).sync())
        .isEqualTo("2 E0A000 ZI");
    check("DEALLOCATE q; DEALLOCATE q", "<DEALLOCATE> E26000 ZI");
  }

  @Test
  void explainAnalyze_runsWhenExecuted_notWhenDescribed() throws IOException {
    assertThat(client.query("EXPLAIN (ANALYZE) SELECT n FROM t WHERE n > 1"))
        .contains("Scan t where n > 1", " on CPU]", "[Total: ", " ms, 2 rows]");
    client.send('P', "q", "EXPLAIN ANALYZE SELECT 6 / (n - 2) FROM t", NONE).send('D', 'S', "q");
    client.send('B', "p", "q", NONE, NONE, NONE).send('D', 'P', "p");
    assertThat(client.sync()).isEqualTo("1 t[] T 2 T ZI");
    assertThat(client.send('B', "", "q", NONE, NONE, NONE).send('E', "", 0).sync())
        .isEqualTo("2 E22012 ZI");
    check("EXPLAIN ANALYZE DELETE FROM t", "E0A000 ZI");
    check("SELECT count(*) FROM t", "T [3] <SELECT 1> ZI");
  }

  @Test
  void explainAnalyze_hasTheTimeoutOfItsQuery() throws IOException {
    check("SET statement_timeout = 200", "<SET> ZI");
    assertThat(client.query("EXPLAIN ANALYZE " + ENDLESS)).endsWith("E57014 ZI");
  }

  @Test
  void parameterOfAny_isDescribedAsAnArray() throws IOException {
    client
        .send('P', "", "SELECT n FROM t WHERE n = ANY($1) AND s <> ALL($2::text[])", NONE)
        .send('D', 'S', "");
    client.send('B', "", "", NONE, (short) 2, 5, Bytes.of("{1,3}"), 3, Bytes.of("{a}"), NONE);
    assertThat(client.send('E', "", 0).sync())
        .as(client.lastError)
        .matches("1 t.10(07|16), 1009. T 2 .3. <SELECT 1> ZI");
  }

  @Test
  void parameterOfAny_keepsTheDeclaredTypeOfItsElements() throws IOException {
    byte[] instants = Bytes.of("{2026-01-01 13:00+01}");
    client.send('P', "", "SELECT 7 WHERE TIMESTAMP '2026-01-01 12:00' = ANY($1)", ONE, 1185);
    client.send('B', "", "", NONE, ONE, instants.length, instants, NONE);
    assertThat(client.send('E', "", 0).sync()).as(client.lastError).contains("<SELECT 1>");
  }

  @Test
  void parameter_thatPostgreSqlWouldRewrite_isRefused() throws IOException {
    assertThat(client.send('P', "", "SELECT $1 -> 'a'", ONE, 3802).sync()).isEqualTo("E0A000 ZI");
    assertThat(client.lastError).contains("JSONB");

    client.send('P', "", "SELECT length($1::bytea)", NONE);
    client.send('B', "", "", NONE, ONE, 4, Bytes.of("\\101"), NONE);
    assertThat(client.send('E', "", 0).sync()).isEqualTo("1 2 E22P02 ZI");
    assertThat(client.lastError).contains("no escapes");
  }

  @Test
  void longName_isReachableButNotCreated() throws IOException {
    String name = "n".repeat(64);
    for (String create :
        new String[] {
          "TABLE # (n int)", "TABLE u (# int)", "TABLE # AS SELECT 1", "VIEW # AS SELECT 1"
        }) {
      check("CREATE " + create.replace("#", name), "E0A000 ZI");
      assertThat(client.lastError).contains("longer than 63 bytes");
    }
    command("TABLE.CREATE", name + "t", "SCHEMA", "2", name + "a", "I32", name + "B", "I32");
    check(
        ("INSERT INTO #t (#a, #b) VALUES (1, 2); UPDATE #t SET #a = #t.#b + 1;"
                + " CREATE VIEW v AS SELECT * FROM #t; SELECT #t.#a, v.#b FROM #t, v")
            .replace("#", name),
        "<INSERT 0 1> <UPDATE 1> <CREATE VIEW> T [3, 2] <SELECT 1> ZI");
  }

  @Test
  void change_runsOnlyAtItsFirstExecute() throws IOException {
    String insert = "INSERT INTO t VALUES (4, 'b')";
    assertThat(client.bind("", insert).send('D', 'S', "").send('D', 'P', "").sync())
        .isEqualTo("1 2 t[] n n ZI");
    client.bind("", insert).send('E', "", 0).send('E', "", 0).sync();
    check("SELECT count(*) FROM t", "T [4] <SELECT 1> ZI");
  }

  @Test
  void readOnlyTransaction_refusesChanges() throws IOException {
    check("BEGIN READ ONLY; COPY t FROM STDIN", "<BEGIN> E25006 ZE");
    check("END; DELETE FROM t", "<ROLLBACK> <DELETE 3> ZI");
    check("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY; DROP TABLE t", "<SET> E25006 ZI");
  }

  @Test
  void settings_acceptOnlyWhatIsTrue() throws IOException {
    check("SET TIME ZONE 'Europe/Atlantis'", "E22023 ZI");
    check("SET DateStyle = German", "E22023 ZI");
    check(
        "SET TIME ZONE INTERVAL '+00:00' HOUR TO MINUTE; SHOW TimeZone",
        "<SET> T [<+00>-00] <SHOW> ZI");
    check("SELECT set_config('TimeZone', 'europe/rome', false)", "T [Europe/Rome] <SELECT 1> ZI");
    assertThat(client.settings).containsEntry("TimeZone", "Europe/Rome");
    check("SET client_encoding = LATIN1", "E0A000 ZI");
    check("SET ROLE reader", "E0A000 ZI");
    check("SET nothing = 1", "E42704 ZI");
    check("SHOW TABLES", "E42704 ZI");
    assertThat(client.lastError).contains("information_schema.tables");
    // A pool of asyncpg resets its connections like this.
    assertThat(client.query("SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL;"))
        .endsWith("<RESET> ZI");
    check(
        "SET timezone TO 'Etc/UTC'; SET search_path = \"$user\", public; SHOW TimeZone",
        "<SET> <SET> T [Etc/UTC] <SHOW> ZI");
    client.query("SET application_name = 'my app'");
    client.query(
        "BEGIN; SET application_name = b; ROLLBACK; BEGIN; SET"
            + " LOCAL application_name = c; COMMIT");
    assertThat(client.settings).containsEntry("application_name", "my app");
    assertThat(command("CLIENT", "LIST")).contains("name=my_app", "lib-name=postgres");
    check("DISCARD ALL; SHOW application_name", "<DISCARD ALL> T [] <SHOW> ZI");
    check("SET statement_timeout = '1ms'; " + ENDLESS, "<SET> E57014 ZI");
  }

  @Test
  void cursors_endWithTheirTransactionUnlessHeld() throws IOException {
    client.query(
        "BEGIN; DECLARE a CURSOR FOR SELECT n FROM t; DECLARE b CURSOR WITH HOLD FOR SELECT n FROM"
            + " t");
    check("FETCH 2 FROM a; FETCH b; COMMIT", "T [1] [2] <FETCH 2> T [1] <FETCH 1> <COMMIT> ZI");
    check("FETCH ALL IN b; CLOSE b; FETCH a", "T [2] [3] <FETCH 2> <CLOSE CURSOR> E34000 ZI");
    for (int i = 0; i <= 100; i++) {
      client.bind("p" + i, "");
    }
    assertThat(client.sync()).endsWith("1 2 1 E54000 ZI");
  }

  @Test
  void copyIn_takesDataThatAreCutAnywhere() throws IOException {
    check("DELETE FROM t; COPY t (s) FROM STDIN CSV", "<DELETE 3> G");
    for (byte b : Bytes.utf8("\r\n\"\"\r\n\"ü\"\"\r\n\"\r\n\"\\.\"\r\nNULL")) {
      client.send('d', new byte[] {b});
    }
    assertThat(client.send('c').answers()).isEqualTo("<COPY 5> ZI");
    check("SELECT s FROM t", "T [null] [] [ü\"\r\n] [\\.] [NULL] <SELECT 5> ZI");
    assertThat(copy("")).isEqualTo("<COPY 0> ZI");
  }

  @Test
  void copyIn_doesNotMistakeAColumnForOneWithoutSpaces() throws IOException {
    check("CREATE TABLE spaced (a INT, \" a\" INT)", "<CREATE TABLE> ZI");
    check("COPY spaced (\" a\") FROM STDIN", "E0A000 ZI");
  }

  @Test
  void copyIn_thatFails_addsNoRow() throws IOException {
    for (String line : List.of("5", "5,a,b", "5,\"open", "NA,a", "\"\",a")) {
      assertThat(copy("4,b\n" + line)).matches("E22P0. ZI");
      assertThat(client.lastError).contains("line 2");
    }
    assertThat(copy("4,a\0b\n")).isEqualTo("E22021 ZI");
    check("COPY t FROM STDIN CSV", "G");
    assertThat(client.send('d', Bytes.of("4,b\n")).send('f', "no").answers())
        .isEqualTo("E57014 ZI");
    command("CONFIG", "SET", "proto-max-bulk-len", "1mb");
    assertThat(copy("4,b\n".repeat(200_000))).isEqualTo("E54000 ZI");
    check("COPY t FROM '/etc/passwd'", "E0A000 ZI");
    check("COPY (DELETE FROM t) TO STDOUT", "E0A000 ZI");
    check("COPY t TO STDOUT CSV", "H <1,a\n> <2,\n> <3,\"\"\n> c <COPY 3> ZI");
  }

  @Test
  void varchar_refusesLongerValues() throws IOException {
    check("CREATE OR REPLACE TABLE t (v varchar(2))", "<CREATE TABLE> ZI");
    command("TABLE.ALTER", "t", "RENAME", "v", "s");
    check("INSERT INTO t VALUES ('üü'), (NULL)", "<INSERT 0 2> ZI");
    check("INSERT INTO t VALUES ('a  ')", "E22001 ZI");
    check("UPDATE t SET s = s || 'x'", "E22001 ZI");
    assertThat(copy("abc\n")).isEqualTo("E22001 ZI");
    check("TABLE t", "T [üü] [null] <SELECT 2> ZI");
  }

  @Test
  void copyIn_readsTheMonthFirst_whateverTheOtherRowsAre() throws IOException {
    check("CREATE OR REPLACE TABLE t (d date)", "<CREATE TABLE> ZI");
    assertThat(copy("03/04/2026\n13/04/2026\n")).matches("E22... ZI");
    assertThat(copy("03/04/2026\n")).isEqualTo("<COPY 1> ZI");
    assertThat(copy("2026-05-06\n")).isEqualTo("<COPY 1> ZI");
    check("COPY t TO STDOUT", "H <2026-03-04\n> <2026-05-06\n> c <COPY 2> ZI");
  }

  @Test
  void copy_obeysTheDateStyleAndTheTimeZone() throws IOException {
    check("CREATE OR REPLACE TABLE t (d date, ts timestamp, tz timestamptz)", "<CREATE TABLE> ZI");
    check("SET DateStyle = 'ISO, DMY'; SET TIME ZONE 'Asia/Tokyo'", "<SET> <SET> ZI");
    assertThat(copy("03/04/2026,03/04/2026 00:30+02,03/04/2026 00:30\n")).isEqualTo("<COPY 1> ZI");
    check(
        "SET TIME ZONE 'Europe/Berlin'; COPY t TO STDOUT CSV",
        "<SET> H <2026-04-03,2026-04-03 00:30:00,2026-04-02 17:30:00+02\n> c <COPY 1> ZI");
  }

  @Test
  void binaryCopy_takesDataThatAreCutAnywhere() throws IOException {
    // The header has an extension of one byte, and the last number is a smallint.
    byte[] data =
        hex(
            SIGNATURE
                + "00000000 00000001 ff"
                + "0002 00000004 00000007 00000003 222c0a"
                + "0002 ffffffff 00000000"
                + "0002 00000002 fffe ffffffff"
                + "ffff");
    check(
        "CREATE OR REPLACE TABLE t (n int, s text); COPY t FROM STDIN (FORMAT binary)",
        "<CREATE TABLE> G");
    for (byte b : data) {
      client.send('d', new byte[] {b});
    }
    assertThat(client.send('c').answers()).isEqualTo("<COPY 3> ZI");
    check("TABLE t", "T [7, \",\n] [null, ] [-2, null] <SELECT 3> ZI");
  }

  @Test
  void binaryCopy_thatFails_addsNoRow() throws IOException {
    check("CREATE OR REPLACE TABLE t (n int)", "<CREATE TABLE> ZI");
    String good = HEADER + "0001 00000004 00000007";
    for (String data :
        List.of(
            "",
            "00" + HEADER,
            SIGNATURE + "00010000 00000000",
            SIGNATURE + "00000000 ffffffff",
            good + "00",
            good + "0002",
            good + "0001",
            good + "0001 fffffffe",
            good + "0001 7fffffff 00",
            good + "0001 00000003 000007",
            good + "ffff 00")) {
      check("COPY t FROM STDIN BINARY", "G");
      assertThat(client.send('d', hex(data)).send('c').answers()).as(data).matches("E22P0. ZI");
    }
    check("TABLE t", "T <SELECT 0> ZI");
    check("COPY t FROM STDIN (FORMAT binary, HEADER)", "E0A000 ZI");
  }

  /** These are the messages that PostgreSQL sends. */
  @Test
  void binaryCopy_sendsTheHeaderWithTheFirstRow() throws IOException {
    String query = "COPY (SELECT 7::int, s FROM t WHERE %s) TO STDOUT (FORMAT binary)";
    client.send('Q', query.formatted("s IS NULL OR s = 'a'"));
    expectMessage('H', "01 0002 0001 0001");
    expectMessage('d', HEADER + "0002 00000004 00000007 00000001 61");
    expectMessage('d', "0002 00000004 00000007 ffffffff");
    expectMessage('d', "ffff");
    assertThat(client.answers()).isEqualTo("c <COPY 2> ZI");
    assertThat(client.send('Q', query.formatted("false")).next()).isEqualTo("H");
    expectMessage('d', HEADER + "ffff");
    assertThat(client.answers()).isEqualTo("c <COPY 0> ZI");
  }

  private void expectMessage(char type, String content) throws IOException {
    byte[] expected = PostgresSocket.message(type, hex(content));
    assertThat(client.in.readNBytes(expected.length)).isEqualTo(expected);
  }

  private static byte[] hex(String digits) {
    return HexFormat.of().parseHex(digits.replace(" ", ""));
  }

  private String copy(String data) throws IOException {
    check("COPY t FROM STDIN CSV", "G");
    return client.send('d', Bytes.of(data)).send('c').answers();
  }

  @Test
  void query_endsWhenItIsCancelledOrItsClientLeaves() throws IOException {
    client.cancel(client.secret);
    check("SET statement_timeout = 0; COPY t FROM STDIN", "<SET> G");
    client.cancel(client.secret + 1);
    assertThat(client.send('d', Bytes.of("4\tb")).send('c').answers()).isEqualTo("<COPY 1> ZI");

    client.send('Q', ENDLESS);
    awaitQuery(server, true);
    client.cancel(client.secret);
    assertThat(client.answers()).isEqualTo("E57014 ZI");
    client.send('Q', ENDLESS);
    awaitQuery(server, true);
    client.close();
    awaitQuery(server, false);
  }

  static void awaitQuery(Hydrion node, boolean isRunning) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> KeptServers.run(node.client(), "TABLE.QUERIES").contains("SELECT") == isRunning);
  }

  @Test
  @Integration
  void clientThatDoesNotRead_holdsOnlyAFewPages() throws IOException {
    var context = TestServers.backend(server).context();
    client.send('Q', LARGE);
    try (PostgresSocket leaving = PostgresSocket.open(port, "default")) {
      assertThat(leaving.send('Q', LARGE).next()).isEqualTo("T");
      assertThat(client.next()).isEqualTo("T");
      for (int n = 1; n <= 30_000; n++) {
        assertThat(client.next()).startsWith("[" + n + ", x");
        assertThat(context.clientMemory().total()).isLessThan(6 << 20);
      }
      assertThat(client.answers()).isEqualTo("<SELECT 30000> ZI");
      assertThat(context.budget().work().reservedBytes(MemoryBudget.Part.QUERIES)).isPositive();
      command("CLIENT", "KILL", "ID", "" + leaving.processId);
    }
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> context.budget().work().reservedBytes(MemoryBudget.Part.QUERIES) == 0);
  }

  @Test
  @Integration
  void fullServer_stillStreamsAMillionRows() throws IOException {
    check("CREATE TABLE big AS SELECT * FROM generate_series(1, 1000000)", "<SELECT 1000000> ZI");
    command("CONFIG", "SET", "maxmemory", "1");
    check("INSERT INTO t VALUES (4, 'b')", "E53200 ZI");
    assertThat(client.send('Q', "SELECT * FROM big").next()).isEqualTo("T");
    int rows = 0;
    while (client.next().equals("[" + (rows + 1) + "]")) {
      rows++;
    }
    assertThat(rows).isEqualTo(1_000_000);
  }

  @Test
  void preparedStatements_countAsClientMemory() throws IOException {
    command("CONFIG", "SET", "maxmemory-clients", "1mb");
    String text = "SELECT '" + "x".repeat(20_000) + "'";
    for (int i = 0; i < 50; i++) {
      assertThat(client.bind("", text).send('E', "", 0).sync()).endsWith("<SELECT 1> ZI");
    }
    for (int i = 0;
        client
            .write(Bytes.concat(message('P', "s" + i, text, NONE), message('S')))
            .answers()
            .equals("1 ZI");
        i++) {
      assertThat(i).isLessThan(30);
    }
    assertThat(KeptServers.info(server.client(), "evicted_clients")).isEqualTo("1");
  }
}
