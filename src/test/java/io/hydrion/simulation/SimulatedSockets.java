package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedProcess.current;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.execution.Worker;
import io.hydrion.server.Backend;
import io.hydrion.server.LocalConnection;
import io.hydrion.server.ModulePort;
import io.hydrion.server.resp.RespServer;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.ClosingEventLoopGroup;
import io.hydrion.util.io.Network;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.local.LocalIoHandler;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The simulated ports and connections of a process: the cluster bus, the RESP port and replication
 * links.
 */
public final class SimulatedSockets {
  static final int PORT = 6379;

  /** The index of the event loop that serves the replicas and half of the clients. */
  static final int REPLICAS_LOOP = 0;

  private final SimulatedProcess process;
  private final Map<Kind, ClusterBus.PeerService> services = new EnumMap<>(Kind.class);
  private final Map<String, BusConnection> connections = new HashMap<>();
  private final Executor busLoop;
  private final List<Executor> ioLoops;
  private final List<Worker> workers = new ArrayList<>();
  private int busPort;
  private String id = "";
  private @Nullable Backend backend;

  SimulatedSockets(SimulatedProcess process) {
    this.process = process;
    busLoop = process.newLoop();
    ioLoops = List.of(process.newLoop(), process.newLoop());
  }

  /**
   * Creates placeholder Netty event loops without selectors. They never get a task, so their
   * threads never start.
   */
  @Replaces(ClosingEventLoopGroup.class)
  public static ClosingEventLoopGroup construct(
      int count, ThreadFactory threads, IoHandlerFactory handlers) {
    return new ClosingEventLoopGroup(1, threads, LocalIoHandler.newFactory());
  }

  // ---- the cluster bus

  @Replaces(ClusterBus.class)
  public static void listen(ClusterBus bus, List<String> hosts, int port) {
    current().sockets.busPort = port;
    current().sockets.id = bus.id();
  }

  @Replaces(ClusterBus.class)
  public static int port(ClusterBus bus) {
    return current().sockets.busPort;
  }

  @Replaces(ClusterBus.class)
  public static void servePeers(ClusterBus bus, Kind kind, ClusterBus.PeerService service) {
    current().sockets.services.put(kind, service);
  }

  @Replaces(ClusterBus.class)
  public static void close(ClusterBus bus) {
    current().sockets.services.clear();
  }

  @Replaces(ClusterBus.class)
  public static void sendOneWay(ClusterBus bus, String address, Kind kind, byte[] body) {
    if (kind != Kind.GOSSIP || !current().host.dropsGossip) {
      var _ = current().sockets.busTo(address).ask(kind, body);
    }
  }

  @Replaces(ClusterBus.class)
  public static CompletableFuture<byte[]> ask(
      ClusterBus bus, String address, Kind kind, byte[] body, long timeoutMillis) {
    return SimulatedJdk.orTimeout(
        current().sockets.busTo(address).ask(kind, body), timeoutMillis, TimeUnit.MILLISECONDS);
  }

  private BusConnection busTo(String address) {
    return connections.computeIfAbsent(address, BusConnection::new);
  }

  /** A simulated connection to the process that is currently running on a host. */
  private class Connection {
    final Host host;
    final @Nullable SimulatedProcess server;
    final Host.Pipe out;
    final Host.Pipe in;

    Connection(String ip) {
      host = requireNonNull(process.host.find(ip), ip);
      server = host.process != null && host.process.isAlive() ? host.process : null;
      out = process.host.pipeTo(host);
      in = host.pipeTo(process.host);
    }

    /** Registers a callback that is delivered when the server exits or refuses the connection. */
    final void onEnd(Runnable arrival) {
      if (server == null) {
        out.send(() -> in.send(arrival));
      } else {
        server.onExit(() -> in.send(arrival));
      }
    }
  }

  private final class BusConnection extends Connection {
    private final String recipient;
    private final Set<CompletableFuture<byte[]>> unanswered = new LinkedHashSet<>();

    BusConnection(String address) {
      super(address.substring(address.indexOf('@') + 1, address.indexOf(':')));
      recipient = address.substring(0, Math.max(0, address.indexOf('@')));
      onEnd(() -> busLoop.execute(() -> end(address)));
    }

    private void end(String address) {
      connections.remove(address);
      unanswered.forEach(each -> each.completeExceptionally(new IOException("lost " + address)));
    }

    CompletableFuture<byte[]> ask(Kind kind, byte[] body) {
      CompletableFuture<byte[]> answer = new CompletableFuture<>();
      unanswered.add(answer);
      if (server != null) {
        SimulatedSockets other = server.sockets;
        out.send(
            () ->
                other.busLoop.execute(
                    () -> reply(other.answer(id, recipient, kind, body), answer)));
      }
      return answer;
    }

    private void reply(CompletableFuture<byte[]> from, CompletableFuture<byte[]> to) {
      var _ =
          from.whenComplete(
              (body, failure) -> in.send(() -> busLoop.execute(() -> complete(to, body, failure))));
    }

    private void complete(
        CompletableFuture<byte[]> answer, byte[] body, @Nullable Throwable failure) {
      unanswered.remove(answer);
      if (failure == null) {
        answer.complete(body);
      } else {
        answer.completeExceptionally(new IOException(failure.toString()));
      }
    }
  }

