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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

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
   * their effects. Small records of clients' commands are staged in a ring, without a lock, and reach the
   * readers together when their writer's turn ends. Whoever takes the lock or asks for an offset drains the
   * ring first, so a staged record counts as appended for all purposes.
   *
   * The lock is held while the readers copy records, but never while a file is written: a writer that finds
   * the log's buffer full writes it afterwards. A thread that holds a lock of the append log never waits for
   * this one.
   */
  private static final Logger LOGGER = LogManager.getLogger(Journal.class);
  private static final byte[] SELECT = Bytes.of("*2\r\n$6\r\nSELECT\r\n$");
  private static final byte[] MULTI = Bytes.of("*1\r\n$5\r\nMULTI\r\n");
  private static final byte[] EXEC = Bytes.of("*1\r\n$4\r\nEXEC\r\n");

  private static final int RING_BYTES = 32 * 1024;

  /** What {@link #tryStage} returns for a record that has to be appended instead. */
  public static final long NOT_STAGED = RecordRing.REFUSED;

  /** Where a record's commands begin in its array. The space before is for the log's headers. */
  public static final int HEAD = 192;

  /** How much free space a record needs after its commands, in bytes. */
  public static final int TAIL = 64;

  /**
   * The targets of a record, numbered as in {@code redis.set_repl}: the append log, the other
   * readers.
   */
  public static final int LOG = 1;

  public static final int READERS = 2;
  public static final int ALL = LOG | READERS;

  /** Receives the records in order. */
  @FunctionalInterface
  public interface Reader {
    /**
     * Called before the first record, and after a {@linkplain Journal#appendGap gap}.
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

    /** As above, for a record with large arguments. It may retain their spans. */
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

  /** Whether the readers get another server's stream in place of this one's. */
  @GuardedBy("lock")
  private boolean isFollowing;

  /** The database of the last record; -1: readers must be told. */
  @GuardedBy("lock")
  private int database = -1;

  @GuardedBy("lock")
  private boolean areSignalsPaused;

  /** A part of the stream. */
  private record Range(long from, long to) {
    static final Range NONE = new Range(-1, -1);
  }

  /** The latest commands that change no key. */
  private volatile Range told = Range.NONE;

  public Journal() {
    this(RING_BYTES);
  }

  Journal(int ringBytes) {
    ring = new RecordRing(ringBytes);
  }

  /** Whether there is a reader: otherwise nothing needs to be appended. */
  public boolean isRead() {
    return isRead;
  }

  /** Whether the readers get this server's own stream, not another's. */
  public boolean isLeading() {
    lock.lock();
    try {
      drain();
      return !isFollowing;
    } finally {
      lock.unlock();
    }
  }

  /** The database of the last record; 0 when the next one selects its own. */
  public int database() {
    lock.lock();
    try {
      drain();
      return Math.max(0, database);
    } finally {
      lock.unlock();
    }
  }

  /** The length of all records so far. */
  public long offset() {
    flush();
    return offset.get();
  }

  /** The {@link #offset} up to which all readers have taken everything. */
  public long takenOffset() {
    lock.lock();
    try {
      drain();
      return offset.get();
    } finally {
      lock.unlock();
    }
  }

  /** The {@link #offset} after the last record that may have changed a key, or a later one. */
  public long changedOffset() {
    long end = offset();
    Range last = told;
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

  /** Continues counting where an earlier server has ended; for a journal without readers. */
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

  /** Adds a reader of all further records; the first of this server's own selects its database. */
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

  /** Makes this server's next own record select its database, for those who start reading there. */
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
   * From now on the readers get another server's stream, which {@link #pass} continues; only the
   * append log still gets what is appended here.
   *
   * @param at the stream's offset
   * @param selected the database that it has selected
   */
  public void follow(long at, int selected) {
    lock.lock();
    try {
      drain();
      isFollowing = true;
      offset.setRelease(at);
      told = Range.NONE;
      database = selected;
    } finally {
      lock.unlock();
    }
  }

  /** As {@link #follow(long, int)}, for a server that continues this one's stream. */
  public void follow() {
    lock.lock();
    try {
      drain();
      isFollowing = true;
    } finally {
      lock.unlock();
    }
  }

  /** Continues the stream that {@link #follow} began with this server's own records. */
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

  /** Whether anyone but the append log reads. */
  public boolean hasReaders() {
    return !readers.isEmpty();
  }

  /**
   * Passes a command that changes no key to the readers, but not to the append log. Does nothing if
   * they get another server's stream.
   */
  public void propagateToReplicas(byte[] command) {
    lock.lock();
    try {
      drain();
      if (!isFollowing) {
        told = new Range(changedOffset(), offset.get() + (readers.isEmpty() ? 1 : command.length));
        notifyReaders(command, 0, command.length, Inserts.NONE, 1);
      }
    } finally {
      lock.unlock();
    }
  }

  /** As {@link #propagateToReplicas}, for a ping or the like, which may be left out. */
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

  /** Passes on a last {@link #signal}, and leaves out all others until {@link #resumeSignals}. */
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
   * As {@link #propagateToReplicas}, for a change to something besides keys: it moves {@link
   * #changedOffset}.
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

  /** Appends a command without effect to the append log only, unless it is empty. */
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
   * Removes the append log after a last record.
   *
   * @param last makes a command without effect, when nothing else can be appended any more; empty:
   *     none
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
   * Passes bytes of another server's stream on. The caller holds the locks of the keys that they
   * have changed.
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
   * @param inserts what else belongs to the commands; valid during the call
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
   * As {@link #append}, without the lock, for a small record in one database. The caller has to
   * {@link #commit} it soon.
   *
   * @param lastStaged what this has last returned to the caller for a staged record, or 0
   * @return what to commit, or {@link #NOT_STAGED}
   */
  public long tryStage(
      byte[] a, int len, boolean isGroup, int inDatabase, int targets, long lastStaged) {
    return ring.offer(a, len, isGroup, inDatabase, targets, lastStaged);
  }

  /**
   * Passes a staged record and all earlier ones to the readers. It waits for the disk if the log's
   * buffer is full.
   *
   * @return as {@link #append}, or a later position
   */
  public long commit(long staged) {
    flush(staged);
    applyBackpressure();
    return logPosition.get();
  }

  /** Passes all staged records on, for a caller that is about to look at a reader or at the log. */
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

  /** Nothing may come between the steps of an outer call that holds the lock. */
  @GuardedBy("lock")
  private void drain(long staged) {
    if (lock.getHoldCount() == 1) {
      ring.drain(staged, sink);
    }
  }

  @SuppressWarnings("GuardedBy") // only drain passes the sink to the ring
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
      if (database != last) { // all writers read this cache line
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
   * Stands in for a record that had no memory. The append log acknowledges nothing until it has
   * been rewritten, and no reader can go on from before the gap. The caller holds the locks of the
   * record's keys.
   *
   * @return as {@link #append}
   */
  public long appendGap() {
    LOGGER.warn(
        "There is no memory for the changes of a command. The append log is rewritten, and"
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
