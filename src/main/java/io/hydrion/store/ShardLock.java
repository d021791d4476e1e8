package io.hydrion.store;

import java.util.concurrent.locks.AbstractQueuedSynchronizer;

/** The reentrant lock of a stripe of adjacent shards. It stores its owner's thread ID. */
public final class ShardLock extends AbstractQueuedSynchronizer {
  /*
   * ReentrantLock of java.util.concurrent stores a reference to its owner at each lock and clears
   * it at each unlock, and with G1, storing a reference into an old object costs a memory fence. A
   * shard is locked several million times a second, so this lock stores a number.
   */
  private static final long serialVersionUID = 1;

  private long holder;

  /** The shards of the stripe, one bit each. */
  final long shards;

  /** Keeps the next lock out of this one's cache line. */
  @SuppressWarnings({"UnusedVariable", "MultiVariableDeclaration"})
  private long pad1, pad2, pad3, pad4, pad5, pad6;

  ShardLock(long shards) {
    this.shards = shards;
  }

  /** How often the holder has locked each shard, if it has locked all equally often. */
  int holdsPerShard() {
    return getState() / Long.bitCount(shards);
  }

  /** Acquires the lock, waiting while another thread holds it; reentrant. */
  public void lock() {
    acquire(1);
  }

  /** Acquires the lock if no other thread holds it. */
  public boolean tryLock() {
    return tryAcquire(1);
  }

  /** Waits for the lock for at most this many nanoseconds; interrupts do not end the wait. */
  public boolean tryLock(long nanos) {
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
  public void unlock() {
    release(1);
  }

  /** See {@link ShardLocks#takeOver}. */
  void takeOver() {
    assert getState() != 0;
    holder = Thread.currentThread().threadId();
  }

  /** Whether the calling thread holds the lock. */
  public boolean isHeld() {
    return isHeldExclusively();
  }

  @Override
  protected boolean tryAcquire(int count) {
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
  protected boolean tryRelease(int count) {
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
  protected boolean isHeldExclusively() {
    return getState() != 0 && holder == Thread.currentThread().threadId();
  }
}
