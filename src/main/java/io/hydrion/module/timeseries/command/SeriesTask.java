package io.hydrion.module.timeseries.command;

import io.hydrion.execution.Request;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.timeseries.SeriesBudget;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.tier.TierException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Computes a reply within work-memory, on another thread if that may take long. Use once. */
final class SeriesTask implements SeriesBudget {
  /** It asks for memory in such steps. The first is free, as it is for any command. */
  private static final int STEP_BYTES = 256 * 1024;

  private static final int STEPS_A_TURN = 64;

  /** The work, which returns what writes the reply. */
  interface Work {
    Consumer<RespWriter> run(SeriesTask budget);
  }

  final Reservation memory;
  private long neededBytes;
  private long steps;

  /** The client, if it waits. */
  private @Nullable Session waiting;

  private @Nullable RuntimeException failure;

  private SeriesTask(WorkMemory work) {
    memory = work.reservation(MemoryBudget.Part.COMMANDS);
  }

  /**
   * @param isShort whether other clients can wait for it; in a transaction or script they must
   */
  static void run(Request request, RespWriter out, boolean isShort, Work work) {
    WorkMemory workMemory = request.worker().context().budget().work();
    SeriesTask task = new SeriesTask(workMemory);
    if (isShort || !request.mayBlock()) {
      try {
        work.run(task).accept(out);
      } finally {
        task.memory.close();
      }
      return;
    }
    request.memory().reserveToWait();
    task.waiting = request.session();
    RespWriter reply = new RespWriter(() -> task.memory.bytes() + workMemory.available());
    reply.setResp3(out.isResp3());
    request
        .suspension()
        .await(
            () -> task.compute(work, reply),
            (again, to) -> task.finish(reply, to),
            () -> {
              reply.clear();
              task.memory.close();
            });
  }

  private void compute(Work work, RespWriter reply) {
    try {
      work.run(this).accept(reply);
    } catch (CommandError | NoMemoryException | ReplyTooLargeException | TierException e) {
      failure = e;
    }
  }

  private void finish(RespWriter reply, RespWriter out) {
    if (failure != null) {
      throw failure;
    }
    out.raw(reply.bytes(), 0, reply.length());
  }

  @Override
  public void reserve(long bytes) {
    neededBytes += bytes;
    if (neededBytes >= STEP_BYTES) {
      memory.grow(neededBytes);
      neededBytes = 0;
    }
  }

  @Override
  public void step() {
    if (waiting == null) {
      return;
    } else if (waiting.isClosing() || Thread.currentThread().isInterrupted()) {
      throw new CommandError(Errors.INTERRUPTED);
    } else if (++steps % STEPS_A_TURN == 0) {
      LockSupport.parkNanos(1); // a virtual thread keeps its carrier until it parks
    }
  }
}
