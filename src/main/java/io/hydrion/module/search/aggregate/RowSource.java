package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/** A pull-based source of aggregation rows, which are produced on demand. */
@FunctionalInterface
public interface RowSource {
  /**
   * Returns the next row, which has no null elements, or null at the end. Must not be called again
   * after returning null.
   */
  SearchValue @Nullable [] next();

  /**
   * Returns the number of rows that this source omitted because {@link AggregatePlan#leadingSort}
   * would have dropped them. Called after the last row.
   */
  default long skipped() {
    return 0;
  }

  /**
   * Returns this source's rows in columnar batches, as an alternative to {@link #next}, or null if
   * batches are not supported.
   */
  default @Nullable RowBatches batches() {
    return null;
  }
}
