package io.hydrion.util.text;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A number of the x87's extended format, which is C's {@code long double} on x86: a sign, a
 * mantissa of 64 bits, an exponent of 15. Parsed, added and printed exactly as by the GNU C
 * library: Redis stores the results of INCRBYFLOAT in decimal, so clients see every digit.
 *
 * @param mantissa an unsigned number
 * @param exponent the value is mantissa · 2^exponent
 */
public record LongDouble(boolean negative, long mantissa, int exponent, boolean finite) {
  /*
   * All arithmetic is exact, with one rounding at its end, to the nearest, ties to even. It uses a
   * pair of longs where 128 bits suffice, and big integers elsewhere. Exponents reach from -16445 (the last bit of the smallest subnormal) to 16383-63, so the
   * integers have at most some ten thousand bits; texts are at most 5,119 digits long, as in Redis,
   * and exponents beyond any sense are cut off before anything is computed with them.
   */
  private static final int MANTISSA_BITS = 64;
  private static final int EXPONENT_MIN = -16445;
  private static final int BITS_MAX = 16384;

  /** Strings of this length or more are not numbers. */
  private static final int TEXT_MAX = 5 * 1024;

  /** An exponent so large that no mantissa of a permitted length can compensate for it. */
  private static final int EXPONENT_CUT = 100_000;

  private static final int FRACTION_DIGITS = 17;
  private static final List<BigInteger> POWERS_OF_TEN =
      IntStream.rangeClosed(0, FRACTION_DIGITS).mapToObj(BigInteger.TEN::pow).toList();
  private static final long FRACTION_SCALE = POWERS_OF_TEN.getLast().longValueExact();

  public static final LongDouble ZERO = new LongDouble(false, 0, 0, true);

  /** The largest finite number. */
  public static final LongDouble MAX = new LongDouble(false, -1, BITS_MAX - MANTISSA_BITS, true);

  /**
   * Parses a decimal or hexadecimal number or an infinity; returns null when strtold would not
   * accept the whole range, or would report an overflow or underflow.
   */
  public static @Nullable LongDouble parse(byte[] a, int off, int len) {
    if (len == 0 || len >= TEXT_MAX) {
      return null;
    }
    int at = off;
    int end = off + len;
    boolean negative = a[at] == '-';
    if (negative || a[at] == '+') {
      at++;
    }
    if (Bytes.equalIgnoreCase(a, at, end - at, "inf")
        || Bytes.equalIgnoreCase(a, at, end - at, "infinity")) {
      return new LongDouble(negative, 0, 0, false);
    }
    boolean hex = end - at > 2 && a[at] == '0' && Bytes.lower(a[at + 1]) == 'x';
    return parseDigits(a, hex ? at + 2 : at, end, negative, hex ? 16 : 10);
  }

  /**
   * Parses a long double from a range of a buffer. Returns null if it is invalid or out of range.
   */
  public static @Nullable LongDouble parse(ByteBuffer a, int off, int len) {
    return len >= TEXT_MAX ? null : parse(Buffers.copy(a, off, len), 0, len);
  }

  public static LongDouble of(long value) {
    return new LongDouble(value < 0, Math.abs(value), 0, true);
  }

  /** Converts a finite double to a long double. */
  public static LongDouble of(double value) {
    BigDecimal exact = new BigDecimal(value);
    BigInteger digits = exact.unscaledValue();
    return ofDecimal(value < 0, digits.abs(), exact.precision(), -exact.scale());
  }

