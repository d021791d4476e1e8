package io.hydrion.engine;

import io.hydrion.command.info.InfoSections;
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
import java.util.stream.Stream;

/** The paths of the HTTP port: those of the core, and those of the server's modules. */
final class HttpRoutes {
  /**
   * HTTP paths that answer 405 for an unsupported method, instead of being interpreted as Redis
   * commands.
   */
  private static final List<String> NO_COMMANDS =
      List.of(
          "/pipeline",
          "/multi-exec",
          "/v1/execute",
          "/cache/*",
          "/stores",
          "/stores/*",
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
    List<Routes> core =
        List.of(
            redis,
            new CacheRoutes(gateway),
            new StoreRoutes(gateway),
            new TransactionRoutes(gateway),
            new MessageRoutes(gateway),
            new MetricsRoutes(
                gateway, (user, out) -> InfoSections.reportAll(engine.sources, user::maySee, out)),
            new ConfigRoutes(gateway),
            new ClusterRoutes(gateway, engine::cluster),
            new ConsoleRoutes(),
            new StatusRoutes(gateway));
    // The core's paths have wildcards, so they come last.
    List<Routes> all =
        Stream.concat(
                engine.modules.routes.stream().map(routes -> routes.apply(gateway)), core.stream())
            .toList();
    all.forEach(routes -> routes.mount(router));
    Stream.concat(NO_COMMANDS.stream(), all.stream().flatMap(routes -> routes.reserved().stream()))
        .forEach(path -> router.route(path).handler(context -> context.fail(405)));
    redis.mountPaths(router);
  }
}
