package io.hydrion.store;

import io.hydrion.store.type.ValueTypes;
import io.hydrion.testing.Nightly;
import org.jetbrains.lincheck.datastructures.BooleanGen;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests optimistic reads of two numbers that writers change together under the shard lock. */
@Tag("lincheck")
@Nightly
public class ShardLockLincheckTest {
  private final Keyspace keyspace = new Keyspace(2, 1, 1, ValueTypes.BUILT_IN);
  private final Shard shard = keyspace.shard(0);
  private int first;
  private int second;

  @Operation
  public int increment() {
    shard.lock();
    shard.lock();
    first++;
    shard.unlock();
    int result = ++second;
    shard.unlock();
    return result;
  }

  @Operation
  public int sum() {
    long stamp = shard.beginOptimisticRead();
    int sum = first + second;
    if (!shard.validate(stamp)) {
      shard.lock();
      sum = first + second;
      shard.unlock();
    }
    return sum;
  }

  /**
   * Writes back a value that was read optimistically, as a reader does with the unchanged bits of a
   * record's header.
   */
  @Operation
  public void touch() {
    long stamp = shard.beginOptimisticRead();
    int seen = first;
    ShardLock lock = shard.lock;
    if (lock.tryLockAt(stamp)) {
      first = seen;
      lock.unlock();
    }
  }

  /**
   * Adds an operation that replaces the shard locks. It relies on a timeout, which never fires
   * under Lincheck's model checking.
   */
  public static class Restriping extends ShardLockLincheckTest {
    @Operation
    public void restripe(@Param(gen = BooleanGen.class) boolean isSplit) {
      super.keyspace.locks().restripe(isSplit ? 2 : 1);
    }
  }

  @Test
  void optimisticReads_inAnyInterleaving() {
    new ModelCheckingOptions()
        .iterations(10)
        .invocationsPerIteration(100)
        .threads(2)
        .actorsPerThread(2)
        .check(ShardLockLincheckTest.class);
  }

  @Test
  void optimisticReads_whileLocksAreReplaced() {
    new StressOptions()
        .iterations(10)
        .invocationsPerIteration(500)
        .threads(3)
        .actorsPerThread(3)
        .check(Restriping.class);
  }
}
