package io.hydrion.module.table.cpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Runs a source's morsels (independent chunks of input) in ascending order, on the calling thread
 * and on any free executor threads. Helper threads that start too late simply find no work left.
 */
final class MorselScheduler {
  /**
   * Tells whether a pipeline needs more input. It is checked before each morsel (chunk of input)
   * starts.
   */
  interface Demand {
    /**
     * Always requests more input. Used by pipeline stages that need all rows, and accept them in
     * any order.
     */
    Demand UNORDERED = () -> true;

    boolean needsMore();
  }

  private final Query query;
  private final PipelineSource source;
  private final Stage.Factory stages;
  private final Demand demand;
  private final long firstNumber;

  @GuardedBy("this")
  private int next;

  @GuardedBy("this")
  private int active;

  @GuardedBy("this")
  private boolean done;

  @GuardedBy("this")
  private @Nullable Throwable failure;

  private MorselScheduler(Query query, PipelineSource source, Stage.Factory stages, Demand demand) {
    this.query = query;
    this.source = source;
    this.stages = stages;
    this.demand = demand;
    firstNumber = query.numberMorsels(source.morsels());
  }

  static void run(Query query, PipelineSource source, Stage.Factory stages, Demand demand) {
    MorselScheduler workers = new MorselScheduler(query, source, stages, demand);
    int helpers = Math.min(query.threads(), source.morsels()) - 1;
    // A helper task may stay queued behind many queries. It uses a clearable reference, so that it
    // does not retain a finished query's memory.
    AtomicReference<@Nullable MorselScheduler> running = new AtomicReference<>(workers);
    try {
      for (int i = 0; i < helpers; i++) {
        query
            .executor()
            .execute(() -> Optional.ofNullable(running.get()).ifPresent(MorselScheduler::help));
      }
    } catch (RejectedExecutionException e) {
      // The executor is saturated; continue with fewer threads.
    }
    workers.work();
    running.set(null);
    workers.finish();
  }

  private void help() {
    synchronized (this) {
      if (done) {
        return;
      }
      active++;
    }
    work();
    synchronized (this) {
      active--;
      notifyAll();
    }
  }

  private void work() {
    try {
      int morsel = take();
      if (morsel < 0) {
        return;
      }
      QueryWorker worker = new QueryWorker(query);
      Stage stage = stages.create(worker);
      for (; morsel >= 0; morsel = take()) {
        worker.morsel = firstNumber + morsel;
        source.run(morsel, worker, stage);
        yieldCpu();
      }
      query.giveBack(worker.scratch);
    } catch (RuntimeException | Error e) {
      synchronized (this) {
        failure = failure == null ? e : failure;
        done = true;
      }
    }
  }

  /**
   * Yields the CPU. A parallel query occupies all cores, so an event loop would otherwise wait for
   * a whole OS time slice.
   */
  // Thread.yield() affects only latency, not correctness. Beside nonstop queries, it takes the p99
  // of GET from 3.3 to 0.64 ms, for 4 % fewer queries. Yielding after each batch would cost 26 %.
  private void yieldCpu() {
    if (query.threads() > 1) {
      Thread.yield();
    }
  }

  private synchronized int take() {
    return done || next == source.morsels() || !demand.needsMore() ? -1 : next++;
  }

  private synchronized void finish() {
    done = true;
    boolean interrupted = false;
    while (active > 0) {
      try {
        wait();
      } catch (InterruptedException e) {
        query.budget().cancel();
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    if (failure instanceof Error error) {
      throw error;
    }
    if (failure != null) {
      throw (RuntimeException) failure;
    }
  }
}
