package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.migration.FirstDialect;
import io.hydrion.module.table.migration.SecondDialect;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.ScanUsage;
import io.hydrion.module.table.service.LiveTable.Copy;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.module.table.sql.text.Description;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceText;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Plans the SQL of one command, with its views and table functions. The handler creates it, and a
 * query thread uses it.
 */
final class SqlScope {
  /*
   * The planner knows only tables, so a view or a function is given to it as an empty table with the
   * right columns. In the resulting plan, plan() replaces each view by the plan of its own query.
   * Once the whole plan shows what is needed of each function, load() puts the live data in.
   *
   * A view's query may depend on the order of columns, as SELECT * in a UNION does. So the planner
   * is shown the relations behind a view with the columns that they had at CREATE VIEW.
   *
   * Live rows pass through the plan in batches. Copied into a table first, a preview of a million
   * hashes took 1.4 s, and did not fit into a container of 512 MB.
   */

  /**
   * The limits on a plan with views. Plans are traversed recursively. A shared subplan counts for
   * each of its uses.
   */
  private static final int DEPTH_MAX = 250;

  private static final int OPERATORS_MAX = 5000;

  private final Dependencies dependencies;
  private final Query query;
  private final GpuEngine gpu;
  private final SourceIsolation isolation;
  private final KeyTables keyTables;

  /** Whether the tables are those of an SQL transaction, which must not be looked up again. */
  private final boolean arePrivate;

  private final Map<String, LiveSource> sources = new HashMap<>();
  private final Map<List<?>, LiveTable> liveTables = new HashMap<>();
  private final Map<String, Plan> viewPlans = new HashMap<>();
  private final Set<String> startedViews = new HashSet<>();

  /** Checks that the client may read the views, the tables behind them, and the live data. */
  SqlScope(
      TableService service, Workspace workspace, Request request, String statement, Query query) {
    gpu = service.gpu();
    this.query = query;
    isolation = service.sources.newIsolation(request);
    keyTables = new KeyTables(request, isolation);
    arePrivate = !workspace.isShared();
    // Only INSERT with VALUES can be longer than a query. Scanning it would stall the event loop.
    String scanned = statement.length() > SourceText.LENGTH_MAX ? "" : statement;
    dependencies = new Dependencies(name -> workspace.view(request, name), scanned);
    dependencies.authorize(request);
    dependencies.calls.forEach(
        call ->
            sources.computeIfAbsent(
                call.function(), any -> service.sources.open(request, call, isolation)));
  }

  /** Returns the parser for the expressions of the command's stages. */
  ExpressionParser expressions() {
    return ExpressionParser.of(query.now(), query.budget());
  }

  /** Whether the statement reads a table or view, directly or not. */
  boolean reads(String name) {
    return dependencies.views.containsKey(name) || dependencies.tables.contains(name);
  }

  /**
   * Plans the statement, or a query within it. Pass the plan to {@link #run}.
   *
   * @param tables the tables at the command's keys
   */
  Plan plan(String text, List<Scan> tables, Parameters parameters) {
    if (dependencies.views.isEmpty() && sources.isEmpty()) {
      return Sql.plan(text, tables, parameters, query.now(), query.budget());
    }
    if (!arePrivate) {
      keyTables.add(tables);
    }
    Set<String> missing = new LinkedHashSet<>(dependencies.tablesOfViews);
    tables.forEach(table -> missing.remove(table.name()));
    if (!missing.isEmpty()) {
      throw SqlState.UNDEFINED_TABLE.error(
          "the tables behind a view must be among the keys of the query: '%s'",
          String.join("', '", missing));
    }
    return plan(text, tables, tables, parameters, null);
  }

