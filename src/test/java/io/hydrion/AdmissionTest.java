package io.hydrion;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.config.Config;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.exceptions.JedisException;

/** Tests that a server process finishes the work that it has begun, however large that is. */
class AdmissionTest extends FullCacheFixture {
  private static final String CACHE = " --maxmemory-policy allkeys-lru --maxmemory ";

  /** Writes 100 MB, in values of a given size. */
  private static final String SCRIPT =
      "local v = ('x'):rep(%s) for i = 1, 1e8 / #v do redis.call('set', i, i .. v) end";

  @Test
  void largeTransaction_ofAFullCache_commitsWhole() throws Exception {
    start(true, "-Xmx768m", LOGGED + CACHE + "100mb");
    write(120 * MB, 1000);
    assertThat(setAll("k", 30_000, 1000)).hasSize(30_000).containsOnly("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void scriptWhoseRecordTakesMostFreeMemory_finishes_andIsLoadedAgain(String format)
      throws Exception {
    String options = LOGGED + " --log-format " + format;
    start(true, "-Xmx300m", options);
    String digest;
    try (Hydrion replica = startReplica()) {
      client.eval(SCRIPT.formatted(1000));
      digest = awaitSameKeys(replica);
    }
    assertThat(client.dbSize()).isEqualTo(100_000);
    client.close();
    process.destroyForcibly().waitFor();
    start(true, "-Xmx300m", options);
    assertThat(digest()).isEqualTo(digest);
  }

  @ParameterizedTest
  @CsvSource({"no, 1000", "yes, 1000", "no, 100000", "yes, 2000000"})
  void longScript_needsNoFullSync_onAReplicaWithThePrimarysHeap(String appendOnly, int size)
      throws Exception {
    String options = LOGGED + " --appendfsync always --appendonly " + appendOnly;
    start(true, "-Xmx300m", options);
    String digest;
    try (Hydrion primary =
            Hydrion.start(
                Config.builder()
                    .port(0)
                    .set("enable-debug-command", "yes")
                    .set("repl-diskless-sync-delay", "0")
                    .build());
        Jedis writer = new Jedis("127.0.0.1", primary.port(), (int) TIMEOUT.toMillis())) {
      client.replicaof("127.0.0.1", primary.port());
      await().atMost(TIMEOUT).until(() -> writer.info().contains("state=online"));
      writer.eval(SCRIPT.formatted(size));
      digest = awaitSameKeys(primary);
      assertThat(info(writer, "sync_full")).isOne();
      if (appendOnly.equals("no")) {
        return;
      }
      assertThat(writer.waitAOF(0, 1, TIMEOUT.toMillis()).getValue()).isOne();
    }
    client.close();
    process.destroyForcibly().waitFor();
    start(true, "-Xmx300m", options);
    assertThat(digest()).isEqualTo(digest);
  }

  /** Each result is larger than the memory that the full cache leaves free. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "SUNIONSTORE result set",
        "ZUNIONSTORE result 1 set",
        "SORT set BY nosort GET # STORE result",
        "BF.RESERVE result 0.01 50000000",
        "CMS.INITBYDIM result 4000000 4",
        "EVAL redis.call('incr','c')redis.call('setrange','result',6e7,'x') 0",
        "BF.RESERVE result 1e-100 8000 EXPANSION 125; BF.MADD result ITEMS"
      })
  void transactionWithAnUnpredictedResult_onAFullCache_evictsAndCommitsWhole(String command)
      throws Exception {
    String options = LOGGED + " --maxmemory-policy volatile-lru --maxmemory 100%";
    start(true, "-Xmx300m", options);
    for (int i = 0; i < 60; i++) {
      client.eval(
          "for i = 1, 1000 do redis.call('sadd', 'set', (i .. '.%s.'):rep(200):sub(1, 1000)) end"
              .formatted(i));
    }
    for (int i = 0; i < 200; i++) {
      client.eval(
          "for i = 1, 100 do redis.call('setex', '%s:' .. i, 999, ('x'):rep(9999)) end"
              .formatted(i));
    }
    String items = IntStream.range(0, 9000).mapToObj(i -> "" + i).collect(joining(" "));
    String commands = "MULTI; INCR a; " + command.replace("ITEMS", items) + "; INCR b; EXEC";
    assertThat(run(commands, 0).getLast().toString()).doesNotContain("Exception");
    assertThat(client.exists("a", "b", "set", "result")).isEqualTo(4);
    client.close();
    process.destroyForcibly().waitFor();
    start(true, "-Xmx300m", options);
    assertThat(client.exists("a", "b", "set", "result")).isEqualTo(4);
  }

  @Test
  void replicaWhoseLogHasAGap_confirmsNothing_untilItIsRewritten() throws Exception {
    start(true, "-Xmx300m", LOGGED + " --appendfsync always");
    try (Hydrion primary =
            Hydrion.start(Config.builder().port(0).set("repl-diskless-sync-delay", "0").build());
        Jedis writer = new Jedis("127.0.0.1", primary.port(), (int) TIMEOUT.toMillis())) {
      client.replicaof("127.0.0.1", primary.port());
      writer.set("before", "1");
      assertThat(writer.waitAOF(0, 1, TIMEOUT.toMillis()).getValue()).isOne();
      client.configSet("rdb-key-save-delay", "100000");
      writer.eval(SCRIPT.formatted(1000));
      await().atMost(TIMEOUT).until(() -> info("aof_rewrite_in_progress") == 1);
      writer.set("after", "1");
      assertThat(writer.waitAOF(0, 1, 2500).getValue()).isZero();
      client.configSet("rdb-key-save-delay", "0");
      assertThat(writer.waitAOF(0, 1, TIMEOUT.toMillis()).getValue()).isOne();
      assertThat(info(writer, "sync_full")).isOne();
    }
  }

  @Test
  void longTransaction_withNothingLeftToEvict_takesLinearTime() throws Exception {
    start(true, "-Xmx300m", "--maxmemory-policy volatile-lru --maxmemory 100%");
    while (write(10 * MB, 10_000) == 0) {
      assertThat(keys).isLessThan(100_000);
    }
    client.del(IntStream.range(0, 50).mapToObj(FullCacheFixture::key).toArray(byte[][]::new));
    assertThat(setAll("k", 60_000, 10)).hasSize(60_000).containsOnly("OK");
  }

  @Test
  void clustersLibraryThatDoesNotFitBesideTheOthers_isRefused_andReplacesNothing()
      throws IOException {
    start(true, "-Xmx200m", "--cluster-enabled yes --cluster-port " + TestPorts.free());
    client.clusterAddSlotsRange(0, 16_383);
    await().atMost(TIMEOUT).until(() -> client.clusterInfo().contains("cluster_state:ok"));
    String library =
        "#!lua name=%1$s\nlocal s = 'x' for i = 1, %2$s do s = s .. s end"
            + " redis.register_function('%1$s', function() return #s end)";
    client.functionLoad(library.formatted("app", 0));
    assertThatThrownBy(
            () ->
                IntStream.range(0, 50)
                    .forEach(i -> client.functionLoad(library.formatted("l" + i, 22))))
        .hasMessageContaining("not enough memory");

    assertThatThrownBy(() -> client.functionLoadReplace(library.formatted("app", 24)))
        .hasMessageContaining("not enough memory");
    assertThat(call("FCALL app 0")).isEqualTo(1L);
  }

  /** The heaps are those that the launcher chooses for containers of 256 MB to 2 GB. */
  @ParameterizedTest
  @CsvSource({"64, 1000", "64, 100000", "300, 50", "300, 1000000", "1700, 100000"})
  void transactionsOfGrowingSize_onAFullCache_applyWholeOrNotAtAll(int heap, int size)
      throws Exception {
    start(true, "-Xmx" + heap + "m", LOGGED + CACHE + "100%");
    for (int i = 0; i < heap; i += 50) {
      write(50 * MB, 10_000);
    }
    List<Boolean> commits = new ArrayList<>();
    for (long bytes = 2 * MB; bytes < heap / 3L * MB; bytes += bytes / 2) {
      int count = (int) (bytes / (size + 100));
      boolean isCommitted = true;
      try {
        assertThat(setAll(bytes + ":", count, size)).hasSize(count).containsOnly("OK");
      } catch (JedisException e) {
        isCommitted = false;
        assertThat(reconnect().keys(bytes + ":*")).isEmpty();
      }
      commits.add(isCommitted);
    }
    assertThat(commits).startsWith(true);
  }

  @ParameterizedTest
  @ValueSource(strings = {"SUBSCRIBE", "PSUBSCRIBE"})
  void transactionWithManyMessages_reachesManySubscribers(String command) throws IOException {
    start(true, "-Xmx85m", "");
    List<RawSocket> subscribers = subscribe(command, "news");
    publishAll("news");
    for (RawSocket subscriber : subscribers) {
      try (subscriber) {
        for (int i = 0; i < 5000; i++) {
          assertThat(subscriber.reply(60_000)).contains("m" + i);
        }
      }
    }
    assertThat(info("evicted_clients")).isZero();
  }

  @Test
  void messagesThatCannotShareABuffer_closeSubscribers_butNotTheServer() throws IOException {
    start(true, "-Xmx85m", "");
    List<RawSocket> subscribers = subscribe("SUBSCRIBE", "a", "b");
    publishAll("a", "b");
    await().atMost(TIMEOUT).until(() -> info("evicted_clients") > 0);
    for (RawSocket subscriber : subscribers) {
      subscriber.close();
    }
  }

  @Test
  void messageThatManyPatternsMatch_doesNotEndTheServer() throws IOException {
    start(true, "-Xmx64m", "");
    List<RawSocket> subscribers = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      subscribers.add(new RawSocket(port));
      assertThat(subscribers.getLast().call("PSUBSCRIBE", "[n" + i + "]*")).contains("subscribe");
    }
    assertThat(client.publish("news", "x".repeat(600_000))).isPositive();
    for (RawSocket subscriber : subscribers) {
      subscriber.close();
    }
  }

  private List<Object> setAll(String prefix, int count, int size) {
    try (Jedis writer = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis())) {
      Transaction transaction = writer.multi();
      String value = "x".repeat(size);
      for (int i = 0; i < count; i++) {
        transaction.set(prefix + i, value);
      }
      return transaction.exec();
    }
  }

  private List<RawSocket> subscribe(String... command) throws IOException {
    List<RawSocket> subscribers = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      subscribers.add(new RawSocket(port));
      subscribers.getLast().send(command);
      for (int confirmed = 1; confirmed < command.length; confirmed++) {
        assertThat(subscribers.getLast().reply(60_000)).contains("subscribe");
      }
    }
    return subscribers;
  }

  private void publishAll(String... channels) {
    Transaction transaction = client.multi();
    for (int i = 0; i < 5000; i++) {
      transaction.publish(channels[i % channels.length], "m" + i);
    }
    assertThat(transaction.exec()).hasSize(5000).containsOnly(1000L);
  }
}
