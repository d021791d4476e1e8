package io.hydrion.server;

import io.hydrion.cluster.Caller;
import io.hydrion.cluster.Courier;
import io.hydrion.cluster.NodeInfo;
import io.hydrion.config.Settings;
import io.hydrion.session.Outlet;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Connections to the RESP ports of other nodes, made when first needed. The clients of an event
 * loop share one to each node, so that replies come on the thread that needs them. Thread-safe.
 */
final class NodeLinks implements Courier {
  private static final int CONNECT_MILLIS_MAX = 2000;

  private final EventLoopGroup loops;
  private final Transports transport;
  private final Settings settings;
  private final Map<Key, NodeLink> shared = new ConcurrentHashMap<>();

  /** The connections of clients whose commands may wait for long. */
  private final Map<Outlet, Set<NodeLink>> alone = new ConcurrentHashMap<>();

  private final Map<NodeLink, Key> open = new ConcurrentHashMap<>();

  private record Key(EventLoop loop, String host, int port, boolean isResp3) {}

  NodeLinks(EventLoopGroup loops, Transports transport, Settings settings) {
    this.loops = loops;
    this.transport = transport;
    this.settings = settings;
  }

  @Override
  public void send(
      Caller caller,
      NodeInfo to,
      boolean isAlone,
      byte[] commands,
      int count,
      Consumer<byte @Nullable []> then) {
    Outlet outlet = caller.outlet();
    EventLoop loop = outlet instanceof Connection client ? client.eventLoop() : loops.next();
    Key key = new Key(loop, to.host(), to.port(), caller.isResp3());
    if (isAlone) {
      NodeLink link = connect(key);
      Set<NodeLink> own = alone.computeIfAbsent(outlet, o -> ConcurrentHashMap.newKeySet());
      own.add(link);
      link.send(
          caller,
          commands,
          count,
          reply -> {
            own.remove(link);
            link.close();
            then.accept(reply);
          });
    } else {
      NodeLink link = shared.get(key);
      if (link == null || link.isClosed()) {
        shared.values().removeIf(NodeLink::isClosed);
        link = shared.compute(key, (k, old) -> old == null || old.isClosed() ? connect(k) : old);
      }
      link.send(caller, commands, count, then);
    }
  }

  private NodeLink connect(Key key) {
    NodeLink link = new NodeLink(key.isResp3, settings);
    open.put(link, key);
    new Bootstrap()
        .group(key.loop)
        .channel(transport.channel())
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS_MAX)
        .handler(link)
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

  /** Closes the connections on which commands of a client wait. */
  @Override
  public void forget(Outlet outlet) {
    Set<NodeLink> own = alone.remove(outlet);
    if (own != null) {
      own.forEach(NodeLink::close);
    }
  }

  @Override
  public void disconnect(NodeInfo node) {
    open.forEach(
        (link, key) -> {
          if (key.port == node.port() && key.host.equals(node.host())) {
            link.close();
          }
        });
  }
}
