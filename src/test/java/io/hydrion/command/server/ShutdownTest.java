package io.hydrion.command.server;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** SHUTDOWN is refused as long as keys would be lost. */
class ShutdownTest {
  private static final String REFUSED = "-ERR Errors trying to SHUTDOWN. Check logs.";
  private static final String ENDLESS = "60000000";

  @TempDir Path directory;

  private Hydrion start(String... settings) {
    return Hydrion.start(KeptServers.config(directory, settings));
  }

  private static String lastReply(Hydrion server, String... command) throws IOException {
    try (RawSocket client = new RawSocket(server.port())) {
      return client.call(command);
    }
  }

  @Test
  void shutdown_whileTheFirstLogIsWritten_isRefused() throws Exception {
    try (Hydrion server = start("rdb-key-save-delay", ENDLESS)) {
      HydrionClient client = server.client();
      run(client, "SET", "key", "value");
      run(client, "CONFIG", "SET", "appendonly", "yes");
      assertThat(run(client, "SHUTDOWN")).isEqualTo(REFUSED);
      assertThat(run(client, "SHUTDOWN", "NOSAVE", "NOW")).isEqualTo(REFUSED);
      assertThat(run(client, "SET", "other", "value")).isEqualTo("OK");
      run(client, "CONFIG", "SET", "rdb-key-save-delay", "0");
      await()
          .atMost(Duration.ofSeconds(20))
          .until(() -> info(client, "aof_rewrite_in_progress").equals("0"));
      assertThat(lastReply(server, "SHUTDOWN")).isEqualTo(RawSocket.CLOSED);
    }
    try (Hydrion server = start("appendonly", "yes")) {
      assertThat(run(server.client(), "DBSIZE")).isEqualTo("2");
    }
  }

  @Test
  void shutdown_whileTheFirstLogWaitsForASnapshot_isRefused() throws Exception {
    try (Hydrion server = start("rdb-key-save-delay", ENDLESS)) {
      HydrionClient client = server.client();
      run(client, "SET", "key", "value");
      run(client, "BGSAVE");
      run(client, "CONFIG", "SET", "appendonly", "yes");
      assertThat(info(client, "aof_current_size")).isEqualTo("0");
      assertThat(info(client, "aof_pending_rewrite")).isEqualTo("1");
      assertThat(run(client, "SHUTDOWN")).isEqualTo(REFUSED);
      assertThat(lastReply(server, "SHUTDOWN", "FORCE")).isEqualTo(RawSocket.CLOSED);
    }
  }
}
