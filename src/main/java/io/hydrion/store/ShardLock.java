package io.hydrion.store;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.AdaptiveSpin;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.AbstractQueuedSynchronizer;

/**
 * The reentrant lock shared by a stripe of adjacent shards. It is also a sequence lock: its {@link
 * #version} tells a lock-free reader whether another thread has acquired it meanwhile.
 */
public final class ShardLock extends AbstractQueuedSynchronizer {
  /*
   * The superclass only queues the waiting threads. The state lies in the middle of an array, where it
   * shares its cache line with nothing else. The owner is a thread ID, because with G1, storing a
   * reference into an old object costs a memory fence.
   */

  private static final VarHandle WORDS = MethodHandles.arrayElementVarHandle(long[].class);

  /**
   * The index of the lock word, which has the owner's thread ID in the high bits and the hold count
   * in the low bits. The word is 0 when the lock is free.
   */
  private static final int OWNER = 8;

  private static final int VERSION = 9;
  private static final int HOLD_BITS = 20;
  private static final long HOLDS = (1 << HOLD_BITS) - 1;

  /**
   * The longest time for which a thread waits before it leaves the waiting to a {@link LockWaiter}.
   */
  private static final long SHORT_WAIT_NANOS = 1_000_000;

  /** A bit mask of the shards that share this lock. */
  final long shards;

  private final long[] words = new long[VERSION + 8];
  private final AdaptiveSpin spin = new AdaptiveSpin();

  /** The callbacks of the waiters that have missed this lock, by ticket. */
  @GuardedBy("this")
  private final NavigableMap<Long, Runnable> awaitingRelease = new TreeMap<>();

  /** The waiters that have missed this lock. */
  final Reservations reserved = new Reservations();

  /** How many of those have missed it repeatedly. */
  final AtomicInteger starving = new AtomicInteger();

  private volatile boolean hasCallbacks;

  /** The version of the latest hold that has outlasted a whole short wait. */
  private volatile long longHold = -1;

  /**
   * @param version the initial sequence lock version; must be even (unlocked), and higher than the
   *     versions of the locks that this one replaces
   */
  ShardLock(long shards, long version) {
    this.shards = shards;
    words[VERSION] = version;
  }

  private static long caller() {
    return Thread.currentThread().threadId() << HOLD_BITS;
  }

  private long owner() {
    return (long) WORDS.getVolatile(words, OWNER);
  }

  /**
   * The owner's hold count per shard, assuming that it has locked all shards of this stripe equally
   * often.
   */
  int holdsPerShard() {
    return (int) (owner() & HOLDS) / Long.bitCount(shards);
  }

  /** Acquires the lock, waiting while another thread holds it; reentrant. */
  public void lock() {
    if (!trySpinning()) {
      acquire(1);
    }
  }

  /** Acquires the lock if no other thread holds it. */
  @CheckReturnValue
  public boolean tryLock() {
    return tryAcquire(1);
  }

  private boolean trySpinning() {
    return tryLock() || spin.until(this, lock -> lock.owner() == 0 && lock.tryLock());
  }

  /** Waits for the lock for about this many nanoseconds at most; interrupts do not end the wait. */
  @CheckReturnValue
  public boolean tryLock(long nanos) {
    if (trySpinning()) {
      return true;
    }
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

  /**
   * Waits for the lock for a short time. Does not wait at all if the current holder has already
   * outlasted another thread's wait, so one long hold costs all threads together a single wait.
   */
  @CheckReturnValue
  boolean tryLockBriefly() {
    long hold = version();
    if (hold == longHold) {
      return tryLock();
    } else if (tryLock(SHORT_WAIT_NANOS)) {
      return true;
    } else if (hold % 2 != 0) {
      longHold = hold;
    }
    return false;
  }

  /** Whether another thread holds the lock, and has already outlasted a short wait. */
  boolean isHeldForLong() {
    return version() == longHold && !isHeld();
  }

  /** Releases the lock; must be called as often as it was acquired. */
  public void unlock() {
    unlock(1);
  }

  void unlock(int holds) {
    if (release(holds) && hasCallbacks) {
      takeAwaitingRelease().forEach(Runnable::run);
    }
  }

  // ---- waiters without a thread; see LockWaiter

  /** Runs a callback when the lock is next released, or at once if it is free. */
  void whenReleased(long ticket, Runnable callback) {
    synchronized (this) {
      awaitingRelease.put(ticket, callback);
      hasCallbacks = true;
    }
    // The holder frees the lock and then reads hasCallbacks, so one of the two threads sees the
    // other's write.
    if (owner() == 0) {
      takeAwaitingRelease().forEach(Runnable::run);
    }
  }

  synchronized void cancel(long ticket) {
    awaitingRelease.remove(ticket);
  }

  /** Runs all callbacks, although the lock may still be held. */
  void wakeWaiters() {
    takeAwaitingRelease().forEach(Runnable::run);
    reserved.takeUpTo(Long.MAX_VALUE).forEach(Runnable::run);
  }

  private synchronized List<Runnable> takeAwaitingRelease() {
    hasCallbacks = false;
    List<Runnable> all = List.copyOf(awaitingRelease.values());
    awaitingRelease.clear();
    return all;
  }

  // ---- the lock's state

  /** Whether the calling thread holds the lock. */
  public boolean isHeld() {
    return (owner() & ~HOLDS) == caller();
  }

  /**
   * A number that grows when the lock is acquired or released. It is odd while the lock is held.
   */
  long version() {
    return (long) WORDS.getAcquire(words, VERSION);
  }

  /** Returns the lock's version, after spinning briefly for the current owner to release it. */
  long versionWhenFree() {
    long version = version();
    return version % 2 != 0 && spin.until(this, lock -> lock.version() % 2 == 0)
        ? version()
        : version;
  }

  /**
   * Acquires the lock without changing its version, so that concurrent optimistic reads stay valid.
   *
   * @return false if the lock is not free soon, or no longer has this version
   */
  @CheckReturnValue
  boolean tryLockAt(long version) {
    if (!tryOwn() && !spin.until(this, lock -> lock.owner() == 0 && lock.tryOwn())) {
      return false;
    } else if (version() != version) {
      unlock();
      return false;
    }
    return true;
  }

  private boolean tryOwn() {
    return WORDS.compareAndSet(words, OWNER, 0L, caller() + 1);
  }

  @Override
  protected boolean tryAcquire(int count) {
    // Compare-and-set without reading first. A read would fetch the lock's cache line twice: once
    // shared, and then exclusive.
    long owner = (long) WORDS.compareAndExchange(words, OWNER, 0L, caller() + count);
    if (owner == 0) {
      WORDS.setOpaque(words, VERSION, words[VERSION] + 1);
      VarHandle.storeStoreFence();
      return true;
    } else if ((owner & ~HOLDS) != caller()) {
      return false;
    }
    WORDS.setOpaque(words, OWNER, owner + count);
    return true;
  }

  @Override
  protected boolean tryRelease(int count) {
    long owner = owner();
    if ((owner & ~HOLDS) != caller()) {
      throw new IllegalMonitorStateException();
    } else if ((owner & HOLDS) > count) {
      WORDS.setOpaque(words, OWNER, owner - count);
      return false;
    }
    WORDS.setRelease(words, VERSION, words[VERSION] + (words[VERSION] & 1));
    WORDS.setVolatile(words, OWNER, 0L);
    return true;
  }
}
