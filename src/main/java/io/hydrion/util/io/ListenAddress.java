package io.hydrion.util.io;

import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.unix.IntegerUnixChannelOption;
import io.netty.channel.unix.Socket;
import io.netty.util.NetUtil;
import java.net.Inet4Address;
import java.nio.channels.spi.SelectorProvider;
import java.util.Arrays;
import java.util.List;

/**
 * An address to listen on, as given in the {@code bind} directive.
 *
 * @param text the address without the leading dash that marks it optional
 * @param isOptional whether the address may be unavailable on this machine
 */
public record ListenAddress(String text, boolean isOptional) {
  /** The text of the address that stands for both wildcards. */
  private static final String EVERYWHERE = "* ::*";

  // Linux's numbers for the socket option that keeps IPv4 clients away from an IPv6 socket.
  private static final int SOL_IPV6 = 41;
  private static final int IPV6_V6ONLY = 26;

  /** Parses an address; a dash in front makes it optional. */
  public static ListenAddress of(String text) {
    boolean isOptional = text.startsWith("-");
    return new ListenAddress(isOptional ? text.substring(1) : text, isOptional);
  }

  /**
   * Returns an address for each socket that a list needs. The two wildcards share one socket,
   * because the JDK cannot bind both to the same port.
   */
  public static List<ListenAddress> ofAll(List<String> texts) {
    List<ListenAddress> all = texts.stream().map(ListenAddress::of).toList();
    if (all.stream().noneMatch(ListenAddress::isAnyIpv4)
        || all.stream().noneMatch(ListenAddress::isAnyIpv6)) {
      return all;
    }
    boolean isOptional = all.stream().allMatch(ListenAddress::isOptional);
    return List.of(new ListenAddress(EVERYWHERE, isOptional));
  }

  /** The host name or IP address; stars stand for all addresses of a family. */
  public String host() {
    return switch (text) {
      case "*", EVERYWHERE -> "0.0.0.0";
      case "::*" -> "::";
      default -> text;
    };
  }

  /** Whether this is the IPv6 wildcard or loopback address. */
  public boolean isIpv6() {
    return text.startsWith("::");
  }

  private boolean isAnyIpv4() {
    return !text.equals(EVERYWHERE) && isWildcard(4);
  }

  private boolean isAnyIpv6() {
    return isWildcard(16);
  }

  private boolean isWildcard(int bytes) {
    return Arrays.equals(NetUtil.createByteArrayFromIpAddressString(host()), new byte[bytes]);
  }

  /**
   * Creates the channel that is to be bound to this address. With an ordinary one, either wildcard
   * would accept the clients of both families.
   */
  public ServerChannel newChannel(boolean usesEpoll) {
    if (isAnyIpv4()) {
      return usesEpoll
          ? new EpollServerSocketChannel(SocketProtocolFamily.INET)
          : new NioServerSocketChannel(SelectorProvider.provider(), SocketProtocolFamily.INET);
    } else if (!usesEpoll) {
      return isAnyIpv6() ? new Ipv6Channel() : new NioServerSocketChannel();
    }
    ServerChannel channel = new EpollServerSocketChannel();
    if (isAnyIpv6() && Socket.isIPv6Preferred()) {
      channel.config().setOption(new IntegerUnixChannelOption("v6only", SOL_IPV6, IPV6_V6ONLY), 1);
    }
    return channel;
  }

  /** Closes IPv4 connections as soon as they are accepted, since the JDK cannot refuse them. */
  private static final class Ipv6Channel extends NioServerSocketChannel {
    @Override
    protected int doReadMessages(List<Object> accepted) throws Exception {
      int count = super.doReadMessages(accepted);
      if (count > 0
          && accepted.getLast() instanceof SocketChannel client
          && client.localAddress().getAddress() instanceof Inet4Address) {
        accepted.removeLast();
        client.unsafe().closeForcibly();
        return 0;
      }
      return count;
    }
  }
}
