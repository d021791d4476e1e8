package io.hydrion.cluster.controller;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides who serves the slots of one cluster shard whose primary is silent or has restarted. An
 * object describes a single moment.
 */
final class ShardFailover {
  /*
   * The choices follow Kafka's KIP-966, in this order:
   * 1. A replica that is in sync and has kept running has all acknowledged writes. It takes over.
   * 2. Otherwise the shard waits for every node that may have the newest writes.
   * 3. Then the node with the longest log serves. If acknowledged writes may be missing even there,
   *    this is an unclean recovery, which the topology records for the operator.
   */

  /**
   * The number of lease periods to wait for a silent primary that has no in-sync replica, before a
   * lossy failover is considered.
   */
  private static final int LOSS_LEASES = 3;

  /**
   * The number of lease periods during which a silent node may just be restarting, so that
   * operators are not advised to remove it.
   */
  private static final int RESTART_LEASES = 60;

  /**
   * The number of lease periods to wait for a silent node although another has an intact log. The
   * comparison would reveal that this log is an old copy.
   */
  private static final int INTACT_LOG_LEASES = 5;

  private final NodeStates nodes;
  private final Node primary;
  private final Topology topology;
  private final long nowNanos;
  private final NodeState state;

  ShardFailover(NodeStates nodes, Node primary, Topology topology, long nowNanos) {
    this.nodes = nodes;
    this.primary = primary;
    this.topology = topology;
    this.nowNanos = nowNanos;
    state = nodes.get(primary.id());
  }

  /** Returns the change that lets the slots be served again; null if none is needed or possible. */
  @Nullable TopologyChange decide() {
    if (!topology.servesKeys(primary.id())) {
      return null;
    }
    boolean isSilent = nodes.isSilent(primary.id(), nowNanos, 1);
    List<Node> missing = isSilent ? members().filter(this::isMissing).toList() : awaited();
    if (!hasLostWrites()
        && missing.stream().noneMatch(node -> nodes.isSilent(node.id(), nowNanos, 1))) {
      return null; // the primary serves, or the nodes that it waits for are about to report
    }
    Node next = successor();
    if (next != null) {
      return promote(next);
    } else if (missing.isEmpty()) {
      return afterComparison();
    }
    Node late = lateSuccessor();
    return late != null ? promote(late) : withoutComparison(missing);
  }

  /** Chooses among the nodes of a shard that have all reported how much data they have. */
  private @Nullable TopologyChange afterComparison() {
    Node fuller = longestLog(replica -> mayTakeOver(replica) && hasMore(replica));
    if (fuller == null) {
      // If only a replica that must not take over has the data, an operator has to decide.
      return longestLog(this::hasMore) == null ? recover(primary, List.of()) : null;
    }
    return !mayHaveLostInSyncWrites() && (fuller.isInSync() || acceptsLoss(fuller))
        ? promote(fuller)
        : recover(fuller, List.of());
  }

  /** Continues without nodes that stay away, provided that another has an intact log. */
  private @Nullable TopologyChange withoutComparison(List<Node> missing) {
    Node next = members().filter(this::hasIntactLog).min(byLog()).orElse(null);
    return next != null
            && missing.stream()
                .allMatch(node -> nodes.isOverdue(node.id(), nowNanos, INTACT_LOG_LEASES))
        ? recover(next, missing)
        : null;
  }

  private TopologyChange promote(Node replica) {
    return new TopologyChange.Promote(
        replica.id(), !replica.isInSync(), nodes.offset(replica.id()));
  }

  private @Nullable TopologyChange recover(Node next, List<Node> missing) {
    // A node that has only just fallen silent may be a better choice, or may be the chosen one.
    boolean isSettled =
        members()
            .allMatch(
                node ->
                    nodes.isResponsive(node.id(), nowNanos)
                        || nodes.isSilent(node.id(), nowNanos, 1));
    if (!nodes.rules().recovers() || !isSettled || nodes.offset(next.id()) == Heartbeat.LOADING) {
      return null;
    }
    String loss =
        missing.isEmpty()
            ? atStake(next)
            : "none, unless its directory was an old copy, but it could not be compared with "
                + addresses(missing);
    return new TopologyChange.Recover(
        next.id(),
        primary.id(),
        nodes.offset(next.id()),
        "the nodes with the newest writes had crashed, and %s continued from its files. The acknowledged writes that may be lost: %s."
            .formatted(next.info().address(), loss));
  }

  /** Describes the acknowledged writes that a node may lack, for a message. */
  private String atStake(Node node) {
    Heartbeat report = requireNonNull(nodes.get(node.id()).report);
    if (!report.hasKeys() && !report.hasAppendLog()) {
      return "all, since it has no keys";
    } else if (!node.isPrimary() && !node.isFailoverCandidate()) {
      return "those that it had not received, since writes did not wait for it";
    }
    return report.hasAppendLog()
        ? "those that it had not synced to its append log, normally of the last two seconds"
        : "those since its last snapshot";
  }

