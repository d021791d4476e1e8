package io.hydrion.cluster.migration;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.controller.Successors;
import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Planned failovers, in which a primary hands its role over to one of its replicas. Clients wait
 * while the replica receives the last writes, so none is lost. Thread-safe.
 */
public final class Switchover {
  /*
   * Any node can choose the successor: it probes the replicas, and tries those that answer in the
   * order of Successors. The chosen replica then asks its primary for the role. The primary pauses
   * its clients only once that replica has nearly caught up, so a slow replica delays nobody else.
   */

  private static final Logger LOG = LoggerFactory.getLogger(Switchover.class);

  /**
   * How long a primary waits for the replica to catch up, both before it pauses its clients and
   * after.
   */
  private static final long REPLICA_MILLIS_MAX = 5000;

  private static final long TELL_MILLIS = 1000;

  /**
   * How long to wait after a handover, so that commands already in flight to this node can still be
   * redirected.
   */
  private static final long REDIRECT_MILLIS = 100;

  private static final long WAIT_NANOS = 200_000;

  /** How long a replica waits for its primary, which hands over or gives up before that. */
  private static final long TAKE_OVER_MILLIS = 20_000;

  /**
   * How long a primary that is shutting down waits for a replica to take over. It must stay below
   * the ten seconds after which containers are killed.
   */
  private static final long STOP_MILLIS = 6000;

  /** A replica that takes longer to answer a probe counts as unhealthy, and is tried last. */
  private static final long HEALTHY_MILLIS = 1000;

  private static final long PROBE_MILLIS = 3000;

  /** How long a primary that wants to hand over waits for the first replica to connect. */
  private static final long CONNECT_MILLIS = 10_000;

  /**
   * How long a primary must have refused writes before it hands over, and how long it waits between
   * attempts.
   */
  private static final long DISK_ERROR_MILLIS = 1000;

  private static final long CATCH_UP_NANOS = 50_000_000;

  private static final String NOT_CONNECTED = "it is not connected to its primary";
  private static final String NO_REPLICA = "NOGOODSLAVE No suitable replica to promote";

  private final MigrationContext server;
  private final Cluster cluster;

  /**
   * Held while this replica takes over from its primary, so that a shutdown cannot make its final
   * save meanwhile.
   */
  private final Object takeOverLock = new Object();

  /** When {@link #checkDisk} may next start a handover, on the monotonic clock. */
  private volatile long diskDeadlineMillis;

  private volatile boolean isLeavingDisk;

  /** When the shutdown began, on the monotonic clock. */
  private volatile long stoppingMillis;

  Switchover(MigrationContext server) {
    this.server = server;
    cluster = server.cluster();
  }

  private long now() {
    return server.context().clock().monotonicMillis();
  }

  // ---- choosing a successor

  /**
   * Replaces a primary, which may be another node, by its best replica (SENTINEL FAILOVER). Blocks.
   *
   * @return the error reply; null on success
   */
  public @Nullable String failOver(Node primary) {
    String error = replace(primary.id(), replica -> true, TAKE_OVER_MILLIS);
    return error == null ? cluster.catchUp() : error;
  }

  /** Hands this node's role over to the best of some replicas, and returns whether that worked. */
  boolean handOver(Predicate<Node> among) {
    // Right after a failover, no replica has connected to the new primary yet.
    long until = now() + CONNECT_MILLIS;
    while (now() < until && areAllConnecting(successors(cluster.id(), among))) {
      server.context().clock().park(CATCH_UP_NANOS);
    }
    return replace(cluster.id(), among, TAKE_OVER_MILLIS) == null;
  }

  /** Whether some of these replicas would take over, but none of those follows this primary yet. */
  private boolean areAllConnecting(List<Node> replicas) {
    List<Node> willing = replicas.stream().filter(this::isWilling).toList();
    return !willing.isEmpty() && willing.stream().noneMatch(this::isConnected);
  }

  /** Whether both ends of a replica's link to this primary are up. */
  private boolean isConnected(Node replica) {
    return find(server.replication().replicas(), replica.id()) != null
        && ask(replica, Kind.PROBE, HEALTHY_MILLIS).join().isEmpty();
  }

  private List<Node> successors(String primary, Predicate<Node> among) {
    return cluster.view().topology().replicas(primary).stream()
        .filter(node -> !node.hasFailed() && !node.info().refusesFailover())
        .filter(among)
        .toList();
  }

