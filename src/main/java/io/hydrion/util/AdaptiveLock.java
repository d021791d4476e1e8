package io.hydrion.util;

import java.util.concurrent.locks.ReentrantLock;

/**
 * A lock for brief, frequent work. {@link #lock} {@linkplain AdaptiveSpin spins} before it parks.
 */
public final class AdaptiveLock extends ReentrantLock {
  private final AdaptiveSpin spin = new AdaptiveSpin();

  @Override
  public void lock() {
    if (!trySpinning()) {
      super.lock();
    }
  }

  /** Acquires the lock if that needs no parking. */
  public boolean trySpinning() {
    return tryLock() || spin.until(this, AdaptiveLock::tryLock);
  }
}
