package io.hydrion.replication;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the backlog of an absent replica does not keep a primary from saving its data. */
@Integration
class SpilledBacklogTest {
  private static final String DISK_BYTES = "repl_backlog_disk_bytes";

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void backlogOnDisk_isReported_andGivenUpWhenTheDiskIsFull(boolean isFoundByEvents)
      throws IOException {
    SimulatedDisk disk = new SimulatedDisk(new Random(1));
    try (Hydrion primary =
        TestServers.start(KeptServers.config(directory, "repl-backlog-size", "1mb"), disk)) {
      HydrionClient client = primary.client();
      try (Hydrion replica =
          TestServers.start(
              KeptServers.config(directory, "replicaof", "127.0.0.1 " + primary.port()))) {
        await().until(() -> info(replica.client(), "master_link_status").equals("up"));
        assertThat(run(client, "WAIT", "1", "0")).isEqualTo("1");
      }
      await().until(() -> info(client, "connected_slaves").equals("0"));
      for (int i = 0; i < 80; i++) {
        run(client, "SET", "key", "x".repeat(100_000));
      }
      assertThat(run(client, "INFO")).contains(DISK_BYTES);
      await().until(() -> !info(client, DISK_BYTES).equals("0"));

      if (isFoundByEvents) {
        // The event store uses the real disk, where it now cannot create its first file.
        Files.createDirectories(directory.resolve("events/events.lock"));
        assertThat(run(client, "EVENT.APPEND", "stream", "x")).contains("IOERR");
      } else {
        disk.failAfter(SimulatedDisk.Call.RENAME, 1, "No space left on device");
        run(client, "BGSAVE");
      }
      await().until(() -> info(client, DISK_BYTES).equals("0"));
    }
  }
}
