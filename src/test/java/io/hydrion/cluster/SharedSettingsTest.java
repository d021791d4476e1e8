package io.hydrion.cluster;

import static io.hydrion.config.Directives.MAXCLIENTS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestGroup;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests CONFIG SET for all nodes. {@link SharedStateRestartTest} has restarts and a real bus. */
class SharedSettingsTest extends TwoNodes {
  private static Settings settings(Hydrion node) {
    return TestServers.engine(node).context().settings();
  }

  private static String get(Hydrion node, String name) {
    return settings(node).text(name);
  }

  private void share(Map<String, String> entries) {
    authority.propose(new TopologyChange.Share(entries, Map.of())).join();
  }

  @Test
  void proxyPort_changesAllNodes_exceptForWhatIsParticularToOne() throws IOException {
    assertThat(call(first, "CONFIG SET maxmemory 100mb lua-time-limit 77 replica-priority 7"))
        .isEqualTo("OK");
    call(second, "FT.CONFIG SET TIMEOUT 123");
    first.client().call("CONFIG", "SET", "client-output-buffer-limit", "normal 8mb 0 0");
    first.client().call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0");

    for (Hydrion node : List.of(first, second, join())) {
      assertThat(get(node, "maxmemory")).isEqualTo("104857600");
      assertThat(get(node, "busy-reply-threshold")).isEqualTo("77");
      assertThat(get(node, "search-timeout")).isEqualTo("123");
      assertThat(get(node, "client-output-buffer-limit")).contains("normal 8388608", "sub 1048576");
      assertThat(get(node, "replica-priority")).isEqualTo(node == first ? "7" : "100");
      assertThat(call(node, "CONFIG SOURCES maxmemory")).contains("cluster");
    }
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();
  }

  @Test
  void percentageOfMemory_staysAPercentage_andSecretsStayOut() {
    call(first, "CONFIG SET slowlog-log-slower-than 0");
    first.client().call("CONFIG", "SET", "maxmemory", "50%", "masterauth", "hush");

    assertThat(authority.topology().shared().toString()).contains("50%").doesNotContain("hush");
    assertThat(get(second, "masterauth")).isEmpty();
    assertThat(call(first, "SLOWLOG GET -1")).contains("masterauth").doesNotContain("hush");
    assertThat(Directive.all())
        .filteredOn(Directive::sensitive)
        .noneMatch(SharedSettings::isSetting);
  }

  @Test
  void ownPort_changesOneNode_whichIsReported_untilItIsUndone() {
    call(first, "CONFIG SET timeout 500");
    assertThat(callDirect(second, "CONFIG SET timeout 600 hz 20")).isEqualTo("OK");
    assertThat(get(first, "timeout")).isEqualTo("500");
    assertThat(call(first, "CLUSTER PROBLEMS"))
        .contains(":" + first.port(), ":" + second.port(), " in hz, timeout. ")
        .hasLineCount(1);

    assertThat(callDirect(second, "CONFIG UNSET timeout hz")).isEqualTo("OK");
    assertThat(get(second, "timeout")).isEqualTo("500");
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();

    callDirect(second, "CONFIG SET timeout 600");
    call(first, "CONFIG SET timeout 500");
    assertThat(get(second, "timeout")).isEqualTo("500");
  }

  @Test
  void unset_bringsBackEachConfiguration_andANewerConfigurationWins() throws IOException {
    Hydrion old = join(Map.of("timeout", "300"));
    call(first, "CONFIG SET timeout 500");
    List<Hydrion> nodes =
        List.of(first, old, join(Map.of("timeout", "300")), join(Map.of("timeout", "700")));
    assertThat(nodes).map(node -> get(node, "timeout")).containsExactly("500", "500", "500", "700");

    assertThat(call(second, "CONFIG UNSET timeout")).isEqualTo("OK");
    assertThat(nodes).map(node -> get(node, "timeout")).containsExactly("0", "300", "300", "700");
    assertThat(call(old, "CONFIG SOURCES timeout")).contains("builder");
    assertThat(get(join(), "timeout")).isEqualTo("0");
    assertThat(call(first, "CONFIG UNSET requirepass")).contains("can only be replaced");
    assertThat(call(first, "CONFIG UNSET nothing")).startsWith("ERR Unknown option");
    assertThat(call(first, "CONFIG UNSET databases")).contains("immutable");
  }

