package io.hydrion.cluster;

import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.Topology;

/** Helps tests to wait for a change in an in-process cluster. */
final class LocalQuorums {
  private LocalQuorums() {}

  /**
   * Returns the latest topology, once all nodes have been given it. {@link LocalQuorum#topology}
   * shows a change earlier, when the new owner of a slot may still answer MOVED.
   */
  static Topology deliveredTopology(LocalQuorum quorum) {
    synchronized (quorum) { // it holds this lock while it notifies the nodes
      return quorum.topology();
    }
  }
}
