package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import org.junit.jupiter.api.Test;

/** Tests HTTP requests for the keys of another node. */
class ClusterHttpTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.httpPort(0).set("http-max-body-size", "100000");
  }

  private String post(String path, String body) {
    try (HttpClient http = HttpClient.newHttpClient()) {
      return post(http, path, body);
    }
  }

  private String post(HttpClient http, String path, String body) {
    URI uri = URI.create("http://127.0.0.1:" + first.httpPort() + path);
    HttpRequest request = HttpRequest.newBuilder(uri).POST(BodyPublishers.ofString(body)).build();
    return http.sendAsync(request, BodyHandlers.ofString()).join().body();
  }

  private long popped(String path, String body) {
    return post(path, body).chars().filter(c -> c == '<').count();
  }

  @Test
  void watchOnAnotherNode_endsWithItsRequest() {
    try (HttpClient http = HttpClient.newHttpClient()) {
      assertThat(post(http, "/watch/a", "")).isEqualTo("{\"result\":\"OK\"}");
      second.client().call("INCR", "a");
      assertThat(post(http, "/multi-exec", "[[\"INCR\",\"a\"]]")).isEqualTo("[{\"result\":2}]");
    }
  }

  @Test
  void forwardedPopsBeyondTheLimit_areReturned() {
    for (int i = 0; i < 100; i++) {
      second.client().call("RPUSH", "a", "<" + "x".repeat(30_000));
    }
    String pops = "[" + "[\"LPOP\",\"a\"],".repeat(9) + "[\"LPOP\",\"a\"]]";
    String script = "[\"EVAL\",\"return redis.call('lpop', KEYS[1], 10)\",1,\"a\"]";

    assertThat(popped("/lrange/a/0/9", "")).isEqualTo(10);
    assertThat(popped("/lpop/a/10", "")).isEqualTo(10);
    assertThat(popped("/multi-exec", pops)).isEqualTo(10);
    assertThat(popped("/", script)).isEqualTo(10);
    assertThat(popped("/pipeline", pops)).isEqualTo(10);
    assertThat(popped("/pipeline", "[[\"LPOP\",\"a\"],[\"LRANGE\",\"a\",0,9]]")).isEqualTo(11);

    assertThat(second.client().call("LLEN", "a")).isEqualTo(59L);
  }
}
