package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.Node;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/** What the leader knows about the nodes, and the rules by which it judges them. */
final class NodeStates {
  /** The tolerated clock drift between a node and the leader, as a divisor: 20 means 5%. */
  private static final int DRIFT = 20;

  private final Map<String, NodeState> byId = new HashMap<>();
  private final long startNanos;

  /** The time by which all leases granted by earlier leaders have expired. */
  final long inheritedEndNanos;

  private Controller.Rules rules;

  NodeStates(Controller.Rules rules, long inheritedNanos, long nowNanos) {
    this.rules = rules;
    startNanos = nowNanos;
    inheritedEndNanos = nowNanos + withDrift(inheritedNanos);
  }

  /** The longest time for which a node may believe that it holds a lease of this length. */
  static long withDrift(long leaseNanos) {
    return leaseNanos + leaseNanos / DRIFT;
  }

  Controller.Rules rules() {
    return rules;
  }

  void setRules(Controller.Rules rules) {
    this.rules = rules;
  }

  /** Returns a node's state. An unknown node counts as last heard when this leader began. */
  NodeState get(String id) {
    return byId.computeIfAbsent(
        id,
        any -> {
          NodeState state = new NodeState();
          state.heardNanos = startNanos;
          state.heardBeforeNanos = startNanos;
          state.leaseEndNanos = inheritedEndNanos;
          return state;
        });
  }

  Collection<NodeState> all() {
    return byId.values();
  }

  /**
   * Whether a node has been silent for the given number of lease periods, or has announced its
   * shutdown.
   */
  boolean isSilent(String id, long nowNanos, int leases) {
    Heartbeat heartbeat = get(id).report;
    return isOverdue(id, nowNanos, leases) || (heartbeat != null && heartbeat.isLeaving());
  }

  boolean isOverdue(String id, long nowNanos, int leases) {
    return nowNanos - get(id).heardNanos > leases * withDrift(rules.leaseNanos());
  }

  /**
   * Whether a node has recently sent a heartbeat to this leader. This is stricter than not being
   * silent, because a new leader considers no node silent at first.
   */
  boolean answers(String id, long nowNanos) {
    return get(id).report != null && !isSilent(id, nowNanos, 1);
  }

  /**
   * Whether a node has sent a heartbeat within half a lease period. A replica killed together with
   * its primary may not count as silent yet; if promoted, it would come back as a primary without
   * its keys.
   */
  boolean isResponsive(String id, long nowNanos) {
    return nowNanos - get(id).heardNanos <= rules.leaseNanos() / 2;
  }

  /**
   * Whether a node counts as failed. A new leader gives all nodes time to report, but a node
   * already marked as failed stays so until it sends a heartbeat.
   */
  boolean isGone(Node node, long nowNanos) {
    return isSilent(node.id(), nowNanos, 1) || (node.hasFailed() && get(node.id()).report == null);
  }

  boolean serves(String id, long nowNanos) {
    Heartbeat heartbeat = get(id).report;
    return heartbeat != null && heartbeat.hasLease() && !isSilent(id, nowNanos, 1);
  }

  boolean isSuspect(String id) {
    Heartbeat heartbeat = get(id).report;
    return heartbeat != null && heartbeat.isSuspect();
  }

  boolean takesWrites(Node node) {
    return !get(node.id()).refusesWrites;
  }

  long offset(String id) {
    Heartbeat heartbeat = get(id).report;
    return heartbeat == null ? Heartbeat.LOADING : heartbeat.offset();
  }
}
