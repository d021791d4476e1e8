package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs when a node stops or resumes serving, or changes its role, and why. Thread-safe. */
final class ServiceLog {
  private static final Logger LOG = LoggerFactory.getLogger(ServiceLog.class);

  /**
   * For this long after startup, it is normal that the node is not serving, so that is not logged.
   */
  private static final long START_MILLIS = 10_000;

  /** How long after a planned switchover was requested a role change is still attributed to it. */
  private static final long SWITCHOVER_MILLIS = 15_000;

  private final Cluster cluster;
  private final Clock clock;
  private volatile long switchoverUntilMillis = Long.MIN_VALUE;

  // The following fields are used only by check().
  private @Nullable Long firstCheckMillis;
  private boolean isServing;
  private @Nullable String loggedReason;

  ServiceLog(Cluster cluster, Clock clock) {
    this.cluster = cluster;
    this.clock = clock;
  }

  /** Logs when this node starts or stops serving. One thread calls this several times a second. */
  void check() {
    long now = clock.monotonicMillis();
    firstCheckMillis = Objects.requireNonNullElse(firstCheckMillis, now);
    if (cluster.isUp()) {
      if (!isServing && cluster.unready() == null) {
        LOG.info("This node serves, as {}", role(cluster.view().topology()));
        isServing = true;
      }
      loggedReason = null;
    } else if (!isTransientOutage()
        && (isServing || loggedReason != null || now - firstCheckMillis > START_MILLIS)) {
      String reason = reason();
      if (!reason.equals(loggedReason)) {
        LOG.warn("This node {}: {}", isServing ? "stops serving" : "does not serve", reason);
      }
      isServing = false;
      loggedReason = reason;
    }
  }

  /**
   * Whether the missing lease is not worth logging, because commands are just waiting for its
   * renewal or the node is shutting down.
   */
  private boolean isTransientOutage() {
    return isServing
        && !cluster.hasLease()
        && (cluster.quorum().isInGracePeriod() || cluster.quorum().isStartingOrStopping());
  }

  private String reason() {
    Topology topology = cluster.view().topology();
    List<String> problems = cluster.quorum().health().problems();
    List<String> failed =
        topology.nodes().stream()
            .filter(node -> node.hasFailed() && topology.hasSlots(node.id()))
            .map(node -> node.info().address())
            .toList();
    String reason;
    if (!cluster.hasLease()) {
      reason = cluster.quorum().leaseProblem();
    } else if (failed.isEmpty()) {
      reason = "not all slots are assigned";
    } else {
      reason = "the slots of " + String.join(", ", failed) + " are down";
    }
    // Append a cluster problem to the log message only while the cluster is forming. Later problems
    // are reported by the leader, and are logged if they persist.
    boolean isForming = topology.slots().isEmpty() && !problems.isEmpty();
    return isForming ? reason + ". " + problems.getFirst() : reason;
  }

  private String role(Topology topology) {
    Node self = topology.node(cluster.id());
    Node primary = self != null && self.primary() != null ? topology.node(self.primary()) : null;
    return primary != null
        ? "a replica of " + primary.info().address()
        : "a primary with " + topology.slots(cluster.id()).cardinality() + " slots";
  }

  void expectSwitchover() {
    switchoverUntilMillis = clock.monotonicMillis() + SWITCHOVER_MILLIS;
  }

  /** Logs this node's role change, if any, and its reason. Called with each new topology. */
  void roleChanged(TopologyView before, Topology next) {
    Node old = before.self();
    Node self = old != null ? next.node(old.id()) : null;
    if (old == null || self == null || Objects.equals(old.primary(), self.primary())) {
      return;
    }
    String former = Objects.requireNonNullElse(old.primary(), old.id());
    String reason = "the cluster or an operator has reassigned it";
    Node replaced = next.node(former);
    if (replaced != null
        && !replaced.isPrimary()
        && before.topology().hasSlots(former)
        && next.slots(Objects.requireNonNull(replaced.primary()))
            .intersects(before.topology().slots(former))) {
      boolean isAsked = clock.monotonicMillis() < switchoverUntilMillis;
      boolean takesPart = old.isPrimary() || self.isPrimary();
      reason =
          "the primary "
              + replaced.info().address()
              + " has been replaced"
              + (isAsked
                  ? " on request"
                  : takesPart ? ", since it did not answer or had lost data" : "");
    }
    switchoverUntilMillis = Long.MIN_VALUE;
    LOG.info("This node is now {}: {}", role(next), reason);
  }
}
