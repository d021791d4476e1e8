package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.session.Session;
import io.hydrion.persistence.rdb.RdbToCommands;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;

/**
 * Tests that a slot migration either delivers each value intact or fails, whatever happens on the
 * target node.
 */
class ClusterMoveTargetTest extends TwoNodes {
  private static final int ELEMENTS = 2000;
  private static final String VALUE = "x".repeat(1000);

  /** A callback that receives the length of each message that the first node is about to send. */
  private volatile IntConsumer beforeMessage = length -> {};

  /** A callback that runs while commands are paused, just before slots change their owner. */
  private volatile Runnable beforeCommit = () -> {};

  @Override
  MetadataQuorum quorum() {
    return (MetadataQuorum)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) -> {
              if (method.getName().equals("ask")) {
                beforeMessage.accept(((byte[]) args[1]).length);
              } else if (method.getName().equals("propose")
                  && args[0] instanceof TopologyChange.CommitMigration commit
                  && !commit.slots().isEmpty()) {
                beforeCommit.run();
              } else if (method.getName().equals("propose")
                  && args[0] instanceof TopologyChange.SwitchOver) {
                beforeCommit.run();
              }
              return method.invoke(authority, args);
            });
  }

  private void fillList() {
    try (Jedis client = direct(first);
        Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < ELEMENTS; i++) {
        pipeline.rpush("b", VALUE);
      }
    }
  }

  private static void fillCache(Hydrion node, String prefix, int keys) {
    try (Jedis client = direct(node);
        Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < keys; i++) {
        pipeline.set("{a}" + prefix + i, VALUE);
        pipeline.get("{a}" + prefix + i); // makes this key hotter than the migrated keys
      }
    }
  }

  /** Moves the slot of "b" to the second node, and tells whether that has worked. */
  private boolean move() {
    return move(second);
  }

  private boolean move(Hydrion to) {
    String before = call(first, "CLUSTER MOVES");
    assertThat(call(first, "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE " + id(to)))
        .isEqualTo("OK");
    await().atMost(AWAIT_TIMEOUT).until(() -> ended(call(first, "CLUSTER MOVES")) > ended(before));
    return authority.topology().slots(id(to)).get(3300);
  }

  private static int ended(String moves) {
    return Integer.parseInt(moves.replaceAll("(?s).*moves_done:(\\d+).*", "$1"))
        + Integer.parseInt(moves.replaceAll("(?s).*moves_failed:(\\d+).*", "$1"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"allkeys-lru", "allkeys-lfu", "allkeys-random"})
  @Nightly
  void fullCache_evictsItsOwnKeys_notThoseThatArrive(String policy) {
    fillList();
    callDirect(second, "CONFIG SET maxmemory 5mb maxmemory-policy " + policy);
    int[] round = {0};
    beforeMessage = length -> fillCache(second, round[0]++ + ":", length > 10_000 ? 6000 : 0);
    assertThat(move()).isTrue();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
  }

  @Test
  @Integration
  void failedMoves_evictNoMoreThanTheOneThatWorks() {
    fillList();
    callDirect(second, "CONFIG SET maxmemory 10mb maxmemory-policy allkeys-lru");
    fillCache(second, "", 12_000);
    String count = "CLUSTER COUNTKEYSINSLOT " + slot("a");
    int before = Integer.parseInt(call(second, count));
    for (int attempt = 0; attempt < 3; attempt++) {
      int[] pieces = {0};
      beforeMessage =
          length -> {
            if (length > 10_000 && ++pieces[0] == 7) {
              throw new IllegalStateException("the link has broken");
            }
          };
      assertThat(move()).isFalse();
      awaitReply(second, "CLUSTER MOVES", "slots_arriving:0");
    }
    beforeMessage = length -> {};
    assertThat(move()).isTrue();
    assertThat(before - Integer.parseInt(call(second, count)))
        .isBetween(ELEMENTS / 2, ELEMENTS + before / 10);
  }

  @Test
  void cacheThatIsTooSmall_failsTheMove() {
    fillList();
    callDirect(second, "CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru");
    assertThat(move()).isFalse();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"FLUSHALL", "FLUSHDB ASYNC"})
  void flushOnTheNewNode_failsTheMove_andTheNextOneWorks(String command) {
    fillList();
    int[] pieces = {0};
    beforeMessage =
        length -> {
          if (length > 10_000 && ++pieces[0] == 3) {
            try (Jedis client = direct(second)) {
              call(client, command);
            }
          }
        };
    assertThat(move()).isFalse();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
    awaitReply(second, "CLUSTER MOVES", "slots_arriving:0");
    assertThat(move()).isTrue();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
  }

  @Test
  void pendingEntriesThatWereDeleted_stayPending_alsoOnTheNewReplica() throws IOException {
    Hydrion replica = join(Map.of());
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    call(first, "XGROUP CREATE b g 0 MKSTREAM");
    for (int i = 1; i <= 4; i++) {
      call(first, "XADD b " + i + " f v");
    }
    call(first, "XREADGROUP GROUP g c STREAMS b >");
    call(first, "XNACK b g FAIL IDS 1 2");
    call(first, "XTRIM b MAXLEN 1");
    String pending = call(first, "XPENDING b g");
    assertThat(pending).startsWith("[4, ");
    assertThat(move()).isTrue();
    assertThat(call(first, "XPENDING b g")).isEqualTo(pending);
    try (Jedis client = direct(replica)) {
      call(client, "READONLY");
      await().atMost(AWAIT_TIMEOUT).until(() -> call(client, "XPENDING b g").equals(pending));
      call(first, "XNACK b g FAIL IDS 2 4 9 FORCE");
      assertThat(call(first, "XAUTOCLAIM b g d 0 0 JUSTID")).endsWith("[1-0, 2-0, 3-0]]");
      await().atMost(AWAIT_TIMEOUT).until(() -> call(client, "XPENDING b g").startsWith("[1, "));
    }
  }

  /** Runs a task once, while the list is being copied. */
  private void whileCopying(Runnable task) {
    fillList();
    AtomicInteger pieces = new AtomicInteger();
    beforeMessage =
        length -> {
          if (length > 10_000 && pieces.incrementAndGet() == 3) {
            task.run();
          }
        };
  }

  @Test
  void writeToAKeyThatMigrateSends_waitsForItsEnd() throws Exception {
    call(first, "SET b old");
    try (ServerSocket target = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        Jedis client = direct(first)) {
      String migrate = "MIGRATE 127.0.0.1 %d b 0 60000".formatted(target.getLocalPort());
      FutureTask<String> reply = new FutureTask<>(() -> call(first, migrate));
      Thread.ofVirtual().start(reply);
      try (Socket link = target.accept()) {
        FutureTask<String> write = new FutureTask<>(() -> call(client, "SET b new"));
        Thread.ofVirtual().start(write);
        var sessions = TestServers.backend(first).context().sessions();
        await().until(() -> sessions.all().stream().anyMatch(Session::isSuspended));
        link.getOutputStream().write("+OK\r\n+OK\r\n".getBytes(UTF_8));
        assertThat(reply.get()).isEqualTo("OK");
        assertThat(write.get()).isEqualTo("OK");
      }
      assertThat(call(client, "GET b")).isEqualTo("new");
    }
  }

  @Test
  void libraryThatIsLoadedDuringTheFirstMove_reachesTheNewNode() throws IOException {
    Hydrion third = join();
    whileCopying(
        () -> {
          try (Jedis client = direct(first)) {
            client.functionLoad(
                "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
          }
        });
    assertThat(move(third)).isTrue();
    assertThat(call(third, "FCALL f 1 b")).isEqualTo("7");
  }

  @Test
  @Integration
  void importThatItsSourceHasForgotten_ends() {
    // The message that aborts the move is lost too, as when the source crashes.
    AtomicInteger messagesLost = new AtomicInteger();
    whileCopying(
        () -> {
          beforeMessage =
              length -> {
                if (messagesLost.incrementAndGet() <= 2) {
                  throw new IllegalStateException("the source has crashed");
                }
              };
        });
    assertThat(move()).isFalse();
    await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> call(second, "CLUSTER MOVES").contains("slots_arriving:0"));
    assertThat(move()).isTrue();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
  }

  @ParameterizedTest
  @CsvSource({"FLUSHALL, OK, 0", "FLUSHDB, OK, 0", "KEYS *, [b], 1", "DBSIZE, 1, 1"})
  void commandForAllNodes_thatArrivesDuringTheHandover_coversTheSlotOnce(
      String command, String reply, String keysLeft) throws IOException {
    Hydrion third = join();
    call(first, "SET b 1");
    FutureTask<String> running = new FutureTask<>(() -> call(second, command));
    var sessions = TestServers.backend(first).context().sessions();
    beforeCommit =
        () -> {
          Thread.startVirtualThread(running);
          await()
              .atMost(AWAIT_TIMEOUT)
              .until(
                  () -> running.isDone() || sessions.all().stream().anyMatch(Session::isPostponed));
        };
    assertThat(move(third)).isTrue();
    assertThat(running).succeedsWithin(AWAIT_TIMEOUT).isEqualTo(reply);
    assertThat(call(first, "EXISTS b")).isEqualTo(keysLeft);
  }

  /** The script would write to the slot after its last changes have been sent. */
  @Test
  void scriptWithUndeclaredKeys_thatArrivesDuringTheHandover_waitsForItsEnd() {
    call(first, "SET b 1");
    var script = new FutureTask<>(() -> call(first, "EVAL return(redis.call('incr','b')) 0"));
    var sessions = TestServers.backend(first).context().sessions();
    beforeCommit =
        () -> {
          Thread.startVirtualThread(script);
          await()
              .atMost(AWAIT_TIMEOUT)
              .until(
                  () -> script.isDone() || sessions.all().stream().anyMatch(Session::isPostponed));
        };
    assertThat(move()).isTrue();
    assertThat(script).succeedsWithin(AWAIT_TIMEOUT).asString().contains("non local key");
    assertThat(call(second, "GET b")).isEqualTo("1");
  }

  /** The replica takes over with what it had when the pause began, so it would lack the write. */
  @Test
  void switchover_pausesWritesToASlotThatArrivesMeanwhile() throws IOException {
    Hydrion replica = join(Map.of());
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    String target = id(second);
    var sessions = TestServers.backend(second).context().sessions();
    try (Jedis client = direct(second)) {

      FutureTask<String> write = new FutureTask<>(() -> call(client, "SET b 1"));
      beforeCommit =
          () -> {
            authority.propose(new TopologyChange.Assign(slotOf("b"), target, true)).join();
            Thread.startVirtualThread(write);
            await()
                .atMost(AWAIT_TIMEOUT)
                .until(
                    () -> write.isDone() || sessions.all().stream().anyMatch(Session::isPostponed));
          };
      assertThat(call(replica, "CLUSTER FAILOVER")).isEqualTo("OK");
      assertThat(write).succeedsWithin(AWAIT_TIMEOUT).asString().startsWith("MOVED");
    }
  }

  /**
   * A replica that was forgotten while it was down returns as a primary with its old keys, "a" and
   * "{b}old", which have been deleted since.
   */
  private Hydrion formerReplica() throws IOException {
    Hydrion former = join(Map.of());
    String id = id(former);
    authority.propose(new TopologyChange.Assign(slotOf("a"), id(first), true)).join();
    call(first, "SET a 1");
    call(first, "SET {b}old 1");
    call(former, "CLUSTER REPLICATE " + id(first));
    awaitReply(former, "INFO keyspace", "keys=2");
    var info = authority.topology().node(id).info();
    authority.propose(new TopologyChange.Failed(id, true)).join();
    authority.propose(new TopologyChange.Prune(id)).join();
    authority.propose(new TopologyChange.Join(id, info)).join();
    awaitReply(former, "INFO replication", "role:master");
    call(first, "DEL a {b}old");
    return former;
  }

  private static BitSet slotOf(String key) {
    return Slots.only(slot(key));
  }

  @ParameterizedTest
  @ValueSource(strings = {"MIGRATESLOTS", "MIGRATING", "NODE", "ADDSLOTS"})
  void formerReplicaThatGetsItsFirstSlot_showsNoOldKeys(String way) throws IOException {
    Hydrion former = formerReplica();
    switch (way) {
      case "MIGRATESLOTS" -> assertThat(move(former)).isTrue();
      case "MIGRATING" -> awaitReply(first, "CLUSTER SETSLOT 3300 MIGRATING " + id(former), "OK");
      case "NODE" -> awaitReply(first, "CLUSTER SETSLOT 3300 NODE " + id(former), "OK");
      default -> {
        call(first, "CLUSTER DELSLOTS 3300");
        awaitReply(former, "CLUSTER ADDSLOTS 3300", "OK");
      }
    }
    assertThat(call(first, "KEYS *")).isEqualTo("[]");
  }

  @ParameterizedTest
  @CsvSource({
    "XADD b 1 f old, XREAD BLOCK 0 STREAMS b $, XADD b 2 f new, '[[b, [[2-0, [f, new]]]]]'",
    "TS.ADD b 1 1, TS.READ b $ BLOCK 0 1, TS.ADD b 2 7, '[[2, 7]]'"
  })
  void forwardedReaderOfNewEntries_missesNone_whenItsSlotMoves(
      String before, String read, String after, String reply) throws IOException {
    Hydrion third = join();
    call(first, before);
    FutureTask<String> reader = new FutureTask<>(() -> call(third, read));
    Thread.startVirtualThread(reader);
    awaitReply(first, "INFO clients", "blocked_clients:1");
    Runnable resume = stopTimers(third); // a timer sends redirected commands again
    try {
      assertThat(move()).isTrue();
      call(second, after);
    } finally {
      resume.run();
    }
    assertThat(reader).succeedsWithin(Duration.ofSeconds(20)).isEqualTo(reply);
  }

  /** The source then loses the event, as in a failover, and gives its version to another. */
  @Test
  void eventsOfAnAbortedImport_doNotKeepTheSlotFromMoving() throws IOException {
    Hydrion successor = join();
    call(first, "EVENT.APPEND b lost");
    beforeCommit =
        () -> authority.propose(new TopologyChange.Abandon(slotOf("b"), id(second))).join();
    assertThat(move()).isFalse();
    awaitReply(second, "CLUSTER MOVES", "slots_arriving:0");
    beforeCommit = () -> {};
    assign("b", successor);
    call(successor, "EVENT.APPEND b kept");
    startMove("b", successor, second);
    awaitReply(successor, "CLUSTER MOVES", "moves_done:1");
    assertThat(call(second, "EVENT.READ b")).contains("kept").doesNotContain("lost");
  }

  /** This is the state of a node that has crashed during an import. */
  @Test
  void keysOfAnUnfinishedImport_areNotCounted_andAreRemoved() {
    call(second, "SET a 1");
    Runnable resume = stopTimers(second);
    try {
      assign("a", first);
      authority.propose(new TopologyChange.Receive(slotOf("a"), id(second))).join();
      LocalQuorums.deliveredTopology(authority);
      assertThat(call(second, "CLUSTER COUNTKEYSINSLOT " + slot("a"))).isEqualTo("1");
      assertThat(call(first, "DBSIZE")).isEqualTo("0");
      assertThat(call(first, "KEYS *")).isEqualTo("[]");
    } finally {
      resume.run();
    }
    awaitReply(second, "CLUSTER COUNTKEYSINSLOT " + slot("a"), "0");
  }

  @Test
  void setSlot_thatIsRepeatedDuringItsMove_succeedsWithIt() {
    String migrating = "CLUSTER SETSLOT 3300 MIGRATING " + id(second);
    FutureTask<String> again = new FutureTask<>(() -> call(first, migrating));
    var sessions = TestServers.backend(first).context().sessions();
    whileCopying(
        () -> {
          Thread.startVirtualThread(again);
          await().until(() -> sessions.all().stream().filter(Session::isSuspended).count() == 2);
        });
    assertThat(call(first, migrating)).isEqualTo("OK");
    assertThat(again).succeedsWithin(AWAIT_TIMEOUT).isEqualTo("OK");
    assertThat(call(first, "CLUSTER MOVES")).contains("moves_done:1", "moves_failed:0");
  }

  @Test
  void largeModuleValue_isExportedInPieces_andArrivesIntact() throws IOException {
    callDirect(first, "CONFIG SET rdbcompression no");
    call(first, "BF.RESERVE b 0.01 4000000");
    call(first, "BF.ADD b item");
    call(first, "JSON.SET {b}small $ [1]");
    AtomicInteger longestWrite = new AtomicInteger();
    Disk.Output output =
        (Disk.Output)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Disk.Output.class},
                (self, method, args) -> longestWrite.accumulateAndGet((int) args[2], Math::max));
    EngineParts.snapshots(TestServers.engine(first))
        .readSlots(
            slotOf("b"),
            () -> {},
            rdb -> RdbToCommands.convert(rdb, output, -1, () -> false),
            () -> false);
    assertThat(longestWrite.get()).isBetween(1, 1 << 20);

    assertThat(move()).isTrue();
    assertThat(call(second, "BF.MEXISTS b item other")).isEqualTo("[1, 0]");
    assertThat(call(second, "JSON.GET {b}small")).isEqualTo("[1]");
  }
}
