package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.util.Arrays;

/**
 * The values of a NUMERIC, and their encoding as bytes. In Java, such a value is a {@link Number}:
 * a {@link BigDecimal} whose scale is not negative, or a Double that is NaN or infinite.
 */
public final class Numerics {
  /*
   * An encoded value is a key, whose bytes sort as the numbers do, and then the scale in two bytes.
   * So 1.5 and 1.50 have the same key.
   *
   * A key begins with a tag. For a finite number other than zero, the number of digits before the
   * point follows in two bytes, then one byte for each pair of significant digits, and a zero byte.
   * All of these are inverted if the number is negative.
   */

  /** The most digits that a value may have before the point, and also after it. */
  public static final int DIGITS_MAX = 1000;

  /** The length of the scale, which follows the key. */
  static final int SCALE_BYTES = 2;

  private static final byte MINUS_INFINITY = 0;
  private static final byte NEGATIVE = 1;
  private static final byte ZERO = 2;
  private static final byte POSITIVE = 3;
  private static final byte INFINITY = 4;
  private static final byte NAN = 5;

  private static final int EXPONENT_BIAS = 1 << 14;

  /** The length of the tag and the exponent. */
  private static final int HEAD_BYTES = 3;

  private Numerics() {}

  /** Encodes a value. Throws {@link TableException} if it has too many digits. */
  public static byte[] encode(Number value) {
    if (value instanceof BigDecimal number) {
      BigDecimal plain = checked(number);
      BigInteger unscaled = plain.unscaledValue();
      return unscaled.bitLength() < Long.SIZE
          ? encode(unscaled.longValue(), plain.scale())
          : encode(unscaled.toString(), plain.scale());
    }
    double special = value.doubleValue();
    return new byte[] {Double.isNaN(special) ? NAN : special > 0 ? INFINITY : MINUS_INFINITY, 0, 0};
  }

  public static byte[] encode(long unscaled, int scale) {
    return unscaled == 0
        ? new byte[] {ZERO, (byte) (scale >> 8), (byte) scale}
        : encode(Long.toString(unscaled), scale);
  }

  private static byte[] encode(String unscaled, int scale) {
    int first = unscaled.charAt(0) == '-' ? 1 : 0;
    int flip = -first;
    int end = unscaled.length();
    while (unscaled.charAt(end - 1) == '0') {
      end--;
    }
    byte[] to = new byte[HEAD_BYTES + (end - first + 1) / 2 + 1 + SCALE_BYTES];
    int exponent = (unscaled.length() - first - scale + EXPONENT_BIAS) ^ flip;
    int at = 0;
    to[at++] = first == 0 ? POSITIVE : NEGATIVE;
    to[at++] = (byte) (exponent >> 8);
    to[at++] = (byte) exponent;
    for (int i = first; i < end; i += 2) {
      int pair = 10 * (unscaled.charAt(i) - '0') + (i + 1 < end ? unscaled.charAt(i + 1) - '0' : 0);
      to[at++] = (byte) ((pair + 1) ^ flip);
    }
    to[at++] = (byte) flip;
    to[at++] = (byte) (scale >> 8);
    to[at] = (byte) scale;
    return to;
  }

  /** Checks the limit of digits before it expands an exponent, which may be huge. */
  static BigDecimal checked(BigDecimal number) {
    if (number.scale() > DIGITS_MAX || (number.signum() != 0 && wholeDigits(number) > DIGITS_MAX)) {
      throw tooLong();
    }
    return number.scale() < 0 ? number.setScale(0) : number;
  }

