package io.hydrion.store;

import io.hydrion.util.Scheduler;

/**
 * A timer's task that needs shard locks. If it throws {@link ShardBusyException}, it runs again
 * when the lock is free, and calls of {@link #run} do nothing until then. Confined to the timer's
 * thread.
 */
public final class DeferrableTask implements Runnable {
  private final Scheduler timers;
  private final Runnable task;
  private final LockWaiter waiter = new LockWaiter();
  private boolean isDeferred;

  public DeferrableTask(Scheduler timers, Runnable task) {
    this.timers = timers;
    this.task = task;
  }

  @Override
  public void run() {
    if (!isDeferred) {
      attempt();
    }
  }

  /** Whether the task is waiting for a lock. */
  public boolean isDeferred() {
    return isDeferred;
  }

  private void attempt() {
    isDeferred = false;
    try {
      task.run();
    } catch (ShardBusyException busy) {
      isDeferred = true;
      waiter.whenFree(busy, () -> timers.after(0, this::attempt));
    } finally {
      if (!isDeferred) {
        waiter.close();
      }
    }
  }
}
