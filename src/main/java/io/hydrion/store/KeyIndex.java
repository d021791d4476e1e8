package io.hydrion.store;

import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragStep;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import it.unimi.dsi.fastutil.HashCommon;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.nio.ByteBuffer;
import java.util.function.IntPredicate;
import java.util.function.LongConsumer;
import java.util.random.RandomGenerator;

/**
 * The index of a partition's keys: for each slot an open-addressing table of longs, each with the
 * key's 32-bit hash in the upper half and its record's 32-bit address in the lower. Keys themselves
 * are only in the records. Not thread-safe: the shard's lock guards it.
 */
final class KeyIndex {
  /*
   * The hash tables are stored in the partition's arena with the records, so growing thousands of
   * them gives the garbage collector nothing to copy. Each table is described by one long: its
   * address, its element count and the logarithm of its capacity.
   *
   * Each element contains the hash, so resizing reads no records, and a probe reads a record only
   * when all 32 bits match. An element is never 0, since no record has address 0. Removal shifts
   * later elements of the same run back (Knuth, volume 3, section 6.4, algorithm R), so there are
   * no tombstones.
   *
   * With a table per slot, a rehash is short, and migrating, counting or dropping a slot scans one
   * table. The price is one more memory access per key, which prefetching overlaps.
   *
   * With one table per shard and 5 million keys, a rehash would move 400,000 elements instead of
   * 300.
   */
  private static final int LOG_MIN = 2;
  private static final int LOG_MAX = 26;

  /** Leaves one bucket spare: an expiry index has both records of a key that is being replaced. */
  static final int SLOT_KEYS_MAX = (1 << LOG_MAX) / 4 * 3 - 1;

  private static final int LOG_MASK = 0x3f;
  private static final int SIZE_SHIFT = 6;
  private static final int SIZE_MASK = (1 << 26) - 1;

  /**
   * The probe limit for lock-free lookups, which may never find an empty bucket in a table that is
   * being changed.
   */
  private static final int PROBES_MAX = 16;

  /**
   * The base-2 logarithm of the largest hash table capacity for which {@link #homeAddress} can
   * compute the arena address of every bucket.
   */
  private static final int PEEK_LOG_MAX = 16;

  /** How many random buckets to try before falling back to the next occupied one. */
  private static final int RANDOM_TRIES = 32;

  /** The number of adjacent buckets that sampling reads at a time: one cache line. */
  private static final int SAMPLED_PLACES = 8;

  private final Arena arena;
  private final long[] tables;
  private long tableBytes;

  // The slot and scan cursor at which the next sampling of keys resumes.
  private int handSlot;
  private long handCursor;

  KeyIndex(Arena arena, int slots) {
    this.arena = arena;
    tables = new long[slots];
  }

  static long element(int hash, int address) {
    return (long) hash << 32 | address & 0xffffffffL;
  }

  static int address(long element) {
    return (int) element;
  }

  private static int hash(long element) {
    return (int) (element >>> 32);
  }

  static int home(int hash, int mask) {
    return HashCommon.mix(hash) & mask;
  }

  private static int mask(long table) {
    return (1 << (table & LOG_MASK)) - 1;
  }

  private static long get(ByteBuffer chunk, int base, int position) {
    return Blocks.getLong(chunk, base + (position << 3));
  }

  private static void put(ByteBuffer chunk, int base, int position, long element) {
    Blocks.putLong(chunk, base + (position << 3), element);
  }

  /** How many keys a slot has. */
  int size(int slot) {
    return (int) (tables[slot] >>> SIZE_SHIFT) & SIZE_MASK;
  }

  /** The bytes that the hash tables occupy in the arena. */
  long tableBytes() {
    return tableBytes;
  }

