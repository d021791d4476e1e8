package io.hydrion.module.table.service;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.MemoryTracker;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.util.time.Clock;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/** The threads, the memory and the GPU for queries, created by the first query. Thread-safe. */
public final class TableService implements AutoCloseable {
  private static final int WAITING_MAX = 1024;
  private static final int IDLE_SECONDS = 10;
  private static final long CLOSE_MILLIS_MAX = 1000;

  /** How often a waiting command looks at its client and its timeout. */
  private static final long CHECK_MILLIS = 50;

  final RunningQueries running = new RunningQueries();
  private final Clock clock;

  private final int threads = Runtime.getRuntime().availableProcessors();
  final TableCursors cursors = new TableCursors();
  private final WorkMemory work;
  private final MemoryTracker memory;
  private final ThreadPoolExecutor pool;

  private final GpuEngine gpu;

  public TableService(Clock clock, MemoryBudget budget) {
    work = budget.work();
    memory = new MemoryTracker(budget.work().reservation(Part.QUERIES));
    this.clock = clock;
    gpu = new GpuEngine(clock);
    pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(WAITING_MAX),
            Thread.ofPlatform().daemon().name("hydrion-tables-", 0).factory());
    pool.allowCoreThreadTimeOut(true);
  }

  /** How much more queries could take now, in bytes. */
  long availableBytes() {
    return work.available();
  }

  /** Memory for data that outlives a query, taken from the budget shared by all queries. */
  public MemoryTracker memory() {
    return MemoryTracker.of(memory);
  }

  /** The engine that executes queries; it looks for a GPU when a query could first use one. */
  public GpuEngine gpu() {
    return gpu;
  }

  /** Creates a query whose timeout starts now, and that shares its memory with all others. */
  public Query query(long timeoutMillis) {
    return query(timeoutMillis, threads, Long.MAX_VALUE);
  }

  /** The same on the caller's thread alone, and with a limit on its memory. */
  public Query queryOnOneThread(long timeoutMillis, long bytesMax) {
    return query(timeoutMillis, 1, bytesMax);
  }

  private Query query(long timeoutMillis, int threadsMax, long bytesMax) {
    long nanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    return new Query(pool, threadsMax, MemoryTracker.of(memory, bytesMax), nanos, clock);
  }

  /**
   * Runs a task for a query on a thread for queries and waits for it; an interrupt ends the query.
   *
   * @param isWanted is asked periodically; false cancels the query
   * @throws TableException when the query fails, or too many wait
   */
  <T> T run(Query query, Callable<T> task, BooleanSupplier isWanted) {
    FutureTask<T> result =
        new FutureTask<>(
            () -> {
              try {
                query.check();
                query.start();
                return task.call();
              } finally {
                query.memory().releaseAll();
              }
            });
    try {
      pool.execute(result);
    } catch (RejectedExecutionException e) {
      throw new TableException(TableException.Reason.CANCELLED, "too many queries are waiting");
    }
    try {
      while (true) {
        try {
          return result.get(CHECK_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
          if (!isWanted.getAsBoolean()) {
            query.cancel();
          }
          if (query.mustStop() && pool.remove(result)) {
            result.run(); // fails at once
          }
        }
      }
    } catch (InterruptedException e) {
      query.cancel();
      Thread.currentThread().interrupt();
      throw new TableException(TableException.Reason.CANCELLED, "the query was cancelled");
    } catch (ExecutionException e) {
      if (e.getCause() instanceof TableException refused) {
        throw refused;
      }
      if (e.getCause() instanceof OutOfMemoryError) {
        throw new TableException(TableException.Reason.MEMORY, "the heap is full");
      }
      throw new IllegalStateException(e);
    }
  }

  /** Ends the threads. Queries have been cancelled before, with the commands that wait for them. */
  @Override
  public void close() {
    pool.shutdownNow();
    try {
      boolean unused = pool.awaitTermination(CLOSE_MILLIS_MAX, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    cursors.closeAll();
    gpu.close();
  }
}
