package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.server.http.HttpServerFixture;
import io.hydrion.util.Bytes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests Pub/Sub subscriptions and MONITOR over server-sent events. */
@Timeout(60)
class MessageStreamTest {
  private final HttpServerFixture http = new HttpServerFixture();

  /** Opens a stream of server-sent events and returns a reader for its lines. */
  private BufferedReader open(String path) throws IOException, InterruptedException {
    return open(path, "json");
  }

  private BufferedReader open(String path, String format) throws IOException, InterruptedException {
    String method = path.equals("/monitor") ? "POST" : "GET";
    HttpResponse<InputStream> response =
        http.http.send(
            http.request(path)
                .header("upstash-response-format", format)
                .method(method, BodyPublishers.noBody())
                .build(),
            BodyHandlers.ofInputStream());
    assertThat(response.statusCode()).isEqualTo(200);
    return new BufferedReader(new InputStreamReader(response.body(), StandardCharsets.UTF_8));
  }

  private static void assertEvents(BufferedReader events, String... data) throws IOException {
    for (String each : data) {
      assertThat(events.readLine()).isEqualTo("data: " + each);
      assertThat(events.readLine()).isEmpty();
    }
  }

  @Test
  void subscriber_getsMessages_untilItLeaves() throws Exception {
    try (http) {
      try (BufferedReader events = open("/subscribe/chat/other")) {
        assertEvents(events, "subscribe,chat,1", "subscribe,other,2");
        assertThat(http.post("/publish/chat/hello,%20you", "")).isEqualTo("200 {\"result\":1}");
        http.post("/publish/chat", "grüße");
        assertEvents(events, "message,chat,hello, you", "message,chat,grüße");
        http.post("/publish/chat", "two\nlines");
        assertThat(events.readLine()).isEqualTo("data: message,chat,two");
        assertThat(events.readLine()).isEqualTo("data: lines");
        http.post("/publish/chat", "x\rid: 7");
        assertThat(events.lines().limit(3))
            .containsExactly("", "data: message,chat,x", "data: id: 7");
      }
      await().until(() -> http.post("/publish/chat/x", "").equals("200 {\"result\":0}"));
    }
  }

  @Test
  void subscriberThatAsksForResp_getsExactBytes() throws Exception {
    try (http;
        BufferedReader events = open("/subscribe/a,%ff", "resp2")) {
      assertEvents(events, base64("*3\r\n$9\r\nsubscribe\r\n$3\r\na,\377\r\n:1\r\n"));
      http.post("/publish/a,%ff/%0d%fe", "");
      assertEvents(events, base64("*3\r\n$7\r\nmessage\r\n$3\r\na,\377\r\n$2\r\n\r\376\r\n"));
    }
  }

  private static String base64(String bytes) {
    return Base64.getEncoder().encodeToString(bytes.getBytes(StandardCharsets.ISO_8859_1));
  }

  @Test
  void patternSubscriber_andMonitor() throws Exception {
    try (http;
        BufferedReader events = open("/psubscribe/ch*");
        BufferedReader commands = open("/monitor")) {
      assertEvents(events, "psubscribe,ch*,1");
      assertEvents(commands, "\"OK\"");
      http.post("/publish/chat/hello", "");
      assertEvents(events, "pmessage,ch*,chat,hello");
      assertThat(commands.readLine())
          .startsWith("data: ")
          .endsWith("] \"publish\" \"chat\" \"hello\"");
    }
  }

  /**
   * A closed subscriber's queued messages must stop counting as used memory, or keys would be
   * evicted because of them.
   */
  @ParameterizedTest
  @CsvSource({
    "client-output-buffer-limit, pubsub 2mb 0 0, client_output_buffer_limit_disconnections",
    "maxmemory-clients, 2mb, evicted_clients"
  })
  void subscriberThatDoesNotRead_isClosed(String directive, String limit, String count)
      throws Exception {
    try (http;
        Socket socket = http.connect()) {
      assertThat(TestServers.settings(http.server).set(directive, limit)).isNull();
      socket
          .getOutputStream()
          .write(Bytes.of("GET /subscribe/chat HTTP/1.1\r\nHost: localhost\r\n\r\n"));
      HydrionClient client = http.server.client();
      await().until(() -> client.call("PUBLISH", "chat", "hello").equals(1L));
      String message = "x".repeat(500_000);
      int sent = 0;
      while (client.call("PUBLISH", "chat", message).equals(1L)) {
        assertThat(++sent).isLessThan(200);
      }
      await()
          .untilAsserted(
              () ->
                  assertThat(Bytes.string((byte[]) client.call("INFO", "stats", "memory")))
                      .contains(count + ":1\r\n", "mem_clients_normal:0\r\n"));
    }
  }

  @Test
  void killedSubscriber_isDisconnected() throws Exception {
    try (http;
        BufferedReader events = open("/subscribe/chat")) {
      assertEvents(events, "subscribe,chat,1");
      assertThat(http.server.client().call("CLIENT", "KILL", "TYPE", "pubsub")).isEqualTo(1L);
      try {
        assertThat(events.readLine()).isNull();
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("closed");
      }
    }
  }

  @Test
  void quietSubscriber_getsHeartbeats() throws Exception {
    http.server.client().call("CONFIG", "SET", "http-heartbeat-interval", "5");
    try (http;
        BufferedReader events = open("/subscribe/chat")) {
      assertEvents(events, "subscribe,chat,1");
      assertThat(events.lines().limit(4)).containsExactly(":", "", ":", "");
    }
  }
}
