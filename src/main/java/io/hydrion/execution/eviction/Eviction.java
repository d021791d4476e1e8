package io.hydrion.execution.eviction;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_EVICTION_TENACITY;
import static io.hydrion.config.Directives.MAXMEMORY_SAMPLES;

import com.google.errorprone.annotations.CheckReturnValue;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.EvictionPool;
import io.hydrion.execution.EvictionPool.Candidate;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.Errors;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.EvictionPolicy.Scope;
import io.hydrion.util.NonBlockingThreads;
import io.hydrion.util.Scheduler;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps memory use within the budget, and each store within its limit. Thread-safe; callers are not
 * in the middle of a command, but may be between those of a transaction or script.
 */
public final class Eviction {
  /*
   * Redis's approximation: sample a few keys, keep the best candidates of many samples in a small
   * pool sorted by score, and evict the best. Each worker has its own pool and locks one shard at a
   * time, so threads evict in parallel. A shard that another thread holds for long is passed over.
   *
   * Evicting four keys from one shard in a row does not make writes scale better. At a core-to-core
   * latency of 220 ns, the efficiency of a second thread stayed at 0.6.
   */

  /** The clock is read once per this many evictions. */
  private static final int EVICTIONS_PER_CLOCK_CHECK = 16;

  /**
   * After this many eviction attempts that found their shard locked, a thread that may block waits
   * for the lock instead of trying another shard.
   */
  private static final int ATTEMPTS_WITHOUT_WAITING = 16;

  /**
   * Eviction gives up after this many attempts if it may not wait for locks or has to skip
   * protected keys.
   */
  private static final int ATTEMPTS_MAX = 256;

  /**
   * During this many attempts, eviction skips keys in slots that are being imported, because
   * evicting them would make the migration fail.
   */
  private static final int SPARING_ATTEMPTS = 64;

  /**
   * How many partitions are sampled for one eviction while the pool of eviction candidates is
   * nearly empty.
   */
  private static final int DRAWS_MAX = 16;

  private static final long TENACITY_STEP_NANOS = 50_000;

  // Special return values of evictOne, which otherwise returns the bytes freed.
  private static final long NOTHING_LEFT = -1;
  private static final long TRY_AGAIN = -2;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Settings settings;
  private final ServerFlags flags;
  private final Stores stores;
  private final Keyspace keyspace;
  private final MemoryBudget budget;
  private final Scheduler timers;

  /** The worker for evictions that no client command triggers. Only the timer thread uses it. */
  private final Worker shrinker;

  private final BooleanSupplier mayEvict;
  private final BooleanSupplier overLimit;
  private final AtomicBoolean shrinking = new AtomicBoolean();
  private final LongAdder evictedKeys = new LongAdder();

  public Eviction(ServerContext context, CommandExecutor executor) {
    timers = context.timers();
    this.context = context;
    this.executor = executor;
    settings = context.settings();
    flags = context.flags();
    stores = context.keyspace().stores();
    keyspace = context.keyspace();
    budget = context.budget();
    shrinker = new Worker(context);
    mayEvict = flags::expiresKeys;
    overLimit = () -> !budget.hasHeadroom() && flags.expiresKeys();
  }

  /** How many keys have been evicted since the start. */
  public long evictedKeys() {
    return evictedKeys.sum();
  }

  public void resetCount() {
    evictedKeys.reset();
    stores.all().forEach(NamedStore::resetCounts);
  }

  /** Whether memory use is within the limit. */
  public boolean isWithinLimit() {
    return budget.isWithinLimit();
  }

  /** Whether a write of about this size into a database needs no eviction. */
  public boolean isWithinLimit(int database, long bytes) {
    NamedStore store = stores.of(database);
    return budget.hasHeadroom()
        && (store == null
            || (store.isWithinLimit() && !store.isOverDisk() && store.canHold(bytes)));
  }

