package io.hydrion.event.segment;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Reads files and keeps the most recently used ones open. Thread-safe: a file may be closed while
 * another thread reads it, which then opens it again.
 */
public final class OpenFiles implements Closeable {
  private static final int FILES_MAX = 128;
  private static final int TRIES = 100;

  private final Disk disk;
  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private boolean isClosed;

  @GuardedBy("lock")
  private final LinkedHashMap<Path, Disk.RandomInput> files = new LinkedHashMap<>(16, 0.75f, true);

  public OpenFiles(Disk disk) {
    this.disk = disk;
  }

  /**
   * Reads up to {@code len} bytes and returns the count, which is smaller only at the end of the
   * file.
   *
   * @throws java.nio.file.NoSuchFileException if other files have replaced it
   */
  public int read(Path file, long at, byte[] into, int off, int len) throws IOException {
    int done = 0;
    int closed = 0;
    while (done < len) {
      Disk.RandomInput in = open(file);
      try {
        int n = in.read(at + done, into, off + done, len - done);
        if (n < 0) {
          break;
        }
        done += n;
      } catch (ClosedByInterruptException e) {
        forget(file, in);
        throw e;
      } catch (ClosedChannelException e) {
        forget(file, in);
        if (++closed == TRIES) {
          throw e;
        }
      }
    }
    return done;
  }

  /** Something that reads files. */
  @FunctionalInterface
  public interface Reading<T> {
    T get() throws IOException;
  }

  /** Runs a read, and retries if a file was replaced meanwhile. */
  public static <T> T read(Reading<T> reading) throws IOException {
    for (int i = 1; ; i++) {
      try {
        return reading.get();
      } catch (NoSuchFileException e) {
        if (i == TRIES) {
          throw e;
        }
      }
    }
  }

  private Disk.RandomInput open(Path file) throws IOException {
    lock.lock();
    try {
      if (isClosed) {
        throw new IOException("the event store is closed");
      }
      Disk.RandomInput in = files.get(file);
      if (in == null) {
        in = disk.openRandom(file);
        files.put(file, in);
        if (files.size() > FILES_MAX) {
          Map.Entry<Path, Disk.RandomInput> eldest = files.entrySet().iterator().next();
          files.remove(eldest.getKey());
          eldest.getValue().close();
        }
      }
      return in;
    } finally {
      lock.unlock();
    }
  }

  /** Closes a file that will not be read any more. */
  public void forget(Path file) {
    forget(file, null);
  }

  private void forget(Path file, Disk.@Nullable RandomInput which) {
    lock.lock();
    try {
      Disk.RandomInput in = files.get(file);
      if (in != null && (which == null || in.equals(which))) {
        files.remove(file);
        in.close();
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    lock.lock();
    try {
      isClosed = true;
      files.values().forEach(Disk.RandomInput::close);
      files.clear();
    } finally {
      lock.unlock();
    }
  }
}
