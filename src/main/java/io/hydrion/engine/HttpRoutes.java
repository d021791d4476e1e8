package io.hydrion.engine;

import io.hydrion.command.info.InfoSections;
import io.hydrion.module.event.http.EventGrpc;
import io.hydrion.module.event.http.EventRoutes;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.Routes;
import io.hydrion.server.http.routes.CacheRoutes;
import io.hydrion.server.http.routes.ClusterRoutes;
import io.hydrion.server.http.routes.ConfigRoutes;
import io.hydrion.server.http.routes.ConsoleRoutes;
import io.hydrion.server.http.routes.MessageRoutes;
import io.hydrion.server.http.routes.MetricsRoutes;
import io.hydrion.server.http.routes.RedisRoutes;
import io.hydrion.server.http.routes.StatusRoutes;
import io.hydrion.server.http.routes.StoreRoutes;
import io.hydrion.server.http.routes.TransactionRoutes;
import io.vertx.ext.web.Router;
import java.io.IOException;
import java.util.List;

/** All paths and gRPC services of the HTTP port; add new ones here. */
final class HttpRoutes {
  /** Paths that are not treated as commands when no route serves the request's method. */
  private static final List<String> NO_COMMANDS =
      List.of(
          "/pipeline",
          "/multi-exec",
          "/v1/execute",
          "/cache/*",
          "/stores",
          "/stores/*",
          "/streams/:id",
          "/streams/:id/snapshot",
          "/all",
          "/cluster/members",
          "/console/*",
          "/metrics",
          "/health",
          "/ready",
          "/openapi.json");

  private HttpRoutes() {}

  static HttpGateway listen(Engine engine, int port) throws IOException {
    return HttpGateway.start(
        engine.backend(), port, gateway -> router -> mount(router, gateway, engine));
  }

  private static void mount(Router router, HttpGateway gateway, Engine engine) {
    RedisRoutes redis = new RedisRoutes(gateway);
    List<Routes> all =
        List.of(
            redis,
            new CacheRoutes(gateway),
            new StoreRoutes(gateway),
            new TransactionRoutes(gateway),
            new EventGrpc(gateway, engine.events),
            new EventRoutes(gateway, engine.events),
            new MessageRoutes(gateway),
            new MetricsRoutes(
                gateway, (user, out) -> InfoSections.reportAll(engine.sources, user::maySee, out)),
            new ConfigRoutes(gateway),
            new ClusterRoutes(gateway, engine::cluster),
            new ConsoleRoutes(),
            new StatusRoutes(gateway));
    all.forEach(routes -> routes.mount(router));
    NO_COMMANDS.forEach(path -> router.route(path).handler(context -> context.fail(405)));
    redis.mountPaths(router);
  }
}
