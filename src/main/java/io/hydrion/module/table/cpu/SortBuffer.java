package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.SortKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Buffers rows for sorting, with the sort keys after their columns. If only the first rows are
 * needed, the rest are discarded periodically. The last one kept is then the cutoff: a new row
 * whose first key comes after it is not buffered.
 */
final class SortBuffer implements Stage {
  /** Rows are discarded once there are this many beyond those needed. */
  private static final int SLACK = 32 * Scratch.ROWS;

  /** The same until there is a cutoff. */
  private static final int FIRST_SLACK = Scratch.ROWS / 2;

  /** Wide rows are discarded earlier, once the buffer takes this many bytes. */
  private static final int SLACK_BYTES = 2 << 20;

  private final List<Field> fields;
  private final List<SortKey> by;
  private final Evaluator[] keys;
  private final QueryWorker worker;
  private final long wanted;
  private DataChunk rows;
  private boolean hasCutoff;

  SortBuffer(List<Field> columns, List<SortKey> by, long wanted, QueryWorker worker) {
    this.by = by;
    this.wanted = wanted;
    this.worker = worker;
    fields = new ArrayList<>(columns);
    by.forEach(key -> fields.add(new Field("", key.value().type())));
    keys = by.stream().map(key -> Evaluator.of(key.value())).toArray(Evaluator[]::new);
    rows = new DataChunk(fields, worker.query.budget());
  }

  DataChunk rows() {
    return rows;
  }

  List<Field> fields() {
    return fields;
  }

  @Override
  public void accept(Batch batch) {
    int columns = fields.size() - keys.length;
    Batch keyed =
        new Batch(batch.size(), fields.size(), batch.scratch()) {
          @Override
          protected Vector load(int column) {
            return column < columns ? batch.column(column) : keys[column - columns].evaluate(batch);
          }

          @Override
          protected Vector load(int column, int[] some, int n) {
            return column < columns ? batch.gather(column, some, n) : super.load(column, some, n);
          }
        };
    if (hasCutoff) {
      int[] selected = batch.scratch().ints();
      int n = selectUpToCutoff(keyed.column(columns), batch.size(), selected);
      if (n == 0) {
        return;
      }
      keyed = keyed.select(selected, n);
    }
    rows.append(keyed);
    int slack = hasCutoff ? SLACK : FIRST_SLACK;
    if (rows.size() / 2 >= wanted
        && (rows.size() - slack >= wanted || rows.memoryBytes() > SLACK_BYTES)) {
      prune();
    }
  }

  /** Writes the rows whose first key does not come after the cutoff's, and returns their count. */
  private int selectUpToCutoff(Vector values, int size, int[] to) {
    Vector kept = rows.vectors()[fields.size() - keys.length];
    int cutoff = (int) wanted - 1;
    boolean isCutoffNull = kept.isNull(cutoff);
    boolean nullsFirst = by.getFirst().nullsFirst();
    int direction = by.getFirst().descending() ? -1 : 1;
    int n = 0;
    for (int row = 0; row < size; row++) {
      boolean isNull = values.isNull(row);
      boolean stays =
          isNull || isCutoffNull
              ? isNull == isCutoffNull || isNull == nullsFirst
              : direction * values.compare(row, kept, cutoff) <= 0;
      to[n] = row;
      n += stays ? 1 : 0;
    }
    return n;
  }

  private void prune() {
    Budget memory = worker.query.budget();
    Vector[] columns = rows.vectors();
    int[] order = order(columns, rows.size(), by, worker.query);
    DataChunk kept = new DataChunk(fields, memory);
    new OrderedSource(columns, order, 0, (int) wanted).runAll(worker, kept::append);
    memory.release(4L * order.length);
    rows.release();
    rows = kept;
    hasCutoff = wanted > 0 && keys.length > 0;
  }

  /** Returns the sort order of rows whose last columns are the sort keys. */
  static int[] order(Vector[] columns, int size, List<SortKey> by, Query query) {
    Vector[] values = Arrays.copyOfRange(columns, columns.length - by.size(), columns.length);
    return RadixSorter.sort(values, by, size, query);
  }
}
