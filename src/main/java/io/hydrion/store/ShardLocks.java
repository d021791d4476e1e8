package io.hydrion.store;

import com.google.errorprone.annotations.CheckReturnValue;
import io.hydrion.util.NonBlockingThreads;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Locks sets of shards (one bit each) without deadlocks. Thread-safe. */
public final class ShardLocks {
  /*
   * Locking is two-phase: no lock is released until the whole operation has ended, so the operation
   * is atomic. A thread takes all the locks that it may need before it runs anything, in index order,
   * which rules out deadlocks. If it cannot know its shards in advance, it locks all of them.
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
   *
   * A strict queue for each lock would be simpler, but every newcomer would join it, and a hot
   * shard would then run at the speed of thread switches.
   */

  private final Shard[] shards;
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
      if (!shard.tryLockBriefly()) {
        unlock(set ^ rest);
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
    if (NonBlockingThreads.isCurrent()) {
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
   * @param isQuick whether the command usually takes constant time, and so may pass a waiter once
   * @param waiter the command's waiter, or null if it has not waited yet
   * @throws ShardBusyException if there is such a waiter
   */
  public void yieldToWaiters(long set, boolean isQuick, @Nullable LockWaiter waiter) {
    long ticket = waiter == null ? Long.MAX_VALUE : waiter.ticket();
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
    for (Shard shard : shards) {
      shard.lock.wakeWaiters();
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
}
