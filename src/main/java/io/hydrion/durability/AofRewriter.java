package io.hydrion.durability;

import static io.hydrion.config.Directives.AUTO_AOF_REWRITE_MIN_SIZE;
import static io.hydrion.config.Directives.AUTO_AOF_REWRITE_PERCENTAGE;

import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.persistence.aof.AofDirectory;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogRewrite;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.store.DeferrableTask;
import io.hydrion.store.Keyspace;
import io.hydrion.store.ShardBusyException;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rewrites the append log as a snapshot followed by new records: on request, when the log has
 * grown, and to start a log or to recover one that has failed. Thread-safe.
 */
public final class AofRewriter {
  private static final Logger LOG = LoggerFactory.getLogger(AofRewriter.class);

  /** The interval between checks of whether the append log needs a rewrite. */
  private static final long CHECK_MILLIS = 100;

  /** After a failure, the next rewrite is attempted after this time. */
  private static final long RETRY_MILLIS = 1000;

  /** The number of consecutive AOF rewrite failures after which exponential backoff begins. */
  private static final int FAILURES_MAX = 3;

  private static final long RETRY_MINUTES_MAX = 60;

  private static final long WAIT_NANOS = 1_000_000;

  private final Clock clock;
  private final Scheduler timers;
  private final Keyspace keyspace;
  private final Runnable check;
  private final RdbSaver rdbSaver;
  private final DatasetLoader loading;
  private final Settings settings;
  private final AppendLogService durability;
  private final SnapshotService snapshots;

  /** Whether an AOF rewrite should begin as soon as possible. */
  private volatile boolean scheduled;

  private volatile long nextTryMillis;

  /**
   * The earliest time for the next AOF rewrite triggered by growth. It does not delay rewrites that
   * recover from a write failure.
   */
  private volatile long limitMillis;

  /**
   * The backoff in minutes after repeated rewrite failures. Reset to 0 once a warning about it has
   * been logged.
   */
  private volatile long unreportedMinutes;

  /**
   * The AOF rewrite in progress; null if the AOF was turned off before the rewrite took its
   * snapshot.
   */
  private @Nullable LogRewrite current;

  private volatile Stats stats = new Stats(true, -1, -1, 0, 0, 0);

  /**
   * Statistics of AOF rewrites.
   *
   * @param lastWorked whether the last one was installed
   * @param lastTookSeconds how long the last one took; -1: none yet
   * @param beganSeconds when the current one began; -1: none
   * @param rewrites how many have been started
   * @param failures how many have failed in a row, up to the last one
   * @param bytesBeforeChanges see {@link Snapshot#bytesBeforeChanges}, of the last one
   */
  public record Stats(
      boolean lastWorked,
      long lastTookSeconds,
      long beganSeconds,
      long rewrites,
      int failures,
      long bytesBeforeChanges) {
    Stats began(long now) {
      return new Stats(
          lastWorked, lastTookSeconds, now, rewrites + 1, failures, bytesBeforeChanges);
    }

    Stats ended(boolean worked, long now, long copied) {
      return new Stats(worked, now - beganSeconds, -1, rewrites, worked ? 0 : failures + 1, copied);
    }
  }

  AofRewriter(
      ServerContext context,
      AppendLogService durability,
      SnapshotService snapshots,
      RdbSaver rdbSaver,
      DatasetLoader loading) {
    settings = context.settings();
    clock = context.clock();
    timers = context.timers();
    keyspace = context.keyspace();
    check = new DeferrableTask(timers, this::checkNow);
    this.durability = durability;
    this.snapshots = snapshots;
    this.rdbSaver = rdbSaver;
    this.loading = loading;
  }

  private long seconds() {
    return clock.millis() / 1000;
  }

  public Stats stats() {
    return stats;
  }

  /** Whether a rewrite has begun and not ended. */
  boolean isUnderWay() {
    return stats.beganSeconds >= 0;
  }

