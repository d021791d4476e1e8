package io.hydrion.module.table.data;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;

/**
 * The operations on finite NUMERIC values whose results are rounded. Each has the scale that
 * PostgreSQL 15 chooses: enough for about 16 significant digits, and no less than its operands
 * have.
 *
 * <p>Before an operation sums a series, it tells its {@code work} the steps that this will take, as
 * {@link Scratch#spend} counts them.
 */
public final class NumericMath {
  /** The significant digits that a rounded result is meant to have. */
  public static final int SIGNIFICANT_DIGITS = 16;

  /** PostgreSQL estimates the size of a result in groups of this many digits. */
  private static final int GROUP_DIGITS = 4;

  /** The extra digits of intermediate results. */
  private static final int GUARD_DIGITS = 20;

  /** The steps that a series takes, for the square of its precision. */
  private static final int SERIES_STEPS = 400;

  private static final int POW_EXPONENT_MAX = 999_999_999;
  private static final double LN_10 = Math.log(10);
  private static final BigDecimal TENTH = BigDecimal.valueOf(1, 1);

  private NumericMath() {}

  /** Returns the scale for a result with about this many digits before the point. */
  private static int scaleFor(long digits, int least) {
    return Math.clamp(SIGNIFICANT_DIGITS - digits, least, Numerics.DIGITS_MAX);
  }

  /** Returns the position of the first group of digits, which is 0 from 1 to 9999. */
  private static int weight(BigDecimal x) {
    return x.signum() == 0 ? 0 : (int) Math.floorDiv(Numerics.wholeDigits(x) - 1, GROUP_DIGITS);
  }

  private static long firstGroup(BigDecimal x) {
    return Math.abs(
        x.scaleByPowerOfTen(-GROUP_DIGITS * weight(x)).setScale(0, RoundingMode.DOWN).longValue());
  }

  public static BigDecimal divide(BigDecimal x, BigDecimal y) {
    checkDivisor(y);
    long weight = weight(x) - weight(y) - (firstGroup(x) <= firstGroup(y) ? 1L : 0L);
    int least = Math.min(Numerics.DIGITS_MAX, Math.max(x.scale(), y.scale()));
    return x.divide(y, scaleFor(GROUP_DIGITS * weight, least), RoundingMode.HALF_UP);
  }

  /** Returns the remainder, which has the sign of the dividend. */
  public static BigDecimal remainder(BigDecimal x, BigDecimal y) {
    checkDivisor(y);
    return x.subtract(x.divide(y, 0, RoundingMode.DOWN).multiply(y));
  }

  private static void checkDivisor(BigDecimal y) {
    if (y.signum() == 0) {
      throw SqlState.DIVISION_BY_ZERO.error("division by zero");
    }
  }

  /** Rounds to some digits after the point, or to tens, hundreds and so on if they are negative. */
  public static BigDecimal round(BigDecimal x, long digits, RoundingMode mode) {
    return x.setScale(Math.clamp(digits, -Numerics.DIGITS_MAX - 1, Numerics.DIGITS_MAX + 1), mode);
  }

  /**
   * Returns a variance from the sum of some values and of their squares.
   *
   * @param divisor the count for a population, and one less for a sample
   */
  public static Number variance(Number sum, Number squares, long count, long divisor) {
    if (!(sum instanceof BigDecimal total && squares instanceof BigDecimal squared)) {
      return Double.NaN;
    }
    BigDecimal n = BigDecimal.valueOf(count);
    BigDecimal spread = n.multiply(squared).subtract(total.multiply(total));
    return spread.signum() == 0
        ? BigDecimal.ZERO
        : divide(spread, n.multiply(BigDecimal.valueOf(divisor)));
  }

  public static BigDecimal sqrt(BigDecimal x) {
    return sqrt(x, scaleFor(2L * weight(x) + 1, x.scale()));
  }

  public static BigDecimal sqrt(BigDecimal x, int scale) {
    checkDefined(x.signum() >= 0, "SQRT", x);
    // One more digit, which is cut off, decides the rounding exactly.
    BigInteger root = x.setScale(2 * (scale + 1), RoundingMode.DOWN).unscaledValue().sqrt();
    return new BigDecimal(root, scale + 1).setScale(scale, RoundingMode.HALF_UP);
  }

  private static void checkDefined(boolean isDefined, String function, BigDecimal x) {
    if (!isDefined) {
      throw TableException.value(
          "%s is not defined for %s", function, x.round(MathContext.DECIMAL128));
    }
  }

  public static BigDecimal exp(BigDecimal x, LongConsumer work) {
    double digits = x.doubleValue() / LN_10;
    return ofMagnitude(
        digits, scaleFor((int) digits, x.scale()), precision -> exp(x, precision, work));
  }

  /**
   * Computes a result that may be too large or too small to be worth computing.
   *
   * @param digits about the decimal logarithm of the result
   * @param result computes it with a given number of significant digits
   */
  private static BigDecimal ofMagnitude(double digits, int scale, IntFunction<BigDecimal> result) {
    if (digits > Numerics.DIGITS_MAX + 1) {
      throw Numerics.tooLong();
    }
    return digits < -scale - 2
        ? BigDecimal.valueOf(0, scale)
        : result.apply((int) digits + scale + GUARD_DIGITS).setScale(scale, RoundingMode.HALF_UP);
  }

