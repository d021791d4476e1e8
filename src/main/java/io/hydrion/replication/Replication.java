package io.hydrion.replication;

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
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** Manages this server's role as a primary or a replica. Thread-safe. */
public final class Replication implements AutoCloseable {
  /** The file that keeps the backlog across a restart. */
  public static final String BACKLOG_FILE = "hydrion.backlog";

  private static final Logger LOG = LogManager.getLogger(Replication.class);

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

  /** Keeps the thread of an old link from overwriting the conditions of a new role. */
  private final Object conditionsLock = new Object();

  private volatile ReplicatedState replicatedState = ReplicatedState.NONE;
  private final ReplicaAckTracker ackTracker;
  private volatile @Nullable PrimaryLink link;
  private volatile Consumer<Boolean> onRole = isReplica -> {};
  private volatile @Nullable NodePair nodes;
  private volatile BooleanSupplier mayTakeOver = () -> false;
  private volatile boolean hasDroppedKeys;
  private volatile boolean isSynced;
  private volatile boolean isStopping;

  /** The slots whose keys here are copies of what another shard has. Guarded by itself. */
  private final BitSet copiedSlots = new BitSet();

  /** How many full syncs there have been, and how many of them the files are known to have. */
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

  // ---- the parts

  /** Sets what is replicated besides the keys, once. */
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

  /** Where data goes that is about to be dropped, and may be the only copy. */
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