  /**
   * Whether a script may write to a database. Other threads keep a full cache slightly above its
   * limit, which is no reason to refuse while there is something to evict.
   */
  public boolean admitsWrites(int database) {
    NamedStore store = stores.of(database);
    return isWithinLimit(database, 0)
        || (!flags.isImporting()
            && (isWithinLimit() || victims(database) != null || (store != null && store.isTiered()))
            && (store == null || store.refusal() == null));
  }

  /**
   * Chooses the eviction policy whose keys take the most memory, or null if nothing can be evicted.
   * A store within its own limit loses keys only for its own writes, and only as a last resort. A
   * store with a disk loses none here, since it frees memory by moving values to disk.
   *
   * @param database the database being written, or -1 for none
   */
  private @Nullable EvictionPolicy victims(int database) {
    EvictionPolicy chosen = null;
    long most = 0;
    EvictionPolicy shared = stores.serverPolicy();
    if (settings.get(MAXMEMORY) != 0) {
      for (int i = 0; i < keyspace.databases(); i++) {
        most += stores.policy(i) == shared ? evictableBytes(i) : 0;
      }
      chosen = most > 0 ? shared : null;
    }
    for (NamedStore store : stores.all()) {
      if (!store.isTiered() && store.isFull() && evictableBytes(store) > 0) {
        return store.ownPolicy(); // evict first from a store that exceeds its own limit
      } else if (!store.isLimited() && evictableBytes(store) > most) {
        most = evictableBytes(store);
        chosen = store.ownPolicy();
      }
    }
    NamedStore own = database < 0 ? null : stores.of(database);
    return chosen == null && own != null && !own.isTiered() && evictableBytes(own) > 0
        ? own.ownPolicy()
        : chosen;
  }

  private long evictableBytes(NamedStore store) {
    return store.ownPolicy() == null ? 0 : evictableBytes(store.database());
  }

  /** The memory of a database, if its policy can evict any of its keys. */
  private long evictableBytes(int database) {
    return keyspace.hasEvictable(database) ? keyspace.sum(database, Partition::memory) : 0;
  }

  /**
   * Chooses the eviction policy like {@link #victims}, but skips the memory comparison when all
   * keys use the server's policy.
   */
  private @Nullable EvictionPolicy policyFor(int database) {
    if (stores.isUsed()) {
      return victims(database);
    }
    EvictionPolicy policy = stores.serverPolicy();
    return policy.scope() == Scope.NONE || settings.get(MAXMEMORY) == 0 ? null : policy;
  }

  /**
   * Evicts keys on the timers' thread until memory use is within the limit, as far as the policy
   * allows; each step takes a bounded time.
   */
  void shrinkSoon() {
    if (shrinking.compareAndSet(false, true)) {
      timers.after(0, this::shrink);
    }
  }

  private void shrink() {
    shrinking.set(false);
    evictToLimit(shrinker);
    for (NamedStore store : stores.all()) {
      if (store.mayEvictInBackground()) {
        evictFrom(shrinker, store, 0);
      }
    }
    shrinker.forgetValues();
    Thread.yield(); // let clients run on a single-core machine
  }

  /**
   * Evicts keys like {@link #evictToLimit(Worker, int, long)}, for a caller that is about to store
   * little or no data.
   */
  public boolean evictToLimit(Worker worker) {
    return evictToLimit(worker, -1, 0);
  }

