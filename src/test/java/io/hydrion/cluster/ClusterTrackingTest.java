package io.hydrion.cluster;

import static io.hydrion.TestServers.proxyPort;
import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static io.hydrion.testing.CachingClient.ALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.config.Config;
import io.hydrion.testing.CacheRace;
import io.hydrion.testing.CachingClient;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests client-side caching on the proxy port and on the regular cluster port. */
class ClusterTrackingTest extends TwoNodes {
  private volatile boolean hasLease = true;

  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("io-threads", "3");
  }

  @Override
  MetadataQuorum quorum() {
    return (MetadataQuorum)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) ->
                method.getName().equals("hasLease") ? hasLease : method.invoke(authority, args));
  }

  private void move(String key) {
    boolean isFirsts = authority.topology().owner(slot(key)).id().equals(id(first));
    Hydrion to = isFirsts ? second : first;
    String command = "CLUSTER MIGRATESLOTS SLOTSRANGE %d %<d NODE %s".formatted(slot(key), id(to));
    awaitReply(isFirsts ? first : second, command, "OK");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> deliveredTopology(authority).owner(slot(key)).id().equals(id(to)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "BCAST"})
  @Integration
  void proxyPort_hearsAllNodes_andTheMainPortOne(String mode) throws IOException {
    try (CachingClient plain = new CachingClient(proxyPort(first), mode);
        CachingClient direct = new CachingClient(first.port(), mode)) {
      plain.call("MGET a b");
      direct.call("GET a");
      direct.call("GET b");
      call(second, "SET b 1");
      call(second, "SET a 1");
      assertThat(plain.awaitInvalidation("a")).containsExactly("b", "a");
      try (var other = direct(second)) {
        other.flushAll();
      }
      plain.awaitInvalidation(ALL);
      assertThat(direct.takeInvalidated()).containsExactly("b");
    }
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> !TestServers.engine(second).context().tracking().isActive());
  }

  @Test
  void proxyPort_readsItsOwnWrites() throws IOException {
    try (CachingClient client = new CachingClient(proxyPort(first), "")) {
      for (int i = 0; i < 50; i++) {
        client.call("GET {a}" + i);
        client.call("SET {a}" + i + " 1");
        assertThat(client.takeInvalidated()).containsExactly("{a}" + i);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"NOLOOP", "BCAST NOLOOP"})
  void noLoopAndPermissions_holdAcrossNodes(String mode) throws IOException {
    call(first, "ACL SETUSER u on nopass +@all ~{a}*");
    try (CachingClient client = new CachingClient(proxyPort(first), mode)) {
      client.call("AUTH u x");
      client.awaitInvalidation(ALL);
      client.call("MGET {a}own {a}other");
      assertThat(client.call("SET {a}own 1")).isEqualTo("OK");
      call(second, "SET secret{a} 1");
      call(second, "SET {a}other 1");
      assertThat(client.awaitInvalidation("{a}other")).containsExactly("{a}other");
      call(second, "SET {a}own 2");
      client.awaitInvalidation("{a}own");
    }
  }

  @Test
  void forwardedScript_staysCached_onlyIfItDeclaresItsKeys() throws IOException {
    try (CachingClient client = new CachingClient(proxyPort(first), "")) {
      assertThat(client.call("EVAL_RO return(redis.call('get',KEYS[1])) 1 {a}1")).isNull();
      assertThat(client.call("EVAL_RO return(redis.call('get',KEYS[1]..'x')) 1 {a}2")).isNull();
      assertThat(client.takeInvalidated()).containsExactly("{a}2");
    }
  }

  @Test
  void clientBlockedOnAnotherNode_getsInvalidations_andCachesNotItsReply() throws IOException {
    try (CachingClient client = new CachingClient(proxyPort(first), "")) {
      client.call("GET b");
      client.socket.send("XREAD BLOCK 0 STREAMS a 0".split(" "));
      awaitReply(second, "INFO clients", "blocked_clients:1");
      call(first, "SET b 1");
      client.awaitInvalidation("b");
      call(second, "XADD a 1 f v");
      assertThat(client.socket.read()).asString().contains("1-0");
      client.awaitInvalidation("a");
    }
  }

  @Test
  void slotThatLeaves_invalidatesItsMissingKeysToo() throws IOException {
    try (CachingClient client = new CachingClient(first.port(), "")) {
      client.call("GET b");
      assertThat(client.call("GET c")).isNull();
      move("b");
      assertThat(client.awaitInvalidation("b")).containsExactly("b");
      assertThat(client.takeInvalidated()).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'', CLIENT KILL FLAGS B, a",
    "BCAST, CLIENT KILL FLAGS B, *",
    "'', CLIENT PAUSE 60000, a"
  })
  @Integration
  void brokenOrSilentFeed_invalidatesItsNodesKeys(String mode, String fault, String expected)
      throws IOException {
    try (CachingClient client = new CachingClient(proxyPort(first), mode)) {
      client.call("MGET a b");
      call(second, fault);
      assertThat(client.awaitInvalidation(expected)).containsExactly(expected);
    }
  }

  @Test
  void nodeWithoutAMajority_invalidatesAll() throws IOException {
    try (CachingClient client = new CachingClient(first.port(), "")) {
      client.call("GET b");
      hasLease = false;
      client.awaitInvalidation(ALL);
    }
  }

  @Test
  @Integration
  void race_whileSlotsMoveAndFeedsBreak_leavesNoStaleValue() throws Exception {
    CacheRace.run(
        proxyPort(first),
        proxyPort(second),
        30,
        round -> {
          if (round % 10 == 9) {
            call(second, "CLIENT KILL FLAGS B");
          } else if (round % 5 == 2) {
            move(CacheRace.KEYS.get(round % CacheRace.KEYS.size()));
          }
        });
  }

  @Test
  void race_acrossAFailover_leavesNoStaleValue() throws Exception {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    CacheRace.run(
        proxyPort(replica),
        proxyPort(first),
        10,
        round -> {
          if (round == 4) {
            assertThat(call(replica, "CLUSTER FAILOVER FORCE")).isEqualTo("OK");
            awaitReply(second, "INFO replication", "master_link_status:up");
          }
        });
  }
}
