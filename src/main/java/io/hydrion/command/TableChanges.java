package io.hydrion.command;

import io.hydrion.engine.Engine;
import io.hydrion.engine.Tables;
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
import io.hydrion.table.data.Memory;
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

  private final Engine engine;

  TableChanges(Engine engine) {
    this.engine = engine;
  }

  // ---- the string

  private static Definition definition(Entry e) {
    return TableLog.definition(e.bytes(), e.valueOffset(), e.valueLength());
  }

  /** Whether a key has a table; if not, the error has been replied. */
  private static boolean find(Request q, RespWriter out, Entry e) {
    if (!q.db().write(e)) {
      out.error(Errors.NO_SUCH_KEY);
      return false;
    }
    return TableAccess.isTable(out, e);
  }

  /** Stores a table in place of what the key has; the expiry stays. */
  private static void put(Request q, Entry e, byte[] table) {
    q.db().newString(e, table.length, Encoding.RAW, e.exists() ? e.expireAt() : Partition.NEVER);
    System.arraycopy(table, 0, e.bytes(), e.valueOffset(), table.length);
    var unused = q.effect(4).word("SET").argument(q, 1).bytes(table).word("KEEPTTL");
  }

  /** A new table with the rows of a result, whose columns may all be NULL. */
  static byte[] table(Result result, Memory memory) {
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
  static void checkUnchanged(Request q, int key, Tables.@Nullable Stored source) {
    if (source == null) {
      return;
    }
    Entry e = q.key(key);
    if (!q.db().write(e)
        || !e.isString()
        || e.valueLength() != source.length()
        || !source.begins(e.bytes(), e.valueOffset(), e.valueLength())) {
      throw TableException.invalid("the destination changed while the query was reading it");
    }
  }

  /** Stores a new table at the key at an argument, whatever that holds. */
  static void store(Request q, RespWriter out, int key, byte[] table, long rows) {
    if (StringCommands.isTooLong(q, 0, table.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return;
    }
    Entry e = q.key(key);
    boolean unused = q.db().write(e);
    q.db().newString(e, table.length, Encoding.RAW, Partition.NEVER);
    System.arraycopy(table, 0, e.bytes(), e.valueOffset(), table.length);
    var effect = q.effect(3).word("SET").argument(q, key).bytes(table);
    out.integer(rows);
  }

  /** Puts a part behind a table; false: it would become too large, which is replied. */
  private static boolean append(Request q, RespWriter out, Entry e, byte[] part) {
    int length = e.valueLength();
    if (StringCommands.isTooLong(q, length, part.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return false;
    }
    TableLog.follow(part, e.bytes(), e.valueOffset(), length);
    q.db().resizeString(e, length + part.length, Encoding.EDITED);
    System.arraycopy(part, 0, e.bytes(), e.valueOffset() + length, part.length);
    var unused = q.effect(3).word("APPEND").argument(q, 1).bytes(part);
    return true;
  }

  // ---- rows from the client

  static void create(Request q, RespWriter out) {
    boolean quietly = q.is(2, "nx");
    int at = quietly ? 3 : 2;
    if (!q.is(at, "schema")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Schema schema = TableArguments.schema(q, at + 1);
    Entry e = q.key(1);
    if (!q.db().write(e)) {
      put(q, e, TableLog.create(new Definition(schema)));
      out.ok();
    } else if (quietly) {
      out.nil();
    } else {
      out.error(EXISTS);
    }
  }

  static void insert(Request q, RespWriter out) {
    Entry e = q.key(1);
    if (find(q, out, e)) {
      Room.forArguments(q);
      Rows rows = TableArguments.rows(q, definition(e).schema());
      if (append(q, out, e, TableLog.insertion(rows))) {
        out.integer(rows.size());
      }
    }
  }

  /** Rows that have been read from a file. */
  private record Loaded(Schema schema, long rows, byte[] part) {}

  void load(Request q, RespWriter out) {
    boolean isArrow = q.is(3, "arrow");
    boolean replaces = q.argc() == 6 && q.is(5, "replace");
    if (!q.is(2, "format")
        || !(isArrow || q.is(3, "csv"))
        || q.argc() > 6
        || (q.argc() == 6 && !replaces && !q.is(5, "append"))) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry e = q.key(1);
    boolean exists = q.db().write(e);
    if (!exists && !isArrow) {
      out.error(Errors.NO_SUCH_KEY);
      return;
    }
    if (exists && !TableAccess.isTable(out, e)) {
      return;
    }
    Room.forArguments(q);
    Schema schema = exists ? definition(e).schema() : null;
    byte[] data = q.copy(4);
    Query query = engine.tables().query(MILLIS_MAX);
    TableAccess.await(
        engine.tables(),
        q,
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
      Request q, RespWriter out, Loaded loaded, boolean isNew, boolean replaces) {
    Entry e = q.key(1);
    boolean exists = q.db().write(e);
    if (exists && !TableAccess.isTable(out, e)) {
      return;
    }
    if (exists == isNew || (exists && !definition(e).schema().equals(loaded.schema))) {
      out.error("ERR the table has been replaced meanwhile");
      return;
    }
    if (exists && !replaces) {
      if (append(q, out, e, loaded.part)) {
        out.integer(loaded.rows);
      }
      return;
    }
    Definition next = exists ? definition(e) : new Definition(loaded.schema);
    if (replace(q, out, e, next, loaded.part)) {
      out.integer(loaded.rows);
    }
  }

  /** Puts a new table in place of what a key has; false: it is too large, which is replied. */
  static boolean replace(
      Request q, RespWriter out, Entry e, Definition definition, byte[] insertion) {
    byte[] head = TableLog.create(definition);
    if (StringCommands.isTooLong(q, head.length, insertion.length)) {
      out.error(Errors.STRING_TOO_LONG);
      return false;
    }
    TableLog.follow(insertion, head, 0, head.length);
    put(q, e, Bytes.concat(head, insertion));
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

  void delete(Request q, RespWriter out) {
    if (q.argc() != 4 || !q.is(2, "where")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Change change = new Change(TableArguments.text(q, 3), null);
    change(q, out, change, true, engine.tables().query(MILLIS_MAX));
  }

  void update(Request q, RespWriter out) {
    if (!q.is(2, "set")) {
      out.error(Errors.SYNTAX);
      return;
    }
    int columns = (int) TableArguments.number(q, 3, 1, Schema.COLUMNS_MAX);
    int end = 4 + 2 * columns;
    boolean all = q.argc() == end;
    if (!all && (q.argc() != end + 2 || !q.is(end, "where"))) {
      out.error(Errors.SYNTAX);
      return;
    }
    Map<String, String> values = new LinkedHashMap<>();
    for (int i = 4; i < end; i += 2) {
      values.put(TableArguments.text(q, i), TableArguments.text(q, i + 1));
    }
    Change change = new Change(all ? null : TableArguments.text(q, end + 1), values);
    change(q, out, change, true, engine.tables().query(MILLIS_MAX));
  }

  /**
   * Changes rows of a table as it is now.
   *
   * @param mayCompact whether a table that has become much larger than its rows is written anew
   */
  private void change(Request q, RespWriter out, Change change, boolean mayCompact, Query query) {
    Entry e = q.key(1);
    if (!find(q, out, e)) {
      return;
    }
    Tables.Stored stored = TableAccess.take(engine.tables(), q, 1, e);
    TableAccess.await(
        engine.tables(),
        q,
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
  private static boolean hasOnlyGrown(Entry e, Tables.Stored stored) {
    int off = e.valueOffset();
    int end = off + e.valueLength();
    return stored.begins(e.bytes(), off, e.valueLength())
        && TableLog.onlyInserts(e.bytes(), off + stored.length(), end);
  }

  /** Puts a table that was written anew in its place, unless too much has happened since. */
  private static void compact(Request q, Entry e, Tables.Stored stored, byte[] table) {
    if (hasOnlyGrown(e, stored) && e.valueLength() - stored.length() <= MOVED_MAX) {
      int off = e.valueOffset();
      byte[] more = TableLog.moved(e.bytes(), off + stored.length(), off + e.valueLength(), table);
      put(q, e, Bytes.concat(table, more));
    }
  }

  /** Writes a table anew. */
  void optimize(Request q, RespWriter out) {
    Entry e = q.key(1);
    if (!find(q, out, e)) {
      return;
    }
    Query query = engine.tables().query(MILLIS_MAX);
    Tables.Stored stored = TableAccess.take(engine.tables(), q, 1, e);
    TableAccess.await(
        engine.tables(),
        q,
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

  void alter(Request q, RespWriter out) {
    Entry e = q.key(1);
    if (!find(q, out, e)) {
      return;
    }
    Definition now = definition(e);
    String column = TableArguments.text(q, 3);
    boolean retypes = q.is(2, "retype");
    Schema next;
    if (q.is(2, "add") && q.argc() > 4) {
      next = TableArguments.added(q, now.schema());
    } else if (q.is(2, "drop") && q.argc() == 4) {
      next = now.schema().drop(column);
    } else if (q.is(2, "rename") && q.argc() == 5) {
      next = now.schema().rename(column, TableArguments.text(q, 4));
    } else if (retypes && q.argc() == 5) {
      next = now.schema().retype(column, Type.parse(TableArguments.text(q, 4)));
    } else {
      out.error(Errors.SYNTAX);
      return;
    }
    if (!retypes) {
      define(q, out, e, now.with(next));
      return;
    }
    Query query = engine.tables().query(MILLIS_MAX);
    Tables.Stored stored = TableAccess.take(engine.tables(), q, 1, e);
    TableAccess.await(
        engine.tables(),
        q,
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

  private static void define(Request q, RespWriter out, Entry e, Definition next) {
    Set<Integer> left = new HashSet<>(next.indexed());
    left.removeIf(id -> next.schema().columns().stream().noneMatch(column -> column.id() == id));
    if (append(q, out, e, TableLog.definition(next.withIndexes(left)))) {
      out.ok();
    }
  }

  static void index(Request q, RespWriter out) {
    boolean drops = q.argc() == 4 && q.is(3, "drop");
    if (q.argc() > 3 && !drops) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry e = q.key(1);
    if (!find(q, out, e)) {
      return;
    }
    Definition now = definition(e);
    int id = now.schema().column(TableArguments.text(q, 2)).id();
    Set<Integer> indexed = new HashSet<>(now.indexed());
    boolean changes = drops ? indexed.remove(id) : indexed.add(id);
    if (changes) {
      define(q, out, e, now.withIndexes(indexed));
    } else {
      out.ok();
    }
  }

  static void pin(Request q, RespWriter out) {
    boolean isPinned = q.is(2, "gpu");
    if (!isPinned && !q.is(2, "auto")) {
      out.error(Errors.SYNTAX);
      return;
    }
    Entry e = q.key(1);
    if (!find(q, out, e)) {
      return;
    }
    Definition now = definition(e);
    if (now.isPinned() == isPinned) {
      out.ok();
    } else {
      define(q, out, e, now.pinned(isPinned));
    }
  }
}
