package io.hydrion.durability;

import static io.hydrion.config.Directives.AOF_DISABLE_AUTO_GC;
import static io.hydrion.config.Directives.AOF_LOAD_TRUNCATED;
import static io.hydrion.config.Directives.AOF_TIMESTAMP_ENABLED;
import static io.hydrion.config.Directives.APPENDFSYNC;
import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.LOG_FORMAT;
import static io.hydrion.config.Directives.NO_APPENDFSYNC_ON_REWRITE;
import static io.hydrion.config.Directives.SAVE;
import static io.hydrion.config.Directives.WAL_CHECKPOINTS;
import static io.hydrion.config.Directives.WAL_LOAD_DAMAGED;

import io.hydrion.config.Settings;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.persistence.aof.AofDirectory;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.FsyncPolicy;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogDirectory.LoadOptions;
import io.hydrion.persistence.log.LogDirectory.LoadSummary;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogRewrite;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.persistence.log.PersistenceBackend;
import io.hydrion.persistence.log.PersistenceBackends;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.store.Keyspace;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The append log: loads it at startup, opens and closes it as the settings demand, and makes
 * replies wait for it. {@link AofRewriter} rewrites it. Thread-safe.
 */
public final class AppendLogService implements AutoCloseable {
  /*
   * An append log starts in one of two ways. At startup the server continues the existing log or
   * creates an empty one. While the server runs, or if keys came from an RDB file, the log starts
   * with a rewrite: effects are appended from the moment of the snapshot, but replies wait for them
   * only once the snapshot is installed (`acknowledges`). A log that has failed permanently is
   * rewritten too, because it can only continue in a new file.
   *
   * `lock` guards the switch from one log to another. A thread may hold shard locks when it takes
   * `lock`, but never waits for a shard lock while holding `lock`; so a log is started under all
   * shard locks, and closed without.
   */
  private static final Logger LOG = LoggerFactory.getLogger(AppendLogService.class);

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Journal journal;
  private final RdbSaver rdbSaver;
  private final DatasetLoader loading;
  private final AofRewriter aofRewriter;
  private final Settings settings;
  private final SnapshotService snapshots;
  private final Disk disk;
  private final PersistenceBackend backend;
  private final DirectoryLock directoryLock;
  private final LogFailureReporter report;

  private final ReentrantLock lock = new ReentrantLock();

  /** A prepared append log that becomes active when the next rewrite starts, or null. */
  private volatile @Nullable AppendLog pending;

  /** Whether replies to writes wait for the append log. */
  private volatile boolean acknowledges;

  private volatile boolean wanted;

  /**
   * Whether this server wrote the append log that is now turned off, so that its files hold an
   * earlier state of this dataset.
   */
  private volatile boolean hasWritten;

  /** Set at shutdown, after which no append log may be started. */
  private volatile boolean closed;

  /** The replication offset of the snapshot that the latest rewrite began with. */
  private Replication rewriteOffset = Replication.NONE;

  private volatile Replication baseOffset = Replication.NONE;

  private final List<Runnable> onEnd = new CopyOnWriteArrayList<>();
  private volatile long endPosition;
  private volatile long writeDelayMicros;

  public AppendLogService(
      ServerContext context,
      CommandExecutor executor,
      SnapshotService snapshots,
      RdbSaver rdbSaver,
      DatasetLoader loading) {
    disk = context.disk();
    this.context = context;
    this.executor = executor;
    this.rdbSaver = rdbSaver;
    this.loading = loading;
    this.snapshots = snapshots;
    journal = context.journal();
    settings = context.settings();
    backend = PersistenceBackends.named(settings.get(LOG_FORMAT), LOG_FORMAT::error);
    directoryLock = new DirectoryLock(settings, disk);
    report = new LogFailureReporter(context.clock());
    aofRewriter = new AofRewriter(context, this, snapshots, rdbSaver, loading);
    context.flags().refuseWrites(ServerFlags.CANNOT_LOG, this::writeError);
  }

  private @Nullable String writeError() {
    LogFailure why = failure();
    return why == null ? null : "MISCONF Errors writing to the AOF file: " + why.text();
  }

  /** Returns the component that rewrites the append log. */
  public AofRewriter aofRewriter() {
    return aofRewriter;
  }

  // ---- state

  /** Returns the active append log, or null if there is none. */
  public @Nullable AppendLog log() {
    return journal.log();
  }

