package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.module.table.sql.text.Explanation;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.Placeholders;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Parses the arguments that follow the keys of a TABLE.QUERY: options, and pipeline stages that
 * each consume the previous stage's rows. The stages are resolved later, once the tables' columns
 * are known.
 */
final class TableStages {
  /**
   * The maximum number of stages in a query. It bounds stack depth, because plans are traversed
   * recursively.
   */
  private static final int STAGES_MAX = 100;

  /**
   * The maximum stage count and command size of a query that may be answered inline on the event
   * loop.
   */
  private static final int SHORT_STAGES = 4;

  private static final int SHORT_BYTES = 512;

  private static final long TIMEOUT_MILLIS = 30_000;

  /** A TABLE.QUERY stage, which adds an operator on top of the plan so far. */
  private interface Stage {
    /**
     * Returns the input plan extended by this stage.
     *
     * @param tables the command's tables, by key name
     */
    Plan apply(Plan input, Map<String, Plan> tables, ExpressionParser parser);
  }

  /** An SQL statement whose result is the input of the later stages, instead of the first table. */
  private record Statement(String text, Parameters parameters) {}

  /** An expression, with the optional name of its result column. */
  private record Item(String text, @Nullable String name) {
    Expression of(Plan input, ExpressionParser parser) {
      return parser.read(text, input::column);
    }

    String name(Plan input, Expression e) {
      return name != null
          ? name
          : e instanceof Input column ? input.fields().get(column.column()).name() : text;
    }
  }

  private record Reduction(Kind kind, boolean distinct, Item of) {
    AggregateCall call(Plan input, ExpressionParser parser) {
      boolean rows = of.text.equals("*");
      Expression value = rows ? null : of.of(input, parser);
      if (value != null && value.type().isDecimal() && (kind == Kind.SUM || kind == Kind.AVG)) {
        value = Expressions.cast(value, Type.NUMERIC);
      }
      return new AggregateCall(kind, value, distinct);
    }

    String name() {
      String function = kind + (distinct ? "_distinct" : "");
      return of.name != null ? of.name : Bytes.lower(function) + "(" + of.text + ")";
    }
  }

  private record Order(Item by, boolean descending) {
    SortKey key(Plan input, ExpressionParser parser) {
      Expression value = by.of(input, parser);
      return descending ? SortKey.descending(value) : SortKey.ascending(value);
    }
  }

  private final Request request;
  private @Nullable Statement first;

  /** The SQL statement if it is an EXPLAIN. */
  private @Nullable Explanation explanation;

  private final List<Stage> stages = new ArrayList<>();
  private final GivenOptions given = new GivenOptions();
  private int at;
  private TableReplies.@Nullable Format format;
  private String columnFormats = "";
  private boolean describes;
  private int ticketAt;
  private @Nullable Workspace workspace;
  private boolean explains;
  private boolean analyzes;
  private TimeSettings settings = TimeSettings.DEFAULT;
  private long cursorRows;
  private long timeoutMillis = TIMEOUT_MILLIS;
  private Choice device = Choice.AUTO;

  private TableStages(Request request, int at) {
    this.request = request;
    this.at = at;
  }

  /**
   * Parses all arguments from index {@code at} onward.
   *
   * @throws TableException if they are invalid
   */
  static TableStages parse(Request request, int at) {
    return new TableStages(request, at).parse();
  }

  /** Parses the arguments of TABLE.EXPLAIN, which may include ANALYZE. */
  static TableStages parseExplain(Request request, int at) {
    TableStages all = new TableStages(request, at);
    all.explains = true;
    all.parse();
    if (all.explanation != null) {
      throw Explanation.notAQuery();
    } else if (all.analyzes && all.describes) {
      throw TableException.invalid("DESCRIBE can't be used with ANALYZE");
    }
    return all;
  }

  /** Parses an SQL statement argument, and the stages and options that follow it. */
  static TableStages parseSql(Request request, int at) {
    TableStages all = new TableStages(request, at);
    all.sql();
    return all.parse();
  }

  private TableStages parse() {
    while (at < request.argc()) {
      next();
      if (stages.size() > STAGES_MAX) {
        throw TableException.invalid("a query has at most %d stages", STAGES_MAX);
      }
    }
    return this;
  }

  TableReplies.Encoding format() {
    return new TableReplies.Encoding(
        format == null ? TableReplies.Format.ROWS : format, columnFormats, settings.zone());
  }

