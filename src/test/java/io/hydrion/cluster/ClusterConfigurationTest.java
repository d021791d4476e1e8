package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the cluster configuration file, which describes all nodes and can be updated through any of
 * them.
 */
@Integration
class ClusterConfigurationTest {
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  private final LocalQuorum authority = new LocalQuorum();
  @TempDir private Path directory;

  private static String json(String... hosts) {
    List<ClusterFile.Member> members =
        Arrays.stream(hosts)
            .map(host -> new ClusterFile.Member(host, "127.0.0.1", host.charAt(0), "", List.of()))
            .toList();
    return new ClusterFile("main", members).toJson();
  }

  private Path file(String host) {
    return directory.resolve(host + ".json");
  }

  private Hydrion start(String host) throws IOException {
    Files.writeString(file(host), json("a", "b"));
    return TestServers.start(
        Config.builder()
            .set("cluster-file", file(host).toString())
            .set("cluster-file-node", host)
            .set("cluster-node-timeout", "100")
            .port(0)
            .httpPort(0)
            .bind("127.0.0.1")
            .build(),
        authority);
  }

  private static HttpResponse<String> post(Hydrion server, String json) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + "/config");
    HttpRequest request = HttpRequest.newBuilder(uri).POST(BodyPublishers.ofString(json)).build();
    return HTTP.send(request, BodyHandlers.ofString());
  }

  @Test
  void postedFile_isCheckedAndWrittenByAllNodes_andOneThatIsNotInItLeaves() throws Exception {
    try (Hydrion a = start("a");
        Hydrion b = start("b")) {
      BitSet slots = new BitSet();
      slots.set(0, Slots.COUNT);
      String id = new String((byte[]) b.client().call("CLUSTER", "MYID"));
      authority.propose(new TopologyChange.Assign(slots, id, false)).get();

      HttpResponse<String> refused = post(a, "{\"ClusterName\": \"main\"}");
      assertThat(refused.statusCode()).isEqualTo(400);
      assertThat(refused.body()).contains("Nodes: there are none");

      assertThat(post(a, json("a", "b", "c")).statusCode()).isEqualTo(200);
      assertThat(file("a")).hasContent(json("a", "b", "c"));
      assertThat(file("b")).hasContent(json("a", "b", "c"));
      assertThat(post(a, json("a").replace("main", "other")).body()).contains("ClusterName");

      b.client().set("key", "value");
      // Sent to the node being removed.
      assertThat(post(b, json("a", "c")).statusCode()).isEqualTo(200);
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> deliveredTopology(authority).nodes().size() == 1);
      assertThat(a.client().get("key")).isEqualTo("value");
    }
  }
}
