package io.hydrion.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.Transcript;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A cluster of two Hydrions and one of two real Redis servers get the same commands, and give the
 * same replies. The first node has the slots below 8192, among them those of {@code b}, {@code f}
 * and {@code {b}}…; {@code a} belongs to the second.
 */
@Integration
class ClusterFamiliesTest {
  private static final List<RealRedis> REAL = new ArrayList<>();
  private static final List<Hydrion> OURS = new ArrayList<>();
  private static Nodes theirs;
  private static Nodes ours;

  /** A two-node cluster, with a connection to each node. */
  private static final class Nodes {
    final List<Integer> ports;
    final List<String> ids = new ArrayList<>();
    List<RawSocket> sockets = new ArrayList<>();

    Nodes(List<Integer> ports) throws Exception {
      this.ports = ports;
      connect();
      for (RawSocket socket : sockets) {
        ids.add(socket.call("CLUSTER", "MYID").split("\r\n")[1]);
      }
      call(0, "CLUSTER ADDSLOTSRANGE 0 8191");
      call(1, "CLUSTER ADDSLOTSRANGE 8192 16383");
    }

    void connect() throws Exception {
      for (RawSocket socket : sockets) {
        socket.close();
      }
      sockets = List.of(new RawSocket(ports.get(0)), new RawSocket(ports.get(1)));
    }

    /**
     * Runs a command on a node and returns the reply, with placeholders for cluster-specific values
     * such as node IDs and ports.
     */
    String call(int node, String line) throws IOException {
      String command =
          line.replace("ID0", ids.get(0))
              .replace("ID1", ids.get(1))
              .replace("PORT0", "" + ports.get(0))
              .replace("PORT1", "" + ports.get(1));
      String reply = sockets.get(node).call(Transcript.words(command));
      for (int i = 0; i < 2; i++) {
        reply =
            reply
                .replace(ids.get(i), "ID" + i)
                .replace(":" + ports.get(i), ":PORT" + i)
                .replace("@" + (ports.get(i) + 10_000), "@BUS" + i);
      }
      return reply;
    }