  /**
   * Prepares a shutdown: a primary hands its role and all writes over to an in-sync replica that is
   * not shutting down itself. Call {@link #cancelStop} if the server then keeps running.
   *
   * @param waitMillis how long after the first call to wait for a replica that is catching up
   * @return how much of that time is left
   */
  public long prepareStop(long waitMillis) {
    synchronized (takeOverLock) {
      if (!server.replication().isStopping()) {
        stoppingMillis = now();
      }
      server.replication().setStopping(true);
    }
    long until = stoppingMillis + waitMillis;
    long leftMillis = Math.max(0, until - now());
    while (servesSlots()) {
      // Look for such replicas first, or one that gets in sync during the attempt would be missed.
      List<Node> catchingUp = catchingUp();
      if (replace(cluster.id(), Node::isInSync, STOP_MILLIS) == null) {
        spreadTopology();
        break;
      } else if (leftMillis == 0 || catchingUp.stream().noneMatch(this::isWilling)) {
        break;
      }
      server.context().clock().park(CATCH_UP_NANOS);
      leftMillis = Math.max(0, until - now());
    }
    return leftMillis;
  }

  /** The replicas that follow this primary's stream, but that the cluster does not count on yet. */
  private List<Node> catchingUp() {
    return cluster.view().topology().replicas(cluster.id()).stream()
        .filter(node -> node.hasFailed() || !server.quorum().isSynced(node))
        .filter(node -> !node.info().refusesFailover())
        .filter(node -> find(server.replication().replicas(), node.id()) != null)
        .toList();
  }

  private boolean isWilling(Node replica) {
    String refusal = ask(replica, Kind.PROBE, HEALTHY_MILLIS).join();
    return refusal.isEmpty() || refusal.equals(NOT_CONNECTED);
  }

  public void cancelStop() {
    server.replication().setStopping(false);
  }

  private boolean servesSlots() {
    return cluster.hasLease() && cluster.view().topology().servesKeys(cluster.id());
  }

  /**
   * Starts a handover if this primary keeps refusing writes because of its disk. Does not block.
   */
  void checkDisk() {
    if (isLeavingDisk || !server.refusesWrites() || !servesSlots()) {
      diskDeadlineMillis = now() + DISK_ERROR_MILLIS;
    } else if (now() >= diskDeadlineMillis) {
      isLeavingDisk = true;
      Thread.startVirtualThread(
          () -> {
            try {
              if (handOver(replica -> true)) {
                LOG.warn("This node has handed its role over, because it cannot write to its disk");
              }
            } finally {
              isLeavingDisk = false;
            }
          });
    }
  }

  /**
   * Asks a primary's replicas to take over, best first, until one has. Blocks.
   *
   * @return the error reply; null on success
   */
  private @Nullable String replace(String id, Predicate<Node> among, long timeoutMillis) {
    long until = now() + timeoutMillis;
    Node primary = cluster.view().topology().node(id);
    if (primary == null) {
      return NO_REPLICA;
    }
    Map<Node, CompletableFuture<String>> probes = new LinkedHashMap<>();
    for (Node replica : successors(id, among)) {
      probes.put(replica, ask(replica, Kind.PROBE, PROBE_MILLIS));
    }
    Futures.all(probes.values().stream())
        .completeOnTimeout(null, HEALTHY_MILLIS, TimeUnit.MILLISECONDS)
        .join();
    List<Node> healthy =
        probes.entrySet().stream()
            .filter(probe -> probe.getValue().isDone())
            .map(Map.Entry::getKey)
            .toList();
    List<Node> ranked = new ArrayList<>(probes.keySet());
    ranked.sort(Successors.ranking(primary, healthy::contains, replica -> 0));
    String error = NO_REPLICA;
    for (Node replica : ranked) {
      if (requireNonNull(probes.get(replica)).join().isEmpty() && now() < until) {
        String reason = ask(replica, Kind.SUCCEED, until - now()).join();
        if (reason.isEmpty()) {
          return null;
        }
        LOG.warn("Node {} does not take over: {}", replica.id(), reason);
        error = "ERR %s has not taken over: %s".formatted(replica.info().address(), reason);
      }
    }
    return error;
  }

  /** Sends a request to a node. The result is the reason for a refusal, and otherwise empty. */
  private CompletableFuture<String> ask(Node node, Kind kind, long timeoutMillis) {
    CompletableFuture<byte[]> answer =
        cluster.view().isSelf(node)
            ? kind == Kind.PROBE ? probe() : succeed()
            : server.ask(node.id(), kind, timeoutMillis);
    return answer.handle(
        (reply, failure) ->
            Printable.line(
                failure == null ? new String(reply, UTF_8) : OsErrors.withoutClasses(failure)));
  }

  // ---- on the replica

  /** Answers {@link Kind#PROBE}. */
  CompletableFuture<byte[]> probe() {
    PrimaryLink link = server.replication().link();
    String obstacle = obstacle();
    return CompletableFuture.completedFuture(
        encode(obstacle == null && (link == null || !link.isUp()) ? NOT_CONNECTED : obstacle));
  }

  /** Answers {@link Kind#SUCCEED}. */
  CompletableFuture<byte[]> succeed() {
    return CompletableFuture.supplyAsync(
        () -> encode(takeOverOrReason()), Thread::startVirtualThread);
  }

