package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SortingParams;
import redis.clients.jedis.params.XReadGroupParams;

/**
 * A server whose heap is hardly larger than its data. No test may cause a forced full collection.
 */
@Tag("long")
class FullCacheTest {
  private static final int MB = 1 << 20;
  private static final int MAXMEMORY = 160 * MB;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final String LOGGED =
      "--appendonly yes --appendfsync no --auto-aof-rewrite-percentage 0"
          + " --enable-debug-command yes --busy-reply-threshold 0 --repl-diskless-sync-delay 0";

  @TempDir Path directory;
  private Process process;
  private Jedis client;
  private int keys;
  private int port;

  /**
   * Starts a server with the launcher's collector settings, or with those of a host application.
   */
  private void start(boolean isLaunched, String options) throws IOException {
    start(isLaunched, "", options);
  }

  private void start(boolean isLaunched, String jvmOptions, String options) throws IOException {
    port = RealRedis.freePort();
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(
        words("-Xmx256m -Xms32m -XX:+UseG1GC -XX:TieredStopAtLevel=1 -Xlog:gc:file=gc.log"));
    if (isLaunched) {
      command.addAll(words("-Xmn16m -XX:+ExplicitGCInvokesConcurrent -XX:+ExitOnOutOfMemoryError"));
      command.addAll(words("-XX:MinHeapFreeRatio=1 -XX:MaxHeapFreeRatio=2"));
    }
    if (!jvmOptions.isEmpty()) {
      command.addAll(words(jvmOptions));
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
        .failFast("the server has exited", () -> !process.isAlive())
        .untilAsserted(() -> assertThat(out).content().contains("Ready to accept"));
    client = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis());
  }

  private void restart(String options) throws IOException, InterruptedException {
    client.close();
    process.destroyForcibly().waitFor();
    start(true, options);
  }

