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
    /**
     * The sum: an I64 for integers, 18 digits for a DECIMAL, and otherwise of the argument's type.
     * Overflow is an error.
     */
    SUM,
    MIN,
    MAX,
    /** The average, which is a NUMERIC for NUMERIC values, and otherwise an F64. */
    AVG,
    /**
     * The sample variance, which is NULL for a single value. Like {@link #VAR_POP}, it takes F64 or
     * NUMERIC values.
     */
    VAR_SAMP,
    VAR_POP,
    /** A percentile that interpolates between the two nearest values, which are F64. */
    PERCENTILE_CONT,
    /**
     * A percentile without interpolation: the first value whose cumulative distribution reaches the
     * fraction.
     */
    PERCENTILE_DISC,
    /** The most frequent value. On a tie, the first in sort order wins. */
    MODE,
    STRING_AGG,
    /** The value of a group's only row, even if it is NULL. More than one row is an error. */
    SINGLE,
    /** {@code ARG_MIN(value, key)}: the value from a row with the smallest key. */
    ARG_MIN,
    ARG_MAX,
    /**
     * The sample covariance. Like the other covariance, correlation and regression functions, it
     * takes two F64 values, y and x.
     */
    COVAR_SAMP,
    COVAR_POP,
    CORR,
    REGR_SLOPE,
    REGR_INTERCEPT,
    REGR_R2;

    /**
     * Returns whether this aggregate takes two arguments, ignoring rows in which either is NULL.
     */
    public boolean takesPairs() {
      return this == ARG_MIN || this == ARG_MAX || isBivariate();
    }

    /** Returns whether this is a two-variable statistic, such as covariance or correlation. */
    public boolean isBivariate() {
      return switch (this) {
        case COVAR_SAMP, COVAR_POP, CORR, REGR_SLOPE, REGR_INTERCEPT, REGR_R2 -> true;
        default -> false;
      };
    }

    /** Returns whether this aggregate needs all of a group's values in order. */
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
      case VAR_SAMP, VAR_POP -> !type.equals(Type.F64) && !type.isNumeric();
      case PERCENTILE_CONT, COVAR_SAMP, COVAR_POP, CORR, REGR_SLOPE, REGR_INTERCEPT, REGR_R2 ->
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

  /** Returns a copy of this call with the function applied to its arguments and sort keys. */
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

  /**
   * Returns the expressions evaluated for each row: the aggregate's arguments, followed by its
   * ORDER BY keys.
   */
  public List<Expression> arguments() {
    return Stream.concat(
            Stream.concat(Stream.ofNullable(argument), Stream.ofNullable(second)),
            order.stream().map(SortKey::value))
        .toList();
  }

  /** Returns the aggregate's argument, which must be present. */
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
      case AVG, VAR_SAMP, VAR_POP -> of.isNumeric() ? Type.NUMERIC : Type.F64;
      case PERCENTILE_CONT, COVAR_SAMP, COVAR_POP, CORR, REGR_SLOPE, REGR_INTERCEPT, REGR_R2 ->
          Type.F64;
      case SUM ->
          switch (of.kind()) {
            case F32, F64 -> Type.F64;
            case NUMERIC -> Type.NUMERIC;
            case DECIMAL -> of.isFixedPoint() ? of : Type.decimal(Type.MAX_PRECISION, of.scale());
            default -> Type.I64;
          };
    };
  }
}
