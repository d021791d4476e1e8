package io.hydrion.module.table.sql;

import static io.hydrion.module.table.sql.Algebra.aggregate;
import static io.hydrion.module.table.sql.Algebra.columns;
import static io.hydrion.module.table.sql.Algebra.concat;
import static io.hydrion.module.table.sql.Algebra.filter;
import static io.hydrion.module.table.sql.Algebra.join;
import static io.hydrion.module.table.sql.Algebra.project;
import static io.hydrion.module.table.sql.Algebra.typed;
import static io.hydrion.module.table.sql.Algebra.width;
import static org.apache.calcite.rex.RexUtil.shift;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.Aggregate;
import org.apache.calcite.rel.core.AggregateCall;
import org.apache.calcite.rel.core.Filter;
import org.apache.calcite.rel.core.Join;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rel.core.RelFactories;
import org.apache.calcite.rel.core.SetOp;
import org.apache.calcite.rel.core.Sort;
import org.apache.calcite.rel.core.TableFunctionScan;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexShuttle;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.rex.RexWindow;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.tools.RelBuilder;
import org.apache.calcite.util.ImmutableBitSet;
import org.jspecify.annotations.Nullable;

/**
 * Rewrites a correlated subquery to compute its rows for all outer rows at once, so that it can be
 * joined to them (Neumann and Kemper, "Unnesting Arbitrary Queries", BTW 2015).
 *
 * <p>Filters, projections and inner joins are put off, together with their references to the outer
 * row. Any other operator must keep the rows for different outer rows apart. For that, its input is
 * joined with the domain, which is the set of outer values. An aggregation needs no domain if its
 * rows are only equated with outer values, because it can group them by its own side of each
 * equality.
 */
final class Decorrelator {
  /** The size from which an expression is computed, so that nested projections do not multiply. */
  private static final int PUT_OFF_NODES_MAX = 200;

  /**
   * An unnested relation. For an outer row, it has the {@code columns} of those {@code rows} that
   * satisfy the {@code conditions}. Only these two lists may refer to the outer row.
   *
   * @param domainAt the first of the domain's columns in {@code rows}, or -1 if it lacks them. They
   *     must match the outer row too.
   * @param isPadded whether a row of NULLs stands in if no row matches, as in a left join
   */
  record Unnested(
      RelNode rows,
      List<RexNode> columns,
      List<RexNode> conditions,
      int domainAt,
      boolean isPadded) {
    Unnested withColumns(List<RexNode> others) {
      return new Unnested(rows, others, conditions, domainAt, isPadded);
    }
  }

  private final RexBuilder builder;
  private final OuterValues outer;
  private final List<RexNode> parameters = new ArrayList<>();
  private final RelNode domain;
  private final IdentityHashMap<RelNode, Boolean> correlated = new IdentityHashMap<>();

  /**
   * Creates the decorrelator for one subquery.
   *
   * @param outerRows includes all rows for which the subquery is evaluated
   */
  Decorrelator(RelNode outerRows, OuterValues values) {
    outer = values.withScales(outerRows.getCluster());
    builder = outerRows.getCluster().getRexBuilder();
    for (int i = 0; i < outer.size(); i++) {
      parameters.add(outer.parameter(i));
    }
    domain = aggregate(project(outerRows, outer.arguments()), outer.size(), List.of());
  }

  // ---- the join with the outer rows

  /** Returns the condition for a join of the outer rows with an unnested relation's rows. */
  List<RexNode> on(RelNode outerRows, Unnested subquery) {
    List<RexNode> columns = shift(columns(subquery.rows), width(outerRows));
    return bind(allConditions(subquery), columns, outer.arguments());
  }

  /** Returns an unnested relation's columns as expressions over the result of such a join. */
  List<RexNode> columnsAfter(RelNode join, Unnested subquery) {
    int count = width(subquery.rows);
    return bind(subquery.columns, columns(join, width(join) - count, count), outer.arguments());
  }

