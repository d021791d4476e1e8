package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.cli.Main;
import io.hydrion.testing.RealRedis;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Transaction;

/**
 * A server whose heap is hardly larger than its data. No test may cause a forced full collection.
 */
class FullCacheTest {
  private static final int MB = 1 << 20;
  private static final int MAXMEMORY = 160 * MB;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir Path directory;
  private Process process;
  private Jedis client;
  private int keys;

  /**
   * Starts a server with the launcher's collector settings, or with those of a host application.
   */
  private void start(boolean isLaunched, String options) throws IOException {
    int port = RealRedis.freePort();
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(
        words("-Xmx256m -Xms32m -XX:+UseG1GC -XX:TieredStopAtLevel=1 -Xlog:gc:file=gc.log"));
    if (isLaunched) {
      command.addAll(words("-Xmn16m -XX:+ExplicitGCInvokesConcurrent -XX:+ExitOnOutOfMemoryError"));
      command.addAll(words("-XX:MinHeapFreeRatio=1 -XX:MaxHeapFreeRatio=2"));
    }
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("server", "--save", "", "--http-port", "0", "--port", "" + port));
    command.addAll(words("--bind 127.0.0.1 " + options));
    Path out = directory.resolve("out");
    process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(out.toFile())
            .start();
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(out).content().contains("Ready to accept"));
    client = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis());
  }

  private static List<String> words(String text) {
    return List.of(text.split(" "));
  }

  @AfterEach
  void stop() throws Exception {
    try (Jedis last = client) {
      assertThat(last.ping()).isEqualTo("PONG");
      assertThat(Files.readAllLines(directory.resolve("gc.log")))
          .noneMatch(line -> line.contains("Pause Full (System.gc())"));
    } finally {
      process.destroyForcibly().waitFor();
      System.out.println(Files.readString(directory.resolve("out")));
    }
  }

  private static byte[] key(int number) {
    return Bytes.of("key:" + number);
  }

  private static byte[] value(int number, int size) {
    byte[] value = new byte[size];
    Arrays.fill(value, (byte) number);
    return value;
  }

  /** Writes new keys, and returns how many were refused. */
  private long write(int totalBytes, int size) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < totalBytes / size; i++, keys++) {
        pipeline.set(key(keys), value(keys, size));
      }
      return pipeline.syncAndReturnAll().stream().filter(reply -> !"OK".equals(reply)).count();
    }
  }

  private void keepOneKeyIn(int count) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < keys; i++) {
        if (i % count != 0) {
          pipeline.del(key(i));
        }
      }
    }
  }

  private long info(String field) {
    return Long.parseLong(client.info().replaceAll("(?s).*\n" + field + ":(\\d+).*", "$1"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void valuesThatGrow_areNeverRefused_andTheCacheStaysFull(boolean isLaunched) throws IOException {
    start(isLaunched, "--maxmemory 160mb --maxmemory-policy allkeys-random");
    for (int size : new int[] {500, 2000, 8000, 100_000, MB, 3 * MB, 700}) {
      assertThat(write(200 * MB, size)).as("refused writes of %d bytes", size).isZero();
      assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 10 * 9);
    }
  }

  @Test
  void valueThatFitsIntoMaxmemoryButNotBesideIt_evicts() throws IOException {
    start(true, "--maxmemory 160mb --maxmemory-policy allkeys-random");
    write(200 * MB, 1000);
    assertThat(write(50 * MB, 50 * MB)).isZero();
    write(200 * MB, 1000);
    assertThat(client.setrange("sparse", 70 * MB, "x")).isEqualTo(70 * MB + 1);
    write(100 * MB, 1000);
    assertThatThrownBy(() -> client.setrange("hopeless", 400 * MB, "x"))
        .hasMessageStartingWith("OOM");
    assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 2);
  }

  @Test
  void noeviction_whatWasDeletedFitsAgainInAnotherSizeAndDatabase() throws IOException {
    start(true, "--maxmemory 160mb");
    assertThat(write(170 * MB, 500)).isPositive();
    keepOneKeyIn(2);
    client.select(1);
    assertThat(write(72 * MB, 20_000)).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void withoutMaxmemory_writesAreRefused_andDeletedMemoryGoesBack(boolean isLaunched)
      throws IOException {
    start(isLaunched, "");
    assertThat(write(300 * MB, 1000)).isPositive();
    keepOneKeyIn(10);
    await().atMost(TIMEOUT).until(() -> info("allocator_resident") < 40 * MB);
    await().atMost(TIMEOUT).until(() -> !isLaunched || info("heap_committed") < 110 * MB);
    assertThat(info("active_defrag_hits")).isPositive();
    for (int i = 0; i < 100_000; i += 100) {
      assertThat(client.get(key(i))).isEqualTo(value(i, 1000));
    }
    assertThat(write(120 * MB, 30_000)).isZero();
  }

  @Test
  void maxmemory_changesInBothDirections_upToWhatThereIs() throws IOException {
    start(true, "--maxmemory 20mb --maxmemory-policy allkeys-lru");
    client.configSet("maxmemory", "100%");
    assertThat(write(300 * MB, 4000)).isZero();
    assertThat(info("used_memory")).isGreaterThan(MAXMEMORY);
    assertThat(client.memoryDoctor()).contains("maxmemory is more than");
    client.configSet("maxmemory", "20mb");
    await().atMost(TIMEOUT).until(() -> info("allocator_resident") < 40 * MB);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void script_mayMakeAnyAmountOfGarbage_butNotKeepIt(boolean isLaunched) throws IOException {
    start(isLaunched, "--busy-reply-threshold 0");
    for (int size : new int[] {1000, 2 * MB}) {
      String loop = "local t, s = {}, ('x'):rep(" + size + ") for i = 1, " + 600 * MB / size;
      assertThatThrownBy(() -> client.eval(loop + " do t[i] = s .. i end"))
          .hasMessageContaining("memory");
      assertThat(client.eval(loop + " do t[1] = s .. i end return 1")).isEqualTo(1L);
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
  void largeValueInATransaction_countsOnce() throws IOException {
    start(true, "");
    try (Transaction transaction = client.multi()) {
      transaction.set(key(0), value(0, 45 * MB));
      assertThat(transaction.exec()).containsExactly("OK");
    }
  }
}