  /** How many bytes of copies and of the stream have come from primaries. */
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
  }

  private void wakeReplicas() {
    replicas.wake();
  }

  /** Where a snapshot of this moment belongs in the stream. */
  private RdbFileWriter.Replication place() {
    PrimaryLink current = link;
    long offset = context.journal().takenOffset(); // first: the stream may select another database
    int database = current == null ? context.journal().database() : current.database();
    context.journal().selectAgain(); // tools skip the snapshot, and the database that it names
    return history.isKept()
        ? new RdbFileWriter.Replication(database, history.knownId(offset), offset)
        : RdbFileWriter.Replication.NONE;
  }

  /** The connection to the primary; null when this server is one itself. */
  public @Nullable PrimaryLink link() {
    return link;
  }

  // ---- roles

  /** Continues the stream of the files that have been loaded, before any key changes. */
  public void restore() {
    updateServerFlags();
    RdbFileWriter.Replication replicationOffset = loading.replicationOffset();
    if (!replicationOffset.id().isEmpty()) {
      history.restore(
          replicationOffset,
          settings.get(REPLICAOF).isEmpty(),
          !context.keyspace().stores().areAllPersisted(),
          backlogFile());
    }
  }

  private BacklogFile backlogFile() {
    return new BacklogFile(disk, settings.resolve(BACKLOG_FILE));
  }

  /**
   * Forgets the stream so far, which would otherwise stay in the backlog's files, or get there.
   * Connected replicas have repl-timeout to receive it; those that then lack some need a full sync.
   *
   * @param isAborted checked repeatedly; if true, this fails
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
    if (isNeeded.getAsBoolean() && !isPaused()) { // during a failover, the offset must not move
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
   * Two nodes of a cluster.
   *
   * @param primary its id
   * @param replica {@code id@host:port}, as it announces itself
   */
  public record NodePair(String primary, String replica) {}

  /**
   * Becomes a replica of a cluster node once that agrees, and of no other server that appears at
   * its address.
   */
  public synchronized void replicaOfNode(NodePair ids, String host, int port) {
    nodes = ids;
    replicaOf(host, port);
  }

  /**
   * Records whether this node of a cluster is shutting down. It says so when it connects to a
   * primary, whose replies would otherwise wait for it until a timeout.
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

  /** Whether this server has received the data of its shard from a primary. */
  public boolean isSynced() {
    return isSynced;
  }

  /** Called when the keys here are no longer those of this server's shard. */
  public void setUnsynced() {
    isSynced = false;
  }

  /** Records whether the keys of slots are mere copies, which need not be quarantined. */
  public void setCopied(BitSet slots, boolean areCopies) {
    synchronized (copiedSlots) {
      if (areCopies) {
        copiedSlots.or(slots);
      } else {
        copiedSlots.andNot(slots);
      }
    }
  }

  /** See {@link #setCopied}. */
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

  /** Becomes the replica of a replica, which is told to take over. */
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

  private static final String UNBLOCKED =
      "UNBLOCKED force unblock from blocking operation, instance state changed (master ->"
          + " replica?)";

  /** Becomes a primary with the current dataset; does nothing if this server is one. */
  public synchronized void lead() {
    PrimaryLink old = link;
    if (old == null) {
      return;
    }
    old.close();
    replicas.disconnect(); // they can resume, but must learn the new id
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

  /** Applies what the role and the settings demand of every command. */
  void updateServerFlags() {
    synchronized (conditionsLock) {
      PrimaryLink current = link;
      ServerFlags flags = context.flags();
      // At startup the link comes last, but no key may expire or change before.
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

  /** Whether writes are refused because of min-replicas-to-write. */
  public boolean lacksReplicas() {
    return (context.flags().restrictions() & ServerFlags.LACKS_REPLICAS) != 0;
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

  /** Continues the stream of the primary, which may have a new id. */
  void resume(String id) {
    boolean isRenamed = !id.equals(history.ids().id());
    history.resume(id);
    if (isRenamed) {
      replicas.disconnect();
    }
  }

  /** Abandons the stream, forcing a full sync from the primary. */
  public void requireFullSync() {
    history.rename();
  }

  /** Sets what tells whether a cluster counts on this replica's keys, which it then keeps. */
  public void setMayTakeOver(BooleanSupplier value) {
    mayTakeOver = value;
  }

  /**
   * Whether this replica has dropped its keys for a copy that has not arrived yet, or is still
   * replacing its files by that. They may be those of another shard, with a higher offset.
   */
  public boolean isReplacingData() {
    long received = copies.get();
    if (!rdbSaver.isPending() && !durability.isIncomplete()) {
      savedCopies = received;
    }
    return hasDroppedKeys || savedCopies != received;
  }

  /**
   * Called when the primary's keys did not fit beside this replica's. It drops its own for the next
   * attempt if it is a cache that may evict any key, or a node that can quarantine them.
   *
   * @param isAborted checked repeatedly; if true, this fails
   * @return the file in which they have been quarantined; null: none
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
    context.keyspace().slabs().purge(); // a snapshot needs buffers
    // Even if the primary has all of them: it may fail before the copy is complete.
    Path file = isCache || hasOnlyCopies() ? null : save(null, null, isAborted);
    LOG.warn("There is no memory for the primary's keys beside this replica's, which are dropped.");
    hasDroppedKeys = true;
    isSynced = false;
    replicas.disconnect();
    durability.replaceKeys(() -> applier.replaceKeys(history::forget));
    return file;
  }

  /**
   * Quarantines what the copy that has just been received may lack.
   *
   * @param isAborted checked repeatedly; if true, this fails
   */
  void quarantineOwnData(boolean hasOwnData, BooleanSupplier isAborted) throws IOException {
    ReplicatedState.Surplus surplus =
        quarantine.isOn() && !hasOnlyCopies() ? replicatedState.surplus(isAborted) : null;
    if (hasOwnData || surplus != null) {
      save(hasOwnData ? null : new BitSet(), surplus, isAborted);
    }
  }

  /** See {@link Quarantine#save}. */
  private @Nullable Path save(
      @Nullable BitSet slots, ReplicatedState.@Nullable Surplus surplus, BooleanSupplier isAborted)
      throws IOException {
    // Whoever closes the link waits for this thread, and may hold locks that a snapshot needs.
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

  /** Replaces all keys by the primary's, and continues its stream from there. */
  void replaceKeys(
      ReplicationApplier applier, DatasetLoader.Copy copy, ReplicationHandshake.Answer from)
      throws IOException {
    replicas.disconnect(); // theirs have to be replaced, too
    replicatedState.replace(); // first, so that the next attempt starts over if it fails
    durability.replaceKeys(
        () ->
            applier.replaceKeys(
                () -> {
                  copy.replaceDefinitions();
                  history.adopt(from.id(), from.offset(), copy.database());
                }));
    if (nodes() != null && context.journal().log() == null && rdbSaver.hasFile()) {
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
    history.leaveDisk();
  }
}
