package io.hydrion.module.table;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A column of a schema.
 *
 * @param id stays the same when the column is renamed or retyped, and is never reused
 * @param hasDictionary whether its strings get a dictionary even where they rarely repeat
 * @param maxLength the most characters that a new value of a TEXT may have, or 0 for any number. In
 *     a view, -1 stands for {@link CharType#RAGGED}.
 * @param added the first version of the schema that has it
 * @param initial the value for rows that predate the column, as returned by {@code Vector.get}
 * @param retyped the types it had before, the oldest first
 * @param isTrimmed whether a new value of a TEXT loses its trailing spaces, as in a CHAR(n)
 * @param defaultValue the value for new rows that lack one, as returned by {@code Vector.get}
 */
public record Column(
    int id,
    String name,
    Type type,
    boolean nullable,
    boolean hasDictionary,
    int maxLength,
    int added,
    @Nullable Object initial,
    List<Retyped> retyped,
    boolean isTrimmed,
    @Nullable Object defaultValue) {
  /**
   * A virtual column that yields the row numbers of any row group. Its name cannot be encoded in
   * UTF-8, so it cannot clash with a real column.
   */
  public static final Column ROW_NUMBER =
      new Column(
          -1, "" + Character.MAX_HIGH_SURROGATE, Type.I64, false, false, 0, 1, null, List.of());

  /** The {@link #maxLength} of a VARCHAR that declares none, which tells it from a TEXT. */
  public static final int ANY_LENGTH = 999_999_999;

  /** The type that a column had before schema version {@code until}. */
  public record Retyped(int until, Type type) {}

  public Column {
    retyped = List.copyOf(retyped);
  }

  /** Creates a column that is not trimmed, and has no default. */
  public Column(
      int id,
      String name,
      Type type,
      boolean nullable,
      boolean hasDictionary,
      int maxLength,
      int added,
      @Nullable Object initial,
      List<Retyped> retyped) {
    this(id, name, type, nullable, hasDictionary, maxLength, added, initial, retyped, false, null);
  }

  /** Returns this column with other rules for new values. */
  public Column with(boolean mayBeNull, boolean trims, @Nullable Object otherwise) {
    return new Column(
        id,
        name,
        type,
        mayBeNull,
        hasDictionary,
        maxLength,
        added,
        initial,
        retyped,
        trims,
        otherwise);
  }

  /** Returns what SQL takes a column with a length for, or null for any other. */
  public @Nullable CharType charType() {
    return isTrimmed ? new CharType(maxLength) : maxLength > 0 ? CharType.VARYING : null;
  }

  /** Returns {@link #defaultValue} as the only value of a vector. */
  public Vector defaultVector() {
    return Vector.of(type, defaultValue);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Column c
        && id == c.id
        && name.equals(c.name)
        && type.equals(c.type)
        && nullable == c.nullable
        && hasDictionary == c.hasDictionary
        && maxLength == c.maxLength
        && added == c.added
        && Objects.deepEquals(initial, c.initial)
        && retyped.equals(c.retyped)
        && isTrimmed == c.isTrimmed
        && Objects.deepEquals(defaultValue, c.defaultValue);
  }

  @Override
  public int hashCode() {
    return 31 * id + name.hashCode();
  }

  /** Returns the type that this column had in the given schema version. */
  public Type typeIn(int version) {
    for (Retyped before : retyped) {
      if (version < before.until) {
        return before.type;
      }
    }
    return type;
  }
}
