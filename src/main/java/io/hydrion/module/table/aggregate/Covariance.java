package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.AggregateCall;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Covariance, correlation and linear regression, by the same updates as {@link Variance}. */
final class Covariance extends Accumulator {
  // The state per group: the row count, the means of x and y, and the sums of products of
  // deviations from those means.
  private static final int COUNT = 0;
  private static final int MEAN_Y = 1;
  private static final int MEAN_X = 2;
  private static final int YY = 3;
  private static final int XX = 4;
  private static final int XY = 5;
  private static final int WIDTH = 6;

  private final AggregateCall.Kind kind;
  private final Budget memory;
  private double[] moments = {};

  Covariance(AggregateCall.Kind kind, Budget memory) {
    this.kind = kind;
    this.memory = memory;
  }

  private void reserve(int known) {
    if ((long) WIDTH * known > moments.length) {
      long length = WIDTH * (known + known / 2L);
      memory.reserve(8 * (length - moments.length));
      moments = Arrays.copyOf(moments, Math.toIntExact(length));
    }
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector y = arguments.get(0);
    Vector x = arguments.get(1);
    reserve(known);
    for (int i = 0; i < n; i++) {
      if (!y.isNull(i) && !x.isNull(i)) {
        addMeans(groups == null ? 0 : WIDTH * groups[i], 1, y.doubles()[i], x.doubles()[i]);
      }
    }
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    double[] more = ((Covariance) other).moments;
    reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.length / WIDTH); i++) {
      int from = WIDTH * i;
      if (groups[i] >= 0 && more[from + COUNT] > 0) {
        int at = WIDTH * groups[i];
        addMeans(at, more[from + COUNT], more[from + MEAN_Y], more[from + MEAN_X]);
        for (int sum = YY; sum <= XY; sum++) {
          moments[at + sum] += more[from + sum];
        }
      }
    }
  }

  private void addMeans(int at, double count, double y, double x) {
    boolean isFinite =
        Double.isFinite(y)
            && Double.isFinite(x)
            && Double.isFinite(moments[at + MEAN_Y])
            && Double.isFinite(moments[at + MEAN_X]);
    double before = moments[at + COUNT];
    double share = count / (before + count);
    double dy = y - moments[at + MEAN_Y];
    double dx = x - moments[at + MEAN_X];
    moments[at + COUNT] += count;
    moments[at + MEAN_Y] += dy * share;
    moments[at + MEAN_X] += dx * share;
    moments[at + YY] += before * share * dy * dy;
    moments[at + XX] += before * share * dx * dx;
    moments[at + XY] += before * share * dx * dy;
    if (isFinite && !(Double.isFinite(moments[at + YY]) && Double.isFinite(moments[at + XX]))) {
      throw Doubles.overflow();
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    for (int at = 0; at < WIDTH * known; at += WIDTH) {
      to.appendValue(result(at));
    }
  }

  /** Returns one group's result, or null if computing it would divide by zero. */
  private @Nullable Double result(int at) {
    double count = moments[at + COUNT];
    double yy = moments[at + YY];
    double xx = moments[at + XX];
    double xy = moments[at + XY];
    double correlation = Math.clamp(xy / (Math.sqrt(xx) * Math.sqrt(yy)), -1.0, 1.0);
    return switch (kind) {
      case COVAR_POP -> count < 1 ? null : xy / count;
      case COVAR_SAMP -> count < 2 ? null : xy / (count - 1);
      case CORR -> xx == 0 || yy == 0 ? null : correlation;
      case REGR_SLOPE -> xx == 0 ? null : xy / xx;
      case REGR_INTERCEPT -> xx == 0 ? null : moments[at + MEAN_Y] - xy / xx * moments[at + MEAN_X];
      case REGR_R2 -> xx == 0 ? null : yy == 0 ? 1 : correlation * correlation;
      default -> throw new IllegalArgumentException(kind.name());
    };
  }

  @Override
  public void release() {
    memory.release(8L * moments.length);
    moments = new double[0];
  }
}
