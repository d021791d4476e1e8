package io.hydrion.module.table.sql;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Frame;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.plan.WindowCall;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.rel.RelCollation;
import org.apache.calcite.rel.RelCollations;
import org.apache.calcite.rel.RelFieldCollation;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.core.Aggregate;
import org.apache.calcite.rel.core.Filter;
import org.apache.calcite.rel.core.Join;
import org.apache.calcite.rel.core.Project;
import org.apache.calcite.rel.core.RepeatUnion;
import org.apache.calcite.rel.core.SetOp;
import org.apache.calcite.rel.core.Sort;
import org.apache.calcite.rel.core.TableFunctionScan;
import org.apache.calcite.rel.core.TableScan;
import org.apache.calcite.rel.core.Union;
import org.apache.calcite.rel.core.Values;
import org.apache.calcite.rel.core.Window;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexLiteral;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexWindowBound;
import org.apache.calcite.rex.RexWindowExclusion;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.util.ImmutableBitSet;

/** Turns Calcite's relational operators into ours. */
final class Relations {
  /** The maximum depth of a plan. It bounds stack use, because plans are traversed recursively. */
  private static final int DEPTH_MAX = 250;

  /**
   * The extra plan depth that translating EXCEPT ALL or INTERSECT ALL adds, beyond the one level of
   * any operator.
   */
  private static final int SET_OPERATION_DEPTH = 7;

  private final Map<String, Plan> tables;
  private final Scalars scalars;
  private final Series series = new Series();
  private final Set<RelNode> repeated;
  private final IdentityHashMap<RelNode, Translated> shared = new IdentityHashMap<>();
  private int depth;

  /** The greatest depth reached within the operator that is being translated. */
  private int deepest;

  /**
   * A shared subplan, with the levels and the rows of series that each use adds to the statement.
   */
  private record Translated(Plan plan, int height, long seriesRows) {}

  /**
   * Creates the translator for one execution of a statement.
   *
   * @param repeated the result of {@link #findRepeated} for the statement
   */
  Relations(Map<String, Plan> tables, Scalars scalars, Set<RelNode> repeated) {
    this.tables = tables;
    this.scalars = scalars;
    this.repeated = repeated;
  }

  /**
   * Finds the operators that have several consumers. Calcite's planner merges equal subplans into
   * one object, so these include the copies that the rewriting of subqueries has made.
   */
  static Set<RelNode> findRepeated(RelNode plan) {
    Set<RelNode> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    Set<RelNode> repeated = Collections.newSetFromMap(new IdentityHashMap<>());
    List<RelNode> pending = new ArrayList<>(List.of(plan));
    while (!pending.isEmpty()) {
      RelNode node = pending.removeLast();
      if (seen.add(node)) {
        pending.addAll(node instanceof WithQuery use ? List.of(use.query) : node.getInputs());
      } else {
        repeated.add(node);
      }
    }
    return repeated;
  }

  Plan translate(RelNode node) {
    Translated known = shared.get(node);
    if (known != null) {
      reach(depth + known.height);
      series.use(known.seriesRows);
      return known.plan;
    }
    long seriesRowsBefore = series.rowsBuilt();
    int deepestBefore = deepest;
    deepest = 0;
    reach(++depth);
    Plan plan = translateNode(node);
    depth--;
    if (repeated.contains(node)) {
      plan = plan.share();
      shared.put(
          node, new Translated(plan, deepest - depth, series.rowsBuilt() - seriesRowsBefore));
    }
    deepest = Math.max(deepest, deepestBefore);
    return plan;
  }

  private void reach(int level) {
    if (level > DEPTH_MAX) {
      throw TableException.invalid("a query can't be deeper than %d operations", DEPTH_MAX);
    }
    deepest = Math.max(deepest, level);
  }

