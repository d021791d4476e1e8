package io.hydrion.execution.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.Worker;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.Reservation;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests which keys are evicted, and the time limit of one eviction call. */
class EvictionTest {
  private final ManualClock clock = new ManualClock();
  private final Engine engine =
      new Engine(
          new Settings(Config.builder().set("shards-max", "1").build()),
          Commands::all,
          Map.of(),
          clock,
          new SplittableRandom(1));
  private final TestClient client = new TestClient(engine);
  private final Worker worker = engine.backend().newWorker();

  @AfterEach
  void stop() {
    engine.close();
  }

  private void limitToOneByteLess() {
    client.call("CONFIG", "SET", "maxmemory", Long.toString(engine.context().budget().data() - 1));
  }

  @Test
  void keyPersistedAfterSampling_isNotEvictedByAVolatilePolicy() {
    client.call("CONFIG", "SET", "maxmemory-policy", "volatile-ttl");
    for (int i = 0; i < 20; i++) {
      client.call("SET", "k" + i, "x".repeat(1000), "EX", "1000");
    }
    limitToOneByteLess();
    assertThat(EngineParts.eviction(engine).evictToLimit(worker)).isTrue();
    assertThat(client.call("DBSIZE")).isEqualTo(19L);
    client.call("CONFIG", "SET", "maxmemory", "0");
    for (int i = 0; i < 20; i++) {
      client.call("PERSIST", "k" + i);
    }
    limitToOneByteLess();
    assertThat(EngineParts.eviction(engine).evictToLimit(worker)).isFalse();
    assertThat(client.call("DBSIZE")).isEqualTo(19L);
  }

  @Test
  void users_countInTheBudget_andLeaveMostOfItToTheKeys() {
    client.call("CONFIG", "SET", "maxmemory", "20mb");
    String pattern = "~" + "x".repeat(100_000);
    for (int i = 0; i < 40; i++) {
      client.call("ACL", "SETUSER", "u" + i, "on", pattern);
    }
    engine.context().budget().refresh();
    assertThat(engine.context().budget().data()).isBetween(4L << 20, 6L << 20);
    assertThat(client.call("ACL", "SETUSER", "u0", pattern + "y")).asString().contains("OOM");
    assertThat(client.call("ACL", "SETUSER", "u0", "off")).isEqualTo("OK");
    for (int i = 0; i < 40; i++) {
      client.call("ACL", "DELUSER", "u" + i);
    }
    engine.context().budget().refresh();
    assertThat(engine.context().budget().data()).isLessThan(100_000);
  }

  @Test
  void timeLimit_growsWithTheTenacity() {
    assertThat(Eviction.timeLimitNanos(0)).isZero();
    assertThat(Eviction.timeLimitNanos(10)).isEqualTo(500_000);
    assertThat(Eviction.timeLimitNanos(11)).isEqualTo(575_000);
    assertThat(Eviction.timeLimitNanos(100)).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void idleTime_isMeasuredAtEvictionTime() {
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory-samples", "64");
    client.call("SET", "old", "x".repeat(1000));
    clock.advanceMillis(100_000); // the evicting worker's cached time is now stale
    client.call("SET", "new", "x".repeat(1000));
    limitToOneByteLess();
    assertThat(EngineParts.eviction(engine).evictToLimit(worker)).isTrue();
    assertThat(client.call("EXISTS", "old")).isEqualTo(0L);
    assertThat(client.call("EXISTS", "new")).isEqualTo(1L);
  }

  private static void fill(TestClient with, String prefix, int keys) {
    for (int i = 0; i < keys; i++) {
      assertThat(with.call("SET", prefix + i, "x".repeat(1000))).isEqualTo("OK");
    }
  }

  @Test
  void transientMemory_displacesFewKeys_andResidentMemoryCountsInFull() {
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "20mb");
    engine.context().budget().register(Part.QUERIES, () -> 100 << 20);
    engine.context().budget().refresh();
    fill(client, "k", 22_000);
    assertThat(engine.context().keyspace().memory()).isBetween(18L << 20, 20L << 20);
    assertThat(client.call("MEMORY", "STATS").toString())
        .contains("budget.queries, " + (100 << 20));
    engine.context().budget().register(Part.BACKLOG, () -> 10 << 20);
    engine.context().budget().refresh();
    assertThat(EngineParts.eviction(engine).evictToLimit(worker)).isTrue();
    assertThat(engine.context().keyspace().memory()).isBetween(8L << 20, 10L << 20);
  }

