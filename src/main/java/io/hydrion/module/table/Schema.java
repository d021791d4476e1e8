package io.hydrion.module.table;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One version of a table's columns. Each change creates a new version; rows written under an older
 * one are converted on read.
 *
 * @param nextId the id of the next column that is added
 */
public record Schema(int version, int nextId, List<Column> columns, List<UniqueKey> keys) {
  /** The maximum number of columns in a table. */
  public static final int COLUMNS_MAX = 1024;

  public static final int NAME_MAX = 128;

  /**
   * The maximum number of type changes per column. Each adds a conversion when old rows are read.
   */
  public static final int RETYPED_MAX = 64;

  public Schema {
    columns = List.copyOf(columns);
    keys = List.copyOf(keys);
    checkKeys(columns, keys);
    // The scan of an UPDATE or DELETE has the row numbers after the table's own columns.
    if (columns.isEmpty()
        || columns.size() > COLUMNS_MAX + (columns.getLast().equals(Column.ROW_NUMBER) ? 1 : 0)) {
      throw TableException.invalid("a table has 1 to %d columns", COLUMNS_MAX);
    }
    Set<String> names = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (Column column : columns) {
      String name = column.name();
      if (name.isBlank() || name.length() > NAME_MAX) {
        throw TableException.invalid("a column's name has 1 to %d characters", NAME_MAX);
      } else if (!names.add(name)) {
        throw TableException.invalid("there are two columns '%s'", name);
      }
    }
  }

  public Schema(int version, int nextId, List<Column> columns) {
    this(version, nextId, columns, List.of());
  }

  private static void checkKeys(List<Column> columns, List<UniqueKey> keys) {
    if (keys.size() > UniqueKey.COUNT_MAX) {
      throw TableException.invalid("a table has at most %d keys", UniqueKey.COUNT_MAX);
    }
    for (int i = 0; i < keys.size(); i++) {
      UniqueKey key = keys.get(i);
      for (UniqueKey other : keys.subList(0, i)) {
        if (key.isPrimary() && other.isPrimary()) {
          throw SqlState.INVALID_TABLE_DEFINITION.error("a table has only one primary key");
        } else if (key.name().equals(other.name())) {
          throw SqlState.DUPLICATE_TABLE.error("there are two constraints '%s'", key.name());
        }
      }
      TableException.checkFormat(
          columns.stream().filter(column -> key.columns().contains(column.id())).count()
              == key.columns().size(),
          "a key has no column");
    }
  }

  /** Collects the columns of a new table. */
  public static final class Builder {
    private final List<Column> columns = new ArrayList<>();
    private final List<UniqueKey> keys = new ArrayList<>();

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

    /** Makes a TEXT column lose the trailing spaces of its values. */
    public Builder trim(String name) {
      Column column = column(name);
      if (!column.type().equals(Type.TEXT)) {
        throw TableException.invalid("column '%s' is not a TEXT", name);
      }
      columns.set(column.id(), column.with(column.nullable(), true, column.defaultValue()));
      return this;
    }

    /** Gives a column a default, which a function computes for the column's type. */
    public Builder setDefault(String name, Function<Type, @Nullable Object> value) {
      Column column = column(name);
      columns.set(
          column.id(),
          column.with(column.nullable(), column.isTrimmed(), value.apply(column.type())));
      return this;
    }

    /** Adds a key. The columns of a primary one become NOT NULL. */
    public Builder addKey(String name, boolean isPrimary, List<String> names) {
      List<Integer> ids = new ArrayList<>();
      for (String each : names) {
        Column column = column(each);
        ids.add(column.id());
        columns.set(
            column.id(),
            column.with(
                column.nullable() && !isPrimary, column.isTrimmed(), column.defaultValue()));
      }
      keys.add(new UniqueKey(name, isPrimary, ids));
      checkKeys(columns, keys);
      return this;
    }

    private Column column(String name) {
      return columns.get(indexOf(columns, name));
    }

    public Schema build() {
      return new Schema(1, columns.size(), columns, keys);
    }
  }

  public static Builder builder() {
    return new Builder();
  }

  /** The position of a column by case-insensitive name; fails if there is none. */
  public int indexOf(String name) {
    return indexOf(columns, name);
  }

  private static int indexOf(List<Column> columns, String name) {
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

  /** Returns the columns with some ids. */
  public List<Column> columns(List<Integer> ids) {
    List<Column> found = new ArrayList<>();
    for (int id : ids) {
      found.add(
          columns.stream()
              .filter(column -> column.id() == id)
              .findFirst()
              .orElseThrow(() -> TableException.format("an index has no column")));
    }
    return found;
  }

  /** Whether a column belongs to a key. */
  public boolean isInKey(String name) {
    int id = column(name).id();
    return keys.stream().anyMatch(key -> key.columns().contains(id));
  }

  /** Whether there is a key, a default or a trimmed column. */
  public boolean hasConstraints() {
    return !keys.isEmpty()
        || columns.stream().anyMatch(column -> column.isTrimmed() || column.defaultValue() != null);
  }

  /** Adds a column. Existing rows get the initial value, which only a nullable column may omit. */
  public Schema add(String name, Type type, boolean nullable, @Nullable Object initial) {
    if (!nullable && initial == null) {
      throw TableException.invalid("column '%s' needs a value for the rows that are there", name);
    }
    List<Column> next = new ArrayList<>(columns);
    next.add(new Column(nextId, name, type, nullable, false, 0, version + 1, initial, List.of()));
    return new Schema(version + 1, nextId + 1, next, keys);
  }

  /** Drops a column, and the keys that it belongs to. */
  public Schema drop(String name) {
    List<Column> next = new ArrayList<>(columns);
    int id = next.remove(indexOf(name)).id();
    return new Schema(
        version + 1,
        nextId,
        next,
        keys.stream().filter(key -> !key.columns().contains(id)).toList());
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
            c.retyped(),
            c.isTrimmed(),
            c.defaultValue()));
  }

  public Schema retype(String name, Type type) {
    Column c = column(name);
    if (!Casts.exists(c.type(), type)) {
      throw TableException.invalid("%s can't be converted to %s", c.type(), type);
    }
    if (c.retyped().size() == RETYPED_MAX) {
      throw TableException.invalid("column '%s' has been retyped too often", name);
    }
    if (!Casts.isLossless(c.type(), type) && isInKey(name)) {
      throw TableException.invalid(
          "column '%s' belongs to a key, so it can only get a wider type", name);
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
            before,
            false,
            Casts.cast(c.defaultVector(), type, Casts.OnError.FAIL, new Scratch()).get(0)));
  }

  /**
   * Fails if this schema cannot be derived from the earlier one by adding, dropping, renaming or
   * retyping columns.
   */
  void checkFollows(Schema before) {
    boolean follows =
        version > before.version && nextId >= before.nextId && before.keys.containsAll(keys);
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
    return new Schema(version + 1, nextId, next, keys);
  }
}
