package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.Store;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.lettuce.core.RedisURI;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.params.ScanParams;
import redis.clients.jedis.resps.ScanResult;

/** Tests a three-node cluster with both cluster-aware and standalone clients. */
class ClusterTest {
  private static final int NODES = 3;
  private static final int KEYS = 300;
  private static final LocalQuorum AUTHORITY = new LocalQuorum();
  private static final List<Hydrion> SERVERS = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    for (int i = 0; i < NODES; i++) {
      Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("shards", "4");
      config.set("cluster-rebalance", "no"); // rebalancing would move slots during the tests
      SERVERS.add(
          TestServers.start(
              TestServers.withProxyPort(config).set("cluster-enabled", "yes").build(), AUTHORITY));
    }
    for (int i = 0; i < NODES; i++) {
      BitSet slots = new BitSet();
      slots.set(i * Slots.COUNT / NODES, (i + 1) * Slots.COUNT / NODES);
      AUTHORITY.propose(new TopologyChange.Assign(slots, id(i), false)).get();
    }
  }

  private static String id(int node) {
    return text(SERVERS.get(node), "CLUSTER", "MYID");
  }

  private static String text(Hydrion server, String... command) {
    Object reply = server.client().call(command);
    return reply instanceof byte[] bytes ? new String(bytes, UTF_8) : String.valueOf(reply);
  }

  @AfterAll
  static void stop() {
    SERVERS.forEach(Hydrion::close);
  }

  @BeforeEach
  void empty() {
    try (Jedis jedis = plain(0)) {
      jedis.flushAll();
    }
  }

  private static Jedis plain(int node) {
    return new Jedis("127.0.0.1", TestServers.proxyPort(SERVERS.get(node)));
  }

  private static Jedis direct(int node) {
    return new Jedis("127.0.0.1", SERVERS.get(node).port());
  }

  @Test
  void store_ofAnyNode_reachesTheNodeThatHasTheKey() {
    Store first = SERVERS.getFirst().store();
    Store last = SERVERS.getLast().store();
    for (String name : List.of("a", "b", "c")) { // one key on each node
      byte[] key = Bytes.of(name);
      first.set(key, key, 100_000);
      assertThat(SERVERS.get(1).client().get(name)).isEqualTo(name);
      assertThat((Long) SERVERS.get(1).client().call("PTTL", name)).isPositive();
      last.set(key, Bytes.of("value"));
      byte[] room = new byte[3];
      assertThat(first.get(key, room)).isEqualTo(5);
      assertThat(room).isEqualTo(Bytes.of("val"));
      assertThat(first.exists(key)).isTrue();
      assertThat(first.delete(key)).isTrue();
      assertThat(last.get(key, room)).isEqualTo(-1);
    }
  }

  @Test
  void store_ofANodeWithoutSlots_takesNoWrite() {
    Config config = Config.builder().port(0).set("cluster-enabled", "yes").build();
    try (Hydrion alone = TestServers.start(config, new LocalQuorum())) {
      assertThatThrownBy(() -> alone.store().set(Bytes.of("a"), Bytes.of("1")))
          .isInstanceOf(CommandException.ClusterDown.class)
          .hasMessageEndingWith("[SET a]");
    }
  }

  @Test
  void clusterClient_findsAllKeys() {
    HostAndPort first = new HostAndPort("127.0.0.1", SERVERS.get(0).port());
    try (RedisClusterClient cluster = RedisClusterClient.builder().nodes(Set.of(first)).build()) {
      for (int i = 0; i < KEYS; i++) {
        cluster.set("key" + i, "" + i);
      }
      for (int i = 0; i < KEYS; i++) {
        assertThat(cluster.get("key" + i)).isEqualTo("" + i);
      }
    }
    for (int i = 0; i < NODES; i++) {
      assertThat(SERVERS.get(i).store().size()).isBetween(1L, KEYS - 2L);
    }
  }

  @Test
  void plainClient_getsRepliesInOrder_fromAnyNode() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    try (Jedis jedis = plain(1)) {
      Pipeline pipeline = jedis.pipelined();
      List<Response<?>> replies = new ArrayList<>();
      List<Object> expected = new ArrayList<>();
      long[] counts = new long[KEYS];
      for (int i = 0; i < 5000; i++) {
        int key = random.nextInt(KEYS);
        if (random.nextInt(4) == 0) {
          replies.add(pipeline.publish("nobody", "")); // runs locally, without forwarding
          expected.add(0L);
        } else {
          replies.add(pipeline.incr("count" + key));
          expected.add(++counts[key]);
        }
      }
      pipeline.sync();
      assertThat(replies.stream().map(Response::get).toList())
          .as("seed %d", seed)
          .isEqualTo(expected);
    }
  }

  @Test
  void plainClient_usesCommandsOverManyKeys() {
    try (Jedis jedis = plain(2)) {
      Set<String> keys = new TreeSet<>();
      for (int i = 0; i < KEYS; i++) {
        jedis.set("key" + i, "" + i);
        keys.add("key" + i);
      }
      assertThat(jedis.mget("key1", "none", "key2", "key3", "key1"))
          .containsExactly("1", null, "2", "3", "1");
      assertThat(jedis.dbSize()).isEqualTo(KEYS);
      assertThat(jedis.keys("key*")).isEqualTo(keys);
      Set<String> scanned = new HashSet<>();
      String cursor = ScanParams.SCAN_POINTER_START;
      do {
        ScanResult<String> page = jedis.scan(cursor);
        scanned.addAll(page.getResult());
        cursor = page.getCursor();
      } while (!cursor.equals(ScanParams.SCAN_POINTER_START));
      assertThat(scanned).isEqualTo(keys);
      assertThat(jedis.exists("key1", "key2", "key3", "none")).isEqualTo(3);
      assertThat(jedis.del("key1", "key2", "key3", "none")).isEqualTo(3);
      assertThat(jedis.dbSize()).isEqualTo(KEYS - 3);
      assertThatThrownBy(() -> jedis.rename("key5", "key6"))
          .isInstanceOf(JedisDataException.class)
          .hasMessageStartingWith("CROSSSLOT");
    }
  }

  @Test
  void plainClient_setsKeysOnSeveralNodes_ifThatIsAllowed() {
    try (Jedis jedis = plain(0)) {
      assertThatThrownBy(() -> jedis.mset("a", "1", "b", "2", "c", "3"))
          .hasMessageStartingWith("CROSSSLOT");
      jedis.configSet("cluster-split-commands", "yes");
      assertThat(jedis.mset("a", "1", "b", "2", "c", "3")).isEqualTo("OK");
      assertThat(jedis.mget("c", "b", "a")).containsExactly("3", "2", "1");
      jedis.configSet("cluster-split-commands", "no");
    }
  }

  @Test
  void plainClient_runsTransactions_onTheNodeOfTheirKeys() {
    for (int i = 0; i < NODES; i++) {
      try (Jedis jedis = plain(i)) {
        for (String tag : List.of("{a}", "{b}", "{c}")) {
          Transaction transaction = jedis.multi();
          transaction.incr(tag + "1");
          transaction.incr(tag + "2");
          assertThat(transaction.exec()).containsExactly(i + 1L, i + 1L);
        }
        assertThat(jedis.ping()).isEqualTo("PONG");
      }
    }
  }

  @Test
  void plainClient_waitsForElements_onOtherNodes() throws Exception {
    for (String key : List.of("a", "b", "c")) {
      CompletableFuture<List<String>> popped =
          CompletableFuture.supplyAsync(
              () -> {
                try (Jedis jedis = plain(0)) {
                  return jedis.blpop(20, key);
                }
              });
      await().until(() -> SERVERS.stream().anyMatch(ClusterTest::hasBlocked));
      try (Jedis jedis = plain(1)) {
        jedis.rpush(key, "x");
      }
      assertThat(popped.get(10, TimeUnit.SECONDS)).containsExactly(key, "x");
    }
  }

  @Test
  void plainClient_keepsWaiting_whenTheSlotLeaves() throws Exception {
    String key = "waited";
    int slot = Slots.of(key.getBytes(UTF_8), 0, key.length());
    int owner = slot * NODES / Slots.COUNT;
    int other = (owner + 1) % NODES;
    CompletableFuture<List<String>> popped =
        CompletableFuture.supplyAsync(
            () -> {
              try (Jedis jedis = plain(owner)) {
                return jedis.blpop(20, key);
              }
            });
    await().until(() -> hasBlocked(SERVERS.get(owner)));
    assign(slot, other);
    try {
      await().until(() -> hasBlocked(SERVERS.get(other)));
      try (Jedis jedis = plain(owner)) {
        jedis.rpush(key, "x");
      }
      assertThat(popped.get(10, TimeUnit.SECONDS)).containsExactly(key, "x");
    } finally {
      assign(slot, owner);
    }
  }

  private static void assign(int slot, int node) throws Exception {
    BitSet slots = new BitSet();
    slots.set(slot);
    AUTHORITY.propose(new TopologyChange.Assign(slots, id(node), true)).get();
  }

  private static boolean hasBlocked(Hydrion server) {
    return !text(server, "INFO", "clients").contains("blocked_clients:0");
  }

  @Test
  @Integration
  void redisCli_movesSlotsWithTheirKeys() throws Exception {
    String address = "127.0.0.1:" + SERVERS.get(0).port();
    try (Jedis jedis = plain(2)) {
      for (int i = 0; i < KEYS; i++) {
        jedis.set("key" + i, "" + i);
      }
      List<String> moved =
          IntStream.range(0, 20_000)
              .mapToObj(i -> "moved" + i)
              .filter(key -> Slots.of(key.getBytes(UTF_8), 0, key.length()) < 20)
              .toList();
      moved.forEach(key -> jedis.set(key, key));
      for (int to = 1; to >= 0; to--) { // move the slots to another node and back
        String output =
            redisCli(
                "--cluster",
                "reshard",
                address,
                "--cluster-from",
                id(1 - to),
                "--cluster-to",
                id(to),
                "--cluster-slots",
                "20",
                "--cluster-yes");
        assertThat(redisCli("--cluster", "check", address))
            .as(output)
            .contains("All nodes agree about slots", "All 16384 slots covered");
        assertThat(moved).isNotEmpty().allMatch(key -> key.equals(jedis.get(key)));
      }
      for (int i = 0; i < KEYS; i++) {
        assertThat(jedis.get("key" + i)).isEqualTo("" + i);
      }
    }
  }

  private static String redisCli(String... arguments) throws Exception {
    Process process = Program.REDIS_CLI.command(arguments).redirectErrorStream(true).start();
    process.getOutputStream().close();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  @Test
  void replica_servesReadersAndPassesOnTheRest_thenTakesOver() throws Exception {
    LocalQuorum authority = new LocalQuorum();
    Config.Builder config =
        Config.builder().port(0).bind("127.0.0.1").set("cluster-enabled", "yes");
    try (Hydrion primary = TestServers.start(config.build(), authority);
        Hydrion replica = TestServers.start(TestServers.withProxyPort(config).build(), authority);
        Jedis writer = new Jedis("127.0.0.1", TestServers.proxyPort(replica));
        Jedis reader = new Jedis("127.0.0.1", replica.port())) {
      text(primary, "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
      String id = text(primary, "CLUSTER", "MYID");
      assertThat(text(replica, "CLUSTER", "REPLICATE", id)).isEqualTo("OK");
      await().until(() -> reader.info("replication").contains("master_link_status:up"));
      assertThat(writer.set("a", "1")).isEqualTo("OK");
      reader.readonly();
      await().until(() -> "1".equals(reader.get("a")));
      assertThatThrownBy(() -> reader.set("a", "2")).hasMessageStartingWith("MOVED 15495");
      assertThat(text(replica, "CLUSTER", "FAILOVER", "FORCE")).isEqualTo("OK");
      assertThat(reader.set("a", "2")).isEqualTo("OK");
      assertThat(primary.client().get("a")).isEqualTo("2");
    }
  }

  @Test
  void mainPort_alwaysAnswersForOneNode() {
    try (Jedis all = plain(0);
        Jedis one = direct(0)) {
      all.set("b", "1");
      all.set("a", "1");
      assertThatThrownBy(() -> one.get("a")).hasMessageStartingWith("MOVED 15495");
      assertThat(one.keys("*")).containsExactly("b");

      one.flushDB();

      all.clusterNodes();
      assertThat(all.keys("*")).containsExactly("a");
    }
  }

  @Test
  void clientWithinTheProcess_isServedToo() {
    for (String key : List.of("a", "b", "c")) {
      SERVERS.get(0).client().set(key, key);
      assertThat(SERVERS.get(1).client().get(key)).isEqualTo(key);
    }
  }

  @Test
  void messages_reachSubscribersOfAllNodes() throws Exception {
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    JedisPubSub subscriber =
        new JedisPubSub() {
          @Override
          public void onSubscribe(String channel, int count) {
            received.add("subscribed");
          }

          @Override
          public void onMessage(String channel, String message) {
            received.add(message);
          }
        };
    CompletableFuture<Void> subscription =
        CompletableFuture.runAsync(
            () -> {
              try (Jedis jedis = plain(2)) {
                jedis.subscribe(subscriber, "news");
              }
            });
    assertThat(received.poll(10, TimeUnit.SECONDS)).isEqualTo("subscribed");
    for (int i = 0; i < NODES; i++) {
      try (Jedis jedis = plain(i)) {
        jedis.publish("news", "from " + i);
      }
      assertThat(received.poll(10, TimeUnit.SECONDS)).isEqualTo("from " + i);
    }
    subscriber.unsubscribe();
    subscription.get(10, TimeUnit.SECONDS);
    assertThat(received).isEmpty();
  }

  @Test
  void slotStats_countTheKeysOfOwnSlots() {
    try (Jedis jedis = plain(0)) {
      jedis.mset("b", "1", "{b}2", "2");

      assertThat(TwoNodes.call(jedis, "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2"))
          .isEqualTo("[[3300, [key-count, 2]], [0, [key-count, 0]]]");
      assertThat(TwoNodes.call(jedis, "CLUSTER SLOT-STATS SLOTSRANGE 5460 5470"))
          .isEqualTo("[[5460, [key-count, 0]]]");
      assertThat(TwoNodes.call(jedis, "CLUSTER SLOT-STATS SLOTSRANGE 2 1")).startsWith("ERR Start");
    }
  }

  @Test
  @Integration
  void lettuce_findsAllKeys() {
    RedisURI first = RedisURI.create("127.0.0.1", SERVERS.get(0).port());
    try (var client = io.lettuce.core.cluster.RedisClusterClient.create(first);
        var connection = client.connect()) {
      connection.sync().mset(Map.of("a", "1", "b", "2", "c", "3"));

      assertThat(client.getPartitions()).hasSize(NODES);
      assertThat(connection.sync().mget("c", "a", "b"))
          .extracting(pair -> pair.getValue())
          .containsExactly("3", "1", "2");
    }
  }
}
