package io.hydrion.server.http.routes;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** {@code /cache/KEY}: serves string keys as documents with a content type and a time to live. */
public final class CacheRoutes implements Routes {
  private static final String PREFIX = "/cache/";
  private static final String BINARY = "application/octet-stream";

  /** The content type that curl sends by default. */
  private static final String FORM = "application/x-www-form-urlencoded";

  private static final Pattern TTL = Pattern.compile("(\\d{1,12})(ms|s|m|h|d|)");

  /**
   * Matches content types that are safe to send in an HTTP header. Any client may have set the
   * stored type.
   */
  private static final Pattern TYPE = Pattern.compile("[!-~][\t -~]{0,1023}");

  /** Headers that restrict a change. Ignoring one would destroy what the client wants to keep. */
  private static final List<String> RESTRICTIONS =
      List.of("If-Match", "If-None-Match", "If-Unmodified-Since", "Content-Range");

  private final HttpGateway gateway;

  public CacheRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.get(PREFIX + "*").handler(this::get);
    router.head(PREFIX + "*").handler(this::get);
    router.put(PREFIX + "*").handler(this::put);
    router.delete(PREFIX + "*").handler(this::delete);
  }

  private static byte[] key(HttpServerRequest request) {
    String path = request.path();
    // The route also matches "/cache" and "/cache/", which name no key.
    if (path.length() <= PREFIX.length()) {
      throw new HttpException(404);
    }
    return PathCommand.decode(path.substring(PREFIX.length()), false);
  }

  private void get(RoutingContext context) {
    byte[] key = key(context.request());
    Exchange exchange = Exchange.begin(context, gateway);
    OutputBuffer command = command("CACHE.GET", 2, key);
    StoreRoutes.inStore(
        exchange, () -> exchange.run(command, false, reply -> respond(exchange, reply)));
  }

  private static void respond(Exchange exchange, OutputBuffer reply) {
    if (!(StoreRoutes.checked(reply.reader().withViews()) instanceof List<?> replies
        && replies.get(0) instanceof ByteBuffer document)) {
      throw new HttpException(404, "ERR no such key");
    }
    HttpServerResponse response = exchange.request().response();
    if (replies.get(2) instanceof Long millis && millis >= 0) {
      response.putHeader("x-ttl", Long.toString((millis + 999) / 1000));
    }
    response.putHeader("x-content-type-options", "nosniff");
    // Sandbox stored documents, because a page served from this server's origin could run any
    // command.
    response.putHeader("content-security-policy", "sandbox");
    String type =
        replies.get(1) instanceof ByteBuffer known ? ISO_8859_1.decode(known).toString() : BINARY;
    exchange.respond(
        200,
        TYPE.matcher(type).matches() ? type : BINARY,
        reply,
        document.position(),
        document.remaining());
  }

  private void put(RoutingContext context) {
    HttpServerRequest request = context.request();
    byte[] key = key(request);
    requireUnrestricted(request);
    long millis = millis(request.getParam("ttl"));
    String encoding = request.getHeader("content-encoding");
    if (encoding != null && !encoding.equalsIgnoreCase("identity")) {
      throw new HttpException(415, "ERR documents cannot have a content encoding");
    }
    String type = request.getHeader("content-type");
    byte[] stored =
        type == null || type.equals(BINARY) || type.equals(FORM) ? Bytes.EMPTY : Bytes.of(type);
    Exchange exchange = Exchange.begin(context, gateway);
    OutputBuffer beginning = command("CACHE.SET", millis == 0 ? 4 : 6, key);
    int document = beginning.beginBulk();
    exchange.appendBody(
        beginning,
        command -> {
          command.endBulk(document);
          command.bulk(stored);
          if (millis != 0) {
            command.bulk(Bytes.of("PX")).bulk(Bytes.of(Long.toString(millis)));
          }
          run(exchange, command, reply -> exchange.respondEmpty());
        });
  }

  private static void requireUnrestricted(HttpServerRequest request) {
    for (String header : RESTRICTIONS) {
      if (request.getHeader(header) != null) {
        throw new HttpException(400, "ERR documents cannot be changed with the header " + header);
      }
    }
  }

  private void delete(RoutingContext context) {
    byte[] key = key(context.request());
    requireUnrestricted(context.request());
    Exchange exchange = Exchange.begin(context, gateway);
    run(
        exchange,
        command("DEL", 2, key),
        reply -> {
          if (Long.valueOf(0).equals(reply)) {
            throw new HttpException(404, "ERR no such key");
          }
          exchange.respondEmpty();
        });
  }

  /** Starts a RESP command by writing its name and key. */
  private static OutputBuffer command(String name, int argc, byte[] key) {
    OutputBuffer command = new OutputBuffer(key.length + 128).add("*" + argc + "\r\n");
    return command.bulk(Bytes.of(name)).bulk(key);
  }

  /** Parses a duration such as 90, 90s or 2m into milliseconds. Returns 0 for null. */
  private static long millis(@Nullable String ttl) {
    if (ttl == null) {
      return 0;
    }
    Matcher matcher = TTL.matcher(ttl);
    long number = matcher.matches() ? Long.parseLong(matcher.group(1)) : 0;
    if (number == 0) {
      throw new HttpException(400, "ERR ttl must be a duration, such as 90 (seconds), 500ms or 2h");
    }
    long unit =
        switch (matcher.group(2)) {
          case "ms" -> 1;
          case "m" -> 60_000;
          case "h" -> 3_600_000;
          case "d" -> 86_400_000;
          default -> 1000;
        };
    if (number > Long.MAX_VALUE / 2 / unit) {
      throw new HttpException(400, "ERR ttl is too long");
    }
    return number * unit;
  }

  /** Runs a command in the store that the request names, and passes on its reply. */
  private static void run(
      Exchange exchange, OutputBuffer command, Consumer<@Nullable Object> then) {
    StoreRoutes.inStore(exchange, () -> StoreRoutes.run(exchange, command, then));
  }
}
