package io.hydrion.module.table;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One version of a table's columns. Each change creates a new version; rows written under an older
 * one are converted on read.
 *
 * @param nextId the id of the next column that is added
 */
public record Schema(int version, int nextId, List<Column> columns) {
  /** The maximum number of columns in a table. */
  public static final int COLUMNS_MAX = 1024;

  public static final int NAME_MAX = 128;

  /**
   * The maximum number of type changes per column. Each adds a conversion when old rows are read.
   */
  public static final int RETYPED_MAX = 64;

  public Schema {
    columns = List.copyOf(columns);
    if (columns.isEmpty() || columns.size() > COLUMNS_MAX) {
      throw TableException.invalid("a table has 1 to %d columns", COLUMNS_MAX);
    }
    for (int i = 0; i < columns.size(); i++) {
      String name = columns.get(i).name();
      if (name.isBlank() || name.length() > NAME_MAX) {
        throw TableException.invalid("a column's name has 1 to %d characters", NAME_MAX);
      }
      for (int j = 0; j < i; j++) {
        if (columns.get(j).name().equalsIgnoreCase(name)) {
          throw TableException.invalid("there are two columns '%s'", name);
        }
      }
    }
  }

  /** Collects the columns of a new table. */
  public static final class Builder {
    private final List<Column> columns = new ArrayList<>();

    /** Adds a column that may hold NULLs. */
    public Builder nullable(String name, Type type) {
      return add(name, type, true);
    }

    public Builder column(String name, Type type) {
      return add(name, type, false);
    }

    public Builder add(String name, Type type, boolean nullable) {
      return add(name, type, nullable, false);
    }

    public Builder add(String name, Type type, boolean nullable, boolean hasDictionary) {
      return add(name, type, nullable, hasDictionary, 0);
    }

    public Builder add(
        String name, Type type, boolean nullable, boolean hasDictionary, int maxLength) {
      columns.add(
          new Column(
              columns.size(), name, type, nullable, hasDictionary, maxLength, 1, null, List.of()));
      return this;
    }

    public Schema build() {
      return new Schema(1, columns.size(), columns);
    }
  }

  public static Builder builder() {
    return new Builder();
  }

  /** The position of a column by case-insensitive name; fails if there is none. */
  public int indexOf(String name) {
    for (int i = 0; i < columns.size(); i++) {
      if (columns.get(i).name().equalsIgnoreCase(name)) {
        return i;
      }
    }
    throw SqlState.UNDEFINED_COLUMN.error("there is no column '%s'", Bytes.lower(name));
  }

  public Column column(String name) {
    return columns.get(indexOf(name));
  }

  /** Adds a column. Existing rows get the initial value, which only a nullable column may omit. */
  public Schema add(String name, Type type, boolean nullable, @Nullable Object initial) {
    if (!nullable && initial == null) {
      throw TableException.invalid("column '%s' needs a value for the rows that are there", name);
    }
    List<Column> next = new ArrayList<>(columns);
    next.add(new Column(nextId, name, type, nullable, false, 0, version + 1, initial, List.of()));
    return new Schema(version + 1, nextId + 1, next);
  }

  public Schema drop(String name) {
    List<Column> next = new ArrayList<>(columns);
    next.remove(indexOf(name));
    return new Schema(version + 1, nextId, next);
  }

  public Schema rename(String name, String to) {
    Column c = column(name);
    return replace(
        c,
        new Column(
            c.id(),
            to,
            c.type(),
            c.nullable(),
            c.hasDictionary(),
            c.maxLength(),
            c.added(),
            c.initial(),
            c.retyped()));
  }

  public Schema retype(String name, Type type) {
    Column c = column(name);
    if (!Casts.exists(c.type(), type)) {
      throw TableException.invalid("%s can't be converted to %s", c.type(), type);
    }
    if (c.retyped().size() == RETYPED_MAX) {
      throw TableException.invalid("column '%s' has been retyped too often", name);
    }
    List<Column.Retyped> before = new ArrayList<>(c.retyped());
    before.add(new Column.Retyped(version + 1, c.type()));
    return replace(
        c,
        new Column(
            c.id(),
            c.name(),
            type,
            c.nullable(),
            c.hasDictionary(),
            0,
            c.added(),
            c.initial(),
            before));
  }

  /**
   * Fails if this schema cannot be derived from the earlier one by adding, dropping, renaming or
   * retyping columns.
   */
  void checkFollows(Schema before) {
    boolean follows = version > before.version && nextId >= before.nextId;
    for (Column column : columns) {
      if (column.id() >= before.nextId) {
        follows &=
            column.added() > before.version && (column.nullable() || column.initial() != null);
        continue;
      }
      follows &=
          before.columns.stream()
              .anyMatch(
                  old ->
                      old.id() == column.id()
                          && old.nullable() == column.nullable()
                          && old.added() == column.added()
                          && Objects.deepEquals(old.initial(), column.initial())
                          && old.type().equals(column.typeIn(before.version))
                          && old.retyped().size() <= column.retyped().size()
                          && old.retyped()
                              .equals(column.retyped().subList(0, old.retyped().size())));
    }
    if (!follows) {
      throw TableException.format("the table is damaged: a schema does not follow the one before");
    }
  }

  private Schema replace(Column old, Column by) {
    List<Column> next = new ArrayList<>(columns);
    next.set(columns.indexOf(old), by);
    return new Schema(version + 1, nextId, next);
  }
}