  private Plan translateNode(RelNode node) {
    return switch (node) {
      case TableScan scan ->
          Objects.requireNonNull(tables.get(scan.getTable().getQualifiedName().getLast()));
      case Filter filter -> {
        Plan input = translate(filter.getInput());
        yield new Plan.Filter(input, scalars.translate(filter.getCondition(), input.columns()));
      }
      case Project project -> project(project);
      case Join join -> join(join);
      case Aggregate aggregate -> aggregate(aggregate);
      case Sort sort -> sort(sort);
      case Union union -> union(union);
      case SetOp other when other.all -> exceptOrIntersectAll(other);
      case Values values -> values(values);
      case Window window -> window(window);
      case RandomCalls.Draw draw -> new Plan.RandomColumn(translate(draw.getInput()));
      case WithQuery use -> translate(use.query);
      case Barrier barrier -> translate(barrier.getInput());
      case RepeatUnion unused -> throw Scalars.unsupported("WITH RECURSIVE");
      case TableFunctionScan scan -> series((RexCall) scan.getCall());
      default -> throw Scalars.unsupported(node.getRelTypeName());
    };
  }

  private Plan project(Project project) {
    Plan input = translate(project.getInput());
    List<Expression> columns = new ArrayList<>();
    for (RexNode column : project.getProjects()) {
      columns.add(scalars.translate(column, input.columns()));
    }
    return new Plan.Project(input, columns, project.getRowType().getFieldNames());
  }

  // ---- joins

  private Plan join(Join join) {
    Plan left = translate(join.getLeft());
    Plan right = translate(join.getRight());
    List<Expression> both = new ArrayList<>(left.columns());
    int width = both.size();
    for (int i = 0; i < right.fields().size(); i++) {
      both.add(new Expression.Input(width + i, right.fields().get(i).type()));
    }
    Expression on = scalars.translate(join.getCondition(), both);
    return switch (join.getJoinType()) {
      case INNER -> join(left, right, JoinKind.INNER, on);
      case LEFT -> join(left, right, JoinKind.LEFT, on);
      case SEMI -> join(left, right, JoinKind.SEMI, on);
      case ANTI -> join(left, right, JoinKind.ANTI, on);
      case RIGHT -> right(left, right, JoinKind.LEFT, on);
      case FULL -> full(left.share(), right.share(), on);
      case ASOF, LEFT_ASOF, LEFT_MARK -> throw Scalars.unsupported(join.getJoinType() + " JOIN");
    };
  }

  private static Plan join(Plan left, Plan right, JoinKind kind, Expression on) {
    return new Plan.Join(left, right, kind, List.of(), List.of(), on);
  }

  private static Plan full(Plan left, Plan right, Expression on) {
    return new Plan.Union(
        List.of(join(left, right, JoinKind.LEFT, on), right(left, right, JoinKind.ANTI, on)));
  }

  /**
   * Builds a right outer join or right anti-join by swapping the inputs. The output still has the
   * left columns first.
   */
  private static Plan right(Plan left, Plan right, JoinKind kind, Expression on) {
    int leftWidth = left.fields().size();
    int rightWidth = right.fields().size();
    List<Expression> places = new ArrayList<>();
    List<Expression> columns = new ArrayList<>();
    for (int i = 0; i < leftWidth; i++) {
      Type type = left.fields().get(i).type();
      places.add(new Expression.Input(rightWidth + i, type));
      columns.add(kind == JoinKind.ANTI ? new Literal(type, null) : places.get(i));
    }
    places.addAll(right.columns());
    columns.addAll(right.columns());
    List<String> names = new ArrayList<>();
    left.fields().forEach(field -> names.add(field.name()));
    right.fields().forEach(field -> names.add(field.name()));
    Plan joined = join(right, left, kind, Rewriter.substitute(on, places));
    return new Plan.Project(joined, columns, names);
  }

  // ---- groups

