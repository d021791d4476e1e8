package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Tells a node whether it has started without some writes that it acknowledged in sync. While a
 * node acknowledges writes that way, a file says which failures they would survive. A shutdown that
 * saves all keys deletes the file. Thread-safe.
 */
public final class UncleanShutdownMarker {
  private static final Logger LOG = LogManager.getLogger(UncleanShutdownMarker.class);

  private static final String NAME = "running.json";
  private static final int BYTES_MAX = 4096;

  /** Where a write is when the node acknowledges it. */
  public enum Durability {
    /** Only in memory, so it survives nothing. */
    MEMORY,
    /** In the append log, but not synced. It survives a crash of the process. */
    PAGE_CACHE,
    /** In the append log, and synced. It survives a crash of the machine too. */
    DISK
  }

  private record Content(Durability durability, String bootId) {}

  private final Disk disk;
  private final Path directory;
  private final String bootId;
  private volatile boolean mayHaveLostWrites;

  // Guarded by this:
  private @Nullable Content saved;
  private boolean hasFailed;
  private boolean isClosed;

  /**
   * Reads what the node's last process has left.
   *
   * @param loadsLog whether this process loads the append log, and not a snapshot
   * @param bootId see {@link #bootId()}
   */
  public UncleanShutdownMarker(Disk disk, Path directory, boolean loadsLog, String bootId)
      throws IOException {
    this.disk = disk;
    this.directory = directory;
    this.bootId = bootId;
    Content last = JsonFile.read(disk, directory.resolve(NAME), Content.class, BYTES_MAX);
    saved = last;
    mayHaveLostWrites = last != null && !(loadsLog && hasWholeLog(last));
  }

  private boolean hasWholeLog(Content last) {
    return last.durability == Durability.DISK
        || (last.durability == Durability.PAGE_CACHE
            && !bootId.isEmpty()
            && bootId.equals(last.bootId));
  }

  /** Returns a text that changes whenever the machine starts; empty if the system has none. */
  public static String bootId() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException e) {
      return "";
    }
  }

  /** Whether the node may lack such writes, and nobody has dealt with that yet. */
  public boolean mayHaveLostWrites() {
    return mayHaveLostWrites;
  }

  /**
   * Called when another node has taken over, or an operator has accepted the loss.
   *
   * @return what {@link #mayHaveLostWrites} said until now
   */
  public boolean dismiss() {
    boolean before = mayHaveLostWrites;
    mayHaveLostWrites = false;
    return before;
  }

  /**
   * Records where acknowledged writes are from now on. Blocks for the disk if that has changed.
   * Until {@link #dismiss}, the file stays as it is, so that another restart does not hide a loss.
   *
   * @param durability null: no write that was acknowledged in sync can be lost
   */
  public synchronized void update(@Nullable Durability durability) {
    Content next = durability == null ? null : new Content(durability, bootId);
    if (mayHaveLostWrites || isClosed || Objects.equals(next, saved)) {
      return;
    }
    try {
      if (next == null) {
        disk.delete(directory.resolve(NAME));
      } else {
        JsonFile.write(disk, directory, NAME, next);
      }
      saved = next;
      hasFailed = false;
    } catch (IOException e) {
      if (!hasFailed) {
        LOG.warn("Cannot save {}, which detects lost writes after a crash: {}", NAME, e.toString());
      }
      hasFailed = true;
    }
  }

  /**
   * Records a clean shutdown, once the append log has been synced and closed.
   *
   * @param hasSavedSnapshot whether a snapshot has all writes
   */
  public synchronized void close(boolean hasSavedSnapshot) {
    if (hasSavedSnapshot) {
      update(null);
    } else if (saved != null && saved.durability == Durability.PAGE_CACHE) {
      update(Durability.DISK);
    }
    isClosed = true;
  }
}
