package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import org.jspecify.annotations.Nullable;

/**
 * A set of integers, as a bit for each number in their range. A key's rank among them serves as its
 * ID, so nothing is hashed, and adjacent keys share a cache line. Immutable.
 */
final class KeyBitmap {
  /** The longest range for any number of keys. Its bits take 2 MiB, and stay in the CPU cache. */
  private static final int RANGE_SMALL = 1 << 24;

  /** A longer range may have this many numbers for each key: then a hash table is still larger. */
  private static final int RANGE_PER_KEY = 128;

  /** The longest range for a single key, so that few keys do not pay for a long one. */
  private static final int RANGE_PER_KEY_MAX = 1 << 17;

  private final long low;
  private final long range;

  /** Has a further word of zeros, which stands for all numbers outside of the range. */
  private final long[] words;

  /** The number of keys before each word. */
  private final int[] ranks;

  private final int size;

  private KeyBitmap(Vector keys, Bounds bounds, Budget memory) {
    low = bounds.low;
    range = bounds.high - low + 1;
    int length = (int) Math.ceilDiv(range, Long.SIZE) + 1;
    memory.reserve(12L * length);
    words = new long[length];
    ranks = new int[length];
    set(keys.longs(), keys.size());
    size = count();
  }

  private record Bounds(long low, long high) {}

  /** Returns the set of some keys, or null unless they {@linkplain #fits fit}. */
  static @Nullable KeyBitmap of(Vector keys, Budget memory) {
    Bounds bounds = bounds(keys);
    return bounds == null ? null : new KeyBitmap(keys, bounds, memory);
  }

  /** Whether the keys are integers in a short enough range, and none is NULL. */
  static boolean fits(Vector keys) {
    return bounds(keys) != null;
  }

  private static @Nullable Bounds bounds(Vector keys) {
    int n = keys.size();
    if (keys.type().storage() != Type.Storage.LONG || keys.nulls() != null || n == 0) {
      return null;
    }
    long[] values = keys.longs();
    long low = values[0];
    long high = low;
    for (int i = 1; i < n; i++) {
      low = Math.min(low, values[i]);
      high = Math.max(high, values[i]);
    }
    long rangeMax = Math.clamp(RANGE_SMALL, (long) RANGE_PER_KEY * n, (long) RANGE_PER_KEY_MAX * n);
    return high - low >= 0 && high - low < Math.min(rangeMax, Integer.MAX_VALUE)
        ? new Bounds(low, high)
        : null;
  }

  private void set(long[] keys, int n) {
    for (int i = 0; i < n; i++) {
      long at = keys[i] - low;
      words[(int) (at >>> 6)] |= 1L << at;
    }
  }

  private int count() {
    int count = 0;
    for (int i = 0; i < words.length; i++) {
      ranks[i] = count;
      count += Long.bitCount(words[i]);
    }
    return count;
  }

  /** The number of different keys. */
  int size() {
    return size;
  }

  /** Whether each number in the range is a key. */
  boolean isContiguous() {
    return size == range;
  }

  /** Writes the positions of the values that are keys, and returns their count. */
  int select(long[] values, int n, int[] rows) {
    return isContiguous() ? selectInRange(values, n, rows) : selectByBits(values, n, rows);
  }

  private int selectInRange(long[] values, int n, int[] rows) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      long at = values[i] - low;
      rows[found] = i;
      found += (int) ((~at & (at - range)) >>> 63);
    }
    return found;
  }

  private int selectByBits(long[] values, int n, int[] rows) {
    long[] bits = words;
    long first = low;
    long outside = bits.length - 1L;
    int found = 0;
    for (int i = 0; i < n; i++) {
      long at = values[i] - first;
      rows[found] = i;
      found += (int) (bits[(int) Math.min(at >>> 6, outside)] >>> at) & 1;
    }
    return found;
  }

  /** Returns the number of smaller keys. */
  int rank(long key) {
    long at = key - low;
    int word = (int) (at >>> 6);
    return isContiguous() ? (int) at : ranks[word] + Long.bitCount(words[word] & ~(-1L << at));
  }

  long memoryBytes() {
    return 12L * words.length;
  }
}
