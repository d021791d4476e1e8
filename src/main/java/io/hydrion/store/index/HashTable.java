package io.hydrion.store.index;

import static io.hydrion.store.index.HashTableLayout.DEPTH_MAX;
import static io.hydrion.store.index.HashTableLayout.DIRECTORY;
import static io.hydrion.store.index.HashTableLayout.DIRECTORY_BITS;
import static io.hydrion.store.index.HashTableLayout.FIXED_CELL_BYTES;
import static io.hydrion.store.index.HashTableLayout.FIXED_CELL_PAGE;
import static io.hydrion.store.index.HashTableLayout.HEAD;
import static io.hydrion.store.index.HashTableLayout.LEVELS_MAX;
import static io.hydrion.store.index.HashTableLayout.LOW_BITS;
import static io.hydrion.store.index.HashTableLayout.PAGE;
import static io.hydrion.store.index.HashTableLayout.TOP_BITS;
import static io.hydrion.store.index.HashTableLayout.bits;
import static io.hydrion.store.index.HashTableLayout.blockBytes;
import static io.hydrion.store.index.HashTableLayout.cells;
import static io.hydrion.store.index.HashTableLayout.dataBytes;
import static io.hydrion.store.index.HashTableLayout.matches;
import static io.hydrion.store.index.HashTableLayout.setCellOffset;
import static io.hydrion.store.index.HashTableLayout.slots;
import static io.hydrion.store.index.HashTablePrefetcher.CACHE_LINE;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.arena.SizeClasses;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/**
 * An extendible hash table stored in a value's overflow blocks. Its entries, called cells, are in
 * pages of up to 64, which are found by the first bits of the hash through a trie of directories.
 * It grows and shrinks one page at a time, and iterates in the order of the hash. Subclasses define
 * the content of cells. Not thread-safe.
 *
 * <p>{@link HashTableLayout} describes the bytes.
 */
public abstract class HashTable {
  /*
   * Growing by pages means that no insertion rehashes a table. Doubling a table of 10 M cells would
   * take 100 ms under the shard's lock.
   */

  public static final int ROOT_BYTES = 16;

  /**
   * A table that needs more hash bits than this to address its pages does not fit in the CPU cache.
   */
  private static final int CACHED_DEPTH_MAX = 10;

  private static final int SLOTS_MAX = 64;
  private static final int SLOTS_STEP = 8;

  /** Pages grow in steps of this size, so that they are not copied for every cell. */
  private static final int PAGE_STEP = 64;

  /** The average number of cells for which pages are prepared. Few then get too many. */
  private static final int PREPARED_CELLS_MAX = SLOTS_MAX * 3 / 4;

  private static final int DATA_MAX = 4096;
  private static final int NEAR_MAX = 1024;

  /** Two neighboring pages with at most this many cells and bytes in total are merged. */
  private static final int MERGED_CELLS_MAX = SLOTS_MAX * 3 / 8;

  private static final int MERGED_DATA_MAX = DATA_MAX / 2;

  /**
   * Random sampling stays uniform as long as no page is more than this many times denser than the
   * average.
   */
  private static final int DENSITY_MAX = 2;

  private static final int DENSITY_MAX_SPARSE = 4;
  private static final int SPARSE = 16;
  private static final int RANDOM_TRIES = 1000;

  protected final OverflowBlocks overflowBlocks;
  private final int rootField;

  /** The fixed size of each cell in bytes, or 0 if cell sizes vary. */
  private final int cellSize;

  // The result of the last lookup: the page found, and the directories on the path to it.
  private int page;
  private ByteBuffer chunk = Buffers.EMPTY;
  private int base;
  private int levels;
  private int depth;
  private final int[] directories = new int[LEVELS_MAX];
  private final int[] indices = new int[LEVELS_MAX];

  // The location of the hash table entry (cell) last found or added.
  private long hash;
  private int slot;
  private ByteBuffer payloadChunk = Buffers.EMPTY;
  private int payloadOffset;
  private int payloadLength;

  HashTable(OverflowBlocks overflow, int rootField) {
    this(overflow, rootField, false);
  }

  /**
   * Creates a hash table. If {@code ofAddresses} is true, every payload is a 4-byte block address.
   */
  public HashTable(OverflowBlocks overflow, int rootField, boolean ofAddresses) {
    this.overflowBlocks = overflow;
    this.rootField = rootField;
    cellSize = ofAddresses ? FIXED_CELL_BYTES : 0;
  }

