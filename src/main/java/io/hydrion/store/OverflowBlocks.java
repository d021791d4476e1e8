package io.hydrion.store;

import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * Manages the memory blocks of a value that is too large for its key's record. The record holds
 * only a small header, the root, which points to the blocks. A flyweight: {@link #open} points it
 * at the value of a record, {@link #build} starts a value that has no record yet. Not thread-safe.
 */
public final class OverflowBlocks {
  /*
   * The record of a large collection holds only a root, which starts with
   *   4 bytes   0 when the blocks are in the partition's arena, otherwise the number of the value's
   *             own arena
   *   4 bytes   the total size of the blocks, if they are in the partition's arena
   * followed by fields that depend on the type. A value starts in the partition's arena and gets
   * its own when it grows large: then it can be dropped, or moved to another partition, in one
   * step.
   */
  public static final int ROOT = 8;

  /** Values with at least this many bytes of blocks get an arena of their own. */
  static final int OWN_FROM = 256 * 1024;

  /** A value that shrinks below this many bytes moves from its own arena back to the shared one. */
  static final int OWN_UNTIL = 64 * 1024;

  private static final int OWN = 0;
  private static final int BYTES = 4;

  private Partition partition;
  private Entry ownerEntry;
  private Arena arena;

  /** The root fields of a value that is under construction and has no record yet. */
  private ByteBuffer root = Buffers.EMPTY;

  private boolean hasRecord;

  public OverflowBlocks(Partition partition, Entry entry) {
    this.partition = partition;
    this.ownerEntry = entry;
    arena = partition.arena();
  }

  /** Points this flyweight at the value of an entry's record. */
  void open(Partition ofPartition, Entry ofEntry) {
    // Assign only references that changed, which is rare: storing into an old-generation object
    // costs a GC write barrier.
    if (partition != ofPartition) {
      partition = ofPartition;
    }
    if (ownerEntry != ofEntry) {
      ownerEntry = ofEntry;
    }
    if (root != Buffers.EMPTY) {
      root = Buffers.EMPTY;
    }
    hasRecord = true;
    Arena of = partition.arenaOf(ownerEntry);
    if (arena != of) {
      arena = of;
    }
  }

  /**
   * Starts building a new value whose blocks go into the given arena. Its root, the header that
   * will be stored in the key's record, is initially all zeros.
   */
  public void build(Partition inPartition, Arena inArena, int rootBytes) {
    partition = inPartition;
    hasRecord = false;
    root = ByteBuffer.allocate(rootBytes);
    arena = inArena;
  }

  /** Whether the value's blocks are in a dedicated arena rather than the partition's shared one. */
  public boolean isOwn() {
    return arena != partition.arena();
  }

  public Arena arena() {
    return arena;
  }

  /** The root (the header that points to the blocks) of a value that is still being built. */
  public ByteBuffer root() {
    return root;
  }

  /** The total size of all blocks. */
  public long bytes() {
    return isOwn() ? arena.usedBytes() : getInt(BYTES);
  }

  /** The buffer that contains the block at an address. */
  public ByteBuffer chunk(int address) {
    return arena.chunk(address);
  }

  /** The offset of a block within its buffer. */
  public int offset(int address) {
    return arena.offset(address);
  }

  /**
   * Moves a block if defragmentation is evacuating its chunk, and returns its address. See {@link
   * Arena#relocate}.
   */
  public int relocate(int address, int bytes, DefragCursor cursor) {
    return arena.relocate(address, bytes, cursor.step);
  }

  /**
   * Relocates a block whose only reference is stored at the given buffer position. Updates that
   * reference, and returns the block's address.
   */
  public int relocateAt(ByteBuffer array, int at, int bytes, DefragCursor cursor) {
    int address = relocate(Blocks.getInt(array, at), bytes, cursor);
    Blocks.putInt(array, at, address);
    return address;
  }

  /** Returns the address of a block of at least this many bytes. */
  public int allocate(int bytes) {
    int address = arena.allocate(bytes);
    if (!isOwn()) {
      putInt(BYTES, getInt(BYTES) + Arena.blockBytes(bytes));
    }
    return address;
  }

  public SlabAllocator slabs() {
    return arena.slabs();
  }

  /** Frees a block that was allocated for this many bytes. */
  public void free(int address, int bytes) {
    arena.free(address, bytes);
    if (!isOwn()) {
      putInt(BYTES, getInt(BYTES) - Arena.blockBytes(bytes));
    }
  }

  /**
   * Zeroes an unused range of a block, if zeroing of freed memory is enabled. See {@link
   * Arena#wipe}.
   */
  public void wipe(int address, int from, int to) {
    arena.wipe(address, from, to);
  }

  /** Records that only Redis 8.8 and later can read the value. */
  public void markRequiresRedis88() {
    if (hasRecord) {
      partition.setRequiresRedis88(ownerEntry, true);
    }
  }

  /** Records that the value is a stream with consumers. */
  public void markConsumers() {
    partition.markConsumers();
  }

  /** Reads the int field at the given offset in the value's root. */
  public int getInt(int field) {
    return hasRecord
        ? Blocks.getInt(ownerEntry.chunk, ownerEntry.valueOffset + field)
        : Buffers.getInt(root, field);
  }

  public void putInt(int field, int value) {
    if (hasRecord) {
      Blocks.putInt(ownerEntry.chunk, ownerEntry.valueOffset + field, value);
    } else {
      Buffers.putInt(root, field, value);
    }
  }

  public long getLong(int field) {
    return hasRecord
        ? Blocks.getLong(ownerEntry.chunk, ownerEntry.valueOffset + field)
        : Buffers.getLong(root, field);
  }

  public void putLong(int field, long value) {
    if (hasRecord) {
      Blocks.putLong(ownerEntry.chunk, ownerEntry.valueOffset + field, value);
    } else {
      Buffers.putLong(root, field, value);
    }
  }

  /** Reads the number of the value's dedicated arena from its root. Returns 0 if it has none. */
  static int ownArena(ByteBuffer chunk, int rootOffset) {
    return Blocks.getInt(chunk, rootOffset + OWN);
  }

  /** Stores the number of the value's dedicated arena in its root, or 0 if it has none. */
  static void setOwnArena(ByteBuffer chunk, int rootOffset, int number) {
    Buffers.putInt(chunk, rootOffset + OWN, number);
  }
}