  private List<RexNode> allConditions(Unnested relation) {
    return relation.domainAt < 0
        ? relation.conditions
        : concat(
            same(columns(relation.rows, relation.domainAt, outer.size()), parameters),
            relation.conditions);
  }

  // ---- operators

  Unnested unnest(RelNode node) {
    // Even a projection without outer values is put off, so that keyed() sees whether it may fail.
    if (node instanceof Project project && !project.containsOver() && outer.size() > 0) {
      Unnested input = unnest(project.getInput());
      Unnested output = input.withColumns(bind(project.getProjects(), input.columns, parameters));
      return output.columns.stream().allMatch(e -> e.nodeCount() <= PUT_OFF_NODES_MAX)
          ? output
          : endingInDomain(withDomain(output));
    }
    if (!isCorrelated(node)) {
      return new Unnested(node, columns(node), List.of(), -1, false);
    }
    return switch (node) {
      case Filter filter -> {
        Unnested input = unpadded(filter.getInput());
        List<RexNode> all = concat(input.conditions, terms(filter.getCondition(), input.columns));
        yield new Unnested(input.rows, input.columns, guarded(all), input.domainAt, false);
      }
      case Join join when join.getJoinType() == JoinRelType.INNER -> innerJoin(join);
      case Join join -> endingInDomain(outerJoin(join));
      case Aggregate aggregate -> groups(aggregate);
      case Project project -> endingInDomain(new Barrier(windows(project)));
      case Barrier barrier -> unnest(barrier.getInput());
      case Sort sort -> endingInDomain(sort(sort));
      case SetOp set ->
          endingInDomain(
              set.copy(
                  set.getTraitSet(),
                  set.getInputs().stream().map(input -> withDomain(unnest(input))).toList()));
      case TableFunctionScan unused -> throw Scalars.unsupported("a series of an outer column");
      default -> throw Scalars.unsupported(node.getRelTypeName());
    };
  }

  /**
   * Keeps a term that may fail from being computed for rows that belong to no outer row. The result
   * refers to the outer row, so it cannot be moved below the join with it.
   */
  private List<RexNode> guarded(List<RexNode> terms) {
    List<RexNode> guards = terms.stream().filter(t -> isCorrelated(t) && !oftenFails(t)).toList();
    if (guards.isEmpty()) {
      return terms;
    }
    RexNode matches = RexUtil.composeConjunction(builder, guards);
    return terms.stream()
        .map(
            term ->
                isCorrelated(term) || !oftenFails(term)
                    ? term
                    : builder.makeCall(
                        SqlStdOperatorTable.CASE, matches, term, builder.makeLiteral(false)))
        .toList();
  }

  /** Whether an expression divides by a column, or casts a column's text. */
  private static boolean oftenFails(RexNode expression) {
    return Algebra.contains(
        expression,
        part ->
            part instanceof RexCall call
                && !call.getOperands().isEmpty()
                && RexUtil.containsInputRef(call.getOperands().getLast())
                && (call.getOperator().equals(Operators.CAST)
                    ? SqlTypeUtil.isCharacter(call.getOperands().getLast().getType())
                    : call.getOperator().equals(Operators.DIVIDE)
                        || call.getOperator().equals(Operators.REMAINDER)));
  }

  private Unnested unpadded(RelNode node) {
    Unnested relation = unnest(node);
    return relation.isPadded ? endingInDomain(withDomain(relation)) : relation;
  }

  private Unnested innerJoin(Join join) {
    Unnested left = unpadded(join.getLeft());
    Unnested right = unpadded(join.getRight());
    int width = width(left.rows);
    boolean usesLeftDomain = left.domainAt >= 0 || right.domainAt < 0;
    List<RexNode> columns = concat(left.columns, shift(right.columns, width));
    List<RexNode> conditions =
        concat(
            left.conditions,
            shift(usesLeftDomain ? allConditions(right) : right.conditions, width));
    conditions.addAll(terms(join.getCondition(), columns));
    return new Unnested(
        join(left.rows, right.rows, JoinRelType.INNER, List.of()),
        columns,
        conditions,
        usesLeftDomain ? left.domainAt : width + right.domainAt,
        false);
  }

