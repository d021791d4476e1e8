package io.hydrion.util.text;

import io.hydrion.util.Bytes;
import java.math.BigInteger;
import java.util.Arrays;

/**
 * Doubles as text: parsed like {@code strtod} of the GNU C library, with Redis's restrictions, and
 * written with the fewest digits that restore the value. NaN is rejected, since no score can be
 * NaN.
 */
public final class DoubleText {
  /*
   * Parsing: up to 19 digits with a small power of ten are computed directly if that is exact (a
   * number of at most 53 bits, multiplied or divided by a power of ten that is a double: one
   * rounding). Everything else uses Java's parser, which also rounds correctly, after the syntax,
   * which differs from Java's, has been checked here.
   *
   * Writing: a whole number that fits into a long is written as such. The digits of others come
   * from Grisu2 (Florian Loitsch, "Printing Floating-Point Numbers Quickly and Accurately with
   * Integers", PLDI 2010): the number and the middles between it and its neighbours are multiplied
   * by a power of ten, in 64 bits, so that their product has 32 to 60 binary places; then digits
   * are taken from the upper bound until what is left lies between the bounds. One number in a
   * thousand gets a digit too many. The powers of ten, their choice and the layout are those of
   * Redis: the same bytes.
   */

  /** The maximum length of the output of {@link #put}. */
  public static final int LENGTH_MAX = 25;

  private static final int FRACTION_BITS = 52;
  private static final long HIDDEN_BIT = 1L << FRACTION_BITS;
  private static final int BIAS = 1075;

  /** The largest power of ten that is exactly a double. */
  private static final int EXACT_POWER = 22;

  private static final long EXACT_MAX = 1L << 53;
  private static final int LONG_DIGITS = 18;
  private static final double[] POWERS = new double[EXACT_POWER + 1];
  private static final long[] LONG_POWERS = new long[19];

  /**
   * Whole numbers up to this size are written without an exponent, however many digits they have.
   */
  private static final double WHOLE_MAX = 0x1p62;

  private static final double LOG10_OF_2 = 0.30102999566398114;
  private static final int SCALE_FIRST = -348;
  private static final int SCALE_STEP = 8;

  /** Powers of ten from 10^SCALE_FIRST on, every SCALE_STEPth, rounded to 64 bits. */
  private static final long[] SCALES = new long[87];

  /** The binary exponents of the {@link #SCALES}. */
  private static final int[] SCALE_EXPONENTS = new int[SCALES.length];

  private static final int PLACES_MIN = 32;
  private static final int PLACES_MAX = 60;

  static {
    for (int i = 0; i <= EXACT_POWER; i++) {
      POWERS[i] = BigInteger.TEN.pow(i).doubleValue();
    }
    for (int i = 0; i < LONG_POWERS.length; i++) {
      LONG_POWERS[i] = BigInteger.TEN.pow(i).longValueExact();
    }
    for (int i = 0; i < SCALES.length; i++) {
      int power = SCALE_FIRST + i * SCALE_STEP;
      BigInteger size = BigInteger.TEN.pow(Math.abs(power));
      BigInteger scale = // the top 64 bits of 10^power, plus one bit for rounding
          power < 0
              ? BigInteger.ONE.shiftLeft(size.bitLength() + 64).divide(size)
              : size.shiftLeft(65 - size.bitLength());
      SCALES[i] = scale.add(BigInteger.ONE).shiftRight(1).longValue();
      SCALE_EXPONENTS[i] = power < 0 ? -size.bitLength() - 63 : size.bitLength() - 64;
    }
  }

  private DoubleText() {}

  // ---- parsing

  /**
   * Parses a whole range as a decimal or hexadecimal number or an infinity; NaN when it is invalid,
   * starts with a blank, or overflows or underflows.
   */
  public static double parse(byte[] a, int off, int len) {
    return parse(a, off, off + len, true, true);
  }

  /**
   * Parses a double without range checks: an overflow gives infinity, and an underflow gives zero.
   */
  public static double parseUnlimited(byte[] a, int off, int len) {
    return parse(a, off, off + len, true, false);
  }

  /**
   * Parses a decimal number up to the first zero byte, as Redis does for score ranges and SORT: an
   * empty range is 0, an overflow is infinite. NaN when it is invalid.
   */
  public static double parseBound(byte[] a, int off, int len) {
    int end = Bytes.indexOf(a, off, off + len, (char) 0);
    if (end < 0) {
      end = off + len;
    }
    return off == end ? 0 : parse(a, off, end, false, false);
  }

