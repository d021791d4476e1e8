package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * Kills, stops and restarts the two processes of a cluster shard. Three more nodes without slots
 * maintain the majority.
 */
@Integration
class ClusterRestartTest {
  private static final String TIMEOUT = "4000";

  @TempDir private Path directory;
  private final List<Hydrion> bystanders = new ArrayList<>();
  private final List<Server> servers = new ArrayList<>();
  private List<String> heap = List.of("-Xmx200m");
  private Server primary;
  private Server replica;

  private final class Server {
    final Path home;
    final int port = TestPorts.free();
    final int busPort = TestPorts.free();
    final String options;
    Process process;

    Server(String name, String options) throws IOException {
      home = Files.createDirectories(directory.resolve(name));
      this.options = options;
      servers.add(this);
    }

    void launch() throws IOException {
      List<String> command = new ArrayList<>();
      command.add(ProcessHandle.current().info().command().orElse("java"));
      command.addAll(heap);
      command.addAll(List.of("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"));
      command.addAll(List.of(System.getProperty("java.class.path"), Main.class.getName()));
      command.addAll(List.of("server", "--save", ""));
      String common =
          "--bind 127.0.0.1 --http-port 0 --cluster-enabled yes --cluster-node-timeout %s --port %d --cluster-port %d %s"
              .formatted(TIMEOUT, port, busPort, options);
      command.addAll(List.of(common.strip().split(" ")));
      process =
          new ProcessBuilder(command)
              .directory(home.toFile())
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(home.resolve("out").toFile()))
              .start();
    }

    void start() throws IOException {
      launch();
      awaitReply("PING", "PONG");
    }

    void kill() throws InterruptedException {
      process.destroyForcibly().waitFor();
    }

    void stop() throws InterruptedException {
      process.destroy();
      assertThat(process.waitFor()).isZero();
    }

    String call(String command) {
      try (Jedis client = new Jedis("127.0.0.1", port, 60_000)) {
        return TwoNodes.call(client, command);
      }
    }

