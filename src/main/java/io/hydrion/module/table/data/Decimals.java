package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;

/**
 * Helpers for decimals stored as unscaled longs of up to 18 digits: powers of ten, rounding and
 * formatting.
 */
public final class Decimals {
  private static final long[] POWERS = new long[Type.MAX_PRECISION + 1];

  static {
    POWERS[0] = 1;
    for (int i = 1; i < POWERS.length; i++) {
      POWERS[i] = 10 * POWERS[i - 1];
    }
  }

  private Decimals() {}

  /** Ten to a power of 0 to 18. */
  public static long power(int exponent) {
    return POWERS[exponent];
  }

  /** Divides and rounds to the nearest, halves away from zero. */
  public static long divide(long value, long by) {
    long quotient = value / by;
    long rest = Math.abs(value % by);
    return rest >= by - rest ? quotient + Long.signum(value) : quotient;
  }

  /** Returns the double that is nearest to an unscaled value with a scale. */
  public static double toDouble(long unscaled, int scale) {
    return scale == 0 || isExactAsDouble(unscaled)
        ? unscaled / (double) POWERS[scale]
        : BigDecimal.valueOf(unscaled, scale).doubleValue(); // a division would round twice
  }

  /** Returns the number of significant decimal digits that an F32 or F64 always preserves. */
  public static int digits(Type type) {
    return type.equals(Type.F32) ? 6 : 15;
  }

  /**
   * Returns the decimal that a float stands for. As in PostgreSQL, it keeps only its {@link
   * #digits}.
   */
  public static Number ofFloat(double value, Type type) {
    return Double.isFinite(value)
        ? Numerics.checked(
            new BigDecimal(value)
                .round(new MathContext(digits(type), RoundingMode.HALF_EVEN))
                .stripTrailingZeros())
        : value;
  }

  /**
   * Returns the double that is nearest to a short, plain number such as {@code -12.50}, several
   * times faster than the JDK does. Returns NaN for any other text.
   */
  static double parseShort(byte[] a, int off, int len) {
    int end = off + len;
    int start = len > 0 && a[off] == '-' ? off + 1 : off;
    int point = -1;
    long unscaled = 0;
    if (start == end || len > Type.MAX_PRECISION) {
      return Double.NaN;
    }
    for (int i = start; i < end; i++) {
      if (a[i] >= '0' && a[i] <= '9') {
        unscaled = 10 * unscaled + a[i] - '0';
      } else if (a[i] == '.' && point < 0 && i > start) {
        point = i;
      } else {
        return Double.NaN;
      }
    }
    double value =
        isExactAsDouble(unscaled)
            ? toDouble(unscaled, point < 0 ? 0 : end - point - 1)
            : Double.NaN;
    return start > off ? -value : value;
  }

  /** Whether an integer is in the range in which a double holds all integers. */
  public static boolean isExactAsDouble(long value) {
    return value >= -(1L << 53) && value <= 1L << 53;
  }

  /**
   * Returns a number as an integer or a DECIMAL stores it, rounded; fails if it is out of range.
   */
  public static long of(Number value, Type type) {
    if (value instanceof BigDecimal number) {
      BigInteger unscaled = round(number, type).unscaledValue();
      if (unscaled.bitLength() < Long.SIZE && type.holds(unscaled.longValue())) {
        return unscaled.longValue();
      }
    }
    throw tooLarge(Numerics.format(value), type);
  }

  /** Rounds a number to the scale of an exact type; fails if it then has too many digits. */
  static BigDecimal round(BigDecimal value, Type type) {
    // Check the number of integer digits first: 1e999999999 must not be expanded.
    long whole = Numerics.wholeDigits(value);
    if (value.signum() == 0 || whole < -type.scale()) {
      return BigDecimal.valueOf(0, type.scale());
    }
    int precision = type.isInteger() ? Type.MAX_PRECISION + 1 : type.precision();
    BigDecimal rounded =
        whole > precision ? null : value.setScale(type.scale(), RoundingMode.HALF_UP);
    if (rounded == null || rounded.precision() > precision) {
      throw tooLarge(value.round(MathContext.DECIMAL128).toString(), type);
    }
    return rounded;
  }

  static TableException tooLarge(String value, Type type) {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%s is out of range for %s", value, type);
  }

  static long parse(byte[] a, int off, int len, Type type) {
    int i = off;
    int end = off + len;
    boolean negative = len > 0 && a[i] == '-';
    i += len > 0 && (a[i] == '-' || a[i] == '+') ? 1 : 0;
    int start = i;
    long value = 0;
    int after = -1;
    for (; i < end && after < type.scale(); i++) {
      if (a[i] == '.' && after < 0) {
        after = 0;
      } else if (a[i] >= '0' && a[i] <= '9') {
        value = 10 * value + a[i] - '0';
        after += after < 0 ? 0 : 1;
      } else {
        break;
      }
    }
    int digits = i - start - (after < 0 ? 0 : 1);
    int more = type.scale() - Math.max(after, 0);
    if (i == end && digits > 0 && digits + more <= Type.MAX_PRECISION) {
      value *= POWERS[more];
      if (value < POWERS[type.precision()]) {
        return negative ? -value : value;
      }
    }
    try {
      return of(new BigDecimal(Bytes.string(a, off, len).strip()), type);
    } catch (NumberFormatException e) {
      throw ValueText.unreadable(a, off, len, type);
    }
  }

  /** Formats an unscaled value with its decimal point. */
  public static String format(long unscaled, int scale) {
    return BigDecimal.valueOf(unscaled, scale).toPlainString();
  }
}
