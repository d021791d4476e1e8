package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_REBALANCE;
import static io.hydrion.config.Directives.CLUSTER_REQUIRE_FULL_COVERAGE;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_SPLIT_COMMANDS;

import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.proxy.Proxy;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.Pause;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.Replication;
import io.hydrion.util.Scheduler;
import java.io.IOException;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This server as a node of a cluster: applies each new topology. Thread-safe. */
public final class Cluster implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Cluster.class);

  /** The error of a replica that lacks its primary's data. */
  static final String NOT_SYNCED = "LOADING This replica is not in sync with its primary";

  /** The timeout for committing a topology change. */
  static final long CHANGE_SECONDS_MAX = 10;

  private static final long LEASE_CHECK_MILLIS = 250;
  private static final int CONFLICTS_MAX = 20;

  private final MetadataQuorum quorum;
  private final ServerContext context;
  private final Settings settings;
  private final CommandExecutor executor;
  private final Replication replication;
  private final Pause pause;
  private final Proxy proxy;
  private final ServiceLog log;

  /**
   * Ensures that role changes are applied in topology order. Acquire it before this object's
   * monitor.
   */
  private final Object roleLock = new Object();

  private final @Nullable ReplicationGroup group;
  private final ClusterMembership membership;
  private final SlotHandover handover;
  private final NodeRole role;
  private final AffectedClients clients;
  private final InSyncReplicas inSync;
  private final SharedState shared;
  private final SharedSettings sharedSettings;
  private final ClusterStores stores;
  private final ClusterCatalog catalog;
  private final ClusterLibraries libraries;
  private final Scheduler timers;

  /**
   * The slots whose commands are paused for the final step of a migration. Changed by the migrating
   * thread; guarded by this.
   */
  private BitSet held = new BitSet();

  private volatile BooleanSupplier lossAcceptor = () -> false;
  private volatile String id;
  private volatile TopologyView view;
  private volatile boolean isClosed;

  /**
   * Whether {@link #view} receives topology updates yet. Until then the node must not rely on its
   * lease, which may be for a newer topology.
   */
  private volatile boolean hasJoined;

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
      @Nullable ForwardingTransport transport,
      Function<Cluster, ClusterLibraries> newLibraries) {
    pause = context.pause();
    timers = context.timers();
    this.id = id;
    this.quorum = quorum;
    this.context = context;
    this.executor = executor;
    this.replication = replication;
    settings = context.settings();
    log = new ServiceLog(this, context.clock());
    proxy = new Proxy(this::view, this::hasLease, quorum, context, transport);
    stores = new ClusterStores(this, context, executor);
    catalog = new ClusterCatalog(this, context);
    libraries = newLibraries.apply(this);
    group =
        settings.isReplicationGroup()
            ? new ReplicationGroup(this, context, executor.blocking(), proxy.failover())
            : null;
    ClusterInterceptor interceptor =
        group == null
            ? new SlotInterceptor(this, proxy, context)
            : new GroupInterceptor(this, group, proxy, context);
    membership = new ClusterMembership(this, quorum, announcement, context, replication);
    handover = new SlotHandover(this, context);
    role = new NodeRole(this, replication);
    clients = new AffectedClients(this, context, executor, interceptor, proxy);
    shared = new SharedState(this, context.users(), settings);
    sharedSettings = new SharedSettings(this, shared, context);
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
    membership.watchSettings();
    settings.addListener(this::refresh, CLUSTER_REQUIRE_FULL_COVERAGE);
    settings.addListener(
        () -> proxy.setMaySplit(settings.get(CLUSTER_SPLIT_COMMANDS)), CLUSTER_SPLIT_COMMANDS);
    adopt(quorum.topology());
    hasJoined = true;

    timers.every(LEASE_CHECK_MILLIS, clients::invalidateIfCutOff);
    timers.every(LEASE_CHECK_MILLIS, clients::releaseIfIsolated);
    timers.every(LEASE_CHECK_MILLIS, clients::releaseIfUnreachable);
    timers.every(LEASE_CHECK_MILLIS, log::check);
    if (group
        // Only a sharded cluster keeps store and index definitions in the topology. A replication
        // group keeps them with its data, as a single server does.
        == null) {
      timers.every(ClusterStores.CHECK_MILLIS, stores::check);
      timers.every(ClusterStores.CHECK_MILLIS, catalog::offer);
      timers.every(ClusterStores.CHECK_MILLIS, libraries::check);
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

  public ClusterMembership membership() {
    return membership;
  }

  public SlotHandover handover() {
    return handover;
  }

  /** Returns the proxy, which carries commands to other nodes. */
  public Proxy proxy() {
    return proxy;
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
    BitSet own = view.topology().slots(node);
    own.and(slots);
    return own.equals(slots);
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
   * Returns the cluster-wide ACL users. Null without {@code cluster-secret}, in which case each
   * node keeps its own.
   */
  public @Nullable SharedState shared() {
    return shared.isOn() ? shared : null;
  }

  public SharedSettings sharedSettings() {
    return sharedSettings;
  }

  /** Returns the manager of the cluster-wide named stores. */
  public ClusterStores stores() {
    return stores;
  }

  /** Returns the cluster-wide catalog of definitions, such as search indexes. */
  public ClusterCatalog catalog() {
    return catalog;
  }

  /** Returns the cluster-wide function libraries. */
  public ClusterLibraries libraries() {
    return libraries;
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
    String diskError = context.flags().diskError();
    if (self == null) {
      return "CLUSTERDOWN This node has left its cluster";
    } else if (diskError != null) {
      return diskError;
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

  /** Like {@link #catchUp}, but throws the error. */
  void requireCurrent() {
    String error = catchUp();
    if (error != null) {
      throw new CommandError(error);
    }
  }

  /** Derives a change of {@link Topology#shared} from a topology. */
  interface Revision {
    /**
     * Returns the change, or null if none is needed.
     *
     * @param token a value for the change to store, so that it is not applied twice
     */
    TopologyChange.@Nullable Share plan(Topology topology, String token);
  }

  /**
   * Runs a compare-and-set of shared state, and waits until this node has the result. After a
   * conflict with another node's change, catches up with the cluster and tries again.
   *
   * @param what names the state in an error
   * @throws CommandError if the change cannot be committed
   */
  void revise(String what, Revision revision) {
    String token = Long.toHexString(context.random().nextLong());
    for (int conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      Topology topology = view.topology();
      // With the token there, the conflict has come from sending the same change twice.
      TopologyChange.Share change =
          topology.shared().containsValue(token) ? null : revision.plan(topology, token);
      String error = change == null ? null : SharedState.share(this, change);
      if (error == null) {
        return;
      } else if (!error.equals(TopologyChange.Share.CONFLICT)) {
        throw new CommandError(error);
      }
      requireCurrent();
    }
    throw new CommandError("ERR Other nodes keep changing the " + what + ", try again");
  }

  static <T> @Nullable String await(CompletableFuture<T> future, Consumer<T> then) {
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

  static String reason(@Nullable Throwable cause) {
    return cause instanceof IOException ? String.valueOf(cause.getMessage()) : "" + cause;
  }

  /** Pauses the commands on the given slots, and on no others. */
  synchronized void hold(BitSet slots) {
    held = slots;
    view = new TopologyView(view.topology(), id, settings, slots);
  }

  /** Postpones a command on a slot that is being handed over. */
  synchronized void postpone(Session session) {
    ClientWait wait = session.suspend(ClientWait.Reason.CLUSTER, () -> pause.forget(session));
    if (held.isEmpty()) {
      wait.resume(); // the slot handover has just ended
    } else {
      pause.postpone(session, pause.round(), wait::resume);
    }
  }

  /** Fetches another node's topology and applies it, unless this node's is newer. */
  public CompletableFuture<Void> learn(String node) {
    return quorum.learn(node).thenAcceptAsync(this::adopt, Thread::startVirtualThread);
  }

  /** Makes this node the only member of a new cluster, under the given ID. */
  void restartAs(String nextId) throws IOException {
    quorum.reset(id, nextId);
    id = nextId;
    adopt(quorum.topology());
  }

  // ---- applying topology updates

  private void refresh() {
    synchronized (this) {
      hold(held);
    }
    clients.redirectWaiting();
  }

  /** Applies the given topology to this node, or a newer one if available. */
  void adopt(Topology known) {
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
      role.prepare(next);
      if (group == null) {
        catalog.adopt(next);
        libraries.adopt(next);
      } else {
        group.adopt(view, next);
      }
      synchronized (this) {
        before = view;
        BitSet gained = next.slots(id);
        gained.andNot(before.topology().slots(id));
        replication.setCopied(gained, false);
        TopologyView adopted = new TopologyView(next, id, settings, held);
        context.keyspace().setHidden(adopted.hiddenSlots());
        view = adopted;
        inSync.adopt(view);
      }
    }
    replication.ackTracker().check();
    if (view.lacksSlotsOf(before)) {
      context.keyspace().awaitRunningCommands();
    }
    Topology old = before.topology();
    clients.invalidateMoved(before, next);
    TopologyAudit.record(context.audit(), old, next);
    log.roleChanged(before, next);
    membership.adopt(next);
    shared.adopt();
    sharedSettings.adopt();
    proxy.adopt(old, next);
    synchronized (roleLock) {
      role.assume();
    }
    if (group == null) {
      stores.check();
      libraries.check();
    } else {
      group.check();
    }

    clients.redirectWaiting();
    clients.endSubscriptions();
  }

  @Override
  public void close() {
    isClosed = true;
    executor.setInterceptor(null);
  }
}
