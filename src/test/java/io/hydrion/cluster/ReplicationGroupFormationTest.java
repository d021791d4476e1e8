package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests that replication groups form automatically over a real cluster bus. */
@Integration
class ReplicationGroupFormationTest extends RealNodes {
  private final Map<String, Integer> busPorts =
      Map.of("a", TestPorts.free(), "b", TestPorts.free(), "c", TestPorts.free());

  private Hydrion node(String name, String... more) throws IOException {
    return node(name, new FileDisk(), more);
  }

  private Hydrion node(String name, Disk disk, String... more) throws IOException {
    String seeds =
        busPorts.values().stream()
            .map(port -> "127.0.0.1:1@" + port)
            .collect(Collectors.joining(" "));
    Stream<String> settings =
        Stream.of(
            "cluster-shards",
            "1",
            "appendonly",
            "yes",
            "cluster-seeds",
            seeds,
            "cluster-port",
            "" + busPorts.get(name));
    return start(name, disk, Stream.concat(settings, Stream.of(more)).toArray(String[]::new));
  }

  /** Runs commands on a standalone server with this directory, and returns the last reply. */
  private String standalone(String name, String... commands) throws IOException {
    try (Hydrion server =
        Hydrion.start(
            KeptServers.config(
                Files.createDirectories(directory.resolve(name)), "appendonly", "yes"))) {
      return Stream.of(commands).map(command -> run(server, command)).toList().getLast();
    }
  }

  private static String run(Hydrion node, String command) {
    return KeptServers.run(node.client(), command.split(" "));
  }

