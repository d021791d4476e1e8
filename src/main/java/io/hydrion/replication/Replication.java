package io.hydrion.replication;

import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.REPLICAOF;
import static io.hydrion.config.Directives.REPLICA_READ_ONLY;
import static io.hydrion.config.Directives.REPLICA_SERVE_STALE_DATA;
import static io.hydrion.config.Directives.REPL_TIMEOUT;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.hydrion.config.Settings;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.Quarantine;
import io.hydrion.durability.RdbSaver;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.replay.ReplicationApplier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.persistence.log.ReplicationOffsetMarker;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Manages this server's role as a primary or a replica. Thread-safe. */
public final class Replication implements AutoCloseable {
  /** The file that keeps the backlog across a restart. */
  public static final String BACKLOG_FILE = "hydrion.backlog";

  private static final Logger LOG = LoggerFactory.getLogger(Replication.class);

  private static final long CHECK_MILLIS = 1000;
  private static final long WAIT_NANOS = 1_000_000;

  private final ServerContext context;
  private final Settings settings;
  private final CommandExecutor executor;
  private final Transactions transactions;
  private final DatasetLoader loading;
  private final AppendLogService durability;
  private final RdbSaver rdbSaver;
  private final Quarantine quarantine;
  private final Sessions sessions;
  private final Supplier<Network> network;
  private final Disk disk;
  private final ReplicationHistory history;
  private final Replicas replicas;
  private final Failover failover;
  private final AtomicLong receivedBytes = new AtomicLong();

  /**
   * Serializes updates of the role-dependent server flags, so that the thread of an old replication
   * link cannot overwrite those of a new role.
   */
  private final Object conditionsLock = new Object();

  private volatile ReplicatedState replicatedState = ReplicatedState.NONE;
  private final ReplicaAckTracker ackTracker;
  private volatile @Nullable PrimaryLink link;
  private volatile Consumer<Boolean> onRole = isReplica -> {};
  private volatile @Nullable NodePair nodes;
  private volatile BooleanSupplier mayTakeOver = () -> false;
  private volatile BooleanSupplier servesAsPrimary = () -> true;
  private volatile boolean hasDroppedKeys;
  private volatile boolean isSynced;
  private volatile boolean isStopping;

  /**
   * The slots whose local keys are only copies of keys on another cluster shard. Guarded by its own
   * monitor.
   */
  private final BitSet copiedSlots = new BitSet();

  /**
   * The number of full syncs received, and the number known to be persisted in this server's files.
   */
  private final AtomicLong copies = new AtomicLong();

  private volatile long savedCopies;
  private boolean isClosed;

  /**
   * @param newId generates random replication ids, see {@link ReplicationHistory.Ids}
   */
  public Replication(
      ServerContext context,
      CommandExecutor executor,
      Transactions transactions,
      Persistence persistence,
      Supplier<Network> network,
      Supplier<String> newId) {
    this.context = context;
    this.executor = executor;
    this.transactions = transactions;
    loading = persistence.loading();
    durability = persistence.durability();
    rdbSaver = persistence.rdbSaver();
    quarantine = persistence.quarantine();
    sessions = context.sessions();
    this.network = network;
    disk = context.disk();
    settings = context.settings();
    history =
        new ReplicationHistory(
            context.journal(),
            settings,
            context.budget(),
            newId,
            this::wakeReplicas,
            () ->
                new BacklogSpill(
                    context.disk(), () -> settings.resolve("temp-backlog-" + newId.get())));
    replicas = new Replicas(context, executor, persistence.snapshots(), history);
    ackTracker = new ReplicaAckTracker(context, replicas);
    replicas.onAcknowledged(ackTracker::check);
    persistence.snapshots().setReplicationOffset(this::place);
    durability.onEnd(() -> history.save(backlogFile()));
    failover = new Failover(this, replicas, context.pause(), context.clock());
    context.timers().every(CHECK_MILLIS, this::check);
    settings.addListener(this::updateServerFlags, REPLICA_READ_ONLY, REPLICA_SERVE_STALE_DATA);
  }

  // ---- component accessors

  /**
   * Registers the module data that is replicated in addition to the keys. May be called only once.
   */
  public void setReplicatedState(ReplicatedState value) {
    if (replicatedState != ReplicatedState.NONE) {
      throw new IllegalStateException("only one module can replicate data beside the keys");
    }
    replicatedState = value;
    replicas.setReplicatedState(value);
  }

  public ReplicatedState replicatedState() {
    return replicatedState;
  }

  ServerContext context() {
    return context;
  }

  DatasetLoader loading() {
    return loading;
  }

