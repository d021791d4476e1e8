package io.hydrion.module.table.cpu;

/** The start of a pipeline. Produces batches in morsels, which any number of threads can run. */
interface PipelineSource {
  int morsels();

  void run(int morsel, QueryWorker worker, Stage to);

  /** Runs all morsels on one thread. */
  default void runAll(QueryWorker worker, Stage to) {
    for (int morsel = 0; morsel < morsels(); morsel++) {
      run(morsel, worker, to);
    }
  }
}
