package io.hydrion.module.table.postgres;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.StringWriter;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.postgresql.PGConnection;
import org.postgresql.util.PSQLException;

/**
 * Keys, defaults, CHAR(n) and ON CONFLICT. RandomTransactionsTest compares more with PostgreSQL.
 */
class PostgresConstraintsTest extends PostgresFixture {
  private PostgresSocket client;

  @BeforeEach
  void connect() throws IOException {
    start();
    client = PostgresSocket.open(port, "default");
    check(
        "CREATE TABLE t (id INT PRIMARY KEY, a text DEFAULT 'it''s', b int NOT NULL DEFAULT -1,"
            + " flag CHAR(2), CONSTRAINT pair UNIQUE (a, b)); INSERT INTO t VALUES (1, 'x', 1,"
            + " 'y')",
        "<CREATE TABLE> <INSERT 0 1> ZI");
  }

  @AfterEach
  void disconnect() throws IOException {
    client.close();
  }

  private void check(String query, String expected) throws IOException {
    assertThat(client.query(query)).as(query + ": " + client.lastError).isEqualTo(expected);
  }

  private String copy(String columns, String data) throws IOException {
    check("COPY t " + columns + " FROM STDIN CSV", "G");
    return client.send('d', Bytes.of(data)).send('c').answers();
  }

  @Test
  void keys_holdOnEveryPath() throws IOException {
    check("INSERT INTO t VALUES (2, NULL, 1, ''), (3, NULL, 1, '')", "<INSERT 0 2> ZI");
    check("INSERT INTO t (id) VALUES (1)", "E23505 ZI");
    assertThat(client.lastError).contains("unique constraint \"t_pkey\": id = 1");
    check("INSERT INTO t (id, b) VALUES (4, 4), (4, 5)", "E23505 ZI");
    check("INSERT INTO t (id) VALUES (NULL)", "E23502 ZI");
    check("UPDATE t SET a = 'x' WHERE id = 2", "E23505 ZI");
    assertThat(copy("(id, b)", "7,7\n3,3")).isEqualTo("E23505 ZI");
    for (String command :
        List.of(
            "TABLE.INSERT t ROWS 1 9 x 1 y",
            "TABLE.UPDATE t SET 1 id 1",
            "TABLE.LOAD t id,b\n1,9",
            "TABLE.LOAD t id,b\n9,1\n9,2 REPLACE")) {
      assertThat(command(command.split(" "))).as(command).contains("SQLSTATE 23505");
    }
    command("HSET", "h", "id", "1", "b", "5");
    assertThat(command("TABLE.LOAD", "t", "FROM", "HASHES", "h")).contains("SQLSTATE 23505");
    check(
        "UPDATE t SET id = 4 - id; SELECT a FROM t WHERE id = 3", "<UPDATE 3> T [x] <SELECT 1> ZI");
    check(
        "DELETE FROM t WHERE id = 3; INSERT INTO t VALUES (3, 'x', 1, '')",
        "<DELETE 1> <INSERT 0 1> ZI");
  }

  @Test
  void numericKey_ignoresTheScale() throws IOException {
    check(
        "CREATE TABLE u (n numeric PRIMARY KEY, k smallint DEFAULT 2); INSERT INTO u (n) VALUES"
            + " (1.0), (1.00) ON CONFLICT DO NOTHING",
        "<CREATE TABLE> <INSERT 0 1> ZI");
    check("INSERT INTO u (n) VALUES (1)", "E23505 ZI");
    check(
        "INSERT INTO u (n) VALUES (2.50); COMMIT; SELECT * FROM u WHERE n = 2.5",
        "<INSERT 0 1> <COMMIT> T [2.50, 2] <SELECT 1> ZI");
  }

  @Test
  void defaults_fillWhatIsLeftOut() throws IOException {
    check(
        "INSERT INTO t (id, a) VALUES (2, DEFAULT); UPDATE t SET b = DEFAULT WHERE id = 1",
        "<INSERT 0 1> <UPDATE 1> ZI");
    assertThat(copy("(id, a)", "3,")).isEqualTo("<COPY 1> ZI");
    check("SELECT a, b FROM t ORDER BY id", "T [x, -1] [it's, -1] [null, -1] <SELECT 3> ZI");
    check(
        "CREATE TABLE u (d date DEFAULT DATE '2026-01-05' NOT NULL, n numeric(5,2) DEFAULT (1), s"
            + " text DEFAULT NULL NULL); INSERT INTO u DEFAULT VALUES; TABLE u",
        "<CREATE TABLE> <INSERT 0 1> T [2026-01-05, 1.00, null] <SELECT 1> ZI");
  }

