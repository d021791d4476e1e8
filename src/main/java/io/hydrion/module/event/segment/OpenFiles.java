package io.hydrion.module.event.segment;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Reads files and keeps those open that are used most. Thread-safe: a file may be closed while
 * another thread reads it, which then opens it again.
 */
public final class OpenFiles implements Closeable {
  private static final int FILES_MAX = 128;
  private static final int TRIES = 100;

  private final Disk disk;
  private volatile boolean isClosed;

  private final Cache<Path, Disk.RandomInput> files =
      Caffeine.newBuilder()
          .maximumSize(FILES_MAX)
          .executor(Runnable::run)
          .<Path, Disk.RandomInput>removalListener(
              (path, in, cause) -> Objects.requireNonNull(in).close())
          .build();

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
        files.asMap().remove(file, in);
        throw e;
      } catch (ClosedChannelException e) {
        files.asMap().remove(file, in);
        if (++closed == TRIES) {
          throw e;
        }
      }
    }
    return done;
  }

  /** A file read that can be retried. */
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
    Disk.RandomInput in;
    try {
      in = files.get(file, this::openNew);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    if (isClosed) {
      forget(file);
      throw new IOException("the event store is closed");
    }
    return in;
  }

  private Disk.RandomInput openNew(Path file) {
    try {
      return disk.openRandom(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Closes a file that will not be read any more. */
  public void forget(Path file) {
    files.invalidate(file);
  }

  @Override
  public void close() {
    isClosed = true;
    files.asMap().keySet().forEach(this::forget);
  }
}
