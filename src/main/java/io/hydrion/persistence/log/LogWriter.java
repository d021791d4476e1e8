package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.BufferPool;
import io.hydrion.util.AdaptiveLock;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Writes the batches of a log to the end of its file, syncs the file, and rotates files.
 * Thread-safe: writing and syncing have a lock each ({@link AppendLog} explains the locks).
 */
final class LogWriter {
  /*
   * On ext4, fdatasync takes about 170 µs after an append, and 100 µs after an overwrite. So while
   * replies wait for syncs, records overwrite padding at the end of the file.
   */

  /** The size of the array through which large arguments are copied to the file. */
  private static final int PASSING_BYTES = 256 * 1024;

  private static final long SLOW_SYNC_NANOS = TimeUnit.SECONDS.toNanos(2);

  /**
   * The longest average fsync time at which a thread with other work still syncs inline, instead of
   * leaving it to the sync thread.
   */
  private static final long QUICK_SYNC_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private static final int SYNCS_OF_MEAN = 8;

  private final LogDirectory directory;
  private final Clock clock;
  private final LogBuffer buffer;
  private final LogHealth health;

  private final ReentrantLock syncLock = new ReentrantLock();
  private final ReentrantLock fileLock = new AdaptiveLock();

  /** Batches taken from the buffer that could not be written yet. */
  @GuardedBy("fileLock")
  private final ArrayDeque<LogBatch> queue = new ArrayDeque<>();

  @GuardedBy("fileLock")
  private Disk.@Nullable Output file;

  @GuardedBy("fileLock")
  private long fileSize;

  /**
   * The number of padding bytes by which the append log file is extended at a time, to preallocate
   * space for records.
   */
  private final int paddingSize;

  /**
   * The filler bytes that preallocate space at the end of the append log file; null until first
   * used.
   */
  @GuardedBy("fileLock")
  private byte @Nullable [] padding;

  /**
   * The file offset at which the space preallocated for future records ends, or 0 if there is none.
   */
  @GuardedBy("fileLock")
  private long paddedTo;

  private volatile boolean pads;

  /** A file rotation to perform before the next batch is written, or null. */
  @GuardedBy("fileLock")
  private @Nullable LogRotation due;

  /**
   * The append log position that an fsync must exceed before another marker is appended to record
   * the fsync. Guarded by syncLock.
   */
  private long markEnd;

  private volatile long written;
  private volatile long synced;

  /** How many bytes of the current file are synced. */
  private volatile long syncedSize;

  /** The moving average of the duration of a sync; guarded by syncLock. */
  private volatile long meanSyncNanos;

  /** When the current sync began; 0: none. */
  private volatile long syncStartedNanos;

  private volatile boolean isRotationDue;

  /** The total time of all writes. */
  private volatile long writingNanos;

  /** An artificial delay of each write. */
  volatile long delayMicros;

  private final AtomicLong delayed = new AtomicLong();
  private volatile long delayedSyncNanos;

  LogWriter(LogDirectory directory, Clock clock, LogBuffer buffer, LogHealth health, int padding) {
    paddingSize = padding;
    this.directory = directory;
    this.clock = clock;
    this.buffer = buffer;
    this.health = health;
  }

  /** Turns padding on or off, if the format has it. */
  void pads(boolean does) {
    pads = does;
  }

  /** Returns the log position up to which data has been written to the operating system. */
  long written() {
    return written;
  }

  /** Returns the log position up to which data has been fsynced. */
  long synced() {
    return synced;
  }

  boolean isSyncing() {
    return syncStartedNanos != 0;
  }

  /** About how long a sync takes. */
  long meanSyncNanos() {
    return meanSyncNanos;
  }

  /** How long all writes have taken. */
  long writingNanos() {
    return writingNanos;
  }

  /** How often a thread had to wait for a slow sync. */
  long delayedSyncs() {
    return delayed.get();
  }

  /** Returns whether the log file is large enough to be rotated. */
  boolean isRotationDue() {
    return isRotationDue;
  }

  void rotationBegun() {
    isRotationDue = false;
  }

  // ---- startup and shutdown

