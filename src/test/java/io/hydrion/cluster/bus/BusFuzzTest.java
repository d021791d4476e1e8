package io.hydrion.cluster.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.Hydrion;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Config;
import io.hydrion.testing.FuzzedServer;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.Bytes;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fuzzes the cluster leader's bus port: any message must be answered or refused without an internal
 * error. Each input is a message kind and a body. The node connects to addresses found in the
 * inputs, so fuzz it only with networking restricted to loopback.
 */
@Tag("fuzz")
class BusFuzzTest {
  // Pseudo message kinds, for which the rest of the input is sent as raw bytes, either after the
  // handshake or instead of it.
  private static final int FRAMES = -1;
  private static final int STRANGER = -2;

  /** The names of exceptions that nobody throws on purpose. */
  private static final String BUG =
      "(NullPointer|OutOfBounds|ClassCast|NegativeArraySize|BufferUnderflow|Arithmetic)Exception"
          + "|(OutOfMemory|StackOverflow|Assertion)Error";

  private static final String SECRET = "secret";
  private static final String OTHER = "b".repeat(40);
  private static final NodeInfo INFO = TestNodes.info("127.0.0.1", 1, 2, "", "east", 1);
  private static FuzzedServer server;

  @BeforeAll
  static void start(@TempDir Path directory) {
    Config.Builder config = Config.builder().set("cluster-enabled", "yes");
    server =
        new FuzzedServer(
            directory, config.set("cluster-secret", SECRET).set("login-backoff-max", "0"));
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  static List<byte[]> seeds() throws Exception {
    MemberMetadata own =
        ClusterJson.read(ask(server.server(), message(Kind.HELLO, "")), MemberMetadata.class);
    String cluster = own.cluster();
    MemberMetadata other = new MemberMetadata(OTHER, INFO, cluster, false, false, false);
    Heartbeat report =
        new Heartbeat(
            OTHER,
            INFO,
            1,
            true,
            0,
            Set.of("c"),
            Set.of(),
            false,
            false,
            true,
            false,
            false,
            false,
            false,
            false);
    List<byte[]> seeds = new ArrayList<>();
    seeds.add(Bytes.concat(new byte[] {STRANGER}, new byte[64]));
    seeds.add(Bytes.concat(new byte[] {FRAMES}, frame(message(Kind.NAME, OTHER + " 1 1"))));
    seeds.add(message(Kind.TOPOLOGY, ""));
    seeds.add(message(Kind.HOME, ""));
    seeds.add(json(Kind.MEET, other));
    Map<String, Object> standing =
        Map.of(
            "id",
            OTHER,
            "cluster",
            "x",
            "known",
            Map.of("cluster", "", "topology", Topology.EMPTY),
            "voters",
            Map.of("ids", List.of()));
    seeds.add(json(Kind.RECOVER, Map.of("from", standing, "base", Topology.EMPTY)));
    seeds.add(json(Kind.REPORT, Map.of("cluster", cluster, "report", report)));
    seeds.add(json(Kind.VOTE, Map.of("cluster", cluster, "votes", true, "index", 1)));
    seeds.add(message(Kind.GOSSIP, "\0" + greeting(other)));
    String member = "\1\0\1i\0\1a\0\3h:1";
    seeds.add(gossip("fdetector/pingReq", "\1" + member + member + "\0\0"));
    seeds.add(gossip("metadata/resp", "\1" + member + "\0\0\0\2{}"));
    String rumor = "\1\0\24sc/membership/gossip\0\0\1" + member + "\1\0\0\0\0\1";
    seeds.add(gossip("gossip/req", "\1\0\0\0\1\1\0\1i" + rumor + "\0".repeat(8) + "\0\1i"));
    seeds.add(message(Kind.RAFT, "\1" + voteRequest(own)));
    ClusterJsonTest.CHANGES.forEach(change -> seeds.add(json(Kind.PROPOSE, change)));
    String move = "\0".repeat(8);
    // Announces the migration of slot 0.
    seeds.add(message(Kind.NODE, "\1" + move + "a".repeat(40) + "\1"));
    seeds.add(message(Kind.NODE, "\7" + move + OTHER)); // announces a newer topology
    seeds.add(message(Kind.NODE, "\11" + move + "\4s")); // requests an event stream's versions
    // Requests all events.
    seeds.add(
        message(Kind.NODE, "\11" + move + "\3" + move + move + "\0\0\0\1" + "\0".repeat(7) + move));

    // Inputs that have triggered bugs in the past.
    seeds.add(Bytes.concat(new byte[] {FRAMES}, Bytes.of("\177\0\0\0")));
    seeds.add(Bytes.concat(new byte[] {FRAMES}, Bytes.of("\0\0\0\1\7")));
    seeds.add(message(Kind.GOSSIP, ""));
    seeds.add(message(Kind.GOSSIP, "\377"));
    // A list that claims 2^30 members.
    seeds.add(gossip("membership/sync", "\1\100\0\0\0"));
    seeds.add(message(Kind.NODE, "\11" + move + "\2"));
    for (String qualifier :
        List.of("membership/sync", "fdetector/ping", "gossip/req", "metadata/req")) {
      seeds.add(gossip(qualifier, "\0")); // without a payload
    }
    seeds.add(message(Kind.NODE, "\1" + move));
    seeds.add(message(Kind.REPORT, "{}"));
    seeds.add(message(Kind.PROPOSE, "{\"change\":\"place\"}"));
    seeds.add(json(Kind.PROPOSE, Map.of("change", "move", "slot", -1, "to", own.id())));
    return seeds;
  }

  private static String greeting(MemberMetadata from) throws Exception {
    CompletableFuture<byte[]> sent = new CompletableFuture<>();
    try (Gossip gossip = new Gossip((to, message) -> sent.complete(message), from)) {
      gossip.start();
      await().until(() -> gossip.greet("c", "127.0.0.1:3"));
      return Bytes.string(sent.get());
    }
  }

  private static byte[] gossip(String type, String payload) {
    String qualifier = "\0" + (char) (3 + type.length()) + "sc/" + type;
    return message(Kind.GOSSIP, "\0\1" + qualifier + "\1\0\3h:1\0" + payload);
  }

  private static String voteRequest(MemberMetadata to) {
    ByteString group = RaftGroupId.valueOf(UUID.fromString(to.cluster())).toByteString();
    var head =
        RaftRpcRequestProto.newBuilder()
            .setRequestorId(ByteString.copyFromUtf8(OTHER))
            .setReplyId(ByteString.copyFromUtf8(to.id()))
            .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group));
    var request = RequestVoteRequestProto.newBuilder().setServerRequest(head).setPreVote(true);
    return Bytes.string(request.setCandidateTerm(1).build().toByteArray());
  }

  private static byte[] json(Kind kind, Object body) {
    return message(kind, Bytes.string(ClusterJson.write(body)));
  }

  private static byte[] message(Kind kind, String body) {
    return Bytes.of((char) kind.id + body);
  }

  private static byte[] frame(byte[] message) {
    ByteBuffer frame = ByteBuffer.allocate(12 + message.length).putInt(8 + message.length);
    return frame.put(message[0]).putLong(1).put(message, 1, message.length - 1).array();
  }

  private static byte[] ask(Hydrion node, byte[] message) throws IOException {
    try (Socket socket = server.connect(node.clusterPort())) {
      byte[] question = new RawBusLink(socket, SECRET).tagged(frame(message));
      socket.getOutputStream().write(question);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      byte[] answer = in.readNBytes(in.readInt());
      byte[] body = Arrays.copyOfRange(answer, 9, answer.length - FrameAuthenticator.TAG_BYTES);
      if (Kind.of(answer[0]) == Kind.FAILURE) {
        assertThat(Bytes.string(body)).doesNotContainPattern(BUG);
      }
      return body;
    }
  }

  private static void send(Hydrion node, byte[] input) throws IOException {
    try (Socket socket = server.connect(node.clusterPort())) {
      if (input[0] == FRAMES) {
        new RawBusLink(socket, SECRET);
      }
      socket.getOutputStream().write(input, 1, input.length - 1);
      socket.shutdownOutput();
      socket.getInputStream().readAllBytes();
    } catch (SocketException reset) {
      // The node has closed the connection with input unread.
    }
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void bus(byte[] input) throws IOException {
    if (input.length > 0) {
      boolean isRaw = input[0] == FRAMES || input[0] == STRANGER;
      server.check(isRaw ? node -> send(node, input) : node -> ask(node, input));
    }
  }
}
