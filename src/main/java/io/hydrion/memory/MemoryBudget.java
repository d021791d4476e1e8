package io.hydrion.memory;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The one account of what a server holds, by part, and its limits. In bytes. Thread-safe. */
public final class MemoryBudget implements AutoCloseable {
  /** How a part counts towards maxmemory. */
  private enum Charge {
    /** In full. */
    RESIDENT,
    /** Together up to a small share of the limit: a burst of requests must not empty a cache. */
    TRANSIENT,
    /** Not at all, as in Redis: evictions make these parts grow. */
    EXEMPT
  }

  /** What holds memory. */
  public enum Part {
    /** Keys, their index, and values, including tables. */
    KEYS(Charge.RESIDENT),
    /** What the eviction policies of named stores keep. */
    STORES(Charge.RESIDENT),
    /** The code of scripts and functions. */
    SCRIPTS(Charge.RESIDENT),
    /** Users and their rules, estimated. */
    USERS(Charge.RESIDENT),
    /** The replication backlog, up to repl-backlog-size. */
    BACKLOG(Charge.RESIDENT),
    /** The index of the event store. */
    EVENTS(Charge.RESIDENT),
    /** Events that wait to be written. */
    APPENDS(Charge.TRANSIENT),
    /** The arguments of commands that wait for a thread or for the disk. */
    WAITING(Charge.TRANSIENT),
    /** The fixed arrays of databases, beyond what the usual sixteen take. Evictions free none. */
    DATABASES(Charge.TRANSIENT),
    /** RESP connections and their buffers. */
    CLIENTS(Charge.TRANSIENT),
    /** The keys that clients have cached, and invalidations that wait to be sent. */
    TRACKING(Charge.TRANSIENT),
    /** HTTP and gRPC connections, with their requests and responses. */
    HTTP(Charge.TRANSIENT),
    /** Connections that have not logged in. They have a fixed share, and displace nothing. */
    UNAUTHENTICATED(Charge.EXEMPT),
    /** The data of running scripts, and what functions keep between calls. */
    LUA(Charge.TRANSIENT),

    /** Running queries and open cursors. */
    QUERIES(Charge.TRANSIENT),
    /** The backlog beyond repl-backlog-size, which slow replicas still need. */
    REPLICAS(Charge.EXEMPT),
    /** The buffers of the append log. */
    LOG(Charge.EXEMPT);

    private final Charge charge;

    Part(Charge charge) {
      this.charge = charge;
    }

    /** Whether it is read at each check of the limit, not only by {@link MemoryBudget#refresh}. */
    private boolean isExact() {
      return this == KEYS || this == SCRIPTS || this == CLIENTS;
    }
  }

  private static final Part[] PARTS = Part.values();
  private static final int TRANSIENT_SHARE = 20;

  /** The share that counts even when the heap has room: enough for the usual connections. */
  private static final int TRANSIENT_SHARE_MIN = 100;

  private static final int LOW_WATERMARK_PERCENT = 93;

  private static final long TRANSIENT_MIN = 1 << 20;

  /** A transient part may hold this much even when maxmemory is less. */
  private static final long ALLOWANCE_MIN = 256L << 20;

  /** The heap that an empty server needs, with its young generation. */
  private static final long BASE_BYTES = 32L << 20;

  private final SlabAllocator slabs;
  private final long capacity;
  private final AtomicReferenceArray<@Nullable LongSupplier> sources =
      new AtomicReferenceArray<>(PARTS.length);
  private final AtomicLongArray sampled = new AtomicLongArray(PARTS.length);
  private final LongSupplier heldOnHeap = this::heldOnHeap;
  private final Set<Long> restorers = ConcurrentHashMap.newKeySet();
  private volatile long maxmemory;

  // The sums of the parts that are not exact.
  private volatile long sampledResident;
  private volatile long sampledTransient;

  /** While the slabs take less than this, the limit is out of reach. */
  private volatile long slabsSafe;

  /** A budget within the heap. A tenth of that is left for fragmentation and buffers. */
  public MemoryBudget(SlabAllocator slabs) {
    this.slabs = slabs;
    capacity = (Heap.capacity() - Math.min(BASE_BYTES, Heap.capacity() / 2)) / 10 * 9;
  }

