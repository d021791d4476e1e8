package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.encoding.Segment;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.gpu.Program.Digit;
import io.hydrion.module.table.gpu.Program.Operation;
import io.hydrion.module.table.gpu.Program.Value;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A table scan with the filters and joins applied to each row, which one GPU kernel pass computes.
 * Its expressions refer to source columns, numbered with the table's columns first, followed by
 * those of the joins' build sides.
 */
final class Pipeline implements Program.Sources {
  /**
   * The maximum number of joins in a GPU pipeline. The kernel keeps the currently matched row of
   * each join.
   */
  private static final int JOINS_MAX = 4;

  /**
   * The maximum number of rows that joins may produce from one input row. It is limited because a
   * running GPU kernel cannot be cancelled.
   */
  static final int MATCHES_MAX = 1024;

  /** Computes the rows of a join's build side. */
  interface Executor {
    Result execute(Plan plan);
  }

  /** A filter or join probe that is applied to each row. */
  private sealed interface Step {}

  private record Condition(Expression expression) implements Step {}

  private record Probe(int join, List<Expression> keys) implements Step {}

  /**
   * The build side of a GPU join.
   *
   * @param keys each row's join key, packed into a non-negative mixed-radix number with one digit
   *     per key column
   */
  record Build(JoinKind kind, List<Digit> digits, long[] keys) {
    boolean keepsAllMatches() {
      return kind == JoinKind.INNER || kind == JoinKind.LEFT;
    }
  }

  private final Executor executor;
  private final Budget memory;
  private final Scan scan;
  private final TableSnapshot snapshot;
  private final Map<Integer, ColumnSource> known = new HashMap<>();
  private final List<Step> steps = new ArrayList<>();
  private final List<Build> builds = new ArrayList<>();
  private final List<Expression> columns;
  private int sources;

  private Pipeline(Plan plan, Executor executor, Budget memory) throws UnsupportedException {
    this.executor = executor;
    this.memory = memory;
    scan = scan(plan);
    snapshot = scan.table().snapshot();
    sources = scan.schema().columns().size();
    if (snapshot.schema().version() != scan.schema().version()) {
      throw new UnsupportedException("a schema that has changed");
    }
    columns = flatten(plan);
  }

  static Pipeline of(Plan plan, Executor executor, Budget memory) throws UnsupportedException {
    return new Pipeline(plan, executor, memory);
  }

  /** The table scan that feeds a plan, which must be a pipeline. */
  static Scan scan(Plan plan) {
    return plan instanceof Scan scan ? scan : scan(plan.inputs().getFirst());
  }

  static boolean isPipeline(Plan plan) {
    boolean isStep = plan instanceof Filter || plan instanceof Project || plan instanceof Join;
    return isStep ? isPipeline(plan.inputs().getFirst()) : plan instanceof Scan;
  }

  static boolean hasJoin(Plan plan) {
    return switch (plan) {
      case Join join -> true;
      case Filter filter -> hasJoin(filter.input());
      case Project project -> hasJoin(project.input());
      default -> false;
    };
  }

  /**
   * Rebuilds a join-free pipeline over a scan of already filtered rows, keeping only its
   * projections.
   */
  static Plan withScan(Plan plan, Scan other) {
    return switch (plan) {
      case Filter filter -> withScan(filter.input(), other);
      case Project project ->
          new Project(withScan(project.input(), other), project.expressions(), project.names());
      default -> other;
    };
  }

  Scan scan() {
    return scan;
  }

  List<RowGroup> rowGroups() {
    return snapshot.groups();
  }

  long rows() {
    return snapshot.rows();
  }

  /**
   * Returns the maximum number of rows that this GPU pipeline's joins may produce. {@link Pass}
   * enforces the limit.
   */
  long rowsMax() {
    return builds.stream().anyMatch(Build::keepsAllMatches)
        ? Math.max(rows(), Math.min(rows() * MATCHES_MAX, Integer.MAX_VALUE))
        : rows();
  }

  /**
   * Returns an upper bound for the table's row numbers. Fails if they would not fit the ints that
   * the EMIT instruction writes.
   */
  long rowNumbers() throws UnsupportedException {
    long numbers = (long) rowGroups().size() * RowGroup.ROWS;
    if (numbers > Integer.MAX_VALUE) {
      throw new UnsupportedException("too many row groups");
    }
    return numbers;
  }

  List<Build> builds() {
    return builds;
  }

  /**
   * Rewrites an expression over the plan's output columns in terms of the columns of the scanned
   * table and the build sides.
   */
  Expression resolve(Expression e) {
    return Rewriter.fold(Rewriter.substitute(e, columns));
  }

  private List<Expression> resolve(List<Expression> all, List<Expression> columns) {
    return all.stream().map(e -> Rewriter.fold(Rewriter.substitute(e, columns))).toList();
  }

  private List<Expression> flatten(Plan plan) throws UnsupportedException {
    return switch (plan) {
      case Filter filter -> {
        List<Expression> below = flatten(filter.input());
        steps.add(new Condition(resolve(List.of(filter.condition()), below).getFirst()));
        yield below;
      }
      case Project project -> resolve(project.expressions(), flatten(project.input()));
      case Join join -> join(join, flatten(join.left()));
      default -> {
        steps.add(new Condition(scan.filter()));
        yield scan.columns();
      }
    };
  }

