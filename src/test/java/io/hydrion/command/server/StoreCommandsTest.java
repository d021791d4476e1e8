package io.hydrion.command.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests in-memory named stores: their commands, limits, TTLs, persistence and replication. */
class StoreCommandsTest extends StoreServers {
  private static final String KB = "x".repeat(1000);

  private static void fill(HydrionClient client, String prefix, int keys) {
    for (int i = 0; i < keys; i++) {
      check(client, "SET " + prefix + i + " " + KB, "OK");
    }
  }

  private static long existing(HydrionClient client, String prefix, int keys) {
    return IntStream.range(0, keys)
        .filter(i -> run(client, "TYPE " + prefix + i).equals("string"))
        .count();
  }

  @Test
  void store_isADatabaseWithAName_untilItIsDropped() {
    Hydrion server = start("a");
    HydrionClient admin = server.client();
    check(admin, "SELECT 16", "-ERR DB index is out of range");
    check(admin, "STORE.CREATE pages", 16L);
    check(admin, "STORE.CREATE legacy NUMBER 3", 3L);
    check(admin, "STORE.LIST", List.of("default", 0L, "legacy", 3L, "pages", 16L));
    HydrionClient client = in(server, "pages");
    check(client, "SET k v", "OK");
    check(in(server, "16"), "GET k", "v");
    check(in(server, "default"), "GET k", null);
    check(client, "COPY k k DB legacy", 1L);

    check(admin, "STORE.DROP pages", "OK");
    for (String command : List.of("SET k v", "GET k", "FLUSHDB", "DBSIZE", "DEBUG POPULATE 1")) {
      check(client, command, "-ERR the selected store has been dropped");
    }
    check(client, "SELECT 16", "-ERR DB index is out of range");
    check(client, "STORE.CREATE pages", 17L);
    check(client, "SELECT pages", "OK");
    check(client, "DBSIZE", 0L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"BLPOP k 0", "BZPOPMIN k 0", "XREAD BLOCK 0 STREAMS k $"})
  void drop_ofAnEmptyStore_endsTheWaitsOfItsClients(String command) throws IOException {
    Hydrion server = start("a");
    HydrionClient admin = server.client();
    check(admin, "STORE.CREATE jobs", 16L);
    try (RawSocket blocked = new RawSocket(server.port())) {
      blocked.call("SELECT", "jobs");
      blocked.send(command.split(" "));
      await().until(() -> run(admin, "INFO clients").toString().contains("blocked_clients:1"));
      check(admin, "STORE.DROP jobs", "OK");
      assertThat(blocked.reply(10_000)).contains("the selected store has been dropped");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "CREATE s | the store 's' exists",
        "CREATE default | the store 'default' exists",
        "CREATE 7up | begins with a letter",
        "CREATE t NUMBER 16 | database 16 is the store 's'",
        "CREATE t NUMBER 0 | database 0 is the store 'default'",
        "CREATE t NUMBER 99999 | must be below 1016",
        "CREATE t MAXMEMORY | lacks its value",
        "CREATE t MAXMEMORY -1 | a number of bytes",
        "CREATE t TTL 99999999999999999999 | a number of seconds",
        "CREATE t POLICY best | must be one of allkeys-adaptive, allkeys-lfu",
        "CREATE t POLICY fifo:idle=1 | fifo has no parameter idle",
        "CREATE t POLICY session:idle=1,grace=2 | grace must not be longer",
        "CREATE t ENGINE hybrid | needs MAXMEMORY",
        "CREATE t MAXDISK 1gb | needs ENGINE",
        "CREATE t COLOUR red | the options of a store are",
        "ALTER t TTL 1 | no such store",
        "ALTER s TTL 5 POLICY best | must be one of",
        "ALTER s PERSIST no | only change while the store is empty",
        "ALTER default PERSIST no | save and appendonly",
        "DROP default | cannot be dropped",
        "INFO t | no such store"
      })
  void misuse_changesNothing(String command, String error) {
    Hydrion server = start("a", "store s");
    check(in(server, "s"), "SET k v", "OK");
    Object before = run(server.client(), "STORE.INFO s");
    assertThat(run(server.client(), "STORE." + command))
        .asString()
        .startsWith("-ERR")
        .contains(error);
    check(server.client(), "STORE.INFO s", before);
    check(server.client(), "STORE.LIST", List.of("default", 0L, "s", 16L));
  }

