package io.hydrion.memory;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Cuts large byte arrays (slabs) into {@link Span}s for all shards and databases of a server, like
 * TCMalloc's page heap. Thread-safe.
 */
public final class SlabAllocator {
  /*
   * Allocation is best-fit, and a freed span is coalesced with its free neighbors. A slab's size is
   * a power of two less the array's header: it fills whole G1 regions, and is never copied by the
   * collector. A span above SHARED_MAX has a slab to itself. A slab for spans above SMALL_MAX has
   * only the regions that a whole number of them needs: the rest would stay empty in a cache of
   * such values, and no move could gain it.
   *
   * An empty slab is kept for a moment, since a full cache needs it again at once, and then left to
   * the collector. Sparse slabs are evacuated: nothing is allocated in them while the owners of
   * their spans move out.
   *
   * Large values of mixed sizes seldom fit the slabs that others have left. Each slab that is
   * dropped for that adds to the slack: memory that may be spent on slabs that are longer than their
   * spans, and on more empty ones. The slack fades when no more slabs are dropped.
   *
   * The first touch of fresh memory can cost milliseconds per MiB, so a growing allocator gets its
   * next slab in the background.
   */
  private static final int ALIGNMENT = 64;
  private static final int SLAB_MIN = 64 << 10;
  private static final int SLAB_USUAL = 4 << 20;
  private static final int SLAB_MAX = 32 << 20;
  private static final int SHARED_MAX = 8 << 20;

  /** Spans up to this size may use the heap's reserve, so that a command does not fail half-way. */
  public static final int SMALL_MAX = 1 << 20;

  /** A slab has room for about this many spans of the size that it was made for. */
  private static final int SPANS_PER_SLAB = 15;

  /** A pass takes at least this many slabs, since the sparsest may just be the one being filled. */
  private static final int EVACUATED_MIN = 3;

  /** After this many large spans of about one length in a row, more of them are expected. */
  private static final int STREAK_MIN = 4;

  /** An empty slab survives this many calls of {@link #trim}. */
  private static final int IDLE_TICKS_MAX = 20;

  /** The slack grows up to this many times the span that found no slab. */
  private static final int SLACK_SPANS_MAX = 4;

  private static final long SLACK_MAX = Heap.capacity() / 32;

  /** Where slabs come from. */
  @FunctionalInterface
  public interface Source {
    /** An array, or null when there is no room; the reserve is for when all else has failed. */
    byte @Nullable [] allocate(int length, boolean usesReserve);

    /** Whether an array that would only be convenient can be had without waiting or displacing. */
    default boolean canSpare(int length) {
      return true;
    }
  }

  private static final class HeapSource implements Source {
    @Override
    public byte @Nullable [] allocate(int length, boolean usesReserve) {
      return Heap.tryAllocate(length, usesReserve, () -> new byte[length]);
    }

    @Override
    public boolean canSpare(int length) {
      return Heap.canSpare(length);
    }
  }

  static final class Slab {
    final SlabAllocator allocator;
    final byte[] array;
    final long id;

    /** Whether it is for one span only. That may change while it is empty. */
    boolean isDedicated;

    /** The span at offset 0, which coalescing and splitting never replace. */
    final Span first;

    int usedBytes;

    /** How much longer it is than its only span had to be. */
    int paddingBytes;

    int idleTicks;

    /** See {@link Span#needsToLoad}. */
    long loadBytes;

    volatile boolean isEvacuating;

    Slab(SlabAllocator allocator, byte[] array, long id, boolean isDedicated) {
      this.allocator = allocator;
      this.array = array;
      this.id = id;
      this.isDedicated = isDedicated;
      first = new Span(this, 0, array.length);
    }
  }

  private final Source heap;
  private final Set<Slab> slabs = new LinkedHashSet<>();
  private final Set<Slab> empty = new LinkedHashSet<>();
  private final NavigableSet<Span> free = new TreeSet<>(SlabAllocator::compare);
  private final Span probe = new Slab(this, Bytes.EMPTY, -1, false).first;

  /** The sparsest first. */
  private final List<Slab> evacuating = new ArrayList<>();

  private final Fragmentation fragmentation = new Fragmentation();
  private @Nullable Executor background;
  private boolean isPreparing;
  private int streakLength;
  private int streak;
  private long nextId;
  private long slackBytes;

  /** Bytes of the spans above {@link #SMALL_MAX} that share slabs. */
  private long largeBytes;

