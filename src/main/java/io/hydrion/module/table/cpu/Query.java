package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.MemoryTracker;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.time.Clock;
import java.util.concurrent.Executor;

/** The limits and cancellation state of one query execution. Thread-safe. */
public final class Query {
  private final Executor executor;
  private final int threads;
  private final MemoryTracker memory;
  private final Clock clock;
  private final long timeoutNanos;
  private final long startNanos;
  private final long now;
  private volatile boolean cancelled;
  private volatile boolean hasStarted;
  private int batchRows = Scratch.ROWS;

  /**
   * @param executor runs all threads but the caller's; if it is busy, fewer take part
   * @param threads the number of concurrent threads, including the caller's
   */
  public Query(Executor executor, int threads, long memoryBytes, long timeoutNanos, Clock clock) {
    this(executor, threads, new MemoryTracker(memoryBytes), timeoutNanos, clock);
  }

  /** As above, with memory that others may share. */
  public Query(
      Executor executor, int threads, MemoryTracker memory, long timeoutNanos, Clock clock) {
    this.executor = executor;
    this.threads = threads;
    this.memory = memory;
    this.timeoutNanos = timeoutNanos;
    this.clock = clock;
    this.startNanos = clock.nanos();
    this.now = clock.micros();
  }

  /** A query on the caller's thread, without limits. */
  public static Query unlimited() {
    return new Query(Runnable::run, 1, Long.MAX_VALUE, Long.MAX_VALUE, Clock.system());
  }

  /** Makes the query fail soon, from any thread. */
  public void cancel() {
    cancelled = true;
  }

  /** Records that the query no longer waits for a thread. */
  public void start() {
    hasStarted = true;
  }

  public boolean hasStarted() {
    return hasStarted;
  }

  /** When the query began, as a TIMESTAMP. */
  public long now() {
    return now;
  }

  public long elapsedMillis() {
    return (clock.nanos() - startNanos) / 1_000_000;
  }

  /** Whether {@link #check} throws. */
  public boolean mustStop() {
    return cancelled || clock.nanos() - startNanos > timeoutNanos;
  }

  /** Throws if the query must stop. Called at least once per batch. */
  public void check() {
    if (cancelled) {
      throw new TableException(TableException.Reason.CANCELLED, "the query was cancelled");
    }
    if (clock.nanos() - startNanos > timeoutNanos) {
      throw new TableException(
          TableException.Reason.TIMEOUT,
          "the query took longer than its %d ms",
          timeoutNanos / 1_000_000);
    }
  }

  public MemoryTracker memory() {
    return memory;
  }

  /** Declares a maximum batch size, to save memory. Only for plans without joins. */
  void limitBatches(int rows) {
    batchRows = rows;
  }

  int batchRows() {
    return batchRows;
  }

  int threads() {
    return threads;
  }

  Executor executor() {
    return executor;
  }
}
