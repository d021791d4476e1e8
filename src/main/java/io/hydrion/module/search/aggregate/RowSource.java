package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/** Rows that are made when they are asked for. */
@FunctionalInterface
public interface RowSource {
  /** The next row, without null elements; null at the end, after which it is not asked again. */
  Datum @Nullable [] next();

  /**
   * How many rows it has left out because the plan's {@link AggregatePlan#leadingSort} would have
   * dropped them. It is asked at the end.
   */
  default long skipped() {
    return 0;
  }

  /** The same rows in batches, to be read instead of {@link #next}; null if it has no columns. */
  default @Nullable RowBatches batches() {
    return null;
  }
}
