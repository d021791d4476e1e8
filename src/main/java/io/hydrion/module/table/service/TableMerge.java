package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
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
    Schema schema = table(request, 1).schema();
    TableValue source = table(request, SOURCE);
    if (TableAccess.name(request, 1).equals(TableAccess.name(request, SOURCE))) {
      throw TableException.invalid("a table can't be merged into itself");
    } else if (!describe(schema).equals(describe(source.schema()))) {
      throw TableException.invalid("the tables must have the same columns");
    }
    Query query = tables.query(TableChanges.MILLIS_MAX);
    tables.await(
        request,
        query,
        () -> insertion(source, query),
        (again, to, part) -> {
          TableValue destination = table(again, 1);
          if (!destination.schema().equals(schema) || !table(again, SOURCE).equals(source)) {
            throw TableException.invalid("a table has been changed meanwhile; try again");
          }
          long rows = source.version().liveRows();
          TableChanges.insert(again, destination, part, rows);
          Entry entry = again.key(SOURCE);
          again.db().write(entry);
          again.db().delete(entry, "del");
          again.propagation().deletionEffect(SOURCE, true);
          to.integer(rows);
        });
  }

  private static TableValue table(Request request, int key) {
    Entry entry = request.key(key);
    if (!request.db().write(entry)) {
      TableAccess.refuseView(request, key);
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    return TableAccess.table(request, entry);
  }

  /** Returns what must be equal in both tables, for rows of one to be valid in the other. */
  private static List<List<Object>> describe(Schema schema) {
    return schema.columns().stream()
        .map(
            c ->
                List.<Object>of(c.name(), c.type(), c.nullable(), c.hasDictionary(), c.maxLength()))
        .toList();
  }

  /** Returns a change that inserts a table's rows. Whole row groups keep their encoding. */
  private static Part insertion(TableValue source, Query query) {
    Schema schema = source.schema();
    TableLog.Insertion insertion = new TableLog.Insertion(query);
    for (RowGroup group : source.version().snapshot().groups()) {
      query.check();
      if (group.live() == group.size()) {
        insertion.add(insertion.group(schema.columns().stream().map(group::segment).toList()));
      } else {
        Budget memory = query.budget().child();
        insertion.add(TableLog.liveRows(group, schema, memory));
        memory.releaseAll();
      }
    }
    return insertion.finish();
  }
}
