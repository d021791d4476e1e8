package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a name in a request's path or query is never taken for another. */
@Timeout(60)
class RequestTargetTest {
  private final HttpServerFixture http = new HttpServerFixture();

  @AfterEach
  void close() {
    http.close();
  }

  private String send(String request, String body) throws IOException {
    String head = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: ";
    return http.exchange(request + head + body.length() + "\r\n\r\n" + body).substring(9);
  }

  @Test
  void dotSegments_areNames_andChooseNoOtherRoute() throws IOException {
    http.server.client().call("STORE.CREATE", "pages");
    for (String dots : List.of("..", "%2E%2E")) {
      assertThat(send("DELETE /cache/" + dots + "/stores/pages", "")).startsWith("404");
      assertThat(http.get("/stores/pages")).startsWith("200");
      assertThat(send("POST /set/" + dots, "[\"PING\"]")).endsWith("{\"result\":\"OK\"}");
      assertThat(send("GET /cache/" + dots, "")).endsWith("[\"PING\"]");
    }
  }

  @Test
  void emptySegments_areNotSkipped() throws IOException {
    http.post("/streams/snapshot", "{}");
    assertThat(send("DELETE /streams//snapshot", "")).startsWith("4");
    assertThat(http.get("/streams/snapshot")).startsWith("200");
    assertThat(send("PUT //cache/key", "x")).startsWith("4");
    assertThat(http.get("/dbsize")).isEqualTo("200 {\"result\":0}");
  }

  @Test
  void charactersThatWouldBeMisread_mustBeEscaped() throws IOException {
    String name = Bytes.string(Bytes.utf8("é"));
    for (String request :
        List.of(
            "POST /set/" + name,
            "PUT /cache/" + name,
            "POST /streams/" + name,
            "GET /all?type=" + name,
            "GET /all?type=a;b")) {
      assertThat(send(request, "{}")).as(request).startsWith("400").contains("percent-encoded");
    }
    assertThat(send("POST /echo/a;b", "")).endsWith("{\"result\":\"a;b\"}");
  }
}