  private RelNode outerJoin(Join join) {
    int count = outer.size();
    int leftWidth = width(join.getLeft());
    int rightWidth = width(join.getRight());
    boolean padsLeft = join.getJoinType().generatesNullsOnLeft();
    boolean needsBoth = padsLeft || isCorrelated(join.getRight());
    RelNode left = withDomain(unnest(join.getLeft()));
    RelNode right = needsBoth ? withDomain(unnest(join.getRight())) : join.getRight();
    List<RexNode> values = columns(left, leftWidth, count);
    List<RexNode> on =
        needsBoth ? same(values, shift(columns(right, rightWidth, count), width(left))) : List.of();
    List<RexNode> inputs =
        concat(columns(left, 0, leftWidth), shift(columns(right, 0, rightWidth), width(left)));
    on = concat(on, bind(List.of(join.getCondition()), inputs, values));
    RelNode joined = join(left, right, join.getJoinType(), on);
    List<RexNode> output =
        concat(columns(joined, 0, leftWidth), columns(joined, width(left), rightWidth));
    for (int i = 0; i < count; i++) {
      RexNode value = builder.makeInputRef(joined, leftWidth + i);
      if (padsLeft) {
        RexNode other = builder.makeInputRef(joined, width(left) + rightWidth + i);
        value = builder.makeCall(SqlStdOperatorTable.COALESCE, value, other);
      }
      output.add(typed(builder, value, values.get(i).getType()));
    }
    return project(joined, output);
  }

  private Unnested groups(Aggregate aggregate) {
    Unnested input = keyed(unnest(aggregate.getInput()));
    ImmutableBitSet keys = ImmutableBitSet.range(input.columns.size(), width(input.rows));
    RelNode groups =
        aggregate.copy(
            aggregate.getTraitSet(),
            input.rows,
            aggregate.getGroupSet().union(keys),
            ImmutableBitSet.ORDERING.sortedCopy(
                aggregate.getGroupSets().stream().map(keys::union).toList()),
            aggregate.getAggCallList());
    int ownKeys = aggregate.getGroupCount();
    List<AggregateCall> calls = aggregate.getAggCallList();
    List<RexNode> columns =
        concat(
            columns(groups, 0, ownKeys),
            columns(groups, ownKeys + keys.cardinality(), calls.size()));
    boolean isPadded = aggregate.getGroupSets().contains(ImmutableBitSet.of());
    for (int i = 0; isPadded && i < columns.size(); i++) {
      columns.set(
          i, padded((RexInputRef) columns.get(i), i < ownKeys ? null : calls.get(i - ownKeys)));
    }
    return new Unnested(
        groups,
        columns,
        shift(input.conditions, ownKeys - input.columns.size()),
        input.domainAt < 0 ? -1 : ownKeys,
        isPadded);
  }

  /** Reads a column of an aggregation, so that a row of NULLs gives its result for no rows. */
  private RexNode padded(RexInputRef column, @Nullable AggregateCall call) {
    RelDataType type = column.getType();
    RexNode value =
        builder.makeInputRef(
            builder.getTypeFactory().createTypeWithNullability(type, true), column.getIndex());
    if (call == null
        || !Set.of(SqlKind.COUNT, SqlKind.SUM0, SqlKind.GROUPING)
            .contains(call.getAggregation().getKind())) {
      return value;
    }
    boolean isMask = call.getAggregation().getKind() == SqlKind.GROUPING;
    long ofNoRows = isMask ? (1L << call.getArgList().size()) - 1 : 0;
    return builder.makeCall(
        type,
        SqlStdOperatorTable.CASE,
        List.of(
            builder.makeCall(SqlStdOperatorTable.IS_NULL, value),
            builder.makeLiteral(BigDecimal.valueOf(ofNoRows), type),
            typed(builder, value, type)));
  }

