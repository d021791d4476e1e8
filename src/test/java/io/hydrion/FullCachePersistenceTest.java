package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.config.Config;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.XReadGroupParams;

/** Tests snapshots, append logs and replication on a server whose heap is nearly full. */
class FullCachePersistenceTest extends FullCacheFixture {
  @Test
  void largeEvents_ofACacheThatFillsTheHeap_reachANewReplica() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru --enable-debug-command yes");
    for (int i = 0; i < 3; i++) {
      client.sendCommand(() -> Bytes.of("EVENT.APPEND"), Bytes.of("e"), value(i, 16 << 20));
    }
    write(300 * MB, 50_000);
    try (Hydrion replica = startReplica()) {
      awaitSameKeys(replica);
      assertThat((List<?>) replica.client().call("EVENT.INFO", "e")).element(1).isEqualTo(3L);
    }
  }

  @Test
  void replicaOfACache_thatCannotHoldTwoCopies_stillSyncs() throws IOException {
    start(true, "--maxmemory 160mb --maxmemory-policy allkeys-lru");
    write(150 * MB, 20_000);
    try (Hydrion primary = Hydrion.start()) {
      for (int i = 0; i < 6000; i++) {
        primary.store().set(key(-i), value(i, 20_000));
      }
      client.replicaof("127.0.0.1", primary.port());
      await().atMost(TIMEOUT).until(() -> client.info().contains("master_link_status:up"));
      assertThat(client.dbSize()).isEqualTo(6000);
    }
  }

  @Test
  void backlogOfAFullServer_keepsOnlyWhatFits() throws IOException {
    start(true, "--repl-backlog-size 120mb --repl-diskless-sync-delay 0");
    assertThat(write(200 * MB, 100_000)).isPositive();
    try (RawSocket replica = new RawSocket(port)) {
      replica.send("PSYNC", "?", "-1");
      await().atMost(TIMEOUT).until(() -> info("repl_backlog_active") == 1);
    }
    for (int i = 0; i < 1000; i++) {
      client.publish(key(0), value(i, 100_000));
    }
    assertThat(info("repl_backlog_histlen")).isLessThan(40L * MB);
  }

  /** Uses the JVM options that the launcher sets for {@code --dev}. */
  @Test
  void tinyServer_thatIsFull_canSave() throws IOException {
    start(true, "-XX:-UseG1GC -XX:+UseSerialGC -Xms16m -Xmn6m -Xmx48m", "");
    assertThat(write(40 * MB, 1000)).isPositive();
    assertThat(client.save()).isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"s:gsub('x', s)", "table.concat(t)", "redis.call('mget', unpack(k))"})
  void tinyServer_refusesALongResultOfAScript(String result) throws IOException {
    start(
        true, "-XX:-UseG1GC -XX:+UseSerialGC -Xms16m -Xmn6m -Xmx48m -Xlog:gc=off:file=gc.log", "");
    String script =
        "local s, t, k = ('x'):rep(1e5), {}, {} redis.call('set', 'k', s) for i = 1, 7000 do t[i] ="
            + " s k[i] = 'k' end return #";
    assertThatThrownBy(() -> client.eval(script + result)).hasMessageContaining("memory");
  }

  @ParameterizedTest
  @CsvSource({"5, false", "5, true", "53, false", "53, true"})
  void fullServer_startsAgainWithTheSameSettings(int megabytes, boolean isCompressible)
      throws Exception {
    start(true, "");
    byte[] piece = new byte[MB];
    new SplittableRandom(megabytes).nextBytes(piece);
    Arrays.fill(piece, 0, isCompressible ? MB / 4 : 0, (byte) 0);
    assertThatThrownBy(
            () -> {
              for (; keys < 100; keys++) {
                client.setrange(key(keys), (megabytes - 1L) * MB, piece);
                for (long i = 0; i < megabytes - 1; i++) {
                  client.setrange(key(keys), i * MB, piece);
                }
              }
            })
        .hasMessageStartingWith("OOM");
    long saved = client.dbSize();
    client.save();
    restart("");
    assertThat(client.dbSize()).isEqualTo(saved);
    assertThat(client.getrange(key(0), (megabytes - 1L) * MB, -1)).isEqualTo(piece);
  }

  @ParameterizedTest
  @CsvSource({
    "12, XADD x * a 1; XADD x * f @ n 7; XADD x * @ v; XGROUP CREATE x @ 0; XGROUP CREATECONSUMER x"
        + " @ @",
    "18, XADD x * f @ n 7",
    "18, HSETEX h EX 9999 FIELDS 1 f @",
    "18, RPUSH l @; SADD s @; ARSET a 5 @",
    "4, SETRANGE @ 600000 v",
    "20, TABLE.CREATE t SCHEMA 2 i I64 s TEXT; TABLE.INSERT t ROWS 3 1 @ 2 b 3 c; TABLE.DELETE t"
        + " WHERE i=2"
  })
  void longElements_ofAFullServer_areSavedAndLoadedAgain(int megabytes, String commands)
      throws Exception {
    start(true, "--enable-debug-command yes");
    run(commands, megabytes);
    assertThat(write(190 * MB, 100_000)).isPositive();
    String saved = digest();
    assertThat(client.save()).isEqualTo("OK");
    restart("--enable-debug-command yes");
    assertThat(digest()).isEqualTo(saved);
  }

  @Test
  void largeValuesWithLongNames_thatFillTheHeap_areSaved() throws Exception {
    start(true, "");
    String rest = "k".repeat(900_000);
    assertThatThrownBy(
            () -> {
              for (; keys < 200; keys++) {
                client.setrange(keys + rest, 600_000, "x");
              }
            })
        .hasMessageStartingWith("OOM");
    assertThat(client.save()).isEqualTo("OK");
    restart("");
    assertThat(client.dbSize()).isEqualTo(keys);
  }

  @Test
  void evictionsWithinAScript_reachTheReplicaInOrder() throws IOException {
    start(
        true,
        "--maxmemory 100% --maxmemory-policy allkeys-random --busy-reply-threshold 0"
            + " --enable-debug-command yes --work-memory 80mb");
    write(220 * MB, 10_000);
    try (Hydrion replica = startReplica()) {
      for (int round = 0; round < 3; round++) {
        client.eval(
            "local v = ('x'):rep(10000) for i = 1, 600 do redis.call('append', 's' .. i % 200, v)"
                + " end");
      }
      client.eval(
          "redis.call('dbsize') redis.set_repl(redis.REPL_NONE)"
              + " redis.call('setrange', 'unlogged', 1e7, 'x') redis.call('del', 'unlogged')");
      client.configSet("maxmemory-policy", "noeviction");
      awaitSameKeys(replica);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"list", "table"})
  void largeValuesThatASlowSnapshotStillNeeds_leaveTheCacheFull(String type) throws IOException {
    start(true, "--maxmemory 140mb --maxmemory-policy allkeys-lru --rdbcompression no");
    String[] elements = new String[2000];
    Arrays.setAll(elements, i -> i + "x".repeat(1000));
    String csv = "s\n" + String.join("\n", elements);
    for (int i = 0; i < 160; i++) {
      if (i == 80) {
        write(1000, 1); // small keys make the snapshot pause for rdb-key-save-delay
        client.configSet("rdb-key-save-delay", "60000000");
        client.bgsave();
      }
      Object stored =
          type.equals("list") ? client.rpush("k" + i, elements) : table("LOAD", "k" + i, csv);
      assertThat(stored).isEqualTo(2000L);
    }
    assertThat(info("used_memory_dataset")).isGreaterThan(126L * MB);
    assertThat(info("rdb_bgsave_in_progress")).isOne();
    client.configSet("rdb-key-save-delay", "0");
    await().atMost(TIMEOUT).until(() -> info("rdb_bgsave_in_progress") == 0);
    assertThat(client.info()).contains("rdb_last_bgsave_status:ok");
  }

  /**
   * Replaying the deletions in the append log fragments memory faster than background
   * defragmentation can compact it.
   */
  @ParameterizedTest
  @CsvSource({
    "aof, string, 2000, 30",
    "wal, string, 10000, 3",
    "aof, filter, 2000, 30",
    "wal, stream, 550, 150"
  })
  void logOfACacheWhoseValuesHaveGrown_isReplayedInTheSameHeap(
      String format, String type, int kilobytes, int count) throws Exception {
    String options =
        LOGGED + " --maxmemory 100% --maxmemory-policy allkeys-random --log-format " + format;
    start(true, options);
    write(180 * MB, 4000);
    for (int i = 0; i < count; i++) {
      String value = "x".repeat(kilobytes * 1000);
      switch (type) {
        case "string" -> client.set("large" + i, value);
        case "stream" -> client.xadd("large" + i / 4, StreamEntryID.NEW_ENTRY, Map.of("f", value));
        default ->
            client.sendCommand(() -> Bytes.of("CF.RESERVE"), "large" + i, "" + value.length());
      }
    }
    client.set("last", "write");
    restart(options + " --maxmemory-policy noeviction");
    assertThat(client.get("last")).isEqualTo("write");
  }

  @Test
  void replicaAtTheLimitOfItsHeap_followsValuesThatGrow_withoutAFullSync() throws IOException {
    Config config =
        Config.builder()
            .port(0)
            .maxmemory(165 * MB)
            .set("maxmemory-policy", "allkeys-random")
            .build();
    try (Hydrion primary = Hydrion.start(config)) {
      start(true, "--replicaof 127.0.0.1 " + primary.port());
      await().atMost(TIMEOUT).until(() -> client.info().contains("master_link_status:up"));
      for (int i = 0; i < 9060; i++) {
        primary.store().set(key(i), value(i, i < 9000 ? 20_000 : 3 * MB));
        if (i >= 8999 || i % 500 == 0) {
          assertThat(primary.client().call("WAIT", "1", "60000")).isEqualTo(1L);
        }
      }
      assertThat(Bytes.string((byte[]) primary.client().call("INFO", "stats")))
          .contains("sync_full:1\r");
    }
  }

  /**
   * Regression test: rewriting the append log during a burst of writes used to keep the memory of
   * evicted keys on the heap.
   */
  @ParameterizedTest
  @CsvSource({"1, false", "1, true", "300, true"})
  void burstOfLargeWrites_withALog_isNotRefused_andLeavesTheCacheFull(
      int commands, boolean isTransaction) throws Exception {
    start(
        true,
        "--maxmemory 100mb --maxmemory-policy allkeys-lru --appendonly yes"
            + " --auto-aof-rewrite-percentage 1");
    write(110 * MB, 2000);
    write(100 * MB, 5 * MB);
    List<Callable<Long>> writers = new ArrayList<>();
    for (int i = 0; i < 80; i++) {
      int first = keys + i * commands;
      int size = (2 * MB + i * 37 % 80 * MB / 16) / commands;
      writers.add(
          () -> {
            try (Jedis writer = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis())) {
              if (isTransaction) {
                Transaction transaction = writer.multi();
                for (int key = first; key < first + commands; key++) {
                  transaction.set(key(key), value(key, size));
                }
                assertThat(transaction.exec()).containsOnly("OK");
              } else {
                writer.set(key(first), value(first, size));
              }
              return info(writer, "used_memory_dataset");
            }
          });
    }
    try (ExecutorService threads = Executors.newFixedThreadPool(40)) {
      for (Future<Long> dataset : threads.invokeAll(writers)) {
        // Usually 95 MB of data remain, minus one value.
        assertThat(dataset.get()).isGreaterThan(75L * MB);
      }
    }
  }

  /**
   * Regression test: each case used to crash the server, because the buffer that records a
   * command's changes had no size limit.
   */
  @ParameterizedTest
  @CsvSource({
    "largeValues, aof",
    "smallValues, wal",
    "changingTargets, aof",
    "deliveries, wal",
    "poppedMembers, aof",
    "expiredFields, wal"
  })
  void changesThatOutgrowTheHeap_stillReachTheLogAndTheReplica(String changes, String format)
      throws Exception {
    String options = LOGGED + " --log-format " + format;
    start(true, options);
    String digest;
    try (Hydrion replica = startReplica()) {
      changeTooMuch(changes);
      await().atMost(TIMEOUT).ignoreExceptions().until(() -> reconnect().set("a", "b") != null);
      digest = awaitSameKeys(replica);
    }
    restart(options);
    assertThat(digest()).isEqualTo(digest);
  }

  private void changeTooMuch(String changes) {
    switch (changes) {
      case "largeValues" -> assertRefused("v = ('x'):rep(1e6)", "redis.call('set', i % 90, v)");
      case "smallValues" -> assertRefused("v = ('x'):rep(1e3)", "redis.call('set', 'k', v)");
      case "changingTargets" ->
          assertRefused(
              "v = ('x'):rep(1e4) redis.call('set', 'k', v)",
              "redis.set_repl(1 + i % 2) redis.call('set', 'k', v)");
      case "deliveries" -> {
        client.eval("for i = 1, 3000 do redis.call('xadd', 's', '*', 'a', 1) end");
        client.xgroupCreate("s", "g", new StreamEntryID(), false);
        Map<String, StreamEntryID> all = Map.of("s", StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY);
        var read = client.xreadGroup("g", "c".repeat(200_000), new XReadGroupParams(), all);
        assertThat(read.getFirst().getValue()).hasSizeBetween(1, 2999);
      }
      case "poppedMembers" -> {
        for (int i = 0; i < 10_000; i++) {
          client.sadd("s", i + "x".repeat(10_000));
        }
        assertThatThrownBy(() -> client.spop("s", 9900)).isInstanceOf(JedisException.class);
      }
      default -> {
        String fields = "local f = {} for i = 1, 3000 do f[i] = i end ";
        client.eval(
            fields
                + "for i = 1, 3000, 100 do local p = {} for j = i, i + 99 do p[#p + 1] = j"
                + " p[#p + 1] = j end redis.call('hset', KEYS[1], unpack(p)) end"
                + " redis.call('hpexpire', KEYS[1], 500, 'fields', 3000, unpack(f))",
            1,
            "k".repeat(300_000));
        await().atMost(TIMEOUT).ignoreExceptions().until(() -> reconnect().dbSize() == 0);
      }
    }
  }

  private void assertRefused(String setUp, String step) {
    assertThatThrownBy(() -> client.eval("local " + setUp + " for i = 1, 1e9 do " + step + " end"))
        .hasMessageStartingWith("OOM");
  }

  /**
   * Regression test: when a command ran out of memory for its reply, the elements that it had
   * already removed were not recorded in the append log.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "'spop', 's', 50",
        "'spop', 's', 99",
        "'hgetdel', 'h', 'fields', 100, unpack(f)",
        "'hgetex', 'h', 'pxat', 1, 'fields', 100, unpack(f)"
      })
  void writeWhoseReplyDoesNotFit_isLoggedAsItRan(String command) throws Exception {
    String options = LOGGED + " --maxmemory 1gb";
    start(true, options);
    boolean isSet = command.startsWith("'spop'");
    for (int i = 1; i <= 100; i++) {
      String element = i + "x".repeat(900_000);
      if (isSet) {
        client.sadd("s", element);
      } else {
        client.hset("h", "" + i, element);
      }
    }
    write(70 * MB, 100_000);
    String script = "local f = {} for i = 1, 100 do f[i] = i end redis.call(" + command + ")";
    assertThatThrownBy(() -> client.eval(script)).isInstanceOf(JedisException.class);
    await().atMost(TIMEOUT).ignoreExceptions().until(() -> reconnect().set("a", "b") != null);
    String digest = digest();
    restart(options);
    assertThat(digest()).isEqualTo(digest);
  }

  /**
   * Regression test: the append log reader used to double its buffer for a large value and never
   * shrink it.
   */
  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void logWithALargeValue_loadsIntoTheHeapThatWroteIt(String format) throws Exception {
    String options = LOGGED + " --log-format " + format;
    start(true, options);
    client.set(key(-1), value(1, 34 * MB));
    client.del(key(-1));
    assertThat(write(200 * MB, 10_000)).isPositive();
    long written = client.dbSize();
    restart(options);
    assertThat(client.dbSize()).isEqualTo(written);
  }

  @Test
  void expiryOfFields_onAFullServer_isAppliedWhole_andLoadsAgain() throws Exception {
    start(true, LOGGED);
    for (int i = 0; i < 6; i++) {
      client.eval("for i = 1, 50000 do redis.call('hset', 'h', ARGV[1] + i, 1) end", 0, i + "e5");
    }
    List<String> fields = List.copyOf(client.hkeys("h"));
    write(200 * MB, 50_000);
    assertThatThrownBy( // RENAME is allowed even at maxmemory
            () -> {
              for (int i = 0; i < keys; i++) {
                client.rename(key(i), Bytes.of(i + "k".repeat(200_000)));
              }
            })
        .hasMessageStartingWith("OOM");
    for (int i = 0; i < fields.size(); i += 500) {
      assertThat(client.hexpire("h", 9999, fields.subList(i, i + 500).toArray(String[]::new)))
          .containsOnly(1L);
    }
    String digest = digest();
    restart(LOGGED);
    assertThat(digest()).isEqualTo(digest);
  }
}
