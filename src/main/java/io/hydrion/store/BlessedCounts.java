package io.hydrion.store;

import org.jspecify.annotations.Nullable;

/**
 * Counts blessed keys by slot, so that eviction and BLESS SCAN can skip the slots that have nothing
 * for them. Guarded by the shard's lock; the totals may be read without it.
 */
final class BlessedCounts {
  /*
   * A blessing is a bit in the key's record, so it reaches snapshots and the disk tier with the
   * record. A set of names would need its own copy-on-write, and would stay in memory for cold
   * keys.
   */

  private final int slots;

  /** Two counts per slot: all blessed keys, and those with an expiry. Null until there is one. */
  private int @Nullable [] bySlot;

  private int all;
  private int expiring;

  BlessedCounts(int slots) {
    this.slots = slots;
  }

  /** Adds (sign 1) or subtracts (sign -1) a record if it is blessed. */
  void count(Entry entry, int sign) {
    if (!entry.isBlessed()) {
      return;
    }
    if (bySlot == null) {
      bySlot = new int[2 * slots];
    }
    all += sign;
    bySlot[index(entry.slot, false)] += sign;
    if (entry.hasExpiry()) {
      expiring += sign;
      bySlot[index(entry.slot, true)] += sign;
    }
  }

  int total(boolean volatileOnly) {
    return volatileOnly ? expiring : all;
  }

  int inSlot(int slot, boolean volatileOnly) {
    return bySlot == null ? 0 : bySlot[index(slot, volatileOnly)];
  }

  private int index(int slot, boolean volatileOnly) {
    return 2 * (slot & slots - 1) + (volatileOnly ? 1 : 0);
  }
}
