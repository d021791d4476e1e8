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
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the backlog of an absent replica does not keep a primary from saving its data. */
@Integration
class SpilledBacklogTest {
  private static final String DISK_BYTES = "repl_backlog_disk_bytes";

  @TempDir Path directory;

  @Test
  void backlogOnDisk_isReported_andGivenUpWhenTheDiskIsFull() {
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

      disk.failAfter(SimulatedDisk.Call.RENAME, 1, "No space left on device");
      run(client, "BGSAVE");
      await().until(() -> info(client, DISK_BYTES).equals("0"));
    }
  }
}
