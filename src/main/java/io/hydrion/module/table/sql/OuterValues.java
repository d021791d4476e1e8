package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.Type;
import java.util.ArrayList;
import java.util.List;
import org.apache.calcite.plan.RelOptCluster;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.sql.SqlBasicFunction;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlTypeUtil;

/**
 * The values that a subquery takes from a row of the query around it. Inside the subquery, each is
 * a parameter, which Calcite rightly treats as a constant. The indexes of these parameters are
 * negative, and unique within the statement.
 *
 * @param arguments the value of each parameter, as an expression over the outer row
 */
record OuterValues(List<Integer> parameters, List<RexNode> arguments) {
  private static final SqlOperator SCALE =
      SqlBasicFunction.create("$SCALE", ReturnTypes.BIGINT_NULLABLE, OperandTypes.NUMERIC);

  private static final SqlOperator IS_MINUS_ZERO =
      SqlBasicFunction.create("$IS_MINUS_ZERO", ReturnTypes.BOOLEAN_NULLABLE, OperandTypes.NUMERIC);

  OuterValues() {
    this(new ArrayList<>(), new ArrayList<>());
  }

  /** Returns the parameter that stands for an argument, and adds it if it is new. */
  RexNode parameter(RexNode argument, RelOptCluster cluster) {
    if (!arguments.contains(argument)) {
      arguments.add(argument);
      parameters.add(-1 - cluster.createCorrel().getId());
    }
    return parameter(arguments.indexOf(argument));
  }

  /**
   * Returns a copy that also has the scale of each NUMERIC, and the sign of each float's zero. A
   * subquery may have different results for 1.5 and 1.50, or 0 and -0, although they are equal.
   */
  OuterValues withScales(RelOptCluster cluster) {
    OuterValues all = copy();
    for (RexNode argument : arguments) {
      if (SqlTypeUtil.isDecimal(argument.getType())
          && SqlTypes.of(argument.getType()).equals(Type.NUMERIC)) {
        all.parameter(cluster.getRexBuilder().makeCall(SCALE, argument), cluster);
      } else if (SqlTypeUtil.isApproximateNumeric(argument.getType())) {
        all.parameter(cluster.getRexBuilder().makeCall(IS_MINUS_ZERO, argument), cluster);
      }
    }
    return all;
  }

  OuterValues copy() {
    return new OuterValues(new ArrayList<>(parameters), new ArrayList<>(arguments));
  }

  RexNode parameter(int position) {
    return new RexDynamicParam(arguments.get(position).getType(), parameters.get(position));
  }

  /** Returns the position of an expression among the parameters, or -1. */
  int indexOf(RexNode expression) {
    return expression instanceof RexDynamicParam own ? parameters.indexOf(own.getIndex()) : -1;
  }

  int size() {
    return parameters.size();
  }
}
