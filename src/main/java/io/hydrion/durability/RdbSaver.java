package io.hydrion.durability;

import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.DBFILENAME;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.SAVE;
import static io.hydrion.config.Directives.STOP_WRITES_ON_BGSAVE_ERROR;

import io.hydrion.config.Settings;
import io.hydrion.config.value.SavePoint;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.persistence.rdb.KeyspaceLoader;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.protocol.Errors;
import io.hydrion.store.DeferrableTask;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.ShardBusyException;
import io.hydrion.util.Scheduler;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The RDB file: saves it, in the foreground or background, and loads it. Thread-safe. */
public final class RdbSaver implements AutoCloseable {
  /*
   * The file is written under a temporary name, synced, and renamed, so that there is always a
   * complete one.
   */
  private static final Logger LOG = LoggerFactory.getLogger(RdbSaver.class);

  /** How often to check whether a save point has been reached. */
  private static final long CHECK_MILLIS = 100;

  /** After a failure, save points are suspended for this long. */
  private static final long RETRY_SECONDS = 5;

  private final ServerContext context;
  private final DatasetLoader loading;
  private final Scheduler timers;
  private final String runId;
  private final Settings settings;
  private final SnapshotService snapshots;
  private final Disk disk;

  /** Whether snapshots are made at save points and at shutdown. */
  private volatile boolean keepsData;

  /** Save points that count as none: the default ones, in an embedded server. */
  private volatile List<SavePoint> unwanted = List.of();

  /** Set during shutdown, once no further RDB save is needed. */
  private volatile boolean settled;

  private volatile boolean isSavedOnShutdown;

  /** Whether a background save should begin as soon as possible. */
  private volatile boolean scheduled;

  /**
   * Whether the current background save was cancelled on purpose, which does not count as a
   * failure.
   */
  private volatile boolean dropped;

  private volatile long dirtyAtSave;
  private volatile long triedSeconds;
  private long dirtyAtMoment;

  /**
   * Whether the server was {@linkplain #isSettled shutting down} when the latest snapshot began.
   */
  private boolean wasSettledAtMoment;

  /** Held while the RDB file is replaced, so that an older snapshot never replaces a newer one. */
  private final Object installation = new Object();

  /** Whether FLUSHALL has replaced the RDB file since the latest snapshot began. */
  private volatile boolean isSuperseded;

  private final AtomicReference<Stats> stats;

  /**
   * Statistics of snapshots.
   *
   * @param lastSaveSeconds when the last one was written, or else when the server started, in s
   *     since the epoch
   * @param lastWorked whether the last background save succeeded
   * @param lastTookSeconds how long it took; -1: none yet
   * @param beganSeconds when the current background save began; -1: none
   * @param saves how many have been started by SAVE, BGSAVE and save points
   * @param bytesBeforeChanges see {@link Snapshot#bytesBeforeChanges}, of the last one
   */
  public record Stats(
      long lastSaveSeconds,
      boolean lastWorked,
      long lastTookSeconds,
      long beganSeconds,
      long saves,
      long bytesBeforeChanges) {
    Stats began(long now) {
      return new Stats(
          lastSaveSeconds, lastWorked, lastTookSeconds, now, saves + 1, bytesBeforeChanges);
    }

    Stats saved(long now, long copied) {
      return new Stats(now, true, lastTookSeconds, beganSeconds, saves, copied);
    }

    Stats counted() {
      return new Stats(
          lastSaveSeconds,
          lastWorked,
          lastTookSeconds,
          beganSeconds,
          saves + 1,
          bytesBeforeChanges);
    }

    Stats endedInBackground(boolean worked, long now) {
      return new Stats(lastSaveSeconds, worked, now - beganSeconds, -1, saves, bytesBeforeChanges);
    }
  }

  public RdbSaver(
      ServerContext context, SnapshotService snapshots, DatasetLoader loading, String runId) {
    disk = context.disk();
    timers = context.timers();
    this.context = context;
    this.snapshots = snapshots;
    this.loading = loading;
    this.runId = runId;
    settings = context.settings();
    stats = new AtomicReference<>(new Stats(seconds(), true, -1, -1, 0, 0));
    context
        .flags()
        .refuseWrites(ServerFlags.CANNOT_SAVE, () -> refusesWrites() ? Errors.CANNOT_SAVE : null);
  }

