package io.hydrion.store;

import java.util.concurrent.locks.AbstractQueuedSynchronizer;

/** A reentrant lock that stores its owner's thread ID. */
public class ShardLock extends AbstractQueuedSynchronizer {
  /*
   * ReentrantLock of java.util.concurrent stores a reference to its owner at each lock and clears
   * it at each unlock, and with G1, storing a reference into an old object costs a memory fence. A
   * shard is locked several million times a second, so this lock stores a number.
   */
  private static final long serialVersionUID = 1;

  private long holder;

  /** Acquires the lock, waiting while another thread holds it; reentrant. */
  public final void lock() {
    acquire(1);
  }

  /** Acquires the lock if no other thread holds it. */
  public final boolean tryLock() {
    return tryAcquire(1);
  }

  /** Waits for the lock for at most this many nanoseconds; interrupts do not end the wait. */
  public final boolean tryLock(long nanos) {
    long since = System.nanoTime();
    boolean isInterrupted = false;
    try {
      while (true) {
        try {
          return tryAcquireNanos(1, nanos - (System.nanoTime() - since));
        } catch (InterruptedException e) {
          isInterrupted = true;
        }
      }
    } finally {
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Releases the lock; must be called as often as it was acquired. */
  public final void unlock() {
    release(1);
  }

  /** See {@link ShardLocks#takeOver}. */
  final void takeOver() {
    assert getState() != 0;
    holder = Thread.currentThread().threadId();
  }

  /** Whether the calling thread holds the lock. */
  public final boolean isHeld() {
    return isHeldExclusively();
  }

  @Override
  protected final boolean tryAcquire(int count) {
    long caller = Thread.currentThread().threadId();
    int held = getState();
    if (held == 0) {
      if (compareAndSetState(0, count)) {
        holder = caller;
        return true;
      }
      return false;
    }
    if (holder != caller) {
      return false;
    }
    setState(held + count);
    return true;
  }

  @Override
  protected final boolean tryRelease(int count) {
    if (!isHeldExclusively()) {
      throw new IllegalMonitorStateException();
    }
    int left = getState() - count;
    if (left == 0) {
      holder = 0;
    }
    setState(left);
    return left == 0;
  }

  @Override
  protected final boolean isHeldExclusively() {
    return getState() != 0 && holder == Thread.currentThread().threadId();
  }
}
