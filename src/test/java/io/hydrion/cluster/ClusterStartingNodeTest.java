package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.SoftAssertions.assertSoftly;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.config.Config;
import io.hydrion.protocol.Errors;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** A node that has loaded its files, but has not heard from its cluster yet. */
class ClusterStartingNodeTest {
  private final LocalQuorum local = new LocalQuorum();
  private volatile boolean isStarting = true;
  @AutoClose private Hydrion node;
  @AutoClose private Jedis client;

  @BeforeEach
  void start() {
    Object quorum =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) ->
                switch (method.getName()) {
                  case "hasLease" -> !isStarting;
                  case "isStartingOrStopping" -> isStarting;
                  default -> method.invoke(local, args);
                });
    Config.Builder config =
        TestServers.withProxyPort(Config.builder().port(0).bind("127.0.0.1"))
            .set("cluster-enabled", "yes")
            .set("cluster-node-timeout", "0");
    node = TestServers.start(config.build(), (MetadataQuorum) quorum);
    client = TwoNodes.direct(node);
  }

  private static void assertLoading(Jedis client, String... commands) {
    assertSoftly(
        softly ->
            List.of(commands)
                .forEach(
                    each ->
                        softly.assertThat(call(client, each)).as(each).isEqualTo(Errors.LOADING)));
  }

  @Test
  void commandsThatNeedTheClustersDefinitions_getLoading() {
    assertLoading(
        client,
        "FT.SEARCH idx *",
        "FT.INFO alias",
        "FT._LIST",
        "FT.SYNDUMP idx",
        "FT.ALIASADD alias idx",
        "FT.DROPINDEX idx DD",
        "TS.QUERYINDEX l=v",
        "STORE.LIST",
        "STORE.INFO s",
        "STORE.FILTER s key",
        "SELECT s");
    isStarting = false;
    assertThat(call(client, "FT.SEARCH idx *")).isEqualTo("No such index idx: no such index");
  }

  @Test
  void commandsForAllNodes_getLoadingOnTheProxyPort() {
    try (Jedis plain = TwoNodes.connect(node)) {
      assertLoading(plain, "DBSIZE", "KEYS *", "SCAN 0", "FLUSHALL", "SCRIPT FLUSH");
    }
  }

  @Test
  void clientOfTheProxyPort_waitsForTheFirstLease() throws IOException {
    call(client, "CONFIG SET cluster-node-timeout 60000");
    try (TestSocket plain = new TestSocket(TestServers.proxyPort(node))) {
      plain.send(new String[] {"FT._LIST"});
      await()
          .atMost(TwoNodes.AWAIT_TIMEOUT)
          .until(() -> plain.hasInput() || call(client, "CLIENT LIST").contains(" flags=b "));
      isStarting = false;
      assertThat(plain.read()).isEqualTo(List.of());
    }
  }

  @Test
  void operator_canStillInspectTheNode() {
    assertThat(call(client, "PING")).isEqualTo("PONG");
    assertThat(call(client, "DBSIZE")).isEqualTo("0");
    assertThat(call(client, "SELECT 0")).isEqualTo("OK");
    assertThat(call(client, "CLUSTER INFO")).contains("cluster_ready:0");
  }
}
