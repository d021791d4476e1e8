package io.hydrion.cluster;

import static io.hydrion.testing.LargeAllocations.LARGE;
import static io.hydrion.testing.LargeAllocations.assertAllCheckForFreeHeap;
import static io.hydrion.testing.LargeAllocations.commands;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.LargeAllocations;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/**
 * Tests that the proxy port and slot migrations check for free heap before large allocations; see
 * {@link LargeAllocations}.
 */
@Nightly
class ClusterLargeAllocationsTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("cluster-split-commands", "yes");
  }

  private static RawSocket open(Hydrion node) {
    try {
      return new RawSocket(TestServers.proxyPort(node));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void succeed(Hydrion node, String commands) {
    try (RawSocket client = open(node)) {
      for (String[] command : commands(commands)) {
        assertThat(client.call(command).charAt(0)).as(command[0]).isIn('+', ':', '$', '*');
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void awaitMove() {
    awaitReply(first, "CLUSTER MOVES", "moves_done:1");
    awaitReply(first, "CLUSTER COUNTKEYSINSLOT " + slot("b"), "0");
  }

  @Test
  void proxy_checksForFreeHeap() throws IOException {
    assertAllCheckForFreeHeap(
        directory,
        () -> {
          succeed(
              first,
              """
              SET a @; GET a; MSET a @ b @ {a}@ 1; MGET a b {a}@; KEYS *; KEYS @; SCAN 0 MATCH @; RANDOMKEY
              EVENT.APPEND d @; EVENT.READ d; EVENT.READALL
              SCAN 8192; DEL a b {a}@; PUBLISH c @; WATCH a; MULTI; SET a @; GET a; EXEC
              """);
        });
  }

  @Test
  void notificationsOfOtherNodes_checkForFreeHeap() throws IOException {
    succeed(second, "CONFIG SET notify-keyspace-events E$");
    try (RawSocket subscriber = open(first)) {
      subscriber.call("SUBSCRIBE", "__keyevent@0__:set");
      assertAllCheckForFreeHeap(
          directory,
          () -> {
            succeed(second, "SET {a}@ 1");
            try {
              assertThat(subscriber.reply((int) AWAIT_TIMEOUT.toMillis()))
                  .hasSizeGreaterThan(LARGE.length());
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
    }
  }

  @Test
  void slotMove_checksForFreeHeap() throws IOException {
    succeed(
        first,
        """
        SET {b}@ @; HSET {b}h @ @; RPUSH {b}l @; SADD {b}a @; ZADD {b}z 1 @; ARSET {b}r 0 @; XADD {b}x * @ @
        XGROUP CREATE {b}x @ 0; EVENT.APPEND {b}e @; CONFIG SET rdb-key-save-delay 60000000; SET b 1
        """);
    try (RawSocket blocked = open(first)) {
      blocked.send("BLPOP", "{b}l" + LARGE, "0");
      awaitReply(first, "INFO clients", "blocked_clients:1");
      assertAllCheckForFreeHeap(
          directory,
          () -> {
            succeed(first, "CLUSTER GETKEYSINSLOT " + slot("b") + " 9");
            startMove("b", first, second);
            awaitReply(first, "INFO replication", "repl_backlog_active:1");
            succeed(first, "SET b @; CONFIG SET rdb-key-save-delay 0");
            awaitMove();
            awaitReply(second, "INFO clients", "blocked_clients:1");
          });
    }
    assertThat(call(second, "STRLEN b")).isEqualTo("" + LARGE.length());
    assertThat(call(second, "CLUSTER COUNTKEYSINSLOT " + slot("b"))).isEqualTo("8");
  }

  @Test
  void migrate_checksForFreeHeap() throws IOException {
    succeed(first, "SET {b}@ @; RPUSH b @");
    try (Hydrion other =
        Hydrion.start(
            Config.builder()
                .port(0)
                .bind("127.0.0.1")
                .set("save", "")
                .set("dir", directory.toString())
                .build())) {
      assertAllCheckForFreeHeap(
          directory,
          () ->
              succeed(first, "MIGRATE 127.0.0.1 %d  0 60000 KEYS b {b}@".formatted(other.port())));
      assertThat(other.store().size()).isEqualTo(2);
    }
  }

  @Test
  void slotWithMoreNamesThanAStepMayCopy_leavesNoKeyBehind() {
    try (Jedis client = direct(first)) {
      for (int i = 0; i < 40; i++) {
        client.set("{b}" + i + "k".repeat(600_000), "v");
      }
    }
    startMove("b", first, second);
    awaitMove();
    assertThat(call(first, "DBSIZE")).isEqualTo("40");
  }
}
