package io.hydrion.server.http.routes;

import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.PathCommand;
import io.hydrion.server.http.Routes;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;

/** SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and MONITOR as streams of server-sent events. */
public final class MessageRoutes implements Routes {
  private final HttpGateway gateway;

  public MessageRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.getWithRegex("(?i)/(p|s)?subscribe/.+").method(HttpMethod.POST).handler(this::open);
    router.getWithRegex("(?i)/monitor").method(HttpMethod.POST).handler(this::open);
  }

  private void open(RoutingContext context) {
    SafeMethods.check(context, gateway.backend().context().commands());
    OutputBuffer command = PathCommand.parse(context.request().path(), null, new OutputBuffer(0));
    new MessageStream(context, gateway).open(command);
  }
}
