package io.hydrion.module.table.data;

import com.google.errorprone.annotations.FormatMethod;
import io.hydrion.module.table.data.TableException.Reason;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The conditions that errors of tables report, with the names and codes of PostgreSQL's manual
 * (appendix A). An error reply ends in its code, as in {@code (SQLSTATE 42703)}, so the code
 * survives wherever a reply is passed on.
 */
public enum SqlState {
  FEATURE_NOT_SUPPORTED("0A000", Reason.INVALID),
  CARDINALITY_VIOLATION("21000", Reason.INVALID),
  DATA_EXCEPTION("22000", Reason.VALUE),
  STRING_DATA_RIGHT_TRUNCATION("22001", Reason.VALUE),
  NUMERIC_VALUE_OUT_OF_RANGE("22003", Reason.VALUE),
  DATETIME_FIELD_OVERFLOW("22008", Reason.VALUE),
  DIVISION_BY_ZERO("22012", Reason.VALUE),
  INVALID_PARAMETER_VALUE("22023", Reason.VALUE),
  INVALID_TEXT_REPRESENTATION("22P02", Reason.VALUE),
  NOT_NULL_VIOLATION("23502", Reason.VALUE),
  UNIQUE_VIOLATION("23505", Reason.INVALID),
  ACTIVE_SQL_TRANSACTION("25001", Reason.INVALID),
  INVALID_CURSOR_NAME("34000", Reason.INVALID),
  SERIALIZATION_FAILURE("40001", Reason.INVALID),
  SYNTAX_ERROR("42601", Reason.INVALID),
  AMBIGUOUS_COLUMN("42702", Reason.INVALID),
  UNDEFINED_COLUMN("42703", Reason.INVALID),
  UNDEFINED_OBJECT("42704", Reason.INVALID),
  GROUPING_ERROR("42803", Reason.INVALID),
  WRONG_OBJECT_TYPE("42809", Reason.INVALID),
  DATATYPE_MISMATCH("42804", Reason.INVALID),
  UNDEFINED_FUNCTION("42883", Reason.INVALID),
  UNDEFINED_TABLE("42P01", Reason.INVALID),
  DUPLICATE_TABLE("42P07", Reason.INVALID),
  INVALID_COLUMN_REFERENCE("42P10", Reason.INVALID),
  INVALID_TABLE_DEFINITION("42P16", Reason.INVALID),
  INVALID_OBJECT_DEFINITION("42P17", Reason.INVALID);

  private static final Pattern SUFFIX = Pattern.compile(" \\(SQLSTATE (\\w{5})\\)\\z");

  private final String code;
  private final Reason reason;

  SqlState(String code, Reason reason) {
    this.code = code;
    this.reason = reason;
  }

  public String code() {
    return code;
  }

  /** Creates an exception that reports this condition. */
  @FormatMethod
  public TableException error(String format, Object... arguments) {
    return new TableException(reason, this, format, arguments);
  }

  /** Returns the code at the end of an error reply, or null if it has none. */
  public static @Nullable String codeOf(String reply) {
    Matcher suffix = SUFFIX.matcher(reply);
    return suffix.find() ? suffix.group(1) : null;
  }

  /** Returns an error reply without its code. */
  public static String messageOf(String reply) {
    return SUFFIX.matcher(reply).replaceFirst("");
  }
}
