package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.server.http.HttpServerFixture;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the HTTP routes for cached documents. */
@Timeout(60)
class DocumentsTest {
  private static final HttpServerFixture HTTP = new HttpServerFixture();

  @BeforeEach
  void empty() {
    HTTP.server.client().call("FLUSHALL");
  }

  @AfterAll
  static void stop() {
    HTTP.close();
  }

  private static int put(String path, String type, String body) {
    var request = HTTP.request(path).PUT(BodyPublishers.ofString(body));
    return HTTP.send(type.isEmpty() ? request : request.header("content-type", type)).statusCode();
  }

  private static int delete(String path) {
    return HTTP.send(HTTP.request(path).DELETE()).statusCode();
  }

  @Test
  void document_keepsItsTypeAndTimeToLive() {
    assertThat(put("/cache/a%2Fb?ttl=90s", "text/html", "<p>")).isEqualTo(204);
    HttpResponse<String> got = HTTP.send(HTTP.request("/cache/a/b"));
    assertThat(got.body()).isEqualTo("<p>");
    assertThat(got.headers().firstValue("content-type")).contains("text/html");
    assertThat(got.headers().firstValue("content-security-policy")).contains("sandbox");
    assertThat(got.headers().firstValue("x-ttl")).contains("90");
    assertThat(HTTP.server.client().get("a/b")).isEqualTo("<p>");
    assertThat(HTTP.server.client().call("DBSIZE")).isEqualTo(1L);
    assertThat(put("/cache/a%2Fb", "", "raw")).isEqualTo(204);
    got = HTTP.send(HTTP.request("/cache/a/b"));
    assertThat(got.headers().firstValue("content-type")).contains("application/octet-stream");
    assertThat(got.headers().firstValue("x-ttl")).isEmpty();
    assertThat(HTTP.server.client().call("DBSIZE")).isEqualTo(1L);
    assertThat(delete("/cache/a/b")).isEqualTo(204);
    assertThat(delete("/cache/a/b")).isEqualTo(404);
    assertThat(HTTP.get("/cache/a/b")).isEqualTo("404 {\"error\":\"ERR no such key\"}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PUT | If-None-Match | *
          PUT | If-Match | "1"
          PUT | If-Unmodified-Since | Sat, 01 Jan 2000 00:00:00 GMT
          PUT | Content-Range | bytes 0-0/3
          DELETE | If-None-Match | *
          DELETE | If-Match | "1"
          DELETE | If-Unmodified-Since | Sat, 01 Jan 2000 00:00:00 GMT
          """)
  void conditionalOrPartialChange_isRefused(String method, String header, String value) {
    put("/cache/a", "", "old");
    var request = HTTP.request("/cache/a").header(header, value);
    HttpResponse<String> reply = HTTP.send(request.method(method, BodyPublishers.ofString("x")));

    assertThat(reply.statusCode()).isEqualTo(400);
    assertThat(reply.body()).contains(header);
    assertThat(HTTP.get("/cache/a")).isEqualTo("200 old");
  }

  @Test
  void wrongKeysAndTimes_areRefused() {
    assertThat(put("/cache/a?ttl=soon", "", "x")).isEqualTo(400);
    assertThat(put("/cache/a?ttl=0", "", "x")).isEqualTo(400);
    assertThat(put("/cache/a?ttl=999999999999d", "", "x")).isEqualTo(400);
    assertThat(put("/cache/a?ttl=213503982335d", "", "x")).isEqualTo(400);
    var zipped = HTTP.request("/cache/a").header("content-encoding", "gzip");
    assertThat(HTTP.send(zipped.PUT(BodyPublishers.ofString("x"))).statusCode()).isEqualTo(415);
    assertThat(put("/cache/", "", "x")).isEqualTo(404);
    HTTP.server.client().call("LPUSH", "list", "x");
    assertThat(HTTP.get("/cache/")).isEqualTo("404 {\"error\":\"ERR no such path\"}");
    assertThat(HTTP.get("/cache")).isEqualTo("404 {\"error\":\"ERR no such path\"}");
    assertThat(HTTP.get("/cache/list")).startsWith("409 {\"error\":\"WRONGTYPE ");
    assertThat(HTTP.server.client().call("EXISTS", "a")).isEqualTo(0L);
  }
}
