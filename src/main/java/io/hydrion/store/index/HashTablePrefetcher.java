package io.hydrion.store.index;

import static io.hydrion.store.index.HashTableLayout.DIRECTORY;
import static io.hydrion.store.index.HashTableLayout.DIRECTORY_BITS;
import static io.hydrion.store.index.HashTableLayout.FIXED_CELL_BYTES;
import static io.hydrion.store.index.HashTableLayout.FIXED_CELL_PAGE;
import static io.hydrion.store.index.HashTableLayout.HEAD;
import static io.hydrion.store.index.HashTableLayout.LEVELS_MAX;
import static io.hydrion.store.index.HashTableLayout.LOW_BITS;
import static io.hydrion.store.index.HashTableLayout.bits;
import static io.hydrion.store.index.HashTableLayout.cells;
import static io.hydrion.store.index.HashTableLayout.dataBytes;
import static io.hydrion.store.index.HashTableLayout.matches;
import static io.hydrion.store.index.HashTableLayout.slots;

import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.SizeClasses;
import io.hydrion.util.Blocks;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Loads into the CPU cache what a batch of {@link HashTable} lookups is about to read. */
public final class HashTablePrefetcher {
  static final int CACHE_LINE = 64;

  private HashTablePrefetcher() {}

  /**
   * Prefetches, without any lock, what lookups of keys will read, advancing all lookups one level
   * at a time, so that their cache misses overlap. The data may be in the middle of a change, so it
   * is only read.
   *
   * @param hashes the hashes of the keys, from {@code from} to {@code to}
   * @param places scratch space of the same length
   * @throws IndexOutOfBoundsException when a concurrent change interferes
   */
  public static int prefetch(
      Arena arena, int root, long[] hashes, int from, int to, long[] places) {
    int sum = prefetchPages(arena, root, hashes, from, to, places);
    for (int i = from; i < to; i++) {
      places[i] = likelyCell(arena, (int) places[i], (int) hashes[i]);
    }
    return sum + touch(arena, places, from, to, 0, CACHE_LINE / 2);
  }

  /**
   * Prefetches the first cache lines of the hash table page for each given hash, and stores the
   * pages' addresses in {@code places}.
   */
  static int prefetchPages(Arena arena, int root, long[] hashes, int from, int to, long[] places) {
    ByteBuffer top = arena.chunkOrNull(root);
    if (top == null || !isDirectory(arena, root)) {
      Arrays.fill(places, from, to, root);
      return 0;
    }
    int at = arena.offsetOrAny(root);
    long bits = bits(top, at);
    for (int i = from; i < to; i++) {
      places[i] =
          Blocks.getInt(top, at + HEAD + 4 * (int) (hashes[i] >>> -bits)) & 0xffffffffL
              | bits << 32;
    }
    boolean isDone = bits < DIRECTORY_BITS || !isDirectory(arena, (int) places[from]);
    for (int level = 1; level < LEVELS_MAX && !isDone; level++) {
      isDone = true;
      for (int i = from; i < to; i++) {
        isDone &= !prefetchDirectory(arena, hashes[i], places, i);
      }
      // Stop descending once the batch's first lookup has reached a page, since the other lookups
      // end at a similar depth.
      isDone = isDone || !isDirectory(arena, (int) places[from]);
    }
    return touch(arena, places, from, to, 0, CACHE_LINE);
  }

  private static boolean isDirectory(Arena arena, int address) {
    ByteBuffer a = arena.chunkOrNull(address);
    return a != null && Blocks.get(a, arena.offsetOrAny(address)) == DIRECTORY;
  }

  /**
   * Prefetches by reading three bytes at each address, starting at {@code offset} and {@code
   * stride} apart. No branch depends on the bytes, so the CPU can run ahead.
   */
  static int touch(Arena arena, long[] addresses, int from, int to, int offset, int stride) {
    int sum = 0;
    for (int i = from; i < to; i++) {
      ByteBuffer a = arena.chunkOrNull((int) addresses[i]);
      int at = arena.offsetOrAny((int) addresses[i]) + offset;
      if (a != null && at < a.limit() - 2 * stride) {
        sum += Blocks.get(a, at) + Blocks.get(a, at + stride) + Blocks.get(a, at + 2 * stride);
      }
    }
    return sum;
  }

  /**
   * Advances one lookup of {@link #prefetch} by one directory level.
   *
   * @param places for each lookup, the address reached, with the number of hash bits consumed in
   *     the upper half
   * @return false if the lookup has already reached a page
   */
  private static boolean prefetchDirectory(Arena arena, long hash, long[] places, int i) {
    int address = (int) places[i];
    ByteBuffer a = arena.chunkOrNull(address);
    int at = arena.offsetOrAny(address);
    if (a == null || address == 0 || Blocks.get(a, at) != DIRECTORY) {
      return false;
    }
    int consumed = (int) (places[i] >>> 32);
    int bits = Blocks.get(a, at + 1);
    int child = Blocks.getInt(a, at + HEAD + 4 * (int) (hash << consumed >>> -bits));
    places[i] = child & 0xffffffffL | (long) (consumed + bits) << 32;
    return true;
  }

  /**
   * Returns the address to prefetch for a lookup: the page's first cell with a matching hash tag,
   * or the block that this cell refers to. If no cell matches, returns where a new one would go.
   */
  private static int likelyCell(Arena arena, int address, int tag) {
    ByteBuffer a = arena.chunkOrNull(address);
    int at = arena.offsetOrAny(address);
    if (a == null || address == 0 || Blocks.get(a, at) == DIRECTORY) {
      return 0;
    }
    int cells = cells(a, at);
    int slots = slots(a, at);
    boolean hasFixedCells = Blocks.get(a, at) == FIXED_CELL_PAGE;
    int data = HEAD + (hasFixedCells ? 1 : 3) * slots;
    long pattern = (tag & 0xff) * LOW_BITS;
    for (int i = 0; i < cells; i += 8) {
      long zeros = matches(a, at, i, pattern);
      if (zeros != 0) {
        int slot = Math.min(i + (Long.numberOfTrailingZeros(zeros) >> 3), cells - 1);
        return hasFixedCells
            ? Blocks.getInt(a, at + data + FIXED_CELL_BYTES * slot)
            : address
                + (data + Blocks.getShort(a, at + HEAD + slots + 2 * slot)
                    >> SizeClasses.UNIT_SHIFT);
      }
    }
    return address + (data + dataBytes(a, at) >> SizeClasses.UNIT_SHIFT);
  }
}
