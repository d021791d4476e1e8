package io.hydrion.util;

import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** Waits that cannot be interrupted: an interrupt is restored once the wait has ended. */
public final class Uninterruptibles {
  private Uninterruptibles() {}

  /** A blocking operation that may be interrupted. */
  @FunctionalInterface
  public interface Wait {
    void run() throws InterruptedException;
  }

  /** A blocking operation that returns a result and may be interrupted. */
  @FunctionalInterface
  public interface WaitFor<T> {
    T get() throws InterruptedException;
  }

  /** Waits, starting over when interrupted. */
  public static void run(Wait wait) {
    get(
        () -> {
          wait.run();
          return wait;
        });
  }

  /**
   * Runs a task on a new thread, which the caller's interrupts do not reach, and waits for its end.
   * An interrupt would close the files that the task writes. Throws what the task throws.
   */
  public static void runOnNewThread(String name, Runnable task) {
    FutureTask<?> future = new FutureTask<>(task, name);
    run(Thread.ofPlatform().name(name).start(future)::join);
    if (future.state() == Future.State.FAILED) {
      if (future.exceptionNow() instanceof Error error) {
        throw error;
      }
      throw (RuntimeException) future.exceptionNow();
    }
  }

  /** Waits for a result, starting over when interrupted. */
  public static <T> T get(WaitFor<T> wait) {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return wait.get();
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
