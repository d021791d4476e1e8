package io.hydrion.execution;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.config.ShutdownOption;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Shard;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LoggedFaults;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestSocket;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests what clients and background tasks do while a slow script holds a shard. The server has one
 * event loop, and a clock that stands still. The keys "k" and "{k}…" are in the script's shard, and
 * "a" is not.
 */
@Timeout(120)
class LockedShardTest {
  /**
   * The commands that would end the script, the server, its role or other connections, or sleep.
   */
  private static final Set<String> DISRUPTIVE =
      Set.of(
          "script|kill",
          "info.slow",
          "shutdown",
          "replicaof",
          "slaveof",
          "failover",
          "client|kill",
          "client|pause",
          "cluster|reset",
          "cluster|delslots",
          "cluster|delslotsrange");

  /** The commands that may get no reply in RESP, so that only their side effects are checked. */
  private static final Set<String> WITHOUT_REPLY =
      Set.of("sync", "psync", "replconf", "client|reply");

  private static final long BUSY_MILLIS = 5000;

  enum Topology {
    SINGLE(),
    CLUSTER("cluster-enabled", "yes", "cluster-secret", "s3cret"),
    GROUP("cluster-shards", "1", "cluster-secret", "s3cret");

    final List<String> settings;

    Topology(String... settings) {
      this.settings = List.of(settings);
    }
  }

  private final ManualClock clock = new ManualClock();
  private final LoggedFaults faults = new LoggedFaults();
  private final List<AutoCloseable> clients = new ArrayList<>();
  @TempDir Path directory;
  private Hydrion server;
  private HydrionClient admin;

  private void start(Topology topology, String... settings) {
    String[] all = {"io-threads", "1", "shards-max", "16", "enable-debug-command", "yes"};
    Config config =
        KeptServers.config(
            directory,
            all,
            Stream.concat(topology.settings.stream(), Stream.of(settings)).toArray(String[]::new));
    LocalQuorum quorum = topology == Topology.SINGLE ? null : new LocalQuorum();
    server = TestServers.start(config, clock, quorum);
    admin = server.client();
    if (quorum != null) {
      BitSet slots = new BitSet();
      slots.set(0, Slots.COUNT);
      quorum.propose(new TopologyChange.Assign(slots, run("CLUSTER MYID"), false)).join();
      await().until(() -> run("EXISTS k").equals("0"));
    }
  }

  @AfterEach
  void stop() throws Exception {
    try (faults) {
      for (AutoCloseable client : clients) {
        client.close();
      }
      server.close();
      faults.requireNone();
    }
  }

  private String run(String command) {
    return KeptServers.run(admin, command.split(" "));
  }

  private ServerContext context() {
    return TestServers.engine(server).context();
  }

  private SlowScript holdShard() throws IOException {
    SlowScript script = new SlowScript(server.port(), "k");
    clients.add(script);
    return script;
  }

  /** Connects, and sends commands without waiting for their replies. */
  private TestSocket send(String... commands) throws IOException {
    TestSocket client = new TestSocket(server.port());
    clients.add(client);
    client.call("PING");
    client.send(Stream.of(commands).map(each -> each.split(" ")).toArray(String[][]::new));
    return client;
  }

  private void becomeBusy() {
    clock.advanceMillis(BUSY_MILLIS);
    await().until(() -> context().flags().isBusy());
  }

  /** Waits until the timer thread has run each of the tasks that recur ten times a second. */
  private void awaitTimers() throws Exception {
    context().timers().after(250, () -> {}).get(10, SECONDS);
  }

  private long changes() {
    return context().telemetry().counters().totals().dirty();
  }

