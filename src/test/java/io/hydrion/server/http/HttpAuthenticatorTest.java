package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.TestServers;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests authentication and authorization on the HTTP port. */
@Timeout(60)
class HttpAuthenticatorTest {
  private static String basic(String credentials) {
    byte[] bytes = credentials.getBytes(StandardCharsets.UTF_8);
    return "Basic " + Base64.getEncoder().encodeToString(bytes);
  }

  @Test
  void password_comesAsBearerToken_basicOrParameter() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("CONFIG", "SET", "requirepass", "pässword");
      String refused = "401 {\"error\":\"WRONGPASS invalid or missing auth token\"}";
      assertThat(http.get("/ping")).isEqualTo(refused);
      assertThat(http.get("/metrics")).isEqualTo(refused);
      assertThat(http.get("/ping?_token=wrong")).isEqualTo(refused);
      assertThat(http.get("/ping", "Authorization", "Bearer wrong")).isEqualTo(refused);
      assertThat(http.get("/ping", "Authorization", basic("other:pässword"))).isEqualTo(refused);
      assertThat(http.get("/ping", "Authorization", "Basic !")).isEqualTo(refused);
      assertThat(http.get("/ping", "Authorization", "Digest x")).isEqualTo(refused);
      String pong = "200 {\"result\":\"PONG\"}";
      assertThat(http.get("/ping?_token=p%C3%A4ssword")).isEqualTo(pong);
      assertThat(http.get("/ping", "Authorization", basic("default:pässword"))).isEqualTo(pong);
      assertThat(http.get("/ping", "Authorization", basic(":pässword"))).isEqualTo(pong);
      http.server.client().call("ACL", "SETUSER", "default", ">what?");
      assertThat(http.get("/ping", "Authorization", basic(":what€"))).isEqualTo(refused);
      assertThat(http.get("/ping?_token=what%E2%82%AC")).isEqualTo(refused);
      String get = "GET /ping HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
      String utf8 = Bytes.string(Bytes.utf8("pässword"));
      for (String token : List.of(utf8, "pässword")) {
        assertThat(http.exchange(get + "Authorization: Bearer " + token + "\r\n\r\n"))
            .startsWith("HTTP/1.1 200 ");
      }
      assertThat(http.get("/health")).isEqualTo("200 {\"status\":\"ok\"}");
      assertThat(http.get("/ready")).isEqualTo("200 {\"status\":\"ready\"}");
      TestServers.settings(http.server).set("requirepass", "new");
      assertThat(http.get("/ping", "Authorization", "Bearer new")).isEqualTo(pong);
    }
  }

  /** Each PUT follows a long response, and waits for its login because the password is new. */
  @Test
  void delayedLogin_behindAnUnreadResponse_keepsItsBody() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture("login-backoff-after", "1");
        Socket socket = http.connect()) {
      http.server.client().call("SETRANGE", "long", "1000000", "x");
      http.server.client().call("ACL", "SETUSER", "al", "on", ">p0", ">p1", "~*", "+@all");
      http.get("/ping", "Authorization", basic("al:wrong"));
      for (int i = 0; i < 8; i++) {
        String requests =
            "GET /cache/long HTTP/1.1\r\nHost: localhost\r\n\r\n"
                + "PUT /append/log HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n"
                + ("Authorization: " + basic("al:p" + i % 2) + "\r\n")
                + (i == 7 ? "Connection: close\r\n\r\n" : "\r\n")
                + i;
        socket.getOutputStream().write(Bytes.of(requests));
      }
      socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      assertThat(http.get("/get/log")).isEqualTo("200 {\"result\":\"01234567\"}");
    }
  }

  @Test
  void limitedUser_mayDoThroughHttpWhatItsRulesAllow() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "reader", "on", ">pw", "~a*", "+get", "+info");
      String reader = basic("reader:pw");
      assertThat(http.get("/get/a", "Authorization", reader)).isEqualTo("200 {\"result\":null}");
      assertThat(http.get("/get/b", "Authorization", reader)).contains("NOPERM No permissions");
      assertThat(http.get("/set/a/1", "Authorization", reader)).contains("NOPERM User reader");
      assertThat(http.get("/streams/s", "Authorization", reader)).startsWith("403 ");
      assertThat(http.get("/all", "Authorization", reader)).startsWith("403 ");
      assertThat(http.get("/get/b")).isEqualTo("200 {\"result\":null}");
      http.server.client().call("ACL", "SETUSER", "reader", "-info");
      assertThat(http.get("/metrics", "Authorization", reader)).startsWith("403 ");
      assertThat(http.get("/get/a", "Authorization", basic("reader:x"))).startsWith("401 ");
      assertThat(http.server.client().call("ACL", "LOG", "1").toString()).isNotEqualTo("[]");
    }
  }

  @Test
  @Integration
  void metrics_nameOnlyTheConsumerGroupsOfTheUser() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "reader", "on", ">pw", "%R~a*", "+info");
      http.server.client().call("EVENT.GROUP", "CREATE", "a\"b");
      http.server.client().call("EVENT.GROUP", "CREATE", "hidden");
      await().until(() -> http.get("/metrics").contains("hidden"));
      assertThat(http.get("/metrics", "Authorization", basic("reader:pw")))
          .contains("redis_event_group_lag{group=\"a\\\"b\"} 0")
          .contains("redis_event_group_skipped_total{group=\"a\\\"b\"} 0")
          .contains("redis_event_groups_skipped_total 0")
          .doesNotContain("hidden");
    }
  }

  @Test
  void pagesOfOtherOrigins_areRefusedUnlessAllowed() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      String page = "https://example.com";
      assertThat(http.get("/ping", "Origin", page)).startsWith("403 {\"error\":\"DENIED ");
      assertThat(http.get("/ping", "Sec-Fetch-Site", "cross-site")).startsWith("403 ");
      assertThat(http.get("/ping", "Sec-Fetch-Site", "none")).startsWith("200 ");
      String own = "http://127.0.0.1:" + http.server.httpPort();
      assertThat(http.get("/ping", "Origin", own)).startsWith("200 ");
      assertThat(TestServers.settings(http.server).set("http-cors-origin", "https://a.org " + page))
          .isNull();
      HttpResponse<String> allowed = http.send(http.request("/ping").header("Origin", page));
      assertThat(allowed.statusCode()).isEqualTo(200);
      assertThat(allowed.headers().firstValue("access-control-allow-origin")).contains(page);
      HttpResponse<String> question =
          http.send(
              http.request("/")
                  .method("OPTIONS", BodyPublishers.noBody())
                  .header("Origin", page)
                  .header("Access-Control-Request-Headers", "authorization,content-type"));
      assertThat(question.statusCode()).isEqualTo(204);
      assertThat(question.headers().firstValue("access-control-allow-headers"))
          .contains("authorization,content-type");
      assertThat(http.get("/ping", "Origin", "https://other.org")).startsWith("403 ");
    }
  }

  @Test
  void transactionWithAForbiddenCommand_is403() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "x", "on", ">p", "~*", "+@all", "-set");
      String set = "{\"commands\":[{\"cmd_type\":\"SET\",\"key\":\"a\",\"value\":\"1\"}]}";
      assertThat(http.post("/v1/execute", set, "Authorization", basic("x:p"))).startsWith("403 ");
    }
  }

  @Test
  void basic_takesAUserNameBeyondAscii() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      http.server.client().call("ACL", "SETUSER", "jörg", "on", ">pw", "+@all");
      assertThat(http.get("/ping", "Authorization", basic("jörg:pw"))).startsWith("200 ");
    }
  }
}
