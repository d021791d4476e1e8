package io.hydrion.cluster;

import io.hydrion.cluster.proxy.DatabaseArguments;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;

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
    /** Redirect with ASK, because the slot is migrating and the key belongs on the target node. */
    ASK,
    /** The keys are on two nodes, while their slot is being moved. */
    TRY_AGAIN,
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
  private final Entry entry = new Entry();
  private int slot = NONE;
  private boolean isCrossing;
  private boolean hasSeveral;
  private boolean isChannel;

  // The location of the first key's name in its command's buffer.
  private byte[] first = Bytes.EMPTY;
  private int firstOffset;
  private int firstLength;

  private int missing;
  private int existing;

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
      first = request.bytes(argument);
      firstOffset = request.offset(argument);
      firstLength = request.length(argument);
    } else if (slot != keySlot) {
      isCrossing = true;
      return;
    } else if (!hasSeveral) {
      hasSeveral =
          request.length(argument) != firstLength
              || !Bytes.equal(
                  first,
                  firstOffset,
                  request.bytes(argument),
                  request.offset(argument),
                  firstLength);
    }
    if (view.topology().target(slot) != null && !isChannel) {
      if (exists(request, request.key(argument, entry))) {
        existing++;
      } else {
        missing++;
      }
    }
  }

  /** Whether a key is on this node. */
  private static boolean exists(Request request, Entry entry) {
    Partition partition =
        request.keyspace().shardOfSlot(entry.slot()).partition(request.db().index());
    return partition != null && partition.find(entry) && !request.db().isExpired(entry);
  }

  /**
   * Makes the routing decision, once all of the command's keys have been added.
   *
   * @param isUp whether the node may serve its slots at all
   * @param isSynced whether, as a replica, it has the data of its primary
   * @param mayReadWhenDown as {@code cluster-allow-reads-when-down} says
   * @param mayPublishWhenDown as {@code cluster-allow-pubsubshard-when-down} says
   */
  Verdict decide(
      Request request,
      boolean isUp,
      boolean isSynced,
      boolean mayReadWhenDown,
      boolean mayPublishWhenDown) {
    if (slot == NONE) {
      return Verdict.RUN;
    }
    Node owner = view.topology().owner(slot);
    if (owner == null) {
      return Verdict.NOT_SERVED;
    } else if (isCrossing) {
      return Verdict.CROSS_SLOT;
    } else if (!isUp) {
      if (isChannel ? !mayPublishWhenDown : !mayReadWhenDown) {
        return Verdict.DOWN;
      } else if (!isChannel && request.isWrite()) {
        return Verdict.READS_ONLY;
      }
    }
    Node target = view.topology().target(slot);
    if (target != null && (view.isSelf(owner) || view.isSelf(target))) {
      // Allow key migration commands on both nodes of a migrating slot, because redis-cli --cluster
      // fix may move keys back to the owner.
      if (request.command().has(CommandTrait.MIGRATES_KEYS)
          || request.command().has(CommandFlags.ASKING)) {
        return Verdict.RUN;
      } else if (usesOtherDatabase(request)) {
        // As in Valkey, reject a cross-database command while its slot migrates, because the key in
        // the other database may be on either node.
        return Verdict.TRY_AGAIN;
      } else if (view.isSelf(owner)) {
        return missing == 0 ? Verdict.RUN : existing > 0 ? Verdict.TRY_AGAIN : Verdict.ASK;
      } else if (request.session().isAsking()) {
        return hasSeveral && missing > 0 ? Verdict.TRY_AGAIN : Verdict.RUN;
      }
    }
    if (view.isSelf(owner)) {
      return Verdict.RUN;
    } else if (!isReplicaFor(owner, request)) {
      return Verdict.MOVED;
    }
    return isChannel || isSynced ? Verdict.RUN : Verdict.NOT_SYNCED;
  }

  private boolean usesOtherDatabase(Request request) {
    int selected = request.db().index();
    boolean[] found = {false};
    DatabaseArguments.forEachNamed(
        request,
        view.topology().stores(),
        named -> found[0] |= named != DatabaseArguments.UNKNOWN && named != selected);
    return found[0];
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
