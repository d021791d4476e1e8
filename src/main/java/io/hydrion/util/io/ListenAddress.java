package io.hydrion.util.io;

/**
 * An address to listen on, as the directive {@code bind} has it.
 *
 * @param text the address without its dash
 * @param isOptional whether this machine may lack it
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
   * Whether an IPv6 address is covered by a socket for all IPv4 addresses, which accepts IPv6 too.
   */
  public boolean isIpv6() {
    return text.startsWith("::");
  }
}
