package io.hydrion.store;

import io.hydrion.store.type.ValueTypes;
import io.hydrion.testing.Nightly;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.List;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.ManagedStrategyGuarantee;
import org.jetbrains.lincheck.datastructures.ManagedStrategyGuaranteeKt;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Options;
import org.jetbrains.lincheck.datastructures.Param;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Uses Lincheck to compare commands that lock overlapping sets of shards with a sequential array of
 * numbers.
 */
@Tag("lincheck")
@Nightly
@Param(name = "key", gen = IntGen.class, conf = "0:2")
@Param(name = "from", gen = IntGen.class, conf = "0:2")
@Param(name = "to", gen = IntGen.class, conf = "0:2")
@Param(name = "value", gen = IntGen.class, conf = "-1:2")
public class KeyspaceLincheckTest {
  private static final int SHARDS = 4;
  private static final int KEYS = 3;
  private static final byte[][] NAMES = namesInDifferentShards();

  private static byte[][] namesInDifferentShards() {
    Keyspace keyspace = new Keyspace(SHARDS, 1, 1, ValueTypes.BUILT_IN);
    byte[][] names = new byte[KEYS][];
    long taken = 0;
    for (int i = 0, n = 0; n < KEYS; i++) {
      byte[] name = Bytes.of("key" + i);
      long bit = 1L << keyspace.shardIndexOfSlot(new Entry().key(name, 0, name.length, 1).slot());
      if ((taken & bit) == 0) {
        taken |= bit;
        names[n++] = name;
      }
    }
    return names;
  }

  final Keyspace keyspace = new Keyspace(SHARDS, 1, 1, ValueTypes.BUILT_IN);

  long shardSet(int... keys) {
    long set = 0;
    for (int key : keys) {
      set |= 1L << keyspace.shardIndexOfSlot(entry(key).slot());
    }
    return set;
  }

  private Entry entry(int key) {
    return new Entry().key(NAMES[key], 0, NAMES[key].length, keyspace.seed());
  }

  long read(int key) {
    Entry entry = entry(key);
    Partition partition = keyspace.shardOfSlot(entry.slot()).partition(0);
    if (partition == null || !partition.find(entry)) {
      return 0;
    }
    return Buffers.parseLong(entry.bytes(), entry.valueOffset(), entry.valueLength());
  }

  void write(int key, long value) {
    Entry entry = entry(key);
    Partition partition = keyspace.shardOfSlot(entry.slot()).partitionForWrite(0);
    boolean found = partition.find(entry);
    if (value == 0) {
      if (found) {
        partition.delete(entry);
      }
      return;
    }
    int n = Bytes.decimalLength(value);
    partition.store(entry, ValueType.STRING, Encoding.INT, n, Partition.NEVER, 0, false);
    Buffers.putDecimal(entry.bytes(), entry.valueOffset(), value);
  }

  @Operation
  public long add(int key, int value) {
    long set = shardSet(key);
    keyspace.locks().lock(set);
    try {
      write(key, read(key) + value);
      return read(key);
    } finally {
      keyspace.locks().unlock(set);
    }
  }

  /**
   * Transfers one unit between two keys. Concurrent transfers in opposite directions would deadlock
   * without lock ordering.
   */
  @Operation
  public void move(int from, int to) {
    long set = shardSet(from, to);
    keyspace.locks().lock(set);
    try {
      write(from, read(from) - 1);
      write(to, read(to) + 1);
    } finally {
      keyspace.locks().unlock(set);
    }
  }

  @Operation
  public List<Long> all() {
    long set = keyspace.allShards();
    keyspace.locks().lock(set);
    try {
      return List.of(read(0), read(1), read(2));
    } finally {
      keyspace.locks().unlock(set);
    }
  }

  /** Adds an operation that concurrently changes the number of shard locks. */
  public static class Restriping extends KeyspaceLincheckTest {
    @Operation
    public void restripe(int key) {
      keyspace.locks().restripe(1 + key);
    }
  }

  /** The sequential specification: a plain array of numbers. */
  public static class Numbers {
    private final long[] values = new long[KEYS];

    public long add(int key, int value) {
      return values[key] += value;
    }

    public void move(int from, int to) {
      values[from]--;
      values[to]++;
    }

    public void moveFurther(int from, int to) {
      move(from, to);
    }

    public void restripe(int key) {}

    public List<Long> all() {
      return Arrays.stream(values).boxed().toList();
    }
  }

  private static <O extends Options<O, ?>> O sized(O options, int iterations, int invocations) {
    return options
        .iterations(iterations)
        .invocationsPerIteration(invocations)
        .threads(3)
        .actorsPerThread(2)
        .actorsBefore(1)
        .actorsAfter(1)
        .sequentialSpecification(Numbers.class);
  }

  @Test
  void overlappingLocks_inAnyInterleaving() {
    // Ignore the methods of Bytes, because Lincheck 3.7 fails on their byte array views. They read
    // no shared data.
    ManagedStrategyGuarantee bytes =
        ManagedStrategyGuaranteeKt.forClasses(Bytes.class.getName()).allMethods().ignore();
    sized(new ModelCheckingOptions().addGuarantee(bytes), 5, 50).check(KeyspaceLincheckTest.class);
  }

  @Test
  void overlappingLocks_underStress() {
    sized(new StressOptions(), 10, 300).check(KeyspaceLincheckTest.class);
  }

  @Test
  void locksThatAreReplaced_underStress() {
    sized(new StressOptions(), 10, 300).check(Restriping.class);
  }
}
