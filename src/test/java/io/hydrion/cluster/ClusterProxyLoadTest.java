package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestNodes;
import io.hydrion.testing.TestSocket;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests how one client of the proxy port can affect the others. All clients share one event loop.
 */
class ClusterProxyLoadTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("io-threads", "1");
  }

  private static String[][] times(int count, String... command) {
    String[][] commands = new String[count][];
    Arrays.fill(commands, command);
    return commands;
  }

  private static ClientMemory memory(Hydrion node) {
    return TestServers.backend(node).context().clientMemory();
  }

  private TestSocket socket() throws IOException {
    return new TestSocket(TestServers.proxyPort(first));
  }

  private void awaitPausedWrites(int count) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(second, "INFO clients").contains("blocked_clients:" + count + "\r"));
  }

  @Test
  void commandThatDoesNotEnd_delaysNoOtherClient() throws IOException {
    call(second, "SET a 1");
    call(second, "CLIENT PAUSE 600000 WRITE");
    try (TestSocket writer = socket()) {
      writer.send(times(2, "INCR", "a"));
      awaitPausedWrites(1);
      assertThat(call(first, "GET a")).isEqualTo("1");
      call(second, "CLIENT UNPAUSE");
      assertThat(writer.read(2)).containsExactly(2L, 3L);
    }
  }

  @Test
  void commandsOfAClientThatIsGone_endOnTheOtherNode() throws IOException {
    call(second, "CLIENT PAUSE 600000 WRITE");
    try (TestSocket writer = socket()) {
      Object id = writer.call("CLIENT", "ID");
      writer.send(times(100, "INCR", "a"));
      awaitPausedWrites(1);
      call(first, "CLIENT KILL ID " + id);
      awaitPausedWrites(0);
    }
  }

  @Test
  void clientThatDoesNotRead_isEvicted_andItsOtherRepliesAreNotFetched() throws IOException {
    call(second, "SETRANGE a 2000000 x");
    callDirect(first, "CONFIG SET maxmemory-clients 20mb");
    try (TestSocket greedy = socket()) {
      greedy.send(times(1000, "GET", "a"));
      await().atMost(AWAIT_TIMEOUT).until(() -> memory(first).evictedClients() > 0);
      assertThat(call(first, "STRLEN a")).isEqualTo("2000001");
      assertThat(call(second, "INFO commandstats")).containsPattern("cmdstat_get:calls=\\d{1,3},");
    }
  }

  @Test
  void outputBufferLimit_appliesToTheClient_andNotToTheConnectionThatClientsShare()
      throws IOException {
    call(second, "SETRANGE a 399999 x");
    TestServers.backend(second).settings().set("client-output-buffer-limit", "normal 100kb 0 0");
    assertThat(call(first, "GET a").length()).isEqualTo(400_000);

    TestServers.backend(first).settings().set("client-output-buffer-limit", "normal 100kb 0 0");
    try (WireClient client = new WireClient(TestServers.proxyPort(first))) {
      assertThat(client.send("GET a\r\n").isClosed()).isTrue();
    }
  }

  @Test
  void replyThatIsStillArriving_counts() {
    call(second, "SETRANGE a 1000000 x");
    callDirect(first, "CONFIG SET maxmemory-clients 4mb");
    try (Jedis client = connect(first)) {
      assertThat(call(client, "MGET" + " a".repeat(12))).startsWith("CLUSTERDOWN");
      assertThat(call(client, "STRLEN a")).isEqualTo("1000001");
    }
  }

  @Test
  void partsOfAReply_count_whileOthersAreMissing() throws IOException {
    List<String> keys =
        IntStream.range(0, 100).mapToObj(i -> "k" + i).filter(key -> slot(key) > 8191).toList();
    keys.forEach(key -> call(second, "SETRANGE " + key + " 200000 x"));
    callDirect(first, "CONFIG SET maxmemory-clients 4mb");
    try (ServerSocket unused = addSilentOwner("b");
        TestSocket client = socket()) {
      client.send(("MGET b " + String.join(" ", keys)).split(" "));
      await().atMost(AWAIT_TIMEOUT).until(() -> memory(first).evictedClients() > 0);
    }
  }

  @Test
  void commandsAndMessagesForANodeThatHangs_count() throws IOException {
    String value = "v".repeat(500_000);
    try (ServerSocket unused = addSilentOwner("a");
        TestSocket client = socket()) {
      client.send(new String[] {"SET", "a", value}, new String[] {"SET", "b", "1"});
      await().atMost(AWAIT_TIMEOUT).until(() -> call(first, "GET b").equals("1"));
      memory(first).updateAll();
      assertThat(memory(first).total()).isGreaterThan(value.length());

      callDirect(first, "CONFIG SET maxmemory-clients 4mb");
      for (int i = 0; i < 20; i++) {
        assertThat(call(first, "PUBLISH news " + value)).isEqualTo("0");
      }
      assertThat(memory(first).evictedClients()).isPositive();
    }
  }

  /** Gives the slot of a key to a node that accepts connections, and never reads. */
  private ServerSocket addSilentOwner(String key) throws IOException {
    ServerSocket port = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    String id = "f".repeat(40);
    NodeInfo info = TestNodes.info("127.0.0.1", port.getLocalPort(), 2, "", "", 0);
    BitSet slots = new BitSet();
    slots.set(slot(key));
    authority.propose(new TopologyChange.Join(id, info)).join();
    authority.propose(new TopologyChange.Assign(slots, id, true)).join();
    return port;
  }

  /** The longer pipeline also has commands that this node has not forwarded yet. */
  @ParameterizedTest
  @ValueSource(ints = {1, 5000})
  void commandsThatTheOtherNodeHasPaused_doNotRun_whenTheirClientLeaves(int count)
      throws IOException {
    call(second, "CLIENT PAUSE 600000 WRITE");
    try (TestSocket writer = socket()) {
      writer.send(times(count, "INCR", "a"));
      awaitPausedWrites(1);
    }
    awaitPausedWrites(0);
    await().until(() -> !call(first, "CLIENT LIST").contains("cmd=incr"));

    call(second, "CLIENT UNPAUSE");

    assertThat(call(first, "EXISTS a")).isEqualTo("0");
  }

  @Test
  @Integration
  void slowCommandOnTheOtherNode_andThoseBehindIt_replyAfterAHalfClose() throws IOException {
    String slow =
        "local function now() local t = redis.call('time') return t[1] * 1e6 + t[2] end local began"
            + " = now() while now() - began < 2e5 do end return redis.call('incr', KEYS[1])";
    try (TestSocket client = socket()) {
      client.send(
          new String[] {"EVAL", slow, "1", "a"},
          new String[] {"WATCH", "a"},
          new String[] {"INCR", "a"});
      client.endOutput();

      assertThat(client.read(3)).containsExactly(1L, "OK", 2L);
    }
  }

  @Test
  void longPipeline_runsToItsEnd_afterTheClientHasEndedItsInput() throws IOException {
    try (Socket client = new Socket("127.0.0.1", TestServers.proxyPort(first))) {
      client.setSoTimeout((int) AWAIT_TIMEOUT.toMillis());
      String append = Bytes.string(RespWriter.command("APPEND", "a", "v".repeat(1000)));
      client.getOutputStream().write(Bytes.of(append.repeat(3000)));
      client.shutdownOutput();
      assertThat(Bytes.string(client.getInputStream().readAllBytes())).endsWith(":3000000\r\n");
    }
  }

  @Test
  void clients_areQueued_whenTheOtherNodeAllowsFewConnections() throws IOException {
    List<TestSocket> clients = new ArrayList<>();
    try (Jedis owner = direct(second)) {
      call(first, "GET a");
      owner.configSet("maxclients", "1");
      for (int i = 0; i < 20; i++) {
        clients.add(socket());
      }
      for (int i = 0; i < clients.size(); i++) {
        clients.get(i).send(times(200, "INCR", "{a}" + i));
      }
      for (TestSocket client : clients) {
        assertThat(client.read(200)).isEqualTo(LongStream.rangeClosed(1, 200).boxed().toList());
      }
    } finally {
      for (TestSocket client : clients) {
        client.close();
      }
    }
  }
}