  Sessions sessions() {
    return sessions;
  }

  Network network() {
    return network.get();
  }

  AppendLogService durability() {
    return durability;
  }

  /**
   * Returns the quarantine, which saves data that is about to be dropped and may exist nowhere
   * else.
   */
  public Quarantine quarantine() {
    return quarantine;
  }

  ReplicationApplier newApplier(Session session) {
    return new ReplicationApplier(context, executor, transactions, session, true);
  }

  /** The replication stream that produced this server's dataset. */
  public ReplicationHistory history() {
    return history;
  }

  /** The servers that receive this one's changes. */
  public Replicas replicas() {
    return replicas;
  }

  /** The replies that wait for replicas. */
  public ReplicaAckTracker ackTracker() {
    return ackTracker;
  }

  /** The handover of this server's role to a replica. */
  public Failover failover() {
    return failover;
  }

  /**
   * Returns the number of bytes received from primaries, both in snapshots and in the replication
   * stream.
   */
  public long receivedBytes() {
    return receivedBytes.get();
  }

  void countReceived(long bytes) {
    receivedBytes.addAndGet(bytes);
  }

  /** Resets the statistics. */
  public void resetCounts() {
    receivedBytes.set(0);
    replicas.resetCounts();
  }

  /** Runs the once-a-second tasks. */
  void check() {
    replicas.check(link == null && failover.state() == Failover.State.NONE);
    releaseDiskIfFailing();
  }

  /**
   * Gives up the backlog's files while the server cannot write its own data, since they may be what
   * has filled the disk.
   */
  private void releaseDiskIfFailing() {
    Backlog backlog = history.backlog();
    if (backlog != null
        && backlog.diskBytes() > 0
        && ((context.flags().restrictions() & ServerFlags.DISK_FAILS) != 0
            || context.keyspace().stores().tierFailure() != null
            || replicatedState.isDiskFailing())) {
      LOG.warn(
          "The disk is failing or full, so the {} bytes of the replication backlog on it are freed."
              + " Replicas that lack them need a full sync.",
          backlog.diskBytes());
      backlog.releaseDisk();
    }
  }

  private void wakeReplicas() {
    replicas.wake();
  }

  /** Returns the replication ID, offset and selected database for a snapshot taken now. */
  private RdbFileWriter.Replication place() {
    PrimaryLink current = link;
    // Read the replication offset before the selected database, so that the database reflects every
    // SELECT in the replication stream up to that offset.
    long offset = context.journal().takenOffset();
    int database = current == null ? context.journal().database() : current.database();
    // Make the replication stream continue with a SELECT, because some tools skip the RDB snapshot
    // and so miss the selected database recorded in it.
    context.journal().selectAgain();
    return history.isKept()
        ? new RdbFileWriter.Replication(database, history.knownId(offset), offset)
        : RdbFileWriter.Replication.NONE;
  }

  /** The connection to the primary; null when this server is one itself. */
  public @Nullable PrimaryLink link() {
    return link;
  }

  // ---- roles

  /**
   * Restores the replication ID and offset from the loaded files. Must be called before any key
   * changes.
   */
  public void restore() {
    updateServerFlags();
    ReplicationOffsetMarker replicationOffset = loading.replicationOffset();
    if (replicationOffset != null) {
      history.restore(
          replicationOffset,
          settings.get(REPLICAOF).isEmpty(),
          !context.keyspace().stores().areAllPersisted(),
          backlogFile());
      loading.earlierOffsets().forEach(history::addAncestor);
    }
  }

  private BacklogFile backlogFile() {
    return new BacklogFile(disk, settings.resolve(BACKLOG_FILE));
  }

