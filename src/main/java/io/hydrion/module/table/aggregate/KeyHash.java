package io.hydrion.module.table.aggregate;

import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.SeededHash;

/** Assigns group keys to hash partitions, consistently across threads. */
public final class KeyHash {
  private static final long SEED = SeededHash.newSeed();

  private KeyHash() {}

  /** Selects the rows whose keys fall in a partition, and returns their count. */
  public static int select(Vector[] keys, int n, int part, int parts, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += parts == 1 || ((hash(keys, i) >>> 32) * parts) >>> 32 == part ? 1 : 0;
    }
    return found;
  }

  private static long hash(Vector[] keys, int row) {
    // Adjacent values of a single key stay together, so that they remain dense in their partition.
    int ignoredBits = keys.length == 1 ? LongTable.PAGE_BITS : 0;
    long hash = 0;
    for (Vector key : keys) {
      long value =
          key.isNull(row)
              ? 1
              : switch (key.type().storage()) {
                case LONG -> key.longs()[row] >> ignoredBits;
                case DOUBLE -> Doubles.order(key.doubles()[row]);
                case BYTES -> key.hash(row, SEED);
              };
      hash = SeededHash.of(hash ^ value);
    }
    return hash;
  }
}