  /** Replaces the client, whose connection the server may have closed. */
  private Jedis reconnect() {
    client.close();
    client = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis());
    return client;
  }

  private Hydrion startReplica() throws IOException {
    Hydrion replica =
        Hydrion.start(
            Config.builder()
                .port(0)
                .dir(Files.createTempDirectory(directory, "replica"))
                .set("enable-debug-command", "yes")
                .set("replicaof", "127.0.0.1", "" + port)
                .build());
    await().atMost(TIMEOUT).until(() -> client.info().contains("state=online"));
    return replica;
  }

  private String digest() {
    return Bytes.string((byte[]) client.sendCommand(() -> Bytes.of("DEBUG"), "DIGEST"));
  }

  /** Returns the digest of the keys. */
  private String awaitSameKeys(Hydrion replica) {
    await()
        .atMost(TIMEOUT)
        .ignoreExceptions() // it may be loading
        .untilAsserted(
            () -> assertThat(replica.client().call("DEBUG", "DIGEST")).isEqualTo(digest()));
    return digest();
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
    return info(client, field);
  }

  private static long info(Jedis asker, String field) {
    return Long.parseLong(asker.info().replaceAll("(?s).*\n" + field + ":(\\d+).*", "$1"));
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

  /** It got what the buffer still held of an earlier reply, and went on. */
  @Test
  void script_failsWhenTheReplyToItsCommandDoesNotFit() throws IOException {
    start(true, "--maxmemory 160mb --maxmemory-policy allkeys-lru --busy-reply-threshold 0");
    client.sadd("set", "x".repeat(1000));
    String move =
        "local all = redis.call('srandmember', KEYS[1], -400000) redis.call('del', KEYS[1])";
    assertThatThrownBy(() -> client.eval(move, 1, "set")).hasMessageStartingWith("OOM");
    assertThat(client.eval("return redis.call('scard', KEYS[1])", 1, "set")).isEqualTo(1L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void largeScripts_doNotEmptyTheCache(boolean isLoaded) throws IOException {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    ThrowingCallable flood =
        () -> {
          for (int i = 0; i < 250; i++) {
            String script = "return " + i + " --" + "x".repeat(200_000);
            Object unused = isLoaded ? client.scriptLoad(script) : client.eval(script);
          }
        };
    if (isLoaded) {
      assertThatThrownBy(flood).hasMessageContainingAll("OOM", "SCRIPT FLUSH");
    } else {
      assertThatCode(flood).doesNotThrowAnyException();
    }
    assertThat(write(MB, 10_000)).isZero();
    assertThat(info("used_memory_dataset")).isGreaterThan((isLoaded ? 70 : 90) * MB);
  }

  @Test
  void frameThatInflatesBeyondTheHeap_isRefused() throws IOException {
    start(true, "--maxmemory 150mb --maxmemory-policy allkeys-lru");
    write(160 * MB, 4000);
    String block = "\2\0\20x"; // 128 KB of that letter
    byte[] frame = Bytes.of("(\265/\375\0X" + block.repeat(3199) + "\3\0\20x");
    for (int i = 0; i < 8; i++) {
      assertThatThrownBy(
              () -> client.sendCommand(() -> Bytes.of("CODEC.DECODE"), Bytes.of("ZSTD"), frame))
          .hasMessageStartingWith("OOM");
    }
  }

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

  @Test
  void largeValueInATransaction_countsOnce() throws IOException {
    start(true, "");
    try (Transaction transaction = client.multi()) {
      transaction.set(key(0), value(0, 45 * MB));
      assertThat(transaction.exec()).containsExactly("OK");
    }
  }

  /** The launcher's settings for {@code --dev}. */
  @Test
  void tinyServer_thatIsFull_canSave() throws IOException {
    start(true, "-XX:-UseG1GC -XX:+UseSerialGC -Xms16m -Xmn6m -Xmx48m", "");
    assertThat(write(40 * MB, 1000)).isPositive();
    assertThat(client.save()).isEqualTo("OK");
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

  /** Runs commands in which an {@code @} stands for so many random letters. */
  private List<Object> run(String commands, int megabytes) {
    byte[] large = new byte[megabytes * MB];
    SplittableRandom random = new SplittableRandom(megabytes);
    for (int i = 0; i < large.length; i++) {
      large[i] = (byte) random.nextInt('a', 'z');
    }
    List<Object> replies = new ArrayList<>();
    for (String command : commands.split("; ", -1)) {
      List<byte[]> all =
          words(command).stream().map(w -> w.equals("@") ? large : Bytes.of(w)).toList();
      replies.add(client.sendCommand(all::getFirst, all.stream().skip(1).toArray(byte[][]::new)));
    }
    return replies;
  }

  @ParameterizedTest
  @CsvSource({
    "12, XADD x * a 1; XADD x * f @ n 7; XADD x * @ v; XGROUP CREATE x @ 0; XGROUP CREATECONSUMER x"
        + " @ @",
    "55, XADD x * f @ n 7",
    "55, HSETEX h EX 9999 FIELDS 1 f @",
    "30, RPUSH l @; SADD s @; ARSET a 5 @",
    "27, SETRANGE @ 600000 v",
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
  void stringThatOutgrowsTheHeap_isKept_andSoAreOtherKeys() throws IOException {
    start(true, "--maxmemory 128mb --maxmemory-policy allkeys-lru");
    client.setrange("a", 80L * MB - 1, "x");
    write(40 * MB, 200_000);
    assertThatThrownBy(
            () -> {
              for (long length = 81; length <= 128; length++) {
                assertThat(client.append(Bytes.of("a"), value(0, MB))).isEqualTo(length * MB);
              }
            })
        .hasMessageStartingWith("OOM");
    assertThat(client.strlen("a")).isGreaterThan(85L * MB);
    assertThat(client.dbSize()).isGreaterThan(20);
  }

  @ParameterizedTest
  @ValueSource(strings = {"COPY a b", "EVAL return(redis.call('copy','a','b')) 0"})
  void roomForACommand_isNotMadeOfItsOwnKeys(String command) throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-ttl");
    client.setrange("a", 50L * MB, "x");
    client.expire("a", 1000); // the first to go
    for (int i = 0; i < 600; i++) {
      client.setex(key(i), 2000, value(i, 200_000));
    }
    assertThat(run(command, 0)).containsExactly(1L);
    assertThat(info("evicted_keys")).isPositive();
  }

  @Test
  void valuesBeyondMaxmemory_areRefused_andCostNoKeys() throws IOException {
    start(true, "--maxmemory 20mb --maxmemory-policy allkeys-lru");
    write(10 * MB, 100_000);
    run("SET m @; RPUSH l" + " 1".repeat(300) + "; SET m1 @", 1);
    for (String command :
        List.of(
            "SETRANGE big 30000000 x",
            "SETBIT big 240000000 1",
            "BITFIELD big SET u8 240000000 1",
            "SET big @",
            "APPEND m @",
            "RPUSH l @",
            "SORT l BY nosort GET m* LIMIT 0 30 STORE big",
            "SORT l BY nosort GET m* STORE big")) {
      assertThatThrownBy(() -> run(command, 21), command).hasMessageStartingWith("OOM");
    }
    assertThat(info("evicted_keys")).isZero();
  }

  @Test
  void scriptsAndTransactions_inACacheThatFillsTheHeap_evictAsTheyGo() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru --busy-reply-threshold 0");
    write(220 * MB, 1000);
    String sets =
        "local v = ('x'):rep(10000) for i = 1, 6000 do redis.call('set', 's' .. i, v) end";
    assertThat(client.eval(sets + " return 1")).isEqualTo(1L);
    String pushes =
        "local v = ('x'):rep(10000) for i = 1, 5000 do redis.call('rpush', KEYS[1], v) end";
    assertThat(client.eval(pushes + " return redis.call('llen', KEYS[1])", 1, "list"))
        .isEqualTo(5000L);
    client.del("list");
    write(100 * MB, 1000);
    try (Transaction transaction = client.multi()) {
      for (int i = 0; i < 150; i++) {
        transaction.setrange("sparse" + i, i == 100 ? 20 * MB : 500_000, "x");
      }
      assertThat(transaction.exec()).allMatch(reply -> reply instanceof Long);
    }
    assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 10 * 9);
  }

  @Test
  void evictionsWithinAScript_reachTheReplicaInOrder() throws IOException {
    start(
        true,
        "--maxmemory 100% --maxmemory-policy allkeys-random --busy-reply-threshold 0"
            + " --enable-debug-command yes");
    write(220 * MB, 10_000);
    try (Hydrion replica = startReplica()) {
      for (int round = 0; round < 3; round++) {
        client.eval(
            "local v = ('x'):rep(10000) for i = 1, 600 do redis.call('append', 's' .. i % 200, v)"
                + " end");
      }
      client.configSet("maxmemory-policy", "noeviction");
      String unused = awaitSameKeys(replica);
    }
  }

  @Test
  void commandsThatStoreALargeResult_inACacheThatFillsTheHeap_evict() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-random");
    client.eval(
        "for i = 1, 250000 do redis.call('sadd', KEYS[1], ('x'):rep(100) .. i) end", 1, "set");
    for (Runnable store :
        List.<Runnable>of(
            () -> client.copy("set", "to", true),
            () -> client.sunionstore("to", "set"),
            () -> client.zunionstore("to", "set"),
            () -> client.sort("set", new SortingParams().alpha(), "to"))) {
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 18_000; i++) {
          pipeline.setex(key(keys++), 1000, value(0, 10_000));
        }
      }
      store.run();
      assertThat(client.del("to")).isOne();
    }
  }

  @Test
  void clients_withManyBlockedKeysOrLongNames_areClosedBeforeTheHeapIsFull() throws Exception {
    start(true, "--maxmemory 64mb --maxmemory-policy allkeys-lru");
    write(80 * MB, 1000);
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i < 400; i++) {
        RespWriter command = new RespWriter();
        if (i % 4 == 0) {
          command.array(20_002);
          command.bulk("BLPOP");
          for (int j = 0; j < 20_000; j++) {
            command.bulk(i + ":" + j);
          }
          command.bulk("0");
        } else {
          command.array(3);
          List.of("CLIENT", "SETNAME", "x".repeat(900_000)).forEach(command::bulk);
        }
        sockets.add(new Socket("127.0.0.1", port));
        try {
          sockets.getLast().getOutputStream().write(command.toBytes());
        } catch (SocketException closed) { // it was the largest client
        }
        assertThat(client.ping()).isEqualTo("PONG");
      }
      assertThat(info("evicted_clients")).isPositive();
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  private Object table(String... words) {
    return client.sendCommand(
        () -> Bytes.of("TABLE." + words[0]), Arrays.copyOfRange(words, 1, words.length));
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
        write(1000, 1); // the walker pauses at small keys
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

  /** The log's deletions leave holes faster than the background closes them. */
  @ParameterizedTest
  @CsvSource({
    "aof, string, 2000, 30",
    "wal, string, 30000, 1",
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
      Object unused =
          switch (type) {
            case "string" -> client.set("large" + i, value);
            case "stream" ->
                client.xadd("large" + i / 4, StreamEntryID.NEW_ENTRY, Map.of("f", value));
            default ->
                client.sendCommand(() -> Bytes.of("CF.RESERVE"), "large" + i, "" + value.length());
          };
    }
    client.set("last", "write");
    restart(options + " --maxmemory-policy noeviction");
    assertThat(client.get("last")).isEqualTo("write");
  }

  @Test
  void tableThatDecodesToMoreThanTheHeap_isOptimizedAndDeletedFrom() throws IOException {
    start(true, "");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("LOAD", "t", "FORMAT", "CSV", "id" + "\n1\n1\n2".repeat(2000));
    table("ALTER", "t", "ADD", "s", "TEXT", "DEFAULT", "x".repeat(200_000));
    table("OPTIMIZE", "t");
    assertThat(table("DELETE", "t", "WHERE", "id = 1")).isEqualTo(4000L);
    assertThat(table("DELETE", "t", "WHERE", "id = 2")).isEqualTo(2000L);
  }

  @Test
  void manySortedCursors_onAFullCache_areRefused() throws IOException {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    for (int i = 0; i < 200_000; i++) {
      csv.append('\n').append(i).append(',').append("%032x".formatted(i * 0x9e3779b97f4a7c15L));
    }
    table("LOAD", "t", "FORMAT", "CSV", csv.toString());
    List<TestSocket> clients = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      clients.add(new TestSocket(port));
      clients.getLast().send("TABLE.QUERY 1 t SORTBY 1 s WITHCURSOR COUNT 1".split(" "));
    }
    List<String> replies = new ArrayList<>();
    for (TestSocket each : clients) {
      try (each) {
        replies.add(String.valueOf(each.read()));
      }
    }
    assertThat(replies).anyMatch(reply -> reply.contains("OOM"));
  }

  @Test
  void tableWithOneLongValueAmongDeletedRows_isSaved() throws IOException {
    start(true, "");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    table("LOAD", "t", "FORMAT", "CSV", "id,s\n0," + "x".repeat(MB) + "\n1,y".repeat(20_000));
    table("DELETE", "t", "WHERE", "id = 1");
    assertThat(client.save()).isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"no", "yes"})
  void updateOfAWholeTable_worksOrIsRefused_atEverySize(String isLogged) throws IOException {
    start(true, "--appendonly " + isLogged);
    table("CREATE", "t", "SCHEMA", "3", "id", "I64", "v", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,v,s");
    for (int i = 0; i < 100_000; i++) {
      csv.append('\n').append(i).append(",0,").append("x".repeat(100)).append(i);
    }
    int refused = 0;
    for (int i = 0; i < 12 && refused < 3; i++) {
      table("LOAD", "t", "FORMAT", "CSV", csv.toString());
      try {
        table("UPDATE", "t", "SET", "1", "v", "1");
      } catch (JedisDataException e) {
        assertThat(e).hasMessageStartingWith("OOM");
        refused++;
      }
    }
    assertThat(refused).isPositive();
  }

  @Test
  void tableBeyondMaxmemory_isRefused_andCostsNoKeys() throws IOException {
    start(true, "--maxmemory-policy allkeys-lru");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("INDEX", "t", "id");
    String rows = "id" + "\n1".repeat(1_000_000);
    table("LOAD", "t", "FORMAT", "CSV", rows);
    byte[] payload = client.dump("t");
    client.del("t");
    client.configSet("maxmemory", "16mb");
    client.set("other", "1");
    table("CREATE", "t", "SCHEMA", "1", "id", "I64");
    table("INDEX", "t", "id");

    assertThatThrownBy(() -> client.restore("u", 0, payload)).hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("LOAD", "t", "FORMAT", "CSV", rows))
        .hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("LOAD", "t", "FORMAT", "CSV", rows, "REPLACE"))
        .hasMessageStartingWith("OOM");
    assertThat(client.get("other")).isEqualTo("1");
  }

  @Test
  void loadThatCannotFit_leavesMostKeys() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru");
    Random random = new Random(1);
    byte[] text = new byte[5000];
    while (info("evicted_keys") == 0) {
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 500; i++) {
          random.nextBytes(text);
          pipeline.hset("h" + keys++, "text", HexFormat.of().formatHex(text));
        }
      }
    }
    long before = client.dbSize();
    assertThatThrownBy(() -> table("LOAD", "t", "FROM", "HASHES", "*"))
        .hasMessageStartingWith("OOM");
    assertThat(client.dbSize()).isGreaterThan(before / 4 * 3);
  }

  @Test
  void tableWrites_inACacheThatFillsTheHeap_evict() throws IOException {
    start(
        true,
        "--maxmemory 100% --maxmemory-policy volatile-random --appendonly yes"
            + " --auto-aof-rewrite-percentage 0");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    List<String> insert = new ArrayList<>(words("INSERT t ROWS 4000"));
    byte[] text = new byte[500];
    Random random = new Random(1);
    for (int i = 0; i < 12_000; i++) {
      random.nextBytes(text);
      csv.append('\n').append(i).append(',').append(HexFormat.of().formatHex(text));
      if (i < 4000) {
        insert.addAll(List.of("" + i, HexFormat.of().formatHex(text)));
      }
    }
    for (List<String> command :
        List.of(
            List.of("LOAD", "t", "FORMAT", "CSV", csv.toString()),
            List.of("UPDATE", "t", "SET", "1", "id", "id + 1", "WHERE", "id < 6000"),
            List.of("SQL", "1", "t", "INTO", "u", "SELECT * FROM t WHERE id < 6000"),
            insert)) {
      while (info("used_memory") < info("maxmemory_effective") / 100 * 97) {
        try (Pipeline pipeline = client.pipelined()) {
          for (int i = 0; i < 100; i++) {
            pipeline.setex(key(keys++), 1000, value(0, 50_000));
          }
        }
      }
      assertThatCode(() -> table(command.toArray(String[]::new)))
          .as(command.getFirst())
          .doesNotThrowAnyException();
      assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 3);
    }
    assertThat(table("DELETE", "t", "WHERE", "id >= 0")).isEqualTo(16_000L);
  }

  /** The largest load that is admitted leaves the least room for its copies. */
  @ParameterizedTest
  @CsvSource({"1, 1", "1, 12000", "1000, 40"})
  void tableLoadsOfEverySize_intoAFullHeap_succeedOrAreRefused(int columns, int rows)
      throws IOException {
    start(true, "--maxmemory 100%");
    List<String> names = IntStream.range(0, columns).mapToObj(i -> "c" + i).toList();
    List<String> create = new ArrayList<>(words("CREATE t SCHEMA " + columns));
    names.forEach(name -> create.addAll(List.of(name, "TEXT")));
    table(create.toArray(String[]::new));
    write((int) (info("maxmemory_effective") - 24 * MB), 50_000);
    int loaded = 0;
    for (int megabytes = 4; megabytes <= 22; megabytes += 2) {
      StringBuilder csv = new StringBuilder(String.join(",", names));
      String text = "x".repeat(megabytes * MB / columns / rows);
      for (int i = 0; i < columns * rows; i++) {
        csv.append(i % columns == 0 ? '\n' : ',').append(i).append(text);
      }
      try {
        assertThat(table("LOAD", "t", "FORMAT", "CSV", csv.toString())).isEqualTo((long) rows);
        loaded++;
        table("DELETE", "t", "WHERE", "TRUE");
      } catch (JedisDataException e) {
        assertThat(e).hasMessageStartingWith("OOM");
      }
    }
    assertThat(loaded).isPositive();
  }

  /** Somewhere on the way, there is room for one copy of the value but not for two. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "HSCAN h 0",
        "HPERSIST h FIELDS 1 f",
        "EVAL_RO return#redis.call('hget','h','f') 0"
      })
  void copiesOfALargeValue_whileTheHeapFills_areMadeOrRefused(String command) throws IOException {
    start(true, "--maxmemory 100%");
    client.hset(Bytes.of("h"), Bytes.of("f"), value(1, 50 * MB));
    String[] arguments = words(command).stream().skip(1).toArray(String[]::new);
    do {
      try {
        client.hexpire("h", 1000, "f");
        client.sendCommand(() -> Bytes.of(words(command).getFirst()), arguments);
      } catch (JedisDataException e) {
        assertThat(e).hasMessageMatching("OOM.*|.*memory.*");
      } catch (JedisConnectionException e) { // a reply that has no room closes its client
        reconnect();
      }
    } while (write(10 * MB, 50_000) == 0);
    assertThat(client.hstrlen("h", "f")).isEqualTo(50 * MB);
  }

  @Test
  void fieldTooLongToBeCopiedInAFullHeap_getsNoExpiry() throws IOException {
    start(true, "--maxmemory 100%");
    String field = "f".repeat(44 * MB);
    assertThatThrownBy(
            () ->
                client.sendCommand(
                    () -> Bytes.of("HSETEX"), "h", "EX", "9", "FIELDS", "1", field, "v"))
        .hasMessageStartingWith("OOM");
    client.hset("h", field, "v");
    assertThatThrownBy(() -> client.hexpire("h", 9, field)).hasMessageStartingWith("OOM");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void manyLongNames_thatExpireTogether_areNotCopiedAllAtOnce(boolean areFields)
      throws IOException {
    start(true, "--maxmemory 100% --enable-debug-command yes --notify-keyspace-events KEAS");
    client.sendCommand(() -> Bytes.of("DEBUG"), "SET-ACTIVE-EXPIRE", "0");
    String rest = "k".repeat(900_000);
    for (int i = 0; i < 150; i++) {
      if (areFields) {
        client.hset("h", i + rest, "v");
      } else {
        client.psetex("{t}" + i + rest, 1, "v");
      }
    }
    long at = System.currentTimeMillis() + 5000;
    for (int i = 0; areFields && i < 150; i++) {
      client.hpexpireAt("h", at, i + rest);
    }
    write(100 * MB, 50_000);
    client.sendCommand(() -> Bytes.of("SCAN"), "0", "MATCH", "{t}*", "COUNT", "9999");
    client.sendCommand(() -> Bytes.of("DEBUG"), "SET-ACTIVE-EXPIRE", "1");
    await().atMost(TIMEOUT).until(() -> client.dbSize() <= keys && !client.exists("h"));
  }

  @Test
  void indexOfManyNewStreams_displacesFewKeys() throws IOException {
    start(true, "--maxmemory 10mb --maxmemory-policy allkeys-lru --events-durability async");
    write(12 * MB, 1000);
    long before = client.dbSize();
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 40_000; i++) {
        pipeline.sendCommand(() -> Bytes.of("EVENT.APPEND"), "stream" + i, "data");
      }
      assertThat(pipeline.syncAndReturnAll()).noneMatch(reply -> reply instanceof Exception);
    }
    assertThat(client.dbSize()).isGreaterThan(before * 3 / 4);
  }

  @Test
  void partsThatCrowdOutTheKeys_areLogged() throws IOException {
    start(true, "--maxmemory 5mb --maxmemory-policy allkeys-lru");
    client.scriptLoad("return 1 --" + "x".repeat(MB));
    client.scriptLoad("return 2 --" + "x".repeat(MB));
    await()
        .untilAsserted(
            () -> assertThat(directory.resolve("out")).content().contains("budget.scripts"));
  }

  @Test
  void tableThatFillsTheServer_canBeShrunk() throws IOException {
    start(true, "--maxmemory 100mb");
    table("CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    StringBuilder csv = new StringBuilder("id,s");
    for (int i = 0; i < 40_000; i++) {
      csv.append('\n').append(i).append(',').append("x".repeat(100)).append(i);
    }
    ThrowingCallable fill =
        () -> {
          for (int i = 0; i < 100; i++) {
            table("LOAD", "t", "FORMAT", "CSV", csv.toString());
          }
        };
    table("INDEX", "t", "id");
    assertThatThrownBy(fill).hasMessageStartingWith("OOM");
    table("INDEX", "t", "id", "DROP");
    assertThatThrownBy(fill).hasMessageStartingWith("OOM");
    assertThatThrownBy(() -> table("INDEX", "t", "id")).hasMessageStartingWith("OOM");
    long deleted = (Long) table("DELETE", "t", "WHERE", "id < 30000");
    table("OPTIMIZE", "t");
    assertThat(client.memoryUsage("t")).isLessThan(30L * MB);
    assertThat(table("DELETE", "t", "WHERE", "id >= 30000")).isEqualTo(deleted / 3);
    assertThat(client.memoryUsage("t")).isLessThan(10_000);
  }

  @Test
  void elementsThatShrink_freeTheirMemory() throws IOException {
    start(true, "");
    String loop = "local v = ('x'):rep(ARGV[1]) for i = 0, 4999 do redis.call('hset', 'h', i, v) ";
    client.eval(
        loop + "redis.call('rpush', 'l', v, v) redis.call('arset', 'a', i, v) end", 0, "1000");
    long before = info("used_memory_dataset");
    client.eval(
        loop
            + "redis.call('lset', 'l', i, v) redis.call('lset', 'l', -1 - i, v) redis.call('arset',"
            + " 'a', i, v) end",
        0,
        "1");
    assertThat(info("used_memory_dataset")).isLessThan(before / 8);
  }

  @Test
  void pendingEntries_cannotFillTheHeap() throws IOException {
    start(true, "");
    client.eval("for i = 1, 100000 do redis.call('xadd', KEYS[1], '*', 'f', 'v') end", 1, "s");
    write(160 * MB, 10_000);

    assertThatThrownBy(
            () -> {
              for (int group = 0; group < 100; group++) {
                client.xgroupCreate("s", "g" + group, new StreamEntryID(), false);
              }
              for (int i = 0; i < 10_000; i++) {
                client.xreadGroup(
                    "g" + i / 100,
                    "c",
                    XReadGroupParams.xReadGroupParams().count(1000),
                    Map.of("s", StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY));
              }
            })
        .hasMessageStartingWith("OOM");
    assertThat(info("used_memory")).isLessThan(info("maxmemory_effective") / 20 * 21);
    assertThat(client.save()).isEqualTo("OK");
  }

  @Test
  void dataThatFunctionsKeep_andUsers_countOrAreRefused() throws IOException {
    start(true, "");
    client.functionLoad(
        "#!lua name=l\n"
            + "local t = {} redis.register_function('f', function() t[#t + 1] = ('x'):rep(100000)"
            + " .. #t end)");
    for (int i = 0; i < 400; i++) {
      client.fcall("f", List.of(), List.of());
    }
    await().atMost(TIMEOUT).until(() -> info("used_memory") > 15 * MB);
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 3000; i++) {
                client.aclSetUser("u" + i, "~" + "x".repeat(100_000));
              }
            })
        .hasMessageStartingWith("OOM");
  }

  @Test
  void manyDatabases_countInTheBudget() throws IOException {
    start(true, "--databases 400 --maxmemory 75% --maxmemory-policy allkeys-random");
    for (int database = 0; database < 300; database++) {
      client.select(database);
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 200; i++) {
          pipeline.setex(key(i), 9000, value(i, 10));
        }
      }
    }
    await().atMost(TIMEOUT).until(() -> info("used_memory") > 100 * MB);
    assertThat(write(300 * MB, 1000)).isZero();
    assertThat(info("used_memory")).isLessThan(info("heap_max"));
  }

  @Test
  void readThatNeedsMemory_evictsForIt() throws IOException {
    start(true, "--maxmemory 75% --maxmemory-policy volatile-random");
    for (int i = 0; i < 300; i++) {
      byte[] element = new byte[100_000];
      new Random(i).nextBytes(element);
      client.rpush(key(-1), element);
    }
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 200_000; i++) {
        pipeline.setex(key(i), 9000, value(i, 1000));
      }
    }
    assertThat(client.dump(key(-1))).hasSizeGreaterThan(30_000_000);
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

  /** The log is rewritten meanwhile, which used to keep the slabs of evicted keys on the heap. */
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
        assertThat(dataset.get()).isGreaterThan(75L * MB); // usually 95, less one value
      }
    }
  }

  @Test
  void slowWriters_thatTogetherExceedTheClientsAllowance_wait() throws Exception {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    byte[] head = Bytes.of("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$240000\r\n" + "x".repeat(70_000));
    byte[] rest = Bytes.of("x".repeat(170_000) + "\r\n");
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i < 450; i++) {
        sockets.add(new Socket("127.0.0.1", port));
        sockets.getLast().setSoTimeout((int) TIMEOUT.toMillis());
      }
      for (byte[] part : List.of(head, rest)) {
        for (Socket socket : sockets) {
          socket.getOutputStream().write(part);
        }
        assertThat(info("evicted_clients")).isZero();
      }
      for (Socket socket : sockets) {
        assertThat(socket.getInputStream().readNBytes(5)).asString().isEqualTo("+OK\r\n");
      }
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  /** Each of these ended the process, since nothing bounded the record of a command's changes. */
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

  /** What they had removed until then was missing from the log. */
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
      long unused = isSet ? client.sadd("s", element) : client.hset("h", "" + i, element);
    }
    write(70 * MB, 100_000);
    String script = "local f = {} for i = 1, 100 do f[i] = i end redis.call(" + command + ")";
    assertThatThrownBy(() -> client.eval(script)).isInstanceOf(JedisException.class);
    await().atMost(TIMEOUT).ignoreExceptions().until(() -> reconnect().set("a", "b") != null);
    String digest = digest();
    restart(options);
    assertThat(digest()).isEqualTo(digest);
  }

  /** The log's reader doubled its buffer for the value, and kept it. */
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
  void longNamesAndManyMessages_areRefused() throws IOException {
    start(true, "--maxmemory 150mb --maxmemory-policy allkeys-lru --notify-keyspace-events KEAm");
    write(160 * MB, 100_000);
    String name = "n".repeat(36 * MB);
    List<ThrowingCallable> commands =
        List.of(
            () -> client.get(name),
            () -> client.set(name, "v"),
            () -> client.configGet(name),
            () -> client.configSet(name, "1"),
            () ->
                client.eval("local m = ('x'):rep(1e5) while redis.call('publish', 'c', m) do end"));
    for (ThrowingCallable command : commands) {
      assertThatThrownBy(command).hasMessageStartingWith("OOM");
    }
  }

  @Test
  void sortThatCannotFit_leavesMostKeys() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-lru"); // its input must stay
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 4200; i++) {
        pipeline.setex(key(i), 1000, value(i, 50_000));
      }
    }
    client.eval("for i = 1, 1000 do redis.call('rpush', 'ones', 1) end");
    client.set(Bytes.of("w1"), value(1, MB));
    long before = client.dbSize();
    assertThatThrownBy(() -> client.sort("ones", new SortingParams().by("w*").alpha()))
        .hasMessageStartingWith("OOM");
    assertThat(client.dbSize()).isGreaterThan(before / 2);
  }

  @Test
  void expiryOfFields_thatFillsTheHeapHalfWay_isLoggedAsItRan() throws Exception {
    start(true, LOGGED);
    for (int i = 0; i < 6; i++) {
      client.eval("for i = 1, 50000 do redis.call('hset', 'h', ARGV[1] + i, 1) end", 0, i + "e5");
    }
    List<String> fields = List.copyOf(client.hkeys("h"));
    write(200 * MB, 50_000);
    assertThatThrownBy( // RENAME is allowed at the limit
            () -> {
              for (int i = 0; i < keys; i++) {
                client.rename(key(i), Bytes.of(i + "k".repeat(200_000)));
              }
            })
        .hasMessageStartingWith("OOM");
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < fields.size(); i += 500) {
                client.hexpire("h", 9999, fields.subList(i, i + 500).toArray(String[]::new));
              }
            })
        .hasMessageStartingWith("OOM");
    String digest = digest();
    restart(LOGGED);
    assertThat(digest()).isEqualTo(digest);
  }

  @Test
  void scriptWithAFewMegabytes_runsInACacheThatFillsTheHeap() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-random");
    write(220 * MB, 4000);
    assertThat(client.eval("return #string.rep('x', 5000000)")).isEqualTo(5_000_000L);
  }
}
