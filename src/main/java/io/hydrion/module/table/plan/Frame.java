package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * A window frame: the rows of a partition that a window function uses for the current row. Both
 * bounds are inclusive.
 */
public record Frame(Bound start, Bound end) {
  /** The start or end of a window frame. */
  public sealed interface Bound {}

  /**
   * A window frame bound at the edge of the partition, or of the current row's peers (the rows with
   * equal sort keys).
   */
  public enum Edge implements Bound {
    PARTITION,
    PEERS
  }

  /** A ROWS frame bound: an offset from the current row, negative for preceding rows. */
  public record Offset(long rows) implements Bound {}

  /**
   * A RANGE frame bound: the position where {@code limit} falls in the window's sort order.
   *
   * @param key the window's only sort key, cast to the type of the limit
   */
  public record Value(Expression key, Expression limit) implements Bound {}

  /** Returns the sort key and limit expressions of each RANGE bound of this frame. */
  public List<Expression> arguments() {
    List<Expression> all = new ArrayList<>();
    for (Bound bound : List.of(start, end)) {
      if (bound instanceof Value value) {
        all.addAll(List.of(value.key, value.limit));
      }
    }
    return all;
  }

  Frame map(UnaryOperator<Expression> by) {
    return new Frame(map(start, by), map(end, by));
  }

  private static Bound map(Bound bound, UnaryOperator<Expression> by) {
    return bound instanceof Value value
        ? new Value(by.apply(value.key), by.apply(value.limit))
        : bound;
  }
}