  private long paddingBytes;
  private long spanBytes;
  private volatile long reservedBytes;
  private volatile long activeBytes;
  private volatile long loadBytes;
  private final AtomicLong objectBytes = new AtomicLong();
  private final AtomicLong promisedBytes = new AtomicLong();
  private volatile boolean isStarved;
  private volatile long starvedAtBytes;
  private volatile boolean isLoading;
  private volatile boolean isZeroing;

  public SlabAllocator() {
    this(new HeapSource());
  }

  public SlabAllocator(Source heap) {
    this.heap = heap;
  }

  private static int compare(Span a, Span b) {
    if (a.length != b.length) {
      return Integer.compare(a.length, b.length);
    }
    return a.slab != b.slab
        ? Long.compare(a.slab.id, b.slab.id)
        : Integer.compare(a.offset, b.offset);
  }

  /** Sets where slabs are allocated in advance; by default none is. */
  public synchronized void prepareOn(Executor executor) {
    background = executor;
  }

  /**
   * Counts more, or less, of the large writes that are running. Spans of their size may use the
   * heap's reserve: others may have taken the room that was made for them, and they must not fail
   * half-way.
   */
  public void promise(long bytes) {
    promisedBytes.addAndGet(bytes);
  }

  /** While saved data is loaded, any span may use the heap's reserve: what was saved has to fit. */
  public void setLoading(boolean value) {
    isLoading = value;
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

  /** Bytes of all slabs. */
  public long reservedBytes() {
    return reservedBytes;
  }

  /** Bytes of the slabs that are not empty. */
  public long activeBytes() {
    return activeBytes;
  }

  /** Bytes of the values that are Java objects: they take the heap that slabs could have. */
  public long objectBytes() {
    return objectBytes.get();
  }

  public void addObjectBytes(long delta) {
    objectBytes.addAndGet(delta);
  }

  /** The most that any span {@linkplain Span#needsToLoad needs to be loaded}. */
  public long loadBytes() {
    return loadBytes;
  }

  synchronized void setLoadBytes(Slab slab, long bytes) {
    slab.loadBytes = bytes;
    loadBytes = slabs.stream().mapToLong(each -> each.loadBytes).max().orElse(0);
  }

  /** Bytes of the spans in use. */
  public synchronized long spanBytes() {
    return spanBytes;
  }

  /** Whether the heap had no room for the last slab of the usual size. */
  public boolean isStarved() {
    return isStarved;
  }

  private void setStarved(boolean value) {
    if (value) {
      starvedAtBytes = fittingBytes();
    }
    isStarved = value;
  }

  /**
   * How many bytes of slabs and objects a {@linkplain #isStarved full} heap has held lately. It
   * sinks slowly: evicted objects take room until they are collected.
   */
  long fittingBytes() {
    return Math.max(starvedAtBytes, reservedBytes + objectBytes());
  }

  /** Records that the heap has room for this many bytes. */
  public void foundRoom(long bytes) {
    if (bytes >= SLAB_USUAL) {
      isStarved = false;
    }
  }

  /** Whether spans of this total size can be had, if need be from the heap's reserve. */
  public boolean hasRoomFor(long bytes) {
    return !isStarved
        || reservedBytes - activeBytes >= bytes
        || heapBytesFor(bytes) == 0
        || Heap.hasReserveFor(bytes);
  }

  /** How much of the heap a span of this size would need now; 0 when it fits into a slab. */
  public synchronized long heapBytesFor(long bytes) {
    return bytes <= SHARED_MAX && bestFit((int) bytes) != null ? 0 : bytes + SMALL_MAX;
  }

  // ---- spans

  /** A span of at least this many bytes, with undefined content; null when there is no room. */
  public @Nullable Span tryAllocate(int bytes) {
    int length = bytes + ALIGNMENT - 1 & -ALIGNMENT;
    Span span = reuse(length);
    if (span == null) {
      span = fromSpareSlab(length, slabBytes(length));
    }
    return span != null ? span : fromFullHeap(length);
  }

  /** Tries holes in evacuating slabs, then ever smaller slabs, and last the heap's reserve. */
  private @Nullable Span fromFullHeap(int length) {
    Span span = reopen(length);
    if (span == null) {
      releaseEmpty();
    }
    if (span == null && length > SMALL_MAX) {
      for (int count = denseCount(length); span == null && count > 1; count = (count + 1) / 2) {
        span = fromNewSlab(length, Heap.arrayLength(count * length), false);
      }
    } else if (span == null) {
      for (int size = SLAB_MAX / 2; span == null && size >= SLAB_USUAL; size /= 2) {
        span = size < slabBytes(length) ? fromSpareSlab(length, size - Heap.ARRAY_HEADER) : null;
      }
      if (span == null) {
        setStarved(true);
      }
    }
    int least = Heap.arrayLength(Math.max(length, SLAB_MIN));
    return span != null
        ? span
        : fromNewSlab(length, least, length <= SMALL_MAX + promisedBytes.get() || isLoading);
  }

  /** As below, unless the slab is only convenient and the heap cannot spare it. */
  private @Nullable Span fromSpareSlab(int length, int slabBytes) {
    boolean isNeeded = slabBytes <= Math.max(SLAB_USUAL, Heap.arrayLength(length));
    return isNeeded || heap.canSpare(slabBytes) ? fromNewSlab(length, slabBytes, false) : null;
  }

  private @Nullable Span fromNewSlab(int length, int slabBytes, boolean usesReserve) {
    byte[] array = heap.allocate(slabBytes, usesReserve); // takes long, so without the lock
    synchronized (this) {
      return array == null ? null : cut(addSlab(array, length > SHARED_MAX).first, length);
    }
  }

  /** Ends the evacuation of slabs, the fullest first, until one has room for a span. */
  private synchronized @Nullable Span reopen(int length) {
    while (length <= SHARED_MAX && bestFit(length) == null && !evacuating.isEmpty()) {
      setEvacuating(evacuating.removeLast(), false);
    }
    Span found = length <= SHARED_MAX ? bestFit(length) : null;
    return found == null ? null : cut(found, length);
  }

  private synchronized @Nullable Span reuse(int length) {
    if (length > SMALL_MAX) {
      boolean isAlike = Math.abs(length - streakLength) <= length / 8;
      streak = isAlike ? Math.min(streak + 1, STREAK_MIN) : 1;
      streakLength = length;
    }
    Span found = length > SHARED_MAX ? null : bestFit(length);
    while (found != null && isWorthReplacing(found.slab, length)) {
      drop(found.slab);
      found = bestFit(length);
    }
    if (found == null) {
      found = takeEmpty(length);
    }
    if (found != null) {
      return cut(found, length);
    }
    // Empty slabs would pile up under a value that keeps growing.
    long kept = Math.clamp(slackBytes / 2, activeBytes / 8, activeBytes / 2);
    while (reservedBytes - activeBytes > kept) {
      Slab shortest = Collections.min(empty, Comparator.comparingInt(slab -> slab.array.length));
      long most = Math.min((long) SLACK_SPANS_MAX * length, SLACK_MAX);
      slackBytes += Math.clamp(most - slackBytes, 0, shortest.array.length);
      drop(shortest);
    }
    return null;
  }

  /** Whether spans of this length would fill an empty slab badly. A few such slabs do no harm. */
  private boolean isWorthReplacing(Slab slab, int length) {
    int size = slab.array.length;
    return slab.usedBytes == 0
        && streak == STREAK_MIN
        && size < reservedBytes / 8
        && length > SMALL_MAX
        && !isDense(size, length);
  }

  private @Nullable Span bestFit(int length) {
    probe.length = length;
    return free.ceiling(probe);
  }

  /** The shortest empty slab that suits a span, whatever it was made for. */
  private @Nullable Span takeEmpty(int length) {
    boolean isDedicated = length > SHARED_MAX;
    long most =
        isDedicated
            ? length + Math.max(length / 8, slackBytes - paddingBytes)
            : Math.min(slabMax(), reservedBytes / 8);
    Slab best = null;
    for (Slab slab : empty) {
      int size = slab.array.length;
      if (size >= length && size <= most && (isDedicated || !isWorthReplacing(slab, length))) {
        best = slab;
        most = size;
      }
    }
    if (best == null) {
      return null;
    }
    free.remove(best.first);
    best.isDedicated = isDedicated;
    best.paddingBytes = isDedicated ? Math.max(0, best.array.length - length - length / 8) : 0;
    paddingBytes += best.paddingBytes;
    return best.first;
  }

  private Span cut(Span span, int length) {
    Slab slab = span.slab;
    if (!slab.isDedicated) {
      free.remove(span);
      if (span.length > length) {
        Span rest = new Span(slab, span.offset + length, span.length - length);
        link(rest, span.next);
        link(span, rest);
        span.length = length;
        free.add(rest);
      }
    }
    if (slab.usedBytes == 0) {
      empty.remove(slab);
      activeBytes += slab.array.length;
      prepare(length);
    }
    slab.usedBytes += span.length;
    spanBytes += span.length;
    largeBytes += isLargeAndShared(span) ? span.length : 0;
    span.references = 1;
    return span;
  }

  private static boolean isLargeAndShared(Span span) {
    return span.length > SMALL_MAX && !span.slab.isDedicated;
  }

  private static void link(Span left, @Nullable Span right) {
    left.next = right;
    if (right != null) {
      right.previous = left;
    }
  }

  synchronized void retain(Span span) {
    assert span.references > 0;
    span.references++;
  }

  void release(Span span) {
    if (!isZeroing) {
      release(span, false);
    } else if (!releaseShared(span)) { // zeroing takes long, so without the lock
      Arrays.fill(span.array(), span.offset, span.offset + span.length, (byte) 0);
      release(span, true);
    }
  }

  /** Drops a reference unless it is the last one. */
  private synchronized boolean releaseShared(Span span) {
    boolean isShared = span.references > 1;
    if (isShared) {
      span.references--;
    }
    return isShared;
  }

  private synchronized void release(Span span, boolean isZeroed) {
    assert span.references > 0;
    if (--span.references > 0) {
      return;
    }
    assert isZeroed || Heap.poison(span.array(), span.offset, span.length);
    Slab slab = span.slab;
    slab.usedBytes -= span.length;
    spanBytes -= span.length;
    largeBytes -= isLargeAndShared(span) ? span.length : 0;
    Span merged = coalesce(span);
    if (slab.usedBytes == 0) {
      if (slab.isEvacuating) {
        slab.isEvacuating = false;
        evacuating.remove(slab);
      }
      if (slab.loadBytes > 0) {
        setLoadBytes(slab, 0);
      }
      paddingBytes -= slab.paddingBytes;
      slab.paddingBytes = 0;
      slab.idleTicks = 0;
      empty.add(slab);
      activeBytes -= slab.array.length;
    }
    if (!slab.isEvacuating && !slab.isDedicated) {
      free.add(merged);
    }
  }

  private Span coalesce(Span span) {
    Span next = span.next;
    if (next != null && next.references == 0) {
      free.remove(next);
      span.length += next.length;
      link(span, next.next);
    }
    Span previous = span.previous;
    if (previous == null || previous.references != 0) {
      return span;
    }
    free.remove(previous);
    previous.length += span.length;
    link(previous, span.next);
    return previous;
  }

  // ---- slabs

  /** The length of a new slab for a span. A small server has small slabs. */
  private int slabBytes(int length) {
    if (length > SHARED_MAX) {
      return Heap.arrayLength(length);
    }
    // A large server has large slabs in any case, so that they still fit when values grow.
    long least = Math.min(reservedBytes / 16, SLAB_MAX / 2);
    int ideal = Math.clamp(Math.max((long) length * SPANS_PER_SLAB, least), SLAB_USUAL, slabMax());
    int wanted = Math.clamp(reservedBytes / 4, SLAB_MIN, ideal);
    return length <= SMALL_MAX
        ? powerOfTwo(Math.max(wanted, 3 * length))
        : fitted(Math.max(powerOfTwo(wanted), Math.max(3, denseCount(length)) * length), length);
  }

  private static int slabMax() {
    return Math.clamp(Heap.capacity() / 48, SLAB_USUAL, SLAB_MAX);
  }

  private static int powerOfTwo(int bytes) {
    return Integer.highestOneBit(2 * bytes - 1) - Heap.ARRAY_HEADER;
  }

  /** A slab's length without the regions that large spans of this length would leave empty. */
  private static int fitted(int slabBytes, int length) {
    return length <= SMALL_MAX ? slabBytes : Heap.arrayLength(slabBytes - slabBytes % length);
  }

  /** Whether spans of this length leave at most an eighth of a slab empty. */
  private static boolean isDense(int slabBytes, int length) {
    return slabBytes % length <= slabBytes / 8;
  }

  /** The fewest spans of this length that make a dense slab. One of 2 MiB takes three regions. */
  private static int denseCount(int length) {
    int count = 1;
    while (!isDense(Heap.arrayLength(count * length), length)) {
      count++;
    }
    return count;
  }

  private Slab addSlab(byte[] array, boolean isDedicated) {
    Slab slab = new Slab(this, array, nextId++, isDedicated);
    slabs.add(slab);
    empty.add(slab);
    if (!isDedicated) {
      free.add(slab.first);
    }
    reservedBytes += array.length;
    return slab;
  }

  /** Gets the next slab in the background, if the last empty one has been taken. */
  private void prepare(int length) {
    if (background == null || isPreparing || length > SHARED_MAX || reservedBytes < SLAB_USUAL) {
      return;
    }
    int bytes = slabBytes(length);
    if ((bytes <= SLAB_USUAL || heap.canSpare(bytes))
        && bestFit(bytes) == null
        && empty.stream().allMatch(slab -> slab.array.length < length)) {
      isPreparing = true;
      background.execute(() -> prepared(heap.allocate(bytes, false), bytes));
    }
  }

  private synchronized void prepared(byte @Nullable [] array, int bytes) {
    isPreparing = false;
    if (array != null) {
      addSlab(array, false);
    }
    setStarved(array == null && (isStarved || bytes <= SLAB_USUAL));
  }

  /** Drops the slabs that have been empty for a while; to be called ten times a second. */
  public void trim() {
    starvedAtBytes = starvedAtBytes / 512 * 511;
    if (isStarved && activeBytes > reservedBytes / 2) {
      prepared(heap.allocate(SLAB_USUAL - Heap.ARRAY_HEADER, false), SLAB_USUAL);
      return; // what is dropped now might not be had again
    }
    synchronized (this) {
      isStarved = false;
      slackBytes -= slackBytes / 128;
      for (Slab slab : List.copyOf(empty)) {
        if (++slab.idleTicks > IDLE_TICKS_MAX) {
          drop(slab);
        }
      }
    }
  }

  /** Drops all empty slabs. */
  public synchronized void releaseEmpty() {
    List.copyOf(empty).forEach(this::drop);
  }

  private void drop(Slab slab) {
    free.remove(slab.first);
    empty.remove(slab);
    slabs.remove(slab);
    reservedBytes -= slab.array.length;
    HeapTrimmer.recordGarbage(slab.array.length);
  }

  // ---- evacuation

  /**
   * Chooses sparse slabs, whose spans then report {@link Span#isEvacuating}, until {@link
   * #endEvacuation}.
   *
   * @return false when that is not worth the effort
   */
  public synchronized boolean beginEvacuation(Fragmentation.Effort effort) {
    long waste = activeBytes - spanBytes;
    long tolerated = activeBytes / 40 + slabBytes(0);
    if (effort == Fragmentation.Effort.NORMAL && streak < STREAK_MIN) {
      // Large spans of mixed lengths leave holes again as fast as they are moved together.
      tolerated += Math.min(largeBytes / 6, SLACK_MAX);
    }
    if (!fragmentation.isWorthAPass(effort, waste, tolerated)) {
      return false;
    }
    List<Slab> sparse = new ArrayList<>();
    for (Slab slab : slabs) {
      if (slab.usedBytes > 0
          && !slab.isDedicated
          && !slab.isEvacuating
          && effort.isSparse(slab.usedBytes, slab.array.length)) {
        sparse.add(slab);
      }
    }
    sparse.sort(Comparator.comparingDouble(slab -> (double) slab.usedBytes / slab.array.length));
    fragmentation.beginPass(waste);
    long quota = effort.quota(activeBytes) / 4; // these passes are cheap
    for (int i = 0; i < sparse.size() && (quota > 0 || i < EVACUATED_MIN); i++) {
      setEvacuating(sparse.get(i), true);
      evacuating.add(sparse.get(i));
      quota -= sparse.get(i).usedBytes;
    }
    return true;
  }

  /** Lets the slabs that could not be emptied serve allocations again. */
  public synchronized void endEvacuation() {
    evacuating.forEach(slab -> setEvacuating(slab, false));
    evacuating.clear();
    fragmentation.endPass(activeBytes - spanBytes);
  }

  private void setEvacuating(Slab slab, boolean value) {
    slab.isEvacuating = value;
    for (Span span = slab.first; span != null; span = span.next) {
      if (span.references == 0) {
        boolean isChanged = value ? free.remove(span) : free.add(span);
        assert isChanged;
      }
    }
  }
}
