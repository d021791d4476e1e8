package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import org.jspecify.annotations.Nullable;

/**
 * Up to {@link Scratch#ROWS} rows of a relation, whose columns are computed when they are first
 * asked for. Valid until the scratch arrays taken since it was made are released.
 */
public abstract class Batch {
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

  /** Selects rows, which must be in order. Selecting all of them returns this batch. */
  public final Batch select(int[] rows, int n) {
    if (n == size) {
      return this;
    }
    Batch all = this;
    return new Batch(n, columns.length, scratch) {
      @Override
      protected Vector load(int column) {
        return all.column(column).gather(rows, n, false, scratch());
      }
    };
  }
}
