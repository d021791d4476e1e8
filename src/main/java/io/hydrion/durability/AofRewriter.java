package io.hydrion.durability;

import static io.hydrion.config.Directives.AUTO_AOF_REWRITE_MIN_SIZE;
import static io.hydrion.config.Directives.AUTO_AOF_REWRITE_PERCENTAGE;

import io.hydrion.config.Settings;
import io.hydrion.persistence.aof.AofDirectory;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.LogDirectory;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogRewrite;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Rewrites the append log as a snapshot followed by new records: on request, when the log has
 * grown, and to start a log or to recover one that has failed. Thread-safe.
 */
public final class AofRewriter {
  private static final Logger LOG = LogManager.getLogger(AofRewriter.class);

  /** How often to check whether the log should be rewritten. */
  private static final long CHECK_MILLIS = 100;

  /** After a failure, the next rewrite is attempted after this time. */
  private static final long RETRY_MILLIS = 1000;

  /** After this many failures in a row, the delay doubles with each further one. */
  private static final int FAILURES_MAX = 3;

  private static final long RETRY_MINUTES_MAX = 60;

  private static final long WAIT_NANOS = 1_000_000;

  private final Clock clock;
  private final Scheduler timers;
  private final RdbSaver rdbSaver;
  private final DatasetLoader loading;
  private final Settings settings;
  private final AppendLogService durability;
  private final SnapshotService snapshots;

  /** A rewrite is to begin as soon as possible. */
  private volatile boolean scheduled;

  private volatile long nextTryMillis;

  /** No rewrite for growth before this time; a failed log is rewritten all the same. */
  private volatile long limitMillis;

  /** How long the next attempt has been postponed after failures, until that has been logged. */
  private volatile long unreportedMinutes;

  /** The current rewrite; null when the log was turned off before its snapshot. */
  private @Nullable LogRewrite current;

  private volatile Stats stats = new Stats(true, -1, -1, 0, 0, 0);

  /**
   * Statistics of rewrites.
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
      Settings settings,
      Clock clock,
      Scheduler timers,
      AppendLogService durability,
      SnapshotService snapshots,
      RdbSaver rdbSaver,
      DatasetLoader loading) {
    this.settings = settings;
    this.clock = clock;
    this.timers = timers;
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

  /** Whether the log is being rewritten or started, or will be shortly. */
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

  /** Whether a log is being started, or will be shortly, that could not be loaded yet. */
  public boolean isBeginningLog() {
    return durability.isIncomplete() && (isUnderWay() || durability.isPending());
  }

  /** Waits for a log that is being started until it has all keys or that has failed. */
  public void awaitLog() {
    while (isBeginningLog() && stats.failures == 0) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
  }

  // ---- one rewrite

  /**
   * Starts rewriting the log in the background (BGREWRITEAOF), even if appendonly is off.
   *
   * @return false when another snapshot is being made, or on failure
   */
  public boolean rewriteInBackground() {
    if (durability.isClosed() || !snapshots.acquire()) {
      return false;
    }
    scheduled = false;
    nextTryMillis = clock.millis() + RETRY_MILLIS;
    boolean begun = false;
    try {
      Snapshot snapshot = begin();
      LOG.info("Background append only file rewriting started");
      snapshots.finishInBackground("hydrion-rewrite", () -> finish(snapshot, files -> {}));
      begun = true;
    } catch (IOException e) {
      LOG.error("Can't rewrite append only file in background: {}", e.toString());
    } finally {
      if (!begun) {
        stats = stats.ended(false, seconds(), 0);
        snapshots.release();
      }
    }
    return begun;
  }

  /**
   * Rewrites the log and returns when done; only at startup, before other snapshots can be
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
   * Rewrites the log, and deletes all its older files. The caller has the right to make a snapshot.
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
        throw new IOException("the append log was not rewritten, see the server's log");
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

  /** Aborts the current rewrite and cancels a scheduled one: the log is being turned off. */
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
    return snapshots.begin(() -> current = durability.cut());
  }

  /**
   * @param installed runs if the new log is in force, before the rewrite counts as ended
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

  /** Starts checking whether the log should be rewritten. */
  public void start() {
    timers.every(CHECK_MILLIS, this::checkNow);
  }

  /** Checks whether the log should be rewritten as soon as the caller has released its locks. */
  void checkSoon() {
    nextTryMillis = 0;
    timers.after(0, this::checkNow);
  }

  private void checkNow() {
    if (!snapshots.isBusy() && !loading.isRunning() && isDue()) {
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

  /** By how many percent the log has grown; -1 when that is too little for a rewrite. */
  private long growth(LogDirectory directory) {
    long percentage = settings.get(AUTO_AOF_REWRITE_PERCENTAGE);
    long size = directory.size();
    if (percentage == 0 || size <= settings.get(AUTO_AOF_REWRITE_MIN_SIZE)) {
      return -1;
    }
    long growth = size * 100 / Math.max(1, directory.baseSize()) - 100;
    return growth >= percentage ? growth : -1;
  }

  /** Postpones the next attempt further after each of several failures. */
  private void delayNext(int failures) {
    if (failures < FAILURES_MAX) {
      return;
    }
    long minutes = Math.min(1L << Math.min(failures - FAILURES_MAX, 6), RETRY_MINUTES_MAX);
    limitMillis = clock.millis() + TimeUnit.MINUTES.toMillis(minutes);
    unreportedMinutes = minutes;
  }

  /** Logs once that the log has grown but its rewrite is postponed. */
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
