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
   */

  /** For how long a replica may be silent, or lack changes that replies wait for. */
  private static final long SILENCE_MILLIS_MAX = 2500;

  private final Settings settings;
  private final Clock clock;
  private final ReplicationHistory history;
  private final Replicas replicas;
  private final ServerFlags flags;
  private final Scheduler timers;

  /** By the ids of their nodes. */
  private final Map<String, Member> members = new HashMap<>();

  private TopologyView view;

  private static final class Member {
    @Nullable Replica connection;

    /** The next stream offset that it must reach. */
    long target;

    /** When it was last known to have reached its target. */
    long reachedNanos;

    long heardNanos;

    /** Whether replies wait for it. */
    boolean isAwaited;

    /** Whether it also has what was acknowledged before. */
    boolean isWhole;

    private Member(long target, long nowNanos) {
      this.target = target;
      reachedNanos = nowNanos;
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
    long graceNanos = TimeUnit.MILLISECONDS.toNanos(settings.get(CLUSTER_NODE_TIMEOUT));
    members
        .entrySet()
        .removeIf(
            e ->
                view.topology().epoch() >= leaseEpoch
                    && now - e.getValue().heardNanos > graceNanos
                    && !view.replicasInSync().contains(e.getKey()));
    return told;
  }

  private boolean isInSync(Member member, long acknowledged, long offset, long now) {
    if (acknowledged >= member.target) {
      member.isWhole |= member.isAwaited;
      member.isAwaited = true;
      member.target = offset;
      member.reachedNanos = now;
    } else {
      long target = member.target;
      var unused = timers.after(0, () -> replicas.askFor(target)); // it may wait for the disk
    }
    boolean isLate = now - member.reachedNanos > TimeUnit.MILLISECONDS.toNanos(SILENCE_MILLIS_MAX);
    return member.isWhole && !(isLate && flags.holdsReplies());
  }

  /** Called with each new topology. */
  synchronized void adopt(TopologyView next) {
    for (String name : view.replicasInSync()) {
      if (!next.replicasInSync().contains(name)) {
        members.remove(name);
      }
    }
    view = next;
  }

  /** This node's replicas in the topology. Other followers can never take over. */
  private Set<String> listed() {
    Set<String> names = new HashSet<>();
    if (view.self() instanceof Node self) {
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
    Set<String> awaited = new HashSet<>(view.replicasInSync());
    members.forEach(
        (name, member) -> {
          if (member.isAwaited) {
            awaited.add(name);
          }
        });
    return awaited.isEmpty() ? Long.MAX_VALUE : replicas.leastOf(awaited);
  }
}
