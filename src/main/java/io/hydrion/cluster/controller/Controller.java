package io.hydrion.cluster.controller;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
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
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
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
 * <p>A replica that may lack confirmed writes does not take over, and a primary that may have lost
 * some does not empty its replicas. The slots stay down instead, and {@link #problems} says why.
 */
public final class Controller {
  /** The heartbeat reply that tells a node to stop serving. */
  public static final long STOP = -1;

  /** The tolerated clock drift between a node and the leader, as a divisor: 20 means 5%. */
  private static final int DRIFT = 20;

  /**
   * A new cluster assigns slots only when no node has joined for the lease period divided by this
   * number.
   */
  private static final int QUIET = 2;

  /**
   * The number of lease periods to wait for a silent primary that has no in-sync replica, before a
   * lossy failover is considered.
   */
  private static final int LOSS_LEASES = 3;

  /**
   * The number of lease periods that a new cluster waits for its voters and replicas before it
   * serves anyway.
   */
  private static final int FORMING_LEASES = 20;

  /**
   * The number of voters needed to survive one failure. A new cluster starts serving with this
   * many, and adds the rest later.
   */
  private static final int VOTERS_FOR_A_FAILURE = 3;

  /**
   * The number of lease periods after its start during which a node is considered slow because its
   * JVM is warming up.
   */
  private static final int WARM_UP_LEASES = 30;

  /** The number of lease periods that a voter may be silent before another node takes its place. */
  private static final int VOTER_LEASES = 5;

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
   * The number of lease periods during which a silent node may just be restarting, so that
   * operators are not advised to remove it.
   */
  private static final int RESTART_LEASES = 60;

  /**
   * The number of lease periods that a node has to leave the cluster after giving away its slots.
   * After that it is made a replica.
   */
  private static final int LEAVE_LEASES = 30;

  /**
   * The settings that govern the leader's decisions.
   *
   * @param leaseNanos how long a node serves after the last confirmation
   * @param replicas the desired number of replicas per primary
   * @param places whether a cluster without slots places them by itself
   * @param rebalances whether nodes that join later get slots
   * @param mayLose whether primaries acknowledge writes before any replica has them
   * @param isSeedMajority whether these nodes include a majority of the seeds; always true without
   *     seeds
   */
  public record Rules(
      long leaseNanos,
      int replicas,
      boolean places,
      boolean rebalances,
      boolean mayLose,
      Predicate<Set<String>> isSeedMajority) {}

  /** The leader's state for one node, derived from its heartbeats. */
  private static final class NodeState {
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

  private final long startNanos;

  /** The time by which all leases granted by earlier leaders have expired. */
  private final long inheritedEndNanos;

  private final Map<String, NodeState> nodes = new HashMap<>();
  private Rules rules;
  private int known;
  private long joinedNanos;
  private boolean lacksVoters;

  /**
   * @param inheritedNanos the longest lease that an earlier leader may have granted; see {@link
   *     Topology#longestLeaseMillis}
   * @param nowNanos a time after this node became the leader
   */
  public Controller(Rules rules, long inheritedNanos, long nowNanos) {
    inheritedEndNanos = nowNanos + longest(inheritedNanos);
    this.rules = rules;
    startNanos = nowNanos;
    joinedNanos = nowNanos;
  }

  public void setRules(Rules rules) {
    this.rules = rules;
  }

  /** The duration of the leases that this leader currently grants. */
  public long leaseNanos() {
    return rules.leaseNanos;
  }

  /** Whether any outstanding lease may outlast a lease granted now. */
  public boolean hasLongerLeases(long nowNanos) {
    long end = nowNanos + longest(rules.leaseNanos);
    return inheritedEndNanos - end > 0
        || nodes.values().stream().anyMatch(node -> node.leaseEndNanos - end > 0);
  }

  /** Records whether a node refuses writes because of its disk, or would as a primary. */
  public void setRefusesWrites(String id, boolean value) {
    seen(id).refusesWrites = value;
  }

  private boolean takesWrites(Node node) {
    return !seen(node.id()).refusesWrites;
  }

  private NodeState seen(String id) {
    return nodes.computeIfAbsent(
        id,
        node -> {
          NodeState seen = new NodeState();
          seen.heardNanos = startNanos;
          seen.heardBeforeNanos = startNanos;
          seen.leaseEndNanos = inheritedEndNanos;
          return seen;
        });
  }

  private static long longest(long leaseNanos) {
    return leaseNanos + leaseNanos / DRIFT;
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
    NodeState seen = seen(heartbeat.id());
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
    if (isSuspect(heartbeat.id())) {
      seen.suspectEpoch = Math.max(seen.suspectEpoch, topology.epoch());
    }
    seen.report = heartbeat;
    if (heartbeat.isRestarted() && !seen.isRestarted) {
      seen.isRestarted = true;
      seen.restartedNanos = nowNanos;
    }
    if (heartbeat.isLeaving()) {
      seen.leaseEndNanos = nowNanos;
      return STOP;
    }
    if (!heartbeat.hasLease() && (seen.isRevoked || seen.isRestarted)) {
      // The node has given up its lease. Treat the lease as expired once any renewal by the
      // previous leader would have expired too.
      seen.leaseEndNanos = Math.max(nowNanos, inheritedEndNanos);
    }
    Node node = topology.node(heartbeat.id());
    if (topology.hasSlots(heartbeat.id())) {
      seen.ownedNanos = nowNanos;
    }
    seen.hasMoved |=
        node != null && !node.info().busAddress().equals(heartbeat.info().busAddress());
    if (seen.hasMoved && !heartbeat.hasLease() && nowNanos - inheritedEndNanos <= 0) {
      // Grant no lease yet to a node with a new address: it may be a clone of a node that still
      // holds a lease from the previous leader.
      return 0;
    }
    if (seen.isRevoked || (node != null && hasLostWrites(node, topology, nowNanos))) {
      return STOP;
    }
    boolean isUpToDate = heartbeat.hasLease() || heartbeat.epoch() >= topology.epoch();
    long left = confirmedNanos + rules.leaseNanos - nowNanos;
    if (node == null
        || !isUpToDate
        || left <= 0
        || mayGiveUpEarly(heartbeat, topology)
        || (seen.isRestarted && isBeingReplaced(node.primary()))
        || awaitedReplica(node, topology, nowNanos) != null) {
      return 0;
    }
    seen.isRestarted = false;
    seen.leaseEndNanos = Math.max(seen.leaseEndNanos, confirmedNanos + longest(rules.leaseNanos));
    return left;
  }

  /**
   * Whether a primary has lost a replica that a pending change is about to mark as in sync. If that
   * primary got a lease, it would trust the current topology and stop waiting for the replica.
   */
  private boolean mayGiveUpEarly(Heartbeat primary, Topology topology) {
    return seen(primary.id()).proposedInSync.stream()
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
    return primary != null && seen(primary).isRevoked;
  }

  /**
   * Whether a heartbeat comes from a new address while a node with the same ID may still be running
   * at the old address.
   */
  private boolean isDuplicate(Heartbeat heartbeat, long nowNanos) {
    Heartbeat last = seen(heartbeat.id()).report;
    return last != null
        && !heartbeat.hasLease()
        && !last.info().busAddress().equals(heartbeat.info().busAddress())
        && !isSilent(heartbeat.id(), nowNanos, 1);
  }

  /**
   * Whether a primary has restarted with less data than it acknowledged, or than one of its
   * replicas has.
   */
  private boolean hasLostWrites(Node node, Topology topology, long nowNanos) {
    // Also count replicas that refuse failover: a full sync must not wipe their data either.
    return topology.hasSlots(node.id())
        && (mayHaveLostInSyncWrites(node)
            || longest(node, topology, nowNanos, replica -> hasMore(replica, node)) != null);
  }

  private boolean mayHaveLostInSyncWrites(Node node) {
    NodeState seen = seen(node.id());
    return seen.isRestarted && seen.report != null && seen.report.mayHaveLostWrites();
  }

  /** Whether a restarted primary may have lost writes that a replica once had. */
  private static boolean mayHaveMore(Node replica, Heartbeat primary) {
    return replica.isInSync()
        || (!hasAppendLog(primary) && primary.offset() < replica.departureOffset());
  }

  /**
   * Whether a restarted primary has loaded its append log after a crash. It then has all writes,
   * but no replication offset.
   */
  private static boolean hasAppendLog(Heartbeat restarted) {
    return restarted.offset() == 0 && restarted.hasKeys();
  }

  /** Whether a replica has writes that its primary has lost in a restart. */
  private boolean hasMore(Node replica, Node primary) {
    Heartbeat its = seen(replica.id()).report;
    Heartbeat other = seen(primary.id()).report;
    if (its == null
        || other == null
        || !seen(primary.id()).isRestarted
        || !mayHaveMore(replica, other)) {
      return false;
    } else if (replica.isInSync() && !its.isSuspect()) {
      return its.offset() > other.offset();
    }
    return other.offset() == 0
        ? !other.hasKeys() && its.hasKeys() && its.offset() != Heartbeat.LOADING
        : other.offset() > 0 && its.offset() > other.offset();
  }

  /**
   * Returns a replica that a restarted primary must wait for because it may have more data, or
   * null.
   */
  private @Nullable Node awaitedReplica(Node node, Topology topology, long nowNanos) {
    Heartbeat own = seen(node.id()).report;
    if (own == null || !seen(node.id()).isRestarted || !topology.hasSlots(node.id())) {
      return null;
    }
    boolean needsAll = !rules.mayLose || !(hasAppendLog(own) || own.acceptsLoss());
    return topology.replicas(node.id()).stream()
        .filter(replica -> mayHaveMore(replica, own))
        .filter(
            replica ->
                own.offset() == Heartbeat.LOADING
                    || (isSilent(replica.id(), nowNanos, 1)
                        ? needsAll
                        : offset(replica.id()) == Heartbeat.LOADING
                            || (needsAll && !hasReportedSinceRestart(replica, node))))
        .findFirst()
        .orElse(null);
  }

  /**
   * Whether the replica's latest heartbeat was created after its primary restarted. An earlier
   * heartbeat may not reflect the last acknowledged writes.
   */
  private boolean hasReportedSinceRestart(Node replica, Node primary) {
    long restartedNanos = requireNonNull(seen(primary.id()).restartedNanos);
    return seen(replica.id()).heardBeforeNanos - restartedNanos >= 0;
  }

  private boolean isSuspect(String id) {
    Heartbeat heartbeat = seen(id).report;
    return heartbeat != null && heartbeat.isSuspect();
  }

  /**
   * Whether a node has been silent for the given number of lease periods, or has announced its
   * shutdown.
   */
  private boolean isSilent(String id, long nowNanos, int leases) {
    Heartbeat heartbeat = seen(id).report;
    return isOverdue(id, nowNanos, leases) || (heartbeat != null && heartbeat.isLeaving());
  }

  private boolean isOverdue(String id, long nowNanos, int leases) {
    return nowNanos - seen(id).heardNanos > leases * longest(rules.leaseNanos);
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
    NodeState old = seen(node.primary());
    boolean hasEnded = old.leaseEndNanos - nowNanos <= 0;
    old.isRevoked |= hasEnded || insists;
    return hasEnded;
  }

  /**
   * Called when a promotion has been committed or abandoned, so that the old primary can get leases
   * again.
   */
  public void endPromotion(String oldPrimary) {
    seen(oldPrimary).isRevoked = false;
  }

  /**
   * Returns the topology changes that are needed now. Call this only after the previous changes
   * have been committed or have failed.
   */
  public List<TopologyChange> decide(Topology topology, long nowNanos) {
    List<TopologyChange> changes = new ArrayList<>();
    for (NodeState seen : nodes.values()) {
      seen.proposedInSync = Set.of();
      Heartbeat heartbeat = seen.report;
      Node node = heartbeat == null ? null : topology.node(heartbeat.id());
      boolean isOut = node == null && heartbeat != null && topology.left().contains(heartbeat.id());
      if (heartbeat != null
          && !isSilent(heartbeat.id(), nowNanos, 1)
          && !isOut
          && topology.admits(heartbeat.info().versions())
          && topology.hasModeOf(heartbeat.info())
          && (node == null || !node.info().equals(heartbeat.info()))) {
        changes.add(new TopologyChange.Join(heartbeat.id(), heartbeat.info()));
      }
    }
    if (known != topology.nodes().size()) {
      known = topology.nodes().size();
      joinedNanos = nowNanos;
    }
    if (!changes.isEmpty()) {
      return changes;
    }
    // Failovers come first, because clients are waiting for them.
    for (Node node : topology.nodes()) {
      if (node.isPrimary()
          && topology.hasSlots(node.id())
          && (isSilent(node.id(), nowNanos, 1) || hasLostWrites(node, topology, nowNanos))) {
        Node next = successor(node, topology, nowNanos);
        Node late = next == null ? lateSuccessor(node, topology, nowNanos) : null;
        if (next != null) {
          changes.add(new TopologyChange.Promote(next.id(), !next.isInSync(), offset(next.id())));
        } else if (late != null) {
          changes.add(new TopologyChange.Promote(late.id(), true, offset(late.id())));
        }
      }
    }
    for (Node node : topology.nodes()) {
      boolean isDown = isGone(node, nowNanos) || isHeldBack(node, topology, nowNanos);
      if (isDown != node.hasFailed()) {
        changes.add(new TopologyChange.Failed(node.id(), isDown));
      } else if (node.isPrimary() && !isDown) {
        updateReplicas(node, topology, changes);
      } else if (mayForget(node, topology, nowNanos)) {
        changes.add(new TopologyChange.Prune(node.id()));
      }
    }
    if (changes.isEmpty()) {
      place(topology, nowNanos, changes);
    }
    return changes;
  }

  /**
   * Whether a dead node can be removed because it has been replaced, either by a node at its
   * address or by a replica in its cluster shard. The latter applies only with seeds; otherwise an
   * operator assigned the node's role, which removal would discard.
   */
  private boolean mayForget(Node node, Topology topology, long nowNanos) {
    String primary = node.primary();
    if (!isSilent(node.id(), nowNanos, REPLACED_LEASES)
        || !topology.isExpendable(node.id())
        || (primary != null && !serves(primary, nowNanos))) {
      return false;
    }
    String address = node.info().address();
    return topology.nodes().stream()
            .anyMatch(other -> !other.hasFailed() && other.info().address().equals(address))
        || (rules.places
            && isOverdue(node.id(), nowNanos, FORGET_LEASES)
            && (primary == null || topology.replicas(primary).stream().anyMatch(Node::isInSync)));
  }

  /**
   * Whether a node counts as failed. A new leader gives all nodes time to report, but a node
   * already marked as failed stays so until it sends a heartbeat.
   */
  private boolean isGone(Node node, long nowNanos) {
    return isSilent(node.id(), nowNanos, 1) || (node.hasFailed() && seen(node.id()).report == null);
  }

  /**
   * Whether a restarted primary is marked as failed despite its heartbeats, because it may have
   * lost writes and must not serve.
   */
  private boolean isHeldBack(Node node, Topology topology, long nowNanos) {
    return (awaitedReplica(node, topology, nowNanos) != null
            || hasLostWrites(node, topology, nowNanos))
        && (node.hasFailed() || problem(node, topology, nowNanos) != null);
  }

  private boolean serves(String id, long nowNanos) {
    Heartbeat heartbeat = seen(id).report;
    return heartbeat != null && heartbeat.hasLease() && !isSilent(id, nowNanos, 1);
  }

  /** The replication offsets that the nodes have last reported, by id. */
  public Map<String, Long> offsets(Topology topology) {
    Map<String, Long> offsets = new HashMap<>();
    topology.nodes().forEach(node -> offsets.put(node.id(), Math.max(0, offset(node.id()))));
    return offsets;
  }

  /** Proposes an update of the topology's in-sync replicas from their primary's heartbeat. */
  private void updateReplicas(Node primary, Topology topology, List<TopologyChange> changes) {
    Heartbeat heartbeat = seen(primary.id()).report;
    if (heartbeat == null || seen(primary.id()).isRestarted) {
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
              || (seen(replica.id()).report != null
                  && heartbeat.epoch() >= seen(replica.id()).suspectEpoch);
      if (heartbeat.inSync().contains(replica.id()) && isProven && !isSuspect(replica.id())) {
        actual.add(replica.id());
      } else if (replica.isInSync()) {
        // The primary rechecks the replica once it learns that the replica has left the in-sync
        // set. If an older heartbeat could undo this change, the replica would flap in and out
        // forever.
        seen(replica.id()).suspectEpoch = topology.epoch() + 1;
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
      seen(primary.id()).proposedInSync = actual;
    }
  }

  /**
   * Whether a node has sent a heartbeat within half a lease period. A replica killed together with
   * its primary may not count as silent yet; if promoted, it would come back as a primary without
   * its keys.
   */
  private boolean isResponsive(String id, long nowNanos) {
    return nowNanos - seen(id).heardNanos <= rules.leaseNanos / 2;
  }

  /**
   * The most up-to-date replica that loses nothing by taking over; null if none is available. A
   * replica whose disk accepts writes is preferred, unless that could lose acknowledged writes.
   */
  private @Nullable Node successor(Node primary, Topology topology, long nowNanos) {
    // When all nodes of a cluster shard have restarted, the one with the most data in its files
    // serves.
    boolean mayCompare =
        !isSilent(primary.id(), nowNanos, 1)
            && !mayHaveLostInSyncWrites(primary)
            && awaitedReplica(primary, topology, nowNanos) == null;
    return topology.replicas(primary.id()).stream()
        .filter(replica -> answers(replica.id(), nowNanos))
        .filter(
            replica -> isResponsive(replica.id(), nowNanos) && !replica.info().refusesFailover())
        .filter(
            replica ->
                (replica.isInSync() && !isSuspect(replica.id()))
                    || (mayCompare
                        && (replica.isInSync() || acceptsLoss(replica))
                        && hasMore(replica, primary)))
        .max(
            Comparator.<Node, Boolean>comparing(replica -> !rules.mayLose && isSpare(replica))
                .thenComparingLong(this::sharedOffset)
                .thenComparing(Node::isInSync)
                .thenComparing(this::takesWrites)
                .thenComparingLong(replica -> offset(replica.id()))
                .thenComparing(Node::id, Comparator.reverseOrder()))
        .orElse(null);
  }

  /** Whether a replica could take over by itself, and would then accept writes. */
  private boolean isSpare(Node replica) {
    return replica.isInSync()
        && !replica.info().refusesFailover()
        && !isSuspect(replica.id())
        && takesWrites(replica);
  }

  /**
   * The offset up to which a replica shares its primary's replication stream. A former primary may
   * have diverged beyond that point.
   */
  private long sharedOffset(Node replica) {
    long offset = offset(replica.id());
    return replica.isInSync() ? offset : Math.min(offset, replica.departureOffset());
  }

  /**
   * Chooses a replica for a lossy failover, when no in-sync replica is left and the primary does
   * not return. Returns null if no replica has data, or the settings forbid this.
   */
  private @Nullable Node lateSuccessor(Node primary, Topology topology, long nowNanos) {
    return isSilent(primary.id(), nowNanos, LOSS_LEASES)
        ? longest(
            primary,
            topology,
            nowNanos,
            replica ->
                offset(replica.id()) > 0
                    && acceptsLoss(replica)
                    && !replica.info().refusesFailover())
        : null;
  }

  /** Whether the settings let a replica take over that may lack any amount of writes. */
  private boolean acceptsLoss(Node replica) {
    Heartbeat it = seen(replica.id()).report;
    return rules.mayLose && it != null && it.acceptsLoss();
  }

  private @Nullable Node longest(
      Node primary, Topology topology, long nowNanos, Predicate<Node> among) {
    return topology.replicas(primary.id()).stream()
        .filter(replica -> answers(replica.id(), nowNanos) && among.test(replica))
        .max(
            Comparator.<Node>comparingLong(replica -> offset(replica.id()))
                .thenComparing(Node::id, Comparator.reverseOrder()))
        .orElse(null);
  }

  private long offset(String id) {
    Heartbeat heartbeat = seen(id).report;
    return heartbeat == null ? Heartbeat.LOADING : heartbeat.offset();
  }

  /**
   * Describes the cluster's problems that persist until an operator acts or a node returns, each
   * with its remedy.
   */
  public List<String> problems(Topology topology, long nowNanos) {
    List<String> problems = new ArrayList<>();
    for (Node node : topology.nodes()) {
      String problem = topology.hasSlots(node.id()) ? problem(node, topology, nowNanos) : null;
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
      NodeState seen = seen(node.id());
      NodeInfo copy = seen.duplicate;
      if (copy != null
          && seen.report != null
          && !copy.equals(seen.report.info())
          && nowNanos - seen.duplicateNanos < rules.leaseNanos) {
        problems.add(
            "The server at %s has the id of the node at %s, and does not serve. Stop it."
                .formatted(copy.address(), node.info().address()));
      }
    }
    return problems;
  }

  private @Nullable String problem(Node primary, Topology topology, long nowNanos) {
    if (successor(primary, topology, nowNanos) != null) {
      return null;
    }
    Node best = longest(primary, topology, nowNanos, replica -> true);
    if (primary.hasFailed() && isGone(primary, nowNanos)) {
      boolean mayBeStarting = !isOverdue(primary.id(), nowNanos, RESTART_LEASES);
      return best == null
          ? "It has failed, and no replica answers. Start it on its directory"
              + (mayBeStarting
                  ? "."
                  : ", or discard its data with hydrion cluster recover --forget.")
          : "It has failed, and no replica may take over without loss. Start it again, or accept"
              + " the loss with CLUSTER FAILOVER FORCE on "
              + best.info().address()
              + ".";
    }
    Node fuller = longest(primary, topology, nowNanos, replica -> hasMore(replica, primary));
    Node awaited = awaitedReplica(primary, topology, nowNanos);
    if (awaited != null && awaited.hasFailed()) {
      return "It has restarted, and its failed replica %s may have more data. Start that replica, or discard its data with CLUSTER FORGET %s."
          .formatted(awaited.info().address(), awaited.id());
    } else if (awaited != null && primary.hasFailed()) {
      return "It has restarted, and is compared with its replica %s once both have loaded their files."
          .formatted(awaited.info().address());
    }
    if (awaited != null) {
      return null;
    } else if (fuller != null) {
      return "It has restarted with less data than a replica that may not take over by itself, and may lack writes too. Accept that with CLUSTER FAILOVER FORCE on %s."
          .formatted(fuller.info().address());
    }
    return mayHaveLostInSyncWrites(primary)
        ? "It has restarted from files that may lack acknowledged writes, and no replica has more. Accept the loss with CLUSTER FAILOVER FORCE on %s."
            .formatted(primary.info().address())
        : null;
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
    long sinceNanos = seen(newcomer).firstHeardNanos;
    Predicate<String> isAlive =
        id -> answers(id, nowNanos) && seen(id).heardNanos - sinceNanos >= 0;
    long size = topology.nodes().stream().filter(node -> !node.hasFailed()).count();
    if (topology.node(newcomer) == null
        || (size >= VOTERS_FOR_A_FAILURE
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
            : rules.places
                && rules.rebalances
                && rules.replicas > 0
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
        voters.stream().filter(id -> !unable.contains(id) && !isSilent(id, nowNanos, 1)).count();
    Map<String, Integer> shards = new TreeMap<>();
    for (String id : topology.slots().keySet()) {
      long successors =
          topology.replicas(id).stream()
              .filter(replica -> isSpare(replica) && !isSilent(replica.id(), nowNanos, 1))
              .count();
      shards.put(id, (int) successors - (isSilent(id, nowNanos, 1) ? 1 : 0));
    }
    return new ClusterHealth(
        leader,
        List.copyOf(new TreeSet<>(voters)),
        (int) alive - (voters.size() / 2 + 1),
        shards,
        problems(topology, nowNanos));
  }

  /**
   * Assigns the slots of a new cluster, and makes nodes without slots replicas of primaries that
   * lack replicas.
   */
  private void place(Topology topology, long nowNanos, List<TopologyChange> changes) {
    if (!rules.places || nowNanos - joinedNanos < rules.leaseNanos / QUIET) {
      return;
    }
    Collection<Node> alive = topology.nodes().stream().filter(node -> !node.hasFailed()).toList();
    if (topology.isReplicationGroup()) {
      placeGroup(topology, alive, nowNanos, changes);
      return;
    } else if (topology.nodes().stream().noneMatch(node -> topology.hasSlots(node.id()))) {
      form(topology, alive, nowNanos, changes);
      return;
    } else if (alive.stream().anyMatch(node -> seen(node.id()).heardNanos - joinedNanos <= 0)) {
      // Assign no roles until every node has sent a heartbeat since the last join, because the new
      // node may replace one whose failure is still undetected.
      return;
    }
    List<Node> primaries = new ArrayList<>();
    List<Node> idle = new ArrayList<>();
    for (Node node : alive) {
      if (node.isPrimary() && !isLeaving(node, topology, nowNanos)) {
        boolean isUsed = topology.hasSlots(node.id()) || !topology.replicas(node.id()).isEmpty();
        (isUsed ? primaries : idle).add(node);
      }
    }
    // A cluster shard whose primary has failed still counts: it needs a new node as its replica.
    int shards =
        (int)
            topology.nodes().stream()
                .filter(node -> primaries.contains(node) || topology.hasSlots(node.id()))
                .count();
    int missing = Placement.primaryCount(alive.size(), rules.replicas) - shards;
    if (rules.rebalances) {
      List<Node> next = Placement.morePrimaries(primaries, idle, missing);
      primaries.addAll(next); // the existing primaries will migrate slots to the new ones
      idle.removeAll(next);
      missing -= next.size();
    }
    // If too few nodes remain to form a primary with replicas, use them as extra replicas.
    boolean areFew = rules.rebalances || idle.size() <= rules.replicas;
    ToIntFunction<Node> enough =
        node -> areFew || node.info().weight() == 0 ? Integer.MAX_VALUE : rules.replicas;
    TopologyChange next = Placement.nextReplica(topology, idle, primaries, enough);
    if (next != null) {
      changes.add(next);
      return; // assign one replica at a time, because each choice affects the next
    }
    if (rules.rebalances) {
      // With cluster-replicas 0, never turn a surplus replica into a new primary, because an
      // operator must have added it on purpose.
      rebalanceReplicas(topology, primaries, rules.replicas > 0 && missing > 0, changes);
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
      BitSet all = new BitSet();
      all.set(0, Slots.COUNT);
      changes.add(new TopologyChange.Place(Map.of(primary.id(), all)));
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
    if (able.stream().anyMatch(node -> offset(node.id()) == Heartbeat.LOADING)) {
      return null;
    }
    return able.stream()
        .max(
            Comparator.<Node, Boolean>comparing(
                    node -> requireNonNull(seen(node.id()).report).hasLoadedData())
                .thenComparing(node -> !node.hasFailed())
                .thenComparing(node -> !node.info().refusesFailover()))
        .orElse(null);
  }

  /** Gives the nodes of a new sharded cluster their roles, and then their slots. */
  private void form(
      Topology topology, Collection<Node> alive, long nowNanos, List<TopologyChange> changes) {
    List<Node> primaries = Placement.primaries(topology, alive, rules.replicas);
    List<Node> idle =
        alive.stream()
            .filter(node -> node.isPrimary() && !primaries.contains(node))
            .filter(node -> topology.replicas(node.id()).isEmpty())
            .toList();
    TopologyChange next = Placement.nextReplica(topology, idle, primaries, node -> rules.replicas);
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
                  Heartbeat it = seen(id).report;
                  return it != null && it.epoch() == topology.epoch();
                })
            .collect(Collectors.toSet());
    if (!rules.isSeedMajority.test(upToDate)) {
      return false; // a minority of the seeds must not start serving; see ClusterMerger
    }
    boolean isReady =
        !lacksVoters && alive.stream().allMatch(node -> node.isPrimary() || node.isInSync());
    return isReady || nowNanos - joinedNanos > FORMING_LEASES * rules.leaseNanos;
  }

  private boolean isLeaving(Node node, Topology topology, long nowNanos) {
    Long owned = seen(node.id()).ownedNanos;
    return node.info().weight() == 0
        && !topology.hasSlots(node.id())
        && owned != null
        && nowNanos - owned < LEAVE_LEASES * rules.leaseNanos;
  }

  /** Moves a surplus replica to a primary that lacks one, or else makes it a new primary. */
  private void rebalanceReplicas(
      Topology topology, List<Node> primaries, boolean lacksPrimary, List<TopologyChange> changes) {
    for (Node primary : primaries) {
      List<Node> replicas =
          topology.replicas(primary.id()).stream()
              .filter(node -> !node.hasFailed() && takesWrites(node))
              .toList();
      if (replicas.size() <= rules.replicas) {
        continue;
      }
      for (Node spare : Placement.sparesInOrder(primary, replicas)) {
        Node needy = Placement.primaryFor(spare, topology, primaries, rules.replicas);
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
   * Chooses the Raft voters. A voter that shuts down keeps its vote like a crashed one: it may be
   * back soon, and leadership cannot be transferred during a membership change.
   *
   * @return a set that differs from the current voters by at most one node
   */
  public Set<String> voters(Topology topology, Set<String> current, String self, long nowNanos) {
    List<Node> able =
        topology.nodes().stream()
            .filter(
                node ->
                    current.contains(node.id())
                        ? !isOverdue(node.id(), nowNanos, VOTER_LEASES)
                        : !node.hasFailed() && answers(node.id(), nowNanos))
            .toList();
    // Size the voter set by the number of live nodes, but do not shrink it below three just because
    // a node is down.
    int count =
        Placement.voterCount(
            Math.max(able.size(), Math.min(topology.nodes().size(), VOTERS_FOR_A_FAILURE)));
    Set<String> wanted = Placement.voters(able, current, self, count);
    lacksVoters = !current.containsAll(wanted) && current.size() < VOTERS_FOR_A_FAILURE;
    if (topology.slots().isEmpty()
        && !rules.isSeedMajority.test(
            topology.nodes().stream().map(Node::id).collect(Collectors.toSet()))) {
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
    boolean doAllAnswer = current.stream().allMatch(id -> answers(id, nowNanos));
    current.stream()
        .filter(id -> !wanted.contains(id))
        .filter(
            id ->
                topology.node(id) == null
                    || (current.size() > count && (doAllAnswer || !answers(id, nowNanos))))
        .filter(id -> hasMajorityWithout(id, current, nowNanos))
        // First remove voters that have left the cluster, because they may be stopped at any
        // moment.
        .min(
            Comparator.<String, Boolean>comparing(id -> topology.node(id) != null)
                .thenComparing(self::equals))
        .ifPresent(next::remove);
    return next;
  }

  /**
   * Whether a node has recently sent a heartbeat to this leader. This is stricter than not being
   * silent, because a new leader considers no node silent at first.
   */
  private boolean answers(String id, long nowNanos) {
    return seen(id).report != null && !isSilent(id, nowNanos, 1);
  }

  private boolean hasMajorityWithout(String voter, Set<String> voters, long nowNanos) {
    long alive = voters.stream().filter(id -> !id.equals(voter) && answers(id, nowNanos)).count();
    return alive > (voters.size() - 1) / 2;
  }

  /**
   * Chooses the next leader: the most recently heard voter that is not shutting down. Freshly
   * started voters come last, because their JVM is cold and leases could expire before they lead.
   */
  public String nextLeader(Set<String> voters, long nowNanos) {
    return Collections.min(
        voters,
        Comparator.<String, Boolean>comparing(id -> isSilent(id, nowNanos, 1))
            .thenComparingLong(id -> warmUpNanosLeft(seen(id), nowNanos))
            .thenComparingLong(id -> nowNanos - seen(id).heardNanos));
  }

  private long warmUpNanosLeft(NodeState node, long nowNanos) {
    Long since = node.isRestarted ? Long.valueOf(nowNanos) : node.restartedNanos;
    return since == null ? 0 : Math.max(0, since + WARM_UP_LEASES * rules.leaseNanos - nowNanos);
  }
}
