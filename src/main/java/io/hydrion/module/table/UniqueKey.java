package io.hydrion.module.table;

import io.hydrion.module.table.data.TableException;
import java.util.List;
import java.util.Set;

/**
 * A PRIMARY KEY or UNIQUE constraint: no two rows have the same values in its columns, unless one
 * of those is NULL.
 *
 * @param columns the ids of the columns
 */
public record UniqueKey(String name, boolean isPrimary, List<Integer> columns) {
  /** The maximum number of keys in a table, and of columns in a key. */
  public static final int COUNT_MAX = 32;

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
}
