package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.info;
import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.store.Keyspace;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that an RDB file is a point-in-time snapshot, and what happens when it cannot be written.
 */
class SavingTest {
  private static final int ROUNDS = 12;
  private static final int COMMANDS = 600;

  @TempDir Path directory;

  private final GatedDisk disk = new GatedDisk();

  private Hydrion start(String... more) {
    Config config = KeptServers.config(directory, more);
    return TestServers.start(config, Clock.system(), new SplittableRandom(1), disk);
  }

  private static void awaitSaved(HydrionClient client) {
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> info(client, "rdb_bgsave_in_progress").equals("0"));
  }

  @Test
  @Integration
  void snapshot_ofAnyMoment_hasTheKeysOfThatMoment() throws Exception {
    long seed = TestSeed.get();
    SplittableRandom random = new SplittableRandom(seed);
    RandomCommands commands = new RandomCommands(random.split(), true);
    try (Hydrion server = start("shards-max", "2");
        RawSocket changer = new RawSocket(server.port())) {
      HydrionClient client = server.client();
      for (int round = 0; round < ROUNDS; round++) {
        change(changer, commands, COMMANDS);
        disk.gate.release();
        assertThat(run(client, "SAVE")).isEqualTo("OK");
        String moment = loadedDigest();
        assertThat(run(client, "BGSAVE")).as("seed " + seed).startsWith("Background");
        change(changer, commands, random.nextInt(COMMANDS));
        disk.gate.release();
        change(changer, commands, random.nextInt(COMMANDS));
        awaitSaved(client);
        assertThat(info(client, "rdb_last_bgsave_status")).isEqualTo("ok");
        assertThat(loadedDigest()).as("round " + round + ", seed " + seed).isEqualTo(moment);
      }
    }
  }

  /**
   * A snapshot must not include later changes to functions, or log replay and replicas would apply
   * them twice.
   */
  @Test
  void snapshot_hasTheFunctionsOfItsMoment() {
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      client.call(
          "FUNCTION",
          "LOAD",
          "#!lua name=l\nredis.register_function('f', function() return 7 end)");
      client.call("BGSAVE");
      client.call("FUNCTION", "DELETE", "l");
      disk.gate.release();
      awaitSaved(client);
      try (Hydrion other = start()) {
        assertThat(other.client().call("FCALL", "f", "0")).isEqualTo(7L);
      }
    }
  }

  /**
   * Loads the RDB file into a new server and returns its digest. Scores of -0 in small sorted sets
   * become 0.
   */
  private String loadedDigest() {
    try (Hydrion other = start()) {
      return run(other.client(), "DEBUG", "DIGEST");
    }
  }

  private static void change(RawSocket changer, RandomCommands commands, int count)
      throws IOException {
    for (int i = 0; i < count; i++) {
      String[] words = i % 6 == 0 ? commands.of(RandomCommands.ARRAY_FORMS) : commands.next();
      assertThat(changer.call(words)).isNotEqualTo(RawSocket.CLOSED);
    }
  }

  @Test
  void reload_findsAllAsItWas() {
    try (Hydrion server = start()) {
      disk.gate.release(10);
      HydrionClient client = server.client();
      RandomCommands commands = new RandomCommands(new SplittableRandom(7), true);
      for (int i = 0; i < 5 * COMMANDS; i++) {
        String[] words = commands.next();
        if (!List.of("MULTI", "SELECT", "SWAPDB").contains(words[0])) {
          run(client, words);
        }
      }
      String before = run(client, "DEBUG", "DIGEST");
      assertThat(run(client, "DEBUG", "RELOAD")).isEqualTo("OK");
      assertThat(run(client, "DEBUG", "DIGEST")).isEqualTo(before);
      assertThat(run(client, "DEBUG", "RELOAD", "NOSAVE", "NOFLUSH")).startsWith("-ERR Error");
      assertThat(run(client, "DEBUG", "RELOAD", "X")).startsWith("-ERR DEBUG RELOAD only");
    }
  }

  @Test
  void reload_whileOthersWrite_losesNothingAndRefusesNothing() throws Exception {
    disk.gate.release(100);
    try (Hydrion server = start("appendonly", "yes");
        RawSocket writer = new RawSocket(server.port())) {
      HydrionClient client = server.client();
      run(client, "DEBUG", "POPULATE", "20000");
      for (String tool : List.of("RELOAD", "LOADAOF")) {
        AtomicBoolean isOver = new AtomicBoolean();
        Thread reloading =
            Thread.ofPlatform()
                .start(
                    () -> {
                      for (int i = 0; i < 3; i++) {
                        run(client, "DEBUG", tool);
                      }
                      isOver.set(true);
                    });
        run(client, "SET", "n", "0");
        for (int i = 1; !isOver.get(); i++) {
          assertThat(writer.call("INCR", "n")).as(tool).isEqualTo(":" + i + "\r\n");
        }
        reloading.join();
      }
    }
  }

  @Test
  void reload_withMerge_replacesWhatIsThere() {
    disk.gate.release(10);
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      run(client, "SET", "string", "saved");
      run(client, "RPUSH", "list", "saved");
      run(client, "SAVE");
      run(client, "MSET", "string", "changed", "other", "kept");
      run(client, "RPUSH", "list", "changed");
      assertThat(run(client, "DEBUG", "RELOAD", "NOSAVE", "NOFLUSH", "MERGE")).isEqualTo("OK");
      assertThat(run(client, "MGET", "string", "other")).isEqualTo("[saved, kept]");
      assertThat(run(client, "LRANGE", "list", "0", "-1")).isEqualTo("[saved]");
      assertThat(run(client, "DEBUG", "RELOAD", "NOFLUSH", "MERGE")).isEqualTo("OK");
      assertThat(run(client, "DEBUG", "RELOAD", "MERGE")).isEqualTo("OK");
      assertThat(run(client, "DBSIZE")).isEqualTo("3");
    }
  }

  /** The locks may belong to a script that the shutdown kills after half of its writes. */
  @Test
  void reload_thatWaitsForLocksUntilAShutdown_savesNothing() {
    disk.gate.release(10);
    try (Hydrion server = start()) {
      Engine engine = TestServers.engine(server);
      RdbSaver saver = EngineParts.rdbSaver(engine);
      Keyspace keyspace = engine.context().keyspace();
      CompletableFuture<RdbSaver.Reload> reload;
      keyspace.locks().lock(keyspace.allShards());
      try {
        reload = CompletableFuture.supplyAsync(() -> saver.reload(true, true, false));
        await().until(EngineParts.snapshots(engine)::isBusy);
        saver.settle();
      } finally {
        keyspace.locks().unlock(keyspace.allShards());
      }
      assertThat(reload.join()).isEqualTo(RdbSaver.Reload.NOT_SAVED);
      assertThat(saver.file()).doesNotExist();
    }
  }

  @Test
  void reload_withoutAFile_isAnError() {
    try (Hydrion server = start()) {
      assertThat(run(server.client(), "DEBUG", "RELOAD", "NOSAVE"))
          .isEqualTo("-ERR Error trying to load the RDB dump");
    }
  }

  @Test
  void failedSaveThatStopsWrites_isRepeated_althoughNoSavePointIsDue() throws Exception {
    ManualClock clock = new ManualClock();
    Config config = KeptServers.config(directory, "save", "100000 1");
    try (Hydrion server = TestServers.start(config, clock, new SplittableRandom(1), disk)) {
      disk.gate.release(10);
      HydrionClient client = server.client();
      disk.fails = true;
      run(client, "BGSAVE");
      awaitSaved(client);
      assertThat(run(client, "SET", "a", "1")).startsWith("-MISCONF");

      disk.fails = false;
      clock.advanceMillis(6000);

      await().until(() -> run(client, "SET", "a", "1").equals("OK"));
    }
  }

  @Test
  void failedSave_isReportedAndStopsWrites() throws Exception {
    try (Hydrion server = start("save", "100000 1")) {
      disk.gate.release(10);
      HydrionClient client = server.client();
      run(client, "SET", "a", "1");
      disk.fails = true;
      assertThat(run(client, "SAVE")).isEqualTo("-ERR");
      assertThat(run(client, "BGSAVE")).startsWith("Background");
      awaitSaved(client);
      assertThat(info(client, "rdb_last_bgsave_status")).isEqualTo("err");
      assertThat(run(client, "SET", "a", "2")).startsWith("-MISCONF Redis is configured to save");
      assertThat(run(client, "PING")).startsWith("-MISCONF");
      assertThat(run(client, "EVENT.DELETE", "none")).as("it makes room").startsWith("-NOSTREAM");
      assertThat(run(client, "GET", "a")).isEqualTo("1");
      assertThat(run(client, "SHUTDOWN")).startsWith("-ERR Errors trying to SHUTDOWN");
      assertThat(run(client, "GET", "a")).isEqualTo("1");
      disk.fails = false;
      assertThat(run(client, "BGSAVE")).startsWith("Background");
      awaitSaved(client);
      assertThat(run(client, "SET", "a", "3")).isEqualTo("OK");
      assertThat(info(client, "rdb_changes_since_last_save")).isEqualTo("1");
    }
    try (Hydrion server = start()) { // the previous server saved on shutdown
      assertThat(run(server.client(), "GET", "a")).isEqualTo("3");
    }
    try (var files = Files.list(directory)) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .containsExactlyInAnyOrder("dump.rdb", "hydrion.lock", "events");
    }
  }

  @Test
  void changes_thatWaitForAFileThatCannotBeBegun_goOn() throws Exception {
    String value = "x".repeat(100_000);
    int keys = 300; // more data than the snapshot's queue and buffers hold
    try (Hydrion server = start("rdbcompression", "no");
        RawSocket changer = new RawSocket(server.port())) {
      HydrionClient client = server.client();
      for (int i = 0; i < keys; i++) {
        run(client, "SET", "key" + i, value);
      }
      disk.fails = true;
      assertThat(run(client, "BGSAVE")).startsWith("Background");
      for (int i = 0; i < keys; i++) {
        changer.send("APPEND", "key" + i, "y");
      }
      for (int i = 0; changer.reply(500) != null; i++) { // read replies until a write blocks
        assertThat(i).isLessThan(keys - 1);
      }
      disk.gate.release();
      assertThat(changer.call("STRLEN", "key" + (keys - 1))).startsWith(":");
      awaitSaved(client);
      assertThat(info(client, "rdb_last_bgsave_status")).isEqualTo("err");
    }
  }

  @Test
  void fields_thatExpireMeanwhile_areInTheFile() {
    try (Hydrion server = start("shards-max", "1")) {
      HydrionClient client = server.client();
      run(client, "HSET", "read", "a", "1", "b", "2", "c", "3");
      run(client, "HSET", "swept", "a", "1", "b", "2", "c", "3");
      run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
      run(client, "HPEXPIRE", "read", "300", "FIELDS", "2", "a", "b");
      run(client, "HPEXPIRE", "swept", "300", "FIELDS", "2", "a", "b");
      assertThat(run(client, "BGSAVE")).startsWith("Background");
      await()
          .atMost(Duration.ofSeconds(20))
          .until(() -> run(client, "HMGET", "read", "a", "b").equals("[null, null]"));
      run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "1");
      await().atMost(Duration.ofSeconds(20)).until(() -> run(client, "HLEN", "swept").equals("1"));
      disk.gate.release();
      awaitSaved(client);
    }
    try (Hydrion server = start()) {
      assertThat(run(server.client(), "HGET", "read", "c")).isEqualTo("3");
      assertThat(run(server.client(), "HGET", "swept", "c")).isEqualTo("3");
    }
  }

  @Test
  void functions_ofAFile_areKeptInTheNext() throws Exception {
    Path file = directory.resolve("dump.rdb");
    byte[] code = Bytes.of("#!lua name=mine\nredis.register_function('f', function() end)");
    try (Disk.Output output = new WindowsDisk().create(file)) {
      RdbFileWriter writer = new RdbFileWriter(output, true);
      writer.head(RdbWriter.VERSION);
      writer.function(code);
      writer.finish();
    }
    disk.gate.release();
    try (Hydrion server = start()) {
      assertThat(run(server.client(), "SAVE")).isEqualTo("OK");
    }
    assertThat(Bytes.string(Files.readAllBytes(file))).contains("redis-ver", Bytes.string(code));
  }

  @Test
  @Integration
  void savePoint_whenReached_savesInBackground() {
    disk.gate.release(10);
    try (Hydrion server = start("save", "1 3")) {
      HydrionClient client = server.client();
      run(client, "MSET", "a", "1", "b", "2", "c", "3");
      await()
          .atMost(Duration.ofSeconds(20))
          .until(() -> info(client, "rdb_changes_since_last_save").equals("0"));
    }
  }

  @Test
  void start_withDamagedFile_fails() throws Exception {
    Files.writeString(directory.resolve("dump.rdb"), "REDIS0010\u00fe nonsense");
    org.assertj.core.api.Assertions.assertThatThrownBy(this::start).hasMessageContaining("offset");
  }

  @Test
  void flushAll_whileSaving_dropsTheSnapshotAndIsNoFailure() {
    try (Hydrion server = start("rdb-key-save-delay", "60000000")) {
      HydrionClient client = server.client();
      run(client, "SET", "a", "1");
      disk.gate.release();
      assertThat(run(client, "BGSAVE")).isEqualTo("Background saving started");
      assertThat(info(client, "rdb_bgsave_in_progress")).isEqualTo("1");
      assertThat(run(client, "FLUSHALL")).isEqualTo("OK");
      awaitSaved(client);
      assertThat(info(client, "rdb_saves")).isEqualTo("1");
      assertThat(directory.resolve("dump.rdb")).doesNotExist();
      assertThat(info(client, "rdb_last_bgsave_status")).isEqualTo("ok");
    }
  }

  @Test
  void bgsaveCancel_endsASaveOrWhatIsScheduled_andIsNoFailure() {
    try (Hydrion server = start("rdb-key-save-delay", "60000000")) {
      HydrionClient client = server.client();
      run(client, "SET", "a", "1");
      disk.gate.release(10);
      assertThat(run(client, "BGSAVE")).isEqualTo("Background saving started");
      assertThat(run(client, "BGSAVE", "CANCEL")).isEqualTo("Background saving cancelled");
      awaitSaved(client);
      assertThat(directory.resolve("dump.rdb")).doesNotExist();
      assertThat(info(client, "rdb_last_bgsave_status")).isEqualTo("ok");
      assertThat(run(client, "BGREWRITEAOF")).endsWith("started");
      assertThat(run(client, "BGSAVE", "SCHEDULE")).isEqualTo("Background saving scheduled");
      assertThat(run(client, "BGSAVE", "CANCEL"))
          .isEqualTo("Scheduled background saving cancelled");
      assertThat(run(client, "BGSAVE", "CANCEL")).startsWith("-ERR Background saving is currently");
    }
  }

  @Test
  void flushAll_withSavePoints_isInTheFileAtOnce() throws Exception {
    Path file = directory.resolve("dump.rdb");
    disk.gate.release(10);
    try (Hydrion server = start("save", "3600 100")) {
      HydrionClient client = server.client();
      run(client, "SET", "someKey", "1");
      run(client, "SAVE");
      assertThat(Bytes.string(Files.readAllBytes(file))).contains("someKey");
      run(client, "SET", "other", "2");
      assertThat(run(client, "FLUSHALL")).isEqualTo("OK");
      assertThat(Bytes.string(Files.readAllBytes(file))).doesNotContain("someKey", "other");
      assertThat(info(client, "rdb_changes_since_last_save")).isEqualTo("0");
      assertThat(info(client, "rdb_saves")).isEqualTo("1");
    }
  }

  @Test
  @Integration
  void bgsave_startsAsSoonAsThePreviousOneIsReportedDone() {
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      for (int i = 0; i < 200; i++) {
        disk.gate.release();
        assertThat(run(client, "BGSAVE")).as("save %d", i).isEqualTo("Background saving started");
        while (info(client, "rdb_bgsave_in_progress").equals("1")) {
          Thread.onSpinWait();
        }
      }
    }
  }

  @Test
  void bgsave_inATransaction_isScheduled() {
    disk.gate.release(10);
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      run(client, "MULTI");
      run(client, "BGSAVE");
      assertThat(run(client, "EXEC")).isEqualTo("[Background saving scheduled]");
      await().atMost(Duration.ofSeconds(20)).until(() -> info(client, "rdb_saves").equals("1"));
    }
  }

  @Test
  void save_thatCannotReplaceTheFile_leavesNoOther() throws Exception {
    disk.gate.release(10);
    try (Hydrion server = start()) {
      Files.createDirectories(directory.resolve("dump.rdb/inside"));
      assertThat(run(server.client(), "SAVE")).isEqualTo("-ERR");
    }
    try (var files = Files.list(directory)) {
      assertThat(files.map(file -> file.getFileName().toString())).containsExactly("dump.rdb");
    }
  }

  @Test
  void changes_areCountedAsRedisDoes() {
    try (Hydrion server = start()) {
      HydrionClient client = server.client();
      run(client, "DEBUG", "POPULATE", "10");
      assertThat(info(client, "rdb_changes_since_last_save")).isEqualTo("0");
      for (int i = 1; i <= 5; i++) {
        run(client, "XADD", "stream", i + "-1", "field", "value");
      }
      run(client, "XTRIM", "stream", "MAXLEN", "3");
      assertThat(info(client, "rdb_changes_since_last_save")).isEqualTo("7");
      run(client, "XDEL", "stream", "4-1", "5-1", "6-1");
      assertThat(info(client, "rdb_changes_since_last_save")).isEqualTo("9");
    }
  }

  @Test
  void sync_sendsTheFile() throws Exception {
    String all = synced();
    int head = all.indexOf('\n') + 1;
    String file = all.substring(head);
    assertThat(all.substring(0, head)).isEqualTo("$" + file.length() + "\r\n");
    assertThat(file).startsWith("REDIS0010").contains("key", "value");
  }

  @Test
  void sync_whoseFileCannotBeWritten_repliesWithAnError() throws Exception {
    disk.fails = true;
    assertThat(synced()).matches("-ERR BGSAVE failed, replication can't continue\r\n+");
  }

  @Test
  void sync_whoseFileCannotBeRead_repliesWithAnErrorOnlyBeforeTheFile() throws Exception {
    disk.bytesReadMax = GatedDisk.CANNOT_OPEN;
    assertThat(synced()).matches("-ERR BGSAVE failed, replication can't continue\r\n+");
    disk.bytesReadMax = 9;
    assertThat(synced()).matches("\\$[0-9]+\r\nREDIS0010");
  }

  /**
   * Requests the RDB file over a connection, and returns everything received until the connection
   * closes.
   */
  private String synced() throws IOException {
    disk.gate.release();
    try (Hydrion server = start();
        RawSocket client = new RawSocket(server.port())) {
      client.call("SET", "key", "value");
      client.call("REPLCONF", "rdb-only", "1");
      client.send("SYNC");
      return client.rest().stripLeading(); // a waiting replica gets a line feed each second
    }
  }

  /**
   * A disk on which creating an RDB file blocks until the test allows it, or fails. Reads can be
   * made to fail after a given number of bytes.
   */
  private static final class GatedDisk extends WindowsDisk {
    static final int CANNOT_OPEN = -1;

    final Semaphore gate = new Semaphore(0);
    volatile boolean fails;
    volatile int bytesReadMax = Integer.MAX_VALUE;

    @Override
    public Output create(Path file) throws IOException {
      gate.acquireUninterruptibly();
      if (fails) {
        throw new IOException("No space left on device");
      }
      return super.create(file);
    }

    /** The event store has another disk, which works. */
    @Override
    public Disk onFileSystem() {
      return new WindowsDisk();
    }

    @Override
    public RandomInput openRandom(Path file) throws IOException {
      int max = bytesReadMax;
      if (max == CANNOT_OPEN) {
        throw new IOException("Input/output error");
      }
      RandomInput input = super.openRandom(file);
      return new RandomInput() {
        @Override
        public long size() throws IOException {
          return input.size();
        }

        @Override
        public int read(long at, byte[] into, int off, int len) throws IOException {
          if (at >= max) {
            throw new IOException("Input/output error");
          }
          return input.read(at, into, off, (int) Math.min(len, max - at));
        }

        @Override
        public void close() {
          input.close();
        }
      };
    }
  }
}
