package io.hydrion.store.arena;

import io.hydrion.util.Blocks;
import io.hydrion.util.PaddedLongs;
import java.util.Arrays;

/**
 * The free extents in the shared chunks of an arena: segregated fit with immediate coalescing, in
 * constant time, as in TLSF (Masmano et al., 2004). Guarded by the arena's lock.
 */
final class FreeLists {
  /*
   * An extent is a maximal run of free units. It is in the doubly linked list of the largest size
   * class that it can serve:
   *   4 bytes   address of the next extent, or 0
   *   4 bytes   address of the previous one; undefined in the first
   *   4 bytes   its number of units, which is also in its last 4 bytes; absent if that is 1
   * Blocks in use have no header. The chunk's bitmap tells whether a neighbor is free.
   *
   * The latest freed ranges wait on a short stack before they are coalesced. A queue usually frees
   * the adjacent range next, and a full cache usually allocates the size that it has just freed.
   * Neither then touches the lists or the bitmap, whose cache lines another core may have.
   */
  private static final int NEXT = 0;
  private static final int PREVIOUS = 4;
  private static final int UNITS = 8;

  private static final int PENDING_MAX = 16;

  // The indexes in `state`. A pending range has its address in the upper half, and its units.
  private static final int FREE_UNITS = 0;
  private static final int PENDING_COUNT = 1;
  private static final int PENDING = 2;

  private final Arena arena;
  private final int[] heads = new int[SizeClasses.COUNT];
  private final long[] nonEmpty = new long[(SizeClasses.COUNT + 63) >> 6];

  private final PaddedLongs state = new PaddedLongs(PENDING + PENDING_MAX);

  FreeLists(Arena arena) {
    this.arena = arena;
  }

  /** The unused bytes of all shared chunks, including those that are being evacuated. */
  long bytes() {
    return state.get(FREE_UNITS) << SizeClasses.UNIT_SHIFT;
  }

  /** Empties all free lists. */
  void clear() {
    state.set(FREE_UNITS, 0);
    state.set(PENDING_COUNT, 0);
    Arrays.fill(heads, 0);
    Arrays.fill(nonEmpty, 0);
  }

  /**
   * Whether the free lists have a range large enough for the block, so that {@link #take} would
   * succeed.
   */
  boolean has(int units) {
    addPending();
    return smallestClass(units) >= 0;
  }

  /** Allocates a block. Returns its address, or 0 if no free range is large enough. */
  int take(int units) {
    long last = lastPending();
    int address = (int) (last >>> 32);
    if ((int) last == units && !arena.chunkOf(address).isEvacuating) {
      state.addAndGet(PENDING_COUNT, -1);
    } else {
      address = cut(units);
    }
    if (address != 0) {
      arena.chunkOf(address).usedUnits += units;
      state.addAndGet(FREE_UNITS, -units);
    }
    return address;
  }

  /** Cuts a block from the end of the smallest extent that fits; returns its address, or 0. */
  private int cut(int units) {
    addPending();
    int sizeClass = smallestClass(units);
    if (sizeClass < 0) {
      return 0;
    }
    int extent = heads[sizeClass];
    ArenaChunk chunk = arena.chunkOf(extent);
    int start = extent - chunk.address;
    int rest =
        (sizeClass == 1 ? 1 : Blocks.getInt(chunk.buffer, chunk.offset(start) + UNITS)) - units;
    if (SizeClasses.floor(rest) == sizeClass) {
      setUnits(chunk, start, rest);
    } else {
      unlink(chunk, start, rest + units);
      if (rest > 0) {
        link(chunk, start, rest);
      }
    }
    chunk.flip(start + rest, units);
    return extent + rest;
  }

  /**
   * Adds a freed range to the free lists. Ranges of different chunks are never adjacent, because a
   * bitmap lies between them.
   */
  void add(ArenaChunk chunk, int from, int units) {
    state.addAndGet(FREE_UNITS, units);
    int address = chunk.address + from;
    long last = lastPending();
    int lastAddress = (int) (last >>> 32);
    if (address + units == lastAddress) {
      setLastPending(address, (int) last + units);
    } else if (address == lastAddress + (int) last) {
      setLastPending(lastAddress, (int) last + units);
    } else {
      if (state.get(PENDING_COUNT) == PENDING_MAX) {
        coalesceLastPending();
      }
      state.addAndGet(PENDING_COUNT, 1);
      setLastPending(address, units);
    }
  }

