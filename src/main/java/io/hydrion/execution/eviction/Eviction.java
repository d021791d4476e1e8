package io.hydrion.execution.eviction;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_EVICTION_TENACITY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.MAXMEMORY_SAMPLES;

import io.hydrion.config.Settings;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.execution.AccessTracker;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.EvictionPool;
import io.hydrion.execution.EvictionPool.Candidate;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.ServerFlags;
import io.hydrion.execution.Worker;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Scheduler;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Keeps memory use within the budget, with Redis's eviction policies. Thread-safe; callers are not
 * in the middle of a command, but may be between those of a transaction or script.
 */
public final class Eviction {
  /*
   * Redis's approximation: sample a few keys, keep the best candidates of many samples in a small
   * pool sorted by score, and evict the best. Each worker has its own pool and locks one shard at a
   * time, so threads evict in parallel. A shard that another thread holds for long is passed over.
   */

  /** The clock is read once per this many evictions. */
  private static final int EVICTIONS_PER_LOOK = 16;

  /** After this many attempts that found their shards locked, a worker waits for the lock. */
  private static final int ATTEMPTS_WITHOUT_WAITING = 16;

  /** A worker that holds locks never waits for another; it gives up after this many attempts. */
  private static final int NESTED_ATTEMPTS_MAX = 256;

  /** For so many attempts, the keys of slots that are arriving stay: their move would fail. */
  private static final int SPARING_ATTEMPTS = 64;

  /** How many partitions are sampled for one eviction while the pool is nearly empty. */
  private static final int DRAWS_MAX = 16;

  private static final long TENACITY_STEP_NS = 50_000;

  // Results of evictOne besides a number of bytes.
  private static final long NOTHING_LEFT = -1;
  private static final long TRY_AGAIN = -2;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Settings settings;
  private final ServerFlags flags;
  private final AccessTracker accessTracker;
  private final Keyspace keyspace;
  private final MemoryBudget budget;
  private final Scheduler timers;

  /** For evictions that no client's command triggers; belongs to the timers' thread. */
  private final Worker shrinker;

  private final AtomicBoolean shrinking = new AtomicBoolean();
  private final LongAdder evictedKeys = new LongAdder();

  public Eviction(ServerContext context, CommandExecutor executor, Scheduler timers) {
    this.context = context;
    this.executor = executor;
    this.timers = timers;
    settings = context.settings();
    flags = context.flags();
    accessTracker = context.accessTracker();
    keyspace = context.keyspace();
    budget = context.budget();
    shrinker = new Worker(context);
  }

  /** How many keys have been evicted since the start. */
  public long evictedKeys() {
    return evictedKeys.sum();
  }

  public void resetCount() {
    evictedKeys.reset();
  }

  /** Whether memory use is within the limit. */
  public boolean isWithinLimit() {
    return budget.isWithinLimit();
  }

  /**
   * Whether a script may write. Other threads keep a full cache slightly above its limit, which is
   * no reason to refuse while there is something to evict.
   */
  public boolean admitsWrites() {
    if (isWithinLimit()) {
      return true;
    } else if (flags.isImporting()) {
      return false;
    }
    boolean allKeys = settings.get(MAXMEMORY_POLICY).allKeys();
    for (int database = 0; isEnabled() && database < keyspace.databases(); database++) {
      if ((allKeys ? keyspace.size(database) : keyspace.expiring(database)) > 0) {
        return true;
      }
    }
    return false;
  }

  private boolean isEnabled() {
    return settings.get(MAXMEMORY_POLICY) != MaxmemoryPolicy.NOEVICTION
        && settings.get(MAXMEMORY) != 0;
  }

  /**
   * Evicts keys on the timers' thread until memory use is within the limit, as far as the policy
   * allows; each step takes a bounded time.
   */
  void shrinkSoon() {
    if (shrinking.compareAndSet(false, true)) {
      Future<?> unused = timers.after(0, this::shrink);
    }
  }

  private void shrink() {
    shrinking.set(false);
    boolean unused = makeRoom(shrinker);
    shrinker.forgetValues();
    Thread.yield(); // on a single core, clients would otherwise wait for the end of a time slice
  }

