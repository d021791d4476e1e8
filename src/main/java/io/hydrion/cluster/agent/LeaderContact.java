package io.hydrion.cluster.agent;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the leader's latest reply to this node's heartbeats, and logs changes. The agent's thread
 * writes it; any thread may read.
 */
final class LeaderContact {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  private static final int NAMED_MAX = 8;

  private static final long LASTING_NANOS = 60_000_000_000L;

  private final Clock clock;
  private final Map<String, Long> problemsDueNanos = new HashMap<>();
  private volatile ClusterHealth health = ClusterHealth.NO_LEADER;
  private volatile long answeredNanos;

  /**
   * The address of the leader that answered last; null if no leader has answered for a whole lease
   * period.
   */
  private volatile @Nullable String address;

  LeaderContact(Clock clock) {
    this.clock = clock;
  }

  /** The health of the cluster, as a leader has last told it. */
  ClusterHealth health() {
    return health;
  }

  /** The time in milliseconds since a leader last answered a heartbeat. */
  long silentMillis() {
    return TimeUnit.NANOSECONDS.toMillis(clock.nanos() - answeredNanos);
  }

  /** Records a heartbeat reply. The leader and its health report are null if unknown. */
  void answered(@Nullable Node leader, @Nullable ClusterHealth told) {
    answeredNanos = clock.nanos();
    if (leader != null && !leader.info().address().equals(address)) {
      address = leader.info().address();
      LOG.info("The leader is {} ({})", leader.id(), address);
    }
    if (told != null) {
      lastingProblems(told.problems()).forEach(LOG::warn);
      health = told;
    }
  }

  /** Considers the leader lost once it has been silent for a lease period. */
  void check(long leaseMillis) {
    if (address != null && silentMillis() > leaseMillis) {
      LOG.warn(
          "This node has lost the leader {}: it has not answered for {} ms", address, leaseMillis);
      address = null;
    }
  }

  /** Explains why a node that is not stalled has no lease, as a clause to embed in a message. */
  String leaseProblem(String id, Topology known) {
    String leader = address;
    if (leader != null) {
      return "the leader " + leader + " has not given it a lease";
    }
    List<String> others =
        known.nodes().stream()
            .filter(node -> !node.id().equals(id))
            .map(node -> node.info().busAddress())
            .limit(NAMED_MAX)
            .toList();
    return "it reaches no leader" + (others.isEmpty() ? "" : " among " + String.join(", ", others));
  }

  /**
   * Returns the problems that have now lasted longer than a node restart takes, each only once.
   * Logging them earlier would suggest remedies that are not needed.
   */
  private List<String> lastingProblems(List<String> problems) {
    long now = clock.nanos();
    problemsDueNanos.keySet().retainAll(problems);
    List<String> due = new ArrayList<>();
    for (String problem : problems) {
      if (problemsDueNanos.computeIfAbsent(problem, any -> now + LASTING_NANOS) <= now) {
        problemsDueNanos.put(problem, Long.MAX_VALUE);
        due.add(problem);
      }
    }
    return due;
  }
}
