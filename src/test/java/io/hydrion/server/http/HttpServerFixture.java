package io.hydrion.server.http;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.stream.Stream;

/** An embedded server with HTTP, and a client for it. */
public final class HttpServerFixture implements AutoCloseable {
  public final Hydrion server;
  private final Path directory;
  public final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  /**
   * @param directives the server's directives, as alternating names and values
   */
  public HttpServerFixture(String... directives) {
    this(Clock.system(), directives);
  }

  HttpServerFixture(Clock clock, String... directives) {
    try {
      directory = Files.createTempDirectory("hydrion-http");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").httpPort(0);
    config.set("dir", directory.toString());
    for (int i = 0; i < directives.length; i += 2) {
      config.set(directives[i], directives[i + 1].split(" "));
    }
    server = Hydrion.start(config.build(), clock);
  }

  public HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + server.httpPort() + path))
        .timeout(Duration.ofSeconds(20));
  }

  public HttpResponse<String> send(HttpRequest.Builder request) {
    try {
      return http.send(request.build(), BodyHandlers.ofString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Sends a POST request, and returns the response's status and body separated by a space. */
  public String post(String path, String body, String... headers) {
    HttpRequest.Builder request = request(path).POST(BodyPublishers.ofString(body));
    return text(send(headers.length == 0 ? request : request.headers(headers)));
  }

  /** Sends a GET request, and returns the response's status and body separated by a space. */
  public String get(String path, String... headers) {
    HttpRequest.Builder request = request(path);
    return text(send(headers.length == 0 ? request : request.headers(headers)));
  }

  public Socket connect() throws IOException {
    return new Socket("127.0.0.1", server.httpPort());
  }

  /**
   * Sends a GET request the given number of times on a new connection, without reading any
   * response.
   */
  public Socket getWithoutReading(String path, int times) throws IOException {
    Socket socket = connect();
    String request = "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
    socket.getOutputStream().write(Bytes.of(request.repeat(times)));
    return socket;
  }

  /** Returns a numeric field of the INFO reply. */
  public long info(String field) {
    String info = Bytes.string((byte[]) server.client().call("INFO"));
    return Long.parseLong(info.split("\n" + field + ":")[1].split("\r")[0]);
  }

  /** Sends raw bytes; returns all that comes until the server closes the connection. */
  String exchange(String request) throws IOException {
    try (Socket socket = connect()) {
      socket.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1);
    }
  }

  public static String text(HttpResponse<String> response) {
    return response.statusCode() + " " + response.body();
  }

  @Override
  public void close() {
    http.close();
    server.close();
    try (Stream<Path> files = Files.walk(directory)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