  /**
   * Plans SQL that can name the {@code visible} ones of the command's tables.
   *
   * @param owner the saved view whose query this is, or null
   */
  private Plan plan(
      String text,
      List<Scan> visible,
      List<Scan> tables,
      Parameters parameters,
      @Nullable View owner) {
    List<Scan> scans = new ArrayList<>(visible);
    Map<Table, Plan> replacements = new HashMap<>();
    for (String name : Dependencies.names(text)) {
      View view = dependencies.views.get(name);
      if (view != null) {
        scans.add(new Scan(name, Table.empty(view.schema())));
        replacements.put(scans.getLast().table(), planView(view, tables, parameters));
      }
    }
    Map<Table, Scan> altered = owner == null ? Map.of() : showAsSaved(scans, owner);
    Iterator<String> unusedNames =
        Stream.iterate(1, n -> n + 1)
            .map(n -> "#" + n)
            .filter(name -> !text.contains(name + '"'))
            .iterator();
    String plain =
        SourceCall.replaceAll(
            text,
            call -> {
              Scan live = liveTable(call).placeholder;
              scans.add(new Scan(unusedNames.next(), live.table()));
              replacements.put(live.table(), live);
              return call.asTable(scans.getLast().name());
            });
    Function<String, Plan> planner =
        select -> {
          Plan planned = Sql.plan(select, scans, parameters, query.now(), query.budget());
          Plan plan = replace(readAltered(planned, altered), replacements);
          countOperators(plan, 1);
          return plan;
        };
    Description description = Description.of(plain);
    return description == null ? planner.apply(plain) : description.plan(scans, planner);
  }

  /**
   * Replaces the relations whose columns have changed since CREATE VIEW by empty tables with their
   * saved columns. Returns the replaced relations by those tables.
   */
  private static Map<Table, Scan> showAsSaved(List<Scan> scans, View view) {
    Map<Table, Scan> altered = new HashMap<>();
    scans.replaceAll(
        scan -> {
          if (view.columnsOf(scan.name()).equals(declared(scan))) {
            return scan;
          }
          Table saved = Table.empty(view.schemaOf(scan.name()));
          altered.put(saved, scan);
          return new Scan(scan.name(), saved);
        });
    return altered;
  }

  /** Makes a plan read the relations that {@link #showAsSaved} has replaced, by column name. */
  private static Plan readAltered(Plan plan, Map<Table, Scan> altered) {
    if (altered.isEmpty()) {
      return plan;
    }
    Map<Table, ScanUsage> usages = ScanUsage.of(plan);
    return plan.replaceScans(
        saved -> {
          Scan current = altered.get(saved.table());
          if (current == null) {
            return saved;
          }
          BitSet used = Objects.requireNonNull(usages.get(saved.table())).columns();
          return select(current, "'" + current.name() + "'", declared(saved), used::get);
        });
  }

  /** Returns the definition of a new view. */
  View define(int database, String name, String select, List<Scan> tables, Parameters session) {
    String text = withDeclaredColumns(select);
    Map<String, List<Field>> columns = new LinkedHashMap<>();
    columns.put(name, planDefinition(text, tables, null, session).fields());
    for (String relation : Dependencies.names(text)) {
      View view = dependencies.views.get(relation);
      if (view != null) {
        columns.put(relation, view.columnsOf(relation));
      }
    }
    named(text, tables).forEach(table -> columns.put(table.name(), declared(table)));
    return View.of(database, name, text, columns);
  }

  /**
   * Plans a view's query, which sees only the tables that it names exactly, whatever other keys the
   * command has.
   */
  private Plan planDefinition(
      String text, List<Scan> tables, @Nullable View owner, Parameters outer) {
    return plan(text, named(text, tables), tables, outer.forView(owner == null), owner);
  }

  private static List<Scan> named(String text, List<Scan> tables) {
    Set<String> names = Set.copyOf(Dependencies.names(text));
    return tables.stream().filter(table -> names.contains(table.name())).toList();
  }

  private Plan planView(View view, List<Scan> tables, Parameters parameters) {
    Plan plan = viewPlans.get(view.name());
    if (plan != null) {
      return plan;
    } else if (!startedViews.add(view.name())) {
      throw readsItself(view.name());
    }
    try {
      Plan rows = planInItsDialect(view, tables, parameters);
      plan = select(rows, "the query", view.columnsOf(view.name()), column -> true).share();
    } catch (TableException e) {
      throw e.withMessage("in view '%s': %s", view.name(), String.valueOf(e.getMessage()));
    }
    viewPlans.put(view.name(), plan);
    return plan;
  }

