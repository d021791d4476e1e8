package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Makes cluster-wide decisions. Runs on the leader of the voters, for as long as it leads.
 *
 * <p>At most one node serves a slot at any time. A node serves only while it holds a {@link Lease},
 * which the leader renews only if a majority of voters has just confirmed its leadership. A replica
 * takes over only after its primary's lease has expired. A new leader does not know which leases
 * its predecessor granted, so it assumes that every node got the longest possible one at the last
 * moment. That length is in the topology, because the settings of two leaders may differ.
 *
 * <p>{@link ShardFailover} decides who takes over, {@link RoleAssignment} gives new nodes their
 * roles, and {@link VoterSelection} chooses the voters.
 */
public final class Controller {
  /** The heartbeat reply that tells a node to stop serving. */
  public static final long STOP = -1;

  /**
   * The settings that govern the leader's decisions.
   *
   * @param leaseNanos how long a node serves after the last confirmation
   * @param replicas the desired number of replicas per primary
   * @param places whether a cluster without slots places them by itself
   * @param rebalances whether nodes that join later get slots
   * @param mayLose whether primaries acknowledge writes before any replica has them
   * @param recovers whether a cluster shard continues from its longest log by itself, when it may
   *     have lost acknowledged writes
   * @param isSeedMajority whether these nodes include a majority of the seeds; always true without
   *     seeds
   */
  public record Rules(
      long leaseNanos,
      int replicas,
      boolean places,
      boolean rebalances,
      boolean mayLose,
      boolean recovers,
      Predicate<Set<String>> isSeedMajority) {}

  private final NodeStates nodes;
  private final VoterSelection voters;
  private final RoleAssignment roles;

  /**
   * @param inheritedNanos the longest lease that an earlier leader may have granted; see {@link
   *     Topology#longestLeaseMillis}
   * @param nowNanos a time after this node became the leader
   */
  public Controller(Rules rules, long inheritedNanos, long nowNanos) {
    nodes = new NodeStates(rules, inheritedNanos, nowNanos);
    voters = new VoterSelection(nodes);
    roles = new RoleAssignment(nodes, voters, nowNanos);
  }

  public VoterSelection voters() {
    return voters;
  }

  public void setRules(Rules rules) {
    nodes.setRules(rules);
  }

  /** The duration of the leases that this leader currently grants. */
  public long leaseNanos() {
    return nodes.rules().leaseNanos();
  }

  /** Whether any outstanding lease may outlast a lease granted now. */
  public boolean hasLongerLeases(long nowNanos) {
    long end = nowNanos + NodeStates.withDrift(nodes.rules().leaseNanos());
    return nodes.inheritedEndNanos - end > 0
        || nodes.all().stream().anyMatch(node -> node.leaseEndNanos - end > 0);
  }

  /** Records whether a node refuses writes because of its disk, or would as a primary. */
  public void setRefusesWrites(String id, boolean value) {
    nodes.get(id).refusesWrites = value;
  }

