package io.hydrion;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.TwoNodes;
import io.hydrion.config.ConfigException;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.util.Bytes;
import io.lettuce.core.RedisClient;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.exceptions.JedisConnectionException;

class LocalDeploymentTest {
  /** One key for each of the three cluster shards. */
  private static final List<String> KEYS = List.of("a", "b", "c");

  @SuppressWarnings("deprecation") // Jedis's newer TLS API requires a trust store file
  private static JedisClientConfig client(LocalDeployment deployment) {
    var config = DefaultJedisClientConfig.builder().timeoutMillis(60_000);
    config.password(deployment.password());
    if (deployment.hasTls()) {
      SSLParameters parameters = new SSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      config.ssl(true).sslParameters(parameters);
      config.sslSocketFactory(deployment.sslContext().getSocketFactory());
    }
    return config.build();
  }

  private static Jedis connect(LocalDeployment deployment) {
    return new Jedis(HostAndPort.from(deployment.addresses().getFirst()), client(deployment));
  }

  private static RedisClusterClient connectToAll(LocalDeployment cluster) {
    return RedisClusterClient.builder()
        .nodes(cluster.addresses().stream().map(HostAndPort::from).collect(toSet()))
        .clientConfig(client(cluster))
        .build();
  }

  private static LocalDeployment.Builder builder(boolean isSecure) {
    return LocalDeployment.builder().tls(isSecure).directives(isSecure ? "requirepass 'a b'" : "");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void replica_takesOverTheAddress_withAllWrites(boolean isSecure) {
    try (LocalDeployment deployment = builder(isSecure).replicas(2).start()) {
      for (int round = 0; round < 2; round++) {
        for (long count = 1; count <= 3; count++) {
          try (Jedis jedis = connect(deployment)) {
            assertThat(jedis.incr("n")).isEqualTo(count);
            deployment.killPrimary();
            assertThatThrownBy(jedis::ping).isInstanceOf(JedisConnectionException.class);
          }
        }
        assertThatThrownBy(deployment::primary).isInstanceOf(IllegalStateException.class);
        deployment.reset();
        assertThat(deployment.replicas(deployment.primary())).hasSize(2);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void cluster_servesAtOnce_andAfterEachPrimaryIsKilled(boolean isSecure) {
    try (LocalDeployment cluster = builder(isSecure).shards(3).replicas(1).start()) {
      assertThat(KEYS.stream().map(cluster::primary)).doesNotHaveDuplicates();
      for (int round = 0; round < 2; round++) {
        try (RedisClusterClient client = connectToAll(cluster)) {
          KEYS.forEach(key -> assertThat(client.incr(key)).isOne());
        }
        KEYS.forEach(cluster::killPrimary);
        try (RedisClusterClient client = connectToAll(cluster)) {
          KEYS.forEach(key -> assertThat(client.incr(key)).isEqualTo(2));
        }
        cluster.reset();
        assertThat(cluster.servers().stream().map(node -> isSecure ? node.tlsPort() : node.port()))
            .map(port -> "127.0.0.1:" + port)
            .containsExactlyInAnyOrderElementsOf(cluster.addresses());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void jedis_followsTheSentinel(boolean isSecure) {
    try (LocalDeployment group =
            builder(isSecure).replicas(2).directives("sentinel-primary-name shop").start();
        RedisSentinelClient jedis =
            RedisSentinelClient.builder()
                .masterName("shop")
                .sentinels(
                    group.sentinelAddresses().stream().map(HostAndPort::from).collect(toSet()))
                .sentinelClientConfig(client(group))
                .clientConfig(client(group))
                .build()) {
      failOverAndReset(
          group,
          () -> {
            int port = isSecure ? group.primary().tlsPort() : group.primary().port();
            await().atMost(AWAIT_TIMEOUT).until(() -> jedis.getCurrentMaster().getPort() == port);
            return jedis.incr("n");
          });
    }
  }

  @Test
  @Integration
  void lettuce_followsTheSentinel() {
    try (LocalDeployment group =
            builder(false).replicas(2).directives("requirepass secret").start();
        RedisClient lettuce =
            RedisClient.create(
                "redis-sentinel://secret@%s/3#%s"
                    .formatted(group.sentinelAddresses().getFirst(), group.sentinelPrimaryName()));
        var connection = lettuce.connect()) {
      failOverAndReset(
          group,
          () -> {
            await()
                .atMost(AWAIT_TIMEOUT)
                .until(
                    () ->
                        KeptServers.run(group.primary().client(), "CLIENT", "LIST")
                            .contains("lib-name=Lettuce"));
            return connection.sync().incr("n");
          });
    }
  }

  private static void failOverAndReset(LocalDeployment group, LongSupplier increment) {
    for (int round = 0; round < 2; round++) {
      assertThat(increment.getAsLong()).isOne();
      for (long count = 2; count <= 3; count++) {
        group.killPrimary();
        assertThat(increment.getAsLong()).isEqualTo(count);
      }
      group.reset();
    }
  }

  @Test
  @Integration
  void group_keepsItsStoresAndUsers() {
    try (LocalDeployment group =
        builder(false)
            .replicas(1)
            .directives(
                "store carts maxmemory 8mb", "user app on >secret ~* +@all", "user default off")
            .start()) {
      for (int round = 0; round < 3; round++) {
        var login =
            DefaultJedisClientConfig.builder()
                .user("app")
                .password("secret")
                .timeoutMillis(60_000)
                .build();
        try (Jedis jedis = new Jedis(HostAndPort.from(group.addresses().getFirst()), login)) {
          assertThat(TwoNodes.call(jedis, "SELECT carts")).isEqualTo("OK");
          assertThat(jedis.incr("n")).isOne();
        }
        group.killPrimary();
        group.reset();
      }
    }
  }

  /** Tests the example in the Javadoc of LocalDeployment. */
  @Test
  void embeddedClient_reachesTheNewPrimary() {
    try (var cluster = LocalDeployment.builder().shards(3).replicas(1).start()) {
      cluster.primary().client().set("a", "1");
      cluster.killPrimary("a");
      assertThat(cluster.primary().client().get("a")).isEqualTo("1");
    }
  }

  @Test
  void search_hasNoTimeout() {
    try (var deployment = LocalDeployment.builder().start();
        Jedis jedis = connect(deployment)) {
      assertThat(jedis.configGet("search-timeout")).containsEntry("search-timeout", "0");
    }
  }

  @Test
  void shardWithoutServers_isDown_untilTheReset() {
    try (LocalDeployment cluster = LocalDeployment.builder().shards(2).replicas(1).start()) {
      cluster.killPrimary("a");
      cluster.killPrimary("a");
      HydrionClient client = cluster.primary().client();
      client.call("CONFIG", "SET", "cluster-node-timeout", "0"); // do not wait for a failover
      assertThatThrownBy(() -> client.get("a")).isInstanceOf(CommandException.ClusterDown.class);
      cluster.reset();
      client.set("a", "1");
      cluster.killPrimary("a");
      assertThat(client.get("a")).isEqualTo("1");
    }
  }

  @Test
  void clock_expiresKeysOnAllServers_andIsSetBack() {
    try (LocalDeployment deployment = LocalDeployment.builder().replicas(1).start();
        Jedis replica = new Jedis("127.0.0.1", deployment.servers().getLast().port(), 60_000)) {
      HydrionClient primary = deployment.primary().client();
      primary.call("SET", "k", "v", "EX", "86400");
      deployment.advanceClock(Duration.ofHours(23));
      deployment.awaitReplicas();
      assertThat(replica.get("k")).isEqualTo("v");
      deployment.advanceClock(Duration.ofHours(2));
      assertThat(replica.get("k")).isNull();
      assertThat(primary.get("k")).isNull();

      deployment.reset();
      primary.call("SET", "k", "v", "PXAT", "" + (System.currentTimeMillis() + 3_600_000));
      assertThat(primary.call("WAIT", "1", "60000")).isEqualTo(1L);
      assertThat(replica.get("k")).isEqualTo("v");
    }
  }

  @Test
  void cutConnections_hitsOnlyClientsOnTheNetwork() {
    try (LocalDeployment deployment = LocalDeployment.builder().replicas(1).start();
        Jedis cut = connect(deployment)) {
      HydrionClient embedded = deployment.primary().client();
      cut.set("k", "v");
      byte[] link = (byte[]) embedded.call("CLIENT", "LIST", "TYPE", "replica");
      deployment.cutConnections();
      assertThatThrownBy(() -> cut.del("k")).isInstanceOf(JedisConnectionException.class);
      assertThat(embedded.get("k")).isEqualTo("v");
      try (Jedis again = connect(deployment)) {
        String id = Bytes.string(link).split(" ", -1)[0];
        assertThat(again.clientList()).contains(id + " ");
      }
    }
  }

  @Test
  void close_leavesNoPortsAndNoFiles() {
    Path certificate;
    int port;
    try (LocalDeployment deployment = builder(true).directives("appendonly yes").start()) {
      certificate = deployment.certificateFile();
      port = deployment.primary().tlsPort();
    }
    assertThat(certificate.getParent()).doesNotExist();
    assertThatThrownBy(() -> new Socket(InetAddress.getLoopbackAddress(), port).close())
        .isInstanceOf(ConnectException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"MULTI", "SELECT 2", "CLIENT PAUSE 999999 WRITE", "REPLICAOF 127.0.0.1 1"})
  void reset_undoesWhatWouldSpoilTheNextTest(String command) {
    try (LocalDeployment deployment =
        LocalDeployment.builder()
            .replicas(command.startsWith("REPLICAOF") ? 0 : 1)
            .directives("requirepass a")
            .start()) {
      deployment.primary().client().call(command.split(" "));
      deployment.reset();
      deployment.primary().client().set("a", "1");
      assertThat(deployment.primary().store().get(new byte[] {'a'})).containsExactly('1');
    }
  }

  @Test
  void reset_replacesAServerThatWasClosed_onItsPort() {
    try (LocalDeployment deployment = LocalDeployment.builder().replicas(1).start()) {
      int port = deployment.primary().port();
      deployment.primary().close();
      deployment.reset();
      assertThat(deployment.primary().port()).isEqualTo(port);
      assertThat(deployment.replicas(deployment.primary())).hasSize(1);
    }
  }

  @Test
  void unknownDirective_isNamed() {
    assertThatThrownBy(() -> LocalDeployment.builder().directives("maxmemroy 64mb").start())
        .satisfies(e -> assertThat(e.toString()).contains("'maxmemroy'"));
  }

  @Test
  void unbalancedQuotes_areRefused() {
    assertThatThrownBy(() -> LocalDeployment.builder().directives("requirepass \"a").start())
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("Unbalanced quotes");
  }
}
