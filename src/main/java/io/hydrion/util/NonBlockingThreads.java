package io.hydrion.util;

import java.util.concurrent.ThreadFactory;

/**
 * Marks the threads that many clients depend on, which are the event loops and the timers. Such a
 * thread must never wait long for a lock.
 */
public final class NonBlockingThreads {
  private static final ThreadLocal<Boolean> IS_MARKED = ThreadLocal.withInitial(() -> false);

  private NonBlockingThreads() {}

  /** Returns a factory whose threads are marked as non-blocking. */
  public static ThreadFactory factory(ThreadFactory threads) {
    return task ->
        threads.newThread(
            () -> {
              markCurrent();
              task.run();
            });
  }

  /** Marks the calling thread as non-blocking, for the rest of its life. */
  public static void markCurrent() {
    IS_MARKED.set(true);
  }

  /** Whether the calling thread is non-blocking. */
  public static boolean isCurrent() {
    return IS_MARKED.get();
  }
}
