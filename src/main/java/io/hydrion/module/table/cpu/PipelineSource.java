package io.hydrion.module.table.cpu;

/**
 * The start of a query pipeline. It divides its input into morsels: chunks that different threads
 * can process independently.
 */
interface PipelineSource {
  int morsels();

  void run(int morsel, QueryWorker worker, Stage to);

  /** Processes the whole input on the calling thread. */
  default void runAll(QueryWorker worker, Stage to) {
    for (int morsel = 0; morsel < morsels(); morsel++) {
      run(morsel, worker, to);
    }
  }
}
