package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.protocol.RespWriter;
import java.util.List;

/**
 * A command that reads an index, after its words have been parsed. In a cluster, each shard
 * computes its {@link #part}, and the node that was asked makes the reply of all of them. A single
 * server is the case of one part.
 */
interface QueryJob {
  /** What is left to do once a query has run. */
  interface Reply {
    void writeTo(RespWriter out);
  }

  /** What this node has to say, as rows of any widths. */
  List<Datum[]> part();

  Reply finish(List<List<Datum[]>> parts);

  /** The reply of a single server. */
  default Reply whole() {
    return finish(List.of(part()));
  }

  /** What other nodes are told besides the command, so that their own defaults do not matter. */
  default List<String> defaults() {
    return List.of();
  }
}
