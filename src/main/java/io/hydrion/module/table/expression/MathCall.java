package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;

/** Evaluates ROUND, POWER and the single-argument math functions. */
final class MathCall extends Evaluator {
  private final Function function;
  private final List<Evaluator> arguments;
  private final boolean checksUnderflow;

  MathCall(Function function, Type type, List<Evaluator> arguments, boolean checksUnderflow) {
    super(type);
    this.function = function;
    this.arguments = arguments;
    this.checksUnderflow = checksUnderflow;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector a = arguments.getFirst().evaluate(batch);
    Vector b = arguments.size() == 1 ? a : arguments.getLast().evaluate(batch);
    boolean[] nulls = eitherNull(a, b, batch.scratch());
    int n = batch.size();
    if (a.type().isFloat()) {
      double[] to = batch.scratch().doubles();
      for (int i = 0; i < n; i++) {
        to[i] =
            nulls != null && nulls[i]
                ? 0
                : function == Function.ROUND
                    ? round(a.doubles()[i], (int) b.longs()[i])
                    : compute(function, a.doubles()[i], b.doubles()[i], checksUnderflow);
      }
      return Vector.ofDoubles(type(), n, to, nulls);
    }
    long[] to = batch.scratch().longs();
    long unit = Expressions.one(a.type()) / Expressions.one(type());
    for (int i = 0; i < n; i++) {
      to[i] = nulls != null && nulls[i] ? 0 : compute(a.longs()[i], unit, b.longs()[i]);
    }
    return Vector.ofLongs(type(), n, to, nulls);
  }

  static double compute(Function function, double value, double second) {
    return compute(function, value, second, true);
  }

  private static double compute(
      Function function, double value, double second, boolean checksUnderflow) {
    double result =
        switch (function) {
          case NEGATE -> -value;
          case ABS -> Math.abs(value);
          case SIGN -> value > 0 ? 1 : value < 0 ? -1 : 0;
          case FLOOR -> Math.floor(value);
          case CEIL -> Math.ceil(value);

          case ROUND_EVEN -> Math.rint(value);
          case SQRT -> Math.sqrt(defined(function, value, value < 0));
          case EXP -> Math.exp(value);
          case LN -> Math.log(defined(function, value, value <= 0));
          case LOG10 -> Math.log10(defined(function, value, value <= 0));
          case LOG ->
              Arithmetic.divide(
                  compute(Function.LOG10, second, 0), compute(Function.LOG10, value, 0));
          default -> power(value, second);
        };
    return checksUnderflow && (function == Function.EXP || function == Function.POWER)
        ? Doubles.checkedProduct(result, value, second)
        : Doubles.checked(result, value, second);
  }

  private static double power(double base, double exponent) {
    boolean isUndefined = (base == 0 && exponent < 0) || (base < 0 && Math.abs(exponent % 1) > 0);
    return base == 1 || (base == -1 && Double.isInfinite(exponent))
        ? 1
        : Math.pow(defined(Function.POWER, base, isUndefined), exponent);
  }

  private static double defined(Function function, double value, boolean isUndefined) {
    if (isUndefined) {
      throw TableException.value(
          "%s is not defined for %s", function, ValueText.formatSql(Type.F64, value));
    }
    return value;
  }

  private static double round(double value, int digits) {
    // Doubles of magnitude 2^52 or more have no fractional part to round.
    return !Double.isFinite(value) || (digits >= 0 && Math.abs(value) >= 0x1p52)
        ? value
        : BigDecimal.valueOf(value).setScale(digits, RoundingMode.HALF_UP).doubleValue();
  }

  /**
   * Applies the function to an integer or unscaled decimal. For rounding, {@code unit} is the place
   * value of the last digit kept.
   */
  private long compute(long value, long unit, long digits) {
    return switch (function) {
      case NEGATE, ABS -> {
        if (value == Long.MIN_VALUE) {
          throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
              "%s of %d is out of range for I64", function, value);
        }
        yield function == Function.NEGATE ? -value : Math.abs(value);
      }
      case SIGN -> Long.signum(value);
      case FLOOR -> Math.floorDiv(value, unit);
      case CEIL -> Math.ceilDiv(value, unit);
      default ->
          digits < 0
              ? roundToMultiple(value, unit, Decimals.power((int) -digits))
              : Decimals.divide(value, unit);
    };
  }

  private long roundToMultiple(long value, long unit, long step) {
    long steps = Decimals.divide(value, unit * step);
    if (Math.abs(steps) > type().max() / step) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
          "ROUND of %d is out of range for %s", value / unit, type());
    }
    return steps * step;
  }
}
