package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.Or;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntList;
import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import it.unimi.dsi.fastutil.ints.IntSet;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Orders adjacent inner joins greedily: it always joins the two subplans with the smallest
 * estimated result (Fegaras, DEXA 1998), and builds the hash table from the smaller of them.
 *
 * <p>The order is chosen on each run, from samples. With Calcite's ordering by row counts, TPC-H
 * query 5 did not finish at scale 1. Maintained statistics would slow writes, and dynamic
 * programming takes exponential time.
 */
final class JoinOrder {
  /**
   * The maximum number of join inputs that are reordered together. Larger join trees are reordered
   * in pieces.
   */
  private static final int INPUTS_MAX = 64;

  /**
   * A subplan to be joined, with the positions of its columns among the columns of all join inputs.
   */
  private record Part(Plan plan, IntList columns) {
    boolean covers(Expression e) {
      return columns.containsAll(Rewriter.inputs(e));
    }
  }

  private final Estimates estimates;
  private final List<Part> parts = new ArrayList<>();

  /** The conditions that have not yet been assigned to an input or a join. */
  private final List<Expression> terms = new ArrayList<>();

  private int nextColumn;
  private int inputs = 1;

  /** The total column count of all join inputs, including inputs not yet visited. */
  private int width;

  private JoinOrder(Estimates estimates, int width) {
    this.estimates = estimates;
    this.width = width;
  }

  /**
   * Returns a plan with the rows of an inner join that satisfy some conditions.
   *
   * @param optimizer optimizes an input together with the conditions on its rows
   */
  static Plan optimize(
      Join join,
      List<Expression> conditions,
      Estimates estimates,
      BiFunction<Plan, List<Expression>, Plan> optimizer) {
    JoinOrder order = new JoinOrder(estimates, join.fields().size());
    List<Expression> columns = order.flatten(join);
    conditions.forEach(condition -> order.add(Rewriter.substitute(condition, columns)));
    order.parts.replaceAll(
        part -> new Part(optimizer.apply(part.plan, order.takeFilters(part)), part.columns));
    while (order.parts.size() > 1) {
      order.joinCheapest();
    }
    Part all = order.parts.getFirst();
    List<Expression> result =
        columns.stream().map(column -> localize(column, all.columns)).toList();
    return result.equals(all.plan.columns()) && all.plan.fields().equals(join.fields())
        ? all.plan
        : new Project(all.plan, result, join.fields().stream().map(Field::name).toList());
  }

  /**
   * Flattens a tree of inner joins into its inputs and conditions, and returns its output columns
   * as expressions over the input columns.
   */
  private List<Expression> flatten(Plan plan) {
    if (inputs < INPUTS_MAX && leadsToJoin(plan)) {
      if (plan instanceof Join join) {
        return flattenJoin(join);
      }
      if (plan instanceof Filter filter) {
        List<Expression> columns = flatten(filter.input());
        add(Rewriter.substitute(filter.condition(), columns));
        return columns;
      }
      Project project = (Project) plan;
      int hidden = project.input().fields().size() - project.names().size();
      if (width + hidden <= Plan.COLUMNS_MAX) {
        width += hidden;
        List<Expression> columns = flatten(project.input());
        return project.expressions().stream().map(e -> Rewriter.substitute(e, columns)).toList();
      }
    }
    List<Expression> columns = new ArrayList<>();
    IntList numbers = new IntArrayList();
    for (Field field : plan.fields()) {
      columns.add(new Input(nextColumn, field.type()));
      numbers.add(nextColumn++);
    }
    parts.add(new Part(plan, numbers));
    return columns;
  }

  private static boolean leadsToJoin(Plan plan) {
    if (plan instanceof Project project) {
      return project.expressions().stream().allMatch(Input.class::isInstance)
          && leadsToJoin(project.input());
    }
    return plan instanceof Filter filter
        ? leadsToJoin(filter.input())
        : plan instanceof Join join && join.kind() == JoinKind.INNER;
  }

  private List<Expression> flattenJoin(Join join) {
    inputs++;
    List<Expression> left = flatten(join.left());
    List<Expression> right = flatten(join.right());
    for (int i = 0; i < join.leftKeys().size(); i++) {
      add(
          Expressions.equal(
              Rewriter.substitute(join.leftKeys().get(i), left),
              Rewriter.substitute(join.rightKeys().get(i), right)));
    }
    List<Expression> columns = new ArrayList<>(left);
    columns.addAll(right);
    add(Rewriter.substitute(join.condition(), columns));
    return columns;
  }

