package io.hydrion.execution.eviction;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.WORK_MEMORY;

import io.hydrion.execution.DirectReclaim;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.memory.Heap;
import io.hydrion.memory.HeapTrimmer;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.Defragmenter;
import io.hydrion.store.Defragmenter.Progress;
import io.hydrion.store.NamedStore;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.LogThrottle;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when memory is defragmented and given back. That normally happens in the background;
 * writers assist when it falls behind, as in Linux. Thread-safe; callers are not in the middle of a
 * command.
 */
public final class Reclaimer implements DirectReclaim {
  private static final Logger LOG = LoggerFactory.getLogger(Reclaimer.class);

  private static final int LARGE_BYTES = 1 << 20;

  private static final long TICK_MILLIS = 100;
  private static final long BLOCKED_MILLIS = 5;
  private static final int TICKS_PER_RETRY = 300;
  private static final int TICKS_PER_WARNING = 600;

  /**
   * The number of defragmentation steps, each followed by a pause, after which the background
   * thread yields to its other tasks.
   */
  private static final int STEPS_PER_CYCLE = 16;

  private static final long PAUSE_NANOS = 200_000;

  /** A writer that helps to defragment does one step per this many bytes of its commands. */
  private static final int BYTES_PER_ASSIST = 8 << 10;

  private static final int ASSISTS_MAX = 32;
  private static final int DIRECT_STEPS_MAX = 50_000;

  /**
   * The number of steps deducted from the defragmentation budget when a shard is found locked,
   * which bounds the time spent retrying.
   */
  private static final int BLOCKED_STEPS = 100;

  private final ServerContext context;
  private final Eviction eviction;
  private final MemoryBudget budget;
  private final SlabAllocator slabs;
  private final Defragmenter defragmenter;
  private final Scheduler timers;
  private final LogThrottle displacementWarnings;
  private final AtomicBoolean isPurgeWanted = new AtomicBoolean();
  private final AtomicLong defragMillis = new AtomicLong();

  /**
   * When the current defragmentation began to move data, in ms since the epoch; 0: there is none.
   */
  private volatile long defragSince;

  private volatile Defragmenter.Counts countsAtReset;

  /**
   * Whether the heap was overcommitted at the last tick. Cached so that small writes need not query
   * the JVM.
   */
  private volatile boolean isOvercommitted;

  // Only the timer thread uses the following fields.
  private long ticks;
  private long nextWarningTick;
  private long hitsWhenIdle;
  private final DefragThrottle throttle = new DefragThrottle();
  private boolean isThrottled;
  private boolean isContinuing;
  private boolean isPurging;

  /**
   * @param timers the scheduler for background work, whose thread never blocks on a shard lock
   */
  public Reclaimer(ServerContext context, Eviction eviction, Scheduler timers) {
    this.context = context;
    this.eviction = eviction;
    this.timers = timers;
    budget = context.budget();
    slabs = context.keyspace().slabs();
    defragmenter = context.keyspace().defragmenter();
    countsAtReset = defragmenter.counts();
    displacementWarnings = new LogThrottle(context.clock());
  }

  /** Starts background reclamation, and listens for changes of maxmemory. */
  public void start() {
    context.settings().addListener(this::applyLimit, MAXMEMORY, WORK_MEMORY);
    context.settings().addListener(eviction::shrinkSoon, MAXMEMORY_POLICY);
    slabs.prefaultOn(task -> timers.after(0, task));
    timers.every(TICK_MILLIS, this::tick);
  }

  private void applyLimit() {
    long wanted = context.settings().get(MAXMEMORY);
    budget.setLimits(wanted, context.settings().get(WORK_MEMORY));
    if (Long.compareUnsigned(wanted, budget.capacity()) > 0) {
      LOG.warn(
          "maxmemory is {} bytes, but this machine or heap can hold {}. The lower limit"
              + " applies.",
          Long.toUnsignedString(wanted),
          budget.capacity());
    }
    eviction.shrinkSoon();
  }

  @Override
  public void evictSoon() {
    eviction.shrinkSoon();
  }

  /** Defragments, and then returns all free memory to the system, without waiting for it. */
  public void purge() {
    isPurgeWanted.set(true);
  }

  private void tick() {
    budget.refresh();
    // A busy server will reuse a few free pages soon, and giving one back splits its huge page.
    slabs.decay(isThrottled ? slabs.activeBytes() / 32 : 0);
    BufferPool.trim();
    context.clientMemory().closeIfShort();
    budget.work().admitWaiting();
    isOvercommitted = Heap.isOvercommitted();
    if (context.keyspace().stores().all().stream().anyMatch(NamedStore::isFull)) {
      eviction.shrinkSoon();
    }
    warnIfMachineIsFull();
    warnIfKeysAreDisplaced();
    boolean purges = isPurgeWanted.getAndSet(false);
    isPurging |= purges;
    defragmenter.setSkipsChangingValues(!isPurging && !budget.isFragmented());
    if (++ticks % TICKS_PER_RETRY == 0 || purges) {
      defragmenter.request(Effort.RETRY);
    }
    throttle.tick(context.telemetry().counters().sinceStart(stats -> stats.commands));
    isThrottled = !isPurging && throttle.applies(budget.data(), wasteBytes(), budget.limit());
    if (!isContinuing) {
      defragment();
    }
  }

