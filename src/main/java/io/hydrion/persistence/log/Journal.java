package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.BufferPool;
import io.hydrion.util.AdaptiveLock;
import io.hydrion.util.Bytes;
import io.hydrion.util.PaddedLong;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All changes to keys as a stream of commands in one total order, with several readers; the append
 * log is one. Thread-safe.
 *
 * <p>A record is one command, or several between MULTI and EXEC that take effect together. {@link
 * #offset} counts the bytes of all records, as Redis's replication offset does. While nobody but
 * the append log reads them, each record counts as one.
 */
public final class Journal {
  /*
   * Appenders hold the locks of a record's keys, so the records of one key are in the order of
   * their effects. Small records of clients' commands are staged in a queue, without a lock, and
   * reach the readers together at the end of their thread's batch of commands. Whoever takes
   * the lock or asks for an offset drains the queue first, so a staged record counts as appended for
   * all purposes.
   *
   * The lock is held while the readers copy records, but never while a file is written: a writer
   * that finds the log's buffer full writes it afterwards. A thread that holds a lock of the append
   * log never waits for this one.
   *
   * Each record goes to the append log together with the replication offset that the log has then
   * reached. On a primary that is the current offset, since a record reaches the readers and the log
   * under one lock. A replica first relays a command and then logs its effects, so only that record
   * has an offset. When in doubt, a record has none: a crash just then costs a full sync.
   */
  private static final Logger LOGGER = LoggerFactory.getLogger(Journal.class);
  private static final byte[] SELECT = Bytes.of("*2\r\n$6\r\nSELECT\r\n$");
  private static final byte[] MULTI = Bytes.of("*1\r\n$5\r\nMULTI\r\n");
  private static final byte[] EXEC = Bytes.of("*1\r\n$4\r\nEXEC\r\n");

  /**
   * The array index at which a journal record's commands begin. The bytes before it are reserved
   * for headers that are prepended in place.
   */
  public static final int HEAD = 192;

  /** How much free space a record needs after its commands, in bytes. */
  public static final int TAIL = 64;

  /**
   * Bit flags for the destinations of a record, numbered as in {@code redis.set_repl}: the append
   * log, and the other readers such as replicas.
   */
  public static final int LOG = 1;

  public static final int READERS = 2;
  public static final int ALL = LOG | READERS;

  /** A flag for a record with the effects of the primary's commands that were relayed last. */
  public static final int RELAYED = 4;

  /** Receives the records in order. */
  @FunctionalInterface
  public interface Reader {
    /**
     * Called before the first journal record, and after a {@linkplain Journal#appendGap record was
     * lost}.
     *
     * @param offset the {@link Journal#offset} at that moment
     */
    default void begin(long offset) {}

    /**
     * Takes one or more whole records; the array is valid only during the call. Must be quick: all
     * writes wait for it.
     *
     * @param offset the {@link Journal#offset} after the record
     */
    void take(byte[] a, int off, int len, long offset);

    /**
     * Receives a journal record whose large arguments are stored outside its array. The reader may
     * retain their memory spans.
     */
    default void take(byte[] a, int off, int len, Inserts inserts, long offset) {
      ByteBuffer whole = ByteBuffer.allocate(len + (int) inserts.length());
      inserts.pieces(a, off, off + len).forEach(whole::put);
      take(whole.array(), 0, whole.capacity(), offset);
    }
  }

  private final ReentrantLock lock = new AdaptiveLock();
  private final StagingQueue staged = new StagingQueue();
  private final StagingQueue.Sink sink = this::takeStaged;
  private final List<Reader> readers = new CopyOnWriteArrayList<>();
  private volatile @Nullable AppendLog log;
  private volatile boolean isIncomplete;
  private volatile boolean isRead;
  private final PaddedLong offset = new PaddedLong();

  /** The append log's position after the last record; 0 without one. */
  private final PaddedLong logPosition = new PaddedLong();

  /**
   * Whether the journal's readers receive the primary's replication stream instead of this server's
   * own records.
   */
  @GuardedBy("lock")
  private boolean isFollowing;

  /** The database of the last record, or -1 if the next record needs a SELECT. */
  @GuardedBy("lock")
  private int database = -1;

  /** The database that is selected in the stream while {@link #database} is -1. */
  @GuardedBy("lock")
  private int selectedBefore;

  @GuardedBy("lock")
  private boolean areSignalsPaused;

  /** A range of replication offsets. */
  private record Range(long from, long to) {
    static final Range NONE = new Range(-1, -1);
  }

  /**
   * The offset range of the latest run of replicated commands that change no key, such as pings.
   */
  private volatile Range lastNoOpRange = Range.NONE;

  private volatile LongFunction<String> replicationId = at -> "";

  /** The number of reasons why the data in the append log may not match the offset. */
  private final AtomicInteger suspensions = new AtomicInteger();

  /**
   * Returns whether the journal has any consumer, such as the append log or the replication
   * backlog. If not, changes need not be recorded.
   */
  public boolean isRead() {
    return isRead;
  }

  /**
   * Returns whether the journal's readers receive this server's own records, rather than a
   * primary's replication stream.
   */
  public boolean isLeading() {
    lock.lock();
    try {
      drain();
      return !isFollowing;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns the database selected in the replication stream. It matters even if this server's next
   * record starts with a SELECT, because the stream may continue with another primary's records.
   */
  public int database() {
    lock.lock();
    try {
      drain();
      return selected();
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private int selected() {
    return database >= 0 ? database : selectedBefore;
  }

  @GuardedBy("lock")
  private void requireSelect() {
    selectedBefore = selected();
    database = -1;
  }

  /** Returns the replication offset: the total length of all records so far. */
  public long offset() {
    flush();
    return offset.get();
  }

  /**
   * Returns the replication {@link #offset} up to which all records have been delivered to the
   * journal's readers.
   */
  public long takenOffset() {
    lock.lock();
    try {
      drain();
      return offset.get();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns a replication {@link #offset} that covers all key changes so far. It may exclude
   * trailing commands that change no key, such as pings.
   */
  public long changedOffset() {
    return changedOffset(offset());
  }

  private long changedOffset(long end) {
    Range last = lastNoOpRange;
    return end == last.to ? last.from : end;
  }

  /** Sets the function that returns the replication ID for an offset, for the append log. */
  public void setReplicationId(LongFunction<String> value) {
    replicationId = value;
  }

  /** Returns the current point in the replication stream, or null if it is not known exactly. */
  @GuardedBy("lock")
  private @Nullable ReplicationOffsetMarker marker() {
    if (readers.isEmpty() || suspensions.get() > 0) {
      return null;
    }
    long end = offset.get();
    String id = replicationId.apply(end);
    return id.isEmpty()
        ? null
        : new ReplicationOffsetMarker(id, end, selected(), end - changedOffset(end));
  }

  /** Tells the append log that it has all changes up to the current offset. */
  @GuardedBy("lock")
  private void updateMarker() {
    AppendLog current = log;
    ReplicationOffsetMarker reached = current == null ? null : marker();
    if (current != null && reached != null) {
      current.setMarker(reached);
    }
  }

  /**
   * Appends the current replication offset to the append log. On a replica, call this only between
   * the primary's commands.
   */
  public void appendMarker() {
    lock.lock();
    try {
      drain();
      updateMarker();
      AppendLog current = log;
      if (current != null) {
        current.putMarker();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Keeps replication offsets out of the append log until {@link #resumeMarkers}. Call this before
   * the offset covers a change that the log lacks.
   */
  public void suspendMarkers() {
    suspensions.incrementAndGet();
  }

  public void resumeMarkers() {
    lock.lock();
    try {
      drain();
      suspensions.decrementAndGet();
      if (!isFollowing) {
        updateMarker();
      }
    } finally {
      lock.unlock();
    }
  }

  /** The append log; null while there is none. */
  public @Nullable AppendLog log() {
    return log;
  }

  /**
   * Sets the append log that records are written to.
   *
   * @return the {@link #offset} at that moment
   */
  public long setLog(@Nullable AppendLog value) {
    lock.lock();
    try {
      drain();
      log = value;
      logPosition.setRelease(0);
      update();
      return offset.get();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sets the initial replication offset to where a previous run ended. The journal must have no
   * readers yet.
   */
  public void begin(long at) {
    lock.lock();
    try {
      drain();
      assert readers.isEmpty();
      offset.setRelease(at);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Adds a reader of all future journal records. The next record that this server produces starts
   * with a SELECT.
   */
  public void add(Reader reader) {
    lock.lock();
    try {
      drain();
      reader.begin(offset.get());
      readers.add(reader);
      selectAgain();
      update();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Makes the next record that this server produces start with a SELECT, for replicas that begin
   * reading there.
   */
  public void selectAgain() {
    lock.lock();
    try {
      drain();
      if (!isFollowing) {
        requireSelect();
      }
    } finally {
      lock.unlock();
    }
  }

  public void remove(Reader reader) {
    lock.lock();
    try {
      drain();
      readers.remove(reader);
      update();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Switches to replica mode: readers receive the primary's replication stream through {@link
   * #pass}, and locally appended records go only to the append log.
   *
   * @param at the offset in the primary's stream
   * @param changedAt the {@link #changedOffset} there
   * @param selected the database selected in that stream
   */
  public void follow(long at, long changedAt, int selected) {
    lock.lock();
    try {
      drain();
      isFollowing = true;
      offset.setRelease(at);
      lastNoOpRange = new Range(changedAt, at);
      database = selected;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Switches to replica mode at the current offset, for a new primary that continues this server's
   * replication stream.
   */
  public void follow() {
    lock.lock();
    try {
      drain();
      isFollowing = true;
    } finally {
      lock.unlock();
    }
  }

  /** Switches to primary mode: the replication stream continues with this server's own records. */
  public void lead() {
    lock.lock();
    try {
      drain();
      isFollowing = false;
      requireSelect();
    } finally {
      lock.unlock();
    }
  }

  /** Returns whether the journal has readers other than the append log. */
  public boolean hasReaders() {
    return !readers.isEmpty();
  }

  /**
   * Adds a command that changes no key to the replication stream, but not to the append log. Does
   * nothing on a replica, which relays its primary's stream.
   */
  public void propagateToReplicas(byte[] command) {
    lock.lock();
    try {
      drain();
      if (!isFollowing) {
        notifyNoOp(command, 0, command.length);
        updateMarker();
      }
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void notifyNoOp(byte[] a, int off, int len) {
    long start = offset.get();
    lastNoOpRange = new Range(changedOffset(start), start + (readers.isEmpty() ? 1 : len));
    notifyReaders(a, off, len, Inserts.NONE, 1);
  }

  /**
   * Sends an optional command, such as a PING, to the replicas, unless {@link #pauseSignals} is in
   * effect.
   */
  public void signal(byte[] command) {
    lock.lock();
    try {
      drain();
      if (!areSignalsPaused) {
        propagateToReplicas(command);
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sends a final command to the replicas, then suppresses pings and other {@link #signal} commands
   * until {@link #resumeSignals}.
   */
  public void pauseSignals(byte[] last) {
    lock.lock();
    try {
      drain();
      areSignalsPaused = true;
      propagateToReplicas(last);
    } finally {
      lock.unlock();
    }
  }

  public void resumeSignals() {
    lock.lock();
    try {
      areSignalsPaused = false;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Replicates a change to data other than keys, without writing it to the append log. Unlike
   * {@link #propagateToReplicas}, this advances {@link #changedOffset}.
   */
  public void notifyChange(byte[] command) {
    lock.lock();
    try {
      drain();
      if (!isFollowing) {
        notifyReaders(command, 0, command.length, Inserts.NONE, 1);
        updateMarker();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Relays bytes of the primary's replication stream to the journal's readers. The caller holds the
   * locks of the keys that those commands changed.
   *
   * @param selected the database selected in the stream after these bytes
   */
  public void pass(byte[] a, int off, int len, Inserts inserts, int selected) {
    lock.lock();
    try {
      drain();
      database = selected;
      notifyReaders(a, off, len, inserts, 1);
    } finally {
      lock.unlock();
    }
  }

  /** Relays a command of the primary that changes nothing, such as a PING. */
  public void passSignal(byte[] a, int off, int len) {
    lock.lock();
    try {
      drain();
      notifyNoOp(a, off, len);
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void notifyReaders(byte[] a, int off, int len, Inserts inserts, int records) {
    long end = offset.get() + (readers.isEmpty() ? records : len + inserts.length());
    offset.setRelease(end);
    for (Reader reader : readers) {
      if (inserts.isEmpty()) {
        reader.take(a, off, len, end);
      } else {
        reader.take(a, off, len, inserts, end);
      }
    }
  }

  @GuardedBy("lock")
  private void update() {
    isRead = log != null || !readers.isEmpty();
  }

  /**
   * Appends commands that take effect together. The caller holds the locks of their keys.
   *
   * @param a has {@link #HEAD} bytes before the commands, and {@link #TAIL} after them, that may be
   *     overwritten
   * @param inserts the large arguments stored outside the array; valid during the call
   * @param isPooled whether the array is from {@link BufferPool}, and the caller gives it up
   * @param isGroup whether there are several commands, which need MULTI and EXEC around them
   * @param firstDatabase the database of the first command
   * @param lastDatabase the database of the last command
   * @param targets who gets them: {@link #LOG}, {@link #READERS} or {@link #ALL}; possibly with
   *     {@link #RELAYED}
   * @return the position of the append log that a reply has to wait for; 0 without one
   */
  public long append(
      byte[] a,
      int len,
      Inserts inserts,
      boolean isPooled,
      boolean isGroup,
      int firstDatabase,
      int lastDatabase,
      int targets) {
    long position;
    lock.lock();
    try {
      drain();
      passToReaders(a, len, inserts, 1, isGroup, firstDatabase, lastDatabase, targets);
      position =
          passToLog(a, len, inserts, isPooled, isGroup, firstDatabase, lastDatabase, targets);
    } finally {
      lock.unlock();
    }
    applyBackpressure();
    return position;
  }

  /**
   * Stages a small, single-database record, as a lock-free alternative to {@link #append}. The
   * caller must {@link #commit} its buffer soon. A full buffer is committed here.
   *
   * @return false if the record is too long, so that the caller must use {@link #append}
   */
  public boolean tryStage(
      StagingBuffer buffer, byte[] a, int len, boolean isGroup, int inDatabase, int targets) {
    if (len > StagingQueue.RECORD_MAX) {
      return false;
    } else if (len > buffer.freeBytes()) {
      commit(buffer);
    }
    int at = buffer.add(a, HEAD, len);
    staged.add(buffer.bytes(), at, len, isGroup, inDatabase, targets);
    return true;
  }

  /**
   * Passes a buffer's records and all earlier ones to the readers, and empties the buffer. It waits
   * for the disk if the log's buffer is full.
   *
   * @return the append log position that the reply must wait for, or a later one
   */
  public long commit(StagingBuffer buffer) {
    assert !lock.isHeldByCurrentThread();
    flush();
    applyBackpressure();
    buffer.clear();
    return logPosition.get();
  }

  /** Returns an append log position that covers all records so far, or 0 without a log. */
  public long logPosition() {
    flush();
    return logPosition.get();
  }

  /**
   * Delivers all staged records, so that the journal's readers and the append log are up to date.
   */
  public void flush() {
    if (!staged.isDrained()) {
      lock.lock();
      try {
        drain();
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * Delivers the staged records to the journal's readers and the append log. Does nothing if the
   * journal's lock is held reentrantly, because the records would then interleave with the
   * enclosing operation.
   */
  @GuardedBy("lock")
  private void drain() {
    if (lock.getHoldCount() == 1) {
      staged.drain(sink);
    }
  }

  // Suppressing the GuardedBy warning is safe: this callback runs only within drain(), which holds
  // the journal's lock.
  @SuppressWarnings("GuardedBy")
  private void takeStaged(
      byte[] a, int len, int records, boolean isGroup, int inDatabase, int targets) {
    passToReaders(a, len, Inserts.NONE, records, isGroup, inDatabase, inDatabase, targets);
    passToLog(a, len, Inserts.NONE, false, isGroup, inDatabase, inDatabase, targets);
  }

  private void applyBackpressure() {
    AppendLog current = log;
    if (current != null) {
      current.writeIfFull();
    }
  }

  @GuardedBy("lock")
  private void passToReaders(
      byte[] a,
      int len,
      Inserts inserts,
      int records,
      boolean isGroup,
      int first,
      int last,
      int targets) {
    if (!isFollowing && (targets & READERS) != 0) {
      int commands = first == database ? HEAD : putSelect(a, HEAD, first);
      int from = isGroup ? putMulti(a, commands) : commands;
      int to = isGroup ? putExec(a, HEAD + len) : HEAD + len;
      // Assign the database field only if it changed: a store would invalidate a cache line that
      // all writing threads read.
      if (database != last) {
        database = last;
      }
      notifyReaders(a, from, to - from, inserts, records);
    }
  }

  @GuardedBy("lock")
  private long passToLog(
      byte[] a,
      int len,
      Inserts inserts,
      boolean isPooled,
      boolean isGroup,
      int first,
      int last,
      int targets) {
    AppendLog current = log;
    if (current == null || (targets & LOG) == 0) {
      BufferPool.release(isPooled ? a : Bytes.EMPTY);
      if (!isFollowing) {
        updateMarker();
      }
      return 0;
    }
    ReplicationOffsetMarker reached = !isFollowing || (targets & RELAYED) != 0 ? marker() : null;
    boolean isWrapped = isGroup && !current.keepsRecordsWhole();
    int from = isWrapped ? putMulti(a, HEAD) : HEAD;
    int n = isWrapped ? putExec(a, HEAD + len) - from : len;
    long end;
    if (inserts.isEmpty()) {
      end =
          isPooled
              ? current.addPooled(a, from, n, first, last, reached)
              : current.add(a, from, n, first, last, reached);
    } else {
      end = current.addCopy(a, from, n, inserts, first, last, reached);
      BufferPool.release(isPooled ? a : Bytes.EMPTY);
    }
    logPosition.setRelease(end);
    return end;
  }

  /**
   * Records that a command's changes could not be journaled for lack of memory. The append log then
   * acknowledges nothing until it is rewritten, and replicas need a full sync. The caller holds the
   * locks of the changed keys.
   *
   * @return the append log position that the reply must wait for
   */
  public long appendGap() {
    LOGGER.warn(
        "There is no memory for the changes of a command. The AOF is rewritten, and"
            + " replicas need a full sync.");
    lock.lock();
    try {
      drain();
      if (!isFollowing) {
        long end = offset.get() + 1;
        offset.setRelease(end);
        requireSelect();
        readers.forEach(reader -> reader.begin(end));
      }
      AppendLog current = log;
      return current == null ? 0 : current.appendGap();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Records that the keys have changes that must never be logged: those of a script that the
   * shutdown has killed. The caller holds the locks of those keys.
   */
  public void markIncomplete() {
    isIncomplete = true;
  }

  public boolean isIncomplete() {
    return isIncomplete;
  }

  /** The bytes of the append log's buffers. */
  public long memory() {
    AppendLog current = log;
    return current == null ? 0 : current.memory();
  }

  /** Writes a MULTI command that ends at an index; returns where it begins. */
  private static int putMulti(byte[] a, int before) {
    System.arraycopy(MULTI, 0, a, before - MULTI.length, MULTI.length);
    return before - MULTI.length;
  }

  /** Writes an EXEC command at an index; returns where it ends. */
  private static int putExec(byte[] a, int at) {
    System.arraycopy(EXEC, 0, a, at, EXEC.length);
    return at + EXEC.length;
  }

  /** Writes a SELECT command that ends at an index; returns where it begins. */
  static int putSelect(byte[] a, int before, int database) {
    int digits = Bytes.decimalLength(database);
    int from = before - (SELECT.length + Bytes.decimalLength(digits) + 2 + digits + 2);
    System.arraycopy(SELECT, 0, a, from, SELECT.length);
    int i = Bytes.putDecimal(a, from + SELECT.length, digits);
    a[i++] = '\r';
    a[i++] = '\n';
    i = Bytes.putDecimal(a, i, database);
    a[i++] = '\r';
    a[i] = '\n';
    return from;
  }
}
