package io.hydrion.util;

import java.util.function.Predicate;

/**
 * Spins for one lock before a thread parks. Parking and waking take microseconds, and most holders
 * leave sooner. Each spin that fails halves the next one, so little CPU is lost while holders are
 * slow or descheduled. Thread-safe.
 */
public final class AdaptiveSpin {
  private static final boolean HAS_SEVERAL_CORES = Runtime.getRuntime().availableProcessors() > 1;

  // One spin iteration takes 10 to 50 ns, depending on the processor.
  private static final int ROUNDS_MIN = 128;
  private static final int ROUNDS_MAX = 2048;

  /** The current spin limit. It is not synchronized, since a lost update is harmless. */
  private int rounds = ROUNDS_MAX;

  /** Repeats an attempt on a lock until it succeeds; false when the caller should park instead. */
  public <T> boolean until(T lock, Predicate<T> attempt) {
    int limit = rounds;
    boolean hasSucceeded = false;
    for (int i = 0; i < limit && !hasSucceeded && HAS_SEVERAL_CORES; i++) {
      Thread.onSpinWait();
      hasSucceeded = attempt.test(lock);
    }
    int next = Math.clamp(hasSucceeded ? limit + ROUNDS_MIN : limit / 2, ROUNDS_MIN, ROUNDS_MAX);
    if (next != limit) {
      rounds = next;
    }
    return hasSucceeded;
  }
}