  @Integration
  @ParameterizedTest
  @CsvSource({
    "SINGLE, before",
    "SINGLE, across",
    "SINGLE, after",
    "CLUSTER, before",
    "CLUSTER, across",
    "CLUSTER, after",
    "GROUP, before",
    "GROUP, across"
  })
  void everyCommand_waitsOrIsRefused_andLeavesTheShardAlone(Topology topology, String busy)
      throws Exception {
    start(topology, "shards", "1", "appendonly", "yes"); // one lock guards all keys
    Map<List<String>, CommandSpec> calls = sampleCalls();
    Map<List<String>, TestSocket> sent = new LinkedHashMap<>();
    SlowScript script = holdShard();
    long changes = changes();
    if (busy.equals("after")) {
      becomeBusy();
    }
    for (List<String> call : calls.keySet()) {
      sent.put(call, send());
      sent.get(call).send(call.toArray(String[]::new));
    }
    script.awaitLoop();
    List<List<String>> withKeys =
        calls.keySet().stream().filter(call -> calls.get(call).hasOneKey()).toList();
    assertThat(withKeys).hasSizeGreaterThan(250);
    if (busy.equals("across")) {
      becomeBusy();
    }
    for (List<String> call : withKeys) {
      TestSocket client = busy.equals("before") ? sent.get(call) : sent.remove(call);
      if (!busy.equals("before") || client.hasInput()) {
        assertThat(String.valueOf(client.read()))
            .as("%s", call)
            .containsAnyOf("BUSY", "wrong number of arguments");
        sent.remove(call);
      }
    }
    awaitTimers();
    assertThat(changes()).isEqualTo(changes);

    script.kill();
    for (List<String> call : List.copyOf(sent.keySet())) {
      if (WITHOUT_REPLY.contains(calls.get(call).fullName())) {
        sent.remove(call).close();
      }
    }
    await()
        .atMost(30, SECONDS)
        .untilAsserted(
            () -> {
              clock.advanceMillis(100); // blocking commands time out
              for (List<String> call : List.copyOf(sent.keySet())) {
                if (sent.get(call).hasInput()) {
                  assertThat(String.valueOf(sent.remove(call).read())).doesNotContain("internal");
                }
              }
              assertThat(sent.keySet()).isEmpty();
            });
  }

  /** Creates a key of each type, and returns calls of all commands in the table. */
  private Map<List<String>, CommandSpec> sampleCalls() {
    List<List<String>> setup = new ArrayList<>(CommandSamples.definitions(0));
    CommandSamples.setup("", "7", 4).values().forEach(setup::addAll);
    setup.forEach(words -> CommandTest.run(admin, words.toArray(String[]::new)));
    Map<List<String>, CommandSpec> calls = new LinkedHashMap<>();
    for (CommandSpec command : context().commands().all()) {
      if (command.subcommands().isEmpty() && !DISRUPTIVE.contains(command.fullName())) {
        // A command without keys takes its locks only after it has accepted its arguments.
        boolean mustSucceed = command.mayWalk() && command.has(CommandFlags.READONLY);
        CommandSamples.calls(command, call -> !mustSucceed || succeeds(call.words())).stream()
            .limit(command.hasOneKey() ? 1 : 4)
            .forEach(call -> calls.put(call.words(), command));
      }
    }
    Stream.of(
            "DEBUG DIGEST",
            "DEBUG OBJECT list",
            "DEBUG POPULATE 5",
            "DEBUG RELOAD",
            "DEBUG LOADAOF",
            "CONFIG SET shards 2",
            "INFO everything",
            "TS.MRANGE - + FILTER l=v")
        .map(line -> List.of(line.split(" ")))
        .forEach(words -> calls.put(words, context().commands().find(words.getFirst())));
    return calls;
  }

  private boolean succeeds(List<String> words) {
    return !String.valueOf(CommandTest.run(admin, words.toArray(String[]::new))).startsWith("-");
  }

