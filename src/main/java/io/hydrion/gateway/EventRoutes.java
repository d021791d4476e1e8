package io.hydrion.gateway;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.hydrion.engine.Events;
import io.hydrion.event.Appended;
import io.hydrion.event.Event;
import io.hydrion.event.EventStore;
import io.hydrion.event.NewEvent;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.protocol.Errors;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The event store: appending, deleting, reading as lines of JSON, and subscribing by server-sent
 * events, whose ids tell where to go on after an interruption.
 */
final class EventRoutes implements Routes {
  private static final ObjectMapper JSON = new ObjectMapper();

  /** As for other streams of messages: finds clients that have gone. */
  private static final long HEARTBEAT_MS = 15_000;

  private static final Buffer HEARTBEAT = Buffer.buffer(":\n\n");

  private final Gateway gateway;
  private final Events events;

  EventRoutes(Gateway gateway) {
    this.gateway = gateway;
    events = gateway.engine().events();
  }

  @Override
  public void mount(Router router) {
    for (String path : List.of("/streams/*", "/all", "/subscribe/all", "/subscribe/streams/*")) {
      router
          .route(path)
          .handler(
              context -> {
                Access.refuseLimited(context);
                refuseStale(events);
                context.next();
              });
    }
    router.post("/streams/:id").handler(this::append);
    router.delete("/streams/:id").handler(this::delete);
    router.get("/streams/:id").handler(this::read);
    router
        .get("/all")
        .handler(context -> send(context, selection(context, null), count(context), false));
    router.put("/streams/:id/snapshot").handler(this::saveSnapshot);
    router.get("/streams/:id/snapshot").handler(this::loadSnapshot);
    router.delete("/streams/:id/snapshot").handler(this::deleteSnapshot);
    // By GET, as browsers do it; Upstash's clients subscribe to channels by POST.
    router.get("/subscribe/all").handler(context -> subscribe(context, null));
    router
        .get("/subscribe/streams/:id")
        .handler(context -> subscribe(context, context.pathParam("id")));
  }

  // ---- appending

  private void append(RoutingContext context) {
    String stream = context.pathParam("id");
    Exchange.begin(context, gateway)
        .body(
            body -> {
              JsonNode json = parse(body);
              NewEvent event =
                  new NewEvent(
                      text(json, "eventId", "event_id"),
                      text(json, "eventType", "event_type"),
                      data(json));
              long expected = expected(json);
              respond(
                  context,
                  201,
                  events.whenOpen().thenCompose(store -> store.append(stream, event, expected)));
            });
  }

  private void delete(RoutingContext context) {
    String stream = context.pathParam("id");
    long expected = number(context, "expectedVersion", EventStore.ANY_VERSION);
    respond(context, 200, events.whenOpen().thenCompose(store -> store.delete(stream, expected)));
  }

  /** Goes on with what comes of an operation, on the client's event loop; or responds a failure. */
  private static <T> void await(
      RoutingContext context, CompletableFuture<T> operation, Consumer<T> next) {
    ClientConnection connection = ClientConnection.of(context.request());
    operation.whenComplete(
        (result, failure) ->
            connection.execute(
                () -> {
                  if (failure != null) {
                    EventFailure.of(failure).send(context.response());
                  } else if (!context.response().closed()) {
                    next.accept(result);
                  }
                }));
  }

