package io.hydrion.engine;

import io.hydrion.util.NonBlockingThreads;
import io.hydrion.util.Scheduler;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A thread for the server's own background tasks. Thread-safe. */
final class Cron implements Scheduler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Cron.class);

  /** How long {@link #close} waits for the thread. */
  private static final long CLOSE_MILLIS_MAX = 5000;

  private final ScheduledThreadPoolExecutor executor =
      new ScheduledThreadPoolExecutor(1, NonBlockingThreads.factory(this::newThread));
  private final LongAdder busyNanos = new LongAdder();
  private final String name;
  private volatile @Nullable Thread thread;

  Cron(String name) {
    this.name = name;
    executor.setRemoveOnCancelPolicy(true);
  }

  private Thread newThread(Runnable task) {
    Thread made = new Thread(task, name);
    made.setDaemon(true);
    thread = made;
    return made;
  }

  @Override
  public Future<?> after(long millis, Runnable task) {
    try {
      return executor.schedule(() -> run(task), millis, TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      return CompletableFuture.completedFuture(null); // the server is shutting down
    }
  }

  @Override
  public void every(long millis, Runnable task) {
    executor.scheduleWithFixedDelay(() -> run(task), millis, millis, TimeUnit.MILLISECONDS);
  }

  private void run(Runnable task) {
    long began = System.nanoTime();
    try {
      task.run();
    } catch (RuntimeException | AssertionError e) {
      LOG.error("a task in the background failed", e);
    }
    busyNanos.add(System.nanoTime() - began);
  }

  /** The total time spent running background tasks, in nanoseconds. */
  long busyNanos() {
    return busyNanos.sum();
  }

  /** Stops the thread and waits for it to end. */
  @Override
  public void close() {
    executor.shutdownNow();
    Thread running = thread;
    if (running != null && running != Thread.currentThread()) {
      try {
        running.join(CLOSE_MILLIS_MAX);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