  /**
   * Halves the argument until the Taylor series converges quickly, and squares the sum as often.
   */
  private static BigDecimal exp(BigDecimal x, int precision, LongConsumer work) {
    work.accept((long) SERIES_STEPS * precision * precision);
    int halvings = Math.max(0, Math.getExponent(x.doubleValue()) + 8);
    MathContext context = new MathContext(precision + halvings);
    BigDecimal small = x.divide(BigDecimal.valueOf(1L << halvings), context);
    BigDecimal sum = BigDecimal.ONE;
    BigDecimal term = small;
    for (int n = 2; isSignificant(term, context); n++) {
      sum = sum.add(term, context);
      term = term.multiply(small).divide(BigDecimal.valueOf(n), context);
    }
    for (int i = 0; i < halvings; i++) {
      sum = sum.multiply(sum, context);
    }
    return sum;
  }

  private static boolean isSignificant(BigDecimal term, MathContext context) {
    return term.signum() != 0 && Numerics.wholeDigits(term) > -context.getPrecision();
  }

  public static BigDecimal ln(BigDecimal x, LongConsumer work) {
    checkDefined(x.signum() > 0, "LN", x);
    int scale = scaleFor(lnExponent(x), x.scale());
    return ln(x, scale + GUARD_DIGITS, work).setScale(scale, RoundingMode.HALF_UP);
  }

  /** Corrects a double's logarithm by the Taylor series of the rest, up to some decimal places. */
  private static BigDecimal ln(BigDecimal x, int places, LongConsumer work) {
    MathContext context = new MathContext(places + GROUP_DIGITS);
    BigDecimal sum = BigDecimal.valueOf(roughLn(x));
    BigDecimal rest =
        BigDecimal.ONE.subtract(
            x.multiply(exp(sum.negate(), context.getPrecision(), work)), context);
    BigDecimal power = rest;
    for (int n = 1; isSignificant(power, context); n++) {
      sum = sum.subtract(power.divide(BigDecimal.valueOf(n), context));
      power = power.multiply(rest, context);
    }
    return sum;
  }

  private static double roughLn(BigDecimal x) {
    if (isNearOne(x)) {
      return Math.log1p(x.subtract(BigDecimal.ONE).doubleValue());
    }
    int digits = (int) Numerics.wholeDigits(x);
    return Math.log(x.scaleByPowerOfTen(-digits).doubleValue()) + digits * LN_10;
  }

  private static boolean isNearOne(BigDecimal x) {
    return x.subtract(BigDecimal.ONE).abs().compareTo(TENTH) <= 0;
  }

  /** Estimates the decimal exponent of a logarithm. */
  private static int lnExponent(BigDecimal x) {
    BigDecimal distance = x.subtract(BigDecimal.ONE);
    if (isNearOne(x)) {
      return distance.signum() == 0 ? 0 : (int) Numerics.wholeDigits(distance) - 1;
    }
    return (int) Math.log10(Math.abs(roughLn(x)));
  }

  public static BigDecimal log(BigDecimal base, BigDecimal x, LongConsumer work) {
    checkDefined(base.signum() > 0, "LOG", base);
    checkDefined(x.signum() > 0, "LOG", x);
    checkDivisor(base.subtract(BigDecimal.ONE));
    int digits = lnExponent(x) - lnExponent(base);
    int scale = scaleFor(digits, Math.max(base.scale(), x.scale()));
    int places = scale + Math.max(0, digits) + Math.max(0, -lnExponent(base)) + GUARD_DIGITS;
    return ln(x, places, work).divide(ln(base, places, work), scale, RoundingMode.HALF_UP);
  }

  public static BigDecimal power(BigDecimal base, BigDecimal exponent, LongConsumer work) {
    BigInteger whole = exponent.toBigInteger();
    boolean isWhole = new BigDecimal(whole).compareTo(exponent) == 0;
    boolean isInt = isWhole && whole.bitLength() < Integer.SIZE;
    checkDefined(
        base.signum() == 0 ? exponent.signum() >= 0 : base.signum() > 0 || isWhole, "POWER", base);
    if (base.signum() == 0) {
      return BigDecimal.valueOf(1L - exponent.signum())
          .setScale(scaleFor(0, isInt ? base.scale() : 0));
    }
    BigDecimal size = base.abs();
    int extra = (int) Math.max(0, Numerics.wholeDigits(exponent));
    BigDecimal roughLn =
        extra < SIGNIFICANT_DIGITS
            ? BigDecimal.valueOf(roughLn(size))
            : ln(size, extra + GUARD_DIGITS, work);
    double digits = roughLn.multiply(exponent).doubleValue() / LN_10;
    int scale =
        isInt
            ? scaleFor(0, base.scale())
            : scaleFor((int) digits, Math.max(base.scale(), exponent.scale()));
    BigDecimal result =
        ofMagnitude(
            digits,
            scale,
            precision ->
                isInt && Math.abs(whole.longValue()) <= POW_EXPONENT_MAX
                    ? size.pow(whole.intValue(), new MathContext(precision))
                    : exp(ln(size, precision + extra, work).multiply(exponent), precision, work));
    return base.signum() < 0 && whole.testBit(0) ? result.negate() : result;
  }
}
