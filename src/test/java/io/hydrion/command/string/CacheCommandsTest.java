package io.hydrion.command.string;

import static io.hydrion.testing.CommandTest.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSeed;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a cached value's content type is stored in the same key, and so moves with the value.
 */
class CacheCommandsTest {
  private static final int KEYS = 40;

  @TempDir Path directory;
  private final Map<String, List<String>> model = new HashMap<>();

  private Hydrion start(String... settings) {
    return Hydrion.start(KeptServers.config(directory, settings, "appendonly", "yes"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  @Integration
  void randomChanges_surviveSnapshotsAndTheLog(String preamble) {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int round = 0; round < 4; round++) {
      try (Hydrion server = start("aof-use-rdb-preamble", preamble)) {
        HydrionClient client = server.client();
        check(client, seed);
        for (int i = 0; i < 1000; i++) {
          change(client, random);
          if (i == 500) {
            run(
                client,
                round % 2 == 0 ? new String[] {"BGREWRITEAOF"} : new String[] {"MEMORY", "PURGE"});
          }
        }
        check(client, seed);
        while (!KeptServers.info(client, "aof_rewrite_in_progress").equals("0")) {
          Thread.onSpinWait();
        }
        assertThat(run(client, "DEBUG", "RELOAD")).isEqualTo("OK");
        check(client, seed);
      }
    }
  }

  private void change(HydrionClient client, Random random) {
    String key = "k" + random.nextInt(KEYS);
    String other = "k" + random.nextInt(KEYS);
    String value =
        "v".repeat(random.nextInt(8) == 0 ? 65_500 + random.nextInt(50) : random.nextInt(40));
    List<String> old = model.get(key);
    switch (old == null || key.equals(other) ? 0 : random.nextInt(9)) {
      case 0 -> {
        String type = "t".repeat(random.nextInt(60));
        assertThat(run(client, "CACHE.SET", key, value, type, "PX", "9000000")).isEqualTo("OK");
        model.put(key, List.of(value, type));
      }
      case 1 -> {
        run(client, "SET", key, value);
        model.put(key, List.of(value, ""));
      }
      case 2 -> {
        run(client, "APPEND", key, "+");
        model.put(key, List.of(old.get(0) + "+", old.get(1)));
      }
      case 3 -> run(client, "PERSIST", key);
      case 4 -> run(client, "EXPIRE", key, "9000");
      case 5 -> {
        run(client, "RENAME", key, other);
        model.put(other, model.remove(key));
      }
      case 6 -> {
        run(client, "COPY", key, other, "REPLACE");
        model.put(other, old);
      }
      case 7 -> {
        run(client, "RESTORE", other, "0", (String) run(client, "DUMP", key), "REPLACE");
        model.put(other, old);
      }
      default -> {
        run(client, "DEL", key);
        model.remove(key);
      }
    }
  }

  private void check(HydrionClient client, long seed) {
    assertThat(run(client, "DBSIZE")).as("seed %d", seed).isEqualTo((long) model.size());
    model.forEach(
        (key, expected) -> {
          assertThat(((List<?>) run(client, "CACHE.GET", key)).subList(0, 2))
              .as("seed %d", seed)
              .isEqualTo(expected);
          assertThat(run(client, "GET", key)).as("seed %d", seed).isEqualTo(expected.getFirst());
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"INCRBY", "INCRBYFLOAT"})
  void arithmetic_replacesTheValueAndItsType_asTheLogDoes(String command) {
    try (Hydrion server = start()) {
      run(server.client(), "CACHE.SET", "k", "12", "text/plain");
      run(server.client(), command, "k", "1");
      assertThat(run(server.client(), "CACHE.GET", "k")).isEqualTo(List.of("13", "", -1L));
    }
  }

  @Test
  void badArguments_areRefused() {
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      assertThat(run(client, "CACHE.SET", "k", "v", "t", "PX")).isEqualTo("-ERR syntax error");
      assertThat(run(client, "CACHE.SET", "k", "v", "t", "PX", "0"))
          .asString()
          .startsWith("-ERR invalid expire time");
      assertThat(run(client, "CACHE.SET", "k", "v", "t".repeat(1025)))
          .isEqualTo("-ERR the content type is too long");
      assertThat(run(client, "CACHE.GET", "k")).isNull();
      run(client, "LPUSH", "k", "v");
      assertThat(run(client, "CACHE.GET", "k")).asString().startsWith("-WRONGTYPE");
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"REDIS_SERVER", "VALKEY_SERVER"})
  @Integration
  void redis_readsTheSnapshotAndTheLog_withoutTheTypes(Program program) throws Exception {
    try (Hydrion server = start()) {
      run(server.client(), "CACHE.SET", "a", "<p>", "text/html", "PX", "9000000");
      run(server.client(), "SAVE");
    }
    for (String log : List.of("no", "yes")) {
      int port = TestPorts.free();
      try (RealRedis redis =
          RealRedis.startProgram(
              program, directory, port, "--port", "" + port, "--appendonly", log)) {
        assertThat(redis.call("GET", "a")).containsExactly("<p>");
        assertThat(Long.parseLong(redis.call("TTL", "a").getFirst())).isPositive();
      }
    }
  }
}
