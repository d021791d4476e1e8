package io.hydrion.module.event.segment;

import io.hydrion.persistence.wal.WalDirectory;
import java.util.Arrays;

/**
 * A sparse index of event offsets in a segment, with about one entry per KiB. One thread adds
 * entries and any thread may look them up; an entry is visible to every thread that can see its
 * event.
 */
public final class OffsetIndex {
  private static final int INTERVAL = 1024;

  /** Pairs of a position relative to the segment's first one, and its file offset. */
  private volatile int[] samples = new int[32];

  private volatile int count;

  /**
   * Adds an index entry if the event is far enough past the previous entry. Must be called for each
   * event, in order.
   */
  public void add(int position, int offset) {
    int n = count;
    if (n == 0 || offset - samples[2 * n - 1] >= INTERVAL) {
      put(position, offset);
    }
  }

  void put(int position, int offset) {
    int n = count;
    if (2 * n == samples.length) {
      samples = Arrays.copyOf(samples, 4 * n);
    }
    int[] a = samples;
    a[2 * n] = position;
    a[2 * n + 1] = offset;
    count = n + 1;
  }

  /**
   * Removes the index entries at or after a file offset. Their events must not be visible to
   * readers yet.
   */
  void removeFrom(long offset) {
    int n = count;
    while (n > 0 && offset(n - 1) >= offset) {
      n--;
    }
    count = n;
  }

  /** The offset from which to scan for an event or its successor. */
  int before(long position) {
    int n = countUpTo(position);
    return n == 0 ? WalDirectory.SEGMENT_HEAD : offset(n - 1);
  }

  /** Returns the relative position of the closest index entry at or before the given position. */
  int positionBefore(long position) {
    int n = countUpTo(position);
    return n == 0 ? 0 : position(n - 1);
  }

  private int countUpTo(long position) {
    int low = 0;
    int high = count;
    int[] a = samples;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (a[2 * middle] <= position) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  int count() {
    return count;
  }

  int position(int index) {
    return samples[2 * index];
  }

  int offset(int index) {
    return samples[2 * index + 1];
  }
}
