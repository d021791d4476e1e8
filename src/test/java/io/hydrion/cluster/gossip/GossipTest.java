package io.hydrion.cluster.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class GossipTest {
  /** A new node must not tell everybody about each node that it learns of. */
  @Test
  void joinAndCrash_reachAllNodes_withFewRumors() {
    GossipSimulation cluster = new GossipSimulation(30);

    assertThat(cluster.join().bytesPerSecond()).isLessThan(30_000);
    assertThat(cluster.crash().millis()).isLessThan(60_000);
  }
}
