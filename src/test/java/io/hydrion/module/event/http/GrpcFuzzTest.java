package io.hydrion.module.event.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import io.hydrion.config.Config;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.testing.FuzzedServer;
import io.hydrion.testing.RawHttp2;
import io.hydrion.util.Bytes;
import io.vertx.grpc.common.GrpcStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fuzzes the gRPC service: no call may end with an internal server error. Each input consists of a
 * method byte, an options byte, a line of extra headers, and the body.
 */
@Tag("fuzz")
class GrpcFuzzTest {
  private static final List<String> PATHS =
      Stream.of(
              Stream.of(
                      "Append",
                      "AppendMany",
                      "ReadStream",
                      "ReadAll",
                      "Health",
                      "SubscribeToAll",
                      "SubscribeToStream",
                      "Delete",
                      "SaveSnapshot",
                      "LoadSnapshot",
                      "DeleteSnapshot")
                  .map(method -> "/eventstore.EventStore/" + method),
              Stream.of(
                  "/grpc.health.v1.Health/Check",
                  "/grpc.health.v1.Health/Watch",
                  "/grpc.health.v1.Health/List",
                  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                  "/no/such"),
              ConsumerOperation.ALL.stream().map(each -> "/eventstore.EventStore/" + each.rpc()))
          .flatMap(paths -> paths)
          .toList();

  // The bits of a fuzz input's options byte. Without FRAME or COMPRESS, the body must contain its
  // own gRPC framing.
  private static final int FRAME = 1;
  private static final int COMPRESS = 2;
  private static final int SMALL_PIECES = 4;
  private static final int HANG_UP = 8;

  private static final String GRPC = "application/grpc";
  private static FuzzedServer server;

  @BeforeAll
  static void start(@TempDir Path directory) {
    server =
        new FuzzedServer(directory, Config.builder().httpPort(0).set("ip-exempt", "127.0.0.1"));
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  private static byte[] call(int path, int options, String headers, byte[] body) {
    byte[] head = {(byte) path, (byte) options};
    return Bytes.concat(Bytes.concat(head, Bytes.of(headers + "\n")), body);
  }

  private static byte[] call(int path, MessageLite.Builder message) {
    return call(path, FRAME, "", message.build().toByteArray());
  }

  static Stream<byte[]> seeds() throws IOException {
    ByteString data = ByteString.copyFromUtf8("{}");
    var append = Proto.AppendRequest.newBuilder().setStreamId("s").setEventType("t").setData(data);
    byte[] batch =
        frame(Proto.AppendBatch.newBuilder().addEvents(append).build().toByteArray(), false);
    byte[] one = append.build().toByteArray();
    return Stream.of(
        call(0, append.setEventId("1").setExpectedVersion(-1)),
        call(0, COMPRESS, " grpc-encoding gzip", one),
        call(0, 0, " grpc-encoding gzip grpc-timeout 10S", frame(one, true)),
        call(0, FRAME, "+proto", one),
        call(0, FRAME, "+json", Bytes.of("{\"streamId\":\"s\"}")),
        call(0, FRAME, "-web", one),
        call(1, SMALL_PIECES, "", Bytes.concat(batch, batch)),
        call(1, HANG_UP, "", batch),
        call(2, Proto.ReadStreamRequest.newBuilder().setStreamId("s").setFromVersion(1)),
        call(3, Proto.ReadAllRequest.newBuilder().setCount(2).setIncludeDeleted(true)),
        call(4, Proto.HealthRequest.newBuilder()),
        call(5, Proto.SubscribeToAllRequest.newBuilder().setFromPosition(1)),
        call(6, Proto.SubscribeToStreamRequest.newBuilder().setStreamId("s")),
        call(8, Proto.Snapshot.newBuilder().setStreamId("s").setVersion(1).setData(data)),
        call(9, Proto.SnapshotRequest.newBuilder().setStreamId("s")),
        call(10, Proto.SnapshotRequest.newBuilder().setStreamId("s")),
        call(7, Proto.DeleteRequest.newBuilder().setStreamId("s").setExpectedVersion(-2)),
        call(0, 0, "", frame(one, true)), // compressed, but without a grpc-encoding header
        call(4, FRAME, "+json", Bytes.EMPTY),
        call(4, 0, "-web-text", Bytes.of("!!!!!!!!")),
        call(14, 0, "", Bytes.EMPTY),
        // A malformed message, then an oversized one.
        call(14, 0, "", Bytes.of("\0\0\0\0\1\1" + "\377".repeat(10))),
        call(14, 0, "", Bytes.of("\0\0\0\0\1\1" + "\0".repeat(10))),
        call(11, FRAME, "", Bytes.of("\n\25eventstore.EventStore")),
        call(12, FRAME, "", Bytes.EMPTY),
        call(14, FRAME, "", Bytes.of("\72\1*")), // gRPC reflection: list the services
        // gRPC reflection: find a symbol's file.
        call(14, FRAME, "", Bytes.of("\42\25eventstore.EventStore")));
  }

  private static byte[] frame(byte[] message, boolean compresses) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (var out = compresses ? new GZIPOutputStream(packed) : packed) {
      out.write(message);
    }
    ByteBuffer frame = ByteBuffer.allocate(5 + packed.size()).put((byte) (compresses ? 1 : 0));
    return frame.putInt(packed.size()).put(packed.toByteArray()).array();
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void grpc(byte[] input) throws IOException {
    int lineEnd = Bytes.string(input).indexOf('\n', 2);
    if (lineEnd < 0 || lineEnd > 100) {
      return;
    }
    String path = PATHS.get(Math.floorMod(input[0], PATHS.size()));
    int options = input[1];
    String[] words =
        ("content-type " + GRPC + Bytes.string(input).substring(2, lineEnd)).split(" ");
    String[] headers = Arrays.copyOf(words, words.length / 2 * 2);
    byte[] rest = Arrays.copyOfRange(input, lineEnd + 1, input.length);
    byte[] body =
        (options & (FRAME | COMPRESS)) == 0 ? rest : frame(rest, (options & COMPRESS) != 0);
    server.check(
        hydrion -> {
          try (Socket socket = server.connect(hydrion.httpPort())) {
            RawHttp2 client = new RawHttp2(socket, Integer.MAX_VALUE);
            int stream = client.request("POST", path, true, headers);
            client.data(stream, body, (options & SMALL_PIECES) == 0 ? body.length + 1 : 7);
            client.end(stream);
            if ((options & HANG_UP) == 0) {
              boolean isEndless = path.contains("Subscribe") || path.contains("Watch");
              Map<String, String> response = client.response(stream, isEndless);
              assertThat(response)
                  .doesNotContainEntry(":status", "500")
                  .doesNotContainEntry("grpc-status", "" + GrpcStatus.UNKNOWN.code)
                  .doesNotContainEntry("grpc-status", "" + GrpcStatus.INTERNAL.code);
            }
          } catch (SocketException reset) {
            // The server has closed the connection with input unread.
          }
        });
  }
}
