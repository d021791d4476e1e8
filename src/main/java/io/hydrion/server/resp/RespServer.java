package io.hydrion.server.resp;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.SENTINEL_PORT;
import static io.hydrion.config.Directives.TCP_BACKLOG;
import static io.hydrion.config.Directives.TCP_KEEPALIVE;
import static io.hydrion.config.Directives.TIMEOUT;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.UNIXSOCKET;
import static io.hydrion.config.Directives.UNIXSOCKETPERM;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.config.ApplyHook;
import io.hydrion.config.Settings;
import io.hydrion.config.value.Transport;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.tls.Tls;
import io.hydrion.server.Backend;
import io.hydrion.server.BlockingConnection;
import io.hydrion.server.LoopWorkers;
import io.hydrion.server.ModulePort;
import io.hydrion.util.Bytes;
import io.hydrion.util.NonBlockingThreads;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.ClosingEventLoopGroup;
import io.hydrion.util.io.ListenAddress;
import io.hydrion.util.io.NameResolver;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.io.PortableFiles;
import io.hydrion.util.io.UnixSockets;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.DefaultChannelId;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The listeners of the RESP ports and of the modules' ports, and their event loops. */
public final class RespServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RespServer.class);

  /** How often clients are checked for idle timeouts and memory limits. */
  private static final long CHECK_MILLIS = 1000;

  /** The DNS lookup timeout for a new host name in {@code bind}. */
  private static final long LOOKUP_MILLIS = 10_000;

  private static final long PING_MILLIS = 250;

  /**
   * The longest Unix socket path for which a temporary socket next to it is sure to fit the
   * operating system's path limit.
   */
  private static final int MOVABLE_SOCKET_PATH_MAX = 94;

  private final Backend backend;
  private final Settings settings;
  private final Transports transport;
  private final EventLoopGroup loops;

  /** Accepts connections. This thread runs no commands, so a command may wait for it. */
  private final EventLoopGroup acceptor;

  /**
   * Serves the replicas. On a loop with clients, a replica would wait for their slow commands, and
   * would get one connection's share of the loop although it needs the writes of all.
   */
  private final EventLoopGroup replicationLoop;

  /** Null until the first replica connects. */
  private @Nullable LoopContext replicationContext;

  private final Map<EventLoop, LoopContext> contexts = new IdentityHashMap<>();
  private final List<Channel> listeners = new ArrayList<>();

  /** The connections to other cluster nodes, or null outside cluster mode. */
  private final @Nullable NodeLinks nodeLinks;

  private final LoopWorkers moduleWorkers;
  private List<ModulePort> modulePorts = List.of();
  private @Nullable Channel unixListener;
  private @Nullable Path unixSocket;
  private volatile int port;
  private volatile boolean isAccepting;
  private volatile long nextPingMillis = Long.MAX_VALUE;
  private final AtomicLong pings = new AtomicLong();

  /**
   * Creates the event loops. Connections are accepted only after {@link #startAccepting}.
   *
   * @param localThreads how many of the loops serve clients on this machine
   */
  public RespServer(Backend backend, String threadName, int localThreads) {
    this.backend = backend;
    settings = backend.settings();
    moduleWorkers = new LoopWorkers(backend);
    transport = Transports.of(settings.get(TRANSPORT));
    Map<Executor, BatchingIoHandler> handlers = new IdentityHashMap<>();
    IoHandlerFactory batching =
        loop ->
            handlers.computeIfAbsent(
                loop, any -> new BatchingIoHandler(transport.handlers().newHandler(loop)));
    loops =
        new EventLoops(settings.ioThreads(), localThreads, threadName, batching, this::unoccupied);
    acceptor = loopBeside("hydrion-accept", loops);
    replicationLoop = loopBeside(threadName + "-replicas", loops, acceptor);
    for (EventExecutor loop : loops) {
      LoopContext context = newContext((EventLoop) loop, contexts.size());
      contexts.put((EventLoop) loop, context);
      requireNonNull(handlers.get(loop)).setContext(context);
    }
    nodeLinks =
        settings.get(CLUSTER_ENABLED)
            ? new NodeLinks(backend, contexts.keySet().iterator().next(), transport)
            : null;
  }

  /**
   * Returns a loop for a new connection. If a script occupies the given one, the replicas' loop
   * stands in, so that an operator can always connect to kill the script or to stop the server.
   */
  private EventLoop unoccupied(EventLoop loop) {
    return backend.isOccupied().test(contextOf(loop).worker) ? replicationLoop.next() : loop;
  }

  private LoopContext contextOf(EventLoop loop) {
    LoopContext context = contexts.get(loop);
    return context != null ? context : replicationContext();
  }

  private LoopContext replicationContext() {
    synchronized (replicationLoop) {
      if (replicationContext == null) {
        replicationContext = newContext(replicationLoop.next(), contexts.size());
        replicationContext.worker.offloadScripts();
      }
      return replicationContext;
    }
  }

  private LoopContext newContext(EventLoop loop, int number) {
    Worker worker = backend.newWorker();
    worker.stats().ioThread = number;
    return new LoopContext(
        loop, worker, this::replicationContext, backend.durability(), backend.context().clock());
  }

  /**
   * Loads Netty in a thread of its own, since the first time takes as long as creating an engine.
   * Join it before using Netty's buffers: their classes initialize each other.
   */
  public static Thread preload(Settings settings) {
    return Thread.ofPlatform()
        .name("hydrion-preload")
        .start(
            () -> {
              if (settings.get(TRANSPORT) != Transport.NIO) {
                Epoll.isAvailable();
              }
              // Using these objects makes the JVM initialize their classes.
              List.of(
                  DefaultChannelId.newInstance(),
                  PooledByteBufAllocator.DEFAULT,
                  ByteBufAllocator.DEFAULT,
                  new ServerBootstrap());
            });
  }

  /** Creates a group with a single event loop. If that fails, shuts down the other groups. */
  private EventLoopGroup loopBeside(String name, EventLoopGroup... others) {
    boolean made = false;
    try {
      EventLoopGroup group =
          new ClosingEventLoopGroup(
              1, NonBlockingThreads.factory(new DefaultThreadFactory(name)), transport.handlers());
      made = true;
      return group;
    } finally {
      if (!made) {
        List.of(others).forEach(other -> other.shutdownGracefully(0, 2, TimeUnit.SECONDS));
      }
    }
  }

  /**
   * Binds all configured addresses, the ports and the Unix socket. Clients that connect wait in the
   * kernel's backlog until {@link #startAccepting}.
   */
  public void listen(List<ModulePort> ofModules) throws IOException {
    modulePorts = ofModules;
    listenTcp(settings.isEphemeral(PORT));
    String path = settings.getOrNull(UNIXSOCKET);
    if (path != null && !path.isEmpty()) {
      listenUnix(settings.resolveExternal(path));
    }
    // If no address is bound, keep the configured port for a later CONFIG SET bind.
    if (port != 0) {
      settings.update(PORT, Integer.toString(port));
    }
    settings.onChange(BIND, s -> relisten("Failed to bind to specified addresses."));
    ApplyHook portHook = s -> relisten("Unable to listen on this port. Check server logs.");
    settings.onChange(PORT, portHook);
    settings.onChange(TLS_PORT, portHook);
    settings.addListener(this::updateKeepAlive, TCP_KEEPALIVE);
    backend.timers().every(CHECK_MILLIS, this::checkClients);
    nextPingMillis = Long.MIN_VALUE;
  }

  private synchronized void updateKeepAlive() {
    listeners.forEach(this::applyKeepAlive);
  }

  private void applyKeepAlive(Channel listener) {
    transport.keepAliveFromListener(listener, settings.get(TCP_KEEPALIVE));
  }

  /** Starts accepting connections, also on listeners that are bound later. */
  public synchronized void startAccepting() {
    isAccepting = true;
    listeners.forEach(listener -> listener.config().setAutoRead(true));
    if (unixListener != null) {
      unixListener.config().setAutoRead(true);
    }
  }

  /**
   * @param isAnyPort whether {@code port 0} means any free one
   */
  private synchronized void listenTcp(boolean isAnyPort) throws IOException {
    port = 0;
    if (settings.get(PORT) != 0 || isAnyPort) {
      port = listenOnAll(settings.get(PORT), channel -> accept(channel, false));
    }
    boolean hasTls = settings.get(TLS_PORT) != 0;
    if (hasTls) {
      listenOnAll(settings.get(TLS_PORT), channel -> accept(channel, true));
    }
    for (int other : List.of(settings.get(CLUSTER_PROXY_PORT), settings.get(SENTINEL_PORT))) {
      if (other != 0 && !listeners.isEmpty()) {
        listenOnAll(other, channel -> accept(channel, hasTls));
      }
    }
    for (ModulePort other : modulePorts) {
      if (listenOnAll(other.number(), channel -> accept(channel, other)) != 0) {
        LOG.info("{} port: {}{}", other.protocol(), other.number(), hasTls ? " (TLS)" : "");
      }
    }
    if (hasTls) {
      backend.tls().portOpened();
    }
  }

  /** Opens a port on all configured addresses, and returns its number; 0 without addresses. */
  private int listenOnAll(int wanted, Consumer<Channel> accept) throws IOException {
    int first = listeners.size();
    int actual = 0;
    for (ListenAddress address :
        ListenAddress.ofAll(settings.get(BIND), transport == Transports.EPOLL)) {
      listen(address, actual != 0 ? actual : wanted, accept, actual != 0);
      if (listeners.size() > first) {
        actual = ((InetSocketAddress) listeners.get(first).localAddress()).getPort();
      }
    }
    if (actual == 0 && !settings.get(BIND).isEmpty()) {
      throw new IOException("Failed listening on port " + wanted + " (TCP), aborting.");
    }
    return actual;
  }

  /**
   * Moves the TCP listeners to the configured addresses; connections stay open. On failure the
   * settings return to their old values, and this is called again.
   */
  private @Nullable String relisten(String refusal) {
    closeListeners();
    try {
      listenTcp(false);
      return null;
    } catch (IOException e) {
      closeListeners();
      return refusal;
    }
  }

  /** Stops accepting TCP connections. */
  public synchronized void closeListeners() {
    for (Channel listener : listeners) {
      listener.close().awaitUninterruptibly();
    }
    listeners.clear();
  }

  /** Closes the connections of clients, but not those of other servers, and waits for that. */
  public void cutConnections() {
    for (Session session : backend.context().sessions().all()) {
      if (session.output() instanceof ConnectionOutput connection
          && session.peer() == Session.Peer.CLIENT) {
        connection.close(false);
      }
    }
    loops.forEach(loop -> loop.submit(() -> {}).awaitUninterruptibly());
  }

  /** The TCP port; 0 when there is none. */
  public int port() {
    return port;
  }

  private void listen(
      ListenAddress address, int wantedPort, Consumer<Channel> accept, boolean isOpenElsewhere)
      throws IOException {
    try {
      InetAddress ip =
          NameResolver.await(NameResolver.SYSTEM.resolveOrLastKnown(address.host()), LOOKUP_MILLIS);
      listeners.add(
          bind(
              () -> address.newChannel(transport == Transports.EPOLL),
              new InetSocketAddress(ip, wantedPort),
              accept));
    } catch (IOException e) {
      String message =
          "Could not create server TCP listening socket "
              + address.text()
              + ":"
              + wantedPort
              + ": bind: "
              + OsErrors.reason(e);
      if (address.isOptional() && !(e.getCause() instanceof BindException && isInUse(e))) {
        LOG.debug(message);
        return;
      }
      if (address.isOptional() && isOpenElsewhere && address.isIpv6()) {
        // The port may have been chosen because it is free for IPv4.
        return;
      }
      LOG.warn(message);
      throw new IOException("Failed listening on port " + wantedPort + " (TCP), aborting.", e);
    }
  }

  private static boolean isInUse(IOException e) {
    return OsErrors.reason(e).contains("in use");
  }

  private void listenUnix(Path path) throws IOException {
    int permissions = settings.get(UNIXSOCKETPERM);
    if (permissions != 0 && !PortableFiles.hasModes()) {
      throw UNIXSOCKETPERM.error(
          "unixsocketperm does not work on Windows; restrict the socket's folder instead");
    }
    Files.deleteIfExists(path);
    unixSocket = path;
    boolean isMovable =
        PortableFiles.hasModes() && Bytes.utf8(path.toString()).length <= MOVABLE_SOCKET_PATH_MAX;
    if (permissions == 0 && !isMovable) {
      bindUnix(path);
      return;
    }
    // Netty starts listening as soon as it binds, so create the socket in a private directory and
    // move it once its permissions are set. Netty also deletes the bound path on close, when the
    // final path may belong to another server.
    Path hidden =
        path.resolveSibling(
            "." + Integer.toHexString(ThreadLocalRandom.current().nextInt(1 << 20)));
    PortableFiles.createDirectory(hidden, 0700);
    Path socket = hidden.resolve("s"); // Unix socket paths are limited to about 100 bytes
    try {
      bindUnix(socket);
      if (permissions != 0) {
        PortableFiles.setMode(socket, permissions);
      }
      PortableFiles.rename(socket, path);
    } finally {
      Files.deleteIfExists(socket);
      Files.delete(hidden);
    }
  }

  private void bindUnix(Path path) throws IOException {
    unixListener =
        bind(
            new ReflectiveChannelFactory<>(transport.domainServerChannel()),
            transport.domainAddress(path),
            channel -> accept(channel, false));
  }

  private Channel bind(
      ChannelFactory<ServerChannel> channels, SocketAddress address, Consumer<Channel> accept)
      throws IOException {
    ServerBootstrap bootstrap =
        new ServerBootstrap()
            .group(acceptor, loops)
            .channelFactory(channels)
            .option(ChannelOption.AUTO_READ, isAccepting)
            .handler(
                new ChannelInboundHandlerAdapter() {
                  @Override
                  public void handlerAdded(ChannelHandlerContext ctx) {
                    if (address instanceof InetSocketAddress) {
                      applyKeepAlive(ctx.channel());
                    }
                  }

                  @Override
                  public void channelRead(ChannelHandlerContext ctx, Object accepted) {
                    ctx.fireChannelRead(accepted);
                    backend.backpressure().count(ctx.channel(), (Channel) accepted);
                  }
                })
            .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
            // Allow half-closure, so that a client that shuts down its sending side still gets its
            // replies.
            .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
            .childHandler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    transport.keepAlive(channel, settings.get(TCP_KEEPALIVE));
                    accept.accept(channel);
                  }
                });
    if (address instanceof InetSocketAddress) {
      bootstrap
          .option(ChannelOption.SO_BACKLOG, settings.get(TCP_BACKLOG))
          .option(ChannelOption.SO_REUSEADDR, true); // Netty sets TCP_NODELAY by itself
    }
    ChannelFuture future = bootstrap.bind(address).awaitUninterruptibly();
    if (!future.isSuccess()) {
      throw new IOException(future.cause().getMessage(), future.cause());
    }
    return future.channel();
  }

  private void accept(Channel channel, ModulePort to) {
    BlockingConnection.accept(backend, moduleWorkers.of(channel.eventLoop()), channel, to);
  }

  private void accept(Channel channel, boolean isTls) {
    SessionAddresses addresses =
        Transports.isDomain(channel)
            ? SessionAddresses.unix(requireNonNull(unixSocket))
            : SessionAddresses.of(channel);
    LoopContext context = contextOf(channel.eventLoop());
    // In cluster mode, a connection from this machine's own non-loopback address also counts as
    // local: nodes announce that address, so clients and replicas on the same machine connect
    // through it.
    boolean isLocal =
        addresses.isLoopback()
            || (settings.get(CLUSTER_ENABLED)
                && Addresses.isLocal(channel.remoteAddress(), channel.localAddress()));
    boolean hasTlsPeers = Tls.encryptsPeers(settings);
    Supplier<Session> beginProvisionally =
        () -> {
          Connection connection = Connection.begin(backend, context, channel, addresses);
          channel
              .pipeline()
              .addLast(
                  new ReservedPlaceGate(backend.admission(), connection.session(), hasTlsPeers),
                  connection);
          return connection.session();
        };
    String refusal =
        backend
            .admission()
            .admit(
                addresses.remote(),
                isLocal,
                () ->
                    channel
                        .pipeline()
                        .addLast(Connection.begin(backend, context, channel, addresses)),
                isTls && !hasTlsPeers ? null : beginProvisionally);
    if (refusal == null
        && settings.isReplicationGroup()
        && addresses.isOnPort(settings.get(CLUSTER_PROXY_PORT))) {
      ConnectionRelay.install(backend, requireNonNull(nodeLinks), channel, isTls);
    }
    if (isTls && !backend.tls().accept(channel, Tls.Role.RESP_SERVER, refusal)) {
      channel.close();
    } else if (refusal != null) {
      if (isTls) {
        channel.pipeline().addLast(new CloseOnError());
      }
      refuse(channel, refusal);
    } else if (isTls) {
      TlsMeter.install(channel);
    } else if (settings.get(CLUSTER_ENABLED) && hasTlsPeers) {
      channel.pipeline().addFirst(new TlsDetector(backend.tls(), () -> TlsMeter.install(channel)));
    }
  }

  /**
   * The last Netty handler for a refused client. Closes the connection on errors, which would
   * otherwise be logged.
   */
  private static final class CloseOnError extends ChannelInboundHandlerAdapter {
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      ctx.close();
    }
  }

  /** Periodic work for all clients; runs every second. */
  private void checkClients() {
    try {
      for (Session session : backend.context().sessions().all()) {
        if (session.output() instanceof ConnectionOutput connection
            && !connection.isAccountedFor()
            && connection.pendingBytes() > 0) {
          connection.execute(connection::checkProgress);
        }
      }
      closeIdle();
      backend.context().sessions().sampleBuffers();
      backend.context().clientMemory().updateAll();
      contexts.forEach((loop, context) -> loop.execute(context.worker::forgetValues));
    } catch (RejectedExecutionException e) {
      // The loops have shut down with the server.
    } catch (RuntimeException | AssertionError e) {
      LOG.error("the periodic check of clients failed", e);
    }
  }

  private void ping(EventLoop loop, LoopContext context) {
    if (context.ping.compareAndSet(0, pings.incrementAndGet()) && !loop.isShuttingDown()) {
      loop.execute(() -> context.ping.set(0));
    }
  }

  /**
   * Periodically pings the event loops once the server is listening. Only one thread may call it.
   *
   * @return 0 while any loop responds; otherwise a number that changes when a loop responds again
   */
  public long pingLoops() {
    long now = backend.context().clock().monotonicMillis();
    if (now >= nextPingMillis) {
      nextPingMillis = now + PING_MILLIS;
      contexts.forEach(this::ping);
    }
    LongSummaryStatistics unanswered =
        contexts.values().stream().mapToLong(context -> context.ping.get()).summaryStatistics();
    return unanswered.getMin() == 0 ? 0 : unanswered.getMax();
  }

  /** Closes clients that have been idle for longer than the timeout. */
  private void closeIdle() {
    if (settings.get(TIMEOUT) == 0) {
      return;
    }
    for (Session session : backend.context().sessions().all()) {
      if (isIdle(session)) {
        // Decide on the client's own thread, which may be about to run a command of it.
        session
            .output()
            .execute(
                () -> {
                  if (isIdle(session) && !session.output().isBusy()) {
                    LOG.debug("Closing idle client {}", session.address());
                    session.output().close(false);
                  }
                });
      }
    }
  }

  private boolean isIdle(Session session) {
    long idleMillis = backend.context().clock().millis() - session.activity().lastActiveMillis();
    return settings.get(TIMEOUT) > 0
        && idleMillis > settings.get(TIMEOUT) * 1000L
        && !session.isSuspended()
        && !session.cluster().isRelayed()
        && !session.subscriptions().isSubscribed()
        && !session.modes().isMonitor
        && session.peer() == Session.Peer.CLIENT;
  }

  static void refuse(Channel channel, String error) {
    RespWriter writer = new RespWriter();
    writer.error(error);
    ByteBuf reply = Unpooled.wrappedBuffer(writer.toBytes());
    channel
        .eventLoop()
        .execute(() -> channel.writeAndFlush(reply).addListener(ChannelFutureListener.CLOSE));
  }

  /** Stops accepting connections, closes all of them and stops the event loops. */
  @Override
  public void close() {
    closeListeners();
    if (unixListener != null) {
      unixListener.close().awaitUninterruptibly();
    }
    for (Session session : backend.context().sessions().all()) {
      session.output().close(true);
    }
    acceptor.shutdownGracefully(0, 2, TimeUnit.SECONDS);
    loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
    replicationLoop.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
    acceptor.terminationFuture().awaitUninterruptibly();
    moduleWorkers.retire();
    if (unixSocket != null && !UnixSockets.isInUse(unixSocket)) {
      LOG.info("Removing the unix socket file.");
      unixSocket.toFile().delete();
    }
  }

  /** Connections to the RESP ports of other nodes, on the same event loops. */
  public ForwardingTransport nodeLinks() {
    return requireNonNull(nodeLinks);
  }
}
