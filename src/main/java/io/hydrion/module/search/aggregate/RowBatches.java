package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/**
 * A cursor over rows that come in batches, column by column, without an object for each value. A
 * cell holds the bits of a number, or the code of a text. Equal cells of a column stand for equal
 * values, in all batches.
 */
public interface RowBatches {
  int SIZE_MAX = 256;

  /** Moves to the next batch, and returns its number of rows; 0 at the end. */
  int next();

  /** The array that holds the cells of a column, for each batch in turn. */
  long[] cells(int column);

  /** Whether the cells of a column are the bits of numbers, with NaN for a missing value. */
  boolean isNumeric(int column);

  /** Whether all cells of a row are valid. If not, only {@link #row} has its values. */
  boolean hasCells(int row);

  /** The value that a cell of a column stands for. */
  Datum decode(int column, long cell);

  /** A whole row; null if it is to be left out. Rows must be asked for in ascending order. */
  Datum @Nullable [] row(int row);
}
