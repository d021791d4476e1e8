package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN;
import static io.hydrion.config.Directives.CLUSTER_ALLOW_READS_WHEN_DOWN;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;

/**
 * Decides on which node a command or transaction must run. Used while the command's keys are
 * locked.
 */
final class Routing implements Request.Route {
  private static final int NONE = -1;

  /** The routing decision for a command: run it here, redirect it, or reject it. */
  enum Verdict {
    RUN,
    /** Redirect with MOVED, because another node owns the slot. */
    MOVED,
    /** The slot is {@linkplain Topology#splitSlots split} between two nodes. */
    SPLIT,
    /** This replica could serve the read, but lacks the data. */
    NOT_SYNCED,
    CROSS_SLOT,
    NOT_SERVED,
    DOWN,
    READS_ONLY;

    boolean isDown() {
      return this == NOT_SERVED || this == DOWN || this == READS_ONLY;
    }
  }

  private final TopologyView view;
  private int slot = NONE;
  private boolean isCrossing;
  private boolean isChannel;

  Routing(TopologyView view) {
    this.view = view;
  }

  /** The hash slot of the command's keys; negative if it has no keys. */
  int slot() {
    return slot;
  }

  @Override
  public void add(Request request, int argument) {
    int keySlot = request.slot(argument);
    isChannel |= request.command().has(CommandFlags.PUBSUB);
    if (slot == NONE) {
      slot = keySlot;
    }
    isCrossing |= slot != keySlot;
  }

  /**
   * Makes the routing decision, once all of the command's keys have been added.
   *
   * @param isUp whether the node may serve its slots at all
   * @param isSynced whether, as a replica, it has the data of its primary
   */
  Verdict decide(Request request, boolean isUp, boolean isSynced, Settings settings) {
    if (slot == NONE) {
      return Verdict.RUN;
    }
    Node owner = view.topology().owner(slot);
    if (owner == null) {
      return Verdict.NOT_SERVED;
    } else if (isCrossing) {
      return Verdict.CROSS_SLOT;
    } else if (!isUp) {
      if (!settings.get(
          isChannel ? CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN : CLUSTER_ALLOW_READS_WHEN_DOWN)) {
        return Verdict.DOWN;
      } else if (!isChannel && request.isWrite()) {
        return Verdict.READS_ONLY;
      }
    }
    if (view.isSelf(owner)) {
      // The other node of a split slot returns its keys with RESTORE-ASKING.
      return view.topology().splitSlots().containsKey(slot)
              && !isChannel
              && !request.command().has(CommandFlags.ASKING)
          ? Verdict.SPLIT
          : Verdict.RUN;
    } else if (!isReplicaFor(owner, request)) {
      return Verdict.MOVED;
    }
    return isChannel || isSynced ? Verdict.RUN : Verdict.NOT_SYNCED;
  }

  private boolean isReplicaFor(Node owner, Request request) {
    Node self = view.self();
    Session session = request.session();
    // Another node's SPUBLISH was meant for the primary, from which it reaches all replicas.
    return self != null
        && !(isChannel && session.peer() == Session.Peer.NODE)
        && owner.id().equals(self.primary())
        && (isChannel || (session.cluster().readsFromReplicas() && !request.isWrite()));
  }
}
