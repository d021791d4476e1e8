package io.hydrion.table.cpu;

/** The start of a pipeline. Produces batches in morsels, which any number of threads can run. */
interface Source {
  int morsels();

  void run(int morsel, Worker worker, Stage to);

  /** Runs all morsels on one thread. */
  default void runAll(Worker worker, Stage to) {
    for (int morsel = 0; morsel < morsels(); morsel++) {
      run(morsel, worker, to);
    }
  }
}
