package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SqlChange;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.protocol.RespWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs a TABLE.SQL statement that modifies the table at its first key. Unless they are few, the
 * changed rows are computed without locks, from a snapshot of all tables involved, and are
 * recomputed after a conflicting write (decision 25).
 */
final class SqlChanges {
  private static final int FIRST = 2;

  private final TableService tables;
  private final int keys;
  private final GpuEngine.Choice device;
  private final String statement;
  private final Parameters parameters;
  private final Query query;
  private final Workspace workspace;

  private SqlChanges(TableService tables, int keys, TableStages options) {
    this.tables = tables;
    this.keys = keys;
    parameters = options.parameters();
    device = options.device();
    statement = options.changeText();
    query = options.newQuery(tables);
    workspace = options.workspace(tables);
  }

  static void run(TableService tables, TableChanges changes, Request request, RespWriter out) {
    int keys = (int) request.longAt(1);
    TableStages options = TableStages.parseSql(request, FIRST + keys);
    SqlChange change = SqlChange.parse(options.changeText(), options.parameters());
    SqlChanges command = new SqlChanges(tables, keys, options);
    command.checkName(request, change.table());
    command.workspace.refuseView(request, FIRST);
    if (options.describes()) {
      command.describe(request, change);
      return;
    }
    switch (change) {
      case SqlChange.Create create -> command.create(request, out, create);
      case SqlChange.CreateIndex index -> {
        command.workspace.addIndex(request, FIRST, index.column());
        out.ok();
      }
      case SqlChange.Drop drop -> command.drop(request, out, drop);
      case SqlChange.Insert insert -> {
        if (!command.tryInsertInline(request, out, insert)) {
          command.insert(request, insert, true);
        }
      }
      case SqlChange.Update update -> {
        if (!command.tryUpdateInline(request, out, update)) {
          changes.change(
              request,
              command.workspace,
              (now, table, query) -> {
                SqlRows rows = command.snapshot(now, table);
                return () -> rows.changed(update, table);
              },
              true,
              command.query);
        }
      }
    }
  }

  /**
   * Requires the modified table to be the command's first key, because write permission has been
   * checked only for that key.
   */
  private void checkName(Request request, String name) {
    List<String> names = new ArrayList<>();
    for (int key = FIRST; key < FIRST + keys; key++) {
      names.add(TableArguments.tableName(request, key));
    }
    if (names.isEmpty() || !names.getFirst().equalsIgnoreCase(name) || names.indexOf(name) > 0) {
      throw TableException.invalid("'%s' must be the first key, since it is changed", name);
    }
  }

  /**
   * Takes a snapshot of the tables at all of the command's keys. The caller supplies the first
   * table.
   */
  private SqlRows snapshot(Request request, @Nullable TableValue first) {
    return snapshot(request, first, statement, query);
  }

  /** Like {@link #snapshot(Request, TableValue)}, for some SQL and a query with other limits. */
  private SqlRows snapshot(Request request, @Nullable TableValue first, String sql, Query on) {
    List<Plan.Scan> scans = new ArrayList<>();
    for (int key = first == null ? FIRST + 1 : FIRST; key < FIRST + keys; key++) {
      if (key > FIRST && workspace.isView(request, key)) {
        continue;
      }
      TableValue table =
          key == FIRST && first != null ? first : workspace.require(request, key, false);
      scans.add(new Plan.Scan(TableArguments.tableName(request, key), table.version()));
    }
    SqlScope scope = new SqlScope(tables, workspace, request, sql, on);
    return new SqlRows(
        scans, scope, parameters, on, plan -> tables.gpu().execute(plan, on, device));
  }

  private @Nullable TableValue existing(Request request) {
    return workspace.lookUp(request, FIRST, true);
  }

  private TableValue find(Request request) {
    return workspace.require(request, FIRST, true);
  }

  private void describe(Request request, SqlChange change) {
    boolean needsTable = change instanceof SqlChange.Insert || change instanceof SqlChange.Update;
    SqlRows rows = snapshot(request, needsTable ? find(request) : existing(request));
    tables.await(
        request,
        query,
        () -> rows.inferParameters(change),
        (again, to, typed) -> TableReplies.describe(List.of(), typed, to));
  }

  /**
   * Inserts a few rows of constants on the calling thread, which takes less time than waking
   * another. Returns false if the statement does not qualify.
   */
  private boolean tryInsertInline(Request request, RespWriter out, SqlChange.Insert insert) {
    if (request.byteCount() > SqlChange.SHORT_LENGTH_MAX || !insert.hasOnlyConstants()) {
      return false;
    }
    TableValue table = find(request);
    Workspace.RowChange change;
    try {
      Query small = tables.smallQuery(TableChanges.MILLIS_MAX);
      change = inserted(table, snapshot(request, table, "", small), insert);
    } catch (NoMemoryException e) {
      return false;
    }
    workspace.apply(request, FIRST, table, change);
    out.integer(change.inserted());
    return true;
  }