  private Plan planInItsDialect(View view, List<Scan> tables, Parameters reader) {
    String text = view.query();
    int version = view.version();
    if (version != View.FORMAT.current()) {
      // The views behind this one have their own dialects, and get the reader's settings.
      Dependencies.names(text).stream()
          .flatMap(name -> Stream.ofNullable(dependencies.views.get(name)))
          .forEach(inner -> planView(inner, tables, reader));
      BiFunction<String, Parameters, Plan> planner =
          (select, settings) -> plan(select, named(text, tables), tables, settings, view);
      List<Field> saved = view.columnsOf(view.name());
      if (version == FirstDialect.VERSION || FirstDialect.isEvident(text, saved, planner)) {
        return FirstDialect.plan(text, saved, planner);
      }
      return SecondDialect.plan(text, saved, reader, planner);
    }
    return planDefinition(text, tables, view, reader);
  }

  static TableException readsItself(String view) {
    return SqlState.INVALID_OBJECT_DEFINITION.error("the view '%s' can't read itself", view);
  }

  /**
   * Selects saved columns from a plan by their names and types. Those that are not used are NULL.
   *
   * @param subject names the plan in the error for a missing column
   */
  private static Plan select(Plan plan, String subject, List<Field> saved, IntPredicate isUsed) {
    List<Field> fields = declared(plan);
    List<Expression> values = new ArrayList<>();
    for (Field column : saved) {
      // A TEXT or VARCHAR may since have become the other, or a CHAR(n), whose values are trimmed.
      Field wanted = new Field(column.name(), column.type(), column.paddedType());
      int position =
          IntStream.range(0, fields.size())
              .filter(i -> fields.get(i).equals(column) || asText(fields.get(i)).equals(wanted))
              .findFirst()
              .orElse(-1);
      int withZone = fields.indexOf(new Field(column.name(), Type.TIMESTAMPTZ));
      if (!isUsed.test(values.size())) {
        values.add(new Expression.Literal(column.type(), null));
      } else if (position >= 0) {
        values.add(new Expression.Input(position, column.type()));
      } else if (withZone >= 0 && column.type().equals(Type.TIMESTAMP)) {
        // This undoes TABLE.ALTER's conversion, which takes a TIMESTAMP for a time in UTC.
        values.add(SqlCasts.toLocal(plan.column(withZone), ZoneOffset.UTC));
      } else {
        throw SqlState.INVALID_OBJECT_DEFINITION.error(
            "%s no longer has a column '%s' of type %s; restore it, or use CREATE OR REPLACE VIEW",
            subject, column.name(), column.typeName());
      }
    }
    return new Plan.Project(plan, values, saved.stream().map(Field::name).toList());
  }

  /** Returns the columns of a relation, with their CHAR types. */
  private static List<Field> declared(Plan plan) {
    return plan instanceof Scan scan
        ? scan.schema().columns().stream().map(Field::of).toList()
        : plan.fields();
  }

  private static Field asText(Field field) {
    return field.charType() == null || field.charType().equals(CharType.RAGGED)
        ? field
        : new Field(field.name(), field.type());
  }

  private static int countOperators(Plan plan, int depth) {
    if (plan instanceof Plan.Shared shared) {
      return countOperators(shared.input(), depth);
    }
    int count = 1;
    for (Plan input : plan.inputs()) {
      count += countOperators(input, depth + 1);
      if (count > OPERATORS_MAX || depth > DEPTH_MAX) {
        throw TableException.invalid("the statement is too complex with its views");
      }
    }
    return count;
  }

  private static Plan replace(Plan plan, Map<Table, Plan> replacements) {
    return plan.replaceScans(scan -> replacements.getOrDefault(scan.table(), scan));
  }

  /**
   * Returns a plan as text, with the device of each operator.
   *
   * @param analyzes whether to load and run the plan, and to add the times
   */
  String explain(Plan plan, GpuEngine.Choice device, boolean analyzes) {
    Function<Plan, String> explain = it -> gpu.explain(it, query, device, analyzes);
    return analyzes ? run(plan, explain) : explain.apply(plan);
  }

