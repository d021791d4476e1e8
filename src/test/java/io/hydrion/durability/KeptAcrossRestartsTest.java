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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

  @ParameterizedTest
  @ValueSource(strings = {"BGSAVE", "BGREWRITEAOF"})
  void flushAll_duringAnotherSnapshot_isInTheFileAtOnce(String command) {
    try (Hydrion server = start(disk, "save", "3600 1")) {
      script(server, "SET a 1; SAVE; CONFIG SET rdb-key-save-delay 60000000; " + command);
      script(server, "FLUSHALL");
      SimulatedDisk left = disk.afterKill();
      script(server, "CONFIG SET rdb-key-save-delay 0");
      try (Hydrion restarted = start(left)) {
        assertThat(script(restarted, "DBSIZE")).isEqualTo("0");
      }
    }
  }

  @Test
  void flushAll_isNotUndoneByAnOlderSnapshotThatEndsLater() {
    try (Hydrion server = start(disk, "save", "3600 1")) {
      script(server, "SET a 1");
      AtomicBoolean isFirst = new AtomicBoolean(true);
      disk.beforeSync(
          () -> {
            if (isFirst.getAndSet(false)) {
              CompletableFuture.runAsync(() -> run(server.newClient(), "FLUSHALL")).join();
            }
          });
      script(server, "BGSAVE");
      eventually(() -> info(server.client(), "rdb_bgsave_in_progress").equals("0"));
      assertThat(disk.exists(directory.resolve("dump.rdb"))).isTrue();
      try (Hydrion restarted = start(disk.afterKill())) {
        assertThat(script(restarted, "DBSIZE")).isEqualTo("0");
      }
    }
  }

  @Test
  void replicaThatMissedAFlushAll_doesNotResumeFromTheCrashedPrimary() {
    SimulatedDisk replicaDisk = new SimulatedDisk(new Random(2));
    SimulatedDisk left;
    try (Hydrion primary = start(disk, "save", "3600 1", "repl-ping-replica-period", "3600")) {
      script(primary, "SET a 1");
      startReplica(primary, replicaDisk, "3600 1").close();
      script(primary, "FLUSHALL");
      left = disk.afterKill();
    }
    try (Hydrion primary = start(left);
        Hydrion replica = startReplica(primary, replicaDisk, "")) {
      assertThat(script(replica, "DBSIZE")).isEqualTo("0");
    }
  }
}
