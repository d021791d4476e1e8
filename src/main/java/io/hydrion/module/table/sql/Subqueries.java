package io.hydrion.module.table.sql;

import static io.hydrion.module.table.sql.Algebra.columns;
import static io.hydrion.module.table.sql.Algebra.concat;
import static io.hydrion.module.table.sql.Algebra.project;
import static io.hydrion.module.table.sql.Algebra.width;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.Decorrelator.Unnested;
import java.util.ArrayList;
import java.util.List;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.Filter;
import org.apache.calcite.rel.core.Join;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rel.logical.LogicalUnion;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.util.ImmutableBitSet;

/**
 * Turns each {@link Subquery} and {@link Lateral} of a plan into joins. This class chooses the
 * outer rows for a subquery, {@link SubqueryJoins} joins it to them, and {@link Decorrelator}
 * removes its references to them.
 */
final class Subqueries {
  private Subqueries() {}

  /** Returns the plan without subqueries, and with a {@link Barrier} above each window. */
  static RelNode remove(RelNode node) {
    if (node instanceof Filter filter
        && (Subquery.isIn(filter.getCondition()) || hasLateral(filter.getInput()))) {
      return removeAndFilter(filter.getInput(), RelOptUtil.conjunctions(filter.getCondition()));
    }
    List<RelNode> inputs = node.getInputs().stream().map(Subqueries::remove).toList();
    return withInputs(node, inputs);
  }

  /** Removes the subqueries of an operator whose inputs have none left. */
  private static RelNode withInputs(RelNode node, List<RelNode> inputs) {
    RelNode plain;
    if (node instanceof Join join && inputs.getLast() instanceof Lateral right) {
      plain = lateralJoin(join, inputs.getFirst(), right);
    } else if (!Algebra.contains(node, Subquery::isCall)) {
      plain = inputs.equals(node.getInputs()) ? node : node.copy(node.getTraitSet(), inputs);
    } else if (node instanceof Join join) {
      plain = join(inputs.getFirst(), inputs.getLast(), join.getJoinType(), join.getCondition());
    } else if (node instanceof Project project) {
      SubqueryJoins joins = new SubqueryJoins(inputs.getFirst());
      List<RexNode> columns =
          project.getProjects().stream().map(column -> joins.replace(column, false)).toList();
      plain = project(joins.rows(), columns, project.getRowType());
    } else {
      throw Scalars.unsupported("a subquery in this place");
    }
    return plain instanceof Project project && project.containsOver() ? new Barrier(plain) : plain;
  }

  // ---- filters

  /**
   * Removes the subqueries of a plan and of a filter above it. Two kinds of terms first move to the
   * input of a join that they concern: those that may reduce the outer rows of a lateral join, and
   * comparisons with constant subqueries, which could not be moved once these are joins.
   */
  private static RelNode removeAndFilter(RelNode plan, List<RexNode> terms) {
    if (!(plan instanceof Join join)) {
      return filter(remove(plan), terms);
    }
    int width = width(join.getLeft());
    boolean hasLateral = hasLateral(join);
    boolean canGoRight =
        join.getJoinType().canPushRightFromAbove() && !(join.getRight() instanceof Lateral);
    List<RexNode> left = new ArrayList<>();
    List<RexNode> right = new ArrayList<>();
    List<RexNode> above = new ArrayList<>();
    for (RexNode term : terms) {
      ImmutableBitSet used = RelOptUtil.InputFinder.bits(term);
      boolean moves =
          !used.isEmpty()
              && (Subquery.isIn(term) ? !Algebra.contains(term, Subqueries::varies) : hasLateral);
      if (moves && used.length() <= width && join.getJoinType().canPushLeftFromAbove()) {
        left.add(term);
      } else if (moves && used.nth(0) >= width && canGoRight) {
        right.add(RexUtil.shift(term, -width));
      } else {
        above.add(term);
      }
    }
    List<RelNode> inputs =
        List.of(removeAndFilter(join.getLeft(), left), removeAndFilter(join.getRight(), right));
    return filter(withInputs(join, inputs), above);
  }

  /** Whether an expression is a subquery whose value depends on the outer row. */
  private static boolean varies(RexNode expression) {
    return Subquery.isCall(expression) && !((RexCall) expression).getOperands().isEmpty();
  }

  private static boolean hasLateral(RelNode plan) {
    return plan instanceof Lateral
        || (plan instanceof Join && plan.getInputs().stream().anyMatch(Subqueries::hasLateral));
  }

  /** Creates a filter. Its subqueries are evaluated for the rows that the other terms leave. */
  private static RelNode filter(RelNode input, List<RexNode> terms) {
    RelNode rows = Algebra.filter(input, terms.stream().filter(t -> !Subquery.isIn(t)).toList());
    SubqueryJoins joins = new SubqueryJoins(rows);
    List<RexNode> others =
        terms.stream().filter(Subquery::isIn).map(term -> joins.replace(term, true)).toList();
    return others.isEmpty() ? rows : project(Algebra.filter(joins.rows(), others), columns(input));
  }

