package io.hydrion.cluster.controller;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which node should have which slots and replicas.
 *
 * <p>Slots are placed by consistent hashing with bounded loads: each primary has virtual nodes on
 * the ring of slots, as many as its weight demands, and a slot belongs to the next one whose
 * primary has not got its share yet. An assigned slot stays put while its owner has no more than
 * its share, so no more slots move than the shares require.
 */
public final class Placement {
  /*
   * Each virtual node is a slot range, and clients reread all ranges after a redirection. So there
   * are few of them, and the bound on the load makes the shares even. Plain consistent hashing
   * would need hundreds per primary.
   */

  /** How many virtual nodes a node of average weight has, and so roughly how many slot ranges. */
  private static final int VIRTUAL_NODES = 8;

  private Placement() {}

  /**
   * Computes the ideal assignment of all slots.
   *
   * @param primaries the nodes to place slots on, each with a weight above 0
   * @return each node's slots by node ID; pinned slots stay with their owners
   */
  public static Map<String, BitSet> slots(Topology topology, Collection<Node> primaries) {
    Map<String, BitSet> placed = new TreeMap<>();
    primaries.forEach(node -> placed.put(node.id(), new BitSet(Slots.COUNT)));
    if (placed.isEmpty()) {
      return placed;
    }
    BitSet open = new BitSet(Slots.COUNT);
    open.set(0, Slots.COUNT);
    for (int slot = 0; slot < Slots.COUNT; slot++) {
      Node owner = topology.owner(slot);
      BitSet own = owner == null ? null : placed.get(owner.id());
      if (own != null && topology.isPinned(slot)) {
        open.clear(slot);
        own.set(slot);
      }
    }
    Map<String, Integer> quota = quota(topology, primaries, placed, open.cardinality());
    String[] ring = ring(primaries);
    keep(topology, open, placed, quota, ring, true);
    keep(topology, open, placed, quota, ring, false);
    // The search position on the hash ring. It only advances, because the nodes skipped so far
    // already have their share of slots.
    int at = 0;
    for (int slot = open.nextSetBit(0); slot >= 0; slot = open.nextSetBit(slot + 1)) {
      at = Math.max(at, slot);
      while (quota.getOrDefault(ring[at % Slots.COUNT], 0) == 0) {
        at++;
      }
      take(slot, ring[at % Slots.COUNT], placed, quota);
    }
    return placed;
  }

  /** Slots that one node is to give to another. */
  public record Transfer(BitSet slots, String to) {}

  /**
   * A primary's surplus slots.
   *
   * @param slotsMax how many slots at most
   * @return a transfer to one other node; null if there is no surplus
   */
  public static @Nullable Transfer surplus(Topology topology, String id, int slotsMax) {
    BitSet own = topology.slots(id);
    topology.splitSlots().keySet().forEach(own::clear);
    List<Node> primaries =
        topology.nodes().stream()
            .filter(node -> node.isPrimary() && node.info().weight() > 0)
            .filter(node -> !node.hasFailed() || topology.hasSlots(node.id()))
            .toList();
    for (Map.Entry<String, BitSet> entry : slots(topology, primaries).entrySet()) {
      BitSet slots = entry.getValue();
      slots.and(own);
      Node to = requireNonNull(topology.node(entry.getKey()));
      if (!to.id().equals(id) && !to.hasFailed() && !slots.isEmpty()) {
        while (slots.cardinality() > slotsMax) {
          slots.clear(slots.length() - 1);
        }
        return new Transfer(slots, to.id());
      }
    }
    return null;
  }

  /** Leaves slots with their owners, up to the owners' capacity. */
  private static void keep(
      Topology topology,
      BitSet open,
      Map<String, BitSet> placed,
      Map<String, Integer> quota,
      String[] ring,
      boolean onlyFirstChoice) {
    for (int slot = open.nextSetBit(0); slot >= 0; slot = open.nextSetBit(slot + 1)) {
      Node owner = topology.owner(slot);
      if (owner != null
          && quota.getOrDefault(owner.id(), 0) > 0
          && (!onlyFirstChoice || owner.id().equals(ring[slot]))) {
        take(slot, owner.id(), placed, quota);
        open.clear(slot);
      }
    }
  }

  private static void take(
      int slot, String id, Map<String, BitSet> placed, Map<String, Integer> quota) {
    requireNonNull(placed.get(id)).set(slot);
    quota.merge(id, -1, Integer::sum);
  }

