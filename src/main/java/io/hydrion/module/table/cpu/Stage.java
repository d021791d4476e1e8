package io.hydrion.module.table.cpu;

import io.hydrion.module.table.expression.Batch;

/** A step of a pipeline on one thread. */
interface Stage {
  /** Takes a batch of at least one row, which is valid during the call only. */
  void accept(Batch batch);

  /** Creates the pipeline stages for one worker thread. */
  interface Factory {
    Stage create(QueryWorker worker);
  }
}