  private CompletableFuture<byte[]> answer(
      String sender, String recipient, Kind kind, byte[] question) {
    ClusterBus.PeerService service = id.startsWith(recipient) ? services.get(kind) : null;
    return service == null
        ? CompletableFuture.failedFuture(new IOException(ClusterBus.STARTING))
        : service.answer(sender, question);
  }

  // ---- the RESP port

  @Replaces(RespServer.class)
  public static RespServer construct(Backend backend, String threadName, int localThreads) {
    current().sockets.backend = backend;
    current().sockets.ioLoops.forEach(loop -> current().sockets.workers.add(backend.newWorker()));
    return new RespServer(backend, threadName, localThreads);
  }

  @Replaces(RespServer.class)
  public static void listen(RespServer server, List<ModulePort> ofModules) {}

  @Replaces(RespServer.class)
  public static void close(RespServer server) {
    current().sockets.backend = null;
  }

  /** The server of this process; null before it listens, and after it has closed its port. */
  @Nullable Backend backend() {
    return backend;
  }

  Executor loop(int index) {
    return ioLoops.get(index);
  }

  /** Keeps an event loop busy, as a slow command does. */
  void blockLoop(int index, long nanos) {
    ioLoops.get(index).execute(() -> process.await(() -> false, nanos, nanos));
  }

  /** Accepts a client connection on the given event loop. Returns null if the port is closed. */
  @Nullable LocalConnection accept(int index, LocalConnection.User user) {
    if (backend == null) {
      return null;
    }
    Executor loop = task -> ioLoops.get(index).execute(() -> runIfOpen(task));
    String local = process.host.ip + ':' + PORT;
    // As behind NAT, the source address tells nothing about the node.
    return new LocalConnection(backend, workers.get(index), loop, "10.9.9.9:1", local, true, user);
  }

  private void runIfOpen(Runnable task) {
    if (backend != null) {
      task.run();
    }
  }

  @Replaces(Network.class)
  public static Network.Link connect(Network network, String ip, int port, int timeoutMillis)
      throws IOException {
    Link link = current().sockets.new Link(ip, timeoutMillis);
    link.open();
    return link;
  }

  /**
   * A simulated RESP connection. The thread that opened it is the client, and the server writes its
   * replies to it.
   */
  private final class Link extends Connection implements Network.Link, LocalConnection.User {
    private final Thread reader = Thread.currentThread();
    private final Deque<ByteBuffer> received = new ArrayDeque<>();
    private @Nullable LocalConnection accepted;
    private int timeoutMillis;
    private boolean isOpen;
    private boolean hasEnded;
    private boolean isClosed;

    Link(String ip, int timeoutMillis) {
      super(ip);
      this.timeoutMillis = timeoutMillis;
    }

    void open() throws IOException {
      onEnd(() -> wake(() -> hasEnded = true));
      process.onExit(this::close);
      onServer(
          () -> {
            accepted = current().sockets.accept(REPLICAS_LOOP, this);
            in.send(() -> wake(accepted == null ? () -> hasEnded = true : () -> isOpen = true));
          });
      await(() -> isOpen);
      if (!isOpen) {
        throw new ConnectException("Connection refused");
      }
    }

    private void onServer(Runnable task) {
      if (server != null) {
        Executor loop = server.sockets.ioLoops.get(REPLICAS_LOOP);
        out.send(() -> loop.execute(task));
      }
    }

    private void wake(Runnable change) {
      change.run();
      LockSupport.unpark(reader);
    }

    private void await(BooleanSupplier condition) throws IOException {
      if (!process.await(
          () -> isClosed || hasEnded || condition.getAsBoolean(),
          Long.MAX_VALUE,
          timeoutMillis * MILLI)) {
        throw new SocketTimeoutException("Read timed out");
      } else if (isClosed) {
        throw new IOException("Socket closed");
      }
    }

    @Override
    public void write(byte[] a, int off, int len) {
      byte[] commands = Bytes.copy(a, off, len);
      onServer(
          () -> {
            var _ = requireNonNull(accepted).call(commands).thenAccept(this::send);
          });
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      await(() -> !received.isEmpty());
      ByteBuffer next = received.peek();
      if (next == null) {
        return -1;
      }
      int n = Math.min(len, next.remaining());
      if (!next.get(into, off, n).hasRemaining()) {
        received.remove();
      }
      return n;
    }

    @Override
    public void setReadTimeout(int millis) {
      timeoutMillis = millis;
    }

    @Override
    public SocketAddress localAddress() {
      return new InetSocketAddress(process.host.ip, 1);
    }

    @Override
    public SocketAddress remoteAddress() {
      return new InetSocketAddress(host.ip, PORT);
    }

    @Override
    public void close() {
      if (!isClosed) {
        wake(() -> isClosed = true);
        onServer(this::closed);
      }
    }

    @Override
    public void send(byte[] bytes) {
      if (bytes.length > 0) {
        in.send(() -> wake(() -> received.add(ByteBuffer.wrap(bytes))));
      }
    }

    @Override
    public void closed() {
      in.send(() -> wake(() -> hasEnded = true));
      if (accepted != null) {
        accepted.close();
      }
    }
  }
}
