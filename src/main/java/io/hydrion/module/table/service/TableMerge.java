package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.protocol.RespWriter;
import java.util.List;

/**
 * Implements TABLE.MERGE, which moves all rows of one table to the end of another in one step. So a
 * client can upload any number of pieces, and still add all rows or none.
 */
final class TableMerge {
  private static final int SOURCE = 2;

  private final TableService tables;

  TableMerge(TableService tables) {
    this.tables = tables;
  }

  void run(Request request, RespWriter out) {
    TableValue before = table(request, 1);
    Schema schema = before.schema();
    TableValue source = table(request, SOURCE);
    if (TableAccess.name(request, 1).equals(TableAccess.name(request, SOURCE))) {
      throw TableException.invalid("a table can't be merged into itself");
    } else if (!describe(schema).equals(describe(source.schema()))) {
      throw TableException.invalid("the tables must have the same columns");
    }
    Query query = tables.query(TableChanges.MILLIS_MAX);
    long rows = source.version().liveRows();
    boolean isLogged = request.propagation().isLogged();
    tables.await(
        request,
        query,
        () -> {
          TableLog.Insertion all =
              TableLog.Insertion.of(query, to -> to.add(source.version().snapshot()));
          return Workspace.RowChange.insertion(
              before, all.finish(), rows, isLogged, query.budget());
        },
        (again, to, change) -> {
          TableValue destination = table(again, 1);
          if (!destination.schema().equals(schema) || !table(again, SOURCE).equals(source)) {
            throw TableException.invalid("a table has been changed meanwhile; try again");
          }
          tables.stored.apply(again, 1, destination, change);
          tables.stored.drop(again, SOURCE);
          to.integer(rows);
        });
  }

  private TableValue table(Request request, int key) {
    return tables.stored.require(request, key, true);
  }

  /** Returns what must be equal in both tables, for rows of one to be valid in the other. */
  private static List<List<Object>> describe(Schema schema) {
    return schema.columns().stream()
        .map(
            c ->
                List.<Object>of(
                    c.name(),
                    c.type(),
                    c.nullable(),
                    c.hasDictionary(),
                    c.maxLength() == Column.ANY_LENGTH ? 0 : c.maxLength(),
                    c.isTrimmed()))
        .toList();
  }
}
