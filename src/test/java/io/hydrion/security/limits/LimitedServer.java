package io.hydrion.security.limits;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assumptions.abort;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * The base class for tests that access an embedded server with a frozen clock through all of its
 * ports.
 */
public abstract class LimitedServer {
  protected final ManualClock clock = new ManualClock();
  private final List<AutoCloseable> opened = new ArrayList<>();
  @TempDir protected Path directory;
  protected Hydrion server;
  private HttpClient http2;

  /** Starts the server with directives given as alternating names and values. */
  protected void start(String... directives) {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").httpPort(0).dir(directory);
    config.set("io-threads", "1");
    for (int i = 0; i < directives.length; i += 2) {
      config.set(directives[i], directives[i + 1].split(" "));
    }
    server = Hydrion.start(config.build(), clock);
    opened.add(server);
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : opened.reversed()) {
      each.close();
    }
  }

  protected RawSocket connect() throws IOException {
    RawSocket socket = new RawSocket(server.port());
    opened.add(socket);
    return socket;
  }

  /** Sends commands in one pipeline, and returns their replies without the trailing CRLF. */
  protected static List<String> pipeline(RawSocket socket, String... commands) throws IOException {
    socket.send(Bytes.of(String.join("\r\n", commands) + "\r\n"));
    List<String> replies = new ArrayList<>();
    for (int i = 0; i < commands.length; i++) {
      replies.add(socket.reply(20_000).strip());
    }
    return replies;
  }

  protected static String call(RawSocket socket, String command) throws IOException {
    return pipeline(socket, command).getFirst();
  }

  /**
   * Sends bytes from the given loopback address, and returns everything received until the
   * connection closes.
   */
  protected static String exchange(String from, int port, String request) throws IOException {
    try (Socket socket =
        new Socket(InetAddress.getByName("127.0.0.1"), port, InetAddress.getByName(from), 0)) {
      socket.setSoTimeout(20_000);
      socket.getOutputStream().write(Bytes.of(request));
      return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
    } catch (BindException e) {
      return abort("this system has only one loopback address");
    }
  }

  /**
   * Sends an HTTP request on a new connection and returns the whole response. {@code line} is the
   * request line without the HTTP version.
   */
  protected String http(String line, String body, String... headers) throws IOException {
    return exchange("127.0.0.1", server.httpPort(), request(line, body, "close", headers));
  }

  protected static String request(String line, String body, String connection, String... headers) {
    StringBuilder text = new StringBuilder(line + " HTTP/1.1\r\nHost: localhost\r\n");
    for (String header : headers) {
      text.append(header).append("\r\n");
    }
    return text
        + "Connection: "
        + connection
        + "\r\nContent-Length: "
        + body.length()
        + "\r\n\r\n"
        + body;
  }

  /**
   * Calls the event store's gRPC Health method, always on the same connection. The future completes
   * with the response.
   */
  protected CompletableFuture<HttpClientResponse> grpc(String token) {
    if (http2 == null) {
      Vertx vertx = Vertx.vertx();
      opened.add(() -> vertx.close().await());
      http2 =
          vertx.createHttpClient(
              new HttpClientOptions()
                  .setProtocolVersion(HttpVersion.HTTP_2)
                  .setHttp2ClearTextUpgrade(false));
    }
    return http2
        .request(HttpMethod.POST, server.httpPort(), "127.0.0.1", "/eventstore.EventStore/Health")
        .compose(
            request ->
                request
                    .putHeader("content-type", "application/grpc")
                    .putHeader("authorization", "Bearer " + token)
                    .send(Buffer.buffer(new byte[5]))
                    .compose(response -> response.body().map(response)))
        .toCompletionStage()
        .toCompletableFuture();
  }

  protected static String grpcStatus(CompletableFuture<HttpClientResponse> call) {
    String early = call.join().getHeader("grpc-status");
    return early == null ? call.join().getTrailer("grpc-status") : early;
  }

  protected long info(String field) {
    String info = Bytes.string((byte[]) server.client().call("INFO"));
    return Long.parseLong(info.split("\n" + field + ":", -1)[1].split("\r", -1)[0]);
  }
}
