package io.hydrion.server.http.routes;

import io.hydrion.protocol.RespReader;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.netty.buffer.Unpooled;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.internal.buffer.BufferInternal;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * {@code /cache/KEY}: serves string keys as documents with a content type and a time to live. A
 * meaningful content type is stored under a separate key next to the document's.
 */
public final class CacheRoutes implements Routes {
  private static final String PREFIX = "/cache/";
  private static final String BINARY = "application/octet-stream";

  /** What curl sends unless told otherwise. */
  private static final String FORM = "application/x-www-form-urlencoded";

  private static final Pattern TTL = Pattern.compile("(\\d{1,12})(ms|s|m|h|d|)");

  /** What a header can carry; any client may have written the key with the type. */
  private static final Pattern TYPE = Pattern.compile("[!-~][\t -~]{0,1023}");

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
    if (path.length() <= PREFIX.length()) { // the router also passes on the path without the slash
      throw new HttpException(404);
    }
    return PathCommand.decode(path.substring(PREFIX.length()), false);
  }

  /** The key with the content type, in the same slot as the document. */
  private static byte[] typeKey(byte[] key) {
    byte[] tagged =
        new OutputBuffer(key.length + 16).add("content-type:{").add(key).add('}').toBytes();
    return Slots.of(tagged, 0, tagged.length) == Slots.of(key, 0, key.length)
        ? tagged
        : new OutputBuffer(key.length + 16).add("content-type:").add(key).toBytes();
  }

  private void get(RoutingContext context) {
    byte[] key = key(context.request());
    OutputBuffer commands =
        command(command(command(transaction(0), "GET", key), "GET", typeKey(key)), "PTTL", key);
    Exchange exchange = Exchange.begin(context, gateway);
    runAtomically(
        exchange,
        commands,
        replies -> {
          if (!(replies.get(0) instanceof byte[] document)) {
            throw new HttpException(404, "ERR no such key");
          }
          HttpServerResponse response = context.response();
          if (replies.get(2) instanceof Long millis && millis >= 0) {
            response.putHeader("x-ttl", Long.toString((millis + 999) / 1000));
          }
          response.putHeader("x-content-type-options", "nosniff");
          // A page in this server's origin could run any command.
          response.putHeader("content-security-policy", "sandbox");
          String type = replies.get(1) instanceof byte[] known ? Bytes.string(known) : BINARY;
          exchange.respond(
              200,
              TYPE.matcher(type).matches() ? type : BINARY,
              BufferInternal.buffer(Unpooled.wrappedBuffer(document)));
        });
  }

  private void put(RoutingContext context) {
    HttpServerRequest request = context.request();
    byte[] key = key(request);
    long millis = millis(request.getParam("ttl"));
    String encoding = request.getHeader("content-encoding");
    if (encoding != null && !encoding.equalsIgnoreCase("identity")) {
      throw new HttpException(415, "ERR documents cannot have a content encoding");
    }
    String type = request.getHeader("content-type");
    boolean isTyped = type != null && !type.equals(BINARY) && !type.equals(FORM);
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.borrowBody(
        body -> {
          OutputBuffer commands =
              set(transaction(body.length() + 2 * key.length), key, body, millis);
          if (isTyped) {
            set(commands, typeKey(key), new OutputBuffer(0).add(String.valueOf(type)), millis);
          } else {
            command(commands, "DEL", typeKey(key));
          }
          runAtomically(exchange, commands, replies -> exchange.respondEmpty());
        });
  }

  private void delete(RoutingContext context) {
    byte[] key = key(context.request());
    Exchange exchange = Exchange.begin(context, gateway);
    runAtomically(
        exchange,
        command(command(transaction(0), "DEL", key), "DEL", typeKey(key)),
        replies -> {
          if (Long.valueOf(0).equals(replies.get(0))) {
            throw new HttpException(404, "ERR no such key");
          }
          exchange.respondEmpty();
        });
  }

  /** Begins a transaction whose arguments have about this many bytes. */
  private static OutputBuffer transaction(int bytes) {
    return new OutputBuffer(bytes + 512).command("MULTI");
  }

  private static OutputBuffer command(OutputBuffer commands, String name, byte[] key) {
    return commands.add("*2\r\n").bulk(Bytes.of(name)).bulk(key);
  }

  private static OutputBuffer set(
      OutputBuffer commands, byte[] key, OutputBuffer value, long millis) {
    commands
        .add(millis == 0 ? "*3\r\n" : "*5\r\n")
        .bulk(Bytes.of("SET"))
        .bulk(key)
        .bulk(value.array(), 0, value.length());
    return millis == 0
        ? commands
        : commands.bulk(Bytes.of("PX")).bulk(Bytes.of(Long.toString(millis)));
  }

  /** Parses a duration such as 90, 90s or 2m; 0: none. */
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

  /** Runs a transaction, and passes its replies on if none is an error. */
  private static void runAtomically(
      Exchange exchange, OutputBuffer commands, Consumer<List<? extends @Nullable Object>> then) {
    exchange.run(
        commands.command("EXEC"),
        bytes -> {
          commands.release();
          RespReader reader = new RespReader(bytes, bytes.length);
          Object last = null;
          while (reader.hasNext()) {
            last = reader.next();
            refuse(last);
          }
          List<?> replies = last instanceof List<?> list ? list : List.of();
          replies.forEach(CacheRoutes::refuse);
          then.accept(replies);
        });
  }

  private static void refuse(@Nullable Object reply) {
    if (reply instanceof RespReader.ReplyError error) {
      throw new HttpException(HttpErrors.status(error.message()), error.message());
    }
  }
}
