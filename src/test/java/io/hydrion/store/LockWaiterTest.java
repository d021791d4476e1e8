package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.hydrion.store.type.ValueTypes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests waiting for shards that another thread holds. */
class LockWaiterTest {
  private final Keyspace keyspace = new Keyspace(8, 1, 1, ValueTypes.BUILT_IN);
  private final ShardLocks locks = keyspace.locks();
  private final ExecutorService holder = Executors.newSingleThreadExecutor();
  private final LockWaiter waiter = new LockWaiter();
  private final List<String> calls = new ArrayList<>();

  @AfterEach
  void stop() {
    holder.close();
  }

  private void onHolder(Runnable task) {
    CompletableFuture.runAsync(task, holder).join();
  }

  private ShardBusyException miss(long set) {
    return catchThrowableOfType(ShardBusyException.class, () -> locks.lockBriefly(set));
  }

  private ShardBusyException giveWay(long set) {
    return catchThrowableOfType(
        ShardBusyException.class, () -> locks.yieldToWaiters(set, false, null));
  }

  @Test
  void miss_leavesNoShardLocked() {
    onHolder(() -> locks.lock(0b100));
    assertThat(miss(0b111)).isNotNull();
    assertThat(locks.tryLock(0b111)).isFalse();
    assertThat(keyspace.shard(0).isHeld()).isFalse();
    assertThat(keyspace.shard(1).isHeld()).isFalse();
  }

  @Test
  void waiter_isCalledOnce_whenTheLockIsFree() {
    onHolder(() -> locks.lock(1));
    ShardBusyException miss = miss(1);
    waiter.whenFree(miss, () -> calls.add("first"));
    assertThat(calls).isEmpty();
    onHolder(() -> locks.unlock(1));
    waiter.whenFree(miss, () -> calls.add("at once"));
    locks.lock(1);
    locks.unlock(1);
    assertThat(calls).containsExactly("first", "at once");
  }

  @Test
  void newcomer_waitsUntilEarlierWaitersAreDone() {
    onHolder(() -> locks.lock(1));
    waiter.whenFree(miss(1), () -> calls.add("waiter"));
    new LockWaiter().whenFree(giveWay(0b11), () -> calls.add("newcomer"));
    assertThat(giveWay(0b10)).isNull();
    onHolder(() -> locks.unlock(1));
    assertThat(calls).containsExactly("waiter");
    waiter.close();
    assertThat(calls).containsExactly("waiter", "newcomer");
    assertThat(giveWay(1)).isNull();
  }

  @Test
  void waiter_yieldsOnlyToOlderOnes() {
    onHolder(() -> locks.lock(1));
    LockWaiter second = new LockWaiter();
    LockWaiter third = new LockWaiter();
    waiter.whenFree(miss(1), () -> calls.add("first"));
    second.whenFree(giveWay(1), () -> calls.add("second"));
    third.whenFree(miss(1), () -> calls.add("third"));

    waiter.close();

    assertThat(calls).containsExactly("second");
    locks.yieldToWaiters(1, false, second);
    assertThat(giveWay(1)).as("a newcomer yields to the third").isNotNull();
  }

  @Test
  void quickCommand_passesAWaiterOnlyOnce() {
    onHolder(() -> locks.lock(1));
    waiter.whenFree(miss(1), () -> {});
    onHolder(() -> locks.unlock(1));
    locks.yieldToWaiters(1, true, null);
    onHolder(() -> locks.lock(1));

    waiter.whenFree(miss(1), () -> {});
    onHolder(() -> locks.unlock(1));
    new LockWaiter()
        .whenFree(
            catchThrowableOfType(
                ShardBusyException.class, () -> locks.yieldToWaiters(1, true, null)),
            () -> calls.add("quick"));
    assertThat(calls).isEmpty();

    waiter.close();
    assertThat(calls).containsExactly("quick");
  }

  @Test
  void starvingWaiter_keepsItsReservations() {
    for (int i = 0; i < 8; i++) {
      long shard = 1L << i;
      onHolder(() -> locks.lock(shard));
      waiter.whenFree(miss(keyspace.allShards()), () -> calls.add("retry"));
      onHolder(() -> locks.unlock(shard));
    }
    assertThat(giveWay(0b0000_0011)).isNull();
    for (int i = 2; i < 8; i++) {
      assertThat(giveWay(1L << i)).isNotNull();
    }
  }

  @Test
  void restriping_wakesTheWaitersOfTheOldLocks() {
    onHolder(() -> locks.lock(keyspace.allShards()));
    waiter.whenFree(miss(1), () -> calls.add("retry"));
    onHolder(() -> locks.restripe(2));
    assertThat(calls).containsExactly("retry");
  }
}