  /**
   * Discards the current backlog, so that its data does not remain on disk or get there later.
   * Connected replicas get repl-timeout to catch up; those still behind then need a full sync.
   *
   * @param isAborted polled repeatedly; true makes this method fail
   */
  public void purgeBacklog(BooleanSupplier isAborted) throws IOException {
    Backlog backlog = history.backlog();
    if (backlog == null) {
      return;
    }
    long offset = context.journal().takenOffset();
    long until = context.clock().monotonicMillis() + SECONDS.toMillis(settings.get(REPL_TIMEOUT));
    BooleanSupplier isNeeded =
        () -> replicas.connected().stream().anyMatch(replica -> replica.lacks(offset));
    // GETACK advances the replication offset, which must not happen during a failover.
    if (isNeeded.getAsBoolean() && !isPaused()) {
      replicas.askAll();
    }
    while (isNeeded.getAsBoolean() && context.clock().monotonicMillis() < until) {
      if (isAborted.getAsBoolean()) {
        throw new IOException("the server is shutting down");
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
    backlog.purge(offset);
  }

  /** Forces a full sync of all replicas, after a change that is not in the replication stream. */
  public void resyncReplicas() {
    history.rename();
    replicas.disconnect();
  }

  /** Becomes a replica if the settings say so. */
  public void start() {
    String primary = settings.get(REPLICAOF);
    int space = primary.indexOf(' ');
    if (space > 0) {
      replicaOf(primary.substring(0, space), Integer.parseInt(primary.substring(space + 1)));
    }
  }

  /**
   * Becomes a replica of a server; the connection may be made later.
   *
   * @return false if it already replicates that server
   */
  public boolean replicaOf(String host, int port) {
    return replicaOf(host, port, false);
  }

  /**
   * The two cluster nodes of a replication link.
   *
   * @param primary the primary's node ID
   * @param replica the replica's announced {@code id@host:port}
   */
  public record NodePair(String primary, String replica) {}

  /**
   * Starts replicating a specific cluster node. The node must confirm this in the handshake, so
   * another server at the same address is never replicated.
   */
  public synchronized void replicaOfNode(NodePair ids, String host, int port) {
    nodes = ids;
    replicaOf(host, port);
  }

  /**
   * Records whether this cluster node is shutting down. The node reports this when it connects to a
   * primary, which would otherwise hold back replies for its acknowledgements until a timeout.
   */
  public void setStopping(boolean value) {
    isStopping = value;
    PrimaryLink current = link;
    if (!value && current != null) {
      current.disconnect();
    }
  }

  public boolean isStopping() {
    return isStopping;
  }

  /** Whether this server has received the data of its cluster shard from a primary. */
  public boolean isSynced() {
    return isSynced;
  }

  /** Records that this server's dataset no longer matches that of its cluster shard. */
  public void setUnsynced() {
    isSynced = false;
  }

  /**
   * Records whether the keys in these slots are only copies of another cluster shard's keys, and so
   * can be dropped without being quarantined.
   */
  public void setCopied(BitSet slots, boolean areCopies) {
    synchronized (copiedSlots) {
      if (areCopies) {
        copiedSlots.or(slots);
      } else {
        copiedSlots.andNot(slots);
      }
    }
  }

  /**
   * Returns the slots whose local keys are only copies of another cluster shard's keys; see {@link
   * #setCopied}.
   */
  public BitSet copiedSlots() {
    synchronized (copiedSlots) {
      return (BitSet) copiedSlots.clone();
    }
  }

  boolean hasOnlyCopies() {
    return copiedSlots().cardinality() == Slots.COUNT;
  }

  /** Called when the primary's stream begins to arrive. */
  void synced() {
    setCopied(copiedSlots(), false);
    isSynced = true;
  }

  /** The ids of the primary and of this node; null outside clusters. */
  @Nullable NodePair nodes() {
    return nodes;
  }

  /**
   * Swaps roles for a failover: tells the replica at this address to become the primary, and starts
   * replicating it.
   */
  void failOverTo(String host, int port) {
    replicaOf(host, port, true);
  }

  private synchronized boolean replicaOf(String host, int port, boolean handsOver) {
    PrimaryLink old = link;
    if (isClosed || (old != null && Addresses.isSameHost(old.host(), host) && old.port() == port)) {
      return false;
    }
    if (old != null) {
      old.close();
    }
    int database = old == null ? context.journal().database() : old.database();
    PrimaryLink next = new PrimaryLink(this, host, port, database, handsOver);
    link = next;
    settings.update(REPLICAOF, host + " " + port);
    updateServerFlags();
    sessions.all().forEach(session -> executor.blocking().refuse(session, UNBLOCKED));
    ackTracker.refuseAll();
    next.start();
    LOG.info("REPLICAOF {}:{} enabled", host, port);
    context.audit().changed("role-changed", "replica of " + host + ":" + port);
    return true;
  }

  /** Held by the link during a full sync; see {@link #unlessSyncing}. */
  final ReentrantLock fullSync = new ReentrantLock();

  private static final String UNBLOCKED =
      "UNBLOCKED force unblock from blocking operation, instance state changed (master ->"
          + " replica?)";

  /**
   * Changes the role for a transaction, which holds all shards. A full sync needs them even to
   * stop, so the two exclude each other.
   *
   * @return the result of the change, or null if a full sync is running
   */
  public @Nullable String unlessSyncing(Supplier<String> change) {
    if (!fullSync.tryLock()) {
      return null;
    }
    try {
      return change.get();
    } finally {
      fullSync.unlock();
    }
  }

  /** See {@link PrimaryLink#awaitDelayedChanges}. The caller must hold no lock. */
  public boolean awaitDelayedChanges() {
    PrimaryLink current = link;
    return current == null || current.awaitDelayedChanges();
  }

  /** Becomes a primary with the current dataset; does nothing if this server is one. */
  public void lead() {
    lead(List.of());
  }

  /**
   * Becomes a primary like {@link #lead()}, and retains the backlog for nodes that have yet to
   * connect, such as the former primary.
   *
   * @param replicaIds the cluster node IDs of its new replicas
   */
  public synchronized void lead(List<String> replicaIds) {
    PrimaryLink old = link;
    if (old == null) {
      return;
    }
    old.close();
    // The replicas can resync partially, but must reconnect to learn the new replication ID.
    replicas.disconnect();
    replicaIds.forEach(replicas::expect);
    history.lead();
    hasDroppedKeys = false;
    link = null;
    replicas.countGoodReplicas();
    settings.update(REPLICAOF, "no one");
    updateServerFlags();
    LOG.info("MASTER MODE enabled");
    context.audit().changed("role-changed", "primary");
  }

  /**
   * Sets a listener that is told whether this server is a replica, now and whenever that may have
   * changed.
   */
  public void onRole(Consumer<Boolean> listener) {
    onRole = listener;
    listener.accept(link != null);
  }

  /**
   * Updates the replica, read-only and stale flags that restrict commands, based on the role and
   * the settings.
   */
  void updateServerFlags() {
    synchronized (conditionsLock) {
      PrimaryLink current = link;
      ServerFlags flags = context.flags();
      // Check the replicaof setting too: at startup the link is created last, but a replica must
      // not expire or change keys before that.
      boolean isReplica = current != null || !settings.get(REPLICAOF).isEmpty();
      onRole.accept(isReplica);
      flags.restrict(ServerFlags.REPLICA, isReplica);
      flags.restrict(
          ServerFlags.READ_ONLY,
          isReplica && (settings.get(REPLICA_READ_ONLY) || settings.isReplicationGroup()));
      flags.restrict(
          ServerFlags.STALE,
          isReplica
              && (current == null || !current.isUp())
              && !settings.get(REPLICA_SERVE_STALE_DATA));
    }
  }

  /** Whether reads are refused because of replica-serve-stale-data. */
  public boolean isStale() {
    return (context.flags().restrictions() & ServerFlags.STALE) != 0;
  }

  /** Whether the keys must not change for now, as CLIENT PAUSE demands. */
  boolean isPaused() {
    return (context.flags().restrictions() & ServerFlags.PAUSED) != 0;
  }

  /** Schedules an acknowledgement, if the request came from the primary. */
  public void acknowledge(Session asking) {
    PrimaryLink current = link;
    if (current != null && asking.isPrimary()) {
      current.acknowledgeSoon();
    }
  }

  /**
   * Continues replication after a partial resync, in which the primary may have sent a new
   * replication ID.
   */
  void resume(String id) {
    boolean isRenamed = !id.equals(history.ids().id());
    history.resume(id);
    if (isRenamed) {
      replicas.disconnect();
    }
  }

  /**
   * Changes the replication ID, which forces a full sync from the primary, even after a restart.
   * Only the thread that applies the primary's changes may call this.
   */
  public void requireFullSync() {
    history.rename();
    durability.recordPosition();
  }

  /**
   * Sets the check for whether the cluster may promote this replica. While it may, the replica does
   * not drop its keys to free memory for a full sync.
   */
  public void setMayTakeOver(BooleanSupplier value) {
    mayTakeOver = value;
  }

  /** Sets the check for whether the cluster lets this node serve as a primary. */
  public void setServesAsPrimary(BooleanSupplier value) {
    servesAsPrimary = value;
  }

  /**
   * Whether this server may tell clients that it is a primary. Every reply that names the role must
   * ask this, because a cluster node may neither follow a primary nor serve as one.
   */
  public boolean servesAsPrimary() {
    return link == null && servesAsPrimary.getAsBoolean();
  }

  /** The role as INFO and the metrics name it. */
  public String roleName() {
    return settings.get(CLUSTER_WITNESS) ? "witness" : servesAsPrimary() ? "master" : "slave";
  }

  /**
   * Returns whether this replica has dropped its keys for a full sync that has not completed, or
   * has not yet persisted a completed one. Its old files may then hold another cluster shard's
   * data, with a higher offset.
   */
  public boolean isReplacingData() {
    long received = copies.get();
    if (!rdbSaver.isPending() && !durability.isIncomplete()) {
      savedCopies = received;
    }
    return hasDroppedKeys || savedCopies != received;
  }

  /**
   * Called when a full sync did not fit in memory alongside the current dataset. Drops the current
   * dataset for the next attempt, if the eviction policy is allkeys or the node can quarantine it.
   *
   * @param isAborted polled repeatedly; true makes this method fail
   * @return the quarantine file, or null if none was written
   */
  @Nullable Path dropKeysForCopy(ReplicationApplier applier, BooleanSupplier isAborted)
      throws IOException {
    if (context.keyspace().isEmpty()) {
      return null;
    }
    boolean isCache = settings.get(MAXMEMORY) != 0 && settings.get(MAXMEMORY_POLICY).allKeys();
    if (!isCache && !quarantine.isStarted()) {
      throw new IOException(
          "There is no memory for the primary's data beside this replica's. Add memory, or start"
              + " the replica with an empty directory.");
    } else if (mayTakeOver.getAsBoolean()) {
      LOG.warn("This replica keeps its keys for as long as the cluster may count on them.");
      return null;
    }
    context.keyspace().dropLoaded();
    context.keyspace().slabs().purge(); // free memory for the buffers of the quarantine snapshot
    // Quarantine the keys even if the primary has them all, because it may fail before the full
    // sync completes.
    Path file = isCache || hasOnlyCopies() ? null : save(null, null, isAborted);
    LOG.warn("There is no memory for the primary's keys beside this replica's, which are dropped.");
    hasDroppedKeys = true;
    isSynced = false;
    replicas.disconnect();
    durability.replaceKeys(() -> applier.replaceKeys(history::forget));
    return file;
  }

  /**
   * Saves to a quarantine file any local data that the received full sync may lack.
   *
   * @param isAborted polled repeatedly; true makes this method fail
   */
  void quarantineOwnData(boolean hasOwnData, BooleanSupplier isAborted) throws IOException {
    ReplicatedState.Surplus surplus =
        quarantine.isOn() && !hasOnlyCopies() ? replicatedState.surplus(isAborted) : null;
    if (hasOwnData || surplus != null) {
      save(hasOwnData ? null : new BitSet(), surplus, isAborted);
    }
  }

  /** Writes a quarantine file before a full sync replaces the data; see {@link Quarantine#save}. */
  private @Nullable Path save(
      @Nullable BitSet slots, ReplicatedState.@Nullable Surplus surplus, BooleanSupplier isAborted)
      throws IOException {
    // Save on another thread to avoid a deadlock: a thread that closes the replication link waits
    // for this one, and may hold locks that the snapshot needs.
    FutureTask<@Nullable Path> saving =
        new FutureTask<>(
            () ->
                quarantine.save(
                    "full-sync",
                    slots,
                    to -> {
                      if (surplus != null) {
                        surplus.write(to::writeAuxField);
                      }
                    },
                    isAborted));
    Thread.ofPlatform().daemon().name("hydrion-quarantine").start(saving);
    while (!saving.isDone() && !isAborted.getAsBoolean()) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
    if (saving.state() != Future.State.SUCCESS) {
      throw new IOException(
          "this node's data has not been quarantined: "
              + (saving.isDone() ? saving.exceptionNow() : "replication has been stopped"));
    }
    return saving.resultNow();
  }

  /** Replaces the dataset with the primary's snapshot, and adopts its replication ID and offset. */
  void replaceKeys(
      ReplicationApplier applier, DatasetLoader.Copy copy, ReplicationHandshake.Answer from)
      throws IOException {
    replicas.disconnect(); // this server's own replicas need a full sync too
    // Replace the module data before adopting the primary's keys and replication ID. If that fails,
    // the replica still has its old ID, and so gets another full sync.
    replicatedState.replace();
    durability.replaceKeys(
        () ->
            applier.replaceKeys(
                () -> {
                  copy.replaceDefinitions();
                  history.adopt(from.id(), from.offset(), copy.database());
                }));
    // A full sync counts as no change, so no save point would fall due for it. A cluster node must
    // not come back with the keys of an older file either.
    if (!durability.isWanted()
        && (rdbSaver.isSavingWanted() || (nodes() != null && rdbSaver.hasFile()))) {
      rdbSaver.schedule();
    }
    copies.incrementAndGet();
    hasDroppedKeys = false;
    LOG.info("MASTER <-> REPLICA sync: Finished with success");
  }

  @Override
  public void close() {
    PrimaryLink old;
    synchronized (this) {
      isClosed = true;
      old = link;
    }
    if (old != null) {
      old.close();
    }
    history.dropSpilledBacklog();
  }
}