    boolean isUp() throws IOException {
      return call(0, "CLUSTER INFO").contains("cluster_state:ok")
          && call(1, "CLUSTER INFO").contains("cluster_state:ok")
          && call(0, "CLUSTER NODES").contains("127.0.0.1:PORT0")
          && call(1, "CLUSTER NODES").contains("127.0.0.1:PORT1");
    }
  }

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    List<Integer> ports = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      int port = TestPorts.free();
      ports.add(port);
      Path own = Files.createDirectories(directory.resolve("" + i));
      REAL.add(
          RealRedis.start(
              own,
              port,
              "--port",
              "" + port,
              "--bind",
              "127.0.0.1",
              "--save",
              "",
              "--cluster-enabled",
              "yes",
              "--cluster-node-timeout",
              "60000"));
    }
    theirs = new Nodes(ports);
    theirs.call(0, "CLUSTER SET-CONFIG-EPOCH 1");
    theirs.call(1, "CLUSTER SET-CONFIG-EPOCH 2");
    theirs.call(0, "CLUSTER MEET 127.0.0.1 PORT1");
    theirs.call(1, "CLUSTER MEET 127.0.0.1 PORT0");
    LocalQuorum authority = new LocalQuorum();
    for (int i = 0; i < 2; i++) {
      Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("shards", "4");
      config.set("cluster-enabled", "yes");
      OURS.add(TestServers.start(config.build(), authority));
    }
    ours = new Nodes(OURS.stream().map(Hydrion::port).toList());
    await().atMost(Duration.ofSeconds(60)).until(() -> theirs.isUp() && ours.isUp());
  }

  @AfterAll
  static void stop() throws Exception {
    OURS.forEach(Hydrion::close);
    for (RealRedis redis : REAL) {
      redis.close();
    }
  }

  /** Sends lines that begin with the number of a node, and compares the replies. */
  private static void compare(String lines) throws Exception {
    theirs.connect();
    ours.connect();
    List<String> expected = new ArrayList<>();
    List<String> actual = new ArrayList<>();
    for (String line : lines.strip().split("\n")) {
      int node = line.charAt(0) - '0';
      expected.add(line + " → " + theirs.call(node, line.substring(2)));
      actual.add(line + " → " + ours.call(node, line.substring(2)));
    }
    assertThat(actual).containsExactlyElementsOf(expected);
  }

  @Test
  void keysElsewhere_areRedirected() throws Exception {
    compare(
        """
        0 SET a 1
        1 SET a 1
        0 SET b 1
        1 GET b
        0 MGET a b
        0 MGET {b}1 {b}2
        1 MGET {b}1 {b}2
        0 DEL b a
        0 RENAME b {b}2
        0 COPY {b}2 b DB 1
        0 SORT {b}2 BY x* GET #
        0 SORT {b}3 GET x*
        0 SORT {b}3 BY {b}* GET {b}*
        0 BLPOP a 1
        0 EXISTS a
        0 XREAD COUNT 1 STREAMS a 0
        0 EVAL "return 1" 1 a
        0 EVAL "return 1" 2 a b
        0 EVAL "return redis.call('get', 'a')" 0
        0 EVAL "return redis.call('get', 'a')" 1 b
        0 EVAL "return redis.pcall('mget', 'a', 'b')" 1 b
        0 EVAL "#!lua\\nreturn redis.call('get', 'f')" 1 b
        0 EVAL "#!lua flags=allow-cross-slot-keys\\nreturn redis.call('get', 'f')" 1 b
        0 EVAL "#!lua flags=no-cluster\\nreturn 1" 0
        0 SPUBLISH a x
        0 SSUBSCRIBE a
        0 SPUBLISH b x
        1 SPUBLISH b x
        0 SSUBSCRIBE b a
        1 OBJECT ENCODING b
        0 FLUSHALL
        1 FLUSHALL
        """);
  }

  @Test
  void transactions_areForOneNode() throws Exception {
    compare(
        """
        0 MULTI
        0 SET b 1
        0 SET a 1
        0 EXEC
        0 MULTI
        0 SET b 1
        0 SET f 2
        0 EXEC
        0 GET b
        0 EXEC
        0 MULTI
        0 SET b 1
        0 PING
        0 INCR {b}
        0 EXEC
        0 WATCH a
        0 WATCH b
        0 MULTI
        0 EXEC
        0 FLUSHALL
        """);
  }

  @Test
  void clusterCommand_answersAsRedis() throws Exception {
    compare(
        """
        0 CLUSTER SETSLOT
        0 CLUSTER SETSLOT x STABLE
        0 CLUSTER SETSLOT 5 foo
        0 CLUSTER SETSLOT 5 NODE abc
        0 CLUSTER SETSLOT 5 MIGRATING abc
        0 CLUSTER SETSLOT 5 IMPORTING ID1
        1 CLUSTER SETSLOT 5 MIGRATING ID0
        1 CLUSTER SETSLOT 5 IMPORTING abc
        0 CLUSTER SETSLOT 5 STABLE
        0 CLUSTER SETSLOT 5 STABLE x
        0 CLUSTER ADDSLOTS 5
        0 CLUSTER ADDSLOTS 16384
        0 CLUSTER DELSLOTS x
        0 CLUSTER ADDSLOTSRANGE 5 4
        0 CLUSTER ADDSLOTSRANGE 1 2 3
        0 CLUSTER FORGET abc
        0 CLUSTER FORGET ID0
        0 CLUSTER REPLICATE abc
        0 CLUSTER REPLICATE ID0
        0 CLUSTER REPLICATE ID1
        0 CLUSTER REPLICAS abc
        0 CLUSTER REPLICAS ID1
        0 CLUSTER SLAVES ID0
        0 CLUSTER FAILOVER
        0 CLUSTER FAILOVER x
        0 CLUSTER RESET x
        0 CLUSTER MEET a b
        0 CLUSTER MEET a 1
        0 CLUSTER MEET 127.0.0.1 99999
        0 CLUSTER MEET 127.0.0.1 0
        0 CLUSTER MEET 127.0.0.1 1 x
        0 CLUSTER SET-CONFIG-EPOCH x
        0 CLUSTER SET-CONFIG-EPOCH -1
        0 CLUSTER SET-CONFIG-EPOCH 5
        0 CLUSTER SAVECONFIG
        0 CLUSTER KEYSLOT {b}x
        0 CLUSTER COUNTKEYSINSLOT 5
        0 CLUSTER COUNTKEYSINSLOT 99999
        0 CLUSTER COUNTKEYSINSLOT x
        0 CLUSTER GETKEYSINSLOT 5 10
        0 CLUSTER GETKEYSINSLOT 5 -1
        0 CLUSTER GETKEYSINSLOT x 1
        0 CLUSTER COUNT-FAILURE-REPORTS ID1
        0 CLUSTER foo
        0 CLUSTER
        0 CLUSTER MYID
        0 SELECT 1
        0 SELECT 0
        0 SELECT x
        0 MOVE b 1
        0 SWAPDB 0 1
        0 REPLICAOF a 1
        0 FAILOVER
        0 READONLY
        0 READWRITE
        0 ROLE
        0 CONFIG GET databases
        0 INFO cluster
        """);
  }

  @Test
  void nodesAndSlots_areDescribedAsByRedis() throws IOException {
    for (String protocol : List.of("HELLO 2", "HELLO 3")) {
      theirs.call(0, protocol);
      ours.call(0, protocol);
      assertThat(slots(ours)).isEqualTo(slots(theirs));
      for (String type : List.of("hostname", "unknown-endpoint", "ip")) {
        String setting = "CONFIG SET cluster-preferred-endpoint-type " + type;
        assertThat(ours.call(0, setting)).isEqualTo(theirs.call(0, setting));
        assertThat(slots(ours)).isEqualTo(slots(theirs));
        assertThat(ours.call(0, "GET a")).isEqualTo(theirs.call(0, "GET a"));
      }
      assertThat(shards(ours)).isEqualTo(shards(theirs));
      assertThat(nodes(ours)).isEqualTo(nodes(theirs));
    }
  }

  private static String slots(Nodes nodes) throws IOException {
    return withoutPorts(nodes, nodes.call(0, "CLUSTER SLOTS"));
  }

  private static String withoutPorts(Nodes nodes, String text) {
    return text.replace("\r\n:PORT0", "\r\nPORT0").replace(":" + nodes.ports.get(1), "PORT1");
  }

  /**
   * Returns the lines of CLUSTER SHARDS, sorted and without replication offsets, since both the
   * order and the offsets vary.
   */
  private static List<String> shards(Nodes nodes) throws IOException {
    String reply = nodes.call(0, "CLUSTER SHARDS").replaceAll("offset\r\n:\\d+", "offset");
    return reply.lines().sorted().toList();
  }

  /** Returns the lines of CLUSTER NODES without timestamps and epochs. */
  private static List<String> nodes(Nodes nodes) throws IOException {
    return nodes
        .call(0, "CLUSTER NODES")
        .replace("txt:", "")
        .lines()
        .filter(line -> line.startsWith("ID"))
        .map(line -> line.replaceAll(" - \\d+ \\d+ \\d+ ", " - "))
        .sorted()
        .toList();
  }
}