  /** Returns whether the append log is enabled in the settings. */
  public boolean isWanted() {
    return wanted;
  }

  /** Returns whether the append log is enabled but its initial snapshot is not installed yet. */
  public boolean isIncomplete() {
    return wanted && (log() == null || !acknowledges);
  }

  /**
   * Returns the append log failure that prevents writes from being acknowledged; null if there is
   * none, or if replies do not wait for the log.
   */
  public @Nullable LogFailure failure() {
    AppendLog current = log();
    return current == null || !acknowledges ? null : current.failure();
  }

  /**
   * Returns the replication offset of the snapshot that the last rewrite has installed in the
   * active log, or {@link Replication#NONE}. That snapshot is durable under every fsync policy.
   */
  public Replication baseOffset() {
    return baseOffset;
  }

  // ---- acknowledging

  /** Whether a reply that waits for a log position may be sent. */
  public boolean isAcknowledged(long position) {
    AppendLog current = log();
    return current == null || !acknowledges || current.isAcknowledged(position);
  }

  /**
   * Checks whether a reply that waits for an append log position may be sent, and triggers a log
   * write if necessary.
   *
   * @return true if it may be sent now; false if the waiter will be notified later
   */
  public boolean whenAcknowledged(long position, LogWaiter waiter) {
    AppendLog current = log();
    return current == null || !acknowledges || current.whenAcknowledged(position, waiter);
  }

  /**
   * Tries to fsync the append log on the calling thread, which must never be interrupted. See
   * {@link AppendLog#trySync}.
   */
  public boolean trySync(long position) {
    AppendLog current = log();
    return current == null || !acknowledges || current.trySync(position);
  }

  /**
   * Returns how long to gather further writes for a group commit; see {@link
   * AppendLog#gatherNanos}.
   */
  public long gatherNanos() {
    AppendLog current = log();
    return current == null || !acknowledges ? 0 : current.gatherNanos();
  }

  private static UncheckedIOException failed(LogFailure why) {
    return new UncheckedIOException(new IOException("the append log has failed: " + why.text()));
  }

  /**
   * Waits until all writes up to an append log position may be acknowledged.
   *
   * @throws UncheckedIOException if the log has failed, so that the writes may be lost
   */
  public void await(long position) {
    if (position == 0 || isAcknowledged(position)) {
      return;
    }
    CompletableFuture<@Nullable LogFailure> told = new CompletableFuture<>();
    LogWaiter waiter =
        new LogWaiter() {
          @Override
          public void reached(long reached) {
            told.complete(null);
          }

          @Override
          public void failed(long failed, LogFailure why) {
            told.complete(why);
          }
        };
    if (!whenAcknowledged(position, waiter)) {
      LogFailure why = told.join();
      if (why != null) {
        throw failed(why);
      }
    }
  }

  /**
   * Blocks until the append log is complete and all changes so far are fsynced. Under {@code
   * appendfsync no}, they need not be fsynced.
   */
  void sync() throws IOException {
    aofRewriter.awaitLog();
    journal.flush();
    AppendLog current = log();
    if (current == null
        || isIncomplete()
        || !(current.policy() == FsyncPolicy.NO ? current.failure() == null : current.sync())) {
      throw new IOException("the append log cannot be written; see the server's log");
    }
  }

  // ---- startup and shutdown

  /**
   * Loads the dataset from the data directory, and opens the append log if it is enabled.
   *
   * @param saves whether the configured RDB save points apply
   * @throws IOException on failure, with a message for the administrator
   */
  public void start(boolean saves) throws IOException {
    if (settings.get(APPENDONLY) || (saves && !settings.get(SAVE).isEmpty())) {
      directoryLock.acquire();
    }
    if (!settings.get(APPENDONLY)) {
      rdbSaver.load();
      return;
    }
    PlugInLogs.requireKnown(disk, settings);
    requireNoOtherLog();
    LogDirectory directory = directory();
    createDirectory();
    PlugInLogs.mark(disk, settings, backend);
    if (directory.exists()) {
      wanted = true;
      load(directory);
      // Reopen the append log for writing, unless appendonly was turned off during loading.
      if (wanted && !isPending()) {
        resumeLoaded(directory);
      }
    } else {
      rdbSaver.load();
      Keyspace keyspace = context.keyspace();
      if (keyspace.isEmpty()
          && !loading.hasFunctions()
          && keyspace.stores().all().isEmpty()
          && keyspace.catalog().entries().isEmpty()) {
        resume(directory);
      } else {
        startWithSnapshot();
      }
    }
  }

