package io.hydrion.module.table.postgres;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.module.table.postgres.PostgresSocket.NONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.TestServers;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Transactions of two sessions on one server. RandomTransactionsTest compares more with PostgreSQL.
 */
class PostgresTransactionsTest extends PostgresFixture {
  private static final String BALANCES = "SELECT balance FROM account ORDER BY id";

  private static final String INSERT_2_MB =
      "INSERT INTO t SELECT n || repeat('x', 1000) FROM generate_series(1, 2000) g(n)";

  private PostgresSocket a;
  private PostgresSocket b;

  @BeforeEach
  void connect() throws IOException {
    start();
    a = PostgresSocket.open(port, "default");
    b = PostgresSocket.open(port, "default");
    run(
        a,
        "CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL); CREATE TABLE log (n int);"
            + " INSERT INTO account VALUES (1, 100), (2, 0)");
  }

  @AfterEach
  void disconnect() throws IOException {
    a.close();
    b.close();
  }

  private static void check(PostgresSocket client, String query, String expected)
      throws IOException {
    assertThat(client.query(query)).as(client.lastError).isEqualTo(expected);
  }

  private static void run(PostgresSocket client, String query) throws IOException {
    assertThat(client.query(query)).as(client.lastError).doesNotContainPattern("E\\d");
  }

  /** Checks the values of a query with one column. */
  private static void rows(PostgresSocket client, String query, Object... values)
      throws IOException {
    String rows = Stream.of(values).map(value -> "[" + value + "] ").collect(Collectors.joining());
    assertThat(client.query(query)).as(client.lastError).startsWith("T " + rows + "<SELECT");
  }

  private static String add(int id, int amount) {
    return "UPDATE account SET balance = balance + " + amount + " WHERE id = " + id + ";";
  }

  private long reservedBytes() {
    return TestServers.backend(server)
        .context()
        .budget()
        .work()
        .reservedBytes(MemoryBudget.Part.QUERIES);
  }

  @Test
  void changes_arePrivateUntilTheCommit() throws IOException {
    run(a, "BEGIN;" + add(1, -30) + add(2, 30) + "INSERT INTO log VALUES (30)");
    rows(a, BALANCES, 70, 30);
    rows(b, BALANCES, 100, 0);
    rows(b, "TABLE log");
    check(a, "COMMIT", "<COMMIT> ZI");
    rows(b, BALANCES, 70, 30);
    rows(b, "TABLE log", 30);
    assertThat(reservedBytes()).isZero();
  }

  @Test
  void failedStatement_abortsTheBlock() throws IOException {
    for (String end : List.of("ROLLBACK", "COMMIT")) {
      check(
          a,
          "BEGIN;" + add(1, -30) + "UPDATE account SET balance = NULL",
          "<BEGIN> <UPDATE 1> E23502 ZE");
      check(a, BALANCES, "E25P02 ZE");
      check(a, end, "<ROLLBACK> ZI");
      rows(a, BALANCES, 100, 0);
    }
    assertThat(reservedBytes()).isZero();
  }

  @Test
  void savepoints_undoChangesSettingsAndCursors() throws IOException {
    run(
        a,
        "BEGIN;" + add(1, 1) + "SAVEPOINT x;" + add(1, 2) + "SAVEPOINT y;" + add(1, 4) + add(1, 8));
    run(
        a,
        "SET TIME ZONE 'Asia/Tokyo'; DECLARE c CURSOR FOR TABLE account; DROP TABLE log; RELEASE"
            + " y");
    check(a, "ROLLBACK TO y", "E3B001 ZE");
    check(a, "ROLLBACK TO x; SHOW TimeZone; FETCH c", "<ROLLBACK> T [UTC] <SHOW> E34000 ZE");
    run(a, "ROLLBACK TO x;" + add(2, 16) + "COMMIT");
    rows(b, BALANCES, 101, 16);
    rows(b, "TABLE log");
    check(a, "ROLLBACK TO x", "E25P01 ZI");
  }

