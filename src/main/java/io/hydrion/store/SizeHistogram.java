package io.hydrion.store;

import io.hydrion.util.Buffers;
import io.hydrion.util.PaddedLongs;
import org.jspecify.annotations.Nullable;

/**
 * A power-of-two histogram of value sizes for each type except streams: bytes for strings, elements
 * for collections. Written under the lock of the partition's shard. Any thread may read it, but may
 * see slightly stale counts.
 */
final class SizeHistogram {
  /** The size that stands for a nonexistent value. It is not counted in the histogram. */
  static final long NONE = -1;

  /**
   * The number of histogram bins: one for size 0, one per power of two, and one for {@link #NONE}.
   */
  static final int BINS = 65;

  private final @Nullable PaddedLongs[] byType = new PaddedLongs[ValueType.values().length];

  private static int bin(long size) {
    return 64 - Long.numberOfLeadingZeros(size);
  }

  /** The length of an entry's string, or the number of its value's elements. */
  static long sizeOf(Partition partition, Entry entry) {
    return switch (entry.encoding()) {
      case LINKED, INTEGERS -> AggregateValue.of(partition, entry).size();
      case PACKED -> Buffers.getShort(entry.chunk, entry.valueOffset);

      case HANDLE -> NONE;
      case COLD, COMPRESSED -> ColdRecord.size(entry);
      case RAW, TYPED, INT, EDITED -> entry.valueLength;
    };
  }

  /** Updates the histogram after a value's size has changed. */
  void change(ValueType type, long from, long to) {
    int old = bin(from);
    int now = bin(to);
    if (old != now) {
      PaddedLongs bins = byType[type.ordinal()];
      if (bins == null) {
        bins = new PaddedLongs(BINS);
        byType[type.ordinal()] = bins;
      }
      if (from != NONE) {
        bins.addAndGet(old, -1);
      }
      if (to != NONE) {
        bins.addAndGet(now, 1);
      }
    }
  }

  /** Updates the histogram after a value was replaced by one that may have another type. */
  void replace(ValueType old, long from, ValueType type, long to) {
    if (old == type) {
      change(type, from, to);
    } else {
      change(old, from, NONE);
      change(type, NONE, to);
    }
  }

  /** Adds one type's histogram to {@code sums}, bin by bin. */
  void addTo(long[] sums, ValueType type) {
    PaddedLongs bins = byType[type.ordinal()];
    // Only strings can be empty. Collections have size 0 only briefly, while being created or
    // deleted.
    for (int i = type == ValueType.STRING ? 0 : 1; bins != null && i < BINS - 1; i++) {
      sums[i] += bins.get(i);
    }
  }
}
