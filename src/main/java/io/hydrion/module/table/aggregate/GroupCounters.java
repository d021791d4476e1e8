package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import java.util.Arrays;

/** A growable array with one long per GROUP BY group. All elements start with the same value. */
final class GroupCounters {
  private static final int FIRST = 64;

  private final Budget memory;
  private final long initial;
  long[] values = {};

  GroupCounters(long initial, Budget memory) {
    this.initial = initial;
    this.memory = memory;
  }

  /** Reserves space for the given number of groups. */
  long[] reserve(int groups) {
    if (groups > values.length) {
      int old = values.length;
      int length = (int) Math.min(Integer.MAX_VALUE - 8L, Math.max(FIRST, groups + groups / 2L));
      memory.reserve(8L * (length - old));
      values = Arrays.copyOf(values, length);
      if (initial != 0) {
        Arrays.fill(values, old, length, initial);
      }
    }
    return values;
  }

  void release() {
    memory.release(8L * values.length);
    values = new long[0];
  }
}