  private List<Expression> join(Join join, List<Expression> left) throws UnsupportedException {
    boolean hasRight = join.kind() == JoinKind.INNER || join.kind() == JoinKind.LEFT;
    boolean isPlain = join.condition().equals(Expressions.TRUE);
    if (join.leftKeys().isEmpty() || builds.size() == JOINS_MAX) {
      throw new UnsupportedException("a join without keys, or more than %d joins", JOINS_MAX);
    }
    if (join.kind() != JoinKind.INNER && !isPlain) {
      throw new UnsupportedException("a %s join with a condition", join.kind());
    }
    Plan right = join.right();
    int number = builds.size();
    List<Vector> rows = rows(right, join.rightKeys());
    builds.add(build(join.kind(), rows.subList(right.fields().size(), rows.size())));
    steps.add(new Probe(number, resolve(join.leftKeys(), left)));
    List<Expression> both = new ArrayList<>(left);
    for (int i = 0; i < right.fields().size() && hasRight; i++) {
      Type type = right.fields().get(i).type();
      Layout layout = Layout.of(Segment.encode(rows.get(i)));
      if (layout != null) {
        known.put(
            sources, ColumnSource.of(type, number, List.of(layout), join.kind() == JoinKind.LEFT));
      }
      both.add(new Input(sources++, type));
    }
    if (!isPlain) {
      steps.add(new Condition(resolve(List.of(join.condition()), both).getFirst()));
    }
    return both;
  }

  /**
   * Computes the build-side rows whose join keys are not NULL, with the keys appended as extra
   * columns.
   */
  private List<Vector> rows(Plan right, List<Expression> keys) {
    List<Expression> all = new ArrayList<>(right.columns());
    all.addAll(keys);
    List<String> names = new ArrayList<>(right.fields().stream().map(Field::name).toList());
    keys.forEach(key -> names.add(""));
    List<Expression> present =
        keys.stream().map(key -> Expressions.not(Expressions.isNull(key))).toList();
    Result result =
        executor.execute(new Project(new Filter(right, Expressions.and(present)), all, names));
    List<ColumnBuilder> columns =
        all.stream().map(column -> new ColumnBuilder(column.type(), memory)).toList();
    for (Result.Page page : result.pages()) {
      for (int i = 0; i < columns.size(); i++) {
        columns.get(i).append(page.columns().get(i));
      }
    }
    return columns.stream().map(ColumnBuilder::view).toList();
  }

  private static Build build(JoinKind kind, List<Vector> keys) throws UnsupportedException {
    List<Digit> digits = new ArrayList<>();
    long[] numbers = new long[keys.getFirst().size()];
    long size = 1;
    for (Vector key : keys) {
      boolean isFloat = key.type().isFloat();
      if (key.type().storage() == Type.Storage.BYTES) {
        throw new UnsupportedException("a join by texts");
      }
      long[] values = new long[numbers.length];
      long low = Long.MAX_VALUE;
      long high = Long.MIN_VALUE;
      for (int i = 0; i < values.length; i++) {
        values[i] = isFloat ? Doubles.order(key.doubles()[i]) : key.longs()[i];
        low = Math.min(low, values[i]);
        high = Math.max(high, values[i]);
      }
      Digit digit = Program.digit(key.type(), new Value(low, high, false, null));
      for (int i = 0; i < values.length; i++) {
        numbers[i] += (values[i] - digit.low()) * size;
      }
      size = Program.product(size, digit.size());
      digits.add(digit);
    }
    return new Build(kind, digits, numbers);
  }

  /** Emits the GPU instructions for this pipeline's filters and join probes. */
  void compile(Program to) throws UnsupportedException {
    for (Step step : steps) {
      switch (step) {
        case Condition condition -> to.filter(condition.expression);
        case Probe probe -> {
          to.joinKey(probe.keys, builds.get(probe.join).digits);
          to.emit(Operation.PROBE, probe.join, 0);
        }
      }
    }
  }

  @Override
  public Budget memory() {
    return memory;
  }

  @Override
  public ColumnSource get(int column) throws UnsupportedException {
    ColumnSource source = known.get(column);
    if (source == null) {
      if (column >= scan.schema().columns().size()) {
        throw new UnsupportedException("texts of a join that hardly repeat");
      }
      source = read(scan.schema().columns().get(column));
      known.put(column, source);
    }
    return source;
  }

  private ColumnSource read(Column column) throws UnsupportedException {
    List<Layout> layouts = new ArrayList<>();
    for (RowGroup group : snapshot.groups()) {
      int at = group.columns().indexOf(column.id());
      boolean isRetyped =
          !column.retyped().isEmpty() && group.version() < column.retyped().getLast().until();
      if (at < 0 || isRetyped) {
        throw new UnsupportedException("rows from before column '%s' was changed", column.name());
      }
      Layout layout = Layout.of(group.segments().get(at).encoded(column.hasDictionary()));
      if (layout == null) {
        throw new UnsupportedException("texts of column '%s', which hardly repeat", column.name());
      }
      layouts.add(layout);
    }
    return ColumnSource.of(column.type(), -1, layouts, false);
  }
}
