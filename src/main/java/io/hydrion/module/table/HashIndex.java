package io.hydrion.module.table;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.longs.Long2LongMap;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntPredicate;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds rows by the hash of their values in some columns, none of which is NULL. It may return rows
 * that have different values or were deleted, since callers check the rows anyway. Guarded by its
 * own monitor.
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

    long find(int hash, LongPredicate isWanted) {
      for (int at = heads[hash & (heads.length - 1)]; at > 0; at = next[at - 1]) {
        if (hashes[at - 1] == hash && isWanted.test(rows[at - 1])) {
          return rows[at - 1];
        }
      }
      return -1;
    }
  }

  /**
   * Indexes the rows from a position of the vectors on.
   *
   * @param values a vector for each column
   * @param firstRow the number of the row at position 0
   * @param isLive tests a position
   */
  void add(Vector[] values, int from, long firstRow, IntPredicate isLive) {
    Long2LongMap ofLongStrings = new Long2LongOpenHashMap(0);
    for (int i = from; i < values[0].size(); i++) {
      if (isLive.test(i) && !hasNull(values, i)) {
        long hash = hash(values, i, ofLongStrings);
        int at = (int) (hash >>> 58);
        Part part = parts[at];
        if (part == null) {
          part = new Part();
          parts[at] = part;
        }
        part.add((int) hash, firstRow + i);
      }
    }
  }

  /**
   * Tests the rows that may have the values at a position of the vectors, the newest first. Returns
   * the first that passes, or -1.
   */
  long find(Vector[] values, int position, LongPredicate isWanted) {
    if (hasNull(values, position)) {
      return -1;
    }
    long hash = hash(values, position, null);
    Part part = parts[(int) (hash >>> 58)];
    return part == null ? -1 : part.find((int) hash, isWanted);
  }

  private static boolean hasNull(Vector[] values, int row) {
    for (Vector column : values) {
      if (column.isNull(row)) {
        return true;
      }
    }
    return false;
  }

  /**
   * @param ofLongStrings caches the hashes of long strings, which many rows may share
   */
  private long hash(Vector[] values, int row, @Nullable Long2LongMap ofLongStrings) {
    long all = 0;
    for (int i = 0; i < values.length; i++) {
      Vector column = values[i];
      long hash =
          ofLongStrings != null
                  && column.type().storage() == Type.Storage.BYTES
                  && column.pool().length(column.entry(row)) > SHORT_BYTES_MAX
              ? ofLongStrings.computeIfAbsent(
                  (long) i << 32 | column.entry(row), (long any) -> hash(column, row))
              : hash(column, row);
      all = i == 0 ? hash : mix(all) + hash;
    }
    return all;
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
