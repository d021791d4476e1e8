package io.hydrion.module.table.plan;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** A node of a relational query plan. Its expressions refer to input columns by position. */
public sealed interface Plan {
  /** The maximum number of columns in a relation. */
  int COLUMNS_MAX = 4096;

  /** Throws a {@link TableException} if a relation may not have this many columns. */
  static void checkWidth(int columns) {
    if (columns > COLUMNS_MAX) {
      throw TableException.invalid(
          "a step of a query can't have more than %d columns", COLUMNS_MAX);
    }
  }

  List<Field> fields();

  /** Returns this plan node's input plans. */
  default List<Plan> inputs() {
    return switch (this) {
      case Scan scan -> List.of();
      case ForeignScan scan -> List.of();
      case Filter filter -> List.of(filter.input);
      case Project project -> List.of(project.input);
      case Join join -> List.of(join.left, join.right);
      case Aggregate aggregate -> List.of(aggregate.input);
      case Window window -> List.of(window.input);
      case Sort sort -> List.of(sort.input);
      case Limit limit -> List.of(limit.input);
      case Union union -> union.inputs;
      case RandomColumn random -> List.of(random.input);
      case Distinct distinct -> List.of(distinct.input);
      case Shared shared -> List.of(shared.input);
    };
  }

  /**
   * Returns all nodes of this plan, each after its inputs. Every use of a shared subplan is listed,
   * but its input only before the first.
   */
  default List<Plan> nodes() {
    List<Plan> nodes = new ArrayList<>();
    addNodes(nodes, new HashSet<>());
    return nodes;
  }

  private void addNodes(List<Plan> to, Set<Object> seen) {
    if (!(this instanceof Shared shared) || seen.add(shared.id)) {
      inputs().forEach(input -> input.addNodes(to, seen));
    }
    to.add(this);
  }

  /**
   * Returns a copy of this plan in which each node, after its inputs, is replaced by a plan with
   * the same columns. A shared subplan is rewritten once for all its uses.
   */
  default Plan rewrite(UnaryOperator<Plan> by) {
    return rewrite(by, new HashMap<>());
  }

  private Plan rewrite(UnaryOperator<Plan> by, Map<Object, Plan> done) {
    Plan known = this instanceof Shared shared ? done.get(shared.id) : null;
    if (known != null) {
      return known;
    }
    List<Plan> below = new ArrayList<>();
    for (Plan input : inputs()) {
      below.add(input.rewrite(by, done));
    }
    Plan rewritten = by.apply(withInputs(below));
    if (this instanceof Shared shared) {
      done.put(shared.id, rewritten);
    }
    return rewritten;
  }

  /** Returns a copy of this plan in which each scan is replaced by a plan with the same columns. */
  default Plan replaceScans(Function<Scan, Plan> by) {
    return rewrite(node -> node instanceof Scan scan ? by.apply(scan) : node);
  }

  /** Returns this operator over other inputs, which have the same columns as its own. */
  default Plan withInputs(List<Plan> below) {
    return switch (this) {
      case Scan scan -> scan;
      case ForeignScan scan -> scan;
      case Filter filter -> new Filter(below.getFirst(), filter.condition);
      case Project project ->
          new Project(below.getFirst(), project.expressions, project.names, project.charTypes);
      case Join join ->
          new Join(
              below.getFirst(),
              below.getLast(),
              join.kind,
              join.leftKeys,
              join.rightKeys,
              join.condition);
      case Aggregate groups ->
          new Aggregate(below.getFirst(), groups.keys, groups.calls, groups.names);
      case Window window ->
          new Window(below.getFirst(), window.partition, window.order, window.calls, window.names);
      case Sort sort -> new Sort(below.getFirst(), sort.keys);
      case Limit limit -> new Limit(below.getFirst(), limit.offset, limit.count);
      case Union union -> new Union(below);
      case RandomColumn random -> new RandomColumn(below.getFirst());
      case Distinct distinct -> new Distinct(below.getFirst());
      case Shared shared -> new Shared(below.getFirst(), shared.id);
    };
  }

  /**
   * Returns an equivalent plan that may be used in several places, and has the same rows in each.
   * Projections stay above the {@link Shared} node, so that a use evaluates an expression, which
   * may fail, only for the rows that it needs.
   */
  default Plan share() {
    if (this instanceof Project project) {
      return withInputs(List.of(project.input.share()));
    }
    return this instanceof Shared || inputs().isEmpty() ? this : new Shared(this, new Object());
  }