  private static void respond(
      RoutingContext context, int status, CompletableFuture<Appended> appended) {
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

  private static void respond(HttpServerResponse response, int status, Output json) {
    response
        .setStatusCode(status)
        .putHeader("content-type", "application/json")
        .end(json.toBuffer());
  }

  private static Output place(Appended where) {
    return new Output(64)
        .add("{\"position\":" + where.position() + ",\"version\":" + where.version() + "}");
  }

  private static JsonNode parse(byte[] body) {
    try {
      JsonNode json = JSON.readTree(body);
      if (json.isObject()) {
        return json;
      }
    } catch (JsonProcessingException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getOriginalMessage());
    } catch (IOException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getMessage());
    }
    throw new HttpException(400, "ERR an event must be a JSON object");
  }

  private static JsonNode field(JsonNode json, String name, String otherName) {
    return json.has(name) ? json.get(name) : json.path(otherName);
  }

  private static String text(JsonNode json, String name, String otherName) {
    JsonNode value = field(json, name, otherName);
    if (!value.isTextual() && !value.isMissingNode()) {
      throw new HttpException(400, "ERR " + name + " must be a string");
    }
    return value.asText();
  }

  private static byte[] data(JsonNode json) {
    try {
      return Base64.getDecoder().decode(text(json, "data", "data"));
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, "ERR data must be in Base64: " + e.getMessage());
    }
  }

  private static long number(JsonNode value, String name) {
    if (!value.isIntegralNumber() || !value.canConvertToLong()) {
      throw new HttpException(400, "ERR " + name + " must be an integer");
    }
    return value.asLong();
  }

  private static long expected(JsonNode json) {
    JsonNode value = field(json, "expectedVersion", "expected_version");
    return value.isMissingNode() ? EventStore.ANY_VERSION : number(value, "expectedVersion");
  }

  // ---- snapshots

  private void saveSnapshot(RoutingContext context) {
    String stream = context.pathParam("id");
    Exchange.begin(context, gateway)
        .body(
            body -> {
              JsonNode json = parse(body);
              long version = number(json.path("version"), "version");
              byte[] data = data(json);
              respondEmpty(
                  context,
                  events
                      .whenOpen()
                      .thenCompose(store -> store.saveSnapshot(stream, version, data)));
            });
  }

  private void deleteSnapshot(RoutingContext context) {
    String stream = context.pathParam("id");
    respondEmpty(context, events.whenOpen().thenCompose(store -> store.deleteSnapshot(stream)));
  }

  private static void respondEmpty(RoutingContext context, CompletableFuture<Appended> appended) {
    await(context, appended, where -> context.response().setStatusCode(204).end());
  }

  private void loadSnapshot(RoutingContext context) {
    String stream = context.pathParam("id");
    await(
        context,
        events.call(store -> Existing.snapshot(store, stream)),
        snapshot -> respond(context.response(), 200, json(snapshot)));
  }

  private static Output json(StoredSnapshot snapshot) {
    byte[] data = snapshot.data();
    Output json = new Output(data.length * 2 + 64);
    json.add("{\"version\":" + snapshot.version() + ",\"time\":" + snapshot.timeMillis());
    json.add(",\"data\":").base64(data, 0, data.length);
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

  /** How many events to send at the most; 0 for all. */
  private static int count(RoutingContext context) {
    long count = number(context, "count", 0);
    if (count < 0 || count > Integer.MAX_VALUE) {
      throw new HttpException(400, "ERR count must not be negative, or too large");
    }
    return (int) count;
  }

  private static Selection selection(RoutingContext context, @Nullable String stream) {
    long from = number(context, "from", 0);
    if (from < 0) {
      throw new HttpException(400, "ERR from must not be negative");
    }
    return new Selection(
        stream, from, Boolean.parseBoolean(context.request().getParam("includeDeleted")));
  }

  private void read(RoutingContext context) {
    String stream = context.pathParam("id");
    Selection which = selection(context, stream);
    int count = count(context);
    await(
        context,
        events.call(store -> Existing.stream(store, which)),
        store -> send(context, which, count, false));
  }

  private void subscribe(RoutingContext context, @Nullable String stream) {
    String last = context.request().getHeader("last-event-id");
    Selection which = selection(context, stream);
    if (last != null) {
      try {
        which = new Selection(stream, Long.parseLong(last) + 1, which.includesDeleted());
      } catch (IllegalArgumentException e) {
        throw new HttpException(400, "ERR Last-Event-ID must be the id of an event");
      }
    }
    send(context, which, 0, true);
  }

  /**
   * @param count how many events at the most; 0 for all
   * @param isLive whether to go on with new events, as server-sent events; else as lines
   */
  private void send(RoutingContext context, Selection which, int count, boolean isLive) {
    HttpServerResponse response = context.response();
    ClientConnection connection = ClientConnection.of(context.request());
    EventStream stream =
        new EventStream(connection::execute) {
          @Override
          Future<Void> write(List<Event> page) {
            Output out = new Output(1024);
            page.forEach(event -> EventRoutes.write(out, event, which.stream() == null, isLive));
            return response.write(out.toBuffer());
          }

          @Override
          void end(@Nullable Throwable failure) {
            if (failure == null) {
              response.end();
            } else {
              EventFailure.of(failure); // logs it; the client sees that the response is cut off
              response.reset();
            }
          }
        };
    context.addEndHandler(any -> stream.cancel());
    await(
        context,
        events.whenOpen(),
        store -> {
          begin(context, isLive);
          if (count == 0) {
            store.pages(which, isLive).subscribe(stream);
          } else {
            stream.send(events.call(open -> open.read(which, count)));
          }
        });
  }

  private static void begin(RoutingContext context, boolean isLive) {
    HttpServerResponse response = context.response();
    response
        .setChunked(true)
        .putHeader("content-type", isLive ? "text/event-stream" : "application/x-ndjson");
    if (isLive) {
      ClientConnection.of(context.request()).expectNoEnd();
      response.putHeader("cache-control", "no-cache").writeHead(); // there may be no event for long
      long heartbeat = context.vertx().setPeriodic(HEARTBEAT_MS, any -> response.write(HEARTBEAT));
      context.addEndHandler(any -> context.vertx().cancelTimer(heartbeat));
    }
  }

  private static void write(Output out, Event event, boolean isOfAll, boolean isLive) {
    if (isLive) {
      out.add("id: " + (isOfAll ? event.position() : event.version()) + "\ndata: ");
    }
    out.add("{\"position\":" + event.position() + ",\"streamId\":").string(event.stream());
    out.add(",\"version\":" + event.version() + ",\"eventId\":").string(event.id());
    out.add(",\"eventType\":").string(event.type());
    out.add(",\"time\":" + event.timeMillis() + ",\"data\":");
    out.base64(event.data(), 0, event.data().length);
    if (event.isDeletion()) {
      out.add(",\"deleted\":true");
    }
    out.add(isLive ? "}\n\n" : "}\n");
  }

  /** Refuses a request to a replica that must not serve its data without its primary. */
  static void refuseStale(Events events) {
    if (events.replication().isStale()) {
      throw new HttpException(503, Errors.STALE);
    }
  }
}
