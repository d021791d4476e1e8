package io.hydrion.cluster.bus;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.MetadataQuorum.Link;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.ClosingEventLoopGroup;
import io.hydrion.util.io.ListenAddress;
import io.hydrion.util.io.NameResolver;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ServerChannel;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries all messages between nodes, over one port and one kind of connection. Nodes are addressed
 * as {@code id@host:port}, with a prefix of their ID, so that a node that takes over another's
 * address does not receive its messages. A plain {@code host:port} reaches whoever is there.
 * Thread-safe.
 *
 * <p>A message is {@code [length, 4 bytes][kind, 1][number, 8][body]}; number 0 means no response
 * is expected. A connection carries the requests of the node that opened it, and their responses. A
 * request of an unknown kind fails, and the connection stays.
 */
public final class ClusterBus implements AutoCloseable {
  public static final String STARTING = "the node is still starting";

  private static final Logger LOG = LoggerFactory.getLogger(ClusterBus.class);

  // Fits a page of events that ends with a maximum-size event.
  private static final int BODY_MAX = 20 << 20;
  private static final int HEADER = 1 + Long.BYTES;
  private static final int NAME_MAX = 256;

  /** The estimated memory overhead of an unsent response, excluding its body. */
  private static final int ANSWER_BYTES = 256;

  private static final int CONNECT_MILLIS = 1000;
  private static final long LOOKUP_MILLIS = 5000;

  /**
   * The maximum number of messages queued while connecting, and of requests awaiting a response.
   */
  private static final int WAITING_MAX = 1024;

  /**
   * After this many timeouts in a row a connection is replaced: after a long partition, TCP may
   * wait for minutes before it sends again.
   */
  private static final int TIMEOUTS_MAX = 10;

  private static final long WARNING_MILLIS = 60_000;

  /** The type of a cluster bus message. */
  public enum Kind {
    ANSWER(0),
    FAILURE(1),
    GOSSIP(2),
    RAFT(3),
    REPORT(4),
    PROPOSE(5),
    VOTE(6),
    HELLO(7),
    TOPOLOGY(8),
    NODE(9),
    HOME(10),
    MEET(11),
    RECOVER(13),
    SEED(14),
    LAST_KNOWN(15),
    SAVE(16),
    /**
     * The first message in each direction, {@code id oldest newest @recipient}: the sender's ID,
     * its {@link ClusterVersions}, and a prefix of the intended recipient's ID. Further fields are
     * ignored. The connection is closed if there is no common version or the recipient does not
     * match.
     */
    NAME(12);

    final int id;

    Kind(int id) {
      this.id = id;
    }

    static @Nullable Kind of(int id) {
      for (Kind kind : values()) {
        if (kind.id == id) {
          return kind;
        }
      }
      return null;
    }
  }

  /** Handles requests on an event loop: it must not block. */
  @FunctionalInterface
  public interface Service {
    CompletableFuture<byte[]> answer(byte[] question);
  }

  /** A {@link Service} that is also told the ID of the node that asks. */
  @FunctionalInterface
  public interface PeerService {
    CompletableFuture<byte[]> answer(String sender, byte[] question);
  }

  private record Peer(String id, boolean isOutgoing, long sinceMillis) {}

  private record Refusal(String text, long millis) {}

  private final AcceptedLinks accepted = new AcceptedLinks();
  private final String id;
  private final Clock clock;
  private final PeerAuthenticator authenticator;
  private final @Nullable Tls tls;
  private final ClosingEventLoopGroup loops;
  private final AddressResolverGroup<?> names = NameResolver.SYSTEM.forNetty(LOOKUP_MILLIS);
  private final Map<Kind, PeerService> services = new ConcurrentHashMap<>();
  private final Map<String, Connection> connections = new ConcurrentHashMap<>();
  private final Map<Channel, Peer> peers = new ConcurrentHashMap<>();
  private volatile Predicate<String> reachable = address -> true;
  private volatile Predicate<InetAddress> members = address -> false;
  private volatile @Nullable Channel listener;
  private volatile boolean isClosed;
  private volatile ClusterVersions versions = ClusterVersions.OF_THIS_BUILD;
  private volatile @Nullable Refusal refusal;