  /** Returns the cursor's page size in rows, or 0 if the whole result is returned at once. */
  long cursorRows() {
    return cursorRows;
  }

  /** Whether the command has an SQL statement. */
  boolean hasSql() {
    return first != null;
  }

  /** Returns the command's SQL statement, which must be one that modifies a table or a view. */
  String changeText() {
    if (first == null || !stages.isEmpty() || hasReplyOptions()) {
      throw TableException.invalid("stages, FORMAT and WITHCURSOR go only with a query");
    }
    return first.text;
  }

  /** Returns whether the command has a FORMAT or WITHCURSOR option. */
  boolean hasReplyOptions() {
    return format != null || cursorRows > 0;
  }

  /** Returns whether the command asks for the types of its SQL statement instead of running it. */
  boolean describes() {
    return describes;
  }

  /** Returns the parameters of the SQL statement, which the command must have. */
  Parameters parameters() {
    return Objects.requireNonNull(first).parameters;
  }

  /** Returns whether TABLE.EXPLAIN is to run the query. */
  boolean analyzes() {
    return analyzes;
  }

  /**
   * Returns the device for the result of {@link #plan}. With SQL's EXPLAIN, the option DEVICE is
   * meant for the explained query, and the CPU handles the lines of text.
   */
  Choice device() {
    return explanation == null ? device : Choice.CPU;
  }

  long timeoutMillis() {
    return timeoutMillis;
  }

  /** Creates the command's query, with its timeout. Only the handler may call this. */
  Query newQuery(TableService tables) {
    return tables.query(
        Math.min(timeoutMillis, request.settings().get(TableModule.TABLE_QUERY_TIMEOUT_MAX)));
  }

  /** Returns what the command works on. Only the handler may call this. */
  Workspace workspace(TableService tables) {
    if (workspace == null) {
      workspace = tables.workspace(request, ticketAt);
    }
    return workspace;
  }

  /**
   * Resolves the views and table functions of the SQL statement. Only the handler may call this.
   */
  SqlScope scope(TableService tables, Query query) {
    return new SqlScope(tables, workspace(tables), request, first == null ? "" : first.text, query);
  }

  /**
   * Builds the query plan by applying the stages to the first table, or to the SQL statement's
   * result. For EXPLAIN ANALYZE, this runs the statement's query.
   *
   * @param tables the table scans by key name, in argument order
   */
  Plan plan(Map<String, Plan> tables, SqlScope scope) {
    Plan input = first == null ? firstTable(tables) : planSql(first, scans(tables), scope);
    return apply(input, tables, scope.expressions());
  }

  private Plan planSql(Statement statement, List<Plan.Scan> scans, SqlScope scope) {
    if (explanation == null) {
      return scope.plan(statement.text, scans, statement.parameters);
    }
    Plan explained = scope.plan(explanation.query(), scans, statement.parameters);
    Rows lines = new Rows(Schema.builder().column("plan", Type.TEXT).build());
    if (!describes) {
      String text = scope.explain(explained, device, explanation.analyzes());
      text.lines().forEach(line -> lines.column(0).appendValue(Bytes.utf8(line)));
    }
    return new Plan.Scan("explanation", Table.empty(lines.schema()).with(lines));
  }

  private static Plan firstTable(Map<String, Plan> tables) {
    if (tables.isEmpty()) {
      throw TableException.invalid("only an SQL statement can run without a table");
    }
    return tables.values().iterator().next();
  }

  private Plan apply(Plan input, Map<String, Plan> tables, ExpressionParser parser) {
    Plan plan = input;
    for (Stage stage : stages) {
      plan = stage.apply(plan, tables, parser);
    }
    return plan;
  }

  private static List<Plan.Scan> scans(Map<String, Plan> tables) {
    return tables.values().stream().map(Plan.Scan.class::cast).toList();
  }

  /**
   * Builds the query plan like {@link #plan}, or returns null if planning would take more than
   * microseconds.
   */
  @Nullable Plan planIfShort(Map<String, Plan> tables, Query query) {
    if (explanation != null || stages.size() > SHORT_STAGES || request.byteCount() > SHORT_BYTES) {
      return null;
    }
    Plan input =
        first == null
            ? firstTable(tables)
            : Sql.planIfShort(first.text, scans(tables), first.parameters, query.now());
    ExpressionParser cached =
        new ExpressionParser(
            (text, scans, parameters) -> {
              Plan known = Sql.planIfShort(text, scans, parameters, query.now());
              if (known == null) {
                throw new NotCachedException();
              }
              return known;
            });
    try {
      return input == null ? null : apply(input, tables, cached);
    } catch (NotCachedException e) {
      return null;
    }
  }

