package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands the role of this primary over to one of its replicas. Clients wait while the replica
 * receives the last writes, so none is lost.
 */
final class Switchover {
  private static final Logger LOG = LoggerFactory.getLogger(Switchover.class);

  /**
   * How long a planned failover waits for the replica to catch up, as in Redis. Clients are paused
   * meanwhile.
   */
  private static final long REPLICA_MILLIS_MAX = 5000;

  private static final long TELL_MILLIS = 1000;

  /**
   * How long to wait after a handover, so that commands already in flight to this node can still be
   * redirected.
   */
  private static final long REDIRECT_MILLIS = 100;

  private static final long WAIT_NANOS = 200_000;

  private final MigrationContext server;

  Switchover(MigrationContext server) {
    this.server = server;
  }

  /**
   * Hands the primary role over to a replica.
   *
   * @param id the replica's node ID
   * @throws IOException if this node remains the primary
   */
  void transferRole(String id) throws IOException {
    Cluster cluster = server.cluster();
    Topology topology = cluster.view().topology();
    Node next = topology.node(id);
    if (next == null || !cluster.id().equals(next.primary())) {
      throw new IOException("it is not a replica of this node");
    }
    Replicas replicas = server.replication().replicas();
    if (find(replicas, id) == null) {
      throw new IOException("it is not connected");
    }
    cluster.expectSwitchover();
    cluster.handover().begin(topology.slots(cluster.id()));
    try {
      server.streams().awaitAppends();
      replicas.pauseSignals();
      long offset = server.replication().history().offset();
      await(replicas, id, offset);
      String refusal =
          cluster.handover().commit(new TopologyChange.SwitchOver(cluster.id(), id, offset));
      if (refusal != null) {
        throw new IOException(refusal);
      }
      notifySuccessor(id);
    } finally {
      replicas.resumeSignals();
      cluster.handover().end();
    }
  }

  /** Tells the new primary about its role, before redirected clients arrive there. */
  private void notifySuccessor(String id) {
    try {
      server
          .quorum()
          .ask(id, MigrationMessage.of(Kind.LEARN, server.cluster().id()).toBytes(), TELL_MILLIS)
          .join();
    } catch (CompletionException e) {
      LOG.warn("Node {} has not confirmed its new role: {}", id, OsErrors.withoutClasses(e));
    }
  }

  /** Tells all nodes of a handover, and waits until they forward no more commands to this one. */
  void awaitRerouting() {
    Cluster cluster = server.cluster();
    byte[] message = MigrationMessage.of(Kind.LEARN, cluster.id()).toBytes();
    CompletableFuture.allOf(
            cluster.view().topology().nodes().stream()
                .filter(node -> !node.hasFailed() && !node.id().equals(cluster.id()))
                .map(node -> server.quorum().ask(node.id(), message, TELL_MILLIS))
                .toArray(CompletableFuture<?>[]::new))
        .exceptionally(failure -> null) // an unreachable node catches up through the leader
        .join();
    Uninterruptibles.run(() -> Thread.sleep(REDIRECT_MILLIS));
  }

  /** Waits until a replica has all changes. */
  private void await(Replicas replicas, String id, long offset) throws IOException {
    long until = server.context().clock().monotonicMillis() + REPLICA_MILLIS_MAX;

    for (Replica replica = find(replicas, id);
        replica == null || replica.acknowledged() < offset;
        replica = find(replicas, id)) {
      if (server.context().clock().monotonicMillis() >= until) {
        throw new IOException("it does not catch up");
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
  }

  private static @Nullable Replica find(Replicas replicas, String id) {
    return replicas.connected().stream()
        .filter(replica -> replica.isOnline() && replica.nodeId().equals(id))
        .findFirst()
        .orElse(null);
  }
}
