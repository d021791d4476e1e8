package io.hydrion.module.search.service;

import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.context.ServerEnvironment;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.index.SearchIndex;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Shard;
import io.hydrion.util.Uninterruptibles;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The thread that builds indexes, merges their segments and links their vectors. It starts with the
 * first index. During a long build, further threads read keys too. Thread-safe.
 */
final class IndexUpkeep {
  /** The time slice that the maintenance thread spends on one index before moving to the next. */
  private static final long TIME_SLICE_NANOS = 5_000_000;

  /**
   * The time without writes after which an index counts as idle, and its segments are merged more
   * aggressively.
   */
  private static final long IDLE_NANOS = 100_000_000;

  private static final long BUSY_PAUSE_NANOS = 5_000_000;
  private static final long SECOND_NANOS = 1_000_000_000;

  /** The maximum time that an index build waits for eviction to free memory. */
  private static final long STARVED_NANOS_MAX = SECOND_NANOS;

  /** About how long a thread that waits for a shard's lock needs to wake up and take it. */
  private static final long HANDOVER_NANOS = 100_000;

  /**
   * The default number of index build threads. It is small because segments are sealed and merged
   * one at a time, so more threads gain little.
   */
  private static final int DEFAULT_THREADS =
      Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 4);

  /** The helper threads for index builds. Only the main index maintenance thread uses this list. */
  private final List<Thread> builders = new ArrayList<>();

  private final ModuleContext context;
  private final ServerEnvironment environment;
  private final ServerData data;
  private final Indexes indexes;
  private final GraphFiles graphs;
  private volatile @Nullable Thread thread;
  private volatile boolean isClosed;

  IndexUpkeep(ModuleContext context, Indexes indexes) {
    this.context = context;
    this.indexes = indexes;
    environment = context.environment();
    data = context.data();
    graphs = new GraphFiles(context, indexes::all);
  }

  /** Wakes the index maintenance thread, starting it if necessary. */
  synchronized void wake() {
    if (thread == null && !isClosed) {
      thread = Thread.ofPlatform().daemon().name("hydrion-search").start(this::run);
    }
    LockSupport.unpark(thread);
  }

  void noteWrite(LiveIndex live) {
    if (!live.upkeep.isWritten) {
      live.upkeep.isWritten = true;
      if (live.upkeep.isSettled) {
        LockSupport.unpark(thread);
      }
    }
  }

  /** Stops the index maintenance thread, and saves the HNSW graphs. */
  void close() {
    synchronized (this) {
      isClosed = true;
    }
    Thread running = thread;
    if (running != null) {
      LockSupport.unpark(running);
      Uninterruptibles.run(running::join);
      graphs.close();
    }
  }

  private void run() {
    long choresNanos = System.nanoTime();
    while (!isClosed) {
      boolean hasWorked = false;
      boolean isSettled = true;
      for (LiveIndex live : indexes.all()) {
        try {
          hasWorked |= !isClosed && !context.isLoading() && maintain(live);
        } catch (RuntimeException | OutOfMemoryError e) {
          indexes.fail(live, e);
        }
        isSettled &= live.upkeep.isSettled;
      }
      if (System.nanoTime() - choresNanos >= SECOND_NANOS) {
        choresNanos = System.nanoTime();
        indexes.retry();

        graphs.saveIfDue();
      }
      if (!hasWorked) {
        LockSupport.parkNanos(isSettled ? SECOND_NANOS : BUSY_PAUSE_NANOS);
      }
    }
    builders.forEach(builder -> Uninterruptibles.run(builder::join));
  }

  /** Runs one time slice of maintenance on an index. Returns false if there was nothing to do. */
  private boolean maintain(LiveIndex live) {
    LiveIndex.Upkeep state = live.upkeep;
    long began = System.nanoTime();
    if (state.isWritten) {
      state.isSettled = false;
      state.isWritten = false;
      state.writtenNanos = began;
    } else if (state.isSettled) {
      return false;
    }
    SearchIndex index = live.index();
    IndexScan scan = live.scan();
    if (scan != null) {
      state.isLinked = false;
      index.allowBacklog();
      boolean hasBuilt = build(live, scan, began);
      evictIfOverLimit(live);
      boolean hasMerged = index.merge(!hasBuilt); // merging small segments frees memory
      state.starvedNanos = hasMerged ? 0 : state.starvedNanos;
      return hasBuilt || hasMerged;
    } else if (!state.hasReadGraphs) {
      graphs.adopt(live);
      state.hasReadGraphs = true;
    }
    index.limitBacklog();
    boolean hasWorked = false;
    while (System.nanoTime() - began < TIME_SLICE_NANOS && index.link()) {
      hasWorked = true;
    }
    state.isLinked = state.isLinked || index.backlog() == 0;
    boolean isIdle = began - state.writtenNanos >= IDLE_NANOS;
    hasWorked |= index.merge(isIdle);
    // Recheck the memory limit: a segment merge may free less than was estimated.
    evictIfOverLimit(live);

    state.isSettled = isIdle && !hasWorked && index.backlog() == 0;
    return hasWorked;
  }

  private void evictIfOverLimit(LiveIndex live) {
    NamedStore store = data.keyspace().stores().of(live.database());
    if (!data.budget().isWithinLimit() || (store != null && store.isFull())) {
      data.evictSoon();
    }
  }

  private boolean build(LiveIndex live, IndexScan scan, long beganNanos) {
    LiveIndex.Upkeep state = live.upkeep;
    while (scan.progress() < 1 && System.nanoTime() - beganNanos < TIME_SLICE_NANOS) {
      if (!mayGrow(data, live)) {
        state.starvedNanos = state.starvedNanos == 0 ? beganNanos : state.starvedNanos;
        if (beganNanos - state.starvedNanos > STARVED_NANOS_MAX) {
          throw NoMemoryException.forData(live.index().size().total());
        }
        return false;
      }
      state.starvedNanos = 0;
      step(scan);
    }
    startBuilders(live, scan);
    return true;
  }

  /** Does a step of a scan, or waits a little if no shard is free. */
  private void step(IndexScan scan) {
    Shard shard = scan.claim();
    if (shard == null) {
      LockSupport.parkNanos(BUSY_PAUSE_NANOS);
      return;
    }
    try {
      Runnable step = () -> scan.step(shard, environment.clock().millis());
      // Wait for the shard's lock with a timeout, because a script may hold it for a long time.
      if (!data.keyspace().tryUnderLocks(1L << shard.index(), step)) {
        LockSupport.parkNanos(BUSY_PAUSE_NANOS);
      } else if (shard.isContended()) {
        LockSupport.parkNanos(HANDOVER_NANOS); // let waiting clients take the unfair lock
      }
    } finally {
      scan.release(shard);
    }
  }

  private void startBuilders(LiveIndex live, IndexScan scan) {
    int configured = environment.settings().get(SearchModule.SEARCH_BUILD_THREADS);
    int threads =
        Math.min(
            configured == 0 ? DEFAULT_THREADS : configured, Long.bitCount(scan.unfinishedShards()));
    builders.removeIf(builder -> !builder.isAlive());
    while (1 + builders.size() < threads) {
      builders.add(
          Thread.ofPlatform()
              .daemon()
              .name("hydrion-search-build")
              .start(() -> assist(live, scan)));
    }
  }

  /** Works on a scan until it is complete, is no longer wanted, or lacks memory. */
  private void assist(LiveIndex live, IndexScan scan) {
    try {
      while (!isClosed
          && !context.isLoading()
          && !live.index().isClosed()
          && scan.equals(live.scan())
          && mayGrow(data, live)) {
        step(scan);
      }
    } catch (RuntimeException | OutOfMemoryError e) {
      indexes.fail(live, e);
    }
  }

  /**
   * Whether there is enough memory for an index build to add more keys. It may slightly exceed
   * maxmemory and its store's MAXMEMORY, so that a full server can restart with its indexes. Where
   * no keys are evicted, as on a replica, only the machine's memory limits it.
   */
  static boolean mayGrow(ServerData data, LiveIndex live) {
    MemoryBudget budget = data.budget();
    NamedStore store = data.keyspace().stores().of(live.database());
    boolean fits =
        isNearlyWithin(budget.data(), budget.limit())
            && (store == null
                || !store.isLimited()
                || isNearlyWithin(store.memory(), store.options().maxmemory()));
    return budget.machineExcess() <= budget.capacity() / 32 && (fits || !data.expiresKeys());
  }

  private static boolean isNearlyWithin(long bytes, long limit) {
    return bytes - limit <= limit / 8;
  }
}
