package io.hydrion.util.text;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Arrays;

/**
 * Formats finite non-negative numbers exactly as the GNU C library's printf does with {@code %e},
 * {@code %f} and {@code %g}: the exact binary value, rounded once, a tie to the even digit. Signs,
 * widths, infinities and NaN are left to the caller.
 *
 * <p>Every method writes at an offset and returns the offset after the last character.
 */
public final class DecimalText {
  /*
   * The digits to print are the number times 10^power, rounded to an integer. With a power from 0
   * to 18, the product of the 53-bit mantissa and the power of ten fits into two words, and the
   * bits shifted out determine the rounding. That covers almost every number that a script prints;
   * the others use BigDecimal.
   */

  private static final int FRACTION_BITS = 52;
  private static final int BIAS = 1075;
  private static final double LOG10_2 = 0.3010299956639812;

  /** This many significant digits fit into a long, with one to spare. */
  private static final int LONG_DIGITS = 17;

  private static final int EXPONENT_MIN = -4;

  private static final long[] POWERS = new long[19];

  static {
    long power = 1;
    for (int i = 0; i < POWERS.length; i++) {
      POWERS[i] = power;
      power *= 10;
    }
  }

  private DecimalText() {}

  /**
   * As {@code %.<precision>g}.
   *
   * @param precision the number of significant digits; 0 counts as 1
   * @param keepZeros whether to keep trailing zeros and the point, like the flag {@code #}
   */
  public static int general(byte[] a, int at, double size, int precision, boolean keepZeros) {
    int significant = Math.max(precision, 1);
    if (!keepZeros && significant < POWERS.length) {
      long whole = (long) size;
      if (whole == size && whole < POWERS[significant]) {
        return Bytes.putDecimal(a, at, whole);
      }
    }
    int exponent = digits(a, at, size, significant);
    int end = at + significant;
    if (!keepZeros) {
      while (end > at + 1 && a[end - 1] == '0') {
        end--;
      }
    }
    if (exponent < EXPONENT_MIN || exponent >= significant) {
      return exponent(a, point(a, at, end, 1, keepZeros), exponent);
    }
    if (exponent < 0) {
      System.arraycopy(a, at, a, at + 1 - exponent, end - at);
      Arrays.fill(a, at, at + 1 - exponent, (byte) '0');
      a[at + 1] = '.';
      return end + 1 - exponent;
    }
    while (end < at + exponent + 1) {
      a[end++] = '0';
    }
    return point(a, at, end, exponent + 1, keepZeros);
  }

  /**
   * As {@code %.<precision>e}.
   *
   * @param keepPoint whether to write the point even if no digit follows
   */
  public static int scientific(byte[] a, int at, double size, int precision, boolean keepPoint) {
    int exponent = digits(a, at, size, precision + 1);
    return exponent(a, point(a, at, at + precision + 1, 1, keepPoint), exponent);
  }

  /**
   * As {@code %.<precision>f}.
   *
   * @param keepPoint whether to write the point even if no digit follows
   */
  public static int fixed(byte[] a, int at, double size, int precision, boolean keepPoint) {
    long scaled = precision < POWERS.length ? scaled(size, precision) : -1;
    int end;
    if (scaled >= 0) {
      end = Bytes.putDecimal(a, at, scaled);
    } else {
      BigDecimal rounded = new BigDecimal(size).setScale(precision, RoundingMode.HALF_EVEN);
      end = put(a, at, rounded.unscaledValue().toString());
    }
    int missing = precision + 1 - (end - at);
    if (missing > 0) {
      System.arraycopy(a, at, a, at + missing, end - at);
      Arrays.fill(a, at, at + missing, (byte) '0');
      end += missing;
    }
    return point(a, at, end, end - at - precision, keepPoint);
  }

