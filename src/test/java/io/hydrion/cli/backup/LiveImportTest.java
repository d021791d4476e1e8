package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.cli.ImportTool;
import io.hydrion.cli.Main;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestPorts;
import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests live imports from Hydrion, and also from real Redis-compatible servers if they are
 * installed.
 */
class LiveImportTest extends Imports {
  private static void meet(int port, int other) {
    String bus = direct(other, "CONFIG GET cluster-port").replaceAll("\\D", "");
    direct(port, "CLUSTER MEET 127.0.0.1 " + other + " " + bus);
  }

  private static void loadLibrary(int port) {
    try (Jedis client = new Jedis("127.0.0.1", port, 60_000)) {
      client.functionLoad(LIBRARY);
    }
  }

  private static void writeAllTypes(int port, String prefix) {
    Stream.of(
            "SET %stext 1 EX 10000",
            "INCRBYFLOAT %stext 1.5",
            "RPUSH %slist a b c",
            "LMPOP 1 %slist LEFT",
            "SADD %sset 1 2 3",
            "SPOP %sset",
            "ZADD %sscores 1.5 a -0 b",
            "HSET %shash f 1",
            "PFADD %svisitors a b c",
            "PFCOUNT %svisitors",
            "BITOP NOT %1$sbits %1$stext",
            "RENAME %1$sbits %1$srenamed",
            "XADD %slog * f v",
            "XGROUP CREATE %slog readers 0",
            "XREADGROUP GROUP readers first STREAMS %slog >",
            "EVAL redis.call('incr',KEYS[1])redis.call('incr',KEYS[1]) 1 %scount",
            "PUBLISH %snews hello")
        .forEach(command -> run(port, command.formatted(prefix)));
  }

  @Integration
  @ParameterizedTest
  @EnumSource(names = {"REDIS_SERVER", "VALKEY_SERVER"})
  void cluster_isFollowedThroughAFailover(Program program) throws Exception {
    int first = real(program, true);
    int second = real(program, true);
    int replica = real(program, true);
    run(first, "CLUSTER SET-CONFIG-EPOCH 1", "CLUSTER ADDSLOTSRANGE 0 8191");
    run(second, "CLUSTER SET-CONFIG-EPOCH 2", "CLUSTER ADDSLOTSRANGE 8192 16383");
    meet(first, second);
    meet(first, replica);
    meet(second, replica);
    String id = direct(first, "CLUSTER MYID");
    soon().until(() -> direct(replica, "CLUSTER REPLICATE " + id).equals("OK"));
    for (int port : List.of(first, second, replica)) {
      soon().until(() -> direct(port, "CLUSTER INFO").contains("cluster_state:ok"));
      soon().until(() -> direct(port, "CLUSTER NODES").contains("slave " + id));
      run(port, "ACL SETUSER reader on >secret ~* +get");
    }
    soon().until(() -> direct(replica, "INFO replication").contains("master_link_status:up"));
    writeAllTypes(first, "{b}old");
    writeAllTypes(second, "{a}old");
    loadLibrary(first);
    List<Hydrion> nodes = cluster(3);
    Hydrion target = nodes.getFirst();
    Running running = follow(deployment(first), target);

    loadLibrary(second);
    run(second, "FLUSHALL");
    writeAllTypes(first, "{b}new");
    soon().until(() -> call(target, "EXISTS {b}newcount").equals("1"));
    move("b", target, nodes.getLast());
    run(first, "INCR {b}newcount", "CLIENT PAUSE 60000 WRITE");
    String offset = direct(first, "ROLE").split(", ", -1)[1];
    soon().until(() -> direct(replica, "ROLE").endsWith(offset + "]"));
    run(replica, "CLUSTER FAILOVER TAKEOVER");
    soon().until(() -> direct(first, "ROLE").startsWith("[slave"));
    run(first, "CLIENT UNPAUSE");
    run(replica, "INCR {b}newcount");
    writeAllTypes(second, "{a}new");
    running.finish();

    assertThat(call(target, "MGET {b}oldcount {b}newcount {a}oldcount {a}newcount"))
        .isEqualTo("[2, 4, null, 2]");
    assertThat(call(target, "FCALL one 1 a")).isEqualTo("1");
    assertThat(call(target, "ACL USERS")).contains("reader");
    assertThat(output())
        .contains("Resumed", "all 27 keys are the same")
        .doesNotContain("own rules", "CONFIG REWRITE");
    for (Hydrion node : nodes) {
      assertThat(direct(node.port(), "CONFIG GET import-mode")).isEqualTo("[import-mode, no]");
    }
  }