  /** As {@link #makeRoom(Worker, long)}, for a caller that adds little or nothing. */
  public boolean makeRoom(Worker worker) {
    return makeRoom(worker, 0);
  }

  /**
   * Evicts keys until memory use is within the limit or the time is up; then the timers' thread
   * continues. Nothing is evicted while clients are paused, since the dataset must not change.
   *
   * @param addedBytes about how much the caller will add. The time is not up before twice as much
   *     has been freed, or large writes would outrun the eviction of small keys.
   * @return false when there is nothing more to evict, or import-mode forbids it
   */
  public boolean makeRoom(Worker worker, long addedBytes) {
    if (isWithinLimit()) {
      return true;
    }
    return !flags.isImporting()
        && (!isNeeded() || evict(worker, 2 * addedBytes, false) || !isNeeded());
  }

  /** Evicts this many bytes even within the limit; false when the policy does not yield them. */
  boolean evictBytes(Worker worker, long bytes) {
    return evict(worker, bytes, true) && flags.expiresKeys();
  }

  /** Evicts this many bytes between two nested commands; the worker keeps its locks. */
  void evictNested(Worker outer, long bytes) {
    MaxmemoryPolicy policy = settings.get(MAXMEMORY_POLICY);
    if (!isEnabled()) {
      return;
    }
    Worker worker = executor.workers().take();
    try {
      worker.readClock();
      outer.effects().begin();
      for (long owed = bytes, freed = 0; owed > 0 && freed >= 0 && flags.expiresKeys(); ) {
        freed = evictOne(worker, policy, true, outer);
        owed -= freed;
      }
    } finally {
      outer.effects().endNested();
      outer.changes().takeOver(worker.changes());
      executor.workers().release(worker);
    }
  }

  private boolean isNeeded() {
    return !isWithinLimit() && flags.expiresKeys();
  }

  private boolean evict(Worker worker, long bytes, boolean isForced) {
    MaxmemoryPolicy policy = settings.get(MAXMEMORY_POLICY);
    if (policy == MaxmemoryPolicy.NOEVICTION || !isEnabled()) {
      return false;
    }
    worker.locks().release();
    worker.readClock();
    long began = context.clock().nanos();
    long owed = bytes;
    long freed = 0;
    for (int i = 1; freed >= 0 && (isForced ? owed > 0 && flags.expiresKeys() : isNeeded()); i++) {
      freed = evictOne(worker, policy, isForced, null);
      owed -= freed;
      if (i % EVICTIONS_PER_LOOK == 0 && owed <= 0 && isTimeUp(began)) {
        shrinkSoon();
        break;
      }
    }
    executor.settle(worker);
    context.telemetry().took("eviction-cycle", context.clock().nanos() - began);
    return freed != NOTHING_LEFT;
  }

  private boolean isTimeUp(long beganNs) {
    return context.clock().nanos() - beganNs
        > timeLimitNs(settings.get(MAXMEMORY_EVICTION_TENACITY));
  }

  /** The time limit of one call: half a millisecond by default, none with a tenacity of 100. */
  static long timeLimitNs(int tenacity) {
    if (tenacity >= 100) {
      return Long.MAX_VALUE;
    }
    return tenacity <= 10
        ? tenacity * TENACITY_STEP_NS
        : (long) (10 * TENACITY_STEP_NS * Math.pow(1.15, tenacity - 10.0));
  }

  /** Evicts a key, unless that has become unnecessary; returns its size, or NOTHING_LEFT. */
  private long evictOne(
      Worker worker, MaxmemoryPolicy policy, boolean isForced, @Nullable Worker outer) {
    EvictionPool pool = worker.evictionPool();
    for (int attempt = 0; ; attempt++) {
      if (outer != null && attempt == NESTED_ATTEMPTS_MAX) {
        return NOTHING_LEFT;
      }
      boolean waits = outer == null && attempt >= ATTEMPTS_WITHOUT_WAITING;
      boolean spares = attempt < SPARING_ATTEMPTS;
      boolean samples = pool.isSampleDue();
      for (int draws = 1; samples; draws++) {
        if (!pool.drawPartition(!policy.allKeys())) {
          return NOTHING_LEFT;
        }
        sample(worker, policy, waits, spares);
        samples = pool.isLow() && !isRandom(policy) && draws < DRAWS_MAX;
      }
      Candidate best = pool.poll();
      long freed =
          best == null || (spares && keyspace.isHidden(best.slot))
              ? TRY_AGAIN
              : remove(worker, best, policy, waits, isForced, outer);
      if (freed != TRY_AGAIN) {
        return freed;
      }
    }
  }

