package io.hydrion.execution.expiry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ActiveExpiryTest {
  private static final int KEYS = 2000;

  /** The size of the large slot or hash, which one full scan needs over 150 steps for. */
  private static final int MANY = 40_000;

  private static final long HOUR_MILLIS = 3_600_000;

  /** Gives one slot or one hash members that expire after a time. */
  private static void add(TestClient client, boolean areFields, String name, int n, long millis) {
    String[][] commands = new String[n][];
    for (int i = 0; i < n; i++) {
      commands[i] =
          areFields
              ? new String[] {"HSETEX", "{t}", "PX", "" + millis, "FIELDS", "1", name + i, "v"}
              : new String[] {"SET", "{t}" + name + i, "v", "PX", "" + millis};
    }
    client.pipeline(commands);
  }

  private static @Nullable Object size(TestClient client, boolean areFields) {
    return areFields ? client.call("HLEN", "{t}") : client.call("DBSIZE");
  }

  /** Runs a cycle without a time limit, and returns how often it has locked a shard. */
  private static long stepsOfCycle(Engine engine) {
    Keyspace keyspace = engine.context().keyspace();
    Shard shard = keyspace.shardOfSlot(Slots.of(Bytes.of("t"), 0, 1));
    long before = stampOf(shard);
    EngineParts.expiry(engine).run(Long.MAX_VALUE / 2);
    return (stampOf(shard) - before) / 2;
  }

  private static long stampOf(Shard shard) {
    long stamp;
    do {
      stamp = shard.beginOptimisticRead();
    } while (stamp == Shard.NO_STAMP);
    return stamp;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void largeSlotOrHash_isScannedSlowlyOnlyWhileItsExpiriesTrickle(boolean areFields) {
    ManualClock clock = new ManualClock();
    long cycleMillis = areFields ? 100 : 1000;
    try (Engine engine = TestClient.newEngine(clock)) {
      EngineParts.expiry(engine).setPaused(true);
      TestClient client = new TestClient(engine);
      add(client, areFields, "late", MANY, HOUR_MILLIS);
      add(client, areFields, "rare", 1, 1);
      clock.advanceMillis(cycleMillis);
      long stepsOfScan = stepsOfCycle(engine);
      assertThat(size(client, areFields)).isEqualTo((long) MANY);

      // Unpaced, each cycle would scan everything.
      long steps = 0;
      for (int cycle = 0; cycle < 56; cycle++) {
        add(client, areFields, "trickle" + cycle, 1, 1);
        clock.advanceMillis(cycleMillis);
        long ofCycle = stepsOfCycle(engine);
        steps += cycle < 16 ? 0 : ofCycle;
      }
      assertThat(steps).isBetween(4 * stepsOfScan, 7 * stepsOfScan);
      assertThat((Long) size(client, areFields)).isLessThan(MANY + 20);

      clock.advanceMillis(10 * cycleMillis);
      add(client, areFields, "wave", MANY / 4, 1);
      clock.advanceMillis(cycleMillis);
      stepsOfCycle(engine);
      assertThat(size(client, areFields)).isEqualTo((long) MANY);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void catchUp_inTheMiddleOfASlowScan_leavesNothingExpired(boolean areFields) {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      ActiveExpiry expiry = EngineParts.expiry(engine);
      expiry.setPaused(true);
      TestClient client = new TestClient(engine);
      add(client, areFields, "late", MANY, HOUR_MILLIS);
      for (int cycle = 0; cycle < 16; cycle++) {
        add(client, areFields, "trickle" + cycle, 1, 1);
        clock.advanceMillis(2);
        stepsOfCycle(engine);
      }
      assertThat((Long) size(client, areFields)).isGreaterThan(MANY);

      await().until(() -> expiry.catchUp(engine.context().timers()).join());

      assertThat(size(client, areFields)).isEqualTo((long) MANY);
    }
  }

  @Test
  void smallSlots_areAllScannedInOneCycle_howeverFewOfTheirKeysExpire() {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      EngineParts.expiry(engine).setPaused(true);
      TestClient client = new TestClient(engine);
      for (int i = 0; i < KEYS; i++) {
        client.call("SET", "{t}" + i, "v", "PX", i < 5 ? "1" : "" + HOUR_MILLIS);
      }
      clock.advanceMillis(2);
      stepsOfCycle(engine);
      assertThat(client.call("DBSIZE")).isEqualTo(KEYS - 5L);
    }
  }

  @Test
  void smallHashes_areAllSweptInOneCycle_howeverFewOfTheirFieldsExpire() {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      EngineParts.expiry(engine).setPaused(true);
      TestClient client = new TestClient(engine);
      for (int i = 0; i < 100; i++) {
        client.call("HSET", "{t}", "f" + i, "v");
      }
      client.call("HPEXPIRE", "{t}", "1", "FIELDS", "1", "f0");
      for (int i = 0; i < 200; i++) {
        client.call("COPY", "{t}", "{t}" + i);
      }
      clock.advanceMillis(2);
      stepsOfCycle(engine);
      assertThat((String) client.call("INFO", "stats")).contains("expired_subkeys:201\r\n");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void cycle_endsWithTheStepInWhichItIsStopped(boolean suspends) {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      ActiveExpiry expiry = EngineParts.expiry(engine);
      expiry.setPaused(true);
      TestClient client = new TestClient(engine);
      for (int i = 0; i < KEYS; i++) {
        client.call("SET", "k" + i, "v", "PX", "1");
      }
      engine
          .context()
          .keyListeners()
          .add(
              (change, origin) -> {
                if (suspends) {
                  expiry.suspend();
                } else {
                  expiry.setActive(false);
                }
              });
      clock.advanceMillis(2);
      expiry.run(1);
      assertThat((Long) client.call("DBSIZE")).isBetween(KEYS - 200L, KEYS - 1L);
    }
  }
}
