package io.hydrion.module.table;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A PRIMARY KEY or UNIQUE constraint: no two rows have the same values in its columns, unless one
 * of those is NULL.
 *
 * @param columns the ids of the columns
 */
public record UniqueKey(String name, boolean isPrimary, List<Integer> columns) {
  /** The maximum number of keys in a table, and of columns in a key. */
  public static final int COUNT_MAX = 32;

  private static final String BEFORE_NAME = "duplicate key value violates unique constraint \"";
  private static final String AFTER_NAME = "\": ";

  public UniqueKey {
    columns = List.copyOf(columns);
    if (name.isBlank() || name.length() > Schema.NAME_MAX) {
      throw TableException.invalid("a constraint's name has 1 to %d characters", Schema.NAME_MAX);
    } else if (columns.isEmpty()
        || columns.size() > COUNT_MAX
        || Set.copyOf(columns).size() < columns.size()) {
      throw TableException.invalid("a key has 1 to %d different columns", COUNT_MAX);
    }
  }

  /** Returns the error for a duplicate, whose values are given as a text. */
  TableException violation(String values) {
    return SqlState.UNIQUE_VIOLATION.error("%s%s%s%s", BEFORE_NAME, name, AFTER_NAME, values);
  }

  /** Returns the key's name in a {@link #violation} that has come as a reply, or null. */
  public static @Nullable String nameIn(String message) {
    int end = message.indexOf(AFTER_NAME, BEFORE_NAME.length());
    return message.startsWith(BEFORE_NAME) && end >= 0
        ? message.substring(BEFORE_NAME.length(), end)
        : null;
  }
}
