package io.hydrion.durability;

import static io.hydrion.config.Directives.DIR;

import io.hydrion.config.Settings;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Replaces the RDB file and the append log, and deletes older files, so that none has deleted keys.
 * For one thread at a time, which nobody interrupts; any thread may {@link #abort}.
 */
public final class DatasetPurge {
  private static final Logger LOG = LogManager.getLogger(DatasetPurge.class);
  private static final long WAIT_NANOS = 1_000_000;

  /** What a crash of this server or of Redis leaves of a snapshot, a rewrite or a migration. */
  private static final Pattern UNFINISHED =
      Pattern.compile(
          "temp-([0-9]|slots-|sync-)[\\w.-]*\\.rdb|temp-rewriteaof-[\\w-]+\\.aof|.+"
              + Pattern.quote(EncryptedDisk.COPY_SUFFIX));

  private final Settings settings;
  private final Disk disk;
  private final Persistence persistence;
  private final SnapshotService snapshots;
  private final List<String> others;
  private final Step tier;
  private volatile boolean isAborted;
  private volatile boolean hasRight;

  /**
   * @param others the names of further files that a running server does not need
   * @param tier purges the disk tier
   */
  public DatasetPurge(
      Settings settings, Disk disk, Persistence persistence, List<String> others, Step tier) {
    this.tier = tier;
    this.settings = settings;
    this.disk = disk;
    this.persistence = persistence;
    this.others = others;
    snapshots = persistence.snapshots();
  }

  /** Waits until the files of the full syncs and slot moves that have begun are gone. */
  public void awaitCopies() throws IOException {
    BooleanSupplier anyIsLeft = snapshots.currentCopies();
    while (anyIsLeft.getAsBoolean()) {
      pause();
    }
  }

  /** Purges the files, after the snapshots and rewrites of others. */
  public void run() throws IOException {
    persistence.quarantine().purge();
    alone(this::deleteUnfinished); // first, to free space
    alone(tier);
    alone(this::replaceRdb);
    alone(persistence.durability()::purge);
  }

  /** A part of a purge. */
  public interface Step {
    void run() throws IOException;
  }

  /** Runs a step with the right to make a snapshot. */
  private void alone(Step step) throws IOException {
    while (!snapshots.acquire()) {
      pause();
    }
    hasRight = true;
    try {
      checkAborted();
      if (persistence.loading().isRunning()) {
        throw new IOException("the dataset is being loaded; try again");
      }
      step.run();
    } finally {
      hasRight = false;
      snapshots.release();
    }
  }

  private void deleteUnfinished() throws IOException {
    for (String name : disk.list(settings.get(DIR))) {
      Path file = settings.resolve(name);
      if ((UNFINISHED.matcher(name).matches() || others.contains(name))
          && !file.equals(persistence.rdbSaver().file())
          && !snapshots.isOfCopy(file)) {
        persistence.durability().lockDirectory(); // or the file might be another server's
        LOG.info("Deleting the unused file {}", file);
        disk.delete(file);
      }
    }
    disk.syncDirectory(settings.get(DIR)); // also for files that others have deleted
  }

  /** The file is replaced even if saving is off, since the next start loads it. */
  private void replaceRdb() throws IOException {
    RdbSaver rdbSaver = persistence.rdbSaver();
    if (disk.exists(rdbSaver.file())) {
      persistence.durability().lockDirectory();
      if (!rdbSaver.saveAlone()) {
        throw new IOException("the snapshot was not saved, see the server's log");
      }
    }
  }

  private void pause() throws IOException {
    checkAborted();
    LockSupport.parkNanos(WAIT_NANOS);
  }

  /** Fails once {@link #abort} has been called. */
  public void checkAborted() throws IOException {
    if (isAborted) {
      throw new IOException("the server is shutting down");
    }
  }

  public boolean isAborted() {
    return isAborted;
  }

  /** Makes the current purge fail soon, and all later ones. */
  public void abort() {
    isAborted = true;
    if (hasRight) {
      snapshots.abort();
    }
  }
}
