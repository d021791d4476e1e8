package io.hydrion.server.resp;

import static io.hydrion.cluster.proxy.ForwardingTransport.NOT_SENT;
import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.protocol.RespWriter.command;

import io.hydrion.cluster.proxy.ForwardedClient;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.config.Settings;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Replies;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.Users;
import io.hydrion.server.Backend;
import io.hydrion.util.Bytes;
import io.hydrion.util.ThreadConfinement;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.UserData;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.socket.DuplexChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection to another node: commands go out in order, and each reply goes to whoever sent the
 * command. Commands sent before the connection is established are queued. Its buffers count as
 * client memory, so client eviction may close it. Thread-safe.
 */
final class NodeLink extends ChannelInboundHandlerAdapter implements ForwardingTransport.Link {
  private static final int KEPT_MAX = 64 * 1024;

  private static final int INPUT_MIN = 4096;

  /** The memory overhead of a command that is waiting for its reply, in bytes. */
  static final int ENTRY_BYTES = 256;

  private static final Logger LOG = LoggerFactory.getLogger(NodeLink.class);

  /** A callback that is waiting for a reply, and the number of preceding replies to discard. */
  private record Expected(
      int skipped, int bytes, boolean isPooled, Consumer<@Nullable OwnedBytes> then) {}

  private final String id;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final String node;
  private final boolean isResp3;
  private final Settings settings;
  private final LinkMemory memory;
  private final CompletableFuture<Boolean> accepted = new CompletableFuture<>();

  /** The memory used by the {@link #unsent} and {@link #expected} queues, in bytes. */
  private final AtomicLong waitingBytes = new AtomicLong();

  /** Keeps the outgoing commands and their reply callbacks in the same order. */
  private final Object lock = new Object();

  private final Deque<Expected> expected = new ArrayDeque<>();
  private List<OwnedBytes> unsent = new ArrayList<>();
  private volatile @Nullable Channel channel;
  private boolean isFlushing;
  private boolean isAccepted;

  // The session state with which the other node will run the next command.
  private String user = "";
  private @Nullable AclRules rules;
  private long sentEpoch;
  private long writer;

  /** The database selected on the other node, or a negative number if unknown. */
  private int database;

  private ClusterState.Acks acks = ClusterState.Acks.DEFAULT;

  private volatile boolean isClosed;
  private volatile boolean isDetached;

  /** Whether the link is new, or has received anything since {@link #checkSilence}. */
  private volatile boolean hasHeard = true;

  private final AtomicInteger failedProbes = new AtomicInteger();
  private volatile long clientId;
  private volatile @Nullable Consumer<byte[]> pushes;

  // The following fields are confined to the event loop.
  private final Replies.Scanner scanner = new Replies.Scanner();
  private byte[] input = Bytes.EMPTY;
  private int end;
  private int skipped;

  /**
   * @param id the other node's id
   * @param node the other node's address
   */
  NodeLink(Backend backend, String id, String node, boolean isResp3) {
    this.id = id;
    this.node = node;
    this.isResp3 = isResp3;
    settings = backend.settings();
    memory = new LinkMemory(backend.context().clientMemory(), node, this::heldBytes, this::close);
    memory.begin();
  }

  private long heldBytes() {
    Channel open = channel;
    ChannelOutboundBuffer buffer = open == null ? null : open.unsafe().outboundBuffer();
    return waitingBytes.get() + (buffer == null ? 0 : buffer.totalPendingWriteBytes());
  }

  /** Sets the consumer of the push messages that result from later commands on this link. */
  void setPushes(Consumer<byte[]> consumer) {
    pushes = consumer;
  }

  /** Completes with whether the other node has accepted the connection. */
  CompletableFuture<Boolean> accepted() {
    return accepted;
  }

  /**
   * Whether a reply is due, and nothing has arrived since the last call. A detached link does not
   * see its traffic, so it always counts as silent.
   */
  boolean checkSilence() {
    boolean isSilent = isDetached || (!hasHeard && awaitsReply());
    if (!isSilent) {
      failedProbes.set(0);
    }
    hasHeard = false;
    return isSilent;
  }

  private boolean awaitsReply() {
    synchronized (lock) {
      return !expected.isEmpty();
    }
  }

