package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts the non-NULL values of each group. Unless exact counts are needed, counting starts at the
 * first NULL; until then, every existing group is known to have a value.
 */
final class NonNullCounts {
  private final CountAccumulator counts;
  private boolean counting;

  /** The number of GROUP BY groups seen in earlier row batches. */
  private int seen;

  NonNullCounts(boolean always, Budget memory) {
    this.counting = always;
    counts = new CountAccumulator(memory);
  }

  void add(Vector values, int @Nullable [] groups, int n, int known) {
    if (values.nulls() != null) {
      count();
    }
    if (counting) {
      counts.add(List.of(values), groups, n, known);
    }
    seen = Math.max(seen, known);
  }

  /**
   * Starts counting non-NULL values. Existing groups start at 1, since each is known to have a
   * value.
   */
  private void count() {
    if (!counting) {
      counting = true;
      long[] to = counts.counts(seen);
      Arrays.fill(to, 0, seen, 1);
    }
  }

  void merge(NonNullCounts other, int[] groups, int known) {
    count();
    long[] to = counts.counts(known);
    for (int i = 0; i < groups.length; i++) {
      if (groups[i] >= 0) {
        to[groups[i]] += other.get(i);
      }
    }
    seen = Math.max(seen, known);
  }

  /**
   * Returns a group's number of non-NULL values. Unless exact counts were requested, only zero
   * versus non-zero is meaningful.
   */
  long get(int group) {
    return group >= seen ? 0 : counting ? counts.counts(seen)[group] : 1;
  }

  void release() {
    counts.release();
  }
}
