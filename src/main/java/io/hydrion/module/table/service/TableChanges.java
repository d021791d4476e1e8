package io.hydrion.module.table.service;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.format.TableFile;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.module.table.migration.TableString;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The commands that change tables. Each change is encoded by {@link TableLog}, and is propagated as
 * TABLE.APPLY. Slow changes are computed on a query thread from a snapshot of the table. The result
 * is applied if the table has received only inserts since then; otherwise it is recomputed.
 */
final class TableChanges {
  static final long MILLIS_MAX = 600_000;

  static final String EXISTS = "BUSYKEY Target key name already exists.";

  /** A table compaction is abandoned if more rows than this were inserted while it ran. */
  private static final int MOVED_ROWS_MAX = RowGroup.ROWS;

  private final TableService tables;

  TableChanges(TableService tables) {
    this.tables = tables;
  }

  // ---- storing and logging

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
  static TableValue find(Request request) {
    Entry entry = request.key(keyOf(request));
    if (!request.db().write(entry)) {
      TableAccess.refuseView(request, keyOf(request));
      throw TableAccess.missing(request, keyOf(request));
    }
    return TableAccess.table(request, entry);
  }

  private static void set(Request request, int key, TableValue table, boolean keepsExpiry) {
    Entry entry = request.key(key);
    boolean exists = request.db().write(entry);
    request
        .db()
        .setObject(entry, table, exists && keepsExpiry ? entry.expireAt() : Partition.NEVER);
  }

  private static void log(Request request, int key, String mode, byte[] part) {
    request
        .propagation()
        .effect(4)
        .word("TABLE.APPLY")
        .argument(request, key)
        .word(mode)
        .bytes(part);
  }

  private static boolean hasRoomInLog(Request request, long bytes) {
    return request.isReplaying() || request.worker().effects().hasRoom(bytes);
  }

  private static void requireRoomInLog(Request request, long bytes) {
    if (!hasRoomInLog(request, bytes)) {
      throw NoMemoryException.forWork(bytes);
    }
  }

  private static void checkSize(Request request, long bytes) {
    if (bytes > MemoryCheck.valueBytesMax(request)) {
      throw new CommandError("OOM the table would not fit into maxmemory");
    }
    request.db().requireFit(bytes);
  }

  /**
   * Applies and propagates a change that only inserts rows, after checking the table's resulting
   * size.
   */
  static void insert(Request request, TableValue table, Part part, long rows) {
    checkSize(request, table.version().memoryBytesWith(rows, part.bytes().length));
    append(request, table, part);
  }

  /**
   * Stores a complete table at the key in the given argument, replacing any existing value, after
   * checking its size.
   */
  static void store(Request request, int key, Built built, boolean keepsExpiry) {
    if (!request.db().write(request.key(key))) {
      TableAccess.refuseView(request, key);
    }
    checkSize(request, built.table.bytes());
    storeAnySize(request, key, built, keepsExpiry);
  }

  private static void storeAnySize(Request request, int key, Built built, boolean keepsExpiry) {
    requireRoomInLog(request, built.loggedBytes());
    set(request, key, built.table, keepsExpiry);
    log(request, key, keepsExpiry ? "REPLACE" : "NEW", built.parts.getFirst());
    built.parts.stream().skip(1).forEach(part -> log(request, key, "APPEND", part));
  }

  private static TableValue append(Request request, TableValue table, Part part) {
    requireRoomInLog(request, part.bytes().length);
    return commit(request, table.with(part), part);
  }

  /**
   * Applies and propagates an update. Its size is checked afterwards, because the old rows may or
   * may not be freed.
   */
  private static void applyUpdate(Request request, TableValue table, Part part) {
    requireRoomInLog(request, part.bytes().length);
    TableValue next = table.with(part);
    checkSize(request, next.bytes());
    commit(request, next, part);
  }

  private static TableValue commit(Request request, TableValue next, Part part) {
    set(request, keyOf(request), next, true);
    log(request, keyOf(request), "APPEND", part.bytes());
    return next;
  }

  /**
   * Implements TABLE.APPLY, which replays a table change from the append log or the replication
   * stream.
   */
  static void apply(Request request, RespWriter out) {
    if (request.is(2, "append")) {
      TableValue table = find(request);
      set(request, 1, table.with(table.decode(request.copy(3))), true);
    } else if (request.is(2, "new") || request.is(2, "replace")) {
      Table empty = TableLog.read(List.of(request.copy(3)), () -> {});
      set(request, 1, new TableValue(empty), request.is(2, "replace"));
    } else {
      throw new CommandError(Errors.SYNTAX);
    }
    out.ok();
  }

