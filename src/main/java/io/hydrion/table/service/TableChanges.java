package io.hydrion.table.service;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.Table;
import io.hydrion.table.TableVersion;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.cpu.Result;
import io.hydrion.table.cpu.TableUpdates;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.expression.Expression;
import io.hydrion.table.expression.ExpressionParser;
import io.hydrion.table.expression.Expressions;
import io.hydrion.table.format.ArrowReader;
import io.hydrion.table.format.CsvReader;
import io.hydrion.table.format.TableLog;
import io.hydrion.table.format.TableLog.Definition;
import io.hydrion.table.plan.Plan;
import io.hydrion.util.Bytes;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The commands that change tables. Each puts a part behind the key's string, which is what is
 * logged. What takes long is done on a thread for queries, from the table as it was; the part is
 * put there if the table has only got more rows since, otherwise the work is done again.
 */
final class TableChanges {
  static final long MILLIS_MAX = 600_000;

  private static final String EXISTS = "BUSYKEY Target key name already exists.";

  /** When a table was written anew, so many bytes that were inserted meanwhile are kept. */
  private static final int MOVED_MAX = 1024 * 1024;

  private final TableService tables;

  TableChanges(TableService tables) {
    this.tables = tables;
  }

  // ---- the string

  private static Definition definition(Entry entry) {
    return TableLog.definition(entry.bytes(), entry.valueOffset(), entry.valueLength());
  }

  /** Whether a key has a table; if not, the error has been replied. */
  private static boolean find(Request request, RespWriter out, Entry entry) {
    if (!request.db().write(entry)) {
      out.error(Errors.NO_SUCH_KEY);
      return false;
    }
    return TableAccess.isTable(out, entry);
  }

  /** Stores a table in place of what the key has; the expiry stays. */
  private static void put(Request request, Entry entry, byte[] table) {
    request
        .db()
        .newString(
            entry, table.length, Encoding.RAW, entry.exists() ? entry.expireAt() : Partition.NEVER);
    System.arraycopy(table, 0, entry.bytes(), entry.valueOffset(), table.length);
    var unused = request.effect(4).word("SET").argument(request, 1).bytes(table).word("KEEPTTL");
  }

  /** A new table with the rows of a result, whose columns may all be NULL. */
  static byte[] table(Result result, MemoryTracker memory) {
    Schema.Builder columns = Schema.builder();
    result.fields().forEach(field -> columns.nullable(field.name(), field.type()));
    Rows rows = new Rows(columns.build(), memory);
    for (Result.Page page : result.pages()) {
      for (int i = 0; i < page.columns().size(); i++) {
        rows.column(i).append(page.columns().get(i));
      }
    }
    byte[] head = TableLog.create(new Definition(rows.schema()));
    byte[] part = TableLog.insertion(rows);
    TableLog.follow(part, head, 0, head.length);
    return Bytes.concat(head, part);
  }

  /**
   * Refuses to overwrite a table that has changed since a query read it.
   *
   * @param source the table as the query read it; null if it did not
   */
  static void checkUnchanged(Request request, int key, TableService.@Nullable Stored source) {
    if (source == null) {
      return;
    }
    Entry entry = request.key(key);
    if (!request.db().write(entry)
        || !entry.isString()
        || entry.valueLength() != source.length()
        || !source.begins(entry.bytes(), entry.valueOffset(), entry.valueLength())) {
      throw TableException.invalid("the destination changed while the query was reading it");
    }
  }

