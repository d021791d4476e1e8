package io.hydrion.module.timeseries;

import java.util.List;

/** One or more consecutive samples, as a {@link SampleCodec} has written them. Immutable. */
public final class SampleChunk {
  /** A change in the middle of a series rewrites about so many samples. */
  static final int COUNT_MAX = 512;

  /** The object, the header of its array, and its place in a list. */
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
   * The index of the first of some sorted chunks that ends at a time or later; else their number.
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

  /** The heap that it takes. */
  public long bytes() {
    return OVERHEAD_BYTES + 8L * words.length;
  }
}