  /** Forgets a chunk that has no blocks. */
  void remove(ArenaChunk chunk) {
    setEvacuating(chunk, true);
    state.addAndGet(FREE_UNITS, -chunk.units);
  }

  /** The range on top of the stack, or 0. */
  private long lastPending() {
    int count = (int) state.get(PENDING_COUNT);
    return count == 0 ? 0 : state.get(PENDING + count - 1);
  }

  private void setLastPending(int address, int units) {
    state.set(PENDING + (int) state.get(PENDING_COUNT) - 1, (long) address << 32 | units);
  }

  private void addPending() {
    while (state.get(PENDING_COUNT) > 0) {
      coalesceLastPending();
    }
  }

  private void coalesceLastPending() {
    long last = lastPending();
    state.addAndGet(PENDING_COUNT, -1);
    int address = (int) (last >>> 32);
    ArenaChunk chunk = arena.chunkOf(address);
    coalesce(chunk, address - chunk.address, (int) last);
  }

  private void coalesce(ArenaChunk chunk, int from, int units) {
    chunk.flip(from, units);
    if (chunk.isEvacuating) {
      return;
    }
    int start = from;
    int end = from + units;
    if (chunk.isFree(start - 1)) {
      start -= chunk.isFree(start - 2) ? Blocks.getInt(chunk.buffer, chunk.offset(start) - 4) : 1;
      unlink(chunk, start, from - start);
    }
    if (chunk.isFree(end)) {
      int after =
          chunk.isFree(end + 1) ? Blocks.getInt(chunk.buffer, chunk.offset(end) + UNITS) : 1;
      unlink(chunk, end, after);
      end += after;
    }
    link(chunk, start, end - start);
  }

  /**
   * Removes a chunk's free extents from the free lists while it is being evacuated, or puts them
   * back.
   */
  void setEvacuating(ArenaChunk chunk, boolean value) {
    addPending();
    if (chunk.isEvacuating == value) {
      return;
    }
    chunk.isEvacuating = value;
    for (int start = chunk.next(0, true); start < chunk.units; ) {
      int end = chunk.next(start, false);
      if (value) {
        unlink(chunk, start, end - start);
      } else {
        link(chunk, start, end - start);
      }
      start = chunk.next(end, true);
    }
  }

  /**
   * The smallest size class that has a free extent large enough for the block, or -1 if there is
   * none.
   */
  private int smallestClass(int units) {
    if (units >= SizeClasses.UNITS_MAX) {
      return -1;
    }
    int from = SizeClasses.floor(units);
    int word = from >> 6;
    long rest = nonEmpty[word] & (-1L << from);
    while (rest == 0) {
      if (++word == nonEmpty.length) {
        return -1;
      }
      rest = nonEmpty[word];
    }
    return (word << 6) + Long.numberOfTrailingZeros(rest);
  }

  private static void setUnits(ArenaChunk chunk, int start, int units) {
    if (units > 1) {
      Blocks.putInt(chunk.buffer, chunk.offset(start) + UNITS, units);
      Blocks.putInt(chunk.buffer, chunk.offset(start + units) - 4, units);
    }
  }

  private void link(ArenaChunk chunk, int start, int units) {
    int sizeClass = SizeClasses.floor(units);
    int next = heads[sizeClass];
    Blocks.putInt(chunk.buffer, chunk.offset(start) + NEXT, next);
    setUnits(chunk, start, units);
    if (next != 0) {
      put(next, PREVIOUS, chunk.address + start);
    } else {
      nonEmpty[sizeClass >> 6] |= 1L << sizeClass;
    }
    heads[sizeClass] = chunk.address + start;
  }

  private void unlink(ArenaChunk chunk, int start, int units) {
    int sizeClass = SizeClasses.floor(units);
    int next = Blocks.getInt(chunk.buffer, chunk.offset(start) + NEXT);
    if (heads[sizeClass] == chunk.address + start) {
      heads[sizeClass] = next;
      if (next == 0) {
        nonEmpty[sizeClass >> 6] &= ~(1L << sizeClass);
      }
      return;
    }
    int previous = Blocks.getInt(chunk.buffer, chunk.offset(start) + PREVIOUS);
    put(previous, NEXT, next);
    if (next != 0) {
      put(next, PREVIOUS, previous);
    }
  }

  private void put(int extent, int field, int value) {
    ArenaChunk chunk = arena.chunkOf(extent);
    Blocks.putInt(chunk.buffer, chunk.offset(extent - chunk.address) + field, value);
  }
}
