package io.hydrion.execution;

import static io.hydrion.execution.GatedServer.LOOP;
import static io.hydrion.execution.GatedServer.WAIT;
import static io.hydrion.execution.GatedServer.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.execution.state.Pause;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what holds for a script although other clients are served while it runs or waits. */
class RunningScriptTest {
  @TempDir Path directory;

  @Test
  void shutdown_duringAScript_admitsNoFurtherWrite_andSavesThatOfTheScript() throws Exception {
    SimulatedDisk disk;
    try (GatedServer server = new GatedServer(directory)) {
      disk = server.disk;
      Gate gate = server.closeScriptGate();
      server.connect().send(new String[] {"EVAL", WAIT + "redis.call('SET', 'early', 1)", "0"});
      gate.awaitReached();
      server.send("SHUTDOWN SAVE");
      Pause pause = server.context().pause();
      eventually(() -> assertThat(pause.mode()).isEqualTo(Pause.Mode.WRITES));
      server.send("SET late 1");
      eventually(() -> assertThat(pause.postponedCount()).isOne());
      gate.open();
      eventually(() -> assertThat(disk.exists(directory.resolve("dump.rdb"))).isTrue());
    }
    try (Hydrion server = TestServers.start(KeptServers.config(directory), disk)) {
      assertThat(KeptServers.run(server.client(), "KEYS", "*")).isEqualTo("[early]");
    }
  }

