package io.hydrion.persistence.snapshot;

import io.hydrion.config.Settings;
import io.hydrion.persistence.rdb.ValueBuilder;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.SplittableRandom;

/** The keys for {@link SnapshotWarmUp}: some of each type. Not thread-safe. */
final class WarmUpKeys implements AggregateValue.Owner {
  private static final int STRINGS = 4_000;
  private static final int COLLECTIONS = 600;
  private static final int ELEMENTS = 8;

  private static final int VALUES = 64;
  private static final int VALUE_BYTES = 64;
  private static final int LONG_VALUE_BYTES = 500;

  private final Keyspace keyspace = new Keyspace(1, 1, 0, ValueTypes.BUILT_IN);
  private final Shard shard = keyspace.shard(0);
  private final Partition partition;
  private final Settings limits;
  private final Entry current = new Entry();
  private final byte[] key = new byte[Long.BYTES];
  private final byte[][] values = new byte[VALUES][];
  private final RdbString element = new RdbString();
  private final ValueBuilder builder;

  WarmUpKeys(Settings limits) {
    this.limits = limits;
    SplittableRandom random = new SplittableRandom(VALUES);
    for (int i = 0; i < VALUES; i++) {
      values[i] = value(random, i);
    }
    shard.lock();
    try {
      partition = shard.partitionForWrite(0);
      builder = new ValueBuilder(this, partition, current);
    } finally {
      shard.unlock();
    }
  }

  Keyspace keyspace() {
    return keyspace;
  }

  /** How many keys there are. */
  static int count() {
    return STRINGS + COLLECTIONS;
  }

  /** Values of strings. */
  byte[][] values() {
    return values;
  }

  /** Typical values: numbers, compressible text, and incompressible bytes. */
  private static byte[] value(SplittableRandom random, int i) {
    int most = i % 3 == 0 ? LONG_VALUE_BYTES : VALUE_BYTES;
    byte[] value = new byte[i % 2 == 0 ? VALUE_BYTES : random.nextInt(most)];
    switch (i % 4) {
      case 0 -> random.nextBytes(value);
      case 1 -> {
        return Bytes.of(Long.toString(random.nextLong() >> random.nextInt(Long.SIZE)));
      }
      case 2 -> Arrays.fill(value, (byte) 'x');
      default -> {
        for (int at = 0; at < value.length; at++) {
          value[at] = (byte) ('a' + random.nextInt(at % 16 + 1));
        }
      }
    }
    return value;
  }

  /** Stores all keys, or replaces one part of them. */
  void change(int part) {
    for (int i = 0; i < STRINGS / part; i++) {
      changeString(i);
    }
    for (int i = 0; i < COLLECTIONS / part; i++) {
      changeCollection(i);
    }
  }

  /** Points at a key that is about to be changed; its shard is locked. */
  private void find(int number) {
    Bytes.putInt(key, 0, number);
    partition.find(current.key(key, 0, key.length, keyspace.seed()));
    partition.beforeChange(current);
  }

  private void changeString(int i) {
    byte[] value = values[i % VALUES];
    int n = value.length;
    shard.lock();
    try {
      find(i);
      partition.store(current, ValueType.STRING, Encoding.RAW, n, Partition.NEVER, 0, false);
      Buffers.copy(value, 0, current.bytes(), current.valueOffset(), n);
    } finally {
      shard.unlock();
    }
  }

  private void changeCollection(int i) {
    shard.lock();
    try {
      find(STRINGS + i);
      if (current.exists()) {
        partition.delete(current);
        partition.find(current);
      }
      builder.open(partition);
      for (int j = 0; j < ELEMENTS; j++) {
        element.set(j * j);
        switch (i % 4) {
          case 0 -> builder.listElement(element);
          case 1 -> builder.setMember(element);
          case 2 -> builder.sortedSetMember(element, j);
          default -> builder.hashField(element, element, Partition.NEVER);
        }
      }
    } finally {
      shard.unlock();
    }
  }

  @Override
  public void store(Entry entry, ValueType type, Encoding encoding, int n) {
    partition.store(entry, type, encoding, n, Partition.NEVER, 0, true);
  }

  @Override
  public Settings limits() {
    return limits;
  }
}