  private static byte[] encode(@Nullable String reason) {
    return Bytes.utf8(requireNonNullElse(reason, ""));
  }

  private @Nullable String obstacle() {
    if (server.replication().isStopping()) {
      return "it is shutting down";
    }
    return server.refusesWrites() ? "it cannot write to its disk" : null;
  }

  /**
   * Takes over from this replica's primary, which hands over all writes (CLUSTER FAILOVER). Blocks.
   *
   * @return the error reply; null when this node is the primary
   */
  public @Nullable String takeOver() {
    String reason = takeOverOrReason();
    return reason == null ? null : "ERR This node has not taken over: " + reason;
  }

  /**
   * Takes over even if writes are lost (CLUSTER FAILOVER FORCE). A primary that still answers is
   * first asked to hand them over. Blocks.
   *
   * @return the error reply; null when this node is the primary
   */
  public @Nullable String forceTakeOver() {
    Node primary = primary();
    // Any node answers a probe at once, so silence means that asking it would only waste time.
    boolean answers =
        primary != null
            && !primary.hasFailed()
            && server
                .ask(primary.id(), Kind.PROBE, HEALTHY_MILLIS)
                .handle((reply, failure) -> failure == null)
                .join();
    return answers && takeOverOrReason() == null ? null : cluster.change(cluster.forcedPromotion());
  }

  private @Nullable Node primary() {
    Node self = cluster.view().self();
    return self == null || self.primary() == null
        ? null
        : cluster.view().topology().node(self.primary());
  }

  /** Asks the primary for its role. Returns the reason for a failure, or null on success. */
  private @Nullable String takeOverOrReason() {
    synchronized (takeOverLock) {
      Node primary = primary();
      String obstacle = primary == null ? "it is not a replica" : obstacle();
      if (primary == null || obstacle != null) {
        return obstacle;
      }
      cluster.expectSwitchover();

      try {
        byte[] refusal = server.ask(primary.id(), Kind.CEDE, TAKE_OVER_MILLIS).join();
        if (refusal.length > 0) {
          return Printable.line(new String(refusal, UTF_8));
        }
        cluster.learn(primary.id()).join(); // in case the new topology has not arrived yet
        return null;
      } catch (CompletionException e) {
        LOG.warn("The primary has not handed over: {}", OsErrors.withoutClasses(e));
        // The primary may have failed meanwhile, and an automatic failover chosen this node.
        return primary() == null
            ? null
            : "its primary does not answer. If that has failed, a replica that is in sync takes"
                + " over by itself; otherwise CLUSTER PROBLEMS says what to do";
      }
    }
  }

  // ---- on the primary

  /** Answers {@link Kind#CEDE}. */
  CompletableFuture<byte[]> cede(String replica) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            transferRole(replica);
            return encode(null);
          } catch (IOException e) {
            LOG.warn("Node {} does not take over: {}", replica, e.getMessage());
            return encode(OsErrors.reason(e));
          }
        },
        task -> Thread.ofPlatform().daemon().name("hydrion-switchover").start(task));
  }

  /**
   * Hands the primary role over to a replica.
   *
   * @param id the replica's node ID
   * @throws IOException if this node remains the primary
   */
  private void transferRole(String id) throws IOException {
    Topology topology = cluster.view().topology();
    Node next = topology.node(id);
    if (next == null || !cluster.id().equals(next.primary())) {
      throw new IOException("it has another primary by now");
    }
    Replicas replicas = server.replication().replicas();
    if (find(replicas, id) == null) {
      throw new IOException(NOT_CONNECTED);
    }
    long recent = server.replication().history().offset();
    replicas.askAll();
    await(replicas, id, recent);
    cluster.expectSwitchover();
    // Pause all slots, because this node also takes writes for those that it is importing, and may
    // gain more during the pause.
    cluster.handover().begin(Slots.all());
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
      server.ask(id, Kind.LEARN, TELL_MILLIS).join();
    } catch (CompletionException e) {
      LOG.warn("Node {} has not confirmed its new role: {}", id, OsErrors.withoutClasses(e));
    }
  }

  /** Tells all nodes of a handover, and waits until they forward no more commands to this one. */
  public void spreadTopology() {
    // An unreachable node catches up through the leader.
    server.askOthers(Kind.LEARN, TELL_MILLIS).join();
    Uninterruptibles.run(() -> Thread.sleep(REDIRECT_MILLIS));
  }

  /** Waits until a replica has all changes. */
  private void await(Replicas replicas, String id, long offset) throws IOException {
    long until = now() + REPLICA_MILLIS_MAX;

    for (Replica replica = find(replicas, id);
        replica == null || replica.acknowledged() < offset;
        replica = find(replicas, id)) {
      if (now() >= until) {
        throw new IOException("it does not catch up with its primary, which goes on serving");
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
