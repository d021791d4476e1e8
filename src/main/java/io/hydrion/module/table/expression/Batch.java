package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Up to {@link Scratch#ROWS} rows of a relation, whose columns are computed when they are first
 * asked for. Valid until the scratch arrays taken since it was made are released.
 */
public abstract class Batch {
  private static final int[] ALL_ROWS = IntStream.range(0, Scratch.ROWS).toArray();

  private final int size;
  private final Scratch scratch;
  private final @Nullable Vector[] columns;

  protected Batch(int size, int columns, Scratch scratch) {
    this.size = size;
    this.scratch = scratch;
    this.columns = new @Nullable Vector[columns];
  }

  /** A batch of already computed vectors. */
  public static Batch of(int size, Vector[] columns, Scratch scratch) {
    return new Batch(size, columns.length, scratch) {
      @Override
      protected Vector load(int column) {
        return columns[column];
      }
    };
  }

  protected abstract Vector load(int column);

  /** Computes a column for some rows. A batch that can skip the other rows overrides this. */
  protected Vector load(int column, int[] rows, int n) {
    return column(column).gather(rows, n, false, scratch);
  }

  public final int size() {
    return size;
  }

  public final Scratch scratch() {
    return scratch;
  }

  public final Vector column(int i) {
    Vector known = columns[i];
    if (known == null) {
      known = load(i);
      columns[i] = known;
    }
    return known;
  }

  /** Writes the positions of all rows, and returns their count. */
  public final int selectAll(int[] to) {
    System.arraycopy(ALL_ROWS, 0, to, 0, size);
    return size;
  }

  /** Returns a column's values in some rows, which must be in order and may repeat. */
  public final Vector gather(int column, int[] rows, int n) {
    Vector known = columns[column];
    return known == null ? load(column, rows, n) : known.gather(rows, n, false, scratch);
  }

  /** Selects rows, which must be in order. Selecting all of them returns this batch. */
  public final Batch select(int[] rows, int n) {
    return n == size ? this : repeat(rows, n);
  }

  /** Like {@link #select}, but rows may repeat. */
  public final Batch repeat(int[] rows, int n) {
    Batch all = this;
    return new Batch(n, columns.length, scratch) {
      @Override
      protected Vector load(int column) {
        return all.gather(column, rows, n);
      }

      @Override
      protected Vector load(int column, int[] some, int count) {
        return all.gather(column, compose(rows, some, count), count);
      }
    };
  }

  /** Returns a number for each row, given those of some rows. The others have -1. */
  public final int[] spread(int[] rows, int[] numbers, int n) {
    int[] all = scratch.ints();
    Arrays.fill(all, 0, size, -1);
    for (int i = 0; i < n; i++) {
      all[rows[i]] = numbers[i];
    }
    return all;
  }

  /** Returns the elements of an array at some positions. */
  protected final int[] compose(int[] outer, int[] positions, int n) {
    int[] to = scratch.ints();
    Vector.gather(outer, positions, n, to);
    return to;
  }
}
