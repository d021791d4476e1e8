package io.hydrion.util.io;

import io.netty.util.NetUtil;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Formats and finds addresses. */
public final class Addresses {
  /** Reserved for documentation (RFC 5737), so only a default route leads there. */
  private static final String BEYOND_DEFAULT_ROUTE = "203.0.113.1";

  private static final int DISCARD_PORT = 9;

  private Addresses() {}

  /** An address in the form in which CLIENT LIST shows it. */
  public static String text(SocketAddress address) {
    if (address instanceof InetSocketAddress inet) {
      return text(host(inet.getAddress()), inet.getPort());
    }
    return "?:0";
  }

  /** A host and a port; an IPv6 address gets brackets. */
  public static String text(String host, int port) {
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
  }

  /** An IP address in its shortest notation (RFC 5952), which Redis uses too. */
  public static String host(InetAddress address) {
    return canonicalHost(address.getHostAddress());
  }

  /**
   * An IPv6 address as {@link #host} writes it, without brackets. Any other text stays as it is.
   */
  public static String canonicalHost(String host) {
    InetAddress ip =
        host.indexOf(':') < 0 ? null : NetUtil.createInetAddressFromIpAddressString(host);
    if (ip == null) {
      return host;
    }
    int percent = host.indexOf('%');
    boolean needsScope = percent >= 0 && ip.isLinkLocalAddress();
    return NetUtil.toAddressString(ip)
        + (needsScope ? host.substring(percent).replace("]", "") : "");
  }

  /** The {@link #canonicalHost} in a {@code host:port}. */
  public static String hostOf(String text) {
    return canonicalHost(text.substring(0, Math.max(0, text.lastIndexOf(':'))));
  }

  /** Whether two texts are the same name, or the same IP address in any notation. */
  public static boolean isSameHost(String a, String b) {
    return canonicalHost(a).equalsIgnoreCase(canonicalHost(b));
  }

  /** Whether two texts are the same {@code host:port} in any notation. No name is looked up. */
  public static boolean isSame(String a, String b) {
    int colon = a.lastIndexOf(':');
    return colon < 0 ? a.equals(b) : b.endsWith(a.substring(colon)) && hostOf(a).equals(hostOf(b));
  }

  /** The IP address in a {@link #text}; null for any other text. No name is looked up. */
  public static @Nullable InetAddress ip(String text) {
    int colon = text.lastIndexOf(':');
    return colon < 0 || text.startsWith("?") // no socket; this spares the start from loading Netty
        ? null
        : NetUtil.createInetAddressFromIpAddressString(withoutScope(text.substring(0, colon)));
  }

  private static String withoutScope(String host) {
    int percent = host.indexOf('%');
    return percent < 0 ? host : host.substring(0, percent) + "]";
  }

  /**
   * What limits count as one address: an IPv4 address, or the /64 network of an IPv6 address, all
   * of which a single host may use.
   */
  public static InetAddress network(InetAddress address) {
    if (address instanceof Inet4Address || address.isLoopbackAddress()) {
      return address;
    }
    byte[] bytes = address.getAddress();
    Arrays.fill(bytes, 8, 16, (byte) 0);
    try {
      return InetAddress.getByAddress(bytes);
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }

  /** Whether both ends of a connection are on this machine. */
  public static boolean isLocal(SocketAddress remote, SocketAddress local) {
    return remote instanceof InetSocketAddress from
        && local instanceof InetSocketAddress to
        && (from.getAddress().isLoopbackAddress() || from.getAddress().equals(to.getAddress()));
  }

  /**
   * An address at which other machines can reach a server of this one: the one from which this
   * machine reaches them, if the server listens there.
   *
   * @param bound the addresses on which it listens, as the directive {@code bind} has them
   * @param peers some of those machines, perhaps including this one
   */
  public static String reachable(List<String> bound, List<InetAddress> peers) {
    List<String> hosts = bound.stream().map(text -> ListenAddress.of(text).host()).toList();
    List<InetAddress> listening = hosts.stream().flatMap(host -> resolve(host).stream()).toList();
    boolean isAnywhere = listening.stream().anyMatch(InetAddress::isAnyLocalAddress);
    Stream<InetAddress> routes =
        Stream.concat(peers.stream(), resolve(BEYOND_DEFAULT_ROUTE).stream())
            .flatMap(peer -> sourceFor(peer).stream());
    return Stream.of(
            routes,
            listening.stream().filter(Addresses::isOwn),
            isAnywhere ? interfaceAddresses() : Stream.<InetAddress>empty())
        .flatMap(each -> each)
        .filter(address -> !address.isLoopbackAddress() && !address.isAnyLocalAddress())
        .filter(
            address ->
                listening.contains(address)
                    || (isAnywhere
                        && (address instanceof Inet4Address || !address.isLinkLocalAddress())))
        .map(Addresses::host)
        .findFirst()
        .orElse(isAnywhere || hosts.isEmpty() ? "127.0.0.1" : hosts.getFirst());
  }

  private static Optional<InetAddress> resolve(String host) {
    try {
      return Optional.of(InetAddress.getByName(host));
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
  }

  /** An optional address of {@code bind} may be missing on this machine. */
  private static boolean isOwn(InetAddress address) {
    try {
      return NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      return false;
    }
  }

  /** Connecting a datagram socket chooses a route, and sends nothing. */
  private static Optional<InetAddress> sourceFor(InetAddress peer) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(new InetSocketAddress(peer, DISCARD_PORT));
      return Optional.of(socket.getLocalAddress());
    } catch (SocketException e) {
      return Optional.empty();
    }
  }

  /** Oldest interface first: bridges and tunnels are added later. */
  private static Stream<InetAddress> interfaceAddresses() {
    List<InetAddress> found = new ArrayList<>();
    try {
      List<NetworkInterface> devices = Collections.list(NetworkInterface.getNetworkInterfaces());
      devices.sort(Comparator.comparingInt(NetworkInterface::getIndex));
      for (NetworkInterface device : devices) {
        if (device.isUp()) {
          found.addAll(Collections.list(device.getInetAddresses()));
        }
      }
    } catch (SocketException e) {
      // As without a network.
    }
    return found.stream().filter(address -> address instanceof Inet4Address);
  }
}
