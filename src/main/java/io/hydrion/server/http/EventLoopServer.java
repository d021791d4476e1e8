package io.hydrion.server.http;

import static io.hydrion.config.Directives.TCP_BACKLOG;

import io.hydrion.server.Backend;
import io.hydrion.util.io.ListenAddress;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.http.Http2Settings;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.ext.web.Router;
import java.util.List;

/** The HTTP server of one event loop. All loops share the port, and accept round-robin. */
final class EventLoopServer extends VerticleBase {
  /**
   * The maximum length of the HTTP request line. It is large because the path may contain a whole
   * command.
   */
  private static final int FIRST_LINE_MAX = 64 * 1024;

  private static final int HEADERS_MAX = 16 * 1024;

  /** How many requests an HTTP/2 connection may have under way. */
  private static final int STREAMS_MAX = 100;

  /**
   * How many requests an HTTP/2 client may cancel in a second before its connection is closed as a
   * flood. Cancelling is the normal way to end a gRPC subscription, or to stop reading early.
   */
  private static final int RESETS_PER_SECOND = 400;

  /**
   * The HTTP/2 flow-control window: how many unread bytes a client may send. Each HTTP/2 stream
   * starts with 64 KB.
   */
  static final int WINDOW = 1 << 20;

  /** The limits of {@link RequestDecoder}. */
  static final HttpServerOptions DECODING =
      new HttpServerOptions().setMaxInitialLineLength(FIRST_LINE_MAX).setMaxHeaderSize(HEADERS_MAX);

  private final HttpGateway gateway;
  private final List<ListenAddress> addresses;
  private int port;

  /**
   * @param port the port shared by all event loops, or -1 to pick a free one
   */
  EventLoopServer(HttpGateway gateway, List<ListenAddress> addresses, int port) {
    this.gateway = gateway;
    this.addresses = addresses;
    this.port = port;
  }

  @Override
  public Future<?> start() {
    Router router = router();
    Future<Void> all = Future.succeededFuture();
    for (ListenAddress address : addresses) {
      all = all.compose(any -> listen(router, address));
    }
    return all;
  }

  private Router router() {
    Router router = Router.router(vertx);
    HttpErrors.handle(router);
    Backend backend = gateway.backend();
    HttpAuthenticator access =
        new HttpAuthenticator(backend.settings(), backend.context().users(), backend.tls());
    RequestGuard guard = new RequestGuard(backend.context(), access::check);
    router.route().handler(guard::begin).handler(guard::admit);
    gateway.routes().mount(router);
    // Segments such as ".." and "" are keys and names, and must not lead to another route.
    router.getRoutes().forEach(route -> route.useNormalizedPath(false));
    return router;
  }

  private Future<Void> listen(Router router, ListenAddress address) {
    HttpServerOptions options =
        new HttpServerOptions(DECODING)
            .setHost(address.text()) // tells AcceptTransport which kind of socket to create
            .setHandle100ContinueAutomatically(true)
            .setInitialSettings(new Http2Settings().setMaxConcurrentStreams(STREAMS_MAX))
            .setHttp2ConnectionWindowSize(WINDOW)
            .setHttp2RstFloodMaxRstFramePerWindow(RESETS_PER_SECOND)
            .setHttp2RstFloodWindowDuration(1)
            .setPerFrameWebSocketCompressionSupported(false)
            .setPerMessageWebSocketCompressionSupported(false)
            .setTcpKeepAlive(true)
            .setAcceptBacklog(gateway.backend().settings().get(TCP_BACKLOG));
    HttpServer server =
        vertx
            .createHttpServer(options)
            .connectionHandler(made -> HttpClientConnection.of(made).memory().connected(made))
            .requestHandler(request -> HttpClientConnection.of(request).serve(request, router))
            .invalidRequestHandler(HttpErrors::refuseInvalid);
    return server
        .listen(port, address.host())
        .<Void>map(
            listening -> {
              port = listening.actualPort();
              gateway.listensOn(port);
              return null;
            })
        .recover(
            failure ->
                address.isOptional() ? Future.succeededFuture() : Future.failedFuture(failure));
  }
}
