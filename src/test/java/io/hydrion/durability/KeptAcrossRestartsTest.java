package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a server's files have what the server had, however it came by it. */
class KeptAcrossRestartsTest {
  private final SimulatedDisk disk = new SimulatedDisk(new Random(1));

  @TempDir Path directory;

  private Hydrion start(SimulatedDisk on, String... settings) {
    return TestServers.start(KeptServers.config(directory, settings), on);
  }

  /** Runs commands that are separated by semicolons, and returns the last reply. */
  private static String script(Hydrion server, String commands) {
    String reply = "";
    for (String command : commands.split("; ", -1)) {
      reply = run(server.client(), command.split(" "));
      assertThat(reply).as(command).doesNotStartWith("-");
    }
    return reply;
  }

  private static void eventually(Callable<Boolean> condition) {
    await().pollInterval(Duration.ofMillis(2)).until(condition);
  }

  private Hydrion startReplica(Hydrion primary, SimulatedDisk on, String savePoints) {
    Hydrion replica = start(on, "save", savePoints, "replicaof", "127.0.0.1 " + primary.port());
    eventually(() -> info(replica.client(), "master_link_status").equals("up"));
    return replica;
  }

  @Test
  void fullSync_withSavePoints_isSavedWithoutWaitingForOne() {
    try (Hydrion primary = start(new SimulatedDisk(new Random(2)))) {
      script(primary, "SET a 1");
      try (Hydrion replica = startReplica(primary, disk, "3600 1")) {
        script(replica, "REPLICAOF NO ONE");
        eventually(() -> disk.exists(directory.resolve("dump.rdb")));
        try (Hydrion restarted = start(disk.afterKill())) {
          assertThat(script(restarted, "GET a")).isEqualTo("1");
        }
      }
    }
  }
}