  /**
   * Reopens the loaded append log for writing, or creates an empty one; see {@link
   * AppendLog#resume}.
   */
  void resume(SnapshotWriter empty) throws IOException {
    syncLock.lock();
    fileLock.lock();
    try {
      Disk.Output out = directory.resume(empty);
      file = out;
      fileSize = out.size();
      // Fsync the reopened file: if the previous server process was killed, its last writes may
      // still be only in the page cache.
      out.sync();
      syncedSize = fileSize;
      directory.currentSize(fileSize);
      buffer.lock.lock();
      try {
        begin(directory.position());
        health.begin();
      } finally {
        buffer.lock.unlock();
      }
      markEnd = 0; // Force a marker to be appended that records the fsync of the reopened file.
      mark(synced);
      writeOut(false, false);
    } finally {
      fileLock.unlock();
      syncLock.unlock();
    }
  }

  /** Prepares an append log that will start with a rewrite; see {@link AppendLog#prepare}. */
  void prepare(long from) throws IOException {
    syncLock.lock();
    try {
      directory.open();
      fileLock.lock();
      buffer.lock.lock();
      try {
        begin(Math.max(from, directory.position()));
      } finally {
        buffer.lock.unlock();
        fileLock.unlock();
      }
    } finally {
      syncLock.unlock();
    }
  }

  @GuardedBy("buffer.lock")
  private void begin(long position) {
    buffer.begin(position);
    setPositions(position);
  }

  private void setPositions(long position) {
    assert syncLock.isHeldByCurrentThread() && fileLock.isHeldByCurrentThread();
    written = position;
    synced = position;
    markEnd = position;
  }

  void close() throws IOException {
    fileLock.lock();
    try {
      boolean isWell = health.failure() == null;
      health.close();
      Disk.Output open = file;
      file = null;
      if (open != null) {
        try (open) {
          if (isWell) {
            trim(open);
            markSynced(open);
          }
        }
      }
    } finally {
      fileLock.unlock();
    }
  }

  @GuardedBy("fileLock")
  private void markSynced(Disk.Output out) throws IOException {
    try {
      if (syncedSize == fileSize) {
        directory.markSynced(out);
      }
    } catch (IOException e) {
      out.truncate(fileSize); // the log is complete without the marker, for example on a full disk
    }
  }

  // ---- writing

  /**
   * Writes up to a position, unless that might block because a sync or a change of file is running,
   * or the log has failed.
   *
   * @return whether everything up to there is written
   */
  boolean tryWrite(long target) {
    if (written >= target) {
      return true;
    }
    if (isSyncing() || buffer.hasOpenCuts() || health.isStopped()) {
      return false;
    }
    fileLock.lock();
    try {
      writeOut(false, false);
    } finally {
      fileLock.unlock();
    }
    return written >= target;
  }

  /**
   * Writes the buffered records, and performs any pending file rotations.
   *
   * @param mayHeal whether to retry after the disk was full
   */
  void write(boolean mayHeal) {
    boolean mayChange = buffer.hasOpenCuts();
    if (mayChange) {
      syncLock.lock();
    }
    try {
      fileLock.lock();
      try {
        writeOut(mayChange, mayHeal);
      } finally {
        fileLock.unlock();
      }
    } finally {
      if (mayChange) {
        syncLock.unlock();
      }
    }
  }

  /**
   * Writes all batches that were appended before this call.
   *
   * @param mayChange whether syncLock is also held, which allows file rotations
   */
  @GuardedBy("fileLock")
  private void writeOut(boolean mayChange, boolean mayHeal) {
    assert fileLock.isHeldByCurrentThread();
    long target = buffer.end();
    while (true) {
      LogRotation cut = due;
      if (cut != null) {
        if (!mayChange) {
          return;
        }
        due = null;
        change(cut);
      }
      if (health.hasRestart()) {
        if (!mayChange) {
          return;
        }
        dropQueue();
      } else if (health.isStopped() && !mayHeal) {
        return;
      }
      LogBatch batch = queue.peek();
      if (batch == null) {
        batch = written >= target && !buffer.hasOpenCuts() ? null : buffer.take();
        if (batch == null) {
          return;
        }
        queue.add(batch);
      }
      LogRotation then = batch.cut;
      if (then != null && then.isRestart) {
        due = then;
        queue.remove(batch);
      } else if (writeBatch(batch)) {
        written = batch.end;
        due = then;
        queue.remove(batch);
        buffer.recycle(batch);
      } else {
        return;
      }
    }
  }

  /**
   * Drops the batches that a failure left unwritten. The snapshot of the recovery rewrite contains
   * their changes.
   */
  @GuardedBy("fileLock")
  private void dropQueue() {
    queue.forEach(buffer::forget);
    queue.clear();
  }

