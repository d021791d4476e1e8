package io.hydrion.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.hydrion.util.Bytes;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.redis.ArrayRedisMessage;
import io.netty.handler.codec.redis.ErrorRedisMessage;
import io.netty.handler.codec.redis.FullBulkStringRedisMessage;
import io.netty.handler.codec.redis.IntegerRedisMessage;
import io.netty.handler.codec.redis.RedisArrayAggregator;
import io.netty.handler.codec.redis.RedisBulkStringAggregator;
import io.netty.handler.codec.redis.RedisDecoder;
import io.netty.handler.codec.redis.RedisEncoder;
import io.netty.handler.codec.redis.RedisMessage;
import io.netty.handler.codec.redis.SimpleStringRedisMessage;
import io.netty.handler.ssl.SslContext;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** A tool's connection to a server: it sends one command at a time, and waits for the reply. */
final class RespConnection implements AutoCloseable {
  private static final int CONNECT_MILLIS = 5000;
  private static final EventLoopGroup LOOP =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("hydrion-tool", true), NioIoHandler.newFactory());

  private final Channel channel;
  private final long timeoutMillis;
  private volatile CompletableFuture<String> reply = new CompletableFuture<>();

  /** Connects, and logs in unless the password is null. */
  RespConnection(
      String host, int port, TlsOptions tls, @Nullable String password, long timeoutMillis)
      throws IOException {
    this.timeoutMillis = timeoutMillis;
    SslContext ssl = tls.context();
    ChannelFuture connected =
        new Bootstrap()
            .group(LOOP)
            .channel(NioSocketChannel.class)
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
            .handler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    if (ssl != null) {
                      channel.pipeline().addLast(ssl.newHandler(channel.alloc(), host, port));
                    }
                    channel
                        .pipeline()
                        .addLast(
                            new RedisDecoder(),
                            new RedisBulkStringAggregator(),
                            new RedisArrayAggregator(),
                            new RedisEncoder(),
                            new Replies());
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

  private final class Replies extends SimpleChannelInboundHandler<RedisMessage> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, RedisMessage message) {
      switch (message) {
        case ErrorRedisMessage error ->
            reply.completeExceptionally(new IOException(error.content()));
        case SimpleStringRedisMessage line -> reply.complete(line.content());
        case FullBulkStringRedisMessage bulk -> reply.complete(bulk.content().toString(UTF_8));
        case IntegerRedisMessage number -> reply.complete(Long.toString(number.value()));
        default -> reply.complete("");
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      reply.completeExceptionally(new EOFException("the server has closed the connection"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      reply.completeExceptionally(cause);
      var unused = context.close();
    }
  }

  /**
   * Runs a command of strings and byte arrays.
   *
   * @return the reply if it is a string or a number, else ""
   * @throws IOException for an error reply too
   */
  String call(Object... arguments) throws IOException {
    List<RedisMessage> words = new ArrayList<>();
    for (Object argument : arguments) {
      byte[] bytes = argument instanceof byte[] raw ? raw : Bytes.utf8(argument.toString());
      words.add(new FullBulkStringRedisMessage(Unpooled.wrappedBuffer(bytes)));
    }
    CompletableFuture<String> next = new CompletableFuture<>();
    reply = next;
    var unused =
        channel
            .writeAndFlush(new ArrayRedisMessage(words))
            .addListener(
                sent -> {
                  if (!sent.isSuccess()) {
                    next.completeExceptionally(sent.cause());
                  }
                });
    try {
      return next.get(timeoutMillis, TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw new IOException(requireNonNull(e.getCause()).getMessage(), e);
    } catch (TimeoutException e) {
      close(); // a late reply would be taken for the next one
      throw new IOException("no reply within " + timeoutMillis + " ms", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
    }
  }

  @Override
  public void close() {
    var unused = channel.close();
  }
}
