package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.config.Config;
import io.hydrion.testing.FuzzedServer;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fuzzes the HTTP port. Any input must lead to responses or a closed connection, never to an
 * internal error.
 */
@Tag("fuzz")
class HttpFuzzTest {
  /**
   * ACL rules that allow only commands that neither stop the server nor turn a small input into a
   * huge output.
   */
  private static final String RULES =
      "~* &* +@read +@transaction +@pubsub +set +del +incr +hset +rpush +blpop +zadd +sadd +xadd"
          + " +ping +echo +info +select +monitor +cache.set +event.append +event.delete"
          + " +event.snapshot +cluster -srandmember -hrandfield -zrandmember";

  /**
   * A placeholder for the Content-Length of a body that extends to the end of the input, so that
   * the fuzzer can resize the body.
   */
  private static final String LENGTH = "Content-Length: ?\r\n\r\n";

  private static final String LAST = "GET /ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
  private static final String UPGRADE =
      "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n";
  private static final String PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  private static final String SETTINGS = "\0\0\0\4\0\0\0\0\0";
  private static FuzzedServer server;

  @BeforeAll
  static void start(@TempDir Path directory) {
    Config.Builder config = Config.builder().httpPort(0).set("ip-exempt", "127.0.0.1");
    config.set("http-cors-origin", "https://example.com").set("audit-logfile", "audit.log");
    config.set("user", ("default on nopass " + RULES).split(" "));
    config.set("user", ("app on >secret " + RULES).split(" "));
    server = new FuzzedServer(directory, config);
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  private static String request(String line, String body, String... headers) {
    String head = line + " HTTP/1.1\r\nHost: localhost:80\r\n";
    for (String header : headers) {
      head += header + "\r\n";
    }
    return head + (body.isEmpty() ? "\r\n" : LENGTH + body);
  }

  /** Builds an HTTP/2 HEADERS frame for GET /get/a. */
  private static String headers(String host) {
    String block = "\202\206\1" + (char) host.length() + host + "\4\6/get/a";
    return "\0\0" + (char) block.length() + "\1\5\0\0\0\1" + block;
  }

  static Stream<byte[]> seeds() {
    String login = "Authorization: Basic YXBwOnNlY3JldA==";
    return Stream.of(
            request("POST /", "[\"SET\", \"a\\u00e9\", 1.5e3, \"EX\", 100]", login),
            request("POST /pipeline", "[[\"HSET\",\"h\",1,true],[\"HGETALL\",\"h\"]]"),
            request("POST /multi-exec", "[[\"INCR\",\"n\"]]", "Upstash-Encoding: base64"),
            request("POST /set/a%20b?EX=10&_token=x", "value", "Expect: 100-continue"),
            request("GET /get/a", "", "Upstash-Response-Format: resp2", "X-Request-Id: 1"),
            request("GET /subscribe/news", "", "Authorization: Bearer x"),
            request("POST /psubscribe/n*", "", "Sec-Fetch-Site: same-origin"),
            request("PUT /cache/d?ttl=10m", "{}", "Content-Type: application/json"),
            request("HEAD /cache/d", "") + request("DELETE /cache/d", ""),
            request(
                "POST /v1/execute",
                "{\"commands\":[{\"cmd_type\":\"SET\",\"key\":\"a\",\"value\":\"1\"}]}"),
            request(
                "POST /streams/s",
                "{\"eventId\":\"1\",\"eventType\":\"t\",\"data\":\"e30=\",\"expectedVersion\":-1}"),
            request("PUT /streams/s/snapshot", "{\"version\":0,\"data\":\"e30=\"}"),
            request("GET /streams/s?from=0&count=2", "") + request("GET /streams/s/snapshot", ""),
            request("GET /all?from=0&count=9", "") + request("GET /metrics", ""),
            request("DELETE /streams/s?expectedVersion=0", ""),
            request(
                "GET /subscribe/streams/s", "", "Last-Event-ID: 0", "Accept: text/event-stream"),
            request(
                "POST /config", "{}", "traceparent: 00-" + "1".repeat(32) + "-1234567812345678-01"),
            request(
                "OPTIONS /",
                "",
                "Origin: https://example.com",
                "Access-Control-Request-Method: POST"),
            request("POST /", "", "Transfer-Encoding: chunked") + "8\r\n[\"PING\"]\r\n0\r\n\r\n",
            "GET /health HTTP/1.1\r\nHost: localhost\r\n" + UPGRADE,
            PREFACE + SETTINGS + headers("localhost"),
            // Inputs that have triggered bugs in the past.
            "GET /subscribe/streams/s HTTP/1.0\r\nHost: localhost\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a%80b\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: \200\r\n" + UPGRADE,
            "GET / HTTP/1.1\r\n" + UPGRADE,
            request("GET /all", "") + "GET / HTTP/1.1\r\nHost: a%80b\r\n\r\n",
            request("GET /all", "") + request("POST /", "", "Transfer-Encoding: chunked") + "x\r\n",
            PREFACE + "not a frame",
            PREFACE + SETTINGS + "not a frame",
            PREFACE + SETTINGS + headers("a%80b"),
            PREFACE + SETTINGS + headers("\200"))
        .map(Bytes::of);
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void http(byte[] input) throws IOException {
    String text = Bytes.string(input);
    int body = text.length() - text.indexOf(LENGTH) - LENGTH.length();
    byte[] requests = Bytes.of(text.replace(LENGTH, LENGTH.replace("?", "" + body)) + LAST);
    server.check(
        hydrion -> {
          try (Socket socket = server.connect(hydrion.httpPort())) {
            socket.getOutputStream().write(requests);
            socket.shutdownOutput();
            String responses = Bytes.string(socket.getInputStream().readAllBytes());
            assertThat(responses).doesNotContain("500 Internal Server Error\r\n");
          } catch (SocketException reset) {
            // The server has closed the connection with input unread.
          }
        });
  }
}
