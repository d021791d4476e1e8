package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.tracking.Cause;
import io.hydrion.protocol.Errors;
import io.hydrion.util.Slots;
import java.util.BitSet;

/**
 * Updates the clients that a topology change affects while they send nothing: those that cache
 * keys, are blocked on keys, or subscribe to shard channels.
 */
final class AffectedClients {
  private final Cluster cluster;
  private final ServerContext context;
  private final CommandExecutor executor;
  private final ClusterInterceptor interceptor;
  private final Proxy proxy;

  /**
   * Whether this node had a lease at the previous periodic check. Only the timer thread uses it.
   */
  private boolean hadLease;

  /** Whether this node was isolated at the previous periodic check, on the same thread. */
  private boolean wasIsolated;

  /** When the paths to the other nodes were last checked, on the same thread. */
  private long probedMillis;

  AffectedClients(
      Cluster cluster,
      ServerContext context,
      CommandExecutor executor,
      ClusterInterceptor interceptor,
      Proxy proxy) {
    this.cluster = cluster;
    this.context = context;
    this.executor = executor;
    this.interceptor = interceptor;
    this.proxy = proxy;
    probedMillis = context.clock().monotonicMillis();
  }

  /**
   * Invalidates client-side caches for slots that changed owner. Their keys may now be modified on
   * another node, or may have lost their latest writes.
   */
  void invalidateMoved(TopologyView before, Topology next) {
    if (context.tracking().isActive()) {
      BitSet moved = next.slotsMovedSince(before.topology());
      Node old = before.self();
      Node self = next.node(cluster.id());
      if (old != null
          && old.primary() != null
          && (self == null || !old.primary().equals(self.primary()))) {
        moved.or(before.topology().slots(old.primary()));
      }
      if (!moved.isEmpty()) {
        context.keyspace().awaitRunningCommands();
        context.tracking().invalidateSlots(moved, Cause.Kind.TOPOLOGY);
      }
    }
  }

  /**
   * Invalidates all client-side caches when this node loses its lease, because it would not learn
   * that another node has taken over its slots.
   */
  void invalidateIfCutOff() {
    boolean hasLease = cluster.hasLease();
    if (!hasLease && (hadLease || context.tracking().keys() > 0)) {
      context.tracking().invalidateAll(Cause.of(Cause.Kind.TOPOLOGY));
    }
    hadLease = hasLease;
  }

  /**
   * Ends the waits of clients when this node has neither a lease nor a leader. It then gets no new
   * topology, so they would otherwise wait for as long as a partition lasts.
   */
  void releaseIfIsolated() {
    boolean isIsolated = proxy.isCutOff() && cluster.quorum().health().leader().isEmpty();
    if (isIsolated) {
      if (!wasIsolated) {
        proxy.disconnectAll();
      }
      redirectWaiting();
    }
    wasIsolated = isIsolated;
  }

  /** Ends the waits for a node that is cut off only from this one, and so is never replaced. */
  void releaseIfUnreachable() {
    long now = context.clock().monotonicMillis();
    if (now - probedMillis >= context.settings().get(CLUSTER_NODE_TIMEOUT)) {
      probedMillis = now;
      proxy.disconnectUnreachable();
    }
  }

  /** Redirects clients blocked on keys whose slots are now served elsewhere. */
  void redirectWaiting() {
    for (Session session : context.sessions().all()) {
      BlockedClient waiter = session.waiting().waiter();
      if (waiter != null && !waiter.keys.isEmpty()) {
        int slot = slot(waiter.keys.get(0));
        String error = interceptor.refuseWaiting(session, slot);
        if (error == null) {
          continue;
        } else if (!proxy.serves(session) || error.equals(Errors.SLOT_NOT_SERVED)) {
          executor.blocking().refuse(waiter, error);
        } else if (executor.blocking().takeOver(waiter)) {
          proxy.forwardBlocked(waiter, slot);
        }
      }
    }
  }

  private static int slot(DatabaseKey key) {
    byte[] name = key.key().bytes();
    return Slots.of(name, 0, name.length);
  }

  /** Ends SSUBSCRIBE subscriptions to channels whose slots have moved to another cluster shard. */
  void endSubscriptions() {
    PubSub pubSub = context.pubSub();
    if (pubSub.size(PubSub.Kind.SHARD_CHANNEL) == 0) {
      return;
    }
    for (byte[] channel : pubSub.channels(PubSub.Kind.SHARD_CHANNEL)) {
      Node owner = cluster.view().topology().owner(Slots.of(channel, 0, channel.length));
      Node self = cluster.view().self();
      boolean isHere =
          cluster.view().isSelf(owner)
              || (owner != null && self != null && owner.id().equals(self.primary()));
      if (!isHere) {
        pubSub.unsubscribeShardChannel(channel);
      }
    }
  }
}
