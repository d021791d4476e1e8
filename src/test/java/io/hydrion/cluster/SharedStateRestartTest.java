package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests what a node takes from its configuration file, and what from its cluster, at a start. */
@Integration
class SharedStateRestartTest extends RealNodes {
  private final List<Integer> busPorts = Stream.generate(TestPorts::free).limit(3).toList();
  private int shards = 1;

  private Path file(int number) {
    return directory.resolve(number + ".conf");
  }

  /** Starts a node from its configuration file, which is written at the first start. */
  private Hydrion node(int number, String... options) throws IOException {
    if (!Files.exists(file(number))) {
      Files.writeString(
          file(number),
          """
          dir %s
          bind 127.0.0.1
          port %d
          save ""
          repl-diskless-sync-delay 0
          requirepass old
          user reader on >reads +@all
          cluster-enabled yes
          cluster-shards %d
          cluster-replicas 2
          cluster-secret s3cret
          cluster-port %d
          cluster-seeds "%s"
          """
              .formatted(
                  Files.createDirectories(directory.resolve("node" + number)),
                  TestPorts.free(),
                  shards,
                  number < busPorts.size() ? busPorts.get(number) : TestPorts.free(),
                  busPorts.stream()
                      .map(port -> "127.0.0.1:1@" + port)
                      .collect(Collectors.joining(" "))));
    }
    List<String> arguments = new ArrayList<>(List.of(file(number).toString()));
    arguments.addAll(List.of(options));
    servers.add(Hydrion.start(Config.load(arguments, Map.of(), InputStream.nullInputStream())));
    return servers.getLast();
  }

  private List<Hydrion> form() throws IOException {
    List<Hydrion> nodes = List.of(node(0), node(1), node(2));
    nodes.forEach(SharedStateRestartTest::awaitReady);
    return nodes;
  }

  private static void awaitReady(Hydrion node) {
    await().atMost(AWAIT_TIMEOUT).until(() -> run(node, "CLUSTER INFO").contains("ready:1"));
  }

  private static String run(Hydrion node, String command) {
    return KeptServers.run(node.client(), command.split(" "));
  }

  private static void assertNewUsers(Hydrion node) {
    try (Jedis client = TwoNodes.direct(node)) {
      assertThat(call(client, "AUTH old")).startsWith("WRONGPASS");
      assertThat(call(client, "AUTH reader reads")).startsWith("WRONGPASS");
      assertThat(call(client, "AUTH new")).isEqualTo("OK");
    }
  }

  private static void changeUsers(Hydrion node) {
    assertThat(run(node, "ACL DELUSER reader")).isEqualTo("1");
    assertThat(run(node, "CONFIG SET requirepass new min-replicas-sync 1")).isEqualTo("OK");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  @Nightly
  void acknowledgedChange_isInEachNodesDirectory_andNotInItsConfiguration(int clusterShards)
      throws IOException {
    shards = clusterShards;
    List<Hydrion> nodes = form();
    changeUsers(nodes.getFirst());
    // This is what a kill directly after the reply would leave.
    Path saved = directory.resolve("node2/cluster/topology.json");
    byte[] atReply = Files.readAllBytes(saved);
    nodes.forEach(SharedStateRestartTest::assertNewUsers);

    for (int i = 0; i < nodes.size(); i++) {
      assertThat(run(nodes.get(i), "CONFIG SET replica-priority 7")).isEqualTo("OK");
      assertThat(run(nodes.get(i), "CONFIG REWRITE")).isEqualTo("OK");
      assertThat(Files.readString(file(i)))
          .contains("replica-priority 7", "requirepass old", "user reader on >reads")
          .doesNotContain("replicaof", "min-replicas-sync", "user default");
    }
    nodes.parallelStream().forEach(Hydrion::close);
    Files.write(saved, atReply);

    Hydrion alone = node(2);
    assertNewUsers(alone);
    assertThat(run(alone, "CONFIG GET min-replicas-sync")).contains("1");
    assertThat(run(alone, "INFO replication")).doesNotContain("role:master");
    assertNewUsers(node(1));
    assertNewUsers(node(0));
  }

  @Test
  void passwordThatChangesInTheConfiguration_replacesTheSharedOne_once() throws IOException {
    List<Hydrion> nodes = form();
    changeUsers(nodes.getFirst());
    nodes.get(2).close();
    Hydrion restarted;
    try (LogLines log = new LogLines(SharedState.class.getName())) {
      restarted = node(2);
      assertThat(log.lines()).anyMatch(line -> line.contains("requirepass of this node's"));
    }
    assertThat(run(restarted, "CONFIG GET requirepass")).contains("overridden by the cluster");
    assertThat(run(restarted, "CONFIG SOURCES requirepass")).contains("cluster");
    assertThat(run(restarted, "CONFIG SOURCES min-replicas-sync")).contains("cluster");
    assertThat(
            KeptServers.run(
                restarted.client(), "CONFIG", "SET", "requirepass", "(overridden by the cluster)"))
        .contains("no password");

    restarted.close();
    restarted = node(2, "--requirepass", "declared");
    assertThat(logIn(restarted, "declared")).isEqualTo("OK");
    assertThat(logIn(restarted, "new")).startsWith("WRONGPASS");
    assertThat(run(restarted, "CONFIG GET requirepass")).contains("declared");
    assertThat(run(restarted, "CONFIG SOURCES requirepass")).contains("command line");
    await().atMost(AWAIT_TIMEOUT).until(() -> logIn(nodes.getFirst(), "declared").equals("OK"));

    // The rest of the rolling restart does not undo a later command.
    awaitReady(restarted);
    assertThat(run(restarted, "CONFIG SET requirepass later")).isEqualTo("OK");
    nodes.get(1).close();
    Hydrion next = node(1, "--requirepass", "declared");
    awaitReady(next);
    assertThat(logIn(next, "later")).isEqualTo("OK");
    assertThat(logIn(next, "declared")).startsWith("WRONGPASS");
  }

  @Test
  void passwordThatIsRemovedFromTheConfiguration_opensNothing_andTakesEffectWhenItReturns()
      throws IOException {
    List<Hydrion> nodes = form();
    assertThat(run(nodes.getFirst(), "CONFIG SET requirepass old")).isEqualTo("OK");
    nodes.get(2).close();
    Path record = directory.resolve("node2/cluster/password.json");
    String recorded = Files.readString(record);

    Hydrion restarted = node(2, "--requirepass", "");
    await().atMost(AWAIT_TIMEOUT).until(() -> !Files.readString(record).equals(recorded));
    assertThat(List.of(nodes.getFirst(), restarted)).noneMatch(SharedStateRestartTest::isOpen);

    assertThat(KeptServers.run(nodes.getFirst().client(), "CONFIG", "SET", "requirepass", ""))
        .isEqualTo("OK");
    assertThat(isOpen(restarted)).isTrue();
    restarted.close();
    assertThat(isOpen(node(2))).isFalse();
    await().atMost(AWAIT_TIMEOUT).until(() -> !isOpen(nodes.getFirst()));
  }

  @Test
  void setting_reachesANodeThatWasDown_andYieldsToAnEditOfItsConfiguration() throws IOException {
    List<Hydrion> nodes = form();
    try (Jedis client = TwoNodes.direct(nodes.get(1))) {
      call(client, "AUTH old");
      call(client, "CONFIG SET timeout 300");
      call(client, "CONFIG REWRITE");
    }
    nodes.get(2).close();
    assertThat(run(nodes.getFirst(), "CONFIG SET timeout 500")).isEqualTo("OK");
    Hydrion returned = node(2);
    assertThat(run(returned, "CONFIG GET timeout")).contains("500");

    awaitReady(returned);
    assertThat(run(nodes.get(1), "CONFIG REWRITE")).isEqualTo("OK");
    assertThat(Files.readString(file(1))).contains("timeout 300");
    nodes.get(1).close();
    Hydrion unedited = node(1);
    assertThat(run(unedited, "CONFIG GET timeout")).contains("500");

    awaitReady(unedited);
    returned.close();
    Hydrion edited = node(2, "--timeout", "700");
    assertThat(run(edited, "CONFIG GET timeout")).contains("700");
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(run(unedited, "CLUSTER PROBLEMS"))
                    .contains(edited.port() + " differ from", " in timeout."));
    assertThat(run(unedited, "CONFIG GET timeout")).contains("500");
  }

