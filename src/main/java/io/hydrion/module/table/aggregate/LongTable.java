package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.SeededHash;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;

/** A set of longs, numbered from 0 in insertion order. */
final class LongTable {
  /*
   * While the keys are dense, they index pages of their numbers plus one, so no hashing is needed.
   * Only pages with a key are allocated, because a thread that groups sorted rows sees a few dense
   * stretches of a long range. Otherwise the table uses open addressing and is at most half full.
   * Each slot holds two longs, the key and its number plus one, so that a lookup touches one cache
   * line.
   *
   * The pages may have up to eight entries per key, which is the least memory that the hash slots
   * would use. A small range is always allowed.
   */

  static final int PAGE_BITS = 10;
  private static final int PAGE = 1 << PAGE_BITS;
  private static final int[] EMPTY_PAGE = new int[PAGE];

  private static final int DIRECT_SMALL = 1 << 16;
  private static final int DIRECT_PER_KEY = 8;

  /** The maximum number of entries in all pages. */
  private static final int DIRECT_MAX = 1 << 28;

  /** This many pages are allowed for any number of keys, if there are no long gaps. */
  private static final int FEW_PAGES = 16;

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

  /** The pages, after an empty one that stands for all those without a key. */
  private int[] entries = EMPTY_PAGE;

  /** Where each page of the keys' range starts in {@link #entries}. */
  private int[] pages = {};

  private long firstPage;
  private int pageCount;

  private long[] slots = {};
  private int shift;

  LongTable(Budget memory) {
    this.memory = memory;
  }

  int size() {
    return size;
  }

  /** Looks up the ID of each key, assigning new IDs to new keys. */
  void add(long[] keys, int n, int[] numbers) {
    if (!isDirect && !hasRoom(n) && isDense()) {
      indexAll();
    }
    if (isDirect && !addDirect(keys, n, numbers)) {
      hashAll();
    }
    if (!isDirect) {
      reserve(n);
      addHashed(keys, n, numbers);
    }
  }

  /** Looks up the IDs of keys; -1 means that a key is absent. */
  void find(long[] keys, int n, int[] numbers) {
    if (isDirect) {
      findDirect(keys, n, numbers);
    } else {
      findHashed(keys, n, numbers);
    }
  }

  /** Returns false at the first key that would make the pages too sparse. */
  private boolean addDirect(long[] keys, int n, int[] numbers) {
    return findDirect(keys, n, numbers) || addMissing(keys, n, numbers);
  }

  private boolean addMissing(long[] keys, int n, int[] numbers) {
    for (int i = 0; i < n; i++) {
      if (numbers[i] >= 0) {
        continue;
      }
      int at = indexOf(keys[i]);
      if (entries[at] == 0) {
        include(keys[i]);
        if (at < PAGE) {
          if (!mayAddPage()) {
            return false;
          }
          at += addPage(keys[i]);
        }
        entries[at] = ++size;
      }
      numbers[i] = entries[at] - 1;
    }
    return true;
  }

  /** Returns whether all keys were found. */
  private boolean findDirect(long[] keys, int n, int[] numbers) {
    for (int i = 0; i < n; i++) {
      numbers[i] = indexOf(keys[i]);
    }
    // This loop is kept short, so that the CPU overlaps many of its cache misses.
    int any = 0;
    for (int i = 0; i < n; i++) {
      numbers[i] = entries[numbers[i]] - 1;
      any |= numbers[i];
    }
    return any >= 0;
  }

  private int indexOf(long key) {
    long page = (key >> PAGE_BITS) - firstPage;
    return (page >= 0 && page < pages.length ? pages[(int) page] : 0) + ((int) key & (PAGE - 1));
  }

  private void include(long key) {
    low = Math.min(low, key);
    high = Math.max(high, key);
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
        include(key);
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

  /** Whether the whole range of the keys may have pages. */
  private boolean isDense() {
    long range = high - low + 1;
    return range > 0 && range <= Math.clamp((long) DIRECT_PER_KEY * size, DIRECT_SMALL, DIRECT_MAX);
  }

  private boolean mayAddPage() {
    long pagesMax = Math.clamp((long) DIRECT_PER_KEY * size / PAGE, FEW_PAGES, DIRECT_MAX / PAGE);
    return isDense() || (pageCount < pagesMax && pagesInRange() <= Math.max(PAGE, size));
  }

  private long pagesInRange() {
    return (high >> PAGE_BITS) - (low >> PAGE_BITS) + 1;
  }

  /** Adds the page of a key, and returns where it starts. */
  private int addPage(long key) {
    long number = key >> PAGE_BITS;
    if (number < firstPage || number - firstPage >= pages.length) {
      widen();
    }
    int start = (pageCount + 1) * PAGE;
    if (start == entries.length) {
      reservePages(2 * pageCount + 1);
    }
    pageCount++;
    pages[(int) (number - firstPage)] = start;
    return start;
  }

  private void reservePages(int count) {
    int length = (count + 1) * PAGE;
    memory.reserve(4L * (length - entries.length));
    entries = Arrays.copyOf(entries, length);
  }

  /** Covers all keys, with spare room on both sides, so that sequential keys rarely need more. */
  private void widen() {
    int needed = (int) pagesInRange();
    long first = (low >> PAGE_BITS) - needed / 2;
    memory.reserve(4L * (2L * needed - pages.length));
    int[] wider = new int[2 * needed];
    for (int i = 0; i < pages.length; i++) {
      if (pages[i] != 0) {
        wider[(int) (firstPage + i - first)] = pages[i];
      }
    }
    pages = wider;
    firstPage = first;
  }

  private void hashAll() {
    isDirect = false;
    allocate(Math.clamp(4L * Integer.highestOneBit(size), FIRST_SLOTS, SLOTS_MAX));
    for (int i = 0; i < pages.length; i++) {
      for (int at = 0; pages[i] != 0 && at < PAGE; at++) {
        if (entries[pages[i] + at] != 0) {
          put(((firstPage + i) << PAGE_BITS) + at, entries[pages[i] + at]);
        }
      }
    }
    releasePages();
  }

  private void indexAll() {
    isDirect = true;
    reservePages((int) pagesInRange());
    for (int i = 0; i < slots.length; i += 2) {
      if (slots[i + 1] != 0) {
        int at = indexOf(slots[i]);
        at += at < PAGE ? addPage(slots[i]) : 0;
        entries[at] = (int) slots[i + 1];
      }
    }
    memory.release(8L * slots.length);
    slots = new long[0];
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

  private boolean hasRoom(int more) {
    return 2L * (size + more) <= slots.length / 2;
  }

  /** Makes the hash table large enough for more keys. */
  private void reserve(int more) {
    if (hasRoom(more)) {
      return;
    }
    long[] old = slots;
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
    memory.release(8L * old.length);
  }

  private void releasePages() {
    memory.release(4L * (entries.length - PAGE) + 4L * pages.length);
    entries = EMPTY_PAGE;
    pages = new int[0];
    pageCount = 0;
  }

  void release() {
    releasePages();
    memory.release(8L * slots.length);
    slots = new long[0];
  }
}