  /** Tells {@link Heap} what this server holds, until {@link #close}. */
  public void open() {
    Heap.addHolder(heldOnHeap);
  }

  @Override
  public void close() {
    Heap.removeHolder(heldOnHeap);
  }

  /** Sets who knows the size of a part. It must answer quickly, on any thread. */
  public void register(Part part, LongSupplier bytes) {
    sources.set(part.ordinal(), bytes);
  }

  /** Sets maxmemory, which is unsigned; 0 means none. */
  public void setMaxmemory(long bytes) {
    maxmemory = bytes < 0 ? Long.MAX_VALUE : bytes;
    sumUp();
  }

  /** Asks all parts for their sizes; to be called ten times a second, and before a report. */
  public void refresh() {
    for (Part part : PARTS) {
      sampled.set(part.ordinal(), read(part));
    }
    sumUp();
    Heap.sample();
  }

  private synchronized void sumUp() {
    sampledResident = sumSampled(Charge.RESIDENT);
    sampledTransient = sumSampled(Charge.TRANSIENT);
    long limit = Math.min(configuredLimit(), capacity - bytes(Part.DATABASES));
    slabsSafe = limit - sampledResident - bytes(Part.SCRIPTS) - 2 * transientMax(limit);
  }

  private long sumSampled(Charge charge) {
    long sum = 0;
    for (Part part : PARTS) {
      sum += part.charge == charge && !part.isExact() ? sampled.get(part.ordinal()) : 0;
    }
    return sum;
  }

  /** What a part holds, without waiting for {@link #refresh}. */
  public long read(Part part) {
    LongSupplier source = sources.get(part.ordinal());
    return source == null ? 0 : source.getAsLong();
  }

  /** What a part holds. */
  public long bytes(Part part) {
    return part.isExact() ? read(part) : sampled.get(part.ordinal());
  }

  /** What all parts hold. */
  public long used() {
    long sum = 0;
    for (Part part : PARTS) {
      sum += bytes(part);
    }
    return sum;
  }

  /** How much of {@link #used} counts towards the limit. */
  public long charged() {
    long inTransit = Math.min(read(Part.CLIENTS) + sampledTransient, chargedTransientMax());
    return resident() + inTransit;
  }

  private long resident() {
    return read(Part.KEYS) + read(Part.SCRIPTS) + sampledResident;
  }

  /** The largest part besides the keys, if those that count in full take half of the limit. */
  public @Nullable Part crowdingPart() {
    if (sampledResident + bytes(Part.SCRIPTS) <= limit() / 2) {
      return null;
    }
    return Arrays.stream(PARTS)
        .filter(part -> part.charge == Charge.RESIDENT && part != Part.KEYS)
        .max(Comparator.comparingLong(this::bytes))
        .orElseThrow();
  }

  /** The part of {@link #transientMax} that does not fit between the limit and the heap's. */
  private long chargedTransientMax() {
    long limit = limit();
    long most = transientMax(limit);
    long least = Math.max(TRANSIENT_MIN, limit / TRANSIENT_SHARE_MIN);
    return Math.clamp(most - (heapLimit() - limit), least, most);
  }

  /** How many bytes of keys the transient parts may displace where the heap is the limit. */
  public long transientMax() {
    return transientMax(limit());
  }

  private static long transientMax(long limit) {
    return Math.max(TRANSIENT_MIN, limit / TRANSIENT_SHARE);
  }

  /** What clients and their requests hold, without waiting for {@link #refresh}. */
  public long inTransit() {
    long sum = read(Part.CLIENTS) + read(Part.HTTP) + read(Part.WAITING);
    return sum + read(Part.APPENDS) + read(Part.QUERIES);
  }

  /** About how much may be {@link #inTransit} without displacing more keys than it may. */
  public long spare() {
    long kept = storeBytes() + sampledResident + bytes(Part.DATABASES);
    return Math.max(Heap.capacity() - Heap.UNACCOUNTED_USUAL - kept, transientMax());
  }

  /** The most that the backlog may keep. It also grows by commands that a full server allows. */
  public long backlogMax() {
    long besideKeys = Math.min(Heap.capacity() - Heap.unaccountedMax() - capacity, capacity / 16);
    return Math.max(0, capacity - read(Part.KEYS)) + Math.max(besideKeys, TRANSIENT_MIN);
  }

