package io.hydrion.module.table.sql;

import java.util.List;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeField;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlSpecialOperator;
import org.apache.calcite.sql.type.SqlTypeName;

/**
 * A subquery in an expression, as a function that Calcite knows nothing about. The operands of its
 * call are the values left of IN or ANY, followed by the arguments of its {@link OuterValues}. So
 * Calcite can move the call like any other, and its references to the outer row stay right.
 */
final class Subquery extends SqlSpecialOperator {
  /** SCALAR_QUERY, EXISTS, or the comparison of an ANY, which for IN is EQUALS. */
  final SqlKind use;

  /** The subquery's plan, whose own subqueries have already become joins. */
  final RelNode rows;

  private final List<Integer> parameters;

  private Subquery(SqlKind use, RelNode rows, List<Integer> parameters) {
    super("$SUBQUERY" + rows.getCluster().createCorrel().getId(), SqlKind.OTHER_FUNCTION);
    this.use = use;
    this.rows = rows;
    this.parameters = parameters;
  }

  /** Creates a call. Only IN and ANY have values on their left. */
  static RexNode call(SqlKind use, List<RexNode> left, RelNode rows, OuterValues outer) {
    RexBuilder builder = rows.getCluster().getRexBuilder();
    List<RelDataType> columns =
        rows.getRowType().getFieldList().stream().map(RelDataTypeField::getType).toList();
    boolean isScalar = use == SqlKind.SCALAR_QUERY;
    boolean isNullable =
        isScalar
            || left.stream().anyMatch(value -> value.getType().isNullable())
            || (use != SqlKind.EXISTS && columns.stream().anyMatch(RelDataType::isNullable));
    RelDataType type =
        isScalar ? columns.getFirst() : builder.getTypeFactory().createSqlType(SqlTypeName.BOOLEAN);
    return builder.makeCall(
        builder.getTypeFactory().createTypeWithNullability(type, isNullable),
        new Subquery(use, rows, outer.parameters()),
        Algebra.concat(left, outer.arguments()));
  }

  static boolean isCall(RexNode expression) {
    return expression instanceof RexCall call && call.getOperator() instanceof Subquery;
  }

  static boolean isIn(RexNode expression) {
    return Algebra.contains(expression, Subquery::isCall);
  }

  /** Returns the operands of a call that stand left of IN or ANY. */
  List<RexNode> left(List<RexNode> operands) {
    return operands.subList(0, operands.size() - parameters.size());
  }

  /** Returns the other operands of a call, with the parameters that they are bound to. */
  OuterValues outerValues(List<RexNode> operands) {
    return new OuterValues(parameters, operands.subList(left(operands).size(), operands.size()));
  }
}
