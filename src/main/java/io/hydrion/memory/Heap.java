package io.hydrion.memory;

import com.sun.management.GarbageCollectorMXBean;
import com.sun.management.GcInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the heap has room for something large, so that a request is refused instead of
 * ending the process. It never asks for a full collection. Thread-safe.
 */
public final class Heap {
  /*
   * The JVM's figure for used memory includes garbage. When it leaves no room, a server that has
   * the JVM to itself waits for a concurrent cycle (HeapTrimmer). An embedded one estimates what is
   * live: what the servers in the process say that they hold, plus whatever else survived the last
   * collection of the old generation. If that leaves room, the allocation goes ahead, and the JVM
   * collects as it sees fit.
   */

  /** An array this much shorter than a power of two fits into that, header and all. */
  public static final int ARRAY_HEADER = 64;

  /** The size of G1's regions, as the launcher sets it. */
  static final int REGION = 1 << 20;

  /** The fraction of the heap (one nth) that is reserved for small objects. */
  private static final int MARGIN_PARTS = 10;

  private static final long MARGIN_MAX = 256L << 20;

  /** Smaller arrays are covered by the margin. */
  private static final int SMALL = 64 * 1024;

  /** What is on the heap of a busy server besides what it counts, with the young generation. */
  static final long UNACCOUNTED_USUAL = 56L << 20;

  private static final long POLL_NS = 100_000;
  private static final long BACKOFF_NS = 1_000_000_000;
  private static final long NEVER = Long.MIN_VALUE;

  private static final List<LongSupplier> HOLDERS = new CopyOnWriteArrayList<>();
  private static final Object LOCK = new Object();

  /** Bytes of the arrays that have been found to fit, and are being allocated. */
  private static final AtomicLong ALLOCATING = new AtomicLong();

  /** Held while an array is admitted, so that two threads do not rely on the same free memory. */
  private static final Object ADMISSION = new Object();

  /**
   * When collections last found no room for a short array even in the reserve, unless a long one
   * has fitted since. The next ones fail at once for a while, instead of waiting for two cycles
   * each.
   */
  private static volatile long exhaustedAtNs = NEVER;

  // Guarded by LOCK.

  private static long lastSurvived;
  private static long lastFullCollections;
  private static long lastHeld;
  private static long foreign;

  /** What the holders have given up, as long as the old generation may still contain it. */
  private static long freed;

  private Heap() {}

  /** The most bytes that long-lived objects can take. */
  public static long capacity() {
    long max = Runtime.getRuntime().maxMemory();
    return max - Math.min(max / MARGIN_PARTS, MARGIN_MAX);
  }

  /**
   * How much the buffers of ordinary requests may take of a full heap. Idle ones keep that much,
   * and one that lives only for a command may take it from the reserve.
   */
  private static long workingSetBytes() {
    return capacity() / 24;
  }

  /** Whether a buffer of this size that lives only for a command may use the reserve. */
  public static boolean isOrdinaryBuffer(long bytes) {
    return bytes <= Math.max(SlabAllocator.SMALL_MAX, workingSetBytes());
  }

  /**
   * How much of what a command holds is missing from the figure of used memory. Only a server that
   * has the JVM to itself sees what has been allocated, but not yet stored.
   */
  public static long unseenBytes(long heldBytes, long unallocatedBytes) {
    return HeapTrimmer.isRunning() ? unallocatedBytes : heldBytes;
  }

  /** About how much the servers leave of the capacity; it never waits for a collection. */
  public static long spareBytes() {
    return Math.max(0, capacity() - unaccountedMax() - heldBytes());
  }

  /** Whether this many more bytes fit, with a margin for everything else. */
  public static boolean hasRoomFor(long bytes) {
    return (bytes >= 0 && bytes < SMALL) || fitsInOnePiece(bytes, credit(bytes));
  }

  /**
   * How much of the margin a buffer of this size may use. The slabs of a full server take all of
   * the capacity, and ordinary commands still have to work.
   */
  private static long credit(long bytes) {
    return bytes < SlabAllocator.SMALL_MAX ? reserve() / 2 : 0;
  }

