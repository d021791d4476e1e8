package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.KeyLookup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.format.TableFile;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.service.Workspace.RowChange;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One TABLE.LOAD. It is created and finished under the lock of its key. In between, a query thread
 * does the slow work.
 */
final class TableLoad {
  private final Workspace workspace;
  private final @Nullable TableValue before;
  private final boolean replaces;
  private final boolean isLogged;

  /**
   * The rows that have been read.
   *
   * @param whole the new table, or null if the rows are appended to an existing one
   * @param notes see {@link TableFile#notes}
   */
  record Loaded(RowChange change, @Nullable TableValue whole, List<String> notes) {
    long rows() {
      return change.inserted();
    }
  }

  TableLoad(Request request, Workspace workspace, boolean replaces) {
    this.workspace = workspace;
    this.replaces = replaces;
    before = workspace.lookUp(request, 1, true);
    isLogged = workspace.isShared() && request.propagation().isLogged();
  }

  /** Enforces the options XX and NX. */
  void checkExistence(boolean mustExist, boolean mustBeNew) {
    if (before == null && mustExist) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    } else if (before != null && mustBeNew) {
      throw new CommandError(TableChanges.EXISTS);
    }
  }

  /** Returns the definition that the table had at the start, or null if there was no table. */
  @Nullable Definition old() {
    return definition(before);
  }

  private static @Nullable Definition definition(@Nullable TableValue table) {
    return table == null ? null : Definition.of(table.version());
  }

  Loaded read(ByteSource data, LoadOptions options, Query query) {
    TableFile file = TableFile.open(data, options, query);
    Schema columns = before == null ? options.schemaFor(file) : before.schema();
    options.checkTypes(columns);
    TableLog.Insertion insertion = new TableLog.Insertion(query);
    file.map(columns, insertion::encode).forEach(insertion::add);
    return prepare(columns, insertion, file.notes(), query);
  }

  /** Checks the keys of rows, and builds the table unless they are appended. */
  Loaded prepare(Schema columns, TableLog.Insertion insertion, List<String> notes, Query query) {
    Part part = insertion.finish();
    RowChange change = new RowChange(part, insertion.rows(), false);
    if (before != null && !replaces) {
      // A transaction checks the keys in its own version of the table.
      return new Loaded(
          workspace.isShared()
              ? RowChange.insertion(before, part, insertion.rows(), isLogged, query.budget())
              : change,
          null,
          notes);
    }
    Definition definition = Objects.requireNonNullElseGet(old(), () -> new Definition(columns));
    TableValue empty = Built.of(definition, List.of(), query::check).table();
    TableValue whole = empty.with(part);
    KeyLookup.checkAdded(empty.version(), whole.version());
    if (isLogged) {
      part.bytes();
    }
    return new Loaded(change, whole, notes);
  }

  void finish(Request request, RespWriter out, Loaded loaded) {
    TableValue table = workspace.lookUp(request, 1, true);
    if (loaded.whole != null && Objects.equals(definition(table), old())) {
      byte[] head = TableLog.definition(Definition.of(loaded.whole.version()));
      List<byte[]> parts =
          workspace.isShared()
              ? List.of(head, StoredTables.bytesToLog(request, loaded.change.part()))
              : List.of();
      workspace.store(request, 1, new Built(loaded.whole, parts), true);
    } else if (loaded.whole == null
        && table != null
        && before != null
        && table.schema().equals(before.schema())) {
      workspace.apply(request, 1, table, loaded.change);
    } else {
      throw new CommandError("ERR the table has been replaced or altered meanwhile; try again");
    }
    if (loaded.notes.isEmpty()) {
      out.integer(loaded.rows());
    } else {
      out.array(2);
      out.integer(loaded.rows());
      out.bulk(Bytes.utf8(String.join(".\n", loaded.notes)));
    }
  }
}
