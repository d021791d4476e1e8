package io.hydrion.store.arena;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Fragmentation;
import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import io.hydrion.util.Buffers;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Allocates blocks with 32-bit addresses for one partition, or for one large value. Guarded by the
 * shard's lock. A block's buffer and offset are valid until the block is freed or the lock is
 * released.
 */
public final class Arena {
  /*
   * An address counts units of 8 bytes: its upper 15 bits are the index of a chunk, its lower 17
   * bits the position in it. Chunk 0 does not exist, so address 0 means none. Chunks are spans of
   * the server's SlabAllocator, and go back to it when they are empty. They grow with the arena, so
   * that a small one wastes little. A large block has a chunk to itself.
   *
   * Blocks move out of sparse chunks by `relocate`, which their owner has to call, since only
   * it knows where their addresses are stored.
   *
   * While a snapshot's copy-on-write image needs a chunk, its buffer is null in the table: access
   * then goes through the image, which first saves what it needs.
   */
  private static final int CHUNK_SHIFT = 17;
  private static final int UNIT_MASK = (1 << CHUNK_SHIFT) - 1;
  private static final int CHUNKS_MAX = 1 << (32 - CHUNK_SHIFT);

  /** The chunk indexes that are kept for work that has been admitted. */
  private static final int CHUNKS_SPARE = 64;

  private static final int CHUNK_FIRST = 1 << 10;
  private static final int CHUNK_SMALL = 16 << 10;
  private static final int CHUNK_USUAL = 256 << 10;
  private static final int CHUNK_LARGE = 1 << 20;
  private static final int DEDICATED_MIN = 64 << 10;

  /**
   * The minimum size of a block that replies and snapshots may reference without a copy, or that
   * the arena may adopt.
   */
  public static final int SHARED_MIN = 48 << 10;

  /** The largest block, in bytes. */
  public static final int BLOCK_MAX = SlabAllocator.SPAN_MAX;

  private final SlabAllocator slabs;
  private final FreeLists free = new FreeLists(this);
  private final IntArrayList unusedIndexes = new IntArrayList();
  private final Fragmentation fragmentation = new Fragmentation();

  // Indexed by chunk number. Each chunk's buffer and base are duplicated here to save a cache miss
  // per access.
  private @Nullable ArenaChunk[] chunks = new ArenaChunk[2];
  private ByteBuffer[] buffers = new ByteBuffer[2];
  private int[] bases = new int[2];
  private int indexes = 1;
  private boolean isLowOnAddresses;

  private @Nullable ArenaImage image;

  /** The size of the largest block so far in a shared chunk. */
  private int largest;

  /**
   * The bytes of all blocks and free ranges. Unlike the bytes in use, they change only with the
   * chunks, so most allocations write nothing to this object, which all cores read.
   */
  private long capacityBytes;

  private long reservedBytes;
  private LongConsumer account;

  /**
   * The chunks that the current defragmentation pass has chosen but not yet marked as evacuating.
   * The marked ones are in {@link #evacuating}.
   */
  private final List<ArenaChunk> chosen = new ArrayList<>();

  private final IntArrayList evacuating = new IntArrayList();
  private int bookmark;
  private long sampledBytes;
  private long earlierBytes;

  /**
   * @param account receives every change of {@link #usedBytes}
   */
  public Arena(SlabAllocator slabs, LongConsumer account) {
    this.slabs = slabs;
    this.account = account;
  }

  /** Creates a read-only arena over the given spans, indexed by chunk number. */
  static Arena readOnly(SlabAllocator slabs, @Nullable Span[] spans) {
    Arena arena = new Arena(slabs, bytes -> {});
    arena.buffers = new ByteBuffer[spans.length];
    arena.bases = new int[spans.length];
    for (int i = 0; i < spans.length; i++) {
      Span span = spans[i];
      if (span != null) {
        arena.buffers[i] = span.buffer();
        arena.bases[i] = span.offset();
      }
    }
    return arena;
  }

  /** Transfers the accounting of this arena's memory to another account. */
  public void moveTo(LongConsumer toAccount) {
    endEvacuation();
    account.accept(-usedBytes());
    account = toAccount;
    account.accept(usedBytes());
  }

  /** Counts a block that has a chunk to itself, or with a negative size, its end. */
  private void useDedicated(long bytes) {
    capacityBytes += bytes;
    account.accept(bytes);
  }