  private Plan aggregate(Aggregate aggregate) {
    Plan input = translate(aggregate.getInput());
    List<ImmutableBitSet> sets = aggregate.getGroupSets();
    if (sets.size() == 1) {
      return aggregate(aggregate, sets.getFirst(), input);
    }
    Plan rows = input.share();
    return new Plan.Union(sets.stream().map(set -> aggregate(aggregate, set, rows)).toList());
  }

  /** Builds the aggregation for one grouping set. GROUP BY keys outside that set are NULL. */
  private Plan aggregate(Aggregate aggregate, ImmutableBitSet group, Plan input) {
    List<String> names = aggregate.getRowType().getFieldNames();
    List<RelDataType> types = RelOptUtil.getFieldTypeList(aggregate.getInput().getRowType());
    List<Expression> keys = new ArrayList<>();
    List<String> used = new ArrayList<>();
    List<Expression> columns = new ArrayList<>();
    int place = 0;
    for (int column : aggregate.getGroupSet()) {
      Expression key = input.column(column);
      if (group.get(column)) {
        columns.add(new Expression.Input(keys.size(), key.type()));
        keys.add(key);
        used.add(names.get(place));
      } else {
        columns.add(new Literal(key.type(), null));
      }
      place++;
    }
    List<AggregateCall> calls = new ArrayList<>();
    for (var call : aggregate.getAggCallList()) {
      String name = names.get(place++);
      if (call.getAggregation().getKind() == SqlKind.GROUPING) {
        long missing = 0;
        for (int column : call.getArgList()) {
          missing = 2 * missing + (group.get(key(aggregate, column, input)) ? 0 : 1);
        }
        columns.add(Expressions.literal(missing));
        continue;
      }
      // If Calcite has reduced the input to no rows, an aggregate's constant arguments and ordering
      // are lost. They cannot affect the result, so omit them.
      boolean isEmpty = aggregate.getInput() instanceof Values values && values.tuples.isEmpty();
      AggregateCall ours =
          call(
              isEmpty
                      && call.getArgList().size() > 1
                      && !Aggregates.takesPairs(call.getAggregation())
                  ? call.withArgList(call.getArgList().subList(0, 1))
                      .withCollation(RelCollations.EMPTY)
                  : call,
              input,
              types);
      Expression value = new Expression.Input(group.cardinality() + calls.size(), ours.type());
      calls.add(ours);
      used.add(name);
      columns.add(result(call.getAggregation(), call.getType(), ours.arguments(), value));
    }
    Plan.Aggregate exact = new Plan.Aggregate(input, keys, calls, used);
    if (input instanceof Plan.Project project
        && aggregate.getAggCallList().stream().anyMatch(call -> call.hasFilter())) {
      // Compute the arguments inside the aggregates, where FILTER guards them against errors.
      UnaryOperator<Expression> inline = e -> Rewriter.substitute(e, project.expressions());
      exact =
          new Plan.Aggregate(
              project.input(),
              keys.stream().map(inline).toList(),
              calls.stream().map(call -> call.map(inline)).toList(),
              used);
    }
    Plan groups = CharValues.groupTrimmed(exact, group.asList().stream().map(types::get).toList());
    return columns.equals(groups.columns()) ? groups : new Plan.Project(groups, columns, names);
  }

  /**
   * Finds the GROUP BY key that an argument of GROUPING refers to. Calcite fails to match a key
   * that contains a cast.
   */
  private static int key(Aggregate aggregate, int argument, Plan input) {
    if (aggregate.getGroupSet().get(argument)) {
      return argument;
    }
    List<Expression> sources = sources(input);
    List<Integer> keys =
        aggregate.getGroupSet().asList().stream()
            .filter(key -> sources.get(key).equals(sources.get(argument)))
            .toList();
    if (keys.size() != 1) {
      throw TableException.invalid("GROUPING can't take this expression: name it in a subquery");
    }
    return keys.getFirst();
  }

