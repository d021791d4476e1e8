package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.BufferPool;
import io.hydrion.util.AdaptiveLock;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The records of a log that have not been written to the file yet, in batches. Thread-safe; {@link
 * AppendLog} explains the locks.
 */
final class LogBuffer {
  /*
   * A batch ends with the replication offset of its last record, so that the log has an exact
   * offset wherever a crash cuts it. That requires a batch to be loaded whole or not at all. An AOF
   * has a checksum for each batch. In a format with a header for each record, the records up to the
   * offset marker share one header.
   */
  /**
   * The result of {@link #appendMark} when no fsync marker was appended, for example because the
   * write buffer is full.
   */
  static final long FULL = -1;

  private static final VarHandle APPENDED;

  static {
    try {
      APPENDED = MethodHandles.lookup().findVarHandle(LogBuffer.class, "appended", long.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  final ReentrantLock lock = new AdaptiveLock();

  private final LogDirectory directory;
  private final Clock clock;
  private final int head;
  private final int capacity;

  @GuardedBy("lock")
  private LogBatch active;

  @GuardedBy("lock")
  private final ArrayDeque<LogBatch> sealed = new ArrayDeque<>();

  @GuardedBy("lock")
  private @Nullable LogBatch spare;

  /**
   * Whether appended records are discarded instead of buffered, as they are before the append log
   * starts and after a failure that needs a rewrite.
   */
  @GuardedBy("lock")
  private boolean isDropping = true;

  @GuardedBy("lock")
  private long lastSecond;

  /** The database of the last record; -1: the file has none yet. */
  @GuardedBy("lock")
  private int database = -1;

  /** The replication offset of everything appended; null if it is unknown or already buffered. */
  @GuardedBy("lock")
  private @Nullable ReplicationOffsetMarker marker;

  /** The index in the active batch of the header that further records share, or -1. */
  @GuardedBy("lock")
  private int sharedHead = -1;

  /** The log position after the last appended record. Written under {@link #lock}. */
  private long appended;

  /**
   * The number of pending file rotations. While any is pending, only threads that may rotate the
   * file write to it.
   */
  private final AtomicInteger openCuts = new AtomicInteger();

  private volatile boolean hasTimestamps;

  /** Whether the log has offset markers, so that one may follow even a record without an offset. */
  private volatile boolean hasMarkers;

  /** Whether the unwritten records exceed one batch. Written under {@link #lock}. */
  private volatile boolean isFull;

  /** The memory that the sealed batches hold. */
  @GuardedBy("lock")
  private long sealedBytes;

  LogBuffer(LogDirectory directory, Clock clock, int capacity) {
    this.directory = directory;
    this.clock = clock;
    this.capacity = capacity;
    head = directory.recordHead();
    active = newBatch();
    spare = newBatch();
  }

  private LogBatch newBatch() {
    int from = directory.batchHead();
    // A batch may overflow by two markers: one from putMarker(), and one when it is sealed.
    int overflow = 2 * (head + ReplicationOffsetMarker.LENGTH_MAX);
    byte[] bytes = BufferPool.take(from + capacity + overflow + directory.paddingHead());
    return new LogBatch(bytes, from, from + capacity);
  }

  void timestamps(boolean isOn) {
    hasTimestamps = isOn && directory.hasTimestamps();
  }

  /** The position after everything appended; for any thread. */
  long end() {
    return (long) APPENDED.getAcquire(this);
  }

  /** Whether records have outgrown a batch, and are still waiting to be written. */
  boolean isFull() {
    return isFull;
  }

  /** The memory of the records that wait to be written, in units of a batch's capacity. */
  long sealedBatches() {
    lock.lock();
    try {
      return sealedBytes / capacity;
    } finally {
      lock.unlock();
    }
  }

  // ---- appending

  /**
   * Returns the maximum buffer space that a log record of this length needs, including its header
   * and a prepended SELECT.
   */
  private int needed(int len) {
    return len + head + AppendLog.HEADROOM;
  }

  /** Whether a record fits into an empty batch. */
  boolean fits(int len) {
    return needed(len) <= capacity;
  }

  /**
   * Adds a record that {@link #fits}.
   *
   * @param reached the replication offset of the log with this record; null if it is unknown
   * @return the position after it
   */
  long append(
      byte[] a, int off, int len, int first, int last, @Nullable ReplicationOffsetMarker reached) {
    boolean sharesHead = reached != null || hasMarkers;
    int sum = sharesHead ? 0 : directory.recordSum(a, off, len);
    int needed = needed(len);
    lock.lock();
    try {
      if (isDropping) {
        return advance(len + head);
      }
      if (hasTimestamps) {
        beginSecond();
      }
      if (active.free() < needed) {
        seal(null);
        isFull = true;
      }
      LogBatch batch = active;
      int before = batch.to;
      if (sharesHead) {
        shareHead();
      }
      put(batch, a, off, len, sum, first, last);
      marker = reached;
      return advance(batch.to - before);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns how many free bytes {@link #appendLong} needs before a record in its array, to prepend
   * headers in place.
   */
  int spaceBefore() {
    return directory.batchHead() + head + AppendLog.HEADROOM;
  }

  /**
   * Returns whether a record's array has enough space around it for the headers, so that it can be
   * written as a batch without copying.
   */
  boolean hasSpaceAround(byte[] a, int off, int len) {
    return off >= spaceBefore() && a.length - off - len >= directory.paddingHead();
  }

  /**
   * Advances the log position for a record that could not be buffered, and returns the new
   * position.
   */
  long skip() {
    lock.lock();
    try {
      return advance(1);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Queues a long log record as a separate write batch, without copying it. The caller should write
   * the batch soon.
   *
   * @param a a pooled array with the record, which the batch returns to the pool; see {@link
   *     #hasSpaceAround}
   * @param inserts the record's large arguments stored outside the array, which the batch releases
   */
  long appendLong(
      byte[] a,
      int off,
      int len,
      Inserts inserts,
      int first,
      int last,
      @Nullable ReplicationOffsetMarker reached) {
    int sum = directory.recordSum(inserts.pieces(a, off, off + len));
    int inserted = (int) inserts.length();
    lock.lock();
    try {
      if (isDropping) {
        BufferPool.release(a);
        inserts.release();
        return advance(len + inserted + head);
      }
      if (hasTimestamps) {
        beginSecond();
      }
      seal(null);
      int start = needsSelect(first) ? Journal.putSelect(a, off, first) : off;
      LogBatch own = new LogBatch(a, start - head, off + len);
      own.to = off + len;
      own.inserts = inserts;
      own.second = active.second;
      active.second = 0;
      if (head != 0) {
        sum = start == off ? sum : directory.recordSum(inserts.pieces(a, start, own.to));
        directory.putRecordHead(a, own.from, own.to - start + inserted, sum);
      }
      database = last;
      own.end = advance(own.to - own.from + inserted);
      sealed.add(own);
      sealedBytes += own.memory();
      isFull = true;
      marker = reached;
      endWithMarker();
      return end();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sets the replication offset of everything appended so far. It is written with the next batch,
   * unless a record with a later offset follows.
   */
  void setMarker(ReplicationOffsetMarker reached) {
    lock.lock();
    try {
      marker = isDropping ? null : reached;
    } finally {
      lock.unlock();
    }
  }

  /** Appends the replication offset now, so that it is written even if no record follows. */
  void putMarker() {
    lock.lock();
    try {
      if (active.free() >= 0) { // otherwise it is appended when the batch is sealed
        endWithMarker();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Makes the records from here to the next offset marker share one header. */
  @GuardedBy("lock")
  private void shareHead() {
    if (sharedHead < 0) {
      sharedHead = active.to;
      active.to += head;
    }
  }

  /** Appends the replication offset, if it is known, and completes the shared header. */
  @GuardedBy("lock")
  private void endWithMarker() {
    LogBatch batch = active;
    ReplicationOffsetMarker reached = marker;
    if (reached != null) {
      int before = batch.to;
      shareHead();
      batch.to = reached.put(batch.bytes, batch.to);
      advance(batch.to - before);
      marker = null;
      if (!hasMarkers) {
        hasMarkers = true;
      }
    }
    if (sharedHead >= 0) {
      int from = sharedHead + head;
      int len = batch.to - from;
      directory.putRecordHead(
          batch.bytes, sharedHead, len, directory.recordSum(batch.bytes, from, len));
      sharedHead = -1;
    }
  }

  /**
   * Appends a marker that records how far the append log has been fsynced, if the format uses such
   * markers and the write buffer has space.
   *
   * @return the position that a later fsync must exceed to need a new marker, or {@link #FULL} if
   *     no marker was added
   */
  long appendMark(long synced) {
    lock.lock();
    try {
      if (active.free() < 0) {
        return FULL;
      }
      if (sharedHead >= 0 && head != 0) {
        endWithMarker(); // the mark is a record of its own
      }
      byte[] mark = directory.syncMark(synced, appended);
      int size = mark.length + head;
      if (mark.length == 0 || isDropping || active.free() < size) {
        return FULL;
      }
      put(active, mark, 0, mark.length, directory.recordSum(mark, 0, mark.length));
      boolean isNext = appended == synced;
      long end = advance(size);
      // This marker only records that the append log is durable up to `synced`. If records were
      // appended after that position, the next fsync must add another marker for them.
      return isNext ? end : synced;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private boolean needsSelect(int first) {
    return first >= 0 && first != database;
  }

  @GuardedBy("lock")
  private void put(LogBatch batch, byte[] a, int off, int len, int sum, int first, int last) {
    if (needsSelect(first)) {
      int from = Journal.putSelect(a, off, first);
      int n = off + len - from;
      put(batch, a, from, n, directory.recordSum(a, from, n));
    } else {
      put(batch, a, off, len, sum);
    }
    database = last;
  }

  @GuardedBy("lock")
  private void put(LogBatch batch, byte[] a, int off, int len, int sum) {
    int at = batch.to;
    if (head != 0 && sharedHead < 0) {
      directory.putRecordHead(batch.bytes, at, len, sum);
      at += head;
    }
    System.arraycopy(a, off, batch.bytes, at, len);
    batch.to = at + len;
  }

  /**
   * Starts a new batch at the first record of each second, so that the AOF can be truncated at that
   * timestamp. This is skipped while other batches wait to be written, so a second may get no
   * timestamp.
   */
  @GuardedBy("lock")
  private void beginSecond() {
    long second = clock.millis() / 1000;
    if (second != lastSecond && (active.isEmpty() || sealed.isEmpty())) {
      lastSecond = second;
      seal(null);
      active.second = second;
    }
  }

  @GuardedBy("lock")
  private long advance(int bytes) {
    long end = appended + bytes;
    APPENDED.setRelease(this, end);
    return end;
  }

  // ---- taking batches

  /** The next batch to write, closed to further records; null when there is nothing. */
  @Nullable LogBatch take() {
    lock.lock();
    try {
      if (sealed.isEmpty()) {
        seal(null);
      }
      LogBatch next = sealed.poll();
      sealedBytes -= next == null ? 0 : next.memory();
      return next;
    } finally {
      lock.unlock();
    }
  }

  /** Recycles the buffer of a batch that has been written. */
  void recycle(LogBatch batch) {
    batch.releaseInserts();
    lock.lock();
    try {
      if (isFull && sealed.isEmpty()) {
        isFull = false;
      }
      if (batch.capacity() != capacity || batch.from != directory.batchHead()) {
        BufferPool.release(batch.bytes);
        return;
      }
      batch.clear();
      if (spare != null) {
        BufferPool.release(spare.bytes);
      }
      spare = batch;
    } finally {
      lock.unlock();
    }
  }

  /** Closes the active batch, so that further records go to another one. */
  @GuardedBy("lock")
  private void seal(@Nullable LogRotation cut) {
    endWithMarker();
    LogBatch batch = active;
    if (batch.isEmpty() && cut == null) {
      return;
    }
    batch.end = appended;
    batch.cut = cut;
    sealed.add(batch);
    sealedBytes += batch.memory();
    LogBatch next = spare;
    spare = null;
    active = next != null ? next : newBatch();
  }

  // ---- restarting

  /** Sets the position of the next record. */
  @GuardedBy("lock")
  void begin(long position) {
    APPENDED.setRelease(this, position);
  }

  /** Resumes buffering appended records instead of dropping them. */
  @GuardedBy("lock")
  void keep() {
    isDropping = false;
  }

  /** Drops the active batch and all further records. */
  @GuardedBy("lock")
  void drop() {
    isDropping = true;
    clearActive();
  }

  /** Drops everything that has not been written. */
  @GuardedBy("lock")
  void clear() {
    sealed.forEach(this::forget);
    sealed.clear();
    sealedBytes = 0;
    clearActive();
  }

  @GuardedBy("lock")
  private void clearActive() {
    active.clear();
    marker = null;
    sharedHead = -1;
    isFull = false;
  }

  /** Directs further records to another file, which starts without a selected database. */
  @GuardedBy("lock")
  LogRotation cut(boolean isRestart) {
    endWithMarker();
    LogRotation cut = new LogRotation(appended, isRestart);
    lastSecond = 0;
    database = -1;
    openCuts.incrementAndGet();
    seal(cut);
    return cut;
  }

  boolean hasOpenCuts() {
    return openCuts.get() > 0;
  }

  /** Called when a file rotation has completed or failed. */
  void done(LogRotation cut) {
    cut.done();
    openCuts.decrementAndGet();
  }

  /**
   * Discards a batch that will not be written, and fails the file rotation that follows it, if any.
   */
  void forget(LogBatch batch) {
    batch.releaseInserts();
    LogRotation cut = batch.cut;
    if (cut != null) {
      cut.failure = new IOException("the append log has failed");
      done(cut);
    }
  }
}