  /** Records whether the other node was reachable, and returns the number of failures in a row. */
  int recordProbe(boolean isReachable) {
    return failedProbes.updateAndGet(failures -> isReachable ? 0 : failures + 1);
  }

  @Override
  public long clientId() {
    return clientId;
  }

  @Override
  public boolean isClosed() {
    return isClosed;
  }

  @Override
  public void send(
      ForwardedClient caller,
      long epoch,
      OwnedBytes commands,
      int count,
      Consumer<@Nullable OwnedBytes> then) {
    if (!trySend(caller, epoch, commands, count, then)) {
      then.accept(NOT_SENT);
    }
  }

  /** As {@link #send}, but returns false if the connection is closed. */
  boolean trySend(
      ForwardedClient caller,
      long epoch,
      OwnedBytes commands,
      int count,
      Consumer<@Nullable OwnedBytes> then) {
    synchronized (lock) {
      if (isClosed) {
        return false;
      }
      if (caller.rules() != rules || caller.acks() != acks || !caller.user().equals(user)) {
        user = caller.user();
        rules = caller.rules();
        acks = caller.acks();
        add(
            impersonate(user, rules == null ? "" : rules.permissions(), acks),
            1,
            this::checkAccepted);
      }
      if (epoch != 0 && epoch != sentEpoch) {
        sentEpoch = epoch;
        add(command("REPLCONF", "cluster-epoch", Long.toString(epoch)), 1, this::checkAccepted);
      }
      if (caller.database() != database) {
        // Unlike SELECT, REPLCONF cluster-database needs no ACL permission, and works before the
        // other node knows the store.
        add(
            command("REPLCONF", "cluster-database", Integer.toString(caller.database())),
            1,
            this::checkAccepted);
      }
      if (caller.writer() != writer) {
        writer = caller.writer();
        add(command("REPLCONF", "cluster-writer", Long.toString(writer)), 1, reply -> {});
      }
      database = caller.selects() ? -1 : caller.database();
      add(commands, count, then);
      planFlush();
    }
    // Report the link's memory usage immediately only if it is large. Otherwise the periodic check
    // of all clients' memory is soon enough.
    if (heldBytes() > KEPT_MAX) {
      memory.update();
    }
    return true;
  }

  private void add(byte[] commands, int count, Consumer<@Nullable OwnedBytes> then) {
    add(OwnedBytes.wrap(commands), count, then);
  }

  private void add(OwnedBytes commands, int count, Consumer<@Nullable OwnedBytes> then) {
    expected.add(new Expected(count - 1, ENTRY_BYTES, commands.isPooled(), then));
    unsent.add(commands);
    waitingBytes.addAndGet((long) ENTRY_BYTES + commands.length());
  }

  private static byte[] impersonate(String user, String permissions, ClusterState.Acks acks) {
    return command("REPLCONF", "cluster-node", user, permissions, acks.name());
  }

  /**
   * Schedules a flush on the event loop. Only the loop writes to the channel, because its own
   * writes would overtake those of other threads.
   */
  private void planFlush() {
    Channel open = channel;
    if (open != null && isAccepted && !isFlushing && !unsent.isEmpty()) {
      isFlushing = true;
      open.eventLoop().execute(() -> flush(open));
    }
  }

  private void flush(Channel open) {
    assert confinement.holds();
    List<OwnedBytes> commands;
    synchronized (lock) {
      isFlushing = false;
      commands = unsent;
      unsent = new ArrayList<>();
    }
    ByteBuf out = null;
    for (OwnedBytes next : commands) {
      waitingBytes.addAndGet(-next.length());
      if (out != null && out.readableBytes() + (long) next.length() > KEPT_MAX) {
        open.write(out, open.voidPromise());
        out = null;
      }
      out =
          (out == null ? open.alloc().ioBuffer() : out).writeBytes(next.array(), 0, next.length());
    }
    if (out != null) {
      open.writeAndFlush(out, open.voidPromise());
    }
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    synchronized (lock) {
      if (isClosed) {
        ctx.close();
        return;
      }
      channel = ctx.channel();
    }
    // A full node waits only briefly for the greeting, and the first nonce can take a while.
    ctx.writeAndFlush(
        Unpooled.wrappedBuffer(Bytes.of(AdmissionControl.NODE_GREETING)), ctx.voidPromise());
    if (NodeLogin.isOn(settings)) {
      String nonce = NodeLogin.nonce();
      exchange(
          command("AUTH", Users.NODE, node, nonce),
          challenge -> prove(new NodeLogin(settings, node, nonce, challenge)));
    } else {
      greet();
    }
  }

