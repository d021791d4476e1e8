package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replication;
import io.hydrion.util.Slots;
import java.util.Objects;

/** Makes this node's replication follow the role that the topology assigns to it. */
final class NodeRole {

  private final Cluster cluster;
  private final Replication replication;

  NodeRole(Cluster cluster, Replication replication) {
    this.cluster = cluster;
    this.replication = replication;
  }

  /** Takes the steps that must precede the admission of commands under the next topology. */
  void prepare(Topology next) {
    if (changesShard(cluster.view(), next)) {
      leaveShard(next);
    }
    if (next.servesKeys(cluster.id())) {
      // Become the primary before admitting commands, or they would get READONLY.
      replication.lead(next.replicas(cluster.id()).stream().map(Node::id).toList());
    }
  }

  /** Whether the next topology moves this node to a different cluster shard. */
  private static boolean changesShard(TopologyView before, Topology next) {
    Node old = before.self();
    Node self = old != null ? next.node(old.id()) : null;
    if (old == null || self == null) {
      return false;
    } else if (old.primary() == null) {
      Node heir = before.topology().node(primaryOf(self));
      return !self.isPrimary() && (heir == null || !old.id().equals(heir.primary()));
    }
    Node former = next.node(old.primary());
    return former == null || !primaryOf(former).equals(primaryOf(self));
  }

  private static String primaryOf(Node node) {
    return Objects.requireNonNullElse(node.primary(), node.id());
  }

  /**
   * Marks this node as unsynced when it moves to another cluster shard. If it was replicating from
   * a healthy primary, its keys are marked as mere copies, because that primary has them all.
   */
  private void leaveShard(Topology next) {
    PrimaryLink link = replication.link();
    Node old = cluster.view().self();
    Node primary = link != null && link.isUp() && old != null ? next.node(primaryOf(old)) : null;
    if (primary != null && primary.isPrimary() && !primary.hasFailed()) {
      replication.setCopied(Slots.all(), true);
    }
    replication.setUnsynced();
  }

  /**
   * Assumes the role that the topology assigns: replicates from the given primary, or becomes a
   * primary.
   */
  void assume() {
    TopologyView current = cluster.view();
    Node self = current.self();
    String primary = self == null ? null : self.primary();
    Node leader = primary == null ? null : current.topology().node(primary);
    if (leader != null) {
      replication.replicaOfNode(
          new Replication.NodePair(
              leader.id(), cluster.id() + '@' + cluster.membership().address()),
          leader.info().host(),
          leader.info().port());
    } else if (self != null) {
      replication.lead();
    }
  }
}
