package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.util.Slots;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests transactions while nodes join and leave a running cluster. {@code StripesTest} covers
 * changing the number of shards within one node.
 */
@Timeout(120)
@Integration
class ClusterReshardingTest {
  private static final int PAIRS = 20;

  private final LocalQuorum authority = new LocalQuorum();
  private final HttpClient http = HttpClient.newHttpClient();

  /** The expected value of both keys in every key pair. */
  private String value = "";

  private Hydrion join() {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").httpPort(0);
    config.set("shards", "4").set("cluster-enabled", "yes").set("cluster-node-timeout", "100");
    return TestServers.start(config.build(), authority);
  }

  private static String id(Hydrion node) {
    return new String((byte[]) node.client().call("CLUSTER", "MYID"), UTF_8);
  }

  private static int slotOf(int pair) {
    byte[] tag = Integer.toString(pair).getBytes(UTF_8);
    return Slots.of(tag, 0, tag.length);
  }

  private String execute(Hydrion node, String... commands) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.httpPort() + "/v1/execute");
    String body = "{\"commands\":[" + String.join(",", commands) + "]}";
    HttpRequest request = HttpRequest.newBuilder(uri).POST(BodyPublishers.ofString(body)).build();
    return http.send(request, BodyHandlers.ofString()).body();
  }

  private static String set(String key, String value) {
    return "{\"cmd_type\":\"SET\",\"key\":\"" + key + "\",\"value\":\"" + value + "\"}";
  }

  private static String get(String key) {
    return "{\"cmd_type\":\"GET\",\"key\":\"" + key + "\"}";
  }

  /** Checks and replaces the values of each pair, in one transaction per pair. */
  private void updateAll(Hydrion node) throws Exception {
    String next = value + "x";
    String results = "{\"results\":[\"" + String.join("\",\"", value, value, next, next) + "\"]}";
    for (int i = 0; i < PAIRS; i++) {
      String a = "{" + i + "}a";
      String b = "{" + i + "}b";
      assertThat(execute(node, get(a), get(b), set(a, next), set(b, next))).isEqualTo(results);
    }
    value = next;
  }

  private void updateUntil(Hydrion node, BooleanSupplier isDone) {
    await()
        .atMost(Duration.ofMinutes(1))
        .pollInSameThread()
        .until(
            () -> {
              updateAll(node);
              return isDone.getAsBoolean();
            });
  }

  @Test
  void joiningAndLeavingNodes_areRebalancedWhileTransactionsRun() throws Exception {
    try (http;
        Hydrion first = join()) {
      BitSet all = new BitSet();
      all.set(0, Slots.COUNT);
      authority.propose(new TopologyChange.Assign(all, id(first), false)).get();
      updateAll(first);
      try (Hydrion second = join()) {
        updateUntil(
            first,
            () -> deliveredTopology(authority).slots(id(second)).cardinality() >= Slots.COUNT / 2);
        updateAll(second);
        BitSet share = authority.topology().slots(id(second));
        assertThat(share.cardinality()).isEqualTo(Slots.COUNT / 2);
        long pairs = IntStream.range(0, PAIRS).filter(i -> share.get(slotOf(i))).count();
        assertThat(second.store().size()).isEqualTo(2 * pairs);
        assertThat(execute(first, set("a", "1"), set("b", "1"))).contains("CROSSSLOT");

        FutureTask<Object> leaving =
            new FutureTask<>(() -> first.client().call("CLUSTER", "LEAVE"));
        Thread.startVirtualThread(leaving);
        updateUntil(second, leaving::isDone);
        assertThat(leaving.get()).isEqualTo("OK");
        updateAll(second);
        assertThat(first.store().size()).isZero();
        assertThat(second.store().size()).isEqualTo(2L * PAIRS);
      }
    }
  }
}
