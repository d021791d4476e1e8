package io.hydrion.store;

import com.google.errorprone.annotations.CheckReturnValue;
import io.hydrion.util.NonBlockingThreads;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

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
   * No thread waits long while it holds some of its locks. After a short wait it releases them, and
   * gets a ShardBusyException. A LockWaiter then reports when to start over: an event loop serves
   * its other clients until then, and a thread of one client or task blocks. The locks are unfair,
   * so each waiter draws a ticket and reserves the locks that it has missed. A command then
   * waits for all older reservations, and only for those. It reserves nothing while it merely yields,
   * so a queue dissolves at once instead of becoming a convoy. A new, quick command that need not wait
   * anyway passes the reservations, because their owners may themselves be waiting for a thread; but a
   * waiter that has been passed at its turn is starving, and is not passed again.
   *
   * Adjacent shards form a stripe and share its lock, so shard order is also lock order. Stripes
   * change only while one thread holds all locks, so a thread that holds a shard sees no change. A
   * thread that waited for a replaced lock notices after acquiring it, and retries with the new
   * one.
   */

  private final Shard[] shards;
  private final ShardLock undeclaredPermit = new ShardLock(0, 0);

  /** The shards whose lock the holder of the permit for undeclared keys is waiting for. */
  private volatile long wanted;

  private volatile long undeclaredMillis = Long.MAX_VALUE;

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
      old.unlock(holds);
    }
    stripes = count;
    unlock(all);
  }

  // ---- locking

  /** Locks a set of shards if all of them are free, and otherwise none. */
  @CheckReturnValue
  public boolean tryLock(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      if (!shards[Long.numberOfTrailingZeros(rest)].tryLock()) {
        unlock(set ^ rest);
        return false;
      }
    }
    return true;
  }

  /**
   * Locks a set of shards, with only a short wait for each.
   *
   * @throws ShardBusyException if another thread holds one of them for longer
   */
  public void lockBriefly(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      Shard shard = shards[Long.numberOfTrailingZeros(rest)];
      long held = set ^ rest;
      if (!shard.tryLock() && !shard.tryLockBriefly(() -> (wanted & held) != 0)) {
        unlock(held);
        throw new ShardBusyException(shard.lock, false);
      }
    }
  }

  /**
   * Locks a set of shards, some or all of which the caller may already hold, and waits as long as
   * that takes. Event loops and timers must use {@link #lockOrDefer} instead.
   */
  public void lock(long set) {
    assert isHeld(set) || !NonBlockingThreads.isCurrent() : "this thread must not wait for shards";
    try {
      lockBriefly(set);
    } catch (ShardBusyException busy) {
      LockWaiter.retry(busy, () -> lockBriefly(set));
    }
  }

  /**
   * Locks a set of shards, and waits as long as the calling thread may. The caller must be able to
   * start its work over.
   *
   * @throws ShardBusyException on an event loop or timer, if a short wait was not enough
   */
  public void lockOrDefer(long set) {
    if (tryLock(set)) {
      return;
    } else if (hasUndeclaredAccess()) {
      lockUndeclared(set);
    } else if (NonBlockingThreads.isCurrent()) {
      lockBriefly(set);
    } else {
      lock(set);
    }
  }

  /** Unlocks what {@link #lock} has locked. */
  public void unlock(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      shards[Long.numberOfTrailingZeros(rest)].unlock();
    }
  }

  // ---- fairness

  /**
   * Lets those go first who have waited longer for one of these shards. Call this before locking
   * for a command.
   *
   * @param needsPermit whether the command also needs the permit for undeclared keys
   * @param isQuick whether the command usually takes constant time, and so may pass a waiter once
   * @param waiter the command's waiter, or null if it has not waited yet
   * @throws ShardBusyException if there is such a waiter
   */
  public void yieldToWaiters(
      long set, boolean needsPermit, boolean isQuick, @Nullable LockWaiter waiter) {
    long ticket = waiter == null ? Long.MAX_VALUE : waiter.ticket();
    if (needsPermit) {
      yieldToWaiters(undeclaredPermit, isQuick, ticket);
    }
    for (long rest = set; rest != 0; rest &= rest - 1) {
      yieldToWaiters(shards[Long.numberOfTrailingZeros(rest)].lock, isQuick, ticket);
    }
  }

  private static void yieldToWaiters(ShardLock lock, boolean isQuick, long ticket) {
    if (!lock.reserved.precede(ticket)) {
      return;
    } else if (!isQuick
        || ticket != Long.MAX_VALUE
        || lock.starving.get() > 0
        || lock.isHeldForLong()) {
      throw new ShardBusyException(lock, true);
    }
  }

  /** Makes all waiters try again, so that they notice a new reason to give up, such as BUSY. */
  public void wakeWaiters() {
    undeclaredPermit.wakeWaiters();
    for (Shard shard : shards) {
      shard.lock.wakeWaiters();
    }
  }

  // ---- locks for undeclared keys

  /**
   * Acquires the exclusive permit for undeclared keys, which allows {@linkplain #lockUndeclared
   * locking more shards} later, and waits while another thread has it. The caller must hold no
   * lock, and must not be an event loop or timer.
   */
  public void beginUndeclaredAccess() {
    assert !NonBlockingThreads.isCurrent();
    try {
      beginUndeclaredAccessBriefly();
    } catch (ShardBusyException busy) {
      LockWaiter.retry(busy, this::beginUndeclaredAccessBriefly);
    }
  }

  /** Acquires the permit for undeclared keys if it is free. The caller must hold no lock. */
  @CheckReturnValue
  public boolean tryBeginUndeclaredAccess() {
    assert noneIsHeld();
    return undeclaredPermit.tryLock();
  }

  /**
   * Acquires the permit for undeclared keys, with only a short wait. The caller must hold no lock.
   *
   * @throws ShardBusyException if another thread has it for longer
   */
  public void beginUndeclaredAccessBriefly() {
    assert noneIsHeld();
    if (!undeclaredPermit.tryLockBriefly(() -> false)) {
      throw permitBusy();
    }
  }

  /** Whether the caller holds the permit to lock more shards for undeclared keys. */
  public boolean hasUndeclaredAccess() {
    return undeclaredPermit.isHeld();
  }

  /**
   * The time at which the permit's holder sees the keys, in ms since the epoch, or {@link
   * Long#MAX_VALUE}. It may still lock any shard, and expects the keys that were alive then.
   */
  public long undeclaredMillis() {
    return undeclaredMillis;
  }

  /** Sets {@link #undeclaredMillis} until the caller releases the permit. */
  public void setUndeclaredMillis(long millis) {
    undeclaredMillis = millis;
  }

  /** Returns the exception with which a command waits until the permit has been released. */
  public ShardBusyException permitBusy() {
    return new ShardBusyException(undeclaredPermit, false);
  }

  /** Releases the permit for undeclared keys. The shard locks must be released first. */
  public void endUndeclaredAccess() {
    undeclaredMillis = Long.MAX_VALUE;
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
        shard.awaitLock();
        wanted = 0;
      }
    }
  }

  private boolean isHeld(long set) {
    for (long rest = set; rest != 0; rest &= rest - 1) {
      if (!shards[Long.numberOfTrailingZeros(rest)].isHeld()) {
        return false;
      }
    }
    return true;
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
