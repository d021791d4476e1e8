package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.hydrion.util.Version;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Calls everything that {@code /openapi.json} describes, with its examples. */
@Timeout(60)
class OpenApiTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Set<String> METHODS = Set.of("get", "put", "post", "patch", "delete");

  private final HttpServerFixture http = new HttpServerFixture();
  private JsonNode page = JSON.nullNode();

  @Test
  void everyOperation_answersAsDescribed() throws Exception {
    try (http) {
      page = JSON.readTree(http.send(http.request("/openapi.json")).body());
      assertThat(page.at("/info/version").asText()).isEqualTo(Version.text());
      // The API examples read this event stream.
      http.server.client().call("EVENT.APPEND", "account-1", "x");
      http.server.client().call("EVENT.GROUP", "CREATE", "billing");
      http.server.client().call("STORE.CREATE", "pages", "MAXMEMORY", "64mb", "ENGINE", "disk");
      List<String> called = new ArrayList<>();
      for (var path : page.get("paths").properties()) {
        for (var operation : path.getValue().properties()) {
          if (METHODS.contains(operation.getKey())) {
            call(path.getKey(), path.getValue(), operation.getKey(), operation.getValue());
            assertThat(operation.getValue().get("responses").has("429"))
                .as("limits hold for %s", path.getKey())
                .isTrue();
            called.add(operation.getValue().get("operationId").asText());
          }
        }
      }
      assertThat(called).doesNotHaveDuplicates().hasSizeGreaterThan(15);
    }
  }

  private void call(String path, JsonNode siblings, String method, JsonNode operation)
      throws IOException, InterruptedException {
    HttpRequest.Builder request = http.request(url(path, siblings, operation));
    JsonNode content = operation.at("/requestBody/content");
    if (content.isMissingNode()) {
      request.method(method.toUpperCase(java.util.Locale.ROOT), BodyPublishers.noBody());
    } else {
      var body = content.properties().iterator().next();
      JsonNode example = body.getValue().get("example");
      String text = example.isTextual() ? example.asText() : example.toString();
      request.header("content-type", body.getKey());
      request.method(method.toUpperCase(java.util.Locale.ROOT), BodyPublishers.ofString(text));
    }
    HttpResponse<InputStream> response =
        http.http.send(request.build(), BodyHandlers.ofInputStream());
    check(method + " " + path, operation.get("responses"), response);
  }

  private String url(String path, JsonNode siblings, JsonNode operation) {
    String url = path;
    String query = "";
    for (JsonNode list : List.of(siblings.path("parameters"), operation.path("parameters"))) {
      for (JsonNode parameter : list) {
        String name = parameter.path("name").asText();
        String value =
            URLEncoder.encode(parameter.path("example").asText(), StandardCharsets.UTF_8);
        if (parameter.path("in").asText().equals("path")) {
          url = url.replace("{" + name + "}", value);
        } else if (parameter.has("example")) {
          query += (query.isEmpty() ? "?" : "&") + name + "=" + value;
        }
      }
    }
    return url + query;
  }

  /**
   * Asserts that an operation's example request gets the first response that OpenAPI documents for
   * it.
   */
  private void check(String operation, JsonNode responses, HttpResponse<InputStream> response)
      throws IOException {
    var expected = responses.properties().iterator().next();
    try (InputStream body = response.body()) {
      assertThat(response.statusCode())
          .as(operation)
          .isEqualTo(Integer.parseInt(expected.getKey()));
      JsonNode content = expected.getValue().path("content");
      if (content.isMissingNode()) {
        assertThat(body.readAllBytes()).as(operation).isEmpty();
        return;
      }
      var described = content.properties().iterator().next();
      String type = response.headers().firstValue("content-type").orElse("");
      if (!described.getKey().equals("*/*")) {
        assertThat(type).as(operation).startsWith(described.getKey());
      }
      if (type.equals("text/event-stream")) {
        var reader = new BufferedReader(new InputStreamReader(body, StandardCharsets.UTF_8));
        assertThat(reader.readLine()).matches("(data|id): .*");
      } else if (type.equals("application/json")) {
        conforms(operation, JSON.readTree(body), described.getValue().get("schema"));
      }
    }
  }

  private void conforms(String what, JsonNode value, JsonNode schema) {
    if (schema.has("$ref")) {
      conforms(what, value, page.at(schema.get("$ref").asText().substring(1)));
      return;
    }
    switch (schema.path("type").asText()) {
      case "object" -> assertThat(value.isObject()).as(what).isTrue();
      case "array" -> assertThat(value.isArray()).as(what).isTrue();
      case "string" -> assertThat(value.isTextual()).as(what).isTrue();
      default -> assertThat(schema.has("required")).as(what).isFalse();
    }
    for (JsonNode name : schema.path("required")) {
      assertThat(value.has(name.asText())).as("%s: %s in %s", what, name, value).isTrue();
    }
    for (var property : schema.path("properties").properties()) {
      if (value.has(property.getKey())) {
        conforms(what, value.get(property.getKey()), property.getValue());
      }
    }
    for (JsonNode element : schema.has("items") ? value : JSON.createArrayNode()) {
      conforms(what, element, schema.get("items"));
    }
  }
}
