package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Encoded integers, dates, decimals and booleans. A segment whose rows are all NULL has a low bound
 * above its high one.
 */
record LongSegment(Type type, Longs values, long[] nulls, long low, long high) implements Segment {
  static LongSegment of(Vector from, long[] nulls, IntFunction<long[]> work) {
    long[] values = from.longs();
    int n = from.size();
    long low = Long.MAX_VALUE;
    long high = Long.MIN_VALUE;
    for (int i = 0; i < n; i++) {
      if ((values[i] < low || values[i] > high) && !NullBits.get(nulls, i)) {
        low = Math.min(low, values[i]);
        high = Math.max(high, values[i]);
      }
    }
    if (nulls.length > 0) {
      // NULLs take a neighbouring value, so that they do not widen the range or break runs.
      long[] filled = work.apply(n);
      long last = low > high ? 0 : low;
      for (int i = 0; i < n; i++) {
        last = NullBits.get(nulls, i) ? last : values[i];
        filled[i] = last;
      }
      values = filled;
    }
    Longs encoded = low > high ? Longs.encode(values, n) : Longs.encode(values, n, low, high);
    return new LongSegment(from.type(), encoded, nulls, low, high);
  }

  /** Wraps externally encoded values and computes their bounds, which must fit the type. */
  static LongSegment of(Type type, Longs values, long[] nulls) {
    long low = Long.MAX_VALUE;
    long high = Long.MIN_VALUE;
    long min = type.min();
    long max = type.max();
    long[] batch = new long[Longs.batchLength(values.size())];
    for (int from = 0; from < values.size(); from += Scratch.ROWS) {
      int n = Math.min(Scratch.ROWS, values.size() - from);
      values.read(from, n, batch);
      for (int i = 0; i < n; i++) {
        // Range-check the values stored in NULL rows too, because evaluating a condition relies on
        // every boolean being 0 or 1.
        TableException.checkFormat(
            batch[i] >= min && batch[i] <= max, "a value is out of range for its type");
        if (!NullBits.get(nulls, from + i)) {
          low = Math.min(low, batch[i]);
          high = Math.max(high, batch[i]);
        }
      }
    }
    return new LongSegment(type, values, nulls, low, high);
  }

  @Override
  public int size() {
    return values.size();
  }

  @Override
  public Vector read(int from, int n, Scratch scratch) {
    long[] to = scratch.longs();
    values.read(from, n, to);
    return Vector.ofLongs(type, n, to, NullBits.read(nulls, from, n, scratch));
  }

  @Override
  public Vector gather(int from, int[] rows, int n, Scratch scratch) {
    long[] to = scratch.longs();
    values.gather(from, rows, n, to);
    return Vector.ofLongs(type, n, to, NullBits.gather(nulls, from, rows, n, scratch));
  }

  private boolean isNull(int row) {
    return NullBits.get(nulls, row);
  }

  @Override
  public @Nullable Object get(int row) {
    return isNull(row) ? null : values.get(row);
  }

  @Override
  public boolean hasNulls() {
    return NullBits.count(nulls) > 0;
  }

  @Override
  public boolean mayMatch(Comparison comparison, Object value) {
    long wanted = (Long) value;
    return low <= high && comparison.mayHold(Long.compare(low, wanted), Long.compare(high, wanted));
  }

  @Override
  public long memoryBytes() {
    return values.memoryBytes() + 8L * nulls.length;
  }
}
