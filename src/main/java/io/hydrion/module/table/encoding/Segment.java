package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** The values of one column in one row group: immutable, and read by any number of threads. */
public sealed interface Segment permits OpenSegment, LongSegment, DoubleSegment, StringSegment {

  int size();

  /** Decodes at most {@link Scratch#ROWS} values, starting at a multiple of that number. */
  Vector read(int from, int n, Scratch scratch);

  /**
   * Decodes some rows of the batch that {@link #read} would return.
   *
   * @param rows positions in that batch, in order; they may repeat
   */
  default Vector gather(int from, int[] rows, int n, Scratch scratch) {
    return read(from, Math.min(Scratch.ROWS, size() - from), scratch)
        .gather(rows, n, false, scratch);
  }

  /** Returns a row's value in boxed form, like {@link Vector#get}. */
  @Nullable Object get(int row);

  /** Whether any row is NULL. */
  boolean hasNulls();

  /**
   * Appends a row's value to a column builder. A string is copied only after the builder has
   * reserved memory for it.
   */
  default void copy(int row, ColumnBuilder to) {
    to.appendValue(get(row));
  }

  /**
   * Whether any row may satisfy a comparison with a non-NULL value, judging by the minimum and
   * maximum.
   */
  boolean mayMatch(Comparison comparison, Object value);

  long memoryBytes();

  /**
   * Returns this segment in encoded form, calling {@link #encode(Vector, boolean)} if it is not
   * encoded yet.
   */
  default Segment encoded(boolean needsDictionary) {
    return this instanceof OpenSegment open ? encode(open.values(), needsDictionary) : this;
  }

  /** Creates a segment in which every row has the same I64 value. */
  static Segment repeated(long value, int size) {
    return new LongSegment(
        Type.I64, new Longs.Runs(new int[] {size}, new long[] {value}), new long[0], value, value);
  }

  /** Encodes all rows of a vector. */
  static Segment encode(Vector values) {
    return encode(values, false);
  }

  /** Encodes all rows of a vector; strings can be given a dictionary even if they rarely repeat. */
  static Segment encode(Vector values, boolean needsDictionary) {
    return encode(values, needsDictionary, long[]::new);
  }

  /**
   * Like {@link #encode(Vector, boolean)}, for callers that reuse its temporary memory.
   *
   * @param work returns an array of at least the given length; called at most once
   */
  static Segment encode(Vector values, boolean needsDictionary, IntFunction<long[]> work) {
    long[] nulls = NullBits.of(values);
    return switch (values.type().storage()) {
      case LONG -> LongSegment.of(values, nulls, work);
      case DOUBLE -> DoubleSegment.of(values, nulls, work);
      case BYTES -> StringSegment.of(values, nulls, needsDictionary, work);
    };
  }
}
