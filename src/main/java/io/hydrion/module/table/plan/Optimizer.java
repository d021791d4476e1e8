package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.Plan.Union;
import io.hydrion.module.table.plan.Plan.Window;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Rewrites a plan into a cheaper equivalent: it folds constants, pushes conditions down, turns
 * equalities into join keys, orders inner joins by size, decides which subplans stay shared, and
 * prunes unused columns.
 */
public final class Optimizer {
  /** The maximum growth of conditions, in operations, when they are pushed below a projection. */
  private static final int PUSHED_MAX = 1000;

  private final Estimates estimates;
  private final Sharing sharing;

  private Optimizer(Plan root, Estimates estimates) {
    this.estimates = estimates;
    sharing = new Sharing(root, estimates, this::push);
  }

  public static Plan optimize(Plan plan) {
    return optimize(plan, new Estimates());
  }

  /** Optimizes a plan with estimates that the caller goes on to use. */
  public static Plan optimize(Plan plan, Estimates estimates) {
    if (plan instanceof Plan.Project project && onlyDeclaresChars(project)) {
      return optimize(project.input(), estimates);
    }
    Optimizer optimizer = new Optimizer(plan, estimates);
    Plan pushed = optimizer.push(optimizer.sharing.inline(plan), List.of());
    return ColumnPruner.prune(optimizer.sharing.removeSingleUses(pushed));
  }

  private static boolean onlyDeclaresChars(Plan.Project project) {
    return !project.charTypes().isEmpty()
        && project.expressions().equals(project.input().columns())
        && project.names().equals(project.input().fields().stream().map(Field::name).toList());
  }

  /** Applies conditions to a plan, pushing them as far down as possible. */
  private Plan push(Plan plan, List<Expression> conditions) {
    return switch (plan) {
      case Scan scan -> {
        List<Expression> all = terms(scan.filter());
        all.addAll(conditions);
        all.removeIf(term -> isImpliedBySchema(term, scan));
        yield new Scan(scan.name(), scan.table(), scan.schema(), Expressions.and(all));
      }
      case Plan.ForeignScan scan -> filter(scan, conditions);
      case Filter filter -> {
        // Put the filter's own terms first, because the conditions pushed down from above may rely
        // on them as guards.
        List<Expression> all = terms(filter.condition());
        all.addAll(conditions);
        yield push(filter.input(), all);
      }
      case Project project -> {
        List<Expression> columns = project.expressions().stream().map(Rewriter::fold).toList();
        if (!staySmall(conditions, columns)) {
          Plan input = push(project.input(), List.of());
          yield filter(new Project(input, columns, project.names()), conditions);
        }
        List<Expression> below =
            conditions.stream().map(c -> Rewriter.fold(Rewriter.substitute(c, columns))).toList();
        yield new Project(push(project.input(), below), columns, project.names());
      }
      case Join join when join.kind() == JoinKind.INNER ->
          JoinOrder.optimize(join, conditions, estimates, this::push);
      case Join join -> push(join, conditions);
      case Aggregate aggregate -> push(aggregate, conditions);
      case Window window -> push(window, conditions);
      case Sort sort -> new Sort(push(sort.input(), conditions), sort.keys());
      case Union union ->
          new Union(union.inputs().stream().map(input -> push(input, conditions)).toList());
      case Plan.RandomColumn random ->
          filter(new Plan.RandomColumn(push(random.input(), List.of())), conditions);
      case Plan.Shared shared -> sharing.optimize(shared, conditions);
      case Distinct distinct -> new Distinct(push(distinct.input(), conditions));
      case Limit limit -> filter(limit(push(limit.input(), List.of()), limit), conditions);
    };
  }

  /**
   * Applies a limit to a plan. A projection that reads a scalar subquery moves above it, so that as
   * in PostgreSQL, the rows that are dropped cannot fail for having several values.
   */
  private static Plan limit(Plan input, Limit limit) {
    if (!((input instanceof Sort sort ? sort.input() : input) instanceof Project project)
        || project.expressions().stream().noneMatch(Optimizer::checksSingleRow)) {
      return new Limit(input, limit.offset(), limit.count());
    }
    Plan rows = project.input();
    if (input instanceof Sort sort) {
      UnaryOperator<Expression> below = key -> Rewriter.substitute(key, project.expressions());
      rows = new Sort(rows, sort.keys().stream().map(key -> key.map(below)).toList());
    }
    return new Project(limit(rows, limit), project.expressions(), project.names());
  }

  private static boolean checksSingleRow(Expression e) {
    return Rewriter.contains(
        e, part -> part instanceof Expression.Call call && call.function() == Function.SINGLE_ROW);
  }