  @Test
  void statementsOfOneMessage_areOneTransaction() throws IOException {
    check(
        a,
        "SET TIME ZONE 'Asia/Tokyo';" + add(1, -30) + "SELECT 1 / 0",
        "<SET> <UPDATE 1> E22012 ZI");
    check(a, "SHOW TimeZone", "T [UTC] <SHOW> ZI");
    a.query(add(1, 1) + "COMMIT;" + add(1, 2) + "SELECT 1 / 0");
    run(a, add(1, 4) + "BEGIN;" + add(1, 8));
    run(a, "ROLLBACK");
    rows(b, BALANCES, 101, 0);
  }

  @Test
  void extendedQueries_areOneTransactionUpToSync() throws IOException {
    a.bind("", add(1, -30))
        .send('E', "", 0)
        .bind("", "INSERT INTO account VALUES (2, 0)")
        .send('E', "", 0);
    assertThat(a.sync()).isEqualTo("1 2 <UPDATE 1> 1 2 E23505 ZI");
    a.bind("", add(2, 5)).send('E', "", 0).send('H');
    assertThat(List.of(a.next(), a.next(), a.next())).endsWith("<UPDATE 1>");
    rows(b, BALANCES, 100, 0);
    assertThat(a.sync()).isEqualTo("ZI");
    rows(b, BALANCES, 100, 5);
  }

  @Test
  void changeThatIsAlone_needsNoCommit() throws IOException {
    command("CONFIG", "RESETSTAT");
    run(a, add(1, 1));
    a.bind("", add(1, 1)).send('E', "", 0).sync();
    a.bind("", add(1, 1)).send('E', "", 0).send('C', Bytes.of("P"), "");
    assertThat(a.sync()).isEqualTo("1 2 <UPDATE 1> 3 ZI");
    a.bind("", "COPY log FROM STDIN").send('E', "", 0).sync();
    assertThat(a.send('d', Bytes.of("1")).send('c').sync()).isEqualTo("<COPY 1> ZI");
    run(a, "BEGIN; TABLE log; COMMIT");
    assertThat(command("INFO", "commandstats")).doesNotContain("table.commit", "table.rollback");
  }

  @Test
  void disconnect_rollsBackAndFreesTheMemory() throws IOException {
    run(a, "BEGIN;" + add(1, -30));
    assertThat(reservedBytes()).isPositive();
    a.close();
    await().atMost(AWAIT_TIMEOUT).until(() -> reservedBytes() == 0);
    rows(b, BALANCES, 100, 0);
  }

  @Test
  void definitionsAndCopy_areTransactional() throws IOException {
    String tables = "SELECT table_name FROM information_schema.tables ORDER BY 1";
    for (String end : List.of("ROLLBACK", "COMMIT")) {
      run(
          a,
          "BEGIN; CREATE TABLE t (n int UNIQUE, s text); DROP TABLE log; CREATE INDEX ON t (s);"
              + " CREATE INDEX ON account (balance); CREATE VIEW v AS SELECT n FROM t; COPY t (n)"
              + " FROM STDIN");
      assertThat(a.send('d', Bytes.of("1\n2")).send('c').answers()).isEqualTo("<COPY 2> ZT");
      assertThat(a.send('P', end, "TABLE v", NONE).sync()).isEqualTo("1 ZT");
      rows(a, "TABLE v", 1, 2);
      rows(a, tables, "account", "t", "v");
      rows(b, tables, "account", "log");
      check(b, "TABLE v", "E42P01 ZI");
      run(a, end);
    }
    rows(b, "TABLE v", 1, 2);
    rows(b, tables, "account", "t", "v");
    rows(
        b,
        "SELECT indexname FROM pg_indexes ORDER BY 1",
        "account_balance_idx",
        "account_pkey",
        "t_n_key",
        "t_s_idx");
  }

  @Test
  void changesOfTheSameRow_conflict() throws IOException {
    run(a, "BEGIN; INSERT INTO log VALUES (1);" + add(1, 1));
    run(b, add(1, 10));
    check(a, "COMMIT", "E40001 ZI");
    rows(a, BALANCES, 110, 0);
    rows(a, "TABLE log");
  }

  @Test
  void changesOfOtherRows_doNotConflict_evenIfTheTableIsCompacted() throws IOException {
    for (String level : List.of("READ COMMITTED", "REPEATABLE READ")) {
      run(a, "BEGIN ISOLATION LEVEL " + level + ";" + add(2, 1));
      for (int i = 0; i < 3; i++) {
        run(b, add(1, 1) + "INSERT INTO account VALUES (0, 0), (3, 0); COMMIT");
        command("TABLE.OPTIMIZE", "account");
        run(b, "DELETE FROM account WHERE id IN (0, 3)");
      }
      run(a, "COMMIT");
    }
    rows(a, BALANCES, 106, 2);
  }

