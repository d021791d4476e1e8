package io.hydrion.module.table.sql.text;

import org.jspecify.annotations.Nullable;

/** The kinds of live data, each of which is a table function and a source of TABLE.LOAD. */
public enum SourceKind {
  HASHES,
  JSON,
  KEYS,
  SERIES,
  EVENTS;

  /** Returns the kind with a name in any case, or null if there is none. */
  public static @Nullable SourceKind named(String name) {
    for (SourceKind kind : values()) {
      if (kind.name().equalsIgnoreCase(name)) {
        return kind;
      }
    }
    return null;
  }

  /** Whether this many arguments are valid: one pattern, or conditions on labels. */
  public boolean takes(int arguments) {
    return arguments == 1 || (arguments > 1 && this == SERIES);
  }
}
