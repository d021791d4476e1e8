package io.hydrion.durability;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.OwnedBytes;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An RDB file that is sent to other servers while it is being written. Several receivers may share
 * it, and it is deleted when the last one leaves. If the disk fills up, the rest is relayed through
 * a small memory buffer, at the pace of the slowest receiver. Thread-safe.
 */
final class FullSyncSnapshot {
  /*
   * The snapshot normally goes through a file, so that a slow replica does not slow clients.
   */

  private static final Logger LOG = LoggerFactory.getLogger(FullSyncSnapshot.class);

  private static final long WAIT_NANOS = 1_000_000;

  /**
   * How much of the file is sent at once, and how much may be waiting for the client to read it.
   */
  private static final int PIECE = 256 * 1024;

  private static final int SENT_MAX = 1024 * 1024;

  /**
   * The snapshot's key scan pauses while more than this many bytes are queued in memory for a
   * receiver.
   */
  private static final int RELAYED_BUSY = 1 << 20;

  /**
   * When this many bytes are queued in memory for a receiver, the snapshot writer blocks, and soon
   * so do clients that change keys.
   */
  private static final int RELAYED_MAX = 4 << 20;

  /** How long the snapshot writer waits for a stalled receiver before dropping it. */
  private static final long STALL_NANOS_MAX = 5_000_000_000L;

  /** The two handles of the snapshot file: one for appending and one for random reads. */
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

  /**
   * The disk error after which the rest of the snapshot is relayed through memory, or null if there
   * was none. Set under this object's lock.
   */
  private volatile @Nullable IOException diskError;

  private volatile boolean isWhole;
  private volatile @Nullable IOException failure;

  @GuardedBy("this")
  private boolean isWriting = true;

  /**
   * Creates a full sync snapshot; the caller must then call {@link #open}.
   *
   * @param mark the 40 random characters that terminate a transfer of unknown length
   * @param hasRest whether the snapshot has data besides keys and functions
   * @param onClosed runs after the file is deleted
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
   * Creates the snapshot file and unlinks it immediately, so that no crash can leave it behind. Its
   * single writer must call {@link #end}.
   *
   * @param marksEnd whether the first receiver accepts a transfer of unknown length with an EOF
   *     marker
   * @return the reader for the first receiver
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

  /** Returns whether the snapshot has data besides keys and functions. */
  boolean hasRest() {
    return hasRest;
  }

  private void delete() {
    try {
      disk.delete(path);
    } catch (IOException e) { // some operating systems cannot delete open files
      LOG.debug("Cannot delete {} yet: {}", path, e.toString());
    }
  }

  /**
   * Sets the snapshot's replication offset. Call this before sharing the snapshot.
   *
   * @param stop aborts the writer; runs when no receiver needs the snapshot any more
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

  /**
   * Adds a receiver to this snapshot. Returns null if the snapshot has failed or part of it is no
   * longer available.
   */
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

  /** Waits uninterruptibly for the snapshot writer, which is about to finish. */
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

  /** Returns the output to which the snapshot is written. */
  Disk.Output output() {
    return new Disk.Pipe() {
      @Override
      // only one thread writes the snapshot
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
    LOG.warn("A full sync continues as a diskless sync: {}", why.toString());
    diskError = why;
  }

  /**
   * Applies backpressure: waits while a receiver has too much snapshot data queued in memory. The
   * thread that scans the keys calls this while holding no lock.
   */
  void awaitReaders() {
    while (diskError != null && readers.stream().anyMatch(Reader::isBusy)) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
  }

  /** Called when the snapshot is completely written ({@code why} is null) or has failed. */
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

  /** One receiver's handle on the shared snapshot. It must be closed. */
  final class Reader implements AutoCloseable {
    private final boolean marksEnd;

    /**
     * The snapshot chunks that could not be written to disk, to be sent after the file's contents.
     */
    private final Queue<byte[]> relayed = new ConcurrentLinkedQueue<>();

    private final AtomicLong relayedBytes = new AtomicLong();

    /** Whether this receiver has missed a chunk of the snapshot or has been closed. */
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
     * Sends the snapshot as a bulk string without a trailing CRLF, and returns when all of it has
     * been handed to the connection.
     *
     * @param begins runs before the first byte is sent
     * @param timeoutNanos how long the client may go without reading
     * @return the size of the snapshot in bytes
     * @throws IOException if the snapshot has failed or the client has disconnected; the caller
     *     must close the connection
     */
    long sendTo(Session to, Runnable begins, long timeoutNanos) throws IOException {
      while (!isWhole && diskError == null && (!marksEnd || written == 0)) {
        pause(to);
      }
      IOException why = diskError;
      if (!marksEnd && why != null) {
        throw new IOException(
            "the receiver does not support diskless sync: " + why.getMessage(), why);
      }
      begins.run();
      ClientOutput clientOutput = to.output();
      clientOutput.send(Bytes.of(marksEnd ? "$EOF:" + mark + "\r\n" : "$" + written + "\r\n"));
      long before = 0;
      long movedNanos = clock.nanos();
      // Check isWhole first: once the snapshot is complete, no more data is added.
      while (!isWhole || sent < written || !relayed.isEmpty()) {
        long pending = clientOutput.pendingBytes();
        if (pending != before || pending == 0) {
          before = pending;
          movedNanos = clock.nanos();
        } else if (clock.nanos() - movedNanos > timeoutNanos) {
          throw new IOException("the receiver has stopped reading");
        }
        OwnedBytes piece = pending > SENT_MAX ? null : next();
        if (piece == null) {
          pause(to);
        } else {
          sent += piece.length();
          clientOutput.send(piece, () -> true);
        }
      }
      requireUnbroken();
      if (marksEnd) {
        clientOutput.send(Bytes.of(mark));
      }
      return sent;
    }

    /** Returns the next chunk of the snapshot, or null if it has not been written yet. */
    private @Nullable OwnedBytes next() throws IOException {
      // Read diskError before the size: after a disk error, the file no longer grows.
      boolean hasFileEnded = diskError != null;
      long left = written - sent;
      if (left > 0) {
        int length = (int) Math.min(PIECE, left);
        byte[] piece = BufferPool.take(length);
        int n = requireNonNull(file).in.read(sent, piece, 0, length);
        if (n < 0) {
          throw new EOFException("the file of the copy is too short");
        }
        return new OwnedBytes(piece, n, true);
      }
      byte[] piece = hasFileEnded ? relayed.poll() : null;
      relayedBytes.addAndGet(piece == null ? 0 : -piece.length);
      return piece == null ? null : OwnedBytes.wrap(piece);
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
        throw new IOException(
            "the receiver is too slow, and the disk has no space for the snapshot");
      }
    }

    @Override
    public void close() {
      isDropped = true;
      leave(this);
    }
  }

  /** Sleeps briefly, then throws if the client has disconnected or the thread was interrupted. */
  static void awaitMore(Session to) throws IOException {
    LockSupport.parkNanos(WAIT_NANOS);
    if (to.hasLeft() || Thread.currentThread().isInterrupted()) {
      throw new IOException("the client has disconnected");
    }
  }
}
