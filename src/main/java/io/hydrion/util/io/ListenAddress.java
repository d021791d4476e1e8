package io.hydrion.util.io;

import static java.util.stream.Collectors.joining;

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
 * @param text the address without the leading dash that marks it optional, or several addresses
 *     that share a socket, separated by spaces
 * @param isOptional whether the address may be unavailable on this machine
 */
public record ListenAddress(String text, boolean isOptional) {
  private static final String ANY_IPV4 = "0.0.0.0";

  // Linux's numbers for the socket option that keeps IPv4 clients away from an IPv6 socket.
  private static final int SOL_IPV6 = 41;
  private static final int IPV6_V6ONLY = 26;

  /** Parses an address; a dash in front makes it optional. */
  public static ListenAddress of(String text) {
    boolean isOptional = text.startsWith("-");
    return new ListenAddress(isOptional ? text.substring(1) : text, isOptional);
  }

  /**
   * Returns an address for each socket that a list needs. The JDK cannot bind the IPv6 wildcard to
   * the same port as any IPv4 address, so these share one socket. Epoll needs that only for the two
   * wildcards.
   */
  public static List<ListenAddress> ofAll(List<String> texts, boolean usesEpoll) {
    List<ListenAddress> all =
        texts.stream()
            .flatMap(text -> Arrays.stream(text.split(" ")))
            .map(ListenAddress::of)
            .toList();
    List<ListenAddress> ipv4 =
        all.stream().filter(each -> NetUtil.isValidIpV4Address(each.host())).toList();
    boolean sharesSocket =
        all.stream().anyMatch(ListenAddress::isAnyIpv6)
            && (all.stream().anyMatch(ListenAddress::isAnyIpv4)
                || (!usesEpoll && !ipv4.isEmpty() && ipv4.size() == all.size() - 1));
    if (!sharesSocket) {
      return all;
    }
    String text = ipv4.stream().map(ListenAddress::host).collect(joining(" ", "", " ::*"));
    return List.of(new ListenAddress(text, all.stream().allMatch(ListenAddress::isOptional)));
  }

  /** The host name or IP address; stars stand for all addresses of a family. */
  public String host() {
    return switch (text) {
      case "*" -> ANY_IPV4;
      case "::*" -> "::";
      default -> isShared() ? ANY_IPV4 : text;
    };
  }

  private boolean isShared() {
    return text.contains(" ");
  }

  /** Whether this is the IPv6 wildcard or loopback address. */
  public boolean isIpv6() {
    return text.startsWith("::");
  }

  private boolean isAnyIpv4() {
    return !isShared() && isWildcard(4);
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
      return isAnyIpv6() || isShared()
          ? new Ipv6Channel(List.of(text.split(" ")))
          : new NioServerSocketChannel();
    }
    ServerChannel channel = new EpollServerSocketChannel();
    if (isAnyIpv6() && Socket.isIPv6Preferred()) {
      channel.config().setOption(new IntegerUnixChannelOption("v6only", SOL_IPV6, IPV6_V6ONLY), 1);
    }
    return channel;
  }

  /** Closes connections to unlisted IPv4 addresses at once, since the JDK cannot refuse them. */
  private static final class Ipv6Channel extends NioServerSocketChannel {
    private final List<String> hosts;

    Ipv6Channel(List<String> hosts) {
      this.hosts = hosts;
    }

    @Override
    protected int doReadMessages(List<Object> accepted) throws Exception {
      int count = super.doReadMessages(accepted);
      if (count > 0
          && accepted.getLast() instanceof SocketChannel client
          && client.localAddress().getAddress() instanceof Inet4Address local
          && !hosts.contains(ANY_IPV4)
          && !hosts.contains(local.getHostAddress())) {
        accepted.removeLast();
        client.unsafe().closeForcibly();
        return 0;
      }
      return count;
    }
  }
}
