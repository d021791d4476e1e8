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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * What a node has last heard from its leader, and when. It logs what changes. The agent's loop
 * writes it; any thread may read.
 */
final class LeaderContact {
  private static final Logger LOG = LogManager.getLogger(ClusterAgent.class);

  private static final int NAMED_MAX = 8;

  private static final long LASTING_NANOS = 60_000_000_000L;

  private final Clock clock;
  private final Map<String, Long> problemsDueNanos = new HashMap<>();
  private volatile ClusterHealth health = ClusterHealth.NO_LEADER;
  private volatile long answeredNanos;

  /** The address of the leader that has answered last; null: none has, for a whole lease. */
  private volatile @Nullable String address;

  LeaderContact(Clock clock) {
    this.clock = clock;
  }

  /** The health of the cluster, as a leader has last told it. */
  ClusterHealth health() {
    return health;
  }

  /** For how long no leader has answered. */
  long silentMillis() {
    return TimeUnit.NANOSECONDS.toMillis(clock.nanos() - answeredNanos);
  }

  /** Records an answer, whose sender and report may be unknown. */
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

  /** Gives the leader up once it has been silent for a lease. */
  void check(long leaseMillis) {
    if (address != null && silentMillis() > leaseMillis) {
      LOG.warn(
          "This node has lost the leader {}: it has not answered for {} ms", address, leaseMillis);
      address = null;
    }
  }

  /** Why a node that is not stalled has no lease, as a clause. */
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

  /** Those that have just outlasted a restart. Until then, their remedies would be bad advice. */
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
