package io.hydrion.util.io;

/**
 * An address to listen on, as given in the {@code bind} directive.
 *
 * @param text the address without the leading dash that marks it optional
 * @param isOptional whether the address may be unavailable on this machine
 */
public record ListenAddress(String text, boolean isOptional) {
  /** Parses an address; a dash in front makes it optional. */
  public static ListenAddress of(String text) {
    boolean isOptional = text.startsWith("-");
    return new ListenAddress(isOptional ? text.substring(1) : text, isOptional);
  }

  /** The host name or IP address; stars stand for all addresses of a family. */
  public String host() {
    return switch (text) {
      case "*" -> "0.0.0.0";
      case "::*" -> "::";
      default -> text;
    };
  }

  /**
   * Whether this IPv6 address is already covered by a socket bound to the IPv4 wildcard, which also
   * accepts IPv6.
   */
  public boolean isIpv6() {
    return text.startsWith("::");
  }
}
