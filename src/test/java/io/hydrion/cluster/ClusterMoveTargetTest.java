package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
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

  @Override
  MetadataQuorum quorum() {
    return (MetadataQuorum)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) -> {
              if (method.getName().equals("ask")) {
                beforeMessage.accept(((byte[]) args[1]).length);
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
    String before = call(first, "CLUSTER MOVES");
    assertThat(call(first, "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE " + id(second)))
        .isEqualTo("OK");
    await().atMost(AWAIT_TIMEOUT).until(() -> ended(call(first, "CLUSTER MOVES")) > ended(before));
    return authority.topology().slots(id(second)).get(3300);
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
}
