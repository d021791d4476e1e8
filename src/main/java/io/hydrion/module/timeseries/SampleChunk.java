package io.hydrion.module.timeseries;

import java.util.List;

/** One or more consecutive samples, as a {@link SampleCodec} has written them. Immutable. */
public final class SampleChunk {
  /**
   * The maximum number of samples per chunk. A change in the middle of a series re-encodes about
   * this many samples.
   */
  static final int COUNT_MAX = 512;

  /** The heap overhead per chunk in bytes: the object, its array header and its list entry. */
  private static final int OVERHEAD_BYTES = 64;

  final long[] words;
  final boolean isCompressed;
  private final long firstTime;
  private final long lastTime;
  private final int count;

  SampleChunk(long firstTime, long lastTime, int count, boolean isCompressed, long[] words) {
    this.firstTime = firstTime;
    this.lastTime = lastTime;
    this.count = count;
    this.isCompressed = isCompressed;
    this.words = words;
  }

  /**
   * Binary-searches sorted chunks for the first that ends at or after {@code time}. Returns the
   * list's size if there is none.
   */
  static int search(List<SampleChunk> chunks, long time) {
    int low = 0;
    int high = chunks.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (chunks.get(middle).lastTime < time) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  public long firstTime() {
    return firstTime;
  }

  public long lastTime() {
    return lastTime;
  }

  public int count() {
    return count;
  }

  /** Returns the heap size of this chunk in bytes. */
  public long bytes() {
    return OVERHEAD_BYTES + 8L * words.length;
  }
}
