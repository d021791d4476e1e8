package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;
import io.hydrion.util.CMath;
import io.hydrion.util.text.DoubleText;
import java.util.List;

/**
 * The binary operators of an {@link AttributeFilter}, ordered so that no operator's token is a
 * prefix of a later one.
 */
enum FilterOperator {
  OR(0, "or", "||"),
  AND(1, "and", "&&"),
  EQUAL(2, "=="),
  UNEQUAL(2, "!="),
  AT_MOST(2, "<="),
  AT_LEAST(2, ">="),
  LESS(2, "<"),
  GREATER(2, ">"),
  IN(2, "in"),
  PLUS(3, "+"),
  MINUS(3, "-"),
  POWER(5, "**"),
  TIMES(4, "*"),
  DIVIDE(4, "/"),
  MODULO(4, "%");

  private static final Double TRUE = 1.0;
  private static final Double FALSE = 0.0;

  /**
   * The maximum length of a string that is converted to a number. Longer strings evaluate to 0,
   * like non-numeric ones.
   */
  private static final int NUMBER_MAX = 255;

  /** The operator's precedence; a higher value binds more tightly. */
  final int precedence;

  final List<String> spellings;

  FilterOperator(int precedence, String... spellings) {
    this.precedence = precedence;
    this.spellings = List.of(spellings);
  }

  Object apply(Object a, Object b) {
    return switch (this) {
      case OR -> truth(isTrue(a) || isTrue(b));
      case AND -> truth(isTrue(a) && isTrue(b));
      case EQUAL -> truth(areEqual(a, b));
      case UNEQUAL -> truth(!areEqual(a, b));
      case AT_MOST -> truth(number(a) <= number(b));
      case AT_LEAST -> truth(number(a) >= number(b));
      case LESS -> truth(number(a) < number(b));
      case GREATER -> truth(number(a) > number(b));
      case IN -> truth(isIn(a, b));
      case PLUS -> number(a) + number(b);
      case MINUS -> number(a) - number(b);
      case POWER -> CMath.pow(number(a), number(b));
      case TIMES -> number(a) * number(b);
      case DIVIDE -> number(a) / number(b);
      case MODULO -> number(a) % number(b);
    };
  }

  static Double truth(boolean holds) {
    return holds ? TRUE : FALSE;
  }

  static boolean isTrue(Object value) {
    return value instanceof Double number
        ? number != 0
        : value != AttributeFilter.NULL && !value.equals("");
  }

  private static boolean isIn(Object a, Object b) {
    return b instanceof List<?> list
        ? list.stream().anyMatch(c -> areEqual(a, c))
        : a instanceof String part && b instanceof String text && contains(text, part);
  }

  /** Searches in linear time (Knuth, Morris and Pratt), unlike {@link String#contains}. */
  private static boolean contains(String text, String part) {
    if (part.length() > text.length()) {
      return false;
    }
    int[] borders = new int[part.length() + 1];
    for (int i = 1; i < part.length(); i++) {
      borders[i + 1] = extendMatch(part, borders, borders[i], part.charAt(i));
    }
    int matched = 0;
    for (int i = 0; i < text.length() && matched < part.length(); i++) {
      matched = extendMatch(part, borders, matched, text.charAt(i));
    }
    return matched == part.length();
  }

  private static int extendMatch(String part, int[] borders, int matched, char next) {
    int length = matched;
    while (length > 0 && part.charAt(length) != next) {
      length = borders[length];
    }
    return part.charAt(length) == next ? length + 1 : 0;
  }

  private static boolean areEqual(Object a, Object b) {
    if (a == AttributeFilter.NULL || b == AttributeFilter.NULL) {
      return a == b;
    }
    return a instanceof String && b instanceof String ? a.equals(b) : number(a) == number(b);
  }

  private static double number(Object value) {
    if (value instanceof String text && text.length() <= NUMBER_MAX) {
      byte[] digits = Bytes.utf8(text.stripLeading());
      double number = DoubleText.parseUnlimited(digits, 0, digits.length);
      return Double.isNaN(number) ? 0 : number;
    }
    return value instanceof Double number ? number : 0;
  }
}