  private void warnIfMachineIsFull() {
    boolean isFull =
        slabs.isFull() || (context.settings().get(MAXMEMORY) == 0 && !budget.isWithinLimit());
    if (isFull && ticks >= nextWarningTick) {
      nextWarningTick = ticks + TICKS_PER_WARNING;
      LOG.warn(
          "The memory is full, with {} bytes in use. Writes are refused. Set maxmemory and an"
              + " eviction policy, or add memory.",
          budget.used());
    }
  }

  private void warnIfKeysAreDisplaced() {
    Part largest = budget.dominantPart();
    if (largest != null && displacementWarnings.admits()) {
      LOG.warn(
          "Less than half of the memory limit of {} bytes is left for keys: budget.{} takes {}."
              + " See MEMORY STATS. This is logged at most once a minute.",
          budget.limit(),
          Bytes.lower(largest.name()),
          budget.bytes(largest));
    }
  }

  private void defragment() {
    isContinuing = false;
    Progress progress = Progress.WORKING;
    for (int i = 0; i < STEPS_PER_CYCLE && progress == Progress.WORKING; i++) {
      progress = defragmenter.step(Defragmenter.STEP_WORK / (isThrottled ? 4 : 1));
      if (defragmenter.counts().hits() != hitsWhenIdle) {
        if (!isDefragmenting()) {
          defragSince = context.clock().millis();
        }
        LockSupport.parkNanos(PAUSE_NANOS);
      }
      if (isThrottled && progress != Progress.IDLE) {
        return; // the next tick does the next step
      }
    }
    if (progress != Progress.IDLE) {
      isContinuing = true;
      timers.after(progress == Progress.BLOCKED ? BLOCKED_MILLIS : 0, this::defragment);
    } else {
      endDefragmentation();
    }
  }

  private void endDefragmentation() {
    hitsWhenIdle = defragmenter.counts().hits();
    defragMillis.addAndGet(currentDefragMillis());
    defragSince = 0;
    if (isPurging) {
      isPurging = false;
      slabs.purge();
      BufferPool.clear();
      HeapTrimmer.request();
    }
  }

  @Override
  public void assist(Worker worker, int bytes) {
    long excess = budget.machineExcess();
    // Evict at once if the data is well beyond the machine's capacity, as after a command that
    // stored far more than its request size.
    if (excess > LARGE_BYTES) {
      eviction.evictBytes(worker, excess);
    }
    keepUp(worker, bytes);
  }

  @Override
  public void assistNested(Request request) {
    long excess = budget.machineExcess();
    boolean hasEvicted = excess > 0 && eviction.evictNested(request, excess + LARGE_BYTES);
    keepUp(request.worker(), hasEvicted ? LARGE_BYTES : request.byteCount());
  }

  @Override
  public boolean reclaimNested(Request request, long bytes) {
    boolean hasEvicted = eviction.evictNested(request, bytes);
    return defragment(request.worker()) || hasEvicted;
  }

  /**
   * Whether memory is so full or fragmented that writing threads should call {@link #assist} to
   * evict or defragment.
   */
  public boolean needsAssistance() {
    return budget.machineExcess() > LARGE_BYTES || budget.isFragmented();
  }

  /**
   * Reclaims the memory freed by evictions and deletions, by defragmenting slabs and collecting
   * garbage.
   */
  private void keepUp(Worker worker, int bytes) {
    if (budget.isFragmented()) {
      // Defragmentation is urgent when fragmentation eats into the space set aside for work-memory.
      boolean isUrgent =
          slabs.availableBytes() < budget.work().limit() / 2
              && wasteBytes() > budget.work().limit() / 2;
      if (isUrgent) {
        defragment(worker);
      } else if (isDefragmenting()) {
        runSteps(Math.min(ASSISTS_MAX, bytes / BYTES_PER_ASSIST));
      }
    }
    if ((bytes >= BYTES_PER_ASSIST || isOvercommitted) && HeapTrimmer.isRunning()) {
      isOvercommitted = false;
      HeapTrimmer.collectUnless(freed -> !Heap.isOvercommitted());
    }
  }

  @Override
  public boolean defragment(Worker worker) {
    long before = slabs.activeBytes();
    worker.forgetValues();
    defragmenter.request(Effort.URGENT);
    runSteps(DIRECT_STEPS_MAX);
    return slabs.activeBytes() < before - LARGE_BYTES;
  }

  private long wasteBytes() {
    return slabs.activeBytes()
        + slabs.objectBytes()
        - slabs.inTransitBytes()
        - context.keyspace().memory();
  }

  private void runSteps(int most) {
    for (int left = most; left > 0; ) {
      left -=
          switch (defragmenter.step(Defragmenter.STEP_WORK)) {
            case WORKING -> 1;
            case BLOCKED -> BLOCKED_STEPS;
            case IDLE -> left;
          };
    }
  }

  // ---- statistics

  public boolean isDefragmenting() {
    return defragSince != 0;
  }

  /** For how long the current defragmentation has been going on. */
  public long currentDefragMillis() {
    long since = defragSince;
    return since == 0 ? 0 : Math.max(0, context.clock().millis() - since);
  }

  public long totalDefragMillis() {
    return defragMillis.get() + currentDefragMillis();
  }

  public Defragmenter.Counts defragCounts() {
    return defragmenter.counts().since(countsAtReset);
  }

  public void resetCounts() {
    countsAtReset = defragmenter.counts();
    defragMillis.set(0);
  }
}
