package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.SeededHash;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** A set of longs, numbered from 0 in insertion order. */
public final class LongTable {
  /*
   * While the keys are dense, the array `direct` has an entry for each possible key, so no hashing
   * is needed. Otherwise the table uses open addressing and is at most half full. Each slot holds
   * two longs, the key and its number plus one, so that a lookup touches one cache line.
   *
   * The array may have up to eight entries per key, which is the least memory that the hash slots
   * would use. A small array is always allowed.
   */
  private static final int DIRECT_SMALL = 1 << 16;

  public static final int DIRECT_PER_KEY = 8;

  /** The maximum length of the direct-indexed array used for dense keys. */
  private static final int DIRECT_MAX = 1 << 28;

  /**
   * The maximum number of bits in the key presence bitmap: 2 MiB, so that it stays in the CPU
   * cache.
   */
  private static final int BITS_MAX = 1 << 24;

  private static final int FIRST_SLOTS = 1 << 10;

  /**
   * The maximum number of hash slots. It is bounded by Java's array length limit, as each slot
   * takes two longs.
   */
  private static final int SLOTS_MAX = 1 << 29;

  private final Budget memory;
  private final long factor = SeededHash.of(ThreadLocalRandom.current().nextLong()) | 1;
  private int size;
  private long low = Long.MAX_VALUE;
  private long high = Long.MIN_VALUE;

  private boolean isDirect = true;
  private int[] direct = {};
  private long base;

  /** Whether each key's ID is simply its offset from the smallest key. */
  private boolean isArranged;

  private long[] slots = {};
  private int shift;

  /**
   * A presence bitmap over the key range, which avoids probing the hash table for absent keys.
   * Empty if unused.
   */
  private long[] present = {};

  LongTable(Budget memory) {
    this.memory = memory;
  }

  int size() {
    return size;
  }

  /** Looks up the ID of each key, assigning new IDs to new keys. */
  void add(long[] keys, int n, int[] numbers) {
    long least = Long.MAX_VALUE;
    long most = Long.MIN_VALUE;
    for (int i = 0; i < n; i++) {
      least = Math.min(least, keys[i]);
      most = Math.max(most, keys[i]);
    }
    if (least < low || most > high) {
      low = Math.min(least, low);
      high = Math.max(most, high);
      if (isDirect) {
        widen();
      }
    }
    if (isDirect) {
      addDirect(keys, n, numbers);
    } else {
      reserve(n);
      if (isDirect) {
        addDirect(keys, n, numbers);
      } else {
        addHashed(keys, n, numbers);
      }
    }
  }

  /** Looks up the IDs of keys; -1 means that a key is absent. */
  void find(long[] keys, int n, int[] numbers) {
    if (isArranged) {
      findArranged(keys, n, numbers);
    } else if (isDirect) {
      findDirect(keys, n, numbers);
    } else if (present.length > 0) {
      findPresent(keys, n, numbers);
    } else {
      findHashed(keys, n, numbers);
    }
  }

  /**
   * Renumbers the keys in ascending order if they form a contiguous range, so that lookups need no
   * table. No key may be added afterwards.
   *
   * @return the old numbers in the order of the new ones, or null if the range has gaps
   */
  int @Nullable [] arrange() {
    if (!isDirect || high - low + 1 != size) {
      return null;
    }
    memory.reserve(4L * size);
    int[] old = new int[size];
    for (int i = 0; i < size; i++) {
      old[i] = direct[(int) (low + i - base)] - 1;
    }
    memory.release(4L * direct.length);
    direct = new int[0];
    isArranged = true;
    return old;
  }

  /**
   * Builds a presence bitmap to speed up lookups that mostly miss. No key may be added afterwards.
   */
  void seal() {
    if (isDirect || Long.compareUnsigned(high - low, BITS_MAX) >= 0) {
      return;
    }
    int words = (int) (high - low) / Long.SIZE + 1;
    memory.reserve(8L * words);
    present = new long[words];
    for (int i = 0; i < slots.length; i += 2) {
      if (slots[i + 1] != 0) {
        int at = (int) (slots[i] - low);
        present[at >>> 6] |= 1L << at;
      }
    }
  }

  private void findPresent(long[] keys, int n, int[] numbers) {
    long[] bits = present;
    long first = low;
    for (int i = 0; i < n; i++) {
      long at = keys[i] - first;
      boolean isPresent = at >>> 6 < bits.length && (bits[(int) (at >>> 6)] >>> at & 1) != 0;
      numbers[i] = isPresent ? findHashed(keys[i]) : -1;
    }
  }

  private void findArranged(long[] keys, int n, int[] numbers) {
    long first = low;
    int end = size;
    for (int i = 0; i < n; i++) {
      long at = keys[i] - first;
      numbers[i] = at >= 0 && at < end ? (int) at : -1;
    }
  }

  private void addDirect(long[] keys, int n, int[] numbers) {
    int[] places = direct;
    long first = base;
    for (int i = 0; i < n; i++) {
      int at = (int) (keys[i] - first);
      int number = places[at];
      if (number == 0) {
        number = ++size;
        places[at] = number;
      }
      numbers[i] = number - 1;
    }
  }

