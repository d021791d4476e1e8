package io.hydrion.execution.metrics;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Finds the keys with the largest sums of weights among any number of keys, in bounded memory. Not
 * thread-safe: {@link HotKeys} guards it.
 */
public final class HeavyHitters {
  /*
   * The algorithm of Misra and Gries, with weights, and dropping many keys at once: when the table
   * is full, the floor rises to the median of what the keys have above it, and those at or below
   * the floor are dropped. So a key is certainly there once its share of all weights exceeds two
   * in KEYS_MAX. Its sum counts from when it was last added to the table.
   */
  static final int KEYS_MAX = 4096;

  /** Longer keys are not tracked: hostile ones would fill the memory. */
  static final int KEY_BYTES_MAX = 4096;

  /** A key and its sum of weights. */
  public record Hitter(byte[] key, long sum) {}

  private static final class Sum {
    final long floorBefore;
    long weights;

    Sum(long floorBefore) {
      this.floorBefore = floorBefore;
    }

    long aboveFloor(long floor) {
      return floorBefore + weights - floor;
    }
  }

  private final Map<ByteBuffer, Sum> sums = new TreeMap<>(); // clients can make hash codes collide
  private long floor;

  /** Adds a weight to a key's sum. */
  void add(byte[] a, int off, int len, long weight) {
    if (weight <= 0 || len > KEY_BYTES_MAX) {
      return;
    }
    Sum sum = sums.get(ByteBuffer.wrap(a, off, len));
    if (sum == null) {
      if (sums.size() == KEYS_MAX) {
        raiseFloor();
      }
      sum = new Sum(floor);
      sums.put(ByteBuffer.wrap(Bytes.copy(a, off, len)), sum);
    }
    sum.weights += weight;
  }

  private void raiseFloor() {
    long old = floor;
    long[] above = sums.values().stream().mapToLong(sum -> sum.aboveFloor(old)).toArray();
    Arrays.sort(above);
    floor += above[above.length / 2];
    sums.values().removeIf(sum -> sum.aboveFloor(floor) <= 0);
  }

  /** The keys with the largest sums, in descending order. */
  List<Hitter> top(int most) {
    return sums.entrySet().stream()
        .sorted(
            Comparator.comparingLong((Map.Entry<ByteBuffer, Sum> e) -> e.getValue().weights)
                .reversed()
                .thenComparing(Map.Entry::getKey))
        .limit(most)
        .map(e -> new Hitter(e.getKey().array(), e.getValue().weights))
        .toList();
  }
}
