package io.hydrion.module.timeseries;

/**
 * The settings of a series.
 *
 * @param retentionMillis how much older than the last sample the others may be; 0: no limit
 * @param chunkBytes the size of the chunks that Redis would use; in Hydrion, it affects only the
 *     saved format
 * @param ignoredMillis with the policy LAST, a sample is dropped if it follows the last one within
 *     this time, and differs from it by at most {@code ignoredDifference}
 */
public record SeriesOptions(
    long retentionMillis,
    int chunkBytes,
    boolean isCompressed,
    DuplicatePolicy policy,
    long ignoredMillis,
    double ignoredDifference) {
  public static final int CHUNK_BYTES_MIN = 48;
  public static final int CHUNK_BYTES_MAX = 1 << 20;

  static final SeriesOptions DEFAULT =
      new SeriesOptions(0, 4096, true, DuplicatePolicy.BLOCK, 0, 0);

  /** Returns the shared default instance if these options equal it, to save memory. */
  SeriesOptions shared() {
    return equals(DEFAULT) ? DEFAULT : this;
  }

  long bytes() {
    return equals(DEFAULT) ? 0 : 48;
  }
}
