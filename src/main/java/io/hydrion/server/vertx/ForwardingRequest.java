package io.hydrion.server.vertx;

import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.internal.http.HttpServerRequestInternal;
import io.vertx.core.internal.http.HttpServerRequestWrapper;

/**
 * A request that forwards every call to another. Vert.x does not accept a plain implementation of
 * {@link HttpServerRequest}, because it casts requests to an internal class.
 */
public abstract class ForwardingRequest extends HttpServerRequestWrapper {
  protected ForwardingRequest(HttpServerRequest request) {
    super((HttpServerRequestInternal) request);
  }
}