  /** Adds the outer values to the partition keys of a projection's window functions. */
  private RelNode windows(Project project) {
    RelNode input = withDomain(unnest(project.getInput()));
    List<RexNode> values = columns(input, width(project.getInput()), outer.size());
    RexShuttle partitioner =
        new RexShuttle() {
          @Override
          public RexWindow visitWindow(RexWindow window) {
            return builder.makeWindow(
                concat(window.partitionKeys, values),
                window.orderKeys,
                window.getLowerBound(),
                window.getUpperBound(),
                window.isRows(),
                window.getExclude());
          }
        };
    List<RexNode> columns = bind(project.getProjects(), columns(input), values);
    return project(input, concat(partitioner.apply(columns), values));
  }

  /** Applies a LIMIT and OFFSET to the rows for each outer value, by numbering them. */
  private RelNode sort(Sort sort) {
    RelNode input = withDomain(unnest(sort.getInput()));
    if (sort.offset == null && sort.fetch == null) {
      return sort.copy(sort.getTraitSet(), List.of(input));
    }
    RelBuilder window = RelFactories.LOGICAL_BUILDER.create(input.getCluster(), null).push(input);
    RexNode rowNumber =
        window
            .aggregateCall(SqlStdOperatorTable.ROW_NUMBER)
            .over()
            .partitionBy(columns(input, width(sort), outer.size()))
            .orderBy(window.fields(sort.getCollation()))
            .toRex();
    RelNode numbered = new Barrier(project(input, concat(columns(input), List.of(rowNumber))));
    RexNode number = builder.makeInputRef(numbered, width(input));
    List<RexNode> terms = new ArrayList<>();
    if (sort.offset != null) {
      terms.add(builder.makeCall(SqlStdOperatorTable.GREATER_THAN, number, sort.offset));
      number = builder.makeCall(SqlStdOperatorTable.MINUS, number, sort.offset);
    }
    if (sort.fetch != null) {
      terms.add(builder.makeCall(SqlStdOperatorTable.LESS_THAN_OR_EQUAL, number, sort.fetch));
    }
    return project(filter(numbered, terms), columns(input));
  }

  // ---- keeping the rows for different outer rows apart

  /**
   * Computes what has been put off. The rows of the result have the relation's columns, followed by
   * keys. Its conditions concern only the keys, and an outer row matches only one value of them.
   */
  Unnested keyed(Unnested relation) {
    // An expression that may fail must be computed only for the rows that an outer row asks for.
    if (relation.isPadded
        || relation.domainAt >= 0
        || !relation.columns.stream().allMatch(e -> cannotFail(e) && !isCorrelated(e))) {
      return endingInDomain(withDomain(relation));
    }
    List<RexNode> columns = new ArrayList<>(relation.columns);
    List<RexNode> local = new ArrayList<>();
    List<RexNode> conditions = new ArrayList<>();
    for (RexNode term : relation.conditions) {
      if (!isCorrelated(term)) {
        local.add(term);
        continue;
      }
      int side = keySide(term);
      if (side < 0) {
        return endingInDomain(withDomain(relation));
      }
      RexCall equality = (RexCall) term;
      List<RexNode> operands = CharValues.operands(equality);
      RexNode key = operands.get(side);
      conditions.add(
          builder.makeCall(
              equality.getOperator(),
              builder.makeInputRef(key.getType(), columns.size()),
              operands.get(1 - side)));
      columns.add(key);
    }
    RelNode rows = project(filter(relation.rows, local), columns);
    return new Unnested(rows, columns(rows, 0, relation.columns.size()), conditions, -1, false);
  }

