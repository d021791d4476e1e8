package io.hydrion.module.event.http;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BinaryNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.JsonBody;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.hydrion.server.http.ServerSentEvents;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The REST routes of the event store: appending, deleting, reading as lines of JSON, and
 * subscribing by server-sent events, whose ids indicate where to resume after an interruption.
 */
public final class EventRoutes implements Routes {
  private static final List<String> EVENT_FIELDS =
      List.of("eventId", "event_id", "eventType", "event_type", "data", "json", "metadata");

  private static final List<String> CONDITIONS = List.of("expectedVersion", "expected_version");

  private static final List<String> APPEND_FIELDS =
      Stream.of(EVENT_FIELDS, CONDITIONS, List.of("events")).flatMap(List::stream).toList();

  private static final List<String> SNAPSHOT_FIELDS = List.of("version", "data", "json");

  private static final List<String> LIMITS = List.of("maxCount", "maxAgeMillis");

  private static final int SHOWN_NAME_MAX = 64;

  private final HttpGateway gateway;
  private final EventService events;

  public EventRoutes(HttpGateway gateway, EventService events) {
    this.gateway = gateway;
    this.events = events;
  }

  @Override
  public void mount(Router router) {
    router.post("/streams/:id").handler(this::append);
    router.delete("/streams/:id").handler(this::delete);
    router.get("/streams/:id").handler(context -> read(context, stream(context)));
    router.get("/all").handler(context -> read(context, null));
    router.put("/streams/:id/retention").handler(this::setRetention);
    router.get("/streams/:id/retention").handler(this::getRetention);
    router.put("/streams/:id/snapshot").handler(this::saveSnapshot);
    router.get("/streams/:id/snapshot").handler(this::loadSnapshot);
    router.delete("/streams/:id/snapshot").handler(this::deleteSnapshot);
    // Event subscriptions use GET, as browsers do. POST on /subscribe is left to Upstash clients,
    // which use it for pub/sub channels.
    router.get("/subscribe/all").handler(context -> subscribe(context, null));
    router.get("/subscribe/streams/:id").handler(context -> subscribe(context, stream(context)));
  }

  @Override
  public List<String> reserved() {
    return List.of("/streams/:id", "/streams/:id/snapshot", "/all");
  }

  /** The stream that the path names. */
  private static String stream(RoutingContext context) {
    requireUtf8Path(context);
    return context.pathParam("id");
  }

  /** Refuses names that are not UTF-8, which would collide when decoded. */
  static void requireUtf8Path(RoutingContext context) {
    byte[] path = PathCommand.decode(context.request().path(), false);
    if (!Arrays.equals(path, Bytes.utf8(new String(path, StandardCharsets.UTF_8)))) {
      throw new HttpException(400, "ERR the name of a stream must be UTF-8");
    }
  }

  private Exchange begin(RoutingContext context, EventPermission right, String stream) {
    Exchange exchange = Exchange.begin(context, gateway);
    right.check(exchange, stream);
    return exchange;
  }

  /** Checks the permission again after the body, which a client can delay. */
  private void withBody(
      RoutingContext context, EventPermission right, String stream, Consumer<JsonNode> then) {
    Exchange exchange = begin(context, right, stream);
    exchange.json(
        JsonBody.DATA,
        json -> {
          right.checkUser(exchange, stream, "");
          then.accept(json);
        });
  }

  /** Refuses other fields, because a write must not ignore a misspelt condition or its data. */
  private static void requireKnown(JsonNode json, List<String> known) {
    json.fieldNames().forEachRemaining(name -> requireKnown(name, known));
  }

  private static void requireKnown(String name, List<String> known) {
    if (!known.contains(name)) {
      String shown = Printable.line(name.substring(0, Math.min(name.length(), SHOWN_NAME_MAX)));
      throw new HttpException(400, "ERR unknown field '" + shown + "'; the fields are " + known);
    }
  }

  // ---- appending

  private void append(RoutingContext context) {
    String stream = stream(context);
    withBody(
        context,
        EventPermission.APPEND,
        stream,
        json -> {
          if (expected(context) != EventStore.ANY_VERSION) {
            throw new HttpException(400, "ERR an append takes expectedVersion in its body");
          }
          requireKnown(json, APPEND_FIELDS);
          List<NewEvent> all = events(json);
          long expected = expected(json);
          respond(
              context,
              201,
              events.whenOpen().thenCompose(store -> store.append(stream, all, expected)));
        });
  }

