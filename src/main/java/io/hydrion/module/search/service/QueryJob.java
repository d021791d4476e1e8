package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.protocol.RespWriter;
import java.util.List;

/**
 * A parsed command that reads a search index. In a cluster, each cluster shard computes its {@link
 * #part}, and the coordinating node merges the parts into the reply. A standalone server has a
 * single part.
 */
interface QueryJob {
  /** Writes the reply of a query that has finished running. */
  interface Reply {
    void writeTo(RespWriter out);
  }

  /** Computes this node's share of the result, as rows that may differ in length. */
  List<SearchValue[]> part();

  Reply finish(List<List<SearchValue[]>> parts);

  /** Computes the whole reply locally, when no other nodes are involved. */
  default Reply whole() {
    return finish(List.of(part()));
  }

  /**
   * Returns extra arguments that pass this node's default options to other nodes, so that their own
   * defaults do not apply.
   */
  default List<String> defaults() {
    return List.of();
  }
}