  @Test
  void valueThatANodeCannotApply_changesNoNode_orIsReportedIfItCameWhileItWasAway() {
    settings(second).setCheck(MAXCLIENTS, wanted -> wanted > 20_000 ? "too many" : null);

    assertThat(call(first, "CONFIG SET hz 20 maxclients 30000"))
        .contains("too many", ":" + second.port());
    assertThat(call(first, "CONFIG SET hz 20 maxmemory-policy none")).contains("CONFIG SET failed");
    assertThat(List.of(first, second)).map(node -> get(node, "hz")).containsOnly("10");

    share(Map.of("setting maxclients", "token 30000", "setting hz", "token 20"));
    assertThat(get(second, "hz")).isEqualTo("20");
    assertThat(call(first, "CLUSTER PROBLEMS"))
        .contains(second.port() + " cannot apply the shared maxclients (too many)");
    call(first, "CONFIG SET maxclients 15000");
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();
  }

  @Test
  void appendonly_changesTheRunningNodes_butNotOneThatStartsLater() throws IOException {
    assertThat(call(first, "CONFIG SET appendonly yes")).isEqualTo("OK");
    assertThat(call(second, "INFO persistence")).contains("aof_enabled:1");
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();

    assertThat(get(join(), "appendonly")).isEqualTo("no");
    assertThat(call(first, "CLUSTER PROBLEMS")).contains(" in appendonly.");

    assertThat(call(second, "CONFIG UNSET appendonly")).isEqualTo("OK");
    assertThat(call(first, "INFO persistence")).contains("aof_enabled:0");
    assertThat(call(first, "CLUSTER PROBLEMS")).isEmpty();
  }

  @Test
  void transaction_changesAllNodesToo() {
    try (Jedis client = connect(first)) {
      call(client, "MULTI");
      call(client, "CONFIG SET hz 20");
      assertThat(call(client, "EXEC")).isEqualTo("[OK]");
    }
    assertThat(get(second, "hz")).isEqualTo("20");
  }

  @Test
  void addressFilter_closesTheClientsOfOtherNodes() {
    try (Jedis other = direct(second)) {
      other.ping();
      first.client().call("CONFIG", "SET", "ip-deny", "127.0.0.1");
      assertThat(TestServers.engine(second).context().sessions().all())
          .noneMatch(session -> session.cluster().isDirect());
    }
  }

  @Test
  void clusterWithOldNodes_sharesOnlyWhatTheyKnow_andKeepsThatAfterwards() throws IOException {
    share(Map.of("version", "1"));
    assertThat(call(first, "CONFIG SET hz 20")).contains("must be upgraded");
    assertThat(call(first, "CONFIG SET cluster-replicas 2")).isEqualTo("OK");
    assertThat(authority.topology().shared()).containsEntry("cluster-replicas", "2");
    assertThat(get(first, "hz")).isEqualTo("10");

    share(Map.of("version", "2", "notify-keyspace-events", "KEA"));
    assertThat(call(second, "CONFIG SOURCES notify-keyspace-events")).contains("cluster");
    Hydrion third = join(Map.of("cluster-replicas", "3"));
    assertThat(get(third, "cluster-replicas")).isEqualTo("2");
    call(first, "CONFIG UNSET cluster-replicas");
    assertThat(get(third, "cluster-replicas")).isEqualTo("3");
  }

  @Test
  @Integration
  void setting_isDropped_onceAllConfigurationsAreNewer() throws IOException {
    call(first, "CONFIG SET timeout 500");
    Hydrion edited = join(Map.of("timeout", "700"));
    for (Hydrion old : List.of(first, second)) {
      String id = id(old);
      old.close();
      authority
          .propose(new TopologyChange.Assign(authority.topology().slots(id), id(edited), true))
          .join();
      authority.propose(new TopologyChange.Forget(id)).join();
    }
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> "".equals(authority.topology().shared().get("setting timeout")));
    assertThat(get(join(), "timeout")).isEqualTo("0");
  }

  @Test
  @Integration
  void group_keepsASettingAfterAFailover() throws IOException {
    try (TestGroup group = new TestGroup(directory)) {
      try (Jedis client = new Jedis("127.0.0.1", group.proxyPort)) {
        call(client, "CONFIG SET maxmemory 100mb maxmemory-policy allkeys-lru appendonly yes");
      }
      group.failOver();
      try (Jedis client = new Jedis("127.0.0.1", group.proxyPort)) {
        assertThat(call(client, "CONFIG GET maxmemory maxmemory-policy"))
            .contains("104857600", "allkeys-lru");
        assertThat(call(client, "INFO persistence")).contains("aof_enabled:1");
      }
      callDirect(group.witness, "CONFIG SET maxmemory 10mb");
      assertThat(callDirect(group.second, "CLUSTER PROBLEMS")).isEmpty();
    }
  }
}