  /**
   * Updates or deletes a few rows on the calling thread, under the table's lock, so that no other
   * write can conflict. Returns false if the statement does not qualify, or a compaction is due.
   */
  private boolean tryUpdateInline(Request request, RespWriter out, SqlChange.Update update) {
    if (request.byteCount() > SqlChange.SHORT_LENGTH_MAX || keys > 1) {
      return false;
    }
    TableValue table = find(request);
    if (workspace.isShared() && table.version().isLoose()) {
      return false;
    }
    TableUpdates.Change rows;
    Workspace.RowChange change;
    try {
      Query small = tables.smallQuery(TableChanges.MILLIS_MAX);
      rows = snapshot(request, table, "", small).changedIfFew(update);
      if (rows == null || (workspace.isShared() && Compaction.leavesFew(table.version(), rows))) {
        return false;
      }
      change = Workspace.RowChange.ofUpdate(table, rows, update.columns());
    } catch (NoMemoryException | BudgetException e) {
      return false;
    }
    workspace.apply(request, FIRST, table, change);
    out.integer(rows.deleted().length);
    return true;
  }

  private static Workspace.RowChange inserted(
      TableValue table, SqlRows rows, SqlChange.Insert insert) {
    TableUpdates.Change added = rows.inserted(insert);
    return Workspace.RowChange.of(
        table, added, rows.hasReadFirst() || insert.onConflict().get() != null);
  }

  /**
   * @param mayCompact whether to compact the table first if ON CONFLICT updates rows
   */
  private void insert(Request request, SqlChange.Insert insert, boolean mayCompact) {
    TableValue table = find(request);
    SqlRows rows = snapshot(request, table);
    tables.await(
        request,
        query,
        () -> inserted(table, rows, insert),
        (again, to, change) -> {
          TableValue now = find(again);
          if (mayCompact
              && workspace.isShared()
              && !change.part().onlyInserts()
              && now.version().isLoose()) {
            new Compaction(tables, FIRST, query)
                .run(again, now, (next, out) -> insert(next, insert, false));
          } else if (tryApply(again, table, now, change, rows.hasReadFirst())) {
            to.integer(change.inserted());
          } else {
            insert(again, insert, mayCompact);
          }
        });
  }

  /**
   * Applies the rows of an INSERT to the current version of their table. Returns false if they have
   * to be computed again.
   *
   * @param hasQueried whether a query of the statement has read the table, and not only ON CONFLICT
   */
  private boolean tryApply(
      Request request,
      TableValue before,
      TableValue now,
      Workspace.RowChange change,
      boolean hasQueried) {
    boolean isSame = now.equals(before);
    if (hasQueried
        ? !isSame
        : change.hasRead()
            ? !now.hasOnlyGrownSince(before)
            : !now.schema().equals(before.schema())) {
      return false;
    }
    try {
      workspace.apply(request, FIRST, now, change);
      return true;
    } catch (TableException e) {
      if (isSame || !change.hasRead() || e.state() != SqlState.UNIQUE_VIOLATION) {
        throw e;
      }
      return false; // ON CONFLICT may apply to a row that has just been inserted
    }
  }

  private void create(Request request, RespWriter out, SqlChange.Create create) {
    TableValue old = existing(request);
    if (old != null && create.ifExists() == IfExists.FAIL) {
      out.error(TableChanges.EXISTS);
    } else if (old != null && create.ifExists() == IfExists.KEEP) {
      out.nil();
    } else if (create.source() instanceof SqlChange.Columns columns) {
      Built empty = Built.of(new TableLog.Definition(columns.schema()), List.of(), () -> {});
      workspace.store(request, FIRST, empty, false);
      out.ok();
    } else {
      SqlRows rows = snapshot(request, old);
      tables.await(
          request,
          query,
          () -> TableChanges.table(rows.select((SqlChange.Fragment) create.source()), query),
          (again, to, built) -> {
            boolean isSame = Objects.equals(existing(again), old);
            if (isSame || (old != null && !rows.hasReadFirst())) {
              workspace.store(again, FIRST, built, false);
              to.integer(built.rows());
            } else {
              create(again, to, create);
            }
          });
    }
  }

  private void drop(Request request, RespWriter out, SqlChange.Drop drop) {
    if (existing(request) != null) {
      workspace.drop(request, FIRST);
      out.ok();
    } else if (drop.mayBeMissing()) {
      out.nil();
    } else {
      throw TableAccess.missing(request, FIRST);
    }
  }
}
