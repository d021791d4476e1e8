package io.hydrion.memory;

import io.hydrion.util.PaddedLong;
import io.hydrion.util.time.Clock;
import io.netty.util.internal.PlatformDependent;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Accounts for all memory that a server holds, by category. Divides the machine's memory between
 * data, which maxmemory limits, and {@link WorkMemory}. Sizes are in bytes. Thread-safe.
 */
public final class MemoryBudget implements AutoCloseable {
  private enum Kind {
    DATA,
    WORK,
    /** Memory with its own limit, counted neither as data nor as work-memory. */
    SEPARATE
  }

  /** The categories of memory use. */
  public enum Part {
    /** Keys, their index, and values, including tables. */
    KEYS(Kind.DATA),
    /** Search indexes, and the labels of time series. */
    INDEXES(Kind.DATA),
    /**
     * The estimated size of the catalog: definitions that are not keys, such as those of search
     * indexes.
     */
    CATALOG(Kind.DATA),
    /** The state kept by the eviction policies of named stores. */
    STORES(Kind.DATA),
    /** The code of scripts and functions. */
    SCRIPTS(Kind.DATA),
    /** Users and their rules, estimated. */
    USERS(Kind.DATA),
    /** The replication backlog, up to repl-backlog-size. */
    BACKLOG(Kind.DATA),
    /** The index of the event store. */
    EVENTS(Kind.DATA),
    /** Events that wait to be written. */
    APPENDS(Kind.WORK),
    /** Temporary memory of running commands, excluding their arguments. */
    COMMANDS(Kind.WORK),
    /** Values that have been deleted, and are still being sent. */
    RETAINED(Kind.WORK),
    /** The arguments of commands that wait for a thread or for the disk. */
    WAITING(Kind.WORK),
    /**
     * The fixed per-database arrays, beyond those of the default 16 databases. Eviction cannot free
     * them.
     */
    DATABASES(Kind.WORK),
    /** RESP connections and their buffers. */
    CLIENTS(Kind.WORK),
    /** Messages that their receivers' threads have yet to write. */
    MESSAGES(Kind.WORK),
    /** The keys that clients have cached, and invalidations that wait to be sent. */
    TRACKING(Kind.WORK),
    /** HTTP and gRPC connections, with their requests and responses. */
    HTTP(Kind.WORK),
    /** Connections that have not logged in. They have a fixed share. */
    UNAUTHENTICATED(Kind.SEPARATE),
    /** The data of running scripts, and what functions keep between calls. */
    LUA(Kind.WORK),

    /** Running queries and open cursors. */
    QUERIES(Kind.WORK),
    /** The backlog beyond repl-backlog-size, which slow replicas still need. */
    REPLICAS(Kind.WORK),
    /** The buffers of the append log. */
    LOG(Kind.WORK);

    private final Kind kind;

    Part(Kind kind) {
      this.kind = kind;
    }

    /**
     * Whether this part's size is read at each limit check, rather than sampled by {@link
     * MemoryBudget#refresh}.
     */
    private boolean isExact() {
      return this == KEYS
          || this == INDEXES
          || this == SCRIPTS
          || this == CLIENTS
          || this == HTTP
          || this == RETAINED;
    }
  }

  private static final Part[] PARTS = Part.values();

  /** The default work-memory is this many bytes plus 1/15 of total memory. */
  private static final long WORK_BASE_BYTES = 24L << 20;

  private static final long WORK_MIN = 4L << 20;

  /**
   * Limits below this use exact accounting, because the bytes that shards charge in advance could
   * exceed 1 % of the limit.
   */
  private static final long CREDITS_FROM_BYTES = 12_800L << 10;

  /**
   * An empty server counts as this much, so that {@code maxmemory 1} refuses writes, as in Redis.
   */
  private static final long EMPTY_BYTES = 1024;

  /**
   * The fragmentation, as a percentage of the data limit, that is tolerated before writers must
   * help to defragment.
   */
  private static final int FRAGMENTATION_PERCENT = 7;

  /** The garbage collector's headroom, as a percentage of the data stored as heap objects. */
  private static final int COLLECTOR_PERCENT = 35;

  private final SlabAllocator slabs;
  private final WorkMemory work;

  /** The bytes available for data and work-memory together. */
  private final long total;

  private final AtomicReferenceArray<@Nullable LongSupplier> sources =
      new AtomicReferenceArray<>(PARTS.length);
  private final AtomicLongArray sampled = new AtomicLongArray(PARTS.length);
  private final PaddedLong indexBytes = new PaddedLong();
  private final Set<Long> restorers = ConcurrentHashMap.newKeySet();
  private volatile long maxmemory;
  private volatile long workLimit;
  private volatile long loadMargin;

  /** The maximum data size that fits alongside work-memory. */
  private volatile long capacity;

  // The totals of the parts whose sizes are only sampled periodically.
  private volatile long sampledData;
  private volatile long sampledWork;

  /**
   * The bytes that long-lived work, such as cursors, has borrowed from the data's share. The data
   * cannot grow into them.
   */
  private volatile long lentBytes;

