package io.hydrion.module.table.service;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.QueryRunner.BackgroundQuery;
import io.hydrion.protocol.RespWriter;
import java.util.List;

/** Lists and cancels the queries that clients wait for, those of other modules included. */
record RunningQueries(QueryRunner runner) {
  /** Implements TABLE.QUERIES, which lists the running queries. */
  void list(Request request, RespWriter out) {
    List<BackgroundQuery> visible = visibleTo(request);
    out.array(visible.size());
    for (BackgroundQuery query : visible) {
      out.map(7);
      out.bulk("id");
      out.integer(query.id());
      out.bulk("client");
      out.integer(query.clientId());
      out.bulk("user");
      out.bulk(query.user());
      out.bulk("state");
      out.bulk(query.isQueued() ? "queued" : "running");
      out.bulk("milliseconds");
      out.integer(query.budget().elapsedNanos() / 1_000_000);
      out.bulk("bytes");
      out.integer(query.budget().bytes());
      out.bulk("command");
      out.bulk(query.command());
    }
  }

  /** Implements TABLE.KILL, which cancels a running query by its ID. */
  void kill(Request request, RespWriter out) {
    long id = request.integer(1);
    List<BackgroundQuery> found = visibleTo(request).stream().filter(q -> q.id() == id).toList();
    found.forEach(query -> query.budget().cancel());
    out.integer(found.size());
  }

  /**
   * Returns the running queries that a client may see. Seeing other users' queries requires access
   * to all keys, because query texts reveal keys and values.
   */
  private List<BackgroundQuery> visibleTo(Request request) {
    return runner.inBackground().stream()
        .filter(
            query ->
                query.user().equals(request.session().auth().user())
                    || Authorization.keys(request, query.database(), false).allowsAll())
        .toList();
  }
}
