package io.hydrion.store;

import io.hydrion.util.AdaptiveLock;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Locks sets of shards (one bit each) without deadlocks. Thread-safe. */
public final class ShardLocks {
  /*
   * Locking is two-phase: no lock is released until the whole operation has ended, so the operation
   * is atomic. Nearly all threads know in advance which shards they need, and lock them in index
   * order.
   *
   * A thread that may need more shards later (a script that accesses an undeclared key) takes the
   * permit for undeclared keys before its first lock. Only one thread has the permit at a time, and
   * it may wait for any shard while holding others. That cannot deadlock:
   * - a thread that runs under locks without the permit never waits for a shard, so it finishes;
   * - a thread that holds some locks and waits for the next has not run anything yet: if it holds a
   *   lock that the permit holder wants, it releases all locks and starts over;
   * - a thread that waits for the permit holds no lock.
   * Nothing that has changed data is ever undone or run twice.
   *
   * Adjacent shards form a stripe and share its lock, so shard order is also lock order. Stripes
   * change only while one thread holds all locks, so a thread that holds a shard sees no change. A
   * thread that waited for a replaced lock notices after acquiring it, and retries with the new
   * one.
   */

  /**
   * How often a thread that waits for one lock while holding others checks whether it must release
   * them to avoid a deadlock.
   */
  private static final long CHECK_INTERVAL_NANOS = 50_000;

  /** The shortened lock timeout for a shard on which an earlier wait has timed out. */
  private static final long STUCK_TIMEOUT_NANOS = 1_000_000;

  private final Shard[] shards;
  private final AdaptiveLock undeclaredPermit = new AdaptiveLock();

  /** The shards whose lock the holder of the permit for undeclared keys is waiting for. */
  private volatile long wanted;

  /** Shards for which a wait has timed out. */
  private final AtomicLong stuck = new AtomicLong();

  private volatile int stripes;

  ShardLocks(Shard[] shards) {
    this.shards = shards;
    stripes = shards.length;
  }

  // ---- stripes

  /** The number of locks that the shards share. */
  public int stripes() {
    return stripes;
  }

  /** The index of a shard's lock stripe, given {@code count} stripes in total. */
  public int stripeOf(int shard, int count) {
    return shard * count / shards.length;
  }

  /**
   * Divides the shards among {@code count} new locks. The caller must hold either no shard lock or
   * all of them.
   */
  public void restripe(int count) {
    if (count < 1 || count > shards.length) {
      throw new IllegalArgumentException("stripes: " + count);
    }
    long[] sets = new long[count];
    for (int i = 0; i < shards.length; i++) {
      sets[stripeOf(i, count)] |= 1L << i;
    }

    long all = -1L >>> (Long.SIZE - shards.length);
    lock(all);

    long version =
        Arrays.stream(shards).mapToLong(shard -> shard.lock.version()).max().orElseThrow() + 1;
    ShardLock[] next =
        Arrays.stream(sets).mapToObj(set -> new ShardLock(set, version)).toArray(ShardLock[]::new);
    int holds = shards[0].lock.holdsPerShard();
    for (ShardLock each : next) {
      each.acquire(holds * Long.bitCount(each.shards));
    }
    for (int i = 0; i < shards.length; i++) {
      ShardLock old = shards[i].lock;
      shards[i].lock = next[stripeOf(i, count)];
      old.release(holds);
    }
    stripes = count;
    stuck.set(0);
    unlock(all);
  }

  /** Returns the given shards plus all shards that share a lock with them. */
  private long withNeighbors(long set) {
    long all = 0;
    for (long rest = set; rest != 0; rest &= ~all) {
      all |= shards[Long.numberOfTrailingZeros(rest)].lock.shards;
    }
    return all;
  }

  // ---- locking

  /** Locks a set of shards, some or all of which the caller may already hold. */
  public void lock(long set) {
    lock(set, Long.MAX_VALUE);
  }

