package io.hydrion.module.table.encoding;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Floating-point numbers. Their bits are run-length or dictionary encoded if that is much smaller;
 * otherwise they are stored as an array of doubles or floats. Unused arrays are empty.
 */
record DoubleSegment(
    Type type,
    int size,
    Longs bits,
    double[] doubles,
    float[] floats,
    long[] nulls,
    double low,
    double high)
    implements Segment {
  static final Longs NO_BITS = new Longs.Plain(new long[0]);

  static DoubleSegment of(Vector from, long[] nulls, IntFunction<long[]> work) {
    int n = from.size();
    double[] values = from.doubles();
    boolean single = from.type().kind() == Type.Kind.F32;
    if (!single && nulls.length == 0 && isVaried(values, n)) {
      return of(from.type(), NO_BITS, Arrays.copyOf(values, n), new float[0], nulls, n);
    }
    long[] raw = work.apply(n);
    long last = 0;
    for (int i = 0; i < n; i++) {
      last = NullBits.get(nulls, i) ? last : Double.doubleToRawLongBits(values[i]);
      raw[i] = last;
    }
    Longs bits = Longs.encode(raw, n);
    if (bits instanceof Longs.Runs || bits instanceof Longs.Indexed) {
      return of(from.type(), bits, new double[0], new float[0], nulls, n);
    }
    double[] doubles = new double[single ? 0 : n];
    float[] floats = new float[single ? n : 0];
    for (int i = 0; i < n; i++) {
      double value = Double.longBitsToDouble(raw[i]);
      if (single) {
        floats[i] = (float) value;
      } else {
        doubles[i] = value;
      }
    }
    return of(from.type(), NO_BITS, doubles, floats, nulls, n);
  }

  /**
   * Samples pairs of adjacent values, and returns whether too many are distinct for run-length or
   * dictionary encoding to pay off.
   */
  private static boolean isVaried(double[] values, int n) {
    if (n < Scratch.ROWS) {
      return false;
    }
    double[] sample = new double[2 * Longs.TABLE_MAX];
    for (int i = 0; i < Longs.TABLE_MAX; i++) {
      System.arraycopy(values, i * (n / Longs.TABLE_MAX), sample, 2 * i, 2);
    }
    return Arrays.stream(sample).distinct().count() > sample.length * 3 / 4;
  }

  /** Wraps encoded values and computes their bounds. */
  static DoubleSegment of(
      Type type, Longs bits, double[] doubles, float[] floats, long[] nulls, int size) {
    DoubleSegment values =
        new DoubleSegment(type, size, bits, doubles, floats, nulls, Double.NaN, Double.NaN);
    double low = Double.NaN;
    double high = Double.NEGATIVE_INFINITY;
    Scratch scratch = new Scratch(Budget.NONE, Longs.batchLength(size));
    for (int from = 0; from < size; from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, size - from);
      double[] batch = values.read(from, n, scratch).doubles();
      for (int i = 0; i < n; i++) {
        double value = batch[i];
        boolean isInside = value >= low && value <= high && value != 0;
        if (!isInside && !NullBits.get(nulls, from + i)) {
          // The bounds follow Double.compare, which orders -0.0 below 0.0, and NaN above
          // everything.
          low = Double.compare(value, low) < 0 ? value : low;
          high = Double.compare(value, high) > 0 ? value : high;
        }
      }
      scratch.release(mark);
    }
    return new DoubleSegment(type, size, bits, doubles, floats, nulls, low, high);
  }

  private double value(int row) {
    return bits.size() > 0
        ? Double.longBitsToDouble(bits.get(row))
        : floats.length > 0 ? floats[row] : doubles[row];
  }

  @Override
  public Vector read(int from, int n, Scratch scratch) {
    double[] to = scratch.doubles();
    if (bits.size() > 0) {
      long[] raw = scratch.longs();
      bits.read(from, n, raw);
      for (int i = 0; i < n; i++) {
        to[i] = Double.longBitsToDouble(raw[i]);
      }
    } else if (floats.length > 0) {
      for (int i = 0; i < n; i++) {
        to[i] = floats[from + i];
      }
    } else {
      System.arraycopy(doubles, from, to, 0, n);
    }
    return Vector.ofDoubles(type, n, to, NullBits.read(nulls, from, n, scratch));
  }

  private boolean isNull(int row) {
    return NullBits.get(nulls, row);
  }

  @Override
  public @Nullable Object get(int row) {
    return isNull(row) ? null : (Object) value(row);
  }

  @Override
  public boolean hasNulls() {
    return NullBits.count(nulls) > 0;
  }

  @Override
  public boolean mayMatch(Comparison comparison, Object value) {
    double wanted = (Double) value;
    // Compare with the segment's bounds so that 0.0 equals -0.0, unlike in Double.compare.
    return comparison.mayHold(compare(low, wanted), compare(high, wanted))
        && NullBits.count(nulls) < size;
  }

  private static int compare(double a, double b) {
    return a == b ? 0 : Double.compare(a, b);
  }

  @Override
  public long memoryBytes() {
    return bits.memoryBytes() + 8L * doubles.length + 4L * floats.length + 8L * nulls.length;
  }
}
