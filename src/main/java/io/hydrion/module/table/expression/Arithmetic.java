package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Binary arithmetic on operands with the same storage type. */
final class Arithmetic extends Evaluator {
  /*
   * The bit width of the largest value on each side determines whether a batch can overflow. If it
   * cannot, the loops need no checks and are vectorised. Otherwise each row is checked, skipping
   * NULLs.
   */
  private final Function function;
  private final Evaluator left;
  private final Evaluator right;

  /** The bit width below which a result is guaranteed to fit the result type. */
  private final int bits;

  private final long limit;

  Arithmetic(Function function, Type type, Evaluator left, Evaluator right) {
    super(type);
    this.function = function;
    this.left = left;
    this.right = right;
    boolean decimal = type.kind() == Type.Kind.DECIMAL;
    limit = decimal ? Decimals.power(type.precision()) - 1 : Long.MAX_VALUE;
    bits = 63 - Long.numberOfLeadingZeros(limit + (decimal ? 1 : 0));
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector a = left.evaluate(batch);
    Vector b = right.evaluate(batch);
    int n = batch.size();
    boolean[] nulls = eitherNull(a, b, batch.scratch());
    if (type().isFloat()) {
      double[] to = batch.scratch().doubles();
      if (function == Function.DIVIDE || function == Function.MODULO) {
        nulls = withZeros(b, nulls, batch);
      }
      compute(a.doubles(), b.doubles(), n, to);
      return Vector.ofDoubles(type(), n, to, nulls);
    }
    long[] to = batch.scratch().longs();
    if (function == Function.QUOTIENT || function == Function.MODULO) {
      nulls = withZeros(b, nulls, batch);
      divide(a.longs(), b.longs(), nulls, n, to);
    } else {
      compute(a.longs(), b.longs(), nulls, n, to);
    }
    return Vector.ofLongs(type(), n, to, nulls);
  }

  private void compute(double[] a, double[] b, int n, double[] to) {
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
          to[i] = a[i] % b[i];
        }
      }
    }
  }

  private void compute(long[] a, long[] b, boolean @Nullable [] nulls, int n, long[] to) {
    int most = Math.max(bits(a, n), bits(b, n)) + 1;
    if (function == Function.MULTIPLY) {
      most = bits(a, n) + bits(b, n);
    }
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
    long any = 0;
    for (int i = 0; i < n; i++) {
      any |= values[i] ^ values[i] >> 63;
    }
    return 64 - Long.numberOfLeadingZeros(any);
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
      if (overflow || result > limit || result < -limit - (limit == Long.MAX_VALUE ? 1 : 0)) {
        throw outOfRange(x, y);
      }
      to[i] = result;
    }
  }

  private void divide(long[] a, long[] b, boolean @Nullable [] nulls, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      if (nulls != null && nulls[i]) {
        to[i] = 0;
      } else if (function == Function.MODULO) {
        to[i] = a[i] % b[i];
      } else if (b[i] == -1 && a[i] == Long.MIN_VALUE) {
        throw outOfRange(a[i], b[i]);
      } else {
        to[i] = a[i] / b[i];
      }
    }
  }

  private TableException outOfRange(long x, long y) {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
        "%s of %s and %s is out of range for %s",
        function, ValueText.format(left.type(), x), ValueText.format(right.type(), y), type());
  }

  /** Extends the NULL flags to rows whose divisor is 0. */
  private static boolean @Nullable [] withZeros(
      Vector divisor, boolean @Nullable [] nulls, Batch batch) {
    int n = batch.size();
    boolean isFloat = divisor.type().isFloat();
    boolean any = false;
    for (int i = 0; i < n; i++) {
      any |= isFloat ? divisor.doubles()[i] == 0 : divisor.longs()[i] == 0;
    }
    if (!any) {
      return nulls;
    }
    boolean[] to = batch.scratch().flags();
    if (nulls == null) {
      Arrays.fill(to, 0, n, false);
    } else {
      System.arraycopy(nulls, 0, to, 0, n);
    }
    for (int i = 0; i < n; i++) {
      to[i] |= isFloat ? divisor.doubles()[i] == 0 : divisor.longs()[i] == 0;
    }
    return to;
  }
}
