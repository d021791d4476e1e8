package io.hydrion.util;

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