  private static @Nullable LongDouble parseDigits(
      byte[] a, int from, int end, boolean negative, int radix) {
    BigInteger head = BigInteger.ZERO;
    long tail = 0; // the digits after the head, which it takes before they overflow
    long tailScale = 1;
    int significant = 0;
    int seen = 0;
    int fraction = 0;
    boolean point = false;
    int at = from;
    for (; at < end; at++) {
      int c = a[at];
      if (c == '.' && !point) {
        point = true;
      } else if (Character.digit(c, radix) >= 0) {
        seen++;
        fraction += point ? 1 : 0;
        significant += c != '0' || significant > 0 ? 1 : 0;
        if (tailScale > Long.MAX_VALUE / 16) {
          head = append(head, tail, tailScale);
          tail = 0;
          tailScale = 1;
        }
        tail = tail * radix + Character.digit(c, radix);
        tailScale *= radix;
      } else {
        break;
      }
    }
    if (seen == 0) {
      return null;
    }
    int exponent = 0;
    if (at < end) {
      if (Bytes.lower(a[at]) != (radix == 10 ? 'e' : 'p')) {
        return null;
      }
      exponent = parseExponent(a, at + 1, end);
      if (exponent == Integer.MIN_VALUE) {
        return null;
      }
    }
    if (significant == 0) {
      return new LongDouble(negative, 0, 0, true);
    }
    BigInteger whole = append(head, tail, tailScale);
    LongDouble value =
        radix == 10
            ? ofDecimal(negative, whole, significant, exponent - fraction)
            : round(negative, whole, exponent - 4 * fraction, false);
    return value.finite && value.mantissa != 0 ? value : null;
  }

  private static BigInteger append(BigInteger head, long tail, long tailScale) {
    return head.multiply(BigInteger.valueOf(tailScale)).add(BigInteger.valueOf(tail));
  }

  /**
   * Parses a number's exponent, clamping it if it is far too large. Returns {@link
   * Integer#MIN_VALUE} if it is empty or invalid.
   */
  private static int parseExponent(byte[] a, int from, int end) {
    int at = from;
    boolean negative = at < end && a[at] == '-';
    if (at < end && (negative || a[at] == '+')) {
      at++;
    }
    if (at == end) {
      return Integer.MIN_VALUE;
    }
    int value = 0;
    for (; at < end; at++) {
      int digit = a[at] - '0';
      if (digit < 0 || digit > 9) {
        return Integer.MIN_VALUE;
      }
      value = Math.min(value * 10 + digit, EXPONENT_CUT);
    }
    return negative ? -value : value;
  }

  private static LongDouble ofDecimal(
      boolean negative, BigInteger whole, int digits, int exponent) {
    if (digits + exponent > 5000) {
      return new LongDouble(negative, 0, 0, false);
    }
    if (digits + exponent < -5000) {
      return new LongDouble(negative, 0, 0, true);
    }
    if (exponent >= 0) {
      BigInteger exact = exponent == 0 ? whole : whole.multiply(powerOfTen(exponent));
      return round(negative, exact, 0, false);
    }
    BigInteger divisor = powerOfTen(-exponent);
    int shift = Math.max(0, MANTISSA_BITS + 2 - whole.bitLength() + divisor.bitLength());
    BigInteger[] quotient = whole.shiftLeft(shift).divideAndRemainder(divisor);
    return round(negative, quotient[0], -shift, quotient[1].signum() != 0);
  }

  private static BigInteger powerOfTen(int n) {
    return n < POWERS_OF_TEN.size() ? POWERS_OF_TEN.get(n) : BigInteger.TEN.pow(n);
  }

  /**
   * Rounds bits · 2^exponent to the nearest long double.
   *
   * @param more whether non-zero low-order bits were already truncated from {@code bits}, which
   *     must then be at least two bits longer than a mantissa
   */
  private static LongDouble round(boolean negative, BigInteger bits, int exponent, boolean more) {
    int excess = Math.max(0, bits.bitLength() - 2 * Long.SIZE);
    BigInteger top = bits.shiftRight(excess);
    long high = top.shiftRight(Long.SIZE).longValue();
    boolean isCut = excess > 0 && bits.getLowestSetBit() < excess;
    return round(negative, high, top.longValue(), exponent + excess, more || isCut);
  }

