package io.hydrion.module.table.sql;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.AggregateCall;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.logical.LogicalAggregate;
import org.apache.calcite.rel.logical.LogicalFilter;
import org.apache.calcite.rel.logical.LogicalJoin;
import org.apache.calcite.rel.logical.LogicalProject;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeField;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.util.ImmutableBitSet;
import org.jspecify.annotations.Nullable;

/**
 * Builds Calcite's relational operators exactly as they are described. Its own builder also
 * simplifies them, by rules that do not all hold for NULL keys.
 */
final class Algebra {
  private Algebra() {}

  static int width(RelNode node) {
    return node.getRowType().getFieldCount();
  }

  static List<RexNode> columns(RelNode node) {
    return columns(node, 0, width(node));
  }

  /** Returns references to a range of columns, in a list that the caller may change. */
  static List<RexNode> columns(RelNode node, int first, int count) {
    List<RexNode> columns = new ArrayList<>();
    for (int i = first; i < first + count; i++) {
      columns.add(RexInputRef.of(i, node.getRowType()));
    }
    return columns;
  }

  static List<RexNode> concat(List<RexNode> first, List<RexNode> second) {
    List<RexNode> both = new ArrayList<>(first);
    both.addAll(second);
    return both;
  }

  static RelNode filter(RelNode input, List<RexNode> terms) {
    return terms.isEmpty() ? input : LogicalFilter.create(input, and(input, terms));
  }

  /** Creates a projection, in which the columns that are passed on keep their names. */
  static RelNode project(RelNode input, List<RexNode> columns) {
    List<@Nullable String> names = new ArrayList<>();
    for (RexNode column : columns) {
      names.add(
          column instanceof RexInputRef own
              ? input.getRowType().getFieldList().get(own.getIndex()).getName()
              : null);
    }
    return LogicalProject.create(input, List.of(), columns, names, Set.of());
  }

  /** Creates a projection that has the names and types of a row. */
  static RelNode project(RelNode input, List<RexNode> columns, RelDataType row) {
    List<RexNode> typed = new ArrayList<>();
    for (RelDataTypeField field : row.getFieldList()) {
      typed.add(
          typed(input.getCluster().getRexBuilder(), columns.get(typed.size()), field.getType()));
    }
    return LogicalProject.create(input, List.of(), typed, row, Set.of());
  }

  static RelNode join(RelNode left, RelNode right, JoinRelType type, List<RexNode> on) {
    return LogicalJoin.create(left, right, List.of(), and(left, on), Set.of(), type);
  }

  /** Groups rows by their first columns. */
  static RelNode aggregate(RelNode input, int keys, List<AggregateCall> calls) {
    return LogicalAggregate.create(input, List.of(), ImmutableBitSet.range(keys), null, calls);
  }

  private static RexNode and(RelNode input, List<RexNode> terms) {
    RexBuilder builder = input.getCluster().getRexBuilder();
    return RexUtil.flatten(builder, RexUtil.composeConjunction(builder, terms));
  }

  /**
   * Gives a value the type of the expression that it replaces. Calcite's rules fail if even the
   * nullability of a column changes.
   */
  static RexNode typed(RexBuilder builder, RexNode value, RelDataType type) {
    return value.getType().equals(type) ? value : builder.makeAbstractCast(type, value, false);
  }

  /** Returns whether an expression has a call or a parameter that passes a test. */
  static boolean contains(RexNode expression, Predicate<RexNode> test) {
    Finder finder = new Finder(test);
    expression.accept(finder);
    return finder.hasFound;
  }

  /** Returns whether an operator's own expressions have a call or parameter that passes a test. */
  static boolean contains(RelNode node, Predicate<RexNode> test) {
    Finder finder = new Finder(test);
    node.accept(finder);
    return finder.hasFound;
  }

  private static final class Finder extends RexShuttle {
    private final Predicate<RexNode> test;
    boolean hasFound;

    Finder(Predicate<RexNode> test) {
      this.test = test;
    }

    @Override
    public RexNode visitCall(RexCall call) {
      hasFound |= test.test(call);
      return hasFound ? call : super.visitCall(call);
    }

    @Override
    public RexNode visitDynamicParam(RexDynamicParam parameter) {
      hasFound |= test.test(parameter);
      return parameter;
    }
  }
}
