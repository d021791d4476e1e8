package io.hydrion.table.gpu;

import com.google.errorprone.annotations.FormatMethod;
import java.util.Locale;

/** Thrown when part of a plan must be left to the CPU engine; the message gives the reason. */
final class UnsupportedException extends Exception {
  private static final long serialVersionUID = 1;

  @FormatMethod
  UnsupportedException(String format, Object... arguments) {
    super(String.format(Locale.ROOT, format, arguments), null, false, false);
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
