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

  /** Whether this holds the right to lock more while a command runs. */
  private boolean reaches;

  public HeldLocks(Keyspace keyspace, Settings settings, PendingChanges changes) {
    this.changes = changes;
    this.keyspace = keyspace;
    this.settings = settings;
    locks = keyspace.locks();
  }

  /** Holds exactly this shard; false when another thread has held it for too long. */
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
   * Holds exactly these shards.
   *
   * @param mayReach whether the command may turn out to need more ({@link #holdMore})
   * @return false when another thread has held one, or the right to need more, for too long
   */
  public boolean holdAll(long shards, boolean mayReach) {
    return lock(shards, mayReach, timeoutNanos());
  }

  /** Holds exactly these shards, however long that takes. */
  public void awaitAll(long shards) {
    awaitAll(shards, false);
  }

  /** As {@link #holdAll}, however long that takes. */
  public void awaitAll(long shards, boolean mayReach) {
    lock(shards, mayReach, Long.MAX_VALUE);
  }

  private boolean lock(long shards, boolean mayReach, long timeoutNanos) {
    release();
    // A thread that replaces all data, and replays a log for it, has the right already.
    if (mayReach && !locks.hasUndeclaredAccess()) {
      if (!locks.beginUndeclaredAccess(timeoutNanos)) {
        return false;
      }
      reaches = true;
    }
    if (!locks.lock(shards, timeoutNanos)) {
      release();
      return false;
    }
    set = shards;
    return true;
  }

  /** How long to wait before clients are told that the server is busy. */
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
      locks.reach(missing);
      set |= missing;
    }
  }

  /** Whether it holds the lock of a client's command that has one key. */
  public boolean isForOneKey() {
    return single != NONE;
  }

  /** The shards that are held. */
  public long held() {
    return single == NONE ? set : set | 1L << single;
  }

  /** Releases all locks, once the listeners know what has changed under them. */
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
    if (reaches) {
      reaches = false;
      locks.endUndeclaredAccess();
    }
  }
}
