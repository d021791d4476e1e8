package io.hydrion.cluster.gossip;

import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import reactor.core.Disposable;
import reactor.core.scheduler.Scheduler;

/** Runs tasks in the order of their times, on the calling thread and without waiting. */
final class VirtualTime {
  private record Task(long millis, long number, Runnable action) {}

  private final PriorityQueue<Task> tasks =
      new PriorityQueue<>(Comparator.comparingLong(Task::millis).thenComparingLong(Task::number));
  private long millis;
  private long count;

  long millis() {
    return millis;
  }

  void after(long delayMillis, Runnable action) {
    tasks.add(new Task(millis + delayMillis, count++, action));
  }

  void advance(long byMillis) {
    long end = millis + byMillis;
    while (!tasks.isEmpty() && tasks.element().millis <= end) {
      Task task = tasks.remove();
      millis = task.millis;
      task.action.run();
    }
    millis = end;
  }

  /**
   * A scheduler for one node.
   *
   * @param phase how far into a period its timers first fire, so that nodes are not in step
   */
  Scheduler scheduler(double phase) {
    return new Timers(phase);
  }

  private final class Timers implements Scheduler, Scheduler.Worker {
    private final double phase;
    private boolean isDisposed;

    Timers(double phase) {
      this.phase = phase;
    }

    @Override
    public Disposable schedule(Runnable task) {
      return repeat(task, 0, 0);
    }

    @Override
    public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
      return repeat(task, unit.toMillis(delay), 0);
    }

    @Override
    public Disposable schedulePeriodically(Runnable task, long delay, long period, TimeUnit unit) {
      long firstMillis = 1 + (long) (phase * unit.toMillis(delay));
      return repeat(task, firstMillis, unit.toMillis(period));
    }

    private Disposable repeat(Runnable task, long delay, long period) {
      AtomicReference<Runnable> pending = new AtomicReference<>(task);
      after(delay, () -> fire(pending, period));
      return () -> pending.set(null);
    }

    private void fire(AtomicReference<Runnable> pending, long period) {
      Runnable task = pending.get();
      if (task != null && !isDisposed) {
        task.run();
        if (period > 0) {
          after(period, () -> fire(pending, period));
        }
      }
    }

    @Override
    public Worker createWorker() {
      return new Timers(phase);
    }

    @Override
    public void dispose() {
      isDisposed = true;
    }
  }
}
