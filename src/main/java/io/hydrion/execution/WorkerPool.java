package io.hydrion.execution;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * A pool of workers for threads that run commands only occasionally, since creating a worker takes
 * longer than most commands. Thread-safe.
 */
public final class WorkerPool {
  /**
   * The maximum number of idle workers kept. More are needed only when many threads wait for the
   * same keys.
   */
  private static final int KEPT_MAX = Math.max(8, 2 * Runtime.getRuntime().availableProcessors());

  private final ServerContext context;
  private final BlockingQueue<Worker> idle = new ArrayBlockingQueue<>(KEPT_MAX);

  WorkerPool(ServerContext context) {
    this.context = context;
  }

  /** Borrows a worker for the calling thread, which must release it afterwards. */
  public Worker take() {
    Worker kept = idle.poll();
    return kept == null ? new Worker(context) : kept;
  }

  /** Takes a worker back. Its next borrower finds nothing of the commands that it has run. */
  public void release(Worker worker) {
    worker.recycle();
    keep(worker);
  }

  private void keep(Worker worker) {
    if (!idle.offer(worker)) {
      worker.retire();
    }
  }

  /** Calls {@link Worker#forgetValues} on all idle workers. */
  void forgetValues() {
    for (int i = idle.size(); i > 0; i--) {
      Worker worker = idle.poll();
      if (worker != null) {
        worker.forgetValues();
        keep(worker);
      }
    }
  }
}