  /** Returns the operand that a term equates with an outer value, or -1 for any other term. */
  private int keySide(RexNode term) {
    if (!term.isA(Set.of(SqlKind.EQUALS, SqlKind.IS_NOT_DISTINCT_FROM))) {
      return -1;
    }
    List<RexNode> operands = CharValues.operands((RexCall) term);
    int side = isCorrelated(operands.getFirst()) ? 1 : 0;
    RexNode key = operands.get(side);
    RexNode value = operands.get(1 - side);
    // A comparison that rounds or trims the key could match several of its values.
    boolean isExact =
        key.getType().getSqlTypeName() == value.getType().getSqlTypeName()
            || (SqlTypeUtil.isIntType(key.getType()) && SqlTypeUtil.isIntType(value.getType()));
    return isExact
            && !CharValues.becomesChar(key, value)
            && !isCorrelated(key)
            && cannotFail(value)
            && !RexUtil.containsInputRef(value)
        ? side
        : -1;
  }

  /** Whether an expression is a column or a constant, perhaps in a wider type. */
  static boolean cannotFail(RexNode expression) {
    return !(expression instanceof RexCall call)
        || (call.isA(SqlKind.CAST) && cannotFail(call.getOperands().getFirst()));
  }

  /** Returns a relation's columns, followed by the outer values, for all values of the domain. */
  private RelNode withDomain(Unnested relation) {
    int count = outer.size();
    RelNode rows = relation.rows;
    if (relation.isPadded) {
      List<RexNode> values = columns(domain);
      List<RexNode> on = bind(allConditions(relation), shift(columns(rows), count), values);
      RelNode joined = join(domain, rows, JoinRelType.LEFT, on);
      List<RexNode> columns = bind(relation.columns, columns(joined, count, width(rows)), values);
      return project(joined, concat(columns, values));
    }
    boolean hasDomain = relation.domainAt >= 0;
    RelNode joined = hasDomain ? rows : join(rows, domain, JoinRelType.INNER, List.of());
    List<RexNode> values = columns(joined, hasDomain ? relation.domainAt : width(rows), count);
    return project(
        filter(joined, bind(relation.conditions, columns(rows), values)),
        concat(bind(relation.columns, columns(rows), values), values));
  }

  private Unnested endingInDomain(RelNode rows) {
    int width = width(rows) - outer.size();
    return new Unnested(rows, columns(rows, 0, width), List.of(), width, false);
  }

  // ---- expressions

  private boolean isCorrelated(RexNode expression) {
    return Algebra.contains(expression, part -> outer.indexOf(part) >= 0);
  }

  private boolean isCorrelated(RelNode node) {
    Boolean known = correlated.get(node);
    if (known == null) {
      known =
          Algebra.contains(node, part -> outer.indexOf(part) >= 0)
              || node.getInputs().stream().anyMatch(this::isCorrelated);
      correlated.put(node, known);
    }
    return known;
  }

  private List<RexNode> same(List<RexNode> left, List<RexNode> right) {
    List<RexNode> terms = new ArrayList<>();
    for (int i = 0; i < left.size(); i++) {
      terms.add(
          builder.makeCall(SqlStdOperatorTable.IS_NOT_DISTINCT_FROM, left.get(i), right.get(i)));
    }
    return terms;
  }

  /** Returns the terms of a condition over the given columns. */
  private List<RexNode> terms(RexNode condition, List<RexNode> columns) {
    List<RexNode> terms = new ArrayList<>(RelOptUtil.conjunctions(condition));
    // Calcite has turned IS NOT DISTINCT FROM into an OR, which cannot be a key.
    terms.replaceAll(
        term ->
            term instanceof RexCall call
                ? RelOptUtil.collapseExpandedIsNotDistinctFromExpr(call, builder)
                : term);
    return bind(terms, columns, parameters);
  }

  /** Replaces the columns and the outer values in expressions. */
  private List<RexNode> bind(List<RexNode> all, List<RexNode> columns, List<RexNode> values) {
    return new RexShuttle() {
      @Override
      public RexNode visitInputRef(RexInputRef column) {
        return typed(builder, columns.get(column.getIndex()), column.getType());
      }

      @Override
      public RexNode visitDynamicParam(RexDynamicParam parameter) {
        int index = outer.indexOf(parameter);
        return index < 0 ? parameter : typed(builder, values.get(index), parameter.getType());
      }
    }.visitList(all);
  }
}
