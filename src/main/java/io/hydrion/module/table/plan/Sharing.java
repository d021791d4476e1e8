package io.hydrion.module.table.plan;

import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Shared;
import io.hydrion.module.table.plan.Plan.Union;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;

/**
 * Decides which {@link Shared} subplans of a plan are computed once, and which are copied to their
 * uses. For one run of the optimizer.
 *
 * <p>Sharing every subplan would make a ROLLUP copy its whole table, and cost lookups their index.
 * Copying every one would let two uses see different rows.
 */
final class Sharing {
  /** The maximum number of operators in one copy. It keeps nested copies from multiplying. */
  private static final int COPY_OPERATORS_MAX = 50;

  /** The maximum number of operators in all copies of a subplan. */
  private static final int COPIES_OPERATORS_MAX = 5000;

  /** A subplan with up to this many rows is small enough to be kept in memory. */
  private static final int FEW_ROWS = 100_000;

  /** A larger subplan is kept only if its scans yield at least this many times as many rows. */
  private static final int REDUCTION_MIN = 20;

  private final Map<Object, Integer> uses;
  private final Estimates estimates;
  private final BiFunction<Plan, List<Expression>, Plan> optimizer;

  /** The optimized input for each id. */
  private final Map<Object, Plan> inputs = new HashMap<>();

  /**
   * Creates the decisions for a plan.
   *
   * @param optimizer optimizes a subplan together with the conditions on its rows
   */
  Sharing(Plan plan, Estimates estimates, BiFunction<Plan, List<Expression>, Plan> optimizer) {
    this.uses = Shared.uses(plan);
    this.estimates = estimates;
    this.optimizer = optimizer;
  }

  /**
   * Inlines the subplans that are not worth sharing, whatever the conditions on them. This comes
   * before the other rewrites, so that their joins are ordered together with those around them.
   */
  Plan inline(Plan plan) {
    return uses.isEmpty()
        ? plan
        : plan.rewrite(
            node -> node instanceof Shared shared && isInlined(shared) ? shared.input() : node);
  }

  private boolean isInlined(Shared shared) {
    return uses(shared) == 1
        || (canCopy(shared)
            && (operators(shared.input()).stream().allMatch(Sharing::isCheap)
                || streamsManyRows(optimizedInput(shared))));
  }

  /**
   * Optimizes one use of a shared subplan. The use gets its own copy if its conditions leave the
   * scans so few rows that such a copy for each use would be cheaper than one unfiltered run.
   */
  Plan optimize(Shared shared, List<Expression> conditions) {
    Plan whole = optimizedInput(shared);
    // A subplan with further shared nodes is not tried, because the trials would multiply.
    if (!conditions.isEmpty() && canCopy(shared) && Shared.uses(shared.input()).isEmpty()) {
      Plan copy = optimizer.apply(shared.input(), conditions);
      if (scannedRows(copy) * uses(shared) <= scannedRows(whole)) {
        return copy;
      }
    }
    return Optimizer.filter(new Shared(whole, shared.id()), conditions);
  }

  /** Removes the shared nodes of an optimized plan whose other uses have all got copies. */
  Plan removeSingleUses(Plan optimized) {
    if (uses.isEmpty()) {
      return optimized;
    }
    Map<Object, Integer> left = Shared.uses(optimized);
    return optimized.rewrite(
        node ->
            node instanceof Shared shared && left.getOrDefault(shared.id(), 0) == 1
                ? shared.input()
                : node);
  }

  private int uses(Shared shared) {
    return Objects.requireNonNull(uses.get(shared.id()));
  }

  private Plan optimizedInput(Shared shared) {
    Plan input = inputs.get(shared.id());
    if (input == null) {
      input = optimizer.apply(shared.input(), List.of());
      inputs.put(shared.id(), input);
    }
    return input;
  }

  private boolean canCopy(Shared shared) {
    List<Plan> operators = operators(shared.input());
    return operators.size() <= Math.min(COPY_OPERATORS_MAX, COPIES_OPERATORS_MAX / uses(shared))
        && operators.stream().allMatch(Sharing::isRepeatable);
  }

  /** Returns the operators that a copy of a plan would repeat: none below a shared node. */
  private static List<Plan> operators(Plan plan) {
    List<Plan> all = new ArrayList<>(List.of(plan));
    for (int i = 0; i < all.size(); i++) {
      if (!(all.get(i) instanceof Shared)) {
        all.addAll(all.get(i).inputs());
      }
    }
    return all;
  }

  /**
   * Whether an operator yields the same rows for the same input in any order. One that breaks ties,
   * rounds sums or draws numbers does not.
   */
  private static boolean isRepeatable(Plan operator) {
    return operator instanceof Aggregate aggregate
        ? aggregate.calls().stream().allMatch(Sharing::isRepeatable)
        : !(operator instanceof Plan.Limit
            || operator instanceof Plan.Window
            || operator instanceof Plan.RandomColumn);
  }

  private static boolean isRepeatable(AggregateCall call) {
    return switch (call.kind()) {
      case COUNT, MIN, MAX, SINGLE, PERCENTILE_CONT, PERCENTILE_DISC, MODE -> true;
      case SUM, AVG -> !call.required().type().isFloat();
      default -> false;
    };
  }

  /** Whether running an operator again costs about as much as reading its stored rows. */
  private static boolean isCheap(Plan operator) {
    return operator.inputs().isEmpty()
        || operator instanceof Filter
        || operator instanceof Project
        || operator instanceof Union
        || operator instanceof Shared;
  }

  /** Whether a plan has many rows, which it would not hold in memory by itself. */
  private boolean streamsManyRows(Plan plan) {
    Plan source = plan;
    while (source instanceof Filter || source instanceof Project) {
      source = source.inputs().getFirst();
    }
    return !(source instanceof Aggregate || source instanceof Distinct)
        && estimates.rows(plan) > Math.max(FEW_ROWS, scannedRows(plan) / REDUCTION_MIN);
  }

  private double scannedRows(Plan plan) {
    return operators(plan).stream()
        .filter(operator -> operator instanceof Scan || operator instanceof Plan.ForeignScan)
        .mapToDouble(estimates::rows)
        .sum();
  }
}