  private static void awaitReply(Hydrion node, String command, String part) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(run(node, command)).contains(part));
  }

  @Test
  @Nightly
  void group_outlastsAFullDisk_andAPowerCutOfAllNodes_withoutAnOperator() throws IOException {
    FullDisk disk = new FullDisk();
    Hydrion first = node("a", disk, "replica-priority", "1");
    Hydrion second = node("b", "replica-priority", "2");
    node("c", "replica-priority", "3");
    awaitReply(first, "CLUSTER INFO", "cluster_shard_tolerance:2");
    awaitReply(first, "ROLE", "master");
    assertThat(run(first, "SET a 1")).isEqualTo("OK");

    disk.setFreeSpace(0);
    TestServers.engine(first).context().settings().set("save", "3600 1");
    run(first, "BGSAVE");
    awaitReply(second, "ROLE", "master");
    assertThat(run(second, "INCR a")).isEqualTo("2");
    assertThat(run(first, "CLUSTER INFO")).contains("cluster_ready:0");
    disk.setFreeSpace(Long.MAX_VALUE);
    awaitReply(second, "CLUSTER INFO", "cluster_replicas_in_sync:2");

    servers.parallelStream().forEach(Hydrion::close);
    servers.clear();
    for (String name : busPorts.keySet()) {
      Files.writeString(
          directory.resolve(name).resolve("cluster/running.json"),
          "{\"durability\":\"PAGE_CACHE\",\"bootId\":\"before the power cut\"}");
      node(name);
    }
    Hydrion any = servers.getFirst();
    awaitReply(any, "CLUSTER PROBLEMS", "CLUSTER CLEARLOSSES");
    awaitReply(any, "GET a", "2");
    assertThat(Runbook.run(any, "redis-cli cluster clearlosses")).isEqualTo("OK");
    awaitReply(any, "CLUSTER INFO", "cluster_possible_losses:0");
  }

  @Test
  void standaloneDirectory_foundsAGroupWithAWitness_whichSurvivesItsLoss() throws IOException {
    standalone(
        "a",
        "EVENT.APPEND orders placed",
        "FT.CREATE index SCHEMA n NUMERIC",
        "HSET document n 1",
        "STORE.CREATE sessions",
        "SELECT 7",
        "MSET a 1 b 2");
    Hydrion founder = node("a");
    Hydrion second = node("b");
    Hydrion witness = node("c", "cluster-witness", "yes");
    servers.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_ready:1"));
    assertThat(run(founder, "INFO replication")).contains("role:master", "connected_slaves:1");

    founder.close();

    awaitReply(second, "ROLE", "master");
    awaitReply(witness, "FT.SEARCH index * NOCONTENT", "document");
    assertThat(run(witness, "EVENT.READ orders")).contains("placed");
    assertThat(run(witness, "STORE.LIST")).contains("sessions");
    run(witness, "SELECT 7");
    assertThat(run(witness, "MSETNX c 3 d 4")).isEqualTo("1");
    assertThat(run(witness, "INFO keyspace")).doesNotContain("keys=");
    assertThat(run(second, "CLUSTER LEAVE")).contains("No other node can take");

    assertThatThrownBy(() -> node("a", "cluster-shards", "0"))
        .hasMessageContaining("cannot change");
    Hydrion returned = node("a");
    awaitReply(returned, "CLUSTER INFO", "cluster_ready:1");
    assertThat(run(second, "CLUSTER LEAVE")).isEqualTo("OK");
    returned.close();
    assertThat(standalone("a", "SELECT 7", "MGET a b c d")).isEqualTo("[1, 2, 3, 4]");
  }

  @Test
  void nodeWithData_orOfAnotherMode_doesNotJoinAGroup() throws IOException {
    Hydrion first = node("a", "cluster-bootstrap-expect", "2");
    node("b", "cluster-bootstrap-expect", "2");
    awaitReply(first, "CLUSTER INFO", "cluster_ready:1");
    try (Hydrion sharded = node("c", "cluster-shards", "0")) {
      awaitReply(sharded, "CLUSTER PROBLEMS", "another value of cluster-shards");
    }
    standalone("c", "EVENT.APPEND orders placed");
    assertThatThrownBy(() -> node("c", "cluster-witness", "yes"))
        .hasMessageContaining("A witness holds no data");
    try (Hydrion late = node("c")) {
      awaitReply(late, "CLUSTER PROBLEMS", "This node has data, so it does not join");
      run(first, "CLUSTER MEET 127.0.0.1 " + late.port() + " " + late.clusterPort());
      assertThat(run(first, "CLUSTER MEMBERS")).hasLineCount(2);
    }
    assertThat(standalone("c", "EVENT.READ orders")).contains("placed");
  }

  @Test
  void voterThatHasLostItsLog_votesAgain() throws IOException {
    List<Hydrion> nodes = List.of(node("a"), node("b"), node("c"));
    nodes.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_ready:1"));
    nodes.getLast().close();
    Path log;
    try (Stream<Path> files = Files.walk(directory.resolve("c/cluster"))) {
      log =
          files
              .filter(file -> file.getFileName().toString().matches("[0-9a-f-]{36}"))
              .findFirst()
              .orElseThrow();
    }
    FileDisk.deleteTemporary(log);

    Hydrion returned = node("c");

    await().atMost(AWAIT_TIMEOUT).until(() -> Files.exists(log));
    awaitReply(returned, "CLUSTER INFO", "cluster_quorum_tolerance:1");
  }

  @Test
  void twoSeedsThatHaveLostTheirDisks_waitForTheThird() throws IOException {
    standalone("a", "SET a 1");
    List<Hydrion> nodes = List.of(node("a"), node("b"), node("c"));
    nodes.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_ready:1"));
    nodes.parallelStream().forEach(Hydrion::close);
    FileDisk.deleteTemporary(directory.resolve("b"));
    FileDisk.deleteTemporary(directory.resolve("c"));

    for (Hydrion empty : List.of(node("b"), node("c"))) {
      awaitReply(
          empty,
          "CLUSTER PROBLEMS",
          "2 of 3 answer. There is no answer from 127.0.0.1:" + busPorts.get("a"));
      assertThat(run(empty, "ROLE")).doesNotContain("master");
    }
  }

  /** An operator who reads a stale tolerance may stop a primary that has no successor yet. */
  @Test
  void shardTolerance_afterAFailover_countsOnlyReplicasInSync() throws IOException {
    List<Hydrion> nodes = List.of(node("a"), node("b"), node("c"));
    nodes.forEach(node -> awaitReply(node, "CLUSTER INFO", "cluster_shard_tolerance:2"));
    Hydrion next =
        nodes.stream().filter(node -> run(node, "ROLE").contains("slave")).findAny().orElseThrow();

    run(next, "CLUSTER FAILOVER");
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(1))
        .until(() -> run(next, "ROLE").contains("master"));

    assertThat(clusterInfo(next, "cluster_shard_tolerance"))
        .isLessThanOrEqualTo(clusterInfo(next, "cluster_replicas_in_sync"));
    awaitReply(next, "CLUSTER INFO", "cluster_shard_tolerance:2");
  }

  private static int clusterInfo(Hydrion node, String field) {
    return Integer.parseInt(
        run(node, "CLUSTER INFO").replaceFirst("(?s).*" + field + ":(\\S+).*", "$1"));
  }

  @Test
  void twoNodesWithData_foundNothing() throws IOException {
    standalone("a", "SET a 1");
    standalone("b", "SET b 1");
    List<Hydrion> both = List.of(node("a"), node("b"));
    Hydrion empty = node("c");
    both.forEach(
        node -> awaitReply(node, "CLUSTER PROBLEMS", "Only one node of a new group may have data"));

    both.getLast().close();
    FileDisk.deleteTemporary(directory.resolve("b"));
    node("b");

    awaitReply(empty, "CLUSTER INFO", "cluster_ready:1");
    assertThat(run(empty, "KEYS *")).isEqualTo("[a]");
  }
}