  /**
   * Parses the events of an append: the "events" array if there is one, or else the body itself as
   * a single event.
   */
  private static List<NewEvent> events(JsonNode json) {
    if (!json.hasNonNull("events")) {
      return List.of(event(json));
    }
    JsonNode array = json.get("events");
    if (!array.isArray()
        || !array.valueStream().allMatch(JsonNode::isObject)
        || EVENT_FIELDS.stream().anyMatch(json::hasNonNull)) {
      throw new HttpException(400, "ERR events must be an array of objects, in place of one event");
    }
    if (array.valueStream().anyMatch(event -> expected(event) != EventStore.ANY_VERSION)) {
      throw new HttpException(400, "ERR expectedVersion belongs beside events, not into them");
    }
    array.forEach(event -> requireKnown(event, APPEND_FIELDS));
    return array.valueStream().map(EventRoutes::event).toList();
  }

  private static NewEvent event(JsonNode json) {
    return new NewEvent(
        text(json, "eventId", "event_id"),
        text(json, "eventType", "event_type"),
        data(json),
        text(json, "metadata", "metadata"));
  }

  private void delete(RoutingContext context) {
    String stream = stream(context);
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.borrowBody(
        body -> {
          EventPermission.DELETE.check(exchange, stream);
          if (body.length() > 0) {
            throw new HttpException(400, "ERR a deletion has no body: use ?expectedVersion=");
          }
          long expected = expected(context);
          respond(
              context, 200, events.whenOpen().thenCompose(store -> store.delete(stream, expected)));
        });
  }

  /**
   * Continues with an operation's result on the client's event loop, or sends an error response.
   */
  private static <T> void await(
      RoutingContext context, CompletableFuture<T> operation, Consumer<T> next) {
    operation.whenComplete(
        Exchange.<T>untilEnd(
            context,
            (result, failure) -> {
              if (failure != null) {
                EventFailure why = EventFailure.of(failure);
                if (!ServerSentEvents.askToRetry(context, why.httpStatus(), why.text())) {
                  why.send(context.response());
                }
              } else if (!context.response().closed()) {
                next.accept(result);
              }
            }));
  }

  private static void respond(
      RoutingContext context, int status, CompletableFuture<AppendResult> appended) {
    await(
        context,
        appended,
        where -> {
          if (where.isDuplicate()) {
            context.response().putHeader("duplicate", "true");
          }
          respond(context.response(), status, place(where));
        });
  }

  private static void respond(HttpServerResponse response, int status, OutputBuffer json) {
    response
        .setStatusCode(status)
        .putHeader("content-type", "application/json")
        .end(json.toBuffer());
  }

  private static OutputBuffer place(AppendResult where) {
    return new OutputBuffer(64)
        .add("{\"position\":" + where.position() + ",\"version\":" + where.version() + "}");
  }

  /** Returns a JSON field that may have either of two names. A JSON null counts as missing. */
  private static JsonNode field(JsonNode json, String name, String otherName) {
    JsonNode value = json.hasNonNull(name) ? json.get(name) : json.path(otherName);
    return value.isNull() ? MissingNode.getInstance() : value;
  }

  private static String text(JsonNode json, String name, String otherName) {
    JsonNode value = field(json, name, otherName);
    if (!value.isTextual() && !value.isMissingNode()) {
      throw new HttpException(400, "ERR " + name + " must be a string");
    }
    return JsonBody.text(value);
  }

  private static byte[] data(JsonNode json) {
    if (json.get("json") instanceof BinaryNode text) {
      if (json.hasNonNull("data")) {
        throw new HttpException(400, "ERR send either data or json, not both");
      }
      return text.binaryValue();
    }
    if (json.get("data") instanceof BinaryNode data) {
      return data.binaryValue();
    }
    if (json.hasNonNull("data")) {
      throw new HttpException(
          400, "ERR data must be a string in Base64; send JSON in the field json");
    }
    return Bytes.EMPTY;
  }

  private static long number(JsonNode value, String name) {
    if (!value.isIntegralNumber() || !value.canConvertToLong()) {
      throw new HttpException(400, "ERR " + name + " must be an integer");
    }
    return value.asLong();
  }

  /** Parses the query of a write. Parameters such as {@code _token} are not fields. */
  private static long expected(RoutingContext context) {
    context.queryParams().names().stream()
        .filter(name -> !name.startsWith("_"))
        .forEach(name -> requireKnown(name, CONDITIONS));
    return number(
        context, "expectedVersion", number(context, "expected_version", EventStore.ANY_VERSION));
  }