  /**
   * Computes how many of the unplaced slots each node gets, so that the load is balanced by weight.
   */
  private static Map<String, Integer> quota(
      Topology topology, Collection<Node> primaries, Map<String, BitSet> placed, int open) {
    record Share(String id, int weight, int slots) {
      double loadWithNext() {
        return (slots + 1.0) / weight;
      }
    }
    Map<String, Integer> owned = new HashMap<>();
    primaries.forEach(node -> owned.put(node.id(), topology.slots(node.id()).cardinality()));
    var shares =
        new PriorityQueue<Share>(
            Comparator.comparingDouble(Share::loadWithNext)
                // On a tie, a leftover slot stays with its owner, even if a failover changes the
                // order of node IDs.
                .thenComparing(share -> share.slots >= owned.getOrDefault(share.id, 0))
                .thenComparing(Share::id));
    for (Node node : primaries) {
      shares.add(
          new Share(
              node.id(),
              node.info().weight(),
              requireNonNull(placed.get(node.id())).cardinality()));
    }
    Map<String, Integer> quota = new HashMap<>();
    for (int i = 0; i < open; i++) {
      Share least = shares.remove();
      quota.merge(least.id, 1, Integer::sum);
      shares.add(new Share(least.id, least.weight, least.slots + 1));
    }
    return quota;
  }

  /**
   * Returns each slot's preferred owner: the primary with the next virtual node on the hash ring.
   */
  private static String[] ring(Collection<Node> primaries) {
    double average = primaries.stream().mapToInt(node -> node.info().weight()).average().orElse(1);
    @Nullable String[] points = new String[Slots.COUNT];
    for (Node node : primaries.stream().sorted(Comparator.comparing(Node::id)).toList()) {
      long count = Math.max(1, Math.round(VIRTUAL_NODES * node.info().weight() / average));
      for (int i = 0; i < Math.min(count, Slots.COUNT / primaries.size()); i++) {
        byte[] name = (node.id() + '/' + i).getBytes(UTF_8);
        int at = Slots.of(name, 0, name.length);
        // A CRC is linear, so two nodes can collide at all of their points. Each must be on the
        // ring, or the search for its slots would never end.
        while (points[at] != null) {
          at = (at + 1) % Slots.COUNT;
        }
        points[at] = node.id();
      }
    }
    String[] ring = new String[Slots.COUNT];
    String next = "";
    for (int i = 2 * Slots.COUNT - 1; i >= 0; i--) { // two passes, to wrap around the ring
      String point = points[i % Slots.COUNT];
      next = point == null ? next : point;
      ring[i % Slots.COUNT] = next;
    }
    return ring;
  }

  /**
   * The number of primaries that this many nodes allow if each primary gets the configured number
   * of replicas.
   */
  public static int primaryCount(int nodes, int replicas) {
    return Math.max(1, nodes / (replicas + 1));
  }

  /**
   * Which nodes of a new cluster become primaries: as many as can have enough replicas, spread
   * evenly across zones. Those that have replicas already come first.
   */
  public static List<Node> primaries(Topology topology, Collection<Node> nodes, int replicas) {
    List<Node> able =
        nodes.stream().filter(node -> node.isPrimary() && node.info().weight() > 0).toList();
    int count = Math.min(able.size(), primaryCount(nodes.size(), replicas));
    List<Node> chosen = new ArrayList<>(able);
    chosen.removeIf(node -> topology.replicas(node.id()).isEmpty());
    chosen.addAll(morePrimaries(chosen, able, count - chosen.size()));
    return chosen;
  }

  /** Chooses up to {@code count} additional primaries, in the zones with the fewest primaries. */
  static List<Node> morePrimaries(List<Node> primaries, List<Node> candidates, int count) {
    Map<String, Integer> perZone = new HashMap<>();
    primaries.forEach(node -> perZone.merge(node.info().failureDomain(), 1, Integer::sum));
    List<Node> rest = new ArrayList<>(candidates);
    rest.removeIf(node -> primaries.contains(node) || node.info().weight() == 0);
    List<Node> chosen = new ArrayList<>();
    while (chosen.size() < count && !rest.isEmpty()) {
      Node next =
          Collections.min(
              rest,
              Comparator.comparingInt(
                  node -> perZone.getOrDefault(node.info().failureDomain(), 0)));
      rest.remove(next);
      chosen.add(next);
      perZone.merge(next.info().failureDomain(), 1, Integer::sum);
    }
    return chosen;
  }

