package io.hydrion.module.table.sql;

import static io.hydrion.module.table.sql.Algebra.aggregate;
import static io.hydrion.module.table.sql.Algebra.columns;
import static io.hydrion.module.table.sql.Algebra.concat;
import static io.hydrion.module.table.sql.Algebra.filter;
import static io.hydrion.module.table.sql.Algebra.project;
import static io.hydrion.module.table.sql.Algebra.typed;
import static io.hydrion.module.table.sql.Algebra.width;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.AND;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.CASE;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.COUNT;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.EQUALS;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.GREATER_THAN;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.IS_NOT_FALSE;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.IS_NOT_NULL;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.IS_NOT_TRUE;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.IS_NULL;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.IS_TRUE;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.MAX;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.MIN;
import static org.apache.calcite.sql.fun.SqlStdOperatorTable.OR;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.Decorrelator.Unnested;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.rel.RelCollations;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.Aggregate;
import org.apache.calcite.rel.core.AggregateCall;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rel.core.Values;
import org.apache.calcite.rel.logical.LogicalSort;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexOver;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlAggFunction;
import org.apache.calcite.sql.SqlBasicFunction;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;

/**
 * Replaces the subqueries in expressions over a relation by columns that it joins to the relation.
 * These are left joins with at most one match, so the relation keeps its rows. Calcite later turns
 * one into an inner join if a filter drops the rows without a match.
 */
final class SubqueryJoins {
  /**
   * Takes a value of a scalar subquery and the number of its rows, and fails if there are several.
   * As an expression, this check concerns only the outer rows that ask for the value.
   */
  private static final SqlOperator SINGLE =
      SqlBasicFunction.create("$SINGLE", ReturnTypes.ARG0, OperandTypes.ANY_ANY);

  /** The maximum number of operators. Plans can grow quickly, because they repeat outer rows. */
  private static final int OPERATORS_MAX = 10_000;

  /** The maximum size of an expression left of IN or ANY, which is repeated. */
  private static final int COMPARED_NODES_MAX = 2000;

  /**
   * A subquery with its surroundings.
   *
   * @param guards the conditions under which it is evaluated
   * @param isCondition whether NULL has the same effect as FALSE
   */
  private record Use(RexCall call, List<RexNode> guards, boolean isCondition) {}

  /**
   * The aggregates of a subquery's only column, for each outer row.
   *
   * @param known the number of values that are not NULL
   */
  private record Summary(RexNode count, RexNode known, RexNode min, RexNode max) {}

  private final RexBuilder builder;
  private final RelNode input;
  private final Map<Use, RexNode> replaced = new HashMap<>();
  private RelNode rows;

  SubqueryJoins(RelNode input) {
    this.input = input;
    builder = input.getCluster().getRexBuilder();
    rows = input;
  }

  /** Returns the relation, with the further columns that the replacements so far need. */
  RelNode rows() {
    return rows;
  }

  /**
   * Replaces the subqueries in an expression. A repeated one adds no columns.
   *
   * @param isCondition whether NULL has the same effect as FALSE
   */
  RexNode replace(RexNode expression, boolean isCondition) {
    return replace(expression, List.of(), isCondition);
  }

  private RexNode replace(RexNode expression, List<RexNode> guards, boolean isCondition) {
    if (!(expression instanceof RexCall call) || !Subquery.isIn(call)) {
      return expression;
    }
    if (call instanceof RexOver) {
      return call.accept(
          new RexShuttle() {
            @Override
            public RexNode visitCall(RexCall part) {
              return replace(part, false);
            }
          });
    }
    SqlKind kind = call.getKind();
    boolean isJunction = kind == SqlKind.AND || kind == SqlKind.OR;
    List<RexNode> reached = new ArrayList<>(guards);
    List<RexNode> operands = new ArrayList<>();
    for (RexNode operand : call.getOperands()) {
      if (kind == SqlKind.CASE && operands.size() % 2 == 1) {
        RexNode when = operands.getLast();
        operands.add(replace(operand, concat(reached, List.of(when)), false));
        reached.add(builder.makeCall(IS_NOT_TRUE, when));
      } else {
        operands.add(replace(operand, reached, isCondition && isJunction));
      }
      if (isJunction) {
        reached.add(
            builder.makeCall(kind == SqlKind.AND ? IS_NOT_FALSE : IS_NOT_TRUE, operands.getLast()));
      }
    }
    RexCall copy = call.clone(call.getType(), operands);
    if (!Subquery.isCall(copy)) {
      return copy;
    }
    Use use = new Use(copy, guards.stream().takeWhile(this::isOverInput).toList(), isCondition);
    RexNode value = replaced.computeIfAbsent(use, this::value);
    // A cast would keep Calcite from seeing that a filter drops the rows without a match.
    return isCondition ? value : typed(builder, value, call.getType());
  }

