package io.hydrion.util.time;

import java.util.concurrent.locks.LockSupport;

/** The time as the server sees it; tests set their own. */
public interface Clock {
  /** Wall time in milliseconds since the epoch. */
  long millis();

  /** Wall time in microseconds since the epoch. */
  long micros();

  /** Monotonic time in nanoseconds from an arbitrary start. */
  long nanos();

  /** Monotonic time in milliseconds, for timeouts that must survive a jump of the wall clock. */
  default long monotonicMillis() {
    return nanos() / 1_000_000;
  }

  /**
   * Waits until the given nanoseconds have passed or the thread is unparked; may end early, as
   * {@link LockSupport#parkNanos(long)} does.
   */
  default void park(long nanos) {
    LockSupport.parkNanos(nanos);
  }

  /** The system clock. */
  static Clock system() {
    return SystemClock.INSTANCE;
  }
}
