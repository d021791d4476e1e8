package io.hydrion.store;

import io.hydrion.util.Buffers;
import org.jspecify.annotations.Nullable;

/**
 * How many values there are of each type, except streams, and size: bytes of strings, elements of
 * others. Sizes up to the next power of two are counted together. Written under the lock of the
 * partition's shard; any thread may read it, possibly a moment late.
 */
final class SizeHistogram {
  /** The size of a value that does not exist, whose bin stays empty. */
  static final long NONE = -1;

  /** Bins: size 0, one for each power of two, {@link #NONE}. */
  static final int BINS = 65;

  private final int[] @Nullable [] byType = new int[ValueType.values().length][];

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

  /** Counts that the size of a value has changed. */
  void change(ValueType type, long from, long to) {
    int old = bin(from);
    int now = bin(to);
    if (old != now) {
      int[] bins = byType[type.ordinal()];
      if (bins == null) {
        bins = new int[BINS];
        byType[type.ordinal()] = bins;
      }
      if (from != NONE) {
        bins[old]--;
      }
      if (to != NONE) {
        bins[now]++;
      }
    }
  }

  /** Counts that a value has been replaced by one that may have another type. */
  void replace(ValueType old, long from, ValueType type, long to) {
    if (old == type) {
      change(type, from, to);
    } else {
      change(old, from, NONE);
      change(type, NONE, to);
    }
  }

  /** Adds the counts of a type to sums by bin. */
  void addTo(long[] sums, ValueType type) {
    int[] bins = byType[type.ordinal()];
    // Only strings can be empty: other values pass size 0 when they begin and end.
    for (int i = type == ValueType.STRING ? 0 : 1; bins != null && i < BINS - 1; i++) {
      sums[i] += bins[i];
    }
  }
}