  /**
   * Adds a condition. A comparison common to all branches of an OR is also added separately,
   * because it may serve as a join key.
   */
  private void add(Expression condition) {
    for (Expression term : Rewriter.terms(Rewriter.fold(condition))) {
      if (term instanceof Or or) {
        for (Expression shared : Rewriter.terms(or.terms().getFirst())) {
          if (cannotFail(shared)
              && or.terms().stream().allMatch(branch -> Rewriter.terms(branch).contains(shared))) {
            terms.add(shared);
          }
        }
      }
      terms.add(term);
    }
  }

  private static boolean cannotFail(Expression e) {
    return e instanceof Input
        || e instanceof Literal
        || (e instanceof Expression.Cast cast
            && Casts.isLossless(cast.value().type(), cast.type())
            && cannotFail(cast.value()))
        || (e instanceof In in && cannotFail(in.value()))
        || (e instanceof Compare c && cannotFail(c.left()) && cannotFail(c.right()));
  }

  /** Removes and returns the conditions on one input, with those that an OR implies for it. */
  private List<Expression> takeFilters(Part part) {
    List<Expression> filters = new ArrayList<>();
    for (Expression term : terms) {
      Expression filter =
          part.covers(term) ? term : term instanceof Or or ? implied(or, part) : Expressions.TRUE;
      if (!filter.equals(Expressions.TRUE)) {
        filters.add(localize(filter, part.columns));
      }
    }
    terms.removeIf(part::covers);
    return filters;
  }

  private Expression implied(Or or, Part part) {
    List<Expression> branches = new ArrayList<>();
    for (Expression branch : or.terms()) {
      branches.add(
          Expressions.and(
              Rewriter.terms(branch).stream()
                  .filter(term -> cannotFail(term) && part.covers(term) && !terms.contains(term))
                  .toList()));
    }
    return branches.contains(Expressions.TRUE) ? Expressions.TRUE : new Or(branches);
  }

  private void joinCheapest() {
    // First consider only pairs of inputs that a condition links. Most pairs have none, and trying
    // them all takes cubic time overall.
    Set<IntSet> linked = new HashSet<>();
    for (Expression term : terms) {
      IntSet columns = new IntOpenHashSet(Rewriter.inputs(term));
      linked.add(
          IntOpenHashSet.toSet(
              IntStream.range(0, parts.size())
                  .filter(i -> parts.get(i).columns.intStream().anyMatch(columns::contains))));
    }
    Candidate best = cheapest(linked::contains);
    if (best == null || ((Join) best.joined.plan).leftKeys().isEmpty()) {
      best = Objects.requireNonNull(cheapest(pair -> true));
    }
    parts.set(best.first, best.joined);
    parts.remove(best.second);
    terms.removeIf(best.joined::covers);
  }

  /** A candidate for the next join: the indexes of two subplans, and the result of joining them. */
  private record Candidate(int first, int second, Part joined) {}

  private @Nullable Candidate cheapest(Predicate<IntSet> isTried) {
    Candidate best = null;
    for (int j = 1; j < parts.size(); j++) {
      for (int i = 0; i < j; i++) {
        if (isTried.test(IntSet.of(i, j))) {
          Part joined = join(parts.get(i), parts.get(j));
          if (best == null || isCheaper((Join) joined.plan, (Join) best.joined.plan)) {
            best = new Candidate(i, j, joined);
          }
        }
      }
    }
    return best;
  }

  /**
   * Compares two joins by estimated result size. Joins without keys always rank last, because they
   * compare all pairs of rows.
   */
  private boolean isCheaper(Join a, Join b) {
    return a.leftKeys().isEmpty() == b.leftKeys().isEmpty()
        ? estimates.rows(a) < estimates.rows(b)
        : b.leftKeys().isEmpty();
  }

  private Part join(Part a, Part b) {
    Part probe = estimates.rows(b.plan) > estimates.rows(a.plan) ? b : a;
    Part build = estimates.rows(b.plan) > estimates.rows(a.plan) ? a : b;
    IntList columns = new IntArrayList(probe.columns);
    columns.addAll(build.columns);
    List<Expression> probeKeys = new ArrayList<>();
    List<Expression> buildKeys = new ArrayList<>();
    List<Expression> others = new ArrayList<>();
    for (Expression term : terms) {
      if (columns.containsAll(Rewriter.inputs(term))) {
        Expression local = localize(term, columns);
        if (!Optimizer.addKeys(local, probe.columns.size(), probeKeys, buildKeys)) {
          others.add(local);
        }
      }
    }
    return new Part(
        new Join(
            probe.plan, build.plan, JoinKind.INNER, probeKeys, buildKeys, Expressions.and(others)),
        columns);
  }

  /** Rewrites an expression for a plan that has the given columns. */
  private static Expression localize(Expression e, IntList columns) {
    return Rewriter.rewrite(
        e,
        part ->
            part instanceof Input input
                ? new Input(columns.indexOf(input.column()), input.type())
                : part);
  }
}
