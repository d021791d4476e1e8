package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Computes one value for a group of rows. NULLs are ignored; with no values, COUNT is 0 and all
 * other functions are NULL.
 *
 * @param argument null for COUNT of rows
 * @param second the other argument of a function that {@link Kind#takesPairs}, or null
 * @param distinct whether equal values count once
 * @param parameter the fraction of a percentile as an F64, the separator of STRING_AGG, or null
 * @param order the order of the values, for the functions that {@link Kind#sorts}; that of a
 *     percentile or MODE is by its argument
 */
public record AggregateCall(
    Kind kind,
    @Nullable Expression argument,
    @Nullable Expression second,
    boolean distinct,
    Expression.@Nullable Literal parameter,
    List<SortKey> order) {
  /** The aggregate functions. */
  public enum Kind {
    COUNT,
    /** Integers as I64, decimals with 18 digits: a sum that does not fit is an error. */
    SUM,
    MIN,
    MAX,
    /** Always F64. */
    AVG,
    /** Of F64 values, as are the next two. NULL for a single value. */
    VAR_SAMP,
    VAR_POP,
    /** Interpolates between the two nearest values. */
    PERCENTILE_CONT,
    /** The first value with which the fraction is reached. */
    PERCENTILE_DISC,
    /** The most frequent value; of several, the first in order. */
    MODE,
    STRING_AGG,
    /** The value of the only row, even if it is NULL; more than one row is an error. */
    SINGLE,
    /** The first argument of a row with the smallest second one. */
    ARG_MIN,
    ARG_MAX,
    /** Of two F64 values y and x, as are the rest. */
    COVAR_SAMP,
    COVAR_POP,
    CORR,
    REGR_SLOPE,
    REGR_INTERCEPT,
    REGR_R2;

    /** Whether it has two arguments, and ignores the rows in which either is NULL. */
    public boolean takesPairs() {
      return this == ARG_MIN || this == ARG_MAX || isBivariate();
    }

    /** Whether it is a statistic of two numbers. */
    public boolean isBivariate() {
      return switch (this) {
        case COVAR_SAMP, COVAR_POP, CORR, REGR_SLOPE, REGR_INTERCEPT, REGR_R2 -> true;
        default -> false;
      };
    }

    /** Whether it needs all values, in order. */
    public boolean sorts() {
      return this == PERCENTILE_CONT
          || this == PERCENTILE_DISC
          || this == MODE
          || this == STRING_AGG;
    }
  }

  public AggregateCall {
    if (argument == null ? kind != Kind.COUNT || distinct : isWrong(kind, argument.type())) {
      throw TableException.invalid(
          "%s can't be computed of %s", kind, argument == null ? "rows" : argument.type());
    }
    if (kind.takesPairs() && (second == null || distinct)) {
      throw TableException.invalid("%s takes two arguments, without DISTINCT", kind);
    }
    if (kind.sorts() && kind != Kind.MODE && parameter == null) {
      throw TableException.invalid("%s is a function of SQL", kind);
    }
  }

  public AggregateCall(Kind kind, @Nullable Expression argument, boolean distinct) {
    this(kind, argument, null, distinct, null, List.of());
  }

  private static boolean isWrong(Kind kind, Type type) {
    return switch (kind) {
      case SUM, AVG -> !type.isNumber();
      case VAR_SAMP,
          VAR_POP,
          PERCENTILE_CONT,
          COVAR_SAMP,
          COVAR_POP,
          CORR,
          REGR_SLOPE,
          REGR_INTERCEPT,
          REGR_R2 ->
          !type.equals(Type.F64);
      case STRING_AGG -> !type.equals(Type.TEXT);
      case COUNT, MIN, MAX, SINGLE, PERCENTILE_DISC, MODE, ARG_MIN, ARG_MAX -> false;
    };
  }

  public static AggregateCall count() {
    return new AggregateCall(Kind.COUNT, null, false);
  }

  public static AggregateCall of(Kind kind, Expression argument) {
    return new AggregateCall(kind, argument, false);
  }

  /** The same with another argument. */
  public AggregateCall map(UnaryOperator<Expression> by) {
    List<SortKey> keys = order.stream().map(key -> key.map(by)).toList();
    return argument == null
        ? this
        : new AggregateCall(
            kind,
            by.apply(argument),
            second == null ? null : by.apply(second),
            distinct,
            parameter,
            keys);
  }

  /** What is evaluated for each row: the arguments, if any, and then the keys of the order. */
  public List<Expression> arguments() {
    return Stream.concat(
            Stream.concat(Stream.ofNullable(argument), Stream.ofNullable(second)),
            order.stream().map(SortKey::value))
        .toList();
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
      case MIN, MAX, SINGLE, PERCENTILE_DISC, MODE, STRING_AGG, ARG_MIN, ARG_MAX -> of;
      case AVG,
          VAR_SAMP,
          VAR_POP,
          PERCENTILE_CONT,
          COVAR_SAMP,
          COVAR_POP,
          CORR,
          REGR_SLOPE,
          REGR_INTERCEPT,
          REGR_R2 ->
          Type.F64;
      case SUM ->
          of.isInteger()
              ? Type.I64
              : of.isFloat() ? Type.F64 : Type.decimal(Type.MAX_PRECISION, of.scale());
    };
  }
}
