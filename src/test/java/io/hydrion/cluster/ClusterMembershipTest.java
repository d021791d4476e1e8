package io.hydrion.cluster;

import static io.hydrion.cluster.ClusterLibrariesTest.library;
import static io.hydrion.cluster.ClusterLibrariesTest.load;
import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.awaitReply;
import static io.hydrion.cluster.TwoNodes.call;
import static io.hydrion.cluster.TwoNodes.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.gossip.Discovery;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.Config;
import io.hydrion.security.limits.Logins;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests nodes that leave and rejoin a cluster, using real sockets and files. */
@Integration
class ClusterMembershipTest extends RealNodes {
  ClusterMembershipTest() {
    super("cluster-node-timeout", "4000");
  }

  private static String seed(Hydrion server) {
    return "127.0.0.1:" + server.port() + "@" + server.clusterPort();
  }

  private static void ok(Hydrion server, String command) {
    assertThat(call(server, command)).as(command).isEqualTo("OK");
  }

  private static void awaitCluster(Hydrion... nodes) {
    for (Hydrion node : nodes) {
      awaitReply(node, "CLUSTER INFO", "cluster_known_nodes:" + nodes.length);
      for (Hydrion other : nodes) {
        awaitReply(node, "CLUSTER NODES", id(other) + " " + seed(other));
      }
    }
  }

  private static void meet(Hydrion from, Hydrion to) {
    Runbook.meet(from, to);
    awaitCluster(from, to);
  }

  private static void assertAlone(Hydrion server) {
    assertThat(call(server, "CLUSTER NODES"))
        .hasLineCount(1)
        .startsWith(id(server))
        .contains("myself,master")
        .endsWith("connected\n");
  }

  @Test
  void replicaThatIsReset_isAloneDespiteItsSeeds_untilItIsAddedAgain() throws IOException {
    Hydrion primary = start("a");
    ok(primary, "CLUSTER ADDSLOTSRANGE 0 16383");
    Hydrion replica = start("b", seed(primary));
    String id = id(replica);
    awaitCluster(primary, replica);
    ok(replica, "CLUSTER REPLICATE " + id(primary));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    awaitReply(primary, "SET a 1", "OK");
    for (Hydrion node : servers) {
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(node, "CLUSTER SHARDS").matches("(.*replication-offset, [1-9].*){2}"));
    }
    awaitReply(primary, "CLUSTER LINKS", "to, node, " + id, "from, node, " + id);

    ok(primary, "CLUSTER FORGET " + id);
    ok(replica, "CLUSTER RESET");
    assertAlone(replica);
    assertThat(id(replica)).isEqualTo(id);
    assertThat(replica.store().size()).isZero();

