package io.hydrion.module.table.data;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import org.jspecify.annotations.Nullable;

/**
 * Values of one type for a run of rows. {@link Type#storage} determines which array holds them: row
 * {@code i} is {@code longs[i]}, {@code doubles[i]}, or string {@link #entry entry(i)} of the pool.
 * The value stored for a NULL row is undefined. A vector of a batch is valid until its scratch
 * arrays are released.
 *
 * @param nulls flags for the NULL rows, or null if there are none
 */
public record Vector(
    Type type,
    int size,
    long[] longs,
    double[] doubles,
    StringPool pool,
    int @Nullable [] entries,
    boolean @Nullable [] nulls) {
  private static final long[] NO_LONGS = {};
  private static final double[] NO_DOUBLES = {};

  public static Vector ofLongs(Type type, int size, long[] longs, boolean @Nullable [] nulls) {
    return new Vector(type, size, longs, NO_DOUBLES, StringPool.EMPTY, null, nulls);
  }

  public static Vector ofDoubles(Type type, int size, double[] values, boolean @Nullable [] nulls) {
    return new Vector(type, size, NO_LONGS, values, StringPool.EMPTY, null, nulls);
  }

  /**
   * Creates a string vector backed by a pool. If {@code entries} is null, row {@code i} is the
   * pool's string {@code i}.
   */
  public static Vector ofStrings(
      Type type, int size, StringPool pool, int @Nullable [] entries, boolean @Nullable [] nulls) {
    return new Vector(type, size, NO_LONGS, NO_DOUBLES, pool, entries, nulls);
  }

  /** The index of a row's string in the pool. */
  public int entry(int row) {
    return entries == null ? row : entries[row];
  }

  public boolean isNull(int row) {
    return nulls != null && nulls[row];
  }

  /** Whether all stored integers, even those of NULL rows, are in the range of a type. */
  public boolean isWithin(Type range) {
    long min = range.min();
    long span = range.max() - min;
    int count = min == Long.MIN_VALUE ? 0 : Math.min(longs.length, size);
    long borrows = 0;
    for (int i = 0; i < count; i++) {
      borrows |= borrows(longs[i], min, span);
    }
    return borrows >= 0;
  }

  /**
   * Returns a negative number exactly if a value is outside of {@code low} to {@code low + span}.
   * This is an unsigned comparison without a branch, which the JIT compiler vectorizes.
   */
  public static long borrows(long value, long low, long span) {
    long offset = value - low;
    return (~span & offset) | ((~span | offset) & (span - offset));
  }

  /** Compares a value with one in another vector of the same type. Neither value may be NULL. */
  public int compare(int row, Vector other, int otherRow) {
    return switch (type.storage()) {
      case LONG -> Long.compare(longs[row], other.longs[otherRow]);
      case DOUBLE ->
          Long.compare(Doubles.order(doubles[row]), Doubles.order(other.doubles[otherRow]));
      case BYTES ->
          Bytes.compare(
              pool.bytes(),
              pool.start(entry(row)),
              keyLength(row),
              other.pool.bytes(),
              other.pool.start(other.entry(otherRow)),
              other.keyLength(otherRow));
    };
  }

  /** Hashes a row of a vector with a pool, so that equal values have equal hashes. */
  public long hash(int row, long seed) {
    return SeededHash.of(pool.bytes(), pool.start(entry(row)), keyLength(row), seed);
  }

  /** Returns how many of a row's bytes decide its order: all but the scale of a NUMERIC. */
  private int keyLength(int row) {
    return Math.max(0, pool.length(entry(row)) - (type.isNumeric() ? Numerics.SCALE_BYTES : 0));
  }

  /**
   * Returns a vector whose stored values are equal exactly where these values are, and have their
   * order. Only a NUMERIC needs a copy for that.
   */
  public Vector keys(Budget memory) {
    if (!type.isNumeric()) {
      return this;
    }
    ColumnBuilder keys = new ColumnBuilder(Type.BYTES, memory);
    for (int row = 0; row < size; row++) {
      if (isNull(row)) {
        keys.appendNull();
      } else {
        keys.append(pool.bytes(), pool.start(entry(row)), keyLength(row));
      }
    }
    return keys.view();
  }

  /** Creates an I64 vector of some ints. */
  public static Vector ofInts(int[] values, int n, Scratch scratch) {
    long[] wide = scratch.longs();
    for (int i = 0; i < n; i++) {
      wide[i] = values[i];
    }
    return ofLongs(Type.I64, n, wide, null);
  }

  /** Creates a vector of one value, in the form that {@link #get} returns. It is not copied. */
  public static Vector of(Type type, @Nullable Object value) {
    if (value instanceof byte[] string) {
      return ofStrings(type, 1, StringPool.of(string), null, null);
    }
    ColumnBuilder one = new ColumnBuilder(type, Budget.NONE);
    one.appendValue(value);
    return one.view();
  }

  /** Reinterprets this vector as another type that has the same storage representation. */
  public Vector as(Type other) {
    return new Vector(other, size, longs, doubles, pool, entries, nulls);
  }

  /** Returns a view of the first {@code n} rows. */
  public Vector first(int n) {
    return new Vector(type, n, longs, doubles, pool, entries, nulls);
  }

  /** Returns a row's value as a Long, Double or byte[], or null for NULL. */
  public @Nullable Object get(int row) {
    if (isNull(row)) {
      return null;
    }
    return switch (type.storage()) {
      case LONG -> longs[row];
      case DOUBLE -> doubles[row];
      case BYTES -> pool.get(entry(row));
    };
  }

  /**
   * Gathers the values at {@code n} row positions, at most {@link Scratch#ROWS}, into a new vector.
   * Position -1 produces NULL.
   */
  public Vector gather(int[] rows, int n, boolean mayMiss, Scratch scratch) {
    boolean[] missing = nulls == null && !mayMiss ? null : gatherNulls(rows, n, scratch);
    return switch (type.storage()) {
      case LONG -> {
        long[] to = scratch.longs();
        if (mayMiss) {
          gatherOrZero(longs, rows, n, to);
        } else {
          gather(longs, rows, n, to);
        }
        yield ofLongs(type, n, to, missing);
      }
      case DOUBLE -> {
        double[] to = scratch.doubles();
        gatherOrZero(doubles, rows, n, to);
        yield ofDoubles(type, n, to, missing);
      }
      case BYTES -> {
        int[] to = scratch.ints();
        gatherEntries(rows, n, to);
        yield ofStrings(type, n, pool, to, missing);
      }
    };
  }

  private static void gather(long[] from, int[] rows, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = from[rows[i]];
    }
  }

  /**
   * Copies the elements at some positions. They may replace the positions, or if in order, the
   * source.
   */
  public static void gather(int[] from, int[] rows, int n, int[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = from[rows[i]];
    }
  }

  private static void gatherOrZero(long[] from, int[] rows, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = rows[i] < 0 ? 0 : from[rows[i]];
    }
  }

  private static void gatherOrZero(double[] from, int[] rows, int n, double[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = rows[i] < 0 ? 0 : from[rows[i]];
    }
  }

  private void gatherEntries(int[] rows, int n, int[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = rows[i] < 0 ? 0 : entry(rows[i]);
    }
  }

  private boolean[] gatherNulls(int[] rows, int n, Scratch scratch) {
    boolean[] to = scratch.flags();
    for (int i = 0; i < n; i++) {
      to[i] = rows[i] < 0 || (nulls != null && nulls[rows[i]]);
    }
    return to;
  }
}
