package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.protocol.RespWriter;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * A command's task on a thread for queries, and the step that finishes the command. Used by one
 * thread at a time.
 */
final class WaitingTask<T> {

  private final TableService tables;
  private final Query query;
  private final boolean isChange;
  private final Callable<T> task;
  private final TableAccess.Finish<T> finish;

  /**
   * @param isChange whether it completes without its client, as other writes do
   */
  WaitingTask(
      TableService tables,
      Query query,
      boolean isChange,
      Callable<T> task,
      TableAccess.Finish<T> finish) {
    this.isChange = isChange;
    this.tables = tables;
    this.query = query;
    this.task = task;
    this.finish = finish;
  }

  void begin(Request request) {
    CompletableFuture<T> done = new CompletableFuture<>();
    RunningQueries.Entry entry = tables.running.describe(request, query);
    request
        .suspension()
        .awaitToWrite(
            () -> {
              tables.running.add(entry);
              try {
                done.complete(
                    tables.run(query, task, () -> isChange || !entry.session().isClosing()));
              } catch (TableException e) {
                done.completeExceptionally(e);
              } finally {
                tables.running.remove(entry);
              }
            },
            TableAccess.refusing((again, out) -> finish(again, out, done)),
            () -> {});
  }

  private void finish(Request request, RespWriter out, CompletableFuture<T> done) {
    if (done.isCompletedExceptionally()) {
      throw (TableException) done.exceptionNow();
    }
    finish.run(request, out, done.join());
  }
}
