package io.hydrion.engine;

import com.google.errorprone.annotations.concurrent.GuardedBy;

/**
 * Has the garbage of queries collected. The launcher tells G1 to grow the heap instead of marking
 * the old generation, which suits the store, but would let old columns pile up to the heap's limit
 * (decision 95). Does nothing in other JVMs. Thread-safe.
 */
final class OldGarbage {
  private static final boolean IS_NEEDED = Boolean.getBoolean("hydrion.gc.onRequest");
  private static final long GROWTH_MIN = 512L << 20;

  /** Collections stop all clients, so they get at most this share (one nth) of the time. */
  private static final int TIME_SHARE = 100;

  /** The least memory that was in use besides the store since the last collection. */
  @GuardedBy("this")
  private long lowest = Long.MAX_VALUE;

  @GuardedBy("this")
  private long notBeforeNs = System.nanoTime();

  /** Collects if the memory in use has grown by half, not counting the store's own growth. */
  synchronized void collectIfGrown(long storeBytes) {
    if (!IS_NEEDED) {
      return;
    }
    long used = usedBytes() - storeBytes;
    lowest = Math.min(lowest, used);
    long startNs = System.nanoTime();
    if (used - lowest > Math.max(GROWTH_MIN, (lowest + storeBytes) / 2)
        && startNs - notBeforeNs >= 0) {
      System.gc();
      notBeforeNs = startNs + TIME_SHARE * (System.nanoTime() - startNs);
      lowest = usedBytes() - storeBytes;
    }
  }

  private static long usedBytes() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
