package io.hydrion.util.io;

import io.netty.util.NetUtil;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Formats and finds addresses. */
public final class Addresses {
  private Addresses() {}

  /** An address in the form in which CLIENT LIST shows it. */
  public static String text(SocketAddress address) {
    if (address instanceof InetSocketAddress inet) {
      String host = inet.getAddress().getHostAddress();
      return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + inet.getPort();
    }
    return "?:0";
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
   * An address at which other machines can reach a server of this one.
   *
   * @param bound the addresses on which it listens; stars stand for all
   */
  public static String reachable(List<String> bound) {
    for (String address : bound) {
      if (address.indexOf('*') < 0 && !address.startsWith("-") && !address.equals("0.0.0.0")) {
        return address;
      }
    }
    try {
      for (NetworkInterface device : Collections.list(NetworkInterface.getNetworkInterfaces())) {
        if (device.isUp() && !device.isLoopback()) {
          for (InetAddress address : Collections.list(device.getInetAddresses())) {
            if (address instanceof Inet4Address) {
              return address.getHostAddress();
            }
          }
        }
      }
    } catch (SocketException e) {
      // As without a network.
    }
    return "127.0.0.1";
  }
}
