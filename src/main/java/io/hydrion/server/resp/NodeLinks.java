package io.hydrion.server.resp;

import io.hydrion.cluster.proxy.ForwardedClient;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.security.tls.Tls;
import io.hydrion.server.Backend;
import io.hydrion.util.io.NameResolver;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.resolver.AddressResolverGroup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Connections to the RESP ports of other nodes, made when first needed. They are on the event loops
 * of their clients, so that replies come on the thread that needs them. Thread-safe.
 */
final class NodeLinks implements ForwardingTransport {
  private static final int CONNECT_MILLIS_MAX = 2000;
  private static final int FAILED_PROBES_MAX = 2;

  /**
   * The event loop that forwards for scripts and for clients without a socket. Using a single loop
   * keeps their commands in order.
   */
  private final EventLoop otherClientsLoop;

  private final Backend backend;
  private final Transports transport;
  private final AddressResolverGroup<?> names = NameResolver.SYSTEM.forNetty(CONNECT_MILLIS_MAX);
  private final Map<Key, LinkPool> pools = new ConcurrentHashMap<>();

  /**
   * The links that carry messages. There is one per node, so that each node receives the messages
   * in order.
   */
  private final Map<Key, NodeLink> forMessages = new ConcurrentHashMap<>();

  /** The connections of clients that block or watch keys. */
  private final Map<ClientOutput, Map<Key, NodeLink>> dedicated = new ConcurrentHashMap<>();

  private final Map<NodeLink, Key> open = new ConcurrentHashMap<>();

  private record Key(EventLoop loop, String id, String host, int port, boolean isResp3) {
    Key(EventLoop loop, Node to, boolean isResp3) {
      this(loop, to.id(), to.info().host(), to.info().port(), isResp3);
    }

    boolean leadsTo(Node node) {
      return id.equals(node.id()) && port == node.info().port() && host.equals(node.info().host());
    }

    String address() {
      return host + ':' + port;
    }
  }

  NodeLinks(Backend backend, EventLoop otherClientsLoop, Transports transport) {
    this.backend = backend;
    this.transport = transport;
    this.otherClientsLoop = otherClientsLoop;
  }

  private EventLoop loop(ClientOutput output) {
    return output instanceof ConnectionOutput client ? client.eventLoop() : otherClientsLoop;
  }

  private Key key(ForwardedClient caller, Node to) {
    return new Key(loop(caller.output()), to, caller.isResp3());
  }

  /** Runs a task on a loop; false if that has shut down with the server. */
  private static boolean runLater(EventLoop loop, Runnable task) {
    try {
      loop.execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  @Override
  public Sender pooled(ForwardedClient client, Node to, boolean isConstantTime) {
    Key key = key(client, to);
    LinkPool pool = pools.computeIfAbsent(key, this::newPool);
    return (caller, epoch, bytes, count, then) -> {
      var commands = new LinkPool.Commands(caller, epoch, bytes, count, isConstantTime, then);
      if (key.loop.inEventLoop()) {
        pool.send(commands);
      } else if (!runLater(key.loop, () -> pool.send(commands))) {
        then.accept(NOT_SENT);
      }
    };
  }

  private LinkPool newPool(Key key) {
    return new LinkPool(
        key.loop, key.address(), () -> connect(key), backend.context().clientMemory());
  }

  @Override
  public Link dedicated(ForwardedClient caller, Node to) {
    return link(
        dedicated.computeIfAbsent(caller.output(), any -> new ConcurrentHashMap<>()),
        key(caller, to));
  }

  @Override
  public Sender forMessages(Node to) {
    return link(forMessages, new Key(otherClientsLoop, to, false));
  }

  @Override
  public Link listen(Node to, Consumer<byte[]> pushes) {
    NodeLink link = connect(new Key(otherClientsLoop, to, true));
    link.setPushes(pushes);
    return link;
  }

  /** A new connection for a {@link ConnectionRelay}. It is closed when the other node fails. */
  NodeLink forRelay(EventLoop loop, Node to) {
    return connect(new Key(loop, to, false));
  }

  private NodeLink link(Map<Key, NodeLink> links, Key key) {
    NodeLink link = links.get(key);
    if (link == null || link.isClosed()) {
      links.values().removeIf(NodeLink::isClosed);
      link = links.compute(key, (k, old) -> old == null || old.isClosed() ? connect(k) : old);
    }
    return link;
  }

  private Bootstrap bootstrap(EventLoop loop) {
    return new Bootstrap()
        .group(loop)
        .channel(transport.channel())
        .resolver(names)
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS_MAX);
  }

  private NodeLink connect(Key key) {
    NodeLink link = new NodeLink(backend, key.id, key.address(), key.isResp3);
    open.put(link, key);
    bootstrap(key.loop)
        .handler(
            new ChannelInitializer<Channel>() {
              @Override
              protected void initChannel(Channel channel) throws IOException {
                if (Tls.encryptsPeers(backend.settings())) {
                  backend.tls().secure(channel, Tls.Role.NODE_CLIENT);
                }
                channel.pipeline().addLast(link);
              }
            })
        .connect(key.host, key.port)
        .addListener(
            (ChannelFutureListener)
                done -> {
                  if (!done.isSuccess()) {
                    link.fail();
                  }
                })
        .channel()
        .closeFuture()
        .addListener(
            closed -> {
              open.remove(link);
            });
    return link;
  }

  @Override
  public void forget(ClientOutput output) {
    Map<Key, NodeLink> own = dedicated.remove(output);
    if (own != null) {
      own.values().forEach(NodeLink::close);
    }
    inPools(output, pool -> pool.forget(output));
  }

  @Override
  public void tellDeparture(ClientOutput output) {
    inPools(output, pool -> pool.tellDeparture(output));
  }

  /** Runs a task for each pool that a client uses, on their event loop. */
  private void inPools(ClientOutput output, Consumer<LinkPool> task) {
    EventLoop loop = loop(output);
    runLater(
        loop,
        () ->
            pools.forEach(
                (key, pool) -> {
                  if (key.loop == loop) {
                    task.accept(pool);
                  }
                }));
  }

  /**
   * A command may take any time, so its reply cannot have a timeout. A new connection can: the
   * other node's operating system accepts it even while that node is busy.
   */
  @Override
  public void probe(Node node) {
    List<NodeLink> silent = new ArrayList<>();
    open.forEach(
        (link, key) -> {
          if (key.id.equals(node.id()) && link.checkSilence()) {
            silent.add(link);
          }
        });
    if (silent.isEmpty() || otherClientsLoop.isShuttingDown()) {
      return;
    }
    ChannelFuture attempt =
        bootstrap(otherClientsLoop)
            .handler(new ChannelInboundHandlerAdapter())
            .connect(node.info().host(), node.info().port());
    attempt.addListener(
        done -> {
          attempt.channel().close();
          int failures = 0;
          for (NodeLink link : silent) {
            failures = Math.max(failures, link.recordProbe(done.isSuccess()));
          }
          if (failures >= FAILED_PROBES_MAX) {
            silent.forEach(NodeLink::close); // they may lead to an earlier port of the node
            disconnect(node);
          }
        });
  }

  @Override
  public void disconnect(Node node) {
    pools.keySet().removeIf(key -> key.leadsTo(node));
    open.forEach(
        (link, key) -> {
          if (key.leadsTo(node)) {
            link.close();
          }
        });
  }
}
