package io.hydrion.server.http;

import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;

/** Ends responses that may answer a HEAD request. */
public final class Responses {
  private Responses() {}

  /**
   * Ends a response with its whole body, or with only the body's length for HEAD. Over HTTP/2,
   * Vert.x would send the body for HEAD too, which clients reject as a protocol error.
   */
  public static Future<Void> end(HttpServerRequest request, Buffer body) {
    return request.method().equals(HttpMethod.HEAD)
        ? request.response().putHeader("content-length", Integer.toString(body.length())).end()
        : request.response().end(body);
  }
}
