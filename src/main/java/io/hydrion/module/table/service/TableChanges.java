package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.execution.Suspension;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.migration.TableString;
import io.hydrion.module.table.plan.Field;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The commands that change tables. Slow changes are computed on a query thread from a snapshot of
 * the table. The result is applied if the table has received only inserts since then; otherwise it
 * is recomputed.
 */
final class TableChanges {
  static final long MILLIS_MAX = 600_000;

  static final String EXISTS = "BUSYKEY Target key name already exists.";

  private final TableService tables;
  private final StoredTables stored;

  TableChanges(TableService tables) {
    this.tables = tables;
    stored = tables.stored;
  }

  /** A complete table, together with the encoded change records that recreate it. */
  record Built(TableValue table, List<byte[]> parts) {
    static Built of(Definition definition, List<byte[]> insertions, Runnable check) {
      List<byte[]> parts = new ArrayList<>(insertions);
      parts.addFirst(TableLog.definition(definition));
      return new Built(new TableValue(TableLog.read(parts, check)), parts);
    }

    long loggedBytes() {
      return parts.stream().mapToLong(part -> part.length).sum();
    }

    long rows() {
      return table.version().snapshot().rows();
    }
  }

  /**
   * Returns the argument index of the key that a command changes. In TABLE.SQL, numkeys precedes
   * the key.
   */
  private static int keyOf(Request request) {
    return request.hasFlag(CommandFlags.MOVABLEKEYS) ? 2 : 1;
  }

  /** The table at the command's key. */
  private TableValue find(Request request) {
    return stored.require(request, keyOf(request), true);
  }

  /** Builds a new table from a query result. All its columns are nullable. */
  static Built table(Result result, Query query) {
    Rows rows = new Rows(Field.schemaOf(result.fields()), query.budget());
    for (Result.Page page : result.pages()) {
      for (int i = 0; i < page.columns().size(); i++) {
        rows.column(i).append(page.columns().get(i));
      }
    }
    return Built.of(new Definition(rows.schema()), List.of(TableLog.insertion(rows)), query::check);
  }

  /**
   * Refuses to overwrite a table that has changed since a query read it.
   *
   * @param source the table as the query read it; null if it did not
   */
  static void checkUnchanged(Request request, int key, @Nullable TableValue source) {
    if (source != null && !source.equals(TableAccess.find(request, request.writeKey(key)))) {
      throw TableException.invalid("the destination changed while the query was reading it");
    }
  }

  // ---- inserting rows sent by the client

  void create(Request request, RespWriter out) {
    boolean quietly = request.is(2, "nx");
    int at = quietly ? 3 : 2;
    if (!request.is(at, "schema")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Schema schema = TableArguments.schema(request, at + 1);
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      stored.store(request, 1, Built.of(new Definition(schema), List.of(), () -> {}), false);
      out.ok();
    } else if (quietly) {
      out.nil();
    } else {
      out.error(EXISTS);
    }
  }

  void insert(Request request, RespWriter out) {
    TableValue table = find(request);
    Rows rows = TableArguments.rows(request, table.schema());
    stored.apply(
        request,
        1,
        table,
        new Workspace.RowChange(table.decode(TableLog.insertion(rows)), rows.size(), false));
    out.integer(rows.size());
  }

  void load(Request request, RespWriter out) {
    LoadArguments arguments = LoadArguments.parse(request);
    TableLoad load =
        new TableLoad(request, tables.workspace(request, arguments.ticket()), arguments.replaces());
    load.checkExistence(arguments.mustExist(), arguments.mustBeNew());
    request.budget().reserve(request.byteCount());
    Query query = tables.query(MILLIS_MAX);
    Suspension.Retained data = request.suspension().retain(arguments.data());
    tables.await(
        request,
        query,
        () -> load.read(ByteSource.of(data.bytes()), arguments.options(), query),
        load::finish,
        data::release);
  }

  // ---- updating and deleting existing rows

  /** An operation that updates or deletes a table's existing rows. */
  interface Change {
    /**
     * Captures the change's inputs under the command's locks, and returns a computation that runs
     * without the locks.
     */
    Supplier<Computed> prepare(Request request, TableValue table, Query query);
  }

  /** The changed rows, the version of the table that they refer to, and the assigned columns. */
  record Computed(TableValue base, TableUpdates.Change rows, Collection<String> assigned) {}

  /**
   * A computed row change: its change record, and optionally a compacted table to store instead of
   * applying the record.
   */
  private record Changed(
      TableValue base, long[] deleted, Workspace.RowChange rows, Optional<Built> remainder) {}

