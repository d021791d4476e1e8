package io.hydrion.module.table.cpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Runs the morsels of a source, in order of their numbers, on the caller's thread and on as many
 * others as the executor has free. Those that come late find nothing left to do.
 */
final class MorselScheduler {
  /** Whether another morsel is needed; checked before each one. */
  interface Demand {
    /** The demand of a stage that needs all rows, and accepts them in any order. */
    Demand UNORDERED = () -> true;

    boolean needsMore();
  }

  private final Query query;
  private final PipelineSource source;
  private final Stage.Factory stages;
  private final Demand demand;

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
  }

  static void run(Query query, PipelineSource source, Stage.Factory stages, Demand demand) {
    MorselScheduler workers = new MorselScheduler(query, source, stages, demand);
    int helpers = Math.min(query.threads(), source.morsels()) - 1;
    // A helper may wait behind many queries, and must not keep the memory of one that has ended.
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
        worker.morsel = morsel;
        source.run(morsel, worker, stage);
        offerCore();
      }
    } catch (RuntimeException | Error e) {
      synchronized (this) {
        failure = failure == null ? e : failure;
        done = true;
      }
    }
  }

  /**
   * A parallel query occupies all cores; without this, an event loop waits for a whole time slice.
   */
  // Only latency depends on it: see decision 57.
  private void offerCore() {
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
