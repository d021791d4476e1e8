package io.hydrion.server.http;

import static io.hydrion.config.Directives.HTTP_TIMEOUT;
import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.RequestIds;
import io.hydrion.security.tls.Tls;
import io.hydrion.security.tls.TlsPeer;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.server.LoopWorkers;
import io.hydrion.server.vertx.HalfClosedEpoll;
import io.hydrion.server.vertx.VertxInternals;
import io.hydrion.util.ThreadConfinement;
import io.hydrion.util.io.Addresses;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.ChannelOutputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.vertx.core.Handler;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The TCP connection of an HTTP client, from the moment it is accepted: the sessions that run its
 * commands, and the time it may take to send a request. Belongs to its event loop.
 */
public final class HttpClientConnection extends ChannelDuplexHandler {
  /*
   * A connection counts as a client, so it has a session from the start. HTTP/2 requests run
   * concurrently; each that finds no idle session gets another one. Requests must not affect each
   * other, so a session is reset after each one.
   */
  /** How long a refused client may keep sending before its connection is closed. */
  private static final long LINGER_MILLIS = 2000;

  /** How often to check whether a half-closed client has been sent its responses. */
  private static final long ANSWER_CHECK_MILLIS = 10;

  /** How long the additional sessions of concurrent requests are kept for later ones. */
  private static final long SPARE_MILLIS = 500;

  private final Backend backend;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final LoopWorkers workers;

  /** The open connections of the HTTP port. Closed connections are removed automatically. */
  private final Set<Channel> sockets;

  private final Deque<LocalConnection> idle = new ArrayDeque<>();
  private final Set<LocalConnection> busy = new HashSet<>();
  private @Nullable ChannelHandlerContext context;
  private @Nullable Channel channel;
  private @Nullable Worker worker;
  private @Nullable SessionAddresses addresses;
  private @Nullable InetAddress ip;
  private @Nullable ConnectionMemory memory;
  private @Nullable String refusal;
  private List<String> certifiedNames = List.of();
  private String name = "";
  private boolean isRefused;
  private boolean hasEndedInput;
  private boolean isClosingSpares;
  private int requests;
  private volatile boolean hasRequests;

  /** The number of requests started on this connection. */
  private long begun;

  private @Nullable Future<?> timeoutCheck;

  /** Resumes the request that is deferred until the client has read the earlier responses. */
  private @Nullable Runnable deferred;

  /** Whether responses may keep streaming until the client disconnects. */
  private boolean isEndless;

  /** When the server began waiting for input from the client; 0 if it is not waiting. */
  private long waitingSinceNanos;

  /** A fingerprint of the credentials that this connection last logged in with. */
  long loginFingerprint;

  /** Whether a request waits for the back-off after failed logins. */
  boolean isLoginWaiting;

  HttpClientConnection(Backend backend, LoopWorkers workers, Set<Channel> sockets) {
    this.sockets = sockets;
    this.backend = backend;
    this.workers = workers;
  }

  /** The connection that a request arrived on. */
  public static HttpClientConnection of(HttpServerRequest request) {
    return of(request.connection());
  }

  static HttpClientConnection of(HttpConnection connection) {
    return requireNonNull(VertxInternals.pipeline(connection).get(HttpClientConnection.class));
  }

