package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.CodedOutputStream;
import io.hydrion.cli.Main;
import io.hydrion.testing.Program;
import io.hydrion.testing.RawHttp2;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;

/**
 * A server that exits when its heap is full, and ways to attack it. After each test, the client
 * that had logged in is still served, and new ones can log in on both ports.
 */
abstract class HostilePeersFixture {
  static final int MB = 1 << 20;
  static final int TIMEOUT_MILLIS = 60_000;
  static final String HEAD = " HTTP/1.1\r\nHost: localhost\r\n";
  static final String PASSWORD = "Authorization: Bearer secret\r\n";
  static final String NOBODY = "Basic " + Base64.getEncoder().encodeToString(Bytes.of("nobody:x"));

  @TempDir Path directory;
  final List<Socket> sockets = new ArrayList<>();
  Process process;
  Jedis client;
  int port;
  int httpPort;

  interface Attack {
    void run(Socket socket) throws IOException;
  }

  void start(int heapMb, String... options) throws IOException {
    port = TestPorts.free();
    httpPort = TestPorts.free();
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(words("-Xmx" + heapMb + "m -Xms32m -Xmn16m -XX:+UseG1GC"));
    command.addAll(words("-XX:+ExplicitGCInvokesConcurrent -XX:+ExitOnOutOfMemoryError"));
    command.addAll(words("-XX:MinHeapFreeRatio=1 -XX:MaxHeapFreeRatio=2 -XX:TieredStopAtLevel=1"));
    command.add("--enable-native-access=ALL-UNNAMED");
    command.add("-Xlog:gc:file=gc.log::filecount=0");
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("server", "--save", "", "--bind", "127.0.0.1"));
    command.addAll(words("--requirepass secret --port " + port + " --http-port " + httpPort));
    command.addAll(List.of(options));
    Path out = directory.resolve("out");
    process = TestServers.startProcess(command, directory, out);
    await().untilAsserted(() -> assertThat(out).content().contains("Ready to accept", "HTTP port"));
    client = login("default", "secret");
    client.aclSetUser("nobody", "on", ">x", "-@all");
  }

  static ConditionFactory await() {
    return Awaitility.await().atMost(Duration.ofMillis(TIMEOUT_MILLIS));
  }

  static List<String> words(String text) {
    return List.of(text.split(" "));
  }

  Jedis login(String user, String password) {
    Jedis jedis = new Jedis("127.0.0.1", port, TIMEOUT_MILLIS);
    jedis.auth(user, password);
    return jedis;
  }

  @AfterEach
  void serverStillServes() throws Exception {
    try (Jedis first = client;
        Jedis next = login("default", "secret")) {
      assertThat(first.ping()).isEqualTo("PONG");
      assertThat(next.ping()).isEqualTo("PONG");
      assertThat(http("GET /ping", Bytes.EMPTY)).endsWith("{\"result\":\"PONG\"}");
      assertThat(directory.resolve("out")).content().doesNotContain("OutOf", "Unhandled");
    } finally {
      process.destroyForcibly().waitFor();
      for (Socket socket : sockets) {
        socket.close();
      }
      List<String> log = Files.readAllLines(directory.resolve("out"));
      log.stream().skip(Math.max(0, log.size() - 30)).forEach(System.out::println);
    }
  }

  Socket connect(int to) throws IOException {
    Socket socket = new Socket("127.0.0.1", to);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    sockets.add(socket);
    return socket;
  }

  /** Runs an attack on the given number of connections, and leaves them open. */
  void attack(int to, int connections, Attack attack) throws IOException {
    for (int i = 0; i < connections; i++) {
      Socket socket = connect(to);
      try {
        attack.run(socket);
      } catch (SocketException | EOFException closedByTheServer) {
        socket.close();
      }
    }
  }

  interface Step {
    void run() throws IOException;
  }

  /** Runs a step on a connection that the server may have closed. */
  static void unlessClosed(Step step) throws IOException {
    try {
      step.run();
    } catch (SocketException | EOFException closedByTheServer) {
      // Closing an attacker is one of the server's defences.
    }
  }

  void signal(String name) throws IOException, InterruptedException {
    Process kill = Program.KILL.command("-" + name, Long.toString(process.pid())).start();
    assertThat(kill.waitFor()).isZero();
  }

  static Attack send(String text) {
    byte[] bytes = Bytes.of(text);
    return socket -> socket.getOutputStream().write(bytes);
  }

  String http(String request, byte[] body) throws IOException {
    try (Socket socket = connect(httpPort)) {
      String length = "Content-Length: " + body.length + "\r\n";
      send(request + HEAD + PASSWORD + length + "Connection: close\r\n\r\n").run(socket);
      socket.getOutputStream().write(body);
      return Bytes.string(socket.getInputStream().readAllBytes());
    }
  }

  /** Returns how many full garbage collections the server has requested. */
  long requestedCollections() throws IOException {
    return Files.readAllLines(directory.resolve("gc.log")).stream()
        .filter(line -> line.contains("System.gc()"))
        .count();
  }

  long info(String field) {
    return Long.parseLong(client.info().replaceAll("(?s).*\n" + field + ":(\\d+).*", "$1"));
  }

  void fill(int megabytes) {
    try (Pipeline pipeline = client.pipelined()) {
      for (int i = 0; i < megabytes * 100; i++) {
        pipeline.set(Bytes.of("key:" + i), new byte[MB / 100]);
      }
    }
  }

  static void request100(Socket socket, String path, String... headers) throws IOException {
    RawHttp2 http2 = new RawHttp2(socket, 0);
    for (int i = 0; i < 100; i++) {
      http2.request("GET", path, false, headers);
    }
    http2.sync();
  }

  static int call(RawHttp2 http2, String path, String encoding) {
    return http2.request(
        "POST",
        path,
        true,
        "content-type",
        "application/grpc",
        "grpc-encoding",
        encoding,
        "authorization",
        NOBODY);
  }

  static byte[] message(boolean isCompressed, int announced, byte[] payload) {
    ByteBuffer message = ByteBuffer.allocate(5 + payload.length);
    return message.put((byte) (isCompressed ? 1 : 0)).putInt(announced).put(payload).array();
  }

  /** Returns a gzip-compressed gRPC message with one long field. */
  static byte[] compressedField(int number, int length) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
      CodedOutputStream fields = CodedOutputStream.newInstance(out);
      fields.writeString(number, "e".repeat(length));
      fields.flush();
    }
    return message(true, packed.size(), packed.toByteArray());
  }

  static Attack calls(String method, int count, byte[] message) {
    return socket -> {
      RawHttp2 http2 = new RawHttp2(socket, MB);
      for (int i = 0; i < count; i++) {
        int call = call(http2, "/eventstore.EventStore/" + method, "gzip");
        http2.data(call, message, MB);
        http2.end(call);
      }
      http2.sync();
    };
  }

  /** Opens all connections before sending on any of them, so that the requests arrive together. */
  void attackAtOnce(int to, int connections, Attack attack) throws IOException {
    List<Socket> open = new ArrayList<>();
    attack(to, connections, open::add);
    for (Socket socket : open) {
      try {
        attack.run(socket);
      } catch (SocketException | EOFException closedByTheServer) {
        socket.close();
      }
    }
  }

  /**
   * Sends a request on the given number of connections, or on 300 HTTP/2 streams, and never reads
   * the responses. The first word of {@code request} names the protocol.
   */
  void askWithoutReading(String request, int times) throws IOException {
    String text = request.substring(request.indexOf(' ') + 1);
    switch (request.substring(0, request.indexOf(' '))) {
      case "resp" -> attackAtOnce(port, times, send("AUTH secret\r\n" + text + "\r\n"));
      case "http1" -> attackAtOnce(httpPort, times, send("GET " + text + HEAD + PASSWORD + "\r\n"));
      case "http2" ->
          attackAtOnce(
              httpPort, 3, socket -> request100(socket, text, "authorization", "Bearer secret"));
      default -> {
        client.aclSetUser("nobody", "+@all", "~*");
        byte[] stream = Bytes.of("\n\1e");
        attackAtOnce(
            httpPort,
            3,
            socket -> {
              RawHttp2 http2 = new RawHttp2(socket, 0);
              for (int i = 0; i < 100; i++) {
                int call = call(http2, "/eventstore.EventStore/" + text, "identity");
                http2.data(call, message(false, stream.length, stream), MB);
                http2.end(call);
              }
              http2.sync();
            });
      }
    }
  }

  Object command(String words, byte[]... more) {
    List<byte[]> all = new ArrayList<>(words(words).stream().map(Bytes::of).toList());
    all.addAll(List.of(more));
    byte[] name = all.removeFirst();
    return client.sendCommand(() -> name, all.toArray(byte[][]::new));
  }

  /**
   * Sends only the first {@code sent} bytes of a value of {@code length} bytes on each of many
   * connections.
   */
  void beginWrites(boolean isHttp, int connections, int length, int sent) throws IOException {
    String head =
        isHttp
            ? "PUT /cache/a" + HEAD + PASSWORD + "Content-Length: " + length + "\r\n\r\n"
            : "AUTH secret\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$" + length + "\r\n";
    attack(isHttp ? httpPort : port, connections, send(head + "x".repeat(sent)));
  }

  /** Waits until the server has closed all sockets, and returns how each response began. */
  List<String> awaitResponses() throws IOException {
    List<String> beginnings = new ArrayList<>();
    for (Socket socket : sockets) {
      try {
        beginnings.add(Bytes.string(socket.getInputStream().readNBytes(300)));
        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      } catch (SocketException closedByTheServer) {
        beginnings.add(closedByTheServer.toString());
        socket.close();
      }
    }
    return beginnings;
  }

  /**
   * Returns an attack that makes the server pause gRPC calls, and then sends them data in one-byte
   * HTTP/2 frames.
   */
  static Attack framesOfOneByte() {
    ByteArrayOutputStream batches = new ByteArrayOutputStream();
    for (int i = 0; i < 100; i++) {
      batches.writeBytes(message(false, 0, Bytes.EMPTY));
    }
    return socket -> {
      RawHttp2 http2 = new RawHttp2(socket, 0);
      http2.sync();
      for (int i = 0; i < 15; i++) {
        int stream = call(http2, "/eventstore.EventStore/AppendMany", "identity");
        http2.data(stream, batches.toByteArray(), 5);
        http2.data(stream, new byte[60_000], 1);
      }
      http2.sync();
    };
  }

  /** Returns an attack that requests the gRPC schema many times without reading the responses. */
  static Attack reflectionCalls() {
    // Requests the .proto file of this service.
    byte[] question = Bytes.of("\"\u0015eventstore.EventStore");
    byte[] questions = Bytes.of(Bytes.string(message(false, question.length, question)).repeat(10));
    return socket -> {
      RawHttp2 http2 = new RawHttp2(socket, 0);
      String method = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
      for (int i = 0; i < 50; i++) {
        http2.data(call(http2, method, "identity"), questions, MB);
      }
      http2.sync();
    };
  }
}
