package io.hydrion.command.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestSeed;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the {@code allkeys-adaptive} policy and the estimated hit rates of STORE.INFO on a running
 * server.
 */
class StoreHitRateTest extends StoreServers {
  private static final String KB = "x".repeat(1000);

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);

  /** Reads keys, sets those that are missing, and returns the share of hits. */
  private static double read(HydrionClient client, IntStream keys) {
    return keys.map(
            key -> {
              boolean isHit = run(client, "GET k" + key) != null;
              if (!isHit) {
                check(client, "SET k" + key + " " + KB, "OK");
              }
              return isHit ? 1 : 0;
            })
        .average()
        .orElseThrow();
  }

  private static double estimate(Hydrion server, String store, String scale) {
    return Double.parseDouble((String) info(server, store, "estimated_hit_ratio_" + scale + "x"));
  }

  @Test
  void hotKeys_outlastAScan_alsoAfterARestart() {
    Hydrion server = start("a", "store s maxmemory 1mb");
    read(in(server, "s"), IntStream.range(1000, 2000));
    read(in(server, "s"), IntStream.range(0, 20_000).map(i -> i % 200));
    check(server.client(), "SAVE", "OK");
    server.close();
    HydrionClient client = in(start("a"), "s");
    read(client, IntStream.range(2000, 5000));
    assertThat(read(client, IntStream.range(0, 200))).isGreaterThan(0.95);
  }

  @Test
  void sketch_countsTowardsTheLimit_andFollowsALowerOne() {
    Hydrion server = start("a", "store s maxmemory 100mb");
    HydrionClient client = in(server, "s");
    read(client, IntStream.range(0, 10_000));
    check(client, "FLUSHDB", "OK");
    assertThat(number(server, "s", "used_memory")).isBetween(50_000L, 100_000L);
    check(client, "STORE.ALTER s MAXMEMORY 40kb", "OK");
    await().until(() -> number(server, "s", "used_memory") < 2000);
    check(client, "SET k v", "OK");
  }

  @Test
  @Integration
  void plainCache_hasAnEstimateForMaxmemory_whichOtherStoresDoNotDisturb() {
    Hydrion server =
        start("a", "maxmemory 8mb", "maxmemory-policy allkeys-lru", "store s maxmemory 100kb");
    double hits = read(server.client(), random.ints(80_000, 0, 14_000));
    read(in(server, "s"), IntStream.range(0, 20_000));
    assertThat(estimate(server, "default", "1")).isBetween(hits - 0.03, hits + 0.03);
    assertThat(estimate(server, "default", "0.5")).isLessThan(hits - 0.15);
    assertThat(estimate(server, "default", "2")).isGreaterThan(hits + 0.2);
    check(server.client(), "CONFIG SET maxmemory 0", "OK");
    assertThat(run(server.client(), "STORE.INFO default")).asString().doesNotContain("estimated");
  }

  @Test
  @Integration
  void estimate_isWhatStoresOfThoseSizesHit() {
    Hydrion server = start("a", "store half maxmemory 1mb", "store twice maxmemory 4mb");
    assertThat(run(server.client(), "STORE.INFO default")).asString().doesNotContain("estimated");
    check(server.client(), "STORE.ALTER default MAXMEMORY 2mb", "OK");
    int[] keys = random.ints(30_000, 0, 5000).toArray();
    read(server.client(), IntStream.of(keys));
    assertThat(estimate(server, "default", "0.5"))
        .isCloseTo(read(in(server, "half"), IntStream.of(keys)), within(0.05));
    assertThat(estimate(server, "default", "2"))
        .isCloseTo(read(in(server, "twice"), IntStream.of(keys)), within(0.07));
  }

  /** A value takes 1 KB in memory, or a third of that if it is compressed. */
  @ParameterizedTest
  @CsvSource({
    "maxmemory 2mb engine hybrid, 0.33, 0.74",
    "maxmemory 2mb engine disk, 0.38, 0.78",
    "maxmemory 750kb compression lz4, 0.4, 0.8"
  })
  @Integration
  void estimate_isAboutWhatFitsIntoMemory(String options, double hits, double withTwice) {
    Hydrion server = start("a", "store s " + options);
    HydrionClient client = in(server, "s");
    String value =
        random.ints(300, 'a', 'z').mapToObj(Character::toString).collect(Collectors.joining())
            + KB.substring(300);
    IntStream.range(0, 5000).forEach(key -> check(client, "SET k" + key + " " + value, "OK"));
    for (int key : random.ints(20_000, 0, 5000).toArray()) {
      if (run(client, "GET k" + key) == null) {
        check(client, "SET k" + key + " " + value, "OK");
      }
    }
    assertThat(estimate(server, "s", "1")).isCloseTo(hits, within(0.04));
    assertThat(estimate(server, "s", "2")).isCloseTo(withTwice, within(0.08));
  }

  /**
   * Half of the keys have already been evicted when they are deleted or expire. A larger store
   * would lose them too, so they must not raise the estimated hit rate.
   */
  @ParameterizedTest
  @CsvSource({"ECHO, 0.4, 0.7", "DEL, 0, 0.01", "FLUSHDB, 0, 0.01", "expiry, 0, 0.01"})
  @Integration
  void estimate_countsNoHitsOnDeletedOrExpiredKeys(String end, double least, double most) {
    Hydrion server = start("a", "store s maxmemory 1mb ttl 100");
    HydrionClient client = in(server, "s");
    read(client, IntStream.range(0, 2000));
    switch (end) {
      case "expiry" -> clock.advanceMillis(100_000);
      case "FLUSHDB" -> check(client, end, "OK");
      default -> IntStream.range(0, 2000).forEach(key -> run(client, end + " k" + key));
    }
    read(client, IntStream.range(0, 2000));
    assertThat(estimate(server, "s", "4")).isBetween(least, most);
  }

  @Test
  @Integration
  void anyCommand_mayMeetASampledKey() {
    HydrionClient client = start("a", "store default maxmemory 10mb").newClient();
    RandomCommands commands = new RandomCommands(random, true);
    for (int i = 0; i < 20_000; i++) {
      String[] command = commands.next();
      if (!command[0].equalsIgnoreCase("SELECT")) {
        assertThat(String.valueOf(CommandTest.run(client, command)))
            .doesNotContain("internal error");
      }
    }
  }
}
