package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The SQL names of the column types: the standard's, PostgreSQL's, DuckDB's and our own. */
public final class TypeNames {
  private static final Pattern SIZED =
      Pattern.compile("(VARCHAR|(VAR)?BINARY|TEXT)\\(\\d+\\)|TIMESTAMP(TZ)?\\(6\\)|FLOAT\\(53\\)");

  private static final Pattern LIMITED = Pattern.compile("VARCHAR\\((\\d{1,9})\\)");
  private static final Pattern FIXED = Pattern.compile("CHAR(?:ACTER)?(?:\\(([1-9]\\d{0,8})\\))?");

  private static final Pattern TIME = Pattern.compile("TIME(TZ)?(\\(.*)?");

  private TypeNames() {}

  /**
   * Returns the type that an upper-case word names, or null. DECIMAL is left to the caller, since
   * it has parameters.
   */
  public static @Nullable Type find(String name) {
    return switch (name) {
      case "BOOL", "BOOLEAN" -> Type.BOOL;
      case "I16", "SMALLINT", "INT2" -> Type.I16;
      case "I32", "TINYINT", "INT", "INTEGER", "INT4" -> Type.I32;
      case "I64", "BIGINT", "INT8" -> Type.I64;
      case "F32", "REAL", "FLOAT4" -> Type.F32;
      case "F64", "FLOAT", "DOUBLE", "FLOAT8" -> Type.F64;
      case "DATE" -> Type.DATE;
      case "TIMESTAMP" -> Type.TIMESTAMP;
      case "TIMESTAMPTZ" -> Type.TIMESTAMPTZ;
      case "TEXT", "VARCHAR", "STRING" -> Type.TEXT;
      case "BYTES", "BINARY", "VARBINARY", "BLOB", "BYTEA" -> Type.BYTES;
      default -> null;
    };
  }

  /**
   * Consumes a type, and returns it as one upper-case word with any parameters, such as {@code
   * TIMESTAMPTZ(6)}.
   */
  static String read(SqlLexer in) {
    String name =
        in.accept("DOUBLE", "PRECISION")
            ? "DOUBLE"
            : in.accept("CHARACTER", "VARYING") || in.accept("CHAR", "VARYING")
                ? "VARCHAR"
                : Bytes.upper(in.name());
    String size = "";
    if (in.accept("(")) {
      size = "(" + in.next().text() + (in.accept(",") ? "," + in.next().text() : "") + ")";
      in.expect(")");
    }
    boolean hasZone =
        name.startsWith("TIME")
            && !in.accept("WITHOUT", "TIME", "ZONE")
            && in.accept("WITH", "TIME", "ZONE");
    return name + (hasZone ? "TZ" : "") + size;
  }

  /** Returns the type for a result of {@link #read}, or null if tables have no such type. */
  static @Nullable Type of(String written) {
    if (isDecimal(written)) {
      String digits = written.substring("DECIMAL".length());
      return digits.isEmpty() ? Type.NUMERIC : Type.parse("DECIMAL" + digits);
    }
    return find(
        SIZED.matcher(written).matches() ? written.substring(0, written.indexOf('(')) : written);
  }

  static boolean isDecimal(String written) {
    return written.startsWith("DECIMAL") || written.startsWith("NUMERIC");
  }

  /** Consumes the type of a column. Throws {@link TableException} if tables have no such type. */
  public static Type parse(SqlLexer in) {
    return ofColumn(read(in));
  }

  /** Returns the length of a VARCHAR from {@link #read}, or 0 for any other type. */
  static int maxLength(String written) {
    Matcher limited = LIMITED.matcher(written);
    return limited.matches()
        ? Integer.parseInt(limited.group(1))
        : written.equals("VARCHAR") ? Column.ANY_LENGTH : 0;
  }

  /** Returns the n in a CHAR(n) from {@link #read}, or 0 for any other type. */
  static int fixedLength(String written) {
    Matcher fixed = FIXED.matcher(written);
    return !fixed.matches() ? 0 : fixed.group(1) == null ? 1 : Integer.parseInt(fixed.group(1));
  }

  /** Returns the error for the types of a time of day. */
  public static TableException noTime() {
    return SqlState.FEATURE_NOT_SUPPORTED.error(
        "the type TIME is not supported: use TIMESTAMP for a date with its time, or TEXT for a time"
            + " of day such as '13:45:00'");
  }

  /** Like {@link #parse}, for a result of {@link #read}. */
  static Type ofColumn(String written) {

    Type type = of(written);
    if (TIME.matcher(written).matches()) {
      throw noTime();
    } else if (type == null) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "unknown type '%s': there are BOOLEAN, SMALLINT, INTEGER, BIGINT, REAL, DOUBLE, NUMERIC,"
              + " NUMERIC(p,s), DATE, TIMESTAMP, TIMESTAMPTZ, TEXT, VARCHAR(n), CHAR(n), BYTEA",
          Printable.abbreviate(written, 64));
    }
    return type;
  }
}
