package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Chooses the Raft voters, and the next leader among them. */
public final class VoterSelection {
  /**
   * The number of voters needed to survive one failure. A new cluster starts serving with this
   * many, and adds the rest later.
   */
  static final int VOTERS_FOR_A_FAILURE = 3;

  /**
   * The number of lease periods after its start during which a node is considered slow because its
   * JVM is warming up.
   */
  private static final int WARM_UP_LEASES = 30;

  /** The number of lease periods that a voter may be silent before another node takes its place. */
  private static final int VOTER_LEASES = 5;

  private final NodeStates nodes;
  private boolean lacksVoters;

  VoterSelection(NodeStates nodes) {
    this.nodes = nodes;
  }

  /** Whether the cluster is still adding the voters that it needs to survive a failure. */
  boolean areTooFew() {
    return lacksVoters;
  }

  /**
   * Chooses the Raft voters. A voter that shuts down keeps its vote like a crashed one: it may be
   * back soon, and leadership cannot be transferred during a membership change.
   *
   * @return a set that differs from the current voters by at most one node
   */
  public Set<String> next(Topology topology, Set<String> current, String self, long nowNanos) {
    List<Node> able =
        topology.nodes().stream()
            .filter(
                node ->
                    current.contains(node.id())
                        ? !nodes.isOverdue(node.id(), nowNanos, VOTER_LEASES)
                        : !node.hasFailed() && nodes.answers(node.id(), nowNanos))
            .toList();
    // Size the voter set by the number of live nodes, but do not shrink it below three just because
    // a node is down.
    int count =
        Placement.voterCount(
            Math.max(able.size(), Math.min(topology.nodes().size(), VOTERS_FOR_A_FAILURE)));
    Set<String> wanted = Placement.voters(able, current, self, count);
    lacksVoters = !current.containsAll(wanted) && current.size() < VOTERS_FOR_A_FAILURE;
    if (topology.slots().isEmpty()
        && !nodes
            .rules()
            .isSeedMajority()
            .test(topology.nodes().stream().map(Node::id).collect(Collectors.toSet()))) {
      return current; // the founder may still dissolve this cluster; see ClusterMerger
    }
    Set<String> next = new HashSet<>(current);
    for (String id : wanted) {
      if (!current.contains(id)) {
        next.add(id);
        return next;
      }
    }
    // Remove a live voter only when all voters are live, because the silent ones may never return.
    boolean doAllAnswer = current.stream().allMatch(id -> nodes.answers(id, nowNanos));
    current.stream()
        .filter(id -> !wanted.contains(id))
        .filter(
            id ->
                topology.node(id) == null
                    || (current.size() > count && (doAllAnswer || !nodes.answers(id, nowNanos))))
        .filter(id -> hasMajorityWithout(id, current, nowNanos))
        // First remove voters that have left the cluster, because they may be stopped at any
        // moment.
        .min(
            Comparator.<String, Boolean>comparing(id -> topology.node(id) != null)
                .thenComparing(self::equals))
        .ifPresent(next::remove);
    return next;
  }

  private boolean hasMajorityWithout(String voter, Set<String> voters, long nowNanos) {
    long alive =
        voters.stream().filter(id -> !id.equals(voter) && nodes.answers(id, nowNanos)).count();
    return alive > (voters.size() - 1) / 2;
  }

  /**
   * Chooses the next leader: the most recently heard voter that is not shutting down. Freshly
   * started voters come last, because their JVM is cold and leases could expire before they lead.
   */
  public String nextLeader(Set<String> voters, long nowNanos) {
    return Collections.min(
        voters,
        Comparator.<String, Boolean>comparing(id -> nodes.isSilent(id, nowNanos, 1))
            .thenComparingLong(id -> warmUpNanosLeft(nodes.get(id), nowNanos))
            .thenComparingLong(id -> nowNanos - nodes.get(id).heardNanos));
  }

  private long warmUpNanosLeft(NodeState node, long nowNanos) {
    Long since = node.isRestarted ? Long.valueOf(nowNanos) : node.restartedNanos;
    return since == null
        ? 0
        : Math.max(0, since + WARM_UP_LEASES * nodes.rules().leaseNanos() - nowNanos);
  }
}
