package io.hydrion.server.resp;

import io.hydrion.cluster.ReplicationGroup;
import io.hydrion.cluster.proxy.ForwardedClient;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.tls.TlsPeer;
import io.hydrion.server.Backend;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Relays a client of a replication group's proxy port to the primary, waiting until there is a
 * primary. If this node is the primary, the relay leaves the client to its {@link Connection}.
 * Otherwise it copies bytes in both directions without parsing them, until either side closes.
 * Confined to the connection's event loop.
 */
final class ConnectionRelay extends ChannelInboundHandlerAdapter {
  /*
   * This node logs in at the primary, and hands the connection over to the client. The primary then
   * applies its logins, limits and timeouts as if the client had come directly. The client's
   * session on this node only accounts for the connection and its buffers, and RelayedLogin tells
   * it when the client has logged in. The buffers are bounded by backpressure: one side is not read
   * while the other cannot be written.
   */

  /**
   * The error from a node that is no longer the primary, or does not yet know that it has become
   * the primary.
   */
  static final String NOT_PRIMARY = "TRYAGAIN This node does not serve as the primary";

  private static final long POLL_MILLIS = 20;
  private static final int EARLY_READS_MAX = 8;
  private static final int EARLY_BYTES_MAX = 4096;

  private final Backend backend;
  private final NodeLinks links;
  private final Channel client;
  private final Session session;

  /**
   * Input that the client sent before it was connected to the primary. Reading goes on for a few
   * short reads, since otherwise NIO would not notice that the client has given up.
   */
  private final List<ByteBuf> early = new ArrayList<>();

  private List<String> userNames = List.of();
  private @Nullable BooleanSupplier wait;

  /** The link that is currently logging in to the primary, and that node's id. */
  private @Nullable NodeLink login;

  private String loginNode = "";
  private @Nullable Channel primary;

  private ConnectionRelay(Backend backend, NodeLinks links, Channel client, Session session) {
    this.backend = backend;
    this.links = links;
    this.client = client;
    this.session = session;
  }

  /**
   * Inserts a relay before the {@link Connection} in a channel's pipeline. With TLS, relaying
   * starts after the handshake.
   */
  static void install(Backend backend, NodeLinks links, Channel client, boolean isTls) {
    ChannelHandlerContext connection = client.pipeline().context(Connection.class);
    Session session = ((Connection) connection.handler()).session();
    session.cluster().setRelayed(true);
    ConnectionRelay relay = new ConnectionRelay(backend, links, client, session);
    client.pipeline().addBefore(connection.name(), null, relay);
    if (!isTls) {
      client.eventLoop().execute(relay::poll);
    }
  }

