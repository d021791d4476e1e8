package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.execution.session.Session;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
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
    call(second, "CONFIG SET maxmemory 5mb maxmemory-policy " + policy);
    int[] round = {0};
    beforeMessage = length -> fillCache(second, round[0]++ + ":", length > 10_000 ? 6000 : 0);
    assertThat(move()).isTrue();
    assertThat(call(first, "LLEN b")).isEqualTo("" + ELEMENTS);
  }

  @Test
  @Integration
  void failedMoves_evictNoMoreThanTheOneThatWorks() {
    fillList();
    call(second, "CONFIG SET maxmemory 10mb maxmemory-policy allkeys-lru");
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
    call(second, "CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru");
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
  void slotThatMovesKeyByKey_cannotAlsoMoveAtomically() throws IOException {
    call(first, "SET b 1");
    migrateKey("b", first, second);
    BitSet slots = new BitSet();
    slots.set(3300);
    for (Hydrion to : List.of(second, join())) {
      assertThat(call(first, "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE " + id(to)))
          .contains("key by key");
      assertThat(authority.propose(new TopologyChange.Receive(slots, id(to))))
          .isCompletedExceptionally();
    }
    assertThat(call(first, "GET b")).isEqualTo("1");
  }

  @Test
  void writeToAKeyThatIsMigrating_waits_andIsRedirected() throws Exception {
    call(first, "SET b old");
    String setSlot = "CLUSTER SETSLOT " + slot("b");
    assertThat(call(second, setSlot + " IMPORTING " + id(first))).isEqualTo("OK");
    assertThat(call(first, setSlot + " MIGRATING " + id(second))).isEqualTo("OK");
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
        assertThat(write.get()).startsWith("ASK ");
      }
      assertThat(call(client, "GET b")).startsWith("ASK ");
    }
  }

  @Test
  void slotThatMovesAtomically_cannotBeOpenedByItsSourceOrTarget() {
    List<String> replies = new CopyOnWriteArrayList<>();
    whileCopying(
        () -> {
          replies.add(call(second, "CLUSTER SETSLOT 3300 IMPORTING " + id(first)));
          replies.add(call(first, "CLUSTER SETSLOT 3300 MIGRATING " + id(second)));
        });
    assertThat(move()).isTrue();
    assertThat(replies).hasSize(2).allMatch(reply -> reply.contains("CLUSTER MOVES"));
  }

  @Test
  void slotThatAThirdNodeOpens_failsTheMove() throws IOException {
    Hydrion third = join();
    whileCopying(
        () -> {
          call(third, "CLUSTER SETSLOT 3300 IMPORTING " + id(first));
          call(third, "SET {b}new 1");
        });
    assertThat(move()).isFalse();
    assertThat(call(first, "GET {b}new")).isEqualTo("1");
  }

  @Test
  void nodeThatImportsKeys_neitherLeavesNorBecomesAReplica() throws IOException {
    Hydrion third = join();
    call(first, "SET b 1");
    migrateKey("b", first, third);
    assertThat(authority.propose(new TopologyChange.Replicate(id(third), id(second))))
        .isCompletedExceptionally();
    assertThat(call(third, "CLUSTER LEAVE")).contains("key by key");
    assertThat(call(first, "GET b")).isEqualTo("1");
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
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void switchover_pausesWritesToASlotThatIsArriving(boolean arrivesInThePause) throws IOException {
    Hydrion replica = join(Map.of());
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    String target = id(second);
    assertThat(call(second, "CLUSTER SETSLOT 3300 IMPORTING " + id(first))).isEqualTo("OK");
    var sessions = TestServers.backend(second).context().sessions();
    try (Jedis client = direct(second)) {
      call(client, "ASKING");
      FutureTask<String> write = new FutureTask<>(() -> call(client, "SET b 1"));
      beforeCommit =
          () -> {
            if (arrivesInThePause) {
              BitSet slots = new BitSet();
              slots.set(slot("b"));
              authority.propose(new TopologyChange.Assign(slots, target, true)).join();
            }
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
    BitSet slots = new BitSet();
    slots.set(slot(key));
    return slots;
  }

  @ParameterizedTest
  @ValueSource(strings = {"MIGRATESLOTS", "IMPORTING", "MIGRATING", "NODE", "ADDSLOTS"})
  void formerReplicaThatGetsItsFirstSlot_showsNoOldKeys(String way) throws IOException {
    Hydrion former = formerReplica();
    switch (way) {
      case "MIGRATESLOTS" -> assertThat(move(former)).isTrue();
      case "IMPORTING" -> awaitReply(former, "CLUSTER SETSLOT 3300 IMPORTING " + id(first), "OK");
      case "MIGRATING" -> awaitReply(first, "CLUSTER SETSLOT 3300 MIGRATING " + id(former), "OK");
      case "NODE" -> awaitReply(first, "CLUSTER SETSLOT 3300 NODE " + id(former), "OK");
      default -> {
        call(first, "CLUSTER DELSLOTS 3300");
        awaitReply(former, "CLUSTER ADDSLOTS 3300", "OK");
      }
    }
    assertThat(call(first, "KEYS *")).isEqualTo("[]");
  }

  @Test
  void keysOfAnInterruptedImport_survive_whenTheirNodeGetsItsFirstSlot() throws IOException {
    Hydrion third = join();
    call(second, "SET a 1");
    migrateKey("a", second, third);
    call(third, "CLUSTER SETSLOT " + slot("a") + " STABLE");
    assertThat(move(third)).isTrue();
    call(third, "CLUSTER SETSLOT " + slot("a") + " IMPORTING " + id(second));
    assertThat(call(first, "GET a")).isEqualTo("1");
  }
}