  private static double parse(byte[] a, int from, int end, boolean takesHex, boolean isLimited) {
    int at = from;
    boolean negative = at < end && a[at] == '-';
    if (at < end && (negative || a[at] == '+')) {
      at++;
    }
    long digits = 0;
    int count = 0;
    int fraction = 0;
    int i = at;
    for (; i < end && isDigit(a[i]); i++) {
      digits = digits * 10 + (a[i] - '0');
      count++;
    }
    if (i < end && a[i] == '.') {
      for (i++; i < end && isDigit(a[i]); i++) {
        digits = digits * 10 + (a[i] - '0');
        count++;
        fraction++;
      }
    }
    if (i == end
        && count > 0
        && count <= LONG_DIGITS
        && digits <= EXACT_MAX
        && fraction <= EXACT_POWER) {
      double value = fraction == 0 ? digits : digits / POWERS[fraction];
      return negative ? -value : value;
    }
    double value = parseSlowly(a, at, end, takesHex, isLimited);
    return negative ? -value : value;
  }

  private static boolean isDigit(byte b) {
    return b >= '0' && b <= '9';
  }

  private static double parseSlowly(
      byte[] a, int from, int end, boolean takesHex, boolean isLimited) {
    if (Bytes.equalIgnoreCase(a, from, end - from, "inf")
        || Bytes.equalIgnoreCase(a, from, end - from, "infinity")) {
      return Double.POSITIVE_INFINITY;
    }
    boolean hex = takesHex && end - from > 2 && a[from] == '0' && Bytes.lower(a[from + 1]) == 'x';
    int radix = hex ? 16 : 10;
    int at = hex ? from + 2 : from;
    int seen = 0;
    boolean point = false;
    boolean isZero = true;
    for (; at < end; at++) {
      int digit = Character.digit(a[at], radix);
      if (digit >= 0) {
        seen++;
        isZero &= digit == 0;
      } else if (a[at] == '.' && !point) {
        point = true;
      } else {
        break;
      }
    }
    if (seen == 0 || (at < end && !isExponent(a, at, end, hex ? 'p' : 'e'))) {
      return Double.NaN;
    }
    String text = Bytes.string(a, from, end - from);
    double value = Double.parseDouble(hex && at == end ? text + "p0" : text);
    boolean isBeyond = Double.isInfinite(value) || (value == 0 && !isZero);
    return isLimited && isBeyond ? Double.NaN : value;
  }

  private static boolean isExponent(byte[] a, int from, int end, char mark) {
    if (Bytes.lower(a[from]) != mark) {
      return false;
    }
    int at = from + 1;
    if (at < end && (a[at] == '-' || a[at] == '+')) {
      at++;
    }
    if (at == end) {
      return false;
    }
    while (at < end && isDigit(a[at])) {
      at++;
    }
    return at == end;
  }

  // ---- writing

  /**
   * Writes a number with the fewest digits from which {@link #parse} restores it, infinities as
   * {@code inf} and {@code -inf}.
   *
   * @return the offset after its last character
   */
  public static int put(byte[] a, int at, double value) {
    long whole = (long) value;
    if (whole == value && Math.abs(value) <= WHOLE_MAX) {
      if (whole == 0 && Double.doubleToRawLongBits(value) < 0) {
        a[at] = '-';
        a[at + 1] = '0';
        return at + 2;
      }
      return Bytes.putDecimal(a, at, whole);
    }
    return putWithExponent(a, at, value);
  }

  /**
   * Like {@link #put}, but also uses an exponent for integers with many trailing zeros, such as
   * {@code 1e+17}.
   */
  public static int putWithExponent(byte[] a, int at, double value) {
    if (value == 0) {
      return put(a, at, value);
    }
    int to = at;
    if (value < 0) {
      a[to++] = '-';
    }
    if (Double.isInfinite(value) || Double.isNaN(value)) {
      String word = Double.isNaN(value) ? "nan" : "inf";
      for (int i = 0; i < word.length(); i++) {
        a[to++] = (byte) word.charAt(i);
      }
      return to;
    }
    return putShortest(a, to, Math.abs(value));
  }

  private static int putShortest(byte[] a, int at, double value) {
    long bits = Double.doubleToRawLongBits(value);
    int biased = (int) (bits >>> FRACTION_BITS);
    long mantissa = bits & HIDDEN_BIT - 1 | (biased == 0 ? 0 : HIDDEN_BIT);
    int shift = Long.numberOfLeadingZeros(mantissa);
    int exponent = Math.max(biased, 1) - BIAS - shift;
    int i = scaleFor(exponent);
    long scale = SCALES[i];
    int places = -(exponent + SCALE_EXPONENTS[i] + Long.SIZE);
    // At a power of two, the next lower double is only half as far away as the next higher one.
    int below = mantissa == HIDDEN_BIT ? 2 : 1;
    long number = product(mantissa << shift, scale);
    long upper = product((mantissa << 1) + 1 << shift - 1, scale) - 1;
    long lower = product((mantissa << below) - 1 << shift - below, scale) + 1;
    return putBetween(
        a, at, upper, upper - number, upper - lower, places, -(SCALE_FIRST + i * SCALE_STEP));
  }

