package io.hydrion.execution.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.Worker;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the eviction of several keys under one lock. All keys are in one partition. */
class EvictionBatchTest {
  private static final int KEYS = 400;
  private static final int VALUE = 10_000;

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
  private final Eviction eviction = EngineParts.eviction(engine);

  @BeforeEach
  void fill() {
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "10mb");
    for (int i = 0; i < KEYS; i++) {
      client.call("SET", "k" + i, "x".repeat(VALUE));
    }
    clock.advanceMillis(100_000);
  }

  @AfterEach
  void stop() {
    engine.close();
  }

  private List<String> missingKeys() {
    return IntStream.range(0, KEYS)
        .mapToObj(i -> "k" + i)
        .filter(key -> client.call("EXISTS", key).equals(0L))
        .toList();
  }

  @Test
  void batch_endsAtTheLimit() {
    long limit = engine.context().budget().data() - 5 * VALUE / 2;
    engine.context().budget().setLimits(limit, 0);
    assertThat(eviction.evictToLimit(worker)).isTrue();
    assertThat(missingKeys()).hasSize(3);
    assertThat(eviction.evictedKeys()).isEqualTo(3);
  }

  @Test
  void batch_endsAtTheWantedBytes_andIsLoggedTogether() {
    List<String> records = new ArrayList<>();
    engine.context().journal().add((a, off, len, end) -> records.add(Bytes.string(a, off, len)));
    eviction.evictBytes(worker, 5 * VALUE / 2);
    assertThat(missingKeys())
        .hasSize(3)
        .allSatisfy(key -> assertThat(records.getFirst()).contains("\n" + key + "\r"));
    assertThat(records).singleElement().asString().doesNotContain("MULTI");
  }

  @Test
  void candidatesThatWereUsedSince_areSkippedWithinABatch() {
    eviction.evictBytes(worker, 1);
    for (int i = 0; i < KEYS; i += 2) {
      client.call("TOUCH", "k" + i);
    }
    List<String> before = missingKeys();
    eviction.evictBytes(worker, 20 * VALUE);
    assertThat(missingKeys())
        .filteredOn(key -> !before.contains(key))
        .hasSize(20)
        .allMatch(key -> Integer.parseInt(key.substring(1)) % 2 == 1);
  }
}
