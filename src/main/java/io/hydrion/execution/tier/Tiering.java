package io.hydrion.execution.tier;

import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.StoreRules;
import io.hydrion.execution.Worker;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.SampledKey;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Scheduler;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.LogThrottle;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads that wait for the disk tier, so that event loops need not. Thread-safe. */
public final class Tiering implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Tiering.class);

  /**
   * The number of disk tier threads. Each client has at most one task, and excess tasks are queued.
   */
  private static final int THREADS =
      Math.clamp(2L * Runtime.getRuntime().availableProcessors(), 4, 64);

  private static final long IDLE_SECONDS = 10;
  private static final long TICK_MILLIS = 100;
  private static final int TICKS_PER_COMPACTION = 50;

  /** Full compactions take at most 1 / COMPACTION_PARTS of the time. */
  private static final int COMPACTION_PARTS = 10;

  private static final long WAIT_NANOS = 1_000_000;

  /** Values prefetched for a pipeline take at most 1 / AHEAD_PARTS of the store's memory. */
  private static final int AHEAD_PARTS = 16;

  private static final long AHEAD_MAX = 8 << 20;
  private static final int EXPIRED_PER_STEP = 256;
  private static final int EXPIRY_ROUNDS_MAX = 4;
  private static final int SAMPLES = 32;
  private static final int EVICTED_PER_SAMPLE = 4;
  private static final int FUTILE_SAMPLES_MAX = 64;
  private static final long GARBAGE_MIN = 16 << 20;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Eviction eviction;
  private final ActiveExpiry expiry;
  private final TierDirectory directory;
  private final Keyspace keyspace;
  private final Stores stores;
  private final LogThrottle warnings;
  private final ThreadPoolExecutor threads =
      new ThreadPoolExecutor(
          THREADS,
          THREADS,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          Thread.ofPlatform().name("hydrion-tier-", 0).daemon().factory(),
          new ThreadPoolExecutor.DiscardPolicy()); // tasks are rejected only after shutdown

  private final AtomicBoolean isTicking = new AtomicBoolean();
  private final AtomicBoolean isCompacting = new AtomicBoolean();
  private volatile long nextCompactionNanos = System.nanoTime();

  /**
   * The lock held while expired keys are removed from the disk tier, so that a purge can wait for
   * those removals to finish.
   */
  private final Object expiring = new Object();

  // Only the periodic tick, which never runs concurrently, uses these fields.
  private long ticks;
  private long liveBytesMax;

  public Tiering(
      ServerContext context,
      CommandExecutor executor,
      Eviction eviction,
      ActiveExpiry expiry,
      TierDirectory directory) {
    this.directory = directory;
    this.expiry = expiry;
    this.context = context;
    this.executor = executor;
    this.eviction = eviction;
    keyspace = context.keyspace();
    stores = keyspace.stores();
    warnings = new LogThrottle(context.clock());
    threads.allowCoreThreadTimeOut(true);
  }

  /** Starts the background work, of which there is none until the tier is open. */
  public void start(Scheduler timers) {
    timers.every(
        TICK_MILLIS,
        () -> {
          boolean isNeeded =
              stores.tier() != null
                  || stores.all().stream().anyMatch(s -> s.isTiered() && !s.isWithinLimit());
          if (isNeeded && isTicking.compareAndSet(false, true)) {
            threads.execute(() -> attempt(this::tick, () -> isTicking.set(false)));
          }
        });
  }

  /**
   * Suspends a client while a background thread tries to free memory in its store and to read its
   * keys from disk, up to a size limit.
   */
  public void postpone(Session session, List<StoreRules.Wanted> keys) {
    NamedStore store = stores.of(session.database());
    session.waiting().hasWaitedForDisk = true;
    ClientWait wait = session.suspend(ClientWait.Reason.DISK, NOTHING_TO_CANCEL);
    threads.execute(
        () ->
            attempt(
                () -> {
                  long left = AHEAD_MAX;
                  if (store != null && store.isTiered()) {
                    demote(store);
                    left = Math.min(left, store.options().maxmemory() / AHEAD_PARTS);
                  }
                  StoreRules.Wanted.prefetch(context, keys, left);
                },
                wait::resume));
  }

  /**
   * Runs a disk tier task and only logs its failure. A command that needs the result will hit the
   * same error and report it to its client.
   */
  private void attempt(Runnable task, Runnable last) {
    try {
      task.run();
    } catch (TierException | NoMemoryException e) {
      if (warnings.admits()) {
        LOG.warn("{}. This is logged at most once a minute.", e.getMessage());
      }
    } catch (RuntimeException | AssertionError e) {
      LOG.error("Work for the disk tier has failed", e);
    } finally {
      last.run();
    }
  }

  private void withWorker(Consumer<Worker> task) {
    Worker worker = executor.workers().take();
    try {
      worker.readClock();
      task.accept(worker);
    } finally {
      executor.workers().release(worker);
    }
  }

  /**
   * Moves values to disk as fast as the disk allows, until the store has some headroom for new
   * writes.
   */
  private void demote(NamedStore store) {
    long target = store.memoryTarget();
    // Move to disk only as many bytes as exceed the memory target now. Otherwise concurrent writers
    // could keep this loop running forever.
    for (long owed = store.memory() - target; owed > 0 && !threads.isShutdown(); ) {
      DiskTier disk = stores.openTier().disk();
      if (disk.isBehind() && !store.hasOutrunDisk()) {
        break;
      } else if (disk.isBehind()) {
        LockSupport.parkNanos(WAIT_NANOS);
        disk.checkDisk();
      } else {
        long freed = store.demote(target, context.clock().millis(), true);
        owed = freed == 0 ? 0 : owed - freed;
      }
    }
    if (store.isOverDisk() && store.hasEvictableAbsentKeys()) {
      withWorker(worker -> evictFromDisk(worker, store));
    }
  }

  private void evictFromDisk(Worker worker, NamedStore store) {
    EvictionPolicy policy = stores.policy(store.database());
    for (int futile = 0; futile < FUTILE_SAMPLES_MAX && mayEvict(store); futile++) {
      Partition partition =
          store.drawPartition(
              each -> {
                ColdKeys cold = each.cold();
                return cold != null && !cold.hasOnlyBlessed() ? cold.onDisk() : 0;
              });
      ColdKeys cold = partition == null ? null : partition.cold();
      if (partition == null || cold == null) {
        return;
      }
      List<Entry> victims =
          cold.sample(SAMPLES, context.random()).stream()
              .filter(stub -> Eviction.mayEvict(policy, stub))
              .filter(stub -> !keyspace.isHidden(stub.slot()))
              .map(
                  stub ->
                      new Scored(
                          stub, new SampledKey(stub).score(policy, partition, worker.nowMillis())))
              .sorted(Comparator.comparingLong(Scored::score).reversed())
              .map(Scored::stub)
              .toList();
      // Prefer not to evict keys whose values are in memory: they were used more recently than
      // their metadata on disk shows.
      boolean sparesHot = futile < FUTILE_SAMPLES_MAX / 2;
      int[] evicted = {0};
      for (int i = 0; i < victims.size() && evicted[0] < EVICTED_PER_SAMPLE; i++) {
        withKey(
            worker,
            store.database(),
            victims.get(i).copyKey(),
            (db, key) -> {
              if (mayEvict(store)
                  && !keyspace.isHidden(key.slot())
                  && db.partition(key).find(key)
                  && (key.isCold() || !sparesHot)
                  && Eviction.mayEvict(policy, key)) {
                eviction.evict(db, key);
                evicted[0]++;
              }
            });
      }
      futile = evicted[0] > 0 ? -1 : futile;
    }
  }

  private record Scored(Entry stub, long score) {}

  private boolean mayEvict(NamedStore store) {
    return store.isOverDisk()
        && store.mayEvictInBackground()
        && stores.of(store.database()) == store
        && keyspace.hasEvictable(store.database())
        && context.flags().expiresKeys()
        && !threads.isShutdown();
  }

  /** Applies a background change, such as expiry or eviction, under the lock of the key's shard. */
  private void withKey(
      Worker worker, int database, byte[] name, BiConsumer<Database, Entry> change) {
    Entry key = new Entry().key(name, 0, name.length, keyspace.seed());
    executor.begin(worker, keyspace.shardIndexOfSlot(key.slot()));
    try {
      Database db = worker.request().db();
      db.select(database);
      change.accept(db, key);
    } finally {
      executor.end(worker);
    }
    worker.storeRules().demote(worker.request());
    executor.settle(worker);
  }

  private void tick() {
    DiskTier disk = stores.openTier().disk();
    attempt(directory::overlayIfBroken, disk::catchUp);
    for (NamedStore store : stores.all()) {
      if (store.isTiered()) {
        attempt(() -> store.settleWrites(() -> demote(store)), () -> {});
        store.dropCopies();
      }
    }
    for (int i = 0; i < EXPIRY_ROUNDS_MAX && !threads.isShutdown() && !expire(); i++) {
      Thread.yield();
    }
    if (++ticks % TICKS_PER_COMPACTION == 0) {
      compactIfShrunk(disk);
    }
  }

  /** Removes some expired keys that are only on disk; true if there were none. */
  public boolean expire() {
    boolean[] wereNone = {true};
    synchronized (expiring) {
      stores.forEachCold(
          (database, cold) ->
              attempt(
                  () -> withWorker(worker -> wereNone[0] &= expire(worker, database, cold)),
                  () -> {}));
    }
    return wereNone[0];
  }

  private boolean expire(Worker worker, int database, ColdKeys cold) {
    if (!expiry.isActive() || database >= stores.capacity()) {
      return true;
    }
    List<byte[]> due = cold.expiry().takeDue(worker.nowMillis(), EXPIRED_PER_STEP);
    boolean[] isDone = {true};
    int seen = 0;
    try {
      for (; seen < due.size(); seen++) {
        withKey(
            worker,
            database,
            due.get(seen),
            (db, key) -> {
              // The partition may have been swapped into another database in the meantime.
              Partition partition = keyspace.shardOfSlot(key.slot()).partition(database);
              isDone[0] &= expiry.isActive() && partition != null && partition.cold() == cold;
              if (isDone[0]
                  && db.partition(key).find(key)
                  && (db.isExpired(key) || key.hasFieldExpiry())) {
                // If this fails, the key's stub is in memory, where active expiry tries it again.
                db.sweep(key, EXPIRED_PER_STEP);
              }
            });
      }
    } finally {
      if (!isDone[0] || seen < due.size()) {
        cold.expiry().expectDueAt(0);
      }
    }
    return due.isEmpty();
  }

  /**
   * Compacts the disk tier if the live data has shrunk a lot. The storage engine reclaims space
   * only as it is written to, so deleted data would otherwise stay on disk.
   */
  private void compactIfShrunk(DiskTier disk) {
    long[] live = {0};
    stores.forEachCold((database, cold) -> live[0] += cold.diskBytes());
    long files = disk.fileBytes();
    liveBytesMax = Math.max(liveBytesMax, Math.max(live[0], files / 4));
    boolean hasShrunk = live[0] <= liveBytesMax / 2 && files > 2 * live[0] + GARBAGE_MIN;
    if (hasShrunk
        && System.nanoTime() - nextCompactionNanos >= 0
        && isCompacting.compareAndSet(false, true)) {
      liveBytesMax = live[0];
      threads.execute(() -> attempt(() -> compact(disk), () -> isCompacting.set(false)));
    }
  }

  private void compact(DiskTier disk) {
    long began = System.nanoTime();
    try {
      disk.compact();
    } catch (IOException e) {
      throw new TierException("cannot be compacted: " + OsErrors.text(e), e);
    } finally {
      // Delay the next compaction, to avoid repeating it constantly while a snapshot keeps it from
      // freeing space.
      nextCompactionNanos = began + COMPACTION_PARTS * (System.nanoTime() - began);
    }
  }

  /** Takes deleted data out of the tier's files, for DISK.PURGE. No snapshot may be running. */
  public void purge() throws IOException {
    Stores.Tier tier = stores.tier();
    if (tier != null) {
      tier.disk().compact();
    }
  }

  /**
   * Shuts down the threads, without waiting for a running compaction, which ends when the storage
   * engine is closed.
   */
  @Override
  public void close() {
    threads.shutdown();
    while (!threads.isTerminated()
        && !(isCompacting.get() && threads.getActiveCount() <= 1 && threads.getQueue().isEmpty())) {
      Uninterruptibles.run(() -> threads.awaitTermination(1, TimeUnit.MILLISECONDS));
    }
  }
}