  @Test
  void inserts_conflictOnlyOnTheirKeys() throws IOException {
    run(
        a,
        "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO account VALUES (3, 3); INSERT INTO log"
            + " VALUES (1)");
    run(b, "BEGIN; INSERT INTO account VALUES (4, 4); INSERT INTO log VALUES (2); COMMIT");
    run(a, "COMMIT");
    for (String clause : List.of("", " ON CONFLICT DO NOTHING")) {
      run(a, "BEGIN; INSERT INTO log VALUES (3); INSERT INTO account VALUES (5, 5)" + clause);
      run(b, "INSERT INTO account VALUES (5, 6)");
      check(a, "COMMIT", clause.isEmpty() ? "E23505 ZI" : "E40001 ZI");
      run(b, "DELETE FROM account WHERE id = 5");
    }
    rows(a, BALANCES, 100, 0, 3, 4);
    rows(a, "TABLE log", 2, 1);
  }

  @Test
  void readCommitted_seesOtherCommitsBesideItsOwnChanges() throws IOException {
    run(a, "BEGIN;" + add(1, 1));
    run(b, add(2, 2));
    rows(a, BALANCES, 101, 2);
    check(a, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "E25001 ZE");
  }

  @Test
  void repeatableRead_seesAllTablesAsOfItsFirstStatement() throws IOException {
    run(a, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    run(b, add(2, 2) + "INSERT INTO log VALUES (2); CREATE TABLE later AS SELECT 1");
    command("TABLE.INSERT", "log", "ROWS", "1", "3");
    rows(a, BALANCES, 100, 0);
    rows(a, "TABLE log");
    rows(a, "TABLE later");
    run(a, "COMMIT");
    rows(a, "TABLE log", 2, 3);
  }

  @Test
  void repeatableRead_mayReuseOnlyAKeyThatIsDeletedByNow() throws IOException {
    run(a, "BEGIN ISOLATION LEVEL REPEATABLE READ;" + BALANCES);
    run(b, "DELETE FROM account WHERE id = 1;" + add(2, 5));
    run(a, "INSERT INTO account VALUES (1, 7); SAVEPOINT x");
    rows(a, "SELECT balance FROM account WHERE id = 1 ORDER BY 1", 7, 100);
    for (int id = 1; id <= 2; id++) {
      check(a, "INSERT INTO account VALUES (" + id + ", 8)", "E23505 ZE");
      run(a, "ROLLBACK TO x");
    }
    run(a, "COMMIT");
    rows(b, BALANCES, 7, 5);
  }

  @Test
  void serializable_refusesWriteSkew() throws IOException {
    run(a, "BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE log;" + add(1, 1));
    run(b, "BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE account; INSERT INTO log VALUES (1); COMMIT");
    check(a, "COMMIT", "E40001 ZI");
  }

  @Test
  void serializable_alsoCoversChangesOutsideOfBlocks() throws IOException {
    String insert = "INSERT INTO %s SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM %s)";
    run(a, "CREATE TABLE other (n int); SET default_transaction_isolation = serializable");
    run(b, "SET default_transaction_isolation = serializable");
    for (int i = 0; i < 3; i++) {
      a.send('Q', insert.formatted("log", "other"));
      b.send('Q', insert.formatted("other", "log"));
      assertThat(List.of(a.answers(), b.answers()))
          .containsOnlyOnce("<INSERT 0 1> ZI")
          .isSubsetOf("<INSERT 0 1> ZI", "<INSERT 0 0> ZI", "E40001 ZI");
      run(a, "DELETE FROM log; DELETE FROM other");
    }
  }

  @Test
  void failedCommitOfAMessage_replacesItsLastResult() throws IOException {
    run(a, "CREATE TABLE t (n int)");
    check(a, add(1, 1) + "COPY t FROM STDIN", "<UPDATE 1> G");
    run(b, add(1, 10));
    assertThat(a.send('d', Bytes.of("1")).send('c').answers()).isEqualTo("E40001 ZI");
    rows(a, "TABLE t");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FLUSHALL",
        "RENAME account other",
        "PEXPIREAT account 1",
        "SET account text",
        "TABLE.ALTER account ADD c I32 NULL",
        "SWAPDB 0 1"
      })
  void tableThatIsGoneOrAltered_failsTheWholeCommit(String command) throws IOException {
    run(a, "BEGIN; CREATE TABLE t (n int);" + add(1, 1));
    command(command.split(" "));
    check(a, "COMMIT", "E40001 ZI");
    check(a, "TABLE t", "E42P01 ZI");
  }

