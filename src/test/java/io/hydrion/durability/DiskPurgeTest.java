package io.hydrion.durability;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.replication.FakeReplica;
import io.hydrion.testing.DataFiles;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that after a successful DISK.PURGE, no file contains deleted data and all other data is
 * intact.
 */
class DiskPurgeTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);
  private static final String FAILED = "-ERR Deleted data may still be on disk: ";

  /** Pairs of a command that writes a recognizable string and a command that removes it. */
  private static final String[][] MARKED = {
    {"SET gone-key x", "DEL gone-key"},
    {"SET string gone-value", "SET string kept"},
    {"HSET hash gone-field x a kept", "HDEL hash gone-field"},
    {"SADD set gone-member kept", "SREM set gone-member"},
    {"ZADD zset 1 gone-scored 2 kept", "ZREM zset gone-scored"},
    {"RPUSH list gone-element kept", "LPOP list"},
    {"XADD stream 1-1 f gone-entry", "XDEL stream 1-1"},
    {"TABLE.INSERT table ROWS 2 1 gone-cell 2 kept", "TABLE.DELETE table WHERE id=1"},
    {"TABLE.INSERT table ROWS 1 3 gone-updated", "TABLE.UPDATE table SET 1 name 'new' WHERE id=3"},
    {"EVENT.APPEND deleted gone-event", "EVENT.APPEND events kept"},
    {"EVENT.APPEND deleted x TYPE gone-type", "PING"},
    {"EVENT.SNAPSHOT SAVE deleted 0 gone-with-stream", "EVENT.DELETE deleted"},
    {"EVENT.APPEND gone-stream x", "EVENT.DELETE gone-stream"},
    {"EVENT.APPEND again x ID gone-id", "EVENT.DELETE again"},
    {"EVENT.APPEND again x TYPE gone-too", "EVENT.APPEND again kept"},
    {"EVENT.SNAPSHOT SAVE events 0 gone-snapshot", "EVENT.SNAPSHOT SAVE events 0 kept"}
  };

  @TempDir Path data;
  @TempDir Path other;
  private Disk disk = new WindowsDisk();

  private static Hydrion start(Path directory, Clock clock, Disk disk, String... more) {
    String[] settings = {"rdbcompression", "no", "repl-diskless-sync-delay", "0"};
    return TestServers.start(
        KeptServers.config(directory, settings, more),
        clock,
        new SplittableRandom(TestSeed.get()),
        disk);
  }

  private Hydrion start(String... more) {
    return start(data, Clock.system(), new WindowsDisk(), more);
  }

  private static String run(Hydrion server, String command) {
    return KeptServers.run(server.client(), command.split(" "));
  }

  private static void succeed(Hydrion server, String... commands) {
    for (String command : commands) {
      assertThat(run(server, command)).as(command).doesNotStartWith("-");
    }
  }

  private static void awaitRewritten(Hydrion server) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> KeptServers.info(server.client(), "aof_rewrite_in_progress").equals("0"));
  }

  private static void write(Hydrion server) {
    succeed(server, "TABLE.CREATE table SCHEMA 2 id I64 name TEXT", "EVENT.APPEND events first");
    for (String[] commands : MARKED) {
      succeed(server, commands[0]);
    }
  }

  private static void delete(Hydrion server) {
    for (String[] commands : MARKED) {
      succeed(server, commands[1]);
    }
  }

  private void assertAllFound(Path directory) throws IOException {
    for (String[] commands : MARKED) {
      String marker = commands[0].replaceAll(".*(gone-\\S+).*", "$1");
      assertThat(DataFiles.with(disk, directory, marker)).as(marker).isNotEmpty();
    }
  }

  private void purge(Hydrion server, Path directory) throws IOException {
    assertThat(run(server, "DISK.PURGE")).isEqualTo("OK");
    assertThat(DataFiles.with(disk, directory, "gone-")).isEmpty();
  }

  private static void assertKept(Hydrion server) {
    for (String command :
        List.of(
            "GET string",
            "HGETALL hash",
            "SMEMBERS set",
            "ZRANGE zset 0 -1",
            "LRANGE list 0 -1",
            "TABLE.QUERY 1 table",
            "EVENT.READ events",
            "EVENT.SNAPSHOT LOAD events")) {
      assertThat(run(server, command)).containsOnlyOnce("kept").doesNotContain("gone-");
    }
  }

  @ParameterizedTest
  @CsvSource({"aof, false", "wal, false", "aof, true", "wal, true"})
  @Integration
  void purge_leavesNoMarker(String format, boolean isEncrypted) throws IOException {
    String key = isEncrypted ? TestKeys.write(other.resolve("key"), 1).toString() : "";
    disk = isEncrypted ? new EncryptedDisk(disk, TestKeys.of(1)) : disk;
    String[] settings = {
      "appendonly",
      "yes",
      "log-format",
      format,
      "encryption-key-file",
      key,
      "aof-disable-auto-gc",
      "yes",
      "wal-checkpoints",
      "5",
      "secure-delete",
      "yes"
    };
    try (Hydrion server = start(settings)) {
      write(server);
      succeed(server, "SAVE", "BGREWRITEAOF");
      awaitRewritten(server);
      delete(server);
      assertAllFound(data);
      purge(server, data);
      purge(server, data);
      assertKept(server);
      succeed(server, "SET later 1", "EVENT.APPEND deleted again");
    }
    assertThat(DataFiles.with(disk, data, "gone-")).isEmpty();
    try (Hydrion server = start(settings)) {
      assertKept(server);
      assertThat(run(server, "GET later")).isEqualTo("1");
      assertThat(run(server, "EVENT.INFO deleted")).contains("events, 1", "next-version, 1");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void filesOfSettingsThatAreOff_areReplaced(String format) throws IOException {
    try (Hydrion server = start("appendonly", "yes", "log-format", format)) {
      write(server);
      succeed(server, "SAVE", "CONFIG SET appendonly no");
      delete(server);
      assertAllFound(data);
      purge(server, data);
      assertThat(KeptServers.info(server.client(), "aof_enabled")).isEqualTo("0");
    }
    for (String appendonly : List.of("yes", "no")) {
      try (Hydrion server = start("appendonly", appendonly, "log-format", format)) {
        assertKept(server);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void whatCrashesHaveLeft_isDeleted_andOtherFilesStay(String appendonly) throws IOException {
    try (Hydrion server = start("appendonly", appendonly)) {
      succeed(server, "EVENT.APPEND events x", "EVENT.DELETE events", "DISK.PURGE");
      List<String> names =
          new ArrayList<>(
              List.of(
                  "temp-12-ab.rdb",
                  "temp-slots-ab-0.rdb",
                  "dump.rdb.encrypting",
                  "hydrion.backlog",
                  "appendonlydir/temp-appendonly.aof.incr",
                  "appendonlydir/temp-appendonly.aof.base.rdb",
                  "appendonlydir/appendonly.aof.77.base.rdb",
                  "waldir/temp-snapshot.rdb",
                  "waldir/00000000000000000007.wal.discarded",
                  "events/events.temp",
                  "events/00000000000000000000.0.events",
                  "events.copy/00000000000000000000.0.events",
                  "events.old/00000000000000000000.0.events"));
      List<String> foreign =
          List.of(
              "appendonlydir/appendonly.aof.1.base.rdb.bak",
              "appendonlydir/notes",
              "backup.rdb",
              "temp-backup.rdb");
      names.addAll(foreign);
      for (String name : names) {
        Files.createDirectories(data.resolve(name).getParent());
        Files.writeString(data.resolve(name), "gone-");
      }
      if (appendonly.equals("no")) {
        // A crash leaves no base without a manifest, so this one may be the only copy of its keys.
        assertThat(run(server, "DISK.PURGE")).startsWith(FAILED).contains("has not loaded");
        Files.writeString(
            data.resolve("appendonlydir/appendonly.aof.manifest"), "# The AOF is being created.\n");
      }
      assertThat(run(server, "DISK.PURGE")).isEqualTo("OK");
      assertThat(DataFiles.with(data, "gone-")).isEqualTo(foreign);
    }
  }

  @Test
  void serverWithoutFiles_getsNone() {
    try (Hydrion server = start()) {
      succeed(server, "SET a 1", "DISK.PURGE");
    }
    assertThat(data).isEmptyDirectory();
  }

  @Test
  void logThatWasNeverLoaded_isAnError_andStays() {
    try (Hydrion server = start("appendonly", "yes")) {
      succeed(server, "SET a 1");
    }
    try (Hydrion server = start("appendonly", "no")) {
      assertThat(run(server, "DISK.PURGE")).contains("has not loaded");
    }
    try (Hydrion server = start("appendonly", "yes")) {
      assertThat(run(server, "GET a")).isEqualTo("1");
    }
  }

  @Test
  void logOfAnotherFormat_isAnError() {
    start("appendonly", "yes", "log-format", "wal").close();
    try (Hydrion server = start()) {
      assertThat(run(server, "DISK.PURGE")).startsWith(FAILED).contains("not in the format");
    }
  }

  @Test
  void expiredKeysAndFields_countAsDeleted() throws IOException {
    ManualClock clock = new ManualClock();
    try (Hydrion server = start(data, clock, disk)) {
      succeed(server, "DEBUG PAUSE-CRON 1", "SET a gone-value PX 10", "HSET h f gone-field g x");
      succeed(server, "HPEXPIRE h 10 FIELDS 1 f");
      clock.advanceMillis(1000);
      succeed(server, "SAVE");
      assertThat(DataFiles.with(data, "gone-value")).isNotEmpty();
      purge(server, data);
    }
  }

  @Test
  void primaryAndReplica_stayInSync_andSaveNoOldBacklog() throws IOException {
    try (Hydrion primary = start("appendonly", "yes");
        Hydrion replica = start(other, Clock.system(), disk, "appendonly", "yes")) {
      succeed(replica, "REPLICAOF 127.0.0.1 " + primary.port());
      await().atMost(AWAIT_TIMEOUT).until(() -> run(replica, "ROLE").contains("connected"));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> run(primary, "INFO replication").contains("online"));
      awaitRewritten(replica);
      write(primary);
      delete(primary);
      succeed(primary, "SET last 1");
      assertThat(run(primary, "WAIT 1 0")).isEqualTo("1");
      assertAllFound(other);
      purge(primary, data);
      purge(replica, other);
      succeed(primary, "SET later 1");
      assertThat(run(primary, "WAIT 1 0")).isEqualTo("1");
      assertKept(replica);
      assertThat(run(primary, "INFO stats")).contains("sync_full:1\r", "sync_partial_ok:0");
    }
    for (Path directory : List.of(data, other)) {
      assertThat(DataFiles.with(directory, "later")).contains("hydrion.backlog");
      assertThat(DataFiles.with(directory, "gone-")).isEmpty();
    }
  }

  @Test
  void deletedStream_isForgottenOnceNoConsumerGroupRefersToIt() throws IOException {
    try (Hydrion server = start("appendonly", "no")) {
      succeed(server, "EVENT.APPEND gone-stream x", "EVENT.GROUP CREATE g", "EVENT.READGROUP g w");
      succeed(server, "EVENT.DELETE gone-stream", "DISK.PURGE");
      assertThat(run(server, "EVENT.APPEND gone-stream y")).endsWith(", 1]");
      succeed(server, "EVENT.ACK g w 0", "EVENT.DELETE gone-stream", "DISK.PURGE");
      assertThat(DataFiles.with(data, "gone-stream")).isEmpty();
    }
    try (Hydrion server = start("appendonly", "no")) {
      assertThat(run(server, "EVENT.APPEND gone-stream anew")).endsWith(", 0]");
      assertThat(run(server, "EVENT.READGROUP g w")).contains("anew");
    }
  }

  @Test
  void replicaThatLacksDeletedData_isWaitedFor_andThenCutOff() throws IOException {
    ManualClock clock = new ManualClock();
    try (Hydrion server = start(data, clock, disk);
        FakeReplica replica = FakeReplica.connected(server.port());
        RawSocket caller = new RawSocket(server.port())) {
      succeed(server, "SET a gone-value", "DEL a");
      caller.send("DISK.PURGE");
      while (!replica.line().equals("GETACK")) {
        assertThat(run(server, "PING")).isEqualTo("PONG");
      }
      assertThat(caller.reply(1)).isNull();
      clock.advanceMillis(61_000);
      assertThat(caller.reply(60_000)).isEqualTo("+OK\r\n");
      assertThat(run(server, "INFO replication"))
          .doesNotContain("repl_backlog_first_byte_offset:1\r");
    }
  }

  @Test
  @Integration
  void fullSyncThatHasBegun_isWaitedFor() throws IOException {
    try (Hydrion server = start("repl-timeout", "600");
        RawSocket caller = new RawSocket(server.port())) {
      succeed(server, "SET a gone-value", "DEBUG POPULATE 64 key 1000000");
      try (FakeReplica replica = new FakeReplica(server.port())) {
        replica.send("REPLCONF", "rdb-only", "1");
        replica.send("SYNC");
        assertThat(replica.line()).isEqualTo("+OK");
        assertThat(replica.line()).startsWith("$");
        succeed(server, "DEL a");
        caller.send("DISK.PURGE");
        awaitPurgeIn("awaitCopies");
      }
      assertThat(caller.reply(60_000)).isEqualTo("+OK\r\n");
    }
  }

  private static void awaitPurgeIn(String method) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                Thread.getAllStackTraces().values().stream()
                    .flatMap(Arrays::stream)
                    .anyMatch(
                        frame ->
                            frame.getClassName().equals(DatasetPurge.class.getName())
                                && frame.getMethodName().equals(method)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"BGSAVE", "BGREWRITEAOF"})
  void snapshotThatHasBegun_isWaitedFor_andReplaced(String command) throws IOException {
    try (Hydrion server = start("rdb-key-save-delay", "20000");
        RawSocket caller = new RawSocket(server.port())) {
      succeed(server, "SET a gone-value", "DEBUG POPULATE 10000", command, "DEL a");
      caller.send("DISK.PURGE");
      awaitPurgeIn("pause");
      succeed(server, "CONFIG SET rdb-key-save-delay 0");
      assertThat(caller.reply(60_000)).isEqualTo("+OK\r\n");
      assertThat(DataFiles.with(data, "key:9999")).isNotEmpty();
      assertThat(DataFiles.with(data, "gone-")).isEmpty();
    }
  }

  @Test
  @Integration
  void zeroing_leavesARunningSnapshotIntact() {
    String digest;
    try (Hydrion server = start("secure-delete", "yes", "rdb-key-save-delay", "20000")) {
      String value = "v".repeat(500);
      for (int i = 1; i <= 3000; i++) {
        succeed(server, "RPUSH list " + value + i, "HSET hash " + i + " " + value);
        succeed(server, "XADD stream 0-" + i + " f " + value, "SET " + i + " " + value);
      }
      digest = run(server, "DEBUG DIGEST");
      succeed(server, "BGSAVE");
      for (int i = 1; i <= 3000; i += 3) {
        succeed(server, "LPOP list", "HDEL hash " + i, "XDEL stream 0-" + i, "DEL " + i);
      }
      succeed(server, "FLUSHDB", "CONFIG SET rdb-key-save-delay 0");
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> KeptServers.info(server.client(), "rdb_bgsave_in_progress").equals("0"));
    }
    try (Hydrion server = start()) {
      assertThat(run(server, "DEBUG DIGEST")).isEqualTo(digest);
    }
  }

  @Test
  void killedCaller_harmsNothing_andShutdownEndsThePurge() throws IOException {
    try (Hydrion server = start("appendonly", "yes");
        RawSocket caller = new RawSocket(server.port())) {
      succeed(server, "DEBUG POPULATE 10000", "SET a 1", "CONFIG SET rdb-key-save-delay 20000");
      String id = caller.call("CLIENT", "ID").substring(1).trim();
      caller.send("DISK.PURGE");
      awaitPurgeIn("runWithSnapshotPermit");
      assertThat(run(server, "CLIENT KILL ID " + id)).isEqualTo("1");
      assertThat(caller.reply(60_000)).doesNotContain("OK");
      succeed(server, "SET b 2");
    }
    try (Hydrion server = start("appendonly", "yes")) {
      assertThat(run(server, "MGET a b")).isEqualTo("[1, 2]");
    }
  }

  @Test
  void purge_isForAdministrators_andIsAudited() throws IOException {
    Path audit = other.resolve("audit.log");
    try (Hydrion server = start("audit-logfile", audit.toString())) {
      assertThat(run(server, "ACL CAT admin")).contains("disk.purge");
      assertThat(run(server, "ACL CAT dangerous")).contains("disk.purge");
      succeed(server, "DISK.PURGE");
    }
    assertThat(Files.readAllLines(audit))
        .anyMatch(line -> line.contains("disk.purge") && line.contains("\"success\""));
  }

  /** Each run makes a different disk operation fail, and then simulates a power cut. */
  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void faultAnywhere_givesNoFalseOk_andLosesNothing(String format) {
    String[] settings = {"appendonly", "yes", "appendfsync", "always", "log-format", format};
    int errors = 0;
    for (long n = 1, calls = 1; n <= calls; n++) {
      SimulatedDisk faulty = new SimulatedDisk(new Random(n));
      SimulatedDisk after;
      String reply;
      try (Hydrion server = start(data, Clock.system(), faulty, settings)) {
        succeed(server, "MSET a gone-value b kept", "SAVE", "DEL a");
        assertThat(hasMarker(faulty)).isTrue();
        long before = faulty.calls();
        faulty.failAfter(n, "No space left on device");
        reply = run(server, "DISK.PURGE");
        calls = Math.max(calls, faulty.calls() - before + (reply.equals("OK") ? 0 : 1));
        faulty.failAfter(Long.MAX_VALUE, "");
        after = faulty.afterPowerCut();
      }
      if (reply.equals("OK")) {
        assertThat(hasMarker(after)).as("call " + n).isFalse();
      } else {
        assertThat(reply).startsWith(FAILED);
        errors++;
      }
      try (Hydrion server = start(data, Clock.system(), after, settings)) {
        assertThat(run(server, "MGET a b")).isEqualTo("[null, kept]");
        assertThat(run(server, "DISK.PURGE")).isEqualTo("OK");
        assertThat(hasMarker(after)).as("call " + n).isFalse();
      }
    }
    assertThat(errors).isGreaterThan(10);
  }

  private boolean hasMarker(SimulatedDisk on) {
    for (Path directory : List.of(data, data.resolve("appendonlydir"), data.resolve("waldir"))) {
      for (String name : on.list(directory)) {
        if (name.contains(".")
            && Bytes.string(on.bytes(directory.resolve(name))).contains("gone-")) {
          return true;
        }
      }
    }
    return false;
  }
}
