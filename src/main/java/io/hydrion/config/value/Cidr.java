package io.hydrion.config.value;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.List;

/** A range of IPv4 or IPv6 addresses, such as {@code 10.0.0.0/8}. Immutable. */
public final class Cidr {
  /** The first bytes of an IPv4 address that is written as IPv6: {@code ::ffff:10.0.0.1}. */
  private static final byte[] MAPPED = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, -1, -1};

  private final String text;
  private final byte[] network;
  private final int prefixLength;

  private Cidr(String text, byte[] network, int prefixLength) {
    this.text = text;
    this.network = network;
    this.prefixLength = prefixLength;
  }

  /**
   * Parses a range or a single address. No name is looked up.
   *
   * @throws IllegalArgumentException when it is neither
   */
  public static Cidr parse(String text) {
    int slash = text.indexOf('/');
    String address = slash < 0 ? text : text.substring(0, slash);
    byte[] bytes =
        address.matches("[0-9a-fA-F:.]+")
            ? NetUtil.createByteArrayFromIpAddressString(address)
            : null;
    if (bytes == null || (slash >= 0 && !text.substring(slash + 1).matches("[0-9]{1,3}"))) {
      throw new IllegalArgumentException("'" + text + "' is no IP address or CIDR range");
    }
    int length = slash < 0 ? bytes.length * 8 : Integer.parseInt(text.substring(slash + 1));
    if (length > bytes.length * 8) {
      throw new IllegalArgumentException("the prefix of '" + text + "' is too long");
    }
    Cidr range = new Cidr(text, bytes, length);
    if (!range.contains(bytes)) {
      throw new IllegalArgumentException("'" + text + "' has bits set beyond its prefix");
    }
    // Convert an IPv4-mapped range to IPv4, because Java reports such clients with IPv4 addresses.
    return bytes.length == 16 && Arrays.equals(bytes, 0, MAPPED.length, MAPPED, 0, MAPPED.length)
        ? new Cidr(text, Arrays.copyOfRange(bytes, MAPPED.length, 16), length - MAPPED.length * 8)
        : range;
  }

  /**
   * Whether any of the ranges contains the address. An IPv6 range never contains an IPv4 address.
   */
  public static boolean anyContains(List<Cidr> ranges, InetAddress address) {
    byte[] bytes = address.getAddress();
    for (Cidr range : ranges) {
      if (range.contains(bytes)) {
        return true;
      }
    }
    return false;
  }

  private boolean contains(byte[] address) {
    if (address.length != network.length) {
      return false;
    }
    for (int i = 0; i < address.length; i++) {
      int bits = Math.clamp(prefixLength - 8L * i, 0, 8);
      if ((byte) (address[i] & (0xff00 >> bits)) != network[i]) {
        return false;
      }
    }
    return true;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Cidr range && text.equals(range.text);
  }

  @Override
  public int hashCode() {
    return text.hashCode();
  }

  @Override
  public String toString() {
    return text;
  }
}
