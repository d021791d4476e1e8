package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Computes VAR_SAMP and VAR_POP with the update formulas of Welford and Chan, which stay accurate
 * when the mean is large.
 */
public final class Variance extends Accumulator {
  /**
   * The number of doubles stored per group: the count, the mean, and the sum of squared deviations
   * from the mean.
   */
  private static final int WIDTH = 3;

  private final boolean isSample;
  private final Budget memory;
  private double[] moments = {};

  public Variance(boolean isSample, Budget memory) {
    this.isSample = isSample;
    this.memory = memory;
  }

  /** Reserves space for a number of groups. */
  public void reserve(int known) {
    if ((long) WIDTH * known > moments.length) {
      long length = WIDTH * (known + known / 2L);
      memory.reserve(8 * (length - moments.length));
      moments = Arrays.copyOf(moments, Math.toIntExact(length));
    }
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector all = arguments.getFirst();
    reserve(known);
    for (int i = 0; i < n; i++) {
      if (!all.isNull(i)) {
        add(groups == null ? 0 : groups[i], all.doubles()[i]);
      }
    }
  }

  /** Adds a value to a group. */
  public void add(int group, double value) {
    combine(WIDTH * group, 1, value, 0);
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    Variance more = (Variance) other;
    reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.moments.length / WIDTH); i++) {
      if (groups[i] >= 0) {
        merge(groups[i], more, i);
      }
    }
  }

  /** Merges a group of another variance accumulator into one of this accumulator's groups. */
  public void merge(int group, Variance other, int otherGroup) {
    double[] from = other.moments;
    int at = WIDTH * otherGroup;
    if (from[at] > 0) {
      combine(WIDTH * group, from[at], from[at + 1], from[at + 2]);
    }
  }

  private void combine(int at, double count, double mean, double squares) {
    boolean isFinite = Double.isFinite(mean) && Double.isFinite(moments[at + 1]);
    double before = moments[at];
    double distance = mean - moments[at + 1];
    double share = count / (before + count);
    moments[at] += count;
    moments[at + 1] += distance * share;
    moments[at + 2] += squares + before * share * distance * distance;
    if (!isFinite) {
      moments[at + 1] = Double.NaN;
      moments[at + 2] = Double.NaN;
    } else if (!Double.isFinite(moments[at + 2])) {
      throw Doubles.overflow();
    }
  }

  /** Empties a group. */
  public void clear(int group) {
    Arrays.fill(moments, WIDTH * group, WIDTH * (group + 1), 0);
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    for (int at = 0; at < WIDTH * known; at += WIDTH) {
      double divisor = moments[at] - (isSample ? 1 : 0);
      if (divisor > 0) {
        to.append(moments[at + 2] / divisor);
      } else {
        to.appendNull();
      }
    }
  }

  @Override
  public void release() {
    memory.release(8L * moments.length);
    moments = new double[0];
  }
}
