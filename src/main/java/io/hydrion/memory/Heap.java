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
  /*
   * Allocations are checked beforehand, because an OutOfMemoryError comes only after full
   * collections, in whichever thread allocates next, perhaps in the middle of a change.
   */

  /**
   * Allocations up to this size skip the check for free heap, since each thread holds only a few at
   * a time.
   */
  public static final int UNCHECKED_MAX = 1 << 20;

  /**
   * The size of the JVM's young generation in bytes, which the launcher script chooses by the
   * number of cores.
   */
  static final long YOUNG_BYTES = Long.getLong("hydrion.youngMb", 16) << 20;

  /** The heap bytes that a server without data needs, including the young generation. */
  private static final long BASE_BYTES = YOUNG_BYTES + (16L << 20);

  private static final long HEADROOM_BYTES =
      Math.min(YOUNG_BYTES / 2, Runtime.getRuntime().maxMemory() / 32);

  private static final List<MemoryBudget> BUDGETS = new CopyOnWriteArrayList<>();

  /**
   * The total bytes of allocations that have passed the free heap check, but have not completed
   * yet.
   */
  private static final AtomicLong ALLOCATING = new AtomicLong();

  /**
   * Allocations below this size are not added to the shared counter, since updating it would cost
   * too much.
   */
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
   * Returns the capacity of a server whose slabs are on the Java heap. It leaves headroom for the
   * garbage collector, and for the baseline usage that matters on a small heap: about 20 MB for an
   * empty cluster node.
   */
  static long capacityWithoutNativeMemory() {
    long max = Runtime.getRuntime().maxMemory();
    return (max - Math.min(BASE_BYTES, max / 2)) / 20 * 17;
  }

  /**
   * Whether {@code bytes} more fit on the heap; always true up to {@link #UNCHECKED_MAX}. May wait
   * for a garbage collection.
   */
  public static boolean fits(long bytes) {
    return (bytes >= 0 && bytes <= UNCHECKED_MAX) || fits(bytes, bytes);
  }

  /**
   * Whether the heap is full, so that work that keeps allocating must stop. A garbage collection
   * must leave some headroom, or each further allocation would need another one.
   */
  public static boolean isExhausted() {
    return !fits(0, fitsBesideGarbage(0) ? 0 : HEADROOM_BYTES);
  }

  /**
   * Whether a structure that is allocated piece by piece fits in memory. May wait for a garbage
   * collection.
   *
   * @param totalBytes its size, including the pieces still to be allocated
   * @param newBytes the size of the pieces still to be allocated
   */
  public static boolean fits(long totalBytes, long newBytes) {
    if (sum(MemoryBudget::storedBytes) + totalBytes > capacity()) {
      return false;
    } else if (HeapTrimmer.collectUnless(freed -> fitsBesideGarbage(newBytes - freed))) {
      return true;
    }
    // Report a memory shortage, so that stalled clients, which may be filling the heap, get closed.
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
   * Runs an allocation after checking that it fits on the heap. Small allocations are checked by
   * their sum, as in {@link #require}.
   *
   * @param bytes the allocation's peak memory use
   * @param allocation must not block or check the heap itself
   */
  public static <T> T allocate(long bytes, Supplier<T> allocation) {
    if (bytes <= UNCHECKED_MAX) {
      require(bytes);
    }
    return Copies.make(bytes, allocation);
  }

  /** Allocates a zeroed array through {@link #allocate}. */
  public static byte[] newBytes(int length) {
    return allocate(length, () -> new byte[length]);
  }

  /** Copies a range through {@link #allocate}. The copy may extend beyond the source. */
  public static byte[] copy(byte[] from, int offset, int length) {
    return allocate(length, () -> Arrays.copyOfRange(from, offset, offset + length));
  }

  private static boolean fitsBesideGarbage(long bytes) {
    long max = Runtime.getRuntime().maxMemory();
    long used = usedBytes() + ALLOCATING.get() + bytes;
    // With the serial collector, ignore native slabs, which do not justify a full GC, but keep a
    // larger margin, because large arrays fit only in the old generation.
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
    // Check and claim heap space atomically, so that two threads cannot claim the same bytes.
    synchronized (Heap.class) {
      if (!fits(bytes)) {
        return null;
      }
      ALLOCATING.addAndGet(bytes);
    }
    try {
      return allocation.get();
    } catch (OutOfMemoryError e) { // an application that embeds the server may have filled the heap
      return null;
    } finally {
      ALLOCATING.addAndGet(-bytes);
    }
  }

  /** Whether the committed heap and the slabs exceed the limit, so that one has to shrink. */
  public static boolean isOvercommitted() {
    return HeapTrimmer.isConcurrent() && uncommittedBytes() < 0;
  }

  /** Releases idle pooled buffers and free slab pages. */
  static void dropIdle() {
    BufferPool.clear();
    BUDGETS.forEach(MemoryBudget::purge);
  }

  /** About how much of the heap the servers' data and idle buffers take. */
  static long heldBytes() {
    return BufferPool.idleBytes() + sum(MemoryBudget::heapBytes);
  }

  /** Returns {@link #heldBytes} plus what running queries have reserved. */
  static long neededBytes() {
    return heldBytes() + queryBytes();
  }

  static long queryBytes() {
    return sum(budget -> budget.work().reservedBytes(MemoryBudget.Part.QUERIES));
  }

  /** Returns the part of the limit that neither the committed heap nor the slabs take. */
  static long uncommittedBytes() {
    Runtime jvm = Runtime.getRuntime();
    return jvm.maxMemory() - jvm.totalMemory() - sum(MemoryBudget::nativeBytes);
  }

  /** Returns {@link #heldBytes} plus the work-memory in use. */
  static long countedBytes() {
    return heldBytes() + sum(budget -> budget.work().used());
  }

  /** Returns the used Java heap in bytes, including garbage. */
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