  /** Rounds an unsigned number of 128 bits, times 2^exponent, to the nearest long double. */
  private static LongDouble round(
      boolean negative, long high, long low, int exponent, boolean more) {
    int drop = Math.max(bitLength(high), EXPONENT_MIN - exponent);
    long rounded = drop > 0 ? halfEven(high, low, drop, more) : low;
    int scale = exponent + drop;
    if (rounded == 0 && shiftRight(high, low, drop) != 0) { // the carry has left the mantissa
      rounded = Long.MIN_VALUE;
      scale++;
    }
    if (rounded != 0 && bitLength(rounded) + scale > BITS_MAX) {
      return new LongDouble(negative, 0, 0, false);
    }
    return new LongDouble(negative, rounded, scale, true);
  }

  /**
   * Drops the lowest {@code drop} of 128 bits, rounding to nearest, ties to even. Returns the low
   * half of the result.
   */
  private static long halfEven(long high, long low, int drop, boolean more) {
    long kept = shiftRight(high, low, drop);
    boolean half = (shiftRight(high, low, drop - 1) & 1) != 0;
    boolean aboveHalf = more || trailingZeros(high, low) < drop - 1;
    return half && (aboveHalf || (kept & 1) != 0) ? kept + 1 : kept;
  }

  /** Shifts 128 bits to the right by any distance, and returns the low half. */
  private static long shiftRight(long high, long low, int distance) {
    if (distance < Long.SIZE) {
      return low >>> distance | high << 1 << (Long.SIZE - 1 - distance);
    }
    return distance < 2 * Long.SIZE ? high >>> (distance - Long.SIZE) : 0;
  }

  private static int trailingZeros(long high, long low) {
    return Long.numberOfTrailingZeros(low) + (low == 0 ? Long.numberOfTrailingZeros(high) : 0);
  }

  private static int bitLength(long bits) {
    return Long.SIZE - Long.numberOfLeadingZeros(bits);
  }

  /** The sum; not finite when C yields infinity or NaN. */
  public LongDouble plus(LongDouble other) {
    if (!finite || !other.finite) {
      return finite ? other : this;
    }
    if (mantissa == 0 || other.mantissa == 0) {
      return mantissa != 0 ? this : other.mantissa != 0 ? other : ZERO;
    }
    long a = mantissa << Long.numberOfLeadingZeros(mantissa);
    long b = other.mantissa << Long.numberOfLeadingZeros(other.mantissa);
    int top = exponent + bitLength(mantissa);
    int gap = top - other.exponent - bitLength(other.mantissa);
    if (gap < 0 || (gap == 0 && Long.compareUnsigned(a, b) < 0)) {
      return other.plus(this);
    }
    // The larger number takes bits 63 to 126. Bit 0 stands for whatever the smaller has below it.
    long smallHigh = shiftRight(0, b, gap + 1);
    long smallLow = shiftRight(b, 0, gap + 1) | (trailingZeros(b, 0) <= gap ? 1 : 0);
    if (negative != other.negative) {
      smallHigh = smallLow == 0 ? -smallHigh : ~smallHigh;
      smallLow = -smallLow;
    }
    long low = (a << 63) + smallLow;
    long high = (a >>> 1) + smallHigh + (Long.compareUnsigned(low, smallLow) < 0 ? 1 : 0);
    return (high | low) == 0 ? ZERO : round(negative, high, low, top - 127, false);
  }

  /** Returns this number negated. */
  public LongDouble negated() {
    return new LongDouble(!negative, mantissa, exponent, finite);
  }

  /** Whether this number is greater than another; -0 equals 0. */
  public boolean isAbove(LongDouble other) {
    if (!finite || !other.finite) {
      return finite ? other.negative : !negative && (other.finite || other.negative);
    }
    int scale = Math.min(exponent, other.exponent);
    return signed(scale).compareTo(other.signed(scale)) > 0;
  }

  /** The product with an integer; not finite when C yields infinity. */
  public LongDouble times(long factor) {
    if (!finite) {
      return factor < 0 ? new LongDouble(!negative, 0, 0, false) : this;
    }
    BigInteger product = signed(exponent).multiply(BigInteger.valueOf(factor));
    return round(product.signum() < 0, product.abs(), exponent, false);
  }

