package io.hydrion.server.resp;

import static io.hydrion.config.Directives.TRANSPORT;

import io.hydrion.config.value.Transport;
import io.hydrion.util.Bytes;
import io.hydrion.util.NativeLibraries;
import io.netty.channel.Channel;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.IntegerUnixChannelOption;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The supported Netty socket transports. */
public enum Transports {
  EPOLL,
  NIO;

  // Linux's numbers for the socket options that Netty does not offer on a listener.
  private static final int SOL_SOCKET = 1;
  private static final int SO_KEEPALIVE = 9;
  private static final int SOL_TCP = 6;
  private static final int TCP_KEEPIDLE = 4;
  private static final int TCP_KEEPINTVL = 5;
  private static final int TCP_KEEPCNT = 6;

  /** Linux refuses a longer idle time. */
  private static final int KEEPALIVE_SECONDS_MAX = 32_767;

  private static final int KEEPALIVE_PROBES = 3;

  /** The requested transport; without a request epoll where it works, else NIO. */
  public static Transports of(Transport wanted) {
    Transports transport =
        switch (wanted) {
          case EPOLL -> EPOLL;
          case NIO -> NIO;
          case AUTO -> Epoll.isAvailable() ? EPOLL : NIO;
        };
    Throwable obstacle = transport.unavailability();
    if (obstacle != null) {
      String name = Bytes.lower(wanted.name());
      throw TRANSPORT.error(
          "transport " + name + " is not available: " + NativeLibraries.explain(name, obstacle));
    }
    return transport;
  }

  /** Why {@code auto} means NIO although this is Linux; null if it does not. */
  public static @Nullable String fallbackReason(Transport wanted) {
    boolean expectsEpoll =
        wanted == Transport.AUTO && System.getProperty("os.name").equals("Linux");
    Throwable obstacle = expectsEpoll ? EPOLL.unavailability() : null;
    return obstacle == null ? null : NativeLibraries.explain("epoll", obstacle);
  }

  /** Why the transport cannot be used on this machine; null when it can. */
  private @Nullable Throwable unavailability() {
    return switch (this) {
      case EPOLL -> Epoll.unavailabilityCause();
      case NIO -> null;
    };
  }

  IoHandlerFactory handlers() {
    return switch (this) {
      case EPOLL -> EpollIoHandler.newFactory();
      case NIO -> NioIoHandler.newFactory();
    };
  }

  /** The channel class for connections to other servers. */
  Class<? extends Channel> channel() {
    return switch (this) {
      case EPOLL -> EpollSocketChannel.class;
      case NIO -> NioSocketChannel.class;
    };
  }

  /** The channel class for listening on a Unix socket. */
  Class<? extends ServerChannel> domainServerChannel() {
    return switch (this) {
      case EPOLL -> EpollServerDomainSocketChannel.class;
      case NIO -> NioServerDomainSocketChannel.class;
    };
  }

  SocketAddress domainAddress(Path path) {
    return switch (this) {
      case EPOLL -> new DomainSocketAddress(path.toFile());
      case NIO -> UnixDomainSocketAddress.of(path);
    };
  }

  /** Whether a connection uses a Unix socket. */
  static boolean isDomain(Channel channel) {
    return !(channel instanceof SocketChannel);
  }

  /**
   * Sets the TCP keepalive time of a listener's future connections, in seconds; 0 turns it off.
   * With epoll they inherit it, which saves each of them four system calls.
   */
  void keepAliveFromListener(Channel listener, int seconds) {
    if (this == EPOLL) {
      int idle = Math.clamp(seconds, 1, KEEPALIVE_SECONDS_MAX);
      setOption(listener, SOL_TCP, TCP_KEEPIDLE, idle);
      setOption(listener, SOL_TCP, TCP_KEEPINTVL, Math.max(1, idle / KEEPALIVE_PROBES));
      setOption(listener, SOL_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
      setOption(listener, SOL_SOCKET, SO_KEEPALIVE, seconds > 0 ? 1 : 0);
    }
  }

  /** Turns on TCP keepalive for a connection that has not inherited it. */
  void keepAlive(Channel accepted, int seconds) {
    if (this == NIO && seconds > 0 && !isDomain(accepted)) {
      int idle = Math.min(seconds, KEEPALIVE_SECONDS_MAX);
      NioKeepAlive.enable(accepted, idle, Math.max(1, idle / KEEPALIVE_PROBES), KEEPALIVE_PROBES);
    }
  }

  private static void setOption(Channel channel, int level, int option, int value) {
    channel.config().setOption(new IntegerUnixChannelOption("keepalive", level, option), value);
  }
}
