package io.hydrion.server.http.routes;

import static io.hydrion.server.http.routes.RefusedCommands.NOT_ONE_REPLY_EACH;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Redis commands over HTTP, as Upstash's clients send them: one command, a pipeline or a
 * transaction as JSON, or a command as a path.
 */
public final class RedisRoutes implements Routes {
  /** How a client wants its replies. */
  private enum Format {
    JSON,
    BASE64,
    RESP
  }

  private static final String CSV = "text/csv";

  private final HttpGateway gateway;

  public RedisRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.post("/").handler(this::command);
    router.post("/pipeline").handler(this::pipeline);
    router.post("/multi-exec").handler(this::transaction);
  }

  /**
   * Mounts the route that interprets a URL path as a command. It must be mounted last, because it
   * matches every path.
   */
  public void mountPaths(Router router) {
    router.route("/*").handler(this::path);
  }

  private void command(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.borrowBody(
        body -> {
          OutputBuffer command = JsonCommandParser.command(body);
          StoreRoutes.inStore(exchange, () -> runOne(exchange, command));
        });
  }

  private void path(RoutingContext context) {
    HttpServerRequest request = context.request();
    HttpMethod method = request.method();
    if (method != HttpMethod.GET
        && method != HttpMethod.HEAD
        && method != HttpMethod.POST
        && method != HttpMethod.PUT) {
      throw new HttpException(405);
    }
    SafeMethods.check(context, gateway.backend().context().commands());
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.borrowBody(
        body -> {
          OutputBuffer command = PathCommand.parse(request.path(), request.query(), body);
          // Vert.x ignores the case of names, but STORE is an option of commands such as SORT. It
          // also stops after 1,024 parameters.
          String store =
              new QueryStringDecoder(request.uri(), UTF_8, true, Integer.MAX_VALUE)
                  .parameters().getOrDefault("store", List.of()).stream().findFirst().orElse(null);
          StoreRoutes.inStore(exchange, store, () -> runOne(exchange, command));
        });
  }

  private static void runOne(Exchange exchange, OutputBuffer command) {
    RefusedCommands.check(command, 0, false);
    Format format = format(exchange.request());
    boolean wantsCsv = CSV.equalsIgnoreCase(exchange.request().getHeader("accept"));
    exchange.run(
        command,
        replies -> {
          OutputBuffer out =
              new OutputBuffer(
                  format == Format.RESP ? 0 : jsonBytes(replies, format == Format.BASE64));
          JsonReplyWriter writer = new JsonReplyWriter(replies, out, format == Format.BASE64);
          if (!writer.hasNext()) {
            throw new HttpException(400, NOT_ONE_REPLY_EACH);
          }
          int status = writer.isError() ? 400 : 200;
          if (wantsCsv
              && replies.array()[0] == '$'
              && replies.reader().withViews().next() instanceof ByteBuffer text) {
            respondCsv(exchange, replies, text);
            return;
          } else if (format == Format.RESP) {
            exchange.respond(status, "application/octet-stream", replies, 0, replies.length());
            return;
          }
          writer.writeNext();
          if (writer.hasNext()) {
            throw new HttpException(400, NOT_ONE_REPLY_EACH);
          }
          exchange.respondJson(status, out);
        });
  }

  /** Sends a bulk string reply unchanged as a CSV response. */
  private static void respondCsv(Exchange exchange, OutputBuffer reply, ByteBuffer text) {
    exchange.request().response().putHeader("x-content-type-options", "nosniff");
    exchange.respond(200, CSV + "; charset=utf-8", reply, text.position(), text.remaining());
  }

  private void pipeline(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    Format format = format(exchange.request());
    exchange.borrowBody(
        body -> {
          OutputBuffer commands = new OutputBuffer(body.length() + Math.min(body.length(), 16_384));
          int count = JsonCommandParser.commands(body, commands, false);
          StoreRoutes.inStore(
              exchange,
              () -> exchange.run(commands, replies -> respond(exchange, format, replies, count)));
        });
  }

  /**
   * Estimates the JSON size of the replies, so that the output buffer is allocated only once. Each
   * allocation of a large buffer may evict keys to free memory.
   */
  private static long jsonBytes(OutputBuffer replies, boolean isBase64) {
    return replies.length() + (isBase64 ? replies.length() / 3 : 0) + 64L;
  }

  private static void respond(Exchange exchange, Format format, OutputBuffer replies, int count) {
    if (format == Format.RESP) {
      exchange.respond(200, "application/octet-stream", replies, 0, replies.length());
      return;
    }
    OutputBuffer out = new OutputBuffer(jsonBytes(replies, format == Format.BASE64) + 16L * count);
    JsonReplyWriter writer = new JsonReplyWriter(replies, out, format == Format.BASE64);
    out.add('[');
    if (writeAll(writer, out) != count) {
      throw exchange.isClosing()
          ? new HttpException(
              503, "ERR the client was closed before all of its commands had replied")
          : new HttpException(400, NOT_ONE_REPLY_EACH);
    }
    exchange.respondJson(200, out.add(']'));
  }

  private static int writeAll(JsonReplyWriter writer, OutputBuffer out) {
    int written = 0;
    for (; writer.hasNext(); written++) {
      if (written > 0) {
        out.add(',');
      }
      writer.writeNext();
    }
    return written;
  }

  private void transaction(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    boolean isBase64 = format(exchange.request()) == Format.BASE64;
    exchange.borrowBody(
        body -> {
          OutputBuffer commands = new OutputBuffer(body.length() + 64);
          int count = JsonCommandParser.commands(body, commands, true);
          StoreRoutes.inStore(exchange, () -> queue(exchange, isBase64, commands, count));
        });
  }

  private static void queue(Exchange exchange, boolean isBase64, OutputBuffer commands, int count) {
    // Run MULTI on its own first. If it is renamed or forbidden, the commands must not run outside
    // a transaction.
    exchange.run(
        new OutputBuffer(32).command("MULTI"),
        begun -> {
          JsonReplyWriter reply = new JsonReplyWriter(begun, new OutputBuffer(0), false);
          if (reply.isError()) {
            throw new HttpException(400, reply.error());
          }
          exchange.run(commands, queued -> finish(exchange, isBase64, refusal(queued, count)));
        });
  }

  private static void finish(Exchange exchange, boolean isBase64, @Nullable String refusal) {
    exchange.run(
        new OutputBuffer(32).command(refusal == null ? "EXEC" : "DISCARD"),
        outcome -> respondToTransaction(exchange, isBase64, refusal, outcome));
  }

  /**
   * Checks that all commands of a transaction were queued. Returns the error that prevents EXEC, or
   * null if there is none.
   */
  private static @Nullable String refusal(OutputBuffer replies, int count) {
    JsonReplyWriter reader = new JsonReplyWriter(replies, new OutputBuffer(0), false);
    for (int i = 0; i < count; i++) {
      if (!reader.hasNext()) {
        return NOT_ONE_REPLY_EACH;
      } else if (reader.isError()) {
        return reader.error();
      } else if (!reader.isStatus("QUEUED")) {
        return RefusedCommands.NOT_IN_TRANSACTION;
      }
      reader.skipLine();
    }
    return null;
  }

  private static void respondToTransaction(
      Exchange exchange, boolean isBase64, @Nullable String refusal, OutputBuffer outcome) {
    OutputBuffer out = new OutputBuffer(jsonBytes(outcome, isBase64));
    JsonReplyWriter writer = new JsonReplyWriter(outcome, out, isBase64);
    if (refusal != null || writer.isError()) {
      throw new HttpException(400, refusal != null ? refusal : writer.error());
    }
    writer.enterArray();
    out.add('[');
    writeAll(writer, out);
    exchange.respondJson(200, out.add(']'));
  }

  private static Format format(HttpServerRequest request) {
    @Nullable String format = request.getHeader("upstash-response-format");
    boolean isBase64 = "base64".equalsIgnoreCase(request.getHeader("upstash-encoding"));
    if (format == null || format.equalsIgnoreCase("json")) {
      return isBase64 ? Format.BASE64 : Format.JSON;
    } else if (!format.equalsIgnoreCase("resp2")) {
      throw new HttpException(400, "ERR upstash-response-format is neither json nor resp2");
    } else if (isBase64) {
      throw new HttpException(400, "ERR upstash-encoding does not apply to resp2");
    }
    return Format.RESP;
  }
}
