package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.expression.Batch;

/** Scans in-memory rows in their stored order. */
final class ChunkSource implements PipelineSource {
  private static final int MORSEL = 32 * Scratch.ROWS;

  private final Vector[] columns;
  private final int size;

  ChunkSource(Vector[] columns, int size) {
    this.columns = columns;
    this.size = size;
  }

  @Override
  public int morsels() {
    return (size + MORSEL - 1) / MORSEL;
  }

  @Override
  public void run(int morsel, QueryWorker worker, Stage to) {
    int end = Math.min(size, (morsel + 1) * MORSEL);
    for (int from = morsel * MORSEL; from < end; from += Scratch.ROWS) {
      worker.query.check();
      Scratch.Mark mark = worker.scratch.mark();
      int start = from;
      int n = Math.min(Scratch.ROWS, end - from);
      to.accept(
          new Batch(n, columns.length, worker.scratch) {
            @Override
            protected Vector load(int column) {
              return new OpenSegment(columns[column], 0).read(start, n, scratch());
            }
          });
      worker.scratch.release(mark);
    }
  }
}