  private static boolean fitsInOnePiece(long bytes, long marginBytes) {
    boolean fits = fits(bytes - marginBytes);
    if (fits && bytes >= REGION) {
      exhaustedAtNs = NEVER;
    }
    if (fits && bytes >= REGION / 2) {
      HeapTrimmer.prepareFor(bytes);
    }
    return fits;
  }

  private static boolean fits(long bytes) {
    if (fitsBesideGarbage(bytes) || (!HeapTrimmer.isRunning() && fitsBesideLive(bytes))) {
      return true;
    }
    long workingSet = workingSetBytes(); // the next requests would allocate it again
    BufferPool.shrink(bytes > 0 && bytes < workingSet ? workingSet : 0);
    if (heldBytes() + bytes > capacity()) {
      return false;
    }
    if (HeapTrimmer.isRunning()) {
      // A new cycle would cancel the mixed collections of the last. Floating garbage takes two.
      HeapTrimmer.awaitMixedCollections(() -> fitsBesideGarbage(bytes));
      for (int cycles = 0; cycles < 2 && !fitsBesideGarbage(bytes); cycles++) {
        HeapTrimmer.awaitCycle(usedBytes() + bytes - capacity());
        HeapTrimmer.awaitMixedCollections(() -> fitsBesideGarbage(bytes));
      }
      return fitsBesideGarbage(bytes);
    }
    return fitsBesideLive(bytes);
  }

  private static boolean fitsBesideLive(long bytes) {
    return liveBytes() + bytes <= Math.min(capacity(), OldGeneration.capacity());
  }

  /** Whether to allocate what is only convenient: not if that would wait for a cycle. */
  static boolean canSpare(long bytes) {
    return !HeapTrimmer.isRunning() || fitsBesideGarbage(bytes + workingSetBytes());
  }

  /** How many bytes would have to be freed for this many to fit. */
  public static long shortage(long bytes) {
    HeapTrimmer.awaitCycle(REGION);
    long used = HeapTrimmer.isRunning() ? usedBytes() : liveBytes();
    return Math.max(0, used + bytes - Math.min(capacity(), OldGeneration.capacity()));
  }

  /** Whether a quarter of the margin is in use: the rest is for ordinary commands. */
  public static boolean isShort() {
    return !fits(-reserve() / 2);
  }

  /** Whether half of the margin is in use, too: whatever keeps allocating has to stop. */
  public static boolean isExhausted() {
    return !hasReserveFor(0);
  }

  public static boolean hasReserveFor(long bytes) {
    return fitsInOnePiece(bytes, reserve());
  }

  /**
   * Whether this many bytes fit with half of the margin, without waiting for a collection. If not,
   * one is asked for.
   */
  public static boolean hasReserveNowFor(long bytes) {
    if (!HeapTrimmer.isRunning()) {
      return hasReserveFor(bytes);
    } else if (bytes < SMALL || fitsBesideGarbage(bytes - reserve())) {
      return true;
    }
    HeapTrimmer.request();
    return false;
  }

  /** Whether little is on the heap besides what servers count, and the young generation. */
  public static boolean isMostlyAccountedFor() {
    return usedBytes() - heldBytes() < unaccountedMax();
  }

  /** {@link #UNACCOUNTED_USUAL}, or less in a small heap. */
  static long unaccountedMax() {
    return Math.min(UNACCOUNTED_USUAL, capacity() / 4);
  }

  /** How much one command may allocate in small pieces without asking: a quarter of the margin. */
  public static long uncheckedMax() {
    return reserve() / 2;
  }

  private static long reserve() {
    return (Runtime.getRuntime().maxMemory() - capacity()) / 2;
  }

  /** Returns a zeroed array, or null when there is no room. */
  public static byte @Nullable [] tryBytes(int length) {
    return length < SMALL
        ? new byte[length]
        : admit(length, credit(length), () -> new byte[length]);
  }

  /** As above; {@code usesReserve} allows half of the margin, to finish what has begun. */
  public static byte @Nullable [] tryBytes(int length, boolean usesReserve) {
    return length < SMALL
        ? new byte[length]
        : tryAllocate(length, usesReserve, () -> new byte[length]);
  }