  /**
   * Makes one of the idle nodes a replica. Zones with the most unpaired nodes go first; otherwise
   * those nodes would end up paired within their own zone.
   *
   * @param enough for each idle node, the replica count at which a primary no longer needs it
   * @return null if no primary needs a replica
   */
  static TopologyChange.@Nullable Replicate nextReplica(
      Topology topology, List<Node> idle, List<Node> primaries, ToIntFunction<Node> enough) {
    ToIntFunction<Node> replicas = primary -> workingReplicas(primary, topology).size();
    int fewest = primaries.stream().mapToInt(replicas).min().orElse(0);
    Map<String, Integer> unpaired = new HashMap<>();
    Stream.concat(idle.stream(), primaries.stream().filter(it -> replicas.applyAsInt(it) == fewest))
        .forEach(node -> unpaired.merge(node.info().failureDomain(), 1, Integer::sum));
    Comparator<Node> order =
        Comparator.comparingInt(node -> -unpaired.getOrDefault(node.info().failureDomain(), 0));
    List<Node> sorted = primaries.stream().sorted(order).toList();
    for (Node node : idle.stream().sorted(order).toList()) {
      Node primary = primaryFor(node, topology, sorted, enough.applyAsInt(node));
      if (primary != null) {
        return new TopologyChange.Replicate(node.id(), primary.id());
      }
    }
    return null;
  }

  private static List<Node> workingReplicas(Node primary, Topology topology) {
    return topology.replicas(primary.id()).stream().filter(node -> !node.hasFailed()).toList();
  }

  /** Whether a primary has replicas only in its own zone, although the cluster has others. */
  static boolean isInOneDomain(Node primary, Topology topology) {
    Predicate<Node> isBeside =
        node -> node.info().failureDomain().equals(primary.info().failureDomain());
    List<Node> replicas = topology.replicas(primary.id());
    return !replicas.isEmpty()
        && replicas.stream().allMatch(isBeside)
        && !topology.nodes().stream().filter(node -> !node.info().isWitness()).allMatch(isBeside);
  }

  /**
   * Returns the primary that most needs this node as a replica: the one with the fewest replicas,
   * preferably one with no copy in the node's zone.
   *
   * @param replicas the desired number of replicas per primary
   * @return null if all primaries have enough
   */
  public static @Nullable Node primaryFor(
      Node node, Topology topology, Collection<Node> primaries, int replicas) {
    Node neediest = null;
    int fewest = replicas;
    boolean isElsewhere = false;
    for (Node primary : primaries) {
      List<Node> others = topology.replicas(primary.id());
      int count = workingReplicas(primary, topology).size();
      Set<String> zones = new HashSet<>(Set.of(primary.info().failureDomain()));
      others.forEach(other -> zones.add(other.info().failureDomain()));
      boolean spreads = !zones.contains(node.info().failureDomain());
      if (!primary.id().equals(node.id())
          && (count < fewest || (count == fewest && neediest != null && spreads && !isElsewhere))) {
        neediest = primary;
        fewest = count;
        isElsewhere = spreads;
      }
    }
    return neediest;
  }

  /**
   * Sorts a primary's replicas in the order in which they may be reassigned. Replicas that are
   * alone in their zone come last.
   */
  static List<Node> sparesInOrder(Node primary, List<Node> replicas) {
    Map<String, Integer> perZone = new HashMap<>(Map.of(primary.info().failureDomain(), 1));
    replicas.forEach(node -> perZone.merge(node.info().failureDomain(), 1, Integer::sum));
    return replicas.reversed().stream()
        .sorted(
            Comparator.comparing(node -> perZone.getOrDefault(node.info().failureDomain(), 0) == 1))
        .toList();
  }

  /** How many nodes of a cluster vote on its topology. */
  static int voterCount(int nodes) {
    return nodes < 3 ? 1 : nodes < 5 ? 3 : nodes < 50 ? 5 : 7;
  }

  /**
   * Chooses the voters: the leader, then nodes spread evenly across zones, preferring current
   * voters.
   *
   * @param able the nodes that answer
   */
  static Set<String> voters(Collection<Node> able, Set<String> current, String leader, int count) {
    Set<String> chosen = new HashSet<>();
    Map<String, Integer> perZone = new HashMap<>();
    while (chosen.size() < Math.min(count, able.size())) {
      Node next =
          able.stream()
              .filter(node -> !chosen.contains(node.id()))
              .min(
                  Comparator.<Node, Boolean>comparing(node -> !node.id().equals(leader))
                      .thenComparing(node -> perZone.getOrDefault(node.info().failureDomain(), 0))
                      // Avoid nodes with weight 0 as voters, because they may be leaving the
                      // cluster.
                      .thenComparing(node -> node.info().weight() == 0)
                      .thenComparing(node -> !current.contains(node.id()))
                      .thenComparing(Node::id))
              .orElseThrow();
      chosen.add(next.id());
      perZone.merge(next.info().failureDomain(), 1, Integer::sum);
    }
    return chosen;
  }
}
