package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A join whose large side is filtered by the keys of its small side before it is grouped or held in
 * memory. Correlated subqueries typically lead to such joins.
 *
 * @param small appears twice in {@code join}, and must be computed only once
 */
public record SemiJoinReduction(Plan small, Join join) {
  /**
   * A semi-join reduction requires the join's large side to have this many times more distinct keys
   * than its small side has rows.
   */
  private static final int RATIO_MIN = 3;

  private static final int SMALL_ROWS_MAX = 1 << 20;

  /** Plans a semi-join reduction for a join, or returns null if neither side is worth filtering. */
  public static @Nullable SemiJoinReduction of(Join join, Estimates estimates) {
    if (join.leftKeys().isEmpty()) {
      return null;
    }
    Plan right =
        new Keys(join.left(), join.leftKeys(), estimates)
            .reduce(join.right(), join.rightKeys(), true);
    if (right != null) {
      return new SemiJoinReduction(join.left(), with(join, join.left(), right));
    }
    if (join.kind() == JoinKind.LEFT || join.kind() == JoinKind.ANTI) {
      return null;
    }
    Plan left =
        new Keys(join.right(), join.rightKeys(), estimates)
            .reduce(join.left(), join.leftKeys(), false);
    return left == null
        ? null
        : new SemiJoinReduction(join.right(), with(join, left, join.right()));
  }

  private static Join with(Join join, Plan left, Plan right) {
    return new Join(left, right, join.kind(), join.leftKeys(), join.rightKeys(), join.condition());
  }

  /** The join keys of a join's small side, used to filter its large side. */
  private record Keys(Plan source, List<Expression> values, Estimates estimates) {
    /**
     * Adds a semi-join filter as deep in a plan as possible, or returns null if that does not pay
     * off.
     *
     * @param isHeld whether the plan's rows go into a hash table
     */
    @Nullable Plan reduce(Plan plan, List<Expression> keys, boolean isHeld) {
      Plan deeper =
          keys.stream().allMatch(Input.class::isInstance) ? reduceInput(plan, keys, isHeld) : null;
      if (deeper != null || !isHeld) {
        return deeper;
      }
      double rows = estimates.rows(source);
      boolean pays =
          rows <= SMALL_ROWS_MAX
              && RATIO_MIN * rows < Math.min(estimates.rows(plan), estimates.domain(plan, keys))
              && plan.fields().size() + source.fields().size() <= Plan.COLUMNS_MAX;
      return pays ? new Join(plan, source, JoinKind.SEMI, keys, values, Expressions.TRUE) : null;
    }

    private @Nullable Plan reduceInput(Plan plan, List<Expression> keys, boolean isHeld) {
      if (plan instanceof Project p) {
        Plan input = reduce(p.input(), substitute(keys, p.expressions()), isHeld);
        return input == null ? null : new Project(input, p.expressions(), p.names());
      }
      if (plan instanceof Aggregate a
          && keys.stream().allMatch(key -> ((Input) key).column() < a.keys().size())) {
        Plan input = reduce(a.input(), substitute(keys, a.keys()), true);
        return input == null ? null : new Aggregate(input, a.keys(), a.calls(), a.names());
      }
      if (plan instanceof Filter filter && filter.input() instanceof Aggregate) {
        Plan input = reduce(filter.input(), keys, false);
        return input == null ? null : new Filter(input, filter.condition());
      }
      return null;
    }

    private static List<Expression> substitute(List<Expression> keys, List<Expression> columns) {
      return keys.stream().map(key -> Rewriter.substitute(key, columns)).toList();
    }
  }
}
