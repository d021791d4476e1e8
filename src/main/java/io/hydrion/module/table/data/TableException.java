package io.hydrion.module.table.data;

import com.google.errorprone.annotations.FormatMethod;
import java.util.Locale;

/** Thrown when a table or query cannot fulfil a request. The message is meant for the client. */
public final class TableException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The category of a table or query error. */
  public enum Reason {
    /** An invalid name, type or plan. */
    INVALID,
    /** A value that its type can't hold, or text that can't be parsed as the type. */
    VALUE,
    /** Bytes that are not a valid table, Arrow stream or CSV. */
    FORMAT,
  }

  private final Reason reason;

  @FormatMethod
  public TableException(Reason reason, String format, Object... arguments) {
    super(String.format(Locale.ROOT, format, arguments));
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }

  @FormatMethod
  public static TableException invalid(String format, Object... arguments) {
    return new TableException(Reason.INVALID, format, arguments);
  }

  @FormatMethod
  public static TableException value(String format, Object... arguments) {
    return new TableException(Reason.VALUE, format, arguments);
  }

  @FormatMethod
  public static TableException format(String format, Object... arguments) {
    return new TableException(Reason.FORMAT, format, arguments);
  }

  /** Throws a {@link #format} error unless the condition holds. */
  public static void checkFormat(boolean right, String otherwise) {
    if (!right) {
      throw format("%s", otherwise);
    }
  }
}