  /** Signals that an expression has to be planned, which takes too long for an event loop. */
  private static final class NotCachedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    NotCachedException() {
      super(null, null, false, false);
    }
  }

  private void next() {
    if (first == null && stages.isEmpty() && accept("sql")) {
      sql();
    } else if (accept("filter")) {
      String condition = text();
      stages.add(
          (input, tables, parser) -> new Plan.Filter(input, parser.read(condition, input::column)));
    } else if (accept("project")) {
      project(items());
    } else if (accept("join")) {
      join();
    } else if (accept("groupby")) {
      group();
    } else if (accept("sortby")) {
      sort();
    } else if (accept("limit")) {
      long offset = number(0, Long.MAX_VALUE);
      long count = number(0, Long.MAX_VALUE);
      stages.add((input, tables, parser) -> new Plan.Limit(input, offset, count));
    } else if (accept("distinct")) {
      stages.add((input, tables, parser) -> new Plan.Distinct(input));
    } else if (option("format")) {
      if (accept("arrow")) {
        format = TableReplies.Format.ARROW;
      } else if (accept("csv")) {
        format = TableReplies.Format.CSV;
      } else if (accept("postgres")) {
        format = TableReplies.Format.POSTGRES;
        columnFormats = text();
        if (first != null) {
          first.parameters.keepCharTypes();
        }
      } else if (accept("columns")) {
        format = TableReplies.Format.COLUMNS;
      } else {
        expect("rows");
        format = TableReplies.Format.ROWS;
      }
    } else if (option("withcursor")) {
      expect("count");
      cursorRows = number(1, Integer.MAX_VALUE);
    } else if (option("device")) {
      device = accept("gpu") ? Choice.GPU : accept("cpu") ? Choice.CPU : Choice.AUTO;
      if (device == Choice.AUTO) {
        expect("auto");
      }
    } else if (explains && option("analyze")) {
      analyzes = true;
    } else if (option("timeout")) {
      timeoutMillis = number(1, Long.MAX_VALUE);
    } else {
      throw TableException.invalid("syntax error: '%s' is not a stage", request.text(at, 64));
    }
  }

  /** Reads an SQL statement and its PARAMS values from the arguments. */
  private void sql() {
    String statement = text();
    explanation = Explanation.of(statement);
    List<byte @Nullable []> values = new ArrayList<>();
    for (long n = accept("params") ? number(0, Placeholders.NUMBER_MAX) : 0; n > 0; n--) {
      int value = argument();
      request.budget().reserve(request.length(value));
      values.add(request.copy(value));
    }
    List<Type.@Nullable Kind> types = new ArrayList<>();
    for (boolean hasTypes = accept("types"); types.size() < values.size(); ) {
      types.add(
          !hasTypes || accept("any")
              ? null
              : accept("decimal") ? Type.Kind.DECIMAL : Type.parse(text()).kind());
    }
    for (long n = accept("nulls") ? number(0, values.size()) : 0; n > 0; n--) {
      values.set((int) number(1, values.size()) - 1, null);
    }
    settings =
        new TimeSettings(
            accept("timezone")
                ? TimeZones.ofSetting(TimeZones.settingName(text()))
                : settings.zone(),
            accept("datestyle") ? dateOrder() : settings.order());
    ticketAt = accept("transaction") ? argument() : 0;
    describes = accept("describe");
    first = new Statement(statement, new Parameters(values, types, describes, settings));
  }

  private TimeSettings.DateOrder dateOrder() {
    for (TimeSettings.DateOrder order : TimeSettings.DateOrder.values()) {
      if (accept(order.name())) {
        return order;
      }
    }
    throw TableException.invalid("syntax error: DATESTYLE is MDY, DMY or YMD");
  }

  private void project(List<Item> items) {
    stages.add(
        (input, tables, parser) -> {
          List<Expression> values = items.stream().map(item -> item.of(input, parser)).toList();
          return new Plan.Project(input, values, names(input, items, values));
        });
  }

  private static List<String> names(Plan input, List<Item> items, List<Expression> values) {
    List<String> names = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      names.add(items.get(i).name(input, values.get(i)));
    }
    return names;
  }

  private void join() {
    String name = text();
    String alias = accept("as") ? text() : name;
    Plan.JoinKind kind = Plan.JoinKind.INNER;
    for (Plan.JoinKind other : Plan.JoinKind.values()) {
      if (accept(other.name())) {
        kind = other;
        break;
      }
    }
    expect("on");
    List<String> left = new ArrayList<>();
    List<String> right = new ArrayList<>();
    for (long n = count(1); n > 0; n--) {
      left.add(text());
      right.add(text());
    }
    Plan.JoinKind how = kind;
    stages.add(
        (input, tables, parser) -> {
          Plan table = tables.get(name);
          if (table == null) {
            throw TableException.invalid("'%s' is not among the keys of the query", name);
          }
          Plan renamed = rename(input, table, alias);
          List<String> found =
              right.stream()
                  .map(column -> renamed.fields().get(table.column(column).column()).name())
                  .toList();
          return Plan.Join.on(input, renamed, how, left, found);
        });
  }

  /** Prefixes the alias to the names of a join's right columns that clash with left columns. */
  private static Plan rename(Plan left, Plan right, String alias) {
    List<String> names = new ArrayList<>();
    for (var field : right.fields()) {
      boolean isTaken =
          left.fields().stream().anyMatch(other -> other.name().equalsIgnoreCase(field.name()));
      names.add(isTaken ? alias + "." + field.name() : field.name());
    }
    return new Plan.Project(right, right.columns(), names);
  }

  private void group() {
    List<Item> keys = items();
    List<Reduction> reductions = new ArrayList<>();
    while (accept("reduce")) {
      String function = Bytes.upper(text());
      boolean distinct = function.equals("COUNT_DISTINCT");
      reductions.add(new Reduction(distinct ? Kind.COUNT : kind(function), distinct, item()));
    }
    stages.add(
        (input, tables, parser) -> {
          List<Expression> values = keys.stream().map(item -> item.of(input, parser)).toList();
          List<String> names = new ArrayList<>(names(input, keys, values));
          reductions.forEach(reduction -> names.add(reduction.name()));
          List<AggregateCall> calls = reductions.stream().map(r -> r.call(input, parser)).toList();
          return new Plan.Aggregate(input, values, calls, names);
        });
  }

  private static Kind kind(String function) {
    for (Kind kind : Kind.values()) {
      if (kind.name().equals(function)) {
        return kind;
      }
    }
    throw TableException.invalid(
        "unknown function '%s': there are COUNT, COUNT_DISTINCT, SUM, MIN, MAX, AVG", function);
  }

  private void sort() {
    List<Order> orders = new ArrayList<>();
    for (long n = count(1); n > 0; n--) {
      Item by = new Item(text(), null);
      boolean descending = accept("desc");
      if (!descending) {
        accept("asc");
      }
      orders.add(new Order(by, descending));
    }
    stages.add(
        (input, tables, parser) ->
            new Plan.Sort(input, orders.stream().map(order -> order.key(input, parser)).toList()));
  }

  // ---- arguments

  private boolean accept(String word) {
    boolean is = at < request.argc() && request.is(at, Bytes.lower(word));
    at += is ? 1 : 0;
    return is;
  }

  /** Accepts a word that, unlike a stage, may come only once. */
  private boolean option(String word) {
    boolean is = accept(word);
    if (is) {
      given.add(word);
    }
    return is;
  }

  private void expect(String word) {
    if (!accept(word)) {
      throw TableException.invalid(
          "syntax error: %s is expected, not '%s'",
          Bytes.upper(word), at < request.argc() ? request.text(at, 64) : "");
    }
  }

  private String text() {
    return TableArguments.text(request, argument());
  }

  /** Consumes an argument, and returns its index. */
  private int argument() {
    if (at == request.argc()) {
      throw TableException.invalid("syntax error: an argument is missing");
    }
    return at++;
  }

  private long number(long low, long high) {
    return TableArguments.number(request, at++, low, high);
  }

  /**
   * Parses the count that precedes a list of items. It may not exceed the maximum number of
   * columns.
   */
  private long count(long low) {
    return number(low, Plan.COLUMNS_MAX);
  }

  private List<Item> items() {
    List<Item> items = new ArrayList<>();
    for (long n = count(0); n > 0; n--) {
      items.add(item());
    }
    return items;
  }

  private Item item() {
    String text = text();
    return new Item(text, accept("as") ? text() : null);
  }
}
