package io.hydrion.store;

import io.hydrion.util.AdaptiveLock;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Locks sets of shards (one bit each) without deadlocks. Thread-safe. */
public final class ShardLocks {
  /*
   * Locking is two-phase: no lock is released before everything that runs under them has ended, so
   * all of it is atomic. Nearly all threads know in advance which shards they need, and lock them
   * in the order of their indexes.
   *
   * A thread that may need more shards later (a script that accesses an undeclared key) first takes
   * the right to reach, which only one thread has at a time, before its first lock. It may then
   * wait for any shard while it holds others. That cannot cause a deadlock:
   *   - a thread that runs under locks without this right never waits for a shard, so it ends;
   *   - a thread that holds some locks and waits for the next has not run anything yet: if it holds
   *     what the reaching thread wants, it releases all locks and starts over;
   *   - a thread that waits for the right holds no lock.
   * Nothing that has changed data is ever undone or run twice.
   *
   * Adjacent shards form a stripe and share its lock, so the order of shards is also that of locks.
   * The stripes change only while one thread holds all locks: whoever holds a shard sees no change.
   * A thread that has waited for a replaced lock notices that once it has it, and tries the new one.
   */

  /** How often a thread that holds locks while waiting checks whether to give way. */
  private static final long LOOK_NANOS = 50_000;

  /** How long to wait for a shard that is known to be held for long. */
  private static final long BRIEF_NANOS = 1_000_000;

  private final Shard[] shards;
  private final AdaptiveLock reach = new AdaptiveLock();

  /** The stripe that the thread with the right to reach waits for. */
  private volatile long wanted;

  /** Shards for which a wait has timed out. */
  private final AtomicLong stuck = new AtomicLong();

  private volatile int stripes;

  ShardLocks(Shard[] shards) {
    this.shards = shards;
    stripes = shards.length;
  }

  // ---- stripes

  /** How many locks there are. */
  public int stripes() {
    return stripes;
  }

  /** The number of a shard's stripe when there are so many stripes. */
  public int stripeOf(int shard, int count) {
    return shard * count / shards.length;
  }

  /** Divides the shards among so many new locks. The caller holds no shard, or all of them. */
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

  /** These shards, and those that share their locks. */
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
   * Locks a set of shards unless that takes too long.
   *
   * @param timeoutNanos how long to wait; much less for a shard for which others' waits have timed
   *     out
   * @return false when it took too long; none is locked then
   */
  public boolean lock(long set, long timeoutNanos) {
    long waitNanos = (stuck.get() & set) != 0 ? Math.min(timeoutNanos, BRIEF_NANOS) : timeoutNanos;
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
        LockSupport.parkNanos(LOOK_NANOS);
      }
    }
  }

  private void addStuck(long shard) {
    stuck.getAndUpdate(bits -> bits | withNeighbors(shard));
  }

  private static boolean isOver(long timeoutNanos, long sinceNanos) {
    return timeoutNanos != Long.MAX_VALUE && System.nanoTime() - sinceNanos >= timeoutNanos;
  }

  /** Locks the first shard of a set; false when the time is up, or the caller has to give way. */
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
      if (shard.tryLock(LOOK_NANOS)) {
        return true;
      }
    }
    return false;
  }

  // ---- further locks

  /**
   * Acquires the right to {@link #reach} for more shards, waiting while another thread has it. The
   * caller holds no lock.
   */
  public boolean beginUndeclaredAccess(long timeoutNanos) {
    assert noneIsHeld();
    if (timeoutNanos == Long.MAX_VALUE) {
      reach.lock();
      return true;
    }
    if (reach.trySpinning()) {
      return true;
    }
    long until = System.nanoTime() + timeoutNanos;
    boolean isInterrupted = false;
    try {
      while (true) {
        try {
          return reach.tryLock(until - System.nanoTime(), TimeUnit.NANOSECONDS);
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

  /** Whether the caller has the right to reach for more shards. */
  public boolean hasUndeclaredAccess() {
    return reach.isHeldByCurrentThread();
  }

  /** Releases the right, after the locks. */
  public void endUndeclaredAccess() {
    reach.unlock();
  }

  /** Locks more shards while the caller, which has the right to reach, holds others. */
  public void reach(long more) {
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