  /**
   * Returns the expressions that compute a plan's output columns if it is a projection, and plain
   * column references otherwise.
   */
  private static List<Expression> sources(Plan input) {
    return input instanceof Plan.Project project ? project.expressions() : input.columns();
  }

  private AggregateCall call(
      org.apache.calcite.rel.core.AggregateCall call, Plan input, List<RelDataType> types) {
    List<Expression> a = new ArrayList<>();
    for (int column : call.getArgList()) {
      a.add(
          CharValues.convert(
              input.column(column), types.get(column), SqlCharType.of(call.getType())));
    }
    List<SortKey> order = keys(call.getCollation(), input, types);
    List<Expression> sources = sources(input);
    if (call.isDistinct()
        && call.getCollation().getKeys().stream()
            .anyMatch(key -> !sources.get(key).equals(sources.get(call.getArgList().getFirst())))) {
      throw TableException.invalid(
          "an aggregate with DISTINCT can only be ordered by its argument");
    }
    if (call.hasFilter()) {
      Expression counted = a.isEmpty() ? Expressions.literal(1) : a.removeFirst();
      a.addFirst(
          Expressions.choose(
              List.of(new Branch(input.column(call.filterArg), counted)),
              new Literal(counted.type(), null)));
    }
    return Aggregates.call(
        call.getAggregation(), a, scalars.isExact(call.getType()), call.isDistinct(), order, input);
  }

  // ---- windows

  /**
   * Translates Calcite's window operator. Each group of calls has its own partition keys, order and
   * frame.
   */
  private Plan window(Window window) {
    Plan plan = translate(window.getInput());
    // Calcite's window calls index into the input columns, followed by the window's constants.
    List<Expression> inputs = new ArrayList<>(plan.columns());
    for (RexLiteral constant : window.constants) {
      inputs.add(Scalars.literal(constant));
    }
    List<String> names = window.getRowType().getFieldNames();
    List<RelDataType> types = RelOptUtil.getFieldTypeList(window.getInput().getRowType());
    List<Expression> columns = new ArrayList<>(plan.columns());
    for (Window.Group group : window.groups) {
      List<Expression> partition = new ArrayList<>();
      group.keys.forEachInt(
          key ->
              partition.add(
                  key < types.size()
                      ? CharValues.asText(inputs.get(key), types.get(key))
                      : inputs.get(key)));
      List<WindowCall> calls = new ArrayList<>();
      int first = columns.size();
      for (Window.RexWinAggCall call : group.aggCalls) {
        WindowCall ours = call(call, group, inputs, plan);
        Expression value = new Expression.Input(columns.size(), ours.type());
        columns.add(result(call.getOperator(), call.getType(), ours.arguments(), value));
        calls.add(ours);
      }
      plan =
          new Plan.Window(
              plan,
              partition,
              keys(group.orderKeys, plan, types),
              calls,
              names.subList(first, columns.size()));
    }
    return columns.equals(plan.columns()) ? plan : new Plan.Project(plan, columns, names);
  }

  private Expression result(
      SqlOperator function, RelDataType type, List<Expression> arguments, Expression value) {
    return scalars.inDialect(
        function, type, List.of(value), a -> Aggregates.result(function, arguments, value));
  }

