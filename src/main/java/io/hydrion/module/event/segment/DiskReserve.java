package io.hydrion.module.event.segment;

import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A ballast file that reserves the disk space needed to recover from a full disk: for writing
 * deletions, and for rewriting the largest segment. Thread-safe.
 */
public final class DiskReserve implements Closeable {
  private static final int CHUNK = 64 * 1024;

  /** The disk space reserved for writing deletion and retention records. */
  private static final int SPARE = 1 << 20;

  private final EventSegments segments;
  private final Path file;
  private final long spare;
  private Disk.@Nullable Output out;
  private long largest;

  /** The number of tasks that are currently using the reserved disk space. */
  private int borrowers;

  /**
   * Deletes any reserve file left by an earlier process. No disk space is reserved until {@link
   * #fill}.
   */
  public DiskReserve(EventSegments segments, long segmentBytes) throws IOException {
    this.segments = segments;
    file = segments.directory().resolve("reserve");
    spare = Math.min(SPARE, segmentBytes);
    segments.disk().delete(file);
    for (EventSegment segment : segments.list()) {
      largest = Math.max(largest, segments.disk().size(segment.file()));
    }
  }

  /**
   * Grows the reserve file to its required size, or as far as the disk allows.
   *
   * @param activeBytes the size of the active segment
   * @return why the reserve is incomplete, or null if it is complete
   */
  public synchronized @Nullable IOException fill(long activeBytes) {
    largest = Math.max(largest, activeBytes);
    if (borrowers > 0) {
      return new IOException("the disk is full, and space is being freed");
    }
    try {
      grow();
      return null;
    } catch (IOException e) {
      segments.health().writeFailed(e);
      return e;
    }
  }

  private void grow() throws IOException {
    Disk.Output to = out;
    if (to == null) {
      segments.disk().delete(file);
      to = segments.disk().create(file);
      out = to;
    }
    byte[] chunk = null;
    for (long size; (size = to.size()) < largest + spare; ) {
      chunk = chunk == null ? noise((int) Math.min(CHUNK, spare)) : chunk;
      try {
        to.write(chunk, 0, chunk.length);
      } catch (IOException e) {
        cut(to, size);
        throw e;
      }
    }
  }

  private void cut(Disk.Output to, long size) throws IOException {
    try {
      to.truncate(size);
    } catch (IOException e) {
      close(); // the next attempt to reserve disk space recreates the reserve file
    }
  }

  /** Returns pseudo-random filler, since zeros would take no space on a compressing file system. */
  private static byte[] noise(int length) {
    byte[] bytes = new byte[length];
    long state = 1;
    for (int i = 0; i < length; i++) {
      state = state * 6364136223846793005L + 1;
      bytes[i] = (byte) (state >>> 56);
    }
    return bytes;
  }

  /**
   * A write that helps to free disk space, and so may use the reserved space. If it fails, it must
   * leave no partial data behind.
   */
  @FunctionalInterface
  public interface Task<T> {
    T run() throws IOException;
  }

  /** Runs a task. If it fails, frees the reserved disk space and runs it once more. */
  public <T> T lendTo(Task<T> task) throws IOException {
    try {
      return task.run();
    } catch (IOException e) {
      if (DiskHealth.isDamage(e)) {
        throw e;
      }
    }
    try {
      release();
      return task.run();
    } finally {
      takeBack();
    }
  }

  private synchronized void release() throws IOException {
    borrowers++;
    close();
    segments.disk().delete(file);
  }

  private synchronized void takeBack() {
    borrowers--;
    fill(0);
  }

  /**
   * Closes the reserve file without deleting it, so that its disk space stays reserved until the
   * next start.
   */
  @Override
  public synchronized void close() throws IOException {
    Disk.Output open = out;
    out = null;
    if (open != null) {
      open.close();
    }
  }
}