  /** Looks up the entry's key and points the entry at its record, or at none. */
  boolean find(int slot, Entry entry) {
    long table = tables[slot];
    if (table != 0) {
      int tableAddress = (int) (table >>> 32);
      ByteBuffer chunk = arena.chunk(tableAddress);
      int base = arena.offset(tableAddress);
      int mask = mask(table);
      int hash = entry.hash;
      int at = home(hash, mask);
      for (long element; (element = get(chunk, base, at)) != 0; at = (at + 1) & mask) {
        if (hash(element) == hash) {
          int address = address(element);
          if (entry.matches(arena.chunk(address), arena.offset(address), address)) {
            entry.position = at;
            return true;
          }
        }
      }
    }
    entry.absent();
    return false;
  }

  /** Looks up a key without holding the lock. See {@link Partition#findOptimistically}. */
  boolean findOptimistically(int slot, Entry entry) {
    entry.absent();
    long table = tables[slot];
    int tableAddress = (int) (table >>> 32);
    ByteBuffer chunk = arena.chunkOrNull(tableAddress);
    if (chunk == null) {
      return table == 0;
    }
    int base = arena.offsetOrAny(tableAddress);
    int mask = mask(table);
    int home = home(entry.hash, mask);
    for (int i = 0; i <= mask; i++) {
      long element = get(chunk, base, home + i & mask);
      if (element == 0) {
        return true;
      } else if (hash(element) == entry.hash) {
        int address = address(element);
        ByteBuffer records = arena.chunkOrNull(address);
        return records != null && entry.matches(records, arena.offsetOrAny(address), address);
      }
    }
    return false;
  }

  /**
   * Returns the address of the first bucket that a lookup of this hash reads, or 0 if the table is
   * missing or too large. Needs no lock.
   */
  int homeAddress(int slot, int hash) {
    long table = tables[slot];
    // Arena addresses count in units of exactly one bucket's size, so a bucket's address is the
    // hash table's address plus the bucket index.
    return table == 0 || (table & LOG_MASK) > PEEK_LOG_MAX
        ? 0
        : (int) (table >>> 32) + home(hash, mask(table));
  }

  /** The element that a lookup of a hash will probably find, determined without the lock, or 0. */
  long peek(int slot, int hash) {
    long table = tables[slot];
    int tableAddress = (int) (table >>> 32);
    ByteBuffer chunk = table == 0 ? null : arena.chunkOrNull(tableAddress);
    if (chunk == null) {
      return 0;
    }
    int base = arena.offsetOrAny(tableAddress);
    int mask = mask(table);
    if (base + (mask + 1 << 3) > chunk.capacity()) {
      return 0;
    }
    int at = home(hash, mask);
    long element = get(chunk, base, at);
    for (int i = 0; i < PROBES_MAX && element != 0 && hash(element) != hash; i++) {
      at = (at + 1) & mask;
      element = get(chunk, base, at);
    }
    return element;
  }

  /** Returns the element at a position in a slot's hash table. */
  long at(int slot, int position) {
    int address = (int) (tables[slot] >>> 32);
    return get(arena.chunk(address), arena.offset(address), position);
  }

  /** Adds an element that is known to be absent, and returns its position in the hash table. */
  int insert(int slot, long element) {
    long table = tables[slot];
    int size = size(slot);
    if (table == 0) {
      resize(slot, LOG_MIN);
    } else if (size + 1 > (mask(table) + 1) / 4 * 3) {
      resize(slot, (int) (table & LOG_MASK) + 1);
    }
    table = tables[slot] + (1L << SIZE_SHIFT);
    tables[slot] = table;
    int address = (int) (table >>> 32);
    return add(arena.chunk(address), arena.offset(address), mask(table), element);
  }

  private static int add(ByteBuffer chunk, int base, int mask, long element) {
    int at = home(hash(element), mask);
    while (get(chunk, base, at) != 0) {
      at = (at + 1) & mask;
    }
    put(chunk, base, at, element);
    return at;
  }

