package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks journal records that do not fit into one array. */
@Integration
class LongRecordsTest {
  /** Appends values of all sizes in two databases. Keys that begin with "r" are not logged. */
  private static final String SCRIPT =
      """
      for i = 1, 300 do
        local value = tostring(i):rep(math.random(2 ^ math.random(17)))
        redis.call('select', math.random(0, 1))
        redis.call('append', 'k' .. i % 7, value)
        if ARGV[1] == 'parts' and i % 9 == 0 then
          redis.set_repl(redis.REPL_REPLICA)
          redis.call('set', 'r', value)
          redis.call('del', 'r')
          redis.set_repl(redis.REPL_ALL)
        end
      end
      """;

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"aof whole", "aof parts", "wal whole", "wal parts"})
  void longRecord_isReplayedAsItRan(String form) {
    Config config =
        Config.builder()
            .port(0)
            .dir(directory)
            .set("appendonly", "yes")
            .set("save", "")
            .set("log-format", form.substring(0, 3))
            .set("enable-debug-command", "yes")
            .build();
    Object digest;
    try (Hydrion server = Hydrion.start(config)) {
      server.client().call("EVAL", SCRIPT, "0", form.substring(4));
      assertThat((Long) server.client().call("STRLEN", "k1")).isGreaterThan(100_000);
      digest = server.client().call("DEBUG", "DIGEST");
    }
    try (Hydrion server = Hydrion.start(config)) {
      assertThat(server.client().call("DEBUG", "DIGEST")).isEqualTo(digest);
    }
  }
}
