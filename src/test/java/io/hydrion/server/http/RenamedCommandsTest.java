package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.client.EventClient;
import java.net.URI;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that HTTP routes cannot be used to run a command that {@code rename-command} has hidden.
 */
@Timeout(60)
class RenamedCommandsTest {
  private static HttpServerFixture hiding(String commands) {
    return new HttpServerFixture(
        Stream.of(commands.split(" "))
            .flatMap(name -> Stream.of("rename-command", name + " secret-" + name))
            .toArray(String[]::new));
  }

  @Test
  void everyPath_isRefused() {
    try (HttpServerFixture http =
        hiding(
            "EVENT.APPEND EVENT.DELETE EVENT.READ EVENT.READALL EVENT.SUBSCRIBE EVENT.SUBSCRIBEALL"
                + " EVENT.SNAPSHOT CACHE.GET CACHE.SET DEL INFO CLUSTER CONFIG EVAL SUBSCRIBE"
                + " MONITOR")) {
      String body = "{\"commands\":[{\"cmd_type\":\"GET\",\"key\":\"a\"}]}";
      for (String request :
          List.of(
              "POST /streams/s",
              "DELETE /streams/s",
              "GET /streams/s",
              "GET /all",
              "GET /subscribe/streams/s",
              "GET /subscribe/all",
              "PUT /streams/s/snapshot",
              "GET /streams/s/snapshot",
              "DELETE /streams/s/snapshot",
              "GET /cache/a",
              "PUT /cache/a",
              "DELETE /cache/a",
              "GET /metrics",
              "GET /config",
              "POST /config",
              "POST /v1/execute",
              "GET /subscribe/news",
              "POST /monitor")) {
        String[] parts = request.split(" ");
        var response =
            http.send(http.request(parts[1]).method(parts[0], BodyPublishers.ofString(body)));
        assertThat(HttpServerFixture.text(response))
            .as(request)
            .startsWith("40")
            .contains("ERR unknown command");
      }
    }
  }

  @Test
  void grpc_isRefused() {
    try (HttpServerFixture http = hiding("EVENT.DELETE EVENT.READ EVENT.SNAPSHOT");
        EventClient client =
            EventClient.open(URI.create("grpc://127.0.0.1:" + http.server.httpPort()))) {
      http.server.client().call("EVENT.APPEND", "s", "x");
      for (CompletableFuture<?> call :
          List.of(
              client.delete("s", 0),
              client.read(new Selection("s", 0, false), 1),
              client.saveSnapshot("s", 0, new byte[1]),
              client.loadSnapshot("s"),
              client.deleteSnapshot("s"))) {
        assertThatThrownBy(call::join).hasMessageContaining("unknown command");
      }
      assertThat(client.read(new Selection(null, 0, false), 10).join()).hasSize(1);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"MULTI", "EXEC"})
  void transaction_runsNothing(String hidden) {
    try (HttpServerFixture http = hiding(hidden)) {
      assertThat(http.post("/multi-exec", "[[\"SET\",\"a\",\"1\"]]")).contains("unknown command");
      assertThat(http.get("/get/a")).isEqualTo("200 {\"result\":null}");
    }
  }
}
