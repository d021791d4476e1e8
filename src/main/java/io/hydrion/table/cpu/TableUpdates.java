package io.hydrion.table.cpu;

import io.hydrion.table.RowGroup;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.Table;
import io.hydrion.table.data.Vector;
import io.hydrion.table.expression.Batch;
import io.hydrion.table.expression.Evaluator;
import io.hydrion.table.expression.Expression;
import io.hydrion.table.expression.Expressions;
import io.hydrion.table.expression.Rewriter;
import io.hydrion.table.plan.Plan.Scan;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Deletes and updates rows by a condition over the columns of the table's schema. Each operation
 * runs atomically on the caller's thread and blocks other writers of the table.
 */
public final class TableUpdates {
  private TableUpdates() {}

  /** Deletes the rows for which a condition is true, and returns their count. */
  public static long delete(Table table, Expression condition, Query query) {
    return change(table, condition, null, query);
  }

  /**
   * Updates columns of the rows that match a condition, and returns the row count. All new values
   * are computed from the old ones.
   */
  public static long update(
      Table table, Expression condition, Map<String, Expression> values, Query query) {
    return change(table, condition, values, query);
  }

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
    Rows rows = new Rows(table.schema(), query.memory());
    LongArrayList deleted = new LongArrayList();
    find(
        table,
        table.schema(),
        condition,
        values,
        query,
        rows,
        (group, places) -> {
          query.memory().take(8L * places.length);
          for (int place : places) {
            deleted.add(group.firstRow() + place);
          }
        });
    return new Change(deleted.toLongArray(), rows);
  }

  private static long change(
      Table table, Expression condition, @Nullable Map<String, Expression> values, Query query) {
    long[] count = new long[1];
    table.change(
        (now, changes) -> {
          Rows rows = new Rows(now.schema(), query.memory());
          find(
              table,
              now.schema(),
              condition,
              values,
              query,
              rows,
              (group, places) -> {
                changes.delete(group, places);
                count[0] += places.length;
              });
          changes.insert(rows);
        });
    return count[0];
  }

  /** Reports the positions of the matching rows in each group, and collects their replacements. */
  private static void find(
      Table table,
      Schema schema,
      Expression condition,
      @Nullable Map<String, Expression> values,
      Query query,
      Rows rows,
      BiConsumer<RowGroup, int[]> found) {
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
    ScanSource source = new ScanSource(scan);
    QueryWorker worker = new QueryWorker(query);
    for (int morsel = 0; morsel < source.morsels(); morsel++) {
      IntArrayList places = new IntArrayList();
      Stage collect =
          batch -> {
            Vector at = batch.column(schema.columns().size());
            for (int i = 0; i < batch.size(); i++) {
              places.add((int) at.longs()[i]);
            }
            if (values != null) {
              copy(batch, changed, rows);
            }
          };
      source.run(morsel, worker, CpuEngine.filter(scan.filter(), collect));
      if (!places.isEmpty()) {
        found.accept(source.group(morsel), places.toIntArray());
      }
    }
  }

  private static void copy(Batch batch, Map<Integer, Evaluator> changed, Rows to) {
    for (int i = 0; i < to.schema().columns().size(); i++) {
      Evaluator value = changed.get(i);
      to.column(i).append(value == null ? batch.column(i) : value.evaluate(batch));
    }
  }
}
