package io.hydrion.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.testing.CommandTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the CONFIG SOURCES command. */
class ConfigSourcesTest {
  @TempDir Path directory;

  private static String sources(Hydrion server, String pattern) {
    return String.valueOf(CommandTest.run(server.client(), "CONFIG", "SOURCES", pattern));
  }

  @Test
  void sourceThatWins_isNamed_butNoValue() throws IOException {
    Path file = directory.resolve("a.conf");
    Files.writeString(file, "timeout 1\nhz 11\nmaxclients 12\nmasterauth s3cret\n");
    Config config =
        Config.builder()
            .port(0)
            .bind("127.0.0.1")
            .arguments(List.of(file.toString(), "--timeout", "3"))
            .environment(Map.of("HYDRION_TIMEOUT", "2", "HYDRION_MAXCLIENTS", "13"))
            .build();
    try (Hydrion server = Hydrion.start(config)) {
      assertThat(sources(server, "HZ"))
          .isEqualTo(
              "[[name, hz, source, configuration file, location, %s:2, default, 10, mutable, 1]]",
              file);
      assertThat(sources(server, "maxclients")).contains("source, environment, location, ,");
      assertThat(sources(server, "timeout")).contains("source, command line,");
      assertThat(sources(server, "databases")).contains("source, default,", "mutable, 0");
      server.client().call("CONFIG", "SET", "hz", "20");
      assertThat(sources(server, "hz")).contains("source, runtime, location, ,");
      assertThat(sources(server, "*"))
          .contains("name, http-bind,")
          .containsOnlyOnce("name, replica-priority,")
          .doesNotContain("s3cret", "slave-priority");
    }
  }
}
