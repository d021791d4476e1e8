package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.Fragmentation;
import io.hydrion.memory.NativeMemory;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests lock-free reads while other threads free, move and reuse the memory. With assertions
 * enabled, freed memory is overwritten with garbage.
 */
class OptimisticReaderTest {
  private static final int PAIRS = 6;

  private final ManualClock clock = new ManualClock();

  @Test
  void getAndMget_takeNoLock_andStillCountAndTouch() {
    try (Engine engine = TestClient.newEngine(clock)) {
      TestClient client = new TestClient(engine);
      client.call("SET", "k", "v");
      clock.advanceMillis(5000);
      Keyspace keyspace = engine.context().keyspace();
      Shard shard = keyspace.shardOfSlot(Slots.of(Bytes.of("k"), 0, 1));
      synchronized (keyspace.defragmenter()) { // keeps the defragmenter from locking the shard
        long stamp = shard.beginOptimisticRead();
        assertThat(client.call("GET", "k")).isEqualTo("v");
        assertThat(client.call("MGET", "k", "missing")).isEqualTo(Arrays.asList("v", null));
        assertThat(shard.validate(stamp)).isTrue();
        assertThat(client.call("OBJECT", "IDLETIME", "k")).isEqualTo(0L);
        assertThat(shard.validate(stamp)).isFalse();
      }
      assertThat((String) client.call("INFO", "stats"))
          .contains("keyspace_hits:3\r", "keyspace_misses:1\r");
    }
  }

  @Integration
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void readers_seeNoTornOrForeignValue_andNoHalfOfAnMset(boolean isNative) throws Exception {
    assertThat(SlabAllocator.class.desiredAssertionStatus()).isTrue();
    try (Engine engine = TestClient.newEngine(clock, isNative ? NativeMemory.open() : null);
        ExecutorService threads = Executors.newCachedThreadPool()) {
      SplittableRandom seeds = new SplittableRandom(TestSeed.get());
      SplittableRandom writes = seeds.split();
      int rounds = TestEffort.times(60_000);
      Future<?> writer = threads.submit(() -> write(engine, writes, rounds));
      List<Future<Integer>> readers = new ArrayList<>();
      for (int i = 0; i < 2; i++) {
        SplittableRandom reads = seeds.split();
        readers.add(threads.submit(() -> read(new TestClient(engine), reads, writer)));
      }
      writer.get();
      for (Future<Integer> reader : readers) {
        assertThat(reader.get()).isPositive();
      }
    }
  }

  /**
   * Builds a value that a reader can verify from its key and its first two characters. Most values
   * have the same length, so they are overwritten in place.
   */
  private static String value(String key, int version) {
    return (version + key).repeat(version < 70 ? 200 : 3 * version);
  }

  private void write(Engine engine, SplittableRandom random, int rounds) {
    TestClient client = new TestClient(engine);
    Keyspace keyspace = engine.context().keyspace();
    for (int i = 0; i < rounds; i++) {
      int pair = random.nextInt(PAIRS);
      int version = random.nextInt(10, 100);
      switch (random.nextInt(50)) {
        case 0 -> client.call("FLUSHALL");
        case 1 -> client.call("SWAPDB", "0", "1");
        case 2 -> keyspace.locks().restripe(random.nextInt(1, 17));
        case 3 -> clock.advanceMillis(1000); // makes readers update the keys' access times
        case 4, 5 -> {
          keyspace.defragmenter().request(Fragmentation.Effort.EVERYTHING);
          keyspace.defragmenter().step(1000);
        }
        case 6, 7, 8 -> client.call("DEL", "a" + pair, "b" + pair);
        case 9, 10, 11, 12 -> client.call("SET", "{a" + pair + "}" + version, value("xx", version));
        default ->
            client.call(
                "MSET",
                "a" + pair,
                value("a" + pair, version),
                "b" + pair,
                value("b" + pair, version));
      }
    }
  }

  /** Reads and verifies values until the writer is done, and returns how many were seen. */
  private static int read(TestClient client, SplittableRandom random, Future<?> writer) {
    int seen = 0;
    while (!writer.isDone()) {
      int pair = random.nextInt(PAIRS);
      List<?> both = (List<?>) client.call("MGET", "a" + pair, "b" + pair);
      assertThat(versionOf("a" + pair, both.get(0))).isEqualTo(versionOf("b" + pair, both.get(1)));
      seen += Integer.signum(versionOf("a" + pair, client.call("GET", "a" + pair)));
    }
    return seen;
  }

  private static int versionOf(String key, Object reply) {
    if (reply == null) {
      return 0;
    }
    int version = Integer.parseInt((String) reply, 0, 2, 10);
    assertThat(reply).isEqualTo(value(key, version));
    return version;
  }
}