  @ParameterizedTest
  @EnumSource
  void otherShards_areServed_whileCommandsWait(Topology topology) throws Exception {
    start(topology);
    SlowScript script = holdShard();
    List<TestSocket> waiting = new ArrayList<>();
    for (String command : List.of("GET k", "DBSIZE", "KEYS *", "FLUSHALL", "BGSAVE", "SAVE")) {
      waiting.add(send(command));
    }
    for (int i = 0; i < 20; i++) { // more than there are threads for long commands
      waiting.add(send());
      waiting.getLast().send(new String[] {"EVAL", "while false do end", "1", "k"});
    }
    script.awaitLoop();
    assertThat(script.control.call("SET", "a", "1")).isEqualTo("OK");
    assertThat(script.control.call("EVAL", "while false do end return 7", "1", "a")).isEqualTo(7L);
    for (TestSocket client : waiting) {
      assertThat(client.hasInput()).isFalse();
    }
    script.kill();
    for (TestSocket client : waiting) {
      assertThat(String.valueOf(client.read())).doesNotContain("BUSY");
    }
  }

  @Test
  void waitingCommands_areRefused_onceTheServerIsBusy() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    TestSocket transaction = send("MULTI", "SET k 2", "EXEC");
    TestSocket looping = send();
    looping.send(new String[] {"EVAL", "while false do end", "1", "k"});
    List<TestSocket> waiting = List.of(send("GET k"), send("DBSIZE"), send("WATCH k"), looping);
    script.awaitLoop();
    becomeBusy();
    for (TestSocket client : waiting) {
      assertThat(String.valueOf(client.read())).contains("BUSY Redis is busy running a script");
    }
    assertThat(String.valueOf(transaction.read(3).getLast())).contains("EXECABORT", "BUSY");
    script.kill();
    assertThat(transaction.call("GET", "k")).isNull();
  }

  @Test
  void shortScript_thatFindsItsKeyLocked_doesNotStopTheEventLoop() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    TestSocket client = send();
    String source = "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])";
    client.send(new String[] {"EVAL", source, "1", "a", "k"});
    script.awaitLoop();
    script.kill();
    assertThat(client.read()).isEqualTo(1L);
    assertThat(run("GET a")).isEqualTo("1");
  }

  @ParameterizedTest
  @CsvSource({"SINGLE, false", "SINGLE, true", "CLUSTER, false", "CLUSTER, true"})
  void disconnect_inEveryWaitingState_isCleanedUp(Topology topology, boolean isBusy)
      throws Exception {
    start(topology);
    run("XGROUP CREATE {k}s g $ MKSTREAM");
    int before = context().sessions().all().size();
    List<TestSocket> leaving = new ArrayList<>();
    for (String[] state :
        new String[][] {
          {"BLPOP {k}l 0"},
          {"XREADGROUP GROUP g c BLOCK 0 STREAMS {k}s >"},
          {"WAIT 1 0"},
          {"WATCH k"},
          {"WATCH k", "MULTI", "GET k"},
          {"SSUBSCRIBE k"},
          {"HELLO 3", "CLIENT TRACKING ON", "GET k"}
        }) {
      leaving.add(send(state));
    }
    SlowScript script = holdShard();
    for (String command : List.of("GET k", "BLPOP {k}l 0", "DBSIZE", "FLUSHDB", "SAVE")) {
      leaving.add(send(command));
    }
    leaving.add(send());
    leaving.getLast().send(new String[] {"EVAL", "while false do end", "1", "k"});
    script.awaitLoop();
    if (isBusy) {
      becomeBusy();
    }
    for (TestSocket client : leaving) {
      client.close();
    }
    await().until(() -> context().waiters().size() == 0 && context().watches().distinctKeys() == 0);
    script.awaitLoop();
    script.kill();
    script.close();
    await().until(() -> context().sessions().all().size() == before);
    assertThat(run("RPUSH {k}l x")).isEqualTo("1");
    assertThat(run("LLEN {k}l")).isEqualTo("1");
  }

  @Test
  void commandsThatWereReceived_stillRun_afterTheirClientHasLeft() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    WireClient halfClosed = new WireClient(server.port());
    clients.add(halfClosed);
    halfClosed.ask("PING");
    halfClosed.send("INCR {k}half\r\nKEYS {k}h*\r\nEVAL \"while false do end return 5\" 0\r\n");
    halfClosed.endOutput();
    TestSocket reset = send("PING", "INCR {k}reset", "INCR {k}reset");
    await().until(reset::hasInput);
    reset.close(); // the unread reply makes this a reset
    script.awaitLoop();
    script.kill();
    assertThat(halfClosed.ending(10_000))
        .isEqualTo(new WireClient.Ending(":1\r\n*1\r\n$7\r\n{k}half\r\n:5\r\n", true));
    await().until(() -> run("GET {k}reset").equals("2"));
  }

  @Test
  void disconnect_duringExecOfALongScript_leavesOtherWatchesAlone() throws Exception {
    start(Topology.SINGLE);
    TestSocket watcher = send("WATCH a");
    assertThat(watcher.read()).isEqualTo("OK");
    TestSocket leaving = send("CLIENT ID", "WATCH k", "MULTI");
    String id = String.valueOf(leaving.read());
    leaving.send(
        new String[] {"EVAL", SlowScript.ENDLESS, "1", "k"},
        new String[] {"SUBSCRIBE", "late"},
        new String[] {"EXEC"});
    TestSocket control = send();
    SlowScript.awaitRunning(control);
    assertThat(control.call("CLIENT", "KILL", "ID", id)).isEqualTo(1L);
    assertThatThrownBy(() -> leaving.read(10)).isInstanceOf(IOException.class);
    assertThat(control.call("SCRIPT", "KILL")).isEqualTo("OK");
    assertThat(run("GET k")).isEqualTo("null");
    await().until(() -> context().pubSub().clients() == 0);
    run("SET a 1");
    watcher.send(new String[] {"MULTI"}, new String[] {"EXEC"});
    assertThat(watcher.read(2)).containsExactly("OK", null);
  }

  @ParameterizedTest
  @CsvSource({"SINGLE, false", "SINGLE, true", "CLUSTER, false", "CLUSTER, true", "GROUP, true"})
  @Integration
  void backgroundTasks_areDeferred_andFinishAfterwards(Topology topology, boolean isBusy)
      throws Exception {
    start(topology, "appendonly", "yes", "auto-aof-rewrite-min-size", "1gb");
    for (String command :
        List.of("SET {k}ttl 1 PX 1000", "HSET {k}h f 1", "HPEXPIRE {k}h 1000 FIELDS 1 f")) {
      run(command);
    }
    run("SET a 1 PX 1000");
    TestSocket blocked = send("BLPOP {k}l 1");
    await().until(() -> context().waiters().size() == 1);
    SlowScript script = holdShard();
    run("MEMORY PURGE");
    assertThat(context().settings().set("save", "1 1")).isNull();
    assertThat(context().settings().set("auto-aof-rewrite-min-size", "1")).isNull();
    long keys = context().keyspace().size();
    clock.advanceMillis(3000);
    if (isBusy) {
      becomeBusy();
    }
    assertThat(blocked.read()).isNull();
    await().until(() -> context().keyspace().size() == keys - 1); // only "a" has expired
    awaitTimers();
    script.awaitLoop();
    assertThat(context().keyspace().size()).isEqualTo(keys - 1);

    script.kill();
    await().until(() -> context().keyspace().size() == keys - 3);
    await().until(() -> KeptServers.info(admin, "rdb_changes_since_last_save").equals("0"));
    await().until(() -> !KeptServers.info(admin, "aof_rewrites").equals("0"));
    await().until(() -> run("SAVE").equals("OK"));
  }

  @Test
  void shutdown_killsAScriptThatHasNotWritten_andSaves() throws Exception {
    start(Topology.SINGLE, "save", "1 1");
    run("SET k 1");
    holdShard();
    send("DBSIZE");
    becomeBusy();
    awaitTimers(); // the save point is due, and waits for the script too
    assertThat(server.requestStop(Set.of())).isTrue();
    assertThat(directory.resolve("dump.rdb")).exists();
  }

  @Test
  @Integration
  void shutdownWithoutSaving_doesNotSaveHalfOfAScript() throws Exception {
    start(Topology.SINGLE, "save", "1 1");
    run("SET a 1");
    clients.add(
        new SlowScript("redis.call('set', KEYS[1], 1) while true do end", server.port(), "k"));
    becomeBusy();
    awaitTimers();
    assertThat(server.requestStop(Set.of(ShutdownOption.NOSAVE))).isTrue();
    server.close();
    assertThat(directory.resolve("dump.rdb")).doesNotExist();
  }

  @Test
  void clientPause_beginsWhenTheScriptHasEnded() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    TestSocket operator = send("CLIENT PAUSE 10000 WRITE");
    script.awaitLoop();
    assertThat(operator.hasInput()).isFalse();
    script.kill();
    assertThat(operator.read()).isEqualTo("OK");
  }

  @Test
  void promotion_keepsTheWritesThatAScriptHasHeldUp() throws Exception {
    start(Topology.SINGLE);
    Path other = Files.createDirectory(directory.resolve("primary"));
    try (Hydrion primary =
        Hydrion.start(KeptServers.config(other, "repl-diskless-sync-delay", "0"))) {
      run("REPLICAOF 127.0.0.1 " + primary.port());
      await().until(() -> KeptServers.info(admin, "master_link_status").equals("up"));
      primary.client().call("SET", "first", "1");
      await().until(() -> run("GET first").equals("1"));
      SlowScript script = holdShard();
      primary.client().call("SET", "k", "1");
      await().until(() -> isReserved("k"));
      IntStream.range(0, 20).forEach(i -> primary.client().call("SET", "other" + i, "1"));
      TestSocket operator = send("REPLICAOF NO ONE");
      script.awaitLoop();
      clock.advanceMillis(1000);
      script.kill();
      assertThat(operator.read()).isEqualTo("OK");
      assertThat(run("DBSIZE")).isEqualTo("22");
    }
  }

  private boolean isReserved(String key) {
    int shard = context().keyspace().shardIndexOfSlot(Slots.of(Bytes.of(key), 0, key.length()));
    return catchThrowable(
            () -> context().keyspace().locks().yieldToWaiters(1L << shard, false, null))
        != null;
  }

  @Test
  void oneKill_endsAllRunawayScripts() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    List<TestSocket> others = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      others.add(send());
      others.getLast().send(new String[] {"EVAL", SlowScript.ENDLESS, "1", "key" + i});
    }
    script.awaitLoop();
    becomeBusy();
    script.kill();
    for (TestSocket client : others) {
      assertThat(String.valueOf(client.read())).containsAnyOf("killed", "BUSY");
    }
    assertThat(run("SET k 1")).isEqualTo("OK");
  }

  @Test
  void pipeline_waitsOnlyOnce_forScriptsThatCameLater() throws Exception {
    start(Topology.SINGLE);
    SlowScript script = holdShard();
    TestSocket pipeline = send(Collections.nCopies(20, "LRANGE k 0 -1").toArray(String[]::new));
    script.awaitLoop();
    TestSocket later = send();
    later.send(new String[] {"EVAL", SlowScript.ENDLESS, "1", "k"});
    script.awaitLoop();
    script.kill();
    assertThat(pipeline.read(20)).containsOnly(List.of());
  }

  @Test
  void blockedClient_isServed_onceItsOtherShardIsFree() throws Exception {
    start(Topology.SINGLE);
    TestSocket blocked = send("BLMOVE a k LEFT LEFT 0");
    await().until(() -> context().waiters().size() == 1);
    SlowScript script = holdShard();
    assertThat(script.control.call("RPUSH", "a", "x")).isEqualTo(1L);
    awaitTimers();
    assertThat(blocked.hasInput()).isFalse();
    script.kill();
    assertThat(blocked.read()).isEqualTo("x");
  }

  @Test
  void write_thatCanOnlyEvictLockedKeys_waitsForThem() throws Exception {
    start(Topology.SINGLE, "maxmemory-policy", "allkeys-lru");
    IntStream.range(0, 100).forEach(i -> run("SETRANGE {k}" + i + " 50000 x"));
    SlowScript script = holdShard();
    long limit = context().budget().used() - 2_000_000;
    assertThat(context().settings().set("maxmemory", "" + limit)).isNull();
    TestSocket writer = send("SET a 1");
    script.awaitLoop();
    awaitTimers();
    assertThat(context().keyspace().size()).isEqualTo(100);
    script.kill();
    assertThat(writer.read()).isEqualTo("OK");
  }

  @Test
  void keysOfAnArrivingSlot_areNotEvictedInPlaceOfLockedKeys() throws Exception {
    start(Topology.SINGLE, "maxmemory-policy", "allkeys-lru");
    IntStream.range(0, 100).forEach(i -> run("SETRANGE {k}" + i + " 50000 x"));
    run("SET arriving 1");
    BitSet slots = new BitSet();
    slots.set(Slots.of(Bytes.of("arriving"), 0, "arriving".length()));
    context().keyspace().setHidden(slots);
    SlowScript script = holdShard();
    long limit = context().budget().used() - 2_000_000;
    assertThat(context().settings().set("maxmemory", "" + limit)).isNull();
    TestSocket writer = send("SET a 1");
    script.awaitLoop();
    awaitTimers();
    script.kill();
    assertThat(writer.read()).isEqualTo("OK");
    assertThat(context().keyspace().isIncomplete(slots)).isFalse();
  }

  @Test
  void time_isReadAfterTheWait() throws Exception {
    start(Topology.SINGLE);
    run("SET {k}old 1 PX 500");
    SlowScript script = holdShard();
    TestSocket locker = send("SET {k}lock 1 NX PX 300");
    TestSocket reader = send("GET {k}old");
    TestSocket looping = send();
    String source = "while false do end return redis.call('set', KEYS[1], 1, 'px', 300)";
    looping.send(new String[] {"EVAL", source, "1", "{k}script"});
    script.awaitLoop();
    clock.advanceMillis(1000);
    script.kill();
    assertThat(Arrays.asList(locker.read(), reader.read(), looping.read()))
        .containsExactly("OK", null, "OK");
    assertThat(run("PTTL {k}lock")).isEqualTo("300");
    assertThat(run("PTTL {k}script")).isEqualTo("300");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "for _, v in ipairs(redis.call('lrange', KEYS[1], 0, -1)) do"
            + " redis.call('lpos', KEYS[1], v) end",
        "local t = redis.call('lrange', KEYS[1], 0, -1)"
            + " for i = 1, #t do redis.call('get', KEYS[2]) end",
        "for i = 1, 9000 do redis.call('sort_ro', KEYS[1]) end"
      })
  void scriptWithManyCommands_canBeKilled(String source) throws Exception {
    start(Topology.SINGLE);
    admin.call(
        Stream.concat(Stream.of("RPUSH", "k"), IntStream.range(0, 60_000).mapToObj(i -> "" + i))
            .toArray(String[]::new));
    run("SETRANGE {k}large 2000000 x");
    try (SlowScript script = new SlowScript(source, server.port(), "k", "{k}large")) {
      script.kill();
    }
  }

  @Test
  void scriptWithoutLoops_canBeKilled() throws Exception {
    start(Topology.SINGLE);
    run("SETRANGE k 4000000 x");
    String source = "local a = redis.call('get', KEYS[1]) " + "redis.sha1hex(a) ".repeat(10_000);
    try (SlowScript script = new SlowScript(source, server.port(), "k")) {
      script.kill();
    }
  }

  @Test
  void timerThread_mayNotWaitForAShard() {
    start(Topology.SINGLE);
    Shard shard = context().keyspace().shard(0);
    CompletableFuture<?> locking =
        CompletableFuture.runAsync(shard::lock, task -> context().timers().after(0, task));
    assertThatThrownBy(locking::join).hasCauseInstanceOf(AssertionError.class);
  }
}
