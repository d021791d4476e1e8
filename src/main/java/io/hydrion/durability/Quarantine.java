package io.hydrion.durability;

import static io.hydrion.config.Directives.CLUSTER_QUARANTINE_SECONDS;
import static io.hydrion.config.Directives.CLUSTER_QUARANTINE_SIZE;

import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.util.Scheduler;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages quarantine files: RDB files in which a cluster node saves data that it must drop, if no
 * other node is known to have that data. Thread-safe.
 */
public final class Quarantine {
  private static final Logger LOG = LoggerFactory.getLogger(Quarantine.class);

  /** The name of the directory that holds quarantine files. */
  public static final String DIRECTORY = "quarantine";

  /**
   * The name of a quarantine file while it is being written. It matches other temporary snapshots,
   * so that DISK.PURGE and a change of encryption keys delete it.
   */
  private static final String UNFINISHED = "temp-0-quarantine.rdb";

  private static final Pattern NAME = Pattern.compile("\\d{8}-\\d{6}-\\d{3}-[a-z-]+\\.rdb");
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss-SSS", Locale.ROOT).withZone(ZoneOffset.UTC);

  private static final int FILES_MAX = 100;
  private static final long CHECK_MILLIS = 10_000;

  /**
   * The delay before a failed quarantine is retried. It starts short, because a replica cannot sync
   * meanwhile. It doubles with each failure, because on a full disk, each attempt temporarily uses
   * up free space that the logs need.
   */
  private static final long RETRY_MILLIS_MIN = 1000;

  private static final long RETRY_MILLIS_MAX = 30_000;

  private record Failure(String reason, long atMillis, long retryMillis) {}

  private final ServerContext context;
  private final Settings settings;
  private final SnapshotService snapshots;
  private final Disk disk;

  /** The lock that is held while quarantine files are written or deleted. */
  private final ReentrantLock lock = new ReentrantLock();

  private volatile boolean isStarted;
  private volatile int count;
  private volatile @Nullable Failure failure;

  /**
   * The timestamp in the newest quarantine file's name, in ms since the epoch. Guarded by {@link
   * #lock}.
   */
  private long namedMillis;

  public Quarantine(ServerContext context, SnapshotService snapshots) {
    disk = context.disk();
    this.context = context;
    this.snapshots = snapshots;
    settings = context.settings();
  }

  /** Enables quarantining. Called only for cluster nodes that have their own data directory. */
  public void start(Scheduler timers) {
    isStarted = true;
    settings.addListener(() -> failure = null, CLUSTER_QUARANTINE_SECONDS);
    check();
    timers.every(CHECK_MILLIS, () -> Thread.startVirtualThread(this::check));
  }

  public boolean isStarted() {
    return isStarted;
  }

  public boolean isOn() {
    return isStarted && settings.get(CLUSTER_QUARANTINE_SECONDS) > 0;
  }

  /** Returns the number of quarantine files, which may be a few seconds out of date. */
  public int count() {
    return count;
  }

  /**
   * Describes a recent failure to quarantine data and how to resolve it, as text that follows "This
   * node". Returns null if there was no such failure.
   */
  public @Nullable String problem() {
    Failure last = recentFailure();
    return last == null
        ? null
        : "has data that no other node may have, and cannot quarantine it (%s). Free space in its directory, or discard the data with CONFIG SET cluster-quarantine-seconds 0 on its own port."
            .formatted(last.reason);
  }

  /**
   * Returns whether writing a quarantine file failed recently, so that the next attempt must wait.
   */
  public boolean isBackingOff() {
    Failure last = failure;
    return last != null && ageMillis(last) < last.retryMillis;
  }

  private @Nullable Failure recentFailure() {
    Failure last = failure;
    return last != null && ageMillis(last) < 3 * RETRY_MILLIS_MAX ? last : null;
  }

  private long ageMillis(Failure last) {
    return context.clock().monotonicMillis() - last.atMillis;
  }