  // ---- joins

  private static RelNode lateralJoin(Join join, RelNode left, Lateral right) {
    if (join.getJoinType().generatesNullsOnLeft()) {
      throw TableException.invalid("a RIGHT or FULL join can't be LATERAL");
    }
    Decorrelator decorrelator = new Decorrelator(left, right.outer);
    Unnested keyed = decorrelator.keyed(decorrelator.unnest(right.getInput()));
    RexNode on =
        RexUtil.composeConjunction(
            join.getCluster().getRexBuilder(),
            concat(decorrelator.on(left, keyed), List.of(join.getCondition())));
    RelNode joined = join(left, keyed.rows(), join.getJoinType(), on);
    SubqueryJoins.checkSize(joined);
    return project(joined, columns(joined), join.getRowType());
  }

  /** Creates a join whose condition may have subqueries. */
  private static RelNode join(RelNode left, RelNode right, JoinRelType type, RexNode on) {
    if (type == JoinRelType.INNER) {
      return filter(Algebra.join(left, right, type, List.of()), RelOptUtil.conjunctions(on));
    }
    int width = width(left);
    boolean needsPairs =
        Algebra.contains(
            on,
            part ->
                Subquery.isCall(part)
                    && !isOverLeft(part, width)
                    && RelOptUtil.InputFinder.bits(part).nth(0) < width);
    return needsPairs ? outerJoinInParts(left, right, type, on) : outerJoin(left, right, type, on);
  }

  private static boolean isOverLeft(RexNode expression, int width) {
    return RelOptUtil.InputFinder.bits(expression).length() <= width;
  }

  /** Creates an outer join, each of whose subqueries is joined to the one input that it uses. */
  private static RelNode outerJoin(RelNode left, RelNode right, JoinRelType type, RexNode on) {
    int width = width(left);
    SubqueryJoins leftJoins = new SubqueryJoins(left);
    SubqueryJoins rightJoins = new SubqueryJoins(right);
    RexShuttle replacer =
        new RexShuttle() {
          @Override
          public RexNode visitInputRef(RexInputRef column) {
            return RexUtil.shift(column, width, width(leftJoins.rows()) - width);
          }

          @Override
          public RexNode visitCall(RexCall call) {
            if (!Subquery.isCall(call)) {
              return super.visitCall(call);
            }
            return isOverLeft(call, width)
                ? leftJoins.replace(call, false)
                : RexUtil.shift(
                    rightJoins.replace(RexUtil.shift(call, -width), false),
                    width(leftJoins.rows()));
          }
        };
    on.accept(replacer); // adds the joins, which decide where the right columns begin
    RexNode plain = on.accept(replacer);
    RelNode joined = Algebra.join(leftJoins.rows(), rightJoins.rows(), type, List.of(plain));
    return project(
        joined,
        concat(columns(joined, 0, width), columns(joined, width(leftJoins.rows()), width(right))));
  }

  /** Creates an outer join as the union of the inner join and the rows without a match. */
  private static RelNode outerJoinInParts(
      RelNode left, RelNode right, JoinRelType type, RexNode on) {
    RexBuilder builder = left.getCluster().getRexBuilder();
    RelDataType row = Algebra.join(left, right, type, List.of()).getRowType();
    List<RexNode> nulls =
        row.getFieldList().stream()
            .<RexNode>map(f -> builder.makeNullLiteral(f.getType()))
            .toList();
    RelNode matches = join(left, right, JoinRelType.INNER, on);
    List<RelNode> parts = new ArrayList<>(List.of(project(matches, columns(matches), row)));
    if (type.generatesNullsOnRight()) {
      List<RexNode> columns = concat(columns(left), nulls.subList(width(left), nulls.size()));
      parts.add(project(unmatched(left, 0, right, width(left), on), columns, row));
    }
    if (type.generatesNullsOnLeft()) {
      List<RexNode> columns = concat(nulls.subList(0, width(left)), columns(right));
      parts.add(project(unmatched(right, width(left), left, 0, on), columns, row));
    }
    return LogicalUnion.create(parts, true);
  }

  /**
   * Returns the rows of a join's input that match none of the other input.
   *
   * @param start the position of the input's first column in the condition, like {@code otherStart}
   */
  private static RelNode unmatched(
      RelNode input, int start, RelNode other, int otherStart, RexNode on) {
    OuterValues outer = new OuterValues();
    RexNode correlated =
        on.accept(
            new RexShuttle() {
              @Override
              public RexNode visitInputRef(RexInputRef column) {
                int own = column.getIndex() - start;
                return own >= 0 && own < width(input)
                    ? outer.parameter(RexUtil.shift(column, -start), input.getCluster())
                    : RexUtil.shift(column, -otherStart);
              }
            });
    RelNode matches = filter(other, RelOptUtil.conjunctions(correlated));
    return filter(
        input, List.of(RexUtil.not(Subquery.call(SqlKind.EXISTS, List.of(), matches, outer))));
  }
}
