package io.hydrion.cluster.controller;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decides which nodes are primaries and which are replicas, and forgets nodes that are gone. */
final class RoleAssignment {
  /*
   * Only a node that has been replaced is forgotten, so that an operator can see that a machine is
   * missing.
   */

  /**
   * A new cluster assigns slots only when no node has joined for the lease period divided by this
   * number.
   */
  private static final int QUIET = 2;

  /**
   * The number of lease periods that a new cluster waits for its voters and replicas before it
   * serves anyway.
   */
  private static final int FORMING_LEASES = 20;

  /**
   * The number of lease periods that a node must be silent before a new node at its address
   * replaces it.
   */
  private static final int REPLACED_LEASES = 10;

  /**
   * The number of lease periods that a dead node stays in the topology if its replacement has a
   * different address.
   */
  private static final int FORGET_LEASES = 100;

  /**
   * The number of lease periods that a node has to leave the cluster after giving away its slots.
   * After that it is made a replica.
   */
  private static final int LEAVE_LEASES = 30;

  private final NodeStates nodes;
  private final VoterSelection voters;
  private int known;

  /** When the number of nodes last changed. */
  private long joinedNanos;

  RoleAssignment(NodeStates nodes, VoterSelection voters, long nowNanos) {
    this.nodes = nodes;
    this.voters = voters;
    joinedNanos = nowNanos;
  }

  /** Notes whether nodes have joined, so that roles are assigned only once that has stopped. */
  void observe(Topology topology, long nowNanos) {
    if (known != topology.nodes().size()) {
      known = topology.nodes().size();
      joinedNanos = nowNanos;
    }
  }

  /**
   * Assigns the slots of a new cluster, and makes nodes without slots replicas of primaries that
   * lack replicas.
   */
  void place(Topology topology, long nowNanos, List<TopologyChange> changes) {
    if (!nodes.rules().places() || nowNanos - joinedNanos < nodes.rules().leaseNanos() / QUIET) {
      return;
    }
    Collection<Node> alive = topology.nodes().stream().filter(node -> !node.hasFailed()).toList();
    if (topology.isReplicationGroup()) {
      placeGroup(topology, alive, nowNanos, changes);
      return;
    } else if (topology.nodes().stream().noneMatch(node -> topology.hasSlots(node.id()))) {
      form(topology, alive, nowNanos, changes);
      return;
    } else if (alive.stream()
        .anyMatch(node -> nodes.get(node.id()).heardNanos - joinedNanos <= 0)) {
      // Assign no roles until every node has sent a heartbeat since the last join, because the new
      // node may replace one whose failure is still undetected.
      return;
    }
    List<Node> primaries = new ArrayList<>();
    List<Node> idle = new ArrayList<>();
    for (Node node : alive) {
      if (node.isPrimary() && !isLeaving(node, topology, nowNanos)) {
        boolean isUsed = topology.servesKeys(node.id()) || !topology.replicas(node.id()).isEmpty();
        (isUsed ? primaries : idle).add(node);
      }
    }
    // A cluster shard whose primary has failed still counts: it needs a new node as its replica.
    int shards =
        (int)
            topology.nodes().stream()
                .filter(node -> primaries.contains(node) || topology.hasSlots(node.id()))
                .count();
    int missing = Placement.primaryCount(alive.size(), nodes.rules().replicas()) - shards;
    if (nodes.rules().rebalances()) {
      List<Node> next = Placement.morePrimaries(primaries, idle, missing);
      primaries.addAll(next); // the existing primaries will migrate slots to the new ones
      idle.removeAll(next);
      missing -= next.size();
    }
    // If too few nodes remain to form a primary with replicas, use them as extra replicas.
    boolean areFew = nodes.rules().rebalances() || idle.size() <= nodes.rules().replicas();
    ToIntFunction<Node> enough =
        node -> areFew || node.info().weight() == 0 ? Integer.MAX_VALUE : nodes.rules().replicas();
    TopologyChange next = Placement.nextReplica(topology, idle, primaries, enough);
    if (next != null) {
      changes.add(next);
      return; // assign one replica at a time, because each choice affects the next
    }
    if (nodes.rules().rebalances()) {
      // With cluster-replicas 0, never turn a surplus replica into a new primary, because an
      // operator must have added it on purpose.
      rebalanceReplicas(topology, primaries, nodes.rules().replicas() > 0 && missing > 0, changes);
    }
  }

  /** Makes all nodes of a replication group but its witnesses replicas of one primary. */
  private void placeGroup(
      Topology topology, Collection<Node> alive, long nowNanos, List<TopologyChange> changes) {
    Node primary = groupPrimary(topology);
    if (primary == null || primary.hasFailed()) {
      return;
    }
    for (Node node : alive) {
      if (node.isPrimary() && !node.equals(primary) && !node.info().isWitness()) {
        changes.add(new TopologyChange.Replicate(node.id(), primary.id()));
      }
    }
    if (changes.isEmpty() && topology.slots().isEmpty() && mayBegin(topology, alive, nowNanos)) {
      changes.add(new TopologyChange.Place(Map.of(primary.id(), Slots.all())));
    }
  }

