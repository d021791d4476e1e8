package io.hydrion.module.table.service;

import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.command.CatalogChanges;
import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The tables in the keyspace. Each change is encoded by {@link TableLog}, and is propagated as
 * TABLE.APPLY. Thread-safe.
 */
final class StoredTables implements Workspace {
  private final SqlTransactions transactions;
  private final CatalogChanges catalog;
  private final IntSupplier clusterVersion;

  StoredTables(SqlTransactions transactions, CatalogChanges catalog, IntSupplier clusterVersion) {
    this.transactions = transactions;
    this.catalog = catalog;
    this.clusterVersion = clusterVersion;
  }

  /** Whether a change of the catalog goes through the consensus of a sharded cluster. */
  boolean hasClusterCatalog(Request request) {
    return catalog.isForCluster(request);
  }

  @Override
  public boolean isShared() {
    return true;
  }

  /** Refuses a new definition that a node of an earlier build could not read. */
  void checkFormat(Schema schema) {
    checkFormat(schema, clusterVersion.getAsInt());
  }

  /** Refuses a new view while a node may not know its dialect or the types of its columns. */
  void checkViewFormat() {
    checkViewFormat(clusterVersion.getAsInt());
  }

  static void checkViewFormat(int clusterVersion) {
    if (clusterVersion < ClusterVersions.SECOND) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "a view can be created once all nodes are upgraded");
    }
  }

  static void checkFormat(Schema schema, int clusterVersion) {
    if (clusterVersion < ClusterVersions.SECOND && TableLog.versionOf(schema) > 1) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "a table can have keys, defaults, CHAR, SMALLINT and NUMERIC columns once all nodes are"
              + " upgraded");
    }
  }

  @Override
  public @Nullable TableValue lookUp(Request request, int key, boolean toChange) {
    Entry entry = request.key(key);
    boolean exists = toChange ? request.db().write(entry) : request.db().read(entry);
    return exists ? TableAccess.table(request, entry) : null;
  }

  @Override
  public @Nullable View view(Request request, String name) {
    return View.find(request, name);
  }

  @Override
  public List<View> views(Request request) {
    return View.among(request.keyspace().catalog().entries())
        .filter(view -> view.entry().database() == request.db().index())
        .toList();
  }

  @Override
  public void checkViewChange(Request request) {}

  @Override
  public void setView(
      Request request, RespWriter out, String name, @Nullable View view, IfExists ifExists) {
    int database = request.db().index();
    request.propagation().logOnlyNamed();
    catalog.apply(
        request,
        out,
        entries -> {
          List<CatalogEntry> next = new ArrayList<>(entries);
          Optional<View> old =
              View.among(entries)
                  .filter(each -> each.entry().database() == database && each.name().equals(name))
                  .findAny();
          if (old.isPresent() && ifExists == IfExists.KEEP) {
            return entries; // another node of the cluster was faster
          } else if (old.isPresent() && ifExists == IfExists.FAIL) {
            throw TableAccess.error(ViewChanges.exists(name));
          }
          old.ifPresent(replaced -> next.remove(replaced.entry()));
          if (view != null) {
            next.add(view.entry());
          }
          return next;
        });
    if (!catalog.isForCluster(request)) {
      ViewChanges.log(request, name, view);
    }
  }

  @Override
  public @Nullable Boolean hasTable(String name) {
    return null;
  }

  /**
   * The size after an update is checked afterwards, because its old rows may or may not be freed.
   */
  @Override
  public void apply(Request request, int key, TableValue table, RowChange change) {
    if (change.isEmpty()) {
      return;
    }
    Part part = change.part();
    if (part.onlyInserts()) {
      checkSize(request, table.version().memoryBytesWith(change.inserted(), part.length()));
    }
    requireRoomInLog(request, part.length());
    if (change.inserted() > 0) {
      change.keyCheck().accept(table);
    }
    byte[] record = bytesToLog(request, part);
    TableValue next = table.with(part);
    if (!part.onlyInserts() && change.inserted() > 0) {
      checkSize(request, next.bytes());
    }
    append(request, key, next, List.of(record));
  }

  /** Returns a part's bytes, or none if neither the log nor a replica would get them. */
  static byte[] bytesToLog(Request request, Part part) {
    return request.propagation().isLogged() ? part.bytes() : Bytes.EMPTY;
  }

  /** Applies a change that neither violates a key nor needs memory, and returns the new version. */
  TableValue append(Request request, int key, TableValue table, Part part) {
    requireRoomInLog(request, part.length());
    TableValue next = table.with(part);
    append(request, key, next, List.of(part.bytes()));
    return next;
  }

  /** Stores the next version of a table, and propagates the parts that lead to it. */
  void append(Request request, int key, TableValue next, List<byte[]> parts) {
    set(request, key, next, true);
    parts.forEach(part -> log(request, key, "APPEND", part));
  }

  @Override
  public void store(Request request, int key, Built built, boolean keepsExpiry) {
    if (!request.db().write(request.key(key))) {
      refuseView(request, key);
    }
    checkFormat(built.table().schema());
    checkSize(request, built.table().bytes());
    requireRoomInLog(request, built.loggedBytes());
    storeUnchecked(request, key, built, keepsExpiry);
  }

  void storeUnchecked(Request request, int key, Built built, boolean keepsExpiry) {
    set(request, key, built.table(), keepsExpiry);
    log(request, key, keepsExpiry ? "REPLACE" : "NEW", built.parts().getFirst());
    built.parts().stream().skip(1).forEach(part -> log(request, key, "APPEND", part));
  }

  @Override
  public void drop(Request request, int key) {
    Entry entry = request.writeKey(key);
    transactions.beforeChange(request, entry, null);
    request.db().delete(entry, "del");
    request.propagation().deletionEffect(key, false);
  }

  @Override
  public void addIndex(Request request, int key, String column) {
    TableValue table = require(request, key, true);
    Definition now = Definition.of(table.version());
    Set<Integer> indexed = new HashSet<>(now.indexed());
    if (indexed.add(now.schema().column(column).id())) {
      checkSize(request, table.bytes() + Table.INDEXED_ROW_BYTES * table.version().liveRows());
      define(request, key, table, now.withIndexes(indexed));
    }
  }

  void define(Request request, int key, TableValue table, Definition next) {
    checkFormat(next.schema());
    Set<Integer> left = new HashSet<>(next.indexed());
    left.removeIf(id -> next.schema().columns().stream().noneMatch(column -> column.id() == id));
    append(request, key, table, table.decode(TableLog.definition(next.withIndexes(left))));
  }

  /**
   * Implements TABLE.APPLY, which replays a table change from the append log or the replication
   * stream.
   */
  void replay(Request request, RespWriter out) {
    if (request.is(2, "append")) {
      TableValue table = require(request, 1, true);
      Part part = table.decode(request.copy(3));
      if (!request.isReplaying() && !part.isDefinition()) {
        table.checkKeys(part);
      }
      set(request, 1, table.with(part), true);
    } else if (request.is(2, "new") || request.is(2, "replace")) {
      Table empty = TableLog.read(List.of(request.copy(3)), () -> {});
      set(request, 1, new TableValue(empty), request.is(2, "replace"));
    } else {
      throw new CommandError(Errors.SYNTAX);
    }
    out.ok();
  }

  private void set(Request request, int key, TableValue table, boolean keepsExpiry) {
    Entry entry = request.key(key);
    boolean exists = request.db().write(entry);
    transactions.beforeChange(request, entry, table);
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

  static boolean hasRoomInLog(Request request, long bytes) {
    return request.isReplaying() || request.worker().effects().hasRoom(bytes);
  }

  static void requireRoomInLog(Request request, long bytes) {
    if (!hasRoomInLog(request, bytes)) {
      throw NoMemoryException.forWork(bytes);
    }
  }

  static void checkSize(Request request, long bytes) {
    if (bytes > MemoryCheck.valueBytesMax(request)) {
      throw new CommandError("OOM the table would not fit into maxmemory");
    }
    request.db().requireFit(bytes);
  }
}
