package io.hydrion.server.vertx;

import static java.util.Objects.requireNonNull;

import io.hydrion.server.AcceptBackpressure;
import io.hydrion.util.io.ListenAddress;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ServerChannel;
import io.vertx.core.impl.transports.EpollTransport;
import io.vertx.core.impl.transports.NioTransport;
import io.vertx.core.net.NetServerOptions;
import io.vertx.core.transport.Transport;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A Vert.x transport that installs our handler first on every connection: Vert.x itself exposes a
 * connection only after its first request, and slow clients never get that far.
 */
public final class AcceptTransport implements Transport {
  private final io.vertx.core.spi.transport.Transport implementation;

  /**
   * The address of the listener that Vert.x has just configured. It asks for the channel next, but
   * does not name the address then. Listeners are bound one after another.
   */
  private final AtomicReference<@Nullable ListenAddress> binding = new AtomicReference<>();

  /**
   * @param first creates the first handler of each connection
   */
  public AcceptTransport(
      boolean usesEpoll, AcceptBackpressure backpressure, Supplier<ChannelHandler> first) {
    Acceptor acceptor = new Acceptor(backpressure, first);
    implementation =
        usesEpoll
            ? new EpollTransport() {
              @Override
              public void configure(
                  NetServerOptions options, boolean isDomainSocket, ServerBootstrap bootstrap) {
                super.configure(options, isDomainSocket, bootstrap);
                prepare(options, bootstrap, acceptor);
              }

              @Override
              public ChannelFactory<ServerChannel> serverChannelFactory(boolean isDomainSocket) {
                return takeChannelFactory(true);
              }
            }
            : new NioTransport() {
              @Override
              public void configure(
                  NetServerOptions options, boolean isDomainSocket, ServerBootstrap bootstrap) {
                super.configure(options, isDomainSocket, bootstrap);
                prepare(options, bootstrap, acceptor);
              }

              @Override
              public ChannelFactory<ServerChannel> serverChannelFactory(boolean isDomainSocket) {
                return takeChannelFactory(false);
              }
            };
  }

  private void prepare(NetServerOptions options, ServerBootstrap bootstrap, Acceptor acceptor) {
    bootstrap.handler(acceptor);
    binding.set(ListenAddress.of(options.getHost()));
  }

  private ChannelFactory<ServerChannel> takeChannelFactory(boolean usesEpoll) {
    ListenAddress address = requireNonNull(binding.getAndSet(null));
    return () -> address.newChannel(usesEpoll);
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
