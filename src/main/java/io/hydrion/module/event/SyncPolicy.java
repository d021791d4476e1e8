package io.hydrion.module.event;

import java.time.Duration;

/**
 * Defines which failures an acknowledged append survives. In every mode it survives any kind of
 * process exit; the modes differ in how much a power failure can lose.
 *
 * @param isSyncedEach whether an append is acknowledged only after it is synced
 * @param interval if not, how long data may remain unsynced
 * @param bytes if not, how much data may remain unsynced
 */
public record SyncPolicy(boolean isSyncedEach, Duration interval, long bytes) {
  /**
   * A byte threshold that is effectively unlimited, used by {@link #everyWrite} and {@link
   * #everySecond}.
   */
  private static final long ANY_BYTES = 1L << 40;

  public SyncPolicy {
    if (interval.isNegative() || bytes < 1) {
      throw new IllegalArgumentException("interval " + interval + ", bytes " + bytes);
    }
  }

  /** A power cut loses nothing that was acknowledged. Concurrent appends share a sync. */
  public static SyncPolicy everyWrite() {
    return new SyncPolicy(true, Duration.ZERO, ANY_BYTES);
  }

  /**
   * Syncs when the interval has elapsed or the given number of bytes has accumulated. A power cut
   * loses at most what was acknowledged in the last two intervals: when a sync takes longer than
   * one, appends wait for it.
   */
  public static SyncPolicy async(Duration interval, long bytes) {
    return new SyncPolicy(false, interval, bytes);
  }

  /** {@link #async} with an interval of a second: a power cut loses at most two seconds. */
  public static SyncPolicy everySecond() {
    return async(Duration.ofSeconds(1), ANY_BYTES);
  }
}
