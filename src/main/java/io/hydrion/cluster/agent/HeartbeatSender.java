package io.hydrion.cluster.agent;

import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.raft.Heartbeats;
import io.hydrion.cluster.raft.Voters;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends this node's heartbeats, and applies the topology and the lease in the leader's replies.
 * Runs on the agent's thread; other threads use only the volatile fields.
 */
final class HeartbeatSender {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  private final LocalNode local;
  private final AgentState state;
  private final MembershipChanges changes;
  private final Heartbeats heartbeats;
  private final LeaderContact contact;
  private final QuorumRecovery recovery;
  private final Voters voting;
  private final Watchdog watchdog;

  /**
   * Whether the leader has reported, at any time since this process started, that the cluster can
   * survive a node failure.
   */
  private volatile boolean hasBeenRedundant;

  /**
   * Whether the topology may still list this node as an in-sync replica because of data that it had
   * before it restarted.
   */
  private boolean isSuspect = true;

  HeartbeatSender(
      LocalNode local,
      AgentState state,
      MembershipChanges changes,
      Heartbeats heartbeats,
      LeaderContact contact,
      QuorumRecovery recovery,
      Voters voting,
      Watchdog watchdog) {
    this.local = local;
    this.state = state;
    this.changes = changes;
    this.heartbeats = heartbeats;
    this.contact = contact;
    this.recovery = recovery;
    this.voting = voting;
    this.watchdog = watchdog;
  }

  boolean hasBeenRedundant() {
    return hasBeenRedundant;
  }

  List<String> ownProblems() {
    Stream<String> voter =
        Stream.ofNullable(voting.problem())
            .map(error -> ClusterHealth.diskProblem("cannot vote", error));
    return Stream.concat(
            voter, Stream.ofNullable(state.server).flatMap(it -> it.problems().stream()))
        .toList();
  }

  void send(long now) {
    MetadataQuorum.Service it = state.server;
    heartbeats.send(
        this::heartbeat,
        it != null && it.refusesWrites(),
        ownProblems(),
        it != null && state.topology().version() >= ClusterVersions.SECOND ? it.settings() : null,
        now,
        state.leaseMillis() / 3,
        verdict -> {
          if (verdict.topology() == null || state.versions.admits(verdict.topology().version())) {
            applyVerdict(now, verdict);
          }
        });
  }

  private Heartbeat heartbeat() {
    Progress current = local.progress();
    Set<String> inSync = new HashSet<>();
    for (Node replica : state.topology().replicas(state.id)) {
      // A stalled primary receives no acknowledgements, and must not report its replicas as out of
      // sync for that reason.
      boolean isExcused = watchdog.isDelayed() && replica.isInSync() && !replica.hasFailed();
      if (isExcused || current.inSync().contains(replica.id())) {
        inSync.add(replica.id());
      }
    }
    return new Heartbeat(
        state.id,
        local.info(),
        state.topology().epoch(),
        state.lease().isHeld(state.clock.nanos()),
        current.offset(),
        inSync,
        current.unawaited(),
        state.phase().isShuttingDown(),
        !state.phase().hasServed(),
        current.hasKeys(),
        isSuspect || current.isSuspect(),
        current.acceptsLoss(),
        current.mayHaveLostWrites(),
        current.hasLoadedData(),
        current.hasAppendLog());
  }

  private void applyVerdict(long askedNanos, Heartbeats.Verdict verdict) {
    recovery.onVerdict(askedNanos);
    if (verdict.topology() != null) {
      // Apply the topology before the lease that depends on it.
      state.accept(state.membership.cluster(), verdict.topology());
    }
    renew(askedNanos, verdict.leaseNanos());
    Node self = state.topology().node(state.id);
    // A granted lease implies that our topology is current.
    if (verdict.leaseNanos() > 0 && self != null) {
      isSuspect &= self.isInSync();
    }
    String leader = heartbeats.lastAnswered();
    contact.answered(leader != null ? state.topology().node(leader) : null, verdict.health());
    // Before it reports ready, a new node waits until the cluster can survive any node failure. A
    // restarted node waits only until one voter may fail; it cannot skip the wait, because it may
    // have been added just before its restart.
    if (self != null
        && !self.hasFailed()
        && (local.isNew()
            ? verdict.isRedundant()
            : contact.health().hasSpareVoter(state.topology()))) {
      hasBeenRedundant = true;
    }
    changes.claimBroughtSlots();
    try {
      changes.updateMembership(verdict.isReleased());
    } catch (IOException e) {
      LOG.error("Cannot save which cluster this node belongs to: {}", e.toString());
    }
  }

  /** Renews the lease. A node without one must first apply the topology: its slots may be gone. */
  private void renew(long askedNanos, long leaseNanos) {
    if (leaseNanos <= 0
        || (!state.phase().isShuttingDown() && (state.hasLease() || state.feed().isCurrent()))) {
      state.lease().renew(askedNanos, leaseNanos);
      if (leaseNanos > 0) {
        state.advance(AgentPhase::onLease);
      }
    }
  }
}
