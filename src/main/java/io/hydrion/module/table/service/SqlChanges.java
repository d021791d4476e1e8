package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SqlChange;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a TABLE.SQL statement that modifies the table at its first key. The changed rows are
 * computed without locks, from a snapshot of all tables involved, and are recomputed after a
 * conflicting write (decision 148).
 */
final class SqlChanges {
  private static final int FIRST = 2;

  private final TableService tables;
  private final int keys;
  private final GpuEngine.Choice device;
  private final String statement;
  private final Parameters parameters;
  private final Query query;

  private SqlChanges(TableService tables, int keys, TableStages options) {
    this.tables = tables;
    this.keys = keys;
    parameters = options.parameters();
    device = options.device();
    statement = options.changeText();
    query = options.newQuery(tables);
  }

  static void run(TableService tables, TableChanges changes, Request request, RespWriter out) {
    int keys = (int) request.longAt(1);
    TableStages options = TableStages.parseSql(request, FIRST + keys);
    SqlChange change = SqlChange.parse(options.changeText(), options.parameters());
    SqlChanges command = new SqlChanges(tables, keys, options);
    command.checkName(request, change.table());
    TableAccess.refuseView(request, FIRST);
    if (options.describes()) {
      command.describe(request, change);
      return;
    }
    switch (change) {
      case SqlChange.Create create -> command.create(request, out, create);
      case SqlChange.CreateIndex index -> TableChanges.index(request, out, index.column(), false);
      case SqlChange.Drop drop -> drop(request, out, drop);
      case SqlChange.Insert insert -> command.insert(request, insert);
      case SqlChange.Update update ->
          changes.change(
              request,
              (now, table, query) -> {
                SqlRows rows = command.snapshot(now, table);
                return () -> rows.changed(update, table);
              },
              true,
              command.query);
    }
  }

  /**
   * Requires the modified table to be the command's first key, because write permission has been
   * checked only for that key.
   */
  private void checkName(Request request, String name) {
    List<String> names =
        IntStream.range(FIRST, FIRST + keys)
            .mapToObj(key -> TableArguments.tableName(request, key))
            .toList();
    if (names.isEmpty() || !names.getFirst().equalsIgnoreCase(name) || names.indexOf(name) > 0) {
      throw TableException.invalid("'%s' must be the first key, since it is changed", name);
    }
  }

  /**
   * Takes a snapshot of the tables at all of the command's keys. The caller supplies the first
   * table.
   */
  private SqlRows snapshot(Request request, @Nullable TableValue first) {
    List<Plan.Scan> scans = new ArrayList<>();
    for (int key = first == null ? FIRST + 1 : FIRST; key < FIRST + keys; key++) {
      if (key > FIRST && TableAccess.isView(request, key)) {
        continue;
      }
      TableValue table = key == FIRST && first != null ? first : TableAccess.read(request, key);
      scans.add(new Plan.Scan(TableArguments.tableName(request, key), table.version()));
    }
    SqlScope scope = new SqlScope(tables, request, statement, query);
    return new SqlRows(
        scans, scope, parameters, query, plan -> tables.gpu().execute(plan, query, device));
  }

  private static @Nullable TableValue existing(Request request) {
    Entry entry = request.key(FIRST);
    return request.db().write(entry) ? TableAccess.table(request, entry) : null;
  }

  private void describe(Request request, SqlChange change) {
    boolean needsTable = change instanceof SqlChange.Insert || change instanceof SqlChange.Update;
    SqlRows rows = snapshot(request, needsTable ? TableChanges.find(request) : existing(request));
    tables.await(
        request,
        query,
        () -> rows.inferParameters(change),
        (again, to, typed) -> TableReplies.describe(List.of(), typed, to));
  }

  private record Inserted(TableLog.Part part, long rows) {}

  private void insert(Request request, SqlChange.Insert insert) {
    TableValue table = TableChanges.find(request);
    SqlRows rows = snapshot(request, table);
    tables.await(
        request,
        query,
        () -> {
          Rows added = rows.inserted(insert);
          return new Inserted(table.decode(TableLog.insertion(added)), added.size());
        },
        (again, to, inserted) -> {
          TableValue now = TableChanges.find(again);
          if (rows.hasReadFirst() ? !now.equals(table) : !now.schema().equals(table.schema())) {
            insert(again, insert);
            return;
          }
          if (inserted.rows > 0) {
            TableChanges.insert(again, now, inserted.part, inserted.rows);
          }
          to.integer(inserted.rows);
        });
  }

  private void create(Request request, RespWriter out, SqlChange.Create create) {
    TableValue old = existing(request);
    if (old != null && create.ifExists() == IfExists.FAIL) {
      out.error(TableChanges.EXISTS);
    } else if (old != null && create.ifExists() == IfExists.KEEP) {
      out.nil();
    } else if (create.source() instanceof SqlChange.Columns columns) {
      Built empty = Built.of(new TableLog.Definition(columns.schema()), List.of(), () -> {});
      TableChanges.store(request, FIRST, empty, false);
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
              TableChanges.store(again, FIRST, built, false);
              to.integer(built.rows());
            } else {
              create(again, to, create);
            }
          });
    }
  }

  private static void drop(Request request, RespWriter out, SqlChange.Drop drop) {
    if (existing(request) != null) {
      request.db().delete(request.writeKey(FIRST), "del");
      request.propagation().deletionEffect(FIRST, false);
      out.ok();
    } else if (drop.mayBeMissing()) {
      out.nil();
    } else {
      throw TableAccess.missing(request, FIRST);
    }
  }
}
