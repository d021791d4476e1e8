package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** MIN and MAX of numbers, dates and booleans, by their order as longs. */
final class MinMax extends Accumulator {
  private final Type type;
  private final boolean isMax;
  private final NonNullCounts present;
  private final GroupCounters best;
  private final Scratch scratch = new Scratch();

  MinMax(Type type, boolean isMax, Budget memory) {
    this.type = type;
    this.isMax = isMax;
    present = new NonNullCounts(false, memory);
    best = new GroupCounters(isMax ? Long.MIN_VALUE : Long.MAX_VALUE, memory);
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    present.add(values, groups, n, known);
    long[] to = best.reserve(known);
    Scratch.Mark mark = scratch.mark();
    long[] from = Doubles.totalOrder(values, scratch);
    scratch.release(mark);
    boolean[] nulls = values.nulls();
    if (groups == null && nulls == null) {
      to[0] = isMax ? Math.max(to[0], max(from, n)) : Math.min(to[0], min(from, n));
      return;
    }
    for (int i = 0; i < n; i++) {
      if (nulls == null || !nulls[i]) {
        int group = groups == null ? 0 : groups[i];
        to[group] = isMax ? Math.max(to[group], from[i]) : Math.min(to[group], from[i]);
      }
    }
  }

  private static long max(long[] from, int n) {
    long most = Long.MIN_VALUE;
    for (int i = 0; i < n; i++) {
      most = Math.max(most, from[i]);
    }
    return most;
  }

  private static long min(long[] from, int n) {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < n; i++) {
      least = Math.min(least, from[i]);
    }
    return least;
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    MinMax more = (MinMax) other;
    present.merge(more.present, groups, known);
    long[] to = best.reserve(known);
    long[] values = more.best.values;
    for (int i = 0; i < Math.min(groups.length, values.length); i++) {
      int group = groups[i];
      if (group >= 0) {
        to[group] = isMax ? Math.max(to[group], values[i]) : Math.min(to[group], values[i]);
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    long[] from = best.reserve(known);
    for (int i = 0; i < known; i++) {
      if (present.get(i) == 0) {
        to.appendNull();
      } else if (type.isFloat()) {
        to.append(Doubles.value(from[i]));
      } else {
        to.append(from[i]);
      }
    }
  }

  @Override
  public void release() {
    present.release();
    best.release();
  }
}