  /**
   * Processes a node's heartbeat.
   *
   * @param confirmedNanos a time at or after which a majority confirmed this leader
   * @return the lease duration in nanoseconds, counted from when the node sent the heartbeat; 0 to
   *     leave its lease unchanged; or {@link #STOP} if it must stop serving
   */
  public long onHeartbeat(
      Heartbeat heartbeat, Topology topology, long confirmedNanos, long nowNanos) {
    NodeState seen = nodes.get(heartbeat.id());
    if (isDuplicate(heartbeat, nowNanos)) {
      seen.duplicate = heartbeat.info();
      seen.duplicateNanos = nowNanos;
      return STOP;
    }
    if (seen.report == null) {
      seen.firstHeardNanos = nowNanos;
    }
    seen.heardBeforeNanos = seen.heardNanos;
    seen.heardNanos = nowNanos;
    if (nodes.isSuspect(heartbeat.id())) {
      seen.suspectEpoch = Math.max(seen.suspectEpoch, topology.epoch());
    }
    seen.report = heartbeat;
    if (heartbeat.isRestarted() && !seen.isRestarted) {
      seen.isRestarted = true;
      seen.restartedNanos = nowNanos;
      seen.restartedEpoch = topology.epoch();
    }
    if (heartbeat.isLeaving()) {
      seen.leaseEndNanos = nowNanos;
      return STOP;
    }
    if (!heartbeat.hasLease() && (seen.isRevoked || seen.isRestarted)) {
      // The node has given up its lease. Treat the lease as expired once any renewal by the
      // previous leader would have expired too.
      seen.leaseEndNanos = Math.max(nowNanos, nodes.inheritedEndNanos);
    }
    Node node = topology.node(heartbeat.id());
    if (topology.hasSlots(heartbeat.id())) {
      seen.ownedNanos = nowNanos;
    }
    seen.hasMoved |=
        node != null && !node.info().busAddress().equals(heartbeat.info().busAddress());
    if (seen.hasMoved && !heartbeat.hasLease() && nowNanos - nodes.inheritedEndNanos <= 0) {
      // Grant no lease yet to a node with a new address: it may be a clone of a node that still
      // holds a lease from the previous leader.
      return 0;
    }
    if (seen.isRevoked || (node != null && failover(node, topology, nowNanos).hasLostWrites())) {
      return STOP;
    }
    boolean isUpToDate = heartbeat.hasLease() || heartbeat.epoch() >= topology.epoch();
    long left = confirmedNanos + nodes.rules().leaseNanos() - nowNanos;
    if (node == null
        || !isUpToDate
        || left <= 0
        || mayGiveUpEarly(heartbeat, topology)
        || (seen.isRestarted && isBeingReplaced(node.primary()))
        || !failover(node, topology, nowNanos).awaited().isEmpty()) {
      return 0;
    }
    seen.isRestarted = false;
    seen.leaseEndNanos =
        Math.max(
            seen.leaseEndNanos, confirmedNanos + NodeStates.withDrift(nodes.rules().leaseNanos()));
    return left;
  }

  private ShardFailover failover(Node primary, Topology topology, long nowNanos) {
    return new ShardFailover(nodes, primary, topology, nowNanos);
  }

  /**
   * Whether a primary has lost a replica that a pending change is about to mark as in sync. If that
   * primary got a lease, it would trust the current topology and stop waiting for the replica.
   */
  private boolean mayGiveUpEarly(Heartbeat primary, Topology topology) {
    return nodes.get(primary.id()).proposedInSync.stream()
        .filter(id -> !primary.inSync().contains(id))
        .anyMatch(
            id -> {
              Node replica = topology.node(id);
              return replica != null && !replica.isInSync();
            });
  }

  /**
   * Whether a failover of this primary is under way. Its restarted replicas then get no lease,
   * because the promotion was decided on the data that they had before the restart.
   */
  private boolean isBeingReplaced(@Nullable String primary) {
    return primary != null && nodes.get(primary).isRevoked;
  }

  /**
   * Whether a heartbeat comes from a new address while a node with the same ID may still be running
   * at the old address.
   */
  private boolean isDuplicate(Heartbeat heartbeat, long nowNanos) {
    Heartbeat last = nodes.get(heartbeat.id()).report;
    return last != null
        && !heartbeat.hasLease()
        && !last.info().busAddress().equals(heartbeat.info().busAddress())
        && !nodes.isSilent(heartbeat.id(), nowNanos, 1);
  }

  /**
   * Whether a promotion may be written to the Raft log, which requires that the old primary has
   * stopped serving. That primary then gets no lease until {@link #endPromotion}.
   *
   * @param insists whether to stop renewing its lease even though it is still serving
   */
  public boolean mayPromote(String replica, boolean insists, Topology topology, long nowNanos) {
    Node node = topology.node(replica);
    if (node == null || node.primary() == null) {
      // The node is not a replica. Proposing its promotion is harmless, because the change is
      // rejected when it is applied.
      return true;
    }
    NodeState old = nodes.get(node.primary());
    boolean hasEnded = old.leaseEndNanos - nowNanos <= 0;
    old.isRevoked |= hasEnded || insists;
    return hasEnded;
  }

  /**
   * Called when a promotion has been committed or abandoned, so that the old primary can get leases
   * again.
   */
  public void endPromotion(String oldPrimary) {
    nodes.get(oldPrimary).isRevoked = false;
  }

