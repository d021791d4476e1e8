package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.Call;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.function.LongConsumer;

/** Evaluates the operators and functions of NUMERIC values, a row at a time. */
final class NumericCall extends Evaluator {
  /** The steps of work for each byte of a result. */
  private static final int BYTE_STEPS = 100;

  private final Function function;
  private final List<Evaluator> arguments;

  /** Whether all arguments are constants, as in a call that was too slow to be folded. */
  private final boolean isConstant;

  NumericCall(Call call) {
    super(call.type());
    function = call.function();
    arguments =
        call.arguments().stream()
            .map(e -> Evaluator.of(Expressions.withoutCastToNumeric(e)))
            .toList();
    isConstant = Rewriter.inputs(call).isEmpty();
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector[] values = evaluateAll(arguments, batch);
    ColumnBuilder to = new ColumnBuilder(type(), batch.scratch().texts());
    LongConsumer work = batch.scratch()::spend;
    byte[] result = null;
    for (int row = 0; row < batch.size(); row++) {
      if (isAnyNull(values, row)) {
        to.appendNull();
        continue;
      }
      if (result == null || !isConstant) {
        Number x = Numerics.get(values[0], row);
        Number y = values.length == 1 ? x : Numerics.get(values[1], row);
        result =
            Numerics.encode(
                x instanceof BigDecimal a && y instanceof BigDecimal b
                    ? compute(a, b, work)
                    : notFinite(x, y));
        work.accept((long) BYTE_STEPS * result.length);
      }
      to.append(result, 0, result.length);
    }
    return to.view();
  }

  private BigDecimal compute(BigDecimal x, BigDecimal y, LongConsumer work) {
    return switch (function) {
      case ADD -> x.add(y);
      case SUBTRACT -> x.subtract(y);
      case MULTIPLY -> x.multiply(y);
      case DIVIDE -> NumericMath.divide(x, y);
      case MODULO -> NumericMath.remainder(x, y);
      case NEGATE -> x.negate();
      case ABS -> x.abs();
      case SIGN -> BigDecimal.valueOf(x.signum());
      case FLOOR -> x.setScale(0, RoundingMode.FLOOR);
      case CEIL -> x.setScale(0, RoundingMode.CEILING);
      case ROUND, WITH_SCALE -> NumericMath.round(x, y.longValue(), RoundingMode.HALF_UP);
      case TRUNC -> NumericMath.round(x, y.longValue(), RoundingMode.DOWN);
      case SQRT -> NumericMath.sqrt(x);
      case EXP -> NumericMath.exp(x, work);
      case LN -> NumericMath.ln(x, work);
      case LOG10 -> NumericMath.log(BigDecimal.TEN, x, work);
      case LOG -> NumericMath.log(x, y, work);
      case POWER -> NumericMath.power(x, y, work);
      default -> throw new IllegalArgumentException(function.name());
    };
  }

  /** Computes in doubles if an operand is NaN or infinite. */
  private Number notFinite(Number first, Number second) {
    double x = standIn(first);
    double y = standIn(second);
    if (function == Function.MODULO && first instanceof BigDecimal && Double.isInfinite(y)) {
      return first;
    }
    return Numerics.ofDouble(
        switch (function) {
          case ADD -> x + y;
          case SUBTRACT -> x - y;
          case MULTIPLY -> x * y;
          case DIVIDE -> Arithmetic.divide(x, y);
          case MODULO -> Arithmetic.remainder(x, y);
          case SIGN -> Math.signum(x);
          case ROUND, TRUNC -> x;
          default -> MathCall.compute(function, x, y);
        });
  }

  /** Returns a double that is zero or infinite only if the number is. */
  private static double standIn(Number number) {
    return number instanceof BigDecimal finite
        ? finite.signum()
            * Math.clamp(finite.abs().doubleValue(), Double.MIN_VALUE, Double.MAX_VALUE)
        : number.doubleValue();
  }
}
