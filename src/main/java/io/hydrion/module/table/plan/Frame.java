package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/** The rows of its partition that a window function sees from a row. Both bounds are included. */
public record Frame(Bound start, Bound end) {
  /** The first or the last row of a frame. */
  public sealed interface Bound {}

  /** The first or last row of the partition, or of the row's peers in the sort order. */
  public enum Edge implements Bound {
    PARTITION,
    PEERS
  }

  /** The row at a distance, which is negative for a preceding one. */
  public record Offset(long rows) implements Bound {}

  /**
   * Where a value would be in the window's order.
   *
   * @param key the window's only sort key, in the type of the limit
   */
  public record Value(Expression key, Expression limit) implements Bound {}

  /** The key and the limit of each bound that has them. */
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
