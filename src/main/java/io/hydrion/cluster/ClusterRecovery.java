package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.controller.Successors;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.execution.ServerContext;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Operator commands that recover a cluster after nodes are permanently lost, with or without a
 * majority. The methods block, and return an error reply, or null on success.
 */
public final class ClusterRecovery {
  private static final long RETRY_MILLIS = 100;

  /**
   * The fixed part of the recovery timeout. A few lease periods are added to allow for a leader
   * election.
   */
  private static final long TIMEOUT_MILLIS = 30_000;

  private static final int TIMEOUT_LEASES = 4;

  private final Cluster cluster;
  private final ServerContext context;

  ClusterRecovery(Cluster cluster, ServerContext context) {
    this.cluster = cluster;
    this.context = context;
  }

  /** Makes this node a primary (CLUSTER FAILOVER TAKEOVER). */
  public @Nullable String takeOver() {
    if (cluster.hasLease() && cluster.change(cluster.forcedPromotion()) == null) {
      return null;
    }
    return repeat(
        survivors -> {
          Node self = cluster.view().self();
          if (self == null) {
            return "ERR This node is not in the cluster";
          }
          return self.isPrimary() ? null : cluster.change(cluster.forcedPromotion());
        });
  }

  /**
   * Replaces each primary that does not answer by its replica with the most data (CLUSTER RECOVER).
   *
   * @param forgets whether nodes that do not answer are removed, and their slots served empty
   */
  public @Nullable String recover(boolean forgets) {
    return repeat(survivors -> repair(survivors, forgets));
  }

  /**
   * Ensures that there is a Raft leader and attempts a recovery step, retrying until it succeeds or
   * times out.
   */
  private @Nullable String repeat(Function<Map<String, Long>, @Nullable String> step) {
    long until =
        context.clock().monotonicMillis()
            + TIMEOUT_MILLIS
            + TIMEOUT_LEASES * context.settings().get(CLUSTER_NODE_TIMEOUT);
    try {
      while (true) {
        Map<String, Long> survivors = cluster.quorum().recover();
        String error = cluster.catchUp();
        error = error == null ? step.apply(survivors) : error;
        if (error == null || context.clock().monotonicMillis() > until) {
          return error;
        }
        Thread.sleep(RETRY_MILLIS);
      }
    } catch (IOException e) {
      return "ERR The cluster has not been recovered: " + e.getMessage();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "ERR The server is shutting down";
    }
  }

  private @Nullable String repair(Map<String, Long> survivors, boolean forgets) {
    if (survivors.values().stream().anyMatch(offset -> offset < 0)) {
      return "ERR A node is still loading its data, try again";
    }
    // Terminates because each topology change demotes, empties or removes a lost node.
    while (true) {
      Topology topology = cluster.view().topology();
      for (Node node : topology.nodes()) {
        // A reachable primary may rightly be marked as failed: after a restart, it waits for
        // replicas that may have more data.
        boolean mayWait = node.hasFailed() && !topology.replicas(node.id()).isEmpty();
        if (node.hasFailed() == survivors.containsKey(node.id()) && !mayWait) {
          return "ERR This node and the leader disagree on whether node " + node.id() + " runs";
        }
      }
      TopologyChange next = next(topology, survivors, forgets);
      String error = next == null ? null : cluster.change(next);
      if (next == null || error != null) {
        return error;
      }
    }
  }

  /**
   * Returns the next topology change of a recovery, or null if the recovery is complete.
   *
   * @param survivors how much data each reachable node has, by node ID
   */
  static @Nullable TopologyChange next(
      Topology topology, Map<String, Long> survivors, boolean forgets) {
    List<Node> lost =
        topology.nodes().stream().filter(node -> !survivors.containsKey(node.id())).toList();
    for (Node node : lost) {
      ToLongFunction<Node> offset = replica -> survivors.getOrDefault(replica.id(), -1L);
      Node heir =
          topology.replicas(node.id()).stream()
              .filter(replica -> offset.applyAsLong(replica) >= (forgets ? 0 : 1))
              .min(
                  Comparator.comparingLong(offset)
                      .reversed()
                      .thenComparing(Successors.ranking(node, replica -> true, offset)))
              .orElse(null);

      if (heir != null) {
        return new TopologyChange.Promote(heir.id(), true, offset.applyAsLong(heir));
      }
    }
    if (!forgets) {
      return null;
    }
    Node node = lost.stream().min(Comparator.comparing(Node::isPrimary)).orElse(null);
    if (node == null) {
      return null;
    } else if (!topology.hasSlots(node.id())) {
      return new TopologyChange.Forget(node.id());
    }
    return topology.nodes().stream()
        .filter(other -> other.isPrimary() && survivors.containsKey(other.id()))
        .min(
            Comparator.<Node, Boolean>comparing(other -> other.info().weight() == 0)
                .thenComparingInt(other -> topology.slots(other.id()).cardinality()))
        .map(heir -> new TopologyChange.Assign(topology.slots(node.id()), heir.id(), false))
        .orElse(null);
  }
}
