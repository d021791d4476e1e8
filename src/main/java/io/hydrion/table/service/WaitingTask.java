package io.hydrion.table.service;

import io.hydrion.commandspec.CommandFlags;
import io.hydrion.execution.Request;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.arena.StoreFullException;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.TableException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * A command's task on a thread for queries, and the step that finishes the command. Where they lack
 * memory to store rows, both are repeated with twice the room, up to the most that queries may
 * hold. Used by one thread at a time.
 */
final class WaitingTask<T> {
  private static final long ROOM_MIN = 8 << 20;

  private final TableService tables;
  private final Query query;
  private final boolean isChange;
  private final Callable<T> task;
  private final TableAccess.Finish<T> finish;

  /** What the task held when it ended. */
  private volatile long usedBytes;

  /** The room that has been made for it. */
  private long room;

  private boolean hasRoom;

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
    request.awaitToWrite(
        () -> {
          tables.running.add(entry);
          try {
            done.complete(
                tables.run(query, this::call, () -> isChange || !entry.session().isClosing()));
          } catch (TableException e) {
            done.completeExceptionally(e);
          } finally {
            tables.running.remove(entry);
          }
        },
        TableAccess.refusing((again, out) -> finish(again, out, done)),
        () -> {});
  }

  private T call() throws Exception {
    try {
      return task.call();
    } finally {
      usedBytes = query.memory().used();
    }
  }

  private void finish(Request request, RespWriter out, CompletableFuture<T> done) {
    if (done.isCompletedExceptionally()) {
      TableException failure = (TableException) done.exceptionNow();
      if (failure.reason() != TableException.Reason.MEMORY) {
        throw failure;
      }
      repeat(request, failure, 0);
      return;
    }
    long changes = request.worker().stats().dirty;
    try {
      if (request.hasFlag(CommandFlags.DENYOOM)) {
        request.requireHeadroom();
      }
      finish.run(request, out, done.join());
    } catch (StoreFullException e) {
      if (e.bytes() <= SlabAllocator.SMALL_MAX || request.worker().stats().dirty != changes) {
        throw e; // it may have changed something
      }
      repeat(request, e, e.bytes());
    }
  }

  private void repeat(Request request, RuntimeException failure, long lackingBytes) {
    long most = tables.allowanceMax();
    if (!request.hasFlag(CommandFlags.DENYOOM) || room >= most || query.memory().wanted() > most) {
      throw failure;
    }
    long wanted = Math.max(2 * Math.max(room, usedBytes), usedBytes + lackingBytes);
    wanted = Math.max(wanted, query.memory().wanted() / 8 * 9);
    room = Math.min(Math.max(wanted, ROOM_MIN), most);
    query.setLackedMemory();
    long waitingBytes = 2L * request.byteCount();
    request.await(
        () -> hasRoom = tables.reclaim.makeRoom(room, waitingBytes),
        TableAccess.refusing(
            (again, out) -> {
              if (!hasRoom) {
                throw failure;
              }
              begin(again);
            }));
  }
}
