package io.hydrion.module.table.data;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes a TEXT PostgreSQL's {@code bpchar}. The values of a CHAR(n) are kept without trailing
 * spaces, so the engine compares them as any text, and they are padded where that can be seen.
 *
 * @param length the n of a CHAR(n), 0 for trimmed values that are never padded, -1 for {@link
 *     #RAGGED}, or -2 for {@link #VARYING}
 */
public record CharType(int length) {
  /** The type of values that carry their own padding, as in a union of CHAR(2) and CHAR(5). */
  public static final CharType RAGGED = new CharType(-1);

  /** Makes a TEXT a {@code varchar} instead, whose trailing spaces count except beside a CHAR. */
  public static final CharType VARYING = new CharType(-2);

  /** The largest n that PostgreSQL allows. */
  public static final int LENGTH_MAX = 10_485_760;

  private static final Pattern NAME = Pattern.compile("BPCHAR|CHAR\\((\\d{1,9})\\)");

  /** Reads the result of {@link #toString}, or returns null for any other name. */
  public static @Nullable CharType find(String name) {
    if (name.equals("VARCHAR")) {
      return VARYING;
    }
    Matcher parts = NAME.matcher(name);
    return !parts.matches()
        ? null
        : parts.group(1) == null ? RAGGED : new CharType(Integer.parseInt(parts.group(1)));
  }

  @Override
  public String toString() {
    return equals(VARYING) ? "VARCHAR" : equals(RAGGED) ? "BPCHAR" : "CHAR(" + length + ")";
  }
}
