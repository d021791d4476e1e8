package io.hydrion.util;

/**
 * A few numbers with cache lines to themselves, for state that threads change in turns under a
 * lock. As fields, they would share a line with their object's references, and each core would have
 * to wait for that line before it could even ask for the next one. A read without the lock may be
 * stale.
 */
public final class PaddedLongs {
  private static final int PADDING = 8;

  private final long[] words;

  public PaddedLongs(int count) {
    words = new long[PADDING + count + PADDING];
  }

  public long get(int index) {
    return words[PADDING + index];
  }

  public void set(int index, long value) {
    words[PADDING + index] = value;
  }

  public long addAndGet(int index, long delta) {
    return words[PADDING + index] += delta;
  }
}
