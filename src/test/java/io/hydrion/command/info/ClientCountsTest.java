package io.hydrion.command.info;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** INFO reports on clients from counters, which must follow them as they come and go. */
class ClientCountsTest {
  @Test
  void counters_followTheClients() throws IOException {
    Config config = Config.builder().port(0).bind("127.0.0.1").set("io-threads", "1").build();
    try (Hydrion server = Hydrion.start(config)) {
      try (TestSocket watcher = new TestSocket(server.port());
          TestSocket reader = new TestSocket(server.port())) {
        watcher.call("WATCH", "a", "b");
        watcher.call("WATCH", "c");
        reader.call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
        reader.send("XREADGROUP GROUP g c BLOCK 0 STREAMS s >".split(" "));

        awaitInfo(
            server,
            "connected_clients:3\r",
            "watching_clients:1\r",
            "blocked_clients:1\r",
            "total_blocking_keys_on_nokey:1\r",
            "io_thread_0:clients=3,");
        TestServers.backend(server).context().sessions().sampleBuffers();
        assertThat(KeptServers.info(server.client(), "client_recent_max_output_buffer"))
            .isNotEqualTo("0");
      }

      awaitInfo(
          server,
          "connected_clients:1\r",
          "watching_clients:0\r",
          "blocked_clients:0\r",
          "total_blocking_keys_on_nokey:0\r",
          "io_thread_0:clients=1,");
    }
  }

  private static void awaitInfo(Hydrion server, String... lines) {
    await()
        .untilAsserted(
            () -> assertThat(KeptServers.run(server.client(), "INFO", "all")).contains(lines));
  }
}
