package io.hydrion.server.resp;

import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.protocol.RespWriter.command;

import io.hydrion.acl.AclRules;
import io.hydrion.acl.Users;
import io.hydrion.cluster.ForwardedClient;
import io.hydrion.cluster.ForwardingTransport;
import io.hydrion.config.Settings;
import io.hydrion.protocol.Replies;
import io.hydrion.session.ClusterState;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.ConfigText;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * A connection to another node: commands go out in order, and each reply goes to whoever sent the
 * command. What is sent before it is connected waits. Thread-safe.
 */
final class NodeLink extends ChannelInboundHandlerAdapter implements ForwardingTransport.Link {
  private static final int KEPT_MAX = 64 * 1024;

  /** How many bytes of commands may wait for their replies before further ones are refused. */
  private static final long WAITING_MAX = 256L << 20;

  private static final Logger LOG = LogManager.getLogger(NodeLink.class);

  /** Who waits for a reply, after some that nobody needs. */
  private record Expected(int skipped, int bytes, Consumer<byte @Nullable []> then) {}

  private final boolean isResp3;
  private final Settings settings;

  /** Guards the order of commands, which is that of those who expect replies. */
  private final Object lock = new Object();

  private final Deque<Expected> expected = new ArrayDeque<>();
  private final List<byte[]> unsent = new ArrayList<>();
  private @Nullable Channel channel;
  private boolean isFlushing;
  private boolean isAccepted;
  private long waitingBytes;

  // How the other node runs the next command.
  private @Nullable AclRules rules;
  private long sentEpoch;
  private ClusterState.Acks acks = ClusterState.Acks.DEFAULT;

  private volatile boolean isClosed;
  private volatile long clientId;

  // Belong to the event loop.
  private final Replies.Scanner scanner = new Replies.Scanner();
  private byte[] input = new byte[4096];
  private int end;
  private int skipped;

  NodeLink(boolean isResp3, Settings settings) {
    this.isResp3 = isResp3;
    this.settings = settings;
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
      byte[] commands,
      int count,
      Consumer<byte @Nullable []> then) {
    synchronized (lock) {
      if (!isClosed && waitingBytes < WAITING_MAX) {
        if (caller.rules() != rules || caller.acks() != acks) {
          rules = caller.rules();
          acks = caller.acks();
          add(
              impersonate(caller.user(), rules == null ? "" : rules.permissions(), acks),
              1,
              this::checkAccepted);
        }
        if (epoch != 0 && epoch != sentEpoch) {
          sentEpoch = epoch;
          add(command("REPLCONF", "cluster-epoch", Long.toString(epoch)), 1, this::checkAccepted);
        }
        add(commands, count, then);
        planFlush();
        return;
      }
    }
    then.accept(null);
  }

  private void add(byte[] commands, int count, Consumer<byte @Nullable []> then) {
    expected.add(new Expected(count - 1, commands.length, then));
    unsent.add(commands);
    waitingBytes += commands.length;
  }

  private static byte[] impersonate(String user, String permissions, ClusterState.Acks acks) {
    return command("REPLCONF", "cluster-node", user, permissions, acks.name());
  }

  /** Only the event loop writes: its own writes would overtake those of other threads. */
  private void planFlush() {
    Channel open = channel;
    if (open != null && isAccepted && !isFlushing && !unsent.isEmpty()) {
      isFlushing = true;
      open.eventLoop().execute(() -> flush(open));
    }
  }

  private void flush(Channel open) {
    ByteBuf out = open.alloc().ioBuffer();
    synchronized (lock) {
      isFlushing = false;
      unsent.forEach(out::writeBytes);
      unsent.clear();
    }
    open.writeAndFlush(out, open.voidPromise());
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    synchronized (lock) {
      if (isClosed) {
        ctx.close();
        return;
      }
      channel = ctx.channel();
      expected.addFirst(new Expected(0, 0, this::takeClientId));
      expected.addFirst(new Expected(1, 0, this::checkAccepted));
    }
    ctx.writeAndFlush(
        Unpooled.wrappedBuffer(
            hello(), impersonate("", "", ClusterState.Acks.DEFAULT), command("CLIENT", "ID")),
        ctx.voidPromise());
  }

  private void takeClientId(byte @Nullable [] reply) {
    if (reply != null && reply[0] == ':') {
      clientId = Bytes.parseLong(reply, 1, reply.length - 3);
    }
  }

  private byte[] hello() {
    String version = isResp3 ? "3" : "2";
    String nodePassword = Users.nodePassword(settings);
    String password = settings.getOrNull(REQUIREPASS);
    if (nodePassword != null) {
      return command("HELLO", version, "AUTH", Users.NODE, nodePassword);
    }
    return password == null
        ? command("HELLO", version)
        : command("HELLO", version, "AUTH", "default", ConfigText.toByteString(password));
  }

  /** Sends commands only to a node that runs them with the permissions of their clients. */
  private void checkAccepted(byte @Nullable [] reply) {
    if (reply != null && reply[0] == '+') {
      synchronized (lock) {
        isAccepted = true;
        planFlush();
      }
    } else if (reply != null) {
      LOG.warn("Another node refuses this node's commands: {}", Bytes.string(reply).strip());
      close();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    int n = in.readableBytes();
    if (input.length - end < n) {
      input = Arrays.copyOf(input, Math.max(end + n, 2 * input.length));
    }
    in.readBytes(input, end, n);
    in.release();
    end += n;
    int at = 0;
    for (int next; at < end && (next = scanner.end(input, at, end)) > 0; at = next) {
      take(at, next);
    }
    System.arraycopy(input, at, input, 0, end - at);
    end -= at;
    if (end == 0 && input.length > KEPT_MAX) {
      input = new byte[4096];
    }
  }

  private void take(int from, int to) {
    Expected next;
    synchronized (lock) {
      next = expected.peek();
      if (next != null && skipped == next.skipped) {
        expected.remove();
        waitingBytes -= next.bytes;
      }
    }
    if (next == null) {
      close(); // nobody has asked
    } else if (skipped < next.skipped) {
      skipped++;
    } else {
      skipped = 0;
      next.then.accept(Arrays.copyOfRange(input, from, to));
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    fail();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    ctx.close();
  }

  /** Tells all who wait that no reply will come. */
  void fail() {
    List<Expected> waiting;
    synchronized (lock) {
      isClosed = true;
      waiting = new ArrayList<>(expected);
      expected.clear();
      unsent.clear();
    }
    waiting.forEach(each -> each.then.accept(null));
  }

  void close() {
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
