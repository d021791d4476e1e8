package io.hydrion.execution.expiry;

import static io.hydrion.config.Directives.ACTIVE_EXPIRE_EFFORT;
import static io.hydrion.config.Directives.HZ;
import static io.hydrion.store.PartitionScanner.UNPACED;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.LocalExpiries;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.store.DeferrableTask;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ShardBusyException;
import io.hydrion.util.Scheduler;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * Removes expired keys and hash fields that no command touches. Runs on the timers' thread, in
 * steps that hold a shard's lock for a few dozen keys or a few hundred fields. A shard that stays
 * locked is passed over, and visited as soon as it is free.
 */
public final class ActiveExpiry {
  private static final int KEYS_PER_STEP = 64;
  private static final int FIELDS_PER_STEP = 256;
  private static final long CYCLE_NANOS_MAX = 25_000_000;
  private static final long NS_PER_EFFORT = 2_000_000;
  private static final long LOCAL_NANOS_MAX = 1_000_000;
  private static final long VISIT_NANOS_MAX = 5_000_000;
  private static final long LOCKED_MILLIS = 20;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final ServerFlags flags;
  private final Worker worker;
  private int nextShard;

  /** For each shard, the task that visits it after a cycle has found it locked. */
  private final DeferrableTask[] visits;

  private final AtomicInteger suspensions = new AtomicInteger();

  /** The monitor held during one expiry step. It is acquired after the shard's lock. */
  private final Object stepping = new Object();

  private volatile boolean active = true;
  private volatile boolean isPaused;
  private volatile long timeCapReached;
  private volatile long nanos;

  public ActiveExpiry(ServerContext context, CommandExecutor executor) {
    this.context = context;
    this.executor = executor;
    flags = context.flags();
    worker = new Worker(context);
    visits = new DeferrableTask[context.keyspace().shardCount()];
    for (int i = 0; i < visits.length; i++) {
      Shard shard = context.keyspace().shard(i);
      visits[i] = new DeferrableTask(context.timers(), () -> visit(shard));
    }
  }

  /** Turns active expiry on or off (DEBUG SET-ACTIVE-EXPIRE), after the step that is running. */
  public void setActive(boolean value) {
    synchronized (stepping) {
      active = value;
    }
  }

  /** Whether expired keys are currently removed in the background. */
  public boolean isActive() {
    return isOn() && flags.expiresKeys();
  }

  private boolean isOn() {
    return active && suspensions.get() == 0;
  }

  /** Stops or resumes all cycles (DEBUG PAUSE-CRON). */
  public void setPaused(boolean value) {
    isPaused = value;
  }

  /** Runs a cycle {@code hz} times a second from now on. */
  public void start(Scheduler timers) {
    timers.after(
        1000 / context.settings().get(HZ),
        () -> {
          try {
            if (!isPaused) {
              long began = context.clock().nanos();
              run(
                  CYCLE_NANOS_MAX
                      + NS_PER_EFFORT * (context.settings().get(ACTIVE_EXPIRE_EFFORT) - 1));
              context.telemetry().took("expire-cycle", context.clock().nanos() - began);
            }
          } finally {
            start(timers);
          }
        });
  }

  /**
   * Suspends active expiry while another server decides when some keys expire; {@link #resume} must
   * follow.
   */
  public void suspend() {
    suspensions.incrementAndGet();
  }

  public void resume() {
    suspensions.decrementAndGet();
  }

