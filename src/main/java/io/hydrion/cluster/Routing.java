package io.hydrion.cluster;

import io.hydrion.execution.Request;
import io.hydrion.model.Flags;
import io.hydrion.session.Session;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Where a command, or a transaction, has to run. Determined under the locks of its keys. */
final class Routing implements Request.Route {
  private static final int NONE = -1;

  /** What a node is to do with a command. */
  enum Verdict {
    RUN,
    /** Another node has the slot. */
    MOVED,
    /** Another node has the key, though not yet the slot. */
    ASK,
    /** The keys are on two nodes, while their slot is being moved. */
    TRY_AGAIN,
    CROSS_SLOT,
    NOT_SERVED,
    DOWN,
    READS_ONLY
  }

  private final View view;
  private final Entry entry = new Entry();
  private int slot = NONE;
  private boolean isCrossing;
  private boolean hasSeveral;
  private boolean isChannel;
  private byte @Nullable [] first;
  private int missing;
  private int existing;

  Routing(View view) {
    this.view = view;
  }

  /** The slot of the keys; negative when there are none. */
  int slot() {
    return slot;
  }

  @Override
  public void add(Request q, int argument) {
    int keySlot = q.slot(argument);
    isChannel |= q.command().has(Flags.PUBSUB);
    if (slot == NONE) {
      slot = keySlot;
      first = q.copy(argument);
    } else if (slot != keySlot) {
      isCrossing = true;
      return;
    } else if (!hasSeveral) {
      hasSeveral = !Arrays.equals(first, q.copy(argument));
    }
    if (view.topology().target(slot) != null && !isChannel) {
      if (exists(q, q.key(argument, entry))) {
        existing++;
      } else {
        missing++;
      }
    }
  }

  private static boolean exists(Request q, Entry e) {
    Partition partition = q.keyspace().shardOfSlot(e.slot()).partition(q.db().index());
    return partition != null && partition.find(e) && !q.db().isExpired(e);
  }

  /**
   * Decides, once all keys have been added.
   *
   * @param isMajority whether the node may serve its slots at all
   * @param mayReadWhenDown as {@code cluster-allow-reads-when-down} says
   * @param mayPublishWhenDown as {@code cluster-allow-pubsubshard-when-down} says
   */
  Verdict decide(
      Request q, boolean isMajority, boolean mayReadWhenDown, boolean mayPublishWhenDown) {
    if (slot == NONE) {
      return Verdict.RUN;
    }
    Node owner = view.topology().owner(slot);
    if (owner == null) {
      return Verdict.NOT_SERVED;
    } else if (isCrossing) {
      return Verdict.CROSS_SLOT;
    } else if (!view.isUp() || !isMajority) {
      if (isChannel ? !mayPublishWhenDown : !mayReadWhenDown) {
        return Verdict.DOWN;
      } else if (!isChannel && q.isWrite()) {
        return Verdict.READS_ONLY;
      }
    }
    Node target = view.topology().target(slot);
    if (target != null && (view.isSelf(owner) || view.isSelf(target))) {
      // Keys may move in either direction: redis-cli --cluster fix brings them back to the owner.
      if (q.command().name().equals("migrate") || q.command().has(Flags.ASKING)) {
        return Verdict.RUN;
      } else if (view.isSelf(owner)) {
        return missing == 0 ? Verdict.RUN : existing > 0 ? Verdict.TRY_AGAIN : Verdict.ASK;
      } else if (q.session().isAsking()) {
        return hasSeveral && missing > 0 ? Verdict.TRY_AGAIN : Verdict.RUN;
      }
    }
    return view.isSelf(owner) || isReplicaFor(owner, q) ? Verdict.RUN : Verdict.MOVED;
  }

  private boolean isReplicaFor(Node owner, Request q) {
    Node self = view.self();
    Session s = q.session();
    return self != null
        && owner.id().equals(self.primary())
        && (isChannel || (s.readsFromReplicas() && !q.isWrite()));
  }
}
