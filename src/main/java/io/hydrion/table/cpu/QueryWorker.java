package io.hydrion.table.cpu;

import io.hydrion.table.data.Scratch;

/** The private state of a thread that runs a pipeline. */
final class QueryWorker {
  final Query query;
  final Scratch scratch;

  /** The number of the morsel that it works on. */
  int morsel;

  QueryWorker(Query query) {
    this.query = query;
    this.scratch = new Scratch(query.memory(), query.batchRows());
  }
}