  /** The bytes that a device's driver holds. They are neither data nor work-memory. */
  private volatile long driverBytes;

  /**
   * While slabs and heap objects take less than this, the data is certainly within its limit and
   * the full check is skipped.
   */
  private volatile long safeBytes;

  /** A budget for all of the JVM's memory. */
  public MemoryBudget(SlabAllocator slabs, Clock clock) {
    this(slabs, clock, slabs.isNative() ? Heap.capacity() : Heap.capacityWithoutNativeMemory());
  }

  /** A budget of this many bytes. */
  public MemoryBudget(SlabAllocator slabs, Clock clock, long total) {
    this.slabs = slabs;
    this.total = total;
    work = new WorkMemory(this, clock);
    register(Part.INDEXES, indexBytes::get);
    register(Part.RETAINED, slabs::retainedBytes);
    slabs.setLimit(() -> total + loadMargin - slabs.objectBytes() - collectorBytes() - sampledData);
    setLimits(0, 0);
  }

  /** Tells {@link Heap} what this server holds, until {@link #close}. */
  public void open() {
    Heap.add(this);
  }

  @Override
  public void close() {
    Heap.remove(this);
  }

  public WorkMemory work() {
    return work;
  }

  /** Registers the supplier of a part's size in bytes. It must return quickly, on any thread. */
  public void register(Part part, LongSupplier bytes) {
    sources.set(part.ordinal(), bytes);
  }

  /** Counts more or fewer bytes of {@link Part#INDEXES}, which are on the heap. */
  public void addIndexBytes(long delta) {
    indexBytes.addAndGet(delta);
    slabs.addObjectBytes(delta);
  }

  /** Takes the memory of a device's driver out of what the data may use, or gives it back. */
  public synchronized void addDriverBytes(long delta) {
    driverBytes += delta;
    sumUp();
  }

  /** Returns how much of the machine's memory the data could use but does not. */
  public long freeBytes() {
    return Math.max(0, machineLimit() - data());
  }

  /**
   * Sets maxmemory and work-memory, as far as the machine allows.
   *
   * @param maxmemoryBytes unsigned; 0 for no limit
   * @param workBytes 0 for the default
   */
  public synchronized void setLimits(long maxmemoryBytes, long workBytes) {
    maxmemory = maxmemoryBytes < 0 ? Long.MAX_VALUE : maxmemoryBytes;
    workLimit =
        workBytes == 0
            ? Math.min(WORK_BASE_BYTES + total / 15, total / 5 * 2)
            : Math.min(Math.max(workBytes, WORK_MIN), total / 4 * 3);
    capacity = (total - workLimit) / (100 + FRAGMENTATION_PERCENT) * 100;
    sumUp();
  }

  /**
   * Samples the size of each memory category. Call it ten times a second, and before reporting
   * memory usage.
   */
  public void refresh() {
    for (Part part : PARTS) {
      sampled.set(part.ordinal(), read(part));
    }
    sumUp();
  }

  private synchronized void sumUp() {
    sampledData = sumSampled(Kind.DATA);
    sampledWork = sumSampled(Kind.WORK);
    lentBytes = Math.max(0, sampledWork + work.reservedBytes(Part.QUERIES) - workLimit);
    long limit = limit();
    safeBytes = limit - limit / 16 - EMPTY_BYTES - sampledData - read(Part.SCRIPTS);
  }

  private long sumSampled(Kind kind) {
    long sum = 0;
    for (Part part : PARTS) {
      sum += part.kind == kind && !part.isExact() ? sampled.get(part.ordinal()) : 0;
    }
    return sum;
  }

  private long read(Part part) {
    LongSupplier source = sources.get(part.ordinal());
    return source == null ? 0 : source.getAsLong();
  }

  /** Returns the bytes that one category holds or has reserved. */
  public long bytes(Part part) {
    return (part.isExact() ? read(part) : sampled.get(part.ordinal())) + work.reservedBytes(part);
  }

  /** Returns the total bytes used by all categories. */
  public long used() {
    return data() + work.used() + bytes(Part.UNAUTHENTICATED);
  }

  /** How much of {@link #used} counts towards the {@link #limit}. */
  public long data() {
    return read(Part.KEYS) + dataBesideKeys();
  }

  /** Returns the work-memory that components report themselves instead of holding a reservation. */
  long reportedWork() {
    return read(Part.CLIENTS) + read(Part.HTTP) + read(Part.RETAINED) + sampledWork;
  }

  long workLimit() {
    return workLimit;
  }

  /**
   * Returns how much work-memory may borrow from the data's share; negative if the data exceeds the
   * machine's limit. Only half of the free space is lent, because work lives mostly on the heap and
   * needs headroom for growth and garbage.
   */
  long unusedByData() {
    long data = data();
    long free = machineLimit() + lentBytes - data;
    return Math.min(Math.max(0, wantedLimit() - data), Math.min(free, free / 2));
  }