  /** Redis runs ACL DELUSER only after the script, which keeps its user until then. */
  @Test
  void aclDeluser_duringAScript_givesItNoMorePermissions() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      server.run("SET secret 424242");
      TestSocket client = logIn(server);
      String script =
          WAIT
              + """
              local secret = redis.pcall('get', 'secret')
              redis.pcall('flushall')
              redis.call('set', KEYS[1], type(secret) == 'string' and secret or 'refused')
              """;
      Gate gate = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "1", "app:found"});
      gate.awaitReached();
      TestSocket operator = server.send("ACL DELUSER app");
      server.awaitLoop();
      gate.open();

      assertThat(operator.read()).isEqualTo(1L);
      eventually(() -> assertThat(server.run("EXISTS app:found")).isEqualTo("1"));
      assertThat(server.run("MGET app:found secret")).isEqualTo("[refused, 424242]");
    }
  }

  /**
   * Redis either kills a script before its first write or replies UNKILLABLE. Here the kill arrives
   * when the script has called its first write command, and that command has not run yet.
   */
  @Test
  void scriptKill_justBeforeTheFirstWrite_leavesAllWritesOrNone() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      server.run("SET app:from 100");
      TestSocket client = logIn(server);
      // The command is an argument, so that the analysis of the script does not stop at the gate.
      String script =
          """
          local amount = redis.call('get', KEYS[1])
          redis.call(ARGV[1], KEYS[1])
          local steps = 0
          while steps < 100 do steps = steps + 1 end
          return redis.call('set', KEYS[2], amount)
          """;
      Gate gate = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "2", "app:from", "app:to", "gate.write"});
      gate.awaitReached();
      TestSocket operator = server.send("SCRIPT KILL");
      server.awaitLoop();
      gate.open();

      boolean isKilled = "OK".equals(operator.read());
      assertThat(String.valueOf(client.read())).contains(isKilled ? "Script killed" : "OK");
      assertThat(server.run("MGET app:from app:to"))
          .isEqualTo(isKilled ? "[100, null]" : "[null, 100]");
    }
  }

  /** Each transaction removes a definition, and ends by putting it back. */
  @ParameterizedTest
  @CsvSource({
    "FT.ALIASDEL alias, FT.ALIASADD alias index",
    "FT.DROPINDEX index, FT.CREATE index SCHEMA t TAG; FT.ALIASADD alias index",
    "FT.DICTDEL words one, FT.DICTADD words one",
    "FLUSHALL, FT.CREATE index SCHEMA t TAG; FT.ALIASADD alias index; FT.DICTADD words one",
    "FUNCTION FLUSH, PING"
  })
  void readersOfDefinitions_doNotSeeTheMiddleOfATransaction(String remove, String restore)
      throws Exception {
    List<String> reads =
        List.of(
            "FT.SEARCH alias *",
            "FT.AGGREGATE alias *",
            "FT.TAGVALS alias t",
            "FT.EXPLAIN alias *",
            "FT.ALIASLIST index",
            "FT._LIST",
            "FT.DICTDUMP words",
            "FUNCTION LIST",
            "FUNCTION DUMP");
    String library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
    String[] load = {"FUNCTION", "LOAD", "REPLACE", library};
    try (GatedServer server = new GatedServer(directory)) {
      server.run("FT.CREATE index SCHEMA t TAG");
      server.run("FT.ALIASADD alias index");
      server.run("FT.DICTADD words one");
      server.control.call(load);
      List<String> before = new ArrayList<>();
      for (String read : reads) {
        before.add(server.run(read));
      }
      Gate gate = server.closeScriptGate();
      TestSocket client = server.send("MULTI", remove);
      client.send(new String[] {"EVAL", WAIT, "0"}, load);
      client.send(GatedServer.words((restore + "; EXEC").split("; ")));
      gate.awaitReached();
      List<TestSocket> readers = new ArrayList<>();
      for (String read : reads) {
        readers.add(server.send(read));
      }
      server.awaitLoop();
      gate.open();

      List<String> during = new ArrayList<>();
      for (TestSocket reader : readers) {
        during.add(String.valueOf(reader.read()));
      }
      assertThat(during).isEqualTo(before).noneMatch(reply -> reply.startsWith("-"));
    }
  }

  /** Clients load a script in the transaction that calls it, so that the call cannot fail. */
  @Test
  void scriptFlush_waitsForATransactionThatHasLoadedAScript() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String sha = server.run("SCRIPT LOAD return(7)");
      Gate gate = server.closeScriptGate();
      TestSocket client = server.send("MULTI", "SCRIPT LOAD return(7)");
      client.send(new String[] {"EVAL", WAIT + "return 1", "0"});
      client.send(GatedServer.words("EVALSHA " + sha + " 0", "EXEC"));
      gate.awaitReached();
      TestSocket operator = server.send("SCRIPT FLUSH");
      server.awaitLoop();
      gate.open();

      assertThat(client.read(5).getLast()).isEqualTo(List.of(sha, 1L, 7L));
      assertThat(operator.read()).isEqualTo("OK");
      assertThat(server.run("SCRIPT EXISTS " + sha)).isEqualTo("[0]");
    }
  }

  /** A client in RESP2 would take an earlier message for the reply to EXEC. */
  @ParameterizedTest
  @CsvSource({
    "SUBSCRIBE news, PUBLISH news hello, '[message, news, hello]'",
    "PSUBSCRIBE n*, PUBLISH news hello, '[pmessage, n*, news, hello]'",
    "SUBSCRIBE __keyevent@0__:set, SET k v, '[message, __keyevent@0__:set, k]'"
  })
  void subscription_inATransactionWithAScript_getsItsMessagesAfterTheReply(
      String subscribe, String publish, String message) throws Exception {
    try (GatedServer server = new GatedServer(directory, "notify-keyspace-events", "E$")) {
      Gate gate = server.closeScriptGate();
      TestSocket client = server.send("MULTI", subscribe);
      client.send(new String[] {"EVAL", WAIT, "0"}, new String[] {"EXEC"});
      client.read(3);
      gate.awaitReached();
      server.run(publish);
      server.awaitLoop();
      gate.open();

      assertThat(String.valueOf(client.read())).endsWith(", 1], null]");
      assertThat(String.valueOf(client.read())).isEqualTo(message);
    }
  }

  @Test
  void seededRandomNumbers_doNotDependOnOtherScripts() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String draw = " return math.random(1e9)";
      Object first = server.control.call("EVAL", "math.randomseed(7)" + draw, "0");
      Object second = server.control.call("EVAL", draw, "0");
      Gate gate = server.closeScriptGate();
      TestSocket client = server.connect();
      client.send(new String[] {"EVAL", "math.randomseed(7)" + WAIT + draw, "0"});
      gate.awaitReached();
      server.control.call("EVAL", "math.randomseed(8)" + draw, "0");
      gate.open();

      assertThat(client.read()).isEqualTo(first);
      assertThat(server.control.call("EVAL", draw, "0")).as("continues").isEqualTo(second);
    }
  }

  @ParameterizedTest
  @CsvSource({"FUNCTION LIST", "FUNCTION DUMP"})
  void libraries_areNotSeenHalfWayThroughATransaction(String command) throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String[] load = {
        "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', redis.log)"
      };
      assertThat(server.control.call(load)).isEqualTo("lib");
      String whole = server.run(command);
      Gate gate = server.closeScriptGate();
      server
          .send("MULTI", "FUNCTION DELETE lib")
          .send(new String[] {"EVAL", WAIT, "0"}, load, new String[] {"EXEC"});
      gate.awaitReached();
      TestSocket reader = server.send(command);
      server.awaitLoop();
      gate.open();

      assertThat(String.valueOf(reader.read())).isEqualTo(whole);
    }
  }

  /** Clients load a script in the transaction that calls it, so that the call cannot fail. */
  private static TestSocket logIn(GatedServer server) throws IOException {
    server.run("ACL SETUSER app on nopass ~app:* +eval +get +set +gate.pass +gate.write");
    TestSocket client = server.connect();
    assertThat(client.call("AUTH", "app", "any")).isEqualTo("OK");
    return client;
  }

  /**
   * Redis replies BUSY during any slow script, and can kill it. The key is nearly as long as the
   * argument, so that loops that cannot be killed end after some seconds instead of after hours.
   */
  @ParameterizedTest
  @CsvSource({"EVAL, 1", "EVAL, 2", "FCALL, 1", "FCALL, 2"})
  void nestedLoops_overTheLengthOfAnArgument_canBeKilled(String command, String threads)
      throws Exception {
    String loops =
        """
        local n = 0
        for i = #KEYS[1], #ARGV[1] do
          for j = #KEYS[1], #ARGV[1] do
            for k = #KEYS[1], #ARGV[1] do n = n + 1 end
          end
        end
        return n
        """;
    boolean isFunction = command.equals("FCALL");
    try (Hydrion server =
            Hydrion.start(
                KeptServers.config(
                    directory, "io-threads", threads, "busy-reply-threshold", "10"));
        TestSocket client = new TestSocket(server.port());
        TestSocket second = new TestSocket(server.port());
        TestSocket third = new TestSocket(server.port())) {
      String library = "#!lua name=lib\nredis.register_function('f', function(KEYS, ARGV) %s end)";
      assertThat(client.call("FUNCTION", "LOAD", library.formatted(loops))).isEqualTo("lib");
      client.send(
          new String[] {
            command, isFunction ? "f" : loops, "1", "k".repeat(19_300), "a".repeat(20_000)
          });
      for (TestSocket other : List.of(second, third)) { // one of them shares the client's thread
        await()
            .atMost(Duration.ofSeconds(30))
            .until(() -> client.hasInput() || String.valueOf(other.call("PING")).contains("BUSY"));
      }
      assertThat(client.hasInput()).as("the script has ended before PING got BUSY").isFalse();
      assertThat(third.call(isFunction ? "FUNCTION" : "SCRIPT", "KILL")).isEqualTo("OK");
      assertThat(String.valueOf(client.read())).contains("Script killed by user");
    }
  }

  /** GATE.PASS stands for any step that takes longer than the analysis of the script expects. */
  @Test
  void shortScript_thatTurnsOutToBeSlow_leavesItsEventLoop() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String script =
          "redis.call('gate.pass') for i = 1, 2 do end return redis.call('incr', KEYS[1])";
      TestSocket client = server.connect();
      Gate first = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "1", "k"});
      first.awaitReached();
      Gate second = server.closeScriptGate();
      server.clock.advanceMillis(100);
      server.awaitWatchdog();
      first.open();

      second.awaitReached();
      assertThat(server.run("PING")).as("the event loop is free").isEqualTo("PONG");
      second.open();
      assertThat(client.read()).as("only the second run has written").isEqualTo(1L);
    }
  }

  @Test
  void shortScript_thatIsSlowAfterAReadWithSideEffects_isNotRepeated() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String script = "redis.call('touch', KEYS[1]) redis.call('gate.pass') return math.max(1)";
      TestSocket client = server.connect();
      Gate gate = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "1", "k"});
      gate.awaitReached();
      server.clock.advanceMillis(100);
      server.awaitWatchdog();
      gate.open();

      assertThat(client.read()).isEqualTo(1L);
      assertThat(server.run("INFO commandstats")).contains("cmdstat_touch:calls=1,");
    }
  }

  @Test
  void shortScript_thatIsSlowInAnErrorHandler_runsTheWholeHandler() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String script =
          """
          local ok, result = xpcall(function() error('failed') end, function()
            redis.call('gate.pass')
            return redis.call('incr', KEYS[1])
          end)
          return result
          """;
      TestSocket client = server.connect();
      Gate gate = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "1", "k"});
      gate.awaitReached();
      server.clock.advanceMillis(100);
      server.awaitWatchdog();
      gate.open();

      assertThat(client.read()).isEqualTo(1L);
    }
  }

  @Test
  void shortScript_thatIsSlowAfterAWrite_letsNewConnectionsGetBusy() throws Exception {
    try (GatedServer server = new GatedServer(directory, "busy-reply-threshold", "100")) {
      String script =
          "redis.call('incr', KEYS[1]) redis.call('gate.pass') return redis.call('incr', KEYS[1])";
      TestSocket client = server.connect();
      Gate gate = server.closeScriptGate();
      client.send(new String[] {"EVAL", script, "1", "k"});
      gate.awaitReached();
      server.clock.advanceMillis(100);
      server.awaitWatchdog();

      TestSocket operator = server.connect();
      assertThat(String.valueOf(operator.call("GET", "k"))).startsWith("-BUSY");
      assertThat(String.valueOf(operator.call("SCRIPT", "KILL"))).startsWith("-UNKILLABLE");
      gate.open();
      assertThat(client.read()).isEqualTo(2L);
    }
  }

  @Test
  void secondSlowScript_doesNotOccupyTheSpareEventLoop() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String script = "redis.call('incr', KEYS[1]) return redis.call('gate.pass')";
      List<Gate> gates = new ArrayList<>();
      for (String key : List.of("a", "b")) {
        Gate gate = server.closeScriptGate();
        gates.add(gate);
        server.connect().send(new String[] {"EVAL", script, "1", key});
        gate.awaitReached();
        server.clock.advanceMillis(100);
      }

      assertThat(server.connect().call("PING")).isEqualTo("PONG");
      gates.forEach(Gate::open);
    }
  }

  /** Each step of the loop reads the whole argument, which the analysis does not expect. */
  @Test
  @Integration
  void close_killsAScriptThatOccupiesAnEventLoop_andLogsNoneOfIt() throws Exception {
    String script =
        "redis.call('set', KEYS[1], 'half') for i = 1, #ARGV[1] do local n = tonumber(ARGV[1]) end";
    var config = KeptServers.config(directory, "appendonly", "yes", "busy-reply-threshold", "100");
    try (Hydrion server = Hydrion.start(config);
        TestSocket client = new TestSocket(server.port())) {
      client.send(new String[] {"EVAL", script, "1", "k", " ".repeat(5_000_000)});
      await().until(() -> TestServers.engine(server).context().flags().isBusy());
    }
    try (Hydrion again = Hydrion.start(config)) {
      assertThat(again.client().get("k")).isNull();
    }
  }

  /** Otherwise the replay would increment the expired value, and keep its time to live. */
  @ParameterizedTest
  @CsvSource({"REPL_NONE", "REPL_REPLICA"})
  void expiry_whileAScriptHasTurnedOffTheLog_isLogged(String targets) throws Exception {
    try (GatedServer server = new GatedServer(directory, "appendonly", "yes")) {
      server.run("DEBUG SET-ACTIVE-EXPIRE 0");
      server.run("SET key 5 PX 10");
      server.run("HSETEX hash PX 10 FIELDS 1 f 5");
      server.clock.advanceMillis(20);
      String script =
          """
          redis.set_repl(redis.%s)
          redis.call('get', 'key')
          redis.call('hget', 'hash', 'f')
          redis.call('set', 'unlogged', 1)
          redis.set_repl(redis.REPL_ALL)
          redis.call('incr', 'key')
          redis.call('hincrby', 'hash', 'f', 1)
          """;
      server.control.call("EVAL", script.formatted(targets), "0");

      assertThat(server.run("DEBUG LOADAOF")).isEqualTo("OK");
      assertThat(server.run("MGET key unlogged")).isEqualTo("[1, null]");
      assertThat(server.run("HGET hash f")).isEqualTo("1");
    }
  }

  /** Redis starts the second script, and reads the clock for it, after the slow one has ended. */
  @Test
  void undeclaredKey_setAfterWaitingForItsShard_getsItsWholeTimeToLive() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      String script = "return redis.call('set', ARGV[1] .. ':lock', 1, 'NX', 'PX', 1500)";
      String[] lock = {"EVAL", script, "0", "job"};
      Gate gate = server.holdShard("job:lock");
      TestSocket first = server.connect();
      first.send(lock);
      // Nothing shows when another thread takes up the script, so the time passes in many steps.
      for (int i = 0; i < 200; i++) {
        server.awaitLoop();
        server.clock.advanceMillis(2000);
      }
      gate.open();

      assertThat(first.read()).isEqualTo("OK");
      assertThat(server.connect().call(lock)).as("a second client gets the lock").isNull();
      assertThat(server.run("PTTL job:lock")).isEqualTo("1500");
    }
  }

  @ParameterizedTest
  @CsvSource({"KEYS[1], 1", "ARGV[1], all"})
  void script_locksItsDeclaredKeys_orElseAllShards(String key, String shards) throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      Keyspace keyspace = server.context().keyspace();
      Gate gate = server.closeScriptGate();
      TestSocket client = server.connect();
      String script = WAIT + "return redis.call('incr', %s)".formatted(key);
      client.send(new String[] {"EVAL", script, "1", "k", "k"});
      gate.awaitReached();
      int locked = 0;
      for (int i = 0; i < keyspace.shardCount(); i++) {
        locked += keyspace.tryUnderLocks(1L << i, () -> {}) ? 0 : 1;
      }
      gate.open();

      assertThat(locked == keyspace.shardCount() ? "all" : "" + locked).isEqualTo(shards);
      assertThat(client.read()).isEqualTo(1L);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET key",
        "MGET key hash",
        "SET key 2 XX",
        "HGET hash f",
        "MULTI,EXISTS key,EXEC",
        "EVAL return(redis.call('get',KEYS[1])) 1 key",
        "SCAN 0 COUNT 1000",
        "MULTI,SCAN 0 COUNT 1000,EXEC",
        "SELECT 1,MULTI,SELECT 0,EXISTS key,EXEC",
        "SELECT 1,EVAL redis.call('select',0)redis.call('get',KEYS[1]) 1 key",
        "SELECT 1,SET key 2,MOVE key 0,SELECT 0,DEL key"
      })
  void undeclaredKeys_thatBecomeDueDuringAScript_areNotRemovedByOtherClients(String commands)
      throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      server.run("SET key 1 PX 100");
      server.run("HSETEX hash PX 100 FIELDS 1 f 1");
      Gate gate = server.closeScriptGate();
      TestSocket client = server.connect();
      client.send(new String[] {"EVAL", WAIT + "return redis.call('exists', 'key', 'hash')", "0"});
      gate.awaitReached();
      server.clock.advanceMillis(101);
      server.send(commands.split(","));
      server.awaitLoop();
      gate.open();

      assertThat(client.read()).isEqualTo(2L);
      eventually(() -> assertThat(server.run("DBSIZE")).isEqualTo("0"));
    }
  }

  @Test
  void backgroundCommand_whoseKeyBecomesDueDuringAScript_endsAfterIt() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      server.run("SET key 1 PX 100");
      Gate work = server.closeDiskGate();
      TestSocket client = server.send("GATE.EXISTS key");
      work.awaitReached();
      Thread thread =
          server.context().sessions().all().stream()
              .map(session -> session.waiting().backgroundThread())
              .filter(Objects::nonNull)
              .findAny()
              .orElseThrow();

      assertKeyOutlivesItsTime(
          server,
          "key",
          () -> {
            work.open();
            awaitEndOrLockWait(thread);
          });
      assertThat(client.read()).isEqualTo(0L);
    }
  }

  @Test
  void storeCall_whoseKeyBecomesDueDuringAScript_runsAfterIt() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      server.run("SET key 1 PX 100");
      var exists = new FutureTask<>(() -> server.hydrion.store().exists(Bytes.of("key")));

      assertKeyOutlivesItsTime(
          server, "key", () -> awaitEndOrLockWait(Thread.ofPlatform().daemon().start(exists)));
      assertThat(exists.get()).isFalse();
    }
  }

  /** Lets 101 ms pass during a script, runs an action, and expects the script to find the key. */
  private static void assertKeyOutlivesItsTime(GatedServer server, String key, Executable action)
      throws Exception {
    Gate gate = server.closeScriptGate();
    TestSocket client = server.connect();
    client.send(new String[] {"EVAL", WAIT + "return redis.call('get', ARGV[1])", "0", key});
    gate.awaitReached();
    server.clock.advanceMillis(101);
    assertDoesNotThrow(action);
    gate.open();
    assertThat(client.read()).as("the script finds the key").isEqualTo("1");
  }

  private static void awaitEndOrLockWait(Thread thread) {
    String store = Shard.class.getPackageName();
    eventually(
        () ->
            assertThat(!thread.isAlive() || Arrays.toString(thread.getStackTrace()).contains(store))
                .isTrue());
  }

  @Test
  void clientPause_thatWaitsForAScript_lastsItsWholeTime() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      Gate gate = server.holdShard("k");
      TestSocket operator = server.send("CLIENT PAUSE 1000 WRITE");
      server.awaitLoop();
      server.clock.advanceMillis(5000);
      gate.open();
      assertThat(operator.read()).isEqualTo("OK");

      TestSocket writer = server.send("SET a 1");
      server.awaitLoop();
      assertThat(writer.hasInput()).isFalse();
      server.clock.advanceMillis(1000);
      assertThat(writer.read()).isEqualTo("OK");
    }
  }

  /** Redis postpones the scripts that may write, and runs EVAL_RO throughout the pause. */
  @Test
  void clientPause_withMoreLoopingScriptsThanThreads_letsReadOnlyScriptsRun() throws Exception {
    try (GatedServer server = new GatedServer(directory)) {
      Gate gate = server.holdShard("k");
      String[][] pipeline = new String[100][];
      Arrays.fill(pipeline, new String[] {"EVAL", LOOP + "redis.call('incr', KEYS[1])", "1", "k"});
      List<TestSocket> writers = new ArrayList<>();
      for (int i = 0; i < Math.max(8, 2 * Runtime.getRuntime().availableProcessors()); i++) {
        writers.add(server.connect());
        writers.getLast().send(pipeline);
      }
      server.awaitLoop();
      TestSocket operator = server.send("CLIENT PAUSE 10000 WRITE");
      server.awaitLoop();
      gate.open();
      assertThat(operator.read()).isEqualTo("OK");
      String paused = server.run("GET k");

      TestSocket reader = server.connect();
      reader.send(new String[] {"EVAL_RO", LOOP + "return redis.call('get', KEYS[1])", "1", "k"});
      eventually(() -> assertThat(reader.hasInput()).as("EVAL_RO is answered").isTrue());
      assertThat(String.valueOf(reader.read())).isEqualTo(paused);

      assertThat(server.run("CLIENT UNPAUSE")).isEqualTo("OK");
      for (TestSocket writer : writers) {
        assertThat(writer.read(pipeline.length)).containsOnlyNulls();
      }
      assertThat(server.run("GET k")).isEqualTo("" + writers.size() * pipeline.length);
    }
  }
}
