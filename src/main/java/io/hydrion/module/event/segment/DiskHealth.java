package io.hydrion.module.event.segment;

import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptionException;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks corruption and write failures in an event store's files, and logs each change of state.
 * Thread-safe.
 */
public final class DiskHealth {
  private static final Logger LOG = LoggerFactory.getLogger(DiskHealth.class);

  /** A disk with less space than this counts as full. */
  public static final int PROBE_BYTES = 1 << 20;

  /** What an administrator can do about damage. */
  public static final String REMEDY =
      "Fail over to a replica, or stop the server and run 'hydrion check-log --fix' on its events.";

  private final Disk disk;
  private final Path probe;
  private volatile boolean isDamaged;
  private volatile boolean isWritable = true;
  private volatile @Nullable IOException loss;

  DiskHealth(Disk disk, Path directory) {
    this.disk = disk;
    probe = directory.resolve("probe.temp");
  }

  /** Whether an exception indicates a corrupt file. */
  public static boolean isDamage(IOException failure) {
    return failure instanceof LogDamageException || failure instanceof EncryptionException;
  }

  /** Whether damage has been found since the store was opened. */
  public boolean isDamaged() {
    return isDamaged;
  }

  /** Damage that is known to stop a read of all records; null if there is none. */
  public @Nullable IOException loss() {
    return loss;
  }

  void lost(IOException damage) {
    loss = damage;
  }

  /** False from a failed write until a {@link #probe} succeeds. */
  public boolean isWritable() {
    return isWritable;
  }

  /** Suppresses log messages about corruption, for a tool that reports it itself. */
  void expectDamage() {
    isDamaged = true;
  }

  /** Marks the store as damaged if a read failed because of corruption. */
  public synchronized void readFailed(IOException failure) {
    if (!isDamaged && isDamage(failure)) {
      isDamaged = true;
      LOG.error("{}. Run 'hydrion check-log' on the directory.", failure.getMessage());
    }
  }

  public synchronized void writeFailed(IOException failure) {
    if (isWritable) {
      isWritable = false;
      LOG.error("Events can't be written: {}", OsErrors.textWithFile(failure));
    }
  }

  /**
   * Writes a test file to check for free disk space. A server that reports not ready may get no
   * appends that would reveal its recovery.
   */
  public void probe() {
    try {
      disk.delete(probe);
      try (Disk.Output out = disk.create(probe)) {
        out.write(new byte[PROBE_BYTES], 0, PROBE_BYTES);
      } finally {
        disk.delete(probe);
      }
      if (!isWritable) {
        isWritable = true;
        LOG.info("Events can be written again");
      }
    } catch (IOException e) {
      writeFailed(e);
    }
  }
}
