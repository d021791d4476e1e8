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
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The replicas of this node that have all acknowledged changes, and may take over. Thread-safe. */
public final class InSyncReplicas {
  /*
   * A replica joins in two steps. Once it has caught up, replies start waiting for it; once it also
   * has everything acknowledged before that, the cluster is notified. It leaves in reverse order:
   * when it hangs, the cluster is notified, and replies keep waiting for it until the topology says
   * it can no longer take over. Any replica that takes over therefore has every change acknowledged
   * to a client.
   *
   * Replies in asynchronous mode wait in the same way, but only while one of these replicas lacks a
   * change that is more than LAG_NANOS_MAX old. That bounds what a failover loses, whatever has
   * delayed the replica. The check is a deadline which each report extends, so it also holds when
   * the reports stop.
   */

  private static final long LAG_NANOS_MAX = 1_000_000_000;

  /** More than there are reports within {@link #SILENCE_MILLIS_MAX}. */
  private static final int SAMPLES_MAX = 256;

  /** For how long a replica may be silent, or lack a change, before it is out of sync. */
  private static final long SILENCE_MILLIS_MAX = 2500;

  private final Settings settings;
  private final Clock clock;
  private final ReplicationHistory history;
  private final Replicas replicas;
  private final ServerFlags flags;
  private final Scheduler timers;

  /** By the ids of their nodes. */
  private final Map<String, Member> members = new HashMap<>();

  /**
   * Recent offsets of the stream, and for each the last time at which there was no later change.
   */
  private final TreeMap<Long, Long> samples = new TreeMap<>();

  private TopologyView view;

  private static final class Member {
    @Nullable Replica connection;

    /** The next stream offset that it must reach. */
    long target;

    /** When it was last known to have reached its target. */
    long reachedNanos;

    /** It has all changes from before this time. */
    long completeNanos;

    long heardNanos;

    /** Whether replies wait for it. */
    boolean isAwaited;

    /** Whether it also has what was acknowledged before. */
    boolean isWhole;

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
   * The ids of the replicas that may take over; call several times per lease.
   *
   * @param leaseEpoch see {@link Cluster#leaseEpoch}. Until this node has applied that topology, it
   *     may have missed that a replica was taken to be in sync.
   */
  public synchronized Set<String> report(long leaseEpoch) {
    long now = clock.nanos();
    long offset = history.changedOffset();
    samples.tailMap(offset, true).clear(); // any beyond it are of another stream
    samples.put(offset, now);
    if (samples.size() > SAMPLES_MAX) {
      samples.pollFirstEntry();
    }
    Set<String> told = new HashSet<>();
    Set<String> listed = listed();
    for (Replica replica : replicas.connected()) {
      String name = replica.nodeId();
      if (listed.contains(name)
          && replica.isOnline()
          && clock.millis() - replica.lastContactMillis() <= SILENCE_MILLIS_MAX) {
        Member member = members.computeIfAbsent(name, any -> new Member(offset, now));
        member.heardNanos = now;
        if (member.connection != replica) { // it may have restarted
          member.connection = replica;
          member.isWhole = false;
          member.target = offset;
        }
        // Keys from before the first replica are in the copy, but at offset 0.
        long acknowledged = replica.hasAcknowledged() ? replica.acknowledged() : -1;
        if (isInSync(member, acknowledged, offset, now)) {
          told.add(name);
        }
      }
    }
    // After this long, a lease must have been granted for a report that has left the replica out.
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
    return told;
  }

  private boolean isInSync(Member member, long acknowledged, long offset, long now) {
    Map.Entry<Long, Long> sample = samples.floorEntry(acknowledged);
    if (sample != null) {
      member.completeNanos = sample.getValue();
    }
    if (acknowledged >= member.target) {
      member.isWhole |= member.isAwaited;
      member.isAwaited = true;
      member.target = offset;
      member.reachedNanos = now;
    }
    if (acknowledged < offset) {
      timers.after(0, () -> replicas.askFor(offset)); // it may wait for the disk
    }
    boolean isLate = now - member.reachedNanos > TimeUnit.MILLISECONDS.toNanos(SILENCE_MILLIS_MAX);
    return member.isWhole && !isLate;
  }

  private void updateLagDeadline(long now) {
    flags.setLagDeadline(
        awaited().stream()
            .map(members::get)
            .mapToLong(member -> member == null ? now : member.completeNanos + LAG_NANOS_MAX)
            .min()
            .orElse(ServerFlags.NO_DEADLINE));
  }

  /** Called with each new topology. */
  synchronized void adopt(TopologyView next) {
    for (String name : view.replicasInSync()) {
      if (!next.replicasInSync().contains(name)) {
        members.remove(name);
      }
    }
    view = next;
    updateLagDeadline(clock.nanos());
  }

  /** This node's replicas in the topology. Other followers can never take over. */
  private Set<String> listed() {
    Set<String> names = new HashSet<>();
    Node self = view.self();
    if (self != null) {
      for (Node node : view.topology().replicas(self.id())) {
        names.add(node.id());
      }
    }
    return names;
  }

  /**
   * How much of the stream all of them have, in bytes; -1 when this node is not a primary, or does
   * not know.
   */
  synchronized long offset() {
    Node self = view.self();
    if (self == null || !self.isPrimary()) {
      return -1;
    }
    Set<String> awaited = awaited();
    return awaited.isEmpty() ? Long.MAX_VALUE : replicas.leastOf(awaited);
  }

  /** The replicas that may take over, or soon may. */
  private Set<String> awaited() {
    Set<String> awaited = new HashSet<>(view.replicasInSync());
    members.forEach(
        (name, member) -> {
          if (member.isAwaited) {
            awaited.add(name);
          }
        });
    return awaited;
  }
}
