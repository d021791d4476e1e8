package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.engine.EngineParts;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests how a node returns with the files that a crash has left. */
@Integration
class ClusterCrashTest extends TwoNodes {
  private Hydrion successor;

  @Override
  Config.Builder configure(Config.Builder config) {
    return config
        .set("appendonly", "yes")
        .set("cluster-proxy-port", "0")
        .set("repl-ping-replica-period", "100000");
  }

  @BeforeEach
  void addReplica() throws IOException {
    successor = replicaOf(first);
    call(first, "INCR b");
    call(first, "EVENT.APPEND {b}s shared");
    call(first, "INCR b");
    awaitOffsetOf(first, successor);
  }

  private Hydrion replicaOf(Hydrion primary) throws IOException {
    Hydrion replica = join();
    authority.propose(new TopologyChange.Replicate(id(replica), id(primary))).join();
    awaitReply(replica, "INFO replication", "master_link_status:up");
    awaitReply(replica, "INFO persistence", "aof_rewrite_in_progress:0");
    return replica;
  }

  private static void awaitOffsetOf(Hydrion primary, Hydrion replica) {
    awaitReply(replica, "INFO replication", "master_link_status:up");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> TestServers.journal(replica).offset() == TestServers.journal(primary).offset());
  }

  /** Starts a node on the files that a kill would leave. It cannot log in until {@link #admit}. */
  private Hydrion crash(Hydrion node) throws IOException {
    TestServers.journal(node).appendMarker();
    assertThat(TestServers.journal(node).log().sync()).isTrue();
    Path from = TestServers.settings(node).resolve("");
    Path to = directory.resolve("crashed");
    try (Stream<Path> all = Files.walk(from)) {
      for (Path path : all.toList()) {
        Files.copy(path, to.resolve(from.relativize(path)));
      }
    }
    Hydrion back = join(Map.of("dir", to.toString(), "cluster-secret", "wrong"));
    assertThat(TestServers.journal(back).offset()).isEqualTo(TestServers.journal(node).offset());
    authority.propose(new TopologyChange.Replicate(id(back), id(first))).join();
    return back;
  }

  private void admit(Hydrion back, Hydrion primary) {
    assertThat(call(back, "CONFIG SET cluster-secret s3cret")).isEqualTo("OK");
    awaitOffsetOf(primary, back);
    try (Jedis client = direct(back)) {
      call(client, "READONLY");
      assertThat(call(client, "GET b")).isEqualTo(call(primary, "GET b"));
      assertThat(call(client, "EVENT.READ {b}s")).isEqualTo(call(primary, "EVENT.READ {b}s"));
    }
  }

  private void promote(Hydrion replica) {
    authority.propose(new TopologyChange.Promote(id(replica), true, 0)).join();
    assertThat(call(replica, "CLIENT UNPAUSE")).isEqualTo("OK");
    assertThat(call(replica, "INCRBY b 100")).matches("\\d+");
  }

  private Hydrion crashPrimaryAfter(String lostCommand) throws IOException {
    assertThat(call(successor, "CLIENT PAUSE 1000000 WRITE")).isEqualTo("OK");
    call(first, lostCommand);
    Hydrion back = crash(first);
    promote(successor);
    return back;
  }

  private static void assertResumed(Hydrion back) {
    assertThat(call(back, "INFO persistence")).contains("aof_rewrites:0");
    assertThat(TestServers.settings(back).resolve("quarantine")).doesNotExist();
  }

  @Test
  void formerPrimary_thatIsAheadOnlyByASignal_resumes_evenAfterManyWrites() throws IOException {
    Hydrion back = crashPrimaryAfter("WAIT 1 1");
    first.close();
    for (int i = 0; i < 24; i++) {
      call(successor, "SET {b}large " + "x".repeat(1 << 20));
    }
    admit(back, successor);
    assertResumed(back);
    assertThat(call(successor, "INFO stats")).contains("sync_full:0");
  }

  @Test
  void formerPrimary_withAWriteThatItsSuccessorLacks_quarantinesIt() throws IOException {
    Hydrion back = crashPrimaryAfter("INCR b");
    admit(back, successor);
    assertThat(TestServers.settings(back).resolve("quarantine")).isNotEmptyDirectory();
  }

  @Test
  void formerPrimary_withAnEventThatItsSuccessorLacks_quarantinesIt() throws IOException {
    Hydrion back = crashPrimaryAfter("EVENT.APPEND {b}s lost");
    call(successor, "EVENT.APPEND {b}s kept");
    admit(back, successor);
    assertThat(TestServers.settings(back).resolve("quarantine")).isNotEmptyDirectory();
  }

  /** The cluster replaces a restarted primary if an in-sync replica reports a higher offset. */
  @Test
  void restartedNode_thatHasLostAStoresKeys_reportsLessDataThanItsReplica() throws IOException {
    assertThat(call(first, "STORE.CREATE logins PERSIST no")).matches("\\d+");
    try (Jedis client = direct(first)) {
      call(client, "SELECT logins");
      assertThat(call(client, "SET b 1")).isEqualTo("OK");
    }
    awaitOffsetOf(first, successor);
    Hydrion back = crash(first);
    assertThat(EngineParts.progress(TestServers.engine(back)).offset())
        .isPositive()
        .isLessThan(EngineParts.progress(TestServers.engine(successor)).offset());
  }

  @Test
  void psyncFailover_doesNotPromoteANode() {
    String id = TestServers.engine(successor).replication().history().ids().id();
    assertThat(call(successor, "PSYNC " + id + " 1 FAILOVER")).contains("not allowed in cluster");
  }

  @Test
  void nodeThatMissedTwoFailovers_quarantinesNothing() throws IOException {
    Hydrion back = crash(first);
    promote(successor);
    awaitOffsetOf(successor, first);
    promote(first);
    admit(back, first);
    assertThat(TestServers.settings(back).resolve("quarantine")).doesNotExist();
  }
}
