package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/**
 * A cursor over rows in columnar batches, which avoids an object per value. Each value is encoded
 * as a long, called a cell: the bits of a double, or the dictionary code of a string. Within a
 * column, equal cells mean equal values across all batches.
 */
public interface RowBatches {
  int SIZE_MAX = 256;

  /** Moves to the next batch, and returns its number of rows; 0 at the end. */
  int next();

  /** Returns the array of a column's encoded values. The same array is refilled for each batch. */
  long[] cells(int column);

  /**
   * Returns whether a column's values are encoded as the bits of doubles, with NaN for a missing
   * value.
   */
  boolean isNumeric(int column);

  /**
   * Returns whether all of a row's values are available in the column arrays. If not, they must be
   * read with {@link #row}.
   */
  boolean hasCells(int row);

  /** Decodes an entry of a column's array into its value. */
  SearchValue decode(int column, long cell);

  /**
   * Returns all values of a row in the current batch, or null if the row should be skipped. Rows
   * must be requested in ascending order.
   */
  SearchValue @Nullable [] row(int row);
}