  /**
   * Evicts keys until memory use is within the limit. If the time limit is reached first, the timer
   * thread continues. Nothing is evicted while clients are paused, since the dataset must not
   * change.
   *
   * @param database the database to be written, whose store limit also applies, or -1 for none
   * @param addedBytes roughly how much the caller will add. The time limit applies only after twice
   *     this has been freed, or large writes would outrun the eviction of small keys.
   * @return false when there is nothing more to evict, or import-mode forbids it
   */
  public boolean evictToLimit(Worker worker, int database, long addedBytes) {
    NamedStore store = database < 0 ? null : stores.of(database);
    if (store != null && !(store.canHold(addedBytes) && evictFrom(worker, store, addedBytes))) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      return false;
    }
    return budget.hasHeadroom()
        || (!flags.isImporting()
            && (evictForServer(worker, database, 2 * addedBytes, overLimit)
                || !overLimit.getAsBoolean()))
        || isWithinLimit();
  }

  private boolean evictFrom(Worker worker, NamedStore store, long addedBytes) {
    if (store.refusal() != null) {
      return !flags.expiresKeys() && !store.isTiered() && !flags.isImporting();
    } else if (!store.isFull() || (store.isTiered() && store.hasEvictableAbsentKeys())) {
      // Evict nothing here if the store is not full or may evict disk-only keys, which happens
      // off the event loop.
      return true;
    }
    BooleanSupplier isNeeded = () -> store.isFull() && flags.expiresKeys();
    return !flags.isImporting()
        && (evict(worker, store.ownPolicy(), 2 * addedBytes, isNeeded) || !isNeeded.getAsBoolean());
  }

  /** The error for a write of about this size into a database for which there is no memory. */
  public String refusal(int database, long bytes) {
    NamedStore store = stores.of(database);
    if (store != null && !store.canHold(bytes)) {
      return store.tooLarge();
    }
    String error = store != null ? store.refusal() : null;
    return error != null ? error : Errors.OUT_OF_MEMORY;
  }

  /**
   * Frees memory without losing keys, by moving values of tiered stores to disk. Returns false if
   * that does not free enough.
   */
  private boolean demote(long bytes, @Nullable BooleanSupplier isNeeded) {
    long owed = Math.max(bytes, isNeeded == null ? 1 : budget.chargedData() - budget.limit());
    for (NamedStore store : stores.all()) {
      if (store.isTiered() && owed > 0) {
        owed -= store.demote(store.memory() - owed, context.clock().millis(), true);
      }
    }
    return owed <= 0;
  }

  /** Whether a policy that evicts keys may evict this one. */
  public static boolean mayEvict(EvictionPolicy policy, Entry key) {
    return !key.isBlessed() && (policy.scope() == Scope.ALL || key.hasExpiry());
  }

  /** Evicts a key that has been looked up, between {@link CommandExecutor#begin} and its end. */
  public void evict(Database db, Entry key) {
    db.signals().evicted(key);
    evictedKeys.increment(); // first, so that a client that misses the key finds it counted
    db.partition(key).delete(key);
  }

  /**
   * Evicts up to this many bytes of keys, even if memory use is within the limit. If the eviction
   * policy yields less, the allocation that needs the memory fails, and its client gets OOM.
   */
  public void evictBytes(Worker worker, long bytes) {
    if (!flags.isImporting()) {
      evictForServer(worker, databaseOf(worker), bytes, null);
    }
  }

  private static int databaseOf(Worker worker) {
    Session session = worker.current();
    return session == null ? -1 : session.database();
  }

  /**
   * As {@link #evictBytes}, before a command of a transaction or script. The worker keeps its
   * locks, and keys declared by the nested or the outer command are not evicted.
   *
   * @return false if no key could be evicted
   */
  boolean evictNested(Request request, long bytes) {
    Worker outer = request.worker();
    EvictionPolicy policy = policyFor(databaseOf(outer));
    if (policy == null || !flags.expiresKeys()) {
      return false;
    }
    IntPredicate sparedHashes = outer.request().memory().keyHashesWith(request);
    Worker worker = executor.workers().take();
    int targets = outer.effects().targets();
    try {
      worker.readClock();
      worker.evictionPool().spare(sparedHashes);
      outer.effects().setTargets(Journal.ALL); // evictions ignore redis.set_repl
      outer.effects().begin();
      long owed = bytes;
      for (long freed = 0; owed > 0 && freed >= 0 && flags.expiresKeys(); ) {
        freed = evictOne(worker, policy, mayEvict, outer);
        owed -= freed;
      }
      return owed < bytes;
    } finally {
      worker.evictionPool().spare(null);
      outer.effects().setTargets(targets);
      outer.effects().endNested();
      outer.changes().takeOver(worker.changes());
      executor.workers().release(worker);
    }
  }

  /** Frees memory for the server-wide limit, trying one eviction policy after another. */
  private boolean evictForServer(
      Worker worker, int database, long bytes, @Nullable BooleanSupplier isNeeded) {
    // Move each store's excess to disk before evicting keys of other stores.
    for (NamedStore store : stores.all()) {
      store.demote(store.options().maxmemory(), context.clock().millis(), true);
    }
    for (int tries = stores.all().size() + 2; tries > 0; tries--) {
      if (stores.isUsed() && policyFor(-1) == null && demote(bytes, isNeeded)) {
        return true;
      }
      EvictionPolicy policy = policyFor(database);
      if (policy == null || evict(worker, policy, bytes, isNeeded)) {
        return policy != null;
      }
    }
    return false;
  }

  /**
   * Evicts keys governed by the given policy. Returns false when none are left.
   *
   * @param isNeeded whether to continue; if null, evicts until {@code bytes} have been freed
   */
  private boolean evict(
      Worker worker,
      @Nullable EvictionPolicy policy,
      long bytes,
      @Nullable BooleanSupplier isNeeded) {
    BooleanSupplier goesOn = isNeeded == null ? mayEvict : isNeeded;
    if (policy == null || policy.scope() == Scope.NONE) {
      return false;
    } else if (!goesOn.getAsBoolean()) {
      return true;
    }
    worker.locks().release();
    worker.readClock();
    long began = context.clock().nanos();
    long owed = bytes;
    long freed = 0;
    for (int i = 1; freed >= 0 && (isNeeded != null || owed > 0) && goesOn.getAsBoolean(); i++) {
      freed = evictOne(worker, policy, goesOn, null);
      owed -= freed;
      if (i % EVICTIONS_PER_CLOCK_CHECK == 0 && owed <= 0 && isTimeUp(began)) {
        shrinkSoon();
        break;
      }
    }
    executor.settle(worker);
    context.telemetry().took("eviction-cycle", context.clock().nanos() - began);
    return freed != NOTHING_LEFT;
  }

  private boolean isTimeUp(long beganNanos) {
    return context.clock().nanos() - beganNanos
        > timeLimitNanos(settings.get(MAXMEMORY_EVICTION_TENACITY));
  }

  /**
   * Returns the time limit of one eviction run: half a millisecond by default, unlimited at
   * maxmemory-eviction-tenacity 100.
   */
  static long timeLimitNanos(int tenacity) {
    if (tenacity >= 100) {
      return Long.MAX_VALUE;
    }
    return tenacity <= 10
        ? tenacity * TENACITY_STEP_NANOS
        : (long) (10 * TENACITY_STEP_NANOS * Math.pow(1.15, tenacity - 10.0));
  }

  /** Evicts a key, unless that has become unnecessary; returns its size, or NOTHING_LEFT. */
  private long evictOne(
      Worker worker, EvictionPolicy policy, BooleanSupplier isNeeded, @Nullable Worker outer) {
    EvictionPool pool = worker.evictionPool();
    pool.select(policy);
    pool.lockedShard = null;
    for (int attempt = 0; ; attempt++) {
      boolean waits =
          outer == null && attempt >= ATTEMPTS_WITHOUT_WAITING && !NonBlockingThreads.isCurrent();
      boolean hasSkippedShard = !waits && pool.lockedShard != null;
      if (attempt >= ATTEMPTS_MAX && (outer != null || pool.isSparing() || hasSkippedShard)) {
        return NOTHING_LEFT;
      }
      // A locked shard may have other keys to evict.
      boolean spares = attempt < SPARING_ATTEMPTS || hasSkippedShard;
      boolean samples = pool.isSampleDue();
      for (int draws = 1; samples; draws++) {
        if (!pool.drawPartition(policy.scope() != Scope.ALL)) {
          return NOTHING_LEFT;
        }
        sample(worker, policy, waits, spares);
        samples = pool.isLow() && samples(policy) > 0 && draws < DRAWS_MAX;
      }
      Candidate best = pool.poll();
      long freed =
          best == null || (spares && keyspace.isHidden(best.slot))
              ? TRY_AGAIN
              : remove(worker, best, policy, waits, isNeeded, outer);
      if (freed != TRY_AGAIN) {
        return freed;
      }
    }
  }

  /** How many keys a policy wants to see for each eviction; 0: it evicts at random. */
  private int samples(EvictionPolicy policy) {
    return policy.samples(settings.get(MAXMEMORY_SAMPLES));
  }

  @CheckReturnValue
  private static boolean lock(Worker worker, Shard shard, boolean waits) {
    if (waits) {
      shard.lock();
    } else if (!shard.tryLockBriefly()) {
      worker.evictionPool().lockedShard = shard;
      return false;
    }
    return true;
  }

  /** Samples keys from the randomly chosen partition into the worker's eviction pool. */
  private void sample(Worker worker, EvictionPolicy policy, boolean waits, boolean spares) {
    EvictionPool pool = worker.evictionPool();
    Shard shard = keyspace.shard(pool.drawnShard());
    if (!lock(worker, shard, waits)) {
      return;
    }
    try {
      Partition partition = shard.partition(pool.drawnDatabase());
      boolean volatileOnly = policy.scope() != Scope.ALL;
      if (partition == null || partition.evictableInMemory(volatileOnly) == 0) {
        pool.recount();
      } else if (samples(policy) > 0) {
        partition
            .scanner()
            .sample(
                samples(policy) * EvictionPool.EVICTIONS_PER_SAMPLE,
                volatileOnly,
                pool.entry,
                key -> {
                  if (!spares || !keyspace.isHidden(key.slot())) {
                    pool.offer(key, pool.sampled.score(policy, partition, worker.nowMillis()));
                  }
                });
      } else if (partition.scanner().random(pool.entry, pool.random, volatileOnly)
          && !pool.entry.isBlessed()) {
        pool.offer(pool.entry, Long.MIN_VALUE);
      } else {
        // Random picks would rarely find an evictable key among many blessed ones.
        partition
            .scanner()
            .sample(1, volatileOnly, pool.entry, key -> pool.offer(key, Long.MIN_VALUE));
      }
    } finally {
      shard.unlock();
    }
  }

  /** Evicts a candidate key if it is still eligible. Returns the bytes freed, or TRY_AGAIN. */
  private long remove(
      Worker worker,
      Candidate candidate,
      EvictionPolicy policy,
      boolean waits,
      BooleanSupplier isNeeded,
      @Nullable Worker outer) {
    Shard shard = keyspace.shardOfSlot(candidate.slot);
    if (!lock(worker, shard, waits)) {
      return TRY_AGAIN;
    }
    executor.begin(worker, shard.index());
    // Release the extra hold on the reentrant shard lock, which executor.begin has acquired a
    // second time.
    shard.unlock();
    try {
      EvictionPool pool = worker.evictionPool();
      Entry key = pool.entry;
      Partition partition = shard.partition(candidate.database);
      if (partition == null
          || !pool.isSelected(candidate.database)
          || !partition.scanner().findAgain(key, candidate.slot, candidate.element)
          || !mayEvict(policy, key)
          || pool.sampled.score(policy, partition, worker.nowMillis()) < candidate.score) {
        return TRY_AGAIN;
      }
      if (!isNeeded.getAsBoolean()) {
        return 0;
      }
      if (keyspace.isHidden(candidate.slot)) {
        keyspace.markIncomplete(candidate.slot);
      }
      long before = shard.memory();
      // If the outer command holds this shard, log the deletion in its journal record, so that it
      // follows the command's earlier changes.
      Worker logger =
          outer != null && (outer.locks().held() >>> shard.index() & 1) != 0 ? outer : worker;
      Database db = logger.request().db();
      int selected = db.index();
      db.select(candidate.database);
      evict(db, key);
      db.select(selected);
      return Math.max(0, before - shard.memory());
    } finally {
      executor.end(worker);
    }
  }
}
