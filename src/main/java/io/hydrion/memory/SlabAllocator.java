package io.hydrion.memory;

import io.hydrion.util.Buffers;
import io.hydrion.util.PaddedLong;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory of a server's keys, values and large arguments, as {@link Span}s. They are pages of
 * native slabs, or else buffers on the Java heap. Sizes are in bytes. Thread-safe.
 *
 * <p>An ordinary {@linkplain #allocate allocation} does not fail, even beyond the limit. So work is
 * admitted before it begins: small work while the allocator is not {@linkplain #isFull full}, and
 * large work with a {@link #promise}.
 */
public final class SlabAllocator {
  /** The maximum size of one allocation, in bytes. */
  public static final int SPAN_MAX = Integer.MAX_VALUE - VirtualMemory.PAGE + 1;

  /**
   * The bytes allowed for a Java array's header, so that the array and its header together fit into
   * a power of two.
   */
  public static final int ARRAY_HEADER = 64;

  /**
   * The bytes that a growing server faults in ahead of use, since touching fresh pages can cost
   * milliseconds per MiB.
   */
  private static final int PREFAULT_BYTES = 4 << 20;

  /**
   * Free pages are kept for reuse up to this many bytes or 1/16 of the pages in use, whichever is
   * more.
   */
  private static final long DIRTY_MIN = 64 << 20;

  /** Work up to this size needs no {@link #promise}. */
  public static final int SMALL_MAX = 256 << 10;

  /** The allocator counts as full when fewer than this many bytes are free for small work. */
  static final int HEADROOM = 2 << 20;

  /**
   * The G1 region size, computed as G1 does. An array of half a region or more occupies whole
   * regions.
   */
  private static final long REGION_BYTES =
      Math.clamp(
          2 * Long.highestOneBit(Runtime.getRuntime().maxMemory() / 2048 - 1), 1 << 20, 32 << 20);

  private final @Nullable PageHeap pages;
  private final AtomicLong activeBytes = new AtomicLong();
  private final AtomicLong spanBytes = new AtomicLong();
  private final PaddedLong objectBytes = new PaddedLong();
  private final PaddedLong keyBytes = new PaddedLong();
  private final AtomicLong paddingBytes = new AtomicLong();
  private final AtomicLong receivingBytes = new AtomicLong();
  private final AtomicLong retainedBytes = new AtomicLong();
  private final Map<Thread, Promised> promises = new ConcurrentHashMap<>();

  /** The bytes that are left in each large address space; see {@link #setAddressable}. */
  private final Map<Object, Long> addressable = new ConcurrentHashMap<>();

  private final AtomicBoolean isPrefaulting = new AtomicBoolean();
  private volatile LongSupplier limit = () -> Long.MAX_VALUE;
  private volatile @Nullable Executor background;
  private volatile boolean isZeroing;
  private volatile boolean isFull;

  /**
   * @param system where slabs come from; null: spans are on the Java heap
   */
  public SlabAllocator(@Nullable VirtualMemory system) {
    pages = system == null ? null : new PageHeap(system);
  }

  public boolean isNative() {
    return pages != null;
  }

  /** Sets the most that all spans together may take; by default there is no limit. */
  public void setLimit(LongSupplier bytes) {
    limit = bytes;
  }

  /**
   * Sets the executor that faults pages in ahead of their use. By default there is no prefaulting.
   */
  public void prefaultOn(Executor executor) {
    background = executor;
  }

  /**
   * Sets whether memory is zeroed when it is freed. That includes the arrays of {@link BufferPool},
   * so a server turns it off when it closes.
   */
  public synchronized void setZeroing(boolean value) {
    if (isZeroing != value) {
      isZeroing = value;
      BufferPool.countZeroing(value);
    }
  }

  public boolean isZeroing() {
    return isZeroing;
  }

  /** Returns the total bytes of all allocated spans, without rounding up to pages. */
  public long spanBytes() {
    return spanBytes.get();
  }

  /** Returns the bytes taken by the spans in use, rounded up to whole pages. */
  public long activeBytes() {
    return activeBytes.get();
  }

  /** Returns {@link #activeBytes} plus the free pages not yet returned to the OS. */
  public long residentBytes() {
    return activeBytes() + (pages == null ? 0 : pages.dirtyBytes());
  }

  /**
   * Returns the bytes of spans that are not stored data: request arguments, log records, and
   * deleted values that are still being sent.
   */
  public long inTransitBytes() {
    return receivingBytes.get() + retainedBytes();
  }

  /** Returns at least how many bytes within the spans of stored data are unused. */
  public long idleBytes() {
    return Math.max(0, activeBytes() - inTransitBytes() - keyBytes());
  }

  /** Returns the bytes of deleted values that are still being sent. */
  public long retainedBytes() {
    return retainedBytes.get();
  }

  // ---- admission

  /** Returns how many more bytes can be allocated within the limit; negative beyond it. */
  public long availableBytes() {
    long available = limit.getAsLong() - activeBytes();
    for (long left : addressable.values()) {
      available = Math.min(available, left);
    }
    return available;
  }

  /**
   * Stops admitting work that would exhaust an owner's addresses.
   *
   * @param bytes how many more it can address; {@link Long#MAX_VALUE} removes the bound
   */
  public void setAddressable(Object owner, long bytes) {
    addressable.compute(owner, (any, old) -> bytes == Long.MAX_VALUE ? null : bytes);
    checkFull();
  }

  /** Whether even small work has to be refused. */
  public boolean isFull() {
    return isFull && checkFull();
  }

  private boolean checkFull() {
    boolean value = availableBytes() < HEADROOM;
    isFull = value;
    return value;
  }

  /** Whether the calling thread may allocate this many more bytes. */
  public boolean hasRoom(long bytes) {
    return (bytes <= SMALL_MAX && !isFull)
        || isPromised(bytes)
        || bytes <= availableBytes() - promisedToOthers();
  }

  /**
   * Admits the next step of work that can still be abandoned, such as an element of a new value.
   *
   * @throws NoMemoryException unless there is {@linkplain #hasRoom room} for it
   */
  public void requireRoom(long bytes) {
    if (!hasRoom(bytes)) {
      throw NoMemoryException.forData(bytes);
    }
  }

  /**
   * Memory that other threads' large work leaves to one thread, until that thread has allocated it
   * or closes the promise.
   */
  public interface Promise extends AutoCloseable {
    Promise NONE = () -> {};

    @Override
    void close();
  }

  /**
   * Admits work that is about to allocate this many bytes on the calling thread.
   *
   * @throws NoMemoryException when it is large, and there is no {@linkplain #hasRoom room} for it
   */
  public Promise promise(long bytes) {
    if (bytes <= SMALL_MAX) {
      return Promise.NONE;
    }
    Thread thread = Thread.currentThread();
    synchronized (promises) {
      requireRoom(bytes);
      Promised own = promises.computeIfAbsent(thread, any -> new Promised());
      long outer = own.bytes;
      own.bytes = Math.max(outer, Math.max(0, own.allocated) + bytes);
      return outer == 0 ? () -> promises.remove(thread) : () -> own.bytes = outer;
    }
  }

  /** What a thread has been promised, and has allocated less freed since. Only it writes these. */
  private static final class Promised {
    volatile long bytes;
    volatile long allocated;

    long left() {
      long total = bytes;
      return Math.clamp(total - allocated, 0, total);
    }
  }

  private boolean isPromised(long bytes) {
    Promised own = promises.get(Thread.currentThread());
    return own != null && own.left() > 0 && bytes <= own.left();
  }

  private long promisedToOthers() {
    long sum = 0;
    for (Map.Entry<Thread, Promised> promise : promises.entrySet()) {
      sum += promise.getKey() == Thread.currentThread() ? 0 : promise.getValue().left();
    }
    return sum;
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // the field has one writer
  private void countPromised(long allocatedBytes) {
    Promised own = promises.get(Thread.currentThread());
    if (own != null) {
      own.allocated += allocatedBytes;
    }
  }

  // ---- accounting

  /** Returns the bytes wasted at the end of G1 regions by large on-heap spans. */
  public long paddingBytes() {
    return paddingBytes.get();
  }

  /**
   * Returns the bytes of all keys and values, including what shards have {@linkplain CreditAccount
   * charged in advance}.
   */
  long keyBytes() {
    return keyBytes.get();
  }

  public void addKeyBytes(long delta) {
    keyBytes.addAndGet(delta);
  }

  /**
   * Returns the bytes of values stored as Java objects, including what shards have charged in
   * advance.
   */
  public long objectBytes() {
    return objectBytes.get();
  }

  public void addObjectBytes(long delta) {
    objectBytes.addAndGet(delta);
  }

  // ---- allocation

  /**
   * Returns a span with undefined content, even beyond the limit.
   *
   * @throws OutOfMemoryError when the system has no memory
   */
  public Span allocate(int length) {
    Span span = allocate(length, Long.MIN_VALUE);
    if (span == null) {
      throw new OutOfMemoryError("the system has no " + length + " bytes for a slab");
    }
    return span;
  }

  /**
   * A span with undefined content; null when the system does not allow it, or when the limit does
   * not and it has not been {@linkplain #promise promised}.
   */
  public @Nullable Span tryAllocate(int length) {
    return allocate(length, isPromised(length) ? Long.MIN_VALUE : promisedToOthers());
  }

  private @Nullable Span allocate(int length, long leftMin) {
    if (length > SPAN_MAX) {
      return null;
    }
    int taken = takenBy(length);
    long left = limit.getAsLong() - activeBytes.addAndGet(taken);
    Span span =
        left < leftMin
            ? null
            : pages == null ? onHeap(length) : inSlab(pages, length, Math.max(0, left));
    if (span == null) {
      activeBytes.addAndGet(-taken);
    } else {
      countPromised(taken);
      spanBytes.addAndGet(length);
      paddingBytes.addAndGet(paddingOf(length));
    }
    if (left < HEADROOM) {
      isFull = true;
    }
    return span;
  }

  /**
   * Allocates like {@link #tryAllocate}, but accounts the memory to request arguments. If the
   * argument is later stored as a value, {@link Span#setUse} reclassifies it as data.
   */
  public @Nullable Span tryAllocateArgument(int length) {
    Span span = tryAllocate(length);
    if (span != null) {
      span.setUse(Span.Use.ARGUMENT);
    }
    return span;
  }

  /** Copies bytes into a span that is accounted to request arguments, even beyond the limit. */
  public Span copyArgument(ByteBuffer from, int offset, int length) {
    Span span = allocate(length);
    span.setUse(Span.Use.ARGUMENT);
    Buffers.copy(from, offset, span.buffer(), span.offset(), length);
    return span;
  }

  void count(Span.Use use, long bytes) {
    switch (use) {
      case ARGUMENT -> receivingBytes.addAndGet(bytes);
      case RETAINED -> retainedBytes.addAndGet(bytes);
      case DATA -> {}
    }
  }

  private long paddingOf(int length) {
    return pages != null ? 0 : paddingOnHeap(length);
  }

  /** The bytes that an array of this length wastes at the end of its last G1 region. */
  static long paddingOnHeap(int length) {
    long withHeader = (long) length + ARRAY_HEADER;
    return withHeader <= REGION_BYTES / 2 ? 0 : -withHeader & REGION_BYTES - 1;
  }

  private int takenBy(int length) {
    return pages == null ? length : length + VirtualMemory.PAGE - 1 & -VirtualMemory.PAGE;
  }

  private @Nullable Span onHeap(int length) {
    try {
      return new Span(this, ByteBuffer.allocate(length));
    } catch (OutOfMemoryError e) { // an application that embeds the server may have filled the heap
      return null;
    }
  }

  /**
   * Allocates a span in a native slab.
   *
   * @param leftBytes the bytes that remain under the limit after this allocation
   */
  private @Nullable Span inSlab(PageHeap from, int length, long leftBytes) {
    PageHeap.Run run = from.takeDirty(takenBy(length));
    if (run == null) {
      from.purge(Math.min(leftBytes, Math.max(DIRTY_MIN, activeBytes() / 16)));
      run = from.takeClean(takenBy(length));
    }
    if (length < PREFAULT_BYTES / 2 && leftBytes > 2 * PREFAULT_BYTES) {
      prefaultIfGrowing(from);
    }
    return run == null ? null : new Span(this, run, length);
  }

  private void prefaultIfGrowing(PageHeap from) {
    Executor executor = background;
    if (from.dirtyBytes() < PREFAULT_BYTES / 2
        && activeBytes() > 4 * PREFAULT_BYTES
        && executor != null
        && isPrefaulting.compareAndSet(false, true)) {
      executor.execute(
          () -> {
            from.prefault(PREFAULT_BYTES);
            isPrefaulting.set(false);
          });
    }
  }

  void free(Span span) {
    if (isZeroing) {
      Buffers.fill(span.buffer(), span.offset(), span.offset() + span.length(), (byte) 0);
    } else {
      assert poison(span.buffer(), span.offset(), span.length());
    }
    if (pages != null && span.run != null) {
      pages.free(span.run);
    }
    span.setUse(Span.Use.DATA);
    countPromised(-takenBy(span.length()));
    spanBytes.addAndGet(-span.length());
    paddingBytes.addAndGet(-paddingOf(span.length()));
    activeBytes.addAndGet(-takenBy(span.length()));
  }

  /** Overwrites freed memory in an {@code assert}, so that tests notice a use after free. */
  public static boolean poison(ByteBuffer buffer, int offset, int length) {
    Buffers.fill(buffer, offset, offset + length, (byte) 0xdb);
    return true;
  }

  /**
   * Gives back the pages that have been free for a while; to be called ten times a second.
   *
   * @param keptBytes how many bytes of free pages may stay, however long they have been free
   */
  public void decay(long keptBytes) {
    // Recheck whether the allocator is full, because its limit shrinks as the data on the Java heap
    // grows.
    checkFull();
    if (pages != null) {
      pages.decay(keptBytes);
    }
  }

  /** Gives back all pages, also those in use, for a JVM that outlives its server. */
  public void discardAll() {
    if (pages != null) {
      pages.discardAll();
    }
  }

  /** Gives back all free pages. */
  public void purge() {
    if (pages != null) {
      pages.purge(0);
    }
  }
}
