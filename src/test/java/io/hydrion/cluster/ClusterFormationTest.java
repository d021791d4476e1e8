package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.resps.ClusterShardInfo;

/** Tests that six servers form a cluster when they are given only each other's addresses. */
@Integration
@SuppressWarnings("deprecation") // JedisCluster is deprecated, but still widely used
class ClusterFormationTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  private final List<Hydrion> servers = new ArrayList<>();

  @AfterEach
  void closeAll() {
    try (var closing = Executors.newThreadPerTaskExecutor(Thread::new)) {
      servers.stream()
          .map(server -> CompletableFuture.runAsync(server::close, closing))
          .toList()
          .forEach(CompletableFuture::join);
    }
  }

  private void start(int count, String acks) {
    for (int i = 0; i < count; i++) {
      servers.add(
          Hydrion.start(
              Config.builder()
                  .port(0)
                  .bind("127.0.0.1")
                  .set("cluster-enabled", "yes")
                  .set("cluster-node-timeout", "4000")
                  .set("cluster-acks", acks)
                  .set("cluster-seeds", "127.0.0.1:1@1") // a placeholder until all ports are known
                  .build()));
    }
    String seeds =
        servers.stream()
            .map(server -> "127.0.0.1:" + server.port() + "@" + server.clusterPort())
            .collect(Collectors.joining(" "));
    servers.forEach(server -> call(server, "CONFIG", "SET", "cluster-seeds", seeds));
  }

  private static String call(Hydrion server, String... command) {
    Object reply = server.client().call(command);
    return reply instanceof byte[] bytes ? new String(bytes, UTF_8) : String.valueOf(reply);
  }

  private String info(Hydrion server) {
    try (Jedis jedis = new Jedis("127.0.0.1", server.port())) {
      return jedis.clusterInfo();
    }
  }

  private void awaitOk() {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () -> {
              for (Hydrion server : servers) {
                assertThat(info(server)).contains("cluster_state:ok", "cluster_slots_ok:16384");
              }
            });
  }

  @Test
  void sixServers_areAClusterThatSurvivesTheLossOfOne() {
    start(6, "async");
    awaitOk();
    Set<HostAndPort> nodes = Set.of(new HostAndPort("127.0.0.1", servers.get(0).port()));
    try (JedisCluster client = new JedisCluster(nodes, 2000, 100)) {
      for (int i = 0; i < 100; i++) {
        client.set("key" + i, "value" + i);
      }
      await().atMost(AWAIT_TIMEOUT).until(this::haveReplicas);
      Hydrion primary =
          servers.stream().filter(ClusterFormationTest::isPrimary).findFirst().orElseThrow();
      servers.remove(primary);
      primary.close();
      await()
          .atMost(AWAIT_TIMEOUT)
          .ignoreExceptionsInstanceOf(JedisException.class)
          .untilAsserted(
              () -> {
                for (int i = 0; i < 100; i++) {
                  assertThat(client.get("key" + i)).isEqualTo("value" + i);
                  client.set("key" + i, "value" + i);
                }
              });
    }
  }

  /**
   * A hanging replica delays the primary's replies until the cluster has excluded that replica from
   * failovers.
   */
  @Test
  void inSync_repliesWhenAllThatMayTakeOverHaveTheWrite() {
    start(2, "in-sync");
    awaitOk();
    await().atMost(AWAIT_TIMEOUT).until(this::haveReplicas);
    boolean isFirst = isPrimary(servers.get(0));
    int primaryPort = servers.get(isFirst ? 0 : 1).port();
    int replicaPort = servers.get(isFirst ? 1 : 0).port();
    try (Jedis client = new Jedis("127.0.0.1", primaryPort, 60_000);
        Jedis other = new Jedis("127.0.0.1", primaryPort);
        Jedis hanging = new Jedis("127.0.0.1", replicaPort, 60_000);
        Jedis replica = new Jedis("127.0.0.1", replicaPort)) {
      replica.readonly();
      for (int i = 0; i < 200; i++) {
        client.set("a", "" + i);
        assertThat(replica.get("a")).isEqualTo("" + i);
      }
      hanging.readonly();
      // An endless script stops the replica from applying writes to the key.
      CompletableFuture<Void> script =
          CompletableFuture.runAsync(
              () ->
                  assertThatThrownBy(
                          () -> hanging.evalReadonly("while true do end", List.of("a"), List.of()))
                      .isInstanceOf(JedisException.class),
              Thread::startVirtualThread);
      await().atMost(AWAIT_TIMEOUT).until(() -> replica.clientList().contains("cmd=eval_ro"));
      try {
        CompletableFuture<String> reply =
            CompletableFuture.supplyAsync(() -> client.set("a", "new"), Thread::startVirtualThread);
        other.sendCommand(Protocol.Command.CLIENT, "ACKS", "ASYNC");
        await().atMost(AWAIT_TIMEOUT).until(() -> other.get("a").equals("new"));
        assertThat(reply).isNotDone();
        assertThat(reply.join()).isEqualTo("OK");
        await().atMost(AWAIT_TIMEOUT).until(() -> !haveReplicas());
      } finally {
        replica.scriptKill();
      }
      script.join();
      await().atMost(AWAIT_TIMEOUT).until(this::haveReplicas);
      client.set("a", "newer");
      assertThat(replica.get("a")).isEqualTo("newer");
    }
  }

  @Test
  void serverWithoutSeeds_takesSlotsAsSoonAsItHasStarted() {
    servers.add(
        Hydrion.start(
            Config.builder().port(0).bind("127.0.0.1").set("cluster-enabled", "yes").build()));

    assertThat(call(servers.getFirst(), "CLUSTER", "ADDSLOTS", "1")).isEqualTo("OK");
  }

  private static boolean isPrimary(Hydrion server) {
    return call(server, "CLUSTER", "NODES")
        .lines()
        .anyMatch(line -> line.contains("myself,master") && line.contains("-"));
  }

  /** Whether each primary has a replica that could take over. */
  private boolean haveReplicas() {
    try (Jedis jedis = new Jedis("127.0.0.1", servers.getFirst().port())) {
      return jedis.clusterShards().stream()
          .map(ClusterShardInfo::getNodes)
          .allMatch(
              nodes ->
                  nodes.size() > 1
                      && nodes.stream().allMatch(node -> node.getHealth().equals("online")));
    }
  }
}
