package io.hydrion.cluster.raft;

import io.hydrion.cluster.controller.Controller;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leader's role: appends the decisions of its {@link Controller} to the Raft log. Used for one
 * term, by one thread.
 */
public final class Leader {
  private static final Logger LOG = LoggerFactory.getLogger(Leader.class);

  /** How long a promotion waits for the old primary to stop serving. */
  private static final long PROMOTION_MILLIS = 5000;

  /** How many times per lease period the Raft voters confirm the leader. */
  private static final int ACKNOWLEDGEMENTS = 10;

  private static final long RETRY_MILLIS = 20;
  private static final long STALL_NANOS = 500_000_000;
  private static final long VOTERS_SECONDS_MAX = 30;

  /**
   * The limit on the node problems that the leader collects. Further problems are visible only on
   * the affected nodes.
   */
  private static final int PROBLEMS_MAX = 50;

  /** The cap on the age of the voters' last confirmation. It is longer than any lease. */
  private static final long AGE_NANOS_MAX = TimeUnit.DAYS.toNanos(1);

  private final String id;
  private final Voter voter;
  private final long term;
  private final Supplier<Topology> topology;
  private final Supplier<Controller.Rules> rules;
  private final IntSupplier timeoutMillis;
  private final Voters ballots;
  private final Clock clock;
  private final Executor loop;
  private final Controller controller;

  /** The voters that cannot vote, because their disk is failing or they have no Raft log. */
  private final Set<String> unable = new HashSet<>();

  /**
   * For each voter that reports a missing Raft log, the time of its first such report. The cause
   * may be damage, a start from an old backup, or a delayed message that stopped the voter. Such
   * voters have forgotten their votes and entries, so they are removed before they may vote again.
   */
  private final Map<String, Long> withoutLogNanos = new HashMap<>();

  /** The problems that each node reports about itself, by node ID. */
  private final Map<String, List<String>> problems = new HashMap<>();

  /** The settings that each node reports, by node ID. */
  private final Map<String, Map<String, Integer>> settings = new HashMap<>();

  private long progressNanos;
  private boolean isChanging;
  private boolean isChangingVoters;
  private boolean isHandingOver;
  private boolean hasEnded;

  /** Completes once a leadership transfer has been requested and no change is in progress. */
  private final CompletableFuture<Void> drained = new CompletableFuture<>();

  /**
   * @param id this node's ID
   * @param timeoutMillis the lease duration from this node's settings, which it applies to the
   *     whole cluster
   * @param loop the executor whose thread uses this object
   */
  public Leader(
      String id,
      Voter voter,
      Supplier<Topology> topology,
      Supplier<Controller.Rules> rules,
      IntSupplier timeoutMillis,
      Voters ballots,
      Clock clock,
      Executor loop) {
    this.id = id;
    this.voter = voter;
    this.topology = topology;
    this.rules = rules;
    this.timeoutMillis = timeoutMillis;
    this.ballots = ballots;
    this.clock = clock;
    this.loop = loop;
    term = voter.term();
    controller = new Controller(rules.get(), longestLeaseNanos(), clock.nanos());
    LOG.info("Node {} leads the cluster in term {}", id, term);
  }

  private long longestLeaseNanos() {
    return TimeUnit.MILLISECONDS.toNanos(topology.get().longestLeaseMillis());
  }

  /** Whether this node is still the Raft leader in the same term. */
  public boolean leads(@Nullable Voter current) {
    return current == voter && voter.isLeader() && voter.term() == term;
  }

  /** Called when this node loses leadership. */
  public void end() {
    hasEnded = true;
    drained.cancel(false);
  }

  /** Records a heartbeat, and answers as {@link Controller#onHeartbeat} does. */
  long onHeartbeat(Heartbeat heartbeat) {
    long now = clock.nanos();
    long age = Math.min(voter.confirmationAgeNanos(term, now), AGE_NANOS_MAX);
    // Never grant a longer lease than the topology records, because the next leader waits only that
    // long for leases to expire.
    boolean mayGrant = leads(voter) && controller.leaseNanos() <= longestLeaseNanos();
    return controller.onHeartbeat(
        heartbeat, topology.get(), now - (mayGrant ? age : AGE_NANOS_MAX), now);
  }

  /**
   * Whether the cluster would survive the loss of any one node; see {@link Controller#isRedundant}.
   */
  boolean isRedundant(String newcomer) {
    return controller.isRedundant(newcomer, topology.get(), voter.voters(), unable, clock.nanos());
  }