  private void prove(NodeLogin login) {
    exchange(
        command("AUTH", Users.NODE, login.proof()),
        confirmation -> {
          if (login.isConfirmedBy(confirmation)) {
            greet();
          } else {
            abandon("it does not know cluster-secret");
          }
        });
  }

  /** Sends one command of the login handshake, and passes its status reply to the consumer. */
  private void exchange(byte[] command, Consumer<String> then) {
    Consumer<@Nullable OwnedBytes> onReply =
        reply -> {
          if (reply != null && reply.array()[0] == '+') {
            then.accept(Bytes.string(reply.toBytes()).substring(1).strip());
          } else if (reply != null) {
            abandon(Bytes.string(reply.toBytes()).strip());
          }
        };
    sendFirst(List.of(new Expected(0, 0, false, onReply)), command);
  }

  private void greet() {
    sendFirst(
        List.of(
            new Expected(1, 0, false, this::checkStatus),
            new Expected(0, 0, false, this::checkAccepted),
            new Expected(0, 0, false, this::takeClientId)),
        hello(),
        impersonate("", "", ClusterState.Acks.DEFAULT),
        command("REPLCONF", "cluster-id", NodeLogin.qualify(settings, id)),
        command("CLIENT", "ID"));
  }

  /** Sends handshake commands ahead of the commands queued while connecting. */
  private void sendFirst(List<Expected> replies, byte[]... commands) {
    synchronized (lock) {
      replies.reversed().forEach(expected::addFirst);
    }
    Channel open = Objects.requireNonNull(channel);
    open.writeAndFlush(Unpooled.wrappedBuffer(commands), open.voidPromise());
  }

  /** Fails the link immediately, so that no data already received is mistaken for a reply. */
  private void abandon(String why) {
    LOG.warn(
        "This node cannot forward commands to {}: {}", node, new UserData(Printable.line(why)));
    fail();
    close();
  }

  private void takeClientId(@Nullable OwnedBytes reply) {
    if (reply != null && reply.array()[0] == ':') {
      clientId = Bytes.parseLong(reply.array(), 1, reply.length() - 3);
    }
  }

  private byte[] hello() {
    String version = isResp3 ? "3" : "2";
    String password = NodeLogin.isOn(settings) ? null : settings.getOrNull(REQUIREPASS);
    return password == null
        ? command("HELLO", version)
        : command("HELLO", version, "AUTH", "default", ConfigText.toByteString(password));
  }

  /**
   * Starts sending queued commands only once the other node has agreed to run them with their
   * clients' ACL permissions.
   */
  private void checkAccepted(@Nullable OwnedBytes reply) {
    if (reply != null && reply.array()[0] == '+') {
      synchronized (lock) {
        isAccepted = true;
        planFlush();
      }
      accepted.complete(true);
    }
    checkStatus(reply);
  }

