package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that acknowledged writes survive disk faults, power cuts and restarts. */
class DurabilityTest {
  private final int cutCount = TestEffort.times(15);
  private final int faultCount = TestEffort.times(5);
  private static final int CALLS_MAX = 120;

  /**
   * The number of power cuts per server. Beyond that, the test's list would grow too long to verify
   * after every cut.
   */
  private static final int CUTS_OF_ONE_SERVER = 50;

  private static final int PUSHES_BETWEEN_CUTS = 200;

  /**
   * The window of writes that a power cut may lose with {@code appendfsync everysec}: one second,
   * plus a margin for thread scheduling.
   */
  private static final long LOST_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1500);

  private static final Duration LONG = Duration.ofSeconds(30);

  @TempDir Path directory;
  private String keyFile = "";

  private Hydrion start(Disk disk, String... more) {
    String[] kept = {"appendonly", "yes", "encryption-key-file", keyFile};
    Config config = KeptServers.config(directory, kept, more);
    return TestServers.start(config, Clock.system(), new SplittableRandom(1), disk);
  }

  private static void awaitRewritten(HydrionClient client) {
    await().atMost(LONG).until(() -> info(client, "aof_rewrite_in_progress").equals("0"));
  }

  /** A client that pushes consecutive numbers to a list and counts the acknowledged ones. */
  private static final class Pusher implements AutoCloseable {
    private final int port;
    private RawSocket socket;
    private volatile int acknowledged;
    private int next;

    Pusher(int port) throws IOException {
      this.port = port;
      socket = new RawSocket(port);
    }

    /**
     * Pushes the next number to the list. Returns the reply, or a marker if the connection was
     * closed.
     */
    String push() throws IOException {
      socket.send("RPUSH", "list", Integer.toString(next));
      String reply = socket.reply(20_000);
      if (reply == null) {
        throw new IOException("no reply");
      }
      if (reply.equals(":" + (next + 1) + "\r\n")) {
        next++;
        acknowledged = next;
      } else if (reply.equals(RawSocket.CLOSED)) {
        socket.close();
        socket = new RawSocket(port);
        next = Integer.parseInt(socket.call("LLEN", "list").substring(1).trim());
      }
      return reply;
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  /** Returns the length of the list, after asserting that it holds consecutive numbers from 0. */
  private static int pushed(Hydrion server) {
    List<?> found = (List<?>) CommandTest.run(server.client(), "LRANGE", "list", "0", "-1");
    assertThat(found)
        .isEqualTo(IntStream.range(0, found.size()).mapToObj(Integer::toString).toList());
    return found.size();
  }

  // ---- contents of the append log

  private static void write(Path file, String... commands) throws IOException {
    StringBuilder all = new StringBuilder();
    for (String command : commands) {
      String[] words = command.split("\\|");
      all.append('*').append(words.length).append("\r\n");
      for (String word : words) {
        all.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
      }
    }
    Files.write(file, Bytes.of(all.toString()));
  }

  @Test
  void functions_thatARedisHadLoadedAndDeleted_areInTheNextFileOrNot() throws Exception {
    String restored = library("c", "third");
    String dump = Bytes.string(FunctionDump.of(List.of(Bytes.of(restored))));
    write(
        directory.resolve("appendonly.aof"),
        "FUNCTION|LOAD|" + library("flushed", "flushed"),
        "FUNCTION|FLUSH|ASYNC",
        "FUNCTION|LOAD|" + library("a", "first"),
        "FUNCTION|LOAD|" + library("b", "deleted"),
        "FUNCTION|LOAD|REPLACE|" + library("a", "second"),
        "function|delete|b",
        "FUNCTION|RESTORE|" + dump + "|REPLACE");
    try (Hydrion server = start(new WindowsDisk(), "rdbcompression", "no")) {
      assertThat(run(server.client(), "SAVE")).isEqualTo("OK");
    }
    assertThat(Bytes.string(Files.readAllBytes(directory.resolve("dump.rdb"))))
        .contains(library("a", "second"), restored)
        .doesNotContain("flushed", "first", "deleted");
  }

  private static String library(String name, String function) {
    return "#!lua name=" + name + "\nredis.register_function('" + function + "', function() end)";
  }

  @Test
  void start_thatFails_saysWhereAndWhy() throws Exception {
    write(directory.resolve("appendonly.aof"), "SET|a|1", "NOSUCH|b");
    assertThatThrownBy(() -> start(new WindowsDisk()))
        .hasMessageContaining(
            "Unknown command 'NOSUCH' reading the append only file appendonly.aof");
    Path other = directory.resolve("other");
    Files.writeString(other, "no directory");
    assertThatThrownBy(() -> start(new WindowsDisk(), "appenddirname", "other"))
        .hasMessageContaining("Can't open or create append-only dir other: Not a directory");
    SimulatedDisk full = new SimulatedDisk(new Random(1));
    full.failAfter(SimulatedDisk.Call.WRITE, 1, "No space left on device");
    assertThatThrownBy(() -> start(full))
        .hasMessageContaining(
            "Write error writing append only file on disk: No space left on device");
  }

  // ---- disk faults

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void fullDiskAndRecovery_areInTheServerLog(String format) throws Exception {
    SimulatedDisk disk = new SimulatedDisk(new Random(1));
    try (LogLines log = new LogLines("io.hydrion.durability.LogFailureReporter");
        Hydrion server = start(disk, "log-format", format);
        RawSocket client = new RawSocket(server.port())) {
      disk.failAfter(1, "No space left on device");
      client.send("SET", "a", "1");
      await().atMost(LONG).until(() -> log.lines().size() == 2);
      assertThat(log.lines().getFirst()).endsWith(" the AOF file: No space left on device");
      assertThat(log.lines().getLast())
          .isEqualTo("AOF write error looks solved, Redis can write again.");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "aof, always, No space left on device",
    "aof, everysec, Input/output error",
    "wal, always, Input/output error",
    "wal, everysec, No space left on device"
  })
  @Integration
  void fault_ofAnyCall_losesNothingAcknowledged_andIsOvercome(
      String format, String fsync, String text) throws Exception {
    Random random = new Random(TestSeed.get());
    for (int i = 0; i < faultCount; i++) {
      SimulatedDisk disk = new SimulatedDisk(random);
      String what = "fault " + i + ", seed " + TestSeed.get();
      int acknowledged;
      try (Hydrion server = start(disk, "log-format", format, "appendfsync", fsync);
          Pusher pusher = new Pusher(server.port())) {
        HydrionClient client = server.client();
        disk.failAfter(1 + random.nextInt(CALLS_MAX), text);
        for (int k = 0; k < CALLS_MAX; k++) {
          if (k % 40 == 20) {
            run(client, "BGREWRITEAOF");
          }
          String reply = pusher.push();
          if (reply.startsWith("-")) {
            assertThat(reply)
                .as(what)
                .isEqualTo("-MISCONF Errors writing to the AOF file: " + text + "\r\n");
            assertThat(info(client, "aof_last_write_status")).isIn("err", "ok");
          }
          assertThat(run(client, "LLEN", "list")).as("reads go on").isNotEmpty();
        }
        await().atMost(LONG).until(() -> pusher.push().startsWith(":"));
        assertThat(info(client, "aof_last_write_status")).as(what).isEqualTo("ok");
        acknowledged = pusher.acknowledged;
        disk = disk.afterKill();
      }
      try (Hydrion server = start(disk, "log-format", format)) {
        assertThat(pushed(server)).as(what).isGreaterThanOrEqualTo(acknowledged);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void fullDisk_refusesOnlyWrites_untilThereIsSpace(String format) throws Exception {
    SimulatedDisk disk = new SimulatedDisk(new Random(TestSeed.get()));
    try (Hydrion server = start(disk, "log-format", format);
        Pusher pusher = new Pusher(server.port());
        RawSocket reader = new RawSocket(server.port())) {
      assertThat(pusher.push()).isEqualTo(":1\r\n");
      assertThat(reader.call("SET", "brief", "x", "PX", "1")).isEqualTo("+OK\r\n");
      disk.failAll("No space left on device");
      assertThat(pusher.push()).isEqualTo(RawSocket.CLOSED);
      String refused = "-MISCONF Errors writing to the AOF file: No space left on device\r\n";
      assertThat(pusher.push()).isEqualTo(refused);
      assertThat(reader.call("PING")).isEqualTo(refused);
      await().atMost(LONG).until(() -> reader.call("GET", "brief").equals("$-1\r\n"));
      assertThat(reader.call("LLEN", "list")).isEqualTo(":2\r\n");
      assertThat(info(server.client(), "aof_last_write_status")).isEqualTo("err");
      assertThatThrownBy(() -> server.store().set(Bytes.of("a"), Bytes.of("b")))
          .isInstanceOf(CommandException.class)
          .hasMessageContaining("No space");
      disk.failAll(null);
      await().atMost(LONG).until(() -> pusher.push().startsWith(":"));
      int acknowledged = pusher.acknowledged;
      try (Hydrion next = start(disk.afterKill(), "log-format", format)) {
        assertThat(pushed(next)).isEqualTo(acknowledged);
        assertThat(run(next.client(), "EXISTS", "brief", "a")).isEqualTo("0");
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"aof, false", "wal, false", "aof, true"})
  @Integration
  void diskFullForAMoment_resumesWhereARewriteWouldNotFit(String format, boolean expires)
      throws Exception {
    SimulatedDisk disk = new SimulatedDisk(new Random(TestSeed.get()));
    try (Hydrion server = start(disk, "log-format", format, "rdbcompression", "no");
        Pusher pusher = new Pusher(server.port());
        RawSocket writer = new RawSocket(server.port())) {
      HydrionClient client = server.client();
      run(client, "SET", "base", "b".repeat(4_000_000));
      run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
      for (int i = 0; expires && i < 200; i++) {
        run(client, "SET", i + "k".repeat(10_000), "v", "PX", "1");
      }
      disk.setCapacity(disk.used());
      if (expires) {
        run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "1");
        await().atMost(LONG).until(() -> run(client, "DBSIZE").equals("1"));
      } else {
        assertThat(writer.call("SET", "large", "l".repeat(2_000_000))).isEqualTo(RawSocket.CLOSED);
      }
      await().atMost(LONG).until(() -> info(client, "aof_last_write_status").equals("err"));

      disk.setCapacity(disk.used() + 3_000_000);

      await().atMost(LONG).until(() -> pusher.push().startsWith(":"));
      assertThat(info(client, "aof_rewrites")).isEqualTo("0");
      try (Hydrion next = start(disk.afterKill(), "log-format", format)) {
        assertThat(run(next.client(), "DEBUG", "DIGEST")).isEqualTo(run(client, "DEBUG", "DIGEST"));
      }
    }
  }

  @Test
  @Integration
  void failedDisk_isTriedAgain_howeverOftenThatHasFailed() throws Exception {
    SimulatedDisk disk = new SimulatedDisk(new Random(TestSeed.get()));
    try (Hydrion server = start(disk);
        Pusher pusher = new Pusher(server.port())) {
      disk.failAll("Input/output error");
      assertThat(pusher.push()).isEqualTo(RawSocket.CLOSED);
      await()
          .atMost(LONG)
          .until(
              () ->
                  Integer.parseInt(info(server.client(), "aof_rewrites_consecutive_failures")) > 3);
      disk.failAll(null);
      await().atMost(LONG).until(() -> pusher.push().startsWith(":"));
    }
  }

  // ---- power cuts

  @ParameterizedTest
  @CsvSource({"aof, false", "wal, false", "aof, true"})
  @Integration
  void powerCut_underAlways_losesNothing(String format, boolean isEncrypted) throws Exception {
    cutPower(format, "always", isEncrypted);
  }

  @Nightly
  @ParameterizedTest
  @CsvSource({"aof, false", "wal, false", "wal, true"})
  void powerCut_underEverysec_losesASecond(String format, boolean isEncrypted) throws Exception {
    cutPower(format, "everysec", isEncrypted);
  }

  private void cutPower(String format, String fsync, boolean isEncrypted) throws Exception {
    if (isEncrypted) {
      keyFile = TestKeys.write(directory.resolve("key"), 1).toString();
    }
    Random random = new Random(TestSeed.get());
    for (int left = cutCount; left > 0; left -= CUTS_OF_ONE_SERVER) {
      cutPower(random, Math.min(left, CUTS_OF_ONE_SERVER), format, fsync);
    }
  }

  @ParameterizedTest
  @CsvSource({"aof, always", "wal, everysec"})
  @Integration
  void encrypted_faults_loseNothingAcknowledged(String format, String fsync) throws Exception {
    keyFile = TestKeys.write(directory.resolve("key"), 1).toString();
    fault_ofAnyCall_losesNothingAcknowledged_andIsOvercome(
        format, fsync, "No space left on device");
  }

  private void cutPower(Random random, int cuts, String format, String fsync) throws Exception {
    SimulatedDisk disk = new SimulatedDisk(random);
    NavigableMap<Long, Integer> acknowledged = new TreeMap<>();
    acknowledged.put(Long.MIN_VALUE, 0);
    try (Hydrion server = start(disk, "log-format", format, "appendfsync", fsync);
        Pusher pusher = new Pusher(server.port())) {
      Thread writer = Thread.ofPlatform().start(() -> pushOn(pusher));
      for (int i = 0; i < cuts; i++) {
        if (random.nextInt(4) == 0) {
          run(server.client(), "BGREWRITEAOF");
        }
        int more = pusher.acknowledged + random.nextInt(PUSHES_BETWEEN_CUTS);
        await().pollInterval(Duration.ofMillis(1)).until(() -> pusher.acknowledged >= more);
        long now = System.nanoTime();
        acknowledged.put(now, pusher.acknowledged);
        long promised = fsync.equals("always") ? now : now - LOST_NANOS_MAX;
        SimulatedDisk after = disk.afterPowerCut();
        try (Hydrion next = start(after, "log-format", format)) {
          assertThat(pushed(next))
              .as("cut " + i + ", seed " + TestSeed.get())
              .isGreaterThanOrEqualTo(acknowledged.floorEntry(promised).getValue());
        }
        assertThat(writer.isAlive()).isTrue();
      }
      writer.interrupt();
      writer.join();
    }
  }

  private static void pushOn(Pusher pusher) {
    try {
      while (!Thread.interrupted() && pusher.push().startsWith(":")) {}
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  // ---- starting and stopping the append log

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void log_turnedOnAndOff_hasWhatItShould(String format) {
    try (Hydrion server = start(new WindowsDisk(), "log-format", format, "appendonly", "no")) {
      HydrionClient client = server.client();
      run(client, "SET", "before", "1");
      assertThat(run(client, "CONFIG", "SET", "appendonly", "yes")).isEqualTo("OK");
      run(client, "SET", "meanwhile", "1");
      awaitRewritten(client);
      run(client, "SET", "after", "1");
      assertThat(info(client, "aof_enabled")).isEqualTo("1");
      assertThat(run(client, "CONFIG", "SET", "appendonly", "no")).isEqualTo("OK");
      run(client, "SET", "without", "1");
    }
    try (Hydrion server = start(new WindowsDisk(), "log-format", format)) {
      HydrionClient client = server.client();
      assertThat(run(client, "EXISTS", "before", "meanwhile", "after")).isEqualTo("3");
      assertThat(run(client, "EXISTS", "without")).isEqualTo("0");
      run(client, "SET", "later", "1");
      assertThat(run(client, "BGREWRITEAOF")).contains("rewriting started");
      awaitRewritten(client);
      assertThat(run(client, "DEBUG", "LOADAOF")).isEqualTo("OK");
      assertThat(run(client, "DBSIZE")).isEqualTo("4");
      run(client, "CONFIG", "SET", "appendonly", "no");
      run(client, "CONFIG", "SET", "appendonly", "yes");
      awaitRewritten(client);
      run(client, "SET", "last", "1");
    }
    try (Hydrion server = start(new WindowsDisk(), "log-format", format)) {
      assertThat(run(server.client(), "DBSIZE")).isEqualTo("5");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void log_turnedOnWhileItIsRewrittenUnwanted_goesOn(String format) {
    String[] slowly = {"log-format", format, "appendonly", "no", "rdb-key-save-delay", "20000"};
    try (Hydrion server = start(new WindowsDisk(), slowly)) {
      HydrionClient client = server.client();
      for (int i = 0; i < 100; i++) {
        run(client, "SET", "key" + i, "1");
      }
      assertThat(run(client, "BGREWRITEAOF")).contains("rewriting started");
      assertThat(run(client, "CONFIG", "SET", "appendonly", "yes")).isEqualTo("OK");
      assertThat(info(client, "aof_rewrite_in_progress")).isEqualTo("1");
      run(client, "CONFIG", "SET", "rdb-key-save-delay", "0");
      awaitRewritten(client);
      run(client, "SET", "after", "1");
      assertThat(run(client, "DEBUG", "LOADAOF")).isEqualTo("OK");
    }
    try (Hydrion server = start(new WindowsDisk(), "log-format", format)) {
      assertThat(run(server.client(), "DBSIZE")).isEqualTo("101");
    }
  }

  @ParameterizedTest
  @CsvSource({"aof, always", "aof, everysec", "wal, always"})
  void callerThatIsInterrupted_doesTheLogNoHarm(String format, String fsync) {
    try (Hydrion server = start(new WindowsDisk(), "log-format", format, "appendfsync", fsync)) {
      HydrionClient client = server.client();
      Thread.currentThread().interrupt();
      try {
        assertThat(run(client, "SET", "a", "1")).isEqualTo("OK");
      } finally {
        assertThat(Thread.interrupted()).isTrue();
      }
      assertThat(run(client, "SET", "b", "1")).isEqualTo("OK");
      assertThat(info(client, "aof_last_write_status")).isEqualTo("ok");
      assertThat(info(client, "aof_current_size")).isNotEqualTo("0");
    }
    try (Hydrion server = start(new WindowsDisk(), "log-format", format)) {
      assertThat(run(server.client(), "DBSIZE")).isEqualTo("2");
    }
  }

  @Test
  void databaseFile_withoutALog_isWhereALogBegins() {
    try (Hydrion server = start(new WindowsDisk(), "appendonly", "no")) {
      run(server.client(), "SET", "a", "1");
      run(server.client(), "SAVE");
    }
    for (int i = 0; i < 2; i++) {
      try (Hydrion server = start(new WindowsDisk())) {
        assertThat(run(server.client(), "GET", "a")).isEqualTo("1");
        assertThat(directory.resolve("appendonlydir/appendonly.aof.1.base.rdb")).isNotEmptyFile();
      }
    }
  }

  @Test
  void directory_inUse_isRefused() {
    try (Hydrion server = start(new WindowsDisk())) {
      assertThatThrownBy(() -> start(new WindowsDisk()))
          .hasMessageContaining("another server uses this directory");
      assertThat(run(server.client(), "SET", "a", "1")).isEqualTo("OK");
    }
    try (Hydrion server = start(new WindowsDisk())) {
      assertThat(run(server.client(), "GET", "a")).isEqualTo("1");
    }
  }

  @Test
  void logOfTheOtherFormat_isNotPassedOver() throws IOException {
    try (Hydrion server = start(new WindowsDisk())) {
      run(server.client(), "SET", "a", "1");
    }
    assertThatThrownBy(() -> start(new WindowsDisk(), "log-format", "wal"))
        .hasMessageContaining("not in the format");
    try (Hydrion server = start(new WindowsDisk(), "log-format", "wal", "appendonly", "no")) {
      assertThat(run(server.client(), "CONFIG", "SET", "appendonly", "yes"))
          .contains("Unable to turn on AOF");
    }

    Files.move(directory.resolve("appendonlydir"), directory.resolve("aside"));
    start(new WindowsDisk(), "log-format", "wal").close();
    Files.move(directory.resolve("aside"), directory.resolve("appendonlydir"));
    assertThatThrownBy(() -> start(new WindowsDisk())).hasMessageContaining("log in waldir");
  }

  @Test
  void lostManifest_stopsTheStart_andCostsNoData() throws IOException {
    try (Hydrion server = start(new WindowsDisk())) {
      run(server.client(), "SET", "a", "1");
    }
    Path manifest = directory.resolve("appendonlydir/appendonly.aof.manifest");
    Files.move(manifest, directory.resolve("aside"));
    assertThatThrownBy(() -> start(new WindowsDisk()))
        .hasMessageContainingAll("appendonly.aof.manifest is missing", "appendonly.aof.1.incr.aof");

    Files.move(directory.resolve("aside"), manifest);
    try (Hydrion server = start(new WindowsDisk())) {
      assertThat(run(server.client(), "GET", "a")).isEqualTo("1");
    }
  }

  @ParameterizedTest
  @CsvSource({"aof, appendonlydir", "wal, waldir"})
  @NeedsPosix
  void directoryRemovedWhileRunning_isRepairedByARewrite(String format, String name)
      throws IOException {
    try (Hydrion server = start(new FileDisk(), "log-format", format)) {
      run(server.client(), "SET", "a", "1");
      Files.move(directory.resolve(name), directory.resolve("aside"));
      run(server.client(), "BGREWRITEAOF");
      awaitRewritten(server.client());
      assertThat(info(server.client(), "aof_last_bgrewrite_status")).isEqualTo("ok");
    }
    try (Hydrion server = start(new FileDisk(), "log-format", format)) {
      assertThat(run(server.client(), "GET", "a")).isEqualTo("1");
    }
  }

  @Test
  void unknownFormat_isAnErrorThatListsTheKnownOnes() {
    assertThatThrownBy(() -> start(new WindowsDisk(), "log-format", "zip"))
        .hasMessage("unknown log-format 'zip'; known are: aof, wal");
  }

  @Test
  void blockedClient_servedByAnother_isToldWhenTheLogHasIt() throws Exception {
    SimulatedDisk disk = new SimulatedDisk(new Random(TestSeed.get()));
    try (Hydrion server = start(disk, "appendfsync", "always");
        RawSocket waiting = new RawSocket(server.port());
        RawSocket pushing = new RawSocket(server.port())) {
      waiting.send("BLPOP", "list", "0");
      await()
          .atMost(LONG)
          .until(() -> run(server.client(), "INFO", "clients").contains("blocked_clients:1"));
      disk.failAll("Input/output error");
      pushing.send("RPUSH", "list", "a");
      assertThat(waiting.reply(20_000)).isEqualTo(RawSocket.CLOSED);
      assertThat(pushing.reply(20_000)).isEqualTo(RawSocket.CLOSED);
      disk.failAll(null);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "aof, appendonlydir/temp-appendonly.aof.base",
    "wal, waldir/temp-snapshot.rdb",
  })
  void initialRewriteHasFailed_nothingCountsAsLogged(String format, String snapshot)
      throws IOException {
    Path obstacle = Files.createDirectories(directory.resolve(snapshot).resolve("obstacle"));
    try (Hydrion server = start(new FileDisk(), "appendonly", "no", "log-format", format);
        RawSocket socket = new RawSocket(server.port())) {
      HydrionClient client = server.client();
      socket.call("SET", "a", "1");
      run(client, "CONFIG", "SET", "appendonly", "yes");
      await().atMost(LONG).until(() -> info(client, "aof_last_bgrewrite_status").equals("err"));

      assertThat(socket.call("WAITAOF", "1", "0", "1")).isEqualTo("*2\r\n:0\r\n:0\r\n");
      assertThat(socket.call("SHUTDOWN")).startsWith("-ERR Errors trying to SHUTDOWN");

      Files.delete(obstacle);
      await().atMost(LONG).until(() -> socket.call("WAITAOF", "1", "0", "1").contains(":1"));
    }
    try (Hydrion server = start(new FileDisk(), "log-format", format)) {
      assertThat(run(server.client(), "GET", "a")).isEqualTo("1");
    }
  }
}