  /** Records the disk state and the problems that a node reports in its heartbeat. */
  void onProblems(
      String node,
      boolean hasVoter,
      boolean hasWorkingDisk,
      boolean refusesWrites,
      List<String> own) {
    if (hasVoter) {
      withoutLogNanos.remove(node);
    } else if (voter.voters().contains(node)) {
      withoutLogNanos.putIfAbsent(node, clock.nanos());
    }
    if (hasVoter && hasWorkingDisk) {
      unable.remove(node);
    } else if (voter.voters().contains(node)) {
      unable.add(node);
    }
    controller.setRefusesWrites(node, refusesWrites);
    if (topology.get().node(node) != null) {
      problems.put(node, own.stream().limit(PROBLEMS_MAX).toList());
    }
  }

  /** Records the settings in a node's heartbeat; null if it has not told them. */
  void onSettings(String node, @Nullable Map<String, Integer> own) {
    if (own != null && topology.get().node(node) != null) {
      settings.put(node, own);
    } else {
      settings.remove(node);
    }
  }

  /** Whether a node has been removed, and the cluster can do without its vote. */
  boolean hasReleased(String node) {
    Topology current = topology.get();
    if (!current.left().contains(node)
        || isChangingVoters
        || !leads(voter)
        || voter.confirmationAgeNanos(term, clock.nanos()) > rules.get().leaseNanos()) {
      return false;
    }
    Set<String> voters = voter.voters();
    return !voters.contains(node) || (voters.size() == 1 && current.nodes().isEmpty());
  }

  Map<String, Long> offsets() {
    return controller.offsets(topology.get());
  }

  ClusterHealth health() {
    Topology current = topology.get();
    Set<String> voters = voter.voters();
    unable.retainAll(voters);
    problems.keySet().removeIf(node -> current.node(node) == null);
    settings.keySet().removeIf(node -> current.node(node) == null);
    ClusterHealth health = controller.health(current, id, voters, unable, clock.nanos());
    for (Node node : current.nodes()) {
      List<String> own = problems.getOrDefault(node.id(), List.of());
      if (!own.isEmpty() && !node.hasFailed() && health.problems().size() < PROBLEMS_MAX) {
        health = health.withProblemsOf(node.info(), own);
      }
    }
    return health.withDifferences(current, settings::get);
  }

  /**
   * Transfers leadership to another voter; the future completes when that has succeeded or failed.
   * Pending changes finish first, because a successor without the last Raft log entry would lose
   * its election.
   */
  public CompletableFuture<Void> handOver() {
    isHandingOver = true;
    Set<String> others = new HashSet<>(voter.voters());
    others.remove(id);
    return others.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : drained.thenCompose(
            idle ->
                voter.transferLeadership(controller.voters().nextLeader(others, clock.nanos())));
  }

  /** Runs pending work; called several times per lease. */
  public void work() {
    long now = clock.nanos();
    controller.setRules(rules.get());
    voter.acknowledgements().request(term, controller.leaseNanos() / ACKNOWLEDGEMENTS, now);
    if (!isChanging && !isChangingVoters) {
      progressNanos = now;
    } else if (now - progressNanos > STALL_NANOS) {
      // Append a no-op to unblock the stalled change: Ratis rechecks a voter's progress when it
      // acknowledges a new entry.
      progressNanos = now;
      voter.appendNothing();
    }
    if (isHandingOver) {
      if (!isChanging && !isChangingVoters) {
        drained.complete(null);
      }
      return;
    }
    if (!isChanging) {
      isChanging = true;
      change(decide(now), 0);
    }
    if (!isChangingVoters
        && (topology.get().node(id) != null || topology.get().left().contains(id))) {
      changeVoters(now);
    }
  }

  private List<TopologyChange> decide(long now) {
    Topology current = topology.get();
    int wantedMillis = timeoutMillis.getAsInt();
    if (current.epoch() > 0 && current.leaseMillis() != wantedMillis) {
      return List.of(new TopologyChange.LeaseLength(wantedMillis));
    }
    List<TopologyChange> changes = controller.decide(current, now);
    if (!changes.isEmpty()) {
      return changes;
    } else if (current.longestLeaseMillis() > wantedMillis
        && controller.leaseNanos() == TimeUnit.MILLISECONDS.toNanos(wantedMillis)
        && !controller.hasLongerLeases(now)) {
      return List.of(new TopologyChange.LongerLeasesExpired(wantedMillis));
    }
    return current.commonVersion() > current.version()
        ? List.of(new TopologyChange.Upgrade(current.commonVersion()))
        : List.of();
  }