  /**
   * Returns the topology changes that are needed now. Call this only after the previous changes
   * have been committed or have failed.
   */
  public List<TopologyChange> decide(Topology topology, long nowNanos) {
    List<TopologyChange> changes = new ArrayList<>();
    for (NodeState seen : nodes.all()) {
      seen.proposedInSync = Set.of();
      Heartbeat heartbeat = seen.report;
      Node node = heartbeat == null ? null : topology.node(heartbeat.id());
      boolean isOut = node == null && heartbeat != null && topology.left().contains(heartbeat.id());
      if (heartbeat != null
          && !nodes.isSilent(heartbeat.id(), nowNanos, 1)
          && !isOut
          && topology.admits(heartbeat.info().versions())
          && topology.hasModeOf(heartbeat.info())
          && (node == null || !node.info().equals(heartbeat.info()))) {
        changes.add(new TopologyChange.Join(heartbeat.id(), heartbeat.info()));
        if (node != null && node.info().refusesFailover()) {
          seen.suspectEpoch = topology.epoch() + 1; // its primary has not been waiting for it
        }
      }
    }
    roles.observe(topology, nowNanos);

    if (!changes.isEmpty()) {
      return changes;
    }
    // Failovers come first, because clients are waiting for them.
    for (Node node : topology.nodes()) {
      TopologyChange change = failover(node, topology, nowNanos).decide();
      if (change != null) {
        changes.add(change);
      }
    }

    for (Node node : topology.nodes()) {
      boolean isDown =
          nodes.isGone(node, nowNanos) || failover(node, topology, nowNanos).isHeldBack();
      if (isDown != node.hasFailed()) {
        changes.add(new TopologyChange.Failed(node.id(), isDown));
      } else if (node.isPrimary() && !isDown) {
        updateReplicas(node, topology, changes);
      } else if (roles.mayForget(node, topology, nowNanos)) {
        changes.add(new TopologyChange.Prune(node.id()));
      }
    }
    if (changes.isEmpty()) {
      roles.place(topology, nowNanos, changes);
    }
    return changes;
  }

  /** The replication offsets that the nodes have last reported, by id. */
  public Map<String, Long> offsets(Topology topology) {
    Map<String, Long> offsets = new HashMap<>();
    topology.nodes().forEach(node -> offsets.put(node.id(), Math.max(0, nodes.offset(node.id()))));
    return offsets;
  }

  /** Proposes an update of the topology's in-sync replicas from their primary's heartbeat. */
  private void updateReplicas(Node primary, Topology topology, List<TopologyChange> changes) {
    Heartbeat heartbeat = nodes.get(primary.id()).report;
    if (heartbeat == null || nodes.get(primary.id()).isRestarted) {
      return; // keep the in-sync set: the replicas may have data that the restarted primary lost
    }
    long offset = Math.max(0, heartbeat.offset());
    Set<String> stated = new HashSet<>();
    Set<String> actual = new HashSet<>();
    for (Node replica : topology.replicas(primary.id())) {
      if (replica.isInSync()) {
        stated.add(replica.id());
      }
      boolean isProven =
          replica.isInSync()
              || (nodes.get(replica.id()).report != null
                  && heartbeat.epoch() >= nodes.get(replica.id()).suspectEpoch);
      // A report from before the replica's priority was raised from 0 proves nothing.
      boolean isReported =
          heartbeat.inSync().contains(replica.id())
              && (replica.info().refusesFailover()
                  || !heartbeat.unawaited().contains(replica.id()));
      if (isReported && isProven && !nodes.isSuspect(replica.id())) {
        actual.add(replica.id());
      } else if (replica.isInSync()) {
        // The primary rechecks the replica once it learns that the replica has left the in-sync
        // set. If an older heartbeat could undo this change, the replica would flap in and out
        // forever.
        nodes.get(replica.id()).suspectEpoch = topology.epoch() + 1;
      }
    }
    // A primary that serves at a lower offset has started a new replication stream, so its offsets
    // cannot be compared with the recorded ones.
    boolean isRewound =
        heartbeat.epoch() >= primary.configEpoch()
            && topology.replicas(primary.id()).stream()
                .anyMatch(replica -> replica.departureOffset() > offset);
    if (!stated.equals(actual) || isRewound) {
      changes.add(new TopologyChange.InSync(primary.id(), actual, offset));
      nodes.get(primary.id()).proposedInSync = actual;
    }
  }

