package io.hydrion.store.tier;

import io.hydrion.util.CuckooTable;
import it.unimi.dsi.fastutil.HashCommon;
import java.util.ArrayList;
import java.util.List;

/**
 * A multiset of 64-bit hashes that may err only by saying yes (Fan et al., "Cuckoo Filter:
 * Practically Better Than Bloom", CoNEXT '14). It grows without knowing its items, by adding
 * tables: each has a false positive rate of 0.012 % when full, and 100 million items take 46. Not
 * thread-safe; its figures may be read at any time.
 */
public final class CuckooFilter {
  /*
   * A bucket is a long with four fingerprints of 16 bits. An item's two buckets in a table are the
   * low bits of two numbers that are the same for all tables. So items that look alike in one table
   * also do in all smaller ones, and a removal that begins with the largest leaves a match for each.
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

    /** Changes nothing if it fails. */
    boolean add(long hash) {
      return offer(hash, fingerprint(hash)) || displace(hash, fingerprint(hash), KICKS_MAX) > 0;
    }
  }

  /** By ascending size. */
  private final List<Table> tables = new ArrayList<>();

  private long capacity;
  private int tableCount;

  private static int fingerprint(long hash) {
    return Math.max(1, (int) (hash >>> Long.SIZE - BITS));
  }

  /** Adds an item, also if it seems to be there. */
  public void add(long hash) {
    for (Table table : tables.reversed()) {
      if (table.size < LOAD_MAX * SLOTS * table.buckets.length && table.add(hash)) {
        table.size++;
        return;
      }
    }
    // It grows by a half or a third, which keeps an item below 4 bytes.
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

  /** False only if the item is not there. */
  public boolean mayContain(long hash) {
    int fingerprint = fingerprint(hash);
    for (Table table : tables) {
      if (table.contains(hash, fingerprint)) {
        return true;
      }
    }
    return false;
  }

  /** Removes an item, which must have been added: another might be removed in its place. */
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

  /** How many items its tables have places for. */
  public long capacity() {
    return capacity;
  }

  public long bytes() {
    return capacity * BITS / Byte.SIZE;
  }

  /** How many of a million other items it would take for its own if it were full. */
  public long falsePositivesPerMillion() {
    return 1_000_000L * tableCount * 2 * SLOTS / MASK;
  }
}
