package io.hydrion.persistence.log;

import io.hydrion.util.AdaptiveSpin;
import io.hydrion.util.PaddedLong;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;

/**
 * A ring buffer of small records on their way into the {@link Journal}. A writer reserves a range
 * with one atomic operation, which decides the order, and then copies its record in parallel with
 * other writers. Any thread may write; one at a time may {@link #drain}.
 */
final class RecordRing {
  /*
   * A position counts all bytes that were ever reserved. A record is a header and its commands. The first
   * byte of the header is never 0 and is written last: it publishes the record. Draining sets all bytes
   * to 0 again. A record that begins near the end of the ring goes on beyond it instead of wrapping.
   */

  /** The result of {@link #offer} if the record is too long or the ring buffer is full. */
  static final long REFUSED = -1;

  /**
   * The maximum size of a record in the ring buffer. For longer records, the extra copy would cost
   * more than taking the journal's lock.
   */
  private static final int RECORD_MAX = 1024;

  // The first header byte holds the record's destinations and the GROUP flag. The length and the
  // database follow, three bytes each.
  private static final int GROUP = 4;
  private static final int LENGTH = 1;
  private static final int DATABASE = 4;
  private static final int HEADER = 7;

  private static final int CACHE_LINE = 64;
  private static final int JOINED_MAX = 4 * RECORD_MAX;

  /**
   * A scratch buffer for concatenating records. It is thread-local so that it stays in one core's
   * cache.
   */
  private static final ThreadLocal<byte[]> JOINED =
      ThreadLocal.withInitial(() -> new byte[Journal.HEAD + JOINED_MAX + Journal.TAIL]);

  private static final long WAIT_NANOS = 10_000;
  private static final VarHandle BYTES = MethodHandles.arrayElementVarHandle(byte[].class);

  /** Receives the records drained from the ring buffer. */
  interface Sink {
    /**
     * Receives one MULTI/EXEC group, or a run of single-command records with the same database and
     * destinations.
     *
     * @param a holds the commands starting at {@link Journal#HEAD}, followed by {@link
     *     Journal#TAIL} free bytes
     */
    void take(byte[] a, int len, int records, boolean isGroup, int database, int targets);
  }

  private final int capacity;
  private final byte[] ring;

  private final PaddedLong reserved = new PaddedLong();
  private final PaddedLong drained = new PaddedLong();
  private final AdaptiveSpin spin = new AdaptiveSpin();

  /**
   * @param capacity in bytes; a power of two
   */
  RecordRing(int capacity) {
    this.capacity = capacity;
    ring = new byte[capacity + Math.min(capacity, HEADER + RECORD_MAX)];
  }

  /** The position after the last record. */
  long end() {
    return reserved.get();
  }

  boolean isDrained(long position) {
    return drained.get() >= position;
  }

  /**
   * Adds a record to the ring buffer and returns its end position, or {@link #REFUSED} if it does
   * not fit. See {@link Journal#tryStage}.
   */
  long offer(byte[] a, int len, boolean isGroup, int database, int targets, long lastEnd) {
    assert targets != 0;
    int size = HEADER + len;
    long start;
    // Use the end of the caller's previous record as the first expected value of the CAS, instead
    // of reading the counter. A failed CAS also returns the current value and, unlike a read,
    // fetches the cache line for writing.
    long found = lastEnd;
    do {
      start = found;
      if (len > RECORD_MAX || start + size - drained.get() > capacity) {
        return REFUSED;
      }
      found = reserved.compareAndExchange(start, start + size);
    } while (found != start);
    int at = index(start);
    putNumber(at + LENGTH, len);
    putNumber(at + DATABASE, database);
    System.arraycopy(a, Journal.HEAD, ring, at + HEADER, len);
    BYTES.setRelease(ring, at, (byte) (targets | (isGroup ? GROUP : 0)));
    return start + size;
  }

  /** Passes on the records up to a position. It waits for those that are still being copied. */
  void drain(long end, Sink sink) {
    long position = drained.get();
    if (position >= end) {
      return;
    }
    byte[] joined = JOINED.get();
    // The result is stored so that the JIT compiler does not eliminate the prefetching reads.
    joined[0] = prefetch(position, end);
    while (position < end) {
      int at = index(position);
      int flags = awaitFlags(at);
      int database = number(at + DATABASE);
      boolean isGroup = (flags & GROUP) != 0;
      int length = 0;
      int records = 0;
      do {
        int len = number(at + LENGTH);
        System.arraycopy(ring, at + HEADER, joined, Journal.HEAD + length, len);
        Arrays.fill(ring, at, at + HEADER + len, (byte) 0);
        length += len;
        records++;
        position += HEADER + len;
        at = index(position);
      } while (position < end
          && !isGroup
          && awaitFlags(at) == flags
          && number(at + DATABASE) == database
          && length + number(at + LENGTH) <= JOINED_MAX);
      try {
        sink.take(joined, length, records, isGroup, database, flags & Journal.ALL);
      } finally {
        drained.setRelease(position);
      }
    }
  }

  /**
   * Prefetches the ring's cache lines that other cores have written, so that the cache misses
   * overlap.
   */
  private byte prefetch(long from, long to) {
    int sum = 0;
    for (long position = from; position < to; position += CACHE_LINE) {
      sum += ring[index(position)];
    }
    return (byte) sum;
  }

  private int awaitFlags(int at) {
    while (flags(at) == 0 && !spin.until(this, records -> records.flags(at) != 0)) {
      // The thread that is writing this record has been descheduled.
      LockSupport.parkNanos(WAIT_NANOS);
    }
    return ring[at];
  }

  private byte flags(int at) {
    return (byte) BYTES.getAcquire(ring, at);
  }

  private int index(long position) {
    return (int) position & capacity - 1;
  }

  private void putNumber(int at, int value) {
    assert value >>> 24 == 0;
    ring[at] = (byte) value;
    ring[at + 1] = (byte) (value >>> 8);
    ring[at + 2] = (byte) (value >>> 16);
  }

  private int number(int at) {
    return ring[at] & 0xff | (ring[at + 1] & 0xff) << 8 | (ring[at + 2] & 0xff) << 16;
  }
}
