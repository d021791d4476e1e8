package io.hydrion.execution.tier;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Comparator.comparingLong;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.config.ShutdownOption;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WireClient;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests stores whose data exceeds their memory limit and spills to disk. */
@ParameterizedClass
@ValueSource(strings = {"hybrid", "disk"})
class TieringTest extends StoreServers {
  private static final int KEYS = 3000;
  private static final long LIMIT = 512 * 1024;
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  @Parameter String engine;

  private final long seed = TestSeed.get();

  private Hydrion startWith(String options, String... directives) {
    String store = "store s maxmemory " + LIMIT + " engine " + engine + options;
    return start(
        "a", Stream.concat(Stream.of(store), Stream.of(directives)).toArray(String[]::new));
  }

  private FaultyEngine faults() {
    return requireNonNull(FaultyEngine.OPENED.get(directory.resolve("a/tier/data")));
  }

  private static String value(int i) {
    return ("value-" + i + ".").repeat(200).substring(0, 1000);
  }

  private static HydrionClient fill(Hydrion server, String options) {
    HydrionClient client = in(server, "s");
    for (int i = 0; i < KEYS; i++) {
      check(client, "SET key-" + i + " " + value(i) + options, "OK");
    }
    return client;
  }

  private static void checkAll(HydrionClient client, int from) {
    IntStream.range(from, KEYS).forEach(i -> check(client, "GET key-" + i, value(i)));
  }

  /** Returns the index of a key written by {@link #fill} whose value is currently on disk. */
  private int coldKey(Hydrion server, HydrionClient client) {
    for (int i = 0; ; i++) {
      if (engine.equals("disk")
          ? run(server.client(), "STORE.FILTER s key-" + i).equals(1L)
          : (Long) run(client, "MEMORY USAGE key-" + i) < 500) {
        return i;
      }
    }
  }

