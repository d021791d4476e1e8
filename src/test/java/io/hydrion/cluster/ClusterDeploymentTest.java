package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.config.ShutdownOption;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.Users;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.Program;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/** Tests that a cluster follows its configuration and its number of nodes, and loses no write. */
@Integration
@Timeout(600)
class ClusterDeploymentTest {
  @TempDir Path directory;

  private TestDeployment group(String name, String... more) {
    TestDeployment group = new TestDeployment(directory, name, more);
    group.settings.put("cluster-shards", "1");
    return group;
  }

  @Test
  @Nightly
  void copyOfAGroup_underAnotherName_servesItsData_andCallsNoOldAddress() throws IOException {
    checkCopy(group("production"), group("staging"));
  }

  @Nightly
  @Test
  void copyOfAShardedCluster_underAnotherName_servesItsData_andCallsNoOldAddress()
      throws IOException {
    checkCopy(
        new TestDeployment(directory, "production", "cluster-replicas", "0"),
        new TestDeployment(directory, "staging", "cluster-replicas", "0"));
  }

  @Test
  void threeNodesWithoutReplicas_serveRedisBenchmarkAsThreeShards() throws Exception {
    try (TestDeployment cluster = new TestDeployment(directory, "bench", "cluster-replicas", "0")) {
      cluster.grow(3);
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> cluster.run(0, "CLUSTER INFO").contains("cluster_size:3"));
      String arguments =
          "--cluster -a first -t set,get -n 300 -c 3 -q -p " + cluster.node(0).port();
      Process benchmark =
          Program.REDIS_BENCHMARK.command(arguments.split(" ")).redirectErrorStream(true).start();
      String output = new String(benchmark.getInputStream().readAllBytes(), UTF_8);

      assertThat(benchmark.waitFor()).as(output).isZero();
      assertThat(output)
          .contains("Cluster has 3 master nodes")
          .containsPattern("GET: [\\d.]+ requests per second");
      for (int number = 0; number < 3; number++) {
        assertThat(cluster.run(number, "INFO keyspace")).contains("db0:keys=");
      }
    }
  }

  private void checkCopy(TestDeployment original, TestDeployment copy) throws IOException {
    List<ServerSocketChannel> oldAddresses = new ArrayList<>();
    try (original;
        copy) {
      original.grow(3);
      original.startWriting();
      List<Integer> ports =
          original.nodes().stream()
              .flatMap(node -> Stream.of(node.port(), node.clusterPort()))
              .toList();
      original.stopAll();
      for (int number = 0; number < 3; number++) {
        copyTree(original.volume(number), copy.volume(number));
      }
      for (int port : ports) {
        oldAddresses.add(ServerSocketChannel.open().bind(new InetSocketAddress("127.0.0.1", port)));
        oldAddresses.getLast().configureBlocking(false);
      }

      copy.grow(3);
      copy.assertHas(original.acknowledged());
      for (ServerSocketChannel address : oldAddresses) {
        assertThat(address.accept()).as("a call to %s", address).isNull();
        address.close();
      }

      original.grow(3);
      try (Jedis staging = TestDeployment.connect(copy.node(0));
          Jedis production = TestDeployment.connect(original.node(0))) {
        staging.set("experiment", "1");
        assertThat(production.get("experiment")).isNull();
      }
      original.assertNothingLost();
    } finally {
      for (ServerSocketChannel address : oldAddresses) {
        address.close();
      }
    }
  }

  private static void copyTree(Path from, Path to) throws IOException {
    Files.createDirectories(to.getParent());
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(from.relativize(file)));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "secret"})
  void nodeWithAnotherName_isRefusedOnTheBus(String secret) throws IOException {
    try (TestDeployment one =
            new TestDeployment(directory, "one", "cluster-secret", secret, "cluster-seeds", "");
        TestDeployment two =
            new TestDeployment(directory, "two", "cluster-secret", secret, "cluster-seeds", "");
        LogLines log = new LogLines(ClusterBus.class.getName())) {
      one.start(0);
      two.start(0);

      two.run(0, "CLUSTER MEET 127.0.0.1 1 " + one.node(0).clusterPort());

      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> log.lines().toString().contains("check cluster-name"));
      assertThat(one.run(0, "CLUSTER INFO")).contains("cluster_known_nodes:1");
    }
  }

  @Test
  void nodeWithAnotherName_canNeitherLogIn_norReplicate_norForward() throws IOException {
    try (TestDeployment one = new TestDeployment(directory, "one", "cluster-seeds", "")) {
      one.start(0);
      String id = one.run(0, "CLUSTER MYID");
      String address = "127.0.0.1:" + one.node(0).port();
      for (String name : List.of("", "two", "one")) {
        Settings peer =
            new Settings(
                KeptServers.config(directory, "cluster-name", name, "cluster-secret", "first"));
        try (Jedis link = TwoNodes.direct(one.node(0))) {
          String challenge = send(link, "AUTH", Users.NODE, address, "1");
          NodeLogin login = new NodeLogin(peer, address, "1", challenge);
          assertThat(login.isConfirmedBy(send(link, "AUTH", Users.NODE, login.proof())))
              .isEqualTo(name.equals("one"));

          link.auth("first"); // as nodes without a secret do
          assertThat(send(link, "REPLCONF", "cluster-node", "", "", "DEFAULT")).isEqualTo("OK");
          for (String option : List.of("cluster-primary", "cluster-id")) {
            assertThat(send(link, "REPLCONF", option, NodeLogin.qualify(peer, id)))
                .isEqualTo(name.equals("one") ? "OK" : "ERR This is another node");
          }
        }
      }
    }
  }

  private static String send(Jedis link, String command, String... arguments) {
    try {
      return Bytes.string((byte[]) link.sendCommand(() -> Bytes.of(command), arguments));
    } catch (JedisDataException e) {
      return e.getMessage();
    }
  }

  @Test
  void groupWithOnlyAPassword_serves_andItsPrimaryWaitsForARestartedReplica() throws IOException {
    try (TestDeployment group = group("group", "cluster-secret", "")) {
      group.grow(3);
      group.startWriting();
      int primary = group.withRole("master").getFirst();
      List<Integer> replicas = group.withRole("slave");
      // One replica only votes, so that the other is the only successor.
      assertThat(group.run(replicas.getLast(), "CONFIG SET replica-priority 0")).isEqualTo("OK");
      int successor = replicas.getFirst();
      group.stop(List.of(successor));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> group.topology(primary).nodes().stream().anyMatch(Node::hasFailed));

      group.start(successor);
      String online = "port=" + group.node(successor).port() + ",state=online";
      await()
          .pollInterval(Duration.ofMillis(1))
          .atMost(AWAIT_TIMEOUT)
          .until(() -> group.run(primary, "INFO replication").contains(online));
      Hydrion stopping = group.node(primary);
      assertThat(stopping.requestStop(Set.of(ShutdownOption.SAFE))).as("has handed over").isTrue();

      assertThat(group.run(successor, "INFO replication")).contains("role:master");
    }
  }

  /** A primary is in this state right after a failover, too. */
  @Nightly
  @Test
  void primary_leavesWhileItsReplicasReconnect() throws IOException {
    try (TestDeployment group = group("group")) {
      group.grow(3);
      int primary = group.withRole("master").getFirst();
      assertThat(group.run(primary, "CLIENT KILL TYPE replica")).isEqualTo("2");
      assertThat(group.run(primary, "CLUSTER LEAVE")).isEqualTo("OK");
    }
  }

  @Nightly
  @Test
  void group_growsAndShrinks_andSurvivesTheLossOfAllNodesOrOfAVolume() throws IOException {
    try (TestDeployment group = group("group")) {
      group.grow(3);
      group.startWriting();
      group.grow(5);
      assertThat(group.run(4, "CLUSTER FAILOVER")).isEqualTo("OK");
      group.shrink(3);
      group.assertNothingLost();
      group.grow(5);
      assertThat(group.withRole("slave")).hasSize(4);
      group.shrink(3);
      checkLosses(group, 3);
    }
  }

  private void checkLosses(TestDeployment deployment, int size) throws IOException {
    deployment.stopAll();
    deployment.grow(size);
    deployment.assertNothingLost();

    int primary = deployment.withRole("master").getFirst();
    deployment.stop(List.of(primary));
    Files.move(deployment.volume(primary), directory.resolve("lost"));
    deployment.grow(size);
    deployment.assertNothingLost();
  }

  private TestDeployment sharded() throws IOException {
    TestDeployment cluster =
        new TestDeployment(directory, "cluster", "cluster-leave-on-stop", "auto");
    cluster.grow(6);
    cluster.startWriting();
    awaitShards(cluster, 3);
    return cluster;
  }

  /** Waits until each shard has a replica and its share of the slots, and checks the data. */
  private static void awaitShards(TestDeployment cluster, int count) {
    await()
        .atMost(AWAIT_TIMEOUT.multipliedBy(3))
        .untilAsserted(
            () -> {
              Topology topology = cluster.topology(0);
              assertThat(topology.slots().values())
                  .hasSize(count)
                  .allMatch(slots -> slots.cardinality() >= 16384 / count);
              assertThat(cluster.run(0, "CLUSTER INFO")).contains("cluster_shard_tolerance:1");
            });
    cluster.awaitReady();
    cluster.assertNothingLost();
    assertThat(cluster.run(0, "CLUSTER PROBLEMS")).isEmpty();
  }

  @Nightly
  @Test
  void shardedCluster_growsAndShrinks_andGrowsOnItsOldVolumes() throws IOException {
    try (TestDeployment cluster = sharded()) {
      cluster.grow(8);
      awaitShards(cluster, 4);
      cluster.shrink(6);
      awaitShards(cluster, 3);
      cluster.grow(8);
      awaitShards(cluster, 4);

      // Two replicas leave, which would leave two primaries without any.
      List<Integer> replicas = cluster.withRole("slave").reversed().subList(0, 2);
      replicas.forEach(number -> assertThat(cluster.run(number, "CLUSTER LEAVE")).isEqualTo("OK"));
      cluster.stop(replicas);
      awaitShards(cluster, 3);
      cluster.grow(8);
      awaitShards(cluster, 4);
    }
  }

  @Nightly
  @Test
  void shardedCluster_survivesTheStopOfAWholeShard_ofAllNodes_andALostVolume() throws IOException {
    try (TestDeployment cluster = sharded()) {
      cluster.grow(8);
      awaitShards(cluster, 4);
      List<String> last = List.of(cluster.run(6, "CLUSTER MYID"), cluster.run(7, "CLUSTER MYID"));
      assertThat(last)
          .as("one shard")
          .anyMatch(id -> last.contains(String.valueOf(cluster.topology(0).node(id).primary())));
      cluster.stop(List.of(6, 7));
      awaitShards(cluster, 3);
      checkLosses(cluster, 6);
    }
  }

  @Nightly
  @Test
  void newPasswordSecretAndCertificate_takeOneRollingRestart() throws Exception {
    Map<String, String> first = new Certificates(directory).directives("first");
    Map<String, String> second = new Certificates(directory).directives("second");
    Path authorities = directory.resolve("authorities.crt");
    Files.writeString(
        authorities,
        Files.readString(Path.of(first.get("tls-cert-file")))
            + Files.readString(Path.of(second.get("tls-cert-file"))));
    try (TestDeployment group = group("group")) {
      group.settings.putAll(first);
      group.settings.put("tls-ca-cert-file", authorities.toString());
      group.grow(3);
      group.startWriting();
      assertThat(group.run(0, "CONFIG SET requirepass first")).isEqualTo("OK");

      group.settings.putAll(second);
      group.settings.put("tls-ca-cert-file", authorities.toString());
      group.settings.putAll(
          Map.of(
              "requirepass",
              "second",
              "cluster-secret",
              "second",
              "cluster-secret-alternate",
              "first"));
      group.roll();
      group.assertNothingLost();
      try (Jedis client = TwoNodes.direct(group.node(0))) {
        assertThatThrownBy(() -> client.auth("first")).hasMessageStartingWith("WRONGPASS");
      }

      group.settings.putAll(second);
      group.settings.remove("cluster-secret-alternate");
      group.roll();
      group.assertNothingLost();
    }
  }
}