  /**
   * Removes all hash fields that expired while the server was down: otherwise their hashes would
   * still seem to exist. Expired keys need no such step. Called before the first command.
   */
  public void removeFields() {
    worker.readClock();
    Keyspace keyspace = context.keyspace();
    Entry entry = new Entry();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      for (int db = 0; db < keyspace.databases(); db++) {
        boolean hasMore = true;
        while (hasMore) {
          try {
            hasMore = expireFields(keyspace.shard(i), db, entry, UNPACED);
          } catch (ShardBusyException busy) {
            Thread.yield(); // no command runs yet, so only brief background work holds shards
          }
        }
      }
    }
  }

  /**
   * Runs one expiry cycle on the timer thread. If it finds a shard locked, the result is delayed,
   * so that a caller who repeats the call does not spin.
   *
   * @return whether the cycle removed all expired keys and fields that this server may remove now
   */
  public CompletableFuture<Boolean> catchUp(Scheduler timers) {
    CompletableFuture<Boolean> isDone = new CompletableFuture<>();
    timers.after(
        0,
        () -> {
          long capped = timeCapReached;
          try {
            run(CYCLE_NANOS_MAX, UNPACED);
          } catch (RuntimeException | Error e) {
            isDone.completeExceptionally(e);
          }
          if (Arrays.stream(visits).anyMatch(DeferrableTask::isDeferred)) {
            timers.after(LOCKED_MILLIS, () -> isDone.complete(false));
          } else {
            isDone.complete(timeCapReached == capped);
          }
        });
    return isDone;
  }

  /** Removes expired keys and fields, for at most this many nanoseconds. */
  public void run(long budgetNanos) {
    run(budgetNanos, context.clock().monotonicMillis());
  }

  // Only the cron thread updates the counters.
  private void run(long budgetNanos, long paceMillis) {
    if (isOn() && flags.expiresLocalKeys()) {
      try {
        expireLocalKeys();
      } catch (ShardBusyException busy) {
        // The next cycle continues with the next key.
      }
    }
    if (!isActive()) {
      return;
    }
    executor.localExpiries().clear();
    worker.readClock();
    long began = context.clock().nanos();
    if (!removeUntil(began + budgetNanos, paceMillis)) {
      timeCapReached = timeCapReached + 1;
    }
    long elapsed = context.clock().nanos() - began;
    nanos = nanos + elapsed;
    worker.stats().cycled(elapsed, 0);
    worker.forgetValues();
  }

  /**
   * Removes expired keys that clients have written to a writable replica, within a short time
   * limit.
   */
  private void expireLocalKeys() {
    LocalExpiries local = executor.localExpiries();
    long deadline = context.clock().nanos() + LOCAL_NANOS_MAX;
    worker.readClock();
    for (DatabaseKey key; (key = local.next()) != null; ) {
      byte[] name = key.key().bytes();
      Entry entry = new Entry().key(name, 0, name.length, context.keyspace().seed());
      int database = key.database();
      boolean[] stays = {false};
      step(
          context.keyspace().shardOfSlot(entry.slot()),
          database,
          ServerFlags::expiresLocalKeys,
          (partition, db) -> {
            if (partition.find(entry) && entry.hasExpiry()) {
              stays[0] = entry.expireAt() > worker.nowMillis();
              if (!stays[0]) {
                db.signals().expired(entry);
                partition.delete(entry);
              }
            }
            return 0;
          });
      if (!stays[0]) {
        local.forget(key);
      }
      if (context.clock().nanos() - deadline > 0) {
        return;
      }
    }
  }

  /**
   * Removes expired keys and fields, starting at the shard where the last call stopped. Returns
   * false if time ran out before all shards were visited.
   */
  private boolean removeUntil(long deadline, long paceMillis) {
    Keyspace keyspace = context.keyspace();
    Entry entry = new Entry();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      try {
        if (!removeUntil(deadline, paceMillis, keyspace.shard(nextShard), entry)) {
          return false;
        }
      } catch (ShardBusyException busy) {
        visits[nextShard].run();
      }
      nextShard = (nextShard + 1) & (keyspace.shardCount() - 1);
    }
    return true;
  }

  private void visit(Shard shard) {
    worker.readClock();
    removeUntil(
        context.clock().nanos() + VISIT_NANOS_MAX,
        context.clock().monotonicMillis(),
        shard,
        new Entry());
    worker.forgetValues();
  }

  /** Removes a shard's expired keys and fields. Returns false if time ran out first. */
  private boolean removeUntil(long deadline, long paceMillis, Shard shard, Entry entry) {
    for (int db = 0, databases = context.keyspace().databases(); db < databases; db++) {
      boolean hasMore = shard.partition(db) != null;
      while (hasMore) {
        boolean hasMoreKeys = expireKeys(shard, db, entry, paceMillis);
        hasMore = expireFields(shard, db, entry, paceMillis) || hasMoreKeys;
        if (hasMore && context.clock().nanos() > deadline) {
          return false;
        }
        if (hasMore) {
          Thread.yield(); // let clients run on a single-core machine
        }
      }
    }
    return true;
  }

  /** Returns how many expiry cycles ended because they reached their time limit. */
  public long timeCapReached() {
    return timeCapReached;
  }

  /** Returns the total time spent in expiry cycles, in nanoseconds. */
  public long nanos() {
    return nanos;
  }

  public void resetCounts() {
    timeCapReached = 0;
    nanos = 0;
  }

  /** Removes one batch of expired keys. Returns false when the partition has no more. */
  private boolean expireKeys(Shard shard, int database, Entry entry, long paceMillis) {
    Partition seen = shard.partition(database);
    if (seen == null || seen.expiring() == 0) {
      return false;
    }
    Step step =
        (partition, db) ->
            partition
                .scanner()
                .expireDue(
                    worker.nowMillis(), paceMillis, KEYS_PER_STEP, entry, db.signals()::expired);
    return step(shard, database, step) >= KEYS_PER_STEP;
  }

  /** Removes one batch of expired hash fields. Returns false when the partition has no more. */
  private boolean expireFields(Shard shard, int database, Entry entry, long paceMillis) {
    Partition seen = shard.partition(database);
    if (seen == null || seen.fieldExpiring() == 0) {
      return false;
    }
    Step step =
        (partition, db) ->
            partition
                .scanner()
                .expireFieldsDue(
                    worker.nowMillis(),
                    paceMillis,
                    FIELDS_PER_STEP,
                    entry,
                    hash -> db.sweep(hash, FIELDS_PER_STEP));
    return step(shard, database, step) >= FIELDS_PER_STEP;
  }

  private interface Step {
    int run(Partition partition, Database db);
  }

  private int step(Shard shard, int database, Step step) {
    return step(shard, database, ServerFlags::expiresKeys, step);
  }

  private int step(Shard shard, int database, Predicate<ServerFlags> mayRun, Step step) {
    int looked = 0;
    executor.begin(worker, shard.index());
    try {
      Partition partition = shard.partition(database);
      synchronized (stepping) {
        // Check again, now under the lock, that active expiry is still allowed.
        if (partition != null && isOn() && mayRun.test(flags)) {
          Database db = worker.request().db();
          db.select(database);
          looked = step.run(partition, db);
        }
      }
    } finally {
      executor.end(worker);
    }
    if (context.keyspace().stores().isUsed()) {
      worker.storeRules().demote(worker.request());
    }
    executor.settle(worker);
    return looked;
  }
}