  public SlabAllocator slabs() {
    return slabs;
  }

  /** Bytes of blocks in use. */
  public long usedBytes() {
    return capacityBytes - free.bytes();
  }

  /** Bytes of all chunks. */
  public long reservedBytes() {
    return reservedBytes;
  }

  // ---- access

  /** The buffer that contains a block. */
  public ByteBuffer chunk(int address) {
    ByteBuffer buffer = buffers[address >>> CHUNK_SHIFT];
    return buffer != null ? buffer : imaged(address).buffer;
  }

  /** The position of a block in its buffer. */
  public int offset(int address) {
    int base = bases[address >>> CHUNK_SHIFT];
    return (base >= 0 ? base : imaged(address).base) + withinChunk(address);
  }

  private static int withinChunk(int address) {
    return (address & UNIT_MASK) << SizeClasses.UNIT_SHIFT;
  }

  /**
   * Returns a block's buffer like {@link #chunk}, for readers without the lock. Their address may
   * be stale, so the result may be null.
   */
  public @Nullable ByteBuffer chunkOrNull(int address) {
    ByteBuffer[] all = buffers;
    int index = address >>> CHUNK_SHIFT;
    return index < all.length ? all[index] : null;
  }

  /**
   * Like {@link #offset}, for readers without the lock. The result is never negative, but may be
   * beyond the buffer's end.
   */
  public int offsetOrAny(int address) {
    int[] all = bases;
    int index = address >>> CHUNK_SHIFT;
    return index < all.length ? Math.max(0, all[index]) + withinChunk(address) : 0;
  }

  ArenaChunk chunkOf(int address) {
    return requireNonNull(chunks[address >>> CHUNK_SHIFT]);
  }

  // ---- blocks

  /** Rounds a requested size up to the size of the block that would be allocated. */
  public static int blockBytes(int bytes) {
    int units = SizeClasses.roundUp(bytes + SizeClasses.UNIT - 1 >>> SizeClasses.UNIT_SHIFT);
    return Math.min(units, BLOCK_MAX >> SizeClasses.UNIT_SHIFT) << SizeClasses.UNIT_SHIFT;
  }

  /** Returns the address of a block of at least this many bytes; its content is undefined. */
  public int allocate(int bytes) {
    return allocate(bytes, false);
  }

  /** Like {@link #allocate}, but returns 0 rather than exceed the memory limit. */
  public int tryAllocate(int bytes) {
    return allocate(bytes, true);
  }

  private int allocate(int bytes, boolean mayFail) {
    int size = blockBytes(bytes);
    int units = size >> SizeClasses.UNIT_SHIFT;
    int address = free.take(units);
    if (address == 0) {
      ArenaChunk fresh = addChunkFor(size, mayFail);
      if (fresh == null) {
        return 0;
      } else if (fresh.isDedicated()) {
        useDedicated(size);
        return fresh.address;
      }
      address = free.take(units);
    }
    if (size > largest) {
      largest = size;
    }
    account.accept(size);
    return address;
  }

  /**
   * Turns the tail of a memory span into a block without copying it, and retains the span. The
   * block may be shorter than {@link #blockBytes} says. Must not be used on an arena that has
   * snapshot images.
   *
   * @param offset where the block begins in the span's buffer
   * @return the block's address, or 0 if the arena cannot adopt the span
   */
  public int adopt(Span span, int offset, int bytes) {
    if (offset < span.offset() || !isWorthAnIndex(bytes)) {
      return 0;
    }
    span.retain().setUse(Span.Use.DATA);
    useDedicated(blockBytes(bytes));
    return addChunk(span, offset - span.offset(), 0).address;
  }

  /** Returns the memory span dedicated to a large block, or null if the block shares its span. */
  public @Nullable Span spanOf(int address) {
    ArenaChunk chunk = chunkOf(address);
    return chunk.isDedicated() ? chunk.span : null;
  }

  /**
   * Whether the first {@code bytes} of a block may be overwritten: the block is long enough, and no
   * reply references it.
   */
  public boolean isWritable(int address, int bytes) {
    Span span = bytes < SHARED_MIN ? null : spanOf(address);
    return span == null
        || (!span.isShared() && offset(address) + bytes <= span.offset() + span.length());
  }