  /**
   * A short array from three quarters of the margin, or null. It keeps a small request alive after
   * somebody else has {@linkplain #isExhausted exhausted} the heap.
   */
  public static byte @Nullable [] tryBytesAsLastResort(int length) {
    return length < REGION / 2 ? admit(length, reserve() * 3 / 2, () -> new byte[length]) : null;
  }

  /**
   * As {@link #tryBytes(int, boolean)}, for anything, and also checked when it is small.
   *
   * @param length the most bytes that the allocation needs at a time
   * @param allocation must neither wait nor ask the heap itself, since others may wait for it
   */
  public static <T> @Nullable T tryAllocate(
      long length, boolean usesReserve, Supplier<T> allocation) {
    return admit(length, usesReserve ? reserve() : 0, allocation);
  }

  private static <T> @Nullable T admit(long length, long marginBytes, Supplier<T> allocation) {
    long needed = length - marginBytes;
    boolean backsOff = length < REGION && marginBytes == reserve() && HeapTrimmer.isRunning();
    if (backsOff && wasJustExhausted() && !fitsBesideGarbage(needed)) {
      return null;
    }
    if (!fits(needed)) { // this may wait for a cycle, which should not hold up others
      if (backsOff) {
        exhaustedAtNs = System.nanoTime();
      }
      return null;
    }
    synchronized (ADMISSION) {
      // The JVM may already count an array that is being allocated, so only its end tells.
      while (ALLOCATING.get() > 0 && !fitsBesideGarbage(needed + ALLOCATING.get())) {
        LockSupport.parkNanos(POLL_NS);
      }
      if (!fitsInOnePiece(length, marginBytes)) {
        return null;
      }
      ALLOCATING.addAndGet(length);
    }
    try {
      T allocated = allocation.get();
      sample(); // a collection that made room for it has not counted it, and no holder does yet
      return allocated;
    } catch (OutOfMemoryError e) { // the estimate was wrong, or the room is not in one piece
      return null;
    } finally {
      ALLOCATING.addAndGet(-length);
    }
  }

  private static boolean wasJustExhausted() {
    long since = exhaustedAtNs;
    return since != NEVER && System.nanoTime() - since < BACKOFF_NS;
  }

  /** The length of an array for this many bytes that uses all of the regions that it takes. */
  public static int arrayLength(int bytes) {
    long regions = (long) bytes + ARRAY_HEADER + REGION - 1 & -REGION;
    return bytes < REGION / 2 ? bytes : (int) Math.min(regions, 1L << 31) - ARRAY_HEADER;
  }

  /** Overwrites freed memory in an {@code assert}, so that tests notice a use after free. */
  public static boolean poison(byte[] array, int offset, int length) {
    Arrays.fill(array, offset, offset + length, (byte) 0xdb);
    return true;
  }

  /** Counts the bytes that a server holds on the heap as live. */
  static void addHolder(LongSupplier bytes) {
    HOLDERS.add(bytes);
  }

  static void removeHolder(LongSupplier bytes) {
    sample();
    HOLDERS.remove(bytes);
    if (HOLDERS.isEmpty()) {
      BufferPool.clear();
    }
  }

  /** Records that objects which no holder counts, and which may have grown old, are garbage now. */
  public static void recordFreed(long bytes) {
    sample(); // an earlier collection knows nothing of them
    synchronized (LOCK) {
      foreign = Math.max(0, foreign - bytes);
      freed += bytes;
    }
  }

  /** What all servers in this process hold on the heap. */
  static long heldBytes() {
    long sum = BufferPool.idleBytes();
    for (LongSupplier holder : HOLDERS) {
      sum += holder.getAsLong();
    }
    return sum;
  }

  /** How often G1 has stopped all threads to compact the heap. */
  public static long fullCollections() {
    return OldGeneration.fullCollections();
  }

  /** Bytes of all objects, live or not. */
  static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  private static boolean fitsBesideGarbage(long bytes) {
    long needed = usedBytes() + bytes;
    return needed <= capacity() / 2 || needed <= Math.min(capacity(), OldGeneration.capacity());
  }

