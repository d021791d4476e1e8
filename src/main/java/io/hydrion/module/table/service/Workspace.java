package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.protocol.RespWriter;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The tables and views as one command sees and changes them: the {@link StoredTables}, or the
 * {@link PrivateTables} of an SQL transaction. A key is given by the index of its argument, and its
 * lock is held.
 */
sealed interface Workspace permits StoredTables, PrivateTables {
  /**
   * The rows that a statement deletes and inserts.
   *
   * @param hasRead whether they depend on the rows that the table had
   * @param keyCheck fails if the change would violate a key of a stored table
   */
  record RowChange(Part part, long inserted, boolean hasRead, Consumer<TableValue> keyCheck) {
    RowChange(Part part, long inserted, boolean hasRead) {
      this(part, inserted, hasRead, table -> table.checkKeys(part));
    }

    /**
     * Does the slow part of an insertion into a version of a stored table, without its lock.
     *
     * @param isLogged whether the log or a replica will need the record
     */
    static RowChange insertion(
        TableValue table, Part part, long rows, boolean isLogged, Budget memory) {
      Consumer<TableValue> keyCheck = table.checkKeysAhead(part, rows, memory);
      if (isLogged) {
        part.bytes();
      }
      return new RowChange(part, rows, false, keyCheck);
    }

    static RowChange of(TableValue table, TableUpdates.Change rows, boolean hasRead) {
      return new RowChange(
          table.decode(TableLog.change(rows.deleted(), rows.inserted())),
          rows.inserted().size(),
          hasRead);
    }

    /** Returns the change of an UPDATE or DELETE, which has assigned some columns. */
    static RowChange ofUpdate(
        TableValue table, TableUpdates.Change rows, Collection<String> assigned) {
      RowChange change = of(table, rows, true);
      // Rows that keep their keys cannot collide.
      return assigned.stream().anyMatch(table.schema()::isInKey)
          ? change
          : new RowChange(change.part, change.inserted, true, any -> {});
    }

    boolean isEmpty() {
      return inserted == 0 && part.onlyInserts();
    }
  }

  /**
   * Whether these are the tables that all clients see. Only those change while a command waits, and
   * only those are compacted.
   */
  boolean isShared();

  /** Returns the table at a key, or null if the key does not exist. */
  @Nullable TableValue lookUp(Request request, int key, boolean toChange);

  /** Returns the view with a name, or null. */
  @Nullable View view(Request request, String name);

  /** Returns the views of the selected database, sorted by name. */
  List<View> views(Request request);

  /** Fails if views cannot be changed here. */
  void checkViewChange(Request request);

  /** Stores a view, or drops the one with the name if {@code view} is null, and replies. */
  void setView(
      Request request, RespWriter out, String name, @Nullable View view, IfExists ifExists);

  /** Whether there is a table with a name, or null if only the keyspace can tell. */
  @Nullable Boolean hasTable(String name);

  /** Applies a change to the table that {@link #lookUp} returns, unless it violates a key. */
  void apply(Request request, int key, TableValue table, RowChange change);

  /** Creates or replaces a table. */
  void store(Request request, int key, Built built, boolean keepsExpiry);

  /** Drops a table that exists. */
  void drop(Request request, int key);

  /** Creates the index on a column, unless it exists. */
  void addIndex(Request request, int key, String column);

  /** Like {@link #lookUp}, but fails if the key does not exist. */
  default TableValue require(Request request, int key, boolean toChange) {
    TableValue table = lookUp(request, key, toChange);
    if (table == null) {
      refuseView(request, key);
      throw TableAccess.missing(request, key);
    }
    return table;
  }

  default boolean isView(Request request, int key) {
    String name = request.utf8(key);
    return name != null && view(request, name) != null;
  }

  /** Fails if a key that is to be used as a table is the name of a view. */
  default void refuseView(Request request, int key) {
    if (isView(request, key)) {
      throw SqlState.WRONG_OBJECT_TYPE.error(
          "'%s' is a view: only SELECT, CREATE OR REPLACE VIEW and DROP VIEW work on it",
          TableArguments.tableName(request, key));
    }
  }
}
