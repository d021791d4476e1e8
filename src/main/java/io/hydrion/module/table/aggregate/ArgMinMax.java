package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.AggregateCall;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Computes ARG_MIN and ARG_MAX. It appends a (value, key) pair whenever the pair improves on its
 * group's best so far.
 */
final class ArgMinMax extends Accumulator {
  private final int sign;
  private final Budget memory;
  private final ColumnBuilder values;
  private final ColumnBuilder keys;

  /** For each group, the position of its best (value, key) pair plus one, or 0 if it has none. */
  private int[] best = {};

  ArgMinMax(AggregateCall call, Budget memory) {
    this.memory = memory;
    sign = call.kind() == AggregateCall.Kind.ARG_MAX ? 1 : -1;
    values = new ColumnBuilder(call.type(), memory);
    keys = new ColumnBuilder(call.arguments().get(1).type(), memory);
  }

  private void reserve(int known) {
    if (known > best.length) {
      int length = Math.toIntExact(known + known / 2L);
      memory.reserve(4L * (length - best.length));
      best = Arrays.copyOf(best, length);
    }
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector newValues = arguments.get(0);
    Vector newKeys = arguments.get(1);
    reserve(known);
    // Scan the batch backward if its last row has a better ARG_MIN or ARG_MAX key than its first.
    // For sorted keys, such as timestamps, each group's best row is then stored only once per
    // batch.
    boolean isReversed =
        n > 0
            && !newKeys.isNull(0)
            && !newKeys.isNull(n - 1)
            && sign * newKeys.compare(n - 1, newKeys, 0) > 0;
    for (int i = 0; i < n; i++) {
      int row = isReversed ? n - 1 - i : i;
      if (!newValues.isNull(row) && !newKeys.isNull(row)) {
        offer(groups == null ? 0 : groups[row], newValues, newKeys, row);
      }
    }
  }

  private void offer(int group, Vector newValues, Vector newKeys, int row) {
    if (best[group] == 0 || sign * newKeys.compare(row, keys.view(), best[group] - 1) > 0) {
      values.append(newValues, row, 1);
      keys.append(newKeys, row, 1);
      best[group] = keys.size();
    }
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    ArgMinMax more = (ArgMinMax) other;
    Vector theirValues = more.values.view();
    Vector theirKeys = more.keys.view();
    reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.best.length); i++) {
      if (groups[i] >= 0 && more.best[i] > 0) {
        offer(groups[i], theirValues, theirKeys, more.best[i] - 1);
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    Vector kept = values.view();
    for (int group = 0; group < known; group++) {
      if (best[group] == 0) {
        to.appendNull();
      } else {
        to.append(kept, best[group] - 1, 1);
      }
    }
  }

  @Override
  public void release() {
    values.release();
    keys.release();
    memory.release(4L * best.length);
    best = new int[0];
  }
}