  private static String addresses(List<Node> of) {
    return of.stream().map(node -> node.info().address()).collect(Collectors.joining(" and "));
  }

  // ---- the primary

  /** Whether the primary has restarted, and its data has yet to be judged. */
  private boolean isRestarted() {
    return state.isRestarted && topology.servesKeys(primary.id()) && !isRecovered();
  }

  /** Whether an unclean recovery has chosen the primary since its restart. */
  private boolean isRecovered() {
    return state.isRestarted
        && primary.configEpoch() > state.restartedEpoch
        && topology.possibleLosses().containsKey(primary.configEpoch())
        && !nodes.isSilent(primary.id(), nowNanos, 1);
  }

  /**
   * Whether the primary has restarted with less data than it acknowledged, or than one of its
   * replicas has.
   */
  boolean hasLostWrites() {
    return isRestarted() && (mayHaveLostInSyncWrites() || longestLog(this::hasMore) != null);
  }

  private boolean mayHaveLostInSyncWrites() {
    return isRestarted() && requireNonNull(state.report).mayHaveLostWrites();
  }

  /**
   * Whether the primary is marked as failed despite its heartbeats, because it may have lost writes
   * and must not serve.
   */
  boolean isHeldBack() {
    return (!awaited().isEmpty() || hasLostWrites()) && (primary.hasFailed() || problem() != null);
  }

  // ---- comparing the nodes

  private Stream<Node> members() {
    return Stream.concat(Stream.of(primary), topology.replicas(primary.id()).stream());
  }

  /** Whether a node has all acknowledged writes if any node has, and cannot be asked now. */
  private boolean isMissing(Node node) {
    return (node.isPrimary() || node.isFailoverCandidate())
        && (!nodes.answers(node.id(), nowNanos) || nodes.offset(node.id()) == Heartbeat.LOADING);
  }

  /** Returns the replicas that a restarted primary must wait for, as they may have more data. */
  List<Node> awaited() {
    if (!isRestarted()) {
      return List.of();
    }
    Heartbeat own = requireNonNull(state.report);
    boolean needsAll = !nodes.rules().mayLose() || !(own.hasAppendLog() || own.acceptsLoss());
    Node fuller = longestLog(this::hasMore);
    return topology.replicas(primary.id()).stream()
        .filter(replica -> mayHaveMore(replica, own))
        .filter(replica -> fuller == null || !isOutranked(replica, fuller))
        .filter(
            replica ->
                own.offset() == Heartbeat.LOADING
                    || (nodes.isSilent(replica.id(), nowNanos, 1)
                        ? needsAll
                        : nodes.offset(replica.id()) == Heartbeat.LOADING
                            || (needsAll && !hasReportedSinceRestart(replica))))
        .toList();
  }

  /** Whether a replica cannot have a longer log than another one, whatever it may report. */
  private boolean isOutranked(Node replica, Node other) {
    return !replica.equals(other)
        && !replica.isInSync()
        && replica.departureOffset() <= sharedOffset(other);
  }

  /** Whether a restarted primary may have lost writes that a replica once had. */
  private static boolean mayHaveMore(Node replica, Heartbeat own) {
    if (replica.isFailoverCandidate()) {
      return true;
    } else if (own.hasAppendLog()
        && (!own.mayHaveLostWrites() || replica.info().refusesFailover())) {
      // The log lacks at most its last moments, and no write was promised to be on this replica.
      return false;
    }
    boolean knowsOffset = own.offset() != 0 || !own.hasKeys();
    return replica.isInSync() || (knowsOffset && own.offset() < replica.departureOffset());
  }

  /** Whether a replica has writes that its primary has lost in a restart. */
  private boolean hasMore(Node replica) {
    Heartbeat its = nodes.get(replica.id()).report;
    Heartbeat own = state.report;
    if (its == null
        || own == null
        || !isRestarted()
        || its.offset() == Heartbeat.LOADING
        || !mayHaveMore(replica, own)) {
      return false;
    } else if ((replica.isInSync() && !its.isSuspect()) || (its.offset() > 0 && own.offset() > 0)) {
      return its.offset() > own.offset();
    }
    // An offset is unknown, so only the kind of files can tell.
    return (own.offset() == 0 && !own.hasKeys() && its.hasKeys())
        || (own.mayHaveLostWrites() && hasIntactLog(replica));
  }

  /**
   * Whether a node may serve, and has loaded an append log with all writes that the shard has
   * acknowledged under synchronous replication.
   */
  private boolean hasIntactLog(Node node) {
    Heartbeat report = nodes.get(node.id()).report;
    return !nodes.rules().mayLose()
        && (node.isPrimary() || node.isFailoverCandidate())
        && nodes.answers(node.id(), nowNanos)
        && requireNonNull(report).hasAppendLog()
        && !report.mayHaveLostWrites();
  }

