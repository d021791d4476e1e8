package io.hydrion.memory;

import io.hydrion.util.Bytes;
import java.lang.ref.SoftReference;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Large byte arrays for data in transit, which are reused so that a large value leaves no garbage.
 * An array that is not needed again within two seconds is dropped, and so are all when memory is
 * short. Thread-safe; shared by the servers of a process, like the heap.
 */
public final class BufferPool {
  /*
   * Arrays that a Lua script or the public API may keep are not pooled: a mistake in counting their
   * references would give one client another's data.
   */

  /** Arrays shorter than this are not pooled. */
  public static final int POOLED_MIN = 16 * 1024;

  private static final long IDLE_NANOS_MAX = 2_000_000_000;

  /** The maximum total size of idle arrays, not counting the largest one. */
  private static final long IDLE_BYTES_MAX = Math.min(128L << 20, Heap.capacity() / 16);

  /**
   * An unused array in the pool. It is softly referenced, so that the garbage collector frees it
   * rather than run out of memory.
   */
  private record Idle(SoftReference<byte[]> array, int length, long sinceNanos) {}

  /** The idle arrays by length. Within each length, the most recently used comes last. */
  private static final NavigableMap<Integer, Deque<Idle>> IDLE = new TreeMap<>();

  private static volatile long idleBytes;

  /** How many servers want released arrays to be zeroed. */
  private static final AtomicInteger ZEROING = new AtomicInteger();

  private BufferPool() {}

  /** Bytes of the arrays that wait to be reused. */
  public static long idleBytes() {
    return idleBytes;
  }

  /** An array of at least this length, with undefined content; null when there is no memory. */
  public static byte @Nullable [] tryTake(int length) {
    byte[] array = reuse(length);
    if (array == null && length > Heap.UNCHECKED_MAX) {
      dropSuperseded(length);
    }
    return array != null ? array : Heap.tryBytes(rounded(length));
  }

  /**
   * Like {@link #tryTake}, but returns an array at most an eighth longer than requested. For queued
   * data that is accounted by its length.
   */
  public static byte @Nullable [] tryTakeTight(int length) {
    byte[] array = reuse(length, tightMax(length));
    return array != null ? array : Heap.tryBytes(length);
  }

  /** The longest array that {@link #tryTakeTight} returns. */
  public static long tightMax(int length) {
    return length + length / 8L;
  }

  /**
   * Drops a somewhat shorter idle array that a new one of this length will replace. Otherwise the
   * pool would keep one of every size.
   */
  private static synchronized void dropSuperseded(int length) {
    Integer shorter = IDLE.lowerKey(length);
    if (shorter != null && shorter > length / 2) {
      drop(shorter);
    }
  }

  /**
   * Like {@link #tryTake}, but never returns null. The length must not exceed {@link
   * Heap#UNCHECKED_MAX}.
   */
  public static byte[] take(int length) {
    assert length <= Heap.UNCHECKED_MAX : length;
    byte[] array = tryTake(length);
    return array != null ? array : new byte[length];
  }

  /**
   * An idle array of at least this length and at most about twice that; null when there is none.
   */
  public static byte @Nullable [] reuse(int length) {
    return reuse(length, longestFor(length));
  }

  private static long longestFor(int length) {
    return 2L * rounded(length) + 1;
  }

  /**
   * Returns an idle array with a length from {@code length} to {@code lengthMax}, or null if there
   * is none.
   */
  public static byte @Nullable [] reuse(int length, long lengthMax) {
    return length < POOLED_MIN ? null : poll(length, lengthMax);
  }

  private static void drop(int length) {
    poll(length, length);
  }

  private static synchronized byte @Nullable [] poll(int length, long lengthMax) {
    Map.Entry<Integer, Deque<Idle>> fitting = IDLE.ceilingEntry(length);
    if (fitting == null || fitting.getKey() > lengthMax) {
      return null;
    }
    Idle idle = fitting.getValue().removeLast();
    if (fitting.getValue().isEmpty()) {
      IDLE.remove(idle.length);
    }
    idleBytes -= idle.length;
    return idle.array.get();
  }

  private static int rounded(int length) {
    if (length < POOLED_MIN) {
      return length;
    }
    // Round up to a size class, so that arrays are interchangeable. Subtract the array header, so
    // that a large array fills whole G1 regions.
    long step = Math.max(POOLED_MIN, Integer.highestOneBit(length) / 16);
    long header = SlabAllocator.ARRAY_HEADER;
    return (int) Math.max(length, Math.min(length + header + step - 1 & -step, 1L << 31) - header);
  }

  /**
   * Returns an unused array to the pool. The result is an empty array for the caller to assign in
   * its place.
   */
  public static byte[] release(byte[] array) {
    if (array.length >= POOLED_MIN) {
      if (ZEROING.get() > 0) {
        Arrays.fill(array, (byte) 0);
      } else {
        assert SlabAllocator.poison(ByteBuffer.wrap(array), 0, array.length);
      }
      add(array);
    }
    return Bytes.EMPTY;
  }

  /** Increments or decrements the number of servers that want released arrays to be zeroed. */
  static void countZeroing(boolean begins) {
    ZEROING.addAndGet(begins ? 1 : -1);
  }

  private static synchronized void add(byte[] array) {
    IDLE.computeIfAbsent(array.length, length -> new ArrayDeque<>())
        .addLast(new Idle(new SoftReference<>(array), array.length, System.nanoTime()));
    idleBytes += array.length;
    while (idleBytes - IDLE.lastKey() > IDLE_BYTES_MAX) {
      dropOldest();
    }
  }

  private static void dropOldest() {
    Deque<Idle> arrays =
        Collections.min(
            IDLE.values(), Comparator.comparingLong(each -> each.getFirst().sinceNanos));
    int length = arrays.removeFirst().length;
    idleBytes -= length;
    if (arrays.isEmpty()) {
      IDLE.remove(length);
    }
  }

  /** Drops the arrays that have been idle for too long. */
  public static synchronized void trim() {
    long now = System.nanoTime();
    for (Deque<Idle> arrays : IDLE.values()) {
      while (!arrays.isEmpty() && now - arrays.getFirst().sinceNanos > IDLE_NANOS_MAX) {
        idleBytes -= arrays.removeFirst().length;
      }
    }
    IDLE.values().removeIf(Deque::isEmpty);
  }

  /** Drops all idle arrays. */
  public static synchronized void clear() {
    IDLE.clear();
    idleBytes = 0;
  }
}
