package io.hydrion.execution;

import io.hydrion.store.Keyspace;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import io.hydrion.store.ShardLocks;
import io.hydrion.util.NonBlockingThreads;

/**
 * The shard locks that one thread holds for what it runs. A single shard's lock is kept from one
 * command to the next while no other is needed: a pipeline mostly stays in few shards, and taking
 * the lock costs as much as a short command.
 */
public final class HeldLocks {
  private static final int NONE = -1;

  private final Keyspace keyspace;
  private final ShardLocks locks;
  private final Worker worker;
  private int single = NONE;
  private long set;
  private long acquisitions;

  /**
   * Whether this thread holds the permit for undeclared keys, which lets a running command lock
   * further shards.
   */
  private boolean hasUndeclaredPermit;

  HeldLocks(Keyspace keyspace, Worker worker) {
    this.keyspace = keyspace;
    this.worker = worker;
    locks = keyspace.locks();
  }

  /**
   * Locks this shard and releases all others.
   *
   * @throws ShardBusyException if a short wait was not enough
   */
  public void hold(int shard) {
    if (single == shard) {
      return;
    }
    release();
    if (!keyspace.shard(shard).tryLock()) {
      locks.lockBriefly(1L << shard);
      worker.readClock();
    }
    single = shard;
  }

  /**
   * Locks these shards and releases all others.
   *
   * @param mayUseUndeclaredKeys whether the command may need further shards for undeclared keys
   *     ({@link #holdMore})
   * @throws ShardBusyException if a short wait was not enough; no lock is held then
   */
  public void holdAll(long shards, boolean mayUseUndeclaredKeys) {
    release();
    // The thread already has the permit for undeclared keys while it reloads the append log.
    if (mayUseUndeclaredKeys && !locks.hasUndeclaredAccess()) {
      if (!locks.tryBeginUndeclaredAccess()) {
        locks.beginUndeclaredAccessBriefly();
        worker.readClock();
      }
      hasUndeclaredPermit = true;
      locks.setUndeclaredMillis(worker.nowMillis());
    }
    if (!locks.tryLock(shards)) {
      try {
        locks.lockBriefly(shards);
      } catch (ShardBusyException busy) {
        release();
        throw busy;
      }
      worker.readClock();
    }
    set = shards;
    acquisitions++;
  }

  /**
   * Locks these shards and releases all others, and waits as long as the calling thread may.
   *
   * @throws ShardBusyException on an event loop or timer, if a short wait was not enough
   */
  public void awaitAll(long shards) {
    awaitAll(shards, false);
  }

  /** Locks shards like {@link #holdAll}, but waits like {@link #awaitAll(long)}. */
  public void awaitAll(long shards, boolean mayUseUndeclaredKeys) {
    try {
      holdAll(shards, mayUseUndeclaredKeys);
    } catch (ShardBusyException busy) {
      if (NonBlockingThreads.isCurrent()) {
        throw busy;
      }
      LockWaiter.retry(busy, () -> holdAll(shards, mayUseUndeclaredKeys));
      worker.readClock();
    }
  }

  /**
   * Also locks these shards, which a running command has turned out to need.
   *
   * @throws IllegalStateException if it may not take further locks
   */
  public void holdMore(long shards) {
    long missing = shards & ~held();
    if (missing != 0) {
      if (!locks.hasUndeclaredAccess()) {
        throw new IllegalStateException("keys that are not locked");
      }
      if (!locks.tryLock(missing)) {
        locks.lockUndeclared(missing);
        worker.readClockAfterWait();
      }
      set |= missing;
    }
  }

  /** Whether the held lock was taken for a client's single-key command. */
  public boolean isForOneKey() {
    return single != NONE;
  }

  /** How often {@link #holdAll} has taken locks. */
  long acquisitions() {
    return acquisitions;
  }

  /** Returns the locked shards as a bit mask. */
  public long held() {
    return single == NONE ? set : set | 1L << single;
  }

  /** {@linkplain Worker#publishChanges Publishes} the pending changes, then releases all locks. */
  public void release() {
    try {
      worker.publishChanges();
    } finally {
      unlock();
    }
  }

  private void unlock() {
    int shard = single;
    if (shard != NONE) {
      single = NONE;
      keyspace.shard(shard).unlock();
    }
    long shards = set;
    if (shards != 0) {
      set = 0;
      locks.unlock(shards);
    }
    if (hasUndeclaredPermit) {
      hasUndeclaredPermit = false;
      locks.endUndeclaredAccess();
    }
  }
}
