package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.Program;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests named stores and numbered databases across the nodes of a cluster. */
class ClusterStoresTest extends TwoNodes {
  private static final String NOT_READY = "CLUSTERDOWN The store is not ready on this node";

  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("repl-diskless-sync-delay", "0");
  }

  /**
   * Runs semicolon-separated commands on one connection, and returns the replies joined with
   * semicolons.
   */
  static String run(Jedis client, String commands) {
    List<String> replies = new ArrayList<>();
    for (String command : commands.split("; ", -1)) {
      replies.add(call(client, command));
    }
    return String.join("; ", replies);
  }

  private static String viaProxy(Hydrion node, String commands) {
    try (Jedis client = connect(node)) {
      return run(client, commands);
    }
  }

  static String on(Hydrion node, String commands) {
    try (Jedis client = direct(node)) {
      return run(client, commands);
    }
  }

  static void awaitOn(Hydrion node, String commands, String replies) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(on(node, commands)).isEqualTo(replies));
  }

  private Hydrion replicaOf(Hydrion primary) throws IOException {
    Hydrion replica = join();
    assertThat(call(replica, "CLUSTER REPLICATE " + id(primary))).isEqualTo("OK");
    awaitReply(replica, "INFO replication", "master_link_status:up");
    return replica;
  }

  /**
   * Changes the store catalog in the topology as another node would, without waiting for any node
   * to apply the change.
   */
  private void publish(Map<String, String> entries) {
    StoreCatalog catalog = authority.topology().stores();
    authority.propose(catalog.change(entries, catalog.revision() + "+")).join();
  }

  private static BitSet slotOf(String key) {
    BitSet slots = new BitSet();
    slots.set(slot(key));
    return slots;
  }

  private void awaitOwner(String key, Hydrion node) {
    String id = id(node);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> deliveredTopology(authority).slots(id).get(slot(key)));
  }

  /**
   * Starts a slow migration of the slot of "b". Returns once the slot's snapshot has begun, before
   * the target node receives it.
   */
  private void beginSlowMove() {
    call(first, "CONFIG SET rdb-key-save-delay 1000000000");
    startMove("b", first, second);
    File home = TestServers.settings(first).resolve(".").toFile();
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> home.list((in, name) -> name.startsWith("temp-slots")).length > 0);
  }

  private void endSlowMove() {
    call(first, "CONFIG SET rdb-key-save-delay 0");
    awaitOwner("b", second);
  }

  /**
   * Runs the commands on a standalone server, and then starts a cluster node on that server's data
   * directory.
   */
  private Hydrion joinWithFilesOf(String commands) throws IOException {
    Path home = Files.createTempDirectory(directory, "single");
    try (Hydrion single = Hydrion.start(KeptServers.config(home))) {
      assertThat(on(single, commands + "; SAVE")).doesNotContain("ERR");
    }
    return join(Map.of("dir", home.toString()));
  }

  @Test
  void withoutStores_thereIsOneDatabase_asInRedis() {
    String refusals =
        "ERR SELECT is not allowed in cluster mode; ERR MOVE is not allowed in cluster mode;"
            + " ERR SWAPDB is not allowed in cluster mode";
    assertThat(on(first, "SELECT 1; MOVE b 1; SWAPDB 0 1")).isEqualTo(refusals);
    assertThat(on(first, "STORE.CREATE s; STORE.DROP s")).isEqualTo("16; OK");
    assertThat(on(first, "SELECT 1; MOVE b 1; SWAPDB 0 1")).isEqualTo(refusals);
  }

  @Test
  void clusterDatabases_areAsInValkey() throws IOException {
    Hydrion node = join(Map.of("cluster-databases", "3"));
    authority.propose(new TopologyChange.Assign(slotOf("a"), id(node), true)).join();
    assertThat(on(node, "SELECT 3; SET a 1; MOVE a 1; MOVE a 5; SWAPDB 0 1"))
        .isEqualTo(
            "ERR DB index is out of range; OK; 1; ERR DB index is out of range;"
                + " ERR SWAPDB is not allowed in cluster mode");
    String count = "CLUSTER COUNTKEYSINSLOT 15495; CLUSTER GETKEYSINSLOT 15495 9";
    assertThat(on(node, count + "; SELECT 1; " + count)).isEqualTo("0; []; OK; 1; [a]");
    assertThat(on(node, "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495")).contains("key-count, 1");
    assertThat(on(node, "CLUSTER FLUSHSLOTS")).startsWith("ERR DB must be empty");
    assertThat(on(node, "CLUSTER RESET")).contains("containing keys");

    startMove("a", node, second); // the target node has only one database
    awaitReply(node, "CLUSTER PROBLEMS", "could not move slot 15495");
    assertThat(on(node, "SELECT 1; GET a")).isEqualTo("OK; 1");
    awaitOn(second, "CLUSTER COUNTKEYSINSLOT 15495", "0");
  }

  @Test
  void changesOnAnyNode_holdOnAll_whenTheyReturn() throws IOException {
    Hydrion replica = replicaOf(first);
    List<Hydrion> nodes = List.of(first, second, replica);
    assertThat(on(replica, "STORE.CREATE s TTL 500")).isEqualTo("16");
    nodes.forEach(node -> assertThat(on(node, "STORE.LIST")).isEqualTo("[default, 0, s, 16]"));
    assertThat(on(second, "STORE.ALTER s TTL 900; STORE.ALTER default TTL 7")).isEqualTo("OK; OK");
    for (Hydrion node : nodes) {
      assertThat(on(node, "STORE.INFO s; STORE.INFO default")).contains("ttl, 900", "ttl, 7");
    }
    assertThat(on(first, "SELECT s; SET b 1; STORE.DROP s; GET b"))
        .isEqualTo("OK; OK; OK; ERR the selected store has been dropped");
    nodes.forEach(node -> assertThat(on(node, "STORE.LIST")).isEqualTo("[default, 0]"));
    assertThat(on(first, "STORE.CREATE s")).isEqualTo("17");

    Hydrion late = join();
    awaitOn(late, "STORE.LIST", "[default, 0, s, 17]");
  }

  @Test
  void changesThatCannotHold_areRefused() {
    call(first, "STORE.CREATE s");
    assertThat(
            on(
                    second,
                    "STORE.CREATE s; STORE.CREATE t NUMBER 16; STORE.CREATE t NUMBER 5000;"
                        + " STORE.ALTER s PERSIST no; STORE.DROP t; STORE.DROP default;"
                        + " MULTI; STORE.DROP s; EXEC")
                .split("; ", -1))
        .startsWith(
            "ERR the store 's' exists",
            "ERR database 16 is the store 's'",
            "ERR the number of a store must be from 1 to 1015",
            "ERR PERSIST cannot change in a cluster",
            "ERR no such store",
            "ERR the default store cannot be dropped");
    assertThat(call(second, "STORE.CREATE t POLICY missing")).startsWith("ERR");
    assertThat(call(first, "STORE.LIST")).isEqualTo("[default, 0, s, 16]");
  }

  @Test
  void storesThatAreCreatedAtOnce_getDifferentNumbers() {
    List<CompletableFuture<String>> numbers =
        IntStream.range(0, 8)
            .mapToObj(
                i ->
                    CompletableFuture.supplyAsync(
                        () -> call(i % 2 == 0 ? first : second, "STORE.CREATE s" + i),
                        Thread::startVirtualThread))
            .toList();
    assertThat(numbers.stream().map(CompletableFuture::join))
        .containsExactlyInAnyOrder("16", "17", "18", "19", "20", "21", "22", "23");
    assertThat(call(first, "STORE.LIST")).isEqualTo(call(second, "STORE.LIST"));
  }

  @Test
  void proxy_carriesTheDatabaseOfEachClient() {
    call(first, "STORE.CREATE s");
    try (Jedis plain = connect(first);
        Jedis client = connect(first)) {
      assertThat(run(client, "SELECT s; SET a 1; SET b 2")).isEqualTo("OK; OK; OK");
      assertThat(run(plain, "GET a; SET a 0; DBSIZE")).isEqualTo("null; OK; 1");
      assertThat(run(client, "MGET a b; DBSIZE; KEYS a")).isEqualTo("[1, 2]; 2; [a]");
      assertThat(run(client, "EVAL return(redis.call('GET',KEYS[1])) 1 a")).isEqualTo("1");
      assertThat(run(client, "COPY a {a}c DB default; MOVE a 0; SET {a}m 3; MOVE {a}m 0"))
          .isEqualTo("1; 0; OK; 1");
      assertThat(run(plain, "MGET a {a}c {a}m")).isEqualTo("[0, 1, 3]");

      List<String> found = new ArrayList<>();
      String cursor = "0";
      do {
        var page = client.scan(cursor);
        found.addAll(page.getResult());
        cursor = page.getCursor();
      } while (!cursor.equals("0"));
      assertThat(found).containsExactlyInAnyOrder("a", "b");

      assertThat(run(client, "FLUSHDB; DBSIZE")).isEqualTo("OK; 0");
      assertThat(run(plain, "DBSIZE")).isEqualTo("3");
    }
  }

  @Test
  void proxy_watchesAndBlocksInTheStore() {
    call(first, "STORE.CREATE s");
    try (Jedis client = connect(first)) {
      run(client, "SELECT s; WATCH a");
      call(first, "SET a 0");
      assertThat(run(client, "MULTI; INCR a; EXEC; WATCH a")).endsWith("[1]; OK");
      viaProxy(first, "SELECT s; INCR a");
      assertThat(run(client, "MULTI; INCR a; EXEC")).endsWith("null");

      var popped =
          CompletableFuture.supplyAsync(
              () -> call(client, "BLPOP {a}q 0"), Thread::startVirtualThread);
      awaitReply(second, "INFO clients", "blocked_clients:1");
      viaProxy(first, "RPUSH {a}q plain; SELECT s; RPUSH {a}q stored");
      assertThat(popped.join()).isEqualTo("[{a}q, stored]");
    }
  }

  @Test
  void selectInAForwardedTransaction_holdsForItsClientOnly() {
    call(first, "STORE.CREATE s");
    try (Jedis client = connect(first)) {
      assertThat(run(client, "MULTI; SET a 0; SELECT s; SET a 1; EXEC; SET b 2; GET a"))
          .endsWith("[OK, OK, OK]; OK; 1");
      assertThat(run(client, "MULTI; GET a; SELECT 0; EXEC; SELECT s; GET a")).endsWith("OK; 1");
      assertThat(run(client, "SELECT 0; MGET a b")).isEqualTo("OK; [0, null]");
    }
  }

  @Test
  void proxy_keepsATenantInItsStore() {
    on(first, "STORE.CREATE s; SET b 0; ACL SETUSER shop on >pw +@all ~* db=s");
    assertThat(viaProxy(second, "AUTH shop pw; SELECT s; SET b 1; GET b; DBSIZE"))
        .isEqualTo("OK; OK; OK; 1; 1");
    assertThat(
            viaProxy(
                second,
                "AUTH shop pw; SELECT s; EVAL redis.call('SELECT',0)redis.call('DEL','b') 1 b"))
        .contains("ERR");
    assertThat(on(first, "GET b")).isEqualTo("0");
  }

  @Test
  void notificationsOfOtherNodes_nameTheStore() {
    viaProxy(first, "STORE.CREATE s; CONFIG SET notify-keyspace-events KA");
    try (Jedis subscriber = connect(first)) {
      call(subscriber, "SUBSCRIBE __keyspace@16__:a");
      viaProxy(first, "SET a 0; SELECT s; INCR a");
      assertThat((List<?>) subscriber.getConnection().getOne())
          .last()
          .isEqualTo("incrby".getBytes(UTF_8));
    }
  }

  @Test
  void move_takesAllStores_withTheWritesMeanwhile() {
    on(first, "STORE.CREATE s TTL 5000; STORE.CREATE t PERSIST no");
    on(first, "SET b 0; SELECT t; SET {b}t v; SELECT s; SET {b}kept v; PERSIST {b}kept");
    beginSlowMove();
    on(first, "SELECT s; INCR b; MULTI; SELECT t; INCRBY b 2; SELECT 0; INCRBY b 3; EXEC");
    on(first, "SELECT t; SET other v; INCR b; SELECT 0; COPY b {b}c DB s");
    endSlowMove();
    assertThat(on(second, "GET b; SELECT s; MGET b {b}c; TTL {b}kept; SELECT t; MGET b {b}t"))
        .isEqualTo("3; OK; [1, 3]; -1; OK; [3, v]");
    viaProxy(first, "SELECT t; DEL other");
    await().atMost(AWAIT_TIMEOUT).until(() -> !call(first, "INFO keyspace").contains("keys="));
  }

  @Test
  void move_whileAStoreIsReplaced_bringsNoOldKeyBack() {
    on(first, "STORE.CREATE s; SET b 0; SELECT s; SET b old");
    beginSlowMove();
    on(first, "STORE.DROP s; STORE.CREATE s NUMBER 16; SELECT s; SET {b}new v");
    call(first, "CONFIG SET rdb-key-save-delay 0");
    awaitReply(first, "CLUSTER PROBLEMS", "could not move slot 3300");
    startMove("b", first, second);
    awaitOwner("b", second);
    assertThat(on(second, "GET b; SELECT s; KEYS *")).isEqualTo("0; OK; [{b}new]");
  }

  @Test
  void move_whileAStoreIsCreated_takesThatToo() {
    on(first, "SET b 0");
    beginSlowMove();
    on(first, "STORE.CREATE s; SELECT s; SET b 1");
    endSlowMove();
    assertThat(on(second, "GET b; SELECT s; GET b")).isEqualTo("0; OK; 1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"hybrid", "disk"})
  @Integration
  void move_takesWhatIsOnDisk(String engine) {
    call(first, "STORE.CREATE s MAXMEMORY 1mb ENGINE " + engine);
    String each = "SELECT s; EVAL for\ti=1,400\tdo\t%s\tend 1 b";
    on(first, each.formatted("redis.call('SET','{b}'..i,string.rep(i%10,10000))"));
    startMove("b", first, second);
    awaitOwner("b", second);
    assertThat(
            on(
                second,
                each.formatted("assert(redis.call('GET','{b}'..i)==string.rep(i%10,10000))")))
        .isEqualTo("OK; null");
    awaitOn(first, "SELECT s; CLUSTER COUNTKEYSINSLOT 3300", "OK; 0");
  }

  @Test
  @Integration
  void changeOfTheEngine_thatANodeCannotApply_isAnError() {
    call(first, "STORE.CREATE s MAXMEMORY 1mb ENGINE hybrid");
    String fill = "for\ti=1,400\tdo\tredis.call('SET','{b}'..i,string.rep(i%10,10000))\tend";
    on(first, "SELECT s; EVAL " + fill + " 1 b");
    for (Hydrion node : List.of(first, second)) {
      assertThat(call(node, "STORE.ALTER s ENGINE memory")).contains("CLUSTER PROBLEMS");
      assertThat(call(node, "STORE.ALTER s ENGINE hybrid")).isEqualTo("OK");
    }
    assertThat(call(second, "STORE.ALTER s ENGINE memory MAXMEMORY 50mb")).isEqualTo("OK");
  }

  @Test
  void move_toAFullStore_leavesAllOfTheCollectionWhereItWas() {
    call(first, "STORE.CREATE s MAXMEMORY 2mb POLICY noeviction");
    String push = " " + "x".repeat(10_000);
    on(first, "SELECT s; RPUSH b" + push.repeat(120));
    on(second, "SELECT s; RPUSH a" + push.repeat(120));
    startMove("b", first, second);
    awaitReply(first, "CLUSTER PROBLEMS", "the store 's' is full");
    assertThat(on(first, "SELECT s; LLEN b")).isEqualTo("OK; 120");
    awaitOn(second, "SELECT s; CLUSTER COUNTKEYSINSLOT 3300; LLEN a", "OK; 0; 120");
  }

  @Test
  void setSlot_movesTheKeysOfEachStore() {
    on(first, "STORE.CREATE s; SET b 0; SELECT s; SET b 1");
    String end = "CLUSTER SETSLOT 3300 NODE " + id(second);
    assertThat(on(second, end + "; GET b; SELECT s; GET b")).isEqualTo("OK; 0; OK; 1");
  }

  @Test
  @Integration
  void reshardOfRedisCli_movesTheKeysOfAStore() throws Exception {
    assertThat(slot("{06S}")).isZero();
    on(first, "STORE.CREATE s; SET {06S} 0; SELECT s; SET {06S} 1");
    String reshard =
        "reshard %s --cluster-slots 1 --cluster-from " + id(first) + " --cluster-to " + id(second);
    assertThat(redisCli(reshard)).doesNotContain("ERR");
    awaitOn(second, "GET {06S}; SELECT s; GET {06S}", "0; OK; 1");
  }

  private String redisCli(String command) throws Exception {
    List<String> words = new ArrayList<>(List.of("--cluster-yes", "--cluster"));
    words.addAll(List.of(command.formatted("127.0.0.1:" + first.port()).split(" ")));
    Process process = Program.REDIS_CLI.command(words).redirectErrorStream(true).start();
    process.getOutputStream().close();
    return new String(process.getInputStream().readAllBytes(), UTF_8);
  }

  @Test
  @Integration
  void leftoverKeysOfAStore_areQuarantined_andImportedByName() throws IOException {
    on(first, "STORE.CREATE s; STORE.CREATE gone; SELECT s; SET b 1; SELECT gone; SET b 2");
    authority.propose(new TopologyChange.Assign(slotOf("b"), id(second), true)).join();
    await().atMost(AWAIT_TIMEOUT).until(() -> !call(first, "INFO keyspace").contains("keys="));

    on(first, "STORE.DROP s; STORE.DROP gone; STORE.CREATE s NUMBER 17");
    try (Stream<Path> files = Files.list(TestServers.settings(first).resolve("quarantine"))) {
      assertThat(Runbook.run(second, "hydrion cluster reimport FILE", files.toList().getFirst()))
          .contains("restored: 1.", "that the cluster lacks: 1.", "exit 0");
    }
    assertThat(on(second, "SELECT s; GET b")).isEqualTo("OK; 1");
  }

  @Test
  void promotedReplica_thatHasMissedADrop_showsNoOldKey() throws IOException {
    Hydrion replica = replicaOf(first);
    on(first, "STORE.CREATE s; SELECT s; SET b old");
    awaitOn(replica, "SELECT s; DBSIZE", "OK; 1");
    call(replica, "CLIENT PAUSE 1000000 WRITE");
    StoreDefinition old = authority.topology().stores().all().iterator().next();
    publish(authority.topology().stores().drop(old));
    publish(authority.topology().stores().put(old.withId(old.id() + 1)));
    assertThat(on(replica, "READONLY; SELECT 16; GET b")).isEqualTo("OK; OK; " + NOT_READY);

    authority.propose(new TopologyChange.Promote(id(replica), true, 0)).join();
    assertThat(on(replica, "SELECT 16; GET b")).isEqualTo("OK; " + NOT_READY);
    call(replica, "CLIENT UNPAUSE");
    awaitOn(replica, "SELECT s; GET b", "OK; null");
  }

  @Test
  void nodeThatLacksAPlugIn_saysSo_andRefusesTheStore() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(first));
    publish(authority.topology().stores().put(StoreDefinition.of("s number 16 policy own id 1")));
    for (Hydrion node : List.of(first, replica)) {
      awaitReply(first, "CLUSTER PROBLEMS", node.port() + " cannot use the store 's'");
    }
    assertThat(on(first, "SELECT s; SELECT 16")).isEqualTo(NOT_READY + "; " + NOT_READY);
    assertThat(on(first, "STORE.ALTER s POLICY fifo; SELECT s; SET b 1")).isEqualTo("OK; OK; OK");
    awaitOn(first, "CLUSTER PROBLEMS", "");
  }

  @Test
  void copy_checksTheStoreThatItNames_evenIfThatIsCalledDb() {
    publish(authority.topology().stores().put(StoreDefinition.of("db number 16 policy own id 1")));
    awaitReply(first, "CLUSTER PROBLEMS", first.port() + " cannot use the store 'db'");
    assertThat(on(first, "SET b 1; COPY b b DB db REPLACE")).isEqualTo("OK; " + NOT_READY);
  }

  @Test
  void storesOfASingleServersDirectory_becomeThoseOfTheCluster() throws IOException {
    call(first, "STORE.CREATE same");
    Hydrion node =
        joinWithFilesOf(
            "STORE.CREATE same; STORE.CREATE own; SELECT same; SET a 1; SELECT own; SET a 2");
    authority.propose(new TopologyChange.Assign(slotOf("a"), id(node), true)).join();
    awaitOn(first, "STORE.LIST", "[default, 0, same, 16, own, 17]");
    awaitOn(node, "SELECT same; GET a; SELECT own; GET a", "OK; 1; OK; 2");
  }

  @Test
  void storeInTheWay_keepsItsKeys_andNoSlotComesOrGoes_untilItIsFlushed() throws IOException {
    on(first, "STORE.CREATE s; SELECT s; SET b 1");
    Hydrion node = joinWithFilesOf("STORE.CREATE own; SELECT own; SET a 1");
    authority.propose(new TopologyChange.Assign(slotOf("a"), id(node), true)).join();
    awaitReply(first, "CLUSTER PROBLEMS", "has keys in its own store 'own', database 16");
    assertThat(viaProxy(first, "SELECT s; GET a; FLUSHDB")).endsWith(NOT_READY + "; " + NOT_READY);
    on(first, "SELECT s; SET b 1");
    startMove("b", first, node);
    startMove("a", node, first);
    awaitReply(first, "CLUSTER PROBLEMS", "not move slot 3300", "not move slot 15495");
    assertThat(on(node, "SELECT 16; KEYS *; FLUSHDB")).isEqualTo("OK; [a]; OK");

    awaitOn(node, "STORE.LIST", "[default, 0, s, 16]");
    startMove("b", first, node);
    awaitOwner("b", node);
    assertThat(on(node, "SELECT s; GET b")).isEqualTo("OK; 1");
  }

  @Test
  void statementsOfTheConfiguration_createAndAlterStoresOnAllNodes() throws IOException {
    call(first, "STORE.CREATE s TTL 1");
    join(Map.of("store", "s ttl 50"));
    join(Map.of("store", "t number 20"));
    awaitReply(second, "STORE.INFO s", "ttl, 50");
    awaitOn(second, "STORE.LIST", "[default, 0, s, 16, t, 20]");
    join(Map.of("store", "t number 21"));
    awaitReply(first, "CLUSTER PROBLEMS", "the cluster has it as database 20");
  }

  @Test
  void replicaThatIsReset_dropsTheKeysOfAllStores() throws IOException {
    Hydrion replica = replicaOf(first);
    on(first, "STORE.CREATE s; SELECT s; SET b 1");
    awaitOn(replica, "SELECT s; DBSIZE", "OK; 1");
    assertThat(on(replica, "CLUSTER RESET; INFO keyspace"))
        .startsWith("OK")
        .doesNotContain("keys=");
  }
}