  /** The earliest time for the next rate-limited warning. Confined to the event loop. */
  private long nextWarningMillis = Long.MIN_VALUE;

  public ClusterBus(String id, PeerAuthenticator authenticator, @Nullable Tls tls, Clock clock) {
    this.id = id;
    this.clock = clock;
    this.authenticator = authenticator;
    this.tls = tls;
    loops =
        new ClosingEventLoopGroup(
            1, new DefaultThreadFactory("hydrion-bus", true), NioIoHandler.newFactory());
  }

  /** Accepts connections at the addresses of the directive {@code bind}. */
  public void listen(List<String> hosts, int port) throws IOException {
    for (ListenAddress address : ListenAddress.ofAll(hosts, false)) {
      try {
        listen(address, port == 0 ? port() : port);
      } catch (IOException e) {
        if (!address.isOptional() && !(address.isIpv6() && listener != null)) {
          throw e;
        }
      }
    }
  }

  /** Accepts connections at one more address; port 0 stands for any free one. */
  private void listen(ListenAddress address, int port) throws IOException {
    var bound =
        new ServerBootstrap()
            .group(loops)
            .channelFactory((ChannelFactory<ServerChannel>) () -> address.newChannel(false))
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childHandler(initializer(true, this::accepted))
            .bind(address.host(), port)
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new IOException(
          "Cannot open the cluster's port " + port + ": " + bound.cause().getMessage(),
          bound.cause());
    }
    listener = bound.channel();
  }

  public String id() {
    return id;
  }

  public int port() {
    Channel channel = listener;
    return channel == null ? 0 : ((InetSocketAddress) channel.localAddress()).getPort();
  }

  public void serve(Kind kind, Service service) {
    servePeers(kind, (sender, question) -> service.answer(question));
  }

  public void servePeers(Kind kind, PeerService service) {
    services.put(kind, service);
  }

  /**
   * Sets the range of cluster versions; a newly connected peer must support at least one of them.
   */
  public void setVersions(ClusterVersions value) {
    versions = value;
  }

  /** Logs why a node's version does not fit, and keeps that for {@link #refusal}. */
  public void noteRefusal(String why) {
    if (refusal() == null) {
      refusal = new Refusal(why, clock.monotonicMillis());
      LOG.error("{} This is logged at most once a minute.", why);
    }
  }

  /** Why a node has lately been refused for its version; null if none has. */
  public @Nullable String refusal() {
    Refusal last = refusal;
    return last != null && clock.monotonicMillis() - last.millis < WARNING_MILLIS
        ? last.text
        : null;
  }

  /**
   * Sets the test for addresses of known cluster members, which are exempt from {@link
   * PeerAuthenticator#admits}.
   */
  public void setMembers(Predicate<InetAddress> value) {
    members = value;
  }

  /** Simulates a network partition in tests: this node reaches only the matching addresses. */
  public void reachOnly(Predicate<String> addresses) {
    reachable = addresses;
  }

  /** Sends a one-way message to another node, with no delivery guarantee. */
  public void sendOneWay(String address, Kind kind, byte[] body) {
    connection(address).send(kind, 0, body);
  }

  /**
   * Sends a request to another node.
   *
   * @return the response; the future fails with an IOException on a timeout, or if the other node
   *     could not answer
   */
  public CompletableFuture<byte[]> ask(String address, Kind kind, byte[] body, long timeoutMillis) {
    return connection(address).ask(kind, body, timeoutMillis);
  }

  private Connection connection(String address) {
    Connection open = connections.get(address);
    if (open == null) {
      Connection created = new Connection(address);
      open = connections.putIfAbsent(address, created);
      if (open == null) {
        created.open();
        return created;
      }
    }
    return open;
  }

  private ChannelInitializer<SocketChannel> initializer(
      boolean accepts, java.util.function.Supplier<SimpleChannelInboundHandler<ByteBuf>> last) {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(SocketChannel channel) throws IOException {
        ChannelPipeline pipeline = channel.pipeline();
        if (accepts) {
          InetSocketAddress from = channel.remoteAddress();
          if (!members.test(from.getAddress()) && !authenticator.admits(Addresses.text(from))) {
            channel.close();
            return;
          }
          accepted.accepted(channel);
        }
        if (tls != null) {
          tls.secure(channel, accepts ? Tls.Role.NODE_SERVER : Tls.Role.NODE_CLIENT);
        }
        pipeline.addLast(
            new BusHandshake(authenticator, accepts, ClusterBus.this::warnOfRefusal),
            new Frames(accepts),
            last.get());
      }
    };
  }

  /**
   * Splits the input into messages, and reports the buffer memory of inbound connections to {@link
   * AcceptedLinks}.
   */
  private final class Frames extends LengthFieldBasedFrameDecoder {
    private final boolean accepts;

    Frames(boolean accepts) {
      super(HEADER + BODY_MAX + FrameAuthenticator.TAG_BYTES, 0, Integer.BYTES, 0, Integer.BYTES);
      this.accepts = accepts;
    }

    @Override
    protected ByteBuf extractFrame(ChannelHandlerContext context, ByteBuf in, int at, int length) {
      boolean hasTag = context.pipeline().get(FrameAuthenticator.class) != null;
      if (length < HEADER + (hasTag ? FrameAuthenticator.TAG_BYTES : 0)) {
        in.skipBytes(in.readableBytes());
        throw new CorruptedFrameException("a message without a header");
      }
      return super.extractFrame(context, in, at, length);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
      if (accepts && event == BusHandshake.DONE) {
        accepted.authenticated(context.channel());
      }
      super.userEventTriggered(context, event);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) throws Exception {
      super.channelRead(context, bytes);
      report(context.channel());
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
      report(context.channel());
      context.fireChannelWritabilityChanged();
    }

    void report(Channel channel) {
      ChannelOutboundBuffer unsent = channel.unsafe().outboundBuffer();
      if (accepts && unsent != null) {
        long output = unsent.totalPendingWriteBytes() + (long) ANSWER_BYTES * unsent.size();
        accepted.hold(channel, actualReadableBytes() + output);
      }
    }
  }

  private void warnOfRefusal(SocketAddress other) {
    warn(
        other,
        "check cluster-name and cluster-secret on both nodes, or, without a secret, requirepass and"
            + " protected-mode");
  }

  private void warn(SocketAddress other, String advice) {
    long now = clock.monotonicMillis();
    if (now >= nextWarningMillis && !isClosed) {
      nextWarningMillis = now + WARNING_MILLIS;
      LOG.warn(
          "Authentication with node {} failed: {}. This is logged at most once a minute.",
          Addresses.text(other),
          advice);
    }
  }

  private ByteBuf name(Channel channel, String recipient) {
    ClusterVersions own = versions;
    String text = id + ' ' + own.oldest() + ' ' + own.newest() + " @" + recipient;
    return frame(channel, Kind.NAME, 0, text.getBytes(UTF_8));
  }

  /**
   * Validates and records the peer's identity from its NAME message.
   *
   * @param expected the required prefix of the peer's ID; null for an inbound connection
   * @return the reason for rejecting the peer, or null
   */
  private @Nullable String identify(Channel channel, ByteBuf frame, @Nullable String expected) {
    boolean isOutgoing = expected != null;
    String[] words =
        frame
            .toString(frame.readerIndex(), Math.min(frame.readableBytes(), NAME_MAX), UTF_8)
            .split(" ", -1);
    String recipient = words.length > 3 && words[3].startsWith("@") ? words[3].substring(1) : "";
    if (!id.startsWith(recipient) || (expected != null && !words[0].startsWith(expected))) {
      return "another node has that address now";
    }
    ClusterVersions theirs;
    try {
      theirs = new ClusterVersions(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      throw new CorruptedFrameException("a name with malformed versions", e);
    }
    if (!versions.overlaps(theirs)) {
      String why = versions.mismatch("Node " + Printable.host(words[0]), theirs);
      noteRefusal(why);
      return why;
    }
    if (peers.putIfAbsent(channel, new Peer(words[0], isOutgoing, clock.millis())) == null) {
      channel.closeFuture().addListener(closed -> peers.remove(channel));
    }
    return null;
  }

  public List<Link> links() {
    List<Link> links = new ArrayList<>();
    peers.forEach(
        (channel, peer) -> {
          ChannelOutboundBuffer unsent = channel.unsafe().outboundBuffer();
          if (unsent != null) {
            links.add(
                new Link(
                    peer.id, peer.isOutgoing, peer.sinceMillis, unsent.totalPendingWriteBytes()));
          }
        });
    return links;
  }

  private static ByteBuf frame(Channel channel, Kind kind, long number, byte[] body) {
    ByteBuf frame =
        channel.alloc().buffer(Integer.BYTES + HEADER + body.length + FrameAuthenticator.TAG_BYTES);
    return frame
        .writeInt(HEADER + body.length)
        .writeByte(kind.id)
        .writeLong(number)
        .writeBytes(body);
  }

  /** Copies the body of a frame. Returns a failed future if there is not enough memory. */
  private static CompletableFuture<byte[]> body(ByteBuf frame) {
    try {
      return CompletableFuture.completedFuture(
          Copies.make(frame.readableBytes(), () -> ByteBufUtil.getBytes(frame)));
    } catch (NoMemoryException e) {
      return CompletableFuture.failedFuture(new IOException(e.getMessage(), e));
    }
  }

  // ---- incoming requests

  private SimpleChannelInboundHandler<ByteBuf> accepted() {
    return new SimpleChannelInboundHandler<>() {
      private boolean isRefused;

      @Override
      protected void channelRead0(ChannelHandlerContext context, ByteBuf frame) {
        Kind kind = Kind.of(frame.readByte());
        long number = frame.readLong();
        if (kind == Kind.NAME && !peers.containsKey(context.channel())) {
          context.writeAndFlush(name(context.channel(), ""));
          isRefused |= identify(context.channel(), frame, null) != null;
          return;
        } else if (isRefused) {
          return; // the rejected peer closes the connection once it has read our NAME message
        }
        PeerService service = kind == null ? null : services.get(kind);
        Peer peer = peers.get(context.channel());
        String sender = peer == null ? "" : peer.id;
        CompletableFuture<byte[]> body = body(frame);
        CompletableFuture<byte[]> answer =
            service == null
                ? CompletableFuture.failedFuture(new IOException(STARTING))
                : body.isCompletedExceptionally() ? body : service.answer(sender, body.resultNow());
        if (number != 0) {
          answer.whenComplete(
              (reply, failure) -> answer(context.channel(), number, reply, failure));
        }
      }

      @Override
      public void exceptionCaught(ChannelHandlerContext context, Throwable failure) {
        fail(context, failure);
      }
    };
  }

  private static void answer(
      Channel channel, long number, byte @Nullable [] body, @Nullable Throwable failure) {
    if (!channel.isOpen()) {
      return;
    }
    if (failure == null && body != null) {
      channel.writeAndFlush(frame(channel, Kind.ANSWER, number, body));
    } else {
      channel.writeAndFlush(
          frame(channel, Kind.FAILURE, number, String.valueOf(failure).getBytes(UTF_8)));
    }
    Frames frames = channel.pipeline().get(Frames.class);
    if (frames != null && !channel.isWritable()) {
      channel.eventLoop().execute(() -> frames.report(channel));
    }
  }

  private void fail(ChannelHandlerContext context, Throwable failure) {
    if (failure instanceof SSLException || failure.getCause() instanceof SSLException) {
      warn(context.channel().remoteAddress(), "check tls-cluster and the certificates");
    } else if (failure instanceof DecoderException) {
      LOG.warn(
          "Node {} has sent {}",
          Addresses.text(context.channel().remoteAddress()),
          failure.toString());
    } else if (!(failure instanceof IOException)) {
      LOG.warn(
          "Closing the connection to node {}",
          Addresses.text(context.channel().remoteAddress()),
          failure);
    }
    context.close();
  }

  // ---- outgoing requests

  private final class Connection extends SimpleChannelInboundHandler<ByteBuf> {
    private final String key;
    private final String recipient;
    private final String address;
    private final AtomicInteger timeouts = new AtomicInteger();
    private final AtomicLong numbers = new AtomicLong();
    private final Map<Long, CompletableFuture<byte[]>> asked = new ConcurrentHashMap<>();

    /** Messages queued until the connection is ready; null afterwards. Guarded by this. */
    private @Nullable Queue<Message> early = new ArrayDeque<>();

    private volatile @Nullable Channel channel;

    private record Message(Kind kind, long number, byte[] body) {}

    Connection(String key) {
      this.key = key;
      int at = key.indexOf('@');
      recipient = key.substring(0, Math.max(0, at));
      address = key.substring(at + 1);
    }

    void open() {
      int colon = address.lastIndexOf(':');
      String digits = address.substring(colon + 1);
      int port = colon > 0 && digits.matches("[0-9]{1,5}") ? Integer.parseInt(digits) : 0;
      if (isClosed || port == 0 || port > 0xffff || !reachable.test(address)) {
        end(new IOException("no way to " + address));
        return;
      }
      new Bootstrap()
          .group(loops)
          .channel(NioSocketChannel.class)
          .resolver(names)
          .option(ChannelOption.TCP_NODELAY, true)
          .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
          .handler(initializer(false, () -> this))
          .connect(address.substring(0, colon), port)
          .addListener(
              done -> {
                if (!done.isSuccess()) {
                  end(new IOException("cannot connect to " + address, done.cause()));
                }
              });
    }

    void send(Kind kind, long number, byte[] body) {
      Channel to;
      synchronized (this) {
        if (early != null) {
          if (early.size() < WAITING_MAX) {
            early.add(new Message(kind, number, body));
          }
          return;
        }
        to = channel;
      }
      if (to != null && (number != 0 || to.isWritable()) && reachable.test(address)) {
        to.writeAndFlush(frame(to, kind, number, body));
      }
    }

    CompletableFuture<byte[]> ask(Kind kind, byte[] body, long timeoutMillis) {
      if (asked.size() >= WAITING_MAX) {
        return CompletableFuture.failedFuture(new IOException(address + " does not answer"));
      }
      long number = numbers.incrementAndGet();
      CompletableFuture<byte[]> answer = new CompletableFuture<>();
      asked.put(number, answer);
      send(kind, number, body);
      if (connections.get(key) != this) {
        // Fail the request if the connection closed before the request was registered.
        end(new IOException("lost the connection to " + address));
      }
      return answer
          .orTimeout(timeoutMillis, TimeUnit.MILLISECONDS)
          .whenComplete(
              (done, failure) -> {
                asked.remove(number);
                Channel open = channel;
                if (failure instanceof TimeoutException
                    && timeouts.incrementAndGet() >= TIMEOUTS_MAX
                    && open != null) {
                  open.close();
                }
              });
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (event != BusHandshake.DONE) {
        context.fireUserEventTriggered(event);
        return;
      }
      context.write(name(context.channel(), recipient));
      synchronized (this) {
        channel = context.channel();
        if (early != null) {
          early.forEach(m -> context.write(frame(context.channel(), m.kind, m.number, m.body)));
          early = null;
        }
      }
      context.flush();
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf frame) {
      Kind kind = Kind.of(frame.readByte());
      timeouts.set(0);
      CompletableFuture<byte[]> answer = asked.remove(frame.readLong());
      String why = kind == Kind.NAME ? identify(context.channel(), frame, recipient) : null;
      if (why != null) {
        end(new IOException(why));
        context.close();
        return;
      }
      if (answer == null || !reachable.test(address)) {
        return; // ignore a response whose request has timed out
      }
      CompletableFuture<byte[]> body = body(frame);
      if (body.isCompletedExceptionally()) {
        answer.completeExceptionally(body.exceptionNow());
      } else if (kind == Kind.ANSWER) {
        answer.complete(body.resultNow());
      } else {
        answer.completeExceptionally(new IOException(new String(body.resultNow(), UTF_8)));
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      end(new IOException("lost the connection to " + address));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable failure) {
      fail(context, failure);
    }

    private void end(IOException reason) {
      connections.remove(key, this);
      asked.values().forEach(answer -> answer.completeExceptionally(reason));
    }
  }

  @Override
  public void close() {
    isClosed = true;
    // The port is free only once its event loop has ended, which takes a while on a busy machine.
    loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(20, TimeUnit.SECONDS);
    connections.values().forEach(connection -> connection.end(new IOException("closed")));
  }
}