  private void checkStatus(@Nullable OwnedBytes reply) {
    if (reply != null && reply != NOT_SENT && reply.array()[0] != '+') {
      abandon(Bytes.string(reply.toBytes()).strip());
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    int n = in.readableBytes();
    if (!hasHeard) {
      hasHeard = true;
    }
    try {
      if (input.length - end < n && !grow((long) end + n)) {
        ctx.close();
        return;
      }
      in.readBytes(input, end, n);
    } finally {
      in.release();
    }
    end += n;
    int at = 0;
    for (int next; at < end && (next = scanner.end(input, at, end)) > 0; at = next) {
      if (!take(at, next)) {
        end = 0;
        ctx.close();
        return;
      }
    }
    if (at > 0) {
      System.arraycopy(input, at, input, 0, end - at);
      end -= at;
    }
    if (ctx.isRemoved()) {
      input = BufferPool.release(input);
      memory.end();
    } else if (end == 0 && input.length > KEPT_MAX) {
      input = BufferPool.release(input);
      memory.holdInput(0);
    }
  }

  /** Makes the input's array larger; false when there is no memory. */
  private boolean grow(long needed) {
    int size = Math.clamp(Math.max(needed, 2L * input.length), INPUT_MIN, Integer.MAX_VALUE - 128);
    if (size < needed || !memory.holdInput(size)) {
      return false;
    }
    byte[] larger = allocate(size, true);
    if (larger == null) {
      return false;
    }
    System.arraycopy(input, 0, larger, 0, end);
    BufferPool.release(input);
    input = larger;
    return true;
  }

  private byte @Nullable [] allocate(int bytes, boolean isPooled) {
    return isPooled ? BufferPool.tryTakeTight(bytes) : Heap.tryBytes(bytes);
  }

  /**
   * Delivers a reply to its callback. Returns false if the reply is unexpected or there is no
   * memory for it.
   */
  private boolean take(int from, int to) {
    assert confinement.holds();
    Consumer<byte[]> consumer = pushes;
    if (input[from] == '>' && consumer != null) {
      // Drop push messages once this link to the other node is closed. The link that replaces it
      // may receive the same messages, which would then be delivered twice.
      OwnedBytes push = isClosed || !accepted.isDone() ? null : copy(from, to, false);
      if (push != null) {
        consumer.accept(push.toBytes());
      }
      return push != null;
    }
    Expected next;
    synchronized (lock) {
      next = expected.peek();
    }
    if (next != null && skipped < next.skipped) {
      skipped++;
      return true;
    }
    OwnedBytes reply = next == null ? null : copy(from, to, next.isPooled);
    if (next == null || reply == null) {
      return false;
    }
    synchronized (lock) {
      expected.poll();
    }
    waitingBytes.addAndGet(-next.bytes);
    skipped = 0;
    next.then.accept(reply);
    return true;
  }

  private @Nullable OwnedBytes copy(int from, int to, boolean isPooled) {
    byte[] copy = allocate(to - from, isPooled);
    if (copy == null) {
      return null;
    }
    System.arraycopy(input, from, copy, 0, to - from);
    return new OwnedBytes(copy, to - from, isPooled);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    fail();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    ctx.close();
  }

  /** Notifies all pending callbacks that no reply will come. */
  void fail() {
    List<Expected> waiting;
    int sent;
    synchronized (lock) {
      isClosed = true;
      waiting = new ArrayList<>(expected);
      // Count the commands that were already sent. Their callbacks come first in the queue,
      // followed by those of the unsent commands.
      sent = expected.size() - unsent.size();
      expected.clear();
      unsent.clear();
    }
    memory.end();
    accepted.complete(false);
    for (int i = 0; i < waiting.size(); i++) {
      waiting.get(i).then.accept(i < sent ? null : NOT_SENT);
    }
  }

  /**
   * Replaces this link with another handler in the Netty pipeline, and returns the channel. May be
   * called only from the callback for the last outstanding reply.
   */
  Channel detach(ChannelHandler successor) {
    Channel open = Objects.requireNonNull(channel);
    isDetached = true;
    open.pipeline().replace(this, null, successor);
    return open;
  }

  /**
   * Closes an accepted connection once its commands have left.
   *
   * @param awaitsReplies whether to close only the sending side, and leave the rest to the other
   *     node
   */
  void closeWhenSent(boolean awaitsReplies) {
    DuplexChannel open = (DuplexChannel) Objects.requireNonNull(channel);
    isClosed = true;
    flush(open);
    open.writeAndFlush(Unpooled.EMPTY_BUFFER)
        .addListener(awaitsReplies ? sent -> open.shutdownOutput() : ChannelFutureListener.CLOSE);
  }

  @Override
  public void endOutput() {
    accepted.thenRun(
        () -> {
          Channel open = channel;
          if (open != null) {
            open.eventLoop()
                .execute(
                    () -> {
                      if (!isClosed) {
                        closeWhenSent(true);
                      }
                    });
          }
        });
  }

  @Override
  public void close() {
    Channel open;
    synchronized (lock) {
      isClosed = true;
      open = channel;
    }
    if (open == null) {
      fail();
    } else {
      open.close();
    }
  }
}
