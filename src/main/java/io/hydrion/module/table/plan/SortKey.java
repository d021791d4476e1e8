package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import java.util.function.UnaryOperator;

/** A sort expression, and where NULLs go. */
public record SortKey(Expression value, boolean descending, boolean nullsFirst) {
  /** Creates an ascending sort key, with NULLs last. */
  public static SortKey ascending(Expression value) {
    return new SortKey(value, false, false);
  }

  /** Creates a descending sort key, with NULLs first, as if they were the largest values. */
  public static SortKey descending(Expression value) {
    return new SortKey(value, true, true);
  }

  /** Returns a copy of this sort key with the function applied to its expression. */
  SortKey map(UnaryOperator<Expression> by) {
    return new SortKey(by.apply(value), descending, nullsFirst);
  }
}
