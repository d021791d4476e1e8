package io.hydrion.module.table.plan;

import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Scan;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * The part of a table that a plan needs. A table that is built for one query may omit the rest.
 *
 * @param columns the positions of the columns that are used
 * @param filter a condition that all needed rows satisfy
 * @param limit how many rows suffice, whichever they are
 */
public record ScanUsage(BitSet columns, Expression filter, long limit) {
  /** Returns the usage of each table of a plan that has not been optimized. */
  public static Map<Table, ScanUsage> of(Plan plan) {
    Map<Table, ScanUsage> usages = new HashMap<>();
    collect(Optimizer.optimize(plan), Long.MAX_VALUE, usages);
    ColumnPruner.prune(
        plan,
        (scan, used) -> usages.computeIfAbsent(scan.table(), any -> allRows()).columns.or(used));
    return usages;
  }

  private static ScanUsage allRows() {
    return new ScanUsage(new BitSet(), Expressions.TRUE, Long.MAX_VALUE);
  }

  private static void collect(Plan plan, long limit, Map<Table, ScanUsage> to) {
    if (plan instanceof Scan scan) {
      long rows = scan.filter().equals(Expressions.TRUE) ? limit : Long.MAX_VALUE;
      to.merge(
          scan.table(),
          new ScanUsage(new BitSet(), scan.filter(), rows),
          (one, other) -> allRows());
    } else if (plan instanceof Plan.Limit first) {
      collect(
          first.input(),
          first.offset() + Math.min(first.count(), Long.MAX_VALUE - first.offset()),
          to);
    } else {
      plan.inputs()
          .forEach(
              input -> collect(input, plan instanceof Plan.Project ? limit : Long.MAX_VALUE, to));
    }
  }

  /** Returns an inclusive lower bound that the filter sets for a column of longs. */
  public long min(int column) {
    return operands(column, Comparison.GREATER, Comparison.GREATER_OR_EQUAL)
        .max()
        .orElse(Long.MIN_VALUE);
  }

  /** Returns an inclusive upper bound that the filter sets for a column of longs. */
  public long max(int column) {
    return operands(column, Comparison.LESS, Comparison.LESS_OR_EQUAL).min().orElse(Long.MAX_VALUE);
  }

  private LongStream operands(int column, Comparison strict, Comparison inclusive) {
    LongStream.Builder values = LongStream.builder();
    for (Expression term : Rewriter.terms(filter)) {
      if (term instanceof Expression.Compare test
          && EnumSet.of(Comparison.EQUAL, strict, inclusive).contains(test.comparison())
          && test.left() instanceof Expression.Input input
          && input.column() == column
          && test.right() instanceof Expression.Literal literal
          && literal.type().equals(input.type())
          && literal.value() instanceof Long value) {
        values.add(value);
      }
    }
    return values.build();
  }
}
