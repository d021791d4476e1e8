package io.hydrion.server.http.routes;

import com.fasterxml.jackson.databind.JsonNode;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.JsonBody;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code /stores}: exposes the STORE commands as REST resources. */
public final class StoreRoutes implements Routes {
  private static final String FILTER = "filter_";
  private static final String NO_STORE = "ERR no such store";

  /**
   * The maximum number of options in a request body. It exceeds the number of options that a store
   * supports.
   */
  private static final int OPTIONS_MAX = 16;

  private final HttpGateway gateway;

  public StoreRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.get("/stores").handler(this::list);
    router.post("/stores").handler(this::create);
    router.get("/stores/:name").handler(this::show);
    router.patch("/stores/:name").handler(this::alter);
    router.delete("/stores/:name").handler(this::drop);
    router.get("/stores/:name/filter").handler(this::filter);
    router.getWithRegex("/stores/(?<name>[^/]+)/filter/.+").handler(this::probe);
  }

  private void list(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    run(
        exchange,
        command("STORE.LIST"),
        reply -> {
          JsonArray stores = new JsonArray();
          for (Map.Entry<String, Object> store : fields(reply)) {
            stores.add(JsonObject.of("name", store.getKey(), "number", store.getValue()));
          }
          respond(exchange, 200, JsonObject.of("stores", stores));
        });
  }

  private void create(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.json(
        JsonBody.TEXTS,
        body -> {
          if (!body.path("name").isTextual()) {
            throw new HttpException(400, "ERR a store needs a name");
          }
          String name = JsonBody.text(body.get("name"));
          run(
              exchange,
              change("STORE.CREATE", name, body),
              number -> {
                context.response().putHeader("location", "/stores/" + name);
                respond(exchange, 201, JsonObject.of("name", name, "number", number));
              });
        });
  }

  private void show(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    run(
        exchange,
        command("STORE.INFO", context.pathParam("name")),
        reply -> respond(exchange, 200, fields(reply)));
  }

  private void alter(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    String name = context.pathParam("name");
    exchange.json(
        JsonBody.TEXTS,
        body -> {
          if (body.has("name") && !body.get("name").asText().equals(name)) {
            throw new HttpException(400, "ERR a store cannot be renamed");
          }
          run(exchange, change("STORE.ALTER", name, body), ok -> exchange.respondEmpty());
        });
  }

  private void drop(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    run(exchange, command("STORE.DROP", context.pathParam("name")), ok -> exchange.respondEmpty());
  }

  private void filter(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    run(
        exchange,
        command("STORE.INFO", context.pathParam("name")),
        reply -> {
          JsonObject fields = fields(reply);
          fields.fieldNames().removeIf(name -> !name.startsWith(FILTER));
          if (fields.isEmpty()) {
            throw new HttpException(404, "ERR the store has no filter");
          }
          respond(exchange, 200, fields);
        });
  }

  private void probe(RoutingContext context) {
    // Use the raw path: the router decodes parameters as UTF-8, but a key may be binary.
    String[] path = context.request().path().split("/", 5);
    OutputBuffer command = new OutputBuffer(256).add("*3\r\n").bulk(Bytes.of("STORE.FILTER"));
    command.bulk(PathCommand.decode(path[2], false)).bulk(PathCommand.decode(path[4], false));
    Exchange exchange = Exchange.begin(context, gateway);
    run(
        exchange,
        command,
        reply ->
            respond(exchange, 200, JsonObject.of("may_be_on_disk", Long.valueOf(1).equals(reply))));
  }

  private static OutputBuffer command(String... words) {
    return new OutputBuffer(128).command(words);
  }

  /** Builds a STORE command whose options are the fields of a JSON request body. */
  private static OutputBuffer change(String command, String name, JsonNode body) {
    List<String> words = new ArrayList<>(List.of(command, name));
    for (Map.Entry<String, JsonNode> option : body.properties()) {
      JsonNode value = option.getValue();
      if (value.isContainerNode() || value.isNull() || body.size() > OPTIONS_MAX) {
        throw new HttpException(400, "ERR the body must have options as strings and numbers");
      } else if (!option.getKey().equals("name")) {
        words.add(option.getKey());
        words.add(value.isBoolean() ? (value.asBoolean() ? "yes" : "no") : JsonBody.text(value));
      }
    }
    return command(words.toArray(String[]::new));
  }

  /** Converts a reply of alternating names and values (numbers or strings) to a JSON object. */
  private static JsonObject fields(@Nullable Object reply) {
    JsonObject fields = new JsonObject();
    List<?> words = reply instanceof List<?> list ? list : List.of();
    for (int i = 0; i < words.size(); i += 2) {
      Object value = words.get(i + 1);
      fields.put(
          Bytes.string((byte[]) words.get(i)),
          value instanceof byte[] text ? Bytes.string(text) : value);
    }
    return fields;
  }

  private static void respond(Exchange exchange, int status, JsonObject body) {
    exchange.respond(status, "application/json", body.toBuffer());
  }

  /** Runs a command, and passes on its reply unless that is an error. */
  static void run(Exchange exchange, OutputBuffer command, Consumer<@Nullable Object> then) {
    exchange.run(command, replies -> then.accept(checked(replies.reader())));
  }

  /** Returns the next reply, or throws an HTTP exception if it is an error reply. */
  static @Nullable Object checked(RespReader replies) {
    Object reply = replies.next();
    if (reply instanceof RespReader.ReplyError error) {
      throw refusal(error.message());
    }
    return reply;
  }

  /**
   * Selects the store named in the request, then runs the task. If the selection fails, the task is
   * skipped rather than run in database 0.
   */
  static void inStore(Exchange exchange, Runnable then) {
    inStore(exchange, exchange.request().getParam("store"), then);
  }

  static void inStore(Exchange exchange, @Nullable String store, Runnable then) {
    if (store == null) {
      then.run();
    } else {
      run(exchange, new OutputBuffer(64).command("SELECT", store), any -> then.run());
    }
  }

  private static HttpException refusal(String error) {
    return switch (error) {
      // A "not an integer" error also means an unknown store: in these routes it can only come from
      // SELECT, when its argument is neither a store name nor a number.
      case NO_STORE, Errors.DB_INDEX, Errors.NOT_INTEGER -> new HttpException(404, NO_STORE);
      default ->
          new HttpException(
              error.matches("ERR (the store '.*' exists|database \\d+ is the store .*)")
                  ? 409
                  : HttpErrors.status(error),
              error);
    };
  }
}