  // ---- the TCP connection

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    context = ctx;
    channel = ctx.channel();
    sockets.add(channel);
    channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    worker = workers.of(ctx.channel().eventLoop());
    addresses = SessionAddresses.of(ctx.channel());
    ip = Addresses.ip(addresses.remote());
    refusal = admit();
    long id = idle.isEmpty() ? 0 : idle.getFirst().session().id();
    memory = new ConnectionMemory(backend, ctx, addresses, id, refusal == null);
    memory.report();
    // Close a refused connection after a short delay. It does not count towards maxclients, so such
    // connections could otherwise pile up.
    if (refusal != null) {
      ctx.executor().schedule(() -> ctx.close(), LINGER_MILLIS, TimeUnit.MILLISECONDS);
    }
    if (backend.tls().encryptsHttp()
        && !backend.tls().accept(ctx.channel(), Tls.Role.HTTP_SERVER, refusal)) {
      isRefused = true;
      ctx.close();
      return;
    }
    if (ctx.pipeline().get(SslHandler.class) != null) {
      memory().countTls();
    }
    waitingSinceNanos = System.nanoTime();
    checkLater(ctx, timeoutNanos());
    ctx.fireChannelActive();
  }

  /** The names of users in the client's certificate. */
  List<String> certifiedNames() {
    return certifiedNames;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (refusal == null && !isRefused) {
      memory().install();
      ctx.fireChannelRead(message);
      return;
    }
    ReferenceCountUtil.release(message);
    if (!isRefused) {
      isRefused = true;
      byte[] response = HttpErrors.closing(String.valueOf(refusal));
      ctx.writeAndFlush(Unpooled.wrappedBuffer(response)).addListener(any -> ctx.channel().close());
    }
  }

  /** Ignores what the client still sends: it gets an error, and then the connection closes. */
  void refuse() {
    isRefused = true;
  }

  /**
   * Delays closing a refused connection. Closing with unread input causes a TCP reset, and the
   * client might never see the error.
   */
  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    if (isRefused && ctx.channel() instanceof SocketChannel socket && !socket.isOutputShutdown()) {
      socket.shutdownOutput();
      ctx.executor().schedule(() -> ctx.close(promise), LINGER_MILLIS, TimeUnit.MILLISECONDS);
    } else {
      ctx.close(promise);
    }
  }

  /** A half-closed client still gets its responses. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownEvent.INSTANCE) {
      hasEndedInput = true;
      HalfClosedEpoll.keepRegistered(ctx.channel());
      List.copyOf(busy).forEach(each -> each.session().leave(Departure.END_OF_INPUT));
      closeWhenAnswered(ctx, -1);
    } else if (event == ChannelOutputShutdownEvent.INSTANCE && !isRefused) {
      // Netty shuts down the output when a socket write fails, so close the whole connection.
      ctx.close();
    } else if (event instanceof TlsPeer peer) {
      certifiedNames = peer.userNames();
    } else {
      ctx.fireUserEventTriggered(event);
    }
  }

  /**
   * Closes the connection once all received requests are answered. There is no way to tell whether
   * a half-closed client is still reading, so the connection is not kept open for endless responses
   * or incomplete requests.
   *
   * @param begunBefore {@link #begun} at the last check if the connection was idle then, else -1;
   *     it also looks idle for a moment between two pipelined requests
   */
  private void closeWhenAnswered(ChannelHandlerContext ctx, long begunBefore) {
    boolean isIdle =
        deferred == null && ctx.channel().isWritable() && (requests == 0 || waitingSinceNanos != 0);
    if (isEndless) {
      ctx.close();
    } else if (isIdle && begun == begunBefore) {
      ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(sent -> ctx.channel().close());
    } else if (ctx.channel().isActive()) {
      long seen = isIdle ? begun : -1;
      ctx.executor()
          .schedule(() -> closeWhenAnswered(ctx, seen), ANSWER_CHECK_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    idle.forEach(LocalConnection::close);
    idle.clear();
    busy.forEach(LocalConnection::close);
    busy.clear();
    deferred = null;
    if (timeoutCheck != null) {
      timeoutCheck.cancel(false);
    }
    if (memory != null) {
      memory.closeReaders();
      executeLater(
          memory::release); // after the tasks that close the sessions, and free their calls
    }
    ctx.fireChannelInactive();
  }

  boolean isSameMachine() {
    return requireNonNull(addresses).isSameMachine();
  }

  ConnectionMemory memory() {
    return requireNonNull(memory);
  }

  /** A broken connection is just closed: Vert.x would log an error for each pipelined request. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof IOException || cause instanceof UncheckedIOException) {
      ctx.close();
    } else {
      ctx.fireExceptionCaught(cause);
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    ctx.fireChannelWritabilityChanged();
    if (deferred != null && ctx.channel().isWritable()) {
      ctx.executor().execute(this::serveDeferred);
    }
  }

  private void serveDeferred() {
    if (deferred != null) {
      deferred.run();
    }
  }

  /** Restarts the timeout while HTTP/2 is still transmitting a response that has been ended. */
  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (requests == 0 && memory != null && memory.hasOpenStreams()) {
      waitingSinceNanos = System.nanoTime();
    }
    if (memory != null && message instanceof ByteBuf bytes) {
      memory.sent(bytes.readableBytes());
    }
    ctx.write(message, promise);
  }

  /** Closes the connection when the client keeps the server waiting for too long. */
  private void check(ChannelHandlerContext ctx) {
    if (!ctx.channel().isActive()) {
      return;
    }
    long timeout = timeoutNanos();
    long waited = waitingSinceNanos == 0 ? 0 : System.nanoTime() - waitingSinceNanos;
    if (waited >= timeout) {
      ctx.close();
    } else {
      checkLater(ctx, timeout - waited);
    }
  }

  private void checkLater(ChannelHandlerContext ctx, long nanos) {
    timeoutCheck = ctx.executor().schedule(() -> check(ctx), nanos, TimeUnit.NANOSECONDS);
  }

  private long timeoutNanos() {
    int seconds = backend.settings().get(HTTP_TIMEOUT);
    return TimeUnit.SECONDS.toNanos(seconds == 0 ? Integer.MAX_VALUE : seconds);
  }

  // ---- requests

  /**
   * Serves a request once the client has read the earlier responses, so that pipelined responses
   * cannot pile up. HTTP/2 limits the number of requests itself.
   */
  void serve(HttpServerRequest request, Handler<HttpServerRequest> router) {
    assert confinement.holds();
    Channel socket = requireNonNull(channel);
    if (memory().isCutOff()) {
      return;
    }
    if (socket.isWritable() || request.version() == HttpVersion.HTTP_2) {
      memory().serving(request);
      router.handle(request);
      return;
    }
    request.pause();
    deferred =
        () -> {
          deferred = null;
          serve(request, router);
          resume(request);
        };
  }

  /**
   * Resumes a request that was paused before its route, unless it waits for something else now:
   * Vert.x drops the chunks of a body that has no reader yet.
   */
  void resume(HttpServerRequest request) {
    if (deferred == null && !isLoginWaiting) {
      request.resume();
    }
  }

  /** Records the start of a request. Must be paired with {@link #end}. */
  void begin(HttpVersion version) {
    assert confinement.holds();
    requests++;
    begun++;
    hasRequests = true;
    waitingSinceNanos = 0;
    // Treat the end of TCP input as a disconnect for HTTP/2: a client that still wants responses
    // half-closes its HTTP/2 streams, not the connection.
    isEndless |= version == HttpVersion.HTTP_2;
  }

  /** Records that the response keeps streaming until the client disconnects. */
  public void expectNoEnd() {
    isEndless = true;
  }

  /** Restarts the timeout for receiving more of the request body. */
  void awaitBody() {
    waitingSinceNanos = System.nanoTime();
  }

  void setReading(boolean value) {
    if (channel instanceof SocketChannel socket && socket.isActive() && !socket.isInputShutdown()) {
      socket.config().setAutoRead(value);
    }
  }

  /** Stops the input timeout once the request body is complete. */
  void bodyReceived() {
    waitingSinceNanos = 0;
  }

  /** Records that a request has been answered or abandoned. */
  void end(HttpServerRequest request) {
    assert confinement.holds();
    if (--requests == 0) {
      memory().idle(request);
      hasRequests = false;
      waitingSinceNanos = System.nanoTime();
    } else if (request.version() == HttpVersion.HTTP_2) {
      bodyReceived(); // its body may be incomplete, but the other requests must not time out
    }
  }

  /** Runs a task on the connection's event loop, immediately if the caller is on that loop. */
  public void execute(Runnable step) {
    EventLoop loop = requireNonNull(channel).eventLoop();
    if (loop.inEventLoop()) {
      step.run();
    } else {
      loop.execute(step);
    }
  }

  /** Like {@link #execute}, but always queues the task instead of running it inline. */
  public void executeLater(Runnable step) {
    try {
      requireNonNull(channel).eventLoop().execute(step);
    } catch (RejectedExecutionException e) {
      // The event loop rejected the task because the server has shut down, which also closed this
      // connection.
    }
  }

  // ---- sessions

  /** The client's address, as CLIENT LIST shows it. */
  public String address() {
    return requireNonNull(addresses).remote();
  }

  /** Sets the client's name in CLIENT LIST. Requests that are running keep the name they had. */
  public void setName(String value) {
    if (!name.equals(value)) {
      name = value;
      idle.forEach(this::applyName);
    }
  }

  private void applyName(LocalConnection session) {
    session.session().labels().setName(name);
  }

  /** The client's IP address. */
  @Nullable InetAddress ip() {
    return ip;
  }

  /**
   * Returns the client's identity for logging, with the id of the session that will run its next
   * request.
   */
  Actor actor(@Nullable String user, @Nullable RequestIds ids) {
    LocalConnection session = idle.peek();
    long id = session == null ? 0 : session.session().id();
    return new Actor(id, requireNonNull(addresses).remote(), ip, user, ids);
  }

  /**
   * Acquires a session for one request.
   *
   * @throws HttpException if a new session is needed and the server admits no more clients
   */
  LocalConnection acquire() {
    if (idle.isEmpty()) {
      requireAdmitted(admit());
    }
    LocalConnection session = idle.remove();
    if (hasEndedInput) {
      session.session().leave(Departure.END_OF_INPUT);
    }
    busy.add(session);
    return session;
  }

  private static void requireAdmitted(@Nullable String refusal) {
    if (refusal != null) {
      throw new HttpException(HttpErrors.statusOfRefusal(refusal), refusal);
    }
  }

  /** Releases a session obtained from {@link #acquire}. */
  void release(LocalConnection session, boolean isReusable) {
    assert confinement.holds();
    if (!busy.remove(session)) {
      return; // the session was already closed with the connection
    }
    if (isReusable && isOrdinary(session.session()) && requireNonNull(channel).isActive()) {
      backend.clients().reset(session.session());
      session.session().labels().setLibraryName("");
      session.session().labels().setLibraryVersion("");
      session.session().activity().setActive(backend.clock().millis()); // it may run no command
      applyName(session);
      idle.push(session);
      closeSparesLater();
    } else {
      // Closing takes effect later, but the session must not count beside the one that replaces it.
      // One that waits counts until its command has ended.
      if (!session.session().isSuspended()) {
        backend.context().sessions().remove(session.session());
      }
      session.close();
      if (idle.isEmpty() && busy.isEmpty() && requireNonNull(channel).isActive()) {
        // Replace the connection's last session, so that the open connection still counts towards
        // maxclients.
        idle.push(newSession());
      }
    }
  }

  private static boolean isOrdinary(Session session) {
    return session.isRunnable()
        && session.isAuthenticated()
        && session.peer() == Session.Peer.CLIENT;
  }

  /** Spare sessions count towards maxclients, and their idle timeout would close the connection. */
  private void closeSparesLater() {
    if (idle.size() > 1 && !isClosingSpares) {
      isClosingSpares = true;
      requireNonNull(context)
          .executor()
          .schedule(this::closeSpares, SPARE_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  private void closeSpares() {
    isClosingSpares = false;
    while (idle.size() > 1) {
      idle.removeLast().close();
    }
  }

  private @Nullable String admit() {
    return admit(() -> idle.add(newSession()));
  }

  private @Nullable String admit(Runnable begin) {
    SessionAddresses from = requireNonNull(addresses);
    return backend.admission().admit(from.remote(), from.isLoopback(), begin);
  }

  /**
   * Opens a session for streaming messages to the client. The caller must close it.
   *
   * @throws HttpException if the server admits no more clients
   */
  public LocalConnection open(LocalConnection.User user) {
    LocalConnection[] session = new LocalConnection[1];
    requireAdmitted(admit(() -> session[0] = newSession(user)));
    return session[0];
  }

  private LocalConnection newSession() {
    return newSession(new Owner());
  }

  private LocalConnection newSession(LocalConnection.User user) {
    SessionAddresses from = requireNonNull(addresses);
    LocalConnection session =
        new LocalConnection(
            backend,
            requireNonNull(worker),
            requireNonNull(channel).eventLoop(),
            from.remote(),
            from.local(),
            from.isLoopback(),
            user);
    session.session().memory().isHttp = true;
    applyName(session);
    return session;
  }

  /** This connection as the owner of its sessions. */
  private final class Owner implements LocalConnection.User {
    @Override
    public boolean isBusy() {
      return hasRequests;
    }

    @Override
    public boolean isCutOff() {
      return memory != null && memory.isCutOff();
    }

    /** Discards pushed messages, which a plain HTTP response cannot carry. */
    @Override
    public void send(byte[] messages) {}

    /** Keeps the connection: a request was cancelled, and the others need their responses. */
    @Override
    public void closedAgain() {}

    @Override
    public void closed() {
      HttpClientConnection.this.closed();
    }
  }

  /** Closes the connection at once: Vert.x would first send what the client may never read. */
  public void closed() {
    requireNonNull(context).close();
  }
}