  /**
   * The number rounded up to an integer; {@link Long#MIN_VALUE} when it does not fit into 64 bits,
   * as on x86.
   */
  public long ceil() {
    BigInteger value = bits();
    if (!finite || value.bitLength() + exponent > Long.SIZE) {
      return Long.MIN_VALUE;
    }
    if (value.signum() == 0) {
      return 0;
    }
    if (exponent > 0) {
      value = value.shiftLeft(exponent);
      return value.bitLength() > Long.SIZE - 1
          ? Long.MIN_VALUE
          : negative ? -value.longValue() : value.longValue();
    }
    BigInteger floor = value.shiftRight(-exponent);
    boolean exact = value.getLowestSetBit() >= -exponent;
    BigInteger ceil = negative ? floor.negate() : exact ? floor : floor.add(BigInteger.ONE);
    return ceil.bitLength() > Long.SIZE - 1 ? Long.MIN_VALUE : ceil.longValue();
  }

  /** The exact value of a finite number. */
  public BigDecimal toBigDecimal() {
    BigDecimal bits = new BigDecimal(signed(exponent));
    BigDecimal power = new BigDecimal(BigInteger.ONE.shiftLeft(Math.abs(exponent)));
    return exponent < 0 ? bits.divide(power) : bits.multiply(power);
  }

  /** Formats this number like C's {@code %.17Lg}. */
  public String toGeneral() {
    if (!finite) {
      return negative ? "-inf" : "inf";
    }
    BigDecimal rounded =
        toBigDecimal()
            .round(new MathContext(FRACTION_DIGITS, RoundingMode.HALF_EVEN))
            .stripTrailingZeros();
    if (rounded.signum() == 0) {
      return negative ? "-0" : "0";
    }
    int power = rounded.precision() - rounded.scale() - 1;
    if (power >= -4 && power < FRACTION_DIGITS) {
      return rounded.toPlainString();
    }
    String digits = rounded.unscaledValue().abs().toString();
    String fraction = digits.length() == 1 ? "" : "." + digits.substring(1);
    String sign = (power < 0 ? "-" : "+") + (Math.abs(power) < 10 ? "0" : "");
    return (negative ? "-" : "") + digits.charAt(0) + fraction + "e" + sign + Math.abs(power);
  }

  private BigInteger bits() {
    BigInteger low = BigInteger.valueOf(mantissa & Long.MAX_VALUE);
    return mantissa < 0 ? low.setBit(Long.SIZE - 1) : low;
  }

  private BigInteger signed(int scale) {
    BigInteger value = bits().shiftLeft(exponent - scale);
    return negative ? value.negate() : value;
  }

  /**
   * The number in decimal without an exponent, rounded to 17 decimals, without trailing zeros: the
   * result of {@code %.17Lf}, trimmed.
   */
  public String toFixed() {
    assert finite;
    if (exponent >= 0) {
      String digits = bits().shiftLeft(exponent).toString();
      return negative && mantissa != 0 ? "-" + digits : digits;
    }
    long whole = -exponent < Long.SIZE ? mantissa >>> -exponent : 0;
    // The scaled number may exceed 64 bits, but its difference from the scaled whole part does not.
    long high = Math.unsignedMultiplyHigh(mantissa, FRACTION_SCALE);
    long fraction =
        halfEven(high, mantissa * FRACTION_SCALE, -exponent, false) - whole * FRACTION_SCALE;
    whole += fraction / FRACTION_SCALE;
    fraction %= FRACTION_SCALE;
    String sign = negative && (whole | fraction) != 0 ? "-" : "";
    if (fraction == 0) {
      return sign + whole;
    }
    long decimals = FRACTION_SCALE + fraction; // the leading 1 keeps the zeros after the point
    while (decimals % 10 == 0) {
      decimals /= 10;
    }
    return sign + whole + "." + Long.toString(decimals).substring(1);
  }
}