  /** Whether the key in a cell's payload equals the given key. */
  public abstract boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len);

  /** Returns the hash of the key in a cell's payload. */
  public abstract long hashOf(ByteBuffer a, int at, int n);

  private int root() {
    return overflowBlocks.getInt(rootField);
  }

  private int pages() {
    return overflowBlocks.getInt(rootField + 4);
  }

  private void addPages(int n) {
    overflowBlocks.putInt(rootField + 4, pages() + n);
  }

  /** The number of entries in the hash table. */
  public long size() {
    return overflowBlocks.getLong(rootField + 8);
  }

  private void addSize(int n) {
    overflowBlocks.putLong(rootField + 8, size() + n);
  }

  /**
   * The buffer that contains the payload of the cell last found or added. Valid until the next
   * change.
   */
  public ByteBuffer bytes() {
    return payloadChunk;
  }

  public int offset() {
    return payloadOffset;
  }

  int length() {
    return payloadLength;
  }

  /**
   * Returns an identifier for the cell last found or randomly selected, valid until the table
   * changes.
   */
  long place() {
    return (long) page << 8 | slot;
  }

  // ---- pages

  /** The start of a page's data, relative to the page. */
  private int dataStart(int slots) {
    return HEAD + (cellSize == 0 ? 3 : 1) * slots;
  }

  private int cellOffset(ByteBuffer a, int at, int slots, int slot) {
    return cellSize == 0 ? Blocks.getShort(a, at + HEAD + slots + 2 * slot) : slot * cellSize;
  }

  /** The size of a cell in a page's data. */
  private int cellBytes(int payload) {
    if (cellSize != 0) {
      return cellSize;
    }
    return payload > NEAR_MAX
        ? Varint.size((long) payload << 1 | 1) + 4
        : Varint.size((long) payload << 1) + payload;
  }

  private int cellBytesAt(ByteBuffer a, int at) {
    return cellSize == 0 ? cellBytes((int) (Varint.get(a, at) >>> 1)) : cellSize;
  }

  /**
   * Decodes the hash table cell at a position, and remembers the buffer, offset and length of its
   * payload.
   */
  private void payload(ByteBuffer a, int at) {
    if (cellSize != 0) {
      payloadLength = cellSize;
      setPayloadChunk(a);
      payloadOffset = at;
      return;
    }
    long head = Varint.get(a, at);
    int behind = at + Varint.size(head);
    payloadLength = (int) (head >>> 1);
    if ((head & 1) == 0) {
      setPayloadChunk(a);
      payloadOffset = behind;
    } else {
      int address = Blocks.getInt(a, behind);
      payloadChunk = overflowBlocks.chunk(address);
      payloadOffset = overflowBlocks.offset(address);
    }
  }

  private void setPayloadChunk(ByteBuffer a) {
    if (payloadChunk != a) { // skip redundant reference stores, which cost a GC write barrier
      payloadChunk = a;
    }
  }

  private void payloadOfSlot(int ofSlot) {
    int slots = slots(chunk, base);
    payload(chunk, base + dataStart(slots) + cellOffset(chunk, base, slots, ofSlot));
  }

  /** Allocates an empty page, which the caller must link into the table. */
  private int newPage(int bits, int slots, int data) {
    int needed = dataStart(slots) + data;
    int bytes = Arena.blockBytes(cellSize == 0 ? needed + PAGE_STEP - 1 & -PAGE_STEP : needed);
    int address = overflowBlocks.allocate(bytes);
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    Blocks.put(a, at, (byte) (cellSize == 0 ? PAGE : FIXED_CELL_PAGE));
    Blocks.put(a, at + 1, (byte) bits);
    Blocks.put(a, at + 2, (byte) 0);
    Blocks.put(a, at + 3, (byte) slots);
    Blocks.putShort(a, at + 4, bytes >> SizeClasses.UNIT_SHIFT);
    Blocks.putShort(a, at + 6, 0);
    return address;
  }

  private void freePage(int address) {
    overflowBlocks.free(
        address, blockBytes(overflowBlocks.chunk(address), overflowBlocks.offset(address)));
  }

  private static int roundSlots(int cells) {
    return Math.min(SLOTS_MAX, cells + SLOTS_STEP - 1 & -SLOTS_STEP);
  }

  /**
   * Appends a cell to a page that has space for it, and returns the cell's position in the buffer.
   */
  private int append(ByteBuffer a, int at, int tag, int bytes) {
    int cells = cells(a, at);
    int slots = slots(a, at);
    int data = dataBytes(a, at);
    Blocks.put(a, at + HEAD + cells, (byte) tag);
    if (cellSize == 0) {
      setCellOffset(a, at, slots, cells, data);
    }
    Blocks.put(a, at + 2, (byte) (cells + 1));
    Blocks.putShort(a, at + 6, data + bytes);
    return at + dataStart(slots) + data;
  }

  // ---- finding the page for a hash

  /** Descends to the page for a hash; the table must not be empty. */
  private void descend(long toHash) {
    int address = root();
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    int consumed = 0;
    int n = 0;
    int bits = 0;
    int head; // the node's type tag and its number of hash bits
    while (((head = Blocks.getShort(a, at)) & 0xff) == DIRECTORY) {
      bits = head >> 8;
      int index = (int) (toHash << consumed >>> -bits);
      directories[n] = address;
      indices[n++] = index;
      address = Blocks.getInt(a, at + HEAD + 4 * index);
      a = overflowBlocks.chunk(address);
      at = overflowBlocks.offset(address);
      consumed += bits;
    }
    if (n > 0) {
      consumed += (head >> 8) - bits;
    }
    page = address;
    if (chunk != a) { // skip redundant reference stores, which cost a GC write barrier
      chunk = a;
    }
    base = at;
    levels = n;
    depth = consumed;
  }

  private int directoryBits(int level) {
    int address = directories[level];
    return bits(overflowBlocks.chunk(address), overflowBlocks.offset(address));
  }

  /** Redirects all directory entries for the current page to a new address. */
  private void link(int address, int pageBits) {
    if (levels == 0) {
      overflowBlocks.putInt(rootField, address);
      return;
    }
    int run = 1 << directoryBits(levels - 1) - pageBits;
    fill(directories[levels - 1], indices[levels - 1] & -run, run, address);
  }

  private void fill(int directory, int from, int count, int address) {
    ByteBuffer a = overflowBlocks.chunk(directory);
    int at = overflowBlocks.offset(directory) + HEAD;
    for (int i = from; i < from + count; i++) {
      Blocks.putInt(a, at + 4 * i, address);
    }
  }

  private int newDirectory(int bits) {
    int bytes = HEAD + (4 << bits);
    int address = overflowBlocks.allocate(bytes);
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    Blocks.put(a, at, (byte) DIRECTORY);
    Blocks.put(a, at + 2, (byte) 0);
    Blocks.put(a, at + 1, (byte) bits);
    return address;
  }

  private void freeDirectory(int address) {
    int bits = bits(overflowBlocks.chunk(address), overflowBlocks.offset(address));
    overflowBlocks.free(address, HEAD + (4 << bits));
  }

  /**
   * Prefetches the pages that {@link #removeAddress} will read. The caller holds the shard's lock.
   */
  public int prefetch(long[] hashes, int count, long[] places) {
    Arena arena = overflowBlocks.arena();
    int sum = HashTablePrefetcher.prefetchPages(arena, root(), hashes, 0, count, places);
    boolean arePagesLong = size() > (long) pages() * SLOTS_MAX / 2;
    return sum
        + (arePagesLong
            ? HashTablePrefetcher.touch(arena, places, 0, count, 3 * CACHE_LINE, CACHE_LINE)
            : 0);
  }

  // ---- cells

  /** Looks up a key's cell. */
  public boolean find(long ofHash, ByteBuffer key, int off, int len) {
    hash = ofHash;
    if (root() == 0) {
      return false;
    }
    descend(ofHash);
    ByteBuffer a = chunk;

    int cells = cells(a, base);
    int slots = slots(a, base);
    int data = base + dataStart(slots);
    long pattern = (ofHash & 0xff) * LOW_BITS;
    for (int i = 0; i < cells; i += 8) {
      for (long zeros = matches(a, base, i, pattern); zeros != 0; zeros &= zeros - 1) {
        int at = i + (Long.numberOfTrailingZeros(zeros) >> 3);
        if (at >= cells) {
          return false;
        }
        payload(a, data + cellOffset(a, base, slots, at));
        if (hasKey(payloadChunk, payloadOffset, payloadLength, key, off, len)) {
          slot = at;
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Removes the cell that holds the given block address, without reading any referenced block.
   * Returns false if there is no such cell for this hash.
   */
  public boolean removeAddress(long ofHash, int block) {
    // Find the hash's page without recording the directories on the way, as descend() would. They
    // are needed only if the page is shrunk.
    Arena arena = overflowBlocks.arena();
    int address = root();
    ByteBuffer a = arena.chunk(address);
    int at = arena.offset(address);
    int head;
    for (long rest = ofHash;
        ((head = Blocks.getInt(a, at)) & 0xff) == DIRECTORY;
        rest <<= head >> 8) {
      address = Blocks.getInt(a, at + HEAD + 4 * (int) (rest >>> -(head >> 8)));
      a = arena.chunk(address);
      at = arena.offset(address);
    }
    int cells = head >>> 16 & 0xff;
    int data = at + HEAD + (head >>> 24);
    long pattern = (ofHash & 0xff) * LOW_BITS;
    for (int i = 0; i < cells; i += 8) {
      for (long matches = matches(a, at, i, pattern); matches != 0; matches &= matches - 1) {
        int found = i + (Long.numberOfTrailingZeros(matches) >> 3);
        if (found < cells && Blocks.getInt(a, data + FIXED_CELL_BYTES * found) == block) {
          removeFixedCell(a, at, data, found, cells - 1);
          addSize(-1);
          // Try to shrink the page only rarely. Its cells are just 4-byte addresses, so shrinking
          // saves little memory.
          if (cells == 1 || cells == SLOTS_STEP) {
            descend(ofHash);
            shrinkIfSparse();
          }
          return true;
        }
      }
    }
    return false;
  }

  /** Removes a fixed-size cell by overwriting it with the last cell of its page. */
  private static void removeFixedCell(ByteBuffer a, int at, int data, int slot, int last) {
    byte tag = Blocks.get(a, at + HEAD + last);
    Blocks.putInt(
        a, data + slot * FIXED_CELL_BYTES, Blocks.getInt(a, data + last * FIXED_CELL_BYTES));
    Blocks.put(a, at + HEAD + slot, tag);
    Blocks.put(a, at + 2, (byte) last);
    Blocks.putShort(a, at + 6, last * FIXED_CELL_BYTES);
  }

  /** Adds a cell for a key known to be absent; the caller must write the payload at once. */
  public void insert(long ofHash, int payload) {
    int far = payload > NEAR_MAX ? overflowBlocks.allocate(payload) : 0;
    preparePage(ofHash, cellBytes(payload));
    put(ofHash, payload, far);
    addSize(1);
  }

  /**
   * Like {@link #insert}, for the key that {@link #find} has just failed to find. Returns false if
   * its page has no space.
   */
  boolean tryInsertMissed(int payload) {
    if (payload > NEAR_MAX || root() == 0 || !hasSpace(cellBytes(payload))) {
      return false;
    }
    put(hash, payload, 0);
    addSize(1);
    return true;
  }

  private boolean hasSpace(int cellBytes) {
    int slots = slots(chunk, base);
    return cells(chunk, base) < slots
        && dataStart(slots) + dataBytes(chunk, base) + cellBytes <= blockBytes(chunk, base);
  }

  private void put(long ofHash, int payload, int far) {
    hash = ofHash;
    slot = cells(chunk, base);
    int at = append(chunk, base, (int) ofHash, cellBytes(payload));
    if (cellSize != 0) {
      payload(chunk, at);
      return;
    }
    int behind = Varint.put(chunk, at, (long) payload << 1 | (far != 0 ? 1 : 0));
    payloadLength = payload;
    if (far == 0) {
      setPayloadChunk(chunk);
      payloadOffset = behind;
    } else {
      Blocks.putInt(chunk, behind, far);
      payloadChunk = overflowBlocks.chunk(far);
      payloadOffset = overflowBlocks.offset(far);
    }
  }

  /**
   * Changes the payload length of an existing key's cell; the caller must write the whole payload
   * at once, including the key. The key must not be in the table's memory.
   */
  void resize(long ofHash, ByteBuffer key, int off, int len, int payload) {
    int far = payload > NEAR_MAX ? overflowBlocks.allocate(payload) : 0;
    find(ofHash, key, off, len);
    if (cellBytes(payload) <= cellBytes(payloadLength)) {
      cut();
      shrinkPage(cellBytes(payload));
    } else {
      preparePage(ofHash, cellBytes(payload));
      find(ofHash, key, off, len);
      cut();
    }
    put(ofHash, payload, far);
  }

  /** Removes the cell last found or added. */
  public void remove() {
    cut();
    addSize(-1);
    shrinkIfSparse();
  }

  /** Removes the current cell from its page. */
  private void cut() {
    ByteBuffer a = chunk;
    int slots = slots(a, base);
    int data = base + dataStart(slots);
    if (cellSize != 0) {
      removeFixedCell(a, base, data, slot, cells(a, base) - 1);
      return;
    }
    int from = cellOffset(a, base, slots, slot);
    int bytes = cellBytesAt(a, data + from);
    long head = Varint.get(a, data + from);
    if ((head & 1) != 0) {
      overflowBlocks.free(Blocks.getInt(a, data + from + Varint.size(head)), (int) (head >>> 1));
    }
    int rest = dataBytes(a, base) - bytes;
    Buffers.copy(a, data + from + bytes, a, data + from, rest - from);
    overflowBlocks.wipe(page, data - base + rest, data - base + rest + bytes);
    int last = cells(a, base) - 1;
    Blocks.put(a, base + HEAD + slot, Blocks.get(a, base + HEAD + last));
    setCellOffset(a, base, slots, slot, cellOffset(a, base, slots, last));
    for (int i = 0; i < last; i++) {
      int offset = cellOffset(a, base, slots, i);
      if (offset > from) {
        setCellOffset(a, base, slots, i, offset - bytes);
      }
    }
    Blocks.put(a, base + 2, (byte) last);
    Blocks.putShort(a, base + 6, rest);
  }

  // ---- growing

  /**
   * Gives an empty table of block addresses the pages for this many cells, which follow at once.
   */
  public void prepareFor(long cells) {
    assert cellSize != 0 && root() == 0;
    int bits = 0;
    while (bits < TOP_BITS && cells >> bits > PREPARED_CELLS_MAX) {
      bits++;
    }
    if (bits > 0) {
      int slots = roundSlots((int) Math.min(cells >> bits, SLOTS_MAX));
      int directory = newDirectory(bits);
      for (int i = 0; i < 1 << bits; i++) {
        fill(directory, i, 1, newPage(bits, slots, slots * cellSize));
      }
      overflowBlocks.putInt(rootField, directory);
      addPages(1 << bits);
    }
  }

  /** Descends to the page for a hash, and makes sure that a cell fits there. */
  private void preparePage(long toHash, int bytes) {
    if (root() == 0) {
      overflowBlocks.putInt(rootField, newPage(0, SLOTS_STEP, dataFor(1, bytes)));
      addPages(1);
    }
    descend(toHash);
    while (!hasSpace(bytes)) {
      int cells = cells(chunk, base);
      int data = dataBytes(chunk, base) + bytes;
      if (cells == SLOTS_MAX || (data > DATA_MAX && cells > 1) || splitsEarly(cells)) {
        split();
        descend(toHash);
      } else {
        rebuild(roundSlots(cells + 1), dataFor(cells + 1, data));
      }
    }
  }

  /**
   * Whether to split a page although it could still grow. All pages of a table fill at the same
   * pace and move to larger blocks at about the same time. Splitting lets the two halves reuse the
   * small blocks that this frees.
   */
  private boolean splitsEarly(int cells) {
    int bytes = blockBytes(chunk, base);
    Arena arena = overflowBlocks.arena();
    return cellSize == 0
        && cells >= SLOTS_MAX / 2
        && !arena.hasFree(bytes + PAGE_STEP)
        && arena.hasFree(bytes / 2 + PAGE_STEP);
  }

  /** The size of the data area to allocate for a page with this many cells and data bytes. */
  private int dataFor(int cells, int data) {
    if (cellSize != 0) {
      return roundSlots(cells) * cellSize;
    }
    // Copying a page is expensive when the table exceeds the CPU cache, so preallocate space for
    // all slots if the cells are small.
    return data
        + (levels > 0 && depth > CACHED_DEPTH_MAX
            ? Math.clamp((long) data / cells * (roundSlots(cells) - cells), 0, 2 * PAGE_STEP)
            : 0);
  }

  /** Copies the current page, with cells in order, to a block of another size. */
  private void rebuild(int slots, int data) {
    int fresh = newPage(bits(chunk, base), slots, data);
    chunk = overflowBlocks.chunk(page);
    ByteBuffer a = overflowBlocks.chunk(fresh);
    int at = overflowBlocks.offset(fresh);
    int cells = cells(chunk, base);
    int oldSlots = slots(chunk, base);
    int used = dataBytes(chunk, base);
    Blocks.put(a, at + 2, (byte) cells);
    Blocks.putShort(a, at + 6, used);
    Buffers.copy(chunk, base + HEAD, a, at + HEAD, cells);
    if (cellSize == 0) {
      Buffers.copy(chunk, base + HEAD + oldSlots, a, at + HEAD + slots, 2 * cells);
    }
    Buffers.copy(chunk, base + dataStart(oldSlots), a, at + dataStart(slots), used);
    link(fresh, bits(a, at));
    freePage(page);
    page = fresh;
    chunk = a;
    base = at;
  }

  /** Splits the current page by the next bit of the hash. */
  private void split() {
    if (depth == DEPTH_MAX) {
      throw new IllegalStateException("too many members of one hash");
    }
    long upper = upperHalf();
    int cells = cells(chunk, base);
    int slots = slots(chunk, base);
    int upperData = 0;
    for (int i = 0; i < cells; i++) {
      if ((upper >>> i & 1) != 0) {
        upperData +=
            cellBytesAt(chunk, base + dataStart(slots) + cellOffset(chunk, base, slots, i));
      }
    }
    int lowerData = dataBytes(chunk, base) - upperData;
    int upperCells = Long.bitCount(upper);
    int oldBits = bits(chunk, base);
    boolean isBelow = levels == 0 || (oldBits == directoryBits(levels - 1) && !mayDouble(oldBits));
    int directory = directoryForSplit(isBelow, oldBits);
    int newBits = isBelow ? 1 : oldBits + 1;
    int lowerCells = cells - upperCells;
    int low = newPage(newBits, roundSlots(lowerCells + 1), dataFor(lowerCells + 1, lowerData));
    int high = newPage(newBits, roundSlots(upperCells + 1), dataFor(upperCells + 1, upperData));
    chunk = overflowBlocks.chunk(page);
    distribute(upper, low, high);
    if (isBelow) {
      fill(directory, 0, 1, low);
      fill(directory, 1, 1, high);
      link(directory, oldBits);
      if (levels > 0) {
        Blocks.put(overflowBlocks.chunk(root()), overflowBlocks.offset(root()) + 2, (byte) 1);
      }
    } else {
      int level = levels - 1;
      int run = 1 << directoryBits(level) - oldBits;
      int from = indices[level] & -run;
      fill(directory, from, run / 2, low);
      fill(directory, from + run / 2, run / 2, high);
    }
    freePage(page);
    addPages(1);
  }

  /**
   * Whether a directory may double in size. Members inserted in the scan order of a larger table
   * have similar hashes, and must not cause a large, mostly empty directory.
   */
  private boolean mayDouble(int bits) {
    return bits < DIRECTORY_BITS
        || (bits < TOP_BITS
            && pages() >= (1 << bits) / 4
            && Blocks.get(overflowBlocks.chunk(root()), overflowBlocks.offset(root()) + 2) == 0);
  }

  /** Returns a bit set of the current page's slots whose next hash bit is 1. */
  private long upperHalf() {
    int cells = cells(chunk, base);
    long upper = 0;
    for (int i = 0; i < cells; i++) {
      payloadOfSlot(i);
      long h = hashOf(payloadChunk, payloadOffset, payloadLength);
      upper |= (h << depth >>> 63) << i;
    }
    return upper;
  }

  /**
   * Returns the directory that will refer to both halves of the page being split, creating or
   * doubling it if necessary.
   */
  private int directoryForSplit(boolean isBelow, int oldBits) {
    if (isBelow) {
      int address = newDirectory(1);
      chunk = overflowBlocks.chunk(page);
      return address;
    }
    int level = levels - 1;
    if (oldBits == directoryBits(level)) {
      setDirectoryBits(level, oldBits + 1);
      chunk = overflowBlocks.chunk(page);
    }
    return directories[level];
  }

  /**
   * Doubles or halves a directory on the path; to halve it, every pair of addresses must be equal.
   */
  private void setDirectoryBits(int level, int bits) {
    int old = directories[level];
    int fresh = newDirectory(bits);
    ByteBuffer from = overflowBlocks.chunk(old);
    ByteBuffer to = overflowBlocks.chunk(fresh);
    int fromAt = overflowBlocks.offset(old) + HEAD;
    int toAt = overflowBlocks.offset(fresh) + HEAD;
    boolean doubles = bits > bits(from, fromAt - HEAD);
    for (int i = 0; i < 1 << bits; i++) {
      Blocks.putInt(
          to, toAt + 4 * i, Blocks.getInt(from, fromAt + 4 * (doubles ? i >> 1 : i << 1)));
    }
    linkDirectory(level, fresh);
    freeDirectory(old);
    directories[level] = fresh;
    indices[level] = doubles ? indices[level] << 1 : indices[level] >> 1;
  }

  /** Points the parent of the directory at this level of the lookup path to a new address. */
  private void linkDirectory(int level, int address) {
    if (level == 0) {
      overflowBlocks.putInt(rootField, address);
    } else {
      fill(directories[level - 1], indices[level - 1], 1, address);
    }
  }

  /** Distributes the current page's cells between the two pages that result from a split. */
  private void distribute(long upper, int low, int high) {
    int cells = cells(chunk, base);
    int slots = slots(chunk, base);
    for (int i = 0; i < cells; i++) {
      int to = (upper >>> i & 1) != 0 ? high : low;
      ByteBuffer a = overflowBlocks.chunk(to);
      int from = base + dataStart(slots) + cellOffset(chunk, base, slots, i);
      int bytes = cellBytesAt(chunk, from);
      int at = append(a, overflowBlocks.offset(to), Blocks.get(chunk, base + HEAD + i), bytes);
      Buffers.copy(chunk, from, a, at, bytes);
    }
  }

  /** Appends all cells of the current page to another page. */
  private void appendAllTo(int to) {
    ByteBuffer a = overflowBlocks.chunk(to);
    int at = overflowBlocks.offset(to);
    int had = cells(a, at);
    int hadData = dataBytes(a, at);
    int slots = slots(a, at);
    int cells = cells(chunk, base);
    int data = dataBytes(chunk, base);
    int fromSlots = slots(chunk, base);
    Buffers.copy(chunk, base + HEAD, a, at + HEAD + had, cells);
    Buffers.copy(chunk, base + dataStart(fromSlots), a, at + dataStart(slots) + hadData, data);
    for (int i = 0; cellSize == 0 && i < cells; i++) {
      setCellOffset(a, at, slots, had + i, hadData + cellOffset(chunk, base, fromSlots, i));
    }
    Blocks.put(a, at + 2, (byte) (had + cells));
    Blocks.putShort(a, at + 6, hadData + data);
  }

  // ---- shrinking

  /** Merges or shrinks the current page if it has become sparse. */
  private void shrinkIfSparse() {
    if (size() == 0) {
      freeAll();
      return;
    }
    if (levels == 0 || cells(chunk, base) > MERGED_CELLS_MAX / 2 || !merge()) {
      shrinkPage(0);
    }
  }

  /** Moves the current page to a smaller block if it is half empty, leaving space for a cell. */
  private void shrinkPage(int cellBytes) {
    int cells = cells(chunk, base);
    int data = dataBytes(chunk, base) + cellBytes;
    int slots = roundSlots(cells + 1);
    if (2 * (dataStart(slots) + data) < blockBytes(chunk, base)) {
      rebuild(slots, dataFor(cells + 1, data));
    }
  }

  /** Merges the current page with its neighbor, if that is a page and both are small. */
  private boolean merge() {
    int level = levels - 1;
    int bits = bits(chunk, base);
    int run = 1 << directoryBits(level) - bits;
    int from = indices[level] & -run;
    int neighbour = addressAt(directories[level], from ^ run);
    ByteBuffer a = overflowBlocks.chunk(neighbour);
    int at = overflowBlocks.offset(neighbour);
    int cells = cells(chunk, base);
    int data = dataBytes(chunk, base);
    if (Blocks.get(a, at) == DIRECTORY
        || bits(a, at) != bits
        || cells + cells(a, at) > MERGED_CELLS_MAX
        || data + dataBytes(a, at) > MERGED_DATA_MAX) {
      return false;
    }
    int both = data + dataBytes(a, at);
    int together = cells + cells(a, at) + 1;
    int merged = newPage(bits - 1, roundSlots(together), dataFor(together, both));
    for (int part : new int[] {page, neighbour}) {
      chunk = overflowBlocks.chunk(part);
      base = overflowBlocks.offset(part);
      appendAllTo(merged);
    }
    fill(directories[level], from & ~run, 2 * run, merged);
    freePage(page);
    freePage(neighbour);
    addPages(-1);
    if (run == 1) {
      halve(level, merged);
    }
    return true;
  }

  /**
   * Halves a directory in which no page needs all bits any more; removes one with a single page.
   */
  private void halve(int level, int merged) {
    int directory = directories[level];
    int bits = directoryBits(level);
    if (bits == 1) {
      int ofParent = level == 0 ? 0 : directoryBits(level - 1);
      overflowBlocks.chunk(merged).put(overflowBlocks.offset(merged) + 1, (byte) ofParent);
      linkDirectory(level, merged);
      freeDirectory(directory);
      return;
    }
    // The directory can be halved only if all pairs of entries are equal. Check the pairs near the
    // merged page first; otherwise, removals in scan order would recheck all previously merged
    // pages each time.
    for (int distance = 0; distance < 1 << bits; distance += 2) {
      int i = (indices[level] & -2) ^ distance;
      if (addressAt(directory, i) != addressAt(directory, i + 1)) {
        return;
      }
    }
    setDirectoryBits(level, bits - 1);
  }

  private int addressAt(int directory, int index) {
    return Blocks.getInt(
        overflowBlocks.chunk(directory), overflowBlocks.offset(directory) + HEAD + 4 * index);
  }

  /** Frees all blocks, which leaves the table empty. */
  public void freeAll() {
    if (root() != 0) {
      freeBelow(root());
      overflowBlocks.putInt(rootField, 0);
      addPages(-pages());
      overflowBlocks.putLong(rootField + 8, 0);
    }
  }

  private void freeBelow(int address) {
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    if (Blocks.get(a, at) == DIRECTORY) {
      int bits = bits(a, at);
      for (int i = 0; i < 1 << bits; ) {
        int child = addressAt(address, i);
        i += runOf(child, bits);
        freeBelow(child);
      }
      freeDirectory(address);
      return;
    }
    int slots = slots(a, at);
    for (int i = 0; cellSize == 0 && i < cells(a, at); i++) {
      int cell = at + dataStart(slots) + cellOffset(a, at, slots, i);
      long head = Varint.get(a, cell);
      if ((head & 1) != 0) {
        overflowBlocks.free(Blocks.getInt(a, cell + Varint.size(head)), (int) (head >>> 1));
      }
    }
    freePage(address);
  }

  /** The number of consecutive directory entries that refer to the same child. */
  private int runOf(int child, int bits) {
    ByteBuffer a = overflowBlocks.chunk(child);
    int at = overflowBlocks.offset(child);
    return Blocks.get(a, at) == DIRECTORY ? 1 : 1 << bits - bits(a, at);
  }

  // ---- copying

  /** Copies the pages to an empty table with the same hash function. No key is hashed again. */
  void copyTo(HashTable to) {
    assert cellSize == 0 && to.root() == 0;
    if (root() != 0) {
      to.overflowBlocks.putInt(to.rootField, copyBelow(root(), to));
      to.addPages(pages());
      to.overflowBlocks.putLong(to.rootField + 8, size());
    }
  }

  /** Copies a directory or a page with all that it refers to, and returns the copy's address. */
  private int copyBelow(int address, HashTable to) {
    OverflowBlocks blocks = to.overflowBlocks;
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    if (Blocks.get(a, at) == DIRECTORY) {
      int bits = bits(a, at);
      int directory = copyBlock(address, HEAD + (4 << bits), HEAD, blocks);
      for (int i = 0, run; i < 1 << bits; i += run) {
        int child = addressAt(address, i);
        run = runOf(child, bits);
        to.fill(directory, i, run, copyBelow(child, to));
      }
      return directory;
    }
    int slots = slots(a, at);
    int copy = copyBlock(address, blockBytes(a, at), dataStart(slots) + dataBytes(a, at), blocks);
    for (int i = 0, cells = cells(a, at); i < cells; i++) {
      int cell = dataStart(slots) + cellOffset(a, at, slots, i);
      long head = Varint.get(a, at + cell);
      if ((head & 1) != 0) {
        int field = cell + Varint.size(head);
        int length = (int) (head >>> 1);
        int far = copyBlock(Blocks.getInt(a, at + field), length, length, blocks);
        Blocks.putInt(blocks.chunk(copy), blocks.offset(copy) + field, far);
      }
    }
    return copy;
  }

  /** Copies the first {@code used} bytes of a block to a new one, and returns its address. */
  private int copyBlock(int address, int bytes, int used, OverflowBlocks to) {
    int copy = to.allocate(bytes);
    ByteBuffer from = overflowBlocks.chunk(address);
    Buffers.copy(from, overflowBlocks.offset(address), to.chunk(copy), to.offset(copy), used);
    return copy;
  }

  // ---- defragmentation

  /**
   * Defragments the table, using a hash as the position to resume from. See {@link
   * AggregateValue#relocateParts}.
   */
  public boolean relocate(DefragCursor cursor) {
    if (root() == 0) {
      return true;
    }
    do {
      descend(cursor.high);
      for (int level = 0; level < levels; level++) {
        directories[level] =
            overflowBlocks.relocate(directories[level], HEAD + (4 << directoryBits(level)), cursor);
        linkDirectory(level, directories[level]);
      }
      page = overflowBlocks.relocate(page, blockBytes(chunk, base), cursor);
      chunk = overflowBlocks.chunk(page);
      base = overflowBlocks.offset(page);
      link(page, bits(chunk, base));
      relocateFar(cursor);
      cursor.high = depth == 0 ? 0 : (cursor.high >>> -depth) + 1 << -depth;
    } while (cursor.high != 0 && !cursor.pauses());
    return cursor.high == 0;
  }

  /** Relocates the current page's large payloads, which are stored in separate blocks. */
  private void relocateFar(DefragCursor cursor) {
    int slots = slots(chunk, base);
    for (int i = 0; cellSize == 0 && i < cells(chunk, base); i++) {
      int cell = base + dataStart(slots) + cellOffset(chunk, base, slots, i);
      long head = Varint.get(chunk, cell);
      if ((head & 1) != 0) {
        overflowBlocks.relocateAt(chunk, cell + Varint.size(head), (int) (head >>> 1), cursor);
      }
    }
    cursor.step.spend(slots / SLOTS_STEP);
  }

  // ---- iterating

  /** Passes all cells to the visitor, in the order of the pages. */
  void forEach(ElementVisitor visitor) {
    if (root() != 0) {
      forEachBelow(root(), visitor);
    }
  }

  private void forEachBelow(int address, ElementVisitor visitor) {
    ByteBuffer a = overflowBlocks.chunk(address);
    int at = overflowBlocks.offset(address);
    if (Blocks.get(a, at) == DIRECTORY) {
      int bits = bits(a, at);
      for (int i = 0; i < 1 << bits; ) {
        int child = addressAt(address, i);
        forEachBelow(child, visitor);
        i += runOf(child, bits);
      }
      return;
    }
    int slots = slots(a, at);
    int cells = cells(a, at);
    for (int i = 0; i < cells; i++) {
      payload(a, at + dataStart(slots) + cellOffset(a, at, slots, i));
      visitor.visit(payloadChunk, payloadOffset, payloadLength);
    }
  }

  /**
   * Passes cells from a cursor on to the visitor, page by page, until there have been about {@code
   * count}, and returns the next cursor; 0 begins and ends a scan. A cell that exists from start to
   * end is returned exactly once, since the order is that of the hash.
   *
   * <p>A cursor is the first hash of a page with its bits reversed, so it is about as large as the
   * number of pages. Scripts rely on that: Lua's {@code tostring} keeps only 14 digits.
   */
  public long scan(long cursor, long count, ElementVisitor visitor) {
    if (root() == 0) {
      return 0;
    }
    long from = Long.reverse(cursor);
    long shown = 0;
    do {
      descend(from);
      long start = depth == 0 ? 0 : from >>> -depth << -depth;
      int cells = cells(chunk, base);
      for (int i = 0; i < cells; i++) {
        payloadOfSlot(i);
        if (start == from
            || Long.compareUnsigned(hashOf(payloadChunk, payloadOffset, payloadLength), from)
                >= 0) {
          visitor.visit(payloadChunk, payloadOffset, payloadLength);
          shown++;
        }
      }
      from = depth == 0 ? 0 : start + (1L << -depth);
    } while (from != 0 && shown < count);
    return Long.reverse(from);
  }

  /** Points at a random cell, with equal probability; the table must not be empty. */
  public void random(RandomGenerator random) {
    // A random hash selects a page in proportion to its share of all hashes. Accepting it in
    // proportion to its number of cells relative to that share makes all cells equally likely,
    // except on pages above DENSITY_MAX times the average, which a good hash does not produce.
    long size = size();
    double densest = (size / pages() >= SPARSE ? DENSITY_MAX : DENSITY_MAX_SPARSE) * (double) size;
    int tries = 0;
    double density;
    do {
      hash = random.nextLong();
      descend(hash);
      density = Math.scalb((double) cells(chunk, base), depth);
    } while (depth > 0 && ++tries < RANDOM_TRIES && random.nextDouble() * densest >= density);
    while (cells(chunk, base) == 0) {
      hash += 1L << -depth;
      descend(hash);
    }
    slot = random.nextInt(cells(chunk, base));
    payloadOfSlot(slot);
  }
}
