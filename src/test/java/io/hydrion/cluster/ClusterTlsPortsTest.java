package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cli.ClusterAdmin;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.security.tls.TestAuthority;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Tests cluster nodes that have both a plaintext port and a TLS port. */
@Integration
class ClusterTlsPortsTest extends TwoNodes {
  private static TestAuthority ours;
  private final List<Integer> tlsPorts = new ArrayList<>();

  @BeforeAll
  static void createCertificates(@TempDir Path files) throws Exception {
    ours = new TestAuthority(files);
  }

  @Override
  Config.Builder configure(Config.Builder config) {
    tlsPorts.add(TestPorts.free());
    ours.directives(tlsPorts.getLast()).forEach(config::set);
    return config
        .set("cluster-proxy-port", "0")
        .set("tls-cluster", "yes")
        .set("repl-diskless-sync-delay", "0");
  }

  @Test
  void clients_areToldPortsOfTheirOwnKind() throws Exception {
    try (Jedis plain = connect(first);
        Jedis secure = ours.connect(tlsPorts.get(0))) {
      assertNames(plain, second.port());
      assertNames(secure, tlsPorts.get(1));
      assertThat(call(plain, "CLUSTER SHARDS"))
          .contains("port, " + second.port() + ", tls-port, " + tlsPorts.get(1));
      call(second, "CONFIG SET cluster-announce-tls-port 7");
      await().atMost(AWAIT_TIMEOUT).until(() -> call(secure, "GET a").endsWith(":7"));
    }
  }

  private static void assertNames(Jedis client, int port) {
    assertThat(call(client, "CLUSTER SLOTS")).contains("[127.0.0.1, " + port + ",");
    assertThat(call(client, "CLUSTER NODES")).contains("127.0.0.1:" + port + "@");
    assertThat(call(client, "GET a")).isEqualTo("MOVED " + slot("a") + " 127.0.0.1:" + port);
  }

  @Test
  void nodeWithoutPlainPort_replicates_andIsShown() throws Exception {
    join(Map.of("port", "0"));
    call(second, "SET a 1");
    try (Jedis replica = ours.connect(tlsPorts.getLast())) {
      replica.clusterReplicate(id(second));
      replica.readonly();
      await().atMost(AWAIT_TIMEOUT).until(() -> call(replica, "GET a").equals("1"));
      assertThat(call(second, "INFO replication")).contains(",port=" + tlsPorts.getLast() + ",");
    }
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    String options =
        "status --port %d --tls --cacert %s --cert %s --key %s"
            .formatted(
                tlsPorts.get(0),
                ours.file("ca.crt"),
                ours.file("alice.crt"),
                ours.file("alice.key"));
    int status =
        Main.run(new ClusterAdmin(new PrintStream(said, true, UTF_8)), List.of(options.split(" ")));
    assertThat(said.toString(UTF_8)).contains("127.0.0.1:" + tlsPorts.getLast());
    assertThat(status).isZero();
  }

  @Test
  void bus_isStillAnnouncedWhereItIs_whenTheTlsPortMoves() throws Exception {
    int port = TestPorts.free(); // the cluster bus uses this port plus 10000
    Config.Builder config = configure(Config.builder().bind("127.0.0.1").set("port", "0"));
    config.set("tls-port", "" + port).set("cluster-enabled", "yes");
    try (Hydrion node = Hydrion.start(config.build());
        Jedis client = ours.connect(port)) {
      assertThat(node.clusterPort()).isEqualTo(port + 10_000);
      int moved = TestPorts.free();
      client.configSet("tls-port", "" + moved);
      await().atMost(AWAIT_TIMEOUT).until(() -> client.clusterNodes().contains(":" + moved + "@"));
      assertThat(client.clusterNodes()).contains("@" + node.clusterPort());
    }
  }

  @Test
  void tlsCluster_cannotChange() {
    assertThat(call(first, "CONFIG SET tls-cluster no")).contains("Unable to update TLS");
  }
}
