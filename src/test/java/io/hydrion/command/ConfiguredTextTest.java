package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that non-ASCII text in a configuration file matches the same bytes sent by clients. */
class ConfiguredTextTest {
  /** The bytes of "пароль" in UTF-8, with one character for each. */
  private static final String PASSWORD =
      "\u00d0\u00bf\u00d0\u00b0\u00d1\u0080\u00d0\u00be\u00d0\u00bb\u00d1\u008c";

  @TempDir Path directory;

  @Test
  void passwordAndNames_areTheBytesOfTheFile() throws IOException {
    Path file = directory.resolve("redis.conf");
    Files.writeString(file, "requirepass пароль\nrename-command ECHO \"\\xd0\\xb0\"\n");
    Config config = Config.builder().file(file).port(0).bind("127.0.0.1").build();
    try (Hydrion server = Hydrion.start(config);
        RawSocket client = new RawSocket(server.port())) {
      assertThat(client.call("AUTH", "??????")).startsWith("-WRONGPASS");
      assertThat(client.call("AUTH", PASSWORD)).isEqualTo("+OK\r\n");
      assertThat(client.call("\u00d0\u00b0", "x")).isEqualTo("$1\r\nx\r\n");
      assertThat(client.call("CONFIG", "GET", "requirepass"))
          .isEqualTo("*2\r\n$11\r\nrequirepass\r\n$12\r\n" + PASSWORD + "\r\n");
    }
  }
}