  private WindowCall call(
      Window.RexWinAggCall call, Window.Group group, List<Expression> inputs, Plan input) {
    List<Expression> a = new ArrayList<>();
    for (RexNode operand : call.getOperands()) {
      a.add(
          CharValues.convert(
              inputs.get(((RexInputRef) operand).getIndex()),
              operand.getType(),
              SqlCharType.of(call.getType())));
    }
    boolean isNth = call.isA(Set.of(SqlKind.FIRST_VALUE, SqlKind.LAST_VALUE, SqlKind.NTH_VALUE));
    if (call.ignoreNulls && !isNth) {
      throw Scalars.unsupported(call + " IGNORE NULLS");
    }
    if (group.exclude != RexWindowExclusion.EXCLUDE_NO_OTHER) {
      throw Scalars.unsupported(group.exclude.toString());
    }
    Frame frame =
        new Frame(
            bound(group.lowerBound, group, inputs, input),
            bound(group.upperBound, group, inputs, input));
    return switch (call.getKind()) {
      case ROW_NUMBER -> WindowCall.Rank.ROW_NUMBER;
      case RANK -> WindowCall.Rank.RANK;
      case DENSE_RANK -> WindowCall.Rank.DENSE_RANK;
      case LAG -> neighbour(call, a, -1);
      case LEAD -> neighbour(call, a, 1);
      case PERCENT_RANK -> WindowCall.Rank.PERCENT_RANK;
      case CUME_DIST -> WindowCall.Rank.CUME_DIST;
      case NTILE -> new WindowCall.Tile(count(a.getFirst(), 1, input));
      case FIRST_VALUE -> new WindowCall.Nth(a.getFirst(), 1, call.ignoreNulls, frame);
      case LAST_VALUE -> new WindowCall.Nth(a.getFirst(), -1, call.ignoreNulls, frame);
      case NTH_VALUE ->
          new WindowCall.Nth(a.getFirst(), count(a.getLast(), 1, input), call.ignoreNulls, frame);
      default ->
          new WindowCall.Running(
              Aggregates.call(
                  call.getOperator(),
                  a,
                  scalars.isExact(call.getType()),
                  call.distinct,
                  List.of(),
                  input),
              frame);
    };
  }

  private static long count(Expression constant, long least, Plan input) {
    if (Aggregates.constant(constant, constant.type(), input).value() instanceof Long n
        && constant.type().scale() == 0
        && n >= least) {
      return n;
    }
    throw TableException.invalid("a count of rows or tiles is a whole number, at least %d", least);
  }

  /** LAG and LEAD, which take a value, a row offset and a default. */
  private WindowCall neighbour(Window.RexWinAggCall call, List<Expression> a, int direction) {
    Expression value = a.getFirst();
    Object distance = 1L;
    if (a.size() > 1) {
      distance =
          a.get(1) instanceof Literal constant && constant.type().scale() == 0
              ? constant.value()
              : null;
    }
    if (!(distance instanceof Long rows) || Math.abs(rows) > Integer.MAX_VALUE) {
      throw Scalars.unsupported(call.toString());
    }
    Expression otherwise = a.size() > 2 ? a.get(2) : new Literal(value.type(), null);
    Type type = Expressions.choose(List.of(new Branch(Expressions.TRUE, value)), otherwise).type();
    return new WindowCall.Neighbour(
        Expressions.cast(value, type), direction * rows, scalars.implicitCast(otherwise, type));
  }

  private Frame.Bound bound(
      RexWindowBound bound, Window.Group group, List<Expression> inputs, Plan input) {
    RexNode offset = bound.getOffset();
    if (offset == null) {
      return bound.isUnbounded()
          ? Frame.Edge.PARTITION
          : group.isRows ? new Frame.Offset(0) : Frame.Edge.PEERS;
    }
    Expression by =
        offset instanceof RexInputRef column
            ? inputs.get(column.getIndex())
            : offset instanceof RexLiteral constant ? Scalars.literal(constant) : null;
    if (!(by instanceof Literal distance)
        || !((distance.value() instanceof byte[] bytes && by.type().isNumeric()
                ? Numerics.decode(bytes)
                : distance.value())
            instanceof Number n)
        || n.doubleValue() < 0) {
      throw TableException.invalid("the bound of a frame is a constant that is not negative");
    }
    if (group.isRows) {
      return new Frame.Offset(count(by, 0, input) * (bound.isPreceding() ? -1 : 1));
    }
    SortKey key = keys(group.orderKeys, input).getFirst();
    by = bound.isPreceding() == key.descending() ? by : Expressions.call(Function.NEGATE, by);
    SqlTypeName unit = offset.getType().getSqlTypeName();
    ZoneId zone = scalars.settings().zone();
    if (key.value().type().equals(Type.TIMESTAMPTZ)
        && !(zone instanceof ZoneOffset)
        && (unit.isYearMonth() || n.longValue() >= Times.DAY_MICROS / 1000)) {
      throw Scalars.unsupported("a frame of days in a time zone whose offset changes");
    }
    Expression limit =
        SqlTypeName.INTERVAL_TYPES.contains(unit)
            ? TimeFunctions.add(unit.isYearMonth() ? "MONTH" : "MILLISECOND", by, key.value(), zone)
            : Expressions.call(Function.ADD, key.value(), by);
    return new Frame.Value(Expressions.cast(key.value(), limit.type()), limit);
  }