  // ---- live data

  private LiveTable liveTable(SourceCall call) {
    return liveTables.computeIfAbsent(
        List.of(call.function(), call.columns()),
        any ->
            new LiveTable(
                call, Objects.requireNonNull(sources.get(call.function())), query.budget()));
  }

  /** Returns a query in which the table functions declare the columns that they have now. */
  private String withDeclaredColumns(String text) {
    return SourceCall.replaceAll(
            text,
            call -> {
              LiveTable table = liveTable(call);
              if (table.lacksColumns) {
                throw TableException.invalid(
                    "nothing matches yet, so declare the columns, as in %s AS t (name TEXT)",
                    call.function());
              }
              return call.withColumns(table.placeholder.schema());
            })
        .strip();
  }

  /**
   * Connects a plan to the live data that it needs, and runs it. If transactions interfere, it runs
   * again on a copy of the rows, so that the locks are held only while they are read.
   */
  <T> T run(Plan plan, Function<Plan, T> engine) {
    if (liveTables.isEmpty()) {
      return engine.apply(plan);
    }
    Map<Table, ScanUsage> usages = ScanUsage.of(plan);
    List<LiveTable> used =
        liveTables.values().stream()
            .filter(table -> usages.containsKey(table.placeholder.table()))
            .toList();
    boolean readsKeys = !used.stream().allMatch(LiveTable::hasEvents);
    if (readsKeys) {
      keyTables.include(plan);
    }
    boolean isCombined = combinesInputs(plan);
    Map<Table, Plan> loaded = new HashMap<>();
    BiConsumer<LiveTable, Boolean> load =
        (table, isLocked) -> {
          Table placeholder = table.placeholder.table();
          Copy copy =
              isLocked || countScans(plan, placeholder, new HashMap<>()) > 1
                  ? Copy.ALWAYS
                  : isCombined ? Copy.IF_FEW : Copy.NEVER;
          ScanUsage usage = Objects.requireNonNull(usages.get(placeholder));
          loaded.put(placeholder, table.load(usage, copy, isolation, query));
        };
    AtomicReference<T> result = new AtomicReference<>();
    Runnable attempt =
        () -> {
          Plan current = readsKeys ? keyTables.refresh(plan) : plan;
          used.forEach(table -> load.accept(table, false));
          result.set(engine.apply(replace(current, loaded)));
        };
    if (isolation.tryRead(query.budget(), isCombined, attempt)) {
      return Objects.requireNonNull(result.get());
    }
    used.stream().filter(LiveTable::hasEvents).forEach(table -> load.accept(table, false));
    AtomicReference<Plan> current = new AtomicReference<>();
    isolation.readLocked(
        () -> {
          current.set(keyTables.refresh(plan));
          used.stream().filter(it -> !it.hasEvents()).forEach(table -> load.accept(table, true));
        });
    return engine.apply(replace(Objects.requireNonNull(current.get()), loaded));
  }

  /** See {@link KeyTables#latestTarget}. */
  @Nullable TableValue latestTarget() {
    return keyTables.latestTarget();
  }

  /**
   * Counts, up to two, how often a plan may scan a table. A shared subplan counts for each use,
   * because the optimizer may compute it again.
   */
  private static int countScans(Plan plan, Table table, Map<Object, Integer> ofShared) {
    if (plan instanceof Scan scan) {
      return scan.table().equals(table) ? 1 : 0;
    } else if (plan instanceof Plan.Shared shared && ofShared.containsKey(shared.id())) {
      return Objects.requireNonNull(ofShared.get(shared.id()));
    }
    int count = 0;
    for (Plan input : plan.inputs()) {
      count = Math.min(2, count + countScans(input, table, ofShared));
    }
    if (plan instanceof Plan.Shared shared) {
      ofShared.put(shared.id(), count);
    }
    return count;
  }

  private static boolean combinesInputs(Plan plan) {
    return plan.nodes().stream().anyMatch(node -> node.inputs().size() > 1);
  }
}
