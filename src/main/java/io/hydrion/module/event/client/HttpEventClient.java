package io.hydrion.module.event.client;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.util.Bytes;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.PoolOptions;
import io.vertx.core.http.RequestOptions;
import io.vertx.core.parsetools.RecordParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The event store client for JSON over HTTP/1.1. */
final class HttpEventClient extends EventClient {
  /**
   * The maximum length of a JSON line: enough for the largest event data in Base64, plus its text
   * fields.
   */
  private static final int LINE_MAX = Event.DATA_MAX / 3 * 4 + (2 << 20);

  private static final ObjectMapper JSON =
      new ObjectMapper(
          JsonFactory.builder()
              .streamReadConstraints(
                  StreamReadConstraints.builder().maxStringLength(LINE_MAX).build())
              .build());

  /** The prefix of a server-sent event's data line. */
  private static final String DATA = "data: ";

  private final HttpClient requests;
  private final HttpClient subscriptions;

  HttpEventClient(URI server, int connections, HttpClientOptions tls) {
    super(server);
    HttpClientOptions options =
        new HttpClientOptions(tls)
            .setDefaultHost(server.getHost())
            .setDefaultPort(port())
            .setSsl(isEncrypted())
            .setTcpKeepAlive(true);
    requests = vertx.createHttpClient(options, new PoolOptions().setHttp1MaxSize(connections));
    subscriptions = vertx.createHttpClient(options, new PoolOptions().setHttp1MaxSize(PENDING_MAX));
  }

  // ---- requests

  private Future<HttpClientResponse> send(
      HttpClient client, HttpMethod method, String path, @Nullable ObjectNode body) {
    RequestOptions request =
        new RequestOptions().setMethod(method).setURI(path).setIdleTimeout(TIMEOUT_MILLIS);
    if (authorization != null) {
      request.putHeader("authorization", authorization);
    }
    if (body == null) {
      return client.request(request).compose(open -> open.send());
    }
    Buffer bytes = Buffer.buffer(write(body));
    request.putHeader("content-type", "application/json");
    return client.request(request).compose(open -> open.send(bytes));
  }

  /** Returns the response body; fails unless the status indicates success. */
  private Future<Buffer> exchange(HttpMethod method, String path, @Nullable ObjectNode body) {
    return send(requests, method, path, body).compose(HttpEventClient::body);
  }

  private static Future<Buffer> body(HttpClientResponse response) {
    return response
        .body()
        .compose(
            body ->
                response.statusCode() < 300
                    ? Future.succeededFuture(body)
                    : Future.failedFuture(refusal(response, body)));
  }

  private static Exception refusal(HttpClientResponse response, Buffer body) {
    String text;
    try {
      text = JSON.readTree(body.getBytes()).path("error").asText();
    } catch (IOException e) {
      text = ""; // not JSON, e.g. a proxy's error page
    }
    boolean isWrong = response.statusCode() == 400;
    return AppendErrors.read(
        response.headers(), isWrong, isWrong ? text : response.statusCode() + " " + text);
  }