  /** The most that maxmemory can be with this heap. */
  public long capacity() {
    return capacity;
  }

  private long configuredLimit() {
    long wanted = maxmemory;
    return wanted == 0 ? capacity : Math.min(wanted, capacity);
  }

  /** The limit in force: maxmemory, or less when the heap is too small or others have filled it. */
  public long limit() {
    return Math.min(configuredLimit(), heapLimit());
  }

  public boolean isWithinLimit() {
    return (storeBytes() + slabs.loadBytes() < slabsSafe && !slabs.isStarved())
        || charged() <= limit() + restoreMargin();
  }

  /**
   * Records whether a client restores a backup. The data of a full server needs a little more than
   * the limit while it arrives in another order, beside the buffers of its sender.
   */
  public void setRestoring(long clientId, boolean value) {
    if (value) {
      restorers.add(clientId);
    } else {
      restorers.remove(clientId);
    }
  }

  private long restoreMargin() {
    return restorers.isEmpty()
        ? 0
        : Math.min(Math.max(2 * TRANSIENT_MIN, limit() / 32), capacity / 32);
  }

  /** By how much the data exceeds what the heap can hold, whatever maxmemory is; else 0. */
  public long heapExcess() {
    if (storeBytes() + bytes(Part.DATABASES) + slabs.loadBytes() < capacity / 10 * 9
        && !slabs.isStarved()) {
      return 0;
    }
    return Math.max(0, charged() - heapLimit());
  }

  private long storeBytes() {
    return slabs.activeBytes() + slabs.objectBytes();
  }

  private long heapLimit() {
    // The longest element must fit twice while it is loaded. Half of the spare tenth serves for
    // that.
    long forLoading = Math.max(0, slabs.loadBytes() - capacity / 18);
    long most = Math.max(0, capacity - bytes(Part.DATABASES) - forLoading);
    // What is in transit has taken its part of a full heap already, and must not count twice.
    return slabs.isStarved()
        ? Math.min(
            most,
            slabs.fittingBytes() / 10 * 9
                + Math.min(read(Part.CLIENTS) + sampledTransient, transientMax(most)))
        : most;
  }

  /**
   * How many bytes of keys can go before a cache comes close to 90 % of its limit. A value is
   * evicted whole, so this stops short of that.
   */
  public long aboveLowWatermark() {
    return resident() - configuredLimit() / 100 * LOW_WATERMARK_PERCENT;
  }

  /** Whether fragmentation has taken the slabs so far beyond the limit that writers must help. */
  public boolean isOverdrawn() {
    long limit = limit();
    return slabs.activeBytes() > limit + limit / 14;
  }

  /**
   * The most that one transient part may hold: a third of the heap, less when the others leave
   * less, and not much more than maxmemory.
   */
  public long allowance(Part part) {
    return allowance(part, 0);
  }

  /**
   * The clients' {@link #allowance} besides their largest request. It fits without evictions, or
   * each eviction would admit more of them.
   */
  public long crowdAllowance() {
    return allowance(Part.CLIENTS, Heap.unaccountedMax());
  }

  private long allowance(Part part, long unaccounted) {
    long heap = Heap.capacity();
    // The clients of both ports share one allowance.
    long others =
        sampledTransient
            - (part == Part.CLIENTS ? bytes(Part.HTTP) : part.isExact() ? 0 : bytes(part));
    long left = heap - unaccounted - storeBytes() - sampledResident - others;
    return Math.min(Math.max(left, heap / 8), allowanceMax());
  }

  /** The {@link #allowance} when the heap is empty. */
  public long allowanceMax() {
    long most = Heap.capacity() / 3;
    return maxmemory == 0 ? most : Math.min(most, Math.max(maxmemory, ALLOWANCE_MIN));
  }

  /** Without clients, most of whose buffers are off the heap, and Lua, which counts garbage too. */
  private long heldOnHeap() {
    long besides =
        bytes(Part.SCRIPTS) + slabs.objectBytes() + bytes(Part.REPLICAS) + bytes(Part.APPENDS);
    return slabs.reservedBytes()
        + sampledResident
        + besides
        + bytes(Part.DATABASES)
        + bytes(Part.TRACKING);
  }
}