  /**
   * Describes the cluster's problems that persist until an operator acts or a node returns, each
   * with its remedy.
   */
  public List<String> problems(Topology topology, long nowNanos) {
    List<String> problems = new ArrayList<>();
    for (Node node : topology.nodes()) {
      String problem = failover(node, topology, nowNanos).problem();
      if (problem != null) {
        problems.add("The slots of " + node.info().address() + " are down. " + problem);
      }
      if (topology.hasSlots(node.id()) && Placement.isInOneDomain(node, topology)) {
        problems.add(
            "%s and its replicas fail together: all are %s %s. Give it a replica elsewhere with CLUSTER REPLICATE %s."
                .formatted(
                    node.info().address(),
                    node.info().zone().isEmpty() ? "on host" : "in zone",
                    node.info().failureDomain(),
                    node.id()));
      }
      NodeState seen = nodes.get(node.id());
      NodeInfo copy = seen.duplicate;
      if (copy != null
          && seen.report != null
          && !copy.equals(seen.report.info())
          && nowNanos - seen.duplicateNanos < nodes.rules().leaseNanos()) {
        problems.add(
            "The server at %s has the id of the node at %s, and does not serve. Stop it."
                .formatted(copy.address(), node.info().address()));
      }
    }
    topology
        .possibleLosses()
        .values()
        .forEach(
            loss ->
                problems.add(loss + " Once you have checked your data, send CLUSTER CLEARLOSSES."));
    return problems;
  }

  /**
   * Whether the cluster would survive the loss of any one node, as far as its size allows. Only
   * nodes heard from since the newcomer's first heartbeat count, because the node that the newcomer
   * replaces may have died too recently to count as failed.
   *
   * @param unable the voters that cannot vote, even if they report
   */
  public boolean isRedundant(
      String newcomer, Topology topology, Set<String> voters, Set<String> unable, long nowNanos) {
    long sinceNanos = nodes.get(newcomer).firstHeardNanos;
    Predicate<String> isAlive =
        id -> nodes.answers(id, nowNanos) && nodes.get(id).heardNanos - sinceNanos >= 0;
    long size = topology.nodes().stream().filter(node -> !node.hasFailed()).count();
    if (topology.node(newcomer) == null
        || (size >= VoterSelection.VOTERS_FOR_A_FAILURE
            && voters.stream().filter(isAlive).filter(id -> !unable.contains(id)).count()
                <= voters.size() / 2 + 1)) {
      return false;
    }
    Set<String> primaries = topology.slots().keySet();
    boolean allGetReplicas =
        topology.isReplicationGroup()
            ? topology.nodes().stream()
                    .filter(node -> !node.hasFailed() && !node.info().isWitness())
                    .count()
                > 1
            : nodes.rules().places()
                && nodes.rules().rebalances()
                && nodes.rules().replicas() > 0
                && size >= 2L * primaries.size();
    for (String primary : primaries) {
      List<Node> replicas = topology.replicas(primary);
      if ((allGetReplicas || !replicas.stream().allMatch(Node::hasFailed))
          && !(isAlive.test(primary)
              && replicas.stream().anyMatch(node -> node.isInSync() && isAlive.test(node.id())))) {
        return false;
      }
    }
    return true;
  }

  /**
   * How many more failures the cluster can take, and who leads it.
   *
   * @param unable the voters that cannot vote, even if they report
   */
  public ClusterHealth health(
      Topology topology, String leader, Set<String> voters, Set<String> unable, long nowNanos) {
    long alive =
        voters.stream()
            .filter(id -> !unable.contains(id) && !nodes.isSilent(id, nowNanos, 1))
            .count();
    Map<String, Integer> shards = new TreeMap<>();
    for (String id : topology.slots().keySet()) {
      long successors =
          topology.replicas(id).stream()
              .filter(replica -> replica.isFailoverCandidate() && nodes.takesWrites(replica))
              .map(Node::id)
              .filter(replica -> !nodes.isSuspect(replica) && !nodes.isSilent(replica, nowNanos, 1))
              .count();
      shards.put(id, (int) successors - (nodes.isSilent(id, nowNanos, 1) ? 1 : 0));
    }
    return new ClusterHealth(
        leader,
        List.copyOf(new TreeSet<>(voters)),
        (int) alive - (voters.size() / 2 + 1),
        shards,
        problems(topology, nowNanos));
  }
}
