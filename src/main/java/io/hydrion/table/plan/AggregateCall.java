package io.hydrion.table.plan;

import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.expression.Expression;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Computes one value for a group of rows. NULLs are ignored; with no values, COUNT is 0 and all
 * other functions are NULL.
 *
 * @param argument null for COUNT of rows
 * @param distinct whether equal values count once
 */
public record AggregateCall(Kind kind, @Nullable Expression argument, boolean distinct) {
  /** The aggregate functions. */
  public enum Kind {
    COUNT,
    /** Integers as I64, decimals with 18 digits: a sum that does not fit is an error. */
    SUM,
    MIN,
    MAX,
    /** Always F64. */
    AVG,
    /** The value of the only row, even if it is NULL; more than one row is an error. */
    SINGLE
  }

  public AggregateCall {
    if (argument == null ? kind != Kind.COUNT || distinct : isWrong(kind, argument.type())) {
      throw TableException.invalid(
          "%s can't be computed of %s", kind, argument == null ? "rows" : argument.type());
    }
  }

  private static boolean isWrong(Kind kind, Type type) {
    return (kind == Kind.SUM || kind == Kind.AVG) && !type.isNumber();
  }

  public static AggregateCall count() {
    return new AggregateCall(Kind.COUNT, null, false);
  }

  public static AggregateCall of(Kind kind, Expression argument) {
    return new AggregateCall(kind, argument, false);
  }

  /** The same with another argument. */
  public AggregateCall map(UnaryOperator<Expression> by) {
    return argument == null ? this : new AggregateCall(kind, by.apply(argument), distinct);
  }

  /** The argument of a function that has one. */
  public Expression required() {
    return Objects.requireNonNull(argument);
  }

  public Type type() {
    if (argument == null || kind == Kind.COUNT) {
      return Type.I64;
    }
    Type of = argument.type();
    return switch (kind) {
      case COUNT -> Type.I64;
      case MIN, MAX, SINGLE -> of;
      case AVG -> Type.F64;
      case SUM ->
          of.isInteger()
              ? Type.I64
              : of.isFloat() ? Type.F64 : Type.decimal(Type.MAX_PRECISION, of.scale());
    };
  }
}
