package io.hydrion.module.vectorset;

import java.util.Arrays;

/**
 * The nearest graph nodes that a search has found so far, limited by count and radius. A
 * <i>candidate</i> is a long with the distance in its upper half and the node's slot in its lower
 * half, so that candidates sort by distance.
 */
final class Candidates {
  /** A binary heap of longs with the least on top. */
  static final class Queue {
    private long[] heap = new long[32];
    private int size;

    boolean isEmpty() {
      return size == 0;
    }

    void add(long value) {
      if (size == heap.length) {
        heap = Arrays.copyOf(heap, 2 * size);
      }
      int at = size++;
      for (; at > 0 && heap[(at - 1) >> 1] > value; at = (at - 1) >> 1) {
        heap[at] = heap[(at - 1) >> 1];
      }
      heap[at] = value;
    }

    long poll() {
      long least = heap[0];
      replaceLeast(heap[--size]);
      return least;
    }

    private void replaceLeast(long value) {
      int at = 0;
      for (int child = 1; child < size; child = 2 * at + 1) {
        if (child + 1 < size && heap[child + 1] < heap[child]) {
          child++;
        }
        if (heap[child] >= value) {
          break;
        }
        heap[at] = heap[child];
        at = child;
      }
      heap[at] = value;
    }
  }

  /**
   * Holds the bitwise complements of the candidates, so that the farthest is on top of the
   * min-heap.
   */
  private final Queue kept = new Queue();

  private final int capacity;
  private final float radius;

  /**
   * Creates a collector for up to {@code capacity} candidates (at least one). Memory is allocated
   * as candidates are added.
   */
  Candidates(int capacity) {
    this(capacity, Float.POSITIVE_INFINITY);
  }

  Candidates(int capacity, float radius) {
    this.capacity = capacity;
    this.radius = radius;
  }

  static long of(float distance, int slot) {
    return (long) flipNegative(Float.floatToRawIntBits(distance)) << 32 | slot;
  }

  static float distance(long candidate) {
    return Float.intBitsToFloat(flipNegative((int) (candidate >> 32)));
  }

  static int slot(long candidate) {
    return (int) candidate;
  }

  private static int flipNegative(int bits) {
    return bits ^ (bits >> 31 >>> 1);
  }

  int capacity() {
    return capacity;
  }

  /** Returns the distance beyond which new candidates are rejected. */
  float bound() {
    return kept.size < capacity ? radius : distance(~kept.heap[0]);
  }

  /** Returns whether a node at this distance is near enough to become a candidate. */
  boolean admits(float distance) {
    return kept.size < capacity ? distance <= radius : distance < bound();
  }

  /**
   * Adds a node for which {@link #admits} returned true. At capacity, it replaces the farthest
   * candidate.
   */
  void add(float distance, int slot) {
    if (kept.size < capacity) {
      kept.add(~of(distance, slot));
    } else {
      kept.replaceLeast(~of(distance, slot));
    }
  }

  /** Returns all candidates, nearest first. */
  long[] sorted() {
    long[] sorted = new long[kept.size];
    Arrays.setAll(sorted, i -> ~kept.heap[i]);
    Arrays.sort(sorted);
    return sorted;
  }
}
