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

  /** Returned for a record that is too long, or finds the ring full. */
  static final long REFUSED = -1;

  /** Copying a longer record twice would cost more than taking the lock. */
  private static final int RECORD_MAX = 1024;

  // The header has the targets and this flag, and then these numbers of three bytes.
  private static final int GROUP = 4;
  private static final int LENGTH = 1;
  private static final int DATABASE = 4;
  private static final int HEADER = 7;

  private static final int CACHE_LINE = 64;
  private static final int JOINED_MAX = 4 * RECORD_MAX;

  /** Each thread has its own, whose lines stay in its core's cache. */
  private static final ThreadLocal<byte[]> JOINED =
      ThreadLocal.withInitial(() -> new byte[Journal.HEAD + JOINED_MAX + Journal.TAIL]);

  private static final long WAIT_NANOS = 10_000;
  private static final VarHandle BYTES = MethodHandles.arrayElementVarHandle(byte[].class);

  /** Receives what is drained. */
  interface Sink {
    /**
     * Takes one group, or consecutive other records with the same database and targets.
     *
     * @param a has their commands from {@link Journal#HEAD} on, and {@link Journal#TAIL} bytes
     *     after them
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

  /** See {@link Journal#tryStage}. */
  long offer(byte[] a, int len, boolean isGroup, int database, int targets, long lastEnd) {
    assert targets != 0;
    int size = HEADER + len;
    long start;
    long found =
        lastEnd; // a wrong guess fetches the cache line for writing, which reading it would not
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
    joined[0] = prefetch(position, end); // stored, so that the compiler keeps the reads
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

  /** Reads what other cores have written, so that the waits for their cache lines overlap. */
  private byte prefetch(long from, long to) {
    int sum = 0;
    for (long position = from; position < to; position += CACHE_LINE) {
      sum += ring[index(position)];
    }
    return (byte) sum;
  }

  private int awaitFlags(int at) {
    while (flags(at) == 0 && !spin.until(this, records -> records.flags(at) != 0)) {
      LockSupport.parkNanos(WAIT_NANOS); // its writer has been descheduled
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