  @Test
  void work_displacesNoKeys() {
    MemoryBudget budget = engine.context().budget();
    long before = budget.data();
    try (Reservation query = budget.work().reservation(Part.QUERIES)) {
      query.grow(budget.work().limit() / 2);
      assertThat(budget.used()).isGreaterThanOrEqualTo(before + query.bytes());
      assertThat(budget.data()).isEqualTo(before);
    }
  }

  @Test
  void coldKeysUnderOneHashTag_goBeforeHotKeysElsewhere() {
    try (Engine sharded = TestClient.newEngine(clock)) {
      TestClient other = new TestClient(sharded);
      fill(other, "{cold}", 10_000);
      clock.advanceMillis(100_000);
      fill(other, "hot", 200);
      other.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "11mb");
      fill(other, "{cold}new", 4000);
      assertThat(EngineParts.eviction(sharded).evictedKeys()).isGreaterThan(2000);
      assertThat((List<?>) other.call("KEYS", "hot*")).hasSizeGreaterThan(190);
    }
  }

  @Test
  void shardThatIsHeld_doesNotStopEvictionInOthers() throws Exception {
    try (Engine sharded = TestClient.newEngine(clock)) {
      TestClient other = new TestClient(sharded);
      other.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "5mb");
      fill(other, "k", 4000);
      Shard held = sharded.context().keyspace().shard(0);
      held.lock();
      try {
        CompletableFuture.runAsync(() -> fill(other, "{a}", 3000)).get(60, TimeUnit.SECONDS);
      } finally {
        held.unlock();
      }
      assertThat(EngineParts.eviction(sharded).evictedKeys()).isGreaterThan(1000);
    }
  }

  @Test
  void scripts_mayWriteToAFullCache() {
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "2mb");
    fill(client, "k", 3000);
    String[][] calls = new String[200][];
    for (int i = 0; i < calls.length; i++) {
      calls[i] =
          new String[] {
            "EVAL",
            (i % 2 == 0 ? "" : "#!lua\n") + "return redis.call('SET', KEYS[1], ARGV[1])",
            "1",
            "s" + i,
            "x".repeat(20_000)
          };
    }
    assertThat(client.pipeline(calls)).hasSize(calls.length).containsOnly("OK");
    assertThat(engine.context().keyspace().memory()).isLessThan(2_200_000);
  }

  @Test
  void adaptivePolicy_keepsWhatIsUsedOften_throughAScan() {
    assertThat(
            client.call(
                "CONFIG", "SET", "maxmemory-policy", "allkeys-adaptive", "maxmemory", "2mb"))
        .isEqualTo("OK");
    Stores stores = engine.context().keyspace().stores();
    EvictionPolicy policy = stores.serverPolicy();
    for (int round = 0; round < 10; round++) {
      fill(client, "hot", 100);
      fill(client, round + "cold", 500);
    }
    client.call("CONFIG", "SET", "lfu-log-factor", "5");
    assertThat(stores.serverPolicy()).isSameAs(policy);
    fill(client, "scan", 4000); // twice as many keys as fit in memory
    assertThat((List<?>) client.call("KEYS", "hot*")).hasSizeGreaterThan(80);
    assertThat((Long) client.call("DBSIZE")).isBetween(1000L, 2100L);
    assertThat(stores.overhead()).as("the sketch counts").isGreaterThan(4000);
    assertThat(client.call("OBJECT", "FREQ", "scan3999")).isInstanceOf(Long.class);
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    assertThat(stores.overhead()).isZero();
  }
}
