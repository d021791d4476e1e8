package io.hydrion.module.table.sql;

import java.util.ArrayList;
import java.util.List;
import org.apache.calcite.plan.RelOptCluster;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexNode;

/**
 * The values that a subquery takes from a row of the query around it. Inside the subquery, each is
 * a parameter, which Calcite rightly treats as a constant. The indexes of these parameters are
 * negative, and unique within the statement.
 *
 * @param arguments the value of each parameter, as an expression over the outer row
 */
record OuterValues(List<Integer> parameters, List<RexNode> arguments) {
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
