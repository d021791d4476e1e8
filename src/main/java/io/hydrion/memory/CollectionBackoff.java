package io.hydrion.memory;

import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a full server from running garbage collections over and over. Shortly after a collection
 * has freed too little, another one runs only if the garbage that may have arisen since then would
 * be enough. Sizes are in bytes. Not thread-safe.
 */
final class CollectionBackoff {
  static final long NANOS = 250_000_000;

  /**
   * The heap at one moment.
   *
   * @param used by all objects, live or not
   * @param counted what the budgets count for data and work
   */
  record Usage(long nanos, long used, long counted) {}

  private @Nullable Usage failed;

  /** Records the heap usage after a garbage collection that freed too little. */
  void recordFailure(Usage after) {
    failed = after;
  }

  /**
   * Returns whether a garbage collection is worth trying.
   *
   * @param isEnough whether freeing this many bytes would satisfy the caller
   */
  boolean allows(Usage now, LongPredicate isEnough) {
    if (failed == null || now.nanos - failed.nanos >= NANOS) {
      return true;
    }
    long allocated = now.used - failed.used;
    long released = Math.max(0, failed.counted - now.counted);
    return isEnough.test(allocated + released);
  }
}