  @Test
  void fullStore_evictsOnlyItsOwnKeys_andOneThatMayNotEvictRefuses() {
    Hydrion server =
        start("a", "store pages maxmemory 2mb", "store queue maxmemory 1mb policy noeviction");
    HydrionClient queue = in(server, "queue");
    fill(server.client(), "k", 500);
    fill(queue, "k", 500);
    fill(in(server, "pages"), "k", 5000);
    assertThat(number(server, "pages", "used_memory")).isBetween(1_900_000L, 2_100_000L);
    assertThat(number(server, "pages", "evicted_keys")).isGreaterThan(2500);
    String tooLarge = "-OOM the value is larger than the MAXMEMORY of the store 'pages'";
    check(in(server, "pages"), "SET large " + "x".repeat(3 << 20), tooLarge);
    check(in(server, "pages"), "SETRANGE large 3000000 x", tooLarge);
    assertThat(number(server, "pages", "keys")).isGreaterThan(1500);
    check(queue, "DBSIZE", 500L);
    check(server.client(), "DBSIZE", 500L);

    check(queue, "SET last " + KB.repeat(600), "OK");
    check(queue, "RPUSH jobs a", OOM);
    assertThat(CommandTest.run(queue, "EVAL", "return redis.call('SET','a','b')", "0"))
        .asString()
        .startsWith("-OOM");
    check(server.client(), "MOVE k1 queue", OOM);
    check(server.client(), "SET other v", "OK");
    check(queue, "DEL last", 1L);
    check(queue, "RPUSH jobs a", 1L);

    check(server.client(), "STORE.ALTER pages MAXMEMORY 1mb", "OK");
    await().until(() -> number(server, "pages", "used_memory") <= 1 << 20);
  }

  @ParameterizedTest
  @ValueSource(strings = {"RENAME k%d %s", "XREADGROUP GROUP g %d%s STREAMS stream >"})
  void writesThatAFullServerAllows_endAtTwiceTheLimit(String command) {
    Hydrion server = start("a", "store s maxmemory 1mb policy noeviction");
    HydrionClient client = in(server, "s");
    check(client, "XGROUP CREATE stream g 0 MKSTREAM", "OK");
    fill(client, "k", 100);
    assertThat(
            IntStream.range(0, 100)
                .mapToObj(i -> run(client, command.formatted(i, KB.repeat(100) + i))))
        .contains(OOM);
    assertThat(number(server, "s", "used_memory")).isLessThan(2_300_000);
    check(client, "DEL stream", 1L);
  }

  @Test
  @Integration
  void fullServer_sparesStoresWithALimit_andThoseThatEvictNothing() {
    Hydrion server =
        start(
            "a",
            "maxmemory 8mb",
            "maxmemory-policy allkeys-lru",
            "store pages maxmemory 2mb",
            "store queue policy noeviction",
            "store open policy fifo");
    fill(in(server, "pages"), "k", 1000);
    fill(in(server, "queue"), "k", 1000);
    fill(in(server, "open"), "k", 9000);
    fill(server.client(), "k", 9000);
    assertThat(number(server, "pages", "keys")).isEqualTo(1000);
    assertThat(number(server, "queue", "keys")).isEqualTo(1000);
    assertThat(number(server, "open", "keys")).isBetween(2000L, 3500L);
    assertThat(number(server, "default", "keys")).isBetween(2000L, 3500L);
  }

