package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.Scratch;

/** The private state of a thread that runs a pipeline. */
final class QueryWorker {
  final Query query;
  final Scratch scratch;

  /** The number of the morsel that it works on. */
  int morsel;

  QueryWorker(Query query) {
    this.query = query;
    // A query with short batches runs on an event loop, and gives up when it takes long.
    this.scratch =
        query.batchRows() < Scratch.ROWS
            ? new Scratch(query.budget(), query.batchRows())
            : new Scratch(query.budget(), Scratch.ROWS, query::check);
  }
}
