package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** Tests the HTTP route {@code GET /cluster/members}. */
@Integration
class ClusterMembersRouteTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @AutoClose private final HttpClient http = HttpClient.newHttpClient();

  private static Hydrion start() {
    return start(Config.builder(), new FileDisk());
  }

  private static Hydrion start(Config.Builder config, Disk disk) {
    return TestServers.start(
        config
            .port(0)
            .httpPort(0)
            .bind("127.0.0.1")
            .set("cluster-enabled", "yes")
            .set("cluster-node-timeout", "4000")
            .build(),
        disk);
  }

  private HttpResponse<String> get(Hydrion node, String path, String login) throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.httpPort() + path))
            .header("authorization", "Basic " + Base64.getEncoder().encodeToString(Bytes.of(login)))
            .build(),
        BodyHandlers.ofString());
  }

  private JsonNode members(Hydrion node) throws Exception {
    return JSON.readTree(get(node, "/cluster/members", "default:x").body());
  }

  @Test
  void members_showRolesAndTolerances_asDescribed() throws Exception {
    try (Hydrion primary = start()) {
      String id = TwoNodes.id(primary);
      TwoNodes.call(primary, "CLUSTER ADDSLOTSRANGE 0 16383");
      try (Hydrion replica = start()) {
        String meet = "CLUSTER MEET 127.0.0.1 " + primary.port() + " " + primary.clusterPort();
        await()
            .atMost(TwoNodes.AWAIT_TIMEOUT)
            .until(
                () -> {
                  TwoNodes.call(replica, meet);
                  return TwoNodes.call(replica, "CLUSTER REPLICATE " + id).equals("OK");
                });
        String shards =
            """
            [{"primary": "%s", "slots": 16384, "replicas": ["%s"], "replicasInSync": ["%2$s"], "tolerance": 1}]
            """
                .formatted(id, TwoNodes.id(replica));
        JsonNode schema =
            JSON.readTree(get(primary, "/openapi.json", "default:x").body())
                .at("/components/schemas/ClusterMembers");
        await()
            .atMost(TwoNodes.AWAIT_TIMEOUT)
            .untilAsserted(
                () -> {
                  JsonNode all = members(primary);
                  assertThat(all.get("shards")).isEqualTo(JSON.readTree(shards));
                  assertThat(all.get("state").asText()).isEqualTo("ok");
                  assertThat(all.get("voters")).contains(all.get("leader"));
                  assertThat(all.get("quorumTolerance").asInt(-1)).isZero();
                  assertThat(get(primary, "/metrics", "default:x").body())
                      .contains("redis_cluster_replicas_in_sync 1\n")
                      .contains("redis_cluster_voters " + all.get("voters").size() + "\n");
                  assertThat(all.get("members").findValuesAsText("primary"))
                      .containsOnly("null", id);
                  assertDescribed(all, schema);
                  assertDescribed(all.at("/shards/0"), schema.at("/properties/shards/items"));
                  assertDescribed(all.at("/members/0"), schema.at("/properties/members/items"));
                });
      }
    }
  }

  @Test
  void primaryThatRefusesWrites_isReportedByAllNodes_untilItHasDiskSpace(
      @TempDir Path directory, @TempDir Path otherDirectory) {
    FullDisk disk = new FullDisk();
    try (Hydrion other =
            start(Config.builder().dir(otherDirectory).set("appendonly", "yes"), new FullDisk());
        Hydrion primary = start(Config.builder().dir(directory).set("appendonly", "yes"), disk)) {
      TwoNodes.call(primary, "CLUSTER ADDSLOTSRANGE 0 16383");
      Runbook.meet(primary, other);
      TwoNodes.awaitReply(other, "SET a 1", "MOVED");
      TwoNodes.awaitReply(primary, "SET a 1", "OK");
      disk.setFreeSpace(0);
      await()
          .atMost(TwoNodes.AWAIT_TIMEOUT)
          // A write that hits the full disk is disconnected.
          .ignoreException(JedisConnectionException.class)
          .until(() -> TwoNodes.call(primary, "SET a 2").startsWith("MISCONF"));

      String problem = primary.port() + " refuses writes because of its disk";
      for (Hydrion node : List.of(primary, other)) {
        await()
            .atMost(TwoNodes.AWAIT_TIMEOUT)
            .untilAsserted(
                () -> {
                  assertThat(TwoNodes.call(node, "CLUSTER INFO")).containsOnlyOnce(problem);
                  assertThat(Runbook.run(node, "hydrion cluster status"))
                      .contains(problem, "No space left on device");
                  assertThat(members(node).get("problems").toString()).contains(problem);
                  assertThat(get(node, "/metrics", "default:x").body())
                      .contains("redis_cluster_problems 1");
                });
      }

      disk.setFreeSpace(Long.MAX_VALUE);
      await()
          .atMost(TwoNodes.AWAIT_TIMEOUT)
          .until(() -> !TwoNodes.call(other, "CLUSTER INFO").contains("cluster_problem"));
    }
  }

  private static void assertDescribed(JsonNode value, JsonNode schema) {
    assertThat(value.propertyStream().map(each -> each.getKey()))
        .containsExactlyElementsOf(
            schema.get("properties").propertyStream().map(each -> each.getKey()).toList());
  }

  @Test
  void members_needTheRightsToClusterInfoAndNodes() throws Exception {
    try (Hydrion node = start()) {
      TwoNodes.call(node, "ACL SETUSER info on >pw +cluster|info");
      TwoNodes.call(node, "ACL SETUSER nodes on >pw +cluster|nodes");
      TwoNodes.call(node, "ACL SETUSER both on >pw +cluster|info +cluster|nodes");
      assertThat(get(node, "/cluster/members", "info:pw").statusCode()).isEqualTo(403);
      assertThat(get(node, "/cluster/members", "nodes:pw").statusCode()).isEqualTo(403);
      assertThat(get(node, "/cluster/members", "both:wrong").statusCode()).isEqualTo(401);
      HttpResponse<String> allowed = get(node, "/cluster/members", "both:pw");
      assertThat(allowed.statusCode()).isEqualTo(200); // succeeds even though the cluster is down
      assertThat(JSON.readTree(allowed.body()).get("state").asText()).isEqualTo("fail");
    }
  }
}