  @Test
  void definitions_conflictWithAnyOtherChange() throws IOException {
    List<String> pairs =
        List.of(
            "DROP TABLE log", "INSERT INTO log VALUES (1)",
            "CREATE TABLE t (n int)", "CREATE TABLE t (s text)",
            "CREATE TABLE u (n int)", "CREATE VIEW u AS SELECT 1",
            "CREATE VIEW v AS SELECT 1", "CREATE VIEW v AS SELECT 2");
    for (int i = 0; i < pairs.size(); i += 2) {
      run(a, "BEGIN; " + pairs.get(i));
      run(b, pairs.get(i + 1));
      check(a, "COMMIT", "E40001 ZI");
    }
  }

  @Test
  void commit_needsThePermissionsOfItsMoment() throws IOException {
    for (String change : List.of(add(1, 1), "CREATE VIEW v AS SELECT 1")) {
      command("ACL", "SETUSER", "u", "reset", "on", "nopass", "+@read", "+@write", "~*");
      try (PostgresSocket user = PostgresSocket.open(port, "u")) {
        run(user, "BEGIN; INSERT INTO log VALUES (1);" + change);
        command("ACL", "SETUSER", "u", "resetkeys", "~log", "%R~*");
        check(user, "COMMIT", "E42501 ZI");
      }
    }
    rows(a, "TABLE log");
    assertThat(reservedBytes()).isZero();
  }

  @Test
  void commit_isOneRecordOfTheLog() throws IOException {
    run(
        a,
        "BEGIN;"
            + add(1, -30)
            + add(2, 30)
            + "INSERT INTO log VALUES (30); CREATE VIEW v AS TABLE log; COMMIT");
    server.close();
    start();
    try (PostgresSocket client = PostgresSocket.open(port, "default")) {
      rows(client, BALANCES, 70, 30);
      rows(client, "TABLE v", 30);
      check(client, "INSERT INTO account VALUES (1, 1)", "E23505 ZI");
    }
    server.close();
    try (Stream<Path> files = Files.walk(directory)) {
      Path log =
          files
              .filter(file -> file.toString().endsWith(".incr.aof"))
              .max(Path::compareTo)
              .orElseThrow();
      byte[] bytes = Files.readAllBytes(log);
      Files.write(log, Arrays.copyOf(bytes, Bytes.string(bytes).lastIndexOf("TABLE.APPLY")));
    }
    start();
    try (PostgresSocket client = PostgresSocket.open(port, "default")) {
      rows(client, BALANCES, 100, 0);
      check(client, "TABLE v", "E42P01 ZI");
    }
  }

  @Test
  @Integration
  void changes_areCountedAndBounded() throws IOException {
    command("CONFIG", "SET", "work-memory", "16mb", "maxmemory", "16mb");
    run(a, "BEGIN; CREATE TABLE t (s text)");
    for (int i = 1; a.query(INSERT_2_MB).endsWith("ZT"); i++) {
      assertThat(reservedBytes()).isBetween(i * 2_000_000L, 32L << 20);
    }
    assertThat(a.lastError).contains("53200");

    run(a, "ROLLBACK");
    assertThat(reservedBytes()).isZero();
  }

  @Test
  @Integration
  void snapshot_isChargedForWhatOnlyItKeepsAlive() throws IOException {
    run(b, "CREATE TABLE t (s text);" + INSERT_2_MB);
    run(a, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t");
    assertThat(reservedBytes()).isLessThan(100_000);
    command("DEL", "t");
    await().atMost(AWAIT_TIMEOUT).until(() -> reservedBytes() > 2_000_000);
    rows(a, "SELECT count(*) FROM t", 2000);
  }
}
