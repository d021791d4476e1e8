package io.hydrion.durability;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.persistence.rdb.RdbFileWriter.Replication;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * A database file for other servers, which is sent to them while it is written. Several may share
 * it; when the last of them has left, it is gone. What does not fit on the disk is relayed through
 * a little memory, at the pace of the slowest reader. Thread-safe.
 */
final class FullSyncSnapshot {
  private static final Logger LOG = LogManager.getLogger(FullSyncSnapshot.class);

  private static final long WAIT_NANOS = 1_000_000;

  /**
   * How much of the file is sent at once, and how much may be waiting for the client to read it.
   */
  private static final int PIECE = 64 * 1024;

  private static final int SENT_MAX = 1024 * 1024;

  /** While a reader has this many bytes to take from memory, the walk through the keys pauses. */
  private static final int RELAYED_BUSY = 1 << 20;

  /** At this many, the writer waits, and soon so do clients that change keys. */
  private static final int RELAYED_MAX = 4 << 20;

  /** How long it waits before it drops the reader. */
  private static final long STALL_NANOS_MAX = 5_000_000_000L;

  /** The file, which is written at its end and read anywhere. */
  private record File(Disk.Output out, Disk.RandomInput in) {}

  private final Disk disk;
  private final Clock clock;
  private final Path path;
  private final String mark;
  private final boolean hasRest;
  private final Runnable onClosed;
  private final List<Reader> readers = new CopyOnWriteArrayList<>();
  private @Nullable File file;
  private Replication replicationOffset = Replication.NONE;
  private Runnable stop = () -> {};

  /** How many bytes of the file can be read. */
  private volatile long written;

  /** Why the rest is relayed; null: it is not. Set under this object's lock. */
  private volatile @Nullable IOException diskError;

  private volatile boolean isWhole;
  private volatile @Nullable IOException failure;

  @GuardedBy("this")
  private boolean isWriting = true;

  /**
   * {@link #open} must follow.
   *
   * @param mark 40 characters that nobody can foresee; they follow a copy of unknown length
   * @param hasRest whether there is more in it than keys and functions
   * @param onClosed runs when the file is gone
   */
  FullSyncSnapshot(
      Disk disk, Clock clock, Path path, String mark, boolean hasRest, Runnable onClosed) {
    this.onClosed = onClosed;
    this.disk = disk;
    this.clock = clock;
    this.path = path;
    this.mark = mark;
    this.hasRest = hasRest;
  }

  /**
   * Creates the file. It loses its name at once, so that nothing is left of it, whatever ends the
   * server. There is one writer, which must {@link #end}.
   *
   * @param marksEnd whether the first reader takes a copy whose length is not known yet
   * @return the first reader
   */
  Reader open(boolean marksEnd) throws IOException {
    try {
      file = create();
    } catch (IOException e) {
      if (!marksEnd) {
        throw e;
      }
      beginRelay(e);
    }
    return addReader(marksEnd);
  }