  @Test
  @Integration
  void singleServer_isSpreadOverACluster() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    run(source, "CONFIG SET repl-diskless-sync no", "SET before 1");
    Hydrion target = cluster(2).getFirst();
    Running running = follow(deployment(source), target);
    run(source, "FLUSHDB", "MSET a 1 b 2 c 3 d 4", "DEL c d");
    running.finish();
    assertThat(call(target, "MGET before a b c d")).isEqualTo("[null, 1, 2, null, null]");

    call(target, "FLUSHALL");
    running = follow(deployment(source), target);
    run(source, "RENAME a b");
    running.assertFailsWith("CROSSSLOT");
  }

  @Test
  @Integration
  void streamsThatAreTrimmedWithALimit_areFollowed() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    Hydrion target = server();
    Running running = follow(deployment(source), target);
    run(
        source,
        "CONFIG SET stream-node-max-entries 1",
        "XADD log * f 1",
        "XADD log * f 2",
        "XADD log * f 3",
        "XADD log MAXLEN ~ 3 LIMIT 100 * f 4",
        "XTRIM log MAXLEN ~ 0 LIMIT 1");
    running.finish();
    assertThat(call(target, "XLEN log")).isEqualTo("2");
  }

  /** Redis does not propagate a VADD that changes an existing element. */
  @Test
  @Integration
  void vectorsThatRedisHasUpdated_areCopiedAgain() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    run(source, "VADD early VALUES 2 1 0 a", "PEXPIREAT early 9999999999999");
    Hydrion target = server();
    Running running = follow(deployment(source), target);
    run(
        source,
        "VADD early VALUES 2 0 1 a",
        "VADD late VALUES 2 1 0 a",
        "VADD late VALUES 2 1 0 a SETATTR 7");
    running.finish();
    assertThat(call(target, "VEMB early a")).isEqualTo("[0, 1]");
    assertThat(call(target, "PEXPIRETIME early")).isEqualTo("9999999999999");
    assertThat(call(target, "VGETATTR late a")).isEqualTo("7");
  }

  @Test
  @Integration
  void valkeyWithFieldsThatExpire_canBeBackedUp() throws Exception {
    int source = real(Program.VALKEY_SERVER, false);
    run(source, "HSETEX h PXAT 9999999999999 FIELDS 1 f v");
    assertSucceeds(backup(source));
    Hydrion target = server();
    assertSucceeds(restore(target.port()));
    assertThat(call(target, "HPEXPIRETIME h FIELDS 1 f")).isEqualTo("[9999999999999]");
  }

  @Test
  void flushAll_removesTheDefinitionsOfADatabaseWithoutKeys() throws Exception {
    Hydrion source = server();
    run(source.port(), "FT.CREATE i PREFIX 1 old SCHEMA t TEXT", "FT.DICTADD d word");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), target);
    run(source.port(), "FLUSHALL", "FT.CREATE i PREFIX 1 new SCHEMA t TEXT", "HSET new t x");
    running.finish();
    assertThat(call(target, "FT.SEARCH i x NOCONTENT")).isEqualTo("[1, new]");
    assertThat(call(target, "FT.DICTDUMP d")).isEqualTo("[]");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(
      strings = {
        "FT.CREATE i SCHEMA t TEXT; FLUSHALL",
        "FT.DICTADD d word; FLUSHDB",
        "TABLE.APPLYVIEW v TABLE\"t\" v n I64 t n I64; FLUSHDB"
      })
  void flushOfDefinitions_endsAnImportIntoACluster(String commands) throws Exception {
    Hydrion source = server();
    Running running = follow(deployment(source.port()), cluster(2).getFirst());
    run(source.port(), commands.split("; ", -1));
    running.tool().finish();
    running.assertFailsWith("flushed a database with indexes");
  }

  @Integration
  @Test
  void flushOfDefinitions_endsAnImportFromACluster() throws Exception {
    Hydrion source = cluster(2).getFirst();
    call(source, "FT.CREATE i SCHEMA t TEXT");
    call(source, "SET a 1");
    Running running = follow(deployment(source.port()), server());
    call(source, "FLUSHALL");
    running.tool().finish();
    running.assertFailsWith("flushed a database with indexes");
  }

  @Integration
  @Test
  void newIndex_endsAnImportFromACluster() throws Exception {
    Hydrion source = cluster(2).getFirst();
    call(source, "SET a 1");
    Running running = follow(deployment(source.port()), server());
    call(source, "FT.CREATE i SCHEMA t TEXT");
    running.tool().finish();
    running.assertFailsWith("views of the source have changed");
  }

  @Integration
  @Test
  void blessings_areFollowedFromACluster() throws Exception {
    Hydrion source = cluster(2).getFirst();
    Hydrion target = server();
    Running running = follow(deployment(source.port()), target);
    for (String key : List.of("a", "b")) {
      call(source, "SET " + key + " 1");
      call(source, "BLESS SET " + key + " NO-EVICT");
    }
    running.finish();
    assertThat(call(target, "BLESS GET a") + call(target, "BLESS GET b"))
        .isEqualTo("[NO-EVICT][NO-EVICT]");
  }

  /**
   * Each line ends with a write that a primary may propagate, although a client may not send it.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "XADD k MAXLEN = 1 LIMIT 100 1-1 f v",
        "XADD k 1-1 f v; XTRIM k MINID = 2-0 LIMIT 100",
        "XADD k IDMP producer mark 1-1 f v",
        "XADD k 2-1 f v; XDEL k 2-1; XSETID k 1-1",
        "JSON.SET k $ [1]; JSON.ARRPOP k FORMAT EXPAND $"
      })
  void formsThatOnlyAPrimarySends_areAcceptedFromTheTool(String commands) throws Exception {
    Destination destination = new Destination(deployment(server().port()), progress());
    try (CommandRouter router = destination.newRouter(client -> {})) {
      for (String command : commands.split("; ", -1)) {
        router.write(0, 0, (Object[]) command.split(" ", -1));
      }
      assertThatCode(router::flush).doesNotThrowAnyException();
    }
  }

  @Test
  @Integration
  void jsonDocuments_areSpreadOverACluster() throws Exception {
    Hydrion source = server();
    call(source, "JSON.SET a $ [1]");
    Hydrion target = cluster(2).getFirst();
    Running running = follow(deployment(source.port()), target);
    call(source, "JSON.MSET a $[0] 2 b $ 3");
    running.finish();
    assertThat(call(target, "JSON.MGET a b .")).isEqualTo("[[2], 3]");
  }

  @Test
  @Integration
  void timeSeries_areSpreadOverACluster_unlessARuleCrossesSlots() throws Exception {
    Hydrion source = server();
    Stream.of("TS.ADD b 1 1", "TS.CREATE {a}s", "TS.CREATE {a}d")
        .forEach(command -> call(source, command));
    call(source, "TS.CREATERULE {a}s {a}d AGGREGATION sum 10");
    call(source, "TS.ADD {a}s 1 2");
    Hydrion target = cluster(2).getFirst();
    Running running = follow(deployment(source.port()), target);
    call(source, "TS.MADD b 2 2 {a}s 2 3 {a}s 10 1");
    running.finish();
    assertThat(call(target, "TS.GET {a}d") + call(target, "TS.GET b")).isEqualTo("[0, 5][2, 2]");

    call(target, "FLUSHALL");
    call(source, "RENAME {a}d {b}d");
    follow(deployment(source.port()), target).assertFailsWith("has a rule into another slot");
  }

  @Test
  @Integration
  void brokenConnection_isResumedInItsDatabase() throws Exception {
    Hydrion source = server();
    Hydrion target = server();
    Running running = follow(deployment(source.port()), target);
    Stream.of("SELECT 2", "INCR count", "CLIENT KILL TYPE replica", "INCR count", "SWAPDB 2 0")
        .forEach(command -> call(source, command));
    running.finish();
    assertThat(call(target, "GET count")).isEqualTo("2");
  }

  @Test
  @Integration
  void idleConnectionToTheTarget_isReplacedWhenItBreaks() throws Exception {
    int source = real(Program.REDIS_SERVER, false);
    run(source, "SET a 1");
    Hydrion target = server();
    Running running = follow(deployment(source), target);
    run(target.port(), "CLIENT KILL TYPE normal");
    run(source, "DEBUG REPLICATE PING", "INCR a");
    running.finish();
    assertThat(direct(target.port(), "GET a")).isEqualTo("2");
  }

  @Test
  void sourceThatHasLostItsHistory_doesNotWipeTheTarget() throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), target);
    call(source, "DEBUG CHANGE-REPL-ID");
    call(source, "CLIENT KILL TYPE replica");
    running.assertFailsWith("the source cannot continue");
    assertThat(call(target, "GET a")).isEqualTo("1");
    assertThat(direct(target.port(), "CONFIG GET import-mode")).isEqualTo("[import-mode, no]");
  }

  @Test
  void keysExpire_onlyWhenTheSourceSaysSo() throws Exception {
    Hydrion source = server("import-mode", "yes"); // keeps expired keys, as if its clock were slow
    call(source, "CLIENT IMPORT-SOURCE ON");
    call(source, "SET a 1 PXAT 1000");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), target);
    call(source, "PERSIST a");
    running.finish();
    assertThat(call(target, "GET a")).isEqualTo("1");
  }

  @Test
  void functionsThatASourceClusterChangesMeanwhile_areCopied() throws Exception {
    int source = cluster(2).getFirst().port();
    loadLibrary(source);
    Hydrion target = server();
    Running running = follow(deployment(source), target);
    try (Jedis client = new Jedis("127.0.0.1", source, 60_000)) {
      client.functionFlush();
      client.functionLoad(
          "#!lua name=later\nredis.register_function('g', function() return 2 end)");
    }
    running.finish();
    assertThat(call(target, "FCALL g 0")).isEqualTo("2");
    assertThat(call(target, "FUNCTION LIST")).containsOnlyOnce("library_name");
  }

  @Test
  void slotsOfTheSourceThatMove_endIt() throws Exception {
    List<Hydrion> source = cluster(2);
    call(source.getFirst(), "SET a 1");
    Running running = follow(deployment(source.getFirst().port()), server());
    move("a", source.getLast(), source.getFirst());
    running.assertFailsWith("slots of the source are moving");
  }

  @Test
  void comparison_findsEachKindOfDifference() throws Exception {
    Hydrion source = server();
    writeAllTypes(source.port(), "");
    run(source.port(), "SET missing 1");
    Hydrion target = server();
    Runnable change =
        () ->
            run(
                target.port(),
                "DEL missing",
                "PERSIST text",
                "LMOVE list list LEFT RIGHT",
                "SADD set 4",
                "ZINCRBY scores 1 a",
                "HEXPIRE hash 10000 FIELDS 1 f",
                "XGROUP SETID log readers 0",
                "INCR count");
    follow(intercepted(source.port(), "SCAN", 1, change), target)
        .assertFailsWith("keys that differ");
    assertThat(output().lines().filter(line -> line.startsWith("Differs: the key "))).hasSize(8);
  }

  /** Each case changes the target after the scan, and then the source. */
  @ParameterizedTest
  @CsvSource({
    "APPEND a x, APPEND a y, the key a in",
    "APPEND a x, RENAME a b, the key b in",
    "APPEND a x, MOVE a 3, the key a in database 3",
    "APPEND large x, APPEND large y, the key large in",
    "FUNCTION FLUSH, PING, the functions differ"
  })
  @Integration
  void laterDifference_isFound(String onTarget, String onSource, String message) throws Exception {
    Hydrion source = server();
    run(source.port(), "SET a 1", "SETRANGE large 100000 x");
    loadLibrary(source.port());
    Hydrion target = server();
    Running running = follow(deployment(source.port()), deployment(target.port()), switching());
    run(target.port(), onTarget);
    run(source.port(), onSource);
    running.tool().finish();
    assertThatThrownBy(running::finish)
        .satisfies(e -> assertThat(output() + e.getMessage()).contains(message, "differ"));
    assertThat(direct(source.port(), "SET resumed 1")).isEqualTo("OK");
  }

  @Integration
  @ParameterizedTest
  @CsvSource({"SET extra 1, extra", "DEL a, a"})
  void otherNumberOfKeys_leadsToTheKey(String onTarget, String key) throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    Hydrion target = server();
    Running running = follow(deployment(source.port()), deployment(target.port()), switching());
    run(target.port(), onTarget);
    running.tool().finish();
    running.assertFailsWith("keys that differ");
    assertThat(output()).contains("Differs: the key " + key + " in database 0");
  }

  @Test
  void writesAfterEnter_keepItFollowing() throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    Hydrion target = server();
    Running running =
        follow(intercepted(source.port(), "FUNCTION", 2, () -> call(source, "INCR a")), target);
    running.tool().finish();
    soon().until(() -> output().contains("Clients still write"));
    call(source, "INCR a");
    running.finish();
    assertThat(call(target, "GET a")).isEqualTo("3");
  }

  @Test
  @Integration
  void targetThatIsFullOrHasKeys_endsIt() throws Exception {
    Hydrion source = server();
    for (int i = 0; i < 400; i++) {
      call(source, "SET key" + i + " " + "x".repeat(20_000));
    }
    Hydrion target = server("maxmemory", "4mb", "maxmemory-policy", "allkeys-lru");
    follow(deployment(source.port()), target).assertFailsWith("OOM");
    follow(deployment(source.port()), target).assertFailsWith("must be empty");
    follow(deployment(target.port()), target).assertFailsWith("the source is the target");
  }

  @Test
  @Integration
  void storesOfACluster_areCopiedToAnother_andSoAreTheirChanges() throws Exception {
    Hydrion source = cluster(2).getFirst();
    fillStores(source);
    Hydrion target = cluster(3).getLast();
    Running running = follow(deployment(source.port()), target);
    for (String store : List.of("gone", "again")) {
      call(source, "STORE.CREATE " + store);
      List.of("a", "b").forEach(key -> inStore(source, store, "SET " + key + " old"));
      call(source, "STORE.DROP " + store);
    }
    call(source, "STORE.CREATE again");
    call(source, "STORE.ALTER brief TTL 70");
    List.of("a", "b").forEach(key -> inStore(source, "again", "APPEND " + key + " new"));
    running.finish();
    assertThat(storesOf(target)).isEqualTo(storesOf(source));
    assertThat(inStore(target, "again", "MGET a b")).isEqualTo("[new, new]");
  }

  @Test
  void stores_areCopied_andSoAreTheirChanges() throws Exception {
    Hydrion source = server("store", "early ttl 100");
    Hydrion target = server();
    try (Jedis client = new Jedis("127.0.0.1", source.port(), 60_000)) {
      client.select(16);
      client.set("lasting", "v");
      client.persist("lasting");
      Running running = follow(deployment(source.port()), target);
      client.set("brief", "v");
      run(
          source.port(),
          "STORE.CREATE gone",
          "STORE.CREATE late MAXMEMORY 5mb",
          "STORE.ALTER late TTL 70",
          "STORE.ALTER default TTL 60");
      client.select(17);
      client.set("k", "v");
      client.select(18);
      client.set("k", "v");
      inStore(source, "late", "COPY k copied DB default");
      run(source.port(), "STORE.DROP gone");
      running.finish();
    }
    assertThat(call(target, "GET copied")).isEqualTo("v");
    assertThat(call(target, "STORE.LIST")).isEqualTo("[default, 0, early, 16, late, 18]");
    assertThat(call(target, "STORE.INFO early")).contains("ttl, 100,", "keys, 2, expires, 1");
    assertThat(call(target, "STORE.INFO late")).contains("5242880", "ttl, 70,", "keys, 1,");
    assertThat(call(target, "STORE.INFO default")).contains("ttl, 60,");
  }

  /** At Ctrl-C, the process ends as soon as the import is closed. */
  @Test
  void close_givesTheTargetsStoresTheirOptionsBack() throws Exception {
    Hydrion source = server();
    call(source, "SET a 1");
    Hydrion target = server();
    call(target, "STORE.ALTER default TTL 60 MAXMEMORY 50mb");
    Running running = follow(deployment(source.port()), target);
    assertThat(call(target, "STORE.INFO default")).contains("ttl, 0,");
    running.tool().close();
    assertThat(call(target, "STORE.INFO default")).contains("52428800", "ttl, 60,");
    running.assertFailsWith("");
  }

  private int sentinel(String configuration) throws Exception {
    int port = TestPorts.free();
    Path folder = Files.createTempDirectory(directory, "sentinel");
    Path file =
        Files.writeString(
            folder.resolve("sentinel.conf"), "bind 127.0.0.1\nport " + port + "\n" + configuration);
    started.add(RealRedis.start(folder, port, file.toString(), "--sentinel"));
    return port;
  }

  @Integration
  @Test
  void sentinel_leadsToThePrimary_withOrWithoutAPasswordOfItsOwn() throws Exception {
    int primary = real(Program.REDIS_SERVER, false);
    run(primary, "SET a 1", "COPY a b DB 4", "CONFIG SET requirepass data");
    // Without auth-pass, the Sentinels cannot publish on the primary, so they never discover each
    // other.
    String shop = "sentinel monitor shop 127.0.0.1 " + primary + " 2\n";
    int open = sentinel(shop);
    int guarded = sentinel(shop + "sentinel monitor other 127.0.0.1 1 2\nrequirepass watch\n");
    TestGroup target = group();

    assertFails(importFrom(guarded, target, ""), "WRONGPASS");
    String login = "--from-sentinel-password watch";
    assertFails(importFrom(guarded, target, login), "watches [other, shop]");
    assertFails(
        importFrom(guarded, target, login + " --from-primary-name x"), "no primary named x");
    assertSucceeds(importFrom(guarded, target, login + " --from-primary-name shop"));
    call(target.first, "FLUSHALL");
    assertSucceeds(importFrom(open, target, ""));
    assertThat(inStore(target.first, "4", "GET b")).isEqualTo("1");
  }

  private int importFrom(int port, TestGroup target, String options) {
    String line =
        "--from 127.0.0.1:%d --from-password data --port %d %s"
            .formatted(port, target.proxyPort, options);
    return Main.run(
        new ImportTool(out, new ByteArrayInputStream(new byte[] {'\n'})),
        List.of(line.strip().split(" ", -1)));
  }

  @Integration
  @Test
  void primaryThatSentinelHasReplaced_isLeft_althoughItStillAnswers() throws Exception {
    int old = real(Program.REDIS_SERVER, false);
    int next = real(Program.REDIS_SERVER, false);
    run(next, "REPLICAOF 127.0.0.1 " + old);
    run(old, "SET a 1");
    soon().until(() -> direct(next, "GET a").equals("1"));
    run(
        old,
        // Sentinel's messages would make the replication streams diverge.
        "ACL SETUSER default -publish");
    int sentinel = sentinel("sentinel monitor shop 127.0.0.1 " + old + " 1\n");
    Hydrion target = server();
    Running running = follow(deployment(sentinel), target);

    soon()
        .until(() -> direct(sentinel, "SENTINEL REPLICAS shop").contains("master-link-status, ok"));
    assertThat(direct(sentinel, "SENTINEL FAILOVER shop")).isEqualTo("OK");
    soon()
        .until(
            () -> direct(sentinel, "SENTINEL GET-MASTER-ADDR-BY-NAME shop").endsWith(next + "]"));
    run(next, "INCR a");
    running.finish();

    assertThat(call(target, "GET a")).isEqualTo("2");
  }

  @Integration
  @Test
  void group_isFollowedThroughAFailover() throws Exception {
    TestGroup source = group();
    TestGroup target = group();
    writeAllTypes(source.proxyPort, "old");
    Running running = follow(deployment(source.witness.port()), target.second);
    source.failOver();
    writeAllTypes(source.proxyPort, "new");
    run(source.proxyPort, "MOVE newcount 3", "SWAPDB 3 4");
    running.finish();
    assertThat(inStore(target.first, "4", "GET newcount")).isEqualTo("2");
  }

  @Integration
  @Test
  void failoverOfATargetGroup_failsTheImport() throws Exception {
    Hydrion source = server("repl-diskless-sync-delay", "0");
    TestGroup target = group();
    call(source, "SET a 1");
    Running running = follow(deployment(source.port()), target.witness);
    target.failOver();
    call(source, "INCR a");
    running.assertFailsWith(":" + target.first.port());
    assertThat(call(target.first, "CONFIG GET import-mode")).endsWith("no]");
  }
}
