package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.DateTimeException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads texts for CAST and TRY_CAST, in the forms that DuckDB takes beyond those of {@link
 * ValueText}: with space around them, {@code 1_000}, {@code 0x1F}, {@code 1.5} as an integer,
 * {@code yes}, {@code 2024/1/5}, or a timestamp as a DATE.
 */
final class LenientText {
  private static final Pattern SEPARATOR = Pattern.compile("(?<=\\d)_(?=\\d)");
  private static final Pattern NUMBER =
      Pattern.compile("[+-]?+(?:\\d++\\.?+\\d*+|\\.\\d++)(?:[eE][+-]?+\\d{1,9}+)?+");
  private static final Pattern NOT_FINITE = Pattern.compile("(?i)[+-]?(?:(nan)|inf|infinity)");
  private static final Pattern WITH_RADIX =
      Pattern.compile("(?i)0([xb])((?:\\p{XDigit}_?+)++)(?<!_)");
  private static final Pattern TIME =
      Pattern.compile(
          "(?<year>\\d{1,4})([-/\\\\ ])(?<month>\\d\\d?)\\2(?<day>\\d\\d?)"
              + "(?:[T\\s]\\s*+(?<hour>\\d\\d?):(?<minute>\\d\\d?)"
              + "(?::(?<second>\\d\\d?)(?:\\.(?<fraction>\\d{0,6}+)\\d*+)?)?"
              + "\\s*+(?:Z|(?i:UTC)|(?<offset>[+-]\\d\\d(?::?\\d\\d){0,2}))?"
              + "| (?<dayOffset>[+-]\\d\\d(?::\\d\\d){0,2}))?");

  /** The maximum number of decimal digits in a 64-bit integer. */
  private static final int DIGITS_MAX = 19;

  private LenientText() {}

  static boolean isSpace(byte b) {
    return b == ' ' || (b >= '\t' && b <= '\r');
  }

  static long parseLong(Type type, StringPool pool, int entry) {
    byte[] a = pool.bytes();
    int off = pool.start(entry);
    int len = pool.length(entry);
    if (type.isInteger() && Bytes.isLong(a, off, len)) {
      return ValueText.parseLong(type, a, off, len);
    }
    String text = stripped(type, a, off, len);
    Long value;
    try {
      value =
          switch (type.kind()) {
            case BOOL -> text.length() == len ? truth(text) : null;
            case I32, I64 -> integer(text);
            case DECIMAL -> {
              String n = number(text);
              yield n != null ? Decimals.of(new BigDecimal(n), type) : null;
            }
            case DATE, TIMESTAMP -> time(text, type);
            case F32, F64, TEXT, BYTES -> throw new IllegalArgumentException(type.toString());
          };
    } catch (NumberFormatException | ArithmeticException | DateTimeException e) {
      value = null;
    }
    if (value == null || !type.holds(value)) {
      throw ValueText.unreadable(a, off, len, type);
    }
    return value;
  }

  /** Parses a floating-point number. A value that is out of range becomes infinity. */
  static double parseDouble(Type type, StringPool pool, int entry) {
    String text = stripped(type, pool.bytes(), pool.start(entry), pool.length(entry));
    String number = number(text);
    if (number != null) {
      return type.equals(Type.F32) ? Float.parseFloat(number) : Double.parseDouble(number);
    }
    Matcher special = NOT_FINITE.matcher(text);
    if (!special.matches()) {
      throw ValueText.unreadable(pool.bytes(), pool.start(entry), pool.length(entry), type);
    }
    return special.group(1) != null
        ? Double.NaN
        : text.startsWith("-") ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
  }

  private static String stripped(Type type, byte[] a, int off, int len) {
    ValueText.checkLength(type, a, off, len);
    int start = off;
    int end = off + len;
    while (start < end && isSpace(a[start])) {
      start++;
    }
    while (start < end && isSpace(a[end - 1])) {
      end--;
    }
    return Bytes.string(a, start, end - start);
  }

  private static @Nullable Long truth(String text) {
    return switch (Bytes.lower(text)) {
      case "true", "t", "yes", "y", "1" -> 1L;
      case "false", "f", "no", "n", "0" -> 0L;
      default -> null;
    };
  }

  /**
   * Removes digit separators so that Java can parse the number. Returns null if the text is not a
   * number.
   */
  private static @Nullable String number(String text) {
    String plain = text.contains("_") ? SEPARATOR.matcher(text).replaceAll("") : text;
    return NUMBER.matcher(plain).matches() ? plain : null;
  }

  /**
   * Parses text as an integer, rounding fractions half away from zero. Returns null if the text is
   * invalid.
   */
  private static @Nullable Long integer(String text) {
    String number = number(text);
    if (number != null) {
      BigDecimal value = new BigDecimal(number);
      // Check the magnitude first, to avoid expanding a number like 1e999999999.
      long wholeDigits = (long) value.precision() - value.scale();
      if (value.signum() == 0 || wholeDigits < 0) {
        return 0L;
      }
      return wholeDigits > DIGITS_MAX
          ? null
          : value.setScale(0, RoundingMode.HALF_UP).longValueExact();
    }
    Matcher digits = WITH_RADIX.matcher(text);
    return digits.matches()
        ? Long.parseLong(
            digits.group(2).replace("_", ""), digits.group(1).equalsIgnoreCase("x") ? 16 : 2)
        : null;
  }

  /**
   * Parses a DATE or TIMESTAMP. A DATE ignores any time zone offset, whereas a TIMESTAMP is
   * converted to UTC.
   */
  private static @Nullable Long time(String text, Type type) {
    Matcher time = TIME.matcher(text);
    if (!time.matches() || (time.group("dayOffset") != null && !type.equals(Type.DATE))) {
      return null;
    }
    long day =
        LocalDate.of(field(time, "year"), field(time, "month"), field(time, "day")).toEpochDay();
    int minute = field(time, "minute");
    int second = field(time, "second");
    String fraction = Objects.requireNonNullElse(time.group("fraction"), "");
    long micros =
        ((60L * field(time, "hour") + minute) * 60 + second) * 1_000_000
            + field(time, "fraction") * Decimals.power(6 - fraction.length());
    if (minute > 59 || second > 59 || micros > Times.DAY_MICROS) {
      return null;
    }
    ZoneOffset offset = ZoneOffset.of(Objects.requireNonNullElse(time.group("offset"), "Z"));
    return type.equals(Type.DATE)
        ? day
        : day * Times.DAY_MICROS + micros - offset.getTotalSeconds() * 1_000_000L;
  }

  private static int field(Matcher time, String name) {
    String digits = time.group(name);
    return digits == null || digits.isEmpty() ? 0 : Integer.parseInt(digits);
  }
}
