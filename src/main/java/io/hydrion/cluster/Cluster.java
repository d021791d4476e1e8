package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_ALLOW_REPLICA_MIGRATION;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_HOSTNAME;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_IP;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_TLS_PORT;
import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_REPLICA_NO_FAILOVER;
import static io.hydrion.config.Directives.CLUSTER_REQUIRE_FULL_COVERAGE;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_SPLIT_COMMANDS;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;
import static io.hydrion.config.Directives.CLUSTER_ZONE;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCED;
import static io.hydrion.config.Directives.REPLICA_PRIORITY;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TLS_REPLICATION;

import io.hydrion.cluster.proxy.FailoverWait;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.tracking.Cause;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replication;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Addresses;
import java.io.IOException;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This server as a node of a cluster: applies each new topology. Thread-safe. */
public final class Cluster implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Cluster.class);

  /** The error of a replica that lacks its primary's data. */
  static final String NOT_SYNCED = "LOADING This replica is not in sync with its primary";

  /** The timeout for committing a topology change. */
  private static final long CHANGE_SECONDS_MAX = 10;

  /** How long after a node's removal a repeated CLUSTER FORGET for it still succeeds. */
  private static final long FORGOTTEN_MILLIS = 60_000;

  private static final long ANNOUNCE_SECONDS_MAX = 2;

  private static final long LEASE_CHECK_MILLIS = 250;
  private static final int FORGOTTEN_MAX = 1000;
  private static final int CONFLICTS_MAX = 20;

  private static final long RETRY_NANOS = 20_000_000;

  private final MetadataQuorum quorum;
  private final ServerContext context;
  private final Settings settings;
  private final CommandExecutor executor;
  private final Sessions sessions;
  private final PubSub pubSub;
  private final Replication replication;
  private final Pause pause;
  private final Proxy proxy;
  private final Announcement announcement;
  private final ServiceLog log;

  /**
   * Ensures that role changes are applied in topology order. Acquire it before this object's
   * monitor.
   */
  private final Object roleLock = new Object();

  private final ClusterInterceptor interceptor;
  private final @Nullable ReplicationGroup group;
  private final SharedFile file;
  private final InSyncReplicas inSync;
  private final SharedState shared;
  private final ClusterStores stores;
  private final ClusterCatalog catalog;
  private final Scheduler timers;
  private final AtomicBoolean isResetting = new AtomicBoolean();
  private final Map<String, Long> forgotten = new LinkedHashMap<>();

  /**
   * The slots whose commands are paused for the final step of a migration. Changed by the migrating
   * thread; guarded by this.
   */
  private BitSet held = new BitSet();

  private volatile CompletableFuture<Topology> announcing =
      CompletableFuture.completedFuture(Topology.EMPTY);
  private volatile BooleanSupplier lossAcceptor = () -> false;
  private volatile NodeInfo announced;
  private volatile String id;
  private volatile TopologyView view;
  private volatile boolean isClosed;

  /**
   * Whether {@link #view} receives topology updates yet. Until then the node must not rely on its
   * lease, which may be for a newer topology.
   */
  private volatile boolean hasJoined;

  /**
   * Whether this node had a lease at the previous periodic check. Only the timer thread uses it.
   */
  private boolean hadLease;

  /**
   * Joins a cluster.
   *
   * @param id 40 hexadecimal digits, the same at each start
   * @param transport carries commands to other nodes; null: clients must contact them directly
   */
  public Cluster(
      String id,
      MetadataQuorum quorum,
      Announcement announcement,
      ServerContext context,
      CommandExecutor executor,
      Replication replication,
      @Nullable ForwardingTransport transport) {
    pause = context.pause();
    timers = context.timers();
    sessions = context.sessions();
    this.id = id;
    this.quorum = quorum;
    this.context = context;
    this.executor = executor;
    this.replication = replication;
    settings = context.settings();
    this.announcement = announcement;
    announced = announcement.info();
    log = new ServiceLog(this, context.clock());
    pubSub = context.pubSub();
    proxy = new Proxy(this::view, this::hasLease, quorum, context, transport);
    stores = new ClusterStores(this, context, executor);
    catalog = new ClusterCatalog(this, context);
    group =
        settings.isReplicationGroup()
            ? new ReplicationGroup(this, context, executor.blocking(), proxy.failover())
            : null;
    interceptor =
        group == null
            ? new SlotInterceptor(this, proxy, context)
            : new GroupInterceptor(this, group, proxy, context);
    file = new SharedFile(settings);
    shared = new SharedState(this, context.users(), settings, context.audit());
    view = new TopologyView(quorum.topology(), id, settings, held);
    inSync = new InSyncReplicas(context, replication, view);
    replication.ackTracker().setInSync(inSync::offset);
    replication.setMayTakeOver(this::mayTakeOver);
    context.flags().setAwaitsRole(this::isStarting);
    executor.setInterceptor(interceptor);
    boolean hasSecret = shared.isOn();
    settings.onChange(
        CLUSTER_SECRET,
        changed ->
            shared.isOn() == hasSecret
                ? null
                : "a secret can be changed, but adding or removing one needs a restart");
  }

  /** Announces this node's address to the cluster, and starts applying topology updates. */
  public void join() {
    quorum.onChange(this::adopt);
    settings.addListener(
        this::announce,
        CLUSTER_ANNOUNCE_IP,
        CLUSTER_ANNOUNCE_HOSTNAME,
        CLUSTER_ANNOUNCE_PORT,
        CLUSTER_ANNOUNCE_BUS_PORT,
        CLUSTER_ANNOUNCE_TLS_PORT,
        CLUSTER_REPLICA_NO_FAILOVER,
        CLUSTER_ZONE,
        PORT,
        REPLICA_ANNOUNCED,
        REPLICA_PRIORITY,
        TLS_PORT,
        TLS_REPLICATION);
    settings.addListener(this::refresh, CLUSTER_REQUIRE_FULL_COVERAGE);
    settings.addListener(
        () -> proxy.setMaySplit(settings.get(CLUSTER_SPLIT_COMMANDS)), CLUSTER_SPLIT_COMMANDS);
    adopt(quorum.topology());
    hasJoined = true;

    timers.every(LEASE_CHECK_MILLIS, this::invalidateIfCutOff);
    timers.every(LEASE_CHECK_MILLIS, log::check);
    if (group
        // Only a sharded cluster keeps store and index definitions in the topology. A replication
        // group keeps them with its data, as a single server does.
        == null) {
      timers.every(ClusterStores.CHECK_MILLIS, stores::check);
      timers.every(ClusterStores.CHECK_MILLIS, catalog::offer);
      stores.check();
    }
  }

  /**
   * Whether this node has started applying topology updates, which happens once its data files are
   * loaded.
   */
  public boolean hasJoined() {
    return hasJoined;
  }

  /** Whether this node may not have its role, slot map and definitions from the cluster yet. */
  boolean isStarting() {
    // A lease alone is not enough: it can arrive while data files are loading, before the node has
    // assumed its role.
    return !hasJoined || (quorum.isStartingOrStopping() && !hasLease());
  }

  /** Whether the cluster has yet to accept a change of this node's address or hostname. */
  public boolean isAnnouncing() {
    return !announcing.isDone();
  }

  /**
   * Waits briefly until the cluster has accepted this node's new address or hostname. Without a
   * majority, the change is accepted later.
   */
  public void awaitAnnouncement() {
    Topology known = view.topology();
    adopt(
        announcing
            .exceptionally(failure -> known)
            .completeOnTimeout(known, ANNOUNCE_SECONDS_MAX, TimeUnit.SECONDS)
            .join());
  }

  private void announce() {
    NodeInfo info = announcement.info();
    announced = info;
    announcing =
        quorum
            .propose(new TopologyChange.Join(id, info))
            .whenComplete(
                (topology, failure) -> {
                  if (failure != null && !isClosed) {
                    LOG.warn(
                        "The cluster has not accepted this node's address: {}", failure.toString());
                  }
                });
  }

  /** Whether other nodes know this one by a {@code host:port}, or soon will. */
  public boolean isAt(String address) {
    Predicate<NodeInfo> isThere = info -> Addresses.isSame(address, info.address());
    Node self = view.self();
    return isThere.test(announced) || (self != null && isThere.test(self.info()));
  }

  /** The node's name: 40 hexadecimal digits. */
  public String id() {
    return id;
  }

  public MetadataQuorum quorum() {
    return quorum;
  }

  /** Returns this node's replication group, or null in a sharded cluster. */
  public @Nullable ReplicationGroup group() {
    return group;
  }

  /** Whether the server is shutting down. */
  public boolean isClosed() {
    return isClosed;
  }

  public ClusterRecovery recovery() {
    return new ClusterRecovery(this, context);
  }

  /** Returns the latest cluster topology from this node's perspective. */
  public TopologyView view() {
    return view;
  }

  /**
   * Whether a majority has confirmed recently that this node may serve its slots, if it has any.
   */
  public boolean hasLease() {
    return (hasJoined && quorum.hasLease()) || view.hasLeft();
  }

  /**
   * The epoch of the topology for which this node has a lease; {@code Long.MAX_VALUE} if it has no
   * lease.
   */
  public long leaseEpoch() {
    return hasLease() ? quorum.topology().epoch() : Long.MAX_VALUE;
  }

  /**
   * Whether the cluster might promote this replica: it is marked as in sync, or has no lease and so
   * cannot tell.
   */
  private boolean mayTakeOver() {
    if (!hasLease()) {
      return true;
    }
    Node self = view.self();
    return self != null && self.isInSync();
  }

  /** Whether the given node owns all of the given slots. */
  public boolean owns(String node, BitSet slots) {
    Topology topology = view.topology();
    return slots.stream()
        .allMatch(
            slot -> {
              Node owner = topology.owner(slot);
              return owner != null && owner.id().equals(node);
            });
  }

  /**
   * Returns the topology change that promotes this replica to primary, even if it lacks some
   * writes.
   */
  public TopologyChange forcedPromotion() {
    expectSwitchover();
    return new TopologyChange.Promote(id, true, replication.history().offset());
  }

  /** Returns the tracker of this node's in-sync replicas, which are the failover candidates. */
  public InSyncReplicas inSync() {
    return inSync;
  }

  /**
   * Returns a future that yields true once all failover candidates have acknowledged every change
   * so far, or false on a timeout.
   */
  public CompletableFuture<Boolean> confirmInSync() {
    PendingReplies changes = new PendingReplies();
    changes.add(0, 0, replication.history().changedOffset(), false, true);
    CompletableFuture<Boolean> told = new CompletableFuture<>();
    replication.ackTracker().await(changes, told::complete);
    return told;
  }

  /**
   * Returns the cluster-wide ACL users and settings. Null without {@code cluster-secret}, in which
   * case each node keeps its own.
   */
  public @Nullable SharedState shared() {
    return shared.isOn() ? shared : null;
  }

  /** Returns the manager of the cluster-wide named stores. */
  public ClusterStores stores() {
    return stores;
  }

  /** Returns the cluster-wide catalog of definitions, such as search indexes. */
  public ClusterCatalog catalog() {
    return catalog;
  }

  /** Whether this node owns a slot, and may serve it just now. */
  public boolean serves(int slot) {
    TopologyView current = view;
    return current.isUp()
        && current.isSelf(current.topology().owner(slot))
        && !current.isHeld(slot)
        && hasLease();
  }

  /** Whether clients are served: enough slots are covered, and a majority of nodes agrees. */
  public boolean isUp() {
    return view.isUp() && hasLease();
  }

  /**
   * The readiness check for orchestrators. Returns an error reply that says why this node is not
   * ready, or null if it is ready.
   */
  public @Nullable String unready() {
    TopologyView current = view;
    if (!isUp()) {
      return Errors.CLUSTER_DOWN;
    }
    Node self = current.self();
    if (self == null) {
      return "CLUSTERDOWN This node has left its cluster";
    } else if (!self.isPrimary() && !(isSynced() && quorum.isSynced(self))) {
      return NOT_SYNCED;
    } else if (self.isPrimary()
        && !current.topology().hasSlots(id)
        && !settings.get(CLUSTER_SEEDS).isBlank()
        && (group == null ? settings.get(CLUSTER_REBALANCE) : !self.info().isWitness())) {
      return "LOADING This node is waiting for its role";
    }
    return quorum.awaitsRedundancy()
        ? "LOADING This node is waiting until the cluster can tolerate another node failure"
        : null;
  }

  /** Sets the callback that implements {@link #acceptLoss} on a node with a data directory. */
  public void setLossAcceptor(BooleanSupplier value) {
    lossAcceptor = value;
  }

  /**
   * Lets this node serve although it may have lost writes that it acknowledged under synchronous
   * replication.
   *
   * @return false if it has not lost any
   */
  public boolean acceptLoss() {
    boolean hadLoss = lossAcceptor.getAsBoolean();
    if (hadLoss) {
      LOG.warn("An operator has accepted that this node may have lost acknowledged writes");
    }
    return hadLoss;
  }

  /** Whether this node, as a replica, has received the data of its primary. */
  public boolean isSynced() {
    return replication.isSynced();
  }

  /**
   * Marks the next role change as planned, so that the server log does not report it as a failure.
   */
  public void expectSwitchover() {
    log.expectSwitchover();
  }

  /**
   * Commits a topology change and waits until this node has applied it.
   *
   * @return the error reply; null on success
   */
  public @Nullable String change(TopologyChange change) {
    return await(quorum.propose(change), this::adopt);
  }

  /**
   * Waits until this node has all changes that the cluster has agreed on so far.
   *
   * @return the error reply; null on success
   */
  public @Nullable String catchUp() {
    return change(new TopologyChange.Share(Map.of(), Map.of()));
  }

  /**
   * Runs a compare-and-set of shared state. After a conflict with another node's change, catches up
   * with the cluster and tries again.
   *
   * @param attempt derives a change from the current state and commits it; returns an error reply,
   *     or null on success
   * @param tooManyConflicts the error reply if every attempt conflicts
   * @return the error reply; null on success
   */
  @Nullable String retryOnConflict(Supplier<@Nullable String> attempt, String tooManyConflicts) {
    for (int conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      String error = attempt.get();
      if (!TopologyChange.Share.CONFLICT.equals(error)) {
        return error;
      }
      error = catchUp();
      if (error != null) {
        return error;
      }
    }
    return tooManyConflicts;
  }

  /**
   * Blocks until this node has the latest topology, then checks that the given node owns the slot.
   * Returns null if so, otherwise an error reply.
   */
  public @Nullable String confirmOwner(int slot, String node) {
    String error = catchUp();
    return error != null || view.topology().slots(node).get(slot)
        ? error
        : "ERR Send SETSLOT to the old or the new owner of hash slot " + slot + " first";
  }

  private static <T> @Nullable String await(CompletableFuture<T> future, Consumer<T> then) {
    try {
      then.accept(future.get(CHANGE_SECONDS_MAX, TimeUnit.SECONDS));
      return null;
    } catch (ExecutionException e) {
      return e.getCause() instanceof ChangeRefusedException refused
          ? String.valueOf(refused.getMessage())
          : "ERR The cluster has not agreed: " + reason(e.getCause());
    } catch (TimeoutException e) {
      return "ERR The cluster has not agreed in time";
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "ERR The server is shutting down";
    }
  }

  private static String reason(@Nullable Throwable cause) {
    return cause instanceof IOException ? String.valueOf(cause.getMessage()) : "" + cause;
  }

  /**
   * Replaces the cluster configuration file shared by all nodes.
   *
   * @param json the content of a {@link ClusterFile}
   * @return the error reply; null when a majority has it
   */
  public @Nullable String configure(byte[] json) {
    try {
      ClusterFile next = ClusterFile.parse(json);
      String current = view.topology().file();
      String name = current == null ? next.name() : ClusterFile.parse(Bytes.utf8(current)).name();
      return name.equals(next.name())
          ? change(new TopologyChange.Configure(next.toJson()))
          : "ERR ClusterName: this cluster is " + name;
    } catch (ConfigException e) {
      return "ERR " + e.getMessage();
    }
  }

  /** Whether this node has been removed from the shared cluster file. */
  public boolean isDecommissioned() {
    return file.excludesThisNode();
  }

  /**
   * Merges the cluster with that of another node.
   *
   * @return the error reply; null when the attempt has begun
   */
  public @Nullable String meet(String host, int port, int busPort) {
    return await(quorum.meet(host, port, busPort), done -> {});
  }

  /**
   * Removes this node from its cluster and makes it a lone primary without slots (CLUSTER RESET).
   *
   * @param checked the view in which the caller verified that this node is a replica or has no keys
   * @param isHard whether the node gets a new ID; only a hard reset works without a majority
   * @return the error reply; null on success
   */
  public @Nullable String reset(TopologyView checked, boolean isHard) {
    if (!isResetting.compareAndSet(false, true)) {
      return "ERR This node is being reset already";
    }
    try {
      String error = checked.hasLeft() ? awaitRelease() : withdraw(checked);
      if (error != null && (!isHard || reachesMajority())) {
        return error;
      }
      String nextId = isHard ? Node.randomId(context.random()) : id;
      quorum.reset(id, nextId);
      id = nextId;
      adopt(quorum.topology());
      replication.lead();
      return checked.hasLeft() ? null : change(new TopologyChange.Join(id, announcement.info()));
    } catch (IOException e) {
      return "ERR " + e.getMessage();
    } finally {
      isResetting.set(false);
    }
  }

  private boolean reachesMajority() {
    return quorum.hasLease() || catchUp() == null;
  }

  private @Nullable String withdraw(TopologyView checked) {
    Node self = checked.self();
    Topology topology = checked.topology();
    if (!hasLease() && !topology.replicas(id).isEmpty()) {
      // This primary may have restarted without keys that its replicas still have.
      return Errors.CLUSTER_DOWN;
    }
    String error =
        change(
            self != null && self.isPrimary()
                ? new TopologyChange.Withdraw(id, topology.slots(id))
                : new TopologyChange.Forget(id));
    return error == null ? awaitRelease() : error;
  }

  /**
   * Waits until this node, which has been removed, can stop without harm to the cluster.
   *
   * @return the error reply; null on success
   */
  public @Nullable String awaitRelease() {
    return await(quorum.released(), done -> {}) == null
        ? null
        : "ERR This node has been removed, but the cluster may still need its vote";
  }

  /**
   * Sets this node's weight, which determines its relative share of the slots. With 0, it gives all
   * slots away.
   *
   * @return the error reply; null once the cluster has the new weight
   */
  public @Nullable String setWeight(int weight) {
    settings.update(CLUSTER_WEIGHT, Integer.toString(weight));
    return change(new TopologyChange.Join(id, announcement.info()));
  }

  /** Whether the given node was recently removed from the cluster. */
  public boolean hasForgotten(String node) {
    synchronized (forgotten) {
      Long since = forgotten.get(node);
      return since != null && context.clock().monotonicMillis() - since < FORGOTTEN_MILLIS;
    }
  }

  /** Sends a message that a client has published to all other nodes. */
  public void broadcast(Request publish) {
    proxy.broadcast(publish);
  }

  /**
   * Returns a function that sends commands to other nodes on behalf of a suspended client, with its
   * ACL permissions and database. An unreachable node yields an error reply.
   */
  public BiFunction<Node, byte[], CompletableFuture<byte[]>> senderFor(Session session) {
    return proxy.senderFor(session);
  }

  /** Starts a proxy client's wait for a failover; see {@link Proxy#beginWait}. */
  FailoverWait.@Nullable Wait beginWait(Session session) {
    return proxy.beginWait(session);
  }

  // ---- transferring slot ownership

  /**
   * Holds all commands on the given slots until {@link #endSwitchover}, which the same thread must
   * call. Returns when none of them is running.
   */
  public void beginSwitchover(BitSet slots) {
    // First exclude scripts that may access undeclared keys: they could touch the migrating slots,
    // and cannot be paused midway.
    context.keyspace().locks().beginUndeclaredAccess();
    hold(slots);
    awaitRunning();
  }

  private synchronized void hold(BitSet slots) {
    held = slots;
    view = new TopologyView(view.topology(), id, settings, slots);
  }

  /**
   * Gives the slots of {@link #beginSwitchover} to another node, which has all their keys.
   *
   * @param change the idempotent change that transfers them
   * @return the reason they stay here; null on success
   * @throws CancellationException if the server closes before the outcome is known
   */
  public @Nullable String commitMigration(TopologyChange change) {
    while (true) {
      try {
        adopt(quorum.propose(change).get(CHANGE_SECONDS_MAX, TimeUnit.SECONDS));
        return null;
      } catch (ExecutionException e) {
        if (e.getCause() instanceof ChangeRefusedException refused) {
          return String.valueOf(refused.getMessage());
        }
        LOG.warn("No answer whether slots may be handed over: {}", reason(e.getCause()));
      } catch (TimeoutException e) {
        LOG.warn("No answer whether slots may be handed over");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      // Retry until the outcome is known. The slot handover may have been committed despite the
      // failure, so neither node may serve the slots meanwhile.
      if (isClosed || Thread.currentThread().isInterrupted()) {
        throw new CancellationException("the server is shutting down");
      }
      LockSupport.parkNanos(RETRY_NANOS);
    }
  }

  /**
   * Ends the pause for a slot handover. Waiting commands now run here or go to the slots' new
   * owner.
   */
  public void endSwitchover() {
    hold(new BitSet());
    context.keyspace().locks().endUndeclaredAccess();
    pause.tryAgain();
  }

  /** Postpones a command on a slot that is being handed over. */
  synchronized void postpone(Session session) {
    pause.postpone(session);
    if (held.isEmpty()) {
      pause.tryAgain(); // the slot handover has just ended
    }
  }

  /** Fetches another node's topology and applies it, unless this node's is newer. */
  public CompletableFuture<Void> learn(String node) {
    return quorum.learn(node).thenAcceptAsync(this::adopt, Thread::startVirtualThread);
  }

  // ---- applying topology updates

  private void refresh() {
    synchronized (this) {
      hold(held);
    }
    redirectWaiting();
  }

  /** Applies the given topology to this node, or a newer one if available. */
  private void adopt(Topology known) {
    TopologyView before;
    Topology next;
    synchronized (roleLock) {
      if (isClosed) {
        return;
      }
      Topology newest = quorum.topology();
      // Prefer the quorum's current topology, because the one passed in may be from a cluster that
      // this node has left.
      next = newest.epoch() > 0 ? newest : known;
      if (changesShard(view, next)) {
        leaveShard(next);
      }
      if (next.hasSlots(id)) {
        // Become the primary before admitting commands, or they would get READONLY.
        replication.lead(next.replicas(id).stream().map(Node::id).toList());
      }
      if (group == null) {
        catalog.adopt(next);
      } else {
        group.adopt(view, next);
      }
      synchronized (this) {
        before = view;
        BitSet gained = next.slots(id);
        gained.andNot(before.topology().slots(id));
        replication.setCopied(gained, false);
        // Make the keys of newly owned slots visible to scans and key counts now, without waiting
        // for the slot import to notice the handover.
        context.keyspace().hide(gained, false);
        view = new TopologyView(next, id, settings, held);
        inSync.adopt(view);
      }
    }
    replication.ackTracker().check();
    if (view.lacksSlotsOf(before)) {
      awaitRunning();
    }
    Topology old = before.topology();
    invalidateMoved(before, next);
    TopologyAudit.record(context.audit(), old, next);
    log.roleChanged(before, next);
    synchronized (forgotten) {
      for (Node node : old.nodes()) {
        if (next.node(node.id()) == null) {
          forgotten.put(node.id(), context.clock().monotonicMillis());
        }
      }
      while (forgotten.size() > FORGOTTEN_MAX) {
        forgotten.remove(forgotten.keySet().iterator().next());
      }
    }
    file.adopt(next.file());
    shared.adopt();
    proxy.adopt(old, next);
    synchronized (roleLock) {
      takeRole();
    }
    if (group == null) {
      stores.check();
    } else {
      group.check();
    }
    followLastSlot(old, next);
    redirectWaiting();
    endSubscriptions();
  }

  /** Whether the next topology moves this node to a different cluster shard. */
  private static boolean changesShard(TopologyView before, Topology next) {
    Node old = before.self();
    Node self = old != null ? next.node(old.id()) : null;
    if (old == null || self == null) {
      return false;
    } else if (old.primary() == null) {
      Node heir = before.topology().node(primaryOf(self));
      return !self.isPrimary() && (heir == null || !old.id().equals(heir.primary()));
    }
    Node former = next.node(old.primary());
    return former == null || !primaryOf(former).equals(primaryOf(self));
  }

  private static String primaryOf(Node node) {
    return Objects.requireNonNullElse(node.primary(), node.id());
  }

  /**
   * Marks this node as unsynced when it moves to another cluster shard. If it was replicating from
   * a healthy primary, its keys are marked as mere copies, because that primary has them all.
   */
  private void leaveShard(Topology next) {
    PrimaryLink link = replication.link();
    Node old = view.self();
    Node primary = link != null && link.isUp() && old != null ? next.node(primaryOf(old)) : null;
    if (primary != null && primary.isPrimary() && !primary.hasFailed()) {
      BitSet all = new BitSet();
      all.set(0, Slots.COUNT);
      replication.setCopied(all, true);
    }
    replication.setUnsynced();
  }

  /**
   * Invalidates client-side caches for slots that changed owner. Their keys may now be modified on
   * another node, or may have lost their latest writes.
   */
  private void invalidateMoved(TopologyView before, Topology next) {
    if (context.tracking().isActive()) {
      BitSet moved = next.slotsMovedSince(before.topology());
      Node old = before.self();
      Node self = next.node(id);
      if (old != null
          && old.primary() != null
          && (self == null || !old.primary().equals(self.primary()))) {
        moved.or(before.topology().slots(old.primary()));
      }
      if (!moved.isEmpty()) {
        awaitRunning();
        context.tracking().invalidateSlots(moved, Cause.Kind.TOPOLOGY);
      }
    }
  }

  /**
   * Invalidates all client-side caches when this node loses its lease, because it would not learn
   * that another node has taken over its slots.
   */
  private void invalidateIfCutOff() {
    boolean hasLease = hasLease();
    if (!hasLease && (hadLease || context.tracking().keys() > 0)) {
      context.tracking().invalidateAll(Cause.of(Cause.Kind.TOPOLOGY));
    }
    hadLease = hasLease;
  }

  /**
   * Waits for all running commands to finish by locking each shard once. They may have been
   * admitted before their slots moved away.
   */
  private void awaitRunning() {
    Keyspace keyspace = context.keyspace();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      if (shard.isHeld()) {
        return; // called from a transaction, which must not wait while holding shard locks
      }
      shard.lock();
      shard.unlock();
    }
  }

  /**
   * Assumes the role that the topology assigns: replicates from the given primary, or becomes a
   * primary.
   */
  private void takeRole() {
    TopologyView current = view;
    Node self = current.self();
    String primary = self == null ? null : self.primary();
    Node leader = primary == null ? null : current.topology().node(primary);
    if (leader != null) {
      replication.replicaOfNode(
          new Replication.NodePair(leader.id(), id + '@' + announced.address()),
          leader.info().host(),
          leader.info().port());
    } else if (self != null) {
      replication.lead();
    }
  }

  /**
   * As in Redis, a primary whose last slot was migrated key by key becomes a replica of that slot's
   * new owner.
   */
  private void followLastSlot(Topology old, Topology next) {
    if (!old.hasSlots(id)
        || next.hasSlots(id)
        || context.keyspace().size() > 0
        || !settings.get(CLUSTER_ALLOW_REPLICA_MIGRATION)) {
      return;
    }
    int slot = old.slots(id).nextSetBit(0);
    Node owner = next.owner(slot);
    if (owner != null && owner.id().equals(old.moves().get(slot))) {
      Thread.startVirtualThread(
          () -> {
            next.replicas(id)
                .forEach(node -> change(new TopologyChange.Replicate(node.id(), owner.id())));
            String error = change(new TopologyChange.Replicate(id, owner.id()));
            if (error != null) {
              LOG.warn("This node stays a primary without slots: {}", error);
            }
          });
    }
  }

  /** Redirects clients blocked on keys whose slots are now served elsewhere. */
  private void redirectWaiting() {
    for (Session session : sessions.all()) {
      BlockedClient waiter = session.waiting().waiter();
      if (waiter != null && !waiter.keys.isEmpty()) {
        int slot = slot(waiter.keys.get(0));
        String error = interceptor.refuseWaiting(session, slot);
        if (error == null) {
          continue;
        } else if (!proxy.serves(session) || error.equals(Errors.SLOT_NOT_SERVED)) {
          executor.blocking().refuse(session, error);
        } else if (executor.blocking().forget(session)) {
          proxy.forwardBlocked(session, waiter.command, slot);
        }
      }
    }
  }

  private static int slot(DatabaseKey key) {
    byte[] name = key.key().bytes();
    return Slots.of(name, 0, name.length);
  }

  /** Ends SSUBSCRIBE subscriptions to channels whose slots have moved to another cluster shard. */
  private void endSubscriptions() {
    if (pubSub.size(PubSub.Kind.SHARD_CHANNEL) == 0) {
      return;
    }
    for (byte[] channel : pubSub.channels(PubSub.Kind.SHARD_CHANNEL, null)) {
      Node owner = view.topology().owner(Slots.of(channel, 0, channel.length));
      Node self = view.self();
      boolean isHere =
          view.isSelf(owner)
              || (owner != null && self != null && owner.id().equals(self.primary()));
      if (!isHere) {
        pubSub.unsubscribeShardChannel(channel);
      }
    }
  }

  @Override
  public void close() {
    isClosed = true;
    executor.setInterceptor(null);
  }
}
