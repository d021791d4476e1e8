package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.SqlState;
import org.jspecify.annotations.Nullable;

/**
 * The name of a table in a statement. Its unquoted parts are in lower case.
 *
 * @param schema null if there is none or it is {@code public}; {@code name} is then the table's key
 */
public record TableName(@Nullable String schema, String name) {
  /** The schema that all tables are in. */
  public static final String PUBLIC = "public";

  /** Consumes {@code [schema.]name}, or throws a syntax error. */
  public static TableName read(SqlLexer in) {
    String first = in.name();
    return in.accept(".")
        ? new TableName(first.equals(PUBLIC) ? null : first, in.name())
        : new TableName(null, first);
  }

  /**
   * Consumes {@code [public.]name}, and returns the name in the letter case in which it was
   * written.
   */
  public static String readAsWritten(SqlLexer in) {
    if (in.peek(1).is(".")) {
      if (!in.name().equals(PUBLIC)) {
        throw SqlState.FEATURE_NOT_SUPPORTED.error(
            "all tables are in the schema public: quote a key that contains a dot");
      }
      in.next();
    }
    return in.nameAsWritten();
  }
}