  /** Appends topology changes to the Raft log, one after another. */
  private void change(List<TopologyChange> changes, int next) {
    if (next == changes.size() || hasEnded) {
      isChanging = false;
      return;
    }
    TopologyChange change =
        changes.get(next) instanceof TopologyChange.Recover recover
            ? recover.at(Instant.ofEpochMilli(clock.millis()))
            : changes.get(next);
    put(change, false, 0)
        .whenCompleteAsync(
            (done, failure) -> {
              if (failure != null) {
                LOG.debug("{} was not accepted: {}", change, failure.toString());
              } else if (!(change instanceof TopologyChange.InSync)) {
                LOG.info(withAddresses(change.describe()));
              }
              change(changes, next + 1);
            },
            loop);
  }

  private String withAddresses(String text) {
    String result = text;
    for (Node node : topology.get().nodes()) {
      result = result.replace(node.id(), node.id() + " (" + node.info().address() + ")");
    }
    return result;
  }

  /** Appends a requested topology change to the Raft log. */
  public CompletableFuture<Topology> propose(TopologyChange change) {
    return put(change, true, 0);
  }

  /**
   * Appends a topology change to the Raft log. A promotion waits until the old primary stops
   * serving.
   *
   * @param insists whether the old primary is told to stop
   */
  private CompletableFuture<Topology> put(
      TopologyChange change, boolean insists, long waitedMillis) {
    if (hasEnded) {
      return CompletableFuture.failedFuture(new IOException("this node does not lead any more"));
    }
    String promoted =
        switch (change) {
          case TopologyChange.Promote promote -> promote.id();
          case TopologyChange.Recover recover -> recover.id();
          default -> null;
        };
    if (promoted == null) {
      return voter.propose(change);
    }
    Node replica = topology.get().node(promoted);

    String old = replica == null ? null : replica.primary();
    if (controller.mayPromote(promoted, insists, topology.get(), clock.nanos())) {
      return voter
          .propose(change)
          .whenComplete((done, failure) -> loop.execute(() -> endPromotion(old)));
    } else if (!insists || waitedMillis > PROMOTION_MILLIS) {
      endPromotion(old);
      return CompletableFuture.failedFuture(new IOException("the primary still serves"));
    }
    return CompletableFuture.supplyAsync(
            () -> put(change, true, waitedMillis + RETRY_MILLIS),
            CompletableFuture.delayedExecutor(RETRY_MILLIS, TimeUnit.MILLISECONDS, loop))
        .thenCompose(later -> later);
  }

  private void endPromotion(@Nullable String old) {
    if (old != null) {
      controller.endPromotion(old);
    }
  }

  private Set<String> nextVoters(Set<String> voters, long now) {
    withoutLogNanos.keySet().retainAll(voters);
    for (Map.Entry<String, Long> since : withoutLogNanos.entrySet()) {
      if (now - since.getValue()
          // Remove a voter only after it has reported a missing Raft log for a whole lease period,
          // because a single heartbeat may predate the voter's start.
          > controller.leaseNanos()) {
        Set<String> rest = new HashSet<>(voters);
        rest.remove(since.getKey());
        return rest;
      }
    }
    return controller.voters().next(topology.get(), voters, id, now);
  }

  private void changeVoters(long now) {
    Set<String> voters = voter.voters();
    Set<String> next = nextVoters(voters, now);
    // Finish pending changes before transferring leadership.
    if (next.equals(voters) || (isChanging && !next.contains(id))) {
      return;
    }
    isChangingVoters = true;
    if (!next.contains(id)) { // transfer leadership, so that the next leader can remove this voter
      voter
          .transferLeadership(controller.voters().nextLeader(next, now))
          .orTimeout(VOTERS_SECONDS_MAX, TimeUnit.SECONDS)
          .whenComplete((done, failure) -> loop.execute(() -> isChangingVoters = false));
      return;
    }
    List<String> removed = voters.stream().filter(node -> !next.contains(node)).toList();
    Stream<String> added = next.stream().filter(node -> !voters.contains(node));
    Futures.all(added.map(node -> ballots.ask(voter, node, true)))
        .thenCompose(begun -> voter.setVoters(next))
        .orTimeout(VOTERS_SECONDS_MAX, TimeUnit.SECONDS)
        .whenCompleteAsync(
            (done, failure) -> {
              isChangingVoters = false;
              if (failure != null) {
                LOG.warn("The voters stay the same: {}", failure.toString());
              } else {
                LOG.info("The cluster has {} voters", next.size());
                removed.forEach(node -> ballots.ask(voter, node, false));
                removed.forEach(voter.acknowledgements()::remove);
              }
            },
            loop);
  }
}
