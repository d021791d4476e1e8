package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.ScanUsage;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.module.table.sql.text.Description;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceText;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Plans the SQL of one command, with its views and table functions (decision 245). The handler
 * creates it, and a query thread uses it.
 */
final class SqlScope {
  /*
   * The planner knows only tables, so a view or a function is given to it as an empty table with the right columns. In the resulting plan, plan() replaces each view by the plan of its own query.
   * Once the whole plan shows what is needed of each function, load() reads the live data.
   */

  /**
   * The limits on a plan with views. Plans are traversed recursively, and a view that uses another
   * twice doubles it.
   */
  private static final int DEPTH_MAX = 250;

  private static final int OPERATORS_MAX = 5000;

  private final Dependencies dependencies;
  private final Query query;
  private final Map<String, LiveSource> sources = new HashMap<>();
  private final Map<List<?>, LiveTable> liveTables = new HashMap<>();
  private final Map<String, Plan> viewPlans = new HashMap<>();
  private final Set<String> startedViews = new HashSet<>();

  /** Checks that the client may read the views, the tables behind them, and the live data. */
  SqlScope(LiveSources live, Request request, String statement, Query query) {
    this.query = query;
    // Only INSERT with VALUES can be longer than a query. Scanning it would stall the event loop.
    String scanned = statement.length() > SourceText.LENGTH_MAX ? "" : statement;
    dependencies = new Dependencies(request.keyspace().catalog(), request.db().index(), scanned);
    dependencies.authorize(request);
    dependencies.calls.forEach(
        call -> sources.computeIfAbsent(call.function(), any -> live.open(request, call)));
  }

  /** Whether the statement reads a table or view, directly or not. */
  boolean reads(String name) {
    return dependencies.views.containsKey(name) || dependencies.tables.contains(name);
  }

  /**
   * Plans the statement, or a query within it. Pass the plan to {@link #load} before running it.
   *
   * @param tables the tables at the command's keys
   */
  Plan plan(String text, List<Scan> tables, Parameters parameters) {
    if (dependencies.views.isEmpty() && sources.isEmpty()) {
      return Sql.plan(text, tables, parameters, query.now(), query.budget());
    }
    Set<String> missing = new LinkedHashSet<>(dependencies.tablesOfViews);
    tables.forEach(table -> missing.remove(table.name()));
    if (!missing.isEmpty()) {
      throw SqlState.UNDEFINED_TABLE.error(
          "the tables behind a view must be among the keys of the query: '%s'",
          String.join("', '", missing));
    }
    return plan(text, tables, tables, parameters);
  }

  /** Plans SQL that can name the {@code visible} ones of the command's tables. */
  private Plan plan(String text, List<Scan> visible, List<Scan> tables, Parameters parameters) {
    List<Scan> scans = new ArrayList<>(visible);
    Map<Table, Plan> replacements = new HashMap<>();
    for (String name : Dependencies.names(text)) {
      View view = dependencies.views.get(name);
      if (view != null) {
        scans.add(new Scan(name, Table.empty(view.schema())));
        replacements.put(scans.getLast().table(), planView(view, tables));
      }
    }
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
          Plan plan =
              replace(
                  Sql.plan(select, scans, parameters, query.now(), query.budget()), replacements);
          countOperators(plan, 1);
          return plan;
        };
    Description description = Description.of(plain);
    return description == null ? planner.apply(plain) : description.plan(scans, planner);
  }

  /**
   * Plans a view's query, which sees only the tables that it names exactly, whatever other keys the
   * command has.
   */
  Plan planDefinition(String text, List<Scan> tables) {
    Set<String> names = Set.copyOf(Dependencies.names(text));
    List<Scan> named = tables.stream().filter(table -> names.contains(table.name())).toList();
    return plan(text, named, tables, Parameters.of(List.of()));
  }

  private Plan planView(View view, List<Scan> tables) {
    Plan plan = viewPlans.get(view.name());
    if (plan != null) {
      return plan;
    } else if (!startedViews.add(view.name())) {
      throw readsItself(view.name());
    }
    try {
      plan = savedColumns(planDefinition(view.query(), tables), view.schema());
    } catch (TableException e) {
      throw e.withMessage("in view '%s': %s", view.name(), String.valueOf(e.getMessage()));
    }
    viewPlans.put(view.name(), plan);
    return plan;
  }

  static TableException readsItself(String view) {
    return SqlState.INVALID_OBJECT_DEFINITION.error("the view '%s' can't read itself", view);
  }

  /** Selects the columns that a view was created with, since its tables may have been altered. */
  private static Plan savedColumns(Plan plan, Schema saved) {
    List<Field> fields = plan.fields();
    List<Expression> values = new ArrayList<>();
    for (Column column : saved.columns()) {
      int position = fields.indexOf(new Field(column.name(), column.type()));
      if (position < 0) {
        throw SqlState.INVALID_OBJECT_DEFINITION.error(
            "the query no longer has a column '%s' of type %s; use CREATE OR REPLACE VIEW",
            column.name(), column.type());
      }
      values.add(new Expression.Input(position, column.type()));
    }
    return new Plan.Project(plan, values, saved.columns().stream().map(Column::name).toList());
  }

  private static int countOperators(Plan plan, int depth) {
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

  // ---- live data

  private LiveTable liveTable(SourceCall call) {
    return liveTables.computeIfAbsent(
        List.of(call.function(), call.columns()),
        any ->
            new LiveTable(
                call, Objects.requireNonNull(sources.get(call.function())), query.budget()));
  }

  /** Returns a query in which the table functions declare the columns that they have now. */
  String withDeclaredColumns(String text) {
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

  /** Reads the live data that a plan needs, and returns a plan that can run. */
  Plan load(Plan plan) {
    if (liveTables.isEmpty()) {
      return plan;
    }
    Map<Table, ScanUsage> usages = ScanUsage.of(plan);
    Map<Table, Plan> loaded = new HashMap<>();
    for (LiveTable table : liveTables.values()) {
      ScanUsage usage = usages.get(table.placeholder.table());
      if (usage != null) {
        loaded.put(table.placeholder.table(), table.load(usage, query.budget()));
      }
    }
    return replace(plan, loaded);
  }
}
