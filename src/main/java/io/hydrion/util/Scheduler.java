package io.hydrion.util;

import java.util.concurrent.Future;

/** Runs short tasks later, one at a time, on a thread of the server. Thread-safe. */
public interface Scheduler {
  /** Runs a task once after this many milliseconds, unless the server is closed first. */
  Future<?> after(long millis, Runnable task);

  /**
   * Runs a task repeatedly, with this many milliseconds between the end of one run and the next.
   */
  void every(long millis, Runnable task);
}
