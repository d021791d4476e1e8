package io.hydrion.util;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the heap has room for something large, so that a request is refused instead of
 * ending the process. Thread-safe.
 */
public final class Heap {
  /*
   * The JVM's figure for used memory includes garbage, so if it leaves no room, a full collection
   * follows. If even that does not help, requests for more than half as much are refused without
   * another collection, until that much memory has been released, or for a second: otherwise
   * repeated requests could keep the server busy collecting. Checks and large allocations are
   * serialised, so that two threads do not rely on the same free memory.
   */
  private static final long COLLECT_EVERY_NS = 1_000_000_000;

  /** The fraction of the heap (one nth) that is reserved for small objects. */
  private static final int MARGIN_PARTS = 10;

  private static final long MARGIN_MAX = 256L << 20;

  /** Smaller arrays are covered by the margin. */
  private static final int SMALL = 256 * 1024;

  private static final Object LOCK = new Object();

  private static final AtomicLong GIVEN_UP = new AtomicLong();

  /** The size for which the last full collection did not free enough. */
  private static long refusedBytes = Long.MAX_VALUE;

  private static long lastCollectionNs;

  private Heap() {}

  /** Whether this many more bytes fit, with a margin for everything else. */
  public static boolean hasRoomFor(long bytes) {
    synchronized (LOCK) {
      if (fits(bytes)) {
        return true;
      }
      if (bytes > refusedBytes / 2
          && GIVEN_UP.get() < bytes
          && System.nanoTime() - lastCollectionNs < COLLECT_EVERY_NS) {
        return false;
      }
      GIVEN_UP.set(0);
      System.gc();
      lastCollectionNs = System.nanoTime();
      boolean fits = fits(bytes);
      refusedBytes = fits ? Long.MAX_VALUE : bytes;
      return fits;
    }
  }

  /** Whether this many more bytes fit, with the same margin, counting garbage as used. */
  public static boolean hasRoomNowFor(long bytes) {
    synchronized (LOCK) {
      return fits(bytes);
    }
  }

  /** Whether half of the margin is in use, too: whatever keeps allocating has to stop. */
  public static boolean isExhausted() {
    return !hasRoomFor(-margin() / 2);
  }

  private static long margin() {
    return Math.min(Runtime.getRuntime().maxMemory() / MARGIN_PARTS, MARGIN_MAX);
  }

  /** Notes that large arrays of this total size have become garbage. */
  public static void givenUp(long bytes) {
    GIVEN_UP.addAndGet(bytes);
  }

  /** Returns a zeroed array, or null when there is no room. */
  public static byte @Nullable [] tryBytes(int length) {
    if (length < SMALL) {
      return new byte[length];
    }
    synchronized (LOCK) {
      return hasRoomFor(length) ? new byte[length] : null;
    }
  }

  /** How many garbage collections there have been, of any kind. */
  public static long collections() {
    long all = 0;
    for (GarbageCollectorMXBean collector : Collectors.ALL) {
      all += collector.getCollectionCount();
    }
    return all;
  }

  private static boolean fits(long bytes) {
    Runtime runtime = Runtime.getRuntime();
    long most = runtime.maxMemory();
    long needed = bytes + margin();
    if (most - runtime.totalMemory() + runtime.freeMemory() < needed) {
      return false;
    }
    for (MemoryPoolMXBean pool : OldGenerations.POOLS) {
      MemoryUsage usage = pool.getUsage();
      if (usage.getMax() > 0 && usage.getMax() - usage.getUsed() < needed) {
        return false;
      }
    }
    return true;
  }

  /** The memory pools for large arrays: with some collectors only a part of the heap. */
  private static final class OldGenerations {
    static final List<MemoryPoolMXBean> POOLS =
        ManagementFactory.getMemoryPoolMXBeans().stream()
            .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
            .toList();
  }

  private static final class Collectors {
    static final List<GarbageCollectorMXBean> ALL = ManagementFactory.getGarbageCollectorMXBeans();
  }
}
