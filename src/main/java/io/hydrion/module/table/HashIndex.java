package io.hydrion.module.table;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.ints.Int2LongMap;
import it.unimi.dsi.fastutil.ints.Int2LongOpenHashMap;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Finds rows by the hash of a column's value. It may return rows that have a different value or
 * were deleted, since callers check the rows anyway. Guarded by its own monitor.
 */
final class HashIndex {
  /*
   * Each partition is a separate chained hash table, which keeps each resize short. Long chains are
   * harmless, because they consist of the requested rows.
   */
  private static final int PARTS = 64;

  private static final int FIRST = 4;
  private static final int PART_BYTES = 96;
  private static final int SHORT_BYTES_MAX = 256;
  private static final int ENTRY_BYTES = Long.BYTES + 3 * Integer.BYTES;

  private final long seed = SeededHash.of(ThreadLocalRandom.current().nextLong());
  private final @Nullable Part[] parts = new @Nullable Part[PARTS];

  private static final class Part {
    private int size;
    private long[] rows = new long[FIRST];
    private int[] hashes = new int[FIRST];

    /**
     * For each entry, the index plus one of the previously added entry in its hash bucket, or 0 if
     * there is none.
     */
    private int[] next = new int[FIRST];

    private int[] heads = new int[FIRST];

    void add(int hash, long row) {
      if (size == rows.length) {
        grow();
      }
      rows[size] = row;
      hashes[size] = hash;
      link(size++);
    }

    private void link(int entry) {
      int head = hashes[entry] & (heads.length - 1);
      next[entry] = heads[head];
      heads[head] = entry + 1;
    }

    private void grow() {
      // Check for free heap before growing, because many equal values can make one hash partition
      // huge.
      Heap.require(2L * ENTRY_BYTES * rows.length);
      rows = Arrays.copyOf(rows, 2 * rows.length);
      hashes = Arrays.copyOf(hashes, rows.length);
      next = new int[rows.length];
      heads = new int[rows.length];
      for (int i = 0; i < size; i++) {
        link(i);
      }
    }

    void find(int hash, LongArrayList to) {
      for (int at = heads[hash & (heads.length - 1)]; at > 0; at = next[at - 1]) {
        if (hashes[at - 1] == hash) {
          to.add(rows[at - 1]);
        }
      }
    }
  }

  /**
   * Indexes a range of a column vector's values, assigning consecutive row numbers from {@code
   * firstRow}.
   */
  void add(Vector values, int from, int n, long firstRow) {
    Int2LongMap ofLongStrings = null; // caches hashes of long strings that many rows share
    for (int i = from; i < from + n; i++) {
      if (!values.isNull(i)) {
        long hash;
        if (values.type().storage() == Type.Storage.BYTES
            && values.pool().length(values.entry(i)) > SHORT_BYTES_MAX) {
          int row = i;
          ofLongStrings = ofLongStrings == null ? new Int2LongOpenHashMap() : ofLongStrings;
          hash =
              ofLongStrings.computeIfAbsent(values.entry(i), (int entry) -> values.hash(row, seed));
        } else {
          hash = hash(values, i);
        }
        int at = (int) (hash >>> 58);
        Part part = parts[at];
        if (part == null) {
          part = new Part();
          parts[at] = part;
        }
        part.add((int) hash, firstRow + i - from);
      }
    }
  }

  void find(Vector values, LongArrayList to) {
    for (int i = 0; i < values.size(); i++) {
      long hash = hash(values, i);
      Part part = parts[(int) (hash >>> 58)];
      if (part != null && !values.isNull(i)) {
        part.find((int) hash, to);
      }
    }
  }

  private long hash(Vector values, int row) {
    return switch (values.type().storage()) {
      case LONG -> mix(values.longs()[row]);
      // Adding 0.0 turns -0.0 into 0.0, and all NaNs map to the same bits.
      case DOUBLE -> mix(Double.doubleToLongBits(values.doubles()[row] + 0.0));
      case BYTES -> values.hash(row, seed);
    };
  }

  private long mix(long value) {
    long x = (value ^ seed) * 0x9e3779b97f4a7c15L;
    x = (x ^ x >>> 32) * 0xd6e8feb86659fd93L;
    return x ^ x >>> 32;
  }

  long memoryBytes() {
    long bytes = 0;
    for (Part part : parts) {
      bytes += part == null ? 4 : PART_BYTES + (long) ENTRY_BYTES * part.rows.length;
    }
    return bytes;
  }
}