  static TableException tooLong() {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
        "a NUMERIC has at most %d digits before the point, and as many after it", DIGITS_MAX);
  }

  /** Returns the number of digits before the point, which is 0 for 0.5, and -1 for 0.05. */
  public static long wholeDigits(BigDecimal number) {
    return (long) number.precision() - number.scale();
  }

  /** Returns a row's value, which must not be NULL. The vector may have any exact type. */
  public static Number get(Vector values, int row) {
    if (!values.type().isNumeric()) {
      return BigDecimal.valueOf(values.longs()[row], values.type().scale());
    }
    StringPool pool = values.pool();
    int entry = values.entry(row);
    return decode(pool.bytes(), pool.start(entry), pool.length(entry));
  }

  public static Number decode(byte[] value) {
    return decode(value, 0, value.length);
  }

  private static Number decode(byte[] a, int off, int len) {
    int scale = unsignedShort(a, off + len - SCALE_BYTES, 0);
    return switch (a[off]) {
      case ZERO -> BigDecimal.valueOf(0, scale);
      case NEGATIVE, POSITIVE -> decodeDigits(a, off, len).setScale(scale, RoundingMode.DOWN);
      case MINUS_INFINITY -> Double.NEGATIVE_INFINITY;
      case INFINITY -> Double.POSITIVE_INFINITY;
      default -> Double.NaN;
    };
  }

  private static BigDecimal decodeDigits(byte[] a, int off, int len) {
    int flip = a[off] == NEGATIVE ? -1 : 0;
    int pairs = len - HEAD_BYTES - 1 - SCALE_BYTES;
    BigInteger high = BigInteger.ZERO;
    long low = 0;
    int lowDigits = 0;
    for (int i = 0; i < pairs; i++) {
      if (lowDigits == Type.MAX_PRECISION) {
        high = append(high, low, lowDigits);
        low = 0;
        lowDigits = 0;
      }
      low = 100 * low + (a[off + HEAD_BYTES + i] ^ flip) - 1;
      lowDigits += 2;
    }
    int scale = 2 * pairs - (unsignedShort(a, off + 1, flip) - EXPONENT_BIAS);
    BigDecimal size =
        high.signum() == 0
            ? BigDecimal.valueOf(low, scale)
            : new BigDecimal(append(high, low, lowDigits), scale);
    return flip == 0 ? size : size.negate();
  }

  private static BigInteger append(BigInteger high, long low, int lowDigits) {
    return high.multiply(BigInteger.valueOf(Decimals.power(lowDigits)))
        .add(BigInteger.valueOf(low));
  }

  private static int unsignedShort(byte[] a, int at, int flip) {
    return ((a[at] << 8 | (a[at + 1] & 0xff)) ^ flip) & 0xffff;
  }

  /** Returns whether untrusted bytes are the encoding of a value of a type. */
  public static boolean isValid(byte[] value, Type type) {
    if (value.length <= SCALE_BYTES
        || value.length > 2 * DIGITS_MAX
        || unsignedShort(value, value.length - SCALE_BYTES, 0) > DIGITS_MAX) {
      return false;
    }
    if (value[0] == NEGATIVE || value[0] == POSITIVE) {
      int exponent = unsignedShort(value, 1, value[0] == NEGATIVE ? -1 : 0) - EXPONENT_BIAS;
      if (Math.abs(exponent) > DIGITS_MAX) {
        return false;
      }
    }
    try {
      return Arrays.equals(encode(fit(decode(value), type)), value);
    } catch (TableException outOfRange) {
      return false;
    }
  }

  /** Rounds a value to the scale that a NUMERIC type declares, and checks its precision. */
  static Number fit(Number value, Type type) {
    if (type.precision() == 0) {
      return value instanceof BigDecimal number ? checked(number) : value;
    } else if (value instanceof BigDecimal number) {
      return Decimals.round(number, type);
    } else if (Double.isNaN(value.doubleValue())) {
      return value;
    }
    throw Decimals.tooLarge(value.toString(), type);
  }

  /** Returns the shortest decimal that identifies a double. */
  public static Number ofDouble(double value) {
    return Double.isFinite(value) ? checked(BigDecimal.valueOf(value).stripTrailingZeros()) : value;
  }

  /** Reads a value. Space around it is ignored. */
  public static Number parse(String text) {
    byte[] bytes = Bytes.utf8(text);
    return parse(Type.NUMERIC, bytes, 0, bytes.length);
  }

  static Number parse(Type type, byte[] a, int off, int len) {
    ValueText.checkLength(type, a, off, len);
    try {
      return fit(new BigDecimal(Bytes.string(a, off, len).strip()), type);
    } catch (NumberFormatException e) {
      double special = ValueText.parseDouble(type, a, off, len);
      if (Double.isFinite(special)) {
        throw tooLong(); // its exponent does not fit into an int
      }
      return fit(special, type);
    }
  }

  public static String format(Number value) {
    return value instanceof BigDecimal number ? number.toPlainString() : value.toString();
  }

  /** Returns whether a value has no digits after the point, and fits into 64 bits. */
  public static boolean isLong(Number value) {
    return value instanceof BigDecimal number
        && number.scale() == 0
        && number.unscaledValue().bitLength() < Long.SIZE;
  }
}
