package io.hydrion.module.table.cpu;

import io.hydrion.module.table.expression.Batch;

/** A step of a pipeline on one thread. */
interface Stage {
  /** Takes a batch of at least one row, which is valid during the call only. */
  void accept(Batch batch);

  /** Makes the stages of one worker. */
  interface Factory {
    Stage create(QueryWorker worker);
  }
}