  // ---- sorting

  private static List<SortKey> keys(RelCollation collation, Plan plan) {
    List<SortKey> keys = new ArrayList<>();
    for (RelFieldCollation by : collation.getFieldCollations()) {
      boolean descending = by.direction.isDescending();
      boolean nullsFirst =
          by.nullDirection == RelFieldCollation.NullDirection.UNSPECIFIED
              ? descending
              : by.nullDirection == RelFieldCollation.NullDirection.FIRST;
      keys.add(new SortKey(plan.column(by.getFieldIndex()), descending, nullsFirst));
    }
    return keys;
  }

  /** Returns sort keys that ignore the padding of a CHAR. */
  private static List<SortKey> keys(RelCollation collation, Plan plan, List<RelDataType> types) {
    List<SortKey> keys = keys(collation, plan);
    for (int i = 0; i < keys.size(); i++) {
      SortKey key = keys.get(i);
      RelDataType type = types.get(collation.getKeys().get(i));
      keys.set(
          i, new SortKey(CharValues.asText(key.value(), type), key.descending(), key.nullsFirst()));
    }
    return keys;
  }

  private Plan sort(Sort sort) {
    Plan plan = translate(sort.getInput());
    List<SortKey> keys =
        keys(sort.getCollation(), plan, RelOptUtil.getFieldTypeList(sort.getRowType()));
    if (!keys.isEmpty()) {
      plan = new Plan.Sort(plan, keys);
    }
    if (sort.offset == null && sort.fetch == null) {
      return plan;
    }
    return new Plan.Limit(
        plan, scalars.count(sort.offset, 0), scalars.count(sort.fetch, Long.MAX_VALUE));
  }

  // ---- unions and constants

  private Plan union(Union union) {
    Plan all = new Plan.Union(inputs(union));
    return union.all
        ? all
        : CharValues.distinct(all, RelOptUtil.getFieldTypeList(union.getRowType()));
  }

  /**
   * Translates EXCEPT ALL or INTERSECT ALL. It numbers the duplicates of each row within each
   * input, and then counts the inputs that have each numbered duplicate.
   */
  private Plan exceptOrIntersectAll(SetOp operation) {
    if (RelOptUtil.getFieldTypeList(operation.getRowType()).stream()
        .anyMatch(SqlCharType::isRagged)) {
      throw Scalars.unsupported(operation.kind + " ALL of CHAR values with different lengths");
    }
    depth += SET_OPERATION_DEPTH;
    List<Plan> inputs = inputs(operation);
    depth -= SET_OPERATION_DEPTH;
    boolean isExcept = operation.kind == SqlKind.EXCEPT;
    List<Plan> sides =
        isExcept
            ? List.of(
                numbered(inputs.getFirst(), 1),
                numbered(new Plan.Union(inputs.subList(1, inputs.size())), -1))
            : inputs.stream().map(input -> numbered(input, 1)).toList();
    Plan all = new Plan.Union(sides);
    int width = operation.getRowType().getFieldCount();
    AggregateCall sum = AggregateCall.of(AggregateCall.Kind.SUM, all.columns().getLast());
    Plan copies =
        new Plan.Aggregate(all, all.columns().subList(0, width + 1), List.of(sum), names(all));
    Expression wanted = Expressions.literal(isExcept ? 1 : inputs.size());
    Plan kept = new Plan.Filter(copies, Expressions.equal(copies.columns().getLast(), wanted));
    return new Plan.Project(kept, kept.columns().subList(0, width), names(inputs.getFirst()));
  }

