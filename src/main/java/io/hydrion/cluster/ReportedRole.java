package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_FILE;
import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;
import static io.hydrion.config.Directives.REPLICAOF;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;

/**
 * What a node may say about its own role. The cluster assigns that role, and the topology alone
 * does not prove it: a primary without a lease may already have been replaced.
 */
public final class ReportedRole {
  private ReportedRole() {}

  /**
   * Whether a node serves as a primary now. As in Redis, a node of a sharded cluster is a primary
   * even without slots, unless it is waiting for the cluster to give it a role.
   */
  public static boolean servesAsPrimary(Cluster cluster, Settings settings) {
    Topology known = cluster.quorum().lastKnown();
    Node self = known.node(cluster.id());
    if (self != null && known.hasSlots(self.id())) {
      return !self.hasFailed()
          && cluster.hasLease()
          && cluster.view().topology().hasSlots(self.id());
    }
    boolean getsRoleAssigned =
        settings.isReplicationGroup()
            || (!settings.get(CLUSTER_SEEDS).isBlank() && settings.get(CLUSTER_REBALANCE));
    return !getsRoleAssigned && (self == null || self.isPrimary());
  }

  /**
   * Whether a node owns slots as far as it knows, but has been without a lease for longer than
   * commands wait for one.
   */
  public static boolean isStalePrimary(Cluster cluster) {
    return !cluster.hasLease()
        && !cluster.quorum().isInGracePeriod()
        && cluster.quorum().lastKnown().hasSlots(cluster.id());
  }

  /**
   * Whether a node changes a directive by itself to reflect its place in the cluster: its primary,
   * its weight while it leaves, and the seeds from the shared cluster file.
   */
  public static boolean determines(Directive<?> directive, Settings settings) {
    return directive == REPLICAOF
        || directive == CLUSTER_WEIGHT
        || (directive == CLUSTER_SEEDS && !settings.get(CLUSTER_FILE).isEmpty());
  }
}
