package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.util.SafeEncoder;

/**
 * The base class for tests of a two-node cluster. The first node owns the key "b", and the second
 * owns "a".
 */
public abstract class TwoNodes {
  public static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  final LocalQuorum authority = new LocalQuorum();
  private final List<Hydrion> servers = new ArrayList<>();
  @TempDir Path directory;
  Hydrion first;
  Hydrion second;

  Config.Builder configure(Config.Builder config) {
    return config;
  }

  MetadataQuorum quorum() {
    return authority;
  }

  Hydrion join() throws IOException {
    return join(Map.of());
  }

  Hydrion join(Map<String, String> directives) throws IOException {
    Config.Builder config =
        Config.builder()
            .port(0)
            .bind("127.0.0.1")
            .set("dir", Files.createTempDirectory(directory, "node").toString())
            .set("save", "")
            .set("cluster-enabled", "yes")
            .set("cluster-secret", "s3cret")
            .set("cluster-rebalance", "no");
    directives.forEach(configure(TestServers.withProxyPort(config))::set);
    servers.add(TestServers.start(config.build(), quorum()));
    return servers.getLast();
  }

  @BeforeEach
  void start() throws IOException {
    first = join();
    second = join();
    call(first, "CLUSTER ADDSLOTSRANGE 0 8191");
    call(second, "CLUSTER ADDSLOTSRANGE 8192 16383");
  }

  @AfterEach
  void stop() {
    servers.forEach(Hydrion::close);
  }

  /** Connects to the server's proxy port, or to its regular port if it has none. */
  static Jedis connect(Hydrion server) {
    int port = TestServers.proxyPort(server);
    return port == 0 ? direct(server) : new Jedis("127.0.0.1", port, 60_000);
  }

  static Jedis direct(Hydrion server) {
    return new Jedis("127.0.0.1", server.port(), 60_000);
  }

  /** Runs a command and returns its reply or error as text. */
  public static String call(Jedis client, String command) {
    String[] words = command.split(" ");
    try {
      return String.valueOf(
          SafeEncoder.encodeObject(
              client.sendCommand(
                  () -> words[0].getBytes(UTF_8), Arrays.copyOfRange(words, 1, words.length))));
    } catch (JedisDataException e) {
      return e.getMessage();
    }
  }

  static String call(Hydrion server, String command) {
    try (Jedis client = connect(server)) {
      return call(client, command);
    }
  }

  /** Runs a command on a node's own port, where CONFIG SET changes only that node. */
  static String callDirect(Hydrion server, String command) {
    try (Jedis client = direct(server)) {
      return call(client, command);
    }
  }

  static void awaitReply(Hydrion server, String command, String... parts) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(call(server, command)).contains(parts));
  }

  static String id(Hydrion server) {
    return call(server, "CLUSTER MYID");
  }

  static int slot(String key) {
    return Slots.of(key.getBytes(UTF_8), 0, key.length());
  }

  public static void startMove(String key, Hydrion from, Hydrion to) {
    assertThat(
            call(
                from,
                "CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s"
                    .formatted(slot(key), slot(key), id(to))))
        .isEqualTo("OK");
  }

  /** Gives a primary a replica that counts as in sync, but confirms nothing. */
  void addSilentReplica(Hydrion primary) {
    String id = "f".repeat(40);
    call(primary, "CONFIG SET min-replicas-sync-timeout 20");
    authority
        .propose(new TopologyChange.Join(id, TestNodes.info("127.0.0.1", 1, 2, "", "", 0)))
        .join();
    authority.propose(new TopologyChange.Replicate(id, id(primary))).join();
    authority.propose(new TopologyChange.InSync(id(primary), Set.of(id), 0)).join();
  }

  /** Keeps a node's timers from running until the result is run. */
  static Runnable stopTimers(Hydrion node) {
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    TestServers.backend(node)
        .timers()
        .after(
            0,
            () -> {
              stopped.complete(null);
              resumed.join();
            });
    stopped.join();
    return () -> resumed.complete(null);
  }

  /** Gives the slot of a key to a node, without any of its data. */
  void assign(String key, Hydrion to) {
    authority.propose(new TopologyChange.Assign(Slots.only(slot(key)), id(to), true)).join();
    LocalQuorums.deliveredTopology(authority);
  }
}
