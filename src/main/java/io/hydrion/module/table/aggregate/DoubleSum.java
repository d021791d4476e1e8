package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SUM and AVG of floating-point numbers. */
final class DoubleSum extends Accumulator {
  private final boolean isAverage;
  private final Budget memory;
  private final NonNullCounts present;
  private double[] sums = {};

  DoubleSum(boolean isAverage, Budget memory) {
    this.isAverage = isAverage;
    this.memory = memory;
    present = new NonNullCounts(isAverage, memory);
  }

  private double[] reserve(int known) {
    if (known > sums.length) {
      int length = (int) Math.min(Integer.MAX_VALUE - 8L, Math.max(64, known + known / 2L));
      memory.reserve(8L * (length - sums.length));
      int old = sums.length;
      sums = Arrays.copyOf(sums, length);
      // As in PostgreSQL, the SUM of -0 is -0, and its average is 0.
      Arrays.fill(sums, old, length, isAverage ? 0.0 : -0.0);
    }
    return sums;
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    present.add(values, groups, n, known);
    double[] to = reserve(known);
    double[] from = values.doubles();
    boolean[] nulls = values.nulls();
    if (groups == null && nulls == null) {
      double sum = sum(from, n);
      if (Double.isFinite(sum)) {
        plus(to, 0, sum);
        return;
      }
    }
    for (int i = 0; i < n; i++) {
      if (nulls == null || !nulls[i]) {
        plus(to, groups == null ? 0 : groups[i], from[i]);
      }
    }
  }

  private static void plus(double[] to, int group, double value) {
    to[group] = Doubles.checked(to[group] + value, to[group], value);
  }

  /**
   * Sums an array using four independent partial sums, so that each addition need not wait for the
   * previous one.
   */
  private static double sum(double[] from, int n) {
    double a = -0.0;
    double b = -0.0;
    double c = -0.0;
    double d = -0.0;
    int i = 0;
    for (; i + 4 <= n; i += 4) {
      a += from[i];
      b += from[i + 1];
      c += from[i + 2];
      d += from[i + 3];
    }
    for (; i < n; i++) {
      a += from[i];
    }
    return a + b + (c + d);
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    DoubleSum more = (DoubleSum) other;
    present.merge(more.present, groups, known);
    double[] to = reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.sums.length); i++) {
      if (groups[i] >= 0) {
        plus(to, groups[i], more.sums[i]);
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    for (int i = 0; i < known; i++) {
      long count = present.get(i);
      if (count == 0) {
        to.appendNull();
      } else {
        to.append(isAverage ? sums[i] / count : sums[i]);
      }
    }
  }

  @Override
  public void release() {
    present.release();
    memory.release(8L * sums.length);
    sums = new double[0];
  }
}
