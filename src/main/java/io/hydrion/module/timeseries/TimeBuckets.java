package io.hydrion.module.timeseries;

/**
 * Divides time into numbered buckets of equal length. The first may begin before the epoch.
 *
 * @param durationMillis at least 1
 * @param alignment a time at which a bucket begins
 */
public record TimeBuckets(long durationMillis, long alignment) {
  /** The number of the bucket that a time is in; at least -1. */
  long of(long time) {
    return Math.floorDiv(time - offset(), durationMillis);
  }

  /** The first time of a bucket. */
  long start(long bucket) {
    return time(bucket, 0);
  }

  /** The last time of a bucket. */
  long last(long bucket) {
    return time(bucket, durationMillis - 1);
  }

  /** When the next bucket begins. */
  long end(long bucket) {
    return time(bucket, durationMillis);
  }

  /** The time that lies so far into a bucket, or the nearest valid one. */
  long time(long bucket, long millis) {
    long start = bucket * durationMillis + offset();
    return start > Long.MAX_VALUE - millis ? Long.MAX_VALUE : Math.max(0, start + millis);
  }

  private long offset() {
    return Math.floorMod(alignment, durationMillis);
  }
}
