package io.hydrion.store.policy;

import java.util.concurrent.atomic.AtomicLong;

/** Evicts the key that was created first, however often it is used. */
final class FifoPolicy implements EvictionPolicy {
  /** The bits count new keys in fours, so that they wrap after 67 million. */
  private static final int SHIFT = 2;

  private final AtomicLong added = new AtomicLong();

  @Override
  public int added(int hash, long now) {
    return (int) (added.incrementAndGet() >>> SHIFT);
  }

  @Override
  public int used(int hash, int bits, long now) {
    return bits;
  }

  @Override
  public long score(Key key, long now) {
    return (added.get() >>> SHIFT) - key.bits() & BITS_MASK;
  }
}