  /** Builds a new table from a query result. All its columns are nullable. */
  static Built table(Result result, Query query) {
    Schema.Builder columns = Schema.builder();
    result.fields().forEach(field -> columns.nullable(field.name(), field.type()));
    Rows rows = new Rows(columns.build(), query.budget());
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
    Entry entry = request.key(key);
    if (source != null
        && !(request.db().write(entry)
            && entry.isObject()
            && request.db().partition(entry).object(entry).equals(source))) {
      throw TableException.invalid("the destination changed while the query was reading it");
    }
  }

  // ---- inserting rows sent by the client

  static void create(Request request, RespWriter out) {
    boolean quietly = request.is(2, "nx");
    int at = quietly ? 3 : 2;
    if (!request.is(at, "schema")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Schema schema = TableArguments.schema(request, at + 1);
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      store(request, 1, Built.of(new Definition(schema), List.of(), () -> {}), false);
      out.ok();
    } else if (quietly) {
      out.nil();
    } else {
      out.error(EXISTS);
    }
  }

  static void insert(Request request, RespWriter out) {
    TableValue table = find(request);
    Rows rows = TableArguments.rows(request, table.schema());
    insert(request, table, table.decode(TableLog.insertion(rows)), rows.size());
    out.integer(rows.size());
  }

  /**
   * Rows loaded from a file.
   *
   * @param whole the new table, or null if the rows are appended to an existing table through
   *     {@code part}
   * @param note an optional notice for the user; see {@link TableFile#notes}
   */
  record Loaded(long rows, @Nullable Part part, @Nullable Built whole, @Nullable String note) {
    static Loaded of(Definition table, TableLog.Insertion insertion, boolean isWhole, Query query) {
      Part part = insertion.finish();
      if (!isWhole) {
        return new Loaded(insertion.rows(), part, null, null);
      }
      Built empty = Built.of(table, List.of(), query::check);
      Built whole =
          new Built(empty.table.with(part), List.of(empty.parts.getFirst(), part.bytes()));
      return new Loaded(insertion.rows(), null, whole, null);
    }

    Loaded withNotes(List<String> notes) {
      return new Loaded(rows, part, whole, notes.isEmpty() ? null : String.join(".\n", notes));
    }
  }

  void load(Request request, RespWriter out) {
    LoadArguments arguments = LoadArguments.parse(request);
    Entry entry = request.key(1);
    boolean exists = request.db().write(entry);
    TableValue table = exists ? TableAccess.table(request, entry) : null;
    if (exists && table == null) {
      return;
    }
    if (!exists && arguments.mustExist()) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    request.budget().reserve(request.byteCount());
    Definition definition = table == null ? null : Definition.of(table.version());
    ByteSource data = ByteSource.of(request.suspension().retain(arguments.data()));
    Query query = tables.query(MILLIS_MAX);
    tables.await(
        request,
        query,
        () -> read(data, arguments, definition, query),
        (again, to, loaded) -> finishLoad(again, to, loaded, definition));
  }

  private static Loaded read(
      ByteSource data, LoadArguments arguments, @Nullable Definition old, Query query) {
    LoadOptions options = arguments.options();
    TableFile file = TableFile.open(data, options, query);
    Definition definition = old == null ? new Definition(options.schemaFor(file)) : old;
    Schema columns = definition.schema();
    options.checkTypes(columns);
    TableLog.Insertion insertion = new TableLog.Insertion(query);
    file.map(columns, insertion::encode).forEach(insertion::add);
    return Loaded.of(definition, insertion, old == null || arguments.replaces(), query)
        .withNotes(file.notes());
  }

