package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.replication.Replication;
import io.hydrion.replication.ReplicationHistory;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The replicas of this node that have all acknowledged changes, and may take over. Thread-safe. */
public final class InSyncReplicas {
  /*
   * A replica joins the in-sync set in two steps. Once it has caught up, replies start waiting for
   * it; once it also has everything acknowledged before that, the cluster is notified. It leaves in
   * reverse order: when it hangs, the cluster is notified, and replies keep waiting for it until
   * the topology says it can no longer take over. Any replica that takes over therefore has every
   * change acknowledged to a client.
   *
   * Replies in asynchronous mode wait in the same way, but only while one of these replicas lacks a
   * change that is more than LAG_NANOS_MAX old. That bounds what a failover loses, whatever has
   * delayed the replica. The check is a deadline which each report extends, so it also holds when
   * the reports stop.
   */

  private static final long LAG_NANOS_MAX = 1_000_000_000;

  /**
   * The maximum number of replication offset samples. It exceeds the number of reports made within
   * {@link #SILENCE_MILLIS_MAX}.
   */
  private static final int SAMPLES_MAX = 256;

  /** For how long a replica may be silent, or lack a change, before it is out of sync. */
  private static final long SILENCE_MILLIS_MAX = 2500;

  private final Settings settings;
  private final Clock clock;
  private final ReplicationHistory history;
  private final Replicas replicas;
  private final ServerFlags flags;
  private final Scheduler timers;

  /** The sync state of each replica, by node ID. */
  private final Map<String, Member> members = new HashMap<>();

  /** Maps recent replication offsets to the last time at which each was still the newest offset. */
  private final TreeMap<Long, Long> samples = new TreeMap<>();

  private TopologyView view;

  private static final class Member {
    @Nullable Replica connection;

    /** The next replication offset that the replica must acknowledge. */
    long target;

    /** The time at which the replica was last seen to have reached its target offset. */
    long reachedNanos;

    /** The replica has all changes made before this time. */
    long completeNanos;

    long heardNanos;

    /** Whether replies to clients wait for this replica's acknowledgement. */
    boolean isAwaited;

    /**
     * Whether the replica also has all writes that were acknowledged before replies began to wait
     * for it.
     */
    boolean hasEarlierWrites;

    private Member(long target, long nowNanos) {
      this.target = target;
      reachedNanos = nowNanos;
      completeNanos = nowNanos - LAG_NANOS_MAX;
    }
  }

  InSyncReplicas(ServerContext context, Replication replication, TopologyView view) {
    timers = context.timers();
    replicas = replication.replicas();
    history = replication.history();
    this.view = view;
    settings = context.settings();
    clock = context.clock();
    flags = context.flags();
  }

  /**
   * The replicas that keep up, by their IDs.
   *
   * @param unawaited those of them that must not take over, so that no reply waits for them
   */
  public record Report(Set<String> inSync, Set<String> unawaited) {
    public static final Report NONE = new Report(Set.of(), Set.of());
  }