  /**
   * Writes and syncs a quarantine file, if quarantining is {@link #isOn enabled}.
   *
   * @param reason part of the file name: lower-case words with hyphens
   * @param slots the slots whose keys are saved, or null for all
   * @param rest writes additional data after the keys
   * @param isAborted polled repeatedly; true makes the save fail
   * @return the file, or null if quarantining is disabled
   * @throws IOException if the file was not written; the caller must then keep the data
   */
  public @Nullable Path save(
      String reason, @Nullable BitSet slots, RdbFileWriter.Part rest, BooleanSupplier isAborted)
      throws IOException {
    if (!isOn()) {
      return null;
    } else if (isBackingOff()) {
      throw new IOException("This node " + problem());
    } else if (!context.keyspace().shard(0).isHeld()) {
      lock.lock();
    } else if (!lock.tryLock()) {
      // Waiting could deadlock: the lock's holder may need the caller's shard locks.
      throw new IOException("other data is being quarantined; try again");
    }
    Path unfinished = settings.resolve(UNFINISHED);
    try {
      long keys = snapshots.writeCopy(slots, rest, unfinished, isAborted);
      namedMillis = Math.max(namedMillis + 1, context.clock().millis());
      Path file = directory().resolve(stamp(namedMillis) + "-" + reason + ".rdb");
      disk.createDirectory(directory());
      disk.rename(unfinished, file);
      disk.syncDirectory(directory());
      failure = null;
      LOG.warn(
          "Data that no other node is known to have, with {} keys, has been quarantined in {}. It"
              + " stays for at most {} s; hydrion cluster reimport brings it back.",
          keys,
          file,
          settings.get(CLUSTER_QUARANTINE_SECONDS));
      prune(true);
      return file;
    } catch (IOException e) {
      snapshots.deleteQuietly(unfinished);
      if (!isAborted.getAsBoolean()) {
        Failure last = recentFailure();
        long retryMillis =
            last == null ? RETRY_MILLIS_MIN : Math.min(2 * last.retryMillis, RETRY_MILLIS_MAX);
        failure = new Failure(OsErrors.text(e), context.clock().monotonicMillis(), retryMillis);
        LOG.error("This node {}", problem());
      }
      throw e;
    } finally {
      lock.unlock();
    }
  }

  private Path directory() {
    return settings.resolve(DIRECTORY);
  }

  private static String stamp(long millis) {
    return TIME.format(Instant.ofEpochMilli(millis));
  }

  /**
   * Returns the names of the quarantine files, oldest first, excluding files that the operator has
   * renamed.
   */
  private List<String> names() throws IOException {
    return disk.list(directory()).stream().filter(NAME.asMatchPredicate()).sorted().toList();
  }

  private void check() {
    if (lock.tryLock()) {
      try {
        // Delete any unfinished file left by a crash.
        snapshots.deleteQuietly(settings.resolve(UNFINISHED));
        prune(false);
      } finally {
        lock.unlock();
      }
    }
  }

  private void prune(boolean hasGrown) {
    try {
      List<String> names = new ArrayList<>(names());
      long seconds = settings.get(CLUSTER_QUARANTINE_SECONDS);
      String oldest = stamp(Math.max(0, context.clock().millis() - 1000 * seconds));
      while (seconds > 0 && !names.isEmpty() && names.getFirst().compareTo(oldest) < 0) {
        delete(names.removeFirst(), "cluster-quarantine-seconds has passed");
      }
      while (hasGrown && names.size() > 1 && areTooMany(names)) {
        delete(names.removeFirst(), "newer files need its space");
      }
      count = names.size();
    } catch (IOException e) {
      LOG.warn("Cannot delete old files in {}: {}", directory(), e.toString());
    }
  }

  /**
   * Returns whether the quarantine files exceed their count or size limit. The size excludes the
   * largest file; otherwise any small new file would displace a whole dataset.
   */
  private boolean areTooMany(List<String> names) throws IOException {
    List<Long> sizes = new ArrayList<>();
    for (String name : names) {
      sizes.add(disk.size(directory().resolve(name)));
    }
    long others = sizes.stream().mapToLong(size -> size).sum() - Collections.max(sizes);
    return names.size() > FILES_MAX || others > settings.get(CLUSTER_QUARANTINE_SIZE);
  }

  private void delete(String name, String why) throws IOException {
    LOG.warn("Deleting the data that was quarantined in {}: {}", directory().resolve(name), why);
    disk.delete(directory().resolve(name));
  }

  /** Deletes a quarantine file whose data this node has received again from its primary. */
  public void discard(Path file) {
    LOG.info("Deleting {}: the primary has sent all of its data", file);
    snapshots.deleteQuietly(file);
    check();
  }

  /** Deletes all quarantine files, including one that is being written. */
  void purge() throws IOException {
    lock.lock();
    try {
      List<String> names = names();
      for (String name : names) {
        delete(name, "DISK.PURGE was called");
      }
      if (!names.isEmpty()) {
        disk.syncDirectory(directory());
      }
      count = 0;
    } finally {
      lock.unlock();
    }
  }
}
