package io.hydrion.cluster;

import static io.hydrion.cluster.ClusterStoresTest.awaitOn;
import static io.hydrion.cluster.ClusterStoresTest.on;
import static io.hydrion.cluster.Runbook.meet;
import static io.hydrion.cluster.Runbook.run;
import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.awaitReply;
import static io.hydrion.cluster.TwoNodes.call;
import static io.hydrion.cluster.TwoNodes.id;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.Test;

/**
 * Tests nodes that fail and return at different addresses, using real sockets and files. Automatic
 * failover is off, so stopping a primary has the same effect as killing it.
 */
@Integration
class ClusterRecoveryTest extends RealNodes {
  ClusterRecoveryTest() {
    super(
        "cluster-secret",
        "s3cret",
        "cluster-node-timeout",
        "1500",
        "cluster-rebalance",
        "no",
        "cluster-replica-no-failover",
        "yes");
  }

  private static void awaitStatus(Hydrion server, String... parts) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(run(server, "hydrion cluster status")).contains(parts));
  }

  /** Makes the first node the primary of all slots, and the second its replica. */
  private static void form(Hydrion primary, Hydrion replica) {
    meet(primary, replica);
    awaitReply(primary, "CLUSTER ADDSLOTSRANGE 0 16383", "OK");
    awaitReply(replica, "CLUSTER REPLICATE " + id(primary), "OK");
    awaitReply(primary, "SET a 1", "OK");
    awaitReply(replica, "INFO keyspace", "keys=1");
    awaitReply(replica, "CLUSTER INFO", "cluster_replicas_in_sync:1");
  }

  /**
   * Starts two nodes and returns their names. The only Raft voter comes first, both in the result
   * and in {@code servers}.
   */
  private List<String> startTwo() throws IOException {
    Hydrion one = start("one");
    Hydrion two = start("two");
    meet(one, two);
    // Just after joining, a node still reports itself as the Raft voter, as it was in its former
    // cluster.
    String voter =
        await()
            .atMost(AWAIT_TIMEOUT)
            .until(
                () -> voters(one),
                named -> List.of(id(one), id(two)).contains(named) && named.equals(voters(two)));
    if (voter.equals(id(one))) {
      return List.of("one", "two");
    }
    servers.add(servers.removeFirst());
    return List.of("two", "one");
  }

  private static String voters(Hydrion server) {
    return call(server, "CLUSTER INFO").replaceFirst("(?s).*cluster_voters:(.*?)\r.*", "$1");
  }

  /**
   * Asserts that the former primary refuses all writes until it starts redirecting them to its
   * successor.
   */
  private static void assertFenced(Hydrion old, Hydrion successor) {
    try {
      await()
          .atMost(AWAIT_TIMEOUT)
          .pollInterval(Duration.ofMillis(5))
          .until(
              () -> {
                String reply = call(old, "SET a fenced");
                assertThat(reply).matches("(CLUSTERDOWN|MOVED) .*");
                return reply;
              },
              reply -> reply.endsWith(":" + successor.port()));
    } catch (ConditionTimeoutException e) { // the exception's message contains the last reply
      throw new AssertionError(
          "%s%nOld node:%n%s%nSuccessor:%n%s".formatted(e.getMessage(), view(old), view(successor)),
          e);
    }
  }

  private static String view(Hydrion server) {
    return call(server, "CLUSTER INFO") + call(server, "CLUSTER NODES");
  }

  @Test
  void twoNodes_theRestartedReplicaTakesOver_andTheVoterQuarantinesItsLastWrites()
      throws Exception {
    List<String> names = startTwo();
    Hydrion primary = servers.get(0);
    Hydrion replica = servers.get(1);
    form(primary, replica);
    awaitReply(primary, "ACL SETUSER app on nopass +get", "OK");
    awaitReply(replica, "ACL USERS", "app");
    assertThat(call(replica, "SAVE")).isEqualTo("OK");
    replica.close();
    awaitReply(primary, "SET late 2", "OK");
    awaitReply(primary, "EVENT.APPEND orders paid ID 7", "[0, 0]");
    assertThat(call(primary, "SAVE")).isEqualTo("OK");
    primary.close();
    replica = start(names.get(1));
    awaitStatus(replica, "If they are lost for good", "exit 1");

    assertThat(run(replica, "redis-cli cluster failover takeover")).isEqualTo("OK");

    awaitReply(replica, "GET a", "1");
    awaitReply(replica, "ACL USERS", "app");
    // Both nodes have new ports.
    primary = start(names.get(0), "127.0.0.1:1@" + replica.clusterPort());
    assertFenced(primary, replica);
    awaitReply(primary, "INFO replication", "master_link_status:up");
    awaitStatus(replica, primary.port() + " has quarantined data");
    Path file;
    try (Stream<Path> files = Files.list(directory.resolve(names.get(0)).resolve("quarantine"))) {
      file = files.findFirst().orElseThrow();
    }
    Hydrion survivor = replica;
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> run(survivor, "hydrion cluster reimport FILE", file).endsWith("exit 0"));
    awaitReply(replica, "GET late", "2");
    awaitReply(replica, "EVENT.READ orders", "paid");
  }

  @Test
  void lostMajority_isRecovered_andFencedWhenItReturnsTogether() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    Hydrion third = start("third");
    form(primary, replica);
    meet(primary, third);
    awaitReply(replica, "CLUSTER INFO", "cluster_known_nodes:3", "cluster_quorum_tolerance:1");
    assertThat(call(primary, "SAVE")).isEqualTo("OK");
    Stream.of(primary, third).parallel().forEach(Hydrion::close);
    awaitStatus(replica, "If they are lost for good", "exit 1");

    run(replica, "hydrion cluster recover");

    awaitReply(replica, "SET a 2", "OK");
    primary = start("primary");
    third = start("third");
    call(primary, "CLUSTER MEET 127.0.0.1 " + third.port() + " " + third.clusterPort());
    assertFenced(primary, replica);
    assertFenced(third, replica);
    awaitReply(replica, "CLUSTER INFO", "cluster_quorum_tolerance:1", "replicas_in_sync:1");
    awaitReply(replica, "GET a", "2");
    assertThat(directory.resolve("primary/quarantine")).doesNotExist();
  }

  @Test
  void recovery_keepsTheStores_andAReturningNodeBringsNoDroppedOneBack() throws Exception {
    List<String> names = startTwo();
    Hydrion primary = servers.get(0);
    Hydrion replica = servers.get(1);
    form(primary, replica);
    assertThat(
            on(
                primary,
                "STORE.CREATE gone; STORE.CREATE cold MAXMEMORY 1 ENGINE disk POLICY noeviction"))
        .isEqualTo("16; 17");
    assertThat(on(primary, "SELECT gone; SET k 1; SELECT cold; SET k 2"))
        .isEqualTo("OK; OK; OK; OK");
    awaitOn(replica, "READONLY; SELECT cold; GET k", "OK; OK; 2");
    assertThat(call(primary, "SAVE")).isEqualTo("OK");
    primary.close();
    awaitStatus(replica, "If they are lost for good", "exit 1");

    run(replica, "hydrion cluster recover");

    awaitOn(replica, "SELECT gone; GET k; SELECT cold; GET k", "OK; 1; OK; 2");
    assertThat(on(replica, "STORE.DROP gone; STORE.CREATE new; SELECT new; SET k 3"))
        .isEqualTo("OK; 18; OK; OK");
    primary = start(names.get(0), "127.0.0.1:1@" + replica.clusterPort());
    assertFenced(primary, replica);
    awaitOn(primary, "READONLY; SELECT cold; GET k; SELECT new; GET k", "OK; OK; 2; OK; 3");
    for (Hydrion node : List.of(primary, replica)) {
      assertThat(on(node, "STORE.LIST")).isEqualTo("[default, 0, cold, 17, new, 18]");
    }
  }

  @Test
  void slotsWithoutACopy_stayDown_untilTheirNodeIsGivenUp() throws Exception {
    List<String> names = startTwo();
    Hydrion lost = servers.get(0);
    Hydrion survivor = servers.get(1);
    awaitReply(survivor, "CLUSTER ADDSLOTSRANGE 0 8191", "OK");
    awaitReply(lost, "CLUSTER ADDSLOTSRANGE 8192 16383", "OK");
    awaitReply(lost, "SET a 1", "OK");
    awaitReply(survivor, "SET b 1", "OK");
    call(lost, "EVENT.APPEND {a}s only-here");
    assertThat(call(lost, "SAVE")).isEqualTo("OK");
    lost.close();

    assertThat(run(survivor, "hydrion cluster recover"))
        .contains("are down", "hydrion cluster recover --forget")
        .endsWith("exit 1");
    run(survivor, "hydrion cluster recover --forget");

    awaitReply(survivor, "CLUSTER INFO", "cluster_state:ok", "cluster_known_nodes:1");
    awaitReply(survivor, "GET b", "1");
    Hydrion returned = start(names.get(0));
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(
            () -> {
              assertThat(call(returned, "SET a fenced")).matches("(CLUSTERDOWN|MOVED) .*");
              return call(returned, "CLUSTER INFO").contains("assigned:0\r")
                  && call(returned, "CLUSTER NODES").contains("myself")
                  && call(returned, "CLUSTER INFO").contains("cluster_leader:" + id(returned));
            });
    assertThat(returned.store().size()).isOne();

    meet(survivor, returned);
    await().atMost(AWAIT_TIMEOUT).until(() -> returned.store().size() == 0);
    try (Stream<Path> files = Files.list(directory.resolve(names.get(0)).resolve("quarantine"))) {
      assertThat(files)
          .anySatisfy(file -> assertThat(file).content(ISO_8859_1).contains("only-here"));
    }
  }

  @Test
  void replicaThatMayNotTakeOver_isForced_andItsPrimaryForgotten() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    Hydrion third = start("third");
    form(primary, replica);
    meet(primary, third);
    awaitReply(third, "CLUSTER INFO", "cluster_known_nodes:3", "cluster_quorum_tolerance:1");
    assertThat(run(third, "hydrion cluster status")).doesNotContain("failed");
    String old = id(primary);
    primary.close();
    awaitStatus(third, "CLUSTER FAILOVER FORCE on 127.0.0.1:" + replica.port());

    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> {
              run(replica, "redis-cli cluster failover force");
              return call(replica, "ROLE").startsWith("[master");
            });
    awaitReply(replica, "GET a", "1");

    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> run(third, "redis-cli cluster forget ID", old).equals("OK"));
    awaitReply(replica, "CLUSTER INFO", "cluster_known_nodes:2", "cluster_state:ok");
  }

  @Test
  void voterThatHasLostItsLog_doesNotLeadFromAnOlderTopology_andCanBeRecovered()
      throws IOException {
    Hydrion node = start("a");
    awaitReply(node, "CLUSTER ADDSLOTSRANGE 0 16383", "OK");
    node.close();
    try (Stream<Path> files = Files.walk(directory.resolve("a/cluster"))) {
      for (Path file : files.toList()) {
        if (file.getFileName().toString().matches("(log_|snapshot).*")) {
          Files.delete(file);
        }
      }
    }

    node = start("a");

    awaitReply(node, "CLUSTER RECOVER", "OK");
    awaitReply(node, "CLUSTER INFO", "cluster_slots_assigned:16384");
  }
}
