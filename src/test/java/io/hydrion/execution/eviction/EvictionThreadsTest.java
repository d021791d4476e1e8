package io.hydrion.execution.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.dispatch.DirectAccess;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests many threads that write, read and delete keys, all of which also trigger eviction. */
@Nightly
class EvictionThreadsTest {
  private static final int THREADS = 4;
  private static final int WRITES = 5000;
  private static final int VALUE = 2000;
  private static final long MAXMEMORY = 4 << 20;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "allkeys-lru",
        "allkeys-lfu",
        "allkeys-random",
        "volatile-lru",
        "volatile-lfu",
        "volatile-random",
        "volatile-ttl"
      })
  void manyThreads_stayWithinMaxmemory_andLoseOnlyWholeKeys(String policy) throws Exception {
    long seed = TestSeed.get();
    Config config =
        Config.builder()
            .maxmemory(MAXMEMORY)
            .set("maxmemory-policy", policy)
            .set("shards-max", "8")
            .build();
    try (Engine engine =
        new Engine(
            new Settings(config),
            parts -> List.of(),
            Map.of(),
            new ManualClock(),
            new SplittableRandom(seed))) {
      DirectAccess access = engine.directAccess();
      try (ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
        List<Future<?>> running = new ArrayList<>();
        for (int t = 0; t < THREADS; t++) {
          SplittableRandom random = new SplittableRandom(seed + t);
          running.add(threads.submit(() -> work(access, random)));
        }
        for (Future<?> one : running) {
          one.get(60, TimeUnit.SECONDS);
        }
      }
      assertThat(EngineParts.eviction(engine).evictedKeys()).as("seed %d", seed).isPositive();
      assertThat(engine.context().budget().used())
          .as("seed %d", seed)
          .isLessThanOrEqualTo(MAXMEMORY + THREADS * 2L * VALUE);
      assertThat(access.size()).isPositive();
    }
  }

  /**
   * Runs random operations. Every value starts with its key, so that reading another key's value is
   * detected.
   */
  private static void work(DirectAccess access, SplittableRandom random) {
    for (int i = 0; i < WRITES; i++) {
      byte[] key = Bytes.of("key:" + random.nextInt(4000));
      byte[] value = new byte[VALUE];
      System.arraycopy(key, 0, value, 0, key.length);
      access.set(key, value, 1_000_000 + random.nextInt(1000));
      byte[] other = Bytes.of("key:" + random.nextInt(4000));
      byte[] read = access.get(other);
      if (read != null) {
        assertThat(read).hasSize(VALUE).startsWith(other);
      }
      if (i % 16 == 0) {
        access.delete(other);
      }
    }
  }
}
