package io.hydrion.cli.shell;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.redis.ArrayRedisMessage;
import io.netty.handler.codec.redis.FixedRedisMessagePool;
import io.netty.handler.codec.redis.FullBulkStringRedisMessage;
import io.netty.handler.codec.redis.RedisDecoder;
import io.netty.handler.codec.redis.RedisEncoder;
import io.netty.handler.codec.redis.RedisMessage;
import io.netty.handler.ssl.SslContext;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A tool's connection to a server, in RESP2. It belongs to one thread, but any may close it. */
public final class RespConnection implements AutoCloseable {
  private static final int CONNECT_MILLIS = 5000;
  private static final int PIPELINE_MAX = 1000;
  private static final int LINE_BYTES_MAX = 16 << 20;
  private static final EventLoopGroup LOOP =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("hydrion-tool", true), NioIoHandler.newFactory());

  private final Channel channel;
  private final long timeoutMillis;
  private int unanswered;

  /**
   * Replies, and at last a failure. It holds those of one read: the next waits until it is empty.
   */
  private final BlockingQueue<Object> replies = new LinkedBlockingQueue<>();

  /** Connects, with TLS unless that is null, and logs in unless the password is null. */
  public RespConnection(
      String host,
      int port,
      @Nullable SslContext tls,
      @Nullable String password,
      long timeoutMillis)
      throws IOException {
    this.timeoutMillis = timeoutMillis;
    ChannelFuture connected =
        new Bootstrap()
            .group(LOOP)
            .channel(NioSocketChannel.class)
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
            .handler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    if (tls != null) {
                      channel.pipeline().addLast(tls.newHandler(channel.alloc(), host, port));
                    }
                    channel
                        .pipeline()
                        .addLast(decoders(Runtime.getRuntime().maxMemory() / 8))
                        .addLast(new RedisEncoder(), new Receiver());
                  }
                })
            .connect(host, port)
            .awaitUninterruptibly();
    if (!connected.isSuccess()) {
      throw new IOException(connected.cause().getMessage(), connected.cause());
    }
    channel = connected.channel();
    if (password != null) {
      call("AUTH", password);
    }
  }

  /** The handlers that turn bytes into replies of at most this size. */
  static ChannelHandler[] decoders(long replyBytesMax) {
    int lineBytesMax = (int) Math.min(replyBytesMax, LINE_BYTES_MAX);
    return new ChannelHandler[] {
      new RedisDecoder(lineBytesMax, FixedRedisMessagePool.INSTANCE),
      new ReplyAggregator(replyBytesMax)
    };
  }

  private final class Receiver extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext context, Object reply) {
      if (!replies.isEmpty()) {
        context.channel().config().setAutoRead(false);
      }
      replies.add(reply);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      replies.add(new EOFException("the server has closed the connection"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable failure) {
      Throwable cause = failure.getCause() == null ? failure : failure.getCause();
      replies.add(new IOException(cause.getMessage(), failure));
      var unused = context.close();
    }
  }

  /**
   * Runs a command of strings and byte arrays.
   *
   * @return the reply if it is a string or a number, else ""
   * @throws IOException for an error reply too
   */
  public String call(Object... arguments) throws IOException {
    sync();
    post(arguments);
    return nextReply();
  }

  /**
   * Sends a command whose reply is not wanted, without waiting for it.
   *
   * @throws IOException if an earlier one has failed
   */
  public void post(Object... arguments) throws IOException {
    if (unanswered == PIPELINE_MAX) {
      sync();
    }
    List<byte[]> words = new ArrayList<>();
    for (Object argument : arguments) {
      words.add(argument instanceof byte[] raw ? raw : Bytes.utf8(argument.toString()));
    }
    send(words);
    unanswered++;
  }

  /** Waits for all commands that have been posted, and fails if one has. */
  public void sync() throws IOException {
    while (unanswered > 0) {
      nextReply();
    }
  }

  private String nextReply() throws IOException {
    unanswered--;
    return switch (receive()) {
      case ReplyError error -> throw new IOException(error.message());
      case String line -> line;
      case byte[] bulk -> new String(bulk, UTF_8);
      case Long number -> number.toString();
      default -> "";
    };
  }

  /** Sends a command; {@link #receive} reports a failure. */
  void send(List<byte[]> words) {
    List<RedisMessage> bulks = new ArrayList<>();
    words.forEach(word -> bulks.add(new FullBulkStringRedisMessage(Unpooled.wrappedBuffer(word))));
    var unused =
        channel
            .writeAndFlush(new ArrayRedisMessage(bulks))
            .addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
  }

  /** Waits for the next reply or message, which has one of the types of {@link ReplyAggregator}. */
  Object receive() throws IOException {
    if (replies.isEmpty()) {
      channel.config().setAutoRead(true);
    }
    Object reply;
    try {
      reply = replies.poll(timeoutMillis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      reply = new InterruptedIOException("interrupted");
    }
    if (reply == null) {
      reply = new IOException("no reply within " + timeoutMillis + " ms");
    }
    if (reply instanceof IOException failure) {
      close(); // a late reply would be taken for the next one
      replies.clear();
      replies.add(failure);
      throw failure;
    }
    return reply;
  }

  boolean isOpen() {
    return channel.isActive();
  }

  @Override
  public void close() {
    var unused = channel.close();
  }
}