  @GuardedBy("fileLock")
  private boolean writeBatch(LogBatch batch) {
    Disk.Output out = file;
    assert out != null;
    if (batch.isEmpty()) {
      return true;
    }
    long began = System.nanoTime();
    delay(began);
    List<ByteBuffer> records = batch.inserts.pieces(batch.bytes, batch.from, batch.to);
    int from = directory.putBatchHead(batch.bytes, batch.from, records, syncedSize, batch.second);
    int len = batch.to - from + (int) batch.inserts.length();
    try {
      int head = putPaddingHead(out, batch, len);
      int rest = batch.inserts.isEmpty() ? from : writeUpToLastPiece(out, batch, from);
      out.write(batch.bytes, rest, batch.to - rest + head, batch.to - rest);
    } catch (IOException e) {
      boolean heals = OsErrors.isNoSpace(e) && truncateTornTail(out);
      health.fail(LogFailure.of(LogFailure.Step.WRITE, e, heals));
      return false;
    }
    writingNanos = writingNanos + System.nanoTime() - began;
    fileSize += len;
    directory.currentSize(fileSize);
    if (directory.isFull(fileSize)) {
      isRotationDue = true;
    }
    if (health.isStopped()) {
      health.recovered();
    }
    return true;
  }

  /**
   * Writes a batch of log records up to the end of its last large argument, which is stored outside
   * the batch's array. Returns the array index of the first byte that is still unwritten.
   */
  private static int writeUpToLastPiece(Disk.Output out, LogBatch batch, int from)
      throws IOException {
    List<ByteBuffer> pieces = batch.inserts.pieces(batch.bytes, from, batch.to);
    int rest = pieces.removeLast().position();
    byte[] passing = BufferPool.take(PASSING_BYTES);
    int filled = 0;
    for (ByteBuffer piece : pieces) {
      while (piece.hasRemaining()) {
        if (filled == PASSING_BYTES) {
          out.write(passing, 0, filled);
          filled = 0;
        }
        int n = Math.min(piece.remaining(), PASSING_BYTES - filled);
        piece.get(passing, filled, n);
        filled += n;
      }
    }
    out.write(passing, 0, filled);
    BufferPool.release(passing);
    return rest;
  }

  /** Writes a new header for the remaining padding after a batch; returns its length. */
  @GuardedBy("fileLock")
  private int putPaddingHead(Disk.Output out, LogBatch batch, int len) throws IOException {
    int head =
        pads ? directory.putPaddingHead(batch.bytes, batch.to, paddedTo - fileSize - len) : -1;
    if (head < 0) {
      renewPadding(out, len);
      head = directory.putPaddingHead(batch.bytes, batch.to, paddedTo - fileSize - len);
    }
    return Math.max(head, 0);
  }

  /**
   * Preallocates space in the append log file by appending padding, so that later fsyncs need not
   * update the file size and are faster. This is done only if replies wait for fsyncs.
   */
  @GuardedBy("fileLock")
  private void renewPadding(Disk.Output out, int len) throws IOException {
    if (!pads || len > paddingSize / 2) {
      trim(out);
      return;
    }
    byte[] bytes = padding;
    if (bytes == null) {
      bytes = directory.padding(paddingSize);
      padding = bytes;
    }
    paddedTo = fileSize + bytes.length;
    try {
      out.write(bytes, 0, bytes.length, 0);
    } catch (IOException e) {
      paddedTo = 0;
      // Preallocating file space failed. Undo it and continue, because the disk may still have
      // space for the record itself.
      out.truncate(fileSize);
    }
  }

  /** Truncates the unused preallocated space (padding) at the end of the append log file. */
  @GuardedBy("fileLock")
  private void trim(Disk.Output out) throws IOException {
    if (fileSize < paddedTo) {
      paddedTo = 0;
      out.truncate(fileSize);
    }
  }

  private void delay(long began) {
    long end = began + TimeUnit.MICROSECONDS.toNanos(delayMicros);
    for (long left; delayMicros > 0 && (left = end - System.nanoTime()) > 0; ) {
      LockSupport.parkNanos(left);
    }
  }

