package io.hydrion.table.sql;

import io.hydrion.table.data.TableException;
import java.util.List;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.rel.RelHomogeneousShuttle;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.Aggregate;
import org.apache.calcite.rel.core.Correlate;
import org.apache.calcite.rel.core.Filter;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexSubQuery;

/** Finds the subqueries that Calcite's usual rewriting into joins would answer wrongly. */
final class Subqueries {
  private boolean needGeneralMethod;

  private Subqueries() {}

  /**
   * Whether a plan has a window over correlated rows. That needs the general method of Neumann and
   * Kemper (BTW 2015), whose plans have more joins.
   *
   * @throws TableException for a subquery that neither method answers correctly
   */
  static boolean needGeneralMethod(RelNode plan) {
    Subqueries subqueries = new Subqueries();
    subqueries.visit(plan);
    return subqueries.needGeneralMethod;
  }

  /**
   * Turns LATERAL joins with an ungrouped aggregate into outer joins. The aggregate has one row
   * even for no input, which Calcite overlooks in inner joins.
   */
  static RelNode keepEmptyAggregates(RelNode plan) {
    return plan.accept(
        new RelHomogeneousShuttle() {
          @Override
          public RelNode visit(RelNode original) {
            RelNode node = super.visit(original);
            if (node instanceof Correlate join
                && join.getJoinType() == JoinRelType.INNER
                && hasOneRow(join.getRight())) {
              RelNode outer =
                  join.copy(
                      join.getTraitSet(),
                      join.getLeft(),
                      join.getRight(),
                      join.getCorrelationId(),
                      join.getRequiredColumns(),
                      JoinRelType.LEFT);
              return RelOptUtil.createCastRel(outer, join.getRowType(), false);
            }
            return node;
          }
        });
  }

  private static boolean startsFromOneRow(RelNode node) {
    return hasOneRow(node) || (node.getInputs().size() == 1 && startsFromOneRow(node.getInput(0)));
  }

  private static boolean hasOneRow(RelNode node) {
    return node instanceof Project project
        ? hasOneRow(project.getInput())
        : node instanceof Aggregate aggregate && aggregate.getGroupCount() == 0;
  }

  private void visit(RelNode node) {
    needGeneralMethod |=
        node instanceof Project project
            && project.containsOver()
            && !RelOptUtil.getVariablesUsed(project).isEmpty();
    if (node instanceof Correlate join
        && startsFromOneRow(join.getRight())
        && !hasOneRow(join.getRight())) {
      throw TableException.invalid(
          "an aggregate without GROUP BY must be the last step of a LATERAL subquery");
    }
    List<RexNode> conditions =
        node instanceof Filter filter ? RelOptUtil.conjunctions(filter.getCondition()) : List.of();
    node.accept(
        new RexShuttle() {
          @Override
          public RexNode visitSubQuery(RexSubQuery subquery) {
            if (comparesNullableRows(subquery) && !conditions.contains(subquery)) {
              throw TableException.invalid(
                  "IN with several nullable columns must be a plain condition in WHERE: use"
                      + " EXISTS");
            }
            visit(subquery.rel);
            return super.visitSubQuery(subquery);
          }
        });
    node.getInputs().forEach(this::visit);
  }

  private static boolean comparesNullableRows(RexSubQuery subquery) {
    return subquery.getOperands().size() > 1 && subquery.getType().isNullable();
  }
}
