package io.hydrion.server.resp;

import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.UNIXSOCKET;

import io.hydrion.config.value.Transport;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.uring.IoUring;
import io.netty.channel.uring.IoUringIoHandler;
import io.netty.channel.uring.IoUringServerSocketChannel;
import io.netty.channel.uring.IoUringSocketChannel;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The ways to access sockets. */
enum Transports {
  EPOLL,
  IO_URING,
  NIO;

  /** The requested transport; without a request epoll where it works, else NIO. */
  static Transports of(Transport wanted) {
    Transports transport =
        switch (wanted) {
          case EPOLL -> EPOLL;
          case IO_URING -> IO_URING;
          case NIO -> NIO;
          case AUTO -> Epoll.isAvailable() ? EPOLL : NIO;
        };
    if (transport.unavailability() instanceof Throwable obstacle) {
      String name = wanted.name().toLowerCase(Locale.ROOT);
      throw TRANSPORT.error("transport " + name + " is not available: " + obstacle);
    }
    return transport;
  }

  /** Why the transport cannot be used on this machine; null when it can. */
  private @Nullable Throwable unavailability() {
    return switch (this) {
      case EPOLL -> Epoll.unavailabilityCause();
      case IO_URING -> IoUring.unavailabilityCause();
      case NIO -> null;
    };
  }

  IoHandlerFactory handlers() {
    return switch (this) {
      case EPOLL -> EpollIoHandler.newFactory();
      case IO_URING -> IoUringIoHandler.newFactory();
      case NIO -> NioIoHandler.newFactory();
    };
  }

  Class<? extends ServerChannel> serverChannel() {
    return switch (this) {
      case EPOLL -> EpollServerSocketChannel.class;
      case IO_URING -> IoUringServerSocketChannel.class;
      case NIO -> NioServerSocketChannel.class;
    };
  }

  /** The channel class for connections to other servers. */
  Class<? extends Channel> channel() {
    return switch (this) {
      case EPOLL -> EpollSocketChannel.class;
      case IO_URING -> IoUringSocketChannel.class;
      case NIO -> NioSocketChannel.class;
    };
  }

  /** The channel class for listening on a Unix socket. */
  Class<? extends ServerChannel> domainServerChannel() {
    return switch (this) {
      case EPOLL -> EpollServerDomainSocketChannel.class;
      case IO_URING, NIO -> throw UNIXSOCKET.error("unixsocket needs the epoll transport");
    };
  }

  /** Turns on TCP keepalive with this many seconds; 0: off. */
  void keepAlive(ServerBootstrap bootstrap, int seconds) {
    if (seconds == 0) {
      return;
    }
    bootstrap.childOption(ChannelOption.SO_KEEPALIVE, true);
    if (this == EPOLL) {
      bootstrap
          .childOption(EpollChannelOption.TCP_KEEPIDLE, seconds)
          .childOption(EpollChannelOption.TCP_KEEPINTVL, Math.max(1, seconds / 3))
          .childOption(EpollChannelOption.TCP_KEEPCNT, 3);
    }
  }
}