  static void finishLoad(Request request, RespWriter out, Loaded loaded, @Nullable Definition old) {
    Entry entry = request.key(1);
    boolean exists = request.db().write(entry);
    TableValue table = exists ? TableAccess.table(request, entry) : null;
    if (exists && table == null) {
      return;
    }
    Definition now = table == null ? null : Definition.of(table.version());
    if (loaded.whole != null && Objects.equals(now, old)) {
      store(request, 1, loaded.whole, true);
    } else if (loaded.part != null
        && table != null
        && old != null
        && table.schema().equals(old.schema())) {
      insert(request, table, loaded.part, loaded.rows);
    } else {
      throw new CommandError("ERR the table has been replaced or altered meanwhile; try again");
    }
    if (loaded.note == null) {
      out.integer(loaded.rows);
    } else {
      out.array(2);
      out.integer(loaded.rows);
      out.bulk(Bytes.utf8(loaded.note));
    }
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

  /** The changed rows, and the version of the table that they refer to. */
  record Computed(TableValue base, TableUpdates.Change rows) {}

  /**
   * A computed row change: its change record, and optionally a compacted table to store instead of
   * applying the record.
   */
  private record Changed(
      TableValue base, Part part, long rows, boolean isUpdate, Optional<Built> remainder) {}

  void delete(Request request, RespWriter out) {
    if (request.argc() != 4 || !request.is(2, "where")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Change change = new Edit(TableArguments.text(request, 3), null);
    change(request, change, true, tables.query(MILLIS_MAX));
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
    change(request, change, true, tables.query(MILLIS_MAX));
  }

  /**
   * Updates or deletes rows in the current version of a table.
   *
   * @param mayCompact whether to compact the table first if it is much larger than its live rows
   *     require
   */
  void change(Request request, Change change, boolean mayCompact, Query query) {
    TableValue table = find(request);
    if (mayCompact && table.version().isLoose()) {
      compact(request, table, query, (again, to) -> change(again, change, false, query));
      return;
    }
    Supplier<Computed> work = change.prepare(request, table, query);
    tables.await(
        request,
        query,
        () -> {
          Computed computed = work.get();
          TableUpdates.Change rows = computed.rows;
          return new Changed(
              computed.base,
              computed.base.decode(TableLog.change(rows.deleted(), rows.inserted())),
              rows.deleted().length,
              rows.inserted().size() > 0,
              remainder(computed.base, rows, query));
        },
        (again, to, changed) -> {
          TableValue now = find(again);
          if (!now.hasOnlyGrownSince(table) || !now.hasOnlyGrownSince(changed.base)) {
            change(again, change, mayCompact, query);
          } else {
            boolean isReplaced =
                changed.remainder.isPresent()
                    && replace(again, changed.base, changed.remainder.get(), query);
            if (changed.isUpdate) {
              applyUpdate(again, now, changed.part);
            } else if (!isReplaced && changed.rows > 0) {
              append(again, now, changed.part);
            }
            to.integer(changed.rows);
          }
        });
  }

  /**
   * Rewrites a table without its deleted rows. The result is discarded if conflicting changes or
   * too many inserts happen meanwhile.
   */
  private void compact(Request request, TableValue table, Query query, CommandHandler then) {
    Table old = table.version();
    if (table.bytes() > tables.availableBytes() / 3) {
      relocateSparseGroup(request, table, query, then);
      return;
    }
    tables.await(
        request,
        query,
        () -> rewritten(old, old.snapshot(), query),
        (again, to, built) -> {
          TableValue now = find(again);
          if (built.isEmpty()) {
            relocateSparseGroup(again, now, query, then);
            return;
          }
          replace(again, table, built.get(), query);
          then.handle(again, to);
        });
  }

  /**
   * Builds a compacted table of the rows that survive a deletion, if most rows are deleted and
   * there is enough memory. This happens up front, because compacting afterwards could fail a
   * command that has already taken effect.
   */
  private Optional<Built> remainder(TableValue table, TableUpdates.Change change, Query query) {
    Table old = table.version();
    long left = old.snapshot().rows() - change.deleted().length;
    long held = old.snapshot().groups().stream().mapToLong(RowGroup::size).sum();
    boolean pays =
        change.deleted().length > 0 && change.inserted().size() == 0 && left > 0 && 2 * left < held;
    return pays && table.bytes() / held * left <= tables.availableBytes() / 3
        ? rewritten(old, old.snapshot().without(change.deleted()), query)
        : Optional.empty();
  }

  private static Optional<Built> rewritten(Table old, TableSnapshot rows, Query query) {
    return ifMemory(
        () ->
            Built.of(
                Definition.of(old),
                TableLog.insertions(rows, 0, query.budget(), query::check),
                query::check));
  }

  /**
   * Stores a compacted table. Returns false if the original has changed too much in the meantime,
   * or if memory is short.
   */
  private static boolean replace(Request request, TableValue old, Built built, Query query) {
    TableValue now = find(request);
    long firstRow = old.version().nextRow();
    if (!now.hasOnlyGrownSince(old) || now.version().nextRow() - firstRow > MOVED_ROWS_MAX) {
      return false;
    }
    Optional<Built> whole =
        ifMemory(() -> withRowsSince(built, now.version(), firstRow, query))
            .filter(all -> hasRoomInLog(request, all.loggedBytes()));
    query.budget().releaseAll();
    whole.ifPresent(all -> storeAnySize(request, keyOf(request), all, true));
    return whole.isPresent();
  }

  private static Built withRowsSince(Built built, Table now, long firstRow, Query query) {
    TableValue all = built.table;
    List<byte[]> parts = new ArrayList<>(built.parts);
    for (byte[] part : TableLog.insertions(now.snapshot(), firstRow, query.budget(), () -> {})) {
      all = all.with(all.decode(part));
      parts.add(part);
    }
    return new Built(all, parts);
  }

  /**
   * Compacts a table one row group at a time, as far as memory allows. Used when a full copy of the
   * table would not fit.
   */
  private void relocateSparseGroup(
      Request request, TableValue table, Query query, CommandHandler then) {
    List<RowGroup> groups = table.version().snapshot().groups();
    Optional<RowGroup> sparse =
        groups.stream()
            .limit(Math.max(0, groups.size() - 1))
            .filter(group -> group.live() < group.size() * 0.75)
            .findFirst();
    tables.await(
        request,
        query,
        () ->
            sparse.flatMap(
                group ->
                    ifMemory(
                        () ->
                            table.decode(
                                TableLog.relocation(group, table.schema(), query.budget())))),
        (again, to, part) -> {
          TableValue now = find(again);
          if (part.isPresent()
              && hasRoomInLog(again, part.get().bytes().length)
              && now.hasOnlyGrownSince(table)) {
            relocateSparseGroup(again, append(again, now, part.get()), query, then);
          } else {
            then.handle(again, to);
          }
        });
  }

  /**
   * Runs optional compaction work, returning empty if memory runs out. A lack of memory must not
   * prevent rows from being deleted.
   */
  private static <T> Optional<T> ifMemory(Supplier<T> work) {
    try {
      return Optional.of(work.get());
    } catch (NoMemoryException e) {
      return Optional.empty();
    }
  }

  void optimize(Request request, RespWriter out) {
    Entry entry = request.key(1);
    ByteBuffer string = request.db().write(entry) ? TableAccess.tableString(entry) : null;
    if (string != null) {
      request.budget().reserve(string.remaining());
      List<byte[]> parts = TableString.parts(string);
      store(request, 1, new Built(new TableValue(TableLog.read(parts, () -> {})), parts), true);
      out.ok();
      return;
    }
    TableValue table = find(request);
    compact(request, table, tables.query(MILLIS_MAX), (again, to) -> to.ok());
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

  private static void define(Request request, RespWriter out, TableValue table, Definition next) {
    Set<Integer> left = new HashSet<>(next.indexed());
    left.removeIf(id -> next.schema().columns().stream().noneMatch(column -> column.id() == id));
    append(request, table, table.decode(TableLog.definition(next.withIndexes(left))));
    out.ok();
  }

  static void index(Request request, RespWriter out) {
    boolean drops = request.argc() == 4 && request.is(3, "drop");
    if (request.argc() > 3 && !drops) {
      throw new CommandError(Errors.SYNTAX);
    }
    index(request, out, TableArguments.text(request, 2), drops);
  }

  /** Creates or drops the index on a column of the command's table. */
  static void index(Request request, RespWriter out, String column, boolean drops) {
    TableValue table = find(request);
    Definition now = Definition.of(table.version());
    int id = now.schema().column(column).id();
    Set<Integer> indexed = new HashSet<>(now.indexed());
    boolean changes = drops ? indexed.remove(id) : indexed.add(id);
    if (changes && !drops) {
      checkSize(
          request, table.bytes() + Table.INDEXED_ROW_BYTES * table.version().snapshot().rows());
    }
    if (changes) {
      define(request, out, table, now.withIndexes(indexed));
    } else {
      out.ok();
    }
  }

  static void pin(Request request, RespWriter out) {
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
