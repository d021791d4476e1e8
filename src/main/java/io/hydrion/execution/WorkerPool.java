package io.hydrion.execution;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * Workers for threads that run a command now and then: making one takes longer than most commands.
 * Thread-safe.
 */
public final class WorkerPool {
  /** More than these are only needed at once when many threads wait for the same keys. */
  private static final int KEPT_MAX = Math.max(8, 2 * Runtime.getRuntime().availableProcessors());

  private final ServerContext context;
  private final BlockingQueue<Worker> idle = new ArrayBlockingQueue<>(KEPT_MAX);

  WorkerPool(ServerContext context) {
    this.context = context;
  }

  /** A worker for the calling thread, until it gives it back. */
  public Worker take() {
    Worker kept = idle.poll();
    return kept == null ? new Worker(context) : kept;
  }

  public void release(Worker worker) {
    if (!idle.offer(worker)) {
      worker.retire();
    }
  }

  /** See {@link Worker#forgetValues}. */
  void forgetValues() {
    for (int i = idle.size(); i > 0; i--) {
      Worker worker = idle.poll();
      if (worker != null) {
        worker.forgetValues();
        release(worker);
      }
    }
  }
}
