package io.hydrion.store;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.memory.Fragmentation;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * The base class for randomized tests of value types. It provides a locked partition, a key and a
 * seeded random source.
 */
public abstract class ModelTest implements AggregateValue.Owner {
  public final Keyspace keyspace = new Keyspace(1, 2, 42, ValueTypes.BUILT_IN);
  public final Shard shard = keyspace.shard(0);
  public Partition partition;
  public final Entry entry = new Entry();
  public byte[] key = Bytes.of("k");
  public Settings limits = new Settings(Config.defaults());
  public Random random = new Random(TestSeed.get());

  /**
   * The average number of lookups per defragmentation step. One step costs as much as fifty
   * lookups.
   */
  public int lookUpsPerStep = 8;

  @BeforeEach
  void lock() {
    long seed = TestSeed.get();
    random = new Random(seed);
    keyspace.slabs().setZeroing(random.nextBoolean());
    shard.lock();
    partition = shard.partitionForWrite(0);
  }

  @AfterEach
  void unlock() {
    shard.unlock();
    keyspace.slabs().setZeroing(false);
  }

  @Override
  public void store(Entry entry, ValueType type, Encoding encoding, int n) {
    partition.store(
        entry, type, encoding, n, entry.exists() ? entry.expireAt() : Partition.NEVER, 0, true);
  }

  @Override
  public Settings limits() {
    return limits;
  }

  /**
   * Looks up a key, often after a defragmentation step, since data may move whenever the shard lock
   * is free.
   */
  public void findAfterDefragmenting(Entry entry, ByteBuffer name) {
    if (random.nextInt(lookUpsPerStep) == 0) {
      keyspace.defragmenter().request(Fragmentation.Effort.EVERYTHING);
      keyspace.defragmenter().step(1 + random.nextInt(200));
    }
    partition.find(entry.key(name.array(), 0, name.capacity(), keyspace.seed()));
  }
}