  @Test
  void defaults_fillTheLastColumnsOfShortRows() throws IOException {
    check(
        "INSERT INTO t VALUES (2, 'v'), (3, 'w'); INSERT INTO t SELECT 4",
        "<INSERT 0 2> <INSERT 0 1> ZI");
    check(
        "SELECT a, b FROM t WHERE id > 1 ORDER BY id",
        "T [v, -1] [w, -1] [it's, -1] <SELECT 3> ZI");
    check("INSERT INTO t VALUES (5), (6, 'z')", "E42000 ZI");
    check("INSERT INTO t (id, a) VALUES (5)", "E42000 ZI");
  }

  @Test
  void violation_namesItsConstraintForDrivers() throws SQLException {
    try (Connection db = jdbc("");
        PreparedStatement insert = db.prepareStatement("INSERT INTO t VALUES (2, 'x', 1, '')")) {
      assertThatExceptionOfType(PSQLException.class)
          .isThrownBy(insert::execute)
          .extracting(e -> requireNonNull(e.getServerErrorMessage()).getConstraint())
          .isEqualTo("pair");
    }
  }

  @Test
  void charColumn_ignoresTrailingSpaces() throws IOException {
    check("INSERT INTO t (id, flag) VALUES (2, 'y    ')", "<INSERT 0 1> ZI");
    check("INSERT INTO t (id, b, flag) VALUES (3, 3, 'yes')", "E22001 ZI");
    for (String from :
        List.of(
            "t WHERE flag = 'y'",
            "t WHERE flag = 'y '",
            "t WHERE 'y  ' <= t.flag AND length(flag) = 1",
            "t WHERE flag IN ('y ', 'z') AND flag BETWEEN 'y ' AND 'z'",
            "t WHERE flag::text <> 'y '",
            "(SELECT flag FROM t UNION ALL SELECT flag FROM t WHERE false) v (f) WHERE f = 'y '",
            "(SELECT flag AS f FROM (SELECT * FROM t) u) v WHERE f = 'y '")) {
      check("SELECT count(*) FROM " + from, "T [2] <SELECT 1> ZI");
    }
    client.send('P', "", "DELETE FROM t WHERE flag = $1", PostgresSocket.NONE);
    client.send(
        'B',
        "",
        "",
        PostgresSocket.NONE,
        PostgresSocket.ONE,
        2,
        Bytes.of("y "),
        PostgresSocket.NONE);
    assertThat(client.send('E', "", 0).sync()).isEqualTo("1 2 <DELETE 2> ZI");
  }

  @Test
  void charColumn_isPaddedInEachFormatOfThePort() throws Exception {
    assertThat(copy("(id, b, flag)", "2,2,\" \"")).isEqualTo("<COPY 1> ZI");
    try (Connection db = jdbc("prepareThreshold=-1&binaryTransferEnable=1042");
        PreparedStatement query =
            db.prepareStatement(
                "SELECT flag, coalesce(?, flag) FROM t WHERE flag IN (?, ?) AND flag BETWEEN ? AND"
                    + " 'z' AND flag LIKE ? AND ? = flag")) {
      List<String> values = List.of("abc ", "y  ", "z", "y ", "y ", "y  ");
      for (int i = 0; i < values.size(); i++) {
        query.setString(i + 1, values.get(i));
      }
      assertThat(query.getMetaData().getColumnTypeName(1)).isEqualTo("bpchar");
      assertThat(query.getMetaData().getPrecision(1)).isEqualTo(2);
      try (ResultSet rows = query.executeQuery()) {
        assertThat(rows.next()).isTrue();
        assertThat(List.of(Bytes.string(rows.getBytes(1)), Bytes.string(rows.getBytes(2))))
            .containsExactly("y ", "abc ");
      }
      StringWriter copied = new StringWriter();
      db.unwrap(PGConnection.class).getCopyAPI().copyOut("COPY t (flag) TO STDOUT", copied);
      assertThat(copied.toString().lines()).containsExactlyInAnyOrder("y ", "  ");
    }
    assertThat(
            command(
                    "TABLE.SQL",
                    "1",
                    "t",
                    "SELECT flag, coalesce(flag, 'z') FROM t WHERE id = 1",
                    "FORMAT",
                    "CSV")
                .lines())
        .containsExactly("flag,coalesce", "y,y");
    check("CREATE TABLE u AS SELECT coalesce(flag, 'z') FROM t", "E0A000 ZI");
  }

