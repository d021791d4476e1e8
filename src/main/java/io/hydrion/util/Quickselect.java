package io.hydrion.util;

import java.util.concurrent.ThreadLocalRandom;

/** Finds the k-th smallest of some numbers in linear time. */
public final class Quickselect {
  private static final int CHECKED_MIN = 2048;

  private Quickselect() {}

  /**
   * Moves the key that would be at index {@code wanted} in sorted order to that index, with no
   * smaller key after it. Pivots are random, so no input is slow; the result does not depend on
   * them.
   *
   * @param check called before each long pass, and may throw
   */
  public static void select(long[] keys, int from, int to, int wanted, Runnable check) {
    int start = from;
    int end = to;
    while (end - start > 1) {
      if (end - start > CHECKED_MIN) {
        check.run();
      }
      long pivot = keys[ThreadLocalRandom.current().nextInt(start, end)];
      int below = partition(keys, start, end, pivot);
      if (wanted < below) {
        end = below;
      } else if (below > start) {
        start = below;
      } else { // The pivot is the smallest key, so skip all its duplicates in one pass.
        start = pivot == Long.MAX_VALUE ? end : partition(keys, start, end, pivot + 1);
        if (wanted < start) {
          return;
        }
      }
    }
  }

  /** Moves the keys below a pivot to the front, without branches, and returns where they end. */
  private static int partition(long[] keys, int start, int end, long pivot) {
    int below = start;
    for (int i = start; i < end; i++) {
      long key = keys[i];
      keys[i] = keys[below];
      keys[below] = key;
      below += key < pivot ? 1 : 0;
    }
    return below;
  }
}