  /**
   * Creates four groups of keys, and checks that each eviction policy evicts mainly from the group
   * that it should.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "fifo | first",
        "lru | idle",
        "ttl | brief",
        "session | idle",
        "session:idle=9999 | brief"
      })
  void policy_choosesItsOwnVictims(String policy, String victims) {
    Hydrion server = start("a", "store s ttl 100000 policy " + policy, "maxmemory-samples 16");
    HydrionClient client = in(server, "s");
    List<String> groups = List.of("first", "idle", "brief", "recent");
    groups.forEach(group -> fill(client, group, 400));
    IntStream.range(0, 400).forEach(i -> check(client, "EXPIRE brief" + i + " 5000", 1L));
    clock.advanceMillis(1_000_000);
    for (String group : List.of("first", "brief", "recent")) {
      IntStream.range(0, 400).forEach(i -> check(client, "TOUCH " + group + i, 1L));
    }
    clock.advanceMillis(200_000);
    long limit = number(server, "s", "used_memory") * 85 / 100;
    check(server.client(), "STORE.ALTER s MAXMEMORY " + limit, "OK");
    await().until(() -> number(server, "s", "used_memory") <= limit);
    for (String group : groups) {
      assertThat(existing(client, group, 400))
          .as(group)
          .isBetween(group.equals(victims) ? 0L : 390, group.equals(victims) ? 200 : 400L);
    }
  }

  @Test
  void ttl_goesToEveryKeyThatIsWrittenWithoutOne_alsoOnReplicasAndAfterARestart() {
    Hydrion server = start("a", "appendonly yes", "store s ttl 100");
    Hydrion replica = start("b", "replicaof 127.0.0.1 " + server.port());
    awaitSync(server, replica);
    HydrionClient client = in(server, "s");
    run(server.client(), "SET moved v");
    run(server.client(), "MOVE moved s");
    for (String command :
        List.of(
            "SET string v EX 5",
            "SET string v",
            "HSET hash f v",
            "INCR count",
            "SET own v EX 500",
            "SET kept v",
            "PERSIST kept",
            "RPUSH list 1",
            "SORT list STORE sorted",
            "XGROUP CREATE stream g $ MKSTREAM",
            "MULTI",
            "SADD set a",
            "EXEC")) {
      run(client, command);
    }
    clock.advanceMillis(10_000);
    run(client, "HSET hash g v");
    awaitSync(server, replica);
    server.close();
    for (Hydrion each : List.of(replica, start("a", "appendonly yes"))) {
      HydrionClient reader = in(each, "s");
      for (String key : "string hash count list sorted stream set moved".split(" ")) {
        check(reader, "TTL " + key, 90L);
      }
      check(reader, "TTL own", 490L);
      check(reader, "TTL kept", -1L);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"snapshot", "log", "rewritten", "commands"})
  void stores_comeBackAfterARestart_withoutTheKeysThatAreNotPersisted(String files)
      throws IOException {
    String[] directives = {
      "appendonly " + (files.equals("snapshot") ? "no" : "yes"),
      "aof-use-rdb-preamble " + (files.equals("commands") ? "no" : "yes"),
      "rdbcompression no"
    };
    Hydrion server = start("a", directives);
    HydrionClient admin = server.client();
    check(admin, "STORE.CREATE gone", 16L);
    check(admin, "STORE.CREATE kept MAXMEMORY 5mb POLICY fifo", 17L);
    check(admin, "STORE.CREATE secret PERSIST no", 18L);
    check(admin, "STORE.ALTER default TTL 1000", "OK");
    HydrionClient stale = in(server, "gone");
    check(stale, "SET k v", "OK");
    check(stale, "STORE.DROP gone", "OK");
    check(stale, "FLUSHALL", "OK");
    HydrionClient client = in(server, "secret");
    for (String command :
        List.of("MULTI", "SET k hush-hush", "SELECT kept", "SET k v", "SELECT secret", "EXEC")) {
      run(client, command);
    }
    check(client, "STORE.ALTER kept TTL 7", "OK");
    check(client, "MOVE k kept", "-ERR only one of the stores is persisted: use DUMP and RESTORE");
    if (!files.equals("log")) {
      run(admin, files.equals("snapshot") ? "SAVE" : "BGREWRITEAOF");
      await().until(() -> String.valueOf(run(admin, "INFO")).contains("aof_rewrite_in_progress:0"));
    }
    server.close();

    try (Stream<Path> all = Files.walk(directory)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        assertThat(Files.readString(file, StandardCharsets.ISO_8859_1)).doesNotContain("hush");
      }
    }
    server = start("a", directives);
    check(server.client(), "STORE.LIST", List.of("default", 0L, "kept", 17L, "secret", 18L));
    assertThat(info(server, "kept", "policy")).isEqualTo("fifo");
    assertThat(info(server, "kept", "ttl")).isEqualTo(7L);
    assertThat(info(server, "default", "ttl")).isEqualTo(1000L);
    check(in(server, "kept"), "GET k", "v");
    check(in(server, "secret"), "DBSIZE", 0L);
  }

  @Test
  void replica_getsItsPrimarysStores_andSyncsAgainForThoseThatItDidNotPersist() {
    Hydrion primary = start("a", "store early persist no");
    check(in(primary, "early"), "SET k 1", "OK");
    Hydrion replica = start("b", "appendonly yes", "store own", "store other");
    run(replica.client(), "REPLICAOF 127.0.0.1 " + primary.port());
    awaitSync(primary, replica);
    check(primary.client(), "STORE.CREATE late TTL 9", 17L);
    check(in(primary, "late"), "SET k 2", "OK");
    check(in(primary, "early"), "APPEND k 1", 2L);
    awaitSync(primary, replica);
    check(replica.client(), "STORE.LIST", run(primary.client(), "STORE.LIST"));
    check(in(replica, "late"), "GET k", "2");
    check(in(replica, "early"), "GET k", "11");

    replica.close();
    replica = start("b", "appendonly yes", "replicaof 127.0.0.1 " + primary.port());
    awaitSync(primary, replica);
    check(in(replica, "early"), "GET k", "11");
  }

  @ParameterizedTest
  @ValueSource(strings = {"lz4", "zstd", "brotli"})
  @Integration
  void compression_savesMemory_alsoAfterLoading_andShowsInNoReply(String codec) {
    Hydrion server = start("a", "store s compression " + codec);
    HydrionClient client = in(server, "s");
    String page = "<li>item</li>".repeat(500);
    for (HydrionClient each : List.of(client, server.client())) {
      IntStream.range(0, 200).forEach(i -> check(each, "SET k" + i + " " + page, "OK"));
    }
    for (String command :
        List.of(
            "GET k1",
            "STRLEN k1",
            "GETRANGE k1 5 20",
            "BITCOUNT k1",
            "MGET k1 k2",
            "DUMP k1",
            "OBJECT ENCODING k1",
            "APPEND k2 x",
            "SETRANGE k3 1 y",
            "MGET k2 k3",
            "COPY k4 c",
            "RENAME k5 r",
            "EXPIRE k6 50",
            "GETEX k7 EX 9",
            "MGET c r k4 k6",
            "SET k8 v GET",
            "INCR k9",
            "LPUSH k9 a",
            "PFCOUNT k9",
            "BITOP XOR x k10 k2",
            "SORT none BY k* GET k1",
            "DEBUG DIGEST-VALUE k1 k2 c x",
            "DEBUG RELOAD",
            "GET k11")) {
      check(client, command, run(server.client(), command));
    }
    assertThat(number(server, "s", "used_memory"))
        .isLessThan(number(server, "default", "used_memory") / 10);
  }

  @Test
  void configuration_overridesSavedOptions_andKeepsTheNumbers() {
    Hydrion server = start("a", "appendonly yes", "store one ttl 5", "store two");
    check(in(server, "two"), "SET k v", "OK");
    server.close();
    server = start("a", "appendonly yes", "store new", "store two maxmemory 1mb");
    check(
        server.client(), "STORE.LIST", List.of("default", 0L, "one", 16L, "two", 17L, "new", 18L));
    assertThat(info(server, "two", "policy")).isEqualTo("allkeys-adaptive");
    check(in(server, "two"), "GET k", "v");
    server.close();
    assertThatThrownBy(() -> start("a", "appendonly yes", "store two number 20"))
        .hasMessageContaining("it has been saved as database 17");
  }

  @Test
  void log_isReplayed_whateverTheConfigurationDeclaresForTheDefaultStore() {
    Hydrion server = start("a", "appendonly yes");
    script(
        server.client(),
        "SET k v; STORE.ALTER default MAXMEMORY 100mb; STORE.ALTER default MAXMEMORY 0");
    server.close();
    server = start("a", "appendonly yes", "store default maxmemory 10mb engine disk");
    check(server.client(), "GET k", "v");
    assertThat(info(server, "default", "engine")).isEqualTo("disk");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"PFCOUNT sketch", "HGET hash brief", "HGETALL hash", "HTTL hash FIELDS 1 brief"})
  void ttl_doesNotGoToAKeyThatAReadChanges(String read) {
    HydrionClient client = in(start("a", "store s ttl 100"), "s");
    script(client, "DEBUG SET-ACTIVE-EXPIRE 0; PFADD sketch a; HSET hash brief 1 other 2");
    script(client, "HEXPIRE hash 1 FIELDS 1 brief; PERSIST sketch; PERSIST hash");
    clock.advanceMillis(2000);
    script(client, read + "; TTL sketch => -1; TTL hash => -1");
  }

  /** The snapshot would lack the keys, and replicas would not learn that they are gone. */
  @Test
  void debugReload_isRefused_whileAStoreThatIsNotPersistedHasKeys() {
    Hydrion server = start("a", "store s persist no");
    script(in(server, "s"), "SET k v; DEBUG RELOAD => -ERR DEBUG RELOAD would lose…; GET k => v");
    script(in(server, "s"), "DEL k; DEBUG RELOAD => OK");
  }

  /** The log would lack the index, but have later commands on it, and so could not be replayed. */
  @Test
  void persist_cannotChangeWhileTheStoreHasADefinition() {
    Hydrion server = start("a", "store s persist no");
    try (HydrionClient client = server.newClient()) {
      client.call("SELECT", "s");
      client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT");
      assertThatThrownBy(() -> client.call("STORE.ALTER", "s", "PERSIST", "yes"))
          .hasMessageContaining("no indexes");

      client.call("FT.DROPINDEX", "i");
      client.call("STORE.ALTER", "s", "PERSIST", "yes");
    }
  }
}