  private static boolean isRandom(MaxmemoryPolicy policy) {
    return policy == MaxmemoryPolicy.ALLKEYS_RANDOM || policy == MaxmemoryPolicy.VOLATILE_RANDOM;
  }

  private static boolean lock(Worker worker, Shard shard, boolean waits) {
    if (waits) {
      shard.lock();
    }
    return waits || worker.evictionPool().tryLock(shard);
  }

  /** Offers keys of the drawn partition to the worker's pool. */
  private void sample(Worker worker, MaxmemoryPolicy policy, boolean waits, boolean spares) {
    EvictionPool pool = worker.evictionPool();
    Shard shard = keyspace.shard(pool.drawnShard());
    if (!lock(worker, shard, waits)) {
      return;
    }
    try {
      Partition partition = shard.partition(pool.drawnDatabase());
      boolean volatileOnly = !policy.allKeys();
      if (partition == null || (volatileOnly ? partition.expiring() : partition.size()) == 0) {
        pool.recount();
      } else if (!isRandom(policy)) {
        partition.sample(
            settings.get(MAXMEMORY_SAMPLES) * EvictionPool.EVICTIONS_PER_SAMPLE,
            volatileOnly,
            pool.entry,
            key -> {
              if (!spares || !keyspace.isHidden(key.slot())) {
                pool.offer(key, score(key, policy, worker.nowMillis()));
              }
            });
      } else if (partition.random(pool.entry, pool.random, volatileOnly)) {
        pool.offer(pool.entry, Long.MIN_VALUE);
      }
    } finally {
      shard.unlock();
    }
  }

  /** The eviction score of a key: the highest goes first. */
  private long score(Entry key, MaxmemoryPolicy policy, long now) {
    if (policy == MaxmemoryPolicy.VOLATILE_TTL) {
      return Long.MAX_VALUE - key.expireAt();
    }
    // Another thread may have used the key in the next second, which must not look like 194 days.
    return policy.lfu()
        ? 255 - accessTracker.frequency(key, now)
        : accessTracker.idleSeconds(key, now + 60_000);
  }

  /** Evicts a candidate, if it still is one; returns its size, or TRY_AGAIN. */
  private long remove(
      Worker worker,
      Candidate candidate,
      MaxmemoryPolicy policy,
      boolean waits,
      boolean isForced,
      @Nullable Worker outer) {
    Shard shard = keyspace.shardOfSlot(candidate.slot);
    if (!lock(worker, shard, waits)) {
      return TRY_AGAIN;
    }
    executor.begin(worker, shard.index());
    shard.unlock(); // begin holds it now

    try {
      Entry key = worker.evictionPool().entry;
      Partition partition = shard.partition(candidate.database);
      if (partition == null
          || !partition.findAgain(key, candidate.slot, candidate.element)
          || (!policy.allKeys() && !key.hasExpiry())
          || score(key, policy, worker.nowMillis()) < candidate.score) {
        return TRY_AGAIN;
      }
      if (!(isForced ? flags.expiresKeys() : isNeeded())) {
        return 0;
      }
      if (keyspace.isHidden(candidate.slot)) {
        keyspace.markIncomplete(candidate.slot);
      }
      long before = shard.memory();
      // The deletion must follow what the outer command has done to the shard, in its record.
      Worker logger =
          outer != null && (outer.locks().held() >>> shard.index() & 1) != 0 ? outer : worker;
      Database db = logger.request().db();
      int selected = db.index();
      db.select(candidate.database);
      db.signalEvicted(key);
      db.select(selected);
      partition.delete(key);
      evictedKeys.increment();
      return before - shard.memory();
    } finally {
      executor.end(worker);
    }
  }
}
