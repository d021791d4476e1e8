package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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

  @ParameterizedTest
  @ValueSource(
      strings = {"SETRANGE a 2000000 x", "SETBIT a 16000000 1", "BITFIELD a SET u8 16000000 1"})
  void replay_appliesNoLimitOfClients(String write) {
    String[] settings = {"appendonly", "yes", "proto-max-bulk-len", "1mb"};
    try (Hydrion server = start(disk, settings)) {
      script(server, "CONFIG SET proto-max-bulk-len 4mb; " + write + "; APPEND a x");
    }
    try (Hydrion server = start(disk, settings)) {
      assertThat(script(server, "STRLEN a")).isEqualTo("2000002");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void replay_withTooFewDatabases_failsTheStart_andKeepsTheLog(String format) {
    try (Hydrion server = start(disk, "appendonly", "yes", "log-format", format)) {
      script(server, "SELECT 9; SET a 1");
    }
    assertThatThrownBy(
            () -> start(disk, "appendonly", "yes", "log-format", format, "databases", "4").close())
        .hasStackTraceContaining("DB index is out of range");
    try (Hydrion server = start(disk, "appendonly", "yes", "log-format", format)) {
      assertThat(script(server, "SELECT 9; GET a")).isEqualTo("1");
    }
  }

  @Test
  void replay_ofACommandThatFails_failsTheStart_unlessItMayBeSkipped() throws IOException {
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    for (String command : List.of("SET a x", "INCR a", "SET b 1")) {
      log.writeBytes(RawSocket.encode(command.split(" ")));
    }
    Files.write(directory.resolve("appendonly.aof"), log.toByteArray());
    Config strict = KeptServers.config(directory, "appendonly", "yes");
    assertThatThrownBy(() -> TestServers.start(strict).close())
        .hasStackTraceContaining("'incr' has failed");
    Config lenient = KeptServers.config(directory, "appendonly", "yes", "aof-load-failing", "yes");
    try (Hydrion server = TestServers.start(lenient)) {
      assertThat(script(server, "MGET a b")).isEqualTo("[x, 1]");
    }
  }

  private Path file(String part) {
    return disk.files().stream()
        .filter(file -> String.valueOf(file.getFileName()).contains(part))
        .findAny()
        .orElseThrow();
  }

  @ParameterizedTest
  @CsvSource({"snapshot-, true", "snapshot-, false", "checkpoint-, true", "checkpoint-, false"})
  void walThatBeganWithKeys_isNotLoadedWithoutThem(String part, boolean isMissing)
      throws IOException {
    try (Hydrion server = start(disk)) {
      script(server, "SET old 1; SAVE");
    }
    String[] settings = {"appendonly", "yes", "log-format", "wal"};
    try (Hydrion server = start(disk, settings)) {
      script(server, "SET new 1");
    }
    if (isMissing) {
      disk.delete(file(part));
    } else {
      disk.truncate(file(part), 20);
    }
    assertThatThrownBy(() -> start(disk, settings).close())
        .hasMessageFindingMatch("doesn't exist|wrong size|is damaged");
  }

  @ParameterizedTest
  @CsvSource({"aof, no", "aof, everysec", "aof, always", "wal, no", "wal, everysec", "wal, always"})
  void damageAfterACleanShutdown_isNotTakenForATornWrite(String format, String fsync) {
    String[] settings = {"appendonly", "yes", "log-format", format, "appendfsync", fsync};
    try (Hydrion server = start(disk, settings)) {
      script(server, "SET first 1; SET last 1");
    }
    Path file = file(format.equals("aof") ? ".incr.aof" : ".wal");
    byte[] damaged = disk.bytes(file);
    damaged[Bytes.string(damaged).indexOf("last")] ^= 1;
    disk.put(file, damaged);
    assertThatThrownBy(() -> start(disk, settings).close()).hasMessageContaining("at offset");
    assertThat(disk.bytes(file)).isEqualTo(damaged);
  }

  @Test
  void functionsOfASnapshotWithoutKeys_getIntoANewWal() {
    try (Hydrion server = start(disk)) {
      String code = "#!lua name=l\nredis.register_function('f', function() return 7 end)";
      run(server.client(), "FUNCTION", "LOAD", code);
      script(server, "SAVE");
    }
    for (int i = 0; i < 2; i++) {
      try (Hydrion server = start(disk, "appendonly", "yes", "log-format", "wal")) {
        assertThat(script(server, "FCALL f 0")).isEqualTo("7");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void definitionsOfADiskStore_areReplayed_althoughItsKeysAreNot(String format) {
    Config config = KeptServers.config(directory, "appendonly", "yes", "log-format", format);
    try (Hydrion server = Hydrion.start(config)) {
      script(server, "STORE.CREATE s ENGINE disk MAXMEMORY 8mb; SELECT s");
      script(server, "FT.DICTADD flushed a; FLUSHDB; INCR n; FT.DICTADD d a b; FT.DICTDEL d a");
      assertThat(run(server.client(), "TABLE.SQL", "0", "CREATE VIEW v AS SELECT 42"))
          .isEqualTo("OK");
    }
    try (Hydrion server = Hydrion.start(config)) {
      assertThat(script(server, "SELECT s; GET n")).isEqualTo("1");
      assertThat(script(server, "FT.DICTDUMP d")).isEqualTo("[b]");
      assertThat(script(server, "FT.DICTDUMP flushed")).isEqualTo("[]");
      assertThat(run(server.client(), "TABLE.SQL", "0", "SELECT * FROM v")).contains("[[42]]");
    }
  }
}
