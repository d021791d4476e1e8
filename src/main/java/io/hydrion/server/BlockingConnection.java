package io.hydrion.server;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static io.hydrion.config.Directives.TLS_PORT;
import static java.util.Objects.requireNonNull;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.WorkerPool;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.WorkMemory;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.LogTags;
import io.hydrion.security.tls.Tls;
import io.hydrion.security.tls.TlsPeer;
import io.netty.channel.Channel;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client of a {@link ModulePort}: a socket, and an ordinary session in which the module runs
 * commands for it. The limits on connections, logins and client memory apply as on the other ports.
 *
 * <p>It belongs to the client's virtual thread. Methods that wait throw {@link
 * UncheckedIOException} when the connection has ended.
 */
public final class BlockingConnection {
  private static final Logger LOG = LoggerFactory.getLogger(BlockingConnection.class);

  /** The estimated memory of the thread's stack and of the module's state. */
  private static final int CONNECTION_BYTES = 8 * 1024;

  /** The estimated memory of TLS, including a partly received record. */
  private static final int TLS_BYTES = 48 * 1024;

  /** How long a refused client has to take its error before the connection closes. */
  private static final long LINGER_MILLIS = 2000;

  /** How often a thread repeats an attempt to cancel the command that it waits for. */
  private static final long POLL_MILLIS = 50;

  private final Backend backend;
  private final ServerContext context;
  private final Channel channel;
  private final BlockingSocket socket;
  private final PausableExecutor tasks;
  private final Session session;
  private final Thread thread;
  private final @Nullable String refusal;
  private final AtomicLong reservedBytes = new AtomicLong(CONNECTION_BYTES);

  /** Null if the client has been refused. */
  private @Nullable LocalConnection commands;

  private @Nullable TlsPeer peer;

  private BlockingConnection(Backend backend, Worker worker, Channel channel, ModulePort port) {
    thread = Thread.ofVirtual().name("hydrion-client").unstarted(() -> serve(port));
    this.backend = backend;
    this.channel = channel;
    context = backend.context();
    socket = new BlockingSocket(channel, this::reportMemory, this::leave);
    tasks = new PausableExecutor(channel.eventLoop());
    SessionAddresses from = SessionAddresses.of(channel);
    Output output = new Output();
    Runnable begin =
        () ->
            commands =
                new LocalConnection(
                    backend, worker, tasks, from.remote(), from.local(), from.isLoopback(), output);
    refusal = backend.admission().admit(from.remote(), from.isLoopback(), begin);
    if (commands == null) {
      session = new Session(0, output, from, 0);
      channel.eventLoop().schedule(() -> channel.close(), LINGER_MILLIS, TimeUnit.MILLISECONDS);
    } else {
      session = commands.session();
    }
    session.auth().logout(context.users().defaultUser());
    context.clientMemory().logins().begin(session, refusal == null);
  }

  /**
   * Starts serving a connection that has just been accepted. Call it on the channel's event loop.
   */
  public static void accept(Backend backend, Worker worker, Channel channel, ModulePort port) {
    BlockingConnection connection = new BlockingConnection(backend, worker, channel, port);
    channel.pipeline().addLast(connection.socket);
    connection.thread.start();
  }

  private void serve(ModulePort port) {
    LogTags.swap(session);
    try {
      reportMemory();
      port.handler().accept(this);

    } catch (UncheckedIOException | RejectedExecutionException e) {
      // The client has left or was closed, or the server has shut down.
    } catch (RuntimeException | Error e) {
      LOG.error("Closing a client of the {} port after an internal error", port.protocol(), e);
    } finally {
      end();
    }
  }

  private void leave(Departure how) {
    session.leave(how);
    if (how == Departure.DISCONNECT && commands != null) {
      commands.close();
    }
  }

  private void end() {
    try {
      socket.awaitSent();
    } catch (UncheckedIOException e) {
      // The client has left or was closed.
    }
    context.clientMemory().forget(session);
    try {
      if (commands != null) {
        commands.close();
      }
      channel.eventLoop().execute(channel::close);
    } catch (RejectedExecutionException e) {
      // The event loop has shut down, which also closed the channel.
    }
  }

  /** Lets the server see the unsent bytes, and close the connection. */
  private final class Output extends NoOutput implements LocalConnection.User {
    @Override
    public long pendingBytes() {
      return socket.unsentBytes();
    }

    @Override
    public boolean isBusy() {
      return false;
    }

    @Override
    public void close(boolean gently) {
      closed();
    }

    @Override
    public void closed() {
      channel.close();
    }
  }

  public Session session() {
    return session;
  }

  /** Returns the error for a client that was not admitted and cannot run commands, or else null. */
  public @Nullable String refusal() {
    return refusal;
  }

  // ---- the socket

