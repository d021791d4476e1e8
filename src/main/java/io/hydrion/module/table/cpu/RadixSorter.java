package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.SortKey;
import it.unimi.dsi.fastutil.ints.IntArrays;
import java.util.List;

/**
 * Sorts rows by one or more columns, with a stable radix sort on each column from last to first.
 * Strings are replaced by their ranks beforehand.
 */
final class RadixSorter {
  private static final int DIGIT_BITS = 8;
  private static final int DIGITS = 1 << DIGIT_BITS;

  /** The number of string comparisons between timeout checks. */
  private static final int CHECK_EVERY = 1 << 14;

  private final Query query;
  private final int size;
  private int[] rows;
  private int[] otherRows;
  private long[] keys;
  private long[] otherKeys;

  private RadixSorter(int size, Query query) {
    this.size = size;
    this.query = query;
    query.budget().reserve(24L * size);
    rows = new int[size];
    otherRows = new int[size];
    keys = new long[size];
    otherKeys = new long[size];
  }

  /** Returns the row positions in sorted order. All other memory that it uses is released. */
  static int[] sort(Vector[] values, List<SortKey> by, int size, Query query) {
    RadixSorter sorter = new RadixSorter(size, query);
    for (int i = 0; i < size; i++) {
      sorter.rows[i] = i;
    }
    for (int i = by.size() - 1; i >= 0; i--) {
      sorter.sort(values[i], by.get(i));
    }
    query.budget().release(20L * size);
    return sorter.rows;
  }

  private void sort(Vector values, SortKey by) {
    long[] order = values.type().storage() == Type.Storage.BYTES ? rank(values) : values.longs();
    boolean isFloat = values.type().isFloat();
    // Flipping the sign bit makes unsigned order match signed order; flipping the others reverses
    // it.
    long flip = by.descending() ? Long.MAX_VALUE : Long.MIN_VALUE;
    long any = 0;
    long all = -1;
    for (int i = 0; i < size; i++) {
      int row = rows[i];
      long key =
          values.isNull(row)
              ? 0
              : (isFloat ? Doubles.order(values.doubles()[row]) : order[row]) ^ flip;
      keys[i] = key;
      any |= key;
      all &= key;
    }
    for (int shift = 0; shift < Long.SIZE; shift += DIGIT_BITS) {
      // Skip the radix pass if this digit is the same in all keys.
      if (((any ^ all) >>> shift & (DIGITS - 1)) != 0) {
        query.check();
        scatter(shift);
      }
    }
    if (values.nulls() != null) {
      splitNulls(values, by.nullsFirst());
    }
  }

  private void scatter(int shift) {
    int[] places = new int[DIGITS];
    long[] from = keys;
    int[] fromRows = rows;
    long[] to = otherKeys;
    int[] toRows = otherRows;
    for (int i = 0; i < size; i++) {
      places[(int) (from[i] >>> shift) & (DIGITS - 1)]++;
    }
    int at = 0;
    for (int digit = 0; digit < DIGITS; digit++) {
      int count = places[digit];
      places[digit] = at;
      at += count;
    }
    for (int i = 0; i < size; i++) {
      long key = from[i];
      int place = places[(int) (key >>> shift) & (DIGITS - 1)]++;
      to[place] = key;
      toRows[place] = fromRows[i];
    }
    keys = to;
    otherKeys = from;
    rows = toRows;
    otherRows = fromRows;
  }

  private void splitNulls(Vector values, boolean nullsFirst) {
    int at = 0;
    for (int pass = 0; pass < 2; pass++) {
      for (int i = 0; i < size; i++) {
        if (values.isNull(rows[i]) == (nullsFirst == (pass == 0))) {
          otherRows[at++] = rows[i];
        }
      }
    }
    int[] old = rows;
    rows = otherRows;
    otherRows = old;
  }

  /** The rank of each row's string among the distinct strings. */
  private long[] rank(Vector column) {
    Budget memory = query.budget();
    Budget copy = memory.child();
    Vector values = column.keys(copy);
    StringTable distinct = new StringTable(memory);
    memory.reserve(8L * size);
    long[] ranks = new long[size];
    for (int i = 0; i < size; i++) {
      ranks[i] = values.isNull(i) ? -1 : distinct.add(values.pool(), values.entry(i));
    }
    StringPool pool = distinct.pool();
    memory.reserve(8L * pool.size());
    int[] order = new int[pool.size()];
    for (int i = 0; i < order.length; i++) {
      order[i] = i;
    }
    int[] comparisons = new int[1];
    IntArrays.quickSort(
        order,
        (a, b) -> {
          if (++comparisons[0] % CHECK_EVERY == 0) {
            query.check();
          }
          return pool.compare(a, pool, b);
        });
    int[] rank = new int[order.length];
    for (int i = 0; i < order.length; i++) {
      rank[order[i]] = i;
    }
    for (int i = 0; i < size; i++) {
      ranks[i] = ranks[i] < 0 ? 0 : rank[(int) ranks[i]];
    }
    memory.release(8L * pool.size() + 8L * size);
    distinct.release();
    copy.releaseAll();
    return ranks;
  }
}
