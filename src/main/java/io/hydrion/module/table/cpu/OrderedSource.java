package io.hydrion.module.table.cpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;

/** Scans in-memory rows in a given order. */
final class OrderedSource implements PipelineSource {
  private static final int MORSEL = RowGroup.ROWS;

  private final Vector[] columns;
  private final int[] order;
  private final int from;
  private final int to;

  OrderedSource(Vector[] columns, int[] order, int from, int to) {
    this.columns = columns;
    this.order = order;
    this.from = from;
    this.to = to;
  }

  @Override
  public int morsels() {
    return (to - from + MORSEL - 1) / MORSEL;
  }

  @Override
  public void run(int morsel, QueryWorker worker, Stage stage) {
    int end = Math.min(to, from + (morsel + 1) * MORSEL);
    for (int start = from + morsel * MORSEL; start < end; start += Scratch.ROWS) {
      worker.query.check();
      Scratch.Mark mark = worker.scratch.mark();
      int n = Math.min(Scratch.ROWS, end - start);
      int[] rows = worker.scratch.ints();
      System.arraycopy(order, start, rows, 0, n);
      stage.accept(
          new Batch(n, columns.length, worker.scratch) {
            @Override
            protected Vector load(int column) {
              return columns[column].gather(rows, n, false, scratch());
            }
          });
      worker.scratch.release(mark);
    }
  }
}
