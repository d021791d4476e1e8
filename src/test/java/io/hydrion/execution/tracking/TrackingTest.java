package io.hydrion.execution.tracking;

import static io.hydrion.testing.CachingClient.ALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.testing.CacheRace;
import io.hydrion.testing.CachingClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSocket;
import io.lettuce.core.RedisClient;
import io.lettuce.core.TrackingArgs;
import io.lettuce.core.support.caching.CacheAccessor;
import io.lettuce.core.support.caching.ClientSideCaching;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.csc.CacheConfig;

/** Tests client-side caching on a single server with several I/O threads. */
class TrackingTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  @TempDir Path directory;
  private final List<AutoCloseable> opened = new ArrayList<>();
  private Hydrion server;

  @BeforeEach
  void startServer() throws IOException {
    server = start();
  }

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable each : opened.reversed()) {
      each.close();
    }
  }

  private <T extends AutoCloseable> T keep(T resource) {
    opened.add(resource);
    return resource;
  }

  private Hydrion start(String... directives) throws IOException {
    Config.Builder config =
        Config.builder()
            .port(0)
            .set("io-threads", "4")
            .set("enable-debug-command", "yes")
            .set("dir", Files.createTempDirectory(directory, "server").toString());
    for (int i = 0; i < directives.length; i += 2) {
      config.set(directives[i], directives[i + 1]);
    }
    return keep(Hydrion.start(config.build()));
  }

  private CachingClient client(String options) throws IOException {
    return keep(new CachingClient(server.port(), options));
  }

  /** Runs commands, separated by semicolons, and returns the last reply. */
  private static String run(Hydrion on, String commands) {
    String reply = "";
    try (TestSocket client = new TestSocket(on.port())) {
      for (String command : commands.split("; ")) {
        reply = String.valueOf(client.call(command.split(" ")));
        assertThat(reply).as(command).doesNotStartWith("-");
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return reply;
  }

  private String run(String commands) {
    return run(server, commands);
  }

  private long memory() {
    MemoryBudget budget = TestServers.engine(server).context().budget();
    budget.refresh();
    return budget.bytes(MemoryBudget.Part.TRACKING);
  }

  private void awaitInfo(Hydrion of, String line) {
    await().atMost(AWAIT_TIMEOUT).until(() -> run(of, "INFO").contains(line + "\r\n"));
  }

  @ParameterizedTest
  @CsvSource({
    "PING, GET k, SET k 1, k",
    "SET k 1, TTL k, EXPIRE k 100, k",
    "SET k 1, GET k, MOVE k 1, k",
    "SET a 1, GET k, COPY a k, k",
    "SET k 1, GET k, CONFIG SET maxmemory-policy allkeys-lru maxmemory 1, k",
    "RPUSH a 1, LLEN k, SORT a STORE k, k",
    "HSET k f 1, HGETALL k, HDEL k f, k",
    "PFADD k a, PFCOUNT k, PFADD k b, k",
    "XADD k 1 f v; XGROUP CREATE k g 0, XPENDING k g, XREADGROUP GROUP g c STREAMS k >, k",
    "PING, XREAD BLOCK 1 STREAMS k 0, XADD k 1 f v, k",
    "TABLE.CREATE k SCHEMA 1 n I64, TABLE.INFO k, TABLE.INSERT k ROWS 1 5, k",
    "PING, EVENT.INFO k, PING, k",
    "SET k 1, GET k, FLUSHDB, *",
    "SET k 1, GET k, SWAPDB 0 1, *",
    "SAVE; SET k 1, GET k, DEBUG RELOAD NOSAVE, *"
  })
  void change_reachesAnIdleClient(String before, String read, String change, String expected)
      throws IOException {
    run(before);
    CachingClient client = client("");
    client.call(read);
    run(change);
    assertThat(client.awaitInvalidation(expected)).containsOnly(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "memory, SET k 1, PEXPIRE k 1",
    "memory, HSET k f 1 g 1, HPEXPIRE k 1 FIELDS 1 f",
    "disk, SET k 1, PEXPIRE k 200"
  })
  void expiry_isNotTheClientsOwnChange(String engine, String write, String expire)
      throws IOException {
    if (engine.equals("disk")) {
      server = start("tier-every-value", engine);
    }
    CachingClient client = client("NOLOOP");
    for (String command : List.of("MULTI", write, expire, "EXISTS k", "EXEC")) {
      client.call(command);
    }
    assertThat(client.awaitInvalidation("k")).containsExactly("k");
  }

  @Test
  void caching_holdsForOneCommandOrTransaction() throws IOException {
    CachingClient client = client("OPTIN");
    String script = "EVAL while(true)do\treturn(redis.call('get','e'))end 0";
    for (String command :
        "GET a,YES,GET b,GET x,YES,MULTI,GET c,GET d,EXEC,GET y,YES,SCRIPT,GET z".split(",")) {
      client.call(command.replace("YES", "CLIENT CACHING YES").replace("SCRIPT", script));
    }
    run("MSET a 1 b 1 c 1 d 1 e 1 x 1 y 1 z 1");
    assertThat(client.takeInvalidated()).containsExactly("b", "c", "d", "e");
  }

  @ParameterizedTest
  @CsvSource({
    "PING, GET k, BITFIELD k OVERFLOW FAIL SET u1 0 2",
    "PFADD k a, GET k, PFDEBUG TODENSE k",
    "XADD k 1 f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >, XPENDING k g - + 1,"
        + " XREADGROUP GROUP g c STREAMS k 0",
    "RPUSH k 1, SORT_RO k GET w*, SET w1 1",
    "RPUSH k 1 2, SORT_RO k BY w*, SET w1 1"
  })
  void changeThatWatchMisses_isReported(String before, String read, String change)
      throws IOException {
    run(before);
    CachingClient client = client("");
    client.call(read);
    run(change);
    assertThat(client.takeInvalidated()).containsExactly("k");
  }

  @Test
  void caching_endsWithATransactionOnAnotherThread() throws IOException {
    CachingClient client = client("OPTOUT");
    String script = "EVAL while(true)do\treturn(redis.call('get','x'))end 0";
    for (int i = 0; i < 20; i++) {
      for (String command : List.of("CLIENT CACHING NO", "MULTI", script, "EXEC", "GET k")) {
        client.call(command);
      }
      run("MSET k 1 x 1");
      assertThat(client.takeInvalidated()).containsExactly("k");
    }
  }

  @ParameterizedTest
  @CsvSource({"'', AUTH u x", "BCAST, AUTH u x", "'', ACL SETUSER default resetkeys"})
  void clientThatLosesAKey_doesNotKeepItsValue(String mode, String loss) throws IOException {
    run("ACL SETUSER u on nopass +@all; ACL SETUSER writer on nopass +@all ~*");
    CachingClient client = client(mode);
    client.call("GET k");
    client.call(loss);
    run("AUTH writer x; SET k 1");
    assertThat(client.takeInvalidated()).containsExactly(ALL);
  }

  @Test
  void blockedClient_getsInvalidations_andItsOwnAfterTheReply() throws IOException {
    CachingClient client = client("");
    client.call("EXISTS k to");
    client.socket.send("BLMOVE from to LEFT LEFT 0".split(" "));
    awaitInfo(server, "blocked_clients:1");
    run("SET k 1");
    client.awaitInvalidation("k");
    run("RPUSH from x");
    assertThat(client.socket.read()).isEqualTo("x");
    client.awaitInvalidation("to");
  }

  @ParameterizedTest
  @CsvSource({
    "PING, BLPOP s 0",
    "PING, XREAD BLOCK 0 STREAMS s $",
    "PING, WAIT 1 0",
    "PING, EVENT.READ s BLOCK 0",
    "PING, EVENT.READALL BLOCK 0",
    "EVENT.GROUP CREATE g, EVENT.READGROUP g c BLOCK 0"
  })
  void blockedClient_getsInvalidations_whateverItWaitsFor(String setup, String command)
      throws IOException {
    run(setup);
    CachingClient client = client("");
    client.call("GET k");
    client.socket.send(command.split(" "));
    awaitInfo(server, "blocked_clients:1");
    run("SET k 1");
    client.awaitInvalidation("k");
  }

  @Test
  void invalidation_waitsForTheReplyOfAnotherThread() throws IOException {
    run("CONFIG SET tracking-table-max-keys 1");
    CachingClient client = client("");
    client.socket.send(new String[] {"EVAL", "redis.call('mget','a','b') while true do end", "0"});
    Tracking tracking = TestServers.engine(server).context().tracking();
    await().atMost(AWAIT_TIMEOUT).until(() -> tracking.evictedKeys() == 1);
    run("SCRIPT KILL");
    assertThat(client.socket.read()).asString().contains("killed");
    assertThat(client.takeInvalidated()).hasSize(1);
  }

  /**
   * Invalidations must be sent before the write is acknowledged, because clients only poll their
   * socket, without blocking, before they use a cached value.
   */
  @Test
  void write_isAcknowledgedOnlyAfterItsInvalidationsHaveLeft() throws IOException {
    CachingClient client = client("");
    client.call("GET k");
    Session reader = TestServers.engine(server).context().sessions().sorted().getLast();
    TestSocket writer = keep(new TestSocket(server.port()));
    Session writing =
        TestServers.engine(server).context().sessions().find((Long) writer.call("CLIENT", "ID"));
    assertThat(writing.output().ioThread()).isNotEqualTo(reader.output().ioThread());
    CompletableFuture<Void> busyLoop = new CompletableFuture<>();
    reader.output().execute(busyLoop::join);
    try {
      writer.send("SET k 1".split(" "));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> CommandTest.run(server.client(), "GET", "k") != null);
      // Two event loop cycles would be enough to send the reply.
      for (int round = 0; round < 2; round++) {
        CompletableFuture.runAsync(() -> {}, writing.output()::execute).join();
      }
      assertThat(writer.hasInput()).isFalse();
    } finally {
      busyLoop.complete(null);
    }
    assertThat(writer.read()).isEqualTo("OK");
    client.awaitInvalidation("k");
  }

  /** An application that a message tells of a change must not find the old value in its cache. */
  @ParameterizedTest
  @ValueSource(strings = {"", "BCAST"})
  void invalidationsAndMessages_arriveInCommitOrder(String mode) throws IOException {
    CachingClient client = client(mode);
    client.call("MGET a b c");
    client.call("SUBSCRIBE news");
    Session reader = TestServers.engine(server).context().sessions().sorted().getLast();
    TestSocket writer = keep(new TestSocket(server.port()));
    Session writing =
        TestServers.engine(server).context().sessions().find((Long) writer.call("CLIENT", "ID"));
    assertThat(writing.output().ioThread()).isNotEqualTo(reader.output().ioThread());
    String commands = "SET a 1; PUBLISH news a; SET b 1; PUBLISH news b; SET c 1";
    CompletableFuture<Void> busyLoop = new CompletableFuture<>();
    reader.output().execute(busyLoop::join);
    try {
      writer.send(
          Stream.of(commands.split("; "))
              .map(command -> command.split(" "))
              .toArray(String[][]::new));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> CommandTest.run(server.client(), "GET", "c") != null);
      CompletableFuture.runAsync(() -> {}, writing.output()::execute).join();
    } finally {
      busyLoop.complete(null);
    }
    assertThat(client.socket.read(5))
        .hasToString(
            "[[invalidate, [a]], [message, news, a], [invalidate, [b]], [message, news, b],"
                + " [invalidate, [c]]]");
  }

  @Test
  void redirect_sendsMessages_andTellsWhenItsTargetIsGone() throws IOException {
    TestSocket target = keep(new TestSocket(server.port()));
    Object id = target.call("CLIENT", "ID");
    target.call("SUBSCRIBE", "__redis__:invalidate");
    CachingClient client = client("REDIRECT " + id);
    client.call("MGET a b");
    run("SET a 1");
    assertThat(target.read()).hasToString("[message, __redis__:invalidate, [a]]");
    run("CLIENT KILL ID " + id + "; SET b 1");
    assertThat(client.socket.read()).isEqualTo(List.of("tracking-redir-broken", id));
    assertThat(client.call("CLIENT INFO")).asString().contains("flags=tR ", "redir=" + id);
  }

  @Test
  void pushes_goToNoConnectionThatCannotExpectThem() throws IOException {
    run("ACL SETUSER u on nopass +@all ~a*");
    Object otherUsers = client("").call("CLIENT ID");
    CachingClient client = client("");
    HydrionClient embedded = server.client();
    assertThat(CommandTest.run(embedded, "CLIENT", "TRACKING", "ON"))
        .asString()
        .contains("RESP port");
    assertThat(
            client.call("CLIENT TRACKING ON REDIRECT " + CommandTest.run(embedded, "CLIENT", "ID")))
        .asString()
        .endsWith("does not exist");
    client.call("AUTH u x");
    assertThat(client.call("CLIENT TRACKING ON REDIRECT " + otherUsers))
        .asString()
        .endsWith("does not exist");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "BCAST"})
  void limitedUser_hearsOnlyOfItsKeys_andOfAllWhenItsRulesChange(String mode) throws IOException {
    run("ACL SETUSER u on nopass +@all ~a* db=0");
    CachingClient client = client(mode);
    client.call("AUTH u x");
    client.awaitInvalidation(ALL);
    client.call("GET a");
    run("SET secret 1; SELECT 1; SET a 1");
    assertThat(client.takeInvalidated()).isEmpty();
    run("SET a 1");
    assertThat(client.takeInvalidated()).containsExactly("a");
    run("ACL SETUSER u ~*");
    client.awaitInvalidation(ALL);
  }

  @Test
  void broadcast_findsEveryPrefixOfAKey() throws IOException {
    List<String> names = List.of("a", "aa", "aab", "ab", "aba", "abb", "ac", "b", "ba");
    List<CachingClient> clients = new ArrayList<>();
    for (String prefix : names) {
      clients.add(client("BCAST PREFIX " + prefix));
    }
    List<String> keys = List.of("0", "a", "aac", "abab", "abc", "ad", "b", "bb", "c");
    keys.forEach(key -> run("SET " + key + " 1"));
    for (String prefix : names) {
      assertThat(clients.removeFirst().takeInvalidated())
          .isEqualTo(keys.stream().filter(key -> key.startsWith(prefix)).toList());
    }
  }

  @ParameterizedTest
  @CsvSource({"100, 1", "0, 100000"})
  @Integration
  void fullTable_invalidatesWhatItDrops(int keysMax, int nameLength) throws IOException {
    run("CONFIG SET maxmemory 64mb tracking-table-max-keys " + keysMax);
    CachingClient client = client("");
    for (int i = 0; i < 300; i++) {
      client.call("GET " + i + "x".repeat(nameLength));
    }
    int dropped = client.takeInvalidated().size();
    assertThat(dropped).isBetween(100, 200);
    assertThat(run("INFO"))
        .contains("tracking_evicted_keys:" + dropped, "tracking_total_keys:" + (300 - dropped));
    assertThat(memory()).isBetween(1L, 16L << 20);
    client.close();
    await().atMost(AWAIT_TIMEOUT).until(() -> memory() == 0);
  }

  @Test
  void keyThatNeverChanges_doesNotCollectClientsThatHaveLeft() throws IOException {
    CachingClient staying = client("");
    staying.call("GET k");
    for (int i = 0; i < 50; i++) {
      try (CachingClient client = new CachingClient(server.port(), "")) {
        client.call("GET k");
        client.call("RESET");
      }
    }
    assertThat(TestServers.engine(server).context().tracking().items()).isLessThan(10);
    run("SET k 1");
    assertThat(staying.takeInvalidated()).containsExactly("k");
  }

  @Test
  void tooManyNames_invalidateAll() throws IOException {
    CachingClient client = client("BCAST");
    String script =
        "for i = 1, 200 do local k = string.rep('x', 100000) .. i"
            + " redis.call('set', k, 1) redis.call('del', k) end";
    client.socket.send(new String[] {"EVAL", "redis.call('get', 'a') " + script, "0"});
    assertThat(client.reply()).isNull();
    assertThat(client.takeInvalidated()).containsExactly(ALL);
    assertThat(run("INFO")).contains("tracking_overflows:1");
    assertThat(memory()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "BCAST"})
  void tooLongName_invalidatesAll(String mode) throws IOException {
    String key = "x".repeat(Tracking.NAME_MAX + 5);
    CachingClient client = client(mode);
    client.call("GET " + key);
    run("SET " + key + " 1");
    assertThat(client.takeInvalidated()).containsExactly(ALL);
  }

  @Test
  @Integration
  void race_withALogFlushesAndEvictions_leavesNoStaleValue() throws Exception {
    server = start("appendonly", "yes", "appendfsync", "always", "maxmemory-policy", "allkeys-lru");
    List<String> disturbances =
        List.of(
            "PING",
            "FLUSHDB",
            "SWAPDB 0 1",
            "CONFIG SET maxmemory 1; CONFIG SET maxmemory 0",
            "CONFIG SET tracking-table-max-keys 5",
            "CONFIG SET tracking-table-max-keys 0");
    CacheRace.run(server.port(), server.port(), 60, round -> run(disturbances.get(round % 6)));
  }

  @Test
  void race_onAReplicaWithFullSyncs_leavesNoStaleValue() throws Exception {
    Hydrion replica = start();
    CacheRace.run(
        replica.port(),
        server.port(),
        20,
        round -> {
          if (round % 5 == 0) {
            run(replica, "REPLICAOF NO ONE; SET k0 own; REPLICAOF 127.0.0.1 " + server.port());
            awaitInfo(replica, "master_link_status:up");
          }
        });
  }

  @Test
  void jedis_readsFromItsCache_untilAKeyChanges() {
    var jedis =
        keep(
            redis.clients.jedis.RedisClient.builder()
                .hostAndPort("localhost", server.port())
                .clientConfig(DefaultJedisClientConfig.builder().resp3().build())
                .cacheConfig(CacheConfig.builder().build())
                .build());
    jedis.set("k", "1");
    IntStream.range(0, 3).forEach(i -> assertThat(jedis.get("k")).isEqualTo("1"));
    assertThat(run("INFO commandstats")).contains("cmdstat_get:calls=1,");
    jedis.set("k", "2");
    assertThat(jedis.get("k")).isEqualTo("2");
    run("SET k 3");
    await().atMost(AWAIT_TIMEOUT).until(() -> jedis.get("k").equals("3"));
  }

  @Test
  void lettuce_readsFromItsCache_untilAKeyChanges() {
    RedisClient lettuce = keep(RedisClient.create("redis://localhost:" + server.port()));
    Map<String, String> cache = new ConcurrentHashMap<>();
    var frontend =
        ClientSideCaching.enable(
            CacheAccessor.forMap(cache), lettuce.connect(), TrackingArgs.Builder.enabled());
    run("SET k 1");
    assertThat(frontend.get("k")).isEqualTo("1");
    assertThat(cache).containsKey("k");
    run("SET k 2");
    await().atMost(AWAIT_TIMEOUT).until(cache::isEmpty);
    assertThat(frontend.get("k")).isEqualTo("2");
  }
}
