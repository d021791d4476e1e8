package io.hydrion.execution.eviction;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;

import io.hydrion.commandspec.CommandFlags;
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
import io.hydrion.persistence.log.Journal;
import io.hydrion.store.Defragmenter;
import io.hydrion.store.Defragmenter.Progress;
import io.hydrion.store.NamedStore;
import io.hydrion.time.LogThrottle;
import io.hydrion.util.Scheduler;
import it.unimi.dsi.fastutil.ints.IntSet;
import it.unimi.dsi.fastutil.ints.IntSets;
import java.util.Locale;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Decides when memory is defragmented and given back. That normally happens in the background;
 * writers assist when it falls behind, and a request that finds no room reclaims directly, as in
 * Linux. Thread-safe; callers are not in the middle of a command.
 */
public final class Reclaimer implements DirectReclaim {
  private static final Logger LOG = LogManager.getLogger(Reclaimer.class);

  /** Requests above this size are checked for room before they run. */
  public static final int LARGE_BYTES = SlabAllocator.SMALL_MAX;

  /** Events or rows are copied for the waiting command, for the store, and for its file. */
  public static final int EVENT_COPIES = 3;

  /**
   * A value passes a script in a buffer, a string and another buffer, and is copied for a thread.
   */
  private static final int VALUE_COPIES = 4;

  private static final long TICK_MS = 100;
  private static final long BLOCKED_MS = 5;
  private static final int TICKS_PER_RETRY = 300;
  private static final int TICKS_PER_WARNING = 600;

  /** The background thread pauses after each step, and looks at its other tasks after these. */
  private static final int STEPS_PER_TURN = 16;

  private static final long PAUSE_NS = 200_000;

  /** An assisting writer does a step per this many bytes of its commands. */
  private static final int BYTES_PER_ASSIST = 8 << 10;

  private static final long READER_PAUSE_NS = 100_000_000;
  private static final int READER_ROUNDS_MAX = 50;
  private static final int ASSISTS_MAX = 32;
  private static final int DIRECT_ROUNDS_MAX = 12;
  private static final int COMPACTING_ROUNDS_MAX = 3;
  private static final int SPARING_ROUNDS_MAX = 3;
  private static final int DIRECT_STEPS_MAX = 50_000;

  /** A shard that is held counts as this many steps, so that nobody waits long for it. */
  private static final int BLOCKED_STEPS = 100;

  private final ServerContext context;
  private final Eviction eviction;
  private final MemoryBudget budget;
  private final SlabAllocator slabs;
  private final Defragmenter defragmenter;
  private final Scheduler timers;
  private final LargeRequests largeRequests;
  private final LogThrottle crowdingWarnings;
  private final AtomicBoolean isPurgeWanted = new AtomicBoolean();
  private final AtomicLong evictingBytes = new AtomicLong();
  private final AtomicLong defragMillis = new AtomicLong();

  /**
   * When the current defragmentation began to move data, in ms since the epoch; 0: there is none.
   */
  private volatile long defragSince;

  /** Whether a large request has been refused, or has cost keys, since the last warning. */
  private volatile boolean wasShort;

  private volatile long heapFullAtMillis = Long.MIN_VALUE;
  private volatile Defragmenter.Counts countsAtReset;

  /** The fewest unused bytes in the slabs since the replaying thread has compacted them. */
  private long replayWaste;

  // These belong to the timers' thread.
  private long ticks;
  private long nextWarningTick;
  private long fullCollections;
  private long hitsWhenIdle;
  private boolean isContinuing;
  private boolean isPurging;

  /**
   * @param timers a thread that never waits for a shard
   */
  public Reclaimer(ServerContext context, Eviction eviction, Scheduler timers) {
    this.context = context;
    this.eviction = eviction;
    this.timers = timers;
    budget = context.budget();
    slabs = context.keyspace().slabs();
    defragmenter = context.keyspace().defragmenter();
    countsAtReset = defragmenter.counts();
    crowdingWarnings = new LogThrottle(context.clock());
    largeRequests =
        new LargeRequests(budget, context.clientMemory(), context.flags(), context.clock());
  }

  public LargeRequests largeRequests() {
    return largeRequests;
  }

  /** Starts the background work, and follows maxmemory. */
  public void start() {
    context.settings().addListener(this::applyLimit, MAXMEMORY);
    context.settings().addListener(eviction::shrinkSoon, MAXMEMORY_POLICY);
    slabs.prepareOn(task -> timers.after(0, task));
    timers.every(TICK_MS, this::tick);
  }