  private static long expected(JsonNode json) {
    JsonNode value = field(json, "expectedVersion", "expected_version");
    return value.isMissingNode() ? EventStore.ANY_VERSION : number(value, "expectedVersion");
  }

  // ---- retention

  private void setRetention(RoutingContext context) {
    String stream = stream(context);
    withBody(
        context,
        EventPermission.RETAIN,
        stream,
        json -> {
          requireKnown(json, LIMITS);
          long count = limit(json, "maxCount");
          long age = limit(json, "maxAgeMillis");
          respondEmpty(
              context,
              events
                  .whenOpen()
                  .thenCompose(store -> store.setRetention(stream, new Retention(count, age))));
        });
  }

  private static long limit(JsonNode json, String name) {
    return json.hasNonNull(name) ? number(json.get(name), name) : 0;
  }

  private void getRetention(RoutingContext context) {
    String stream = stream(context);
    begin(context, EventPermission.INFO, stream);
    await(
        context,
        events.call(store -> store.versions(stream).retention()),
        retention ->
            respond(
                context.response(),
                200,
                new OutputBuffer(80)
                    .add("{\"maxCount\":" + retention.maxCount())
                    .add(",\"maxAgeMillis\":" + retention.maxAgeMillis() + "}")));
  }

  // ---- snapshots

  private void saveSnapshot(RoutingContext context) {
    String stream = stream(context);
    withBody(
        context,
        EventPermission.SAVE_SNAPSHOT,
        stream,
        json -> {
          requireKnown(json, SNAPSHOT_FIELDS);
          long version = number(json.path("version"), "version");
          byte[] data = data(json);
          respondEmpty(
              context,
              events.whenOpen().thenCompose(store -> store.saveSnapshot(stream, version, data)));
        });
  }

  private void deleteSnapshot(RoutingContext context) {
    String stream = stream(context);
    begin(context, EventPermission.DELETE_SNAPSHOT, stream);
    respondEmpty(context, events.whenOpen().thenCompose(store -> store.deleteSnapshot(stream)));
  }

  private static void respondEmpty(
      RoutingContext context, CompletableFuture<AppendResult> appended) {
    await(context, appended, where -> context.response().setStatusCode(204).end());
  }

  private void loadSnapshot(RoutingContext context) {
    String stream = stream(context);
    Exchange exchange = begin(context, EventPermission.LOAD_SNAPSHOT, stream);
    DataFormat format = DataFormat.of(context);
    await(
        context,
        RequiredReads.snapshot(
            events,
            exchange,
            stream,
            snapshot -> json(snapshot, format),
            body -> {
              if (!context.response().closed()) {
                exchange.respondJson(200, body);
              }
            }),
        sent -> {});
  }

  private static OutputBuffer json(StoredSnapshot snapshot, DataFormat format) {
    byte[] data = snapshot.data();
    OutputBuffer json = new OutputBuffer(data.length / 3 * 4 + 128);
    json.add("{\"version\":" + snapshot.version() + ",\"time\":" + snapshot.timeMillis());
    format.write(json.add(','), ByteBuffer.wrap(data));
    return json.add('}');
  }

  // ---- reading

  private static long number(RoutingContext context, String name, long otherwise) {
    String text = context.request().getParam(name);
    try {
      return text == null ? otherwise : Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw new HttpException(400, "ERR " + name + " must be an integer");
    }
  }

  /** How many events to send at most; 0 for all. */
  private static int count(RoutingContext context) {
    long count = number(context, "count", 0);
    if (count < 0 || count > Integer.MAX_VALUE) {
      throw new HttpException(400, "ERR count must not be negative, or too large");
    }
    return (int) count;
  }

  private static boolean flag(RoutingContext context, String name) {
    return switch (Bytes.lower(context.request().getParam(name, "false"))) {
      case "true" -> true;
      case "false" -> false;
      default -> throw new HttpException(400, "ERR " + name + " must be true or false");
    };
  }

