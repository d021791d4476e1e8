package io.hydrion.server.http;

import static io.hydrion.config.Directives.HTTP_HEARTBEAT_INTERVAL;

import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.HttpVersion;
import io.vertx.ext.web.RoutingContext;
import java.util.function.BooleanSupplier;

/**
 * Starts responses of server-sent events. Their heartbeats are comments, which keep proxies from
 * closing a quiet stream and reveal clients that have gone.
 */
public final class ServerSentEvents {
  private static final String CONTENT_TYPE = "text/event-stream";
  private static final String HEARTBEAT = ":\n\n";

  private ServerSentEvents() {}

  /**
   * Sends the headers, and then heartbeats until the response ends. A client that does not read
   * gets none, so they cannot pile up.
   *
   * @param isAlive is asked before each heartbeat
   */
  public static void begin(RoutingContext context, HttpGateway gateway, BooleanSupplier isAlive) {
    HttpServerResponse response = context.response();
    HttpClientConnection.of(context.request()).expectNoEnd();
    response
        .setChunked(true)
        .putHeader("content-type", CONTENT_TYPE)
        .putHeader("cache-control", "no-cache");
    if (context.request().version() != HttpVersion.HTTP_1_0) {
      response.writeHead();
    } else {
      // HTTP/1.0 has no chunks, and Vert.x then sends the headers only together with content.
      response.write(HEARTBEAT);
    }
    long intervalMillis = gateway.backend().settings().get(HTTP_HEARTBEAT_INTERVAL);
    Vertx vertx = context.vertx();
    long timer =
        vertx.setPeriodic(
            intervalMillis,
            any -> {
              if (isAlive.getAsBoolean() && !response.ended() && !response.writeQueueFull()) {
                response.write(HEARTBEAT);
              }
            });
    context.addEndHandler(any -> vertx.cancelTimer(timer));
  }

  /**
   * Tells a browser's EventSource of a passing failure. It gives up on any status but 200, and
   * reconnects after a response that ends.
   *
   * @return false if the failure is final or the client is another kind; nothing is sent then
   */
  public static boolean askToRetry(RoutingContext context, int status, String error) {
    HttpServerResponse response = context.response();
    if ((status != 429 && status != 503)
        || !CONTENT_TYPE.equals(context.request().getHeader("accept"))
        || response.headWritten()) {
      return false;
    }
    response.putHeader("content-type", CONTENT_TYPE).putHeader("cache-control", "no-cache");
    endWithError(response, error, false);
    return true;
  }

  /** Ends a response with an error event, which says whether the client should stop retrying. */
  public static void endWithError(HttpServerResponse response, String error, boolean isFinal) {
    if (!response.ended() && !response.closed()) {
      OutputBuffer event = new OutputBuffer(error.length() + 64);
      event.add("event: error\ndata: {\"error\":").string(error);
      response.end(event.add(",\"final\":" + isFinal + "}\n\n").toBuffer());
    }
  }
}
