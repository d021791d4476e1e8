package io.hydrion.util;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/**
 * An atomic number with a cache line to itself, so that writing it does not slow down the threads
 * that use its neighbors in the heap (false sharing).
 */
public final class PaddedLong {
  private static final VarHandle WORDS = MethodHandles.arrayElementVarHandle(long[].class);
  private static final int MIDDLE = 8;

  private final long[] words = new long[2 * MIDDLE];

  public long get() {
    return (long) WORDS.getVolatile(words, MIDDLE);
  }

  public void setRelease(long value) {
    WORDS.setRelease(words, MIDDLE, value);
  }

  public long addAndGet(long delta) {
    return (long) WORDS.getAndAdd(words, MIDDLE, delta) + delta;
  }

  /** Sets the number if it has the expected value, and returns the value that it had. */
  public long compareAndExchange(long expected, long value) {
    return (long) WORDS.compareAndExchange(words, MIDDLE, expected, value);
  }
}
