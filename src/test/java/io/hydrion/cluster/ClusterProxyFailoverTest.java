package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.TestServers;
import io.hydrion.cluster.proxy.Forwarder;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.Errors;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestNodes;
import io.hydrion.testing.TestSocket;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests what a client of the proxy port sees while the node that owns its key fails and is
 * replaced.
 */
class ClusterProxyFailoverTest extends TwoNodes {
  private static final String DOWN = "-" + Errors.CLUSTER_DOWN;

  @AutoClose private TestSocket client;
  private String owner;

  @Override
  Config.Builder configure(Config.Builder config) {
    return config
        .set("cluster-node-timeout", "60000")
        .set("cluster-secret", "")
        .set("cluster-split-commands", "yes")
        .set("search-timeout", "0")
        .httpPort(0)
        .set("repl-diskless-sync-delay", "0");
  }

  @BeforeEach
  void connectClient() throws IOException {
    client = new TestSocket(TestServers.proxyPort(first));
    owner = id(second);
  }

  private void send(String pipeline) throws IOException {
    client.send(
        Arrays.stream(pipeline.split("; ")).map(line -> line.split(" ")).toArray(String[][]::new));
  }

  private String replies(int count) throws IOException {
    return client.read(count).stream()
        .map(reply -> String.valueOf(reply).replaceFirst("^-", ""))
        .toList()
        .toString();
  }

  private static void until(Callable<Boolean> condition) {
    await()
        .atMost(Duration.ofSeconds(20))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .until(condition);
  }

  private boolean holdsCommands() {
    return TestServers.backend(first).context().sessions().all().stream()
        .anyMatch(
            session ->
                session.isPostponed()
                    || (session.cluster().forwarding() instanceof Forwarder forwarder
                        && !forwarder.keepsOrder(authority.topology())));
  }

  private void awaitHeldOrAnswered() {
    until(() -> holdsCommands() || client.hasInput());
  }

  private String addReplica() throws IOException {
    String replica = id(join());
    authority.propose(new TopologyChange.Replicate(replica, owner)).join();
    return replica;
  }

  private void markFailed() {
    authority.propose(new TopologyChange.Failed(owner, true)).join();
  }

