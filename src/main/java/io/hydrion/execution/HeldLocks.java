package io.hydrion.execution;

import static io.hydrion.config.Directives.BUSY_REPLY_THRESHOLD;

import io.hydrion.config.Settings;
import io.hydrion.execution.change.PendingChanges;
import io.hydrion.store.Keyspace;
import io.hydrion.store.ShardLocks;
import java.util.concurrent.TimeUnit;

/**
 * The shard locks that one thread holds for what it runs. A single shard's lock is kept from one
 * command to the next while no other is needed: a pipeline mostly stays in few shards, and taking
 * the lock costs as much as a short command.
 */
public final class HeldLocks {
  private static final int NONE = -1;

  private final Keyspace keyspace;
  private final ShardLocks locks;
  private final Settings settings;
  private final PendingChanges changes;
  private int single = NONE;
  private long set;

  /**
   * Whether this thread holds the permit for undeclared keys, which lets a running command lock
   * further shards.
   */
  private boolean hasUndeclaredPermit;

  public HeldLocks(Keyspace keyspace, Settings settings, PendingChanges changes) {
    this.changes = changes;
    this.keyspace = keyspace;
    this.settings = settings;
    locks = keyspace.locks();
  }

  /**
   * Locks this shard and releases all others. Returns false if another thread has held it for too
   * long.
   */
  public boolean hold(int shard) {
    if (single == shard) {
      return true;
    }
    release();
    if (!keyspace.shard(shard).tryLock() && !locks.lock(1L << shard, timeoutNanos())) {
      return false;
    }
    single = shard;
    return true;
  }

  /**
   * Locks these shards and releases all others.
   *
   * @param mayUseUndeclaredKeys whether the command may need further shards for undeclared keys
   *     ({@link #holdMore})
   * @return false if the wait for a lock, or for the permit for undeclared keys, timed out
   */
  public boolean holdAll(long shards, boolean mayUseUndeclaredKeys) {
    return lock(shards, mayUseUndeclaredKeys, timeoutNanos());
  }

  /** Locks these shards and releases all others, waiting without a timeout. */
  public void awaitAll(long shards) {
    awaitAll(shards, false);
  }

  /** Locks shards like {@link #holdAll}, but waits without a timeout. */
  public void awaitAll(long shards, boolean mayUseUndeclaredKeys) {
    lock(shards, mayUseUndeclaredKeys, Long.MAX_VALUE);
  }

  private boolean lock(long shards, boolean mayUseUndeclaredKeys, long timeoutNanos) {
    release();
    // Acquire the permit to access undeclared keys, unless this thread already holds it, as it does
    // while reloading the append log.
    if (mayUseUndeclaredKeys && !locks.hasUndeclaredAccess()) {
      if (!locks.beginUndeclaredAccess(timeoutNanos)) {
        return false;
      }
      hasUndeclaredPermit = true;
    }
    if (!locks.lock(shards, timeoutNanos)) {
      release();
      return false;
    }
    set = shards;
    return true;
  }

  /**
   * How long a command waits for a shard lock before its client is told that the server is busy.
   */
  private long timeoutNanos() {
    long millis = settings.get(BUSY_REPLY_THRESHOLD);
    return millis <= 0 ? Long.MAX_VALUE : TimeUnit.MILLISECONDS.toNanos(millis);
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
      locks.lockUndeclared(missing);
      set |= missing;
    }
  }

  /** Whether the held lock was taken for a client's single-key command. */
  public boolean isForOneKey() {
    return single != NONE;
  }

  /** Returns the locked shards as a bit mask. */
  public long held() {
    return single == NONE ? set : set | 1L << single;
  }

  /** Delivers pending key changes to the listeners, then releases all locks. */
  public void release() {
    changes.deliver();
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
