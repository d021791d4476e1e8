package io.hydrion.module.table.service;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlChange;
import io.hydrion.module.table.sql.text.SqlChange.Constant;
import io.hydrion.module.table.sql.text.SqlChange.Fragment;
import io.hydrion.module.table.sql.text.SqlChange.Operand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Computes the rows that a statement inserts and deletes. Used by one thread at a time. */
final class SqlRows {
  /**
   * The internal name under which a generated query reads the target table with its row numbers. It
   * cannot clash with a key name.
   */
  static final String NUMBERED = Column.ROW_NUMBER.name();

  /**
   * The rows of VALUES are added in batches, which end when their expressions have this many
   * characters.
   */
  private static final int BATCH_LENGTH = 4096;

  /** A batch also ends when it has this many values. */
  private static final int BATCH_VALUES = 1000;

  private final List<Plan.Scan> tables;
  private final SqlScope scope;
  private final Parameters parameters;
  private final Query query;
  private final Function<Plan, Result> engine;
  private boolean onlyPlans;
  private boolean hasReadFirst;

  /**
   * Creates an evaluator for one SQL statement.
   *
   * @param tables the tables that the statement may read, in the order of the keys
   * @param engine executes the queries of INSERT and CREATE TABLE
   */
  SqlRows(
      List<Plan.Scan> tables,
      SqlScope scope,
      Parameters parameters,
      Query query,
      Function<Plan, Result> engine) {
    this.tables = tables;
    this.scope = scope;
    this.parameters = parameters;
    this.query = query;
    this.engine = engine;
  }

  /** Returns whether any query so far has read the table at the command's first key. */
  boolean hasReadFirst() {
    return hasReadFirst;
  }

  /**
   * Plans a statement without running its queries, and returns its parameters, whose types are then
   * known.
   */
  Parameters inferParameters(SqlChange change) {
    onlyPlans = true;
    if (change instanceof SqlChange.Insert insert) {
      inserted(insert);
    } else if (change instanceof SqlChange.Update update) {
      changed(update);
    } else if (change instanceof SqlChange.Create create
        && create.source() instanceof Fragment select) {
      select(select);
    }
    return parameters;
  }

  private Result run(Plan plan, Function<Plan, Result> on) {
    return onlyPlans ? new Result(plan.fields(), List.of()) : scope.run(plan, on);
  }

  /** Plans and runs the SELECT of a CREATE TABLE, and returns its rows. */
  Result select(Fragment select) {
    parameters.defineColumns();
    Plan plan = plan(select, tables);
    for (Field field : plan.fields()) {
      if (CharType.RAGGED.equals(field.charType())) {
        throw SqlState.FEATURE_NOT_SUPPORTED.error(
            "column '%s' is a CHAR without a length, which a table can't have: cast it to CHAR(n)"
                + " or TEXT",
            field.name());
      }
    }
    return run(plan, engine).as(plan);
  }

  /** Computes what an INSERT does to the table at the command's first key. */
  TableUpdates.Change inserted(SqlChange.Insert insert) {
    Rows rows = proposed(insert);
    SqlChange.OnConflict onConflict = insert.onConflict().get();
    if (onConflict == null) {
      return new TableUpdates.Change(new long[0], rows);
    } else if (onlyPlans) {
      rows.clear();
    }
    return new Upsert(tables.getFirst().table(), rows, query)
        .resolve(onConflict, this::changedOnConflict);
  }

  private Rows proposed(SqlChange.Insert insert) {
    Schema schema = tables.getFirst().schema();
    int[] all =
        insert.columns().isEmpty()
            ? IntStream.range(0, schema.columns().size()).toArray()
            : insert.columns().stream().mapToInt(schema::indexOf).toArray();
    // Without a list of columns, the last ones may be left out.
    IntFunction<int[]> columnsFor =
        width -> insert.columns().isEmpty() && width < all.length ? Arrays.copyOf(all, width) : all;
    Rows rows = new Rows(schema, query.budget());
    if (insert.source() instanceof SqlChange.Tuples tuples) {
      addTuples(tuples.rows(), columnsFor, rows);
    } else if (insert.source() instanceof Fragment select) {
      Plan plan = plan(select, tables);
      int[] columns = columnsFor.apply(plan.fields().size());
      checkWidth(plan.fields().size(), columns);
      List<Expression> values = new ArrayList<>();
      for (int i = 0; i < columns.length; i++) {
        values.add(cast(plan.column(i), rows.column(columns[i]).type()));
      }
      add(run(project(plan, values), engine), columns, rows);
    } else {
      rows.appendDefault(0, 1);
    }
    int size = rows.column(all[0]).size();
    for (int i = 0; i < schema.columns().size(); i++) {
      rows.appendDefault(i, size - rows.column(i).size());
    }
    return rows;
  }