  private boolean tierContains(String text) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("a/tier/data"))) {
      for (Path file : files.toList()) {
        try {
          if (Files.readString(file, ISO_8859_1).contains(text)) {
            return true;
          }
        } catch (NoSuchFileException compacted) {
          return tierContains(text);
        }
      }
    }
    return false;
  }

  @Test
  @Nightly
  void allKeysStay_andAreListedOnce_whileMemoryStaysWithinTheLimit() {
    Hydrion server = startWith("");
    HydrionClient client = fill(server, "");
    String large =
        new SplittableRandom(1).ints(300_000).boxed().toList().toString().replace(" ", "");
    check(client, "SET large " + large, "OK");
    IntStream.range(0, 40).forEach(i -> run(client, "RPUSH list " + large.substring(i, 50_000)));
    IntStream.range(0, 2000).forEach(i -> run(client, "SET {tag}" + i + " " + value(i)));
    clock.advanceMillis(2000);
    checkAll(client, 0);
    await().until(() -> number(server, "s", "used_memory") <= LIMIT);
    assertThat(number(server, "s", "evicted_keys")).isZero();
    check(client, "DBSIZE", KEYS + 2002L);
    assertThat((List<?>) run(client, "KEYS *")).hasSize(KEYS + 2002).doesNotHaveDuplicates();
    check(client, "GET large", large);
    check(client, "LINDEX list 39", large.substring(39, 50_000));

    Set<Object> seen = new HashSet<>();
    SplittableRandom random = new SplittableRandom(seed);
    Object cursor = "0";
    do { // keys move between memory and disk during the scan
      List<?> reply = (List<?>) requireNonNull(run(client, "SCAN " + cursor + " COUNT 20"));
      assertThat((List<?>) reply.get(1)).hasSizeLessThan(100);
      seen.addAll((List<?>) reply.get(1));
      cursor = reply.get(0);
      random.ints(10, 0, 2000).forEach(i -> check(client, "GET {tag}" + i, value(i)));
    } while (!cursor.equals("0"));
    assertThat(seen).as("seed %d", seed).hasSize(KEYS + 2002);
    assertThat(Stream.generate(() -> run(client, "RANDOMKEY")).limit(50).distinct())
        .hasSizeGreaterThan(25)
        .isSubsetOf(seen);

    HydrionClient watcher = in(server, "s");
    run(watcher, "WATCH key-1");
    checkAll(client, 2);
    check(client, "FLUSHDB", "OK");
    run(watcher, "MULTI");
    check(watcher, "EXEC", null);
    check(client, "GET key-1", null);
    assertThat(number(server, "s", "used_disk")).isZero();
  }

  /** Compares a server that moves all values to disk after each command with a normal server. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Integration
  void randomCommands_meanTheSame_alsoDuringAFullSync(boolean isOnPrimary) {
    String tiered = "tier-every-value " + engine;
    Hydrion primary = start("a", isOnPrimary ? tiered : "hz 10");
    RandomCommands commands = new RandomCommands(new SplittableRandom(seed), true);
    HydrionClient client = primary.newClient();
    Runnable changes =
        () -> {
          for (int i = 0; i < TestEffort.times(1500); i++) {
            CommandTest.run(client, commands.next());
            clock.advanceMillis(i % 100 == 0 ? 50 : 0);
          }
        };
    changes.run();
    run(primary.client(), "CONFIG SET rdb-key-save-delay 2000");
    Hydrion replica =
        start("b", "replicaof 127.0.0.1 " + primary.port(), isOnPrimary ? "hz 10" : tiered);
    changes.run();
    awaitSync(primary, replica);
    changes.run();
    run(primary.client(), "DEBUG SET-ACTIVE-EXPIRE 0");
    awaitSync(primary, replica);
    assertThat(run(replica.client(), "DEBUG DIGEST"))
        .as("seed %d", seed)
        .isEqualTo(run(primary.client(), "DEBUG DIGEST"));
  }

  @Test
  @Integration
  void concurrentTransfers_loseNothing_andEachSnapshotIsOfOneMoment() throws Exception {
    Hydrion server = startWith("");
    HydrionClient admin = in(server, "s");
    IntStream.range(0, 1500).forEach(i -> run(admin, "HSET a" + i + " n 0 pad " + value(i)));
    String sum =
        "local n = 0 for i = 0, 1499 do n = n + redis.call('HGET', 'a' .. i, 'n') end return n";
    try (var threads = Executors.newFixedThreadPool(4)) {
      List<CompletableFuture<Void>> writers = new ArrayList<>();
      for (int t = 0; t < 4; t++) {
        SplittableRandom random = new SplittableRandom(seed + t);
        HydrionClient client = in(server, "s");
        Runnable transfers =
            () -> {
              for (int i = 0; i < TestEffort.times(1000); i++) {
                run(client, "HGET a" + random.nextInt(1500) + " n");
                run(client, "MULTI");
                run(client, "HINCRBY a" + random.nextInt(1500) + " n " + i);
                run(client, "HINCRBY a" + random.nextInt(1500) + " n " + -i);
                assertThat((List<?>) run(client, "EXEC")).allMatch(Long.class::isInstance);
              }
            };
        writers.add(CompletableFuture.runAsync(transfers, threads));
      }
      for (int i = 0; i == 0 || !writers.getFirst().isDone(); i++) {
        run(admin, "BGSAVE");
        await()
            .atMost(AWAIT_TIMEOUT)
            .until(() -> !("" + run(admin, "INFO")).contains("bgsave_in_progress:1"));
        Path copy = Files.createDirectory(directory.resolve("copy" + i));
        Files.copy(directory.resolve("a/dump.rdb"), copy.resolve("dump.rdb"));
        try (Hydrion restored = start("copy" + i)) {
          assertThat(CommandTest.run(in(restored, "s"), "EVAL", sum, "0"))
              .as("seed %d", seed)
              .isEqualTo(0L);
        }
      }
      writers.forEach(CompletableFuture::join);
    }
    assertThat(CommandTest.run(admin, "EVAL", sum, "0")).as("seed %d", seed).isEqualTo(0L);
  }

  @Test
  void pipeline_isLoadedOffTheEventLoop_andAReadThatIsOvertakenIsDropped() throws IOException {
    Hydrion server = startWith("", "storage-engine faulty");
    HydrionClient client = fill(server, "");
    int cold = coldKey(server, client);
    faults().readers.clear();
    try (WireClient wire = new WireClient(server.port())) {
      wire.send("SELECT s\r\nSTRLEN key-" + cold + "\r\n");
      assertThat(List.of(wire.line(), wire.line())).containsExactly("+OK", ":1000");
      assertThat(faults().readers).isNotEmpty().allMatch(name -> name.startsWith("hydrion-tier"));

      int other = coldKey(server, client);
      Runnable overtake =
          () -> {
            check(client, "SET key-" + other + " " + "n".repeat(500), "OK");
            run(server.client(), "STORE.ALTER s MAXMEMORY 1 POLICY noeviction");
            await().until(() -> number(server, "s", "keys_on_disk") == KEYS);
          };
      faults().afterRead.set(overtake);
      assertThat(wire.ask("STRLEN key-" + other)).isEqualTo(":500");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"SET", "SET and move to disk", "DEL"})
  void largeValueThatIsReplacedWhileItIsRead_isNotReportedAsDamage(String change)
      throws IOException {
    Hydrion server = startWith("", "storage-engine faulty");
    HydrionClient client = in(server, "s");
    Runnable awaitOnDisk =
        () -> await().until(() -> number(server, "s", "keys_on_disk") == 1 && isSmall(server));
    check(client, "SETRANGE large 700000 v", 700_001L);
    awaitOnDisk.run();
    faults()
        .afterRead
        .set(
            () -> {
              if (change.equals("SET and move to disk")) {
                check(client, "SET large " + "n".repeat(520_000), "OK");
                awaitOnDisk.run();
              } else {
                run(client, change.equals("SET") ? "SET large new" : "DEL large");
              }
            });
    try (LogLines log = new LogLines(Tiering.class.getName());
        WireClient wire = new WireClient(server.port())) {
      assertThat(wire.ask("SELECT s")).isEqualTo("+OK");
      assertThat(wire.ask("STRLEN large"))
          .isNotEqualTo(":700001")
          .isEqualTo(":" + run(client, "STRLEN large"));
      assertThat(log.lines()).isEmpty();
    }
  }

  private static boolean isSmall(Hydrion server) {
    return number(server, "s", "used_memory") < LIMIT / 2;
  }

  @Test
  void storeWithTheHighestLimit_makesNoWriterWait() {
    String options = "s maxmemory " + Long.MAX_VALUE + " engine " + engine;
    Stores stores = new Keyspace(1, 1, 1, ValueTypes.BUILT_IN).stores();
    NamedStore store = stores.create(StoreDefinition.of(List.of(options.split(" "))));
    assertThat(store.hasOutrunDisk()).isFalse();
  }

  @Test
  @Nightly
  void writerThatOutrunsTheDisk_waits() throws Exception {
    Hydrion server = startWith("", "storage-engine faulty");
    HydrionClient client = fill(server, "");
    check(client, "SET hot v", "OK");
    faults().isBehind = true;
    CompletableFuture<?> writer = CompletableFuture.runAsync(() -> fill(server, ""));
    await().until(() -> number(server, "s", "used_memory") > LIMIT + LIMIT / 64);
    check(client, "GET hot", "v");
    assertThat(writer).isNotDone();
    assertThat(number(server, "s", "used_memory")).isLessThan(LIMIT + LIMIT / 8);
    faults().isBehind = false;
    writer.get();
    checkAll(client, 0);
  }

  @Test
  @Integration
  void diskThatCannotBeWritten_refusesWrites_servesReads_andBringsNothingBack() {
    Hydrion server = startWith("", "storage-engine faulty");
    HydrionClient client = fill(server, "");
    faults().failsWrites = true;
    IntStream.range(0, 100).forEach(i -> check(client, "DEL key-" + i, 1L));
    Object error =
        IntStream.range(0, KEYS)
            .mapToObj(i -> run(client, "SET new-" + i + " " + value(i)))
            .filter(reply -> !"OK".equals(reply))
            .findFirst()
            .orElseThrow();
    assertThat(error).isEqualTo("-IOERR the disk tier cannot be written: No space left on device");
    assertThat(number(server, "s", "tier_failing")).isEqualTo(1);
    check(server.client(), "SET elsewhere v", "OK");
    checkAll(client, 100);
    IntStream.range(100, KEYS).forEach(i -> run(client, "EXPIRE key-" + i + " 1000"));
    assertThat(number(server, "s", "used_memory")).isLessThan(LIMIT + LIMIT / 8);
    assertThat((List<?>) run(client, "KEYS key-*")).hasSize(KEYS - 100);
    check(client, "SAVE", "OK");

    faults().failsWrites = false;
    await().until(() -> "OK".equals(run(client, "SET key-0 again")));
    fill(server, "");
    checkAll(client, 0);
    assertThat(number(server, "s", "evicted_keys")).isZero();
    server.client().call("CONFIG", "SET", "save", ""); // keeps the snapshot of the failing disk
    server.close();
    assertThat((List<?>) run(in(startWith(""), "s"), "KEYS key-*")).hasSize(KEYS - 100);
  }

  @Test
  @Integration
  void damagedValue_isAnError_andFailsASnapshot() {
    Hydrion server = startWith("", "storage-engine faulty");
    HydrionClient client = fill(server, "");
    int cold = coldKey(server, client);
    faults().damagesReads = true;
    String error = "-IOERR the disk tier cannot be read: a value has the wrong checksum";
    check(client, "GET key-" + cold, error);
    check(client, "APPEND key-" + cold + " more", error);
    assertThat(run(client, "SAVE")).asString().startsWith("-ERR");
    faults().damagesReads = false;
    checkAll(client, 0);
  }

  @Test
  void atMaxdisk_thePolicyApplies() {
    Hydrion server = startWith(" maxdisk 1mb policy fifo");
    HydrionClient client = fill(server, "");
    await().until(() -> number(server, "s", "used_disk") <= 1 << 20);
    assertThat(number(server, "s", "used_disk")).isGreaterThan(900_000);
    assertThat(number(server, "s", "keys") + number(server, "s", "evicted_keys")).isEqualTo(KEYS);
    assertThat(IntStream.range(0, 500).filter(i -> run(client, "EXISTS key-" + i).equals(1L)))
        .hasSizeLessThan(25);
    check(server.client(), "STORE.ALTER s MAXDISK 100kb POLICY noeviction", "OK");
    check(client, "SET more v", "-OOM command not allowed when used disk > 'maxdisk'.");
    check(client, "GET key-2999", value(2999));
  }

  @Test
  @Integration
  void atMaxdisk_neitherReadsNorARestartCostAKey() {
    String options = " maxdisk 1mb";
    Hydrion first = startWith(options, "appendonly yes");
    HydrionClient client = in(first, "s");
    for (int i = 0; i < KEYS; i++) {
      check(client, "SET key-" + i + " " + value(i).repeat(1 + i % 2), "OK");
    }
    NamedStore store = TestServers.engine(first).context().keyspace().stores().find("s");
    await().atMost(AWAIT_TIMEOUT).until(() -> !requireNonNull(store).mayEvictInBackground());
    List<?> keys = (List<?>) requireNonNull(run(client, "KEYS *"));
    assertReadable(first, keys);
    first.close();
    Hydrion second = startWith(options, "appendonly yes");
    assertReadable(second, keys);
    second.close();

    Hydrion third = startWith(options, "appendonly yes");
    IntStream.range(0, 2).forEach(i -> check(in(third, "s"), "SET one-more v", "OK"));
    // Far fewer than the 300 keys that fit in memory.
    assertThat(number(third, "s", "evicted_keys")).isLessThan(60);
    fill(third, "");
    await().atMost(AWAIT_TIMEOUT).until(() -> number(third, "s", "used_disk") <= 1 << 20);
  }

  private void assertReadable(Hydrion server, List<?> keys) {
    HydrionClient client = in(server, "s");
    for (int round = 0; round < 2; round++) {
      keys.forEach(key -> assertThat(run(client, "GET " + key)).as("%s", key).isNotNull());
      await().atMost(AWAIT_TIMEOUT).until(() -> number(server, "s", "used_disk") < (1 << 20) * 1.1);
    }
  }

  @Test
  @Integration
  void keysOnDisk_expireWithoutBeingRead_andFreeTheirSpace() {
    Hydrion server = startWith("");
    HydrionClient client = in(server, "s");
    check(client, "HSETEX hash EX 50 FIELDS 1 f " + value(0), 1L);
    fill(server, " EX 100");
    IntStream.range(0, 200)
        .forEach(i -> run(client, "SETEX large" + i + " 100 " + value(i).repeat(150)));
    await().atMost(AWAIT_TIMEOUT).until(() -> number(server, "s", "tier_file_bytes") > 20_000_000);
    check(client, "PERSIST key-7", 1L);
    check(client, "TTL key-8", 100L);
    clock.advanceMillis(101_000);
    await().atMost(AWAIT_TIMEOUT).until(() -> run(client, "DBSIZE").equals(1L));
    check(client, "GET key-7", value(7));
    assertThat(number(server, "s", "used_disk")).isLessThan(2000);
    await().atMost(AWAIT_TIMEOUT).until(() -> number(server, "s", "tier_file_bytes") < 1_000_000);
  }

  @ParameterizedTest
  @ValueSource(strings = {"appendonly yes", "save 3600 1"})
  @Integration
  void afterACleanStop_onlyTheDiskEngineReopensInPlace_unlessTheFilesHaveChanged(String files)
      throws IOException {
    Hydrion server = startWith("", files);
    HydrionClient client = fill(server, " EX 100");
    check(client, "PERSIST key-1", 1L);
    check(client, "RPUSH list a", 1L);
    check(server.client(), "INCR count", 1L);
    Object digest = run(client, "DEBUG DIGEST");
    for (boolean isTouched : List.of(false, false, true)) {
      server.close();
      if (isTouched) {
        Files.createDirectories(directory.resolve("a/appendonlydir"));
        Files.writeString(directory.resolve("a/appendonlydir/stray"), "");
      }
      server = startWith("", files);
      assertThat(number(server, "s", "tier_writes") == 0)
          .isEqualTo(engine.equals("disk") && !isTouched);
      check(server.client(), "DEBUG DIGEST", digest);
      if (files.startsWith("save")) {
        assertThat(run(server.client(), "INFO persistence"))
            .asString()
            .contains("rdb_last_load_keys_loaded:" + (KEYS + 2));
      }
      assertThat(number(server, "s", "expires")).isEqualTo(KEYS - 1);
    }
    check(in(server, "s"), "MOVE key-1 0", 1L); // replaying this MOVE requires the key to exist
    server.close();
    Hydrion last = startWith("", files);
    check(last.client(), "GET key-1", value(1));
    clock.advanceMillis(101_000);
    await().atMost(AWAIT_TIMEOUT).until(() -> number(last, "s", "keys") == 1);
  }

  @Test
  @Integration
  void purge_takesDeletedValuesOutOfTheFiles() throws IOException {
    Hydrion server = startWith("");
    HydrionClient client = in(server, "s");
    check(client, "SET blob " + "large-secret".repeat(60_000), "OK");
    check(client, "SET kept " + "large-public".repeat(60_000), "OK");
    fill(server, "");
    check(client, "DISK.PURGE", "OK");
    assertThat(tierContains("large-secret") && tierContains("value-17.")).isTrue();
    check(client, "DEL blob key-17", 2L);
    check(client, "DISK.PURGE", "OK");
    assertThat(tierContains("large-secret") || tierContains("value-17.")).isFalse();
    checkAll(client, 18);
  }

  @Test
  @Integration
  void encryption_coversKeysAndValues() throws IOException {
    String keys = "encryption-key-file " + TestKeys.write(directory.resolve("keys"), 1);
    Hydrion server = startWith("", keys, "appendonly yes");
    check(fill(server, ""), "DISK.PURGE", "OK");
    assertThat(number(server, "s", "tier_file_bytes")).isGreaterThan(2_000_000);
    assertThat(tierContains("value-1") || tierContains("key-1")).isFalse();
    server.close();
    checkAll(in(startWith("", keys, "appendonly yes"), "s"), 0);
  }

  @Test
  @Integration
  void snapshotThatIsPutInPlaceBeforeTheStop_isLoaded() throws IOException {
    Hydrion server = startWith("", "save 3600 1");
    HydrionClient client = fill(server, "");
    check(client, "SAVE", "OK");
    Path backup = Files.copy(directory.resolve("a/dump.rdb"), directory.resolve("backup"));
    check(client, "SET key-0 mistake", "OK");
    check(client, "SAVE", "OK");
    Files.copy(backup, directory.resolve("a/dump.rdb"), StandardCopyOption.REPLACE_EXISTING);
    assertThat(server.requestStop(Set.of(ShutdownOption.NOSAVE))).isTrue();
    server.close();
    checkAll(in(startWith("", "save 3600 1"), "s"), 0);
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"RPUSH list %s", "SET %s v"})
  void whatCannotLeaveMemory_isBounded(String command) {
    Hydrion server = startWith(" policy noeviction");
    HydrionClient client = in(server, "s");
    String padding = "x".repeat(100_000);
    assertThat(IntStream.range(0, 100).mapToObj(i -> run(client, command.formatted(i + padding))))
        .contains(OOM);
    assertThat(number(server, "s", "used_memory")).isLessThan(5 << 20);
  }

  @Test
  @Integration
  void commandForMoreValuesThanFit_displacesNoOtherKeys() {
    Hydrion server =
        startWith("", "maxmemory 30mb", "maxmemory-policy allkeys-lru", "tier-memory 4mb");
    HydrionClient client = in(server, "s");
    IntStream.range(0, 1000).forEach(i -> run(server.client(), "SET k" + i + " " + value(i)));
    StringBuilder keys = new StringBuilder();
    for (int i = 0; i < 400; i++) {
      check(client, "SADD set" + i + " " + value(0).repeat(100), 1L);
      keys.append(" set").append(i);
    }
    assertThat(run(client, "SUNION" + keys)).asString().startsWith("-OOM the command needs more");
    assertThat((List<?>) run(client, "MGET" + keys)).hasSize(400).containsOnlyNulls();
    check(client, "SCARD set7", 1L);
    check(server.client(), "DBSIZE", 1000L);
  }

  @Test
  void stream_comesBackWithAllItsTimes() {
    HydrionClient client = start("a", "tier-every-value " + engine).client();
    check(client, "XGROUP CREATE s g $ MKSTREAM", "OK");
    run(client, "XREADGROUP GROUP g reader STREAMS s >");
    clock.advanceMillis(100);
    assertThat(run(client, "XINFO CONSUMERS s g")).asString().contains("idle, 100, inactive, -1");
  }

  @Test
  void stream_keepsItsBlocks_butNotWhatHasBeenDeleted() throws IOException {
    HydrionClient client = start("a", "tier-every-value " + engine).client();
    IntStream.rangeClosed(1, 250).forEach(i -> run(client, "XADD s " + i + " f v"));
    run(client, "XADD s 251 f qwertzuiop");
    check(client, "DISK.PURGE", "OK");
    assertThat(tierContains("qwertzuiop")).isTrue();
    check(client, "XDEL s 1 251", 2L);
    check(client, "XTRIM s MAXLEN ~ 100", 99L);
    check(client, "DISK.PURGE", "OK");
    assertThat(tierContains("qwertzuiop")).isFalse();
  }

  @Test
  void keyThatIsOnlyRead_keepsItsAccessHistory() {
    HydrionClient client = start("a", "tier-every-value " + engine).client();
    check(client, "SET k v", "OK");
    for (String read : List.of("GET k", "TOUCH k")) {
      clock.advanceMillis(9000);
      run(client, read);
      clock.advanceMillis(2000);
      check(client, "OBJECT IDLETIME k", 2L);
    }
    check(client, "SET k other", "OK");
    check(client, "OBJECT IDLETIME k", 0L);
  }

  @Test
  void clientThatHasEndedItsInput_stillGetsWhatIsOnDisk() throws IOException {
    Hydrion server = start("a", "tier-every-value " + engine);
    check(server.client(), "SET n 0", "OK");
    try (Socket socket = new Socket("127.0.0.1", server.port())) {
      socket.setSoTimeout((int) AWAIT_TIMEOUT.toMillis());
      socket.getOutputStream().write("INCR n\r\n".repeat(100).getBytes(ISO_8859_1));
      socket.shutdownOutput();
      assertThat(new String(socket.getInputStream().readAllBytes(), ISO_8859_1))
          .endsWith(":100\r\n");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Nightly
  void tierThatIsDeletedOrDamaged_goesOnInNewFiles(boolean isDeleted) throws IOException {
    String[] directives = {"appendonly yes", "tier-memory 4mb"};
    Hydrion server = startWith("", directives);
    HydrionClient client = fill(server, "");
    DiskTier tier = TestServers.engine(server).context().keyspace().stores().openTier().disk();
    tier.compact(); // compaction writes new files, which are not cached yet
    if (isDeleted) {
      FileDisk.deleteTree(directory.resolve("a/tier"));
    } else {
      damageLargestFile();
    }
    assertThatThrownBy(tier::compact).isInstanceOf(IOException.class);
    IntStream.range(0, 1000).forEach(i -> run(client, "SET filler-" + i + " " + value(i)));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> ("" + info(server, "s", "tier_status")).contains("a restart repairs it"));

    IntStream.range(0, 1000).forEach(i -> check(client, "SET new-" + i + " " + value(i), "OK"));
    List<Integer> deleted =
        IntStream.range(0, 500)
            .filter(i -> run(client, "DEL key-" + i).equals(1L))
            .boxed()
            .toList();
    assertThat(deleted).hasSizeGreaterThan(400);
    IntStream.range(0, 1000).forEach(i -> check(client, "GET new-" + i, value(i)));
    int damaged = 0;
    for (int i = 0; i < KEYS; i++) {
      Object old = run(client, "GET key-" + i);
      if (("" + old).startsWith("-IOERR the disk tier cannot be read")) {
        damaged++;
      } else {
        assertThat(old).isEqualTo(deleted.contains(i) ? null : value(i));
      }
    }
    assertThat(damaged).isLessThan(isDeleted ? 1 : 30);
    if (isDeleted) {
      assertThat((List<?>) run(client, "KEYS ???-*")).hasSize(KEYS + 500).doesNotHaveDuplicates();
      check(client, "SAVE", "OK");
    }
    assertThat(run(client, "DISK.PURGE")).asString().startsWith("-");
    assertThat(directory.resolve("a/tier/tier.lock")).exists();
    server.close();
    Hydrion repaired = startWith("", directives);
    checkAll(in(repaired, "s"), 500);
    assertThat(number(repaired, "s", "tier_failing")).isZero();
  }

  private void damageLargestFile() throws IOException {
    damageLargestFile(50);
  }

  private void damageLargestFile(int percent) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("a/tier/data"));
        RandomAccessFile table =
            new RandomAccessFile(
                files.max(comparingLong(file -> file.toFile().length())).orElseThrow().toFile(),
                "rw")) {
      table.seek(table.length() * percent / 100);
      table.write(new byte[64]);
    }
  }

  @Test
  @Integration
  void damagedFile_costsOnlyTheKeysNearTheDamage_ifTheOperatorAsks() throws IOException {
    Hydrion server = startWith("", "save 3600 1", "tier-memory 4mb");
    HydrionClient client = fill(server, "");
    check(client, "DISK.PURGE", "OK");
    damageLargestFile();
    assertThat(run(client, "SAVE")).asString().startsWith("-ERR");
    assertThat(info(server, "s", "tier_status")).asString().contains("cannot be read");
    check(client, "CONFIG SET tier-skip-damaged yes", "OK");
    assertThat(server.requestStop(Set.of(ShutdownOption.SAVE))).isTrue();
    server.close();
    HydrionClient reader = in(startWith(""), "s");
    assertThat(IntStream.range(0, KEYS).filter(i -> !value(i).equals(run(reader, "GET key-" + i))))
        .hasSizeBetween(1, 30)
        .allMatch(i -> run(reader, "EXISTS key-" + i).equals(0L));
  }

  /** One block of a small file covers the same range of keys as many blocks of a large one. */
  @Test
  @Integration
  void damagedSmallFile_costsNoKeysOfOtherFiles() throws IOException {
    String[] directives = {"save 3600 1", "tier-memory 4mb"};
    Hydrion server = startWith("", directives);
    HydrionClient client = fill(server, "");
    check(client, "DISK.PURGE", "OK");
    for (int i = 0; i < 600; i++) {
      check(client, "SET later-" + i + " " + value(i), "OK");
    }
    server.close();
    server = startWith("", directives);
    HydrionClient reader = in(server, "s");
    for (int pass = 0; pass < 3; pass++) {
      checkAll(reader, 0); // evicts the small file from the block cache
    }
    int damaged;
    try (Stream<Path> files = Files.list(directory.resolve("a/tier/data"));
        RandomAccessFile table =
            new RandomAccessFile(
                files
                    .filter(file -> file.toString().endsWith(".sst"))
                    .min(comparingLong(file -> file.toFile().length()))
                    .orElseThrow()
                    .toFile(),
                "rw")) {
      damaged = (int) table.length() / 2;
      table.write(new byte[damaged]);
    }
    assertThat(run(reader, "SAVE")).asString().startsWith("-ERR");
    check(reader, "CONFIG SET tier-skip-damaged yes", "OK");
    assertThat(server.requestStop(Set.of(ShutdownOption.SAVE))).isTrue();
    server.close();

    HydrionClient repaired = in(startWith(""), "s");
    long lost = KEYS + 600 - (Long) run(repaired, "DBSIZE");
    assertThat(lost).isBetween(1L, damaged / 1000L + 5);
  }

  @Test
  @Integration
  void damagedFile_doesNotKeepOtherKeysFromExpiring() throws IOException {
    Hydrion server = startWith("", "tier-memory 4mb");
    HydrionClient client = fill(server, " EX 100");
    check(client, "DISK.PURGE", "OK");
    damageLargestFile(1); // damages the records, not the expiry times stored after them
    clock.advanceMillis(101_000);
    await().atMost(AWAIT_TIMEOUT).until(() -> (Long) run(client, "DBSIZE") <= 10);
  }

  @Test
  @Integration
  void replicaWhoseDiskFails_waitsForIt() {
    Hydrion primary =
        start(
            "primary",
            "store s maxmemory " + LIMIT + " engine " + engine,
            "repl-backlog-size 20mb");
    Hydrion replica = start("a", "storage-engine faulty", "replicaof 127.0.0.1 " + primary.port());
    awaitSync(primary, replica);
    fill(primary, "");
    awaitSync(primary, replica);
    faults().failsWrites = true;
    HydrionClient client = in(primary, "s");
    IntStream.range(0, KEYS).forEach(i -> run(client, "SET new-" + i + " " + value(i)));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> ("" + run(replica.client(), "INFO")).contains("master_link_status:down"));
    assertThat(number(replica, "s", "used_memory")).isLessThan(2 * LIMIT);
    faults().failsWrites = false;
    await().atMost(AWAIT_TIMEOUT).until(() -> number(replica, "s", "tier_failing") == 0);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> {
              clock.advanceMillis(100); // the replica waits before it reconnects
              return ("" + run(replica.client(), "INFO")).contains("master_link_status:up");
            });
    awaitSync(primary, replica);
    check(replica.client(), "DEBUG DIGEST", run(client, "DEBUG DIGEST"));
  }

  @Test
  @Integration
  void fileWithoutStores_goesToDiskWhileItIsLoaded() {
    Hydrion plain = start("a");
    IntStream.range(0, KEYS).forEach(i -> run(plain.client(), "SET key-" + i + " " + value(i)));
    check(plain.client(), "SAVE", "OK");
    plain.close();
    Hydrion server = start("a", "store default maxmemory " + LIMIT + " engine " + engine);
    assertThat(number(server, "default", "keys_on_disk")).isGreaterThan(KEYS / 2);
    checkAll(server.client(), 0);
  }

  @Test
  void tierThatCannotBeOpened_isReportedBeforeAnyKeyNeedsIt() {
    String error = "cannot be opened: storage-engine must be one of faulty, rocksdb";
    assertThatThrownBy(() -> startWith("", "storage-engine none")).hasMessageContaining(error);
    HydrionClient admin = start("b", "storage-engine none").client();
    check(admin, "STORE.CREATE s MAXMEMORY 1mb ENGINE " + engine, "-IOERR the disk tier " + error);
    check(admin, "STORE.LIST", List.of("default", 0L));
  }

  @Test
  @Integration
  void engine_canBeChanged() {
    Hydrion server = startWith("");
    HydrionClient client = fill(server, "");
    assertThat(run(client, "STORE.ALTER s ENGINE memory")).asString().contains("holds the data");
    for (String next : List.of("hybrid", "disk", "hybrid", "memory MAXMEMORY 0")) {
      check(client, "STORE.ALTER s ENGINE " + next, "OK");
      checkAll(client, 0);
      check(client, "DBSIZE", (long) KEYS);
    }
  }

  @Test
  void blessedKeys_goToDisk_butAreNotEvictedThere() {
    Hydrion server = startWith(" maxdisk 1mb policy fifo");
    HydrionClient client = in(server, "s");
    for (String key : List.of("kept", "cleared", "replaced")) {
      script(client, "SET %1$s %2$s; BLESS SET %1$s NO-EVICT => 1".formatted(key, value(1)));
    }
    fill(server, "");
    await().until(() -> number(server, "s", "used_disk") <= 1 << 20);
    assertThat(run(client, "INFO stats")).asString().contains("blessed_keys:3\r");
    script(
        client,
        """
        BLESS CLEAR cleared NO-EVICT => 1; SET replaced v; BLESS GET replaced => [NO-EVICT]
        DEL replaced; BLESS SCAN 0 NO-EVICT => [0, [kept]]
        DEBUG RELOAD; BLESS SCAN 0 NO-EVICT => [0, [kept]]
        """);
    check(client, "GET kept", value(1));
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 100})
  @Integration
  void moreKeysThanTheirNamesFitInMemory_allStay(int length) {
    Hydrion server = startWith(" maxdisk 10gb");
    HydrionClient client = in(server, "s");
    String prefix = "k".repeat(100);
    String value = "v".repeat(length);
    int keys = 8000;
    IntStream.range(0, keys).forEach(i -> check(client, "SET " + prefix + i + " " + value, "OK"));
    check(client, "DBSIZE", (long) keys);
    IntStream.range(0, keys).forEach(i -> check(client, "GET " + prefix + i, value));
    await().until(() -> number(server, "s", "used_memory") <= LIMIT);
    assertThat(number(server, "s", "evicted_keys")).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HSET key-%s f %s", "SET key-%s %s"})
  @Integration
  void engineMemory_isRefused_unlessTheValuesFitOnceTheyAreLoaded(String write) {
    Hydrion server = startWith(" compression zstd", "maxmemory 100mb");
    HydrionClient client = in(server, "s");
    IntStream.range(0, KEYS).forEach(i -> script(client, write.formatted(i, value(i))));
    check(client, "STORE.ALTER s MAXMEMORY 1", "OK");
    await().until(() -> number(server, "s", "keys_on_disk") == KEYS);
    String alter = "STORE.ALTER s ENGINE memory COMPRESSION none MAXMEMORY ";
    script(client, alter + "2mb => -ERR ENGINE memory needs…");
    script(client, "CONFIG SET maxmemory 2mb; " + alter + "0 => -ERR ENGINE memory needs…");
    script(client, "CONFIG SET maxmemory 100mb; " + alter + "4mb");
    IntStream.range(0, KEYS).forEach(i -> assertThat(run(client, "DUMP key-" + i)).isNotNull());
    script(client, "SET one more; DBSIZE => " + (KEYS + 1));
  }

  @ParameterizedTest
  @ValueSource(strings = {"MGET%s", "SORT numbers BY nosort GET key-*"})
  @Integration
  void longReplyOfMoreValuesThanFit_isAnError_notABrokenConnection(String read) throws IOException {
    Hydrion server = startWith("", "maxmemory 30mb", "tier-memory 4mb");
    HydrionClient client = in(server, "s");
    StringBuilder keys = new StringBuilder();
    for (int i = 0; i < 600; i++) {
      script(client, "SET key-%1$s %2$s; RPUSH numbers %1$s".formatted(i, value(i).repeat(10)));
      keys.append(" key-").append(i);
    }
    try (WireClient wire = new WireClient(server.port())) {
      assertThat(wire.ask("SELECT s")).isEqualTo("+OK");
      assertThat(wire.ask(read.formatted(keys))).startsWith("-OOM the command needs more");
      assertThat(wire.ask("STRLEN key-1")).isEqualTo(":10000");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "JSON.SET key-%s $ \"%s\"",
        "HSET key-%s f %s",
        "SET key-%s %s",
        "RPUSH key-%s %s"
      })
  @Nightly
  void engineMemory_losesNoKey_atTheLowestLimitThatIsAccepted(String write) {
    Hydrion server = startWith("");
    HydrionClient client = in(server, "s");
    IntStream.range(0, KEYS).forEach(i -> script(client, write.formatted(i, value(i))));
    long limit = 1000L * KEYS;
    while (!"OK".equals(run(client, "STORE.ALTER s ENGINE memory MAXMEMORY " + limit))) {
      limit += limit / 100;
      assertThat(limit).isLessThan(2000L * KEYS);
    }
    String read = write.startsWith("JSON") ? "JSON.GET key-" : "DUMP key-";
    IntStream.range(0, KEYS).forEach(i -> assertThat(run(client, read + i)).isNotNull());
    script(client, "SET one more; DBSIZE => " + (KEYS + 1));
  }

  @Test
  @Integration
  void swapdb_isRefused_unlessTheValuesFitOnceTheyAreLoaded() {
    Hydrion server = startWith(" compression zstd", "maxmemory 100mb");
    HydrionClient client = in(server, "s");
    IntStream.range(0, KEYS).forEach(i -> script(client, "HSET key-" + i + " f " + value(i)));
    script(client, "STORE.CREATE t MAXMEMORY 2mb => 17; SWAPDB 16 17 => -OOM…");
    script(client, "CONFIG SET maxmemory 2mb; SWAPDB 16 1 => -OOM…");
    script(client, "CONFIG SET maxmemory 100mb; STORE.ALTER t MAXMEMORY 4mb; SWAPDB 16 17");
    script(client, "SELECT t");
    IntStream.range(0, KEYS).forEach(i -> check(client, "HGET key-" + i + " f", value(i)));
    script(client, "SET one more; DBSIZE => " + (KEYS + 1));
  }

  /** Such a table leaves memory between the two steps of every change. */
  @Test
  @Integration
  void tableThatIsLargerThanItsStoresMemory_canBeChanged() {
    HydrionClient client = in(startWith(""), "s");
    script(client, "TABLE.CREATE t SCHEMA 2 text TEXT n I64; TABLE.ALTER t ADD note TEXT NULL");
    StringBuilder rows = new StringBuilder();
    IntStream.range(0, 400).forEach(i -> rows.append(" %s %d x".formatted(value(i), i)));
    script(client, "STORE.ALTER s MAXMEMORY 1kb; TABLE.INSERT t ROWS 400" + rows);
    script(
        client,
        """
        TABLE.QUERY 1 t INTO t => 400
        TABLE.UPDATE t SET 1 n n+1000 WHERE n<10 => 10
        TABLE.DELETE t WHERE n<20 => 10
        TABLE.ALTER t RETYPE n F64 => OK
        TABLE.DELETE t WHERE n<1000 => 380
        """);
    for (String sql :
        List.of("INSERT INTO t SELECT * FROM t WHERE n = 1001", "INSERT INTO t (n) VALUES (1)")) {
      assertThat(CommandTest.run(client, "TABLE.SQL", "1", "t", sql)).as(sql).isEqualTo(1L);
    }
    script(client, "TABLE.OPTIMIZE t; TABLE.QUERY 1 t INTO t => 12");
  }

  /**
   * Starts a store with several times more data on disk than one command may load.
   *
   * @param write a command with placeholders for the key's number and its value
   */
  private Hydrion startWithMoreThanOneCommandLoads(String write) {
    Hydrion server = startWith("", "maxmemory 30mb", "tier-memory 4mb");
    HydrionClient client = in(server, "s");
    IntStream.range(0, 600).forEach(i -> script(client, write.formatted(i, value(i).repeat(10))));
    return server;
  }

  private static String forAllKeys(String format) {
    return String.join(" ", IntStream.range(0, 600).mapToObj(format::formatted).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"MSET %s", "MSETEX 600 %s XX EX 100", "MSETEX 600 %s KEEPTTL"})
  @Integration
  void writeThatReplacesMoreValuesThanFit_replacesAll(String write) {
    HydrionClient client = in(startWithMoreThanOneCommandLoads("SET key-%s %s"), "s");
    script(client, write.formatted(forAllKeys("key-%s new")));
    check(client, "MGET " + forAllKeys("key-%s"), Collections.nCopies(600, "new"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"FT.DROPINDEX i DD", "FT.DROP i", "FT._DROPINDEXIFX i DD"})
  @Integration
  void indexOfMoreDocumentsThanFit_isDroppedWithAll(String drop) {
    HydrionClient client = in(startWithMoreThanOneCommandLoads("HSET key-%s f %s"), "s");
    script(client, "STORE.ALTER s ENGINE memory MAXMEMORY 0; FT.CREATE i SCHEMA t TAG");
    script(client, "STORE.ALTER s MAXMEMORY " + LIMIT + " ENGINE " + engine);
    script(client, drop + "; DBSIZE => 0");
  }

  @ParameterizedTest
  @ValueSource(strings = {"STORE.ALTER s ENGINE memory MAXMEMORY 0", "SWAPDB 16 1; SELECT 1"})
  @Integration
  void databaseWithoutADisk_loadsAllValuesThatAreStillThere(String change) {
    HydrionClient client = in(startWithMoreThanOneCommandLoads("SET key-%s %s"), "s");
    script(client, change);
    assertThat(run(client, "MGET " + forAllKeys("key-%s")))
        .isEqualTo(IntStream.range(0, 600).mapToObj(i -> value(i).repeat(10)).toList());
  }

  @Test
  @Integration
  void atMaxdisk_volatilePolicyRefusesWrites_onceOnlyOtherKeysAreLeft() {
    Hydrion server = startWith(" policy volatile-lru");
    HydrionClient client = fill(server, "");
    script(client, "SET volatile v EX 1000; STORE.ALTER s MAXDISK 1mb");
    script(client, "SET more v => -OOM…; DBSIZE => " + KEYS);
  }

  /** A refused write finds nothing to move to disk, just before a reader loads a value. */
  @Test
  @Nightly
  void fullServer_evictsNothingFromAStoreWithADisk() {
    Hydrion server = startWith("");
    HydrionClient client = fill(server, "");
    script(client, "CONFIG SET maxmemory 1");
    try (var threads = Executors.newFixedThreadPool(6)) {
      IntStream.range(0, 6)
          .mapToObj(
              t ->
                  CompletableFuture.runAsync(
                      () -> {
                        HydrionClient own = in(server, "s");
                        for (int i = 0; i < KEYS; i++) {
                          run(own, t % 2 == 0 ? "SET more v" : "GET key-" + i);
                        }
                      },
                      threads))
          .toList()
          .forEach(CompletableFuture::join);
    }
    assertThat(number(server, "s", "evicted_keys")).isZero();
    checkAll(client, 0);
  }
}
