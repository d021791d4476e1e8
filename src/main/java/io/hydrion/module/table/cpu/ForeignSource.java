package io.hydrion.module.table.cpu;

import io.hydrion.module.table.plan.Plan.ForeignScan;

/** Runs a foreign scan as a single morsel, which ends early once no more rows are needed. */
record ForeignSource(ForeignScan scan, MorselScheduler.Demand demand) implements PipelineSource {
  @Override
  public int morsels() {
    return 1;
  }

  @Override
  public void run(int morsel, QueryWorker worker, Stage to) {
    scan.reader()
        .read(
            rows -> {
              new ChunkSource(rows.vectors(), rows.size()).runAll(worker, to);
              return demand.needsMore();
            });
  }
}
