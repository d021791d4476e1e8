package io.hydrion.server.http;

import io.hydrion.server.AcceptBackpressure;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.vertx.core.impl.transports.EpollTransport;
import io.vertx.core.impl.transports.NioTransport;
import io.vertx.core.net.NetServerOptions;
import io.vertx.core.transport.Transport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A Vert.x transport that installs our handler first on every connection: Vert.x itself exposes a
 * connection only after its first request, and slow clients never get that far.
 */
final class AcceptTransport implements Transport {
  private final io.vertx.core.spi.transport.Transport implementation;

  /**
   * @param first creates the first handler of each connection
   */
  AcceptTransport(
      boolean usesEpoll, AcceptBackpressure backpressure, Supplier<ChannelHandler> first) {
    Acceptor acceptor = new Acceptor(backpressure, first);
    implementation =
        usesEpoll
            ? new EpollTransport() {
              @Override
              public void configure(
                  NetServerOptions options, boolean isDomainSocket, ServerBootstrap bootstrap) {
                super.configure(options, isDomainSocket, bootstrap);
                bootstrap.handler(acceptor);
              }
            }
            : new NioTransport() {
              @Override
              public void configure(
                  NetServerOptions options, boolean isDomainSocket, ServerBootstrap bootstrap) {
                super.configure(options, isDomainSocket, bootstrap);
                bootstrap.handler(acceptor);
              }
            };
  }

  /** Sees each accepted connection before it is registered with an event loop. */
  @Sharable
  private static final class Acceptor extends ChannelInboundHandlerAdapter {
    private final AcceptBackpressure backpressure;
    private final Supplier<ChannelHandler> first;

    Acceptor(AcceptBackpressure backpressure, Supplier<ChannelHandler> first) {
      this.backpressure = backpressure;
      this.first = first;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object accepted) {
      ((Channel) accepted).pipeline().addLast(first.get());
      ctx.fireChannelRead(accepted);
      backpressure.count(ctx.channel(), (Channel) accepted);
    }
  }

  @Override
  public String name() {
    return implementation instanceof EpollTransport ? "epoll" : "nio";
  }

  @Override
  public boolean available() {
    return implementation.isAvailable();
  }

  @Override
  public @Nullable Throwable unavailabilityCause() {
    return implementation.unavailabilityCause();
  }

  @Override
  public io.vertx.core.spi.transport.Transport implementation() {
    return implementation;
  }
}
