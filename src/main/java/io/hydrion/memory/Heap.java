package io.hydrion.memory;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the Java heap and the native slabs together within the JVM's maximum heap size. Budgets
 * count what is live; this is the backstop for garbage, and for what nobody has reserved. It evicts
 * nothing. Thread-safe; shared by the servers of a process.
 */
public final class Heap {
  /** Shorter arrays need no check: each thread has only a few at a time. */
  public static final int UNCHECKED_MAX = 1 << 20;

  /** The young generation, which the launcher sizes by the number of cores. */
  static final long YOUNG_BYTES = Long.getLong("hydrion.youngMb", 16) << 20;

  /** What an empty server keeps on the heap. */
  private static final long BASE_BYTES = YOUNG_BYTES + (16L << 20);

  private static final long HEADROOM_BYTES =
      Math.min(YOUNG_BYTES / 2, Runtime.getRuntime().maxMemory() / 32);

  private static final List<MemoryBudget> BUDGETS = new CopyOnWriteArrayList<>();

  /** Bytes of the arrays that have been found to fit, and are being allocated. */
  private static final AtomicLong ALLOCATING = new AtomicLong();

  /** Smaller allocations are not worth a shared counter. */
  private static final int SUMMED_MIN = 1 << 10;

  /** The sum of the small allocations that {@link #require} has seen. */
  private static final AtomicLong SUMMED = new AtomicLong();

  private Heap() {}

  /** How many bytes there are for data and work, on the heap and in slabs together. */
  public static long capacity() {
    long max = Runtime.getRuntime().maxMemory();
    return max - Math.min(BASE_BYTES, max / 3);
  }

  /**
   * The capacity of a server whose slabs are on the heap. The collector then needs its share, and a
   * small heap cannot be overbooked: an empty node of a cluster already keeps about 20 MB there.
   */
  static long capacityWithoutNativeMemory() {
    long max = Runtime.getRuntime().maxMemory();
    return (max - Math.min(BASE_BYTES, max / 2)) / 20 * 17;
  }

  /**
   * Whether this many more bytes fit; always true up to {@link #UNCHECKED_MAX}. If garbage is in
   * the way, it waits for a collection.
   */
  public static boolean fits(long bytes) {
    return (bytes >= 0 && bytes <= UNCHECKED_MAX) || fits(bytes, bytes);
  }

  /**
   * Whether the limit has been reached, by whatever: those who keep allocating have to stop. A
   * collection must leave some headroom, or they would need another one after each allocation.
   */
  public static boolean isExhausted() {
    return !fits(0, fitsBesideGarbage(0) ? 0 : HEADROOM_BYTES);
  }

  /**
   * As above, for something that is allocated piece by piece.
   *
   * @param totalBytes its size with the pieces that are still to come
   * @param newBytes the size of those
   */
  public static boolean fits(long totalBytes, long newBytes) {
    if (sum(MemoryBudget::storedBytes) + totalBytes > capacity()) {
      return false;
    } else if (HeapTrimmer.collectUnless(freed -> fitsBesideGarbage(newBytes - freed))) {
      return true;
    }
    // Stalled clients may be what fills the heap, and they are closed only during a shortage.
    BUDGETS.forEach(budget -> budget.work().recordRefusal(newBytes));
    return false;
  }

  /**
   * Fails unless this many more bytes fit. Unlike {@link #fits}, it also checks small allocations,
   * by their sum: a table may have a thousand columns.
   *
   * @throws NoMemoryException when they do not fit
   */
  public static void require(long bytes) {
    boolean isDue =
        bytes >= UNCHECKED_MAX
            || (bytes >= SUMMED_MIN && SUMMED.addAndGet(bytes) % UNCHECKED_MAX < bytes);
    if (isDue && !fits(bytes, bytes)) {
      throw NoMemoryException.forWork(bytes);
    }
  }

  /**
   * Allocates something that there may be many of, and that {@link #require} has found to fit.
   *
   * @param bytes the most that it needs at a time
   * @param allocation must neither wait nor ask the heap itself
   */
  public static <T> T allocate(long bytes, Supplier<T> allocation) {
    if (bytes <= UNCHECKED_MAX) {
      require(bytes);
    }
    return Copies.make(bytes, allocation);
  }

  /** As {@link #allocate}, for zeroes. */
  public static byte[] newBytes(int length) {
    return allocate(length, () -> new byte[length]);
  }

  /** As {@link #allocate}, for a copy of a range. It may be longer than the source. */
  public static byte[] copy(byte[] from, int offset, int length) {
    return allocate(length, () -> Arrays.copyOfRange(from, offset, offset + length));
  }

  private static boolean fitsBesideGarbage(long bytes) {
    long max = Runtime.getRuntime().maxMemory();
    long used = usedBytes() + ALLOCATING.get() + bytes;
    // Slabs are worth no full collection. The serial collector puts large arrays only in its old
    // part.
    long besides =
        HeapTrimmer.isConcurrent() ? Math.max(sum(MemoryBudget::nativeBytes), max / 16) : max / 6;
    return used + besides <= max;
  }

  /** Returns a zeroed array, or null when it does not fit. */
  public static byte @Nullable [] tryBytes(int length) {
    return length <= UNCHECKED_MAX ? new byte[length] : tryAllocate(length, () -> new byte[length]);
  }

  /**
   * Returns what is allocated, or null when it does not fit.
   *
   * @param bytes the most that the allocation needs at a time
   */
  public static <T> @Nullable T tryAllocate(long bytes, Supplier<T> allocation) {
    if (bytes <= UNCHECKED_MAX) {
      return allocation.get();
    }
    synchronized (Heap.class) { // two threads must not rely on the same free memory
      if (!fits(bytes)) {
        return null;
      }
      ALLOCATING.addAndGet(bytes);
    }
    try {
      return allocation.get();
    } catch (OutOfMemoryError e) { // the host application has filled the heap
      return null;
    } finally {
      ALLOCATING.addAndGet(-bytes);
    }
  }

  /** Whether the committed heap and the slabs exceed the limit, so that one has to shrink. */
  public static boolean isOvercommitted() {
    Runtime jvm = Runtime.getRuntime();
    return HeapTrimmer.isConcurrent()
        && jvm.totalMemory() + sum(MemoryBudget::nativeBytes) > jvm.maxMemory();
  }

  /** Gives up what only waits to be reused. */
  static void dropIdle() {
    BufferPool.clear();
    BUDGETS.forEach(MemoryBudget::purge);
  }

  /** About how much of the heap the servers' data and idle buffers take. */
  static long heldBytes() {
    return BufferPool.idleBytes() + sum(MemoryBudget::heapBytes);
  }

  /** As {@link #heldBytes}, with the work that is under way. */
  static long countedBytes() {
    return heldBytes() + sum(budget -> budget.work().used());
  }

  /** Bytes of all objects, live or not. */
  static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  private static long sum(ToLongFunction<MemoryBudget> figure) {
    long sum = 0;
    for (MemoryBudget budget : BUDGETS) {
      sum += figure.applyAsLong(budget);
    }
    return sum;
  }

  static void add(MemoryBudget budget) {
    BUDGETS.add(budget);
  }

  static void remove(MemoryBudget budget) {
    BUDGETS.remove(budget);
    if (BUDGETS.isEmpty()) {
      BufferPool.clear();
    }
  }
}