  private void findDirect(long[] keys, int n, int[] numbers) {
    int[] places = direct;
    long first = base;
    for (int i = 0; i < n; i++) {
      long at = keys[i] - first;
      numbers[i] = at >= 0 && at < places.length ? places[(int) at] - 1 : -1;
    }
  }

  private void addHashed(long[] keys, int n, int[] numbers) {
    long[] table = slots;
    int mask = table.length / 2 - 1;
    for (int i = 0; i < n; i++) {
      long key = keys[i];
      int slot = hash(key);
      while (table[2 * slot + 1] != 0 && table[2 * slot] != key) {
        slot = (slot + 1) & mask;
      }
      if (table[2 * slot + 1] == 0) {
        table[2 * slot] = key;
        table[2 * slot + 1] = ++size;
      }
      numbers[i] = (int) table[2 * slot + 1] - 1;
    }
  }

  private void findHashed(long[] keys, int n, int[] numbers) {
    for (int i = 0; i < n; i++) {
      numbers[i] = keys[i] < low ? -1 : findHashed(keys[i]);
    }
  }

  private int findHashed(long key) {
    long[] table = slots;
    int mask = table.length / 2 - 1;
    int slot = hash(key);
    while (table[2 * slot + 1] != 0 && table[2 * slot] != key) {
      slot = (slot + 1) & mask;
    }
    return (int) table[2 * slot + 1] - 1;
  }

  private int hash(long key) {
    return (int) (((key ^ key >>> 32) * factor) >>> shift);
  }

  /**
   * Returns the length that a direct-indexed array would need to cover all keys, or -1 if the keys
   * are too sparse.
   */
  private long range() {
    long range = high - low + 1;
    long allowed = Math.max(DIRECT_SMALL, (long) DIRECT_PER_KEY * size);
    return range > 0 && range <= Math.min(allowed, DIRECT_MAX) ? range : -1;
  }

  /**
   * Grows the direct-indexed array to cover all keys, or switches to hashing if they are too
   * sparse.
   */
  private void widen() {
    long range = range();
    if (range < 0) {
      hashAll();
      return;
    }
    if (low >= base && high - base < direct.length) {
      return;
    }
    growDirect(range);
  }

  /**
   * Grows the direct-indexed array with spare capacity on both sides, so that sequential keys
   * rarely force it to grow again.
   */
  private void growDirect(long range) {
    long length = Math.min(2 * range, DIRECT_MAX);
    long first = low - (length - range) / 2;
    first = first > low ? Long.MIN_VALUE : first;
    memory.reserve(4 * length);
    int[] wider = new int[(int) length];
    for (int i = 0; i < direct.length; i++) {
      if (direct[i] != 0) {
        wider[(int) (base + i - first)] = direct[i];
      }
    }
    memory.release(4L * direct.length);
    direct = wider;
    base = first;
  }

  private void hashAll() {
    int[] numbers = direct;
    isDirect = false;
    direct = new int[0];
    allocate(Math.max(FIRST_SLOTS, Integer.highestOneBit(Math.max(1, size)) * 4));
    for (int i = 0; i < numbers.length; i++) {
      if (numbers[i] != 0) {
        put(base + i, numbers[i]);
      }
    }
    memory.release(4L * numbers.length);
  }

  private void allocate(int count) {
    memory.reserve(16L * count);
    slots = new long[2 * count];
    shift = 64 - Integer.numberOfTrailingZeros(count);
  }

  private void put(long key, long number) {
    int mask = slots.length / 2 - 1;
    int slot = hash(key);
    while (slots[2 * slot + 1] != 0) {
      slot = (slot + 1) & mask;
    }
    slots[2 * slot] = key;
    slots[2 * slot + 1] = number;
  }

  /**
   * Makes the hash table large enough for more keys, or switches to a direct-indexed array if the
   * keys have become dense.
   */
  private void reserve(int more) {
    if (2L * (size + more) <= slots.length / 2) {
      return;
    }
    long[] old = slots;
    long range = range();
    if (range > 0) {
      isDirect = true;
      slots = new long[0];
      growDirect(range);
      for (int i = 0; i < old.length; i += 2) {
        if (old[i + 1] != 0) {
          direct[(int) (old[i] - base)] = (int) old[i + 1];
        }
      }
    } else {
      int count = old.length;
      while (2L * (size + more) > count && count < SLOTS_MAX) {
        count *= 2;
      }
      if (old.length / 2 >= SLOTS_MAX) {
        throw NoMemoryException.forWork("a query can't have more than 2^28 groups or join keys");
      }
      allocate(count);
      for (int i = 0; i < old.length; i += 2) {
        if (old[i + 1] != 0) {
          put(old[i], old[i + 1]);
        }
      }
    }
    memory.release(8L * old.length);
  }

  void release() {
    memory.release(8L * slots.length + 4L * direct.length + 8L * present.length);
    present = new long[0];
    slots = new long[0];
    direct = new int[0];
  }
}
