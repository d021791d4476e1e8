package io.hydrion.module.json;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;

/**
 * Arithmetic and formatting for JSON numbers. Integers from -2^63 to 2^64 - 1 are exact; all other
 * numbers are doubles.
 */
public final class JsonNumbers {
  /** The range of decimal exponents that are written without {@code e}. */
  private static final int PLAIN_MIN = -5;

  private static final int PLAIN_MAX = 15;

  private JsonNumbers() {}

  /**
   * Converts a double to its shortest JSON form, which always has a decimal point or an exponent.
   *
   * @throws JsonException if the value is not finite
   */
  public static Json ofDouble(double value) {
    if (!Double.isFinite(value)) {
      throw new JsonException("result is not a number, or out of range");
    }
    String text = shortest(value);
    int e = text.indexOf('E');
    if (e < 0) {
      return FlatJson.ascii(text);
    }
    int exponent = Integer.parseInt(text.substring(e + 1));
    if (exponent < PLAIN_MIN || exponent > PLAIN_MAX) {
      return FlatJson.ascii(text.replace(".0E", "E").replace('E', 'e'));
    }
    String plain = new BigDecimal(text).stripTrailingZeros().toPlainString();
    return FlatJson.ascii(plain.contains(".") ? plain : plain + ".0");
  }

  /**
   * Returns the shortest text that parses back to the double. For subnormal values, {@code
   * Double.toString} may use two digits where one is enough: 4.9E-324 instead of 5E-324.
   */
  private static String shortest(double value) {
    if (value != 0 && Math.abs(value) < Double.MIN_NORMAL) {
      BigDecimal oneDigit = new BigDecimal(value, new MathContext(1));
      if (oneDigit.doubleValue() == value) {
        return oneDigit.toString();
      }
    }
    return Double.toString(value);
  }

  static Json ofInteger(BigInteger value) {
    if (value.bitLength() < Long.SIZE) {
      return Json.of(value.longValue()); // BigInteger is slow to print
    }
    return isExact(value) ? FlatJson.ascii(value.toString()) : ofDouble(value.doubleValue());
  }

  private static boolean isExact(BigInteger value) {
    return value.bitLength() <= (value.signum() < 0 ? Long.SIZE - 1 : Long.SIZE);
  }

  /** Whether a value is a signed 64-bit integer. */
  public static boolean isLong(Json value) {
    return value instanceof FlatJson flat && Bytes.isLong(flat.text, flat.start, flat.length());
  }

  /** The value of a number for which {@link #isLong} holds. */
  public static long longValue(Json number) {
    FlatJson flat = (FlatJson) number;
    return Bytes.parseLong(flat.text, flat.start, flat.length());
  }

  public static double doubleValue(Json number) {
    return isLong(number) ? (double) longValue(number) : Double.parseDouble(number.toString());
  }

  private static BigInteger integerValue(Json number) {
    return isLong(number)
        ? BigInteger.valueOf(longValue(number))
        : new BigInteger(number.toString());
  }

  private static boolean areIntegers(Json a, Json b) {
    return a.kind() == JsonKind.INTEGER && b.kind() == JsonKind.INTEGER;
  }

  public static int compare(Json a, Json b) {
    return areIntegers(a, b)
        ? integerValue(a).compareTo(integerValue(b))
        : Double.compare(doubleValue(a) + 0.0, doubleValue(b) + 0.0); // -0.0 equals 0.0
  }

  /**
   * The sum, which is an integer if both numbers are.
   *
   * @throws JsonException when it is out of range
   */
  public static Json add(Json a, Json b) {
    return areIntegers(a, b)
        ? exactly(integerValue(a).add(integerValue(b)))
        : ofDouble(doubleValue(a) + doubleValue(b));
  }

  /**
   * Returns the product, which is an integer if both numbers are.
   *
   * @throws JsonException if it is out of range
   */
  public static Json multiply(Json a, Json b) {
    return areIntegers(a, b)
        ? exactly(integerValue(a).multiply(integerValue(b)))
        : ofDouble(doubleValue(a) * doubleValue(b));
  }

  /**
   * Raises a number to a power. The result is an integer if both numbers are integers and the
   * exponent is from 0 to 64, and otherwise a double.
   *
   * @throws JsonException if the result is out of range
   */
  public static Json power(Json base, Json exponent) {
    double times = doubleValue(exponent);
    return areIntegers(base, exponent) && times >= 0 && times <= Long.SIZE
        ? exactly(integerValue(base).pow((int) times))
        // StrictMath gives the same result on every replica.
        : ofDouble(StrictMath.pow(doubleValue(base), times));
  }

  private static Json exactly(BigInteger value) {
    if (!isExact(value)) {
      throw new JsonException("numeric overflow");
    }
    return ofInteger(value);
  }
}
