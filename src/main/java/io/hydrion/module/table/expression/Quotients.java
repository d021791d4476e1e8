package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.Literal;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Compares NUMERIC quotients and takes their FLOOR in 64 bits, without computing their digits. */
final class Quotients {
  /*
   * A quotient n / d is rounded by at most 0.5e-16 of its value, and one of up to 17 digits is exact.
   * Let n, d and x be integers. If x differs from n / d, it does so by at least 1 / d, which is more
   * than that rounding as long as n has at most 16 digits. So x compares with the rounded quotient as
   * x * d does with n. A longer n fails as out of range.
   */

  private Quotients() {}

  /** Returns the dividend and the divisor if both have 64 bits, and otherwise null. */
  private static @Nullable List<FixedPoint> operands(Expression e) {
    return e instanceof Call call && call.function() == Function.DIVIDE
        ? FixedPoint.ofAll(call.arguments())
        : null;
  }

  /**
   * Compares a value with a quotient, or with a positive constant times one. Returns null for
   * anything else.
   */
  static @Nullable Expression compare(Comparison comparison, FixedPoint x, Expression other) {
    BigDecimal factor = BigDecimal.ONE;
    List<FixedPoint> operands = operands(other);
    if (other instanceof Call call && call.function() == Function.MULTIPLY) {
      List<Expression> a =
          call.arguments().getFirst() instanceof Literal
              ? call.arguments()
              : call.arguments().reversed();
      factor = FixedPoint.finite(a.getFirst());
      operands = operands(a.getLast());
    }
    if (operands == null || factor == null || factor.signum() <= 0) {
      return null;
    }
    // Dividing x by the factor, where that is exact, leaves a comparison with the plain quotient.
    BigDecimal inverse = BigDecimal.ONE.divide(factor, MathContext.DECIMAL64);
    boolean isInverted = inverse.multiply(factor).compareTo(BigDecimal.ONE) == 0;
    FixedPoint divisor = operands.getLast();
    FixedPoint size =
        new FixedPoint(FixedPoint.raw(Function.ABS, divisor.digits(), divisor.value()));
    FixedPoint left = times(x.times(size), isInverted ? inverse : BigDecimal.ONE);
    FixedPoint right = times(operands.getFirst(), isInverted ? BigDecimal.ONE : factor);
    if (left == null
        || right == null
        || FixedPoint.digits(List.of(left, right)) > NumericMath.SIGNIFICANT_DIGITS) {
      return null;
    }
    int digits = Math.max(left.digits(), right.digits());
    Expression product = left.at(digits);
    Expression dividend = dividend(right, digits, divisor);
    Expression result = new Compare(comparison, product, dividend);
    if (Rewriter.size(result) > Expressions.REPEATED_MAX) {
      return null;
    } else if (isInverted) {
      return result;
    }
    // With any other factor, the rounding decides a tie.
    Branch tie =
        new Branch(
            new Compare(Comparison.EQUAL, product, dividend),
            new Compare(comparison, x.asNumeric(), other));
    return new Case(List.of(tie), result);
  }

  private static @Nullable FixedPoint times(@Nullable FixedPoint x, BigDecimal factor) {
    if (x == null || factor.compareTo(BigDecimal.ONE) == 0) {
      return x;
    }
    FixedPoint by = FixedPoint.of(factor.setScale(Math.max(0, factor.scale())));
    return by == null ? null : x.times(by);
  }

  /**
   * Returns the dividend that goes with the divisor's absolute value. It fails for a zero divisor.
   */
  private static Expression dividend(FixedPoint dividend, int digits, FixedPoint divisor) {
    Expression limited =
        new Cast(dividend.value(), Type.decimal(NumericMath.SIGNIFICANT_DIGITS, digits));
    return FixedPoint.raw(
        Function.QUOTIENT, digits, limited, FixedPoint.raw(Function.SIGN, 0, divisor.value()));
  }

  /** Returns the FLOOR of a quotient, which puts values into buckets; null for anything else. */
  static @Nullable FixedPoint floor(Expression quotient) {
    List<FixedPoint> operands = operands(quotient);
    if (operands == null
        || !(operands.getLast().value() instanceof Literal)
        || FixedPoint.digits(operands) > NumericMath.SIGNIFICANT_DIGITS) {
      return null;
    }
    int digits = FixedPoint.digits(operands);
    Expression n = dividend(operands.getFirst(), digits, operands.getLast());
    Expression d =
        Rewriter.fold(FixedPoint.raw(Function.ABS, digits, operands.getLast().at(digits)));
    // Integer division truncates, so a negative dividend is first moved down by d - 1.
    Expression below =
        FixedPoint.raw(
            Function.SUBTRACT,
            digits,
            n,
            FixedPoint.raw(Function.SUBTRACT, digits, d, new Literal(d.type(), 1L)));
    Branch isNegative =
        new Branch(new Compare(Comparison.LESS, n, new Literal(n.type(), 0L)), below);
    return Rewriter.size(n) > Expressions.REPEATED_MAX
        ? null
        : new FixedPoint(FixedPoint.raw(Function.QUOTIENT, 0, new Case(List.of(isNegative), n), d));
  }
}