  @Test
  void usualPredicatesOfChar_arePlannedAsThoseOfText() throws IOException {
    check("CREATE TABLE u (id INT, flag TEXT)", "<CREATE TABLE> ZI");
    check("CREATE TABLE v (id INT, flag CHAR(4))", "<CREATE TABLE> ZI");
    for (String query :
        List.of(
            "SELECT flag, min(flag) FROM # x WHERE flag = 'a' OR flag LIKE 'b%' OR flag NOT LIKE"
                + " '%c%' GROUP BY flag ORDER BY flag",
            "SELECT id FROM # x WHERE flag IN ('a', 'bc') AND flag <> 'd' AND flag BETWEEN 'a' AND"
                + " 'c'",
            "SELECT x.id FROM # x JOIN # y ON x.flag = y.flag WHERE substring(y.flag, 1, 2) ="
                + " 'ab'")) {
      assertThat(command("TABLE.EXPLAIN", "1", "v", "SQL", query.replace("#", "v")))
          .contains("Scan v")
          .isEqualTo(
              command("TABLE.EXPLAIN", "1", "u", "SQL", query.replace("#", "u"))
                  .replace("Scan u", "Scan v"));
    }
  }

  @Test
  void view_keepsTheTypeThatItsTableHad() throws IOException {
    check(
        "CREATE TABLE u (s TEXT); CREATE VIEW v AS SELECT s, s LIKE 'a' AS same FROM u",
        "<CREATE TABLE> <CREATE VIEW> ZI");
    check(
        "CREATE OR REPLACE TABLE u AS SELECT 'a'::char(3) AS s; TABLE v",
        "<SELECT 1> T [a, t] <SELECT 1> ZI");
    check("CREATE VIEW w AS TABLE u", "<CREATE VIEW> ZI");
    assertThat(command("DEBUG", "RELOAD")).isEqualTo("OK");
    check("TABLE w", "T [a  ] <SELECT 1> ZI");
    check("CREATE OR REPLACE TABLE u (s CHAR(9))", "<CREATE TABLE> ZI");
    assertThat(client.query("TABLE w")).startsWith("E");
    assertThat(client.lastError).contains("no longer has a column 's' of type CHAR(3)");
  }

  @Test
  void onConflict_skipsOrUpdatesRows() throws IOException {
    check(
        "INSERT INTO t (id, b) VALUES (1, 1), (2, 2), (2, 3), (3, 2), (3, 3) ON CONFLICT DO"
            + " NOTHING",
        "<INSERT 0 2> ZI");
    check("INSERT INTO t (id, b) VALUES (4, 2) ON CONFLICT (id) DO NOTHING", "E23505 ZI");
    check(
        "INSERT INTO t AS old (id, b) SELECT n, 10 * n FROM generate_series(1, 4) g(n) ON CONFLICT"
            + " (id) DO UPDATE SET b = old.b + excluded.b, flag = 'u' WHERE old.id <> 2",
        "<INSERT 0 3> ZI");
    check(
        "SELECT b, flag FROM t ORDER BY id",
        "T [11, u ] [2, null] [33, u ] [40, null] <SELECT 4> ZI");
    check(
        "INSERT INTO t (id, b) VALUES (9, 2) ON CONFLICT ON CONSTRAINT pair DO UPDATE SET id ="
            + " EXCLUDED.id",
        "<INSERT 0 1> ZI");
    check("INSERT INTO t (id) VALUES (1), (1) ON CONFLICT (id) DO UPDATE SET b = 0", "E21000 ZI");
    check("INSERT INTO t (id) VALUES (1) ON CONFLICT (b) DO NOTHING", "E42P10 ZI");
    check("INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET b = 0", "E42601 ZI");
    check("INSERT INTO t (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET b = b + 1", "E42702 ZI");
    assertThat(
            command(
                "TABLE.SQL",
                "1",
                "t",
                "INSERT INTO t (id) VALUES (?) ON CONFLICT (id) DO UPDATE SET b = t.b + ?",
                "PARAMS",
                "2",
                "9",
                "5"))
        .isEqualTo("1");
    check("SELECT b FROM t WHERE id = 9", "T [7] <SELECT 1> ZI");
  }

