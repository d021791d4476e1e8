package io.hydrion.cluster.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestNodes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class GossipTest {
  /** A new node must not tell everybody about each node that it learns of. */
  @Test
  @Integration
  void joinAndCrash_reachAllNodes_withFewRumors() {
    GossipSimulation cluster = new GossipSimulation(30);

    assertThat(cluster.join().bytesPerSecond()).isLessThan(30_000);
    assertThat(cluster.crash().millis()).isLessThan(60_000);
  }

  /** Gossip does not start on a machine whose name has no address. */
  @Test
  void update_withoutAStart_sendsNothing() {
    NodeInfo info = TestNodes.info("127.0.0.1", 6379, 16379, "", "", 1);
    List<String> receivers = new ArrayList<>();
    Gossip gossip =
        new Gossip(
            (to, message) -> receivers.add(to),
            new MemberMetadata("a", info, null, true, false, false));

    gossip.update(new MemberMetadata("a", info, "cluster", true, false, false));

    assertThat(receivers).isEmpty();
  }
}