  /** Looks for a new result of a collection; the sooner after it, the better the estimate. */
  static void sample() {
    if (!HeapTrimmer.isRunning() && usedBytes() > capacity() / 4) {
      long unused = liveBytes();
    }
  }

  private static long liveBytes() {
    synchronized (LOCK) {
      long held = heldBytes();
      // The newest slabs are young. So is whatever a full old generation had no room for.
      long unaccounted = Math.max(0, usedBytes() - held);
      long unaccountedOld = OldGeneration.sum(MemoryPoolMXBean::getUsage) - held;
      long survived = OldGeneration.survived();
      long fullCollections = OldGeneration.fullCollections();
      boolean isExact = fullCollections != lastFullCollections;
      lastFullCollections = fullCollections;
      if (isExact) { // else errors would add up, until the host has no memory left
        freed = 0;
      }
      foreign = Math.min(foreign, unaccounted);
      freed = Math.min(freed + Math.max(0, lastHeld - held), Math.max(0, unaccountedOld - foreign));
      if (isExact || survived != lastSurvived) {
        foreign =
            Math.clamp(survived + OldGeneration.survivedOutside() - held - freed, 0, unaccounted);
      }
      lastHeld = held;
      lastSurvived = survived;
      return held + foreign;
    }
  }

  /** The memory pools for large arrays: with some collectors only a part of the heap. */
  private static final class OldGeneration {
    static final List<MemoryPoolMXBean> POOLS = pools(true);
    static final List<MemoryPoolMXBean> YOUNG = pools(false);
    static final long MAX =
        POOLS.stream().mapToLong(pool -> pool.getUsage().getMax()).max().orElse(-1);

    /**
     * ZGC's pools report after minor cycles too, with all garbage that these have not looked at.
     */
    static final @Nullable GarbageCollectorMXBean MAJOR_CYCLES = collector("ZGC Major Cycles");

    /** The collector that leaves no garbage. The serial and parallel ones do, to move less. */
    static final @Nullable GarbageCollectorMXBean FULL = collector("G1 Old Generation");

    private static @Nullable GarbageCollectorMXBean collector(String name) {
      return ManagementFactory.getPlatformMXBeans(GarbageCollectorMXBean.class).stream()
          .filter(collector -> collector.getName().equals(name))
          .findAny()
          .orElse(null);
    }

    static long fullCollections() {
      return FULL == null ? 0 : FULL.getCollectionCount();
    }

    static long capacity() {
      return MAX > 0 ? MAX : Long.MAX_VALUE;
    }

    private static List<MemoryPoolMXBean> pools(boolean areOld) {
      return ManagementFactory.getMemoryPoolMXBeans().stream()
          .filter(pool -> pool.getType() == MemoryType.HEAP)
          .filter(pool -> pool.isUsageThresholdSupported() == areOld)
          .toList();
    }

    /** What the last collection of this generation has left in it. */
    static long survived() {
      if (MAJOR_CYCLES == null) {
        return sum(MemoryPoolMXBean::getCollectionUsage);
      }
      GcInfo last = MAJOR_CYCLES.getLastGcInfo();
      return last == null ? 0 : sum(pool -> last.getMemoryUsageAfterGc().get(pool.getName()));
    }

    /** What the last collection has left in the young generation. */
    static long survivedOutside() {
      return MAJOR_CYCLES != null ? 0 : sum(YOUNG, MemoryPoolMXBean::getCollectionUsage);
    }

    static long sum(Function<MemoryPoolMXBean, @Nullable MemoryUsage> figure) {
      return sum(POOLS, figure);
    }

    private static long sum(
        List<MemoryPoolMXBean> pools, Function<MemoryPoolMXBean, @Nullable MemoryUsage> figure) {
      long sum = 0;
      for (MemoryPoolMXBean pool : pools) {
        MemoryUsage usage = figure.apply(pool);
        sum += usage == null ? 0 : usage.getUsed();
      }
      return sum;
    }
  }
}
