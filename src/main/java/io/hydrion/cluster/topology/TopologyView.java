package io.hydrion.cluster.topology;

import static io.hydrion.config.Directives.CLUSTER_REQUIRE_FULL_COVERAGE;

import io.hydrion.config.Settings;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A cluster topology from the perspective of one of its nodes. Immutable. */
public final class TopologyView {
  private final Topology topology;
  private final @Nullable Node self;
  private final BitSet served;
  private final boolean isUp;
  private final boolean hasAllSlots;
  private final boolean hasLeft;
  private final Set<String> replicasInSync;

  /** Slots that are being handed over: commands wait until it is clear who serves them. */
  private final BitSet held;

  public TopologyView(Topology topology, String id, Settings settings, BitSet held) {
    this.topology = topology;
    this.held = held;
    self = topology.node(id);
    hasLeft = self == null && topology.left().contains(id);
    replicasInSync =
        topology.replicas(id).stream()
            .filter(Node::isInSync)
            .map(Node::id)
            .collect(Collectors.toUnmodifiableSet());
    int covered = topology.liveSlots().cardinality();
    hasAllSlots =
        topology.slotOwners().stream().allMatch(this::isSelf) && topology.splitSlots().isEmpty();
    isUp =
        (self != null || hasLeft)
            && covered > 0
            && (covered == Slots.COUNT || !settings.get(CLUSTER_REQUIRE_FULL_COVERAGE));
    served = isUp ? topology.slots(id) : new BitSet();
    served.andNot(held);
    topology.splitSlots().keySet().forEach(served::clear);
  }

  public Topology topology() {
    return topology;
  }

  /** This node's entry in the topology, or null if it is not listed. */
  public @Nullable Node self() {
    return self;
  }

  /** Whether the node has left the cluster. It may still tell clients where to go. */
  public boolean hasLeft() {
    return hasLeft;
  }

  /** The node's replicas that may take over, by their ids. */
  public Set<String> replicasInSync() {
    return replicasInSync;
  }

  /**
   * Whether this node runs all commands on a slot: it owns the slot, and is not handing it over.
   */
  public boolean serves(int slot) {
    return served.get(slot);
  }

  /** Whether commands on any slot are paused for a handover. */
  public boolean isHolding() {
    return !held.isEmpty();
  }

  /** Whether a command on the keys of all nodes might miss some, or find them twice. */
  public boolean mayMissKeys() {
    return isHolding() || !topology.splitSlots().isEmpty();
  }

  /**
   * The slots whose keys no command lists or counts here, because this cluster shard is still
   * receiving them, or has given them up.
   */
  public BitSet hiddenSlots() {
    BitSet hidden = new BitSet();
    if (self != null) {
      String primary = Objects.requireNonNullElse(self.primary(), self.id());
      hidden.or(topology.copies(primary).incoming());
      hidden.or(topology.copies(primary).stale());
      hidden.andNot(topology.slots(primary));
    }
    return hidden;
  }

  /** Whether commands on the given slot are paused for a handover. */
  public boolean isHeld(int slot) {
    return slot >= 0 && held.get(slot) && isSelf(topology.owner(slot));
  }

  /** Whether this node has stopped serving any slot that it served in the earlier view. */
  public boolean lacksSlotsOf(TopologyView before) {
    BitSet lost = (BitSet) before.served.clone();
    lost.andNot(served);
    return !lost.isEmpty();
  }

  /** Whether no other node has keys that clients may see. */
  public boolean hasAllSlots() {
    return hasAllSlots;
  }

  /** Whether enough slots are served for the cluster to be of use. */
  public boolean isUp() {
    return isUp;
  }

  /** Whether a node is this one. */
  public boolean isSelf(@Nullable Node node) {
    return self != null && node != null && self.id().equals(node.id());
  }
}
