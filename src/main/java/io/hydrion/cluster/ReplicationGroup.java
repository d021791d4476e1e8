package io.hydrion.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.cluster.proxy.FailoverWait;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.ConfigException;
import io.hydrion.execution.Blocking;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server as a node of a cluster with {@code cluster-shards 1}. Its clients know nothing of
 * clusters, and learn of a failover as they do with Redis Sentinel: by an event, or because their
 * connection is closed. Thread-safe.
 */
public final class ReplicationGroup {
  /*
   * A primary that has become a replica first tells all nodes, and holds its clients' commands
   * meanwhile. Only then does it disconnect them. Otherwise a client could ask a Sentinel that has
   * not heard of the failover, come back here, and stay on a replica for good.
   */
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationGroup.class);
  private static final long CHECK_MILLIS = 100;

  private final Cluster cluster;
  private final ServerContext context;
  private final Blocking blocking;
  private final FailoverWait failover;
  private final SentinelEvents events;
  private final AtomicInteger demotions = new AtomicInteger();
  private volatile Runnable spreadTopology = () -> {};

  /**
   * Whether this node has tried to create the stores declared in its configuration, if any. It does
   * not serve as primary before that.
   */
  private volatile boolean hasStores;

  /** Clients with a lower id have connected before this node last became a replica. */
  private volatile long firstReplicaClientId;

  @GuardedBy("this")
  private boolean wasCutOff = true;

  @GuardedBy("this")
  private String primaryId = "";

  ReplicationGroup(
      Cluster cluster, ServerContext context, Blocking blocking, FailoverWait failover) {
    this.cluster = cluster;
    this.context = context;
    this.blocking = blocking;
    this.failover = failover;
    events = new SentinelEvents(context.settings(), context.pubSub());
    hasStores = context.settings().declaredStores().isEmpty();
  }

  /**
   * Begins to watch the topology and the lease.
   *
   * @param declareStores runs once, before this node first serves as the primary
   * @param spreadTopology blocks until the other nodes have this node's topology
   */
  public void start(Runnable declareStores, Runnable spreadTopology) {
    this.spreadTopology = spreadTopology;
    context
        .timers()
        .every(
            CHECK_MILLIS,
            () -> {
              check();
              if (!hasStores && cluster.serves(0)) {
                declare(declareStores);
              }
            });
  }

  private void declare(Runnable declareStores) {
    try {
      declareStores.run();
    } catch (ConfigException e) {
      LOG.error("This node serves with the stores that its data has. {}", e.getMessage());
    } finally {
      hasStores = true;
    }
  }

  /** Whether this node is the primary, and may run commands just now. */
  public boolean serves() {
    return serves(cluster.view());
  }

  boolean serves(TopologyView view) {
    return view.serves(0) && hasStores && cluster.hasLease();
  }

  /**
   * The other node to which the proxy port relays its connections; null if none is known to serve.
   */
  public @Nullable Node remotePrimary() {
    TopologyView view = cluster.view();
    Node primary = view.topology().owner(0);
    return view.isUp() && !view.isSelf(primary) && !isCutOff() ? primary : null;
  }

  /**
   * Begins a client's wait for a primary. The result tells after each failed attempt whether to
   * make another.
   */
  public BooleanSupplier beginWait() {
    return failover.begin()::mayRetry;
  }

  /** Whether this node has a lease, so that its topology names the right primary. */
  boolean isInformed() {
    return cluster.hasLease()
        && !cluster.view().hasLeft()
        && cluster.view().topology().owner(0) != null;
  }

  /** Whether this node has no lease, and expects none: it would not learn of a failover. */
  boolean isCutOff() {
    return cluster.view().hasLeft() || !(cluster.hasLease() || cluster.quorum().isInGracePeriod());
  }

  /** Whether this node has become a replica, and is about to disconnect its clients. */
  boolean isDemoting() {
    return demotions.get() > 0;
  }

  /** Whether a client of this replica may believe that it is connected to the primary. */
  boolean expectsPrimary(Session session) {
    return !session.cluster().isDirect() || predatesDemotion(session);
  }

  private boolean predatesDemotion(Session session) {
    return session.id() < firstReplicaClientId;
  }

  /**
   * Handles a reply that the replicas have failed to confirm. If this node's demotion disconnects
   * the client, it gets no more replies: client libraries look for the new primary after a
   * disconnect, but would pass an error to the application.
   *
   * @return false if the client stays connected, and has to get the error
   */
  public boolean cutsOffUnconfirmed(Session session) {
    if (!session.isRespClient() || !(isDemoting() || predatesDemotion(session))) {
      return false;
    }
    session.cutOff();
    // If the demotion has already asked to close the connection, the close waits for this reply.
    if (predatesDemotion(session)) {
      session.output().close(false);
    }
    return true;
  }

  /**
   * Starts this node's demotion if the new topology makes it a replica. Called before commands can
   * see that topology.
   */
  void adopt(TopologyView before, Topology next) {
    if (isReplica(before.self()) || !isReplica(next.node(cluster.id()))) {
      return;
    }
    demotions.incrementAndGet();
    // Drop blocked clients without a reply: client libraries retry a blocking command after a
    // disconnect, but would pass an UNBLOCKED error to the application.
    for (Session session : context.sessions().all()) {
      BlockedClient waiter = session.waiting().waiter();
      if (waiter != null && session.isRespClient()) {
        blocking.takeOver(waiter);
      }
    }
    if (before.self() != null && !before.topology().hasSlots(cluster.id())) {
      // Finish the demotion without first notifying the other nodes, because no Sentinel has ever
      // reported this node as primary.
      endDemotion();
      return;
    }
    Thread.startVirtualThread(
        () -> {
          try {
            spreadTopology.run();
          } finally {
            endDemotion();
          }
        });
  }

  private static boolean isReplica(@Nullable Node node) {
    return node != null && !node.isPrimary();
  }

  private void endDemotion() {
    firstReplicaClientId = context.sessions().nextId();
    disconnect(true, ReplicationGroup::isServedHere);
    demotions.decrementAndGet();
  }

  private static boolean isServedHere(Session session) {
    return !session.isSentinel() && !session.cluster().isRelayed();
  }

  /**
   * Publishes Sentinel's events, and closes the connections that may no longer lead to the primary.
   */
  synchronized void check() {
    if (isInformed()) {
      events.publish(cluster.view().topology());
    }
    TopologyView view = cluster.view();
    boolean isCutOff = isCutOff();
    if (isCutOff && !wasCutOff) {
      boolean wasPrimary = view.topology().hasSlots(cluster.id());
      // Disconnect without sending the held replies, because no replica will acknowledge their
      // writes.
      disconnect(false, session -> session.isSentinel() || (wasPrimary && isServedHere(session)));
    }
    wasCutOff = isCutOff;
    Node primary = remotePrimary();
    String id = primary == null ? "" : primary.id();
    if (!id.equals(primaryId)) {
      primaryId = id;
      disconnect(true, session -> session.cluster().isRelayedToOtherThan(id));
    }
  }

  /**
   * Disconnects the matching clients, except those running an admin command such as CLUSTER LEAVE,
   * which should still get its reply.
   */
  private void disconnect(boolean sendsReplies, Predicate<Session> which) {
    for (Session session : context.sessions().all()) {
      CommandSpec running =
          session.waiting().isServedInBackground() ? session.activity().lastCommand() : null;
      if (session.isRespClient()
          && which.test(session)
          && (running == null || !running.has(CommandFlags.ADMIN))) {
        session.closeAfterReply();
        session.output().close(sendsReplies);
      }
    }
  }
}