  /** Stores a new table at the key at an argument, whatever that holds. */
  static void store(Request request, RespWriter out, int key, byte[] table, long rows) {
    if (MemoryCheck.isTooLong(request, 0, table.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return;
    }
    Entry entry = request.key(key);
    boolean unused = request.db().write(entry);
    request.db().newString(entry, table.length, Encoding.RAW, Partition.NEVER);
    System.arraycopy(table, 0, entry.bytes(), entry.valueOffset(), table.length);
    var effect = request.effect(3).word("SET").argument(request, key).bytes(table);
    out.integer(rows);
  }

  /** Puts a part behind a table; false: it would become too large, which is replied. */
  private static boolean append(Request request, RespWriter out, Entry entry, byte[] part) {
    int length = entry.valueLength();
    if (MemoryCheck.isTooLong(request, length, part.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return false;
    }
    TableLog.follow(part, entry.bytes(), entry.valueOffset(), length);
    request.db().resizeString(entry, length + part.length, Encoding.EDITED);
    System.arraycopy(part, 0, entry.bytes(), entry.valueOffset() + length, part.length);
    var unused = request.effect(3).word("APPEND").argument(request, 1).bytes(part);
    return true;
  }

  // ---- rows from the client

  static void create(Request request, RespWriter out) {
    boolean quietly = request.is(2, "nx");
    int at = quietly ? 3 : 2;
    if (!request.is(at, "schema")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Schema schema = TableArguments.schema(request, at + 1);
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      put(request, entry, TableLog.create(new Definition(schema)));
      out.ok();
    } else if (quietly) {
      out.nil();
    } else {
      out.error(EXISTS);
    }
  }

  static void insert(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (find(request, out, entry)) {
      MemoryCheck.forArguments(request);
      Rows rows = TableArguments.rows(request, definition(entry).schema());
      if (append(request, out, entry, TableLog.insertion(rows))) {
        out.integer(rows.size());
      }
    }
  }

  /** Rows that have been read from a file. */
  private record Loaded(Schema schema, long rows, byte[] part) {}

  void load(Request request, RespWriter out) {
    boolean isArrow = request.is(3, "arrow");
    boolean replaces = request.argc() == 6 && request.is(5, "replace");
    if (!request.is(2, "format")
        || !(isArrow || request.is(3, "csv"))
        || request.argc() > 6
        || (request.argc() == 6 && !replaces && !request.is(5, "append"))) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry entry = request.key(1);
    boolean exists = request.db().write(entry);
    if (!exists && !isArrow) {
      out.error(Errors.NO_SUCH_KEY);
      return;
    }
    if (exists && !TableAccess.isTable(out, entry)) {
      return;
    }
    MemoryCheck.forArguments(request);
    Schema schema = exists ? definition(entry).schema() : null;
    byte[] data = request.copy(4);
    Query query = tables.query(MILLIS_MAX);
    TableAccess.await(
        tables,
        request,
        query,
        () -> read(data, isArrow, schema, query),
        (again, to, loaded) -> finishLoad(again, to, loaded, schema == null, replaces));
  }

  private static Loaded read(byte[] data, boolean isArrow, @Nullable Schema schema, Query query) {
    Schema columns = schema == null ? ArrowReader.readSchema(data) : schema;
    TableLog.Insertion insertion = new TableLog.Insertion(query);
    if (isArrow) {
      ArrowReader.read(data, columns, query.memory(), insertion::add);
    } else {
      CsvReader.read(data, columns, query.memory(), insertion::add);
    }
    return new Loaded(columns, insertion.rows(), insertion.finish());
  }

  private static void finishLoad(
      Request request, RespWriter out, Loaded loaded, boolean isNew, boolean replaces) {
    Entry entry = request.key(1);
    boolean exists = request.db().write(entry);
    if (exists && !TableAccess.isTable(out, entry)) {
      return;
    }
    if (exists == isNew || (exists && !definition(entry).schema().equals(loaded.schema))) {
      out.error("ERR the table has been replaced meanwhile");
      return;
    }
    if (exists && !replaces) {
      if (append(request, out, entry, loaded.part)) {
        out.integer(loaded.rows);
      }
      return;
    }
    Definition next = exists ? definition(entry) : new Definition(loaded.schema);
    if (replace(request, out, entry, next, loaded.part)) {
      out.integer(loaded.rows);
    }
  }

  /** Puts a new table in place of what a key has; false: it is too large, which is replied. */
  static boolean replace(
      Request request, RespWriter out, Entry entry, Definition definition, byte[] insertion) {
    byte[] head = TableLog.create(definition);
    if (MemoryCheck.isTooLong(request, head.length, insertion.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return false;
    }
    TableLog.follow(insertion, head, 0, head.length);
    put(request, entry, Bytes.concat(head, insertion));
    return true;
  }

  // ---- rows that are there

  /**
   * What to do with rows.
   *
   * @param condition which ones; null: all
   * @param values expressions for columns by their names; null: the rows are deleted
   */
  private record Change(@Nullable String condition, @Nullable Map<String, String> values) {
    TableUpdates.Change of(TableVersion version, Query query) {
      Table table = version.table();
      Plan scan = new Plan.Scan("", table);
      Map<String, Expression> expressions = null;
      if (values != null) {
        expressions = new LinkedHashMap<>();
        for (Map.Entry<String, String> value : values.entrySet()) {
          expressions.put(value.getKey(), expression(value.getValue(), scan));
        }
      }
      return TableUpdates.preview(
          table,
          condition == null ? Expressions.TRUE : expression(condition, scan),
          expressions,
          query);
    }

    private static Expression expression(String text, Plan scan) {
      return ExpressionParser.parse(text, scan::column);
    }
  }

  /** Either a change as a part, or the table as it was in fewer bytes. */
  private record Changed(byte[] bytes, long rows, boolean isWhole) {}

  void delete(Request request, RespWriter out) {
    if (request.argc() != 4 || !request.is(2, "where")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Change change = new Change(TableArguments.text(request, 3), null);
    change(request, out, change, true, tables.query(MILLIS_MAX));
  }

  void update(Request request, RespWriter out) {
    if (!request.is(2, "set")) {
      out.error(Errors.SYNTAX);
      return;
    }
    int columns = (int) TableArguments.number(request, 3, 1, Schema.COLUMNS_MAX);
    int end = 4 + 2 * columns;
    boolean all = request.argc() == end;
    if (!all && (request.argc() != end + 2 || !request.is(end, "where"))) {
      out.error(Errors.SYNTAX);
      return;
    }
    Map<String, String> values = new LinkedHashMap<>();
    for (int i = 4; i < end; i += 2) {
      values.put(TableArguments.text(request, i), TableArguments.text(request, i + 1));
    }
    Change change = new Change(all ? null : TableArguments.text(request, end + 1), values);
    change(request, out, change, true, tables.query(MILLIS_MAX));
  }

  /**
   * Changes rows of a table as it is now.
   *
   * @param mayCompact whether a table that has become much larger than its rows is written anew
   */
  private void change(
      Request request, RespWriter out, Change change, boolean mayCompact, Query query) {
    Entry entry = request.key(1);
    if (!find(request, out, entry)) {
      return;
    }
    TableService.Stored stored = TableAccess.take(tables, request, 1, entry);
    TableAccess.await(
        tables,
        request,
        query,
        () -> {
          TableVersion version = stored.version(query);
          if (mayCompact && version.isLoose()) {
            return new Changed(TableLog.compact(version, query.memory(), query::check), 0, true);
          }
          TableUpdates.Change rows = change.of(version, query);
          byte[] part = TableLog.change(rows.deleted(), rows.inserted());
          return new Changed(part, rows.deleted().length, false);
        },
        (again, to, changed) -> {
          Entry now = again.key(1);
          if (!find(again, to, now)) {
            return;
          }
          if (changed.isWhole) {
            compact(again, now, stored, changed.bytes);
            change(again, to, change, false, query);
          } else if (!hasOnlyGrown(now, stored)) {
            change(again, to, change, mayCompact, query);
          } else if (changed.rows == 0 || append(again, to, now, changed.bytes)) {
            to.integer(changed.rows);
          }
        });
  }

  /** Whether rows have been inserted since a table was taken, and nothing else has happened. */
  private static boolean hasOnlyGrown(Entry entry, TableService.Stored stored) {
    int off = entry.valueOffset();
    int end = off + entry.valueLength();
    return stored.begins(entry.bytes(), off, entry.valueLength())
        && TableLog.onlyInserts(entry.bytes(), off + stored.length(), end);
  }

  /** Puts a table that was written anew in its place, unless too much has happened since. */
  private static void compact(
      Request request, Entry entry, TableService.Stored stored, byte[] table) {
    if (hasOnlyGrown(entry, stored) && entry.valueLength() - stored.length() <= MOVED_MAX) {
      int off = entry.valueOffset();
      byte[] more =
          TableLog.moved(entry.bytes(), off + stored.length(), off + entry.valueLength(), table);
      put(request, entry, Bytes.concat(table, more));
    }
  }

  /** Writes a table anew. */
  void optimize(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!find(request, out, entry)) {
      return;
    }
    Query query = tables.query(MILLIS_MAX);
    TableService.Stored stored = TableAccess.take(tables, request, 1, entry);
    TableAccess.await(
        tables,
        request,
        query,
        () -> TableLog.compact(stored.version(query), query.memory(), query::check),
        (again, to, table) -> {
          Entry now = again.key(1);
          if (find(again, to, now)) {
            compact(again, now, stored, table);
            to.ok();
          }
        });
  }

  // ---- columns

  void alter(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!find(request, out, entry)) {
      return;
    }
    Definition now = definition(entry);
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
      out.error(Errors.SYNTAX);
      return;
    }
    if (!retypes) {
      define(request, out, entry, now.with(next));
      return;
    }
    Query query = tables.query(MILLIS_MAX);
    TableService.Stored stored = TableAccess.take(tables, request, 1, entry);
    TableAccess.await(
        tables,
        request,
        query,
        () -> {
          stored.version(query).checkRetype(column, next, query::check);
          return stored;
        },
        (again, to, checked) -> {
          Entry found = again.key(1);
          if (!find(again, to, found)) {
            return;
          }
          if (found.valueLength() == checked.length() && hasOnlyGrown(found, checked)) {
            define(again, to, found, now.with(next));
          } else {
            alter(again, to);
          }
        });
  }

  private static void define(Request request, RespWriter out, Entry entry, Definition next) {
    Set<Integer> left = new HashSet<>(next.indexed());
    left.removeIf(id -> next.schema().columns().stream().noneMatch(column -> column.id() == id));
    if (append(request, out, entry, TableLog.definition(next.withIndexes(left)))) {
      out.ok();
    }
  }

  static void index(Request request, RespWriter out) {
    boolean drops = request.argc() == 4 && request.is(3, "drop");
    if (request.argc() > 3 && !drops) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry entry = request.key(1);
    if (!find(request, out, entry)) {
      return;
    }
    Definition now = definition(entry);
    int id = now.schema().column(TableArguments.text(request, 2)).id();
    Set<Integer> indexed = new HashSet<>(now.indexed());
    boolean changes = drops ? indexed.remove(id) : indexed.add(id);
    if (changes) {
      define(request, out, entry, now.withIndexes(indexed));
    } else {
      out.ok();
    }
  }

  static void pin(Request request, RespWriter out) {
    boolean isPinned = request.is(2, "gpu");
    if (!isPinned && !request.is(2, "auto")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry entry = request.key(1);
    if (!find(request, out, entry)) {
      return;
    }
    Definition now = definition(entry);
    if (now.isPinned() == isPinned) {
      out.ok();
    } else {
      define(request, out, entry, now.pinned(isPinned));
    }
  }
}
