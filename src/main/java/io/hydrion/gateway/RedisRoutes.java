package io.hydrion.gateway;

import static io.hydrion.gateway.RefusedCommands.NOT_ONE_REPLY_EACH;

import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import org.jspecify.annotations.Nullable;

/**
 * Redis commands over HTTP, as Upstash's clients send them: one command, a pipeline or a
 * transaction as JSON, or a command as a path.
 */
final class RedisRoutes implements Routes {
  /** How a client wants its replies. */
  private enum Format {
    JSON,
    BASE64,
    RESP
  }

  private final Gateway gateway;

  RedisRoutes(Gateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.post("/").handler(this::command);
    router.post("/pipeline").handler(this::pipeline);
    router.post("/multi-exec").handler(this::transaction);
  }

  /** Commands as paths; comes last, since it takes any path. */
  void mountPaths(Router router) {
    router.route("/*").handler(this::path);
  }

  private void command(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.body(body -> runOne(exchange, CommandParser.command(body)));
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
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.body(
        body -> runOne(exchange, PathCommand.parse(request.path(), request.query(), body)));
  }

  private static void runOne(Exchange exchange, Output command) {
    RefusedCommands.check(command, 0, false);
    Format format = format(exchange.request());
    exchange.run(
        command,
        replies -> {
          Output out = new Output(replies.length + 64);
          ReplyWriter writer = new ReplyWriter(replies, out, format == Format.BASE64);
          if (!writer.hasNext()) {
            throw new HttpException(400, NOT_ONE_REPLY_EACH);
          }
          int status = writer.isError() ? 400 : 200;
          if (format == Format.RESP) {
            exchange.respond(status, "application/octet-stream", out.add(replies).toBuffer());
            return;
          }
          writer.writeNext();
          if (writer.hasNext()) {
            throw new HttpException(400, NOT_ONE_REPLY_EACH);
          }
          exchange.respondJson(status, out);
        });
  }

  private void pipeline(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    Format format = format(exchange.request());
    exchange.body(
        body -> {
          Output commands = new Output(body.length + Math.min(body.length, 16_384));
          int count = CommandParser.commands(body, commands, false);
          exchange.run(commands, replies -> respond(exchange, format, replies, count));
        });
  }

  private static void respond(Exchange exchange, Format format, byte[] replies, int count) {
    Output out = new Output(replies.length + 16 * count + 64);
    if (format == Format.RESP) {
      exchange.respond(200, "application/octet-stream", out.add(replies).toBuffer());
      return;
    }
    ReplyWriter writer = new ReplyWriter(replies, out, format == Format.BASE64);
    out.add('[');
    if (writeAll(writer, out) != count) {
      throw new HttpException(400, NOT_ONE_REPLY_EACH);
    }
    exchange.respondJson(200, out.add(']'));
  }

  private static int writeAll(ReplyWriter writer, Output out) {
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
    exchange.body(
        body -> {
          Output commands = new Output(body.length + 64).command("MULTI");
          int count = CommandParser.commands(body, commands, true);
          exchange.run(
              commands,
              replies -> {
                String refusal = refusal(replies, count);
                exchange.run(
                    new Output(32).command(refusal == null ? "EXEC" : "DISCARD"),
                    outcome -> respondToTransaction(exchange, isBase64, refusal, outcome));
              });
        });
  }

  /** Why a transaction cannot run, although all its commands have been sent; null: it can. */
  private static @Nullable String refusal(byte[] replies, int count) {
    ReplyWriter reader = new ReplyWriter(replies, new Output(0), false);
    for (int i = -1; i < count; i++) {
      if (!reader.hasNext()) {
        return NOT_ONE_REPLY_EACH;
      } else if (reader.isError()) {
        return reader.error();
      } else if (!reader.isStatus(i < 0 ? "OK" : "QUEUED")) {
        return RefusedCommands.NOT_IN_TRANSACTION;
      }
      reader.skipLine();
    }
    return null;
  }

  private static void respondToTransaction(
      Exchange exchange, boolean isBase64, @Nullable String refusal, byte[] outcome) {
    Output out = new Output(outcome.length + 64);
    ReplyWriter writer = new ReplyWriter(outcome, out, isBase64);
    if (refusal != null || writer.isError()) {
      throw new HttpException(400, refusal != null ? refusal : writer.error());
    }
    writer.enterArray();
    out.add('[');
    int unused = writeAll(writer, out);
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