  /** Unlocks what {@link #lock} has locked. */
  public void unlock(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      shards[Long.numberOfTrailingZeros(rest)].unlock();
    }
  }

  /**
   * Makes the caller the holder of locks that another thread lends or returns to it. The two
   * threads must synchronize the handover themselves; for all others the shards stay locked. A lock
   * is lent with its whole stripe.
   */
  public void takeOver(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      shards[Long.numberOfTrailingZeros(rest)].lock.takeOver();
    }
  }

  /**
   * Locks a set of shards, with a timeout.
   *
   * @param timeoutNanos how long to wait; greatly shortened for a shard on which other waits have
   *     timed out
   * @return false on timeout, in which case no shard is locked
   */
  public boolean lock(long set, long timeoutNanos) {
    long waitNanos =
        (stuck.get() & set) != 0 ? Math.min(timeoutNanos, STUCK_TIMEOUT_NANOS) : timeoutNanos;
    long rest = set;
    while (rest != 0 && shards[Long.numberOfTrailingZeros(rest)].tryLock()) {
      rest &= rest - 1;
    }
    long since = rest == 0 || waitNanos == Long.MAX_VALUE ? 0 : System.nanoTime();
    for (; ; rest = set) {
      while (rest != 0 && lockNext(set ^ rest, rest, waitNanos, since)) {
        rest &= rest - 1;
      }
      if (rest == 0) {
        if (stuck.get() != 0) {
          stuck.getAndUpdate(bits -> bits & ~withNeighbors(set));
        }
        return true;
      }
      unlock(set ^ rest);
      if (isOver(waitNanos, since)) {
        addStuck(Long.lowestOneBit(rest));
        return false;
      }
      while ((wanted & set) != 0 && !isOver(waitNanos, since)) {
        LockSupport.parkNanos(CHECK_INTERVAL_NANOS);
      }
    }
  }

  private void addStuck(long shard) {
    stuck.getAndUpdate(bits -> bits | withNeighbors(shard));
  }

  private static boolean isOver(long timeoutNanos, long sinceNanos) {
    return timeoutNanos != Long.MAX_VALUE && System.nanoTime() - sinceNanos >= timeoutNanos;
  }

  /**
   * Locks the first shard of a set. Returns false on timeout, or if the caller must release its
   * locks to avoid a deadlock.
   */
  private boolean lockNext(long held, long set, long timeoutNanos, long sinceNanos) {
    Shard shard = shards[Long.numberOfTrailingZeros(set)];
    if (shard.tryLock()) {
      return true;
    }
    if (held == 0 && timeoutNanos == Long.MAX_VALUE) {
      shard.lock();
      return true;
    }
    while (!isOver(timeoutNanos, sinceNanos) && (wanted & held) == 0) {
      if (shard.tryLock(CHECK_INTERVAL_NANOS)) {
        return true;
      }
    }
    return false;
  }

  // ---- locks for undeclared keys

  /**
   * Acquires the exclusive permit for undeclared keys, which allows {@linkplain #undeclaredPermit
   * locking more shards} later. Waits while another thread has it. The caller must hold no lock.
   */
  public boolean beginUndeclaredAccess(long timeoutNanos) {
    assert noneIsHeld();
    if (timeoutNanos == Long.MAX_VALUE) {
      undeclaredPermit.lock();
      return true;
    }
    if (undeclaredPermit.trySpinning()) {
      return true;
    }
    long until = System.nanoTime() + timeoutNanos;
    boolean isInterrupted = false;
    try {
      while (true) {
        try {
          return undeclaredPermit.tryLock(until - System.nanoTime(), TimeUnit.NANOSECONDS);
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

  /** Whether the caller holds the permit to lock more shards for undeclared keys. */
  public boolean hasUndeclaredAccess() {
    return undeclaredPermit.isHeldByCurrentThread();
  }

  /** Releases the permit for undeclared keys. The shard locks must be released first. */
  public void endUndeclaredAccess() {
    undeclaredPermit.unlock();
  }

  /**
   * Locks more shards while the caller holds others. The caller must have the permit for undeclared
   * keys.
   */
  public void lockUndeclared(long more) {
    assert hasUndeclaredAccess();
    for (long rest = more; rest != 0; rest &= rest - 1) {
      Shard shard = shards[Long.numberOfTrailingZeros(rest)];
      if (!shard.tryLock()) {
        wanted = shard.lock.shards;
        shard.lock();
        wanted = 0;
      }
    }
  }

  private boolean noneIsHeld() {
    for (Shard shard : shards) {
      if (shard.isHeld()) {
        return false;
      }
    }
    return true;
  }
}
