package io.hydrion.module.event.index;

import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.Digest;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Maps event ids to their locations. The hash table stores primitives, because this many objects
 * would burden the garbage collector. Used by one thread at a time.
 */
final class IdTable {
  /** An entry consists of the digest (two longs), the position and the version. */
  private static final int WIDTH = 4;

  /** Marks a removed entry. A free entry holds 0, and a used one holds its position + 1. */
  private static final long REMOVED = -1;

  private long[] entries;
  private int mask;

  /** The number of occupied hash table entries, including those marked as removed. */
  private int used;

  private int size;

  /**
   * @param expected the approximate number of ids
   */
  IdTable(int expected) {
    int capacity = Integer.highestOneBit(Math.max(8, expected)) * 2;
    entries = new long[WIDTH * capacity];
    mask = capacity - 1;
  }

  int size() {
    return size;
  }

  /** The index of an id's entry, or of the free one where it would be. */
  private int indexOf(long high, long low) {
    for (int i = (int) low & mask; ; i = i + 1 & mask) {
      int at = WIDTH * i;
      if (entries[at + 2] == 0 || (entries[at] == high && entries[at + 1] == low)) {
        return at;
      }
    }
  }

  @Nullable AppendResult get(Digest id) {
    int at = indexOf(id.high(), id.low());
    long position = entries[at + 2] - 1;
    return position < 0 ? null : new AppendResult(position, entries[at + 3], false);
  }

  void put(Digest id, AppendResult where) {
    if (4 * used > 3 * mask) {
      grow();
    }
    put(id.high(), id.low(), where.position() + 1, where.version());
  }

  private void put(long high, long low, long mark, long version) {
    int at = indexOf(high, low);
    used += entries[at + 2] == 0 ? 1 : 0;
    size += entries[at + 2] <= 0 ? 1 : 0;
    entries[at] = high;
    entries[at + 1] = low;
    entries[at + 2] = mark;
    entries[at + 3] = version;
  }

  private void grow() {
    long[] old = entries;
    entries = new long[2 * old.length];
    mask = 2 * mask + 1;
    used = 0;
    size = 0;
    for (int at = 0; at < old.length; at += WIDTH) {
      if (old[at + 2] > 0) {
        put(old[at], old[at + 1], old[at + 2], old[at + 3]);
      }
    }
  }

  void remove(Digest id) {
    int at = indexOf(id.high(), id.low());
    if (entries[at + 2] > 0) {
      entries[at + 2] = REMOVED;
      size--;
    }
  }

  /** Returns all ids, ordered by their {@link Digest#idHash} and then by position. */
  IndexPart.IdCursor sorted() {
    assert size <= 1 << Digest.SPARE_BITS;
    long[] positions = ids().mapToLong(at -> entries[at + 2] - 1).sorted().toArray();
    // The spare bits hold the rank of a position. Its offset may not fit, because the positions
    // of a scavenged store's copy have gaps of any length.
    long[] sorted =
        ids()
            .mapToLong(
                at ->
                    Digest.idHash(entries[at])
                        | Arrays.binarySearch(positions, entries[at + 2] - 1))
            .sorted()
            .toArray();
    return new IndexPart.IdCursor() {
      private int at = -1;

      @Override
      public boolean next() {
        return ++at < sorted.length;
      }

      @Override
      public long hash() {
        return Digest.idHash(sorted[at]);
      }

      @Override
      public long position() {
        return positions[(int) (sorted[at] - hash())];
      }
    };
  }

  /** The indexes of the entries that hold an id. */
  private IntStream ids() {
    return IntStream.rangeClosed(0, mask).map(i -> WIDTH * i).filter(at -> entries[at + 2] > 0);
  }
}
