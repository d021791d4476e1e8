package io.hydrion.gateway;

import io.hydrion.config.Transport;
import io.hydrion.engine.Engine;
import io.hydrion.util.ListenAddress;
import io.hydrion.util.OsErrors;
import io.netty.channel.epoll.Epoll;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** The HTTP port of a server. Thread-safe. */
public final class Gateway implements AutoCloseable {
  private static final Logger LOG = LogManager.getLogger(Gateway.class);

  private final Engine engine;
  private final LoopWorkers workers;
  private final Vertx vertx;
  private volatile int port;
  private Future<String> deployment = Future.failedFuture("not started");

  private Gateway(Engine engine) {
    this.engine = engine;
    workers = new LoopWorkers(engine);
    boolean usesEpoll = engine.settings().transport() != Transport.NIO && Epoll.isAvailable();
    vertx =
        Vertx.builder()
            .with(options(engine))
            .withTransport(
                new AcceptTransport(usesEpoll, () -> new ClientConnection(engine, workers)))
            .build();
  }

  private static VertxOptions options(Engine engine) {
    return new VertxOptions()
        .setEventLoopPoolSize(engine.settings().ioThreads())
        .setBlockedThreadCheckInterval(1)
        .setBlockedThreadCheckIntervalUnit(TimeUnit.HOURS)
        .setFileSystemOptions(
            new FileSystemOptions()
                .setClassPathResolvingEnabled(false)
                .setFileCachingEnabled(false));
  }

  /**
   * Serves HTTP on the addresses of the RESP port.
   *
   * @param port 0 for any free one
   * @throws IOException when it cannot listen there
   */
  public static Gateway start(Engine engine, int port) throws IOException {
    Gateway gateway = new Gateway(engine);
    try {
      gateway.listen(port == 0 ? -1 : port).toCompletionStage().toCompletableFuture().join();
    } catch (CompletionException e) {
      gateway.close();
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new IOException(
          "Failed listening on port " + port + " (HTTP): " + OsErrors.reason(cause), e);
    }
    LOG.info("HTTP port: {}", gateway.port());
    engine.settings().onChange("bind", settings -> gateway.relisten());
    return gateway;
  }

  private synchronized Future<String> listen(int wanted) {
    List<ListenAddress> addresses =
        engine.settings().bind().stream().map(ListenAddress::of).toList();
    deployment =
        vertx.deployVerticle(
            () -> new EventLoopServer(this, addresses, wanted),
            new DeploymentOptions().setInstances(engine.settings().ioThreads()));
    return deployment;
  }

  /** Moves the port to other addresses without waiting: a request may have asked for it. */
  private synchronized @Nullable String relisten() {
    deployment
        .compose(vertx::undeploy)
        .onComplete(
            any ->
                listen(port)
                    .onFailure(
                        failure -> LOG.warn("HTTP port {}: {}", port, failure.getMessage())));
    return null;
  }

  Engine engine() {
    return engine;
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
    vertx.close().toCompletionStage().toCompletableFuture().join();
    workers.retire();
  }
}
