package io.hydrion.script.lua.stdlib;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The pseudo-random numbers of POSIX's {@code lrand48}, which are the same everywhere: a 48-bit
 * linear congruential generator that returns the upper 31 bits.
 *
 * <p>Each Lua state has its own instance, and all draw from one sequence, as in Redis. But a
 * program that has set a seed keeps its sequence to itself until it ends, since others run at the
 * same time.
 */
public final class Rand48 {
  /** The largest value that {@link #next} returns. */
  static final int MAX = Integer.MAX_VALUE;

  private static final long FACTOR = 0x5DEECE66DL;
  private static final long SUMMAND = 0xB;
  private static final long MASK = (1L << 48) - 1;
  private static final long SEED_LOW = 0x330E;
  private static final long START = 0x1234ABCD330EL;
  private static final long UNSEEDED = -1;

  private final AtomicLong shared;
  private long own = UNSEEDED;

  public Rand48() {
    shared = new AtomicLong(START);
  }

  /** A generator for another thread, which shares the sequence of {@code other}. */
  public Rand48(Rand48 other) {
    shared = other.shared;
  }

  /** Starts the sequence that belongs to a seed. */
  void seed(int seed) {
    own = (seed & 0xffffffffL) << 16 | SEED_LOW;
  }

  int next() {
    if (own == UNSEEDED) {
      return (int) (shared.updateAndGet(Rand48::step) >>> 17);
    }
    own = step(own);
    return (int) (own >>> 17);
  }

  private static long step(long state) {
    return state * FACTOR + SUMMAND & MASK;
  }

  /** Lets later programs continue the sequence that the ending program has seeded, if any. */
  public void endRun() {
    if (own != UNSEEDED) {
      shared.set(own);
      own = UNSEEDED;
    }
  }
}