  private void applyLimit() {
    long wanted = context.settings().get(MAXMEMORY);
    budget.setMaxmemory(wanted);
    if (Long.compareUnsigned(wanted, budget.capacity()) > 0) {
      LOG.warn(
          "maxmemory is {} bytes, but this machine or heap has room for {}. The lower limit"
              + " applies.",
          Long.toUnsignedString(wanted),
          budget.capacity());
    }
    eviction.shrinkSoon();
  }

  /** Defragments, and then returns all free memory to the system, without waiting for it. */
  public void purge() {
    isPurgeWanted.set(true);
  }

  private void tick() {
    budget.refresh();
    slabs.trim();
    BufferPool.trim();
    largeRequests.tick();
    context.clientMemory().replies().tick();
    if (context.keyspace().stores().all().stream().anyMatch(NamedStore::isFull)) {
      eviction.shrinkSoon();
    }
    recordFullHeap();
    warnIfHeapIsTheLimit();
    warnIfKeysAreCrowdedOut();
    boolean purges = isPurgeWanted.getAndSet(false);
    isPurging |= purges;
    if (++ticks % TICKS_PER_RETRY == 0 || purges) {
      defragmenter.request(Effort.RETRY);
    }
    if (!isContinuing) {
      defragment();
    }
  }

  private void recordFullHeap() {
    // Those of an embedded server are its host's, and a heap dump causes one in any heap.
    long collections = HeapTrimmer.isRunning() ? Heap.fullCollections() : 0;
    boolean wasCompacted =
        collections != fullCollections && Heap.spareBytes() < Heap.capacity() / 2;
    fullCollections = collections;
    if (wasShort || slabs.isStarved() || wasCompacted) {
      heapFullAtMillis = context.clock().monotonicMillis();
    }
  }

  private void warnIfHeapIsTheLimit() {
    boolean isFull =
        wasShort
            || slabs.isStarved()
            || (context.settings().get(MAXMEMORY) == 0 && !budget.isWithinLimit());
    if (isFull && ticks >= nextWarningTick) {
      wasShort = false;
      nextWarningTick = ticks + TICKS_PER_WARNING;
      LOG.warn(
          "The heap is full, with {} bytes in use. Writes cause evictions or are refused, large"
              + " ones first. Lower maxmemory or add memory.",
          budget.used());
    }
  }

  private void warnIfKeysAreCrowdedOut() {
    Part largest = budget.crowdingPart();
    if (largest != null && crowdingWarnings.admits()) {
      LOG.warn(
          "Less than half of the memory limit of {} bytes is left for keys: budget.{} takes {}."
              + " See MEMORY STATS. This is logged at most once a minute.",
          budget.limit(),
          largest.name().toLowerCase(Locale.ROOT),
          budget.bytes(largest));
    }
  }

  private void defragment() {
    isContinuing = false;
    Progress progress = Progress.WORKING;
    for (int i = 0; i < STEPS_PER_TURN && progress == Progress.WORKING; i++) {
      progress = defragmenter.step(Defragmenter.STEP_WORK);
      if (defragmenter.counts().hits() != hitsWhenIdle) {
        if (!isDefragmenting()) {
          defragSince = context.clock().millis();
        }
        LockSupport.parkNanos(PAUSE_NS);
      }
    }
    if (progress != Progress.IDLE) {
      isContinuing = true;
      Future<?> unused =
          timers.after(progress == Progress.BLOCKED ? BLOCKED_MS : 0, this::defragment);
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
      slabs.releaseEmpty();
      BufferPool.clear();
      HeapTrimmer.request();
    }
  }

  /** Whether defragmentation is falling behind, or the heap has no room for another slab. */
  public boolean needsAssistance() {
    return isOutOfSlabs() || (isDefragmenting() && budget.isOverdrawn());
  }

  private boolean isOutOfSlabs() {
    return slabs.isStarved() && slabs.heapBytesFor(LARGE_BYTES) > 0;
  }

  @Override
  public void assist(Worker worker, int bytes) {
    evictExcess(worker, IntSets.EMPTY_SET);
    if (isOutOfSlabs() && (budget.isWithinLimit() || eviction.makeRoom(worker))) {
      boolean unused = makeRoom(worker, null, LARGE_BYTES, 0);
    }
    if (budget.bytes(Part.REPLICAS) > LARGE_BYTES) { // without room, the backlog drops its replicas
      boolean unused = makeRoom(worker, null, 0, 2L * LARGE_BYTES);
    }
    if (needsAssistance()) {
      runSteps(Math.min(ASSISTS_MAX, bytes / BYTES_PER_ASSIST));
    }
  }

