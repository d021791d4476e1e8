package io.hydrion.module.table.format;

import static io.hydrion.module.table.format.ColumnProfile.skipDigits;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvScanner.Value;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;

/** Decides whether a text loses information when it is read as a number or a time. */
final class ExactValues {
  /** The number of significant decimal digits that a double always preserves. */
  static final int DOUBLE_DIGITS = 15;

  private static final int FLOAT_DIGITS = 6;
  private static final int MICROSECOND_DIGITS = 6;

  private ExactValues() {}

  /**
   * Whether a column keeps the value of a text. Only the notation may change, as from {@code 2.50}
   * to {@code 2.5}.
   *
   * @param value a valid text for the type, without surrounding spaces
   */
  static boolean isKept(Value value, Type type) {
    return switch (type.kind()) {
      case BOOL, TEXT, BYTES -> true;
      case I32, I64 -> !isCode(value);
      case DATE -> !hasTimeOfDay(value);
      case TIMESTAMP -> !hasNanoseconds(value);
      case F32, F64, DECIMAL -> !isCode(value) && keepsDigits(value, type);
    };
  }

  /**
   * Whether a text has leading zeros, like a postal code, or is an integer with a plus, like a
   * phone number.
   */
  static boolean isCode(Value value) {
    byte[] text = value.bytes();
    int start = value.start();
    int end = start + value.length();
    int first = text[start] == '-' || text[start] == '+' ? start + 1 : start;
    int point = skipDigits(text, first, end);
    return (point - first > 1 && text[first] == '0') || (point == end && text[start] == '+');
  }

  private static boolean keepsDigits(Value value, Type type) {
    boolean isSingle = type.kind() == Type.Kind.F32;
    try {
      if (!type.isFloat()) {
        return new BigDecimal(value.text()).stripTrailingZeros().scale() <= type.scale();
      } else if (isShort(value, isSingle ? FLOAT_DIGITS : DOUBLE_DIGITS)
          || ColumnProfile.isNotFinite(value)) {
        return true;
      }
      String text = value.text();
      float single = isSingle ? Float.parseFloat(text) : 0;
      return isSingle ? isKept(text, single, Float.toString(single)) : isKeptByDouble(text);
    } catch (NumberFormatException | ArithmeticException e) {
      return false; // The exponent does not fit into an int.
    }
  }

  /** Whether a number has no exponent, and at most this many characters. */
  private static boolean isShort(Value value, int lengthMax) {
    boolean isShort = value.length() <= lengthMax;
    for (int i = 0; isShort && i < value.length(); i++) {
      isShort = value.bytes()[value.start() + i] <= '9';
    }
    return isShort;
  }

  /**
   * Returns whether a decimal number survives a round trip through a double, when printed with the
   * same number of digits.
   */
  static boolean isKeptByDouble(String text) {
    double parsed = Double.parseDouble(text);
    return !Double.isInfinite(parsed) && isKept(text, parsed, Double.toString(parsed));
  }

  private static boolean isKept(String text, double parsed, String printed) {
    if (printed.equals(text)) {
      return true;
    }
    BigDecimal number = new BigDecimal(text).stripTrailingZeros();
    MathContext digits = new MathContext(number.precision(), RoundingMode.HALF_EVEN);
    // An integer may be an identifier, so it must also be printed with the same digits.
    return new BigDecimal(printed).compareTo(number) == 0
        || (text.contains(".") && new BigDecimal(parsed).round(digits).compareTo(number) == 0);
  }

  /** Whether a date is followed by a time or an offset that is not zero. */
  private static boolean hasTimeOfDay(Value value) {
    int colon = indexOf(value, ':', value.start());
    return colon >= 0
        && hasNonZeroDigit(
            value.bytes(), Math.max(value.start(), colon - 2), value.start() + value.length());
  }

  /** Whether a text has a time of day that is not a whole number of microseconds. */
  static boolean hasNanoseconds(Value value) {
    int colon = indexOf(value, ':', value.start());
    int point = colon < 0 ? -1 : indexOf(value, '.', colon);
    return point >= 0
        && hasNonZeroDigit(
            value.bytes(),
            point + 1 + MICROSECOND_DIGITS,
            skipDigits(value.bytes(), point + 1, value.start() + value.length()));
  }

  private static int indexOf(Value value, char c, int from) {
    for (int i = from; i < value.start() + value.length(); i++) {
      if (value.bytes()[i] == c) {
        return i;
      }
    }
    return -1;
  }

  private static boolean hasNonZeroDigit(byte[] text, int from, int to) {
    for (int i = from; i < to; i++) {
      if (text[i] >= '1' && text[i] <= '9') {
        return true;
      }
    }
    return false;
  }
}
