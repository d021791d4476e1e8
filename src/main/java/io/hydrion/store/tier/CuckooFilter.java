package io.hydrion.store.tier;

import io.hydrion.util.CuckooTable;
import it.unimi.dsi.fastutil.HashCommon;
import java.util.ArrayList;
import java.util.List;

/**
 * A multiset of 64-bit hashes with false positives but no false negatives (Fan et al., "Cuckoo
 * Filter: Practically Better Than Bloom", CoNEXT '14). It grows by adding tables, so it never needs
 * the original items. Each table has a false positive rate of 0.012 % when full, and 100 million
 * items take 46 tables. Not thread-safe, but its statistics may be read at any time.
 */
public final class CuckooFilter {
  /*
   * A bucket is a long with four 16-bit fingerprints. An item's two bucket indexes are the low bits
   * of two numbers that are the same for all tables. Items that collide in one table therefore
   * collide in all smaller ones, so removing from the largest table first never causes a false
   * negative.
   */

  private static final int SLOTS = 4;
  private static final int BITS = 16;
  private static final long MASK = (1 << BITS) - 1;
  private static final int BUCKETS_MIN = 256;
  private static final int BUCKETS_MAX = 1 << 20;
  private static final int KICKS_MAX = 250;
  private static final double LOAD_MAX = 0.95;

  private static final class Table extends CuckooTable {
    final long[] buckets;
    int size;

    Table(int length) {
      buckets = new long[length];
    }

    @Override
    protected long bucket(long hash) {
      return hash & buckets.length - 1;
    }

    @Override
    protected long other(long bucket, int fingerprint) {
      return bucket(bucket ^ HashCommon.mix(fingerprint));
    }

    @Override
    protected int find(long bucket, int fingerprint) {
      for (int slot = 0; slot < SLOTS; slot++) {
        if ((buckets[(int) bucket] >>> slot * BITS & MASK) == fingerprint) {
          return slot;
        }
      }
      return -1;
    }

    @Override
    protected int swap(long bucket, int slot, int fingerprint) {
      int old = (int) (buckets[(int) bucket] >>> slot * BITS & MASK);
      buckets[(int) bucket] ^= (long) (old ^ fingerprint) << slot * BITS;
      return old;
    }

    @Override
    protected int victim(long hash, int kick) {
      return (int) (HashCommon.murmurHash3(hash + kick) >>> 62);
    }

    /** Inserts a hash. Returns false, leaving the table unchanged, if there is no space. */
    boolean add(long hash) {
      return offer(hash, fingerprint(hash)) || displace(hash, fingerprint(hash), KICKS_MAX) > 0;
    }
  }

  /** The filter's tables, in ascending order of size. */
  private final List<Table> tables = new ArrayList<>();

  private long capacity;
  private int tableCount;

  private static int fingerprint(long hash) {
    return Math.max(1, (int) (hash >>> Long.SIZE - BITS));
  }

  /** Adds an item, even if the filter already appears to contain it. */
  public void add(long hash) {
    for (Table table : tables.reversed()) {
      if (table.size < LOAD_MAX * SLOTS * table.buckets.length && table.add(hash)) {
        table.size++;
        return;
      }
    }
    // The filter grows by a half or a third, which keeps it below 4 bytes per item.
    int length = Integer.highestOneBit(Math.clamp(capacity / SLOTS / 2, BUCKETS_MIN, BUCKETS_MAX));
    int at = (int) tables.stream().filter(table -> table.buckets.length <= length).count();
    Table table = new Table(length);
    tables.add(at, table);
    count(table, 1);
    table.size = table.add(hash) ? 1 : 0;
  }

  private void count(Table table, int sign) {
    capacity += (long) sign * SLOTS * table.buckets.length;
    tableCount += sign;
  }

  /** Whether the item may be in the filter. False means that it is definitely absent. */
  public boolean mayContain(long hash) {
    int fingerprint = fingerprint(hash);
    for (Table table : tables) {
      if (table.contains(hash, fingerprint)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Removes an item. It must have been added, or a different item with the same fingerprint might
   * be removed.
   */
  public void remove(long hash) {
    int fingerprint = fingerprint(hash);
    for (Table table : tables.reversed()) {
      if (table.remove(hash, fingerprint)) {
        if (--table.size == 0) {
          tables.remove(table);
          count(table, -1);
        }
        return;
      }
    }
    throw new IllegalArgumentException("not in the filter");
  }

  /** The number of items that the filter's tables can hold. */
  public long capacity() {
    return capacity;
  }

  public long bytes() {
    return capacity * BITS / Byte.SIZE;
  }

  /** The expected false positives per million lookups of absent items when the filter is full. */
  public long falsePositivesPerMillion() {
    return 1_000_000L * tableCount * 2 * SLOTS / MASK;
  }
}