  private void evictExcess(Worker worker, IntSet sparedHashes) {
    long excess = budget.heapExcess();
    if (excess > budget.capacity() / 32) { // a command has stored much more than it was sent
      while (excess > 0 && eviction.evictBytes(worker, LARGE_BYTES, sparedHashes)) {
        excess = Math.min(excess - LARGE_BYTES, budget.heapExcess()); // other writers assist too
      }
    }
  }

  @Override
  public void keepUpWithReplay(Worker worker) {
    if (slabs.reservedBytes() + slabs.objectBytes() < budget.capacity() / 2) {
      return;
    }
    if (isOutOfSlabs()) {
      boolean unused = makeRoom(worker, null, LARGE_BYTES, 0);
    }
    long waste = wasteBytes();
    replayWaste = Math.min(replayWaste, waste);
    if (waste > replayWaste + budget.capacity() / 32) {
      worker.forgetValues();
      defragmenter.request(Effort.RETRY);
      runSteps(DIRECT_STEPS_MAX);
      slabs.releaseEmpty();
      replayWaste = wasteBytes();
    }
  }

  private long wasteBytes() {
    return slabs.reservedBytes() + slabs.objectBytes() - context.keyspace().memory();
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

  /** Makes room for a large value, and for its copies in the record and the backlog. */
  public boolean makeRoomToStore(Worker worker, @Nullable Request request, long bytes) {
    return makeRoom(worker, request, spanBytes(request, bytes), copies() * bytes);
  }

  private int copies() {
    Journal journal = context.journal();
    return (journal.isRead() ? 1 : 0) + (journal.hasReaders() ? 1 : 0);
  }

  /** In a full heap, each large argument gets a slab of whole regions. */
  private static long spanBytes(@Nullable Request request, long bytes) {
    long large =
        request == null
            ? 0
            : IntStream.range(1, request.argc())
                .filter(i -> request.length(i) > LARGE_BYTES)
                .count();
    return bytes + bytes / 16 + Math.max(0, large - 1) * LARGE_BYTES;
  }

  @Override
  public boolean makeRoomOnHeap(Worker worker, long bytes) {
    return makeRoom(worker, null, 0, bytes);
  }

  /** As above, for a command, whose keys stay. */
  public boolean makeRoomOnHeap(Worker worker, Request request, long bytes) {
    if (!request.hasFlag(CommandFlags.DENYOOM) && request.hasFlag(CommandFlags.WRITE)) {
      evictExcess(worker, new OwnKeys(request).hashes()); // see Request.requireHeapWithinLimit
    }
    return (request.session().isHttp && request.hasFlag(CommandFlags.READONLY))
        ? makeRoomBesideReaders(worker, request, bytes)
        : makeRoom(worker, request, 0, bytes);
  }

  /** Stops evicting as soon as the slow readers of another event loop take the room. */
  private boolean makeRoomBesideReaders(Worker worker, @Nullable Request request, long bytes) {
    return makeRoom(worker, request, 0, bytes, () -> !context.clientMemory().closeSlowReaders());
  }

  /**
   * Makes room for copies of a large request; slow readers give way first. Requests take turns, but
   * a turn may run out: no key is evicted while those that wait to be stored have piled up, or once
   * others have displaced a third of the keys.
   *
   * @param waitingBytes how much the request itself holds of {@link Part#WAITING}, at most
   */
  public boolean makeRoomForRequest(
      Worker worker, @Nullable Request request, long bytes, long waitingBytes) {
    if (Heap.hasRoomFor(bytes)) {
      return true;
    }
    boolean unused = context.clientMemory().closeSlowReaders();
    long others = budget.read(Part.APPENDS) + Math.max(0, budget.read(Part.WAITING) - waitingBytes);
    if (others > context.clientMemory().bound()) {
      return false;
    }
    return largeRequests.whileReclaiming(
        () -> {
          HeapTrimmer.awaitNewCycle(); // the last one may have seen the previous request
          long kept = Math.max(budget.charged(), slabs.reservedBytes() + slabs.objectBytes());
          return kept + bytes < budget.limit() / 3 * 2
              ? Heap.hasRoomFor(bytes)
              : makeRoom(worker, request, 0, bytes);
        });
  }

  /**
   * Makes room for a large reply. No key is evicted while unsent responses take the room: slow
   * readers are closed instead, and free it a little later.
   *
   * @param mayWait whether to wait for that; not on an event loop, which has to close them
   */
  public boolean makeRoomForReply(Worker worker, long bytes, boolean mayWait) {
    for (int round = 0; !Heap.hasRoomFor(bytes + (mayWait ? owedToHttp(bytes) : 0)); round++) {
      // Readers that are not known to be slow yet will soon have finished, or be closed.
      boolean awaitsReaders =
          mayWait
              && round < READER_ROUNDS_MAX
              && context.clientMemory().total() > budget.transientMax();
      if (!context.clientMemory().closeSlowReaders() && !awaitsReaders) {
        HeapTrimmer.awaitNewCycle(); // the last one may have seen the previous reply
        return mayWait ? makeRoomOnHeap(worker, bytes) : makeRoomBesideReaders(worker, null, bytes);
      }
      if (!mayWait || round == READER_ROUNDS_MAX) {
        return false;
      }
      LockSupport.parkNanos(READER_PAUSE_NS);
      HeapTrimmer.awaitNewCycle();
    }
    return true;
  }

  /** Replies over HTTP are yet to be converted, and cannot wait for the room that that takes. */
  private long owedToHttp(long most) {
    return Math.min(2 * budget.read(Part.HTTP), most);
  }

  /**
   * Makes room for a span and for arrays by defragmenting and, if the policy allows it, evicting.
   * Nothing is evicted for a request that would not fit anyway.
   */
  private boolean makeRoom(
      Worker worker, @Nullable Request request, long spanBytes, long arrayBytes) {
    return makeRoom(worker, request, spanBytes, arrayBytes, () -> true);
  }

  private boolean makeRoom(
      Worker worker,
      @Nullable Request request,
      long spanBytes,
      long arrayBytes,
      BooleanSupplier mayEvict) {
    if (Heap.hasRoomFor(heapBytes(spanBytes, arrayBytes))) {
      return true;
    }
    worker.locks().release();
    OwnKeys own = new OwnKeys(request);
    return reclaim(
        worker,
        own,
        spanBytes,
        arrayBytes,
        owed -> mayEvict.getAsBoolean() && evictTogether(worker, owed, own.hashes()));
  }

  /** Threads that have waited for the same cycle see the same shortage, and must not add up. */
  private boolean evictTogether(Worker worker, long bytes, IntSet sparedHashes) {
    long byOthers = evictingBytes.getAndAdd(bytes);
    try {
      return eviction.evictBytes(worker, Math.max(1, bytes - byOthers), sparedHashes);
    } finally {
      evictingBytes.addAndGet(-bytes);
    }
  }

  /**
   * @param evict evicts so many bytes; false if it cannot
   */
  private boolean reclaim(
      Worker worker, OwnKeys own, long spanBytes, long arrayBytes, LongPredicate evict) {
    return largeRequests.whileReclaiming(
        () -> reclaimInRounds(worker, own, spanBytes, arrayBytes, evict));
  }

  private boolean reclaimInRounds(
      Worker worker, OwnKeys own, long spanBytes, long arrayBytes, LongPredicate evict) {
    int spared = 0;
    for (int round = 0; round < DIRECT_ROUNDS_MAX + spared; round++) {
      worker.forgetValues();
      runSteps(DIRECT_STEPS_MAX);
      if (heapBytes(spanBytes, arrayBytes) > 0) {
        slabs.releaseEmpty();
      }
      long needed = heapBytes(spanBytes, arrayBytes);
      if (Heap.hasRoomFor(needed)) {
        slabs.foundRoom(needed); // the moves may have run out of slabs, which lowers the limit
        return true;
      }
      long shortage = Heap.shortage(needed);
      long keys = context.keyspace().memory();
      long expendable = budget.aboveLowWatermark();
      if (expendable <= 0
          && spared < SPARING_ROUNDS_MAX
          && wasteBytes() + BufferPool.idleBytes() > shortage) {
        spared++; // dropping idle buffers and moving the keys together may be enough
        BufferPool.clear();
        defragmenter.request(Effort.URGENT);
        continue;
      }
      long wanted = Math.max(shortage, keys / 64);
      // Keys that a snapshot still holds, or that could not be moved together, free nothing.
      boolean isFutile = round > spared && slabs.reservedBytes() > keys + keys / 2 + shortage;
      boolean hasEvicted =
          shortage <= evictableBytes(own)
              && !isFutile
              && evict.test(expendable > 0 ? Math.min(wanted, expendable) : wanted);
      // A replica, or a server that evicts nothing, may still gain enough by moving keys together.
      wasShort |= hasEvicted && arrayBytes > 0;
      if (!hasEvicted
          && (round >= COMPACTING_ROUNDS_MAX || slabs.reservedBytes() - keys < shortage)) {
        break;
      }
      defragmenter.request(Effort.URGENT);
    }
    BufferPool.clear();
    boolean hasRoom = Heap.hasRoomFor(heapBytes(spanBytes, arrayBytes));
    wasShort |= !hasRoom;
    return hasRoom;
  }

  @Override
  public boolean makeRoomNested(Request request, long bytes) {
    if (request.command().has(CommandFlags.DENYOOM) && !request.isRetry()) {
      return makeRoomNested(request, 0, bytes, Long.MAX_VALUE);
    } else if (request.command().has(CommandFlags.WRITE)
        && !request.worker().effects().isCollecting()) {
      evictExcess(request);
    }
    boolean hasNoValue = request.isCalledByScript() && request.command().keySpecs().isEmpty();
    return makeRoomNested(request, 0, bytes, copiesOf(hasNoValue ? request.byteCount() : bytes));
  }

  @Override
  public boolean makeRoomForResult(Request script, long bytes, boolean hasWritten) {
    return hasWritten
        ? makeRoomNested(script, 0, bytes, Long.MAX_VALUE)
        : makeRoomNested(script, bytes);
  }

  @Override
  public boolean makeRoomForScript(Request script, long bytes, long replyBytes) {
    return makeRoomNested(script, 0, bytes, copiesOf(Math.max(script.byteCount(), replyBytes)));
  }

  /** Replies add up, in a transaction and among waiters, but only one value may displace keys. */
  private long copiesOf(long valueBytes) {
    return Math.min(VALUE_COPIES * valueBytes, budget.limit() / 3);
  }

  /**
   * @param displacedMax how many bytes of keys may be missing from 90 % of the limit afterwards
   */
  private boolean makeRoomNested(
      Request request, long spanBytes, long arrayBytes, long displacedMax) {
    Worker worker = request.worker();
    if (Heap.hasRoomFor(heapBytes(spanBytes, arrayBytes))) {
      return true;
    } else if (worker.effects().isCollecting()) { // the lanes of a batch only borrow their locks
      return false;
    }
    OwnKeys own = new OwnKeys(request);
    if (!request.command().has(CommandFlags.DENYOOM) && request.isNested()) {
      own.addAll(worker.request()); // the script's or transaction's
    }
    long kept = Math.max(0, budget.limit() / 10 * 9 - displacedMax);
    LongPredicate evict =
        owed -> {
          long allowed = Math.min(owed, context.keyspace().memory() - kept);
          return allowed > 0 && eviction.evictNested(worker, allowed, own.hashes());
        };
    return reclaim(worker, own, spanBytes, arrayBytes, evict);
  }

  @Override
  public void prepareNested(Request request) {
    long bytes = request.byteCount();
    if (bytes > LARGE_BYTES) { // a transaction has reserved its record
      boolean unused =
          makeRoomNested(
              request,
              spanBytes(request, bytes),
              request.isCalledByScript() ? copies() * bytes : 0,
              Long.MAX_VALUE);
    }
    evictExcess(request);
  }

  private void evictExcess(Request request) {
    long excess = budget.heapExcess();
    if (excess == 0) {
      return;
    }
    OwnKeys own = new OwnKeys(request);
    if (excess < evictableBytes(own)) {
      boolean unused = eviction.evictNested(request.worker(), excess + LARGE_BYTES, own.hashes());
    }
    if (budget.isOverdrawn() || slabs.isStarved()) {
      defragmenter.request(Effort.URGENT);
      runSteps(DIRECT_STEPS_MAX);
    }
  }

  /**
   * The most that may be evicted for a command: a quarter of the other keys stays. Beside a large
   * value, that is a quarter of the room that it leaves, or its growth would take all, step by
   * step.
   */
  private long evictableBytes(OwnKeys own) {
    long others = context.keyspace().memory() - own.bytes();
    return others - Math.max(others, Math.min(own.bytes(), budget.limit() - own.bytes())) / 4;
  }

  private long heapBytes(long spanBytes, long arrayBytes) {
    return arrayBytes + (spanBytes == 0 ? 0 : slabs.heapBytesFor(spanBytes));
  }

  // ---- statistics

  /** When the heap last had no room, or had to be compacted, by the monotonic clock. */
  public long heapFullAtMillis() {
    return heapFullAtMillis;
  }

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
