package io.hydrion.reference;

import static io.hydrion.reference.Page.quoted;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the reference page of the HTTP API. */
final class HttpPage {
  private static final Path SOURCE =
      Path.of("src/main/resources/io/hydrion/server/http/routes/openapi.json");

  /** The HTTP statuses that the page's introduction explains once instead of for each path. */
  private static final Set<String> EVERYWHERE = Set.of("401", "429");

  private record Operation(String title, JsonNode path, JsonNode node) {}

  private final JsonNode api;
  private final Page page = new Page("HTTP paths", "openapi.json");

  private HttpPage(JsonNode api) {
    this.api = api;
  }

  static String page() throws IOException {
    return new HttpPage(new ObjectMapper().readTree(SOURCE.toFile())).write();
  }

  private String write() {
    page.paragraph(
        """
        The port is `http-port`, 9080 by default. [The guide](../guides/http.md) has examples, and a running server has
        the full schemas at `/openapi.json`.

        Send the password as `Authorization: Bearer PASSWORD`, or a user and a password by Basic authentication. Without
        them, the status is 401. Any path may answer 429 when a client is over a limit. The body of an error is
        `{"error": "CODE text"}`, with one of the [error codes](errors.md).
        """);
    Map<String, List<Operation>> byTag = operations();
    page.table("request", "what it does");
    byTag.values().stream()
        .flatMap(List::stream)
        .forEach(each -> page.row(Page.link(each.title(), ""), text(each.node(), "summary")));
    byTag.forEach(
        (tag, operations) -> {
          page.heading(2, tag.substring(0, 1).toUpperCase(Locale.ROOT) + tag.substring(1));
          operations.forEach(this::describe);
        });
    return page.toString();
  }

  private Map<String, List<Operation>> operations() {
    Map<String, List<Operation>> byTag = new LinkedHashMap<>();
    api.path("tags").forEach(tag -> byTag.put(text(tag, "name"), new ArrayList<>()));
    for (Map.Entry<String, JsonNode> path : api.path("paths").properties()) {
      for (Map.Entry<String, JsonNode> method : path.getValue().properties()) {
        JsonNode node = method.getValue();
        if (node.has("responses")) {
          String title = method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey();
          byTag
              .computeIfAbsent(node.path("tags").path(0).asText("other"), any -> new ArrayList<>())
              .add(new Operation(title, path.getValue(), node));
        }
      }
    }
    return byTag;
  }

  private void describe(Operation operation) {
    JsonNode node = operation.node();
    boolean isOpen = node.has("security") && node.get("security").isEmpty();
    page.heading(3, operation.title())
        .paragraph(
            sentences(
                text(node, "summary"),
                text(node, "description"),
                isOpen ? "It needs no password." : ""));
    List<String> items = new ArrayList<>();
    for (JsonNode holder : List.of(operation.path(), node)) {
      for (JsonNode reference : holder.path("parameters")) {
        JsonNode parameter = resolved(reference);
        String name = quoted(text(parameter, "name")) + " in the " + text(parameter, "in");
        String meaning = text(parameter, "description");
        if (!meaning.isEmpty() || !text(parameter, "in").equals("path")) {
          items.add(name + (meaning.isEmpty() ? "" : ": " + meaning));
        }
      }
    }
    if (node.has("requestBody")) {
      items.add("Body: " + content(resolved(node.get("requestBody"))));
    }
    for (Map.Entry<String, JsonNode> response : node.path("responses").properties()) {
      JsonNode body = resolved(response.getValue());
      String status = response.getKey();
      if (status.startsWith("2")) {
        items.add("**" + status + "** " + content(body));
      } else if (!EVERYWHERE.contains(status) && !response.getValue().has("$ref")) {
        items.add("**" + status + "** " + text(body, "description"));
      }
    }
    page.paragraph(items.stream().map(item -> "- " + item).collect(Collectors.joining("\n")));
  }

  /**
   * Documents an HTTP body with its description and an example, or else with its fields or media
   * types.
   */
  private String content(JsonNode body) {
    List<String> forms = new ArrayList<>();
    for (Map.Entry<String, JsonNode> type : body.path("content").properties()) {
      JsonNode schema = resolved(type.getValue().path("schema"));
      List<String> fields = new ArrayList<>();
      schema.path("properties").fieldNames().forEachRemaining(fields::add);
      String form = fields.isEmpty() ? quoted(type.getKey()) : "JSON with " + quoted(fields);
      JsonNode example = type.getValue().path("example");
      forms.add(
          form + (example.isContainerNode() ? ", such as " + quoted(example.toString()) : ""));
    }
    return sentences(
        text(body, "description"), forms.isEmpty() ? "" : String.join("; or ", forms) + ".");
  }

  private JsonNode resolved(JsonNode node) {
    return node.has("$ref") ? api.at(text(node, "$ref").substring(1)) : node;
  }

  private static String text(JsonNode node, String field) {
    return node.path(field).asText("");
  }

  private static String sentences(String... parts) {
    return Stream.of(parts).filter(part -> !part.isEmpty()).collect(Collectors.joining(" "));
  }
}
