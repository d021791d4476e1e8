package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.EncryptionKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that large values are received directly into memory spans that the store takes over, and
 * are sent from those spans.
 */
class LargeArgumentsTest {
  private static final int MB = 1 << 20;
  private static final String OK = "+OK\r\n";
  private static final String NOT_LOGGED =
      "-OOM there is no memory to log the command's changes.\r\n";
  private static final String NO_MEMORY = "-" + NoMemoryException.WORK_ERROR + "\r\n";

  private final Random random = new Random(TestSeed.get());
  private @TempDir Path directory;
  private Hydrion server;
  private RawSocket client;
  private @Nullable Hydrion replica;

  private void start(boolean isNative, String... settings) throws IOException {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").dir(directory);
    for (String setting : settings) {
      config.set(setting.split(" ")[0], setting.split(" ")[1]);
    }
    server = isNative ? Hydrion.start(config.build()) : TestServers.startOnHeap(config.build());
    client = new RawSocket(server.port());
  }

  @AfterEach
  void stop() throws IOException {
    if (replica != null) {
      replica.close();
    }
    client.close();
    server.close();
  }

  private String value(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return Bytes.string(bytes);
  }

  private static String bulk(String value) {
    return "$" + value.length() + "\r\n" + value + "\r\n";
  }

  private static void assertSame(String actual, String expected) {
    assertThat(expected.equals(actual)).as("%.80s", actual).isTrue();
  }

  private SlabAllocator slabs() {
    return TestServers.engine(server).context().keyspace().slabs();
  }

  private MemoryBudget budget() {
    return TestServers.engine(server).context().budget();
  }