  private void promote(String replica) {
    markFailed();
    authority.propose(new TopologyChange.Promote(replica, true, 0)).join();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void pipeline_waitsForTheNewOwner_andKeepsItsOrder(boolean isDetected) throws IOException {
    String replica = addReplica();
    second.close();
    if (isDetected) {
      markFailed();
    }
    send("INCR a; INCR b; INCR a; GET a; MULTI; INCR a; EXEC; MGET a b; DBSIZE");
    awaitHeldOrAnswered();
    promote(replica);
    assertThat(replies(9)).isEqualTo("[1, 1, 2, 2, OK, QUEUED, [3], [3, 1], 2]");
  }

  @ParameterizedTest
  @CsvSource({"MSET a 1 b 2, OK", "FLUSHALL, OK", "DBSIZE, 0", "WATCH a, OK", "BLPOP a 0.01, null"})
  void otherKindsOfCommands_waitToo(String command, String reply) throws IOException {
    String replica = addReplica();
    second.close();
    send(command);
    awaitHeldOrAnswered();
    promote(replica);
    assertThat(replies(1)).isEqualTo("[" + reply + "]");
  }

  @Test
  void flushThatWaitsForAFailover_runsOnceOnTheOtherNodes() throws IOException {
    String replica = addReplica();
    try (Jedis other = new Jedis("127.0.0.1", first.port())) {
      other.set("b", "old");
      second.close();
      send("FLUSHALL");
      until(() -> !other.exists("b"));
      other.set("b", "new");
      authority.propose(new TopologyChange.Configure("")).join();
      promote(replica);
      assertThat(replies(1)).isEqualTo("[OK]");
      assertThat(other.get("b")).isEqualTo("new");
    }
  }

  @Test
  void httpRequest_waitsToo() throws IOException {
    String replica = addReplica();
    second.close();
    try (RawSocket http = new RawSocket(first.httpPort())) {
      http.send(
          "POST /incr/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
              .getBytes(ISO_8859_1));
      until(this::holdsCommands);
      promote(replica);
      assertThat(http.rest()).contains(" 200 ", "{\"result\":1}");
    }
  }

  @Test
  void clientBlockedOnAnotherShard_staysBlocked() throws IOException {
    String replica = addReplica();
    send("BLPOP b 0");
    awaitReply(first, "INFO clients", "blocked_clients:1");
    promote(replica);
    call(first, "RPUSH b x");
    assertThat(replies(1)).isEqualTo("[[b, x]]");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void wait_endsAtItsLimit(boolean isDetected) throws IOException {
    call(first, "CONFIG SET cluster-node-timeout 20");
    second.close();
    if (isDetected) {
      markFailed();
    }
    send("INCR a; GET a; INCR a");
    for (int i = 0; i < 3; i++) {
      assertThat(replies(1)).startsWith("[CLUSTERDOWN ");
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void wait_endsWithItsClient(boolean isDetected, boolean isKilled) throws IOException {
    String replica = addReplica();
    Object id = client.call("CLIENT", "ID");
    second.close();
    if (isDetected) {
      markFailed();
    }
    Session session = TestServers.backend(first).context().sessions().find((Long) id);
    send("INCR a");
    awaitHeldOrAnswered();
    assertThat(client.hasInput()).isFalse();
    if (isKilled) {
      call(first, "CLIENT KILL ID " + id);
    } else {
      client.close();
    }
    until(() -> session.isClosing() && session.cluster().heldBytes() == 0);
    promote(replica);
    assertThat(call(first, "INCR a")).isEqualTo("1");
  }

  @Test
  void heldCommands_countAsMemoryOfTheirClient_andStopItsInput() throws IOException {
    Session session =
        TestServers.backend(first).context().sessions().find((Long) client.call("CLIENT", "ID"));
    second.close();
    send("SET a " + "v".repeat(50_000));
    awaitHeldOrAnswered();
    long held = session.cluster().heldBytes();
    assertThat(held).isGreaterThan(50_000);
    send("SET a 1");
    until(() -> session.isPostponed());
    assertThat(session.cluster().heldBytes()).isEqualTo(held);
  }

  @ParameterizedTest
  @ValueSource(strings = {DOWN, "-CLUSTERDOWN Hash slot not served", "-LOADING The data"})
  void refusedWrites_areSentAgainInOrder(String refusal) throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("INCR a; DECR a");
      node.expect("INCR a", "DECR a").reply(refusal, refusal);
      node.expect("INCR a").reply(":1").expect("DECR a").reply(":0");
      assertThat(replies(2)).isEqualTo("[1, 0]");
    }
  }

  @Test
  void refusedWrite_isNotSentAgain_afterALaterOneHasRun() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("SET a old; SET a new");
      node.expect("SET a old", "SET a new").reply(DOWN, "+OK");
      assertThat(replies(2)).isEqualTo("[" + Errors.CLUSTER_DOWN + ", OK]");
    }
  }