  @Test
  @Integration
  void concurrentUpserts_loseNothing_andKeepTheTableSmall() throws Exception {
    List<Callable<Void>> clients =
        Collections.nCopies(
            3,
            () -> {
              try (Connection db = jdbc("");
                  PreparedStatement count =
                      db.prepareStatement(
                          "INSERT INTO t (id, a, b) VALUES (?, NULL, 1) ON CONFLICT (id) DO UPDATE"
                              + " SET b = t.b + ?")) {
                for (int i = 0; i < 100; i++) {
                  count.setInt(1, 10 + i / 10);
                  count.setInt(2, 1);
                  assertThat(count.executeUpdate()).isOne();
                }
              }
              return null;
            });
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<Void> done : threads.invokeAll(clients)) {
        done.get();
      }
    }
    check("SELECT count(*), min(b), max(b) FROM t WHERE id >= 10", "T [10, 30, 30] <SELECT 1> ZI");
    // Without a compaction, the index alone would have 300 entries of 20 bytes, and each row 36
    // more.
    assertThat(Long.parseLong(command("MEMORY", "USAGE", "t"))).isLessThan(16_000);
  }

  @Test
  void definition_thatCannotBeKept_isRefused() throws IOException {
    Map.of(
            "a int PRIMARY KEY, b int PRIMARY KEY",
            "42P16",
            "a int, UNIQUE (b)",
            "42703",
            "a int, UNIQUE (a, a)",
            "different columns",
            "a int DEFAULT 'x'",
            "22P02",
            "a timestamp DEFAULT now()",
            "0A000",
            "a int UNIQUE DEFERRABLE",
            "0A000",
            "a int REFERENCES t",
            "0A000",
            "a time",
            "TIME is not supported: use TIMESTAMP",
            "a int, CONSTRAINT c CHECK (a > 0)",
            "0A000")
        .forEach(
            (columns, state) ->
                assertThat(command("TABLE.SQL", "1", "u", "CREATE TABLE u (" + columns + ")"))
                    .as(columns)
                    .contains(state));
  }

  @Test
  void constraints_surviveCopiesAndAlterations() throws Exception {
    byte[] dump = (byte[]) server.client().call("DUMP", "t");
    server
        .client()
        .call(Bytes.of("RESTORE"), Bytes.of("t"), Bytes.of("0"), dump, Bytes.of("REPLACE"));
    command("TABLE.ALTER", "t", "RENAME", "a", "c");
    command("TABLE.ALTER", "t", "RETYPE", "b", "I64");
    assertThat(command("TABLE.ALTER", "t", "RETYPE", "id", "BOOL")).contains("belongs to a key");
    assertThat(command("DEBUG", "RELOAD")).isEqualTo("OK");
    command("TABLE.OPTIMIZE", "t");
    check("INSERT INTO t VALUES (2, 'x', 1, '')", "E23505 ZI");
    check(
        "INSERT INTO t (id, flag) VALUES (2, 'z  '); SELECT * FROM t WHERE id = 2",
        "<INSERT 0 1> T [2, it's, -1, z ] <SELECT 1> ZI");
    command("TABLE.ALTER", "t", "DROP", "c");
    assertThat(command("TABLE.INFO", "t").replaceAll("\\W+", " "))
        .contains("constraints DEFAULT b 1 TRIM flag PRIMARY t_pkey 1 id");
    command(
        "TABLE.CREATE u SCHEMA 2 a I32 NULL b TEXT DEFAULT b none PRIMARY u_pkey 1 a".split(" "));
    check(
        "INSERT INTO u (a) VALUES (1), (1) ON CONFLICT DO NOTHING; TABLE u",
        "<INSERT 0 1> T [1, none] <SELECT 1> ZI");
  }

  @Test
  void catalog_showsKeysAndDefaults() throws IOException, SQLException {
    check(
        "SELECT conname, pg_get_constraintdef(oid), pg_get_indexdef(conindid) FROM pg_constraint"
            + " WHERE conrelid = 't'::regclass ORDER BY 1",
        "T [pair, UNIQUE (a, b), CREATE UNIQUE INDEX pair ON public.t USING btree (a, b)] [t_pkey,"
            + " PRIMARY KEY (id), CREATE UNIQUE INDEX t_pkey ON public.t USING btree (id)] <SELECT"
            + " 2> ZI");
    check(
        "SELECT column_name FROM information_schema.table_constraints JOIN"
            + " information_schema.key_column_usage USING (constraint_name) WHERE constraint_type ="
            + " 'UNIQUE' ORDER BY ordinal_position",
        "T [a] [b] <SELECT 2> ZI");
    check(
        "SELECT column_default FROM information_schema.columns ORDER BY ordinal_position",
        "T [null] ['it''s'::text] ['-1'::integer] [null] <SELECT 4> ZI");
    try (Connection db = jdbc("");
        ResultSet key = db.getMetaData().getPrimaryKeys(null, null, "t")) {
      assertThat(key.next()).isTrue();
      assertThat(List.of(key.getString("PK_NAME"), key.getString("COLUMN_NAME")))
          .containsExactly("t_pkey", "id");
      assertThat(key.next()).isFalse();
    }
  }
}
