package io.hydrion.module.table.format;

import static io.hydrion.module.table.format.PlainValues.skipDigits;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvScanner.Value;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;

/** Decides whether a text loses information when it is read as a number. */
final class ExactValues {
  private ExactValues() {}

  /**
   * Whether a numeric column keeps the value of a text. Only the notation may change, as from
   * {@code 2.50} to {@code 2.5}.
   *
   * @param value a valid text for the type, without surrounding spaces
   */
  static boolean isKept(Value value, Type type) {
    return !isCode(value) && (type.isInteger() || keepsDigits(value, type));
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
      if (type.equals(Type.NUMERIC) || (type.isNumeric() && ColumnProfile.isNotFinite(value))) {
        return true;
      } else if (!type.isFloat()) {
        return new BigDecimal(value.text()).stripTrailingZeros().scale() <= type.scale();
      } else if (isShort(value, Decimals.digits(type)) || ColumnProfile.isNotFinite(value)) {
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
}