  /**
   * Whether the replica's latest heartbeat was created after its primary restarted. An earlier
   * heartbeat may not reflect the last acknowledged writes.
   */
  private boolean hasReportedSinceRestart(Node replica) {
    long restartedNanos = requireNonNull(state.restartedNanos);
    return nodes.get(replica.id()).heardBeforeNanos - restartedNanos >= 0;
  }

  /**
   * The offset up to which a replica shares its primary's replication stream. A former primary may
   * have diverged beyond that point.
   */
  private long sharedOffset(Node replica) {
    long offset = nodes.offset(replica.id());
    return replica.isPrimary() || replica.isInSync()
        ? offset
        : Math.min(offset, replica.departureOffset());
  }

  // ---- choosing a replica

  private boolean mayTakeOver(Node replica) {
    return nodes.isResponsive(replica.id(), nowNanos) && !replica.info().refusesFailover();
  }

  private Stream<Node> answering() {
    return topology.replicas(primary.id()).stream()
        .filter(replica -> nodes.answers(replica.id(), nowNanos));
  }

  /** The best replica that has all acknowledged writes in its memory; null if there is none. */
  private @Nullable Node successor() {
    List<Node> candidates =
        answering()
            .filter(node -> node.isInSync() && !nodes.isSuspect(node.id()) && mayTakeOver(node))
            .toList();
    // With asynchronous replication, a replica that is ahead of all others has the only copy of
    // acknowledged writes. If its disk is full, it passes them on by a switchover.
    Predicate<Node> isAhead =
        node ->
            nodes.rules().mayLose()
                && candidates.stream()
                    .allMatch(it -> it.equals(node) || sharedOffset(it) < sharedOffset(node));
    return candidates.stream()
        .min(Successors.ranking(primary, isAhead.or(nodes::takesWrites), this::sharedOffset))
        .orElse(null);
  }

  /**
   * Chooses a replica for a lossy failover, when no in-sync replica is left and the primary does
   * not return. Returns null if no replica has data, or the settings forbid this.
   */
  private @Nullable Node lateSuccessor() {
    return nodes.isSilent(primary.id(), nowNanos, LOSS_LEASES)
        ? longestLog(node -> nodes.offset(node.id()) > 0 && acceptsLoss(node) && mayTakeOver(node))
        : null;
  }

  /** Whether the settings let a replica take over that may lack any amount of writes. */
  private boolean acceptsLoss(Node replica) {
    Heartbeat it = nodes.get(replica.id()).report;
    return nodes.rules().mayLose() && it != null && it.acceptsLoss();
  }

  private @Nullable Node longestLog(Predicate<Node> among) {
    return answering().filter(among).min(byLog()).orElse(null);
  }

  private Comparator<Node> byLog() {
    return Comparator.comparingLong(this::sharedOffset)
        .reversed()
        .thenComparing(
            Successors.ranking(primary, nodes::takesWrites, node -> nodes.offset(node.id())));
  }

  // ---- advice

  /** Says why the slots are down, and what helps; null if they need nobody. */
  @Nullable String problem() {
    if (!topology.servesKeys(primary.id()) || decide() != null) {
      return null;
    } else if (primary.hasFailed() && nodes.isGone(primary, nowNanos)) {
      return primaryIsGone();
    }
    List<Node> awaited = awaited();
    Node failed = awaited.stream().filter(Node::hasFailed).findFirst().orElse(null);
    if (failed != null) {
      return "It has restarted, and waits for its failed replica %s, which may have newer writes. Start that replica. If it is lost for good, give up those writes with CLUSTER FORGET %s."
          .formatted(failed.info().address(), failed.id());
    } else if (!awaited.isEmpty()) {
      return primary.hasFailed()
          ? "It has restarted, and is compared with %s once all have loaded their files."
              .formatted(addresses(awaited))
          : null;
    }
    Node fuller = longestLog(this::hasMore);
    if (fuller != null && fuller.info().refusesFailover()) {
      return "It has restarted with less data than a replica that must not take over by itself. "
          + force(fuller);
    }
    return hasLostWrites() && !nodes.rules().recovers()
        ? "It has restarted, no node is known to have all writes, and cluster-auto-recovery is off."
            + " "
            + force(fuller != null ? fuller : primary)
        : null;
  }

  private String primaryIsGone() {
    Node best = longestLog(replica -> true);
    if (best == null) {
      return "It has failed, and no replica answers. Start it on its directory."
          + (nodes.isOverdue(primary.id(), nowNanos, RESTART_LEASES)
              ? " If it is lost for good, hydrion cluster recover --forget gives up all its data."
              : "");
    } else if (nodes.rules().recovers() && members().anyMatch(this::hasIntactLog)) {
      return "It has failed. Unless it returns soon, a replica with an intact log takes over.";
    }
    return "It has failed, and may have writes that no replica has. Start it again, unless it is"
        + " lost for good. "
        + force(best);
  }

  private String force(Node node) {
    return "With CLUSTER FAILOVER FORCE on %s, the slots are served from the data of that node. The acknowledged writes that may be lost: %s."
        .formatted(node.info().address(), atStake(node));
  }
}
