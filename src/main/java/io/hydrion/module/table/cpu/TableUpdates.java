package io.hydrion.module.table.cpu;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Scan;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Computes what deleting or updating rows by a condition does to a table. */
public final class TableUpdates {
  private TableUpdates() {}

  /**
   * A change that has been computed but not applied.
   *
   * @param deleted the row numbers, in ascending order
   */
  public record Change(long[] deleted, Rows inserted) {}

  /**
   * Finds out what a deletion or an update would do to a table, without doing it.
   *
   * @param values new values for some columns, or null to delete the rows
   */
  public static Change preview(
      Table table, Expression condition, @Nullable Map<String, Expression> values, Query query) {
    Schema schema = table.schema();
    Rows rows = new Rows(schema, query.budget());
    ColumnBuilder deleted = new ColumnBuilder(Type.I64, query.budget());
    Expressions.condition(condition);
    Scan scan = new Scan("", table, schema, Rewriter.fold(condition));
    Map<Integer, Evaluator> changed = new TreeMap<>();
    if (values != null) {
      values.forEach(
          (name, value) -> {
            int column = schema.indexOf(name);
            changed.put(
                column, Evaluator.of(Expressions.cast(value, schema.columns().get(column).type())));
          });
    }
    ScanSource source = new ScanSource(scan, 1);
    QueryWorker worker = new QueryWorker(query);
    for (int morsel = 0; morsel < source.morsels(); morsel++) {
      Stage collect =
          batch -> {
            deleted.append(batch.column(schema.columns().size()));
            if (values != null) {
              copy(batch, changed, rows);
            }
          };
      source.run(morsel, worker, CpuEngine.filter(scan.filter(), collect));
    }
    Heap.require((long) Long.BYTES * deleted.size());
    return new Change(Arrays.copyOf(deleted.view().longs(), deleted.size()), rows);
  }

  private static void copy(Batch batch, Map<Integer, Evaluator> changed, Rows to) {
    for (int i = 0; i < to.schema().columns().size(); i++) {
      Evaluator value = changed.get(i);
      to.column(i).append(value == null ? batch.column(i) : value.evaluate(batch));
    }
  }
}