  /** Frees a block that was allocated for this many bytes. Its content is lost at once. */
  public void free(int address, int bytes) {
    if (address == bookmark) {
      bookmark = 0;
    }
    ArenaChunk chunk = chunkOf(address);
    release(chunk, address, blockBytes(bytes));
    if (usedBytes() == 0) {
      clear();
    } else if (chunk.usedUnits == 0 && !isSpare(chunk)) {
      removeChunk(chunk);
    }
  }

  /** Zeroes a range of a block that no longer holds data, if freed memory is to be zeroed. */
  public void wipe(int address, int from, int to) {
    if (slabs.isZeroing() && from < to) {
      ByteBuffer buffer = chunk(address);
      int at = offset(address);
      Buffers.fill(buffer, at + from, at + to, (byte) 0);
    }
  }

  private void release(ArenaChunk chunk, int address, int size) {
    if (chunk.isDedicated()) {
      useDedicated(-size);
    } else {
      account.accept(-size);
      // Calling chunk() makes a running snapshot copy the block before free list links overwrite
      // it.
      ByteBuffer buffer = chunk(address);
      if (slabs.isZeroing()) {
        wipe(address, 0, size);
      } else {
        assert SlabAllocator.poison(buffer, offset(address), size);
      }
      chunk.usedUnits -= size >> SizeClasses.UNIT_SHIFT;
      free.add(chunk, address & UNIT_MASK, size >> SizeClasses.UNIT_SHIFT);
    }
  }

  /** Whether a block of this size can be allocated without a new chunk. */
  public boolean hasFree(int bytes) {
    return free.has(blockBytes(bytes) >> SizeClasses.UNIT_SHIFT);
  }

  /** Frees all blocks at once. */
  public void clear() {
    account.accept(-usedBytes());
    for (int i = 1; i < indexes; i++) {
      ArenaChunk chunk = chunks[i];
      if (chunk != null) {
        release(chunk.span);
        chunks[i] = null;
        buffers[i] = null;
      }
    }
    indexes = 1;
    capacityBytes = 0;
    reservedBytes = 0;
    free.clear();
    unusedIndexes.clear();
    chosen.clear();
    evacuating.clear();
    reportAddresses();
  }

  // ---- chunks

  /** The size of the next shared chunk: about a sixteenth of the arena. */
  private int chunkBytes(int blockBytes) {
    int most =
        indexes - unusedIndexes.size() > CHUNKS_MAX / 16 || blockBytes > CHUNK_USUAL / 16
            ? CHUNK_LARGE
            : CHUNK_USUAL;
    int least = Math.clamp(usedBytes(), CHUNK_FIRST, CHUNK_SMALL);
    return Integer.highestOneBit(Math.clamp(usedBytes() / 16, least, most))
        - SlabAllocator.ARRAY_HEADER;
  }

  /**
   * Whether a block should get a dedicated chunk. Large blocks pack better directly in slabs, but
   * each uses up one of the limited chunk indexes.
   */
  private boolean isWorthAnIndex(int blockBytes) {
    int count = indexes - unusedIndexes.size();
    return count < CHUNKS_MAX && blockBytes >= Math.max(DEDICATED_MIN, 32 * count);
  }

  private @Nullable ArenaChunk addChunkFor(int blockBytes, boolean mayFail) {
    int blockUnits = blockBytes >> SizeClasses.UNIT_SHIFT;
    int units = ArenaChunk.unitsIn(chunkBytes(blockBytes));
    if (blockUnits > units / 2 || isWorthAnIndex(blockBytes)) {
      units = 0;
    } else if (blockUnits > units / 64) {
      units -= units % blockUnits; // size the chunk for a whole number of equal blocks
    }
    int bytes = units == 0 ? blockBytes : ArenaChunk.bytesFor(units);
    Span span = mayFail ? slabs.tryAllocate(bytes) : slabs.allocate(bytes);
    if (span == null) {
      return null;
    }
    ArenaChunk chunk = addChunk(span, 0, units);
    if (units > 0) {
      free.add(chunk, 0, units);
      capacityBytes += (long) units << SizeClasses.UNIT_SHIFT;
    }
    return chunk;
  }

