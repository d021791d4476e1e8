package io.hydrion.server.http.routes;

import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;

/** {@code /config}: the file shared by all nodes of a cluster. */
public final class ConfigRoutes implements Routes {
  private static final String JSON = "application/json";

  private final HttpGateway gateway;

  public ConfigRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.get("/config").handler(this::get);
    router.post("/config").handler(this::post);
  }

  private void get(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.run(
        command(),
        reply -> {
          check(reply);
          if (!(reply.reader().next() instanceof byte[] json)) {
            throw new HttpException(404, "ERR the nodes have no cluster-file");
          }
          exchange.respond(200, JSON, Buffer.buffer(json));
        });
  }

  private void post(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.body(
        body ->
            exchange.run(
                command(body),
                reply -> {
                  check(reply);
                  exchange.respond(200, JSON, Buffer.buffer(body));
                }));
  }

  private static void check(OutputBuffer reply) {
    JsonReplyWriter writer = new JsonReplyWriter(reply, new OutputBuffer(64), false);
    if (writer.isError()) {
      String error = writer.error();
      throw new HttpException(HttpErrors.status(error), error);
    }
  }

  private static OutputBuffer command(byte[]... json) {
    OutputBuffer command = new OutputBuffer(256);
    int start = command.beginArray();
    command.bulk(Bytes.of("CLUSTER")).bulk(Bytes.of("CONFIG"));
    for (byte[] each : json) {
      command.bulk(each);
    }
    command.endArray(start, 2 + json.length);
    return command;
  }
}
