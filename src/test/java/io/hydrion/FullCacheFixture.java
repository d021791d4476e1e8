package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;

/**
 * A server whose heap is hardly larger than its data. No test may cause a forced full collection.
 */
@Nightly
@SuppressWarnings("deprecation") // Jedis deprecates SETEX
abstract class FullCacheFixture {
  static final int MB = 1 << 20;
  static final int MAXMEMORY = 160 * MB;
  static final Duration TIMEOUT = Duration.ofSeconds(60);
  static final String LOGGED =
      "--appendonly yes --appendfsync no --auto-aof-rewrite-percentage 0"
          + " --enable-debug-command yes --busy-reply-threshold 0 --repl-diskless-sync-delay 0";

  @TempDir Path directory;
  Process process;
  Jedis client;
  int keys;
  int port;

  /**
   * Starts a server with the launcher's collector settings, or with those of a host application.
   */
  void start(boolean isLaunched, String options) throws IOException {
    start(isLaunched, "", options);
  }

  void start(boolean isLaunched, String jvmOptions, String options) throws IOException {
    port = TestPorts.free();
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(
        words("-Xmx256m -Xms32m -XX:+UseG1GC -XX:TieredStopAtLevel=1 -Xlog:gc:file=gc.log"));
    if (isLaunched) {
      command.addAll(words("-Xmn16m -XX:+ExplicitGCInvokesConcurrent -XX:+ExitOnOutOfMemoryError"));
      command.addAll(
          words(
              "-XX:MinHeapFreeRatio=5 -XX:MaxHeapFreeRatio=20 --enable-native-access=ALL-UNNAMED"));
    }
    if (!jvmOptions.isEmpty()) {
      command.addAll(words(jvmOptions));
    }
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("server", "--save", "", "--http-port", "0", "--port", "" + port));
    command.addAll(words("--bind 127.0.0.1 " + options));
    Path out = directory.resolve("out");
    process = TestServers.startProcess(command, directory, out);
    await()
        .atMost(TIMEOUT)
        .failFast("the server has exited", () -> !process.isAlive())
        .untilAsserted(() -> assertThat(out).content().contains("Ready to accept"));
    client = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis());
  }

  void restart(String options) throws IOException, InterruptedException {
    client.close();
    process.destroyForcibly().waitFor();
    start(true, options);
  }

  /** Replaces the client, whose connection the server may have closed. */
  Jedis reconnect() {
    client.close();
    client = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis());
    return client;
  }

  Hydrion startReplica() throws IOException {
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

  String digest() {
    return Bytes.string((byte[]) client.sendCommand(() -> Bytes.of("DEBUG"), "DIGEST"));
  }

  /** Waits until the replica has the same keys as the primary, and returns their DEBUG DIGEST. */
  String awaitSameKeys(Hydrion replica) {
    await()
        .atMost(TIMEOUT)
        .ignoreExceptions() // the replica may still be loading
        .untilAsserted(
            () -> assertThat(replica.client().call("DEBUG", "DIGEST")).isEqualTo(digest()));
    return digest();
  }

  static List<String> words(String text) {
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

  static byte[] key(int number) {
    return Bytes.of("key:" + number);
  }

  static byte[] value(int number, int size) {
    byte[] value = new byte[size];
    Arrays.fill(value, (byte) number);
    return value;
  }

  /** Writes new keys, and returns how many were refused. */
  long write(int totalBytes, int size) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < totalBytes / size; i++, keys++) {
        pipeline.set(key(keys), value(keys, size));
      }
      return pipeline.syncAndReturnAll().stream().filter(reply -> !"OK".equals(reply)).count();
    }
  }

  void keepOneKeyIn(int count) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < keys; i++) {
        if (i % count != 0) {
          pipeline.del(key(i));
        }
      }
    }
  }

  long info(String field) {
    return info(client, field);
  }

  static long info(Jedis asker, String field) {
    return Long.parseLong(asker.info().replaceAll("(?s).*\n" + field + ":(\\d+).*", "$1"));
  }

  /**
   * Runs commands after replacing each {@code @} with the given number of megabytes of random
   * letters.
   */
  List<Object> run(String commands, int megabytes) {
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

  Object table(String... words) {
    return client.sendCommand(
        () -> Bytes.of("TABLE." + words[0]), Arrays.copyOfRange(words, 1, words.length));
  }

  /** Fills the cache with keys that a volatile policy may evict. */
  void fill() {
    try (Pipeline pipeline = client.pipelined()) {
      for (long left = 200 * MB - info("used_memory"); left > 0; left -= 4000) {
        pipeline.setex(key(keys++), 1000, value(0, 4000));
      }
    }
  }

  Object call(String command) {
    return run(command, 0).getFirst();
  }

  Object callInTransaction(String command) {
    call("MULTI");
    call(command);
    return ((List<?>) call("EXEC")).getFirst();
  }
}