  /**
   * Returns whether conditions stay small when a projection's expressions are substituted for their
   * columns. A condition that uses a column twice could otherwise double in size at each
   * projection.
   */
  private static boolean staySmall(List<Expression> conditions, List<Expression> columns) {
    long size = 0;
    for (Expression condition : conditions) {
      for (int column : Rewriter.inputs(condition)) {
        size += Rewriter.size(columns.get(column));
      }
    }
    return size <= PUSHED_MAX;
  }

  private static List<Expression> terms(Expression condition) {
    return new ArrayList<>(Rewriter.terms(Rewriter.fold(condition)));
  }

  private static boolean isImpliedBySchema(Expression term, Scan scan) {
    return term instanceof Expression.Not not
        && not.term() instanceof Expression.IsNull test
        && test.value() instanceof Input input
        && !scan.schema().columns().get(input.column()).nullable();
  }

  static Plan filter(Plan plan, List<Expression> conditions) {
    return conditions.isEmpty() ? plan : new Filter(plan, Expressions.and(conditions));
  }

  /**
   * Pushes conditions that use only GROUP BY keys below the aggregation, since they hold for either
   * all rows of a group or none.
   */
  private Plan push(Aggregate aggregate, List<Expression> conditions) {
    int keys = aggregate.keys().size();
    List<Expression> below = new ArrayList<>();
    List<Expression> above = new ArrayList<>();
    for (Expression condition : conditions) {
      boolean onKeys =
          keys > 0
              && Rewriter.inputs(condition).intStream().allMatch(column -> column < keys)
              && staySmall(List.of(condition), aggregate.keys());
      if (onKeys) {
        below.add(Rewriter.substitute(condition, aggregate.keys()));
      } else {
        above.add(condition);
      }
    }
    return filter(
        new Aggregate(
            push(aggregate.input(), below), aggregate.keys(), aggregate.calls(), aggregate.names()),
        above);
  }

  /**
   * Pushes conditions that use only partition keys below the window, since they hold for either all
   * rows of a partition or none.
   */
  private Plan push(Window window, List<Expression> conditions) {
    List<Expression> below = new ArrayList<>();
    List<Expression> above = new ArrayList<>();
    for (Expression condition : conditions) {
      boolean onKeys =
          Rewriter.inputs(condition)
              .intStream()
              .allMatch(i -> window.partition().contains(window.column(i)));
      (onKeys ? below : above).add(condition);
    }
    return filter(
        new Window(
            push(window.input(), below),
            window.partition(),
            window.order(),
            window.calls(),
            window.names()),
        above);
  }

  private Plan push(Join join, List<Expression> conditions) {
    int width = join.left().fields().size();
    List<Expression> left = new ArrayList<>();
    List<Expression> right = new ArrayList<>();
    List<Expression> both = new ArrayList<>();
    List<Expression> above = new ArrayList<>();
    List<Expression> leftKeys = new ArrayList<>(join.leftKeys());
    List<Expression> rightKeys = new ArrayList<>(join.rightKeys());
    for (Expression condition : conditions) {
      // Only conditions on left columns can be pushed below an outer join. Other conditions must
      // see the NULLs that the join adds.
      if (isBelow(condition, width)) {
        left.add(condition);
      } else {
        above.add(condition);
      }
    }
    for (Expression term : terms(join.condition())) {
      if (Rewriter.inputs(term).isEmpty()) {
        both.add(term);
      } else if (join.kind() == JoinKind.SEMI && isBelow(term, width)) {
        left.add(term);
      } else if (isFrom(term, width)) {
        right.add(Rewriter.shift(term, -width));
      } else if (!addKeys(term, width, leftKeys, rightKeys)) {
        both.add(term);
      }
    }
    Join pushed =
        new Join(
            push(join.left(), left),
            push(join.right(), right),
            join.kind(),
            leftKeys,
            rightKeys,
            Expressions.and(both));
    return filter(pushed, above);
  }

  private static boolean isBelow(Expression e, int width) {
    return Rewriter.inputs(e).intStream().allMatch(column -> column < width);
  }

  private static boolean isFrom(Expression e, int width) {
    return Rewriter.inputs(e).intStream().allMatch(column -> column >= width);
  }

  /** Turns an equality between the two sides into join keys. */
  static boolean addKeys(
      Expression term, int width, List<Expression> leftKeys, List<Expression> rightKeys) {
    if (!(term instanceof Compare c)
        || c.comparison() != Comparison.EQUAL
        || !c.left().type().equals(c.right().type())) {
      return false;
    }
    boolean straight = isBelow(c.left(), width) && isFrom(c.right(), width);
    boolean crossed = isBelow(c.right(), width) && isFrom(c.left(), width);
    if (straight || crossed) {
      leftKeys.add(straight ? c.left() : c.right());
      rightKeys.add(Rewriter.shift(straight ? c.right() : c.left(), -width));
    }
    return straight || crossed;
  }
}