  /**
   * Returns the largest non-key category of data if such categories together take over half of the
   * limit, or null otherwise.
   */
  public @Nullable Part dominantPart() {
    if (sampledData + bytes(Part.INDEXES) + bytes(Part.SCRIPTS) <= limit() / 2) {
      return null;
    }
    return Arrays.stream(PARTS)
        .filter(part -> part.kind == Kind.DATA && part != Part.KEYS)
        .max(Comparator.comparingLong(this::bytes))
        .orElseThrow();
  }

  /**
   * Returns the quota for an auxiliary cache or queue: 1/20 of the data limit, and at least 1 MiB.
   */
  public long smallShare() {
    return Math.max(1 << 20, limit() / 20);
  }

  /**
   * Returns the maximum size of the replication backlog. A cap is needed because even commands that
   * a full server allows make it grow.
   */
  public long backlogMax() {
    return Math.max(0, capacity - read(Part.KEYS) - indexBytes.get())
        + Math.max(1 << 20, capacity / 32);
  }

  /**
   * How far an admitted transaction may overdraw the slabs. Its log record may take as much again,
   * and a server can still load both.
   */
  public long reserveBytes() {
    return total / 64;
  }

  /** The most that maxmemory can be on this machine. */
  public long capacity() {
    return capacity;
  }

  private long wantedLimit() {
    long wanted = maxmemory;
    return wanted == 0 ? Long.MAX_VALUE : wanted;
  }

  private long machineLimit() {
    return capacity - lentBytes - driverBytes - collectorBytes();
  }

  /** Returns the headroom that the garbage collector needs for data stored on the heap. */
  private long collectorBytes() {
    long heapBytes = slabs.objectBytes() + sampled.get(Part.DATABASES.ordinal());
    return heapBytes / 100 * COLLECTOR_PERCENT + slabs.paddingBytes();
  }

  /** The limit of the data: maxmemory, or less when the machine has less. */
  public long limit() {
    return Math.max(0, Math.min(wantedLimit(), machineLimit()));
  }

  public boolean isWithinLimit() {
    return hasHeadroom() || fits(data());
  }

  /**
   * Whether the data is within the limit, counting the bytes that shards have charged in advance.
   * Eviction continues until this holds, so that writes need not sum up all shards.
   */
  public boolean hasHeadroom() {
    return slabs.activeBytes() + slabs.objectBytes() + collectorBytes() < safeBytes
        || fits(chargedData());
  }

  private boolean fits(long dataBytes) {
    return Math.max(EMPTY_BYTES, dataBytes) <= limit() + restoreMargin();
  }

  /** An upper bound of {@link #data} that is cheaper to read. */
  public long chargedData() {
    return limit() < CREDITS_FROM_BYTES ? data() : slabs.keyBytes() + dataBesideKeys();
  }

  private long dataBesideKeys() {
    return indexBytes.get() + read(Part.SCRIPTS) + sampledData;
  }

  /**
   * Records whether a client is restoring a backup. The limit is raised slightly meanwhile, because
   * a full server's data can take more space when inserted in a different order.
   */
  public void setRestoring(long clientId, boolean value) {
    if (value) {
      restorers.add(clientId);
    } else {
      restorers.remove(clientId);
    }
  }

  /**
   * Records whether the server is loading its files. The limit is raised slightly meanwhile,
   * because fragmentation varies and a completely full server must be able to restart. Clients use
   * no memory during loading.
   */
  public void setLoading(boolean value) {
    loadMargin = value ? 3 * reserveBytes() + SlabAllocator.HEADROOM : 0;
  }

  private long restoreMargin() {
    return restorers.isEmpty() ? 0 : Math.min(Math.max(2 << 20, limit() / 32), capacity / 32);
  }

  /**
   * Returns the bytes by which the data exceeds its share of the machine's memory, regardless of
   * maxmemory, or 0 if it fits.
   */
  public long machineExcess() {
    return slabs.activeBytes() + slabs.objectBytes() + sampledData < machineLimit() / 16 * 15
        ? 0
        : Math.max(0, data() - machineLimit());
  }

  /**
   * Whether fragmentation has pushed the slabs so far beyond the limit that writers must help to
   * defragment.
   */
  public boolean isFragmented() {
    long stored = slabs.activeBytes() + slabs.objectBytes() - slabs.inTransitBytes();
    return stored > limit() / 100 * (100 + FRAGMENTATION_PERCENT) - sampledData;
  }

  /** Returns the bytes taken by the data, including fragmentation. */
  long storedBytes() {
    return slabs.activeBytes() + slabs.objectBytes() + sampledData;
  }

  /** Returns the part of {@link #storedBytes} that is on the Java heap. */
  long heapBytes() {
    return storedBytes() - (slabs.isNative() ? slabs.activeBytes() : 0);
  }

  /** What the slabs and the buffers of the network take outside the heap. */
  long nativeBytes() {
    return slabs.isNative()
        ? slabs.residentBytes() + Math.max(0, PlatformDependent.usedDirectMemory())
        : 0;
  }

  void purge() {
    slabs.purge();
  }
}
