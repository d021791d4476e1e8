package io.hydrion.server.http;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.HTTP_BIND;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.TRANSPORT;

import io.hydrion.config.ApplyHook;
import io.hydrion.config.value.Transport;
import io.hydrion.server.Backend;
import io.hydrion.server.LoopWorkers;
import io.hydrion.server.vertx.AcceptTransport;
import io.hydrion.util.io.ListenAddress;
import io.hydrion.util.io.OsErrors;
import io.netty.channel.Channel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.ImmediateEventExecutor;
import io.vertx.core.Context;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The HTTP port of a server. Thread-safe. */
public final class HttpGateway implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HttpGateway.class);

  /** How long CONFIG SET waits to learn whether new addresses can be used. */
  private static final long REBIND_MILLIS_MAX = 5000;

  private final Backend backend;
  private final boolean usesEpoll;
  private final LoopWorkers workers;
  private final Function<HttpGateway, Routes> routes;
  private final Vertx vertx;
  private final ChannelGroup sockets = new DefaultChannelGroup(ImmediateEventExecutor.INSTANCE);
  private volatile int port;
  private List<String> bound;
  private Future<String> deployment = Future.failedFuture("not started");

  private HttpGateway(Backend backend, Function<HttpGateway, Routes> routes) {
    this.routes = routes;
    this.backend = backend;
    bound = backend.settings().httpAddresses();
    workers = new LoopWorkers(backend);
    usesEpoll = backend.settings().get(TRANSPORT) != Transport.NIO && Epoll.isAvailable();
    vertx =
        Vertx.builder()
            .with(options(backend))
            .withTransport(
                new AcceptTransport(
                    usesEpoll,
                    backend.backpressure(),
                    () -> new HttpClientConnection(backend, workers, sockets)))
            .build();
  }

  private static VertxOptions options(Backend backend) {
    return new VertxOptions()
        .setEventLoopPoolSize(backend.settings().ioThreads())
        .setBlockedThreadCheckInterval(1)
        .setBlockedThreadCheckIntervalUnit(TimeUnit.HOURS)
        .setFileSystemOptions(
            new FileSystemOptions()
                .setClassPathResolvingEnabled(false)
                .setFileCachingEnabled(false));
  }

  /**
   * Serves HTTP on the addresses of {@code http-bind}.
   *
   * @param port 0 for any free one
   * @throws IOException when it cannot listen there
   */
  public static HttpGateway start(Backend backend, int port, Function<HttpGateway, Routes> routes)
      throws IOException {
    HttpGateway gateway = new HttpGateway(backend, routes);
    try {
      gateway.deployment = gateway.listen(port == 0 ? -1 : port);
      gateway.deployment.toCompletionStage().toCompletableFuture().join();
    } catch (CompletionException e) {
      gateway.close();
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new IOException(
          "Failed listening on port " + port + " (HTTP): " + OsErrors.reason(cause), e);
    }
    String console = consoleUrl(gateway.bound, gateway.port(), backend.tls().encryptsHttp());
    LOG.info("HTTP port: {}; the console is at {}", gateway.port(), console);
    ApplyHook hook = settings -> gateway.relisten();
    List.of(HTTP_BIND, BIND, PORT).forEach(each -> backend.settings().onChange(each, hook));
    return gateway;
  }

  /**
   * Returns the console's URL for a browser on this machine. It prefers a required address, because
   * an optional one may not be bound.
   */
  static String consoleUrl(List<String> addresses, int port, boolean isTls) {
    String host =
        ListenAddress.ofAll(addresses, true).stream()
            .min(Comparator.comparing(ListenAddress::isOptional))
            .map(ListenAddress::host)
            .filter(name -> !List.of("0.0.0.0", "::", "127.0.0.1").contains(name))
            .orElse("localhost");
    return (isTls ? "https://" : "http://") + NetUtil.toSocketAddressString(host, port) + "/";
  }

  private synchronized Future<String> listen(int wanted) {
    List<ListenAddress> addresses = ListenAddress.ofAll(bound, usesEpoll);
    return vertx.deployVerticle(
        () -> new EventLoopServer(this, addresses, wanted),
        new DeploymentOptions().setInstances(backend.settings().ioThreads()));
  }

  /**
   * Rebinds the HTTP port to the configured addresses. Rebinds run one after another, so that no
   * listener leaks.
   *
   * @return null, or why the addresses cannot be used
   */
  private @Nullable String relisten() {
    Future<String> rebound = rebind(backend.settings().httpAddresses());
    // An HTTP request cannot wait, because the rebind needs its event loop.
    return rebound == null || Context.isOnVertxThread()
        ? null
        : rebound
            .<@Nullable String>map(any -> null)
            .otherwise(failure -> "Failed listening on the HTTP port: " + OsErrors.reason(failure))
            .toCompletionStage()
            .toCompletableFuture()
            .completeOnTimeout(null, REBIND_MILLIS_MAX, TimeUnit.MILLISECONDS)
            .join();
  }

  /** Returns null if the addresses have not changed. */
  private synchronized @Nullable Future<String> rebind(List<String> wanted) {
    if (wanted.equals(bound)) {
      return null;
    }
    bound = wanted;
    deployment =
        deployment
            .compose(vertx::undeploy)
            .transform(any -> listen(port))
            .onFailure(failure -> LOG.warn("HTTP port {}: {}", port, failure.getMessage()));
    return deployment;
  }

  public Backend backend() {
    return backend;
  }

  Routes routes() {
    return routes.apply(this);
  }

  void listensOn(int actualPort) {
    port = actualPort;
  }

  public int port() {
    return port;
  }

  /** Closes all connections, and ends the event loops. */
  @Override
  public void close() {
    // HTTP/2 waits for open streams before it closes, and an event loop that ends meanwhile may
    // leave the socket open.
    for (Channel socket : sockets) {
      socket.eventLoop().execute(() -> socket.unsafe().close(socket.voidPromise()));
    }
    vertx.close().toCompletionStage().toCompletableFuture().join();
    workers.retire();
  }
}
