package io.hydrion.cluster.topology;

import io.hydrion.util.Slots;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.BitSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A change of the {@link Topology}, proposed by any node and applied by all in the same order. */
public sealed interface TopologyChange {
  /** Describes a change that the leader has decided on in a sentence, for the server log. */
  default String describe() {
    return switch (this) {
      case Join c -> "Node " + c.id + " has joined, or has new details";
      case Prune c -> "Node " + c.id + " has been forgotten: it is gone, and not needed";
      case Upgrade c -> "The cluster has version " + c.version;
      case LeaseLength c -> "The timeout of all nodes is " + c.millis + " ms";
      case LongerLeasesExpired c -> "No lease is longer than " + c.millis + " ms any more";
      case Reassign c -> role(c.id, c.primary);
      case Replicate c -> role(c.id, c.primary);
      case Promote c -> "Replica " + c.id + " has been promoted" + (c.isForced ? " by force" : "");
      case Recover c -> "Unclean recovery: " + c.loss;
      case Place c -> "The slots belong to " + String.join(", ", c.slots.keySet());
      case Failed c -> "Node " + c.id + (c.hasFailed ? " has failed" : " is back");
      default -> toString();
    };
  }

  private static String role(String id, @Nullable String primary) {
    return "Node " + id + (primary == null ? " is a primary" : " replicates " + primary);
  }

  /** Adds a node, or updates its details: addresses, names, zone, weight. */
  record Join(String id, NodeInfo info) implements TopologyChange {}

  /** Adds a node that has left. The keys that it still has are marked as stale copies. */
  record Rejoin(String id, NodeInfo info) implements TopologyChange {}

  /** Removes a node that has no slots and no replicas. It stays out until it rejoins. */
  record Forget(String id) implements TopologyChange {}

  /**
   * Like {@link Forget}, for an empty primary: the given slots lose their owner, and its replicas
   * become primaries.
   */
  record Withdraw(String id, BitSet slots) implements TopologyChange {}

  /**
   * Removes a node that {@link Topology#isExpendable}. If it turns up after all, it joins again.
   */
  record Prune(String id) implements TopologyChange {}

  /**
   * Raises the cluster's {@link Topology#version}, provided that all nodes support the new version.
   */
  record Upgrade(int version) implements TopologyChange {}

  /** Sets {@link Topology#leaseMillis}, and raises {@link Topology#longestLeaseMillis} to it. */
  record LeaseLength(int millis) implements TopologyChange {
    public LeaseLength {
      if (millis <= 0) {
        throw new IllegalArgumentException("not the length of a lease: " + millis);
      }
    }
  }

  /**
   * Lowers {@link Topology#longestLeaseMillis} to the current lease duration once all longer leases
   * have expired. Ignored if the duration has changed again.
   */
  record LongerLeasesExpired(long millis) implements TopologyChange {}

  /**
   * Takes a replica away from its primary, provided that it is {@link Topology#isSpare spare}.
   *
   * @param primary its next primary; null: it becomes a primary itself, and deletes its keys
   */
  record Reassign(String id, @Nullable String primary) implements TopologyChange {}

  /**
   * Gives slots to a primary.
   *
   * @param to null: nobody serves them
   * @param isPinned whether an operator chose this assignment; unpinned slots may be rebalanced
   */
  record Assign(BitSet slots, @Nullable String to, boolean isPinned) implements TopologyChange {}

  /**
   * Changes {@link Topology#splitSlots}. Only the Raft logs of earlier builds split a slot.
   *
   * @param to null: the owner has all keys again
   */
  record Split(int slot, @Nullable String to) implements TopologyChange {
    public Split {
      if (slot < 0 || slot >= Slots.COUNT) {
        throw new IllegalArgumentException("not a slot: " + slot);
      }
    }
  }

  /**
   * Transfers slots to a primary that has already received their keys. Idempotent.
   *
   * @param isPinned as in {@link Assign}
   */
  record CommitMigration(BitSet slots, String from, String to, boolean isPinned)
      implements TopologyChange {}

  /**
   * Makes a node without slots a replica.
   *
   * @param primary null: it becomes a primary without slots
   */
  record Replicate(String id, @Nullable String primary) implements TopologyChange {}

  /**
   * A replica takes over all slots and the other replicas of its primary, which becomes its
   * replica.
   *
   * @param isForced whether to promote a replica that is not known to have all writes
   * @param offset how much of the replication stream it has, see {@link Node#departureOffset}
   */
  record Promote(String id, boolean isForced, long offset) implements TopologyChange {}

  /**
   * Lets a node serve the slots of its cluster shard although it may lack acknowledged writes, and
   * adds that to {@link Topology#possibleLosses}.
   *
   * @param id the primary itself, or one of its replicas
   * @param offset as in {@link Promote}
   * @param loss what may have been lost, for the operator
   */
  record Recover(String id, String primary, long offset, String loss) implements TopologyChange {
    /** Returns a copy whose description begins with the time. */
    public Recover at(Instant time) {
      return new Recover(
          id, primary, offset, "At " + time.truncatedTo(ChronoUnit.SECONDS) + ", " + loss);
    }
  }

  /** Removes the entries of {@link Topology#possibleLosses} up to an epoch. */
  record ClearLosses(long epoch) implements TopologyChange {}

  /**
   * Like {@link Promote}, but requested by the old primary: it has stopped serving, and the replica
   * has all writes.
   */
  record SwitchOver(String primary, String replica, long offset) implements TopologyChange {}

  /** Replaces the cluster configuration file shared by all nodes; see {@link Topology#file}. */
  record Configure(String file) implements TopologyChange {}

  /** A primary begins to receive the keys of slots, see {@link UnownedSlots}. */
  record Receive(BitSet slots, String id) implements TopologyChange {}

  /**
   * A primary abandons its unfinished import of the given slots, which then can no longer be handed
   * over to it.
   */
  record Abandon(BitSet slots, String id) implements TopologyChange {}

  /**
   * Sets entries of {@link Topology#shared}.
   *
   * @param expected the values that entries must have, or the change is refused; empty for none
   */
  record Share(Map<String, String> values, Map<String, String> expected) implements TopologyChange {
    /**
     * The error when a shared entry does not have the expected value, because another node has
     * changed it.
     */
    public static final String CONFLICT = "ERR Another node has changed the same user, try again";
  }

  /** Gives the primaries of a new cluster their slots, all in one step. */
  record Place(Map<String, BitSet> slots) implements TopologyChange {}

  /**
   * Restores the topology, as the first change of the replacement cluster in a recovery. It leaves
   * out {@link Topology#shared}, which may be too large for one change.
   */
  record Restore(Topology base) implements TopologyChange {
    public Restore {
      base = base.withoutShared();
    }
  }

  record Failed(String id, boolean hasFailed) implements TopologyChange {}

  /**
   * States which replicas of a primary have all acknowledged writes.
   *
   * @param offset the primary's, see {@link Node#departureOffset}
   */
  record InSync(String primary, Set<String> replicas, long offset) implements TopologyChange {}
}
