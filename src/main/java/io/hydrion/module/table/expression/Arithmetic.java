package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import org.jspecify.annotations.Nullable;

/** Binary arithmetic on operands with the same storage type. */
public final class Arithmetic extends Evaluator {
  /*
   * The bit width of the largest value on each side determines whether a batch can overflow. If it
   * cannot, the loops need no checks and are vectorised. Otherwise each row is checked, skipping
   * NULLs.
   */
  private final Function function;
  private final Evaluator left;
  private final Evaluator right;
  private final boolean checksUnderflow;

  /** The bit width below which a result is guaranteed to fit the result type. */
  private final int bits;

  Arithmetic(
      Function function, Type type, Evaluator left, Evaluator right, boolean checksUnderflow) {
    super(type);
    this.function = function;
    this.left = left;
    this.right = right;
    this.checksUnderflow =
        checksUnderflow
            && (function == Function.MULTIPLY
                || function == Function.DIVIDE
                || function == Function.CHECKED_DIVIDE);
    bits = 63 - Long.numberOfLeadingZeros(type.max());
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector a = left.evaluate(batch);
    Vector b = right.evaluate(batch);
    int n = batch.size();
    boolean[] nulls = eitherNull(a, b, batch.scratch());
    if (type().isFloat()) {
      double[] to = batch.scratch().doubles();
      compute(a.doubles(), b.doubles(), nulls, n, to);
      checkRange(a.doubles(), b.doubles(), nulls, n, to);
      return Vector.ofDoubles(type(), n, to, nulls);
    }
    long[] to = batch.scratch().longs();
    if (function == Function.QUOTIENT || function == Function.MODULO) {

      divide(a.longs(), b.longs(), nulls, n, to);
    } else {
      compute(a.longs(), b.longs(), nulls, n, to);
    }
    return Vector.ofLongs(type(), n, to, nulls);
  }

  private void compute(double[] a, double[] b, boolean @Nullable [] nulls, int n, double[] to) {
    switch (function) {
      case ADD -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] + b[i];
        }
      }
      case SUBTRACT -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] - b[i];
        }
      }
      case MULTIPLY -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] * b[i];
        }
      }
      case DIVIDE -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] / b[i];
        }
      }
      default -> {
        for (int i = 0; i < n; i++) {
          boolean isNull = nulls != null && nulls[i];
          to[i] =
              isNull ? 0 : function == Function.MODULO ? remainder(a[i], b[i]) : divide(a[i], b[i]);
        }
      }
    }
  }

  private void checkRange(
      double[] a, double[] b, boolean @Nullable [] nulls, int n, double[] results) {
    for (int i = 0; i < n; i++) {
      if ((Double.isInfinite(results[i]) || (checksUnderflow && results[i] == 0))
          && (nulls == null || !nulls[i])) {
        Doubles.checkedProduct(results[i], a[i], b[i]);
      }
    }
  }

  private void compute(long[] a, long[] b, boolean @Nullable [] nulls, int n, long[] to) {
    int bitsOfA = bits(a, n);
    int bitsOfB = bits(b, n);
    int most = function == Function.MULTIPLY ? bitsOfA + bitsOfB : Math.max(bitsOfA, bitsOfB) + 1;
    if (most > bits) {
      computeChecked(a, b, nulls, n, to);
    } else if (function == Function.ADD) {
      for (int i = 0; i < n; i++) {
        to[i] = a[i] + b[i];
      }
    } else if (function == Function.SUBTRACT) {
      for (int i = 0; i < n; i++) {
        to[i] = a[i] - b[i];
      }
    } else {
      for (int i = 0; i < n; i++) {
        to[i] = a[i] * b[i];
      }
    }
  }

  /** Returns the bit width of the value with the largest magnitude. */
  private static int bits(long[] values, int n) {
    long changes = 1; // the bits that differ from the one below; AVX2 cannot shift in a sign
    for (int i = 0; i < n; i++) {
      changes |= values[i] ^ values[i] << 1;
    }
    return 63 - Long.numberOfLeadingZeros(changes);
  }

  private void computeChecked(long[] a, long[] b, boolean @Nullable [] nulls, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      if (nulls != null && nulls[i]) {
        to[i] = 0;
        continue;
      }
      long x = a[i];
      long y = b[i];
      long result;
      boolean overflow;
      if (function == Function.MULTIPLY) {
        result = x * y;
        overflow = Math.multiplyHigh(x, y) != result >> 63;
      } else if (function == Function.ADD) {
        result = x + y;
        overflow = ((x ^ result) & (y ^ result)) < 0;
      } else {
        result = x - y;
        overflow = ((x ^ y) & (x ^ result)) < 0;
      }
      if (overflow || !type().holds(result)) {
        throw outOfRange(x, y);
      }
      to[i] = result;
    }
  }

  private void divide(long[] a, long[] b, boolean @Nullable [] nulls, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      boolean isNull = nulls != null && nulls[i];
      to[i] = isNull ? 0 : function == Function.MODULO ? remainder(a[i], b[i]) : divide(a[i], b[i]);
    }
  }

  /** Divides integers, and truncates towards zero. Fails on overflow and for a zero divisor. */
  public static long divide(long x, long y) {
    checkDivisor(y == 0);
    if (y == -1 && x == Long.MIN_VALUE) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%d / -1 is out of range for I64", x);
    }
    return x / y;
  }

  /** Divides floats. Fails for a zero divisor, unless the dividend is NaN. */
  public static double divide(double x, double y) {
    checkDivisor(y == 0 && !Double.isNaN(x));
    return x / y;
  }

  /** Returns the remainder, which has the sign of the dividend. Fails for a zero divisor. */
  public static long remainder(long x, long y) {
    checkDivisor(y == 0);
    return x % y;
  }

  static double remainder(double x, double y) {
    checkDivisor(y == 0 && !Double.isNaN(x));
    return x % y;
  }

  private static void checkDivisor(boolean isZero) {
    if (isZero) {
      throw SqlState.DIVISION_BY_ZERO.error("division by zero");
    }
  }

  private TableException outOfRange(long x, long y) {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
        "%s of %s and %s is out of range for %s",
        function, ValueText.format(left.type(), x), ValueText.format(right.type(), y), type());
  }
}
