package io.hydrion.server.resp;

import io.hydrion.cluster.ForwardedClient;
import io.hydrion.cluster.ForwardingTransport;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.config.Settings;
import io.hydrion.session.ClientOutput;
import io.hydrion.tls.Tls;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Connections to the RESP ports of other nodes, made when first needed. The clients of an event
 * loop share one to each node, so that replies come on the thread that needs them. Thread-safe.
 */
final class NodeLinks implements ForwardingTransport {
  private static final int CONNECT_MILLIS_MAX = 2000;

  /** Serves scripts and clients without a socket: a single loop keeps their commands in order. */
  private final EventLoop otherClientsLoop;

  private final Transports transport;
  private final Settings settings;
  private final Tls tls;
  private final Map<Key, NodeLink> shared = new ConcurrentHashMap<>();

  /** The connections of clients that block or watch keys. */
  private final Map<ClientOutput, Map<Key, NodeLink>> dedicated = new ConcurrentHashMap<>();

  private final Map<NodeLink, Key> open = new ConcurrentHashMap<>();

  private record Key(EventLoop loop, String host, int port, boolean isResp3) {}

  NodeLinks(EventLoopGroup loops, Transports transport, Settings settings, Tls tls) {
    this.tls = tls;
    otherClientsLoop = (EventLoop) loops.iterator().next();
    this.transport = transport;
    this.settings = settings;
  }

  @Override
  public Link link(ForwardedClient caller, NodeInfo to, boolean isDedicated) {
    ClientOutput output = caller.output();
    EventLoop loop = output instanceof Connection client ? client.eventLoop() : otherClientsLoop;
    Key key = new Key(loop, to.host(), to.port(), caller.isResp3());
    Map<Key, NodeLink> links =
        isDedicated ? dedicated.computeIfAbsent(output, o -> new ConcurrentHashMap<>()) : shared;
    NodeLink link = links.get(key);
    if (link == null || link.isClosed()) {
      links.values().removeIf(NodeLink::isClosed);
      link = links.compute(key, (k, old) -> old == null || old.isClosed() ? connect(k) : old);
    }
    return link;
  }

  private NodeLink connect(Key key) {
    NodeLink link = new NodeLink(key.isResp3, settings);
    open.put(link, key);
    new Bootstrap()
        .group(key.loop)
        .channel(transport.channel())
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS_MAX)
        .handler(
            new ChannelInitializer<Channel>() {
              @Override
              protected void initChannel(Channel channel) throws IOException {
                if (Tls.encryptsPeers(settings)) {
                  tls.secure(channel, Tls.Role.NODE_CLIENT);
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

  /** Closes the connections on which commands of a client wait. */
  @Override
  public void forget(ClientOutput output) {
    Map<Key, NodeLink> own = dedicated.remove(output);
    if (own != null) {
      own.values().forEach(NodeLink::close);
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
