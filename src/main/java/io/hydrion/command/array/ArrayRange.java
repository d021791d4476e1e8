package io.hydrion.command.array;

import io.hydrion.store.array.ArrayValue;

/** Iterates over the elements between two indexes of an array, in the direction of the indexes. */
final class ArrayRange {
  private final ArrayValue array;
  private final long start;
  private final long end;
  private final boolean forward;

  /**
   * Creates an inclusive index range. If {@code start} is greater than {@code end}, iteration runs
   * backwards.
   */
  ArrayRange(ArrayValue array, long start, long end) {
    this.array = array;
    this.start = start;
    this.end = end;
    forward = Long.compareUnsigned(start, end) <= 0;
  }

  /** Moves to the first element in the range; returns false if there is none. */
  boolean first() {
    return array.seek(start, forward) && isInside();
  }

  /** Moves to the next element in the range; returns false if there is none. */
  boolean next() {
    return array.step(forward) && isInside();
  }

  private boolean isInside() {
    int order = Long.compareUnsigned(array.index(), end);
    return forward ? order <= 0 : order >= 0;
  }

  /** Counts the elements in the range, stopping at {@code most}. */
  long count(long most) {
    long n = 0;
    for (boolean more = first(); more && n < most; more = next()) {
      n++;
    }
    return n;
  }
}