  @ParameterizedTest
  @CsvSource({"-UNCONFIRMED late, UNCONFIRMED late", "-" + DOWN + ", " + Errors.CLUSTER_DOWN})
  void errorOfAWriteOrScriptThatHasRun_isPassedOn(String sent, String error) throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("EVAL script 1 a");
      node.expect("EVAL script 1 a").reply(sent);
      assertThat(replies(1)).isEqualTo("[" + error + "]");
    }
  }

  @Test
  void writeWithoutAReply_isInDoubt_butAReadIsRepeated() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("INCR a; GET a");
      node.expect("INCR a", "GET a").hangUp();
      assertThat(replies(1)).startsWith("[INDOUBT ");
      node.expect("GET a").reply("+1");
      assertThat(replies(1)).isEqualTo("[1]");
    }
  }

  /** The owner keeps its lease, so no failover ends the wait. */
  @ParameterizedTest
  @ValueSource(strings = {"INCR a", "BLPOP a 0", "GET a", "DBSIZE"})
  @Integration
  void commandForAnOwnerThatOnlyThisNodeCannotReach_fails(String command) throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send(command);
      node.expect(command).port.close();
      call(first, "CONFIG SET cluster-node-timeout 20");
      assertThat(replies(1)).matches("\\[(INDOUBT|CLUSTERDOWN) .*");
    }
  }

  @Test
  @Integration
  void commandForAnOwnerThatIsSlowButReachable_goesOnWaiting() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("INCR a");
      node.expect("INCR a");
      call(first, "CONFIG SET cluster-node-timeout 20");
      for (int probes = 0; probes < 3; probes++) {
        node.port.accept().close();
      }
      node.reply(":1");
      assertThat(replies(1)).isEqualTo("[1]");
    }
  }

  @Test
  void readThatBreaksEveryLink_fails() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("GET a");
      for (int i = 0; i < 3; i++) {
        node.expect("GET a").hangUp();
      }
      assertThat(replies(1)).startsWith("[CLUSTERDOWN ");
    }
  }

  @Test
  void transactionWithoutAReply_isInDoubt() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("MULTI; GET a; INCR a; EXEC");
      node.expect("MULTI", "GET a", "INCR a", "EXEC").hangUp();
      assertThat(replies(4)).startsWith("[OK, QUEUED, QUEUED, INDOUBT ");
    }
  }

  @Test
  void splitWriteThatHasRunInPart_isInDoubt() throws IOException {
    call(first, "CONFIG SET cluster-node-timeout 20");
    second.close();
    assertThat(call(first, "MSET a 1 b 2")).startsWith("INDOUBT ");
  }

  @Test
  void splitWriteWithAMissingValue_writesNothing() {
    assertThat(call(first, "MSET a 1 b 2 c")).contains("wrong number of arguments for 'mset'");
    assertThat(call(first, "EXISTS a b")).isEqualTo("0");
  }

  @Test
  void queryOfAllShards_isRepeated() throws IOException {
    try (ScriptedOwner node = new ScriptedOwner()) {
      send("TS.QUERYINDEX l=v");
      node.expect("TS.QUERYINDEX").hangUp();
      node.expect("TS.QUERYINDEX").reply(DOWN);
      node.expect("TS.QUERYINDEX").reply("*0");
      assertThat(replies(1)).isEqualTo("[[]]");
    }
  }

  /**
   * A fake node that replaces the second node and answers forwarded commands with scripted replies.
   */
  private final class ScriptedOwner implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 20_000;

    private final ServerSocket port = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private Socket link;
    private BufferedReader in;

    ScriptedOwner() throws IOException {
      port.setSoTimeout(TIMEOUT_MILLIS);
      second.close();
      NodeInfo info = TestNodes.info("127.0.0.1", port.getLocalPort(), 2, "", "", 0);
      authority.propose(new TopologyChange.Join(owner, info)).join();
    }

    /**
     * Reads commands and expects them to start with the given prefixes. Connection setup commands
     * are answered automatically.
     */
    ScriptedOwner expect(String... commands) throws IOException {
      if (link == null) {
        link = port.accept();
        link.setSoTimeout(TIMEOUT_MILLIS);
        in = new BufferedReader(new InputStreamReader(link.getInputStream(), ISO_8859_1));
      }
      for (String expected : commands) {
        String command;
        while ((command = read()).matches("(HELLO|REPLCONF|CLIENT) .*")) {
          reply("+OK");
        }
        assertThat(command).startsWith(expected);
      }
      return this;
    }

    private String read() throws IOException {
      String header;
      do {
        header = in.readLine();
      } while (!header.matches("\\*[1-9]\\d*"));
      List<String> words = new ArrayList<>();
      for (int i = Integer.parseInt(header.substring(1)); i > 0; i--) {
        in.readLine();
        words.add(in.readLine());
      }
      return String.join(" ", words);
    }

    ScriptedOwner reply(String... lines) throws IOException {
      link.getOutputStream().write((String.join("\r\n", lines) + "\r\n").getBytes(ISO_8859_1));
      return this;
    }

    void hangUp() throws IOException {
      link.close();
      link = null;
    }

    @Override
    public void close() throws IOException {
      port.close();
      if (link != null) {
        link.close();
      }
    }
  }
}