  private Expression cast(Expression value, Type type) {
    return SourceText.cast(value, type, parameters.settings());
  }

  private static void checkWidth(int values, int[] columns) {
    if (values != columns.length) {
      throw TableException.invalid("a row has %d values, not %d", columns.length, values);
    }
  }

  private void addTuples(Iterable<List<Operand>> tuples, IntFunction<int[]> columnsFor, Rows rows) {
    List<List<Operand>> batch = new ArrayList<>();
    int[] columns = {};
    int length = 0;
    for (List<Operand> tuple : tuples) {
      if (columns.length == 0) {
        columns = columnsFor.apply(tuple.size());
      }
      checkWidth(tuple.size(), columns);
      batch.add(tuple);
      for (Operand value : tuple) {
        length += value instanceof Fragment fragment ? fragment.text().length() : 0;
      }
      if (length >= BATCH_LENGTH || (batch.size() + 1) * tuple.size() > BATCH_VALUES) {
        addBatch(batch, columns, rows);
        batch.clear();
        length = 0;
      }
    }
    addBatch(batch, columns, rows);
  }

  /**
   * Adds some rows of a VALUES list. All their non-constant expressions are evaluated by a single
   * one-row query.
   */
  private void addBatch(List<List<Operand>> tuples, int[] columns, Rows rows) {
    query.check();
    List<Fragment> fragments = new ArrayList<>();
    List<Type> types = new ArrayList<>();
    for (List<Operand> tuple : tuples) {
      for (int i = 0; i < columns.length; i++) {
        if (tuple.get(i) instanceof Fragment fragment) {
          fragments.add(fragment);
          types.add(rows.column(columns[i]).type());
        }
      }
    }
    List<Vector> computed = fragments.isEmpty() ? List.of() : compute(fragments, types);
    int next = 0;
    for (List<Operand> tuple : tuples) {
      for (int i = 0; i < columns.length; i++) {
        var column = rows.column(columns[i]);
        if (tuple.get(i) instanceof Constant constant) {
          column.appendValue(constant.as().apply(column.type()).value());
        } else if (tuple.get(i) instanceof SqlChange.Default) {
          rows.appendDefault(columns[i], 1);
        } else {
          column.append(computed.get(next++));
        }
      }
    }
  }

  private List<Vector> compute(List<Fragment> fragments, List<Type> types) {
    Plan plan = planGenerated(selectList("SELECT ", fragments), tables);
    List<Expression> values = new ArrayList<>();
    for (int i = 0; i < types.size(); i++) {
      values.add(cast(plan.column(i), types.get(i)));
    }
    return run(project(plan, values), engine).slice(0, 1).pages().getFirst().columns();
  }

  /**
   * Computes the rows that an UPDATE or DELETE removes from, and inserts into, the table at the
   * command's first key.
   */
  TableChanges.Computed changed(SqlChange.Update update, TableValue table) {
    TableUpdates.Change rows = changed(update);
    // A statement that reads live keys has taken a later version of the table.
    return new TableChanges.Computed(
        Objects.requireNonNullElse(scope.latestTarget(), table), rows, update.columns());
  }

  /**
   * Computes an UPDATE or DELETE if that takes only microseconds, because its plan is cached and
   * reads few rows. Otherwise returns null.
   */
  TableUpdates.@Nullable Change changedIfFew(SqlChange.Update update) {
    List<Plan.Scan> scans = with(numbered(tables.getFirst().table(), Expressions.TRUE));
    Plan plan;
    try {
      plan = Sql.planIfShort(matches(update, "").text(), scans, parameters, query.now());
    } catch (TableException e) {
      throw e.withoutPosition();
    }
    Result rows = plan == null ? null : CpuEngine.executeFew(newRows(update, plan), query);
    return rows == null ? null : toChange(rows);
  }

  private TableUpdates.Change changed(SqlChange.Update update) {
    return changed(update, "", numbered(tables.getFirst().table(), Expressions.TRUE));
  }

  /** Computes ON CONFLICT DO UPDATE for pairs of rows that have the same number in two tables. */
  private TableUpdates.Change changedOnConflict(
      SqlChange.Update update, Table existing, Table excluded) {
    Plan.Scan left = numbered(existing, Expressions.TRUE);
    Plan.Scan right = new Plan.Scan(NUMBERED + "2", excluded, left.schema(), Expressions.TRUE);
    String join =
        " JOIN \"%s\" AS excluded ON %s.\"%s\" = excluded.\"%3$s\""
            .formatted(right.name(), alias(update), NUMBERED);
    return changed(update, join, left, right);
  }

  /**
   * @param join what follows the table in FROM
   * @param numbered the tables of FROM
   */
  private TableUpdates.Change changed(SqlChange.Update update, String join, Plan.Scan... numbered) {
    Plan plan = newRows(update, planGenerated(matches(update, join), with(numbered)));
    // Run the query on the CPU, because the GPU engine cannot return the row number column.
    return toChange(run(plan, all -> CpuEngine.execute(all, query)));
  }

