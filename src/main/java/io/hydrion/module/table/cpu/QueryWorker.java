package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.Scratch;

/** The private state of a thread that runs a pipeline. */
final class QueryWorker {
  final Query query;
  final Scratch scratch;

  /** The query-wide number of the morsel (chunk of input) that this worker is processing. */
  long morsel;

  QueryWorker(Query query) {
    this.query = query;
    this.scratch = query.takeScratch();
  }
}
