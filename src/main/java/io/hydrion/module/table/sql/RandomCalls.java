package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.plan.RelTraitSet;
import org.apache.calcite.rel.RelHomogeneousShuttle;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.RelWriter;
import org.apache.calcite.rel.SingleRel;
import org.apache.calcite.rel.core.Filter;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rel.core.RelFactories;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlBasicFunction;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.tools.RelBuilder;

/**
 * Moves each call of RANDOM() out of its expression, into an operator that appends a column.
 * Calcite's rules do not know that operator, so they move nothing across it. Each statement uses
 * its own instance.
 */
final class RandomCalls extends RelHomogeneousShuttle {
  /** RANDOM() with an argument that tells its calls apart: copies of a call have the same one. */
  static final SqlOperator OPERATOR =
      SqlBasicFunction.create("$RANDOM", ReturnTypes.DOUBLE, OperandTypes.ANY)
          .withDeterministic(false);

  private static final int CALLS_MAX = 200;

  /** The rows for which each call is evaluated. */
  private final Map<RexNode, RelNode> inputs = new HashMap<>();

  /** Whether the current operator is part of a correlated subquery. */
  private boolean isCorrelated;

  /** Calcite's counterpart of {@link io.hydrion.module.table.plan.Plan.RandomColumn}. */
  static final class Draw extends SingleRel {
    final String call;

    Draw(RelNode input, String call) {
      super(input.getCluster(), input.getCluster().traitSet(), input);
      this.call = call;
    }

    @Override
    protected RelDataType deriveRowType() {
      return getCluster()
          .getTypeFactory()
          .builder()
          .addAll(input.getRowType().getFieldList())
          .add("$random", SqlTypeName.DOUBLE)
          .uniquify()
          .build();
    }

    @Override
    public RelNode copy(RelTraitSet traits, List<RelNode> inputs) {
      return new Draw(inputs.getFirst(), call);
    }

    @Override
    public RelWriter explainTerms(RelWriter terms) {
      return super.explainTerms(terms).item("call", call);
    }
  }

  /** Creates the call of RANDOM() that is written at a position. */
  static SqlNode at(SqlParserPos position) {
    String place = position.getEndLineNum() + ":" + position.getEndColumnNum();
    return OPERATOR.createCall(position, SqlLiteral.createCharString(place, position));
  }

  /** Rewrites a query, but not the subqueries in its expressions. */
  RelNode rewrite(RelNode query, boolean refersToOuterRow) {
    boolean before = isCorrelated;
    isCorrelated = refersToOuterRow;
    RelNode rewritten = query.accept(this);
    isCorrelated = before;
    return rewritten;
  }

  @Override
  public RelNode visit(RelNode original) {
    if (original instanceof Lateral lateral) {
      return new Lateral(rewrite(lateral.getInput(), true), lateral.outer);
    }
    RelNode node = super.visit(original);
    List<RexNode> calls = new ArrayList<>();
    node.accept(
        replacing(
            call -> {
              calls.add(call);
              return call;
            }));
    if (calls.isEmpty()) {
      return node;
    }
    if (isCorrelated || !(node instanceof Project || node instanceof Filter)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "RANDOM() and samples can't be in ON, a series or a correlated subquery");
    }
    return extract(node, calls.stream().distinct().toList());
  }

  private RelNode extract(RelNode node, List<RexNode> calls) {
    RelBuilder builder =
        RelFactories.LOGICAL_BUILDER.create(node.getCluster(), null).push(node.getInput(0));
    List<RexNode> columns = builder.fields();
    List<RexNode> late = new ArrayList<>();
    if (node instanceof Filter filter) {
      // The other conditions come first, so that they can still become join keys or use an index.
      List<RexNode> early = new ArrayList<>();
      for (RexNode term : RelOptUtil.conjunctions(filter.getCondition())) {
        (RexUtil.isDeterministic(term) ? early : late).add(term);
      }
      builder.filter(early);
    }
    for (RexNode call : calls) {
      register(call, builder.peek());
      builder.push(new Draw(builder.build(), call.toString()));
    }
    RelNode rows = builder.build();
    RexShuttle reader =
        replacing(call -> RexInputRef.of(columns.size() + calls.indexOf(call), rows.getRowType()));
    if (node instanceof Filter filter) {
      RexNode condition = RexUtil.composeConjunction(builder.getRexBuilder(), reader.apply(late));
      return builder
          .push(filter.copy(filter.getTraitSet(), rows, condition))
          .project(columns)
          .build();
    }
    return node.copy(node.getTraitSet(), List.of(rows)).accept(reader);
  }

  /**
   * Refuses a call that an alias has copied into another clause, where it would draw other numbers.
   */
  private void register(RexNode call, RelNode input) {
    RelNode other = inputs.putIfAbsent(call, input);
    if (other != null && !other.deepEquals(input)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "a call of RANDOM() can't be used in two clauses: select it in a subquery");
    }
    if (inputs.size() > CALLS_MAX) {
      throw TableException.invalid("a statement has at most %d calls of RANDOM()", CALLS_MAX);
    }
  }

  private static RexShuttle replacing(UnaryOperator<RexNode> replacement) {
    return new RexShuttle() {
      @Override
      public RexNode visitCall(RexCall call) {
        return call.getOperator().equals(OPERATOR)
            ? replacement.apply(call)
            : super.visitCall(call);
      }
    };
  }
}
