package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.AggregateCall;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Computes one aggregate for each group. Not thread-safe. */
public abstract class Accumulator {
  /**
   * Accumulates rows.
   *
   * @param arguments a vector for each of {@link #inputs}
   * @param groups the group of each row; null when there is only one
   * @param known how many groups there are now
   */
  public abstract void add(List<Vector> arguments, int @Nullable [] groups, int n, int known);

  /**
   * Merges in some groups from another accumulator of the same kind. Several threads may read the
   * other accumulator concurrently.
   *
   * @param groups maps each of the other's groups to a group here, or to -1 to skip it
   */
  public abstract void merge(Accumulator other, int[] groups, int known);

  /** Appends the aggregate results of the first {@code known} groups to a column. */
  public abstract void finish(int known, ColumnBuilder to);

  public abstract void release();

  /**
   * Returns what a call's accumulator is given: its arguments, except that integers and DECIMAL
   * values are added up without their cast to NUMERIC.
   */
  public static List<Expression> inputs(AggregateCall call) {
    boolean isSum = call.kind() == AggregateCall.Kind.SUM || call.kind() == AggregateCall.Kind.AVG;
    return isSum && !call.distinct()
        ? List.of(Expressions.withoutCastToNumeric(call.required()))
        : call.arguments();
  }

  public static Accumulator of(AggregateCall call, Budget memory) {
    if (call.distinct()
        && call.kind() != AggregateCall.Kind.MIN
        && call.kind() != AggregateCall.Kind.MAX
        && call.kind() != AggregateCall.Kind.SINGLE) {
      return new DistinctAccumulator(call, memory);
    }
    Type type = call.argument() == null ? Type.I64 : inputs(call).getFirst().type();
    return switch (call.kind()) {
      case COUNT -> new CountAccumulator(memory);
      case SUM, AVG ->
          type.isFloat()
              ? new DoubleSum(call.kind() == AggregateCall.Kind.AVG, memory)
              : type.isNumeric()
                  ? new NumericSums(call.kind(), memory)
                  : new LongSum(type, call.kind() == AggregateCall.Kind.AVG, memory);
      case VAR_SAMP, VAR_POP ->
          type.isNumeric()
              ? new NumericSums(call.kind(), memory)
              : new Variance(call.kind() == AggregateCall.Kind.VAR_SAMP, memory);
      case COVAR_SAMP, COVAR_POP, CORR, REGR_SLOPE, REGR_INTERCEPT, REGR_R2 ->
          new Covariance(call.kind(), memory);
      case ARG_MIN, ARG_MAX -> new ArgMinMax(call, memory);
      case PERCENTILE_CONT, PERCENTILE_DISC, MODE, STRING_AGG ->
          throw new IllegalArgumentException(call.kind() + " needs sorted values");
      case SINGLE ->
          new SingleValue(
              of(AggregateCall.of(AggregateCall.Kind.MAX, call.required()), memory), memory);
      case MIN, MAX ->
          type.storage() == Type.Storage.BYTES
              ? new StringMinMax(call.kind() == AggregateCall.Kind.MAX, memory)
              : new MinMax(type, call.kind() == AggregateCall.Kind.MAX, memory);
    };
  }
}