  /**
   * Appends two columns for EXCEPT ALL and INTERSECT ALL: each row's number among its duplicates,
   * and a constant weight.
   */
  private static Plan numbered(Plan input, int weight) {
    Plan rows =
        new Plan.Window(
            input,
            input.columns(),
            List.of(),
            List.of(WindowCall.Rank.ROW_NUMBER),
            List.of("copy"));
    List<Expression> columns = new ArrayList<>(rows.columns());
    columns.add(Expressions.literal(weight));
    List<String> names = new ArrayList<>(names(rows));
    names.add("weight");
    return new Plan.Project(rows, columns, names);
  }

  private static List<String> names(Plan plan) {
    return plan.fields().stream().map(Field::name).toList();
  }

  /** The inputs of a set operation, converted to common types. */
  private List<Plan> inputs(SetOp operation) {
    List<Plan> inputs = new ArrayList<>();
    for (RelNode input : operation.getInputs()) {
      inputs.add(translate(input));
    }
    // Find each column's common type across the inputs, by the same rules as for the branches of a
    // CASE.
    List<Type> types = new ArrayList<>();
    for (int i = 0; i < operation.getRowType().getFieldCount(); i++) {
      int column = i;
      List<Branch> branches =
          inputs.stream().map(p -> new Branch(Expressions.TRUE, p.column(column))).toList();
      types.add(Expressions.choose(branches, null).type());
    }
    List<Plan> converted = new ArrayList<>();
    List<RelDataType> common = RelOptUtil.getFieldTypeList(operation.getRowType());
    for (Plan input : inputs) {
      List<RelDataType> own =
          RelOptUtil.getFieldTypeList(operation.getInput(converted.size()).getRowType());
      List<Expression> columns = new ArrayList<>();
      for (int i = 0; i < types.size(); i++) {
        columns.add(
            CharValues.convert(
                Expressions.cast(input.column(i), types.get(i)),
                own.get(i),
                SqlCharType.of(common.get(i))));
      }
      converted.add(new Plan.Project(input, columns, operation.getRowType().getFieldNames()));
    }
    return converted;
  }

  private Plan series(RexCall call) {
    List<Expression> a = new ArrayList<>();
    call.getOperands().forEach(operand -> a.add(scalars.translate(operand, List.of())));
    return series.of(call.getOperator(), a, scalars.settings());
  }

  /** Translates a VALUES list into a scan of a temporary table. */
  private Plan values(Values values) {
    List<String> names = values.getRowType().getFieldNames();
    Schema.Builder schema = Schema.builder();
    List<Type> types = new ArrayList<>();
    for (int i = 0; i < names.size(); i++) {
      int column = i;
      Type type = SqlTypes.of(values.getRowType().getFieldList().get(i).getType());
      boolean hasNumber = values.getTuples().stream().anyMatch(row -> !row.get(column).isNull());
      types.add(type.isDecimal() && hasNumber ? Type.NUMERIC : type);
      schema.nullable("c" + i, types.get(i));
    }
    Rows rows = new Rows(schema.build());
    for (List<RexLiteral> row : values.getTuples()) {
      for (int i = 0; i < types.size(); i++) {
        Literal value =
            (Literal)
                Expressions.cast(
                    scalars.translate(row.get(i), Collections.emptyList()), types.get(i));
        rows.column(i).appendValue(value.value());
      }
    }
    Plan scan = new Plan.Scan("values", Table.empty(rows.schema()).with(rows));
    return new Plan.Project(scan, scan.columns(), names);
  }
}
