package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.params.SortingParams;
import redis.clients.jedis.params.XReadGroupParams;

/** Tests keys, scripts and clients on a server whose heap is nearly full. */
@SuppressWarnings("deprecation") // Jedis deprecates SETEX
class FullCacheTest extends FullCacheFixture {
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void valuesThatGrow_areNeverRefused_andTheCacheStaysFull(boolean isLaunched) throws IOException {
    start(isLaunched, "--maxmemory 160mb --maxmemory-policy allkeys-random");
    for (int size : new int[] {500, 2000, 8000, 100_000, MB, 3 * MB, 700}) {
      assertThat(write(200 * MB, size)).as("refused writes of %d bytes", size).isZero();
      assertThat(info("used_memory_dataset")).isGreaterThan(info("maxmemory_effective") / 10 * 9);
    }
  }

  /**
   * Together with its key, a value of whole megabytes is slightly too large for a whole number of
   * G1 heap regions.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void valuesOfWholeMegabytes_fillACacheThatFillsTheHeap(int megabytes) throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru");
    long limit = info("maxmemory_effective");
    fill();

    assertThat(write(400 * MB, megabytes * MB)).isZero();

    assertThat(info("used_memory")).isGreaterThan(limit / 10 * 9);
  }

  @Test
  void noeviction_whatWasDeletedFitsAgainInAnotherSizeAndDatabase() throws IOException {
    start(true, "--maxmemory 160mb");
    assertThat(write(170 * MB, 500)).isPositive();
    keepOneKeyIn(2);
    client.select(1);
    assertThat(write(72 * MB, 20_000)).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void withoutMaxmemory_writesAreRefused_andDeletedMemoryGoesBack(boolean isLaunched)
      throws IOException {
    start(isLaunched, "");
    assertThat(write(300 * MB, 1000)).isPositive();
    keepOneKeyIn(10);
    await().atMost(TIMEOUT).until(() -> info("allocator_resident") < 40 * MB);
    await().atMost(TIMEOUT).until(() -> !isLaunched || info("heap_committed") < 110 * MB);
    assertThat(info("active_defrag_hits")).isPositive();
    for (int i = 0; i < 100_000; i += 100) {
      assertThat(client.get(key(i))).isEqualTo(value(i, 1000));
    }
    assertThat(write(120 * MB, 30_000)).isZero();
  }

  @Test
  void maxmemory_changesInBothDirections_upToWhatThereIs() throws IOException {
    start(true, "--maxmemory 20mb --maxmemory-policy allkeys-lru");
    client.configSet("maxmemory", "100%");
    assertThat(write(300 * MB, 4000)).isZero();
    assertThat(info("used_memory")).isGreaterThan(MAXMEMORY);
    assertThat(client.memoryDoctor()).contains("maxmemory is more than");

    client.configSet("maxmemory", "20mb");
    await().atMost(TIMEOUT).until(() -> info("allocator_resident") < 40 * MB);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void script_mayMakeAnyAmountOfGarbage_butNotKeepIt(boolean isLaunched) throws IOException {
    start(isLaunched, "--busy-reply-threshold 0");
    for (int size : new int[] {1000, 2 * MB}) {
      String loop = "local t, s = {}, ('x'):rep(" + size + ") for i = 1, " + 600 * MB / size;
      assertThatThrownBy(() -> client.eval(loop + " do t[i] = s .. i end"))
          .hasMessageContaining("memory");
      assertThat(client.eval(loop + " do t[1] = s .. i end return 1")).isEqualTo(1L);
    }
  }

  /**
   * Regression test: when a reply did not fit in memory, the script used to receive leftover bytes
   * of an earlier reply and continue.
   */
  @Test
  void script_failsWhenTheReplyToItsCommandDoesNotFit() throws IOException {
    start(true, "--maxmemory 160mb --maxmemory-policy allkeys-lru --busy-reply-threshold 0");
    client.sadd("set", "x".repeat(1000));
    String move =
        "local all = redis.call('srandmember', KEYS[1], -400000) redis.call('del', KEYS[1])";
    assertThatThrownBy(() -> client.eval(move, 1, "set")).hasMessageStartingWith("OOM");
    assertThat(client.eval("return redis.call('scard', KEYS[1])", 1, "set")).isEqualTo(1L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void largeScripts_doNotEmptyTheCache(boolean isLoaded) throws IOException {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    ThrowingCallable flood =
        () -> {
          for (int i = 0; i < 250; i++) {
            String script = "return " + i + " --" + "x".repeat(200_000);
            if (isLoaded) {
              client.scriptLoad(script);
            } else {
              client.eval(script);
            }
          }
        };
    if (isLoaded) {
      assertThatThrownBy(flood).hasMessageContainingAll("OOM", "SCRIPT FLUSH");
    } else {
      assertThatCode(flood).doesNotThrowAnyException();
    }
    assertThat(write(MB, 10_000)).isZero();
    // Scripts of either kind may take a quarter of maxmemory.
    assertThat(info("used_memory_dataset")).isGreaterThan(70 * MB);
  }

  @Test
  void frameThatInflatesBeyondTheHeap_isRefused() throws IOException {
    start(true, "--maxmemory 150mb --maxmemory-policy allkeys-lru");
    write(160 * MB, 4000);
    String block = "\2\0\20x"; // a Zstandard block that expands to 128 KB of 'x'
    byte[] frame = Bytes.of("(\265/\375\0X" + block.repeat(3199) + "\3\0\20x");
    for (int i = 0; i < 8; i++) {
      assertThatThrownBy(
              () -> client.sendCommand(() -> Bytes.of("CODEC.DECODE"), Bytes.of("ZSTD"), frame))
          .hasMessageStartingWith("OOM");
    }
  }

  @Test
  void largeValueInATransaction_countsOnce() throws IOException {
    start(true, "");
    try (Transaction transaction = client.multi()) {
      transaction.set(key(0), value(0, 45 * MB));
      assertThat(transaction.exec()).containsExactly("OK");
    }
  }

  @Test
  void stringThatOutgrowsTheHeap_isKept_andSoAreOtherKeys() throws IOException {
    start(true, "--maxmemory 128mb --maxmemory-policy allkeys-lru");
    client.setrange("a", 80L * MB - 1, "x");
    write(40 * MB, 200_000);
    // As in Redis, LRU has a resolution of one second. Wait, so that the large string counts as
    // more recently used than the other keys.
    await().atMost(TIMEOUT).until(() -> client.objectIdletime(key(keys - 1)) > 0);
    assertThatThrownBy(
            () -> {
              for (long length = 81; length <= 128; length++) {
                assertThat(client.append(Bytes.of("a"), value(0, MB))).isEqualTo(length * MB);
              }
            })
        .hasMessageStartingWith("OOM");
    assertThat(client.strlen("a")).isGreaterThan(85L * MB);
    assertThat(client.dbSize()).isGreaterThan(20);
  }

  @Test
  void valuesBeyondMaxmemory_areRefused_andCostNoKeys() throws IOException {
    start(true, "--maxmemory 20mb --maxmemory-policy allkeys-lru");
    write(10 * MB, 100_000);
    run("SET m @; RPUSH l" + " 1".repeat(300) + "; SET m1 @", 1);
    for (String command :
        List.of(
            "SETRANGE big 30000000 x",
            "SETBIT big 240000000 1",
            "BITFIELD big SET u8 240000000 1",
            "SET big @",
            "APPEND m @",
            "RPUSH l @",
            "SORT l BY nosort GET m* LIMIT 0 30 STORE big",
            "SORT l BY nosort GET m* STORE big")) {
      assertThatThrownBy(() -> run(command, 21), command).hasMessageStartingWith("OOM");
    }
    assertThat(info("evicted_keys")).isZero();
  }

  @Test
  void scriptsAndTransactions_inACacheThatFillsTheHeap_evictAsTheyGo() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru --busy-reply-threshold 0");
    write(220 * MB, 1000);
    String sets =
        "local v = ('x'):rep(10000) for i = 1, 6000 do redis.call('set', 's' .. i, v) end";
    assertThat(client.eval(sets + " return 1")).isEqualTo(1L);
    String pushes =
        "local v = ('x'):rep(10000) for i = 1, 5000 do redis.call('rpush', KEYS[1], v) end";
    assertThat(client.eval(pushes + " return redis.call('llen', KEYS[1])", 1, "list"))
        .isEqualTo(5000L);
    client.del("list");
    write(100 * MB, 1000);
    try (Transaction transaction = client.multi()) {
      for (int i = 0; i < 150; i++) {
        transaction.setrange("sparse" + i, i == 100 ? 20 * MB : 500_000, "x");
      }
      assertThat(transaction.exec()).allMatch(reply -> reply instanceof Long);
    }
    assertThat(info("used_memory_dataset")).isGreaterThan(MAXMEMORY / 10 * 9);
  }

  @Test
  void commandsThatStoreALargeResult_inACacheThatFillsTheHeap_evict() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-random --work-memory 120mb");
    client.eval(
        "for i = 1, 250000 do redis.call('sadd', KEYS[1], ('x'):rep(100) .. i) end", 1, "set");
    for (Runnable store :
        List.<Runnable>of(
            () -> client.copy("set", "to", true),
            () -> client.sunionstore("to", "set"),
            () -> client.zunionstore("to", "set"),
            () -> client.sort("set", new SortingParams().alpha(), "to"))) {
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 18_000; i++) {
          pipeline.setex(key(keys++), 1000, value(0, 10_000));
        }
      }
      store.run();
      assertThat(client.del("to")).isOne();
    }
  }

  @Test
  void clients_withManyBlockedKeysOrLongNames_areClosedBeforeTheHeapIsFull() throws Exception {
    start(true, "--maxmemory 64mb --maxmemory-policy allkeys-lru");
    write(80 * MB, 1000);
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i < 400; i++) {
        RespWriter command = new RespWriter();
        if (i % 4 == 0) {
          command.array(20_002);
          command.bulk("BLPOP");
          for (int j = 0; j < 20_000; j++) {
            command.bulk(i + ":" + j);
          }
          command.bulk("0");
        } else {
          command.array(3);
          List.of("CLIENT", "SETNAME", "x".repeat(900_000)).forEach(command::bulk);
        }
        sockets.add(new Socket("127.0.0.1", port));
        try {
          sockets.getLast().getOutputStream().write(command.toBytes());
        } catch (SocketException closed) {
          // The server has evicted this client for using the most memory.
        }
        assertThat(client.ping()).isEqualTo("PONG");
      }
      assertThat(info("evicted_clients")).isPositive();
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  /**
   * As the test fills the heap, it passes a point at which one copy of the value fits but two do
   * not.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "HSCAN h 0",
        "HPERSIST h FIELDS 1 f",
        "EVAL_RO return#redis.call('hget','h','f') 0"
      })
  void copiesOfALargeValue_whileTheHeapFills_areMadeOrRefused(String command) throws IOException {
    start(true, "--maxmemory 100%");
    client.hset(Bytes.of("h"), Bytes.of("f"), value(1, 18 * MB));
    String[] arguments = words(command).stream().skip(1).toArray(String[]::new);
    do {
      try {
        client.hexpire("h", 1000, "f");
        client.sendCommand(() -> Bytes.of(words(command).getFirst()), arguments);
      } catch (JedisDataException e) {
        assertThat(e).hasMessageMatching("OOM.*|.*memory.*");
      } catch (JedisConnectionException e) {
        // A client is disconnected if its reply does not fit in memory.
        reconnect();
      }
    } while (write(10 * MB, 50_000) == 0);
    assertThat(client.hstrlen("h", "f")).isEqualTo(18 * MB);
  }

  @Test
  void fieldTooLongToBeCopiedInAFullHeap_getsNoExpiry() throws IOException {
    start(true, "--maxmemory 100%");
    String field = "f".repeat(18 * MB);
    assertThatThrownBy(
            () ->
                client.sendCommand(
                    () -> Bytes.of("HSETEX"), "h", "EX", "9", "FIELDS", "1", field, "v"))
        .hasMessageStartingWith("OOM");
    client.hset("h", field, "v");
    assertThatThrownBy(() -> client.hexpire("h", 9, field)).hasMessageStartingWith("OOM");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void manyLongNames_thatExpireTogether_areNotCopiedAllAtOnce(boolean areFields)
      throws IOException {
    start(true, "--maxmemory 100% --enable-debug-command yes --notify-keyspace-events KEAS");
    client.sendCommand(() -> Bytes.of("DEBUG"), "SET-ACTIVE-EXPIRE", "0");
    String rest = "k".repeat(900_000);
    for (int i = 0; i < 150; i++) {
      if (areFields) {
        client.hset("h", i + rest, "v");
      } else {
        client.psetex("{t}" + i + rest, 1, "v");
      }
    }
    long at = System.currentTimeMillis() + 5000;
    for (int i = 0; areFields && i < 150; i++) {
      client.hpexpireAt("h", at, i + rest);
    }
    write(100 * MB, 50_000);
    client.sendCommand(() -> Bytes.of("SCAN"), "0", "MATCH", "{t}*", "COUNT", "9999");
    client.sendCommand(() -> Bytes.of("DEBUG"), "SET-ACTIVE-EXPIRE", "1");
    await().atMost(TIMEOUT).until(() -> client.dbSize() <= keys && !client.exists("h"));
  }

  @Test
  void indexOfManyNewStreams_displacesFewKeys() throws IOException {
    start(true, "--maxmemory 10mb --maxmemory-policy allkeys-lru --events-durability async");
    write(12 * MB, 1000);
    long before = client.dbSize();
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 40_000; i++) {
        pipeline.sendCommand(() -> Bytes.of("EVENT.APPEND"), "stream" + i, "data");
      }
      assertThat(pipeline.syncAndReturnAll()).noneMatch(reply -> reply instanceof Exception);
    }
    assertThat(client.dbSize()).isGreaterThan(before * 3 / 4);
  }

  @Test
  void partsThatCrowdOutTheKeys_areLogged() throws IOException {
    start(true, "--maxmemory 5mb --maxmemory-policy allkeys-lru");
    client.scriptLoad("return 1 --" + "x".repeat(MB));
    client.scriptLoad("return 2 --" + "x".repeat(MB));
    await()
        .untilAsserted(
            () -> assertThat(directory.resolve("out")).content().contains("budget.scripts"));
  }

  @Test
  void elementsThatShrink_freeTheirMemory() throws IOException {
    start(true, "");
    String loop = "local v = ('x'):rep(ARGV[1]) for i = 0, 4999 do redis.call('hset', 'h', i, v) ";
    client.eval(
        loop + "redis.call('rpush', 'l', v, v) redis.call('arset', 'a', i, v) end", 0, "1000");
    long before = info("used_memory_dataset");
    client.eval(
        loop
            + "redis.call('lset', 'l', i, v) redis.call('lset', 'l', -1 - i, v) redis.call('arset',"
            + " 'a', i, v) end",
        0,
        "1");
    assertThat(info("used_memory_dataset")).isLessThan(before / 8);
  }

  @Test
  void pendingEntries_cannotFillTheHeap() throws IOException {
    start(true, "");
    client.eval("for i = 1, 100000 do redis.call('xadd', KEYS[1], '*', 'f', 'v') end", 1, "s");
    write(160 * MB, 10_000);

    assertThatThrownBy(
            () -> {
              for (int group = 0; group < 100; group++) {
                client.xgroupCreate("s", "g" + group, new StreamEntryID(), false);
              }
              for (int i = 0; i < 10_000; i++) {
                client.xreadGroup(
                    "g" + i / 100,
                    "c",
                    XReadGroupParams.xReadGroupParams().count(1000),
                    Map.of("s", StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY));
              }
            })
        .hasMessageStartingWith("OOM");
    assertThat(info("used_memory")).isLessThan(info("maxmemory_effective") / 20 * 21);
    assertThat(client.save()).isEqualTo("OK");
  }

  @Test
  void dataThatFunctionsKeep_andUsers_countOrAreRefused() throws IOException {
    start(true, "");
    client.functionLoad(
        "#!lua name=l\n"
            + "local t = {} redis.register_function('f', function() t[#t + 1] = ('x'):rep(100000)"
            + " .. #t end)");
    for (int i = 0; i < 400; i++) {
      client.fcall("f", List.of(), List.of());
    }
    await().atMost(TIMEOUT).until(() -> info("used_memory") > 15 * MB);
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 3000; i++) {
                client.aclSetUser("u" + i, "~" + "x".repeat(100_000));
              }
            })
        .hasMessageStartingWith("OOM");
  }

  @Test
  void manyDatabases_countInTheBudget() throws IOException {
    start(true, "--databases 400 --maxmemory 75% --maxmemory-policy allkeys-random");
    for (int database = 0; database < 300; database++) {
      client.select(database);
      try (Pipeline pipeline = client.pipelined()) {
        for (int i = 0; i < 200; i++) {
          pipeline.setex(key(i), 9000, value(i, 10));
        }
      }
    }
    await().atMost(TIMEOUT).until(() -> info("used_memory") > 100 * MB);
    assertThat(write(300 * MB, 1000)).isZero();
    assertThat(info("used_memory")).isLessThan(info("heap_max"));
  }

  @Test
  void slowWriters_thatTogetherExceedTheClientsQuota_wait() throws Exception {
    start(true, "--maxmemory 100mb --maxmemory-policy allkeys-lru");
    write(110 * MB, 10_000);
    byte[] head = Bytes.of("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$240000\r\n" + "x".repeat(70_000));
    byte[] rest = Bytes.of("x".repeat(170_000) + "\r\n");
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i < 450; i++) {
        sockets.add(new Socket("127.0.0.1", port));
        sockets.getLast().setSoTimeout((int) TIMEOUT.toMillis());
      }
      for (byte[] part : List.of(head, rest)) {
        for (Socket socket : sockets) {
          socket.getOutputStream().write(part);
        }
        assertThat(info("evicted_clients")).isZero();
      }
      for (Socket socket : sockets) {
        assertThat(socket.getInputStream().readNBytes(5)).asString().isEqualTo("+OK\r\n");
      }
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  @Test
  void longNamesAndManyMessages_areRefused() throws IOException {
    start(true, "--maxmemory 150mb --maxmemory-policy allkeys-lru --notify-keyspace-events KEAm");
    write(160 * MB, 100_000);
    String name = "n".repeat(36 * MB);
    List<ThrowingCallable> commands =
        List.of(
            () -> client.get(name),
            () -> client.set(name, "v"),
            () -> client.configGet(name),
            () -> client.configSet(name, "1"),
            () ->
                client.eval("local m = ('x'):rep(1e5) while redis.call('publish', 'c', m) do end"));
    for (ThrowingCallable command : commands) {
      assertThatThrownBy(command).hasMessageStartingWith("OOM");
    }
  }

  @Test
  void sortThatCannotFit_leavesMostKeys() throws IOException {
    // SORT's input must not be evicted.
    start(true, "--maxmemory 100% --maxmemory-policy volatile-lru");
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < 4200; i++) {
        pipeline.setex(key(i), 1000, value(i, 50_000));
      }
    }
    client.eval("for i = 1, 1000 do redis.call('rpush', 'ones', 1) end");
    client.set(Bytes.of("w1"), value(1, MB));
    long before = client.dbSize();
    assertThatThrownBy(() -> client.sort("ones", new SortingParams().by("w*").alpha()))
        .hasMessageStartingWith("OOM");
    assertThat(client.dbSize()).isGreaterThan(before / 2);
  }

  @Test
  void scriptWithAFewMegabytes_runsInACacheThatFillsTheHeap() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-random");
    write(220 * MB, 4000);
    assertThat(client.eval("return #string.rep('x', 5000000)")).isEqualTo(5_000_000L);
  }

  /**
   * Each 1 MB string occupies heap regions of twice its length, and no garbage collection runs in
   * between that would reveal the extra usage.
   */
  @Test
  void scriptsWithManyStringsOfWholeRegions_doNotOverflowTheHeap() throws IOException {
    String noCyclesOfItsOwn = "-XX:-G1UseAdaptiveIHOP -XX:InitiatingHeapOccupancyPercent=100";
    start(true, noCyclesOfItsOwn, "--maxmemory 100% --maxmemory-policy volatile-lru");
    for (int count : new int[] {14, 16, 18, 20}) {
      for (int i = 0; i < count; i++) {
        client.rpush(Bytes.of("a"), value(0, MB));
      }
      fill();
      assertThat(client.eval("return #redis.call('lpop','a',99)")).isEqualTo((long) count);
    }
  }

  /** A collection shows which strings are live. The used heap includes those already. */
  @Test
  void scriptsStringsThatSurviveACollection_areNotCountedTwice() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-lru");
    fill();
    String script =
        """
        local kept = {}
        for i = 1, 1000 do kept[i] = string.rep('x', 32000) end
        for i = 1, 20000 do string.rep('x', 1000) end
        return #kept
        """;
    assertThat(client.eval(script)).isEqualTo(1000L);
  }

  /**
   * No single argument is long enough to trigger a memory check, but together the arguments could
   * overflow the heap.
   */
  @ParameterizedTest
  @CsvSource({
    "SET @ v, CONFIG GET, @",
    "SET @ v, COMMAND GETKEYS MGET, @",
    "SET @ v, SORT a, GET @",
    "SET @ v, WATCH, @",
    "SET @ v, DEL, @",
    "HSET a @ v, HSET a, @ w",
    "HSET a @ v, HDEL a, @",
    "HSET a @ v, HEXPIRE a 99 FIELDS 48, @"
  })
  void manyLongNames_inOneCommand_doNotOverflowTheHeap(String store, String head, String each)
      throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-lru --notify-keyspace-events KEAS");
    StringJoiner command = new StringJoiner(" ").add(head);
    for (int i = 0; i < 48; i++) {
      String name = i + "n".repeat(530_000);
      call(store.replace("@", name));
      command.add(each.replace("@", name));
    }
    fill();

    try {
      call(command.toString());
    } catch (Exception | AssertionError e) {
      // The server may refuse the command or close the connection.
    }

    assertThat(reconnect().set("b", "c")).isEqualTo("OK");
  }

  @Test
  void manyLongMembers_areRemovedFromAFullServer() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy noeviction");
    byte[][] members = new byte[22][];
    Arrays.setAll(members, i -> value(i, 530_000));
    client.sadd(Bytes.of("a"), members);
    fill();

    assertThat(client.srem(Bytes.of("a"), members)).isEqualTo(members.length);
  }

  @Test
  void scriptsThatNeverStopAllocating_costATenthOfTheKeysAtMost() throws IOException {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-ttl --busy-reply-threshold 0");
    fill();
    for (int i = 0; i < 3; i++) {
      assertThatThrownBy(
              () -> client.eval("local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e5) .. i end"))
          .hasMessageContaining("memory");
    }
    assertThat(info("used_memory_dataset")).isGreaterThan(info("maxmemory_effective") / 100 * 88);
  }

  /** No key may be evicted while clients are paused, for example during a failover. */
  @Test
  void largeWrites_whileClientsArePaused_wait() throws Exception {
    start(true, "--maxmemory 100% --maxmemory-policy volatile-ttl");
    fill();
    call("CLIENT PAUSE 7000 WRITE"); // much longer than a request normally waits for memory
    Callable<String> write =
        () -> {
          try (Jedis writer = new Jedis("127.0.0.1", port, (int) TIMEOUT.toMillis())) {
            return writer.set(key(-1), value(1, 7 * MB));
          }
        };
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<String> reply : threads.invokeAll(Collections.nCopies(8, write))) {
        assertThat(reply.get()).isEqualTo("OK");
      }
    }
  }
}