  /**
   * Finds the replicas that keep up. Call this several times per lease period.
   *
   * @param leaseEpoch see {@link Cluster#leaseEpoch}. Until this node has applied that topology, it
   *     may not know that the cluster considers a replica in sync.
   */
  public synchronized Report report(long leaseEpoch) {
    long now = clock.nanos();
    long offset = history.changedOffset();
    // Drop samples at or above the current offset. Higher offsets can only be left over from an
    // earlier replication stream.
    samples.tailMap(offset, true).clear();
    samples.put(offset, now);
    if (samples.size() > SAMPLES_MAX) {
      samples.pollFirstEntry();
    }
    Set<String> told = new HashSet<>();
    // Replication clients that the topology does not list are never failover candidates.
    Node self = view.self();
    List<String> listed =
        self == null
            ? List.of()
            : view.topology().replicas(self.id()).stream().map(Node::id).toList();
    for (Replica replica : replicas.connected()) {
      String name = replica.nodeId();
      if (listed.contains(name)
          && replica.isOnline()
          && clock.millis() - replica.lastContactMillis() <= SILENCE_MILLIS_MAX) {
        Member member = members.computeIfAbsent(name, any -> new Member(offset, now));
        member.heardNanos = now;
        if (member.connection != replica) { // a new connection: the replica may have restarted
          member.connection = replica;
          member.hasEarlierWrites = false;
          member.target = offset;
        }
        // Offset 0 does not mean "no data": keys written before the first replica connected are in
        // the full sync at offset 0. So use -1 until the replica has acknowledged.
        long acknowledged = replica.hasAcknowledged() ? replica.acknowledged() : -1;
        if (isInSync(member, acknowledged, offset, now)) {
          told.add(name);
        }
      }
    }
    // Forget a silent replica only after a full lease period. By then, the current lease must have
    // been granted for a report that omitted the replica.
    long graceNanos =
        TimeUnit.MILLISECONDS.toNanos(
            Math.max(settings.get(CLUSTER_NODE_TIMEOUT), view.topology().longestLeaseMillis()));
    members
        .entrySet()
        .removeIf(
            e ->
                view.topology().epoch() >= leaseEpoch
                    && now - e.getValue().heardNanos > graceNanos
                    && !view.replicasInSync().contains(e.getKey()));
    updateLagDeadline(now);
    return new Report(
        told, told.stream().filter(id -> refusesFailover(view, id)).collect(Collectors.toSet()));
  }

  private boolean isInSync(Member member, long acknowledged, long offset, long now) {
    Map.Entry<Long, Long> sample = samples.floorEntry(acknowledged);
    if (sample != null) {
      member.completeNanos = sample.getValue();
    }
    if (acknowledged >= member.target) {
      member.hasEarlierWrites |= member.isAwaited;
      member.isAwaited = true;
      member.target = offset;
      member.reachedNanos = now;
    }
    if (acknowledged < offset) {
      // Request the replicas' acknowledgements on the timer thread, because sending the request may
      // block on disk I/O.
      timers.after(0, () -> replicas.askFor(offset));
    }
    boolean isLate = now - member.reachedNanos > TimeUnit.MILLISECONDS.toNanos(SILENCE_MILLIS_MAX);
    return member.hasEarlierWrites && !isLate;
  }

  private void updateLagDeadline(long now) {
    Node self = view.self();
    if (self != null && !self.isPrimary()) {
      // A write that ends after a demotion never reaches the successor, however long it has taken.
      flags.setLagDeadline(now);
      return;
    }
    flags.setLagDeadline(
        awaited().stream()
            .map(members::get)
            .mapToLong(member -> member == null ? now : member.completeNanos + LAG_NANOS_MAX)
            .min()
            .orElse(ServerFlags.NO_DEADLINE));
  }

  /** Applies a new topology, dropping the replicas that it no longer lists as in sync. */
  synchronized void adopt(TopologyView next) {
    for (String name : view.replicasInSync()) {
      if (!next.replicasInSync().contains(name)) {
        members.remove(name);
      }
    }
    // What a replica has proven holds only while replies wait for it.
    members.keySet().removeIf(name -> refusesFailover(view, name) && !refusesFailover(next, name));
    view = next;
    updateLagDeadline(clock.nanos());
  }

  /**
   * The replication offset that all failover candidates have reached; -1 if this node is not a
   * primary or the offset is unknown.
   */
  synchronized long offset() {
    Node self = view.self();
    if (self == null || !self.isPrimary()) {
      return -1;
    }
    Set<String> awaited = awaited();
    return awaited.isEmpty() ? Long.MAX_VALUE : replicas.leastOf(awaited);
  }

  /**
   * The IDs of the replicas that replies wait for: the failover candidates, and those about to
   * become candidates.
   */
  private Set<String> awaited() {
    Set<String> awaited = new HashSet<>(view.replicasInSync());
    members.forEach(
        (name, member) -> {
          if (member.isAwaited) {
            awaited.add(name);
          }
        });
    awaited.removeIf(name -> refusesFailover(view, name));
    return awaited;
  }

  private static boolean refusesFailover(TopologyView view, String id) {
    Node node = view.topology().node(id);
    return node != null && node.info().refusesFailover();
  }
}
