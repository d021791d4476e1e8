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
   * @throws ShardBusyException if a short wait was not enough; no lock is held then
   */
  public void holdAll(long shards) {
    release();
    if (!locks.tryLock(shards)) {
      locks.lockBriefly(shards);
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
    try {
      holdAll(shards);
    } catch (ShardBusyException busy) {
      if (NonBlockingThreads.isCurrent()) {
        throw busy;
      }
      LockWaiter.retry(busy, () -> holdAll(shards));
      worker.readClock();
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
  }
}
