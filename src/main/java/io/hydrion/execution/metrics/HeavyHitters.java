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
 * thread-safe: its owner guards it.
 */
public final class HeavyHitters {
  /*
   * A weighted Misra-Gries algorithm that drops many keys at once: when the table is full, a floor
   * rises to the median count, and keys at or below the floor are dropped. A key is guaranteed to
   * be present once its share of the total weight exceeds 2 / KEYS_MAX. Its sum covers the time
   * since it last entered the table.
   */
  static final int KEYS_MAX = 4096;

  /**
   * Keys longer than this are not tracked, since malicious clients could fill the memory with them.
   */
  static final int KEY_BYTES_MAX = 4096;

  /** A key, its sum of weights, and the sum of the costs that came with them. */
  public record Hitter(byte[] key, long sum, long cost) {}

  private static final class Sum {
    final long floorBefore;
    long weights;
    long cost;

    Sum(long floorBefore) {
      this.floorBefore = floorBefore;
    }

    long aboveFloor(long floor) {
      return floorBefore + weights - floor;
    }
  }

  private final Map<ByteBuffer, Sum> sums = new TreeMap<>(); // a TreeMap resists hash flooding
  private long floor;

  /** Adds a weight to a key's sum. */
  void add(byte[] a, int off, int len, long weight) {
    add(a, off, len, weight, 0);
  }

  /** Adds a weight, and a second quantity that does not affect the key's rank. */
  void add(byte[] a, int off, int len, long weight, long cost) {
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
    sum.cost += cost;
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
        .map(e -> new Hitter(e.getKey().array(), e.getValue().weights, e.getValue().cost))
        .toList();
  }
}
