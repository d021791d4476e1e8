package io.hydrion.util.io;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.Collections;
import java.util.List;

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