  /**
   * Writes the given number of significant digits, without a point.
   *
   * @return the power of ten of the first digit
   */
  private static int digits(byte[] a, int at, double size, int count) {
    if (size == 0) {
      Arrays.fill(a, at, at + count, (byte) '0');
      return 0;
    }
    if (count <= LONG_DIGITS) {
      // Estimate the decimal exponent from the binary exponent. The estimate may be one too low.
      int exponent = (int) Math.floor(Math.getExponent(size) * LOG10_2);
      long digits = scaled(size, count - 1 - exponent);
      if (digits >= POWERS[count]) {
        exponent++;
        digits = scaled(size, count - 1 - exponent);
      }
      if (digits >= POWERS[count - 1] && digits < POWERS[count]) {
        Bytes.putDecimal(a, at, digits);
        return exponent;
      }
    }
    BigDecimal rounded = new BigDecimal(size).round(new MathContext(count, RoundingMode.HALF_EVEN));
    int end = put(a, at, rounded.unscaledValue().toString());
    Arrays.fill(a, end, at + count, (byte) '0');
    return rounded.precision() - rounded.scale() - 1;
  }

  /**
   * Multiplies a number by a power of ten and rounds it. Returns -1 if 128-bit arithmetic is not
   * enough.
   */
  static long scaled(double size, int power) {
    if (power >= POWERS.length || power <= -POWERS.length) {
      return -1;
    }
    long bits = Double.doubleToRawLongBits(size);
    int shift = BIAS - (int) (bits >>> FRACTION_BITS);
    if (power < 0) {
      long whole = (long) size;
      if (whole == Long.MAX_VALUE) {
        return -1;
      }
      long divisor = POWERS[-power];
      long digits = whole / divisor;
      long rest = whole - digits * divisor;
      return rounded(digits, Long.compare(rest, divisor >> 1), whole != size);
    }
    if (shift == BIAS) {
      return 0; // zero and subnormal doubles round to 0, even after scaling
    }
    long mantissa = (bits & ((1L << FRACTION_BITS) - 1)) | (1L << FRACTION_BITS);
    long high = Math.multiplyHigh(mantissa, POWERS[power]);
    long low = mantissa * POWERS[power];
    if (shift <= 0) {
      return high == 0 && Long.numberOfLeadingZeros(low) > -shift ? low << -shift : -1;
    }
    if (shift < Long.SIZE) {
      if (high >>> (shift - 1) != 0) {
        return -1;
      }
      long rest = low << (Long.SIZE - shift);
      long digits = (high << (Long.SIZE - shift)) | (low >>> shift);
      return rounded(digits, Long.compareUnsigned(rest, Long.MIN_VALUE), false);
    }
    int upper = shift - Long.SIZE;
    if (upper >= Long.SIZE) {
      return 0;
    }
    long rest = upper == 0 ? low : (high << (Long.SIZE - upper)) | (low >>> upper);
    boolean more = upper != 0 && low << (Long.SIZE - upper) != 0;
    return rounded(high >>> upper, Long.compareUnsigned(rest, Long.MIN_VALUE), more);
  }

  /**
   * Rounds truncated digits half to even.
   *
   * @param half the result of comparing the discarded fraction with one half
   * @param more whether further non-zero bits follow that fraction
   */
  private static long rounded(long digits, int half, boolean more) {
    boolean up = half > 0 || (half == 0 && (more || (digits & 1) != 0));
    return up ? digits + 1 : digits;
  }

  /** Inserts a decimal point after the first {@code before} digits of a range. */
  private static int point(byte[] a, int at, int end, int before, boolean always) {
    int place = at + before;
    if (place >= end && !always) {
      return end;
    }
    System.arraycopy(a, place, a, place + 1, end - place);
    a[place] = '.';
    return end + 1;
  }

  private static int exponent(byte[] a, int from, int exponent) {
    int at = from;
    a[at++] = 'e';
    a[at++] = (byte) (exponent < 0 ? '-' : '+');
    int size = Math.abs(exponent);
    if (size < 10) {
      a[at++] = '0';
    }
    return Bytes.putDecimal(a, at, size);
  }

  @SuppressWarnings("deprecation") // the deprecated String.getBytes is safe for ASCII digits
  private static int put(byte[] a, int at, String digits) {
    digits.getBytes(0, digits.length(), a, at);
    return at + digits.length();
  }
}
