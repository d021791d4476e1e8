package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import java.util.function.UnaryOperator;

/** A sort expression, and where NULLs go. */
public record SortKey(Expression value, boolean descending, boolean nullsFirst) {
  /** NULLs last. */
  public static SortKey ascending(Expression value) {
    return new SortKey(value, false, false);
  }

  /** NULLs first, as if they were the largest. */
  public static SortKey descending(Expression value) {
    return new SortKey(value, true, true);
  }

  /** The same key with another expression. */
  SortKey map(UnaryOperator<Expression> by) {
    return new SortKey(by.apply(value), descending, nullsFirst);
  }
}