  private static boolean isOpen(Hydrion node) {
    try (Jedis client = TwoNodes.direct(node)) {
      return call(client, "PING").equals("PONG");
    }
  }

  private static String logIn(Hydrion node, String password) {
    try (Jedis client = TwoNodes.direct(node)) {
      return call(client, "AUTH " + password);
    }
  }

  @Test
  void nodesThatMissedAChange_fetchItFirst_andALostPasswordCanBeReplaced() throws IOException {
    List<Hydrion> nodes = form();
    nodes.getLast().close();
    changeUsers(nodes.getFirst());

    Hydrion returned = node(2, "--user", "rescue", "on", ">temporary", "+@all");
    assertNewUsers(returned);
    assertNewUsers(node(3));

    awaitReady(returned);
    try (Jedis client = TwoNodes.direct(returned)) {
      assertThat(call(client, "AUTH rescue temporary")).isEqualTo("OK");
      // The password equals this node's own setting, but must still replace the shared one.
      assertThat(call(client, "CONFIG SET requirepass old")).isEqualTo("OK");
    }
    try (Jedis client = TwoNodes.direct(nodes.getFirst())) {
      assertThat(call(client, "AUTH old")).isEqualTo("OK");
      call(client, "ACL DELUSER rescue");
      assertThat(run(returned, "ACL USERS")).isEqualTo("[default]");
    }
  }

  private static String logInFromAfar(Hydrion node, String password) {
    return String.valueOf(new TestClient(TestServers.engine(node), false).call("AUTH", password));
  }

  @Test
  void nodeThatStartsAlone_takesNoPasswordFromAfar_untilItHearsFromItsCluster() throws IOException {
    List<Hydrion> nodes = form();
    nodes.getLast().close();
    changeUsers(nodes.getFirst());
    nodes.parallelStream().forEach(Hydrion::close);

    Hydrion alone = node(2);
    assertThat(logInFromAfar(alone, "old")).contains("passwords may be outdated");
    assertThat(logIn(alone, "old")).isEqualTo("OK");

    node(0);
    node(1);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> !logInFromAfar(alone, "old").contains("passwords may be outdated"));
    assertThat(logInFromAfar(alone, "old")).contains("WRONGPASS");
    assertThat(logInFromAfar(alone, "new")).isEqualTo("OK");
  }

  @Test
  void removedNodeThatRestarts_takesNoPasswordFromAfar_untilItGetsANewOne() throws IOException {
    List<Hydrion> nodes = form();
    changeUsers(nodes.getFirst());
    Hydrion spare = node(3);
    awaitReady(spare);
    await().atMost(AWAIT_TIMEOUT).until(() -> run(spare, "CLUSTER RESET").equals("OK"));
    spare.close();

    Hydrion removed = node(3);
    assertThat(logInFromAfar(removed, "old")).contains("passwords may be outdated");
    assertThat(run(removed, "CONFIG SET requirepass own")).isEqualTo("OK");
    assertThat(logInFromAfar(removed, "own")).isEqualTo("OK");
  }
}