  void delete(Request request, RespWriter out) {
    if (request.argc() != 4 || !request.is(2, "where")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Change change = new Edit(TableArguments.text(request, 3), null);
    change(request, stored, change, true, tables.query(MILLIS_MAX));
  }

  void update(Request request, RespWriter out) {
    if (!request.is(2, "set")) {
      throw new CommandError(Errors.SYNTAX);
    }
    int columns = (int) TableArguments.number(request, 3, 1, Schema.COLUMNS_MAX);
    int end = 4 + 2 * columns;
    boolean all = request.argc() == end;
    if (!all && (request.argc() != end + 2 || !request.is(end, "where"))) {
      throw new CommandError(Errors.SYNTAX);
    }
    Map<String, String> values = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    for (int i = 4; i < end; i += 2) {
      String column = TableArguments.text(request, i);
      if (values.put(column, TableArguments.text(request, i + 1)) != null) {
        throw TableException.invalid("column '%s' is named twice", column);
      }
    }
    Change change = new Edit(all ? null : TableArguments.text(request, end + 1), values);
    change(request, stored, change, true, tables.query(MILLIS_MAX));
  }

  /**
   * Updates or deletes rows in the current version of a table.
   *
   * @param mayCompact whether to compact the table first if it is much larger than its live rows
   *     require
   */
  void change(
      Request request, Workspace workspace, Change change, boolean mayCompact, Query query) {
    TableValue table = workspace.require(request, keyOf(request), true);
    Compaction compaction = new Compaction(tables, keyOf(request), query);
    if (mayCompact && workspace.isShared() && table.version().isLoose()) {
      compaction.run(request, table, (again, to) -> change(again, workspace, change, false, query));
      return;
    }
    Supplier<Computed> work = change.prepare(request, table, query);
    tables.await(
        request,
        query,
        () -> {
          Computed computed = work.get();
          return new Changed(
              computed.base,
              computed.rows.deleted(),
              Workspace.RowChange.ofUpdate(computed.base, computed.rows, computed.assigned),
              workspace.isShared()
                  ? compaction.remainder(computed.base, computed.rows)
                  : Optional.empty());
        },
        (again, to, changed) -> {
          TableValue now = workspace.require(again, keyOf(again), true);
          if (!now.hasOnlyGrownSince(table) || !now.hasOnlyGrownSince(changed.base)) {
            change(again, workspace, change, mayCompact, query);
            return;
          } else if (changed.remainder.isEmpty()
              || !compaction.replace(
                  again, changed.base, changed.deleted, changed.remainder.get())) {
            workspace.apply(again, keyOf(again), now, changed.rows);
          }
          to.integer(changed.deleted.length);
        });
  }

  void optimize(Request request, RespWriter out) {
    Entry entry = request.key(1);
    ByteBuffer string = request.db().write(entry) ? TableAccess.tableString(entry) : null;
    if (string != null) {
      request.budget().reserve(string.remaining());
      List<byte[]> parts = TableString.parts(string);
      stored.store(
          request, 1, new Built(new TableValue(TableLog.read(parts, () -> {})), parts), true);
      out.ok();
      return;
    }
    TableValue table = find(request);
    new Compaction(tables, 1, tables.query(MILLIS_MAX)).run(request, table, (again, to) -> to.ok());
  }

  // ---- columns

  void alter(Request request, RespWriter out) {
    TableValue table = find(request);
    Definition now = Definition.of(table.version());
    String column = TableArguments.text(request, 3);
    boolean retypes = request.is(2, "retype");
    Schema next;
    if (request.is(2, "add") && request.argc() > 4) {
      next = TableArguments.added(request, now.schema());
    } else if (request.is(2, "drop") && request.argc() == 4) {
      next = now.schema().drop(column);
    } else if (request.is(2, "rename") && request.argc() == 5) {
      next = now.schema().rename(column, TableArguments.text(request, 4));
    } else if (retypes && request.argc() == 5) {
      next = now.schema().retype(column, Type.parse(TableArguments.text(request, 4)));
    } else {
      throw new CommandError(Errors.SYNTAX);
    }
    if (!retypes) {
      define(request, out, table, now.with(next));
      return;
    }
    Query query = tables.query(MILLIS_MAX);
    tables.await(
        request,
        query,
        () -> {
          table.version().checkRetype(column, next, query::check);
          return table;
        },
        (again, to, checked) -> {
          TableValue found = find(again);
          if (checked.equals(found)) {
            define(again, to, checked, now.with(next));
          } else {
            alter(again, to);
          }
        });
  }

  private void define(Request request, RespWriter out, TableValue table, Definition next) {
    stored.define(request, 1, table, next);
    out.ok();
  }

  void index(Request request, RespWriter out) {
    boolean drops = request.argc() == 4 && request.is(3, "drop");
    if (request.argc() > 3 && !drops) {
      throw new CommandError(Errors.SYNTAX);
    }
    String column = TableArguments.text(request, 2);
    if (drops) {
      TableValue table = find(request);
      Definition now = Definition.of(table.version());
      Set<Integer> indexed = new HashSet<>(now.indexed());
      if (indexed.remove(now.schema().column(column).id())) {
        stored.define(request, 1, table, now.withIndexes(indexed));
      }
    } else {
      stored.addIndex(request, 1, column);
    }
    out.ok();
  }

  void pin(Request request, RespWriter out) {
    boolean isPinned = request.is(2, "gpu");
    if (!isPinned && !request.is(2, "auto")) {
      throw new CommandError(Errors.SYNTAX);
    }
    TableValue table = find(request);
    Definition now = Definition.of(table.version());
    if (now.isPinned() == isPinned) {
      out.ok();
    } else {
      define(request, out, table, now.pinned(isPinned));
    }
  }
}