  /**
   * Performs the next step of connecting to the primary, and reschedules itself until connected.
   */
  private void poll() {
    assert client.eventLoop().inEventLoop();
    if (primary != null
        || !client.isActive()
        || session.isClosing()
        || !session.cluster().isRelayed()) {
      return;
    }
    ReplicationGroup group = backend.group().get();
    Node target = group == null ? null : group.remotePrimary();
    if (group == null) {
      refuse(Errors.LOADING);
    } else if (login != null) {
      if (target == null || !target.id().equals(loginNode)) {
        login.close();
      }
    } else if (group.serves()) {
      serveHere();
    } else if (target == null) {
      countFailure(group);
    } else {
      logIn(group, target);
    }
    client.eventLoop().schedule(this::poll, POLL_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void countFailure(ReplicationGroup group) {
    if (wait == null) {
      wait = group.beginWait();
      session.suspend(ClientWait.Reason.FAILOVER, ClientWait.NOTHING_TO_CANCEL).begin();
    }
    if (!session.isClosing() && !wait.getAsBoolean()) {
      refuse(Errors.CLUSTER_DOWN);
    }
  }

  private void refuse(String error) {
    session.closeAfterReply();
    RespServer.refuse(client, error);
  }

  private void serveHere() {
    assert client.eventLoop().inEventLoop();
    ChannelHandlerContext ctx = client.pipeline().context(this);
    session.cluster().setRelayed(false);
    session.resume(backend.clock().millis());
    readClient(true);
    takeEarly().forEach(ctx::fireChannelRead);
    ctx.fireChannelReadComplete();
    if (session.departure() != null) {
      ctx.fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
    }
    client.pipeline().remove(this);
  }

  private void logIn(ReplicationGroup group, Node target) {
    SessionAddresses addresses = session.addresses();
    List<String> words =
        new ArrayList<>(
            List.of(
                "REPLCONF",
                "cluster-relay",
                addresses.remote(),
                addresses.local(),
                Boolean.toString(addresses.isLoopback())));
    words.addAll(userNames);
    NodeLink link = links.forRelay(client.eventLoop(), target);
    login = link;
    loginNode = target.id();
    link.send(
        ForwardedClient.node(session.output(), false),
        0,
        RespWriter.command(words.toArray(String[]::new)),
        1,
        reply -> {
          if (reply != null && reply[0] == '+') {
            connect(group, link.detach(new FromPrimary()), reply);
          } else {
            link.close();
            // Another thread may have closed the link.
            session.output().execute(() -> loginFailed(group, reply));
          }
        });
  }

  private void loginFailed(ReplicationGroup group, byte @Nullable [] reply) {
    login = null;
    String error = reply == null ? NOT_PRIMARY : Bytes.string(reply).substring(1).strip();
    if (error.equals(NOT_PRIMARY) || error.equals(ForwardingTransport.UNREACHABLE)) {
      countFailure(group);
    } else {
      refuse(error);
    }
  }

  private void connect(ReplicationGroup group, Channel channel, byte[] reply) {
    assert client.eventLoop().inEventLoop();
    login = null;
    primary = channel;
    session.cluster().setRelayTarget(loginNode);
    // Check that the primary has not changed during the login. If it changes later, the replication
    // group closes this relayed connection.
    Node current = group.remotePrimary();
    if (current == null
        || !current.id().equals(loginNode)
        || !session.resume(backend.clock().millis())) {
      channel.close();
      return;
    }
    RelayedLogin.follow(channel, reply, session, backend.context().clientMemory().logins());
    channel.config().setOption(ChannelOption.SO_KEEPALIVE, true);
    takeEarly().forEach(bytes -> channel.write(bytes, channel.voidPromise()));
    channel.flush();
    readClient(channel.isWritable());
    if (session.departure() != null) {
      endOutput(channel);
    }
  }

  /**
   * Pauses or resumes reading from the client. Never resumes after the end of the input, because
   * Netty would fail.
   */
  private void readClient(boolean reads) {
    assert client.eventLoop().inEventLoop();
    client.config().setAutoRead(reads && !Connection.hasEndedInput(client));
  }

  private List<ByteBuf> takeEarly() {
    List<ByteBuf> all = List.copyOf(early);
    early.clear();
    session.buffers().queryCapacity = 0;
    return all;
  }

  private static void endOutput(Channel channel) {
    channel
        .writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(sent -> ((DuplexChannel) channel).shutdownOutput());
  }

  /**
   * Copies a short read into a smaller buffer. Otherwise it would retain its whole buffer while
   * queued, and backpressure does not count unused capacity.
   */
  private static ByteBuf compact(Object read) {
    ByteBuf bytes = (ByteBuf) read;
    if (bytes.readableBytes() >= bytes.capacity() / 2) {
      return bytes;
    }
    try {
      return bytes.copy();
    } finally {
      bytes.release();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (session.isClosing()) {
      ctx.fireChannelRead(message); // the connection discards it
      return;
    }
    ByteBuf bytes = compact(message);
    if (primary != null) {
      primary.write(bytes, primary.voidPromise());
      return;
    }
    early.add(bytes);
    long held = session.buffers().queryCapacity + bytes.capacity();
    readClient(early.size() < EARLY_READS_MAX && held < EARLY_BYTES_MAX);
    count(held);
  }

  private void count(long unsentBytes) {
    session.buffers().queryCapacity = unsentBytes;
    backend.context().clientMemory().update(session);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    if (primary != null) {
      primary.flush();
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (primary != null) {
      primary.config().setAutoRead(client.isWritable());
    }
    ctx.fireChannelWritabilityChanged();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownEvent.INSTANCE) {
      session.leave(Departure.END_OF_INPUT);
      if (primary != null) {
        endOutput(primary);
      } else if (early.isEmpty()) {
        client.close();
      }
      return;
    } else if (event instanceof TlsPeer peer && !session.output().isEncrypted()) {
      userNames = peer.userNames();
      client.eventLoop().execute(this::poll);
    }
    ctx.fireUserEventTriggered(event);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    takeEarly().forEach(ByteBuf::release);
    if (primary != null) {
      primary.flush().close();
    } else if (login != null) {
      login.close();
    }
    ctx.fireChannelInactive();
  }

  /** Copies the primary's bytes to the client. */
  private final class FromPrimary extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      ByteBuf bytes = compact(message);
      session.activity().outputBytes += bytes.readableBytes();
      client.write(bytes, client.voidPromise());
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
      client.flush();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
      if (client.isActive()) {
        readClient(ctx.channel().isWritable());
        ChannelOutboundBuffer unsent = ctx.channel().unsafe().outboundBuffer();
        count(unsent == null ? 0 : unsent.totalPendingWriteBytes());
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
      session.output().close(true);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      ctx.close();
    }
  }
}
