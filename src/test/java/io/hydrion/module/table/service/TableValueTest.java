package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the persistence, replication and memory accounting of tables. */
class TableValueTest {
  private static final List<String> QUERY = List.of("TABLE.QUERY", "1", "t", "SORTBY", "1", "id");

  @TempDir Path directory;

  private Hydrion start(String... directives) {
    Config.Builder config =
        Config.builder().port(0).set("dir", "" + directory).set("enable-debug-command", "yes");
    for (String directive : directives) {
      String[] words = directive.split(" ");
      config.set(words[0], Arrays.copyOfRange(words, 1, words.length));
    }
    return Hydrion.start(config.build());
  }

  private static @Nullable Object run(Hydrion server, String... command) {
    return CommandTest.run(server.client(), command.length == 1 ? command[0].split(" ") : command);
  }

  private static void change(Hydrion server, String... commands) {
    for (String command : commands) {
      assertThat(String.valueOf(run(server, command))).as(command).doesNotStartWith("-");
    }
  }

  private static @Nullable Object rows(Hydrion server) {
    return ((List<?>) run(server, QUERY.toArray(String[]::new))).get(2);
  }

  /** Creates a table with about 16 incompressible bytes per row. */
  private static void create(Hydrion server, String key, int rows) {
    change(server, "TABLE.CREATE " + key + " SCHEMA 2 id I64 n I64");
    StringBuilder csv = new StringBuilder("id,n");
    for (long i = 0; i < rows; i++) {
      csv.append('\n').append(i).append(',').append(i * 0x9e3779b97f4a7c15L);
    }
    assertThat(run(server, "TABLE.LOAD", key, "FORMAT", "CSV", csv.toString()))
        .isEqualTo((long) rows);
  }

  private static void awaitInfo(Hydrion server, String... fields) {
    await().untilAsserted(() -> assertThat((String) run(server, "INFO")).contains(fields));
  }

  @ParameterizedTest
  @ValueSource(strings = {"log-format aof", "log-format wal", "aof-use-rdb-preamble no"})
  @Integration
  void changesAfterARewrite_referToTheSameRows(String format) {
    Object digest;
    try (Hydrion server = start("appendonly yes", format)) {
      create(server, "t", 100_000);
      change(
          server,
          "TABLE.INDEX t id",
          "TABLE.DELETE t WHERE id<30000",
          "TABLE.ALTER t ADD s TEXT NULL",
          "TABLE.INSERT t ROWS 2 -1 0 a -2 0 b",
          "EXPIRE t 1000",
          "BGREWRITEAOF");
      awaitInfo(server, "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0");
      change(
          server,
          "TABLE.DELETE t WHERE id=-1",
          "TABLE.UPDATE t SET 1 n 5 WHERE id=70000",
          "COPY t u",
          "TABLE.OPTIMIZE u",
          "TABLE.QUERY 1 u INTO v FILTER n=5",
          "RENAME v w",
          "MOVE w 1");
      digest = run(server, "DEBUG DIGEST");
    }
    try (Hydrion server = start("appendonly yes", format)) {
      assertThat(run(server, "DEBUG DIGEST")).isEqualTo(digest);
      assertThat(run(server, "DEBUG DIGEST-VALUE u"))
          .isEqualTo(run(server, "DEBUG DIGEST-VALUE t"));
      change(server, "DEBUG RELOAD");
      assertThat(run(server, "DEBUG DIGEST")).isEqualTo(digest);
      change(server, "TABLE.UPDATE t SET 1 n 6 WHERE id=70000");
      assertThat(run(server, "DEBUG DIGEST")).isNotEqualTo(digest);
    }
  }

  @Test
  @Integration
  void replica_followsChangesDuringAndAfterItsFullSync() {
    try (Hydrion primary = start();
        Hydrion replica =
            Hydrion.start(Config.builder().port(0).set("enable-debug-command", "yes").build())) {
      create(primary, "t", 200_000);
      change(primary, "CONFIG SET repl-diskless-sync-delay 0");
      change(replica, "REPLICAOF 127.0.0.1 " + primary.port());
      for (int i = 0; i < 200; i++) {
        change(primary, "TABLE.DELETE t WHERE id=" + 997 * i, "TABLE.INSERT t ROWS 1 " + -i + " 0");
      }
      // The long lines of this CSV file produce row groups that are only partly full.
      String inferred = "day;note\n" + ("31.1.2024;" + "x".repeat(1000) + "\n").repeat(40_000);
      assertThat(run(primary, "TABLE.LOAD", "inferred", inferred)).isEqualTo(40_000L);
      Object digest = run(primary, "DEBUG DIGEST");
      await().untilAsserted(() -> assertThat(run(replica, "DEBUG DIGEST")).isEqualTo(digest));
    }
  }

  @Test
  void tablesAndTheirIndexes_countTowardsMaxmemory_andAreEvicted() {
    try (Hydrion server = start("maxmemory 12mb", "maxmemory-policy allkeys-lru")) {
      create(server, "t", 50_000);
      long plain = (Long) run(server, "MEMORY USAGE t");
      assertThat(plain).isBetween(400_000L, 900_000L);
      change(server, "TABLE.INDEX t id");
      assertThat((Long) run(server, "MEMORY USAGE t")).isGreaterThan(plain + 1_000_000);
      String dump = (String) run(server, "DUMP t");
      for (int i = 0; i < 20; i++) {
        assertThat(run(server, "RESTORE", "t" + i, "0", dump)).isEqualTo("OK");
      }
      assertThat((Long) run(server, "DBSIZE")).isBetween(4L, 8L);
      change(server, "FLUSHALL");
      awaitInfo(server, "used_memory_dataset:0");
    }
  }

  @Integration
  @ParameterizedTest
  @ValueSource(
      strings = {
        "CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru",
        "STORE.CREATE s MAXMEMORY 1mb POLICY allkeys-lru; SELECT s"
      })
  void aChangeThatWouldOutgrowTheMemory_isRefused_andEvictsNothing(String limit) {
    String large = "SELECT n, MD5(n::TEXT) AS s FROM t";
    List<List<String>> changes =
        List.of(
            List.of("TABLE.SQL", "1", "t", "INTO", "u", large),
            List.of("TABLE.QUERY", "1", "t", "INTO", "t", "PROJECT", "1", "MD5(n::TEXT)"),
            List.of("TABLE.SQL", "1", "t", "CREATE OR REPLACE TABLE t AS " + large),
            List.of("TABLE.SQL", "1", "t", "INSERT INTO t " + large),
            List.of("TABLE.SQL", "1", "t", "UPDATE t SET s = MD5(n::TEXT)"),
            List.of("TABLE.UPDATE", "t", "SET", "1", "s", "MD5(n::TEXT)"),
            List.of("TABLE.INDEX", "t", "n"));
    try (Hydrion server = start()) {
      change(server, limit.split("; "));
      change(server, "SET other 1");
      String small = "SELECT n, 'a' AS s FROM generate_series(1, 40000) AS g (n)";
      assertThat(run(server, "TABLE.SQL", "0", "INTO", "t", small)).isEqualTo(40_000L);
      Object digest = run(server, "DEBUG DIGEST");
      for (List<String> command : changes) {
        assertThat(String.valueOf(run(server, command.toArray(String[]::new))))
            .as("%s", command)
            .startsWith("-OOM")
            .containsIgnoringCase("maxmemory");
        assertThat(run(server, "DEBUG DIGEST")).isEqualTo(digest);
      }
      assertThat(run(server, "TABLE.UPDATE t SET 1 s 'b'")).isEqualTo(40_000L);
    }
  }
}