  /** Reads exactly so many bytes that they fill an array from an offset to its end. */
  public void read(byte[] to, int offset) {
    socket.read(to, offset);
    if (session.isClosing()) {
      throw BlockingSocket.closed();
    }
    session.activity().setActive(context.clock().millis());
  }

  /** Sends bytes, and waits until the kernel has taken them. */
  public void write(byte[] bytes, int offset, int length) {
    socket.send(bytes, offset, length);
    socket.awaitSent();
  }

  /**
   * Like {@link #write}, for an array that will not change. It waits only for the bytes of an
   * earlier call, so a thread that answers one request at a time is not woken for that.
   */
  public void send(byte[] bytes, int offset, int length) {
    socket.send(bytes, offset, length);
  }

  /** Whether clients must use TLS, which is so if the server has a {@code tls-port}. */
  public boolean requiresTls() {
    return backend.settings().get(TLS_PORT) != 0;
  }

  /** Sends a last reply in plaintext, and completes a TLS handshake. */
  public void startTls(byte[] reply) {
    reserve(TLS_BYTES);
    peer =
        socket.startTls(reply, () -> backend.tls().accept(channel, Tls.Role.RESP_SERVER, refusal));
  }

  public boolean isEncrypted() {
    return peer != null;
  }

  // ---- memory

  /**
   * Counts bytes as this client's memory until they are released, or the connection ends.
   *
   * @throws NoMemoryException if work-memory cannot spare them
   */
  public void reserve(long bytes) {
    if (bytes >= WorkMemory.LARGE_BYTES && bytes > context.budget().work().available()) {
      throw NoMemoryException.forWork(bytes);
    }
    count(bytes);
    if (session.isCutOff()) {
      throw BlockingSocket.closed();
    }
  }

  public void release(long bytes) {
    count(-bytes);
  }

  /** Like {@link #reserve}, for memory that is allocated already. The amount may be negative. */
  public void count(long bytes) {
    reservedBytes.addAndGet(bytes);
    reportMemory();
  }

  /** Begins a step whose reservations end together. */
  public Scope newScope() {
    return new Scope();
  }

  /** The memory of one step, such as a statement. */
  public final class Scope implements AutoCloseable {
    private long bytes;

    private Scope() {}

    /**
     * Reserves more bytes, like {@link BlockingConnection#reserve}, or releases them if the amount
     * is negative.
     */
    public void add(long more) {
      reserve(more);
      bytes += more;
    }

    public long bytes() {
      return bytes;
    }

    @Override
    public void close() {
      release(bytes);
    }
  }

  private void reportMemory() {
    session.buffers().queryCapacity = reservedBytes.get() + socket.unreadBytes();
    context.clientMemory().update(session);
  }

  // ---- commands

  /**
   * Logs the client in if its certificate names this user.
   *
   * @param name has one character for each byte
   */
  public boolean logInByCertificate(String name) {
    if (peer == null || !peer.userNames().contains(name)) {
      return false;
    }
    User user = context.users().loginByCertificate(List.of(name), session.address());
    if (user == null) {
      context.logins().failedByCertificate(session.actor(), List.of(name));
      return false;
    }
    session.auth().login(user);
    context.logins().succeeded(session.actor(), "certificate");
    return true;
  }

  /**
   * Runs a command in the client's session, and waits until its reply may be sent.
   *
   * @param request the command in RESP
   * @param cancelIfAsked runs when the wait begins and after {@link #wake}. While it returns true,
   *     it runs 20 times a second.
   * @return the reply in RESP2
   */
  public OwnedBytes call(RespWriter request, BooleanSupplier cancelIfAsked) {
    session.limitBulkLength(backend.settings().get(PROTO_MAX_BULK_LEN));
    CompletableFuture<OwnedBytes> reply = begin(requireNonNull(commands), request);
    if (!reply.isDone()) {
      reply.whenComplete((bytes, failure) -> wake());
    }
    while (!reply.isDone() && !thread.isInterrupted()) {
      // A timeout would wake the scheduler's timer thread for each command.
      if (cancelIfAsked.getAsBoolean()) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
      } else {
        LockSupport.park();
      }
    }
    return BlockingSocket.await(reply);
  }

  /**
   * Begins a command on this thread, since most take less time than two hand-offs to the event loop
   * and back. One that has to wait continues there.
   */
  private CompletableFuture<OwnedBytes> begin(LocalConnection to, RespWriter request) {
    if (!tasks.tryPause()) {
      return to.call(request.bytes(), request.length());
    }
    WorkerPool workers = backend.dispatcher().workers();
    Worker worker = workers.take();
    try {
      return to.callHere(request.bytes(), request.length(), worker);
    } finally {
      workers.release(worker);
      tasks.resume();
    }
  }

  /** Makes a waiting {@link #call} check whether it is cancelled. Any thread may call this. */
  public void wake() {
    LockSupport.unpark(thread);
  }
}