  /** Keeps the server from admitting more than this arena has addresses for. */
  private void reportAddresses() {
    int left = CHUNKS_MAX - (indexes - unusedIndexes.size());
    boolean was = isLowOnAddresses;
    isLowOnAddresses = left < CHUNKS_MAX / 4;
    if (isLowOnAddresses || was) {
      // A chunk holds at least half of the largest size, because smaller blocks share one.
      long bytes = (long) (left - CHUNKS_SPARE) * (CHUNK_LARGE / 2);
      slabs.setAddressable(this, isLowOnAddresses ? bytes : Long.MAX_VALUE);
    }
  }

  private ArenaChunk addChunk(Span span, int start, int units) {
    if (indexes - unusedIndexes.size() == CHUNKS_MAX) {
      throw new OutOfMemoryError("an arena has at most " + CHUNKS_MAX + " chunks");
    }
    int index = unusedIndexes.isEmpty() ? indexes++ : unusedIndexes.popInt();
    if (index == chunks.length) {
      chunks = Arrays.copyOf(chunks, 2 * index);
      bases = Arrays.copyOf(bases, 2 * index);
      buffers = Arrays.copyOf(buffers, 2 * index);
    }
    ArenaChunk chunk = new ArenaChunk(index << CHUNK_SHIFT, span, start, units);
    chunks[index] = chunk;
    publish(chunk);
    reservedBytes += span.length();
    reportAddresses();
    return chunk;
  }

  private void publish(ArenaChunk chunk) {
    buffers[chunk.address >>> CHUNK_SHIFT] = chunk.buffer;
    bases[chunk.address >>> CHUNK_SHIFT] = chunk.base;
  }

  /**
   * Whether to keep an empty chunk instead of releasing it, because the arena has so little other
   * free space that it would soon need a new one.
   */
  private boolean isSpare(ArenaChunk chunk) {
    int bytes = chunk.span.length();
    return !chunk.isDedicated()
        && !chunk.isEvacuating
        && free.bytes() < bytes + bytes / 2
        && bytes <= chunkBytes(0);
  }

  private void removeChunk(ArenaChunk chunk) {
    int index = chunk.address >>> CHUNK_SHIFT;
    free.remove(chunk);
    capacityBytes -= (long) chunk.units << SizeClasses.UNIT_SHIFT;
    reservedBytes -= chunk.span.length();
    chunks[index] = null;
    buffers[index] = null;
    unusedIndexes.add(index);
    reportAddresses();
    release(chunk.span);
  }

  private void release(Span span) {
    if (span.isShared() && image == null) {
      span.setUse(Span.Use.RETAINED);
    }
    span.release();
  }

  /** Moves a chunk's content to newly allocated memory. Returns false if the allocation fails. */
  private boolean move(ArenaChunk chunk) {
    Span target = slabs.tryAllocate(chunk.span.length());
    if (target != null) {
      reservedBytes += target.length() - chunk.span.length();
      chunk.moveTo(target);
      publish(chunk); // the arena uses the copy; a running snapshot keeps the original memory
    }
    return target != null;
  }

  // ---- defragmentation

  /**
   * Whether the arena is fragmented enough to justify a defragmentation pass at this effort level.
   */
  public boolean isFragmented(Effort effort) {
    return usedBytes() > 0
        && (effort == Effort.EVERYTHING || image == null || image.isClosed())
        && fragmentation.isWorthAPass(
            effort, free.bytes(), usedBytes() / 20 + Math.max(CHUNK_SMALL, chunkBytes(largest)));
  }

  /** Records the arena's current size, for {@link #isResizing}. */
  public void sampleSize() {
    earlierBytes = sampledBytes;
    sampledBytes = usedBytes();
  }

  /**
   * Whether the arena has grown or shrunk by more than 1/64 since the second-to-last size sample.
   */
  public boolean isResizing() {
    return Math.abs(usedBytes() - earlierBytes) > usedBytes() / 64;
  }

  /**
   * Begins a defragmentation pass by choosing the sparsest chunks to evacuate. Returns false if
   * there are none.
   */
  public boolean beginEvacuation(Effort effort) {
    chosen.clear();
    for (ArenaChunk chunk : chunks) {
      if (chunk != null && !chunk.isDedicated() && effort.isSparse(chunk.usedUnits, chunk.units)) {
        chosen.add(chunk);
      }
    }
    chosen.sort(Comparator.comparingDouble(chunk -> (double) chunk.usedUnits / chunk.units));
    int count = 0;
    long quota = Math.max(effort.quota(reservedBytes), 4L * CHUNK_LARGE);
    for (; count < chosen.size() && quota > 0; count++) {
      quota -= (long) chosen.get(count).usedUnits << SizeClasses.UNIT_SHIFT;
    }
    chosen.subList(count, chosen.size()).clear();
    fragmentation.beginPass(free.bytes());
    bookmark = 0;
    if (count == 0) {
      endEvacuation();
    }
    return count > 0;
  }