  /** Moves a slot's elements to a table of {@code 1 << log} buckets. */
  private void resize(int slot, int log) {
    assert log <= LOG_MAX;
    long old = tables[slot];
    int address = arena.allocate(8 << log);
    ByteBuffer chunk = arena.chunk(address);
    int base = arena.offset(address);
    Buffers.fill(chunk, base, base + (8 << log), (byte) 0);
    tableBytes += 8L << log;
    int mask = (1 << log) - 1;
    if (old != 0) {
      int oldAddress = (int) (old >>> 32);
      ByteBuffer from = arena.chunk(oldAddress);
      int oldBase = arena.offset(oldAddress);
      for (int i = mask(old); i >= 0; i--) {
        long element = get(from, oldBase, i);
        if (element != 0) {
          add(chunk, base, mask, element);
        }
      }
    }
    tables[slot] = (long) address << 32 | (long) size(slot) << SIZE_SHIFT | log;
    if (old != 0) {
      release(old);
    }
  }

  private void release(long table) {
    int bytes = mask(table) + 1 << 3;
    arena.free((int) (table >>> 32), bytes);
    tableBytes -= bytes;
  }

  /** Moves a slot's table out of a chunk that is being evacuated. */
  void relocate(int slot, DefragStep step) {
    long table = tables[slot];
    if (table != 0) {
      int address = arena.relocate((int) (table >>> 32), mask(table) + 1 << 3, step);
      tables[slot] = (long) address << 32 | table & 0xffffffffL;
    }
  }

  /** Replaces the element at a table position with another that has the same hash. */
  void replace(int slot, int position, long element) {
    int address = (int) (tables[slot] >>> 32);
    put(arena.chunk(address), arena.offset(address), position, element);
  }

  /** Removes the element at a table position, which may move other elements of the slot. */
  void remove(int slot, int position) {
    long table = tables[slot] - (1L << SIZE_SHIFT);
    tables[slot] = table;
    int address = (int) (table >>> 32);
    ByteBuffer chunk = arena.chunk(address);
    int base = arena.offset(address);
    int mask = mask(table);
    int hole = position;
    int at = (hole + 1) & mask;
    for (long element; (element = get(chunk, base, at)) != 0; at = (at + 1) & mask) {
      int distanceFromHome = at - home(hash(element), mask) & mask;
      if (distanceFromHome >= (at - hole & mask)) {
        put(chunk, base, hole, element);
        hole = at;
      }
    }
    put(chunk, base, hole, 0);
    int size = size(slot);
    if (size == 0) {
      tables[slot] = 0;
      release(table);
    } else if (size < (mask + 1) / 8 && mask >= 1 << LOG_MIN) {
      resize(slot, (int) (table & LOG_MASK) - 1);
    }
  }

  /** Returns an element's position in its slot's hash table, or -1 if it is absent. */
  int positionOf(int slot, long element) {
    long table = tables[slot];
    if (table == 0) {
      return -1;
    }
    int address = (int) (table >>> 32);
    ByteBuffer chunk = arena.chunk(address);
    int base = arena.offset(address);
    int mask = mask(table);
    int at = home(hash(element), mask);
    for (long found; (found = get(chunk, base, at)) != 0; at = (at + 1) & mask) {
      if (found == element) {
        return at;
      }
    }
    return -1;
  }

  /**
   * Passes all elements of a slot whose home is the bucket at the cursor to the visitor, and
   * returns the next cursor; 0 ends the scan. The cursor counts with reversed bits, so that every
   * element that exists from start to end is returned at least once, even if the table grows or
   * shrinks meanwhile.
   */
  long scan(int slot, long cursor, LongConsumer visitor) {
    long table = tables[slot];
    if (table == 0) {
      return 0;
    }
    int address = (int) (table >>> 32);
    ByteBuffer chunk = arena.chunk(address);
    int base = arena.offset(address);
    int mask = mask(table);
    int bucket = (int) cursor & mask;
    int at = bucket;
    for (long element; (element = get(chunk, base, at)) != 0; at = (at + 1) & mask) {
      if (home(hash(element), mask) == bucket) {
        visitor.accept(element);
      }
    }
    return next(cursor, mask);
  }

