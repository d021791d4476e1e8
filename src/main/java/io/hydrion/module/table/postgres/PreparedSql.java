package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.LIMIT_EXCEEDED;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.PROTOCOL_VIOLATION;

import io.hydrion.module.table.catalog.CatalogCall;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** A statement's text, and what the client has been told about its parameters and columns. */
final class PreparedSql {
  static final String CHANGED_RESULT = "cached plan must not change result type";

  /** The object identifier of a parameter whose type the client leaves open. */
  static final int UNSPECIFIED = 0;

  private static final int PARAMETERS_MAX = 65_535;

  /** What runs a statement. */
  enum Kind {
    /** TABLE.SQL_RO. */
    QUERY,
    /** TABLE.SQL. */
    CHANGE,
    /** TABLE.CATALOG. */
    CATALOG,
    /** {@link SessionStatement}. */
    SESSION
  }

  final String text;
  final Kind kind;

  /** The first word in upper case; empty if there is no statement. */
  final String verb;

  /** The object identifier of each parameter's type. */
  final int[] parameterTypes;

  /** The number of parameters that the text uses. A client may declare more. */
  final int usedParameters;

  /** A hash of the columns that were last described to the client, or null if none were. */
  private @Nullable Integer describedColumns;

  PreparedSql(String text, int... declaredTypes) {
    this.text = text;
    verb = Bytes.upper(new SqlLexer(text).next().text());
    kind =
        switch (verb) {
          case "INSERT", "UPDATE", "DELETE", "TRUNCATE", "CREATE", "DROP", "ALTER" -> Kind.CHANGE;
          default ->
              SessionStatement.handles(verb, text)
                  ? Kind.SESSION
                  : CatalogCall.handles(text) ? Kind.CATALOG : Kind.QUERY;
        };
    usedParameters = SqlStatements.parameterCount(text);
    if (usedParameters > PARAMETERS_MAX) {
      throw new PostgresException(
          LIMIT_EXCEEDED, "a statement has at most " + PARAMETERS_MAX + " parameters");
    }
    parameterTypes = Arrays.copyOf(declaredTypes, Math.max(usedParameters, declaredTypes.length));
  }

  boolean isQuery() {
    return kind == Kind.QUERY || kind == Kind.CATALOG;
  }

  void checkParameterCount(int count) {
    if (count != parameterTypes.length) {
      throw new PostgresException(
          PROTOCOL_VIOLATION,
          "the statement requires " + parameterTypes.length + " parameters, but got " + count);
    }
  }

  /** Whether the statement returns rows. Starting such a statement changes no data. */
  boolean returnsRows() {
    return isQuery() || verb.equals("SELECT") || verb.equals("SHOW") || verb.equals("FETCH");
  }

  /** Gives a parameter the type that was inferred for it, unless it has one. */
  void inferType(int index, int oid) {
    if (parameterTypes[index] == UNSPECIFIED) {
      parameterTypes[index] = oid;
    }
  }

  /**
   * Returns this statement with {@code ($n)} in place of each {@code ANY($n)} or {@code ALL($n)}
   * whose type is open. The engine takes an array as a text, so only that statement reveals the
   * elements' type.
   *
   * @param arrays receives the indexes of those parameters
   */
  PreparedSql withoutArrays(BitSet arrays) {
    StringBuilder rest = new StringBuilder();
    int copied = 0;
    boolean isInArray = false;
    for (SqlLexer in = new SqlLexer(text); !in.isAtEnd(); in.next()) {
      int index = arrayParameter(in);
      boolean isQuantifier = index >= 0;
      if (isQuantifier) {
        isInArray = parameterTypes[index] == UNSPECIFIED;
        arrays.set(index, isInArray);
      }
      if (isInArray && (isQuantifier || in.isAt("[") || in.isAt("]"))) {
        rest.append(text, copied, in.peek(0).start());
        copied = in.peek(0).end();
      }
      isInArray &= !in.isAt(")") || in.isAt(")", "[");
    }
    return arrays.isEmpty() ? this : new PreparedSql(rest + text.substring(copied), parameterTypes);
  }

  /** Returns the parameter's index if the lexer is at {@code ANY($n} or {@code ALL($n}, or -1. */
  private static int arrayParameter(SqlLexer in) {
    return (in.isAt("any", "(") || in.isAt("all", "(")) && in.peek(2).text().matches("\\$\\d{1,5}")
        ? Integer.parseInt(in.peek(2).text().substring(1)) - 1
        : -1;
  }

  /**
   * Returns the text with a cast after each array parameter, since TABLE.SQL has no array types.
   */
  String textWithArrayTypes() {
    if (Arrays.stream(parameterTypes).allMatch(oid -> PostgresType.elementOf(oid) == null)) {
      return text;
    }
    StringBuilder typed = new StringBuilder();
    int copied = 0;
    for (SqlLexer in = new SqlLexer(text); !in.isAtEnd(); in.next()) {
      int index = arrayParameter(in);
      PostgresType element = index < 0 ? null : PostgresType.elementOf(parameterTypes[index]);
      if (element != null && in.peek(3).is(")")) {
        typed.append(text, copied, in.peek(2).end()).append("::" + element.typeName() + "[]");
        copied = in.peek(2).end();
      }
    }
    return typed + text.substring(copied);
  }

  void setDescribed(List<ResultColumn> columns) {
    describedColumns = hash(columns);
  }

  /** Fails if the client would read rows as other columns, because a table has changed. */
  void checkDescribed(List<ResultColumn> columns) {
    if (describedColumns != null && describedColumns != hash(columns)) {
      throw new PostgresException(NOT_SUPPORTED, CHANGED_RESULT);
    }
  }

  private static int hash(List<ResultColumn> columns) {
    CRC32C hash = new CRC32C();
    columns.forEach(column -> hash.update(Bytes.utf8(column.name() + '\0' + column.oid() + '\0')));
    return (int) hash.getValue();
  }

  /** Returns the text of the CommandComplete message for a change that had this reply. */
  String tag(@Nullable Object reply) {
    return switch (verb) {
      case "INSERT" -> "INSERT 0 " + reply;
      case "UPDATE", "DELETE" -> verb + " " + reply;
      case "TRUNCATE" -> "TRUNCATE TABLE";
      default -> reply instanceof Long ? "SELECT " + reply : verb + " " + object();
    };
  }

  boolean changesView() {
    return (verb.equals("CREATE") || verb.equals("DROP")) && object().equals("VIEW");
  }

  /** Returns the word for what a CREATE or DROP is about, in upper case. */
  private String object() {
    SqlLexer lexer = new SqlLexer(text);
    lexer.next();
    lexer.accept("or", "replace");
    return Bytes.upper(lexer.next().text());
  }

  long bytes() {
    return 2L * (text.length() + verb.length()) + (long) Integer.BYTES * parameterTypes.length;
  }
}