  /**
   * Returns whether an AOF rewrite is running, or the initial rewrite of a newly enabled AOF is
   * about to start.
   */
  public boolean isRunning() {
    return isUnderWay() || (durability.isPending() && !rdbSaver.isRunning());
  }

  /**
   * Whether a rewrite is scheduled to begin as soon as possible, for example after a background
   * save.
   */
  public boolean isScheduled() {
    return scheduled || (durability.isPending() && rdbSaver.isRunning());
  }

  /**
   * Waits until the initial rewrite of a newly enabled append log has completed or failed, or a
   * shutdown keeps it from starting.
   */
  public void awaitLog() {
    while (durability.isIncomplete()
        && (isUnderWay() || durability.isPending())
        && stats.failures == 0
        && !rdbSaver.isSettled()) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
  }

  // ---- running a rewrite

  /**
   * Starts rewriting the log in the background (BGREWRITEAOF), even if appendonly is off.
   *
   * @return false when another snapshot is being made, or on failure
   * @throws ShardBusyException on an event loop or timer, if a shard stays locked
   */
  public boolean rewriteInBackground() {
    Snapshot snapshot;
    // Lock the shards first, so that no rewrite counts as running while it waits for a script.
    keyspace.locks().lockOrDefer(keyspace.allShards());
    try {
      snapshot = tryBegin();
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
    if (snapshot != null) {
      LOG.info("Background append only file rewriting started");
      snapshots.finishInBackground("hydrion-rewrite", () -> finish(snapshot, files -> {}));
    }
    return snapshot != null;
  }

  /** Acquires the snapshot permit and begins a rewrite. Returns null if either fails. */
  private @Nullable Snapshot tryBegin() {
    if (durability.isClosed() || !snapshots.acquire()) {
      return null;
    }
    scheduled = false;
    nextTryMillis = clock.millis() + RETRY_MILLIS;
    Snapshot snapshot = null;
    try {
      snapshot = begin();
    } catch (IOException e) {
      LOG.error("Can't rewrite append only file in background: {}", e.toString());
    } finally {
      if (snapshot == null) {
        stats = stats.ended(false, seconds(), 0);
        snapshots.release();
      }
    }
    return snapshot;
  }

  /**
   * Rewrites the append log synchronously. Call this only at startup, before other snapshots can be
   * requested.
   *
   * @return false when it could not be written
   * @throws IOException when it could not be started
   */
  boolean rewrite() throws IOException {
    boolean acquired = snapshots.acquire();
    assert acquired;
    try {
      return finish(begin(), files -> {});
    } finally {
      snapshots.release();
    }
  }

  /**
   * Rewrites the append log and deletes all its older files. The caller must hold the snapshot
   * permit.
   */
  void purge() throws IOException {
    Snapshot snapshot;
    try {
      snapshot = begin();
    } catch (IOException e) {
      stats = stats.ended(false, seconds(), 0);
      throw e;
    }
    try {
      if (!finish(snapshot, AofRewriter::purge)) {
        throw new IOException("the AOF was not rewritten, see the server's log");
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private static void purge(LogDirectory files) {
    try {
      files.purge();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Schedules a rewrite as soon as one is possible. */
  public void schedule() {
    scheduled = true;
    nextTryMillis = 0;
    limitMillis = 0;
  }

  /**
   * Aborts the current rewrite and cancels a scheduled one, because the append log is being turned
   * off.
   */
  void drop() {
    scheduled = false;
    if (isUnderWay()) {
      LOG.info("Killing running AOF rewrite child: here it is a thread");
      snapshots.abort();
    }
  }

  private Snapshot begin() throws IOException {
    stats = stats.began(seconds());
    durability.beforeRewrite();
    return snapshots.beginLogBase(() -> current = durability.cut());
  }

  /**
   * Writes the snapshot of an AOF rewrite and installs it.
   *
   * @param installed runs once the new files are in effect, before the rewrite is reported as
   *     finished
   */
  private boolean finish(Snapshot snapshot, Consumer<LogDirectory> installed) {
    LogRewrite rewrite = current;
    current = null;
    boolean worked = false;
    try {
      if (rewrite == null) {
        snapshot.drop();
      } else {
        worked = install(snapshot, rewrite);
        if (worked) {
          installed.accept(rewrite.log().directory());
        }
      }
    } finally {
      end(rewrite, worked, snapshot.bytesBeforeChanges());
    }
    return worked;
  }

  private boolean install(Snapshot snapshot, LogRewrite rewrite) {
    boolean worked = false;
    try {
      boolean isAof = rewrite.log().directory() instanceof AofDirectory;
      rewrite.install(snapshots.writeLogBase(snapshot, rewrite.snapshot(), isAof));
      worked = true;
      LOG.info("Background AOF rewrite finished successfully");
    } catch (IOException e) {
      LOG.error("Rewriting the append only file failed: {}", e.toString());
    } finally {
      if (!worked) {
        rewrite.abandon();
      }
    }
    return worked;
  }

  private void end(@Nullable LogRewrite rewrite, boolean worked, long copied) {
    Stats ended = stats.ended(worked, seconds(), copied);
    if (!worked) {
      delayNext(ended.failures);
    }
    try {
      if (rewrite != null) {
        durability.afterRewrite(rewrite.log(), worked);
      }
    } finally {
      snapshots.ending();
      stats = ended;
      durability.updatePolicy();
    }
  }

  // ---- when to rewrite

  /** Starts the periodic check of whether the append log needs a rewrite. */
  public void start() {
    timers.every(CHECK_MILLIS, check);
  }

  /**
   * Schedules an immediate check for a due AOF rewrite. It runs on the timer thread, because the
   * caller may hold locks.
   */
  void checkSoon() {
    nextTryMillis = 0;
    timers.after(0, check);
  }

  private void checkNow() {
    if (!rdbSaver.isSettled() && !snapshots.isBusy() && !loading.isRunning() && isDue()) {
      rewriteInBackground();
    }
  }

  private boolean isDue() {
    AppendLog log = durability.log();
    if (!durability.isWanted() && !scheduled) {
      return false;
    }
    long now = clock.millis();
    if (now < nextTryMillis) {
      return false;
    }
    if (log == null || scheduled) {
      return true;
    }
    LogFailure why = log.failure();
    if (why != null) {
      return !why.heals() && !log.isRestarting();
    }
    long growth = growth(log.directory());
    if (now < limitMillis) {
      logLimit(growth);
      return false;
    }
    if (growth >= 0) {
      LOG.info("Starting automatic rewriting of AOF on {}% growth", growth);
    }
    return growth >= 0;
  }

  /**
   * Returns the append log's growth over its base size in percent, or -1 if that does not trigger
   * an automatic rewrite.
   */
  private long growth(LogDirectory directory) {
    long percentage = settings.get(AUTO_AOF_REWRITE_PERCENTAGE);
    long size = directory.size();
    if (percentage == 0 || size <= settings.get(AUTO_AOF_REWRITE_MIN_SIZE)) {
      return -1;
    }
    long growth = size * 100 / Math.max(1, directory.baseSize()) - 100;
    return growth >= percentage ? growth : -1;
  }

  /** Applies exponential backoff to automatic AOF rewrites after repeated failures. */
  private void delayNext(int failures) {
    if (failures < FAILURES_MAX) {
      return;
    }
    long minutes = Math.min(1L << Math.min(failures - FAILURES_MAX, 6), RETRY_MINUTES_MAX);
    limitMillis = clock.millis() + TimeUnit.MINUTES.toMillis(minutes);
    unreportedMinutes = minutes;
  }

  /** Warns once that an automatic AOF rewrite is due but postponed because of earlier failures. */
  private void logLimit(long growth) {
    long minutes = unreportedMinutes;
    if (minutes > 0 && growth >= 0) {
      unreportedMinutes = 0;
      LOG.warn(
          "Background AOF rewrite has repeatedly failed and triggered the limit, will retry in"
              + " {} minutes",
          minutes);
    }
  }
}