  private long seconds() {
    return context.clock().millis() / 1000;
  }

  public Stats stats() {
    return Objects.requireNonNull(stats.get());
  }

  /** Whether a background save is running. */
  public boolean isRunning() {
    return stats().beganSeconds >= 0;
  }

  /**
   * Returns whether the final RDB snapshot before shutdown has been written, and no data has
   * changed since.
   */
  public boolean isSavedOnShutdown() {
    return isSavedOnShutdown && changes() == 0;
  }

  /** Whether a background save is scheduled or running. */
  public boolean isPending() {
    return scheduled || isRunning();
  }

  /** Returns the number of changes to the dataset since the server started. */
  private long dirty() {
    return context.telemetry().counters().totals().dirty();
  }

  /** How many changes there have been since the last snapshot. */
  public long changes() {
    return dirty() - dirtyAtSave;
  }

  /** Returns the path of the RDB file. */
  public Path file() {
    return settings.resolve(settings.get(DBFILENAME));
  }

  // ---- saving

  /**
   * Starts a background save (BGSAVE); false when one is already running.
   *
   * @throws ShardBusyException on an event loop or timer, if a shard stays locked
   */
  public boolean saveInBackground() {
    return saveInBackground(null);
  }

  private boolean saveInBackground(@Nullable SavePoint reason) {
    Keyspace keyspace = context.keyspace();
    Snapshot snapshot;
    // Lock the shards first, so that no save counts as running while it waits for a script.
    keyspace.locks().lockOrDefer(keyspace.allShards());
    try {
      if (!snapshots.acquire()) {
        return false;
      }
      dropped = false;
      triedSeconds = seconds();
      stats.updateAndGet(old -> old.began(triedSeconds));
      // Cleared only after the save is marked as running, so that isPending stays true throughout.
      scheduled = false;
      snapshot = begin();
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
    if (reason != null) {
      LOG.info("{} changes in {} seconds. Saving...", reason.changes(), reason.seconds());
    }
    snapshots.finishInBackground("hydrion-snapshot", () -> finishInBackground(snapshot));
    LOG.info("Background saving started");
    return true;
  }

  /**
   * Cancels the running background save, if any. This does not count as a failed save.
   *
   * @return whether a save was running
   */
  public boolean drop() {
    boolean isRunning = isRunning();
    if (isRunning) {
      dropped = true;
      snapshots.abort();
    }
    return isRunning;
  }

  /**
   * Saves the empty dataset after FLUSHALL, if there are save points. The caller holds all shard
   * locks, so it cannot wait for a running snapshot; that snapshot is discarded when it ends.
   */
  public void saveAfterFlush() {
    if (!isSavingWanted()) {
      return;
    }
    Path temporary = temporaryFile("-flush");
    try {
      snapshots.writeEmpty(
          temporary,
          () -> {
            synchronized (installation) {
              install(temporary, dirty(), 0);
              isSuperseded = true;
            }
          });
    } catch (IOException e) {
      LOG.error("Error saving DB on disk: {}", e.toString());
    }
  }

  /** Schedules a background save for after the running AOF rewrite. */
  public void schedule() {
    scheduled = true;
  }

  /** Cancels a scheduled background save, and returns whether there was one. */
  public boolean unschedule() {
    boolean wasScheduled = scheduled;
    scheduled = false;
    return wasScheduled;
  }

  private void finishInBackground(Snapshot snapshot) {
    boolean worked = false;
    try {
      worked = finish(snapshot);
    } finally {
      boolean counts = worked || !dropped;
      snapshots.ending();
      boolean lastWorked = counts ? worked : stats().lastWorked;
      stats.updateAndGet(old -> old.endedInBackground(lastWorked, seconds()));
      context.flags().restrict(ServerFlags.CANNOT_SAVE, !lastWorked);
      LOG.info(worked ? "Background saving terminated with success" : "Background saving error");
    }
  }

  /** Whether writes are refused because the last save for a save point failed. */
  public boolean refusesWrites() {
    return !stats().lastWorked && isSavingWanted() && settings.get(STOP_WRITES_ON_BGSAVE_ERROR);
  }

  /** Whether save points are configured and in force. */
  public boolean isSavingWanted() {
    List<SavePoint> points = settings.get(SAVE);
    return keepsData && !points.isEmpty() && !points.equals(unwanted) && !wouldWasteDisk();
  }

  /**
   * Returns whether the default save points should be skipped. With both an append log and a disk
   * tier, an RDB file would be a third copy on disk, and startup loads the append log anyway.
   */
  private boolean wouldWasteDisk() {
    return settings.get(APPENDONLY)
        && !settings.isExplicit(SAVE)
        && settings.text(SAVE).equals(SAVE.defaultText())
        && context.keyspace().stores().all().stream().anyMatch(NamedStore::isTiered);
  }

  /**
   * Saves in the foreground (SAVE); first waits for a running AOF rewrite.
   *
   * @return false when it failed, or a background save is running
   */
  public boolean save() {
    return snapshots.await(this::isRunning) && saveAndRelease();
  }

  /**
   * Saves in the foreground after waiting for any running background save or AOF rewrite. Returns
   * false on failure.
   */
  public boolean saveAfterOthers() {
    return snapshots.await() && saveAndRelease();
  }

  private boolean saveAndRelease() {
    try {
      return saveWithPermit();
    } finally {
      snapshots.release();
    }
  }

  /** Whether there is an RDB file. */
  public boolean hasFile() throws IOException {
    return disk.exists(file());
  }

  /** Saves the RDB file in the foreground. The caller must hold the snapshot permit. */
  boolean saveWithPermit() {
    stats.updateAndGet(Stats::counted);
    boolean worked = finish(begin());
    if (worked) {
      LOG.info("DB saved on disk");
      context.flags().restrict(ServerFlags.CANNOT_SAVE, false);
    }
    return worked;
  }

  private Snapshot begin() {
    return snapshots.begin(
        () -> {
          dirtyAtMoment = dirty();
          wasSettledAtMoment = settled;
          isSuperseded = false;
        });
  }

  private boolean finish(Snapshot snapshot) {
    if (wasSettledAtMoment) {
      LOG.warn("Not saving the DB, because the server is shutting down");
      snapshot.drop();
      return false;
    }
    Path temporary = temporaryFile("");
    try {
      snapshots.write(snapshot, temporary, false);
      synchronized (installation) {
        if (isSuperseded) {
          snapshots.deleteQuietly(temporary);
        } else {
          install(temporary, dirtyAtMoment, snapshot.bytesBeforeChanges());
        }
      }
      return true;
    } catch (IOException e) {
      LOG.error("Error saving DB on disk: {}", e.toString());
      snapshots.deleteQuietly(temporary);
      return false;
    }
  }

  /** Makes a complete snapshot the RDB file. */
  private void install(Path temporary, long changesIncluded, long bytesBeforeChanges)
      throws IOException {
    disk.rename(temporary, file());
    disk.syncDirectory(settings.get(DIR));
    dirtyAtSave = changesIncluded;
    stats.updateAndGet(old -> old.saved(seconds(), bytesBeforeChanges));
  }

  private Path temporaryFile(String suffix) {
    String name = "temp-" + ProcessHandle.current().pid() + "-" + runId + suffix + ".rdb";
    return file().resolveSibling(name);
  }

  /**
   * Deletes the temporary RDB file when the process exits without waiting for the save to finish.
   */
  public void deleteUnfinished() {
    snapshots.deleteQuietly(temporaryFile(""));
  }

  /** Starts checking for save points. */
  public void start() {
    timers.every(CHECK_MILLIS, new DeferrableTask(timers, this::checkSavePoints));
  }

  private void checkSavePoints() {
    if (settled || snapshots.isBusy() || loading.isRunning()) {
      return;
    }
    SavePoint due = scheduled ? null : dueSavePoint();
    // While writes are refused, no save point may ever fall due, so the failed save is repeated.
    if (scheduled || due != null || (refusesWrites() && mayRetry())) {
      saveInBackground(due);
    }
  }

  private boolean mayRetry() {
    return seconds() - triedSeconds > RETRY_SECONDS;
  }

  private @Nullable SavePoint dueSavePoint() {
    if (!isSavingWanted() || !(stats().lastWorked || mayRetry())) {
      return null;
    }
    long now = seconds();

    long changes = changes();
    for (SavePoint point : settings.get(SAVE)) {
      if (changes >= point.changes() && now - stats().lastSaveSeconds > point.seconds()) {
        return point;
      }
    }
    return null;
  }

  // ---- loading

  /**
   * Enables saving at save points and at shutdown. Call this only after the RDB file has been
   * loaded, so that an unreadable file is never overwritten.
   *
   * @param atOnce false to save only after CONFIG SET has changed the save points
   */
  public void enableSavePoints(boolean atOnce) {
    unwanted = atOnce ? List.of() : settings.get(SAVE);
    keepsData = true;
  }

  /**
   * Loads the RDB file, if there is one.
   *
   * @throws IOException when it cannot be read
   * @throws RdbFormatException when it is damaged
   */
  void load() throws IOException {
    Path file = file();
    if (disk.exists(file)) {
      load(file, false);
    }
  }

  private void load(Path file, boolean replaces) throws IOException {
    long began = context.clock().nanos();
    // With an append log, expired keys are loaded too, so that their deletion is logged.
    boolean isLogged = context.journal().log() != null;
    try (Disk.Input input = disk.open(file);
        KeyspaceLoader loader = loading.newLoader(isLogged, replaces)) {
      loading.begin(input.size());
      LOG.info("Loading {}", file);
      loading.newReader(input).read(loader);
      loading.loaded(loader, replaces);
      double took = (context.clock().nanos() - began) / 1e9;
      LOG.info("DB loaded from disk: {} keys in {} seconds", loader.loaded(), took);
    }
  }

  /** The outcome of {@link #reload}. */
  public enum Reload {
    DONE,
    NOT_SAVED,
    /** Loading the RDB file failed, so some keys may be missing. */
    NOT_LOADED
  }

  /**
   * Reloads the RDB file into the running server (DEBUG RELOAD). All clients wait meanwhile, so
   * that nothing changes between its steps.
   *
   * @param saves whether to save all keys first
   * @param empties whether to delete all keys before loading
   * @param replaces whether loaded keys may replace existing ones; otherwise that is an error
   */
  public Reload reload(boolean saves, boolean empties, boolean replaces) {
    if (!snapshots.await()) {
      return Reload.NOT_SAVED;
    }
    Keyspace keyspace = context.keyspace();
    keyspace.locks().lock(keyspace.allShards());
    try {
      if (saves && !saveWithPermit()) {
        return Reload.NOT_SAVED;
      }
      if (empties) {
        loading.clear();
      }
      load(file(), replaces);
      LOG.warn("DB reloaded by DEBUG RELOAD");
      return Reload.DONE;
    } catch (IOException | RdbFormatException e) {
      LOG.error("Error trying to load the RDB dump: {}", e.toString());
      return Reload.NOT_LOADED;
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
      snapshots.release();
    }
  }

  // ---- shutdown

  /**
   * Saves before shutdown, whatever the settings say; aborts a running background save. The caller
   * must have paused writes, and waited for those that were admitted before.
   */
  public boolean saveOnShutdown() {
    LOG.info("Saving the final RDB snapshot before exiting.");
    stopBackground();
    // A save that was waiting for a script may have begun meanwhile, so keep stopping others.
    boolean worked =
        snapshots.await(
                () -> {
                  snapshots.stopBackground();
                  return false;
                })
            && saveAndRelease();
    isSavedOnShutdown = worked;
    return worked;
  }

  private void stopBackground() {
    if (isRunning()) {
      LOG.warn("There is a child saving an .rdb. Killing it!");
    }
    snapshots.stopBackground();
  }

  /** Called when nothing is to be saved any more because the server is shutting down. */
  public void settle() {
    settled = true;
  }

  /**
   * Whether the server is shutting down. No snapshot may begin then, because it could contain half
   * of the writes of a script that the shutdown has killed.
   */
  boolean isSettled() {
    return settled;
  }

  /**
   * Writes the final RDB snapshot if one is still needed, and stops any background snapshot. The
   * caller must have paused writes.
   */
  @Override
  public void close() {
    boolean isDone = settled || !isSavingWanted() || loading.isRunning();
    if (!isDone && !saveOnShutdown()) {
      LOG.error("The server stops without having saved its keys");
    }
    stopBackground();
  }
}