  @ParameterizedTest
  @CsvSource({
    "true, log-format aof",
    "false, log-format aof",
    "true, log-format wal",
    "true, encryption-key-file KEY"
  })
  @Integration
  void pipelineThatArrivesInAnyPieces_isStoredLoggedAndReplicated(boolean isNative, String setting)
      throws IOException {
    EncryptionKeys.generate(directory.resolve("key"));
    String[] settings = {
      "appendonly yes",
      "repl-diskless-sync-delay 0",
      "enable-debug-command yes",
      setting.replace("KEY", directory.resolve("key").toString())
    };
    start(isNative, settings);
    replica =
        Hydrion.start(
            Config.builder()
                .port(0)
                .set("enable-debug-command", "yes")
                .set("replicaof", "127.0.0.1", "" + server.port())
                .build());
    await().until(() -> client.call("INFO", "replication").contains("state=online"));
    String[] values = new String[6];
    Arrays.setAll(values, i -> value(65_000 + random.nextInt(200_000)));
    String longKey = value(70_000);
    String[][] commands = {
      {"SET", "a", values[0], "EX", "1000"},
      {"MSET", "b", values[1], "small", "1", longKey, values[2]},
      {"APPEND", "a", "!"},
      {"SELECT", "1"},
      {"SET", "a", values[1]},
      {"SELECT", "0"},
      {"MULTI"},
      {"HSET", "h", values[3], values[4]},
      {"EXEC"},
      {"RPUSH", "l", values[5]}
    };
    byte[] all = Arrays.stream(commands).map(RawSocket::encode).reduce(Bytes::concat).orElseThrow();
    for (int at = 0, n; at < all.length; at += n) {
      n = Math.min(all.length - at, 1 + random.nextInt(1 << random.nextInt(18)));
      client.send(Bytes.copy(all, at, n));
    }
    for (String[] command : commands) {
      assertThat(client.reply(20_000)).as(command[0]).doesNotStartWith("-");
    }
    assertThat(client.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");
    assertThat(client.call("DEBUG", "DIGEST"))
        .isEqualTo("+" + replica.client().call("DEBUG", "DIGEST") + "\r\n");
    for (int round = 0; round < 2; round++) {
      assertSame(client.call("GET", "a"), bulk(values[0] + "!"));
      assertSame(client.call("MGET", "b", longKey), "*2\r\n" + bulk(values[1]) + bulk(values[2]));
      assertSame(client.call("GETRANGE", "b", "7", "-1"), bulk(values[1].substring(7)));
      assertSame(client.call("HGET", "h", values[3]), bulk(values[4]));
      assertSame(client.call("LINDEX", "l", "0"), bulk(values[5]));
      stop();
      start(isNative, settings);
    }
  }

  @Test
  void set_needsMemoryForOneCopyOnly() throws IOException {
    start(true);
    slabs().setLimit(() -> 14 * MB);
    String value = value(8 * MB);
    assertThat(client.call("SET", "k", value)).isEqualTo(OK);
    assertSame(client.call("GET", "k"), bulk(value));
    assertThat(slabs().inTransitBytes()).isZero();
  }

  @Test
  @Integration
  void replicas_passLargeValuesOn_whileTheyAreOverwritten() throws IOException {
    start(true, "repl-backlog-size 128kb", "repl-diskless-sync-delay 0");
    try (Hydrion first = startReplica(server);
        Hydrion second = startReplica(first)) {
      String value = "";
      for (int i = 0; i < 4; i++) {
        value = value(3 * MB + i);
        client.send("SET", "k", value);
        client.send("SETRANGE", "k", "0", "x");
        client.send(
            "EVAL", "redis.call('set', 'a', ARGV[1]) redis.call('set', 'b', ARGV[1])", "0", value);
        client.send("PUBLISH", "channel", value);
      }
      for (int i = 0; i < 16; i++) {
        assertThat(client.reply(20_000)).doesNotStartWith("-");
      }
      client.call("SET", "done", "1");
      try (RawSocket reader = new RawSocket(second.port())) {
        await().until(() -> reader.call("EXISTS", "done").equals(":1\r\n"));
        assertSame(reader.call("GET", "k"), bulk("x" + value.substring(1)));
        assertSame(reader.call("GET", "b"), bulk(value));
      }
      assertThat(client.call("INFO", "stats")).contains("sync_full:1\r", "sync_partial_ok:0\r");
      assertThat(info(first)).contains("sync_full:1\r");
    }
  }

  private static String info(Hydrion of) throws IOException {
    try (RawSocket socket = new RawSocket(of.port())) {
      return socket.call("INFO");
    }
  }

  private Hydrion startReplica(Hydrion primary) throws IOException {
    Hydrion started =
        Hydrion.start(
            Config.builder()
                .port(0)
                .bind("127.0.0.1")
                .set("save", "")
                .dir(Files.createTempDirectory(directory, "replica"))
                .set("repl-backlog-size", "128kb")
                .set("repl-diskless-sync-delay", "0")
                .set("replicaof", "127.0.0.1", "" + primary.port())
                .build());
    await().until(() -> info(primary).contains("state=online"));
    return started;
  }

  @Test
  void compressedValue_isLoaded() throws IOException {
    start(true);
    String value = value(1000).repeat(4000) + "a".repeat(MB);
    client.call("SET", "k", value);
    client.call("SAVE");
    stop();
    start(true);
    assertSame(client.call("GET", "k"), bulk(value));
  }

  @Test
  void snapshot_hasTheValueOfItsBeginning() throws IOException {
    start(true, "rdb-key-save-delay 100000");
    String value = value(MB);
    client.call("MSET", "a", value, "b", value, "c", value);
    client.call("BGSAVE");
    for (String key : List.of("a", "b", "c")) {
      client.call("SETRANGE", key, "7", "changed");
    }
    await().until(() -> client.call("INFO", "persistence").contains("rdb_bgsave_in_progress:0"));
    client.call("CONFIG", "SET", "save", "");
    stop();
    start(true);
    assertSame(client.call("MGET", "a", "b", "c"), "*3\r\n" + bulk(value).repeat(3));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SETRANGE k 15000000 x",
        "SETBIT k 120000000 1",
        "BITFIELD k SET u32 120000000 7",
        "APPEND k x",
        "SET k x",
        "DEL k",
        "FLUSHALL"
      })
  @Integration
  void replyThatIsBeingSent_keepsItsValue(String change) throws IOException {
    start(true);
    String value = "\0".repeat(16 * MB);
    client.call("SET", "k", value);
    try (RawSocket reader = new RawSocket(server.port())) {
      reader.send("GET", "k");
      await().until(() -> client.call("INFO", "commandstats").contains("cmdstat_get:"));
      assertThat(budget().work().used()).as("it has no copy").isLessThan(MB);
      assertThat(client.call(change.split(" "))).doesNotStartWith("-");
      await().until(() -> slabs().retainedBytes() >= 16 * MB);
      assertSame(reader.reply(20_000), bulk(value));
    }
    await().until(() -> slabs().retainedBytes() == 0);
  }