  private boolean isOverInput(RexNode expression) {
    return RelOptUtil.InputFinder.bits(expression).length() <= width(input);
  }

  // ---- the kinds of subqueries

  private RexNode value(Use use) {
    Subquery subquery = (Subquery) use.call.getOperator();
    OuterValues outer = subquery.outerValues(use.call.getOperands());
    Decorrelator decorrelator = decorrelator(outer, use.guards);
    if (subquery.use == SqlKind.EXISTS) {
      return hasRow(decorrelator, subquery.rows, List.of());
    }
    if (subquery.use == SqlKind.SCALAR_QUERY) {
      if (hasOneRow(subquery.rows)) {
        return onlyRow(decorrelator, subquery.rows).getFirst();
      }
      Summary all = summarize(decorrelator, subquery.rows);
      return builder.makeCall(use.call.getType(), SINGLE, List.of(all.max, all.count));
    }
    List<RexNode> left =
        subquery.left(use.call.getOperands()).stream().map(e -> guarded(e, use.guards)).toList();
    boolean needsUnknown = !use.isCondition && use.call.getType().isNullable();
    if (subquery.use == SqlKind.EQUALS) {
      RexNode isFound = hasRow(decorrelator, subquery.rows, left);
      if (!needsUnknown) {
        return isFound;
      }
      return threeValued(
          isFound,
          left.size() == 1
              ? comparesNull(left.getFirst(), summarize(decorrelator, subquery.rows))
              : mayHaveRow(subquery.rows, left, outer, use.guards));
    }
    Summary all = summarize(decorrelator, subquery.rows);
    RexNode holds = builder.makeCall(IS_TRUE, holdsForAny(left.getFirst(), subquery.use, all));
    return needsUnknown ? threeValued(holds, comparesNull(left.getFirst(), all)) : holds;
  }

  /** The domain comes from the input if it can, because each copy of a join doubles the plan. */
  private Decorrelator decorrelator(OuterValues outer, List<RexNode> guards) {
    boolean isPlain = outer.arguments().stream().allMatch(this::isOverInput);
    return new Decorrelator(filter(isPlain ? input : rows, guards), outer);
  }

  /** Prepares a value left of IN or ANY to be a join key, which is computed for all rows. */
  private RexNode guarded(RexNode value, List<RexNode> guards) {
    if (value.nodeCount() > COMPARED_NODES_MAX) {
      throw TableException.invalid("the statement is too complex");
    }
    if (guards.isEmpty() || Decorrelator.cannotFail(value)) {
      return value;
    }
    RelDataType type = builder.getTypeFactory().createTypeWithNullability(value.getType(), true);
    RexNode isReached = RexUtil.composeConjunction(builder, guards);
    return builder.makeCall(
        type, CASE, List.of(isReached, typed(builder, value, type), builder.makeNullLiteral(type)));
  }

  private RexNode holdsForAny(RexNode value, SqlKind comparison, Summary all) {
    SqlOperator operator = RelOptUtil.op(comparison, EQUALS);
    RexNode forMin = builder.makeCall(operator, value, all.min);
    RexNode forMax = builder.makeCall(operator, value, all.max);
    return switch (comparison) {
      case LESS_THAN, LESS_THAN_OR_EQUAL -> forMax;
      case GREATER_THAN, GREATER_THAN_OR_EQUAL -> forMin;
      default -> builder.makeCall(OR, forMin, forMax);
    };
  }

  /** Returns whether a NULL takes part when a value is compared with each of a subquery's. */
  private RexNode comparesNull(RexNode value, Summary all) {
    RexNode hasRows =
        builder.makeCall(GREATER_THAN, all.count, builder.makeBigintLiteral(BigDecimal.ZERO));
    return builder.makeCall(
        OR,
        builder.makeCall(GREATER_THAN, all.count, all.known),
        builder.makeCall(AND, hasRows, builder.makeCall(IS_NULL, value)));
  }