  /**
   * Stops allocating from the chunks chosen for evacuation. Returns false if the step's work budget
   * runs out first.
   */
  public boolean closeChosen(DefragStep step) {
    while (!chosen.isEmpty() && !step.isOver()) {
      ArenaChunk chunk = chosen.removeLast();
      if (chunks[chunk.address >>> CHUNK_SHIFT] != chunk) {
        continue;
      }
      if (chunk.usedUnits == 0) {
        removeChunk(chunk);
      } else {
        free.setEvacuating(chunk, true);
        evacuating.add(chunk.address >>> CHUNK_SHIFT);
      }
      step.spend(chunk.units / 32);
    }
    return chosen.isEmpty();
  }

  /** Whether {@link #relocate} would move a block. */
  public boolean isEvacuating(int address) {
    return chunkOf(address).isEvacuating;
  }

  /**
   * Moves a block if its chunk is being evacuated and there is space elsewhere.
   *
   * @return its address, which the caller stores wherever the old one was
   */
  public int relocate(int address, int bytes, DefragStep step) {
    if (!isEvacuating(address)) {
      step.kept();
      return address;
    }
    int fresh = tryAllocate(bytes);
    if (fresh == 0) {
      // There is no memory to move the block to. Stop evacuating its chunk, so that the chunk's
      // free space can take blocks from other chunks.
      free.setEvacuating(chunkOf(address), false);
      step.kept();
      return address;
    }
    Buffers.copy(chunk(address), offset(address), chunk(fresh), offset(fresh), bytes);
    free(address, bytes);
    step.moved(bytes);
    return fresh;
  }

  /**
   * Ends a defragmentation pass. Chunks that still contain blocks become available for allocation
   * again.
   */
  public void endEvacuation() {
    chosen.clear();
    while (!evacuating.isEmpty()) {
      ArenaChunk chunk = chunks[evacuating.popInt()];
      if (chunk != null) {
        free.setEvacuating(chunk, false);
      }
    }
    fragmentation.endPass(free.bytes());
  }

  /**
   * The block at which the defragmentation of a linked list resumes, or 0 if that block has been
   * freed.
   */
  public int bookmark() {
    return bookmark;
  }

  public void setBookmark(int address) {
    bookmark = address;
  }

  // ---- copy-on-write images for snapshots

  /**
   * Begins a point-in-time image of all blocks; the previous one must have been closed. {@link
   * #protect} must follow before any block changes.
   *
   * @param isReadInPlace whether the image reads the chunks themselves instead of copies
   */
  public ArenaImage newImage(boolean isReadInPlace) {
    @Nullable Span[] spans = new Span[indexes];
    for (int i = 1; i < indexes; i++) {
      ArenaChunk chunk = chunks[i];
      if (chunk != null) {
        spans[i] = chunk.span.retain();
        publish(chunk);
      }
    }
    image = new ArenaImage(slabs, spans, isReadInPlace);
    return image;
  }

  /**
   * Routes all access to the current chunks through the snapshot image, so that it can copy data
   * before a write.
   */
  public void protect() {
    Arrays.fill(buffers, null);
    if (requireNonNull(image).isReadInPlace()) {
      Arrays.fill(bases, -1);
    }
  }

  /** Whether a snapshot is reading the blocks without the lock. */
  public boolean isReadInPlace() {
    return image != null && image.isReadInPlace() && !image.isClosed();
  }

  /**
   * Preserves a block for the snapshot image before the block can be changed, and returns its
   * chunk.
   */
  private ArenaChunk imaged(int address) {
    ArenaImage current = requireNonNull(image);
    ArenaChunk chunk = chunkOf(address);
    int index = address >>> CHUNK_SHIFT;
    if (!current.isReadInPlace()) {
      int bytes = chunk.isDedicated() ? chunk.span.length() : largest;
      if (current.save(index, withinChunk(address), bytes)) {
        return chunk;
      }
    } else if (!current.isClosed() && !move(chunk)) {
      current.awaitClose();
    }
    publish(chunk);
    return chunk;
  }
}