  private static Selection selection(
      RoutingContext context, @Nullable String stream, long from, @Nullable String clusterFrom) {
    boolean isBackward = flag(context, "backward");
    if (from < (isBackward ? -1 : 0)) {
      throw new HttpException(400, "ERR from must not be negative");
    }
    try {
      return new Selection(
          stream,
          from,
          flag(context, "includeDeleted"),
          isBackward,
          Set.copyOf(context.request().params().getAll("type")),
          context.request().getParam("prefix", ""),
          clusterFrom);
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, "ERR " + e.getMessage());
    }
  }

  private void read(RoutingContext context, @Nullable String stream) {
    long from = number(context, "from", flag(context, "backward") ? Selection.END : 0);
    Selection which = selection(context, stream, from, null);
    int count = count(context);
    response(context, which, false).send(which, count);
  }

  private void subscribe(RoutingContext context, @Nullable String stream) {
    String last = context.request().getHeader("last-event-id");
    String first = context.request().getParam("from", "0");
    // A cluster-wide subscription starts from a checkpoint, not a numeric position.
    boolean isOfCluster = flag(context, "cluster");
    boolean withCaughtUp = flag(context, "withCaughtUp");
    boolean isNewOnly = !isOfCluster && last == null && first.equals("$");
    long from =
        isOfCluster || isNewOnly ? 0 : last != null ? after(last) : number(context, "from", 0);
    Selection which =
        selection(
            context, stream, from, isOfCluster ? Objects.requireNonNullElse(last, first) : null);
    EventSender response = response(context, which, true);
    await(
        context,
        events.call(store -> Map.entry(store, StoreReads.start(store, which, isNewOnly))),
        start -> {
          ServerSentEvents.begin(context, gateway, () -> !context.response().closed());
          // Send an event ID now, so that a client that reconnects before its first event resumes
          // from this position.
          if (isNewOnly) {
            context.response().write("id: " + (start.getValue().which().from() - 1) + "\n\n");
          }
          response.follow(start.getKey(), start.getValue().tellingCaughtUp(withCaughtUp));
        });
  }

  private static long after(String lastEventId) {
    try {
      return Long.parseLong(lastEventId) + 1;
    } catch (NumberFormatException e) {
      throw new HttpException(400, "ERR Last-Event-ID must be the id of an event");
    }
  }

  /**
   * @param isLive true to write server-sent events, false to write JSON lines
   */
  private EventSender response(RoutingContext context, Selection which, boolean isLive) {
    HttpServerResponse response = context.response();
    DataFormat format = DataFormat.of(context);
    return new EventSender(events, Exchange.begin(context, gateway), which, isLive) {
      @Override
      OutputBuffer encode(List<Event> page) {
        OutputBuffer out = new OutputBuffer(size(page));
        page.forEach(event -> EventRoutes.write(out, event, which, isLive, format));
        return out;
      }

      @Override
      Future<Void> write(Buffer page) {
        return begun().write(page);
      }

      private HttpServerResponse begun() {
        return isLive || response.headWritten()
            ? response
            : response.setChunked(true).putHeader("content-type", "application/x-ndjson");
      }

      @Override
      void end(@Nullable Throwable failure) {
        if (failure == null) {
          begun().end();
          return;
        }
        if (isLive) {
          EventFailure.of(failure).sendAsEvent(response);
        } else {
          EventFailure.of(failure).send(response);
        }
        if (!response.ended()) { // headers are already sent, so signal the error by a reset
          response.reset();
        }
      }
    };
  }

  private static void write(
      OutputBuffer out, Event event, Selection which, boolean isLive, DataFormat format) {
    if (event.isCaughtUp()) {
      out.add("event: caughtup\ndata: {\"caughtUp\":true}\n\n");
      return;
    }
    if (isLive) {
      if (which.clusterFrom() == null) {
        out.add("id: " + (which.after(event).from() - 1) + "\n");
      } else if (event.isCheckpoint()) {
        out.add("id: " + event.checkpoint() + "\n");
      }
      out.add(event.isCheckpoint() ? "event: checkpoint\ndata: " : "data: ");
    }
    if (event.isCheckpoint()) {
      out.add("{\"checkpoint\":").string(event.checkpoint());
    } else {
      writeFields(out, event, format);
    }
    out.add(isLive ? "}\n\n" : "}\n");
  }

  private static void writeFields(OutputBuffer out, Event event, DataFormat format) {
    out.add("{\"position\":" + event.position() + ",\"streamId\":").string(event.stream());
    // Repeat streamId as stream_id, for compatibility with the HydraDB event store.
    out.add(",\"stream_id\":").string(event.stream());
    out.add(",\"version\":" + event.version() + ",\"eventId\":").string(event.id());
    out.add(",\"eventType\":").string(event.type());
    if (!event.metadata().isEmpty()) {
      out.add(",\"metadata\":").string(event.metadata());
    }
    out.add(",\"time\":" + event.timeMillis() + ",");
    format.write(out, ByteBuffer.wrap(event.data()));
    if (event.isDeletion()) {
      out.add(",\"deleted\":true");
    } else if (event.isTruncation()) {
      out.add(",\"truncated\":true");
    }
  }
}