  /** Whether a scan visits the keys with this hash before it reaches the given cursor. */
  static boolean isBefore(int hash, long cursor) {
    return Integer.compareUnsigned(Integer.reverse(home(hash, -1)), Integer.reverse((int) cursor))
        < 0;
  }

  /** Advances a scan cursor to the next bucket of a table with this mask. */
  static long next(long cursor, int mask) {
    return Long.reverse(Long.reverse(cursor | ~(long) mask) + 1);
  }

  /**
   * Like {@link #scan(int, long, LongConsumer)}, but visits the elements that the cursor's bucket
   * would hold if the table had the given mask.
   */
  void scan(int slot, long cursor, int mask, LongConsumer visitor) {
    int bucket = (int) cursor & mask;
    long at = bucket;
    do {
      at =
          scan(
              slot,
              at,
              element -> {
                if (home(hash(element), mask) == bucket) {
                  visitor.accept(element);
                }
              });
    } while (at != 0 && mask(tables[slot]) > mask && (at & mask) == bucket);
  }

  /** Passes all elements of a slot to the visitor; the slot must not change meanwhile. */
  void forEach(int slot, LongConsumer visitor) {
    long table = tables[slot];
    for (int i = table == 0 ? -1 : mask(table); i >= 0; i--) {
      long element = at(slot, i);
      if (element != 0) {
        visitor.accept(element);
      }
    }
  }

  /** The memory per element in a slot's table, in bytes, rounded up. */
  long shareBytes(int slot) {
    int size = size(slot);
    return size == 0 ? 0 : (8L * (mask(tables[slot]) + 1) + size - 1) / size;
  }

  /** A random element of a non-empty slot. */
  long random(int slot, RandomGenerator random) {
    int mask = mask(tables[slot]);
    int at = random.nextInt(mask + 1);
    for (int tries = 0; at(slot, at) == 0 && tries < RANDOM_TRIES; tries++) {
      at = random.nextInt(mask + 1);
    }
    while (at(slot, at) == 0) {
      at = (at + 1) & mask;
    }
    return at(slot, at);
  }

  /** Makes {@link #sample} continue in a slot that the predicate accepts. There must be one. */
  void skipSlotsUntil(IntPredicate isWanted) {
    while (!isWanted.test(handSlot)) {
      handSlot = handSlot + 1 & tables.length - 1;
      handCursor = 0;
    }
  }

  /**
   * Continues a scan that goes round all slots like a clock's hand, until it has filled a list with
   * at least this many elements, and another with their slots. The index must not be empty.
   */
  void sample(int count, IntArrayList slots, LongArrayList elements) {
    int slot = handSlot;
    long cursor = handCursor;
    int found = 0;
    slots.size(count + SAMPLED_PLACES);
    elements.size(count + SAMPLED_PLACES);
    while (found < count) {
      long table = tables[slot];
      int mask = mask(table);
      if (table != 0) {
        ByteBuffer chunk = arena.chunk((int) (table >>> 32));
        int base = arena.offset((int) (table >>> 32));
        int from = (int) cursor * SAMPLED_PLACES & mask;
        for (int at = from; at <= Math.min(from + SAMPLED_PLACES - 1, mask); at++) {
          long element = get(chunk, base, at);
          elements.elements()[found] = element;
          slots.elements()[found] = slot;
          // Count non-empty buckets without an unpredictable branch.
          found += Long.signum(element) & 1;
        }
      }
      cursor = next(cursor, mask / SAMPLED_PLACES);
      slot = cursor == 0 ? slot + 1 & tables.length - 1 : slot;
    }
    slots.size(found);
    elements.size(found);
    handSlot = slot;
    handCursor = cursor;
  }
}
