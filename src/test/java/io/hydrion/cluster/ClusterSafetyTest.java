package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.Users;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestNodes;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * Tests ACL permissions, write acknowledgements and key safety in operations that involve several
 * nodes.
 */
class ClusterSafetyTest extends TwoNodes {
  @Test
  void forwardedScript_hasItsClientsPermissions() {
    call(first, "ACL SETUSER reader on >pw ~a +eval +get +replconf (~{a}own +set)");
    try (Jedis reader = connect(first);
        Jedis admin = connect(first)) {
      reader.auth("reader", "pw");
      for (int i = 0; i < 3; i++) {
        admin.set("a", "" + i);
        assertThat(call(reader, "EVAL return(redis.call('get','a')) 1 a")).isEqualTo("" + i);
        assertThat(call(reader, "EVAL return(redis.call('set','{a}own',1)) 1 a")).isEqualTo("OK");
        assertThat(call(reader, "EVAL redis.call('del','a') 1 a"))
            .contains("User reader has no permissions");
        assertThat(call(reader, "EVAL redis.call('get','{a}other') 1 a"))
            .contains("No permissions to access a key");
      }
      assertThat(call(reader, "REPLCONF cluster-node root +@all DEFAULT")).startsWith("NOPERM");
    }
  }

  @Test
  void replica_doesNotCopyAnotherNodeAtTheAddressOfItsPrimary() throws IOException {
    Hydrion replica = join();
    call(first, "SET b 1");
    call(replica, "CLUSTER REPLICATE " + id(first));
    await().atMost(AWAIT_TIMEOUT).until(() -> replica.store().size() == 1);

    Hydrion empty = join();
    authority
        .propose(
            new TopologyChange.Join(
                id(first), TestNodes.info("127.0.0.1", empty.port(), 1, "", "", 1)))
        .join();

    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(empty, "INFO errorstats").contains("errorstat_ERR"));
    assertThat(call(empty, "INFO stats")).contains("sync_full:0");
    assertThat(replica.store().size()).isOne();
  }

  /**
   * If a former replica that has restarted with a stale topology were allowed to sync, it would
   * replace its keys with those of another cluster shard.
   */
  @Test
  void primary_refusesAFormerReplica() throws IOException {
    Hydrion replica = join();
    String handshake =
        "REPLCONF cluster-primary "
            + id(first)
            + " cluster-replica "
            + id(replica)
            + "@127.0.0.1:"
            + replica.port();
    call(replica, "CLUSTER REPLICATE " + id(first));
    await().atMost(AWAIT_TIMEOUT).until(() -> call(first, handshake).equals("OK"));
    call(replica, "CLUSTER REPLICATE " + id(second));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, handshake).contains("not a replica of this"));
  }

  @Test
  void misdirectedMigration_losesNoKey() throws IOException {
    call(first, "SET b 1");
    assertThat(call(first, "MIGRATE 127.0.0.1 " + second.port() + " b 0 60000 REPLACE"))
        .contains("MOVED");
    assertThat(call(first, "GET b")).isEqualTo("1");
  }

  @Test
  void leavingPrimary_handsItsShardToAReplica_andCanBeReset() throws IOException {
    Hydrion replica = join();
    call(first, "CONFIG SET cluster-replicas 0");
    call(first, "SET b 1");
    call(replica, "CLUSTER REPLICATE " + id(first));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "INFO replication").contains("state=online"));
    // The primary reports that before the replica has loaded the snapshot and can take over.
    awaitReply(replica, "INFO replication", "master_link_status:up");

    assertThat(call(first, "CLUSTER LEAVE")).isEqualTo("OK");
    assertThat(authority.topology().slots(id(replica)).cardinality()).isEqualTo(8192);
    assertThat(authority.propose(new TopologyChange.Forget(id(first))))
        .as("a repeated FORGET")
        .isCompleted();
    assertThat(call(first, "CLUSTER RESET")).isEqualTo("OK");
    assertThat(call(first, "ROLE")).contains("master");
    assertThat(first.store().size()).isZero();
    assertThat(authority.topology().nodes()).hasSize(2);
    assertThat(call(second, "GET b")).isEqualTo("1");
  }

  @Test
  void replica_needsNoMasterauth() throws IOException {
    Hydrion replica = join();
    String primary = id(first);
    call(first, "SET b 1");
    call(first, "CONFIG SET requirepass pw");
    try (Jedis admin = connect(replica)) {
      admin.auth("pw");
      admin.clusterReplicate(primary);
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> replica.store().size() == 1);
  }

  @Test
  void noFailover_isAnnounced() {
    call(first, "CONFIG SET cluster-replica-no-failover yes");
    assertThat(call(second, "CLUSTER NODES")).containsOnlyOnce("master,nofailover");
  }

  @Test
  void nodes_needNoDefaultUser() {
    call(first, "ACL SETUSER app on >pw ~* +@all");
    call(first, "ACL SETUSER default off");
    try (Jedis app = connect(first)) {
      assertThatThrownBy(() -> app.auth("cluster node", "s3cret"))
          .hasMessageStartingWith("WRONGPASS");
      app.auth("app", "pw");
      assertThat(app.set("a", "1")).isEqualTo("OK");
    }
    assertThat(call(second, "GET a")).startsWith("NOAUTH");
  }

  /**
   * Registers a fake primary for the slot of "c", and returns the connection on which a real node
   * forwards commands to it.
   */
  private Socket acceptForwardingConnection(ServerSocket impostor, Socket client)
      throws IOException {
    String id = "e".repeat(40);
    BitSet slots = new BitSet();
    slots.set(slot("c"));
    NodeInfo info = TestNodes.info("127.0.0.1", impostor.getLocalPort(), 2, "", "", 0);
    authority.propose(new TopologyChange.Join(id, info)).join();
    authority.propose(new TopologyChange.Assign(slots, id, true)).join();
    client.getOutputStream().write(RawSocket.encode("SET", "c", "private"));
    Socket link = impostor.accept();
    link.setSoTimeout(60_000);
    return link;
  }

  /** Reads the next command and returns its arguments joined with "|". */
  private static String nextCommand(BufferedReader in) throws IOException {
    List<String> words = new ArrayList<>();
    for (int left = Integer.parseInt(in.readLine().substring(1)); left > 0; left--) {
      in.readLine();
      words.add(in.readLine());
    }
    return String.join("|", words);
  }

  @Test
  void hostWithANodesAddress_getsNoLoginAndNoCommand() throws IOException {
    try (ServerSocket impostor = new ServerSocket(0);
        Socket client = new Socket("127.0.0.1", TestServers.proxyPort(first));
        Socket link = acceptForwardingConnection(impostor, client);
        RawSocket relay = new RawSocket(second.port())) {
      var in = new BufferedReader(new InputStreamReader(link.getInputStream(), ISO_8859_1));
      assertThat(in.readLine()).as("its greeting").isEmpty();
      String[] opening = nextCommand(in).split("\\|");
      assertThat(relay.call(opening)).startsWith("-ERR This node has another address");
      opening[2] = "127.0.0.1:" + second.port();
      String challenge = relay.call(opening);
      assertThat(challenge).matches("\\+\\w+\r\n");
      link.getOutputStream().write(challenge.getBytes(ISO_8859_1));
      String[] response = nextCommand(in).split("\\|");

      assertThat(relay.call(response)).startsWith("-WRONGPASS");

      link.getOutputStream().write("+OK\r\n".getBytes(ISO_8859_1));
      assertThat(in.readLine()).as("what follows a wrong proof").isNull();
    }
  }

  @Test
  void proofOfANode_worksOnce() throws IOException {
    String address = "127.0.0.1:" + second.port();
    try (RawSocket node = new RawSocket(second.port())) {
      String challenge = node.call("AUTH", Users.NODE, address, "1").substring(1).strip();
      NodeLogin login = new NodeLogin(TestServers.settings(first), address, "1", challenge);
      String proof = login.proof();
      assertThat(node.call("AUTH", Users.NODE, proof)).contains(login.confirm(Bytes.of(proof)));

      assertThat(node.call("AUTH", Users.NODE, login.proof())).startsWith("-WRONGPASS");
      node.call("AUTH", Users.NODE, address, "1");
      assertThat(node.call("AUTH", Users.NODE, login.proof())).startsWith("-WRONGPASS");
    }
  }

  @Test
  void forwardedCommand_usesItsClientsAckMode() {
    addSilentReplica(second);
    // Simulate the first second in which the replica lags.
    TestServers.engine(second).context().flags().setLagDeadline(ServerFlags.NO_DEADLINE);
    try (Jedis client = connect(first)) {
      call(client, "CLIENT ACKS IN-SYNC");
      assertThat(call(client, "SET a 1")).startsWith("UNCONFIRMED");
      assertThat(call(client, "DEL a b")).startsWith("UNCONFIRMED");
      call(client, "CLIENT ACKS DEFAULT");
      assertThat(call(client, "SET a 1")).isEqualTo("OK");
    }
  }

  @Test
  void readOfAllShards_waitsForTheReplicasOfEach() {
    call(first, "FT.CREATE index SCHEMA t TEXT");
    awaitReply(second, "FT._LIST", "index");
    addSilentReplica(second);
    for (Hydrion node : List.of(first, second)) {
      try (Jedis client = connect(node)) {
        call(client, "CLIENT ACKS IN-SYNC");
        for (String read : List.of("DBSIZE", "KEYS *", "FT.SEARCH index *", "TS.MGET FILTER a=b")) {
          assertThat(call(client, read)).as(read).startsWith("UNCONFIRMED");
        }
      }
    }
  }

  @Test
  void nodeThatHasLeft_waitsForNoReplica() throws IOException {
    Hydrion third = join();
    authority.propose(new TopologyChange.Forget(id(third))).join();
    try (Jedis client = direct(third)) {
      call(client, "CLIENT ACKS IN-SYNC");
      assertThat(call(client, "DBSIZE")).isEqualTo("0");
    }
  }

  @Test
  void refusal_waitsForNoReplica() {
    addSilentReplica(first);
    try (Jedis client = direct(first)) {
      call(client, "CLIENT ACKS IN-SYNC");
      assertThat(call(client, "GET b")).startsWith("UNCONFIRMED");
      assertThat(call(client, "GET a")).startsWith("MOVED");
      authority.propose(new TopologyChange.Failed(id(second), true)).join();
      assertThat(call(client, "GET b")).startsWith("CLUSTERDOWN");
    }
  }

  @Test
  void commandsThatChangeAConnection_areNotForwarded() {
    assertThat(call(first, "EVENT.SUBSCRIBE a")).startsWith("MOVED");
    try (Jedis client = connect(first)) {
      List.of("MULTI", "GET a", "CLIENT REPLY OFF").forEach(command -> call(client, command));
      assertThat(call(client, "EXEC")).startsWith("MOVED");
    }
  }

  @Test
  void waitForANodeThatHasAnotherAddressNow_ends() {
    try (Jedis client = connect(first)) {
      client.getConnection().sendCommand(Protocol.Command.BLPOP, "a", "0");
      client.getConnection().getMany(0);
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(second, "INFO clients").contains("blocked_clients:1"));
      authority
          .propose(
              new TopologyChange.Join(
                  id(second), TestNodes.info("127.0.0.2", second.port(), 1, "", "", 1)))
          .join();
      assertThatThrownBy(() -> client.getConnection().getOne()).hasMessageStartingWith("INDOUBT");
    }
  }

  @Test
  void usersAndSettings_reachAllNodes_alsoThoseThatJoinLater() throws IOException {
    call(first, "ACL SETUSER app on >pw ~a\"b &news (%R~c +get)");
    call(second, "ACL SETUSER app +set");
    call(first, "ACL SETUSER gone on");
    assertThat(call(second, "ACL DELUSER gone gone nobody")).isEqualTo("1");
    assertThat(call(first, "ACL SETUSER app off +nothing")).startsWith("ERR Error in ACL SETUSER");
    assertThat(call(first, "CONFIG SET cluster-replicas 2 maxclients 77")).isEqualTo("OK");

    for (Hydrion node : List.of(second, join())) {
      assertThat(call(node, "ACL LIST"))
          .isEqualTo(call(first, "ACL LIST"))
          .contains("user app on", "~a\"b", "+set", "(%R~c")
          .doesNotContain("gone");
      assertThat(call(node, "CONFIG GET cluster-replicas")).isEqualTo("[cluster-replicas, 2]");
      assertThat(call(node, "CONFIG GET maxclients")).isEqualTo("[maxclients, 77]");
    }
  }

  @Test
  void concurrentChangesOfAUser_areAllKept() {
    IntStream.range(0, 8)
        .mapToObj(
            i ->
                CompletableFuture.supplyAsync(
                    () -> call(i % 2 == 0 ? first : second, "ACL SETUSER app ~key" + i),
                    Thread::startVirtualThread))
        .toList()
        .forEach(reply -> assertThat(reply.join()).isEqualTo("OK"));
    assertThat(call(second, "ACL LIST").split("~key")).hasSize(9);
  }

  private static BitSet slots(String key) {
    BitSet slots = new BitSet();
    slots.set(slot(key));
    return slots;
  }

  private static String count(Hydrion node, String key) {
    return call(node, "CLUSTER COUNTKEYSINSLOT " + slot(key));
  }

  /** After a crash, a node can tell only from the topology that it has handed a slot over. */
  @Test
  void keysOfASlotThatWasHandedOver_areDeleted_butNoOthers() {
    call(first, "CONFIG SET cluster-quarantine-seconds 0");
    call(first, "SET b 1");
    call(first, "SET c 1");
    authority.propose(new TopologyChange.Assign(slots("c"), id(second), true)).join();
    authority.propose(new TopologyChange.Receive(slots("b"), id(second))).join();
    authority
        .propose(new TopologyChange.CommitMigration(slots("b"), id(first), id(second), true))
        .join();

    await().atMost(AWAIT_TIMEOUT).until(() -> count(first, "b").equals("0"));
    assertThat(count(first, "c")).as("the only copy").isEqualTo("1");
  }

  @Test
  void keysOfAnInterruptedArrival_areDeleted_andTheSlotCannotFollow() {
    call(first, "SET b 1");
    authority.propose(new TopologyChange.Assign(slots("b"), id(second), true)).join();
    authority.propose(new TopologyChange.Receive(slots("b"), id(first))).join();

    await().atMost(AWAIT_TIMEOUT).until(() -> count(first, "b").equals("0"));
    assertThat(
            authority.propose(
                new TopologyChange.CommitMigration(slots("b"), id(second), id(first), true)))
        .isCompletedExceptionally();
  }

  @Test
  void slot_staysWhileAReplicaOfTheNewNodeLacksIt() {
    call(first, "SET b 1");
    addSilentReplica(second);
    startMove("b", first, second);

    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "CLUSTER MOVES").contains("moves_failed:1"));
    assertThat(count(first, "b")).isEqualTo("1");
  }

  @ParameterizedTest
  @CsvSource({
    "EVAL, false",
    "EVAL, true",
    "FCALL, false",
    "FCALL, true",
    "EXEC, false",
    "EXEC, true"
  })
  void scriptOrTransaction_runsToItsEnd_whenTheClusterGoesDownOrTheNodeIsDeposed(
      String how, boolean isDeposed) throws Exception {
    addSilentReplica(first);
    // Otherwise writes would wait for the replica.
    authority.propose(new TopologyChange.InSync(id(first), Set.of(), 0)).join();
    TopologyChange change =
        isDeposed
            ? new TopologyChange.Promote("f".repeat(40), true, 0)
            : new TopologyChange.Failed(id(second), true);
    String script =
        "redis.call('decr', KEYS[1])"
            + " repeat until redis.call('cluster', 'info'):find(ARGV[1])"
            + " return redis.call('incr', KEYS[2])";
    try (Jedis client = connect(first)) {
      client.functionLoad(
          "#!lua name=lib\nredis.register_function('f', function(KEYS, ARGV) " + script + " end)");
      String epoch = "cluster_current_epoch:" + (authority.topology().epoch() + 1);
      List<String> keys = List.of("{b}x", "{b}y");
      Supplier<Object> transfer =
          switch (how) {
            case "EVAL" -> () -> client.eval(script, keys, List.of(epoch));
            case "FCALL" -> () -> client.fcall("f", keys, List.of(epoch));
            default ->
                () -> {
                  var transaction = client.multi();
                  transaction.eval(script, keys, List.of(epoch));
                  transaction.eval("return redis.call('incr', KEYS[2])", keys, List.of());
                  transaction.decr("{b}y");
                  return transaction.exec().getLast();
                };
          };
      CompletableFuture<Object> reply =
          CompletableFuture.supplyAsync(transfer, Thread::startVirtualThread);
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(first, "INFO commandstats").contains("cmdstat_decr"));

      authority.propose(change).join();

      if (isDeposed) {
        // The successor lacks these writes, so they must not be acknowledged.
        assertThatThrownBy(reply::join).hasMessageContaining("UNCONFIRMED");
      } else {
        assertThat(reply.join()).isEqualTo(1L);
      }
      String calls =
          ":calls=" + (how.equals("EXEC") ? 2 : 1) + ",.*rejected_calls=0,failed_calls=0";
      assertThat(call(first, "INFO commandstats"))
          .containsPattern("cmdstat_incr" + calls)
          .containsPattern("cmdstat_decr" + calls);
    }
  }

  @Test
  void shutdownSafe_isRefusedWhileTheNodeHasSlots_unlessItIsForced() throws Exception {
    for (String command : List.of("SHUTDOWN SAFE", "SHUTDOWN SAFE NOW")) {
      assertThat(call(first, command)).isEqualTo("ERR Errors trying to SHUTDOWN. Check logs.");
      assertThat(call(first, "SET b 1")).isEqualTo("OK");
    }
    shutDown(first, "SAFE", "FORCE");
  }

  private static void shutDown(Hydrion node, String... options) throws InterruptedException {
    try (Jedis client = direct(node)) {
      assertThatThrownBy(() -> client.sendCommand(Protocol.Command.SHUTDOWN, options))
          .isInstanceOf(JedisConnectionException.class);
    }
    node.awaitStopRequest();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "NOSAVE", "SAFE"})
  void shutdownCommand_handsTheRoleOverFirst(String option) throws Exception {
    Hydrion replica = join();
    String successor = id(replica);
    call(replica, "CLUSTER REPLICATE " + id(first));
    try (Jedis client = direct(first)) {
      client.set("b", "1");
      assertThat(client.waitReplicas(1, 0)).isOne();
      authority.propose(new TopologyChange.InSync(id(first), Set.of(successor), 0)).join();
    }
    shutDown(first, option.isEmpty() ? new String[0] : new String[] {option});
    assertThat(authority.topology().owner(slot("b")).id()).isEqualTo(successor);
    assertThat(call(second, "GET b")).isEqualTo("1");
  }

  @Test
  void savedKeys_areSavedByTheirNewOwner_beforeTheirSlotMoves() throws IOException {
    call(first, "SET b 1");
    call(first, "SAVE");

    startMove("b", first, second);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "CLUSTER MOVES").contains("moves_done:1"));

    try (Jedis owner = connect(second)) {
      Path saved = Path.of(owner.configGet("dir").get("dir"), "dump.rdb");
      Path copy = Files.createDirectory(directory.resolve("copy"));
      Files.copy(saved, copy.resolve("dump.rdb"));
      try (Hydrion restarted =
          Hydrion.start(Config.builder().port(0).set("dir", "" + copy).build())) {
        assertThat(call(restarted, "GET b")).isEqualTo("1");
      }
    }
  }

  @Test
  void shardMessageThatIsPublishedOnAReplica_reachesItsWholeShardOnce() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    try (TestSocket onPrimary = new TestSocket(second.port());
        TestSocket onReplica = new TestSocket(replica.port());
        Jedis publisher = direct(replica)) {
      for (TestSocket subscriber : List.of(onPrimary, onReplica)) {
        subscriber.send(new String[][] {{"SSUBSCRIBE", "a"}});
        subscriber.read(1);
      }
      assertThat(call(publisher, "SPUBLISH a direct")).isEqualTo("1");
      assertThat(call(replica, "SPUBLISH a proxied")).isEqualTo("1");
      call(publisher, "MULTI");
      call(publisher, "SPUBLISH a queued");
      assertThat(call(publisher, "EXEC")).isEqualTo("[1]");
      assertThat(onReplica.read(3).toString()).containsSubsequence("direct", "proxied", "queued");
      call(second, "SPUBLISH a last");
      assertThat(onReplica.read(1).toString()).contains("last");
      assertThat(onPrimary.read(1).toString()).contains("direct");
    }
  }
}