  private void createDirectory() throws IOException {
    String name = backend.directoryName(settings);
    try {
      disk.createDirectory(settings.resolve(name));
    } catch (IOException e) {
      String text = "Can't open or create append-only dir " + name + ": " + OsErrors.text(e);
      throw new IOException(text, e);
    }
  }

  /** Reopens the append log in a directory for writing, or creates an empty one. */
  private void resume(LogDirectory directory) throws IOException {
    AppendLog begun = new AppendLog(directory, context.clock(), policy());
    try {
      begun.resume(snapshots.emptyLogBase());
    } catch (IOException e) {
      String text = "Write error writing append only file on disk: " + OsErrors.text(e);
      throw new IOException(text, e);
    }
    if (directory instanceof AofDirectory aof) {
      journal.begin(aof.offset());
    }
    wanted = true;
    use(begun, true);
  }

  /**
   * Reopens the loaded append log for writing. If that fails, for example on a full disk, the
   * server still starts, but refuses writes until a rewrite succeeds.
   */
  private void resumeLoaded(LogDirectory directory) throws IOException {
    try {
      resume(directory);
    } catch (IOException e) {
      AppendLog failed = new AppendLog(directory(), context.clock(), policy());
      failed.prepareAfter(e);
      use(failed, true);
    }
  }

  void startWithSnapshot() throws IOException {
    wanted = true;
    if (!aofRewriter.rewrite()) {
      throw new IOException("The AOF cannot be started, see the server's log");
    }
  }

  /** Prepares an append log that becomes active when the next rewrite starts. */
  private void prepare() throws IOException {
    requireNoOtherLog();
    PlugInLogs.mark(disk, settings, backend);
    AppendLog next = new AppendLog(directory(), context.clock(), policy());
    next.prepare(endPosition);
    pending = next;
  }

  private void use(AppendLog begun, boolean isWhole) {
    begun.timestamps(settings.get(AOF_TIMESTAMP_ENABLED));
    begun.delayWrites(writeDelayMicros);
    begun.onFailure(
        why -> {
          restrict(why);
          report.report(why);
        });
    begun.start();
    acknowledges = isWhole;
    journal.setLog(begun);
    restrict(begun.failure());
  }

  private void restrict(@Nullable LogFailure why) {
    context.flags().restrict(ServerFlags.CANNOT_LOG, why != null && acknowledges);
  }

  /** Delays each write to the log by this many microseconds, for tests. */
  public void delayWrites(long micros) {
    writeDelayMicros = micros;
    AppendLog current = log();
    if (current != null) {
      current.delayWrites(micros);
    }
  }

  /** Closes the append log. */
  private void stop() {
    lock.lock();
    try {
      hasWritten = hasWritten || (wanted && !isPending());
      wanted = false;
      aofRewriter.drop();
      closeLog();
    } finally {
      lock.unlock();
    }
  }

  private void closeLog() {
    assert lock.isHeldByCurrentThread();
    pending = null;
    baseOffset = Replication.NONE;
    AppendLog current = log();
    if (current == null) {
      return;
    }
    long offset = journal.setLog(null);
    current.onFailure(why -> {});
    try {
      current.close();
      if (current.directory() instanceof AofDirectory aof) {
        aof.endAt(offset);
      }
    } catch (IOException e) {
      LOG.error("Closing the append log failed: {}", e.toString());
    }
    endPosition = current.appendedPosition();
    restrict(null);
  }

  @Override
  public void close() {
    closed = true;
    if (log() != null) {
      LOG.info("Calling fsync() on the AOF file.");
    }
    journal.appendMarker();
    stop();
    if (directoryLock.isHeld()) {
      onEnd.forEach(Runnable::run);
    }
    directoryLock.close();
  }

  /**
   * Records the current replication offset in the append log and writes the log, so that a replica
   * can resume there after a crash. Only the thread that applies the primary's changes may call
   * this.
   */
  public void recordPosition() {
    AppendLog current = log();
    if (current != null) {
      journal.appendMarker();
      current.write();
    }
  }

  /**
   * Adds a task to run at shutdown, after everything is saved and while the data directory is still
   * locked. Servers without persistence do not run it.
   */
  public void onEnd(Runnable task) {
    onEnd.add(task);
  }