  @Test
  void argumentBeyondWorkMemory_failsItsCommand_andCostsNoKey() throws IOException {
    start(true, "maxmemory 4mb", "maxmemory-policy allkeys-lru", "work-memory 4mb");
    String large = "x".repeat(8 * MB);
    client.call("SET", "kept", "1");
    assertThat(client.call("MSET", "a", large, "b", value(MB))).isEqualTo(NO_MEMORY);
    client.call("MULTI");
    assertThat(client.call("SET", "a", large)).isEqualTo(NO_MEMORY);
    assertThat(client.call("EXEC")).startsWith("-EXECABORT");
    assertThat(client.call("KEYS", "*")).isEqualTo("*1\r\n" + bulk("kept"));
    assertThat(client.call("CONFIG", "SET", "work-memory", "16mb")).isEqualTo(OK);
    assertThat(client.call("ECHO", large)).hasSize(bulk(large).length());
  }

  @Test
  void whatCouldNotBeLoadedAgain_isRefused() throws IOException {
    start(true, "maxmemory 24mb", "work-memory 8mb", "appendonly yes");
    String element = "x".repeat(5 * MB);
    for (String command :
        List.of("HSET k f", "RPUSH k", "SADD k", "ZADD k 1", "XADD k * f", "ARSET k 0")) {
      assertThat(client.call((command + " " + element).split(" ")))
          .as(command)
          .isEqualTo(NO_MEMORY);
    }
    client.call("CONFIG", "SET", "work-memory", "16mb");
    client.call("RPUSH", "k", element);
    String dump = client.call("DUMP", "k");
    String payload = dump.substring(dump.indexOf('\n') + 1, dump.length() - 2);
    client.call("DEL", "k");
    client.call("CONFIG", "SET", "work-memory", "8mb");
    assertThat(client.call("RESTORE", "k", "0", payload)).isEqualTo(NO_MEMORY);
    slabs().setLimit(() -> 24 * MB); // a restart holds a value beside its record
    assertThat(client.call("SET", "k", element.repeat(3))).isEqualTo(NOT_LOGGED);
    assertThat(client.call("SET", "k", element)).isEqualTo(OK);
  }

  @Test
  void popThatCouldNotBeLogged_changesNothing() throws IOException {
    start(true, "maxmemory 12mb", "work-memory 4mb", "appendonly yes");
    for (int i = 0; i < 100; i++) {
      client.call("SADD", "s", value(100_000));
    }
    long limit = slabs().activeBytes() + 5 * MB;
    slabs().setLimit(() -> limit);
    assertThat(client.call("SPOP", "s", "70")).isEqualTo(NOT_LOGGED);
    assertThat(client.call("SCARD", "s")).isEqualTo(":100\r\n");
  }

  @Test
  void request_waitsForMemory_whileSmallCommandsRun() throws IOException {
    start(true, "maxmemory 4mb", "work-memory 4mb");
    byte[] request = RawSocket.encode("SET", "first", "x".repeat(3 * MB));
    try (RawSocket second = new RawSocket(server.port())) {
      try (RawSocket first = new RawSocket(server.port())) {
        first.send(Bytes.copy(request, 0, 1000));
        await().until(() -> slabs().inTransitBytes() > 0);
        byte[] next = RawSocket.encode("SET", "second", "y".repeat(MB));
        second.send(Bytes.copy(next, 0, 1000));
        await().until(() -> client.call("INFO", "clients").contains("waiting_for_memory:1"));
        request = Bytes.copy(next, 1000, next.length - 1000);
      }
      second.send(request);
      assertThat(second.reply(20_000)).isEqualTo(OK);
    }
    assertThat(client.call("KEYS", "*")).isEqualTo("*1\r\n" + bulk("second"));
  }
}
