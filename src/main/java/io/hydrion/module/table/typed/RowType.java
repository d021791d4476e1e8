package io.hydrion.module.table.typed;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Maps one version of a table's schema to a Java row type.
 *
 * @param constructor makes a row from a value for each column
 */
public record RowType<R>(
    int version, List<TypedColumn<R, ?>> columns, Function<List<?>, R> constructor) {
  private static final int SAMPLES = 4;

  public RowType {
    columns = List.copyOf(columns);
  }

  R decode(List<?> reply) {
    List<@Nullable Object> values = new ArrayList<>();
    for (int i = 0; i < columns.size(); i++) {
      values.add(columns.get(i).decode(reply.get(i)));
    }
    return constructor.apply(values);
  }

  /** Generates sample rows for tests. The first row has NULL in every nullable column. */
  public List<R> samples() {
    List<R> rows = new ArrayList<>();
    for (int row = 0; row < SAMPLES; row++) {
      List<@Nullable Object> values = new ArrayList<>();
      for (TypedColumn<R, ?> column : columns) {
        values.add(
            row == 0 && column.isNullable ? null : column.type.samples.apply(row + values.size()));
      }
      rows.add(constructor.apply(values));
    }
    return rows;
  }

  /**
   * Tests the conversion of a row to another version, and returns the result.
   *
   * @throws AssertionError if a column that both versions share has changed, or a required one is
   *     null
   */
  public <T> T verify(R row, RowType<T> target, Function<R, T> conversion) {
    T converted = conversion.apply(row);
    for (TypedColumn<T, ?> to : target.columns) {
      Object value = to.get(converted);
      boolean isValid = value != null || to.isNullable;
      for (TypedColumn<R, ?> from : columns) {
        if (from.name.equals(to.name)
            && from.type.stored.equals(to.type.stored)
            && from.isNullable == to.isNullable) {
          isValid &= Objects.deepEquals(from.get(row), value);
        }
      }
      if (!isValid) {
        throw new AssertionError(
            "column '" + to.name + "' is wrong: " + row + " became " + converted);
      }
    }
    return converted;
  }
}
