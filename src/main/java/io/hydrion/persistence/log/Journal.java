package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.BufferPool;
import io.hydrion.util.AdaptiveLock;
import io.hydrion.util.Bytes;
import io.hydrion.util.PaddedLong;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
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
   * their effects. Small records of clients' commands are staged in a ring, without a lock, and
   * reach the readers together at the end of their connection's batch of commands. Whoever takes
   * the lock or asks for an offset drains the ring first, so a staged record counts as appended for
   * all purposes.
   *
   * The lock is held while the readers copy records, but never while a file is written: a writer
   * that finds the log's buffer full writes it afterwards. A thread that holds a lock of the append
   * log never waits for this one.
   */
  private static final Logger LOGGER = LoggerFactory.getLogger(Journal.class);
  private static final byte[] SELECT = Bytes.of("*2\r\n$6\r\nSELECT\r\n$");
  private static final byte[] MULTI = Bytes.of("*1\r\n$5\r\nMULTI\r\n");
  private static final byte[] EXEC = Bytes.of("*1\r\n$4\r\nEXEC\r\n");

  private static final int RING_BYTES = 32 * 1024;

  /**
   * The result of {@link #tryStage} when a record could not be queued in the lock-free ring buffer.
   * The caller must then use {@link #append}.
   */
  public static final long NOT_STAGED = RecordRing.REFUSED;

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
  private final RecordRing ring;
  private final RecordRing.Sink sink = this::takeStaged;
  private final List<Reader> readers = new CopyOnWriteArrayList<>();
  private volatile @Nullable AppendLog log;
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

  public Journal() {
    this(RING_BYTES);
  }

  Journal(int ringBytes) {
    ring = new RecordRing(ringBytes);
  }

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
   * Returns the database selected in the replication stream, or 0 if the next record will start
   * with a SELECT anyway.
   */
  public int database() {
    lock.lock();
    try {
      drain();
      return Math.max(0, database);
    } finally {
      lock.unlock();
    }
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
    long end = offset();
    Range last = lastNoOpRange;
    return end == last.to ? last.from : end;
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
        database = -1;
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
   * @param selected the database selected in that stream
   */
  public void follow(long at, int selected) {
    lock.lock();
    try {
      drain();
      isFollowing = true;
      offset.setRelease(at);
      lastNoOpRange = Range.NONE;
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
      database = -1;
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
        lastNoOpRange =
            new Range(changedOffset(), offset.get() + (readers.isEmpty() ? 1 : command.length));
        notifyReaders(command, 0, command.length, Inserts.NONE, 1);
      }
    } finally {
      lock.unlock();
    }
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
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Writes a no-op marker command to the append log, but not to replicas. An empty array is
   * ignored.
   */
  public void appendMarker(byte[] command) {
    lock.lock();
    try {
      drain();
      AppendLog current = log;
      if (current != null && command.length > 0) {
        current.add(command, 0, command.length, -1, -1);
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Detaches the append log after writing a final record.
   *
   * @param last supplies a no-op marker command, or an empty array for none; called when nothing
   *     else can be appended any more
   * @return the {@link #offset} at that moment
   */
  public long endLog(Supplier<byte[]> last) {
    lock.lock();
    try {
      drain();
      appendMarker(last.get());
      return setLog(null);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Relays bytes of the primary's replication stream to the journal's readers. The caller holds the
   * locks of the keys that those commands changed.
   */
  public void pass(byte[] a, int off, int len, Inserts inserts) {
    lock.lock();
    try {
      drain();
      notifyReaders(a, off, len, inserts, 1);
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
   * @param targets who gets them: {@link #LOG}, {@link #READERS} or {@link #ALL}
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
   * Stages a small, single-database record in the ring buffer, as a lock-free alternative to {@link
   * #append}. The caller must {@link #commit} it soon.
   *
   * @param lastStaged the position returned for the caller's previous staged record, or 0
   * @return the position to commit, or {@link #NOT_STAGED}
   */
  public long tryStage(
      byte[] a, int len, boolean isGroup, int inDatabase, int targets, long lastStaged) {
    return ring.offer(a, len, isGroup, inDatabase, targets, lastStaged);
  }

  /**
   * Passes a staged record and all earlier ones to the readers. It waits for the disk if the log's
   * buffer is full.
   *
   * @return the append log position that the reply must wait for, or a later one
   */
  public long commit(long staged) {
    flush(staged);
    applyBackpressure();
    return logPosition.get();
  }

  /**
   * Delivers all staged records, so that the journal's readers and the append log are up to date.
   */
  public void flush() {
    flush(ring.end());
  }

  private void flush(long staged) {
    if (!ring.isDrained(staged)) {
      lock.lock();
      try {
        drain(staged);
      } finally {
        lock.unlock();
      }
    }
  }

  @GuardedBy("lock")
  private void drain() {
    drain(ring.end());
  }

  /**
   * Delivers the records queued in the ring buffer to the journal's readers and the append log.
   * Does nothing if the journal's lock is held reentrantly, because the records would then
   * interleave with the enclosing operation.
   */
  @GuardedBy("lock")
  private void drain(long staged) {
    if (lock.getHoldCount() == 1) {
      ring.drain(staged, sink);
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
      return 0;
    }
    boolean isWrapped = isGroup && !current.keepsRecordsWhole();
    int from = isWrapped ? putMulti(a, HEAD) : HEAD;
    int n = isWrapped ? putExec(a, HEAD + len) - from : len;
    long end;
    if (inserts.isEmpty()) {
      end =
          isPooled
              ? current.addPooled(a, from, n, first, last)
              : current.add(a, from, n, first, last);
    } else {
      end = current.addCopy(a, from, n, inserts, first, last);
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
        database = -1;
        readers.forEach(reader -> reader.begin(end));
      }
      AppendLog current = log;
      return current == null ? 0 : current.appendGap();
    } finally {
      lock.unlock();
    }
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
