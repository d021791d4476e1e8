package io.hydrion.persistence.lifecycle;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.session.ClientOutput;
import io.hydrion.session.Session;
import io.hydrion.time.Clock;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * A database file for other servers, which is sent to them while it is written. Several may share
 * it; when the last of them has left, it is gone. Thread-safe.
 */
final class FullSyncSnapshot {
  private static final Logger LOG = LogManager.getLogger(FullSyncSnapshot.class);

  private static final long WAIT_NANOS = 1_000_000;

  /**
   * How much of the file is sent at once, and how much may be waiting for the client to read it.
   */
  private static final int PIECE = 64 * 1024;

  private static final int SENT_MAX = 1024 * 1024;

  private final Disk disk;
  private final Path path;
  private final Disk.Output out;
  private final Disk.RandomInput in;
  private final String mark;
  private final boolean hasRest;
  private Replication replicationOffset = Replication.NONE;
  private Runnable stop = () -> {};
  private final Runnable onClosed;

  /** How many bytes can be read. */
  private volatile long written;

  private volatile boolean isWhole;
  private volatile @Nullable IOException failure;

  @GuardedBy("this")
  private int readers = 1;

  @GuardedBy("this")
  private boolean isWriting = true;

  /**
   * Creates the file. It loses its name at once, so that nothing is left of it, whatever ends the
   * server. There is one reader at first, which must {@link #leave}, and one writer, which must
   * {@link #end}.
   *
   * @param mark 40 characters that nobody can foresee; they follow a copy of unknown length
   * @param hasRest whether there is more in it than keys and functions
   * @param onClosed runs when the file is gone
   */
  FullSyncSnapshot(Disk disk, Path path, String mark, boolean hasRest, Runnable onClosed)
      throws IOException {
    this.onClosed = onClosed;
    this.disk = disk;
    this.path = path;
    this.mark = mark;
    this.hasRest = hasRest;
    disk.delete(path);
    out = disk.create(path);
    boolean isOpen = false;
    try {
      in = disk.openRandom(path);
      isOpen = true;
    } finally {
      if (!isOpen) {
        out.close();
      }
      delete();
    }
  }

  /** Whether there is more in it than keys and functions. */
  boolean hasRest() {
    return hasRest;
  }

  private void delete() {
    try {
      disk.delete(path);
    } catch (IOException e) { // some systems keep the names of open files
      LOG.debug("Cannot delete {} yet: {}", path, e.toString());
    }
  }

  /**
   * Sets where the copy belongs in the replication stream, before others can see it.
   *
   * @param stop makes the writer fail soon; runs when nobody needs the copy any more
   */
  void begin(Replication at, Runnable stop) {
    replicationOffset = at;
    this.stop = stop;
  }

  Replication replicationOffset() {
    return replicationOffset;
  }

  boolean isWhole() {
    return isWhole;
  }

  /** Adds a reader, which must {@link #leave}; false when the copy has failed or is gone. */
  synchronized boolean join() {
    if (readers == 0 || failure != null) {
      return false;
    }
    readers++;
    return true;
  }

  void leave() {
    boolean isLast;
    synchronized (this) {
      readers--;
      isLast = readers == 0;
    }
    if (isLast) {
      if (!isWhole) {
        stop.run();
        awaitWriter();
      }
      closeIfUnused();
    }
  }

  /** Waits for the end of the writer, which is not far. */
  private synchronized void awaitWriter() {
    boolean isInterrupted = false;
    while (isWriting) {
      try {
        wait();
      } catch (InterruptedException e) {
        isInterrupted = true;
      }
    }
    if (isInterrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized void closeIfUnused() {
    if (readers == 0 && !isWriting) {
      in.close();
      delete();
      onClosed.run();
    }
  }

  // ---- writing

  /** The file, for the one who writes it. */
  Disk.Output output() {
    return new Disk.Output() {
      @Override
      @SuppressWarnings("NonAtomicVolatileUpdate") // there is one writer
      public void write(byte[] a, int off, int len, int kept) throws IOException {
        out.write(a, off, len, kept);
        written += kept;
      }

      @Override
      public void sync() {} // it need not survive anything

      @Override
      public void truncate(long size) {
        throw new UnsupportedOperationException();
      }

      @Override
      public long size() {
        return written;
      }

      @Override
      public void close() throws IOException {
        out.close();
      }
    };
  }

  /** Called when the file is whole, or will never be. */
  void end(@Nullable IOException why) {
    failure = why;
    isWhole = why == null;
    synchronized (this) {
      isWriting = false;
      notifyAll();
    }
    closeIfUnused();
  }

  // ---- reading

  /**
   * Sends the copy in a bulk string without a final line end, and returns when all of it has been
   * passed on.
   *
   * @param marksEnd whether the client takes a copy whose length is not known yet
   * @param begins runs before the first byte
   * @param clock tells for how long the client has taken nothing
   * @param patienceNanos how long that may be
   * @return the size of the copy in bytes
   * @throws IOException when the copy has failed, or the client has gone; the caller must close the
   *     connection
   */
  long sendTo(Session to, boolean marksEnd, Runnable begins, Clock clock, long patienceNanos)
      throws IOException {
    while (!isWhole && (!marksEnd || written == 0)) {
      pause(to);
    }
    begins.run();
    ClientOutput clientOutput = to.output();
    clientOutput.send(Bytes.of(marksEnd ? "$EOF:" + mark + "\r\n" : "$" + written + "\r\n"));
    byte[] piece = new byte[PIECE];
    long before = 0;
    long movedNanos = clock.nanos();
    for (long at = 0; ; ) {
      boolean isAll = isWhole; // first: then nothing is added any more
      long left = written - at;
      if (left == 0 && isAll) {
        break;
      }
      long pending = clientOutput.pendingBytes();
      if (pending != before || pending == 0) {
        before = pending;
        movedNanos = clock.nanos();
      } else if (clock.nanos() - movedNanos > patienceNanos) {
        throw new IOException("it takes nothing any more");
      }
      if (left == 0 || pending > SENT_MAX) {
        pause(to);
        continue;
      }
      int n = in.read(at, piece, 0, (int) Math.min(PIECE, left));
      if (n < 0) {
        throw new EOFException("the file of the copy is too short");
      }
      clientOutput.send(Bytes.copy(piece, 0, n));
      at += n;
    }
    if (marksEnd) {
      clientOutput.send(Bytes.of(mark));
    }
    return written;
  }

  private void pause(Session to) throws IOException {
    IOException why = failure;
    if (why != null) {
      throw new IOException("the copy has failed: " + why.getMessage(), why);
    }
    awaitMore(to);
  }

  /** Waits a moment. */
  static void awaitMore(Session to) throws IOException {
    LockSupport.parkNanos(WAIT_NANOS);
    if (to.isClosing() || Thread.currentThread().isInterrupted()) {
      throw new IOException("the client has disconnected");
    }
  }
}