  private static byte[] write(ObjectNode body) {
    try {
      return JSON.writeValueAsBytes(body);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String path(String stream) {
    return "/streams/" + encoded(stream);
  }

  private static String encoded(String stream) {
    return URLEncoder.encode(stream, StandardCharsets.UTF_8).replace("+", "%20");
  }

  private static String query(Selection which) {
    String clusterFrom = which.clusterFrom();
    StringBuilder query = new StringBuilder("?from=");
    query.append(
        clusterFrom == null ? Long.toString(which.from()) : encoded(clusterFrom) + "&cluster=true");
    query.append(which.includesDeleted() ? "&includeDeleted=true" : "");
    query.append(which.isBackward() ? "&backward=true" : "");
    query.append(which.prefix().isEmpty() ? "" : "&prefix=" + encoded(which.prefix()));
    which.types().forEach(type -> query.append("&type=").append(encoded(type)));
    return query.toString();
  }

  // ---- responses

  /** Parses a line of JSON; fails if it is malformed. */
  private static JsonNode parse(byte[] line) {
    try {
      return JSON.readTree(line);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static byte[] data(JsonNode json) {
    try {
      return json.path("data").binaryValue();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Future<AppendResult> appended(HttpClientResponse response) {
    boolean isDuplicate = response.getHeader("duplicate") != null;
    return body(response)
        .map(body -> parse(body.getBytes()))
        .map(
            json ->
                new AppendResult(
                    json.path("position").asLong(), json.path("version").asLong(), isDuplicate));
  }

  private static Event event(JsonNode json) {
    if (json.has("checkpoint")) {
      return Event.ofCheckpoint(json.get("checkpoint").asText());
    }
    return new Event(
        json.path("position").asLong(),
        json.path("streamId").asText(),
        json.path("version").asLong(),
        json.path("eventId").asText(),
        json.path("eventType").asText(),
        json.path("time").asLong(),
        data(json),
        json.path("metadata").asText(),
        json.path("deleted").asBoolean(),
        json.path("truncated").asBoolean(),
        "");
  }

  private static List<Event> events(Buffer body) {
    List<Event> events = new ArrayList<>();
    byte[] bytes = body.getBytes();
    int start = 0;
    for (int i = 0; i < bytes.length; i++) {
      if (bytes[i] == '\n') {
        events.add(event(parse(Bytes.copy(bytes, start, i - start))));
        start = i + 1;
      }
    }
    return events;
  }

  /**
   * Parses an event from one line of a server-sent events response. Returns null for errors and for
   * lines without data.
   */
  private static @Nullable Event sent(Buffer line, Consumer<Exception> onFinalError) {
    int start = DATA.length();
    if (line.length() <= start || !line.getString(0, start).equals(DATA)) {
      return null;
    }
    JsonNode json = parse(line.getBytes(start, line.length()));
    if (json.path("final").asBoolean()) {
      onFinalError.accept(new IOException(json.path("error").asText()));
    }
    return json.has("error") ? null : event(json);
  }

  // ---- event store operations

  @Override
  Future<AppendResult> send(String stream, List<NewEvent> events, long expectedVersion) {
    ObjectNode body = JSON.createObjectNode().put("expectedVersion", expectedVersion);
    for (NewEvent event : events) {
      (events.size() == 1 ? body : body.withArrayProperty("events").addObject())
          .put("eventId", event.id())
          .put("eventType", event.type())
          .put("data", event.data())
          .put("metadata", event.metadata());
    }
    return send(requests, HttpMethod.POST, path(stream), body).compose(HttpEventClient::appended);
  }

  @Override
  Future<AppendResult> sendDelete(String stream, long expectedVersion) {
    String path = path(stream) + "?expectedVersion=" + expectedVersion;
    return send(requests, HttpMethod.DELETE, path, null).compose(HttpEventClient::appended);
  }

  @Override
  Future<List<Event>> fetch(Selection which, int most) {
    String stream = which.stream();
    String path = (stream == null ? "/all" : path(stream)) + query(which) + "&count=" + most;
    return send(requests, HttpMethod.GET, path, null)
        .compose(
            response ->
                response.statusCode() == 404
                    ? response.body().map(List.of())
                    : body(response).map(HttpEventClient::events));
  }

  @Override
  Future<EventConnection<?>> connect(Selection which) {
    String stream = which.stream();
    String path = "/subscribe/" + (stream == null ? "all" : "streams/" + encoded(stream));
    return send(subscriptions, HttpMethod.GET, path + query(which), null)
        .compose(
            response ->
                response.statusCode() == 200
                    ? Future.succeededFuture(arrival(response))
                    : response
                        .body()
                        .compose(body -> Future.failedFuture(notOpened(response, body))));
  }

  /** Why a subscription was not opened. From 429 on, a status tells of a passing condition. */
  private static Exception notOpened(HttpClientResponse response, Buffer body) {
    Exception refusal = refusal(response, body);
    return response.statusCode() < 429 ? new EventConnection.Refused(refusal) : refusal;
  }

  private static EventConnection<?> arrival(HttpClientResponse response) {
    RecordParser lines = RecordParser.newDelimited("\n", response).maxRecordSize(LINE_MAX);
    AtomicReference<@Nullable Exception> refusal = new AtomicReference<>();
    return new EventConnection<>(
        lines, line -> sent(line, refusal::set), refusal::get, () -> response.request().reset());
  }

  @Override
  Future<Void> sendSnapshot(String stream, long version, byte[] data) {
    ObjectNode body = JSON.createObjectNode().put("version", version).put("data", data);
    return exchange(HttpMethod.PUT, path(stream) + "/snapshot", body).mapEmpty();
  }

  @Override
  Future<StoredSnapshot> fetchSnapshot(String stream) {
    return send(requests, HttpMethod.GET, path(stream) + "/snapshot", null)
        .compose(
            response ->
                response.statusCode() == 404
                    ? response.body().mapEmpty()
                    : body(response).map(body -> snapshot(stream, parse(body.getBytes()))));
  }

  private static StoredSnapshot snapshot(String stream, JsonNode json) {
    return new StoredSnapshot(
        stream, json.path("version").asLong(), json.path("time").asLong(), data(json));
  }

  @Override
  Future<Void> removeSnapshot(String stream) {
    return exchange(HttpMethod.DELETE, path(stream) + "/snapshot", null).mapEmpty();
  }

  @Override
  Future<Void> sendRetention(String stream, Retention retention) {
    ObjectNode body =
        JSON.createObjectNode()
            .put("maxCount", retention.maxCount())
            .put("maxAgeMillis", retention.maxAgeMillis());
    return exchange(HttpMethod.PUT, path(stream) + "/retention", body).mapEmpty();
  }

  @Override
  Future<Retention> fetchRetention(String stream) {
    return exchange(HttpMethod.GET, path(stream) + "/retention", null)
        .map(body -> parse(body.getBytes()))
        .map(
            json ->
                new Retention(json.path("maxCount").asLong(), json.path("maxAgeMillis").asLong()));
  }
}
