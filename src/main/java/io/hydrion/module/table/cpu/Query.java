package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.util.time.Clock;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import java.util.random.RandomGenerator;

/** The threads and the budget of one query execution. Thread-safe. */
public final class Query {
  private final Executor executor;
  private final int threads;
  private final Budget budget;
  private final long now;
  private final AtomicLong morsels = new AtomicLong();
  private final Queue<Scratch> idleScratch = new ConcurrentLinkedQueue<>();
  private int batchRows = Scratch.ROWS;
  private RandomGenerator seeds = () -> ThreadLocalRandom.current().nextLong();

  /**
   * Creates a query with its own memory limit and timeout.
   *
   * @param executor runs the helper threads; if it is busy, fewer take part
   * @param threads the number of concurrent threads, including the caller's
   */
  public Query(Executor executor, int threads, long memoryBytes, long timeoutNanos, Clock clock) {
    this(executor, threads, new Budget(memoryBytes, clock), clock);
    budget.startClock();
    budget.setTimeoutNanos(timeoutNanos);
  }

  /** Creates a query that is charged to an existing budget. */
  public Query(Executor executor, int threads, Budget budget, Clock clock) {
    this(executor, threads, budget, clock.micros());
  }

  private Query(Executor executor, int threads, Budget budget, long now) {
    this.executor = executor;
    this.threads = threads;
    this.budget = budget;
    this.now = now;
  }

  /** Returns this query without its helper threads. */
  Query onOneThread() {
    Query alone = new Query(executor, 1, budget, now).seededBy(seeds);
    alone.batchRows = batchRows;
    return alone;
  }

  /** Returns this query with another budget. */
  public Query with(Budget other) {
    return new Query(executor, threads, other, now).seededBy(seeds);
  }

  /**
   * Numbers a source's morsels after those of all earlier sources, and returns the first number.
   */
  long numberMorsels(int count) {
    return morsels.getAndAdd(count);
  }

  /** A query on the caller's thread, without limits. */
  public static Query unlimited() {
    return new Query(Runnable::run, 1, Long.MAX_VALUE, Long.MAX_VALUE, Clock.system());
  }

  /**
   * Sets the thread-safe generator that seeds RANDOM(), before the query runs. Returns this query.
   */
  public Query seededBy(RandomGenerator generator) {
    seeds = generator;
    return this;
  }

  /** Returns a generator for one thread. */
  RandomGenerator newRandom() {
    return new SplittableRandom(seeds.nextLong());
  }

  /** Runs numbered tasks on this query's threads, and rethrows the first exception. */
  public void forEach(int count, IntConsumer task) {
    PipelineSource source =
        new PipelineSource() {
          @Override
          public int morsels() {
            return count;
          }

          @Override
          public void run(int morsel, QueryWorker worker, Stage to) {
            task.accept(morsel);
          }
        };
    MorselScheduler.run(this, source, worker -> batch -> {}, () -> true);
  }

  /** When the query began, as a TIMESTAMP. */
  public long now() {
    return now;
  }

  /** Throws if the query must stop. Called at least once per batch. */
  public void check() {
    budget.check();
  }

  public Budget budget() {
    return budget;
  }

  /** Declares a maximum batch size, to save memory. Only for plans without joins. */
  void limitBatches(int rows) {
    batchRows = rows;
  }

  int batchRows() {
    return batchRows;
  }

  /** Returns scratch space for one thread, from an earlier pipeline if possible. */
  Scratch takeScratch() {
    Scratch idle = idleScratch.poll();
    if (idle != null) {
      return idle;
    }
    // A query with a reduced batch size runs on an event loop, so it aborts if it needs too much
    // work.
    return batchRows < Scratch.ROWS
        ? new Scratch(budget, batchRows)
        : new Scratch(budget, Scratch.ROWS, this::check);
  }

  /** Keeps scratch space, none of whose arrays is in use, for a later pipeline. */
  void giveBack(Scratch scratch) {
    idleScratch.add(scratch);
  }

  int threads() {
    return threads;
  }

  Executor executor() {
    return executor;
  }
}
