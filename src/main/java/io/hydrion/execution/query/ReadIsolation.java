package io.hydrion.execution.query;

import io.hydrion.execution.change.CompoundWriteWatcher;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.context.ServerData;
import io.hydrion.memory.Budget;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Lets a query that reads keys in many steps see all or nothing of each transaction, script and
 * multi-key command. The query first {@linkplain #tryRead reads beside the writers}. If one of them
 * changes several of its keys meanwhile, it {@linkplain #readLocked reads again under all shard
 * locks}. Used by one thread at a time.
 */
public final class ReadIsolation {
  /*
   * A compound write holds all of its locks from its first change to its last. So a reader sees half
   * of one only if it reads one key before the write and another one after it, and the listener has
   * then seen both changes.
   */

  /** How long a query may keep all writers out. */
  private static final long LOCKED_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

  private static final String CONFLICT =
      "TRYAGAIN Transactions change these keys while they are read, and they are too many to lock";

  private final ServerData data;
  private final int database;
  private final Clock clock;
  private final List<Predicate<KeyChange>> keys = new CopyOnWriteArrayList<>();
  private volatile @Nullable CompoundWriteWatcher watcher;
  private volatile @Nullable Long lockedNanos;

  public ReadIsolation(ServerData data, int database, Clock clock) {
    this.data = data;
    this.database = database;
    this.clock = clock;
  }

  /** Adds keys that the query reads. Writers call the test, as they call a {@link KeyListener}. */
  public void include(Predicate<KeyChange> isRead) {
    keys.add(isRead);
  }

  /**
   * Reads without keeping writers out. Returns false if the result may show half of a write, and
   * then releases the memory that the attempt has left reserved.
   */
  public boolean tryRead(Budget budget, Runnable read) {
    if (keys.isEmpty()) {
      read.run();
      return true;
    }
    long reserved = budget.bytes();
    CompoundWriteWatcher attempt =
        new CompoundWriteWatcher(database, change -> keys.stream().anyMatch(it -> it.test(change)));
    watcher = attempt;
    data.keyListeners().add(attempt);
    try {
      read.run();
      if (!attempt.hasConflict()) {
        return true;
      }
    } catch (RuntimeException e) {
      if (!attempt.hasConflict()) { // otherwise, the inconsistent rows may have caused the error
        throw e;
      }
    } finally {
      data.keyListeners().remove(attempt);
      watcher = null;
    }
    budget.release(Math.max(0, budget.bytes() - reserved));
    return false;
  }

  /** Reads under the locks of all shards. The read must stay on the calling thread. */
  public void readLocked(Runnable read) {
    try {
      data.keyspace()
          .underLocks(
              data.keyspace().allShards(),
              () -> {
                lockedNanos = clock.nanos();
                read.run();
              });
    } finally {
      lockedNanos = null;
    }
  }

  /** Ends a read that has met a conflict or has held the locks too long. Call it between steps. */
  public void check() {
    CompoundWriteWatcher attempt = watcher;
    Long since = lockedNanos;
    if ((attempt != null && attempt.hasConflict())
        || (since != null && clock.nanos() - since > LOCKED_NANOS_MAX)) {
      throw new CommandError(CONFLICT);
    }
  }
}