  /** Finds a column by case-insensitive name; fails when there is none, or more than one. */
  default Input column(String name) {
    List<Field> fields = fields();
    int found = -1;
    for (int i = 0; i < fields.size(); i++) {
      if (fields.get(i).name().equalsIgnoreCase(name)) {
        if (found >= 0) {
          throw TableException.invalid("column '%s' is ambiguous", name);
        }
        found = i;
      }
    }
    if (found < 0) {
      throw SqlState.UNDEFINED_COLUMN.error("there is no column '%s'", name);
    }
    return column(found);
  }

  default Input column(int i) {
    return new Input(i, fields().get(i).type());
  }

  /** Returns a column reference for each of this plan's output columns, in order. */
  default List<Expression> columns() {
    List<Expression> all = new ArrayList<>();
    for (Field field : fields()) {
      all.add(new Input(all.size(), field.type()));
    }
    return all;
  }

  /**
   * The rows of a table.
   *
   * @param schema the table's schema at planning time; execution fails if it has changed
   * @param filter the condition that rows must satisfy
   */
  record Scan(String name, Table table, Schema schema, Expression filter) implements Plan {
    public Scan(String name, Table table) {
      this(name, table, table.schema(), Expressions.TRUE);
    }

    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>(schema.columns().size());
      schema.columns().forEach(column -> fields.add(new Field(column.name(), column.type())));
      return fields;
    }
  }

  /** Rows that are in no table. They are read while the plan runs, and only as far as needed. */
  record ForeignScan(String name, List<Field> fields, Reader reader) implements Plan {
    /** Produces the rows of a foreign scan. */
    @FunctionalInterface
    public interface Reader {
      /**
       * Reads the rows from the start, on the calling thread.
       *
       * @param to receives each batch, which is valid only during the call, and returns whether it
       *     wants more
       */
      void read(Predicate<Rows> to);
    }
  }

  /** The rows for which a condition is true. */
  record Filter(Plan input, Expression condition) implements Plan {
    public Filter {
      Expressions.condition(condition);
    }

    @Override
    public List<Field> fields() {
      return input.fields();
    }
  }

  /**
   * A projection, which computes each output column from an expression.
   *
   * @param charTypes those of a statement's result, by position. The engines ignore them.
   */
  record Project(
      Plan input,
      List<Expression> expressions,
      List<String> names,
      Map<Integer, CharType> charTypes)
      implements Plan {
    public Project(Plan input, List<Expression> expressions, List<String> names) {
      this(input, expressions, names, Map.of());
    }

    public Project {
      expressions = List.copyOf(expressions);
      names = List.copyOf(names);
      checkWidth(names.size());
      if (expressions.size() != names.size()) {
        throw TableException.invalid("%d columns have %d names", expressions.size(), names.size());
      }
    }

    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>();
      for (int i = 0; i < names.size(); i++) {
        fields.add(new Field(names.get(i), expressions.get(i).type(), charTypes.get(i)));
      }
      return fields;
    }
  }

  /** The join types. */
  enum JoinKind {
    /** An inner join: each matching pair of rows, with the left columns first. */
    INNER,
    /** A left outer join: all matching pairs, plus unmatched left rows padded with NULLs. */
    LEFT,
    /** A semi-join: the left rows that have at least one match. */
    SEMI,
    /** An anti-join: the left rows that have no match. */
    ANTI
  }

  /**
   * Pairs of rows whose keys are equal and for which a condition over the columns of both is true.
   * Without keys this is a cross join. A NULL equals nothing.
   */
  record Join(
      Plan left,
      Plan right,
      JoinKind kind,
      List<Expression> leftKeys,
      List<Expression> rightKeys,
      Expression condition)
      implements Plan {
    public Join {
      leftKeys = List.copyOf(leftKeys);
      rightKeys = List.copyOf(rightKeys);
      Expressions.condition(condition);
      checkWidth(left.fields().size() + right.fields().size());
      if (leftKeys.size() != rightKeys.size()) {
        throw TableException.invalid("a join has as many keys on both sides");
      }
      for (int i = 0; i < leftKeys.size(); i++) {
        if (!leftKeys.get(i).type().equals(rightKeys.get(i).type())) {
          throw TableException.invalid(
              "%s and %s can't be joined", leftKeys.get(i).type(), rightKeys.get(i).type());
        }
      }
    }

    /** Joins on columns whose names may differ, adding casts where their types differ. */
    public static Join on(
        Plan left, Plan right, JoinKind kind, List<String> leftNames, List<String> rightNames) {
      List<Expression> leftKeys = new ArrayList<>();
      List<Expression> rightKeys = new ArrayList<>();
      for (int i = 0; i < leftNames.size(); i++) {
        var equal =
            (Expression.Compare)
                Expressions.equal(left.column(leftNames.get(i)), right.column(rightNames.get(i)));
        leftKeys.add(equal.left());
        rightKeys.add(equal.right());
      }
      return new Join(left, right, kind, leftKeys, rightKeys, Expressions.TRUE);
    }

    boolean hasRightColumns() {
      return kind == JoinKind.INNER || kind == JoinKind.LEFT;
    }

    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>(left.fields());
      if (hasRightColumns()) {
        fields.addAll(right.fields());
      }
      return fields;
    }
  }

  /**
   * One row for each group of rows with equal keys, NULLs being equal: first the keys, then the
   * aggregates. Without keys there is exactly one row.
   */
  record Aggregate(Plan input, List<Expression> keys, List<AggregateCall> calls, List<String> names)
      implements Plan {
    public Aggregate {
      keys = List.copyOf(keys);
      calls = List.copyOf(calls);
      names = List.copyOf(names);
      checkWidth(names.size());
      if (keys.size() + calls.size() != names.size()) {
        throw TableException.invalid(
            "%d columns have %d names", keys.size() + calls.size(), names.size());
      }
    }

    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>();
      for (int i = 0; i < names.size(); i++) {
        fields.add(
            new Field(
                names.get(i),
                i < keys.size() ? keys.get(i).type() : calls.get(i - keys.size()).type()));
      }
      return fields;
    }
  }

  /**
   * The input rows, in any order, with appended columns that window functions compute over each
   * ordered partition. The names are those of the new columns.
   */
  record Window(
      Plan input,
      List<Expression> partition,
      List<SortKey> order,
      List<WindowCall> calls,
      List<String> names)
      implements Plan {
    public Window {
      partition = List.copyOf(partition);
      order = List.copyOf(order);
      calls = List.copyOf(calls);
      names = List.copyOf(names);
      checkWidth(input.fields().size() + names.size());
      if (calls.size() != names.size()) {
        throw TableException.invalid("%d columns have %d names", calls.size(), names.size());
      }
    }

    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>(input.fields());
      for (int i = 0; i < names.size(); i++) {
        fields.add(new Field(names.get(i), calls.get(i).type()));
      }
      return fields;
    }
  }

  /** Sorts the input rows. The order of ties is unspecified. */
  record Sort(Plan input, List<SortKey> keys) implements Plan {
    public Sort {
      keys = List.copyOf(keys);
    }

    @Override
    public List<Field> fields() {
      return input.fields();
    }
  }

  /** Applies LIMIT and OFFSET, preserving the order of a sorted input. */
  record Limit(Plan input, long offset, long count) implements Plan {
    public Limit {
      if (offset < 0 || count < 0) {
        throw TableException.invalid("LIMIT and OFFSET can't be negative");
      }
    }

    @Override
    public List<Field> fields() {
      return input.fields();
    }
  }

  /**
   * UNION ALL of inputs with identical column types. The column names come from the first input.
   */
  record Union(List<Plan> inputs) implements Plan {
    public Union {
      inputs = List.copyOf(inputs);
      List<Type> types = types(inputs.getFirst());
      for (Plan input : inputs) {
        if (!types(input).equals(types)) {
          throw TableException.invalid("%s and %s can't be united", types, types(input));
        }
      }
    }

    private static List<Type> types(Plan input) {
      return input.fields().stream().map(Field::type).toList();
    }

    @Override
    public List<Field> fields() {
      return inputs.getFirst().fields();
    }
  }

  /** Removes duplicate rows from its input. */
  record Distinct(Plan input) implements Plan {
    @Override
    public List<Field> fields() {
      return input.fields();
    }
  }

  /**
   * Appends a column of uniform random numbers in [0, 1). Since RANDOM() is a column, every
   * expression is deterministic, and may be folded, copied or moved.
   */
  record RandomColumn(Plan input) implements Plan {
    @Override
    public List<Field> fields() {
      List<Field> fields = new ArrayList<>(input.fields());
      fields.add(new Field("random", Type.F64));
      return fields;
    }
  }

  /**
   * A use of a subplan that is computed once for all nodes with the same id. It yields the input's
   * rows in their order.
   *
   * <p>In an optimized plan, each id has at least two uses. They have the same input object, with
   * the columns that any of them needs.
   *
   * <p>A walk that enters the input at every use takes exponential time if shared subplans are
   * nested. {@link #nodes} and {@link #rewrite} enter it once.
   */
  record Shared(Plan input, Object id) implements Plan {
    @Override
    public List<Field> fields() {
      return input.fields();
    }

    /** Counts the uses of each id in a plan. A use within a shared input counts once. */
    public static Map<Object, Integer> uses(Plan plan) {
      Map<Object, Integer> uses = new HashMap<>();
      for (Plan node : plan.nodes()) {
        if (node instanceof Shared shared) {
          uses.merge(shared.id, 1, Integer::sum);
        }
      }
      return uses;
    }
  }
}
