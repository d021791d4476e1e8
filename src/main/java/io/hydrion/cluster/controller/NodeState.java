package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.NodeInfo;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The leader's state for one node, derived from its heartbeats. */
final class NodeState {
  @Nullable Heartbeat report;
  long heardNanos;

  /** When the node's first heartbeat arrived. */
  long firstHeardNanos;

  /**
   * When the node's second-to-last heartbeat arrived. Its latest heartbeat was created after this
   * time.
   */
  long heardBeforeNanos;

  long leaseEndNanos;

  /** When the node last owned slots; null if it has owned none under this leader. */
  @Nullable Long ownedNanos;

  /** Whether the node's lease is no longer renewed, because a replica is about to take over. */
  boolean isRevoked;

  /** Whether the node has restarted as a primary, possibly without its keys. */
  boolean isRestarted;

  /** When the node's last restart was noticed; null if it has not restarted under this leader. */
  @Nullable Long restartedNanos;

  /** The epoch of the topology at that time. */
  long restartedEpoch;

  /** Whether the node rejects writes because of a disk error, or would do so as a primary. */
  boolean refusesWrites;

  /**
   * The replicas that the latest proposed topology changes mark as in sync. Those changes may not
   * be committed yet.
   */
  Set<String> proposedInSync = Set.of();

  /**
   * The epoch at which this replica last fell out of sync or may have lost data. Its primary's
   * heartbeats from older epochs cannot prove that it is in sync.
   */
  long suspectEpoch;

  /**
   * Whether the node has sent a heartbeat from a different address than the one in the topology.
   */
  boolean hasMoved;

  /**
   * A second process that uses this node's ID, and the time of its last heartbeat; null if there
   * has been none.
   */
  @Nullable NodeInfo duplicate;

  long duplicateNanos;
}