  private File create() throws IOException {
    disk.delete(path);
    Disk.Output out = disk.create(path);
    try {
      return new File(out, disk.openRandom(path));
    } catch (IOException e) {
      out.close();
      throw e;
    } finally {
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

  /** Adds a reader; null when the copy has failed, or a part of it is gone. */
  synchronized @Nullable Reader join(boolean marksEnd) {
    return readers.isEmpty() || failure != null || diskError != null ? null : addReader(marksEnd);
  }

  private Reader addReader(boolean marksEnd) {
    Reader reader = new Reader(marksEnd);
    readers.add(reader);
    return reader;
  }

  private void leave(Reader reader) {
    boolean isLast;
    synchronized (this) {
      readers.remove(reader);
      isLast = readers.isEmpty();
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
    if (readers.isEmpty() && !isWriting) {
      if (file != null) {
        file.in.close();
      }
      delete();
      onClosed.run();
    }
  }

  // ---- writing

  /** The file, for the one who writes it. */
  Disk.Output output() {
    return new Disk.Output() {
      @Override
      // there is one writer
      public void write(byte[] a, int off, int len, int kept) {
        if (file != null && diskError == null) {
          try {
            file.out.write(a, off, len, kept);
            written += kept;
            return;
          } catch (IOException e) {
            beginRelay(e);
          }
        }
        for (int at = 0; at < kept; at += PIECE) {
          byte[] piece = Bytes.copy(a, off + at, Math.min(PIECE, kept - at));
          readers.forEach(reader -> reader.relay(piece));
        }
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
        if (file != null) {
          file.out.close();
        }
      }
    };
  }

  private synchronized void beginRelay(IOException why) {
    LOG.warn("A full sync goes on without the disk: {}", why.toString());
    diskError = why;
  }

  /** Waits while the readers have enough to do. For the walker, which holds no lock meanwhile. */
  void awaitReaders() {
    while (diskError != null && readers.stream().anyMatch(Reader::isBusy)) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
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

  /** One server's share in the copy, which it must close. */
  final class Reader implements AutoCloseable {
    private final boolean marksEnd;

    /** What follows the file. */
    private final Queue<byte[]> relayed = new ConcurrentLinkedQueue<>();

    private final AtomicLong relayedBytes = new AtomicLong();

    /** Whether it lacks a piece, or has left. */
    private volatile boolean isDropped;

    private long sent;

    private Reader(boolean marksEnd) {
      this.marksEnd = marksEnd;
    }

    Replication replicationOffset() {
      return replicationOffset;
    }

    private boolean isBusy() {
      return !isDropped && relayedBytes.get() > RELAYED_BUSY;
    }

    private void relay(byte[] piece) {
      long began = clock.nanos();
      while (!isDropped && relayedBytes.get() + piece.length > RELAYED_MAX) {
        if (clock.nanos() - began > STALL_NANOS_MAX) {
          isDropped = true;
        }
        LockSupport.parkNanos(WAIT_NANOS);
      }
      if (!isDropped) {
        relayedBytes.addAndGet(piece.length);
        relayed.add(piece);
      }
    }

    /**
     * Sends the copy in a bulk string without a final line end, and returns when all of it has been
     * passed on.
     *
     * @param begins runs before the first byte
     * @param timeoutNanos for how long the client may take nothing
     * @return the size of the copy in bytes
     * @throws IOException when the copy has failed, or the client has gone; the caller must close
     *     the connection
     */
    long sendTo(Session to, Runnable begins, long timeoutNanos) throws IOException {
      while (!isWhole && diskError == null && (!marksEnd || written == 0)) {
        pause(to);
      }
      IOException why = diskError;
      if (!marksEnd && why != null) {
        throw new IOException("it needs the length first, and so a file: " + why.getMessage(), why);
      }
      begins.run();
      ClientOutput clientOutput = to.output();
      clientOutput.send(Bytes.of(marksEnd ? "$EOF:" + mark + "\r\n" : "$" + written + "\r\n"));
      long before = 0;
      long movedNanos = clock.nanos();
      while (!isWhole || sent < written || !relayed.isEmpty()) { // once whole, nothing is added
        long pending = clientOutput.pendingBytes();
        if (pending != before || pending == 0) {
          before = pending;
          movedNanos = clock.nanos();
        } else if (clock.nanos() - movedNanos > timeoutNanos) {
          throw new IOException("it takes nothing any more");
        }
        byte[] piece = pending > SENT_MAX ? null : next();
        if (piece == null) {
          pause(to);
        } else {
          clientOutput.send(piece);
          sent += piece.length;
        }
      }
      requireUnbroken();
      if (marksEnd) {
        clientOutput.send(Bytes.of(mark));
      }
      return sent;
    }

    /** Null when it has not been written yet. */
    private byte @Nullable [] next() throws IOException {
      boolean hasFileEnded = diskError != null; // first: then it does not grow any more
      long left = written - sent;
      if (left > 0) {
        byte[] piece = new byte[(int) Math.min(PIECE, left)];
        int n = requireNonNull(file).in.read(sent, piece, 0, piece.length);
        if (n < 0) {
          throw new EOFException("the file of the copy is too short");
        }
        return n == piece.length ? piece : Bytes.copy(piece, 0, n);
      }
      byte[] piece = hasFileEnded ? relayed.poll() : null;
      relayedBytes.addAndGet(piece == null ? 0 : -piece.length);
      return piece;
    }

    private void pause(Session to) throws IOException {
      requireUnbroken();
      awaitMore(to);
    }

    private void requireUnbroken() throws IOException {
      IOException why = failure;
      if (why != null) {
        throw new IOException("the copy has failed: " + why.getMessage(), why);
      } else if (isDropped) {
        throw new IOException("it is too slow for a copy that the disk has no space for");
      }
    }

    @Override
    public void close() {
      isDropped = true;
      leave(this);
    }
  }

  /** Waits a moment. */
  static void awaitMore(Session to) throws IOException {
    LockSupport.parkNanos(WAIT_NANOS);
    if (to.isClosing() || Thread.currentThread().isInterrupted()) {
      throw new IOException("the client has disconnected");
    }
  }
}
