package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.Integration;
import io.hydrion.testing.LoggedFaults;
import io.hydrion.testing.RawHttp2;
import io.hydrion.testing.VertxClient;
import io.hydrion.util.Bytes;
import io.vertx.core.http.HttpVersion;
import java.io.IOException;
import java.net.Socket;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that malformed and malicious HTTP clients get a JSON error, and no more than their share of
 * resources.
 */
@Timeout(120)
class HostileClientTest {
  private static void assertServes(HttpServerFixture http) {
    assertThat(http.get("/ping")).isEqualTo("200 {\"result\":\"PONG\"}");
  }

  @Test
  void wrongBodies_are400() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      List<String> bodies =
          List.of(
              "",
              "x",
              "{}",
              "[]",
              "[[]]",
              "[",
              "[\"GET\"",
              "[\"GET\",]",
              "[null]",
              "[\"GET\",{}]",
              "[\"GET\",[\"a\"]]",
              "[\"PING\"]x",
              "[\"\\x\"]",
              "[\"\\u12\"]",
              "[\"a\nb\"]",
              "[01]",
              "[1.]",
              "[1e]",
              "[-]",
              "[tru]",
              "\u0000",
              "[\"PING\"]\u0000",
              "[".repeat(100_000));
      for (String path : List.of("/", "/pipeline", "/multi-exec", "/v1/execute")) {
        for (String body : bodies) {
          if (!(path.contains("i") && body.equals("[]"))) { // an empty pipeline is valid
            assertThat(http.post(path, body))
                .as("%s %s", path, body)
                .startsWith("400 {\"error\":\"ERR ");
          }
        }
      }
      for (String command : List.of("1", "{\"cmd_type\":\"SET\",\"key\":\"a\",\"value\":[1]}")) {
        assertThat(http.post("/v1/execute", "{\"commands\":[" + command + "]}")).startsWith("400 ");
      }
      String deep = "{\"commands\":" + "[".repeat(50_000) + "]".repeat(50_000) + "}";
      assertThat(http.post("/v1/execute", deep)).startsWith("400 ");
      assertServes(http);
    }
  }

  @Test
  void hugeBodies_are413_declaredOrNot() {
    try (HttpServerFixture http = new HttpServerFixture("http-max-body-size", "100000")) {
      byte[] body = new byte[1_000_000];
      String refused = "413 {\"error\":\"ERR the body exceeds http-max-body-size\"}";
      var declared = http.request("/set/a").POST(BodyPublishers.ofByteArray(body));
      assertThat(HttpServerFixture.text(http.send(declared))).isEqualTo(refused);
      var chunked =
          http.request("/cache/a")
              .PUT(BodyPublishers.ofInputStream(() -> new java.io.ByteArrayInputStream(body)));
      assertThat(HttpServerFixture.text(http.send(chunked))).isEqualTo(refused);
      assertServes(http);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/pipeline", "/multi-exec"})
  void repliesBeyondTheLimitOfBodies_areAllSent(String path) {
    try (HttpServerFixture http = new HttpServerFixture("http-max-body-size", "1000000")) {
      int count = 1000;
      for (int i = 0; i < count; i++) {
        http.server.client().call("RPUSH", "a", "<" + "x".repeat(2000));
      }
      String commands = "[[\"LPOP\",\"a\"],[\"LRANGE\",\"a\",0,-1],[\"LPOP\",\"a\"]]";

      String response = http.post(path, commands);

      assertThat(response.chars().filter(c -> c == '<').count()).isEqualTo(count + 1L);
      assertThat(http.server.client().call("LLEN", "a")).isEqualTo(count - 2L);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "[\"BLPOP\",\"a\",0]",
        "[\"BLMPOP\",0,1,\"a\",\"LEFT\",\"COUNT\",1]",
        "[\"BRPOPLPUSH\",\"a\",\"b\",0]"
      })
  void blockedPopBeyondTheLimitOfBodies_isReturned_andLaterCommandsRun(String pop) {
    try (HttpServerFixture http = new HttpServerFixture("http-max-body-size", "100000")) {
      String element = "x".repeat(500_000);
      CompletableFuture<String> response =
          CompletableFuture.supplyAsync(
              () -> http.post("/pipeline", "[" + pop + ",[\"INCR\",\"n\"],[\"PING\"]]"));
      await().until(() -> http.info("blocked_clients") == 1);

      http.server.client().call("RPUSH", "a", element);

      assertThat(response.join().replace(element, "ELEMENT"))
          .matches("200 .*ELEMENT.*,\\{\"result\":1},\\{\"result\":\"PONG\"}]");
      assertServes(http);
    }
  }

  /** As on the RESP port, an error would suggest that the commands have not run. */
  @ParameterizedTest
  @CsvSource({"client-output-buffer-limit, normal 1mb 0 0", "maxmemory-clients, 1mb"})
  void repliesBeyondAClientsMemory_closeTheConnection(String directive, String limit)
      throws IOException {
    try (HttpServerFixture http = new HttpServerFixture(directive, limit)) {
      http.server.client().set("a", "x".repeat(100_000));
      String body = "[" + "[\"GET\",\"a\"],".repeat(50) + "[\"INCR\",\"n\"]]";
      String head =
          "POST /pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + body.length();

      assertThat(http.exchange(head + "\r\n\r\n" + body)).isEmpty();

      assertThat(http.server.client().call("EXISTS", "n")).isEqualTo(0L);
      assertServes(http);
    }
  }

  @Test
  void malformedRequests_areAnsweredInJson() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture()) {
      String end = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
      assertThat(http.exchange("POST /set/a/%4" + end))
          .contains(" 400 ")
          .contains("{\"error\":\"ERR ");
      for (String path : List.of("/ping?_token=%zz", "/all?from=%", "/streams/a?count=%")) {
        assertThat(http.exchange("GET " + path + end)).contains(" 400 ", "{\"error\":\"ERR ");
      }
      assertThat(http.exchange("GET /" + "x".repeat(100_000) + end))
          .contains(" 414 ")
          .contains("{\"error\":\"ERR ");
      assertThat(http.exchange("GET /ping HTTP/1.1\r\nA: " + "x".repeat(100_000) + "\r\n\r\n"))
          .contains(" 431 ")
          .contains("{\"error\":\"ERR ");
      assertThat(http.exchange("\u0000\u0001\u0002 nonsense\r\n\r\n"))
          .contains(" 400 ")
          .contains("{\"error\":\"ERR ");
      assertThat(http.exchange("GET /ping HTTP/1.1\r\nConnection: close\r\n\r\n"))
          .contains(" 400 ");
      assertServes(http);
    }
  }

  /** A header or a body that never ends does not hold a connection for ever. */
  @Test
  @Integration
  void slowClients_areClosed() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("http-timeout", "1")) {
      assertThat(http.exchange("GET /ping HTTP/1.1\r\nHost: loc")).isEmpty();
      assertThat(http.exchange("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n["))
          .isEmpty();
      assertThat(http.exchange("GET /ping HTTP/1.1\r\nHost: localhost\r\n\r\n"))
          .endsWith("{\"result\":\"PONG\"}");
      assertThat(http.post("/blpop/none/2.5", ""))
          .isEqualTo("200 {\"result\":null}"); // http-timeout does not apply to a blocked command
    }
  }

  @Test
  @Integration
  void http2Download_outlastsTheTimeout_whileItMakesProgress() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("http-timeout", "2");
        Socket socket = http.connect()) {
      int steps = 16;
      http.server.client().set("a", "x".repeat(1000 * steps));
      RawHttp2 client = new RawHttp2(socket, 0);
      int stream = client.request("GET", "/cache/a", false);
      for (int i = 0; i < steps; i++) {
        client.grant(stream, 1000);
        http.server.client().call("BLPOP", "none", "0.2");
      }
      assertThat(client.response(stream, false)).containsEntry(":status", "200");

      client.request("GET", "/cache/a", false);
      client.flush();
      assertThat(socket.getInputStream().readAllBytes()).hasSizeLessThan(1000);
    }
  }

  /**
   * A client that has half-closed its connection can still read responses. Its commands do not
   * block, however, because it may have disconnected.
   */
  @Test
  void clientThatSendsNoMore_getsItsResponses() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture()) {
      String end = " HTTP/1.1\r\nHost: localhost\r\n\r\n";
      assertThat(sendAndEnd(http, "POST /incr/a" + end + "POST /incr/a" + end))
          .contains("{\"result\":1}")
          .endsWith("{\"result\":2}");
      assertThat(sendAndEnd(http, "GET /get/a" + end + "POST /blpop/list/0" + end))
          .endsWith("{\"result\":\"2\"}");
      assertThat(sendAndEnd(http, "GET /subscribe/streams/a" + end)).doesNotContain("data");
      assertThat(sendAndEnd(http, "GET /get/a HTTP/1.1\r\nHost: loc")).isEmpty();
      http.server.client().set("a", "x".repeat(5_000_000));
      assertThat(sendAndEnd(http, "GET /get/a" + end)).hasSizeGreaterThan(5_000_000);
    }
  }

  @Test
  @Integration
  void slowReaderThatSendsNoMore_getsALargeResponseWhole() throws Exception {
    for (String headers : List.of("", "Connection: close\r\n")) {
      try (HttpServerFixture http = new HttpServerFixture();
          Socket socket = http.connect()) {
        http.server.client().set("a", "x".repeat(20_000_000));
        String request = "GET /get/a HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n";
        socket.getOutputStream().write(Bytes.of(request));
        socket.shutdownOutput();
        long length = 0;
        for (int n; (n = socket.getInputStream().readNBytes(1 << 20).length) > 0; length += n) {
          Thread.sleep(20);
        }
        assertThat(length).isGreaterThan(20_000_000);
      }
    }
  }

  private static String sendAndEnd(HttpServerFixture http, String requests) throws IOException {
    try (Socket socket = http.connect()) {
      socket.getOutputStream().write(Bytes.of(requests));
      socket.shutdownOutput();
      return Bytes.string(socket.getInputStream().readAllBytes());
    }
  }

  /**
   * An HTTP connection still counts toward maxclients after a command such as SELECT has caused its
   * session to be replaced.
   */
  @Test
  void connectionsBeyondMaxclients_areRefused() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("maxclients", "3")) {
      http.http.close();
      try (Socket first = http.getWithoutReading("/ping", 1);
          Socket second = http.getWithoutReading("/ping", 1);
          Socket third = http.getWithoutReading("/select/1", 1)) {
        for (Socket socket : List.of(first, second, third)) {
          assertThat(socket.getInputStream().read()).isEqualTo('H');
        }
        assertThat(http.exchange("GET /ping HTTP/1.1\r\nHost: localhost\r\n\r\n"))
            .startsWith("HTTP/1.1 503 ")
            .endsWith("{\"error\":\"ERR max number of clients reached\"}");
      }
    }
  }

  @Test
  void headersAndTrailers_areLimitedInNumber() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture()) {
      String head = "POST /incr/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
      assertThat(http.exchange(head + "a:b\r\n".repeat(126) + "\r\n")).contains(" 200 ");
      assertThat(http.exchange(head + "a:b\r\n".repeat(127) + "\r\n")).contains(" 431 ");
      String body = "Transfer-Encoding: chunked\r\n\r\n0\r\n";
      assertThat(http.exchange(head + body + "a:b\r\n".repeat(200))).doesNotContain(" 200 ");
      assertThat(http.server.client().get("a")).isEqualTo("1");
    }
  }

  @Test
  @Integration
  void peersThatDoNotLogIn_areClosedInTime_onBothPorts() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("requirepass", "x", "auth-timeout", "1");
        Socket known = new Socket("127.0.0.1", http.server.port());
        Socket silent = new Socket("127.0.0.1", http.server.port());
        Socket refused = http.getWithoutReading("/ping", 1)) {
      known.getOutputStream().write(Bytes.of("AUTH x\r\n"));
      assertThat(silent.getInputStream().read()).isEqualTo(-1);
      assertThat(Bytes.string(refused.getInputStream().readAllBytes())).contains(" 401 ");
      known.getOutputStream().write(Bytes.of("PING\r\n"));
      assertThat(Bytes.string(known.getInputStream().readNBytes(12))).isEqualTo("+OK\r\n+PONG\r\n");
      assertThat(http.info("evicted_unauthenticated_clients")).isEqualTo(2);
    }
  }

  @Test
  @Integration
  void withoutAPassword_onlyAnIncompleteRequestTimesOut() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("auth-timeout", "1");
        Socket silent = new Socket("127.0.0.1", http.server.port())) {
      assertThat(http.exchange("GET /ping HTTP/1.1\r\nHost: loc")).isEmpty();
      silent.getOutputStream().write(Bytes.of("PING\r\n"));
      assertThat(Bytes.string(silent.getInputStream().readNBytes(7))).isEqualTo("+PONG\r\n");
      assertThat(http.info("evicted_unauthenticated_clients")).isOne();
    }
  }

  /**
   * Answered requests must stop counting toward a client's memory, or a long-lived client would
   * eventually be evicted.
   */
  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  @Integration
  void answeredRequests_stopCountingAsClientMemory(HttpVersion version) {
    try (HttpServerFixture http = new HttpServerFixture()) {
      try (VertxClient client = new VertxClient(http.server.httpPort(), version)) {
        for (int i = 0; i < 100; i++) {
          client.send("GET", "/health", 0).join();
          client.send("PUT", "/cache/a", i * 2000).join();
          client.send("POST", "/set/a", i * 2000).join();
          client.send("POST", "/streams/a", i * 2000).join();
          client.send("GET", "/get/a", 0).join();
        }
        await().until(() -> http.info("mem_clients_normal") < 64 * 1024);
      }
      await().until(() -> http.info("mem_clients_normal") < 4096);
    }
  }

  @Integration
  @Test
  void bodiesOfManySmallValues_areRefused() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      String objects = "{\"commands\":[],\"z\":[" + "{},".repeat(200_000) + "{}]}";
      assertThat(http.post("/streams/a", objects)).startsWith("400 ");
      assertThat(http.post("/v1/execute", objects)).startsWith("400 ");
      assertThat(http.post("/pipeline", "[" + "[1],".repeat(1_000_000) + "[1]]"))
          .startsWith("413 ");
    }
  }

  @Test
  void pipelinedRequests_waitUntilTheClientReads() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("maxmemory-clients", "8mb")) {
      http.server.client().set("a", "x".repeat(1 << 20));
      try (Socket socket = http.getWithoutReading("/cache/a", 40)) {
        String last =
            "POST /set/b HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                + "Content-Length: 2\r\n\r\nok";
        socket.getOutputStream().write(Bytes.of(last));
        await()
            .atMost(Duration.ofMinutes(1))
            .until(() -> http.info("mem_clients_normal") >= 1 << 20);
        assertThat(http.server.client().get("b")).isNull();
        assertThat(socket.getInputStream().readAllBytes().length).isGreaterThan(40 << 20);
        assertThat(http.server.client().get("b")).isEqualTo("ok");
      }
    }
  }

  /**
   * Tries many batch counts, because with one of them the end of the request is the item that fills
   * Vert.x's queue.
   */
  @Test
  @Integration
  void grpcCallThatEndsWhileItsBatchesWait_isAnswered() throws IOException {
    try (LoggedFaults faults = new LoggedFaults();
        HttpServerFixture own = new HttpServerFixture()) {
      for (int batches = 1; batches < 64; batches++) {
        try (Socket socket = own.connect()) {
          socket.setSoTimeout(20_000);
          RawHttp2 client = new RawHttp2(socket, 1 << 20);
          int stream =
              client.request(
                  "POST",
                  "/eventstore.EventStore/AppendMany",
                  true,
                  "content-type",
                  "application/grpc");
          client.data(stream, new byte[5 * batches], 7);
          client.end(stream);
          assertThat(client.response(stream, false)).containsEntry("grpc-status", "0");
        }
      }
      faults.requireNone();
    }
  }

  @Test
  void grpcCallsThatAreClosedWithTheirEndUnsent_logNothing() throws IOException {
    try (LoggedFaults faults = new LoggedFaults()) {
      try (HttpServerFixture own = new HttpServerFixture();
          Socket socket = own.connect()) {
        RawHttp2 client = new RawHttp2(socket, 0);
        int stream =
            client.request(
                "POST", "/eventstore.EventStore/Health", true, "content-type", "application/grpc");
        client.data(stream, new byte[5], 5);
        client.end(stream);
        client.sync();
      }
      faults.requireNone();
    }
  }
}
