package io.hydrion.module.table.plan;

import io.hydrion.module.table.plan.AggregateCall.Kind;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Window;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds the plans that are right only if their rows flow in a repeatable order, which several
 * threads or a GPU do not provide.
 */
public final class RowOrder {
  private RowOrder() {}

  /** Whether a plan must run on one thread, and keep the order of its rows. */
  public static boolean matters(Plan plan) {
    return followsInput(plan) || hasUnstableCopies(plan);
  }

  /**
   * Whether a plan may compute an unstable operator twice. SQL's planner copies a subplan for each
   * use of a WITH query, and for correlated subqueries, full joins and grouping sets. The rest of
   * the plan relies on the copies having equal rows.
   */
  public static boolean hasUnstableCopies(Plan plan) {
    return findCopy(plan, new HashSet<>());
  }

  /**
   * Copies may differ in their columns, so this compares only their kinds and their tables. An
   * operator is recorded after its inputs, which cannot be copies of it.
   */
  private static boolean findCopy(Plan plan, Set<List<?>> seen) {
    if (!isUnstable(plan)) {
      return plan.inputs().stream().anyMatch(input -> findCopy(input, seen));
    }
    int keys = plan instanceof Aggregate aggregate ? aggregate.keys().size() : 0;
    List<?> outline = List.of(plan.getClass(), keys, tables(plan).sorted().toList());
    boolean isFound = seen.contains(outline) || findCopy(plan.inputs().getFirst(), seen);
    seen.add(outline);
    return isFound;
  }

  private static Stream<String> tables(Plan plan) {
    return plan instanceof Plan.Scan scan
        ? Stream.of(scan.name())
        : plan.inputs().stream().flatMap(RowOrder::tables);
  }

  /**
   * Whether an operator may yield other rows for the same input in another order, because it breaks
   * ties or rounds sums.
   */
  static boolean isUnstable(Plan plan) {
    return plan instanceof Limit
        || plan instanceof Window
        || (plan instanceof Aggregate aggregate
            && aggregate.calls().stream().anyMatch(RowOrder::isUnstable));
  }

  private static boolean isUnstable(AggregateCall call) {
    return switch (call.kind()) {
      case COUNT, MIN, MAX, SINGLE, PERCENTILE_CONT, PERCENTILE_DISC, MODE -> false;
      case SUM, AVG -> call.required().type().isFloat();
      default -> true;
    };
  }

  /**
   * Whether a function without an ORDER BY takes the order of its input, which may be a series or a
   * sorted subquery.
   */
  private static boolean followsInput(Plan plan) {
    boolean follows =
        switch (plan) {
          case Aggregate aggregate -> aggregate.calls().stream().anyMatch(RowOrder::followsInput);
          case Window window ->
              window.order().isEmpty() && window.calls().stream().anyMatch(RowOrder::followsInput);
          default -> false;
        };
    return follows || plan.inputs().stream().anyMatch(RowOrder::followsInput);
  }

  private static boolean followsInput(AggregateCall call) {
    return call.kind() == Kind.STRING_AGG && !call.distinct() && call.order().isEmpty();
  }

  private static boolean followsInput(WindowCall call) {
    return !(call instanceof WindowCall.Running running)
        || followsInput(running.call())
        || running.frame().start() instanceof Frame.Offset
        || running.frame().end() instanceof Frame.Offset;
  }
}