  /**
   * The index of the cached power of ten that scales a number to between PLACES_MIN and PLACES_MAX
   * fractional bits.
   */
  private static int scaleFor(int exponent) {
    int power = (int) (-(exponent + SCALES.length) * LOG10_OF_2);
    int i = (power - SCALE_FIRST) / SCALE_STEP;
    while (exponent + SCALE_EXPONENTS[i] + Long.SIZE < -PLACES_MAX) {
      i++;
    }
    while (exponent + SCALE_EXPONENTS[i] + Long.SIZE > -PLACES_MIN) {
      i--;
    }
    return i;
  }

  /** The upper 64 bits of a product, rounded. */
  private static long product(long a, long b) {
    return Math.unsignedMultiplyHigh(a, b) + (a * b >>> Long.SIZE - 1);
  }

  /**
   * Grisu2 digit generation: writes the shortest decimal in {@code [upper - width, upper]},
   * choosing the one closest to {@code upper - distance}.
   *
   * @param places the number of fractional bits in these fixed-point arguments
   * @param scaled the power of ten by which the result is to be multiplied
   */
  private static int putBetween(
      byte[] a, int at, long upper, long distance, long width, int places, int scaled) {
    long one = 1L << places;
    long digits = upper >>> places;
    long rest = upper & one - 1;
    if (Long.compareUnsigned(rest, width) <= 0) {
      int power = 9;
      while (true) {
        long left = (digits % LONG_POWERS[power] << places) + rest;
        if (Long.compareUnsigned(left, width) <= 0) {
          long unit = LONG_POWERS[power] << places;
          long kept = closest(digits / LONG_POWERS[power], left, unit, distance, width);
          return layOut(a, at, kept, scaled + power);
        }
        power--;
      }
    }
    long farther = distance;
    long wider = width;
    int power = 0;
    do {
      rest *= 10;
      wider *= 10;
      farther *= 10;
      power--;
      digits = digits * 10 + (rest >>> places);
      rest &= one - 1;
    } while (Long.compareUnsigned(rest, wider) >= 0);
    return layOut(a, at, closest(digits, rest, one, farther, wider), scaled + power);
  }

  /**
   * Grisu2's rounding step: decrements the last decimal digit while that brings the result closer
   * to the exact double and keeps it within the double's rounding interval.
   */
  private static long closest(long digits, long rest, long unit, long distance, long width) {
    long nearest = digits;
    long left = rest;
    while (Long.compareUnsigned(left, distance) < 0
        && Long.compareUnsigned(width - left, unit) >= 0
        && (Long.compareUnsigned(left + unit, distance) < 0
            || Long.compareUnsigned(distance - left, left + unit - distance) > 0)) {
      nearest--;
      left += unit;
    }
    return nearest;
  }

  /** Writes digits times a power of ten, with an exponent if there would be many zeros. */
  private static int layOut(byte[] a, int from, long digits, int power) {
    // Estimate the number of decimal digits from the bit length: 1233 / 4096 approximates log10(2).
    int count = (Long.SIZE - Long.numberOfLeadingZeros(digits)) * 1233 >>> 12;
    count += digits >= LONG_POWERS[count] ? 1 : 0;
    int exponent = power + count - 1;
    int at = from;
    if (power >= 0 && power <= 7) {
      at = putDigits(a, at, digits, count);
      Arrays.fill(a, at, at + power, (byte) '0');
      return at + power;
    }
    if (power < 0 && (power > -7 || Math.abs(exponent) < 4)) {
      int before = count + power;
      if (before > 0) {
        return putPoint(a, at, digits, count, before);
      }
      a[at++] = '0';
      a[at++] = '.';
      Arrays.fill(a, at, at - before, (byte) '0');
      return putDigits(a, at - before, digits, count);
    }
    at = putPoint(a, at, digits, count, 1);
    a[at++] = 'e';
    a[at++] = (byte) (exponent < 0 ? '-' : '+');
    return Bytes.putDecimal(a, at, Math.abs(exponent));
  }

  private static int putDigits(byte[] a, int at, long digits, int count) {
    long rest = digits;
    for (int i = at + count - 1; i >= at; i--) {
      a[i] = (byte) ('0' + rest % 10);
      rest /= 10;
    }
    return at + count;
  }

  /**
   * Writes digits with a decimal point after the first {@code before} of them, unless no digits
   * follow.
   */
  private static int putPoint(byte[] a, int at, long digits, int count, int before) {
    if (count == before) {
      return putDigits(a, at, digits, count);
    }
    int end = putDigits(a, at + 1, digits, count);
    System.arraycopy(a, at + 1, a, at, before);
    a[at + before] = '.';
    return end;
  }
}
