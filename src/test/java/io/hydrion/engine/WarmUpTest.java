package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Integration
class WarmUpTest {
  @TempDir Path directory;
  @TempDir Path temporary;

  private static Server start(Config config) {
    return Server.start(config, Clock.system(), new SplittableRandom(1), new FileDisk(), null);
  }

  private Config.Builder config() {
    return Config.builder().port(0).bind("127.0.0.1").dir(directory);
  }

  private static List<Path> files(Path folder) throws IOException {
    try (Stream<Path> all = Files.list(folder)) {
      return all.toList();
    }
  }

  private static boolean hasThread(String prefix) {
    return Thread.getAllStackTraces().keySet().stream()
        .anyMatch(thread -> thread.getName().startsWith(prefix));
  }

  @ParameterizedTest
  @ValueSource(strings = {"no", "yes"})
  void traffic_needsThePassword_andGetsNoError(String appendOnly) throws IOException {
    Settings real = new Settings(config().set("appendonly", appendOnly).build());
    try (Server server = start(WarmUp.config(real, directory, "secret"));
        WarmUpTraffic traffic = new WarmUpTraffic(server.port(), "secret");
        RawSocket client = new RawSocket(server.port())) {
      for (int step = 0; step < 2 * traffic.steps(); step++) {
        traffic.step(step);
      }
      assertThat(client.call("GET", "k")).startsWith("-NOAUTH");
      client.call("AUTH", "secret");
      assertThat(client.call("INFO", "everything"))
          .contains("total_error_replies:1\r\n", "cmdstat_zpopmin:", "cmdstat_xadd:")
          .contains("aof_enabled:" + (appendOnly.equals("yes") ? 1 : 0));
    }
  }

  @Test
  void firstUse_runsAScriptOfATrackingClient() throws IOException {
    Settings real = new Settings(config().build());
    try (Server server = start(WarmUp.config(real, directory, "secret"));
        WarmUpTraffic traffic = new WarmUpTraffic(server.port(), "secret");
        RawSocket client = new RawSocket(server.port())) {
      traffic.sendFirstUse();
      client.call("AUTH", "secret");
      assertThat(client.call("INFO", "everything"))
          .contains("total_error_replies:1\r\n", "errorstat_NOSCRIPT:count=1\r\n")
          .contains("tracking_clients:1\r\n", "cmdstat_del:");
    }
  }

  @Test
  void realServer_seesNothingOfIt() throws IOException {
    try (Server real = start(config().set("appendonly", "yes").build())) {
      List<Path> before = files(directory);
      WarmUp warmUp = WarmUp.start(real.engine().context, temporary, 0, 13);
      warmUp.join();
      assertThat(warmUp.roundsDone()).isEqualTo(13);
      assertThat(files(temporary)).isEmpty();
      assertThat(files(directory)).isEqualTo(before);
      try (RawSocket client = new RawSocket(real.port())) {
        assertThat(client.call("INFO", "everything"))
            .contains("total_connections_received:1\r\n", "total_commands_processed:0\r\n")
            .contains("rdb_changes_since_last_save:0\r\n", "rdb_saves:0\r\n")
            .doesNotContain("db0:");
      }
    }
  }

  @Test
  void close_endsItAndDeletesItsFiles() throws IOException {
    try (Server real = start(config().build())) {
      try (WarmUp warmUp = WarmUp.start(real.engine().context, temporary, 0, Integer.MAX_VALUE)) {
        await().until(() -> warmUp.roundsDone() > 0);
        assertThat(files(temporary)).hasSize(1);
      }
      assertThat(files(temporary)).isEmpty();
      await().until(() -> !hasThread("hydrion-warm"));
    }
  }

  @Test
  void busyClients_pauseIt() throws IOException {
    ManualClock clock = new ManualClock();
    try (Server real =
            Server.start(config().build(), clock, new SplittableRandom(1), new FileDisk(), null);
        RawSocket client = new RawSocket(real.port());
        WarmUp idle = WarmUp.start(real.engine().context, temporary, Integer.MAX_VALUE, 1)) {
      for (int period = 0; period < 3; period++) {
        for (int i = 0; i < 20; i++) {
          client.call("PING");
        }
        clock.advanceMillis(1000);
        assertThat(idle.isBusy()).isFalse();
      }
      for (int i = 0; i < 30; i++) {
        client.call("PING");
      }
      assertThat(idle.isBusy()).isTrue();
      assertThat(idle.isBusy()).isFalse();
    }
  }
}
