package io.hydrion.engine;

import static io.hydrion.config.Directives.MAXCLIENTS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.Integration;
import io.hydrion.testing.WireClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class FileLimitTest {
  private final Settings settings = new Settings(Config.builder().set("io-threads", "2").build());

  @Test
  void lowLimit_lowersMaxclients_forGood() {
    FileLimit.apply(settings, 1024, Long.MAX_VALUE);

    assertThat(settings.get(MAXCLIENTS)).isEqualTo(628);
    assertThat(settings.set("maxclients", "629")).contains("try with 628");
    assertThat(settings.set("maxclients", "100")).isNull();
  }

  @Test
  void highOrUnknownLimit_changesNothing() {
    FileLimit.apply(settings, Long.MAX_VALUE, Long.MAX_VALUE);
    FileLimit.apply(settings, 20_000, Long.MAX_VALUE);

    assertThat(settings.get(MAXCLIENTS)).isEqualTo(10_000);
  }

  @Test
  void limitWithoutAPlaceForClients_stopsTheStart() {
    assertThatThrownBy(() -> FileLimit.apply(settings, 200, Long.MAX_VALUE))
        .hasMessageContaining("'ulimit -n' of 200");
  }

  @Test
  @Integration
  @EnabledOnOs(OS.LINUX)
  void embeddedServer_keepsAcceptingUnderALowLimit() throws IOException {
    Process process =
        new ProcessBuilder(
                "prlimit",
                "--nofile=1024",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                Application.class.getName())
            .redirectErrorStream(true)
            .start();
    List<WireClient> clients = new ArrayList<>();
    try {
      String port =
          process
              .inputReader()
              .lines()
              .filter(line -> line.matches("\\d+"))
              .findFirst()
              .orElseThrow();
      while (clients.size() < 720) {
        clients.add(new WireClient(Integer.parseInt(port)));
        clients.getLast().send("PING\r\n");
        assertThat(clients.getLast().line()).isEqualTo("+PONG");
      }
    } finally {
      process.destroy();
      for (WireClient client : clients) {
        client.close();
      }
    }
  }

  /** Prints the port of an embedded server, and serves until its input ends. */
  static final class Application {
    static void main() throws IOException {
      try (Hydrion server =
          Hydrion.start(Config.builder().port(0).set("io-threads", "2").build())) {
        System.out.println(server.port());
        System.in.readAllBytes();
      }
    }
  }

  @Test
  void smallHeap_lowersMaxclients() {
    FileLimit.apply(settings, Long.MAX_VALUE, 64 << 20);
    assertThat(settings.get(MAXCLIENTS)).isEqualTo(3971);
    assertThat(settings.set("maxclients", "4000")).contains("try with 3971");
  }
}
