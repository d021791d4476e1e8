package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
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
final class Pipeline {
  /**
   * The maximum number of rows that joins may produce from one input row. It is limited because a
   * launch has at least one tile of rows, and cannot be cancelled.
   */
  static final int MATCHES_MAX = 1024;

  /**
   * The maximum {@link Rewriter#size size} of an expression that is merged from nested projections.
   * So it is no deeper than one that SQL accepts.
   */
  private static final int MERGED_MAX = 250;

  /** Computes the rows of a join's build side. */
  interface Executor {
    Result execute(Plan plan);
  }

  /** A filter or join probe that is applied to each row. */
  sealed interface Step {}

  record Condition(Expression expression) implements Step {}

  record Probe(JoinTable table, List<Expression> keys) implements Step {}

  /**
   * The rows of a join's build side, after a row 0 that is all NULL.
   *
   * @param first the number of its first source column
   */
  private record Build(JoinKind kind, int first, List<Vector> columns) {}

  private final Executor executor;
  private final Budget memory;
  private final Scan scan;
  private final List<RowGroup> rowGroups;
  private final Map<Integer, ColumnSource> known = new HashMap<>();
  private final Map<Expression, Lookup> lookups = new HashMap<>();
  private final List<Step> steps = new ArrayList<>();
  private final List<Build> builds = new ArrayList<>();
  private final List<Expression> columns;
  private int sources;
  private long matchesMax = 1;

  Pipeline(Plan plan, Executor executor, Budget memory) throws UnsupportedException {
    this.executor = executor;
    this.memory = memory;
    scan = scan(plan);
    sources = scan.schema().columns().size();
    if (scan.table().snapshot().schema().version() != scan.schema().version()) {
      throw new UnsupportedException("a schema that has changed");
    }
    rowGroups = CpuEngine.groupsToScan(scan);
    columns = flatten(plan);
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

  /** Returns the row groups that neither their bounds nor an index rule out. */
  List<RowGroup> rowGroups() {
    return rowGroups;
  }

  long rows() {
    return rowGroups.stream().mapToLong(RowGroup::live).sum();
  }

  /** Returns the maximum number of rows that the joins make of one row. */
  long matchesMax() {
    return matchesMax;
  }

  /** Returns the maximum number of rows that the pipeline yields. */
  long rowsMax() {
    return rows() * matchesMax;
  }

  /** Returns the bits that a row's number needs. Fails if it would not fit into an int. */
  int rowBits() throws UnsupportedException {
    long numbers = (long) rowGroups.size() * RowGroup.ROWS;
    if (numbers > Integer.MAX_VALUE) {
      throw new UnsupportedException("too many row groups");
    }
    return Long.SIZE - Long.numberOfLeadingZeros(numbers | 1);
  }

  List<Step> steps() {
    return steps;
  }

  /**
   * Rewrites an expression over the plan's output columns in terms of the columns of the scanned
   * table and the build sides.
   */
  Expression resolve(Expression e) throws UnsupportedException {
    return resolve(e, columns);
  }

  /** Each of several nested projections can double an expression, so its size is checked first. */
  private static Expression resolve(Expression e, List<Expression> columns)
      throws UnsupportedException {
    if (e instanceof Input input) {
      return columns.get(input.column());
    }
    int size = Rewriter.size(e);
    for (int input : Rewriter.inputs(e).toIntArray()) {
      int growth = Rewriter.size(columns.get(input)) - 1;
      size += growth;
      if (growth > 0 && size > MERGED_MAX) {
        throw new UnsupportedException("nested expressions of more than %d parts", MERGED_MAX);
      }
    }
    return Rewriter.fold(Rewriter.substitute(e, columns));
  }

  private static List<Expression> resolve(List<Expression> all, List<Expression> columns)
      throws UnsupportedException {
    List<Expression> resolved = new ArrayList<>();
    for (Expression e : all) {
      resolved.add(resolve(e, columns));
    }
    return resolved;
  }

  private List<Expression> flatten(Plan plan) throws UnsupportedException {
    return switch (plan) {
      case Filter filter -> {
        List<Expression> below = flatten(filter.input());
        steps.add(new Condition(resolve(filter.condition(), below)));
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
    if (join.leftKeys().isEmpty()) {
      throw new UnsupportedException("a join without keys");
    }
    if (join.kind() != JoinKind.INNER && !isPlain) {
      throw new UnsupportedException("a %s join with a condition", join.kind());
    }
    Plan right = join.right();
    int width = right.fields().size();
    List<Vector> rows = rows(right, join.rightKeys());
    JoinTable table = new JoinTable(join.kind(), rows.subList(width, rows.size()), memory);
    matchesMax *= table.matchesMax();
    if (matchesMax > MATCHES_MAX) {
      throw new UnsupportedException("joins that may find %d matches for a row", matchesMax);
    }
    builds.add(new Build(join.kind(), sources, rows));
    steps.add(new Probe(table, resolve(join.leftKeys(), left)));
    List<Expression> both = new ArrayList<>(left);
    for (int i = 0; i < width && hasRight; i++) {
      both.add(new Input(sources++, right.fields().get(i).type()));
    }
    if (!isPlain) {
      steps.add(new Condition(resolve(join.condition(), both)));
    }
    return both;
  }

  /**
   * Computes the build-side rows whose join keys are not NULL, with the keys appended as extra
   * columns. A row of NULLs comes first.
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
    columns.forEach(ColumnBuilder::appendNull);
    for (Result.Page page : result.pages()) {
      for (int i = 0; i < columns.size(); i++) {
        columns.get(i).append(page.columns().get(i));
      }
    }
    return columns.stream().map(ColumnBuilder::view).toList();
  }

  /** Returns the index of the join whose build side has a source column, or -1 for the table. */
  int joinOf(int column) {
    int join = builds.size() - 1;
    while (join >= 0 && builds.get(join).first > column) {
      join--;
    }
    return join;
  }

  /** Precomputes an expression over one column of the table, or over one join's build side. */
  Lookup lookup(Expression e) throws UnsupportedException {
    Lookup lookup = lookups.get(e);
    if (lookup == null) {
      int[] inputs = Rewriter.inputs(e).intStream().distinct().sorted().toArray();
      int join = inputs.length == 0 ? -1 : joinOf(inputs[0]);
      if (join >= 0 && join == joinOf(inputs[inputs.length - 1])) {
        Build build = builds.get(join);
        Expression ofBuild = Rewriter.shift(e, -build.first);
        lookup = Lookup.ofRows(ofBuild, build.columns, build.kind == JoinKind.LEFT, memory);
      } else if (inputs.length == 1) {
        lookup = Lookup.ofColumn(e, source(inputs[0]), rows(), memory);
      } else {
        throw new UnsupportedException("a function of %d columns", inputs.length);
      }
      lookups.put(e, lookup);
    }
    return lookup;
  }

  /** Returns a column of the table. */
  ColumnSource source(int column) throws UnsupportedException {
    ColumnSource source = known.get(column);
    if (source == null) {
      source = read(scan.schema().columns().get(column));
      known.put(column, source);
    }
    return source;
  }

  private ColumnSource read(Column column) throws UnsupportedException {
    List<Layout> layouts = new ArrayList<>();
    for (RowGroup group : rowGroups) {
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
    return ColumnSource.of(column.type(), layouts);
  }
}
