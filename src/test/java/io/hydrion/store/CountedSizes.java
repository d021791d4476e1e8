package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;

/** Compares the histogram of sizes with the values that a keyspace really has. */
public final class CountedSizes {
  private CountedSizes() {}

  /**
   * Checks the value size histogram of each database. The caller must hold the locks of all shards
   * that have keys.
   */
  public static void check(Keyspace keyspace) {
    for (int db = 0; db < keyspace.databases(); db++) {
      long[][] expected = new long[ValueType.values().length][SizeHistogram.BINS - 1];
      for (int i = 0; i < keyspace.shardCount(); i++) {
        count(keyspace.shard(i), db, expected);
      }
      for (ValueType type : ValueType.values()) {
        if (type != ValueType.STREAM) {
          assertThat(keyspace.sizes(db, type)).as(type.text()).isEqualTo(expected[type.ordinal()]);
        }
      }
    }
  }

  private static void count(Shard shard, int database, long[][] into) {
    Partition partition = shard.partition(database);
    if (partition == null || partition.size() == 0) {
      return;
    }
    Entry entry = new Entry();
    for (int slot = shard.firstSlot(); slot < shard.firstSlot() + shard.slots(); slot++) {
      partition
          .scanner()
          .forEach(
              slot,
              entry,
              e -> {
                AggregateValue value = (AggregateValue) partition.valueOf(e);
                long size = value == null ? e.valueLength() : value.size();
                int bin = size == 0 ? 0 : 1 + (int) (Math.log(size) / Math.log(2) + 1e-9);
                into[e.type().ordinal()][bin]++;
              });
    }
  }
}