  // ---- loading

  private void load(LogDirectory directory) throws IOException {
    long began = context.clock().nanos();
    loading.begin(0);
    LogReplay replay = new LogReplay(context, executor, loading);
    LoadOptions options =
        new LoadOptions(settings.get(AOF_LOAD_TRUNCATED), settings.get(WAL_LOAD_DAMAGED));
    LoadSummary summary = directory.load(replay, options);
    replay.flush();
    loading.setReplicationOffsets(replay.marker(), replay.earlierOffsets());
    double took = (context.clock().nanos() - began) / 1e9;
    LOG.info("DB loaded from append only file: {} bytes in {} seconds", summary.bytes(), took);
  }

  /**
   * Replaces the running server's keys by those of the log (DEBUG LOADAOF), while all clients wait.
   *
   * @return false when that failed; then some keys may be missing
   */
  public boolean reload() {
    Keyspace keyspace = context.keyspace();
    keyspace.locks().lock(keyspace.allShards());
    try {
      AppendLog current = log();
      journal.flush();
      if (aofRewriter.isRunning() || (current != null && !current.sync())) {
        return false;
      }
      LogDirectory directory = directory();
      loading.clear();
      if (directory.exists()) {
        load(directory);
      }
      return true;
    } catch (IOException e) {
      LOG.error("Error trying to load the AOF files: {}", e.getMessage());
      return false;
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
  }

  // ---- settings

  /** Registers the listeners that apply changes of the persistence settings. */
  public void applySettings() {
    settings.onChange(APPENDONLY, s -> switchLog(s.get(APPENDONLY)));
    settings.addListener(this::updatePolicy, APPENDFSYNC, NO_APPENDFSYNC_ON_REWRITE);
    settings.addListener(
        this::updateDirectory, AOF_TIMESTAMP_ENABLED, AOF_DISABLE_AUTO_GC, WAL_CHECKPOINTS);
    settings.onChange(DIR, s -> move());
    settings.onChange(SAVE, s -> rdbSaver.isSavingWanted() ? directoryLock.take() : null);
  }

  /** Applies a change of the {@code dir} setting. Returns an error message, or null on success. */
  private @Nullable String move() {
    return wanted || log() != null
        ? "Changing directory: the AOF is open in the current directory, turn appendonly off first"
        : directoryLock.move();
  }

  /** Applies the fsync policy, which may be relaxed during a rewrite. */
  void updatePolicy() {
    AppendLog current = log();
    if (current != null) {
      current.policy(policy());
    }
  }

  private void updateDirectory() {
    AppendLog current = log();
    if (current != null) {
      current.timestamps(settings.get(AOF_TIMESTAMP_ENABLED));
      current.directory().configure(settings);
    }
  }

  /** An action that replaces the whole dataset. */
  @FunctionalInterface
  public interface Replacement {
    void run() throws IOException;
  }

  /**
   * Replaces the whole dataset, and restarts the append log if it is enabled. Its files keep the
   * old dataset until the rewrite completes.
   */
  public void replaceKeys(Replacement replacing) throws IOException {
    boolean isLogged = wanted;
    stop();
    try {
      replacing.run();
    } finally {
      if (isLogged && switchLog(true) != null) {
        LOG.error("The keys of the primary are not logged");
      }
    }
  }

  /** Turns the append log on or off. Returns an error message, or null on success. */
  private @Nullable String switchLog(boolean on) {
    if (!on) {
      stop();
    } else if (!wanted) {
      try {
        directoryLock.acquire();
        lock.lock();
        try {
          if (log()
              == null) { // an append log that a running BGREWRITEAOF has already opened is reused
            prepare();
          }
        } finally {
          lock.unlock();
        }
      } catch (IOException e) {
        LOG.error("Unable to turn on AOF: {}", e.toString());
        return "Unable to turn on AOF. Check server logs.";
      }
      wanted = true;
      // Start the initial AOF rewrite asynchronously, because it takes locks that the caller must
      // not wait for.
      aofRewriter.checkSoon();
    }
    return null;
  }

  private LogDirectory directory() {
    return backend.directory(disk, settings);
  }

  /**
   * Returns the append log directories of the formats other than the configured {@code log-format}.
   */
  private List<LogDirectory> otherDirectories() {
    return PersistenceBackends.ALL.stream()
        .filter(other -> !other.equals(backend))
        .map(other -> other.directory(disk, settings))
        .toList();
  }

  /** A data directory has at most one append log, because nothing tells which of two is newer. */
  private void requireNoOtherLog() throws IOException {
    for (PersistenceBackend other : PersistenceBackends.ALL) {
      if (!other.equals(backend) && other.directory(disk, settings).exists()) {
        throw new IOException(
            "There is an append log in %s, but not in the format that log-format demands (%s). Set log-format to %s to load it, or remove it if it is outdated"
                .formatted(other.directoryName(settings), backend.name(), other.name()));
      }
    }
  }

  private FsyncPolicy policy() {
    boolean spared = aofRewriter.isUnderWay() && settings.get(NO_APPENDFSYNC_ON_REWRITE);
    return spared ? FsyncPolicy.NO : FsyncPolicy.of(settings.get(APPENDFSYNC));
  }

  // ---- purging

  /** Locks the data directory until the server stops, unless it has done so already. */
  void lockDirectory() throws IOException {
    directoryLock.acquire();
  }

  /**
   * Removes all append log files that are older than this call, by rewriting the log. A disabled
   * log is rewritten too, because a later startup may load it. The caller must hold the snapshot
   * permit.
   */
  void purge() throws IOException {
    PlugInLogs.requireKnown(disk, settings);
    requireNoOtherLog();
    LogDirectory own = directory();
    // An append log that this server never loaded may be the only copy of other data.
    if (!wanted && !hasWritten && own.exists()) {
      throw new IOException("there is an append log that this server has not loaded; remove it");
    } else if (wanted || own.exists()) {
      lockDirectory();
      aofRewriter.purge();
    } else if (!disk.list(settings.resolve(backend.directoryName(settings))).isEmpty()) {
      lockDirectory();
      own.purge(); // leftovers of an append log whose initial snapshot never completed
    }
    for (LogDirectory other : otherDirectories()) {
      other.purge();
    }
  }

  // ---- callbacks for AOF rewrites

  /** Returns whether a newly enabled append log is waiting for its initial rewrite. */
  boolean isPending() {
    return pending != null;
  }

  /** Whether nothing may be rewritten any more because the server is shutting down. */
  boolean isClosed() {
    return closed;
  }

  /**
   * Called when a rewrite begins. Prepares an append log if none is open, even if appendonly is
   * off.
   */
  void beforeRewrite() throws IOException {
    if (log() == null && pending == null) {
      prepare();
    } else if (!disk.exists(settings.resolve(backend.directoryName(settings)))) {
      createDirectory(); // it has been removed, and the rewrite repairs that
    }
    updatePolicy();
  }

  /**
   * Begins an append log rewrite at the instant of its snapshot, while all writes are blocked.
   *
   * @return null if the log has been turned off meanwhile
   */
  @Nullable LogRewrite cut() {
    lock.lock();
    try {
      AppendLog next = pending;
      pending = null;
      if (next == null || closed) {
        AppendLog current = log();
        return current == null ? null : cut(current);
      }
      LogRewrite rewrite = cut(next);
      use(next, false);
      return rewrite;
    } finally {
      lock.unlock();
    }
  }

  private LogRewrite cut(AppendLog at) {
    journal.flush();
    if (at.directory() instanceof AofDirectory aof) {
      aof.setOffset(journal.offset());
    }
    rewriteOffset = snapshots.replicationOffset();
    LogRewrite rewrite = at.cut();
    journal.appendMarker(); // a base of commands has no replication offset
    return rewrite;
  }

  /**
   * Called when an append log rewrite has ended.
   *
   * @param worked whether the new snapshot was installed, so that the log is complete
   */
  void afterRewrite(AppendLog rewritten, boolean worked) {
    lock.lock();
    try {
      if (log() != rewritten) {
        return; // the append log was turned off during the rewrite
      }
      if (worked) {
        acknowledges = true;
        baseOffset = rewriteOffset;
      }
      restrict(rewritten.failure());
      // With appendonly off, the append log was opened only for BGREWRITEAOF, so close it again.
      if (!wanted) {
        hasWritten = hasWritten || worked;
        closeLog();
        if (worked && rewritten.directory() instanceof AofDirectory aof) {
          aof.endWithBase();
        }
      }
    } finally {
      lock.unlock();
    }
  }
}
