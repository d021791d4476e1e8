package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Vector;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Computes the COUNT aggregate. */
final class CountAccumulator extends Accumulator {
  private final GroupCounters counts;

  CountAccumulator(Budget memory) {
    counts = new GroupCounters(0, memory);
  }

  /** The backing array of counts, sized for at least {@code known} groups. */
  long[] counts(int known) {
    return counts.reserve(known);
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    long[] to = counts.reserve(known);
    boolean[] nulls = arguments.isEmpty() ? null : arguments.getFirst().nulls();
    if (groups == null) {
      int missing = 0;
      for (int i = 0; nulls != null && i < n; i++) {
        missing += nulls[i] ? 1 : 0;
      }
      to[0] += n - missing;
    } else if (nulls == null) {
      for (int i = 0; i < n; i++) {
        to[groups[i]]++;
      }
    } else {
      for (int i = 0; i < n; i++) {
        to[groups[i]] += nulls[i] ? 0 : 1;
      }
    }
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    long[] to = counts.reserve(known);
    long[] more = ((CountAccumulator) other).counts.values;
    for (int i = 0; i < Math.min(groups.length, more.length); i++) {
      if (groups[i] >= 0) {
        to[groups[i]] += more[i];
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    long[] from = counts.reserve(known);
    for (int i = 0; i < known; i++) {
      to.append(from[i]);
    }
  }

  @Override
  public void release() {
    counts.release();
  }
}
