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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rewrites the RDB file and the append log and deletes older files, so that no deleted keys remain
 * on disk. Used by one thread at a time, which must not be interrupted; any thread may call {@link
 * #abort}.
 */
public final class DatasetPurge {
  private static final Logger LOG = LoggerFactory.getLogger(DatasetPurge.class);
  private static final long WAIT_NANOS = 1_000_000;

  /**
   * Matches the temporary files that remain if this server or Redis crashes during a snapshot, a
   * rewrite or a migration.
   */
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
  private volatile boolean holdsSnapshotPermit;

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

  /**
   * Waits until the temporary files of the full syncs and slot migrations now in progress have been
   * deleted.
   */
  public void awaitCopies() throws IOException {
    BooleanSupplier anyIsLeft = snapshots.currentCopies();
    while (anyIsLeft.getAsBoolean()) {
      pause();
    }
  }

  /**
   * Purges deleted data from the persistence files, first waiting for any running snapshot or
   * rewrite.
   */
  public void run() throws IOException {
    persistence.quarantine().purge();
    runWithSnapshotPermit(
        this::deleteUnfinished); // delete leftover temporary files first, to free disk space
    runWithSnapshotPermit(tier);
    runWithSnapshotPermit(this::replaceRdb);
    runWithSnapshotPermit(persistence.durability()::purge);
  }

  /** One step of DISK.PURGE. */
  public interface Step {
    void run() throws IOException;
  }

  /**
   * Runs a purge step while holding the snapshot permit, so that no other snapshot or rewrite runs
   * concurrently.
   */
  private void runWithSnapshotPermit(Step step) throws IOException {
    while (!snapshots.acquire()) {
      pause();
    }
    holdsSnapshotPermit = true;
    try {
      checkAborted();
      if (persistence.loading().isRunning()) {
        throw new IOException("the dataset is being loaded; try again");
      }
      step.run();
    } finally {
      holdsSnapshotPermit = false;
      snapshots.release();
    }
  }

  private void deleteUnfinished() throws IOException {
    for (String name : disk.list(settings.get(DIR))) {
      Path file = settings.resolve(name);
      if ((UNFINISHED.matcher(name).matches() || others.contains(name))
          && !file.equals(persistence.rdbSaver().file())
          && !snapshots.isOfCopy(file)) {
        // Lock the data directory before deleting the file, to be sure that no other server is
        // using it.
        persistence.durability().lockDirectory();
        LOG.info("Deleting the unused file {}", file);
        disk.delete(file);
      }
    }
    // Fsync the directory even if nothing was deleted here, to make earlier file deletions durable
    // too.
    disk.syncDirectory(settings.get(DIR));
  }

  /**
   * Rewrites an existing RDB file even if saving is off, because the next startup would load it.
   */
  private void replaceRdb() throws IOException {
    RdbSaver rdbSaver = persistence.rdbSaver();
    if (disk.exists(rdbSaver.file())) {
      persistence.durability().lockDirectory();
      if (!rdbSaver.saveWithPermit()) {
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

  /** Makes the running purge fail as soon as possible, and all later purges too. */
  public void abort() {
    isAborted = true;
    if (holdsSnapshotPermit) {
      snapshots.abort();
    }
  }
}
