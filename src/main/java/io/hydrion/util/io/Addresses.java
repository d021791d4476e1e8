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

/** Formats network addresses, and discovers this machine's own. */
public final class Addresses {
  /**
   * An address reserved for documentation (RFC 5737), so it can be reached only through the default
   * route.
   */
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

  /** Extracts the host from a {@code host:port} string, in the form of {@link #canonicalHost}. */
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

  /**
   * Extracts the IP address from an {@code ip:port} string made by {@link #text}, without a DNS
   * lookup. Returns null for any other string.
   */
  public static @Nullable InetAddress ip(String text) {
    int colon = text.lastIndexOf(':');
    // The address of a client without a socket starts with "?". Skip parsing it, to avoid loading
    // Netty at startup.
    return colon < 0 || text.startsWith("?")
        ? null
        : NetUtil.createInetAddressFromIpAddressString(withoutScope(text.substring(0, colon)));
  }

  private static String withoutScope(String host) {
    int percent = host.indexOf('%');
    return percent < 0 ? host : host.substring(0, percent) + "]";
  }

  /**
   * Returns the address by which per-IP limits group clients: the IPv4 address itself, or the /64
   * network of an IPv6 address, since a single host may use that whole network.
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
   * Returns an address at which other machines can reach this server. Prefers the source address of
   * the route to those machines, if the server listens on it.
   *
   * @param bound the server's listening addresses, as given in the {@code bind} directive
   * @param peers some of the other machines, possibly including this one
   */
  public static String reachable(List<String> bound, List<InetAddress> peers) {
    List<String> hosts = bound.stream().map(text -> ListenAddress.of(text).host()).toList();
    List<InetAddress> listening = hosts.stream().flatMap(host -> resolve(host).stream()).toList();
    boolean isAnyIpv4 = listening.contains(resolve("0.0.0.0").orElseThrow());
    boolean isAnyIpv6 = listening.contains(resolve("::").orElseThrow());
    Stream<InetAddress> routes =
        Stream.concat(peers.stream(), resolve(BEYOND_DEFAULT_ROUTE).stream())
            .flatMap(peer -> sourceFor(peer).stream());
    return Stream.of(
            routes,
            listening.stream().filter(Addresses::isOwn),
            isAnyIpv4 || isAnyIpv6 ? interfaceAddresses() : Stream.<InetAddress>empty())
        .flatMap(each -> each)
        .filter(address -> !address.isLoopbackAddress() && !address.isAnyLocalAddress())
        .filter(
            address ->
                listening.contains(address)
                    || (address instanceof Inet4Address
                        ? isAnyIpv4
                        : isAnyIpv6 && !address.isLinkLocalAddress()))
        .map(Addresses::host)
        .findFirst()
        .orElse(isAnyIpv4 || hosts.isEmpty() ? "127.0.0.1" : isAnyIpv6 ? "::1" : hosts.getFirst());
  }

  private static Optional<InetAddress> resolve(String host) {
    try {
      return Optional.of(InetAddress.getByName(host));
    } catch (UnknownHostException e) {
      return Optional.empty();
    }
  }

  /** Whether an address belongs to this machine. An optional address in {@code bind} may not. */
  private static boolean isOwn(InetAddress address) {
    try {
      return NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      return false;
    }
  }

  /**
   * Returns the local address used to reach a peer. Connecting a datagram socket selects a route
   * without sending anything.
   */
  private static Optional<InetAddress> sourceFor(InetAddress peer) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(new InetSocketAddress(peer, DISCARD_PORT));
      return Optional.of(socket.getLocalAddress());
    } catch (SocketException e) {
      return Optional.empty();
    }
  }

  /**
   * The IPv4 addresses of the active network interfaces, oldest first, since bridges and tunnels
   * are added later.
   */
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
      // Treat a failure to list the interfaces like having no network.
    }
    return found.stream().filter(address -> address instanceof Inet4Address);
  }
}
