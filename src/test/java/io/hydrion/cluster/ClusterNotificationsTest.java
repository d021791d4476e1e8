package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests keyspace notifications on the proxy port and on the regular cluster port. */
class ClusterNotificationsTest extends TwoNodes {
  private static final String EVENTS = "__keyevent@0__:";

  private int ends;

  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("notify-keyspace-events", "EA");
  }

  private static TestSocket subscribe(int port, String pattern) throws IOException {
    TestSocket socket = new TestSocket(port);
    socket.call("PSUBSCRIBE", pattern);
    return socket;
  }

  private static TestSocket subscribe(Hydrion node) throws IOException {
    return subscribe(TestServers.proxyPort(node), EVENTS + "*");
  }

  /** Reads the next keyspace notification, and returns its event name and key. */
  private static String next(TestSocket subscriber) throws IOException {
    List<?> message = (List<?>) subscriber.read();
    return message.get(2).toString().substring(EVENTS.length()) + " " + message.get(3);
  }

  /**
   * Reads all pending keyspace notifications. A key miss is triggered on each node as an end
   * marker.
   */
  private List<String> drain(TestSocket subscriber, List<Hydrion> nodes) throws IOException {
    Set<String> missing = new HashSet<>();
    for (Hydrion node : nodes) {
      ends++;
      String primary = authority.topology().node(id(node)).primary();
      var slots = authority.topology().slots(primary == null ? id(node) : primary);
      String key =
          IntStream.range(0, 1_000_000)
              .mapToObj(i -> "end" + ends + "-" + i)
              .filter(each -> slots.get(slot(each)))
              .findFirst()
              .orElseThrow();
      try (Jedis client = direct(node)) {
        List.of(
                "CONFIG SET notify-keyspace-events EAm",
                "READONLY",
                "GET " + key,
                "CONFIG SET notify-keyspace-events EA")
            .forEach(line -> call(client, line));
      }
      missing.add("keymiss " + key);
    }
    List<String> events = new ArrayList<>();
    while (!missing.isEmpty()) {
      String event = next(subscriber);
      if (!missing.remove(event) && !event.startsWith("keymiss ")) {
        events.add(event);
      }
    }
    return events;
  }

  private Hydrion addReplica(Hydrion primary) throws IOException {
    Hydrion replica = join();
    assertThat(call(replica, "CLUSTER REPLICATE " + id(primary))).isEqualTo("OK");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(replica, "INFO replication").contains("master_link_status:up"));
    return replica;
  }

  private static void set(Hydrion primary, String key) {
    try (Jedis client = direct(primary)) {
      assertThat(client.set(key, "1")).isEqualTo("OK");
      assertThat(client.waitReplicas(1, 0)).isOne();
    }
  }

  private static long relays(Hydrion node) {
    return call(node, "CLIENT LIST").lines().filter(line -> line.contains("cmd=replconf")).count();
  }

  @ParameterizedTest
  @ValueSource(strings = {"*", "__keyevent@*", "_?keyevent*", "[_]_keyevent@0__:*"})
  void proxyPort_hearsAllNodes_andTheMainPortOne(String pattern) throws IOException {
    try (TestSocket plain = subscribe(TestServers.proxyPort(first), pattern);
        TestSocket direct = subscribe(first.port(), pattern)) {
      List<String> keys = IntStream.range(0, 30).mapToObj(i -> "key" + i).toList();
      keys.forEach(key -> call(first, "SET " + key + " 1"));
      assertThat(drain(plain, List.of(first, second)))
          .containsExactlyInAnyOrderElementsOf(keys.stream().map(key -> "set " + key).toList());
      assertThat(drain(direct, List.of(first)))
          .containsExactlyElementsOf(
              keys.stream().filter(key -> slot(key) < 8192).map(key -> "set " + key).toList());
    }
  }

  @Test
  void changeOfAShardWithAReplica_isHeardOnce_beforeAndAfterAFailover() throws IOException {
    Hydrion replica = addReplica(second);
    List<Hydrion> all = List.of(first, second, replica);
    try (TestSocket far = subscribe(first);
        TestSocket onPrimary = subscribe(second);
        TestSocket onReplica = subscribe(replica);
        TestSocket direct = subscribe(replica.port(), EVENTS + "*")) {
      set(second, "{a}before");
      assertThat(next(direct)).isEqualTo("set {a}before");
      assertThat(call(replica, "CLUSTER FAILOVER")).isEqualTo("OK");
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(second, "INFO replication").contains("master_link_status:up"));
      set(replica, "{a}after");
      for (TestSocket subscriber : List.of(far, onPrimary, onReplica)) {
        assertThat(drain(subscriber, all))
            .containsExactlyInAnyOrder("set {a}before", "set {a}after");
      }
    }
  }

  @Test
  void slotThatMovesToANewNode_addsAndLosesNothing() throws IOException {
    try (TestSocket subscriber = subscribe(first);
        Jedis client = connect(first)) {
      Hydrion third = join();
      subscribe(first).close(); // waits until the new node relays notifications
      List<String> expected = new ArrayList<>();
      Runnable write =
          () -> {
            String key = "{a}" + expected.size();
            client.set(key, "1");
            expected.add("set " + key);
          };
      write.run();
      startMove("a", second, third);
      await()
          .atMost(AWAIT_TIMEOUT)
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                write.run();
                return deliveredTopology(authority).hasSlots(id(third));
              });
      write.run();
      assertThat(drain(subscriber, List.of(first, second, third)))
          .containsExactlyInAnyOrderElementsOf(expected);
    }
  }

  @Test
  @Integration
  void nodes_sendOnlyWhileSomebodyListens_andAgainAfterTheirConnectionBroke() throws IOException {
    try (TestSocket unusedOther = subscribe(TestServers.proxyPort(first), "news*");
        TestSocket unusedDirect = subscribe(first.port(), "*")) {
      assertThat(relays(second)).isZero();
      try (TestSocket subscriber = new TestSocket(TestServers.proxyPort(first))) {
        subscriber.call("SUBSCRIBE", EVENTS + "expired");
        assertThat(call(second, "CLIENT KILL TYPE normal")).matches("[1-9]");
        call(second, "CONFIG RESETSTAT");
        await() // wait for a second REPLCONF call, since the first one is the login
            .atMost(AWAIT_TIMEOUT)
            .untilAsserted(
                () ->
                    assertThat(call(second, "INFO commandstats"))
                        .containsPattern("replconf:calls=([2-9]|\\d\\d)"));
        call(second, "SET a 1 PX 1");
        assertThat(subscriber.read()).isEqualTo(List.of("message", EVENTS + "expired", "a"));
      }
      await().atMost(AWAIT_TIMEOUT).until(() -> relays(second) == 0);
    }
  }

  @Test
  void setting_appliesToAllNodesOnTheProxyPortOnly() {
    try (Jedis client = direct(first)) {
      client.configSet("notify-keyspace-events", "Kl");
    }
    assertThat(call(second, "CONFIG GET notify-keyspace-events")).endsWith(" AE]");
    call(first, "CONFIG SET notify-keyspace-events Ex");
    assertThat(call(second, "CONFIG GET notify-keyspace-events")).endsWith(" xE]");
  }
}
