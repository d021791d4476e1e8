package io.hydrion.server.http.routes;

import io.hydrion.server.Backend;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.Responses;
import io.hydrion.server.http.Routes;
import io.hydrion.server.vertx.VertxInternals;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/** Endpoints for probes and tools: liveness, readiness and the OpenAPI page. */
public final class StatusRoutes implements Routes {
  /** The static pages by name, shared by all responses. */
  private static final Map<String, byte[]> PAGES = new ConcurrentHashMap<>();

  private final Backend backend;

  public StatusRoutes(HttpGateway gateway) {
    backend = gateway.backend();
  }

  @Override
  public void mount(Router router) {
    router
        .get("/health")
        .method(HttpMethod.HEAD)
        .handler(context -> respond(context, "{\"status\":\"ok\"}"));
    router.get("/ready").method(HttpMethod.HEAD).handler(this::ready);
    router
        .get("/openapi.json")
        .method(HttpMethod.HEAD)
        .handler(context -> respond(context, "openapi.json", "application/json"));
  }

  private void ready(RoutingContext context) {
    String error = backend.unavailable().get();
    if (error != null) {
      HttpErrors.send(context.request(), 503, error);
    } else {
      respond(context, "{\"status\":\"ready\"}");
    }
  }

  private static void respond(RoutingContext context, String json) {
    context.response().putHeader("content-type", "application/json");
    Responses.end(context.request(), Buffer.buffer(json));
  }

  private static void respond(RoutingContext context, String resource, String type) {
    byte[] page = PAGES.computeIfAbsent(resource, StatusRoutes::read);
    context.response().putHeader("content-type", type);
    Responses.end(context.request(), VertxInternals.wrap(page));
  }

  private static byte[] read(String resource) {
    try (InputStream in = StatusRoutes.class.getResourceAsStream(resource)) {
      return Objects.requireNonNull(in).readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
