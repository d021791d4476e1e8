package io.hydrion.store.policy;

import java.util.concurrent.atomic.AtomicLong;

/** Evicts the key that was created first, however often it is used. */
final class FifoPolicy implements EvictionPolicy {
  /**
   * The insertion counter is divided by four, so that a key's 24 access bits wrap only after 67
   * million new keys.
   */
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
