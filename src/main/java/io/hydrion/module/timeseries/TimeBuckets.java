package io.hydrion.module.timeseries;

/**
 * Divides time into numbered buckets of equal length. The first may begin before the epoch.
 *
 * @param durationMillis at least 1
 * @param alignment a time at which a bucket begins
 */
public record TimeBuckets(long durationMillis, long alignment) {
  /** Returns the index of the bucket that contains a timestamp. The result is at least -1. */
  long of(long time) {
    return Math.floorDiv(time - offset(), durationMillis);
  }

  /** Returns the first timestamp in a bucket. */
  long start(long bucket) {
    return time(bucket, 0);
  }

  /** Returns the last timestamp in a bucket. */
  long last(long bucket) {
    return time(bucket, durationMillis - 1);
  }

  /** Returns a bucket's exclusive end, which is the start of the next bucket. */
  long end(long bucket) {
    return time(bucket, durationMillis);
  }

  /** Returns the timestamp {@code millis} after a bucket's start, clamped to the valid range. */
  long time(long bucket, long millis) {
    long start = bucket * durationMillis + offset();
    return start > Long.MAX_VALUE - millis ? Long.MAX_VALUE : Math.max(0, start + millis);
  }

  private long offset() {
    return Math.floorMod(alignment, durationMillis);
  }
}
