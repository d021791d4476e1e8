package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests the cluster-wide monitoring data that a single node reports. */
class ClusterMonitoringTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.httpPort(0);
  }

  /** Walks all pages of KEYS.TREE. */
  private static long countKeys(Jedis client) {
    long keys = 0;
    String cursor = "0";
    do {
      String page = call(client, "KEYS.TREE " + cursor + " COUNT 1000");
      assertThat(page).startsWith("[cursor");
      String[] words = page.split(", ", -1);
      cursor = words[1];
      keys += Long.parseLong(words[5]);
    } while (!cursor.equals("0"));
    return keys;
  }

  private Hydrion replicaOfFirst() throws IOException {
    Hydrion replica = join();
    assertThat(call(replica, "CLUSTER REPLICATE " + id(first))).isEqualTo("OK");
    awaitReply(replica, "INFO replication", "master_link_status:up");
    return replica;
  }

  private static String get(Hydrion server, String path) throws IOException {
    try (var in = URI.create("http://127.0.0.1:" + server.httpPort() + path).toURL().openStream()) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  @Test
  void forwardedCommands_countForTheirClient() {
    try (Jedis client = connect(first)) {
      call(client, "SET a 1");
      long before = Long.parseLong(client.clientInfo().strip().replaceAll(".*tot-cmds=", ""));
      List.of("GET a", "GET b", "INCR a").forEach(command -> call(client, command));
      assertThat(client.clientInfo()).endsWith("tot-cmds=" + (before + 4) + "\n");
    }
  }

  @Test
  void availabilityZone_isReportedAsByValkey() {
    assertThat(call(second, "HELLO") + call(first, "CLUSTER SHARDS")).doesNotContain("zone");
    assertThat(call(second, "CONFIG SET availability-zone west")).isEqualTo("OK");
    assertThat(call(second, "CONFIG GET cluster-zone")).isEqualTo("[cluster-zone, west]");
    assertThat(call(second, "CONFIG GET availability-zone")).isEqualTo("[availability-zone, west]");
    assertThat(call(second, "INFO server").lines()).contains("availability_zone:west");
    assertThat(call(second, "HELLO")).endsWith("availability_zone, west]");
    awaitReply(first, "CLUSTER SLOTS", id(second) + ", [availability-zone, west]");
    awaitReply(first, "CLUSTER SHARDS", "online, availability-zone, west]");
    assertThat(call(second, "CONFIG SET availability-zone " + "z".repeat(300))).startsWith("ERR");
  }

  @Test
  void keyTree_walksAllNodes_withTheCallersPermissionsAndStore() throws IOException {
    Hydrion replica = replicaOfFirst();
    call(first, "STORE.CREATE s");
    call(first, "ACL SETUSER u on nopass +@all ~k:?");
    awaitReply(second, "ACL USERS", "u]");
    try (Jedis client = connect(first)) {
      for (int i = 0; i < 200; i++) {
        client.set("k:" + i, "1");
      }
      List.of("SELECT s", "SET a 1", "SET b 1").forEach(command -> call(client, command));
      assertThat(countKeys(client)).isEqualTo(2);
    }
    for (Hydrion node : List.of(replica, second)) {
      try (Jedis client = direct(node)) {
        assertThat(countKeys(client)).isEqualTo(200);
      }
    }
    try (Jedis client = direct(second)) {
      client.auth("u", "x");
      assertThat(countKeys(client)).isEqualTo(10);
    }
    second.close();
    assertThat(call(first, "KEYS.TREE 8192")).startsWith("CLUSTERDOWN");
  }

  @Test
  void call_failsOverAnotherNode_ifTheUserMay() throws IOException {
    Hydrion replica = replicaOfFirst();
    String onReplica = "CLUSTER CALL " + id(replica);
    assertThat(call(second, onReplica + " ROLE")).startsWith("[slave");
    assertThat(call(second, "CLUSTER CALL " + id(second) + " ROLE")).startsWith("[master");
    for (String command : List.of("SELECT 0", "CLUSTER RESET", "CLUSTER", onReplica + " ROLE")) {
      assertThat(call(second, onReplica + " " + command)).startsWith("ERR CLUSTER CALL runs only");
    }
    assertThat(call(second, "CLUSTER CALL nobody ROLE")).startsWith("ERR Unknown node");

    call(second, "ACL SETUSER u on nopass +cluster|call +role");
    try (Jedis client = direct(second)) {
      client.auth("u", "x");
      assertThat(call(client, onReplica + " ROLE")).startsWith("[slave");
      assertThat(call(client, onReplica + " CLUSTER FAILOVER")).startsWith("NOPERM");
    }
    assertThat(call(second, onReplica + " CLUSTER FAILOVER")).isEqualTo("OK");
    awaitReply(second, onReplica + " ROLE", "[master");
  }

  @Test
  @Integration
  void call_letsAnotherNodeLeave() {
    call(first, "SET a 1");
    assertThat(call(first, "CLUSTER CALL " + id(second) + " CLUSTER LEAVE")).isEqualTo("OK");
    assertThat(call(first, "CLUSTER COUNTKEYSINSLOT " + slot("a"))).isEqualTo("1");
  }

  @Test
  void slotsOnTheMove_areCounted_andASlotWithoutOwnerIsAWarning() throws IOException {
    Hydrion replica = replicaOfFirst();
    BitSet slots = new BitSet();
    slots.set(1, 3);
    Runnable resume = stopTimers(second); // or it would end the import that no source feeds
    try {
      authority.propose(new TopologyChange.Receive(slots, id(second))).join();
      LocalQuorums.deliveredTopology(authority);
      assertThat(get(replica, "/cluster/members"))
          .contains(
              "\"moves\":[{\"from\":\"%s\",\"to\":\"%s\",\"slots\":2}]"
                  .formatted(id(first), id(second)));
    } finally {
      resume.run();
    }
    assertThat(call(first, "INFO.WARNINGS")).doesNotContain("cluster-down");
    call(first, "CLUSTER DELSLOTS 5");
    awaitReply(first, "INFO.WARNINGS", "[[id, cluster-down, severity, critical");
  }

  @Test
  void shardWithinOneOfSeveralZones_isAWarning() throws IOException {
    replicaOfFirst();
    assertThat(call(first, "INFO.WARNINGS")).doesNotContain("shard-in-one-zone");
    Hydrion elsewhere = join(Map.of("cluster-zone", "west"));
    assertThat(call(first, "INFO.WARNINGS")).contains("shard-in-one-zone");
    call(elsewhere, "CLUSTER REPLICATE " + id(first));
    assertThat(call(first, "INFO.WARNINGS")).doesNotContain("shard-in-one-zone");
  }

  @Test
  void dashboardAndAlerts_nameOnlyMetricsThatExist() throws IOException {
    Hydrion node = replicaOfFirst();
    String ofReplica = get(node, "/metrics");
    assertThat(call(node, "CLUSTER FAILOVER")).isEqualTo("OK");
    awaitReply(node, "INFO replication", "role:master", "state=online");
    call(node, "STORE.CREATE s MAXMEMORY 1mb ENGINE hybrid");
    try (Jedis client = connect(node)) {
      List.of("SELECT s", "SET b 1", "NOSUCH").forEach(command -> call(client, command));
      for (int i = 0; i < 500; i++) {
        client.get("{b}" + i); // the hit-rate curve tracks only a sample of the keys
      }
    }
    List<String> exported = metricsIn((ofReplica + get(node, "/metrics")).replaceAll("#.*", ""));
    for (String file :
        List.of("conf/grafana-dashboard.json", "conf/helm/hydrion/files/prometheus-alerts.yml")) {
      assertThat(metricsIn(Files.readString(Path.of(file))))
          .as(file)
          .isNotEmpty()
          .isSubsetOf(exported);
    }
  }

  private static List<String> metricsIn(String text) {
    return Pattern.compile("(redis|jvm)_\\w+")
        .matcher(text)
        .results()
        .map(MatchResult::group)
        .distinct()
        .toList();
  }
}