  /**
   * Returns the primary of a replication group. A new group prefers a node that has existing data,
   * so the result is null until all nodes have reported.
   */
  private @Nullable Node groupPrimary(Topology topology) {
    List<Node> able = topology.nodes().stream().filter(node -> !node.info().isWitness()).toList();
    for (Node node : able) {
      if (topology.hasSlots(node.id()) || !topology.replicas(node.id()).isEmpty()) {
        return node;
      }
    }
    if (able.stream().anyMatch(node -> nodes.offset(node.id()) == Heartbeat.LOADING)) {
      return null;
    }
    return able.stream()
        .max(
            Comparator.<Node, Boolean>comparing(
                    node -> requireNonNull(nodes.get(node.id()).report).hasLoadedData())
                .thenComparing(node -> !node.hasFailed())
                .thenComparing(Successors.BY_PRIORITY.reversed()))
        .orElse(null);
  }

  /** Gives the nodes of a new sharded cluster their roles, and then their slots. */
  private void form(
      Topology topology, Collection<Node> alive, long nowNanos, List<TopologyChange> changes) {
    List<Node> primaries = Placement.primaries(topology, alive, nodes.rules().replicas());
    List<Node> idle =
        alive.stream()
            .filter(node -> node.isPrimary() && !primaries.contains(node))
            .filter(node -> topology.replicas(node.id()).isEmpty())
            .toList();
    TopologyChange next =
        Placement.nextReplica(topology, idle, primaries, node -> nodes.rules().replicas());
    if (next != null) {
      changes.add(next);
      return;
    }
    if (mayBegin(topology, alive, nowNanos)) {
      Map<String, BitSet> slots = Placement.slots(topology, primaries);
      if (slots.values().stream().anyMatch(share -> !share.isEmpty())) {
        changes.add(new TopologyChange.Place(slots));
      }
    }
  }

  /**
   * Whether a new cluster is ready to have its slots assigned. This is the last step of forming it,
   * so that it can survive a failure from its first write on.
   */
  private boolean mayBegin(Topology topology, Collection<Node> alive, long nowNanos) {
    Set<String> upToDate =
        alive.stream()
            .map(Node::id)
            .filter(
                id -> {
                  Heartbeat it = nodes.get(id).report;
                  return it != null && it.epoch() == topology.epoch();
                })
            .collect(Collectors.toSet());
    if (!nodes.rules().isSeedMajority().test(upToDate)) {
      return false; // a minority of the seeds must not start serving; see ClusterMerger
    }
    boolean isReady =
        !voters.areTooFew() && alive.stream().allMatch(node -> node.isPrimary() || node.isInSync());
    return isReady || nowNanos - joinedNanos > FORMING_LEASES * nodes.rules().leaseNanos();
  }

  private boolean isLeaving(Node node, Topology topology, long nowNanos) {
    Long owned = nodes.get(node.id()).ownedNanos;
    return node.info().weight() == 0
        && !topology.hasSlots(node.id())
        && owned != null
        && nowNanos - owned < LEAVE_LEASES * nodes.rules().leaseNanos();
  }

  /** Moves a surplus replica to a primary that lacks one, or else makes it a new primary. */
  private void rebalanceReplicas(
      Topology topology, List<Node> primaries, boolean lacksPrimary, List<TopologyChange> changes) {
    for (Node primary : primaries) {
      List<Node> replicas =
          topology.replicas(primary.id()).stream()
              .filter(node -> !node.hasFailed() && nodes.takesWrites(node))
              .toList();
      if (replicas.size() <= nodes.rules().replicas()) {
        continue;
      }
      for (Node spare : Placement.sparesInOrder(primary, replicas)) {
        Node needy = Placement.primaryFor(spare, topology, primaries, nodes.rules().replicas());
        boolean mayLead =
            lacksPrimary && spare.info().weight() > 0 && !spare.info().refusesFailover();
        if (topology.isSpare(spare) && (needy != null || mayLead)) {
          changes.add(new TopologyChange.Reassign(spare.id(), needy == null ? null : needy.id()));
          return;
        }
      }
    }
  }

  /**
   * Whether a dead node can be removed because it has been replaced, either by a node at its
   * address or by a replica in its cluster shard. The latter applies only with seeds; otherwise an
   * operator assigned the node's role, which removal would discard.
   */
  boolean mayForget(Node node, Topology topology, long nowNanos) {
    String primary = node.primary();
    if (!nodes.isSilent(node.id(), nowNanos, REPLACED_LEASES)
        || !topology.isExpendable(node.id())
        || (primary != null && !nodes.serves(primary, nowNanos))) {
      return false;
    }
    String address = node.info().address();
    return topology.nodes().stream()
            .anyMatch(other -> !other.hasFailed() && other.info().address().equals(address))
        || (nodes.rules().places()
            && nodes.isOverdue(node.id(), nowNanos, FORGET_LEASES)
            && (primary == null || topology.replicas(primary).stream().anyMatch(Node::isInSync)));
  }
}