  /** Returns whether a subquery has a row that equals some values except for NULLs. */
  private RexNode mayHaveRow(
      RelNode subquery, List<RexNode> values, OuterValues outer, List<RexNode> guards) {
    OuterValues all = outer.copy();
    List<RexNode> terms = new ArrayList<>();
    for (RexNode column : columns(subquery)) {
      RexNode value = all.parameter(values.get(terms.size()), subquery.getCluster());
      terms.add(builder.makeCall(IS_NOT_FALSE, builder.makeCall(EQUALS, value, column)));
    }
    return hasRow(decorrelator(all, guards), filter(subquery, terms), List.of());
  }

  private RexNode threeValued(RexNode isTrue, RexNode isUnknown) {
    RelDataType type = builder.getTypeFactory().createTypeWithNullability(isTrue.getType(), true);
    return builder.makeCall(
        OR, isTrue, builder.makeCall(AND, isUnknown, builder.makeNullLiteral(type)));
  }

  // ---- joins

  /** Returns whether a subquery has a row that begins with some values. */
  private RexNode hasRow(Decorrelator decorrelator, RelNode subquery, List<RexNode> values) {
    Unnested all = decorrelator.unnest(subquery);
    Unnested keyed = decorrelator.keyed(all.withColumns(all.columns().subList(0, values.size())));
    int width = width(keyed.rows());
    RelNode distinct =
        width > 0
            ? aggregate(keyed.rows(), width, List.of())
            : LogicalSort.create(
                keyed.rows(), RelCollations.EMPTY, null, builder.makeExactLiteral(BigDecimal.ONE));
    List<RexNode> on = new ArrayList<>(decorrelator.on(rows, keyed));
    for (int i = 0; i < values.size(); i++) {
      RexNode column = RexUtil.shift(keyed.columns().get(i), width(rows));
      on.add(builder.makeCall(EQUALS, values.get(i), column));
    }
    join(project(distinct, concat(columns(distinct), List.of(builder.makeLiteral(true)))), on);
    return builder.makeCall(IS_NOT_NULL, columns(rows).getLast());
  }

  private static boolean hasOneRow(RelNode node) {
    return switch (node) {
      case Project project -> hasOneRow(project.getInput());
      case Aggregate aggregate -> aggregate.getGroupCount() == 0;
      case Values values -> values.getTuples().size() == 1;
      default -> false;
    };
  }

  /** Returns the columns of a subquery that has exactly one row. */
  private List<RexNode> onlyRow(Decorrelator decorrelator, RelNode subquery) {
    Unnested row = decorrelator.unnest(subquery);
    join(row.rows(), decorrelator.on(rows, row));
    return decorrelator.columnsAfter(rows, row);
  }

  /** Joins all aggregates of a summary. The optimizer drops those that are not used. */
  private Summary summarize(Decorrelator decorrelator, RelNode subquery) {
    List<AggregateCall> calls =
        List.of(
            call(COUNT, List.of(), subquery),
            call(COUNT, List.of(0), subquery),
            call(MIN, List.of(0), subquery),
            call(MAX, List.of(0), subquery));
    List<RexNode> row = onlyRow(decorrelator, aggregate(subquery, 0, calls));
    return new Summary(row.get(0), row.get(1), row.get(2), row.get(3));
  }

  private static AggregateCall call(SqlAggFunction function, List<Integer> columns, RelNode input) {
    return AggregateCall.create(
        function,
        /* distinct= */ false,
        /* approximate= */ false,
        /* ignoreNulls= */ false,
        List.of(),
        columns,
        /* filterArg= */ -1,
        null,
        RelCollations.EMPTY,
        /* hasEmptyGroup= */ true,
        input,
        null,
        null);
  }

  private void join(RelNode right, List<RexNode> on) {
    rows = Algebra.join(rows, right, JoinRelType.LEFT, on);
    checkSize(rows);
  }

  /** Refuses a plan with too many operators, in which each use of a subplan counts. */
  static void checkSize(RelNode plan) {
    List<RelNode> all = new ArrayList<>(List.of(plan));
    for (int i = 0; i < all.size(); i++) {
      all.addAll(all.get(i).getInputs());
      if (all.size() > OPERATORS_MAX) {
        throw TableException.invalid("the statement is too complex");
      }
    }
  }
}
