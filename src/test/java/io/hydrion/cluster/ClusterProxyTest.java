package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.memory.Allocations;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.ScatterPolicy;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.resps.ScanResult;

/** A client without cluster support talks to the first node, which has key b but not key a. */
class ClusterProxyTest extends TwoNodes {
  private static final String LIBRARY =
      "#!lua name=lib\nredis.register_function('f', function() return 7 end)";

  /** Migrates the slot of the key "a", and runs a task repeatedly during the migration. */
  private void move(Hydrion from, Hydrion to, Runnable task) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(1))
        .untilAsserted(() -> startMove("a", from, to));
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofNanos(1))
        .until(
            () -> {
              task.run();
              return deliveredTopology(authority).slots(id(to)).get(slot("a"));
            });
  }

  private static List<Object> increment(Jedis client, String key) {
    var transaction = client.multi();
    transaction.incr(key);
    return transaction.exec();
  }

  @Test
  void pipelinesAndTransactions_keepTheirOrderWhileTheSlotMoves() throws IOException {
    List<Hydrion> owners = List.of(second, join(), first);
    long[] count = {0};
    try (Jedis client = connect(first)) {
      for (int i = 0; i < 6; i++) {
        move(
            owners.get(i % 3),
            owners.get((i + 1) % 3),
            () -> {
              Pipeline pipeline = client.pipelined();
              List<Long> expected = LongStream.range(0, 3000).mapToObj(k -> ++count[0]).toList();
              expected.forEach(k -> pipeline.incr("a"));
              assertThat(pipeline.syncAndReturnAll()).isEqualTo(expected);
              assertThat(increment(client, "a")).containsExactly(++count[0]);
            });
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {200_000, 1_500_000})
  @Nightly
  void largeValues_leaveNoGarbage(int size) throws Throwable {
    String value = "v".repeat(size);
    try (Jedis client = connect(first)) {
      Executable round =
          () -> {
            client.set("a", value);
            assertThat(client.get("a")).isEqualTo(value);
            client.watch("a");
            var transaction = client.multi();
            transaction.setGet("a", value);
            assertThat(transaction.exec()).containsExactly(value);
          };
      assertThat(Allocations.copies(size, Allocations::byOtherThreads, round)).isLessThan(0.5);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {200_000, 1_500_000})
  @Nightly
  void largeValuesForSeveralNodes_leaveNoGarbage(int size) throws Throwable {
    String a = "a".repeat(size);
    String b = "b".repeat(size);
    call(first, "CONFIG SET cluster-split-commands yes");
    try (Jedis client = connect(first);
        RawSocket subscriber = new RawSocket(second.port())) {
      subscriber.call("SUBSCRIBE", "c");
      Executable round =
          () -> {
            client.mset("a", a, "b", b);
            assertThat(client.mget("a", "b", "none", "a")).containsExactly(a, b, null, a);
            client.publish("c", a);
            assertThat(subscriber.reply(60_000)).endsWith("\r\n" + a + "\r\n");
          };
      assertThat(Allocations.copies(size, Allocations::byOtherThreads, round)).isLessThan(0.5);
    }
  }

  @Test
  void largeValues_stayIntactWhileTheSlotMoves() throws IOException {
    List<Hydrion> owners = List.of(second, join(), first);
    int[] count = {0};
    try (Jedis client = connect(first)) {
      for (int i = 0; i < 6; i++) {
        move(
            owners.get(i % 3),
            owners.get((i + 1) % 3),
            () -> {
              Pipeline pipeline = client.pipelined();
              List<String> expected = new ArrayList<>();
              for (int k = 0; k < 20; k++) {
                String value = (++count[0] + ",").repeat(8000 + 300 * k);
                pipeline.set("a", value);
                pipeline.get("a");
                expected.addAll(List.of("OK", value));
              }
              assertThat(pipeline.syncAndReturnAll()).isEqualTo(expected);
            });
      }
    }
  }

  @Test
  void commandOnSeveralNodes_isNotOvertaken() {
    try (Jedis client = connect(first)) {
      for (String[] words : new String[][] {{"DEL", "a", "b"}, {"FLUSHALL", "SYNC"}}) {
        Pipeline pipeline = client.pipelined();
        pipeline.set("a", "old");
        pipeline.sendCommand(
            Protocol.Command.valueOf(words[0]), Arrays.copyOfRange(words, 1, words.length));
        pipeline.set("b", "new");
        pipeline.sync();
        assertThat(client.mget("a", "b")).containsExactly(null, "new");
      }
      call(client, "MULTI");
      assertThat(call(client, "FLUSHALL")).startsWith("CROSSSLOT");
    }
  }

  @Test
  void watch_worksOnAnotherNode() {
    try (Jedis client = connect(first)) {
      client.watch("a");
      assertThat(increment(client, "a")).containsExactly(1L);

      client.watch("a");
      call(second, "SET a 5");
      assertThat(increment(client, "a")).isNull();

      client.watch("a");
      call(second, "SET a 5");
      assertThat(client.multi().exec()).isNull();

      client.watch("a");
      call(second, "SET a 7");
      client.unwatch();
      client.watch("{a}other");
      assertThat(increment(client, "a")).containsExactly(8L);

      for (String keys : List.of("ab", "ba")) {
        List.of("WATCH " + keys.charAt(0), "MULTI", "INCR " + keys.charAt(1))
            .forEach(line -> call(client, line));
        assertThat(call(client, "EXEC")).startsWith("CROSSSLOT");
      }
      assertThat(increment(client, "b")).containsExactly(1L);
    }
  }

  @Test
  void watch_failsWhenItsSlotMoves() {
    try (Jedis client = connect(first)) {
      client.watch("a");
      move(second, first, () -> {});
      assertThat(increment(client, "a")).isNull();

      client.watch("a");
      move(first, second, () -> {});
      assertThat(increment(client, "a")).isNull();
      assertThat(client.get("a")).isNull();
    }
  }

  @Test
  void scriptsAndFunctions_reachAllNodes() throws IOException {
    try (Jedis client = connect(first);
        Jedis other = connect(second)) {
      String sha = client.scriptLoad("return 1");
      assertThat(client.evalsha(sha, 1, "a")).isEqualTo(1L);
      client.scriptFlush();
      client.eval("return 1", 1, "b");
      assertThat(client.scriptExists(sha)).isFalse();

      assertThat(client.functionLoad(LIBRARY)).isEqualTo("lib");
      assertThat(client.fcall("f", List.of("a"), List.of())).isEqualTo(7L);
      assertThat(catchThrowable(() -> other.functionLoad(LIBRARY)))
          .hasMessageContaining("already exists");
      move(second, join(), () -> {});
      assertThat(client.fcall("f", List.of("a"), List.of())).isEqualTo(7L);
      client.functionDelete("lib");
      assertThat(call(client, "FCALL f 1 a")).isEqualTo("ERR Function not found");
    }
  }

  @Test
  void waitAndRandomKey_askTheOtherNodes() {
    try (Jedis client = connect(first)) {
      client.set("a", "1");
      assertThat(client.randomKey()).isEqualTo("a");
      assertThat(client.waitReplicas(1, 1)).isZero();
      assertThat(call(second, "INFO commandstats")).contains("cmdstat_wait:calls=1,");
    }
  }

  @Test
  void messageOfAForwardedTransaction_reachesAllNodes() {
    try (Jedis client = connect(first);
        Jedis subscriber = connect(first)) {
      call(subscriber, "SUBSCRIBE news");
      List.of("MULTI", "SET a 1", "PUBLISH news x", "EXEC").forEach(line -> call(client, line));
      assertThat(subscriber.getConnection().getMultiBulkReply())
          .containsExactly("message", "news", "x");
    }
  }

  @Test
  void forwardedTransaction_withAnErrorAndABlockingCommand_returnsBothReplies() {
    try (Jedis client = connect(first)) {
      List.of("RPUSH a job", "MULTI", "INCR a", "BLPOP a 1").forEach(line -> call(client, line));
      assertThat(client.sendCommand(Protocol.Command.EXEC))
          .asInstanceOf(InstanceOfAssertFactories.LIST)
          .hasSize(2);
    }
  }

  @Test
  void scan_findsASlotThatMovesMeanwhile() {
    List<String> keys = IntStream.range(0, 300).mapToObj(i -> (i < 150 ? "{a}" : "") + i).toList();
    try (Jedis client = connect(first)) {
      keys.forEach(key -> client.set(key, "1"));
      for (boolean moves : List.of(true, false)) {
        List<String> found = new ArrayList<>();
        boolean isMoveDue = moves;
        String cursor = "0";
        do {
          ScanResult<String> page = client.scan(cursor);
          found.addAll(page.getResult());
          cursor = page.getCursor();
          assertThat(Long.parseLong(cursor)).isLessThan(1L << 53);
          if (isMoveDue && found.contains("{a}0")) {
            isMoveDue = false;
            move(second, first, () -> {});
          }
        } while (!cursor.equals("0"));
        assertThat(moves ? found.stream().distinct().toList() : found)
            .containsExactlyInAnyOrderElementsOf(keys);
      }
    }
  }

  /**
   * A slot's new owner may receive the new topology before the old owner tells it that the
   * migration has ended.
   */
  @Test
  void arrivedSlot_isListedAsSoonAsItIsServed() {
    BitSet slots = new BitSet();
    slots.set(slot("a"));
    Runnable resume = stopTimers(first); // or it would end the import that no source feeds
    authority.propose(new TopologyChange.Receive(slots, id(first))).join();
    authority
        .propose(new TopologyChange.CommitMigration(slots, id(second), id(first), false))
        .join();
    resume.run();
    try (Jedis client = direct(first)) {
      await().atMost(AWAIT_TIMEOUT).until(() -> call(client, "SET a 1").equals("OK"));
      assertThat(client.scan("0").getResult()).containsExactly("a");
      assertThat(client.keys("*")).containsExactly("a");
      assertThat(client.dbSize()).isOne();
    }
  }

  /**
   * A SCAN cursor is tied to the topology epoch. A few bits of a node ID would not distinguish all
   * nodes, or detect a restart.
   */
  @Test
  void scan_beginsItsSlotAgainInAnotherEpoch() throws IOException {
    try (Jedis client = connect(first)) {
      IntStream.range(0, 150).forEach(i -> client.set("{a}" + i, "1"));
      ScanResult<String> page = client.scan(client.scan("0").getCursor());
      assertThat(page.getResult()).hasSizeBetween(1, 149);
      awaitReply(first, "CLUSTER NODES", id(join()));
      assertThat(client.scan(page.getCursor()).getResult()).isEqualTo(page.getResult());
    }
  }

  @Test
  void replica_forwardsTransactions() throws IOException {
    try (Jedis client = connect(join())) {
      client.clusterReplicate(id(first));
      assertThat(increment(client, "b")).containsExactly(1L);
    }
  }

  @Test
  void clientUnblock_endsAWaitOnAnotherNode() {
    try (Jedis client = connect(first)) {
      String unblock = "CLIENT UNBLOCK " + client.clientId();
      for (String reason : List.of("TIMEOUT", "ERROR")) {
        var reply = CompletableFuture.supplyAsync(() -> call(client, "BLPOP a 0"));
        await().atMost(AWAIT_TIMEOUT).until(() -> call(first, unblock + " " + reason).equals("1"));
        assertThat(reply.join()).startsWith(reason.equals("ERROR") ? "UNBLOCKED" : "null");
        assertThat(call(first, unblock)).isEqualTo("0");
      }
      var replicas = CompletableFuture.supplyAsync(() -> call(client, "WAIT 5 0"));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(first, unblock).equals("0") && replicas.isDone());
      assertThat(replicas.join()).isEqualTo("0");
    }
  }

  @Test
  void scriptThatReturnsARedirection_runsOnce() {
    try (Jedis client = connect(first)) {
      for (String error :
          List.of(
              "MOVED 1 x:1",
              "ASK 1 x:1",
              "TRYAGAIN later",
              Errors.CLUSTER_DOWN,
              "LOADING x",
              "-X y")) {
        for (String end : List.of("return {err = ARGV[1]}", "error({err = ARGV[1]})")) {
          client.del("a");
          String script = "redis.call('incr', KEYS[1]) " + end;
          Throwable direct;
          try (Jedis owner = connect(second)) {
            direct = catchThrowable(() -> owner.eval(script, 1, "a", error));
          }
          assertThat(catchThrowable(() -> client.eval(script, 1, "a", error)))
              .hasMessage(direct.getMessage());
          assertThat(client.get("a")).isEqualTo("2");
        }
      }
    }
  }

  @Test
  void forwardedWait_endsWhenItsRightsDo_andOutlastsOtherChanges() throws IOException {
    call(first, "ACL SETUSER alice on nopass ~a +blpop");
    try (TestSocket alice = new TestSocket(TestServers.proxyPort(first))) {
      alice.call("AUTH", "alice", "x");
      alice.send(new String[] {"BLPOP", "a", "0"});
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(second, "INFO clients").contains("blocked_clients:1"));
      call(first, "ACL SETUSER alice ~b");
      call(second, "RPUSH a 1");
      assertThat(alice.read()).isEqualTo(List.of("a", "1"));

      alice.send(new String[] {"BLPOP", "a", "0"});
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(second, "INFO clients").contains("blocked_clients:1"));
      call(first, "ACL SETUSER alice resetkeys");
      assertThat(String.valueOf(alice.read())).contains("NOPERM");
    }
  }

  @Test
  void forwardedScript_isConfinedToItsUsersDatabases() throws IOException {
    call(first, "ACL SETUSER tenant on nopass ~* +@all db=default");
    try (TestSocket tenant = new TestSocket(TestServers.proxyPort(first))) {
      tenant.call("AUTH", "tenant", "x");
      String script = "redis.call('SET', 'a', 1) redis.call('FLUSHALL')";
      assertThat(String.valueOf(tenant.call("EVAL", script, "1", "a")))
          .contains("No permissions to access database");
      assertThat(call(second, "GET a")).isEqualTo("1");
    }
  }

  @Test
  void largeRepliesForOneClient_doNotBreakTheLinkThatOthersShare() throws IOException {
    call(second, "SETRANGE a 2000000 x");
    try (Jedis owner = direct(second);
        TestSocket client = new TestSocket(TestServers.proxyPort(first))) {
      owner.configSet("client-output-buffer-limit", "normal 8mb 0 0");
      String[][] commands = new String[50][];
      Arrays.fill(commands, new String[] {"GET", "a"});
      client.send(commands);
      for (int i = 0; i < commands.length; i++) {
        assertThat(String.valueOf(client.read()).length()).isEqualTo(2_000_001);
      }
    }
  }

  @Test
  void scriptKill_reachesTheNodeThatIsBusy() throws IOException {
    callDirect(second, "CONFIG SET busy-reply-threshold 1");
    assertThat(call(first, "SCRIPT KILL")).startsWith("NOTBUSY");
    try (TestSocket caller = new TestSocket(TestServers.proxyPort(first))) {
      caller.send(new String[] {"EVAL", "while true do end", "1", "a"});
      awaitReply(first, "GET a", "BUSY", "SCRIPT KILL");
      assertThat(call(first, "FUNCTION KILL")).startsWith("BUSY");
      assertThat(call(first, "SCRIPT KILL")).isEqualTo("OK");
      assertThat(String.valueOf(caller.read())).contains("Script killed by user");
    }
  }

  @Test
  void scriptThatWaitsForItsThread_followsItsSlot() throws IOException {
    String next = id(second);
    String count = "local n = 0 while n < 1 do n = redis.call('incr', KEYS[1]) end return n";
    callDirect(first, "CONFIG SET busy-reply-threshold 1");
    try (TestSocket caller = new TestSocket(TestServers.proxyPort(first))) {
      caller.send(
          new String[] {"EVAL", "while true do end", "1", "b"},
          new String[] {"EVAL", count, "1", "b"},
          new String[] {"EVAL", count, "1", "b"});
      awaitReply(first, "GET b", "BUSY");
      var change = new TopologyChange.Assign(Slots.only(slot("b")), next, true);
      Thread.ofPlatform().start(() -> authority.propose(change)); // it waits for the first script
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(
              () -> !requireNonNull(TestServers.engine(first).cluster()).view().serves(slot("b")));
      callDirect(first, "SCRIPT KILL");

      assertThat(String.valueOf(caller.read())).contains("Script killed by user");
      assertThat(caller.read(2)).containsExactly(1L, 2L);
    }
  }

  @Test
  void leave_isRefusedUnderLocks_whichItsMovesWouldWaitFor() {
    try (Jedis client = connect(first)) {
      assertThat(call(client, "EVAL redis.call('cluster','leave') 0")).contains("not allowed");
      call(client, "MULTI");
      assertThat(call(client, "CLUSTER LEAVE")).contains("not allowed");
    }
  }

  @Test
  void changeOfFunctions_doesNotOvertakeForwardedCalls() {
    try (Jedis client = connect(first)) {
      client.functionLoad(LIBRARY);
      Pipeline pipeline = client.pipelined();
      IntStream.range(0, 1000).forEach(i -> pipeline.fcall("f", List.of("a"), List.of()));
      pipeline.functionDelete("lib");
      assertThat(pipeline.syncAndReturnAll()).containsOnly(7L, "OK");
    }
  }

  @Test
  void changeOfProtocol_letsNoCommandOvertakeForwardedOnes() {
    String slow = "for i = 1, 100000 do end return redis.call('incr', KEYS[1])";
    try (Jedis client = connect(first)) {
      for (String change : List.of("HELLO 3", "RESET")) {
        String[] words = change.split(" ");
        Pipeline pipeline = client.pipelined();
        IntStream.range(0, 10).forEach(i -> pipeline.eval(slow, 1, "a"));
        pipeline.sendCommand(() -> Bytes.of(words[0]), Arrays.copyOfRange(words, 1, words.length));
        pipeline.getDel("a");
        assertThat(pipeline.syncAndReturnAll()).last().isEqualTo("10");
      }
    }
  }

  @Test
  void forwardedTransaction_staysOne_ifItsUserMayNoLongerSendMulti() {
    call(first, "ACL SETUSER app on nopass ~* +@all");
    try (Jedis client = connect(first)) {
      client.auth("app", "x");
      call(client, "MULTI");
      call(client, "INCR a");
      call(client, "INCR a");
      call(first, "ACL SETUSER app -multi");
      awaitReply(second, "ACL GETUSER app", "-multi");
      assertThat(call(client, "EXEC")).isEqualTo("[1, 2]");
    }
  }

  @Test
  void restoredFunctions_reachAllNodes() {
    try (Jedis client = connect(first)) {
      client.functionLoad(LIBRARY);
      byte[] dump = client.functionDump();
      client.functionFlush();
      client.functionRestore(dump);
      assertThat(call(client, "FCALL f 1 a")).isEqualTo("7");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keylessScriptsAndFunctions_workThroughANodeWithoutSlots(boolean isReplica)
      throws IOException {
    try (Jedis client = connect(first)) {
      client.functionLoad(LIBRARY);
    }
    Hydrion node = join();
    if (isReplica) {
      call(second, "CONFIG SET repl-diskless-sync-delay 0");
      call(node, "CLUSTER REPLICATE " + id(second));
      awaitReply(node, "INFO replication", "master_link_status:up");
    }
    try (Jedis client = connect(node);
        Jedis other = connect(first)) {
      assertThat(call(client, "FCALL f 0")).isEqualTo("7");
      assertThat(client.functionList()).hasSize(1);
      assertThat(client.functionDump()).isEqualTo(other.functionDump());
      assertThat(client.evalsha(client.scriptLoad("#!lua\nreturn 1"))).isEqualTo(1L);
      var transaction = client.multi();
      transaction.fcall("f", List.of(), List.of());
      assertThat(transaction.exec()).containsExactly(7L);
    }
  }

  @Test
  void keylessWritesThatClientsSendToAllShards_areScatteredByTheProxy() {
    assertThat(TestServers.backend(first).context().commands().all())
        .filteredOn(command -> command.has(CommandFlags.WRITE))
        .filteredOn(command -> command.tips().contains("request_policy:all_shards"))
        .isNotEmpty()
        .noneMatch(command -> command.scatter().equals(ScatterPolicy.NONE));
  }

  @Test
  void transaction_cannotChangeTheFunctionsOfOneNode() {
    try (Jedis client = connect(first)) {
      for (String command : List.of("LOAD x", "DELETE x", "FLUSH")) {
        call(client, "MULTI");
        call(client, "FUNCTION " + command);
        assertThat(call(client, "EXEC")).contains("cannot be changed in a transaction");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "1 a", "1 b"})
  void script_cannotTakeOneNodesKeysForAll(String keys) {
    call(first, "SET a 1");
    String eval = "EVAL return(redis.call(unpack(ARGV))) " + keys + " ";
    for (String command :
        List.of("KEYS *", "SCAN 0", "SCAN 0 MATCH a*", "DBSIZE", "FLUSHDB", "FLUSHALL")) {
      assertThat(call(first, eval + command)).as(command).contains("spans all shards");
    }
    String here = keys.equals("1 a") ? "{a}" : "{b}";
    String elsewhere = keys.equals("1 a") ? "{b}" : "{a}";
    call(first, "SET " + here + "x 1");
    for (String command : List.of("KEYS %s*", "SCAN 0 COUNT 10 MATCH %s*")) {
      assertThat(call(first, eval + command.formatted(here))).contains(here + "x");
      assertThat(call(first, eval + command.formatted(elsewhere))).contains("spans all shards");
    }
    try (Jedis client = direct(second)) {
      assertThat(call(client, "EVAL return(redis.call('KEYS','a*')) 0")).isEqualTo("[a]");
    }
  }
}