  private List<Plan.Scan> with(Plan.Scan... more) {
    List<Plan.Scan> scans = new ArrayList<>(tables);
    Collections.addAll(scans, more);
    return scans;
  }

  /** Turns the plan of {@link #matches} into one for the new rows, if any, and the old numbers. */
  private Plan newRows(SqlChange.Update update, Plan plan) {
    Schema schema = tables.getFirst().schema();
    int width = schema.columns().size();
    List<Expression> values = new ArrayList<>();
    if (!update.columns().isEmpty()) {
      values.addAll(plan.columns().subList(0, width));
    }
    int next = width + 1;
    for (int i = 0; i < update.columns().size(); i++) {
      int column = schema.indexOf(update.columns().get(i));
      Type type = schema.columns().get(column).type();
      values.set(
          column,
          switch (update.values().get(i)) {
            case Constant constant -> constant.as().apply(type);
            case Fragment fragment -> cast(plan.column(next++), type);
            case SqlChange.Default word ->
                new Expression.Literal(type, schema.columns().get(column).defaultValue());
          });
    }
    values.add(plan.column(width));
    return project(plan, values);
  }

  private TableUpdates.Change toChange(Result result) {
    Rows rows = new Rows(tables.getFirst().schema(), query.budget());
    add(result, IntStream.range(0, result.fields().size() - 1).toArray(), rows);
    return new TableUpdates.Change(rowNumbers(result), rows);
  }

  /**
   * Returns the query for the rows that an UPDATE or DELETE matches. It selects their columns,
   * their row numbers, and the non-constant SET values.
   *
   * @param join what follows the table in FROM
   */
  private static Fragment matches(SqlChange.Update update, String join) {
    List<Fragment> fragments = new ArrayList<>();
    for (Operand value : update.values()) {
      if (value instanceof Fragment fragment) {
        fragments.add(fragment);
      }
    }
    String all = "SELECT " + alias(update) + ".*";
    Fragment select = selectList(fragments.isEmpty() ? all : all + ", ", fragments);
    String from = " FROM \"" + NUMBERED + "\" AS " + alias(update) + join;
    return new Fragment(select.text() + from + " WHERE (" + update.condition().text() + ")");
  }

  private static String alias(SqlChange.Update update) {
    return '"' + update.alias().replace("\"", "\"\"") + '"';
  }

  /** Returns a scan of a table's columns and its row numbers. */
  static Plan.Scan numbered(Table table, Expression filter) {
    List<Column> columns = new ArrayList<>(table.schema().columns());
    columns.add(Column.ROW_NUMBER);
    Schema schema = new Schema(table.schema().version(), table.schema().nextId(), columns);
    return new Plan.Scan(NUMBERED, table, schema, filter);
  }

  private long[] rowNumbers(Result result) {
    long bytes = Long.BYTES * result.rows();
    query.budget().reserve(bytes);
    long[] numbers = Heap.allocate(bytes, () -> new long[Math.toIntExact(result.rows())]);
    int at = 0;
    for (Result.Page page : result.pages()) {
      System.arraycopy(page.columns().getLast().longs(), 0, numbers, at, page.size());
      at += page.size();
    }
    Arrays.sort(numbers);
    return numbers;
  }

  private static Fragment selectList(String head, List<Fragment> values) {
    StringJoiner text = new StringJoiner(",", head, "");

    for (Fragment value : values) {
      text.add("(" + value.text() + ")");
    }
    return new Fragment(text.toString());
  }

  /**
   * Plans an internally generated query. Line and column positions are removed from errors, because
   * the client never saw that SQL text.
   */
  private Plan planGenerated(Fragment select, List<Plan.Scan> scans) {
    try {
      return plan(select, scans);
    } catch (TableException e) {
      throw e.withoutPosition();
    }
  }

  private Plan plan(Fragment select, List<Plan.Scan> scans) {
    Plan plan = scope.plan(select.text(), scans, parameters);
    hasReadFirst |= !tables.isEmpty() && reads(plan, tables.getFirst());
    return plan;
  }

  private static boolean reads(Plan plan, Plan.Scan table) {
    return plan.nodes().stream()
        .anyMatch(node -> node instanceof Plan.Scan scan && scan.table().equals(table.table()));
  }

  private static Plan project(Plan plan, List<Expression> values) {
    return new Plan.Project(plan, values, Collections.nCopies(values.size(), ""));
  }

  private void add(Result result, int[] columns, Rows rows) {
    for (Result.Page page : result.pages()) {
      query.check();
      for (int i = 0; i < columns.length; i++) {
        rows.column(columns[i]).append(page.columns().get(i));
      }
    }
  }
}
