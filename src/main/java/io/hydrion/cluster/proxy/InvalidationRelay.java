package io.hydrion.cluster.proxy;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.tracking.Cause;
import io.hydrion.execution.tracking.Tracking;
import java.util.function.Supplier;

/**
 * Relays invalidation messages from other nodes to proxy clients that use client-side caching.
 * Thread-safe.
 */
record InvalidationRelay(Tracking tracking, Supplier<TopologyView> view) implements Feeds.Relay {
  /*
   * A proxy node tracks keys for its own clients, and gets the names of all changed keys. The node
   * that runs a forwarded read cannot track it, because connections between nodes are shared and
   * short-lived.
   */

  /** Whether the command is CLIENT TRACKING ON. */
  static boolean isNeededBy(Request request) {
    return request.command().fullName().equals("client|tracking") && request.is(2, "on");
  }

  @Override
  public String option() {
    return "cluster-invalidations";
  }

  @Override
  public boolean isWanted() {
    return tracking.hasClusterClients();
  }

  @Override
  public void deliver(byte[] push) {
    tracking.receive(push);
  }

  /**
   * After messages from a node were lost, invalidates cached keys in all slots that the node owns.
   */
  @Override
  public void missed(Node from) {
    if (isWanted()) {
      tracking.invalidateSlots(view.get().topology().slots(from.id()), Cause.Kind.REMOTE);
    }
  }
}
