package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Vector;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An aggregate that returns the value of a group's only row. */
final class SingleValue extends Accumulator {
  private final CountAccumulator rows;
  private final Accumulator values;

  /**
   * Creates the accumulator.
   *
   * @param values an accumulator that yields the row's value for a group with a single row
   */
  SingleValue(Accumulator values, Budget memory) {
    this.rows = new CountAccumulator(memory);
    this.values = values;
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    rows.add(List.of(), groups, n, known);
    values.add(arguments, groups, n, known);
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    rows.merge(((SingleValue) other).rows, groups, known);
    values.merge(((SingleValue) other).values, groups, known);
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    long[] counts = rows.counts(known);
    for (int i = 0; i < known; i++) {
      if (counts[i] > 1) {
        throw SqlState.CARDINALITY_VIOLATION.error("a single row is expected, not %d", counts[i]);
      }
    }
    values.finish(known, to);
  }

  @Override
  public void release() {
    rows.release();
    values.release();
  }
}
