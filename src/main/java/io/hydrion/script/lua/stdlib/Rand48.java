package io.hydrion.script.lua.stdlib;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The pseudo-random numbers of POSIX's {@code lrand48}, which are the same everywhere: a 48-bit
 * linear congruential generator that returns the upper 31 bits. May be shared between threads.
 */
public final class Rand48 {
  /** The largest value that {@link #next} returns. */
  static final int MAX = Integer.MAX_VALUE;

  private static final long FACTOR = 0x5DEECE66DL;
  private static final long SUMMAND = 0xB;
  private static final long MASK = (1L << 48) - 1;
  private static final long SEED_LOW = 0x330E;
  private static final long START = 0x1234ABCD330EL;

  private final AtomicLong state = new AtomicLong(START);

  /** Starts the sequence that belongs to a seed. */
  void seed(int seed) {
    state.set((seed & 0xffffffffL) << 16 | SEED_LOW);
  }

  int next() {
    return (int) (state.updateAndGet(x -> x * FACTOR + SUMMAND & MASK) >>> 17);
  }
}
