package io.hydrion.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/**
 * Runs tasks on an event loop, in order. While it is paused, another thread may use the state that
 * belongs to those tasks. Thread-safe.
 */
final class PausableExecutor implements Executor {
  private final Executor loop;

  /** The tasks that have not ended. */
  @GuardedBy("this")
  private final Queue<Runnable> tasks = new ArrayDeque<>(2);

  @GuardedBy("this")
  private boolean isPaused;

  /** How often the loop has come for a task during the pause. */
  @GuardedBy("this")
  private int missed;

  PausableExecutor(Executor loop) {
    this.loop = loop;
  }

  @Override
  public void execute(Runnable task) {
    synchronized (this) {
      tasks.add(task);
    }
    loop.execute(this::runNext);
  }

  private void runNext() {
    Runnable task;
    synchronized (this) {
      if (isPaused) {
        missed++;
        return;
      }
      task = tasks.element();
    }
    try {
      task.run();
    } finally {
      synchronized (this) {
        tasks.remove();
      }
    }
  }

  /** Holds back new tasks until {@link #resume}. Returns false if a task is queued or running. */
  synchronized boolean tryPause() {
    assert !isPaused;
    isPaused = tasks.isEmpty();
    return isPaused;
  }

  void resume() {
    int due;
    synchronized (this) {
      isPaused = false;
      due = missed;
      missed = 0;
    }
    for (int i = 0; i < due; i++) {
      loop.execute(this::runNext);
    }
  }
}
