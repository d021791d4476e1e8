package io.hydrion.persistence.log;

import io.hydrion.memory.BufferPool;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes effects to disk: records are appended to a buffer, written to the end of a file, and
 * synced. Thread-safe.
 *
 * <p>A position counts the bytes appended so far; {@link #append} returns that of its record's end,
 * and whatever holds for a position holds for all earlier ones. It is <em>written</em> when the
 * operating system has the bytes, so that they survive the process, and <em>synced</em> when they
 * survive a power cut. Which of the two a reply waits for depends on the policy ({@link
 * #whenAcknowledged}).
 *
 * <p>After an error of the disk nothing is acknowledged any more; {@link #failure} says why. If the
 * disk was merely full, the log removes a torn record, keeps what is appended, and writes it once
 * there is space. Otherwise, or if those records outgrow their memory, it drops what is appended
 * until a rewrite ({@link #cut}) starts it anew; a sync is never retried on a file whose sync has
 * failed.
 */
public final class AppendLog implements Closeable {
  /*
   * LogBuffer holds records that are not written yet, LogWriter the file; LogHealth knows whether
   * the log works, and LogThreads does the work that callers must not wait for.
   *
   * Three locks, always taken in this order; none is held while a waiter is called.
   *
   *   syncLock    one sync, or one change of file, at a time. Held for as long as the disk takes.
   *   fileLock    writing: the queue of batches, the file. Held during the write system call.
   *   buffer.lock the batches. Held while records are copied into them, and never during I/O.
   *
   * The Journal decides the order of records. The appender is the thread that drains the journal's
   * queue, which may have the records of other threads too.
   *
   * An appender copies its record into the active batch and continues. A writing thread replaces
   * the active batch by a spare one under buffer.lock, and writes it under fileLock only, so that
   * others can append meanwhile. Batches are taken and written under the same fileLock: their order
   * in the file is their order in the buffer. Memory is bounded: an appender that finds the active
   * batch full starts another, and so does a record too long for a batch. From then on, each
   * appender writes the buffer itself before it goes on.
   *
   * A sync writes everything buffered under fileLock, notes the position, and syncs the file
   * without fileLock. syncLock makes it a group commit: callers that arrive during a sync wait for
   * the lock; the first to get it syncs for all of them, and the others find their positions
   * synced.
   *
   * To make groups larger, a thread with several replies to send gathers them for about as long as
   * a sync takes. And a sync should write nothing but data: the file has padding after its end that
   * is overwritten, so that the file system need not journal a new size.
   *
   * Threads that must not block call write(). It writes on the calling thread, which costs less
   * than a handover, unless a sync or a change of file is running, during which the operating
   * system may block writers of the file. Then the writer thread does it, and the caller is
   * notified later. Syncs have their own thread, so that the writer thread can continue if the
   * system lets it. Only when a sync under everysec takes longer than two seconds do writers wait
   * for it, since a power cut must not cost much more than a second of writes.
   *
   * A file rotation begins with a "cut": the active batch is sealed under buffer.lock, and further
   * records belong to the next file. That is quick and may be done while all keys are locked. When
   * the sealed batch has been written, a thread with both other locks syncs the old file, closes it
   * and opens the new one. So no file has any content before its predecessor is synced.
   *
   * After a failure the fields mean: failure, nothing is acknowledged; isStopped, nothing is
   * written; isDropping, nothing is kept. A full disk sets the first two, and writing the queue
   * clears them; a cut waits in the queue, since its snapshot may not fit on the disk. Any other
   * failure sets all three: a cut then clears isDropping; the thread that changes the file clears
   * isStopped, with a file that is not yet part of the log; and failure is cleared when the
   * snapshot of that moment is installed.
   */

  /**
   * The number of buffered bytes at which an appending thread must write the buffer to the file
   * itself.
   */
  // Slightly less than 1 MiB, so that the buffer and its headers fit into one region of the JVM
  // heap.
  static final int BUFFER = (1 << 20) - 1024;

  /**
   * How many batches may wait for space on a full disk: a quarter of the heap. Clients cannot write
   * meanwhile, but a primary's stream, expiry and eviction go on.
   */
  static final long BATCHES_KEPT_MAX = Runtime.getRuntime().maxMemory() / 4 / BUFFER;

  /** The maximum time for which replies are held back to form a larger group commit. */
  private static final long GATHER_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1);

  /**
   * The number of bytes that a caller of {@link #append} must leave free before the record in its
   * array, because they may be overwritten.
   */
  public static final int HEADROOM = 48;

  private final LogDirectory directory;
  private final LogBuffer buffer;
  private final LogHealth health;
  private final LogWriter writer;
  private final LogThreads threads;
  private final LogWaiters waiters = new LogWaiters();
  private volatile FsyncPolicy policy;

  /** A log that has no open file yet; call {@link #resume} or {@link #cut} to start it. */
  public AppendLog(LogDirectory directory, Clock clock, FsyncPolicy policy) {
    this(directory, clock, policy, BUFFER);
  }

  public AppendLog(LogDirectory directory, Clock clock, FsyncPolicy policy, int capacity) {
    this.directory = directory;
    threads = new LogThreads(this, clock);
    buffer = new LogBuffer(directory, clock, capacity);
    health = new LogHealth(buffer, clock, threads);
    writer = new LogWriter(directory, clock, buffer, health, capacity / 4);
    setPolicy(policy);
  }

  // ---- startup and shutdown

  /**
   * Continues the directory's log, which has been loaded, or creates one in an empty directory.
   *
   * @param empty writes the base of an empty log, if the format requires one
   */
  public void resume(SnapshotWriter empty) throws IOException {
    writer.resume(empty);
  }

  /**
   * Prepares an append log that will start with a rewrite ({@link #cut}). An existing log in the
   * directory, which has not been loaded, stays valid until that rewrite is installed.
   *
   * @param from the minimum start position
   */
  public void prepare(long from) throws IOException {
    writer.prepare(from);
  }

  /**
   * Prepares an append log that was loaded but cannot be reopened because the disk is full. It
   * counts as failed until it is rewritten.
   *
   * @throws IOException {@code cause}, if it does not indicate a full disk
   */
  public void prepareAfter(IOException cause) throws IOException {
    if (!OsErrors.isNoSpace(cause)) {
      throw cause;
    }
    prepare(0);
    health.failToBegin(LogFailure.of(LogFailure.Step.ROTATE, cause, false));
  }

  /** Starts the log's own threads; without them the caller has to call {@link #runOnce}. */
  public void start() {
    threads.start();
  }

  /** Writes and syncs everything appended, unless the log has failed, and stops the threads. */
  @Override
  public void close() throws IOException {
    threads.stop();
    buffer.putMarker();
    sync();
    // The first fsync may append a marker that records it in the log file. Fsync again to make that
    // marker durable.
    sync();
    complete();
    try {
      writer.close();
    } finally {
      complete();
    }
  }

  // ---- appending

  /**
   * Appends a record: commands that take effect together, with MULTI and EXEC around several unless
   * the log {@link #keepsRecordsWhole}. The caller holds the locks of the keys concerned, so that
   * the records of one key are in the order of their effects. Normally only copies memory; waits
   * for the file when the buffer is full. Never fails: see {@link #failure}.
   *
   * @param a has {@link #HEADROOM} bytes before the record that may be overwritten
   * @param firstDatabase the database of the first command
   * @param lastDatabase the database of the last command
   * @return the position to wait for
   */
  public long append(byte[] a, int off, int len, int firstDatabase, int lastDatabase) {
    long end = add(a, off, len, firstDatabase, lastDatabase, null);
    writeIfFull();
    return end;
  }

  /** Appends a record that needs no SELECT, because it uses no database or selects one itself. */
  public long append(byte[] a, int off, int len) {
    return append(a, off, len, -1, -1);
  }

  /**
   * Appends a record like {@link #append}, but never waits for file I/O. The caller must then call
   * {@link #writeIfFull}.
   *
   * @param reached the replication offset of the log with this record; null if it is unknown
   */
  long add(
      byte[] a, int off, int len, int first, int last, @Nullable ReplicationOffsetMarker reached) {
    assert len > 0;
    return buffer.fits(len)
        ? buffer.append(a, off, len, first, last, reached)
        : addCopy(a, off, len, Inserts.NONE, first, last, reached);
  }

  /**
   * Buffers a record like {@link #add}, and takes ownership of its array, which is from {@link
   * BufferPool}. A long record can then be written without a copy.
   */
  long addPooled(
      byte[] a, int off, int len, int first, int last, @Nullable ReplicationOffsetMarker reached) {
    if (!buffer.fits(len) && buffer.hasSpaceAround(a, off, len)) {
      return buffer.appendLong(a, off, len, Inserts.NONE, first, last, reached);
    }
    long end = add(a, off, len, first, last, reached);
    BufferPool.release(a);
    return end;
  }

  /**
   * Marks the append log as failed because there was no memory for a record. Returns the position
   * that the reply must wait for.
   */
  long appendGap() {
    health.fail(new LogFailure(LogFailure.Step.OVERFLOW, "no memory for a record", false));
    return buffer.skip();
  }

  /**
   * Copies a record into a write batch of its own. Its large arguments ({@code inserts}) are
   * retained rather than copied.
   */
  long addCopy(
      byte[] a,
      int off,
      int len,
      Inserts inserts,
      int first,
      int last,
      @Nullable ReplicationOffsetMarker reached) {
    int at = buffer.spaceBefore();
    byte[] copy = BufferPool.tryTake(at + len + directory.paddingHead());
    if (copy == null) {
      return appendGap();
    }
    System.arraycopy(a, off, copy, at, len);
    return buffer.appendLong(copy, at, len, inserts.retain(at - off), first, last, reached);
  }

  /** Sets the replication offset of everything appended so far. It is written within a second. */
  void setMarker(ReplicationOffsetMarker reached) {
    buffer.setMarker(reached);
  }

  /** Appends the replication offset that has been set, so that the next write includes it. */
  void putMarker() {
    buffer.putMarker();
  }

  /** Backpressure for appenders: writes the buffer if it has outgrown one batch. */
  void writeIfFull() {
    if (!buffer.isFull()) {
      return;
    }
    awaitSlowSync();
    writer.write(false);
    LogFailure why = health.failure();
    if (why != null && why.heals() && buffer.sealedBatches() > BATCHES_KEPT_MAX) {
      String text = "the buffer is full and " + why.text();
      health.fail(new LogFailure(LogFailure.Step.OVERFLOW, text, false));
    }
  }

  // ---- writing and syncing

  /** Delays each write by this many microseconds, for tests. */
  public void delayWrites(long micros) {
    writer.delayMicros = micros;
  }

  /**
   * Writes everything appended so far, unless that might block: then, and after a failure, it
   * returns false and the log's thread does it. For any thread.
   */
  public boolean write() {
    if (writer.tryWrite(buffer.end()) && health.failure() == null) {
      return true;
    }
    threads.wantWrite();
    return false;
  }

  /**
   * Makes everything appended so far durable. Blocks; several callers share one sync.
   *
   * @return whether the data is now durable
   */
  public boolean sync() {
    return writer.sync(buffer.end());
  }

  /** Under everysec, makes writers wait when a sync takes too long. */
  private void awaitSlowSync() {
    if (policy == FsyncPolicy.EVERYSEC) {
      writer.awaitSlowSync();
    }
  }

  // ---- failures

  /**
   * Calls the listener now and whenever {@link #failure} changes; it must neither call the log nor
   * block.
   */
  public void onFailure(Consumer<@Nullable LogFailure> listener) {
    health.onFailure(listener);
  }

  /**
   * Returns the append log failure that currently prevents writes from being acknowledged, or null
   * if there is none.
   */
  public @Nullable LogFailure failure() {
    return health.failure();
  }

  /** Whether a rewrite has begun that will recover the log from a failure. */
  public boolean isRestarting() {
    return health.isRestarting();
  }

  // ---- rewriting

  /**
   * Directs further records to a new file, for a snapshot of this moment to replace the earlier
   * ones. Quick: may be called with all keys locked. The new file begins in database 0. One rewrite
   * at a time.
   */
  public LogRewrite cut() {
    LogRotation cut = health.cut();
    threads.wantWrite();
    return new LogRewrite(this, cut, directory.temporarySnapshot());
  }

  void install(LogRotation cut, Path snapshot, boolean isRdb) throws IOException {
    writer.write(false);
    if (cut.isRestart) {
      sync();
    }
    IOException early = cut.failure;
    boolean isLost = cut.isRestart ? !health.isRestarting(cut) : health.isBroken();
    if (early != null || !cut.isDone() || isLost) {
      throw new IOException("the append log has failed meanwhile", early);
    }
    try {
      directory.install(snapshot, isRdb, cut.position, cut.isRestart);
    } catch (LogDirectory.CannotBeginException e) {
      throw e;
    } catch (IOException e) {
      health.fail(LogFailure.of(LogFailure.Step.ROTATE, e, false));
      throw e;
    }
    if (cut.isRestart) {
      health.installed(cut);
    }
    directory.clean();
    threads.wantWrite();
  }

  void abandon(LogRotation cut, Path snapshot) {
    writer.write(false); // performs the file rotation, if it is still pending
    if (cut.isRestart && health.isRestarting(cut)) {
      health.fail(
          new LogFailure(
              LogFailure.Step.NOT_STARTED, "the snapshot for the append log failed", false));
    }
    try {
      directory.disk.delete(snapshot);
    } catch (IOException e) {
      // The next rewrite overwrites the leftover snapshot file.
    }
  }

  // ---- waiting for durability

  /**
   * Syncs up to the position of a reply on the calling thread, if the policy requires a sync, the
   * disk is fast, and no other sync is running; for a caller that has nothing else to do meanwhile.
   *
   * @return whether the reply may be sent
   */
  public boolean trySync(long position) {
    return policy == FsyncPolicy.ALWAYS && writer.trySync(position);
  }

  /**
   * Checks whether a log position is as durable as the fsync policy requires for a reply, writing
   * on the calling thread if that suffices.
   *
   * @return true if the reply may be sent; false if the waiter will be notified later
   */
  public boolean whenAcknowledged(long position, LogWaiter waiter) {
    return policy == FsyncPolicy.ALWAYS
        ? whenSynced(position, waiter)
        : whenWritten(position, waiter);
  }

  /**
   * Returns how many nanoseconds to gather replies for a group commit before calling {@link
   * #whenAcknowledged} once for all of them: about the duration of an fsync.
   */
  public long gatherNanos() {
    return policy == FsyncPolicy.ALWAYS ? Math.min(writer.meanSyncNanos(), GATHER_NANOS_MAX) : 0;
  }

  /**
   * Returns whether a log position is durable enough under the fsync policy for its reply to be
   * sent.
   */
  public boolean isAcknowledged(long position) {
    return (policy == FsyncPolicy.ALWAYS ? writer.synced() : writer.written()) >= position
        && health.failure() == null;
  }

  /**
   * Returns true if a log position has been written to the operating system, and so survives a
   * process crash. Otherwise the waiter is notified later.
   */
  public boolean whenWritten(long position, LogWaiter waiter) {
    if (writer.written() >= position && health.failure() == null) {
      return true;
    }
    if (write() && writer.written() >= position) {
      return true;
    }
    waiters.add(position, false, waiter);
    threads.wantWrite();
    return false;
  }

  /**
   * Returns true if a log position has been fsynced, and so survives a power failure. Otherwise the
   * waiter is notified later.
   */
  public boolean whenSynced(long position, LogWaiter waiter) {
    if (writer.synced() >= position && health.failure() == null) {
      return true;
    }
    waiters.add(position, true, waiter);
    if (health.failure() != null) {
      threads.wantWrite();
    } else if (policy != FsyncPolicy.EVERYSEC) {
      threads.wantSync();
    }
    return false;
  }

  private void complete() {
    // Read the written and synced positions before checking for an append log failure. In the other
    // order, a failure between the reads would be missed, and lost writes could be reported as
    // durable.
    long writtenTo = writer.written();
    long syncedTo = writer.synced();
    waiters.complete(writtenTo, syncedTo, health.failure());
  }

  // ---- the log's threads

  /**
   * Runs one cycle of the append log's background work on the calling thread, for a log whose
   * threads were not started.
   *
   * @param isSecond whether the once-per-second sync is also due
   */
  public void runOnce(boolean isSecond) {
    runWriterCycle();
    boolean isWanted = threads.takeSyncWanted();
    if (isWanted || (isSecond && policy != FsyncPolicy.NO)) {
      runSyncCycle();
    }
  }

  void runWriterCycle() {
    awaitSlowSync();
    if (writer.isRotationDue() && health.failure() == null) {
      rotate();
    }
    buffer.putMarker();
    writer.write(health.isRetryDue());
    complete();
  }

  private void rotate() {
    writer.rotationBegun();
    sync(); // sync ahead of the rotation, so that little remains to sync while writers are blocked
    buffer.lock.lock();
    try {
      if (health.failure() == null) {
        buffer.cut(false);
      }
    } finally {
      buffer.lock.unlock();
    }
  }

  void runSyncCycle() {
    if (health.failure() == null || health.isRestarting()) {
      sync();
    }
    complete();
  }

  // ---- settings and statistics

  /** Whether a record is atomic without MULTI and EXEC in it. */
  public boolean keepsRecordsWhole() {
    return directory.keepsRecordsWhole();
  }

  public FsyncPolicy policy() {
    return policy;
  }

  /** Changes the fsync policy. */
  public void policy(FsyncPolicy newPolicy) {
    boolean isAwaited = policy == FsyncPolicy.ALWAYS || newPolicy == FsyncPolicy.ALWAYS;
    setPolicy(newPolicy);
    if (isAwaited) {
      threads.wantSync();
    }
  }

  private void setPolicy(FsyncPolicy newPolicy) {
    policy = newPolicy;
    writer.pads(newPolicy == FsyncPolicy.ALWAYS);
  }

  /** Whether timestamps are written between records ({@code aof-timestamp-enabled}). */
  public void timestamps(boolean isOn) {
    buffer.timestamps(isOn);
  }

  /** Returns the log position after the last appended record. */
  public long appendedPosition() {
    return buffer.end();
  }

  /** The size of the buffers in bytes. */
  public long memory() {
    return 2L * BUFFER;
  }

  /**
   * Returns an ID for the append log's pending or running write or fsync. An ID that stays the same
   * over time reveals hung I/O. Returns 0 if the log is idle or has failed. Takes no lock.
   */
  public long oldestTask() {
    long written = writer.written();
    if (health.failure() != null) {
      return 0;
    }
    return writer.isSyncing() ? -1 - writer.synced() : buffer.end() > written ? 1 + written : 0;
  }

  /** Returns the number of bytes appended but not yet fsynced. */
  public long pendingBytes() {
    return buffer.end() - writer.synced();
  }

  public long writtenPosition() {
    return writer.written();
  }

  /** Returns the position up to which the log is durable; -1 until a rewrite has filled a gap. */
  public long syncedPosition() {
    long synced = writer.synced();
    LogFailure why = health.failure();
    return why == null || why.heals() ? synced : -1;
  }

  /** How long all writes have taken, in nanoseconds. */
  public long writingNanos() {
    return writer.writingNanos();
  }

  /** How often writers had to wait for a sync that took more than two seconds. */
  public long delayedSyncs() {
    return writer.delayedSyncs();
  }

  /** Whether a sync is running. */
  public boolean isSyncing() {
    return writer.isSyncing();
  }

  public LogDirectory directory() {
    return directory;
  }
}