    replica.close();
    replica = start("b", seed(primary));
    awaitCluster(replica);
    meet(replica, primary);
    awaitReply(replica, "GET a", "1");
  }

  @Test
  void onlyVoter_handsTheClusterOver_beforeAHardReset() throws IOException {
    Hydrion voter = start("a");
    Hydrion other = start("b", "127.0.0.1:1@1");
    meet(voter, other);
    ok(other, "CLUSTER ADDSLOTS 2");
    ok(voter, "CLUSTER ADDSLOTS 1");
    String old = id(voter);

    ok(voter, "CLUSTER RESET HARD");
    assertAlone(voter);
    assertThat(id(voter)).isNotEqualTo(old);
    awaitCluster(other);
    ok(other, "CLUSTER ADDSLOTS 1");

    ok(other, "CLUSTER RESET");
    assertAlone(other);
    meet(other, voter);
  }

  @Test
  void removedNode_rejoinsAtItsStart_unlessItWasForgotten() throws IOException {
    Hydrion seed = start("a");
    Hydrion node = start("b", seed(seed));
    awaitCluster(seed, node);
    ok(node, "CONFIG SET cluster-leave-on-stop yes");
    assertThat(node.requestStop(Set.of())).isTrue();
    node.close();
    awaitCluster(seed);
    node = start("b", seed(seed));
    awaitCluster(seed, node);

    ok(node, "CLUSTER LEAVE");
    node.close();
    node = start("b", seed(seed));
    awaitCluster(seed, node);

    String id = id(node);
    node.close();
    ok(seed, "CLUSTER FORGET " + id);
    node = start("b", seed(seed));
    awaitCluster(node);
    awaitCluster(seed);
    awaitReply(node, "CLUSTER PROBLEMS", "was removed from it", "CLUSTER MEET");
    meet(node, seed);
  }

  @Test
  @Nightly
  void nodeWithAFullDisk_startsAtAnotherAddress_andAcceptsWritesOnceItHasSpace()
      throws IOException {
    FullDisk disk = new FullDisk();
    Hydrion node = start("a", disk, "appendonly", "yes");
    ok(node, "CLUSTER ADDSLOTSRANGE 0 16383");
    awaitReply(node, "SET a 1", "OK");
    awaitReply(node, "EVENT.APPEND orders paid", "[0, 0]");
    disk.setFreeSpace(0);

    for (int i = 0; i < 2; i++) {
      node.close();
      node = start("a", disk, "appendonly", "yes");
      awaitReply(node, "MGET a", "[1]");
    }

    awaitReply(node, "EVENT.READ orders", "paid");
    assertThat(call(node, "SET a 2")).startsWith("MISCONF").contains("No space left");
    disk.setFreeSpace(Long.MAX_VALUE);
    awaitReply(node, "SET b 2", "OK");
    node.close();
    node = start("a", disk, "appendonly", "yes");
    awaitReply(node, "MGET a", "[1]");
    awaitReply(node, "MGET b", "[2]");
  }

  @Test
  void copyOfADirectory_doesNotStartBesideItsOriginal() throws IOException {
    Hydrion original = start("original");
    Path copy = Files.createDirectories(directory.resolve("copy/cluster"));
    Files.copy(directory.resolve("original/cluster/node.json"), copy.resolve("node.json"));

    assertThatThrownBy(() -> start("copy"))
        .hasMessageContaining("Node " + id(original) + " is already running at");
  }

  @Test
  void nodeWithAnotherClusterFile_doesNotJoin_andNamesTheFields() throws IOException {
    Hydrion a = startWithFile("a", "main", "");
    try (LogLines log = new LogLines(Discovery.class.getName())) {
      startWithFile("b", "other", seed(a));
      await().atMost(Duration.ofMinutes(1)).until(() -> !log.lines().isEmpty());
      assertThat(log.lines().getFirst())
          .contains("does not join", "ClusterName (other here, main there)");
    }
    assertThat(call(a, "CLUSTER INFO")).contains("cluster_known_nodes:1");
  }

  private Hydrion startWithFile(String host, String cluster, String seeds) throws IOException {
    List<ClusterFile.Member> members =
        List.of(
            new ClusterFile.Member("a", "127.0.0.1", 1, "", List.of()),
            new ClusterFile.Member("b", "127.0.0.1", 2, "", List.of()));
    Path file = directory.resolve(host + ".json");
    Files.writeString(file, new ClusterFile(cluster, members).toJson());
    String[] settings = {
      "cluster-file", file.toString(), "cluster-file-node", host, "cluster-seeds", seeds
    };
    return start(host, new FileDisk(), settings);
  }

  private void saveStandalone(String name, String... commands) throws IOException {
    String home = Files.createDirectories(directory.resolve(name)).toString();
    try (Hydrion alone = Hydrion.start(Config.builder().port(0).set("dir", home).build());
        Jedis client = TwoNodes.direct(alone)) {
      for (String command : commands) {
        if (command.startsWith("#!")) {
          client.functionLoad(command);
        } else {
          call(client, command);
        }
      }
      ok(alone, "SAVE");
    }
  }

  private static String meetOnce(Hydrion from, Hydrion to) {
    return call(from, "CLUSTER MEET 127.0.0.1 " + to.port() + " " + to.clusterPort());
  }

  @ParameterizedTest
  @CsvSource({"SET b 1, GET b, 1", "EVENT.APPEND b paid, EVENT.READ b, paid"})
  void newNodeWithData_joinsNoCluster_butEmptyNodesJoinIt(String write, String read, String value)
      throws IOException {
    saveStandalone("restored", write);
    Hydrion other = start("other");

    assertThatThrownBy(() -> start("restored", seed(other)))
        .hasMessageContainingAll("keys or events", "hydrion import");

    Hydrion restored = start("restored");
    assertThat(meetOnce(restored, other)).contains("This node has keys", "hydrion import");
    assertThat(meetOnce(other, restored)).contains(restored.port() + " has keys");
    assertAlone(other);

    assertThat(Runbook.run(restored, "redis-cli cluster addslotsrange 0 16383")).isEqualTo("OK");
    ok(other, "CLUSTER ADDSLOTS 1");
    meet(restored, other);
    awaitReply(restored, read, value);
  }

  @Test
  void twoNodesWithData_stayApart_evenIfTheirSlotsDiffer() throws IOException {
    String[] partial = {"cluster-require-full-coverage", "no", "cluster-rebalance", "no"};
    Hydrion one = start("a", new FileDisk(), partial);
    Hydrion two = start("b", new FileDisk(), partial);
    ok(one, "CLUSTER ADDSLOTSRANGE 0 8191");
    ok(two, "CLUSTER ADDSLOTSRANGE 8192 16383");
    awaitReply(one, "SET b 1", "OK");
    awaitReply(two, "SET a 1", "OK");

    assertThat(meetOnce(one, two)).contains("only empty nodes", "hydrion import");
    assertThat(meetOnce(two, one)).contains("only empty nodes", "hydrion import");
    servers.forEach(node -> assertThat(call(node, "CLUSTER NODES")).hasLineCount(1));

    ok(two, "SAVE");
    ok(one, "CLUSTER ADDSLOTSRANGE 8192 16383");
    assertThat(Runbook.run(one, "hydrion cluster reimport FILE", directory.resolve("b/dump.rdb")))
        .endsWith("exit 0");
    assertThat(call(one, "GET a")).isEqualTo("1");
  }

  @Test
  void nodeThatHasLeft_saysSo_andBringsNeitherKeysNorFunctionsBack() throws IOException {
    Hydrion primary = start("a");
    ok(primary, "CLUSTER ADDSLOTSRANGE 0 16383");
    ok(primary, "CONFIG SET cluster-rebalance no");
    Hydrion node = start("b", new FileDisk(), "cluster-rebalance", "no");
    meet(node, primary);
    ok(node, "CLUSTER REPLICATE " + id(primary));
    awaitReply(primary, "SET b old", "OK");
    load(primary, library("old", "deleted", 1));
    load(primary, library("other", "moved", 1));
    awaitReply(node, "INFO keyspace", "keys=1");
    ok(node, "SAVE");
    ok(node, "CLUSTER LEAVE");
    assertThat(call(node, "CLUSTER PROBLEMS")).contains("has left its cluster");
    node.close();
    ok(primary, "FUNCTION FLUSH");
    load(primary, library("new", "moved", 2));
    call(primary, "DEL b");

    node = start("b", new FileDisk(), "cluster-rebalance", "no");
    awaitReply(node, "CLUSTER PROBLEMS", "has left its cluster");
    meet(node, primary);
    TwoNodes.startMove("b", primary, node);
    awaitReply(node, "CLUSTER NODES", "myself,master", " 3300\n");

    awaitReply(node, "FCALL moved 1 b", "2");
    assertThat(call(node, "FCALL deleted 1 b")).contains("not found");
    assertThat(call(node, "EXISTS b")).isEqualTo("0");
    assertThat(directory.resolve("b/quarantine")).isNotEmptyDirectory();
  }

  @Test
  void libraries_surviveARestartWithoutSnapshots_andDeletedCodeLeavesTheDisk() throws IOException {
    Hydrion node = start("a");
    ok(node, "CLUSTER ADDSLOTSRANGE 0 16383");
    load(node, library("lib", "f", 7));
    node.close();

    node = start("a");
    awaitReply(node, "FCALL f 1 a", "7");

    ok(node, "FUNCTION FLUSH");
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(directory.resolve("a/cluster"))
                    .isDirectoryNotContaining("glob:**/library-*"));
  }

  /** Before cluster version 2, each cluster shard kept its own libraries in its data files. */
  @Test
  void librariesInTheFilesOfAllShards_becomeTheFirstList() throws IOException {
    List<String> names = List.of("a", "b");
    String busPort = "" + TestPorts.free();
    Hydrion one = start("a", new FileDisk(), "cluster-port", busPort);
    Hydrion two = start("b");
    meet(two, one);
    ok(one, "CLUSTER ADDSLOTSRANGE 0 8191");
    ok(two, "CLUSTER ADDSLOTSRANGE 8192 16383");
    String seed = seed(one);
    two.close();
    one.close();
    for (String name : names) {
      saveStandalone(name + "0", library(name, name, 5), library("both", "f", name.charAt(0)));
      Files.copy(
          directory.resolve(name + "0/dump.rdb"),
          directory.resolve(name + "/dump.rdb"),
          StandardCopyOption.REPLACE_EXISTING);
    }

    one = start("a", new FileDisk(), "cluster-port", busPort);
    two = start("b", seed);

    awaitReply(one, "FCALL b 1 b", "5");
    awaitReply(two, "FCALL a 1 a", "5");
    assertThat(call(one, "FCALL f 1 b")).isEqualTo(call(two, "FCALL f 1 a"));
    assertThat(names)
        .filteredOn(name -> Files.exists(directory.resolve(name + "/quarantine")))
        .hasSize(1);
  }

  @Test
  @Nightly
  void emptyFounder_staysWithItsCluster_whileAnotherNodeHasData() throws IOException {
    String[] manual = {"cluster-rebalance", "no"};
    Hydrion founder = start("a", new FileDisk(), manual);
    Hydrion full = start("b", new FileDisk(), manual);
    ok(founder, "CLUSTER ADDSLOTSRANGE 0 8191");
    meet(full, founder);
    ok(full, "CLUSTER ADDSLOTSRANGE 8192 16383");
    awaitReply(full, "SET a 1", "OK");
    Hydrion larger = start("c", new FileDisk(), manual);
    ok(larger, "CLUSTER ADDSLOTSRANGE 0 16383");
    meet(start("d", new FileDisk(), manual), larger);
    Runbook.meet(start("e", new FileDisk(), manual), larger);
    awaitReply(larger, "CLUSTER INFO", "cluster_known_nodes:3");

    assertThat(meetOnce(founder, larger)).contains(full.port() + " has keys or events");
    assertThat(call(larger, "CLUSTER NODES")).hasLineCount(3);
    awaitReply(founder, "GET a", "1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"node.json", "running.json"})
  void damagedFile_isNamedInTheError(String name) throws IOException {
    start("a").close();
    Files.writeString(directory.resolve("a/cluster").resolve(name), "");
    assertThatThrownBy(() -> start("a")).hasMessageContaining(name + " is damaged");
  }

  /**
   * Connects to the cluster bus from the given address, and returns how many bytes of the
   * authentication challenge arrive.
   */
  private static int challengeFor(String source, Hydrion node) throws IOException {
    InetAddress from = InetAddress.getByName(source);
    try (Socket socket = new Socket("127.0.0.1", node.clusterPort(), from, 0)) {
      return socket.getInputStream().readNBytes(32).length;
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX) // Linux treats all of 127.0.0.0/8 as loopback
  void addressLists_keepStrangersOffTheBus_butNoMembers() throws IOException {
    Hydrion node = start("a");
    try (Jedis operator = TwoNodes.direct(node)) {
      operator.configSet("ip-allow", "127.0.0.2");

      assertThat(challengeFor("127.0.0.1", node)).isPositive();
      assertThat(challengeFor("127.0.0.2", node)).isPositive();
      assertThat(challengeFor("127.0.0.3", node)).isZero();
      assertThat(operator.info("stats")).contains("rejected_connections_ip_filter:1");
    }
  }

  @Test
  void wrongProofsOnTheBus_areAuditedAndDelayed() throws IOException {
    Path audit = directory.resolve("audit");
    Config.Builder config =
        Config.builder().port(0).bind("127.0.0.1").set("cluster-enabled", "yes");
    Hydrion node = Hydrion.start(config.set("audit-logfile", audit.toString()).build());
    servers.add(node);
    for (int i = 0; i < 11; i++) {
      try (Socket socket = new Socket("127.0.0.1", node.clusterPort())) {
        socket.getOutputStream().write(new byte[64]);
        socket.getInputStream().readAllBytes();
      }
    }
    Logins logins = TestServers.backend(node).context().logins();
    assertThat(logins.delayMillis(InetAddress.getLoopbackAddress(), true)).isPositive();
    await().untilAsserted(() -> assertThat(audit).content().contains("\"bus\""));
  }
}
