package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/**
 * Caches the GROUPBY group for each combination of encoded key values in {@link RowBatches}. Misses
 * are harmless, so both the table size and the probe length are bounded regardless of the input.
 */
final class GroupCache<G> {
  private static final int SLOTS_MIN = 16;
  private static final int PROBES_MAX = 8;
  private static final long BYTES_MAX = 4 << 20;
  private static final long GOLDEN_RATIO = 0x9e3779b97f4a7c15L;

  private final long[][] columns;
  private final AggregateContext context;

  /** The encoded group keys, stored consecutively for each hash table slot. */
  private long[] keys = {};

  private @Nullable Object[] groups = {};
  private int size;

  GroupCache(long[][] columns, AggregateContext context) {
    this.columns = columns;
    this.context = context;
    reset(SLOTS_MIN);
  }

  @SuppressWarnings("unchecked") // the cast is safe: put() stores only values of type G
  @Nullable G get(int row) {
    int slot = slotOf(row);
    return slot < 0 ? null : (G) groups[slot];
  }

  /** Caches a row's group after {@link #get} has missed, unless no free slot is found. */
  void put(int row, G group) {
    if (2 * size >= groups.length && bytesOf(4 * groups.length) <= BYTES_MAX) {
      reset(4 * groups.length);
    }
    int slot = slotOf(row);
    if (slot >= 0) {
      for (int i = 0; i < columns.length; i++) {
        keys[slot * columns.length + i] = columns[i][row];
      }
      groups[slot] = group;
      size++;
    }
  }

  /** Releases the cache's memory. */
  void close() {
    reset(0);
  }

  /**
   * Returns the hash table slot that holds a row's key, or else a free slot. Returns -1 if the
   * probe limit is reached first.
   */
  private int slotOf(int row) {
    long hash = 0;
    for (long[] column : columns) {
      hash = (Long.rotateLeft(hash, Integer.SIZE) + column[row]) * GOLDEN_RATIO;
    }
    int mask = groups.length - 1;
    int first = (int) (hash >>> Long.numberOfLeadingZeros(mask));
    int slot = first;
    while (groups[slot] != null && !matches(slot, row)) {
      slot = (slot + 1) & mask;
      if (slot == ((first + PROBES_MAX) & mask)) {
        return -1;
      }
    }
    return slot;
  }

  private boolean matches(int slot, int row) {
    for (int i = 0; i < columns.length; i++) {
      if (keys[slot * columns.length + i] != columns[i][row]) {
        return false;
      }
    }
    return true;
  }

  private void reset(int slots) {
    context.drop(bytesOf(groups.length));
    context.hold(bytesOf(slots));
    keys = new long[slots * columns.length];
    groups = new Object[slots];
    size = 0;
  }

  private long bytesOf(int slots) {
    return (1L + columns.length) * Long.BYTES * slots;
  }
}
