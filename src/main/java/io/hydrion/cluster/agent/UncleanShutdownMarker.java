package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects at startup whether the node may have lost writes that it acknowledged under synchronous
 * replication. While it acknowledges such writes, a marker file records how durable they are. A
 * shutdown that saves all keys deletes the file. Thread-safe.
 */
public final class UncleanShutdownMarker {
  private static final Logger LOG = LoggerFactory.getLogger(UncleanShutdownMarker.class);

  private static final String NAME = "running.json";
  private static final int BYTES_MAX = 4096;

  /** How durable a write is at the moment the node acknowledges it. */
  public enum Durability {
    /** The write is only in memory, so any crash loses it. */
    MEMORY,
    /** The write is in the append log but not fsynced, so it survives only a process crash. */
    PAGE_CACHE,
    /** The write is in the append log and fsynced, so it also survives a machine crash. */
    DISK
  }

  private record Content(Durability durability, String bootId) {}

  private final Disk disk;
  private final Path directory;
  private final String bootId;
  private volatile boolean mayHaveLostWrites;

  // The following fields are guarded by this.
  private @Nullable Content saved;
  private boolean hasFailed;
  private boolean isClosed;

  /**
   * Reads the marker file left by the node's previous run.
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

  /**
   * Whether the node may have lost acknowledged writes in a crash, and neither a failover nor an
   * operator has resolved that yet.
   */
  public boolean mayHaveLostWrites() {
    return mayHaveLostWrites;
  }

  /**
   * Clears the possible loss of writes, after another node has taken over or an operator has
   * accepted it.
   *
   * @return the previous value of {@link #mayHaveLostWrites}
   */
  public boolean dismiss() {
    boolean before = mayHaveLostWrites;
    mayHaveLostWrites = false;
    return before;
  }

  /**
   * Records the current durability of acknowledged writes in the marker file, blocking on disk I/O
   * if it has changed. After a possible loss the file is left alone until {@link #dismiss}, so that
   * another restart does not hide the loss.
   *
   * @param durability null if no synchronously acknowledged write can be lost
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