  /** Removes the part of a batch that a failed write may have left; all before it stays. */
  @GuardedBy("fileLock")
  private boolean truncateTornTail(Disk.Output out) {
    if (health.isRestarting()) {
      return false;
    }
    try {
      out.truncate(fileSize);
      paddedTo = 0;
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  // ---- syncing

  /**
   * Syncs up to a position, unless that might take long because the disk is slow, another sync or a
   * change of file is running, or the log has failed.
   *
   * @return whether everything up to there is synced
   */
  boolean trySync(long target) {
    if (meanSyncNanos > QUICK_SYNC_NANOS
        || buffer.hasOpenCuts()
        || health.isStopped()
        || !syncLock.tryLock()) {
      return false;
    }
    try {
      return sync(target);
    } finally {
      syncLock.unlock();
    }
  }

  /** Syncs up to a position; several callers share one sync. Returns whether it is synced. */
  boolean sync(long target) {
    syncLock.lock();
    try {
      if (synced >= target) {
        return health.failure() == null;
      }
      Disk.Output out;
      long size;
      long upTo;
      fileLock.lock();
      try {
        writeOut(true, false);
        out = file;
        size = fileSize;
        upTo = written;
        if (out == null || health.isBroken()) {
          return false;
        }
        syncStartedNanos = clock.nanos() | 1;
      } finally {
        fileLock.unlock();
      }
      try {
        out.sync();
        long took = clock.nanos() - syncStartedNanos;
        meanSyncNanos = meanSyncNanos + (took - meanSyncNanos) / SYNCS_OF_MEAN;
      } catch (IOException e) {
        health.fail(LogFailure.of(LogFailure.Step.SYNC, e, false));
        return false;
      } finally {
        syncStartedNanos = 0;
      }
      syncedSize = size;
      synced = upTo;
      mark(upTo);
      return upTo >= target && health.failure() == null;
    } finally {
      syncLock.unlock();
    }
  }

  /**
   * Appends a marker that records an fsync, unless that fsync covered nothing but the previous
   * marker.
   */
  private void mark(long upTo) {
    assert syncLock.isHeldByCurrentThread();
    if (upTo > markEnd) {
      long end = buffer.appendMark(upTo);
      markEnd = end == LogBuffer.FULL ? markEnd : end;
    }
  }

  /**
   * Waits for the running fsync if it has taken more than two seconds, to limit the writes that a
   * power failure can lose.
   */
  void awaitSlowSync() {
    long started = syncStartedNanos;
    if (started == 0 || clock.nanos() - started < SLOW_SYNC_NANOS) {
      return;
    }
    if (delayedSyncNanos != started) {
      delayedSyncNanos = started;
      delayed.incrementAndGet();
    }
    syncLock.lock();
    try {
      // Acquiring the lock means that the fsync has finished.
    } finally {
      syncLock.unlock();
    }
  }

  // ---- file rotation

  /**
   * Closes the log file and opens the next one. A rotation that fails early leaves the current file
   * unchanged.
   */
  @GuardedBy("fileLock")
  private void change(LogRotation cut) {
    assert syncLock.isHeldByCurrentThread();
    try {
      if (health.isStopped() && !cut.isRestart) {
        cut.failure = new IOException("the append log has failed");
        return;
      }
      if (cut.isRestart) {
        closeQuietly(file); // the new file may get the name of this abandoned one
        file = null;
      }
      Disk.Output old = file;
      if (old != null) {
        trim(old);
        old.sync();
        synced = written;
        syncedSize = fileSize;
      }
      Disk.Output next = directory.begin(cut.position, cut.isRestart);
      file = next;
      fileSize = next.size();
      paddedTo = 0;
      syncedSize = fileSize;
      if (cut.isRestart) {
        queue.clear();
        setPositions(cut.position);
        health.restarted();
      }
      isRotationDue = false;
      closeQuietly(old);
    } catch (LogDirectory.CannotBeginException e) {
      cut.failure = e;
      if (cut.isRestart) {
        health.fail(LogFailure.of(LogFailure.Step.ROTATE, e, false));
      }
    } catch (IOException e) {
      cut.failure = e;
      health.fail(LogFailure.of(LogFailure.Step.ROTATE, e, false));
    } finally {
      buffer.done(cut);
    }
  }

  /**
   * Closes a file that is complete and synced, or given up: a failure to close it does not matter.
   */
  private static void closeQuietly(Disk.@Nullable Output out) {
    if (out != null) {
      try {
        out.close();
      } catch (IOException e) {
        // The file is already synced or abandoned, so a failed close is harmless.
      }
    }
  }
}
