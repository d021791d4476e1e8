package io.hydrion.module.table;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Rows to insert, buffered by column. Not thread-safe. */
public final class Rows {
  private final Schema schema;
  private final Budget memory;
  private final List<ColumnBuilder> columns = new ArrayList<>();

  /** The columns that have been given by {@link #borrow}, in place of their builders' values. */
  private final @Nullable Vector[] borrowed;

  private final int[][] codes;

  public Rows(Schema schema) {
    this(schema, Budget.NONE);
  }

  public Rows(Schema schema, Budget memory) {
    this.schema = schema;
    this.memory = memory;
    borrowed = new Vector[schema.columns().size()];
    codes = new int[borrowed.length][0];
    for (Column column : schema.columns()) {
      columns.add(new ColumnBuilder(column.type(), memory));
    }
  }

  public Schema schema() {
    return schema;
  }

  public int size() {
    Vector first = borrowed[0];
    return first != null ? first.size() : columns.getFirst().size();
  }

  /** The column at a schema position. All columns must end up with the same length. */
  public ColumnBuilder column(int i) {
    Vector values = borrowed[i];
    if (values != null) {
      borrowed[i] = null;
      columns.get(i).append(values);
    }
    return columns.get(i);
  }

  /**
   * Fills an empty column without copying, so that strings keep their dictionary. They are copied
   * only if {@link #column} is called.
   */
  public void borrow(int i, Vector values) {
    borrowed[i] = values;
  }

  /** Returns an array for at least this many codes of a borrowed column. It is reused. */
  public int[] codes(int i, int length) {
    if (codes[i].length < length) {
      memory.reserve((long) Integer.BYTES * (length - codes[i].length));
      codes[i] = Heap.allocate((long) Integer.BYTES * length, () -> new int[length]);
    }
    return codes[i];
  }

  /** Returns a view of a column, without copying. */
  public Vector vector(int i) {
    Vector values = borrowed[i];
    return values != null ? values : columns.get(i).view();
  }

  /** Returns views of all columns, without copying. */
  public Vector[] vectors() {
    return IntStream.range(0, columns.size()).mapToObj(this::vector).toArray(Vector[]::new);
  }

  /** Adds a row of values in the form that {@link Vector#get} returns. */
  public Rows add(@Nullable Object... values) {
    if (values.length != columns.size()) {
      throw width(values.length);
    }
    for (int i = 0; i < values.length; i++) {
      columns.get(i).appendValue(values[i]);
    }
    return this;
  }

  /** Adds a row of strings, parsing each as its column's type; null means NULL. */
  public Rows addTexts(byte[] @Nullable ... values) {
    if (values.length != columns.size()) {
      throw width(values.length);
    }
    for (int i = 0; i < values.length; i++) {
      byte[] text = values[i];
      if (text == null) {
        columns.get(i).appendNull();
      } else {
        ValueText.append(columns.get(i), text, 0, text.length);
      }
    }
    return this;
  }

  /** Removes all rows and reuses their memory, so earlier views of the columns become invalid. */
  public void clear() {
    columns.forEach(ColumnBuilder::clear);
    Arrays.fill(borrowed, null);
  }

  private TableException width(int values) {
    return TableException.invalid("a row has %d values, not %d", columns.size(), values);
  }

  /** Appends a column's default value several times. */
  public void appendDefault(int column, int count) {
    Object value = schema.columns().get(column).defaultValue();
    for (int i = 0; i < count; i++) {
      columns.get(column).appendValue(value);
    }
  }

  /**
   * Removes the trailing spaces in trimmed columns. Fails if a value is invalid for its column's
   * type, or a column is too short.
   */
  public void check() {
    for (int i = 0; i < columns.size(); i++) {
      Column column = schema.columns().get(i);
      if (column.isTrimmed()) {
        trim(column(i));
      }
      Vector values = vector(i);
      if (values.size() != size()) {
        throw TableException.invalid(
            "column '%s' has %d values, not %d", column.name(), values.size(), size());
      }
      boolean[] nulls = values.nulls();
      for (int row = 0; nulls != null && !column.nullable() && row < size(); row++) {
        if (nulls[row]) {
          throw SqlState.NOT_NULL_VIOLATION.error("column '%s' can't be NULL", column.name());
        }
      }
      checkRange(column, values);
      checkLength(column, values);
    }
  }

  private void trim(ColumnBuilder column) {
    StringPool pool = column.view().pool();
    if (IntStream.range(0, pool.size()).allMatch(i -> trimmedLength(pool, i) == pool.length(i))) {
      return;
    }
    ColumnBuilder copy = new ColumnBuilder(column.type(), memory);
    copy.append(column.view());
    Vector values = copy.view();
    column.clear();
    for (int i = 0; i < values.size(); i++) {
      if (values.isNull(i)) {
        column.appendNull();
      } else {
        column.append(
            values.pool().bytes(), values.pool().start(i), trimmedLength(values.pool(), i));
      }
    }
    copy.release();
  }

  private static int trimmedLength(StringPool pool, int entry) {
    int length = pool.length(entry);
    while (length > 0 && pool.bytes()[pool.start(entry) + length - 1] == ' ') {
      length--;
    }
    return length;
  }

  private static void checkLength(Column column, Vector values) {
    StringPool pool = values.pool();
    for (int i = 0; column.maxLength() > 0 && i < pool.size(); i++) {
      if (pool.length(i) > column.maxLength()
          && Utf8.length(pool.bytes(), pool.start(i), pool.length(i)) > column.maxLength()) {
        throw SqlState.STRING_DATA_RIGHT_TRUNCATION.error(
            "a value in column '%s' has more than %d characters",
            column.name(), column.maxLength());
      }
    }
  }

  private static void checkRange(Column column, Vector values) {
    Type type = column.type();
    long[] longs = values.longs();
    long min = type.min();
    long max = type.max();
    int count = values.isWithin(type) ? 0 : values.size();
    for (int i = 0; i < count; i++) {
      if ((longs[i] < min || longs[i] > max) && !values.isNull(i)) {
        throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
            "%d in column '%s' is out of range for %s", longs[i], column.name(), type);
      }
    }
    StringPool pool = values.pool();
    if (type.kind() != Type.Kind.TEXT || Utf8.isAscii(pool.bytes(), 0, pool.start(pool.size()))) {
      return;
    }
    for (int i = 0; i < pool.size(); i++) {
      if (!Utf8.isValid(pool.bytes(), pool.start(i), pool.length(i))) {
        throw TableException.value("column '%s' must be UTF-8", column.name());
      }
    }
  }
}
