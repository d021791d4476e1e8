package io.hydrion.cluster;

import static io.hydrion.cluster.ClusterStoresTest.awaitOn;
import static io.hydrion.cluster.ClusterStoresTest.on;
import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.awaitReply;
import static io.hydrion.cluster.TwoNodes.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests named stores on nodes that restart. Node "a" starts with all slots, and no cluster secret
 * is set.
 */
@Integration
class ClusterStoresRestartTest extends RealNodes {
  private final Map<String, String> ports = new HashMap<>();
  private String appendonly = "no";
  private Hydrion a;
  private Hydrion b;
  private Hydrion c;

  ClusterStoresRestartTest() {
    super("cluster-node-timeout", "2000", "cluster-rebalance", "no");
  }

  private String port(String name) {
    return ports.computeIfAbsent(name, _ -> Integer.toString(TestPorts.free()));
  }

  private Hydrion node(String name) throws IOException {
    return start(
        name,
        new FileDisk(),
        "port",
        port(name),
        "cluster-port",
        port(name + " bus"),
        "appendonly",
        appendonly);
  }

  private void startAlone() throws IOException {
    a = node("a");
    b = node("b");
    c = node("c");
    on(a, "CLUSTER ADDSLOTSRANGE 0 16383");
  }

  private void unite() {
    for (Hydrion other : new Hydrion[] {b, c}) {
      String meet = "CLUSTER MEET 127.0.0.1 " + other.port() + " " + other.clusterPort();
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> on(a, meet + "; CLUSTER NODES").contains(id(other)));
    }
    awaitReply(a, "CLUSTER INFO", "cluster_state:ok", "cluster_quorum_tolerance:1");
  }

  /** Node b replicates a, and both have a key of a store that is not persisted. */
  private void formShard() throws IOException {
    startAlone();
    unite();
    awaitOn(b, "CLUSTER REPLICATE " + id(a), "OK");
    assertThat(on(a, "STORE.CREATE kept; STORE.CREATE cache PERSIST no")).isEqualTo("16; 17");
    assertThat(on(a, "SELECT cache; SET k 1")).isEqualTo("OK; OK");
    awaitReply(c, "CLUSTER INFO", "cluster_shard_tolerance:1");
  }

  private static void awaitCopy(Hydrion node, String kept, String cached) {
    awaitOn(
        node,
        "READONLY; SELECT kept; GET k; SELECT cache; GET k",
        "OK; OK; %s; OK; %s".formatted(kept, cached));
  }

  @Test
  void primaryThatWasAway_appliesWhatItHasMissed_andNothingElse() throws IOException {
    appendonly = "yes";
    startAlone(); // each node starts as its own cluster, so their stores get different IDs
    on(a, "STORE.CREATE s; STORE.CREATE kept");
    on(b, "STORE.CREATE s");
    on(c, "STORE.CREATE s");
    awaitOn(a, "SELECT s; SET k old; SELECT kept; SET k 1", "OK; OK; OK; OK");
    unite();
    awaitOn(a, "SELECT s; GET k", "OK; old");
    awaitOn(b, "STORE.LIST", "[default, 0, s, 16, kept, 17]");
    a.close();
    awaitReply(b, "CLUSTER INFO", "cluster_state:fail");
    assertThat(on(b, "STORE.DROP s; STORE.CREATE s NUMBER 16; STORE.ALTER kept TTL 500"))
        .isEqualTo("OK; 16; OK");

    a = node("a");
    awaitOn(a, "SELECT s; SET k new GET; SELECT kept; GET k", "OK; null; OK; 1");
    assertThat(on(a, "STORE.INFO kept")).contains("ttl, 500");

    a.close(); // on restart, this voter replays the STORE.DROP from its Raft log
    a = node("a");
    awaitOn(a, "SELECT s; GET k; SELECT kept; GET k", "OK; new; OK; 1");
  }

  @Test
  void withAStoreThatIsNotPersisted_theNewerSnapshotStillWins() throws IOException {
    formShard();
    assertThat(on(a, "SELECT kept; SET k old; SAVE; SET k new")).isEqualTo("OK; OK; OK; OK");
    awaitCopy(b, "new", "1");
    on(b, "SAVE");
    b.close();
    a.close();

    a = node("a");
    b = node("b");
    awaitCopy(a, "new", "null");
    awaitCopy(b, "new", "null");
  }

  @Test
  @Nightly
  void withAStoreThatIsNotPersisted_oneNodeOrAllRestartWithTheirLogs() throws IOException {
    appendonly = "yes";
    formShard();
    on(a, "SELECT kept; SET k 1");
    awaitCopy(b, "1", "1");
    b.close();
    b = node("b");
    awaitCopy(b, "1", "1");
    assertThat(on(b, "CLUSTER INFO")).contains("cluster_quarantine_files:0");

    b.close();
    assertThat(on(a, "SELECT kept; SET k 2")).isEqualTo("OK; OK");
    a.close();
    c.close();
    b = node("b");
    a = node("a");
    c = node("c");
    awaitCopy(a, "2", "null");
    awaitCopy(b, "2", "null");
  }
}
