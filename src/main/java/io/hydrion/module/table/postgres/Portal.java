package io.hydrion.module.table.postgres;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** A statement with the values of its parameters, and its result once it has run. */
final class Portal {
  /** The memory of a parameter besides its bytes. */
  private static final int VALUE_BYTES = 64;

  final PreparedSql statement;
  final List<BoundValue> values;

  /** The formats that the client wants; see {@link FrontendMessage#formats}. */
  final String formats;

  /** The start of the text of CommandComplete; null until the statement has run. */
  @Nullable String tag;

  @Nullable RowStream rows;

  /** The number of rows that a FETCH may still take from its cursor. */
  long rowsLeft = Long.MAX_VALUE;

  /** Whether this is a cursor WITH HOLD, which outlasts its transaction. */
  boolean isHeld;

  boolean isDescribed;

  /** The number of portals that the session had created before this one. */
  long number;

  Portal(PreparedSql statement, List<BoundValue> values, String formats) {
    statement.checkParameterCount(values.size());
    this.statement = statement;
    this.values = values;
    this.formats = formats;
  }

  long bytes() {
    long bytes = statement.bytes() + formats.length();
    for (BoundValue value : values) {
      bytes += VALUE_BYTES + (value.bytes() == null ? 0 : value.bytes().length);
    }
    return bytes;
  }

  void close() {
    // The rows of a FETCH belong to its cursor.
    if (rows != null && !statement.verb.equals("FETCH")) {
      rows.close();
    }
  }
}