    void awaitReply(String command, String... parts) {
      await()
          .atMost(AWAIT_TIMEOUT)
          .ignoreExceptionsInstanceOf(JedisConnectionException.class)
          .untilAsserted(() -> assertThat(call(command)).contains(parts));
    }
  }

  @AfterEach
  void closeAll() throws Exception {
    for (Server server : servers) {
      server.kill();
      Files.readAllLines(server.home.resolve("out")).forEach(System.out::println);
    }
    bystanders.parallelStream().forEach(Hydrion::close);
  }

  /** Forms the cluster. The primary creates it, and therefore becomes the cluster leader. */
  private void form(String options) throws IOException {
    primary = new Server("primary", options);
    replica = new Server("replica", options);
    primary.launch();
    replica.start();
    primary.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "OK");
    meet(replica.port, replica.busPort, replica.call("CLUSTER MYID"));
    for (int i = 0; i < 3; i++) {
      Hydrion node =
          Hydrion.start(
              Config.builder()
                  .port(0)
                  .bind("127.0.0.1")
                  .set("cluster-enabled", "yes")
                  .set("cluster-node-timeout", TIMEOUT)
                  .build());
      bystanders.add(node);
      meet(node.port(), node.clusterPort(), TwoNodes.id(node));
    }
    replica.awaitReply("CLUSTER REPLICATE " + primary.call("CLUSTER MYID"), "OK");
    awaitInfo("cluster_state:ok", "cluster_quorum_tolerance:2", "cluster_shard_tolerance:1");
  }

  private void meet(int port, int busPort, String id) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () -> {
              primary.call("CLUSTER MEET 127.0.0.1 " + port + " " + busPort);
              assertThat(primary.call("CLUSTER NODES")).contains(id);
            });
  }

  private void awaitInfo(String... parts) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () -> assertThat(TwoNodes.call(bystanders.getFirst(), "CLUSTER INFO")).contains(parts));
  }

  private void awaitReplicaRefused() {
    awaitInfo("cluster_state:fail", "CLUSTER FAILOVER FORCE on 127.0.0.1 " + replica.port);
  }

  @Test
  @Nightly
  void replicaThatComesBackEmpty_doesNotWipeTheShard() throws Exception {
    form("");
    assertThat(primary.call("SET a 1")).isEqualTo("OK");
    assertThat(primary.call("SAVE")).isEqualTo("OK");
    primary.kill();
    replica.kill();

    replica.start();
    awaitReplicaRefused();
    primary.start();

    awaitInfo("cluster_state:ok", "cluster_shard_tolerance:1");
    assertThat(primary.call("ROLE")).startsWith("[master");
    assertThat(primary.call("GET a")).isEqualTo("1");
  }

  @Test
  @Nightly
  void primaryThatComesBackEmpty_doesNotWipeTheOnlySavedCopy() throws Exception {
    form("");
    assertThat(primary.call("SET a 1")).isEqualTo("OK");
    replica.awaitReply("INFO keyspace", "keys=1");
    assertThat(replica.call("SAVE")).isEqualTo("OK");
    primary.kill();
    replica.kill();

    primary.start();
    awaitInfo("may have newer writes");
    replica.start();

    replica.awaitReply("ROLE", "[master");
    replica.awaitReply("GET a", "1");
  }

  @Test
  @Nightly
  void primaryThatWaitsForItsReplica_isShownAsDown_untilThatIsGivenUp() throws Exception {
    form("");
    primary.kill();
    replica.kill();
    primary.start();
    awaitInfo("may have newer writes", "cluster_state:fail", "cluster_slots_ok:0");
    assertThat(Runbook.run(bystanders.getFirst(), "hydrion cluster status"))
        .containsPattern(primary.port + " +primary +waiting")
        .contains("The cluster is down.", "The slots of 127.0.0.1:" + primary.port, "exit 1");

    assertThat(Runbook.run(bystanders.getFirst(), "hydrion cluster recover --forget"))
        .endsWith("exit 0");
    primary.awaitReply("SET a 1", "OK");
  }

  @Test
  @Nightly
  void successorThatComesBackWithAnOldSnapshot_givesWayToItsPredecessor() throws Exception {
    form("");
    assertThat(primary.call("SET a 1")).isEqualTo("OK");
    replica.awaitReply("INFO keyspace", "keys=1");
    assertThat(replica.call("SAVE")).isEqualTo("OK");
    assertThat(primary.call("SET a 2")).isEqualTo("OK");
    assertThat(primary.call("SAVE")).isEqualTo("OK");
    primary.stop();
    replica.awaitReply("GET a", "2");
    replica.kill();

    replica.start();
    awaitInfo("may have newer writes");
    primary.start();
    // The promoted replica may have acknowledged any number of writes since the failover.
    awaitInfo("cluster_state:ok", "cluster_possible_losses:1");

    primary.awaitReply("ROLE", "[master");
    primary.awaitReply("GET a", "2");
  }

  @Test
  @Nightly
  void replicaThatHasMissedWrites_waitsForItsPrimary() throws Exception {
    form("--appendonly yes --appendfsync always");
    assertThat(primary.call("SET a 1")).isEqualTo("OK");
    replica.stop();
    awaitInfo("cluster_replicas_in_sync:0");
    assertThat(primary.call("SET a 2")).isEqualTo("OK");
    primary.stop();

    replica.start();
    awaitReplicaRefused();
    primary.start();

    awaitInfo("cluster_state:ok", "cluster_shard_tolerance:1");
    assertThat(primary.call("GET a")).isEqualTo("2");
  }

  @Test
  @Nightly
  void replicaWithoutMemoryForTwoCopies_quarantinesItsKeys_untilItHasThePrimarys()
      throws Exception {
    heap = // the JVM options of --dev on a system that keeps keys on the heap
        List.of(
            "-Xmn6m",
            "-Xmx48m",
            "-XX:+UseCompactObjectHeaders",
            "-XX:+ExitOnOutOfMemoryError",
            "-Dhydrion.dev=true");
    form("--enable-debug-command yes --repl-diskless-sync-delay 0");
    try (Jedis client = new Jedis("127.0.0.1", primary.port, 60_000)) {
      String value = " " + "x".repeat(4000);
      for (int i = 0; TwoNodes.call(client, "SET " + i + value).equals("OK"); ) {
        i++;
      }
    }
    replica.awaitReply("DEBUG DIGEST", primary.call("DEBUG DIGEST"));
    assertThat(replica.call("SAVE")).isEqualTo("OK");

    // Force two full syncs. Only in the first is the primary known to have all of the replica's
    // data.
    for (String cause : List.of("DISK.PURGE", "DEBUG CHANGE-REPL-ID")) {
      replica.kill();
      awaitInfo("cluster_replicas_in_sync:0");
      assertThat(primary.call("DEL " + cause.length())).isEqualTo("1");
      assertThat(primary.call(cause)).isEqualTo("OK");
      replica.start();

      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> replica.call("INFO replication").contains("master_link_status:up"));
      assertThat(replica.call("DEBUG DIGEST")).isEqualTo(primary.call("DEBUG DIGEST"));
      assertThat(replica.home.resolve("out")).content().contains("has been quarantined");
      assertThat(replica.call("CLUSTER INFO"))
          .contains("cluster_quarantine_files:" + (cause.equals("DISK.PURGE") ? 0 : 1));
      awaitInfo("cluster_shard_tolerance:1");
    }
  }

  @Test
  @Nightly
  void rollingRestart_givesNoErrorAndLosesNoWrite() throws Exception {
    form("");
    AtomicBoolean isOver = new AtomicBoolean();
    CompletableFuture<Long> counted =
        CompletableFuture.supplyAsync(() -> count(isOver), Thread::startVirtualThread);
    try {
      for (Server server : List.of(primary, replica)) {
        if (server == replica) {
          upgradeAsDocumented(server);
        } else {
          assertThat(repliesWhileStopping(server))
              .allMatch(reply -> reply.matches("null|MOVED .*"));
          server.start();
        }
        server.awaitReply("INFO replication", "master_link_status:up");
        awaitInfo("cluster_quorum_tolerance:2", "cluster_shard_tolerance:1");
      }
    } finally {
      isOver.set(true);
    }
    assertThat(counted.join()).isPositive();
  }

  /** Stops a server, and returns the different replies to a client that ignores redirections. */
  private static Set<String> repliesWhileStopping(Server server) throws InterruptedException {
    Set<String> replies = new HashSet<>();
    try (Jedis client = new Jedis("127.0.0.1", server.port, 60_000)) {
      client.ping();
      server.process.destroy();
      while (true) {
        replies.add(TwoNodes.call(client, "GET b"));
      }
    } catch (JedisConnectionException stopped) {
      assertThat(server.process.waitFor()).isZero();
      return replies;
    }
  }

  private void upgradeAsDocumented(Server server) throws Exception {
    List<String> steps =
        Pattern.compile("(?s)```sh\n(.*?)```")
            .matcher(Files.readString(Path.of("docs/operate/upgrade.md")))
            .results()
            .map(block -> block.group(1))
            .toList();
    shell(steps.get(0), server);
    assertThat(server.process.waitFor()).isZero();
    server.launch();
    shell(steps.get(1), server);
    assertThat(shell(steps.get(2), server)).contains("cluster_version:1");
  }

  private String shell(String commands, Server on) throws Exception {
    Path output = directory.resolve("shell.out");
    ProcessBuilder shell =
        Program.shell(commands, Program.REDIS_CLI)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    shell.environment().putAll(Map.of("HOST", "127.0.0.1", "PORT", "" + on.port));
    Process process = shell.start();
    try {
      assertThat(process.waitFor(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS))
          .as(commands)
          .isTrue();
      assertThat(process.exitValue()).as(Files.readString(output)).isZero();
      return Files.readString(output);
    } finally {
      process.destroyForcibly();
    }
  }

  /** Increments a key as a cluster client does: it follows redirections. */
  private long count(AtomicBoolean isOver) {
    long count = 0;
    Server owner = primary;
    while (!isOver.get()) {
      try (Jedis client = new Jedis("127.0.0.1", owner.port, 60_000)) {
        for (String reply;
            !isOver.get() && !(reply = TwoNodes.call(client, "INCR a")).startsWith("MOVED"); ) {
          assertThat(reply).isEqualTo(Long.toString(++count));
        }
      } catch (JedisConnectionException stopped) {
        // The server handed over to its replica before it stopped.
      }
      owner = owner == primary ? replica : primary;
    }
    return count;
  }
}
