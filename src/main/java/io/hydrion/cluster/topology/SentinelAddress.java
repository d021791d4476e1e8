package io.hydrion.cluster.topology;

import static io.hydrion.config.Directives.TLS_PORT;

import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;

/** Where the clients of {@code sentinel-port} are told to connect to a node. */
public record SentinelAddress(String host, int port) {
  /** A Sentinel that speaks TLS names the ports for TLS. */
  public static SentinelAddress of(Node node, Settings settings) {
    NodeInfo info = node.info();
    boolean isNamed = Endpoint.of(settings) == Endpoint.HOSTNAME && !info.hostname().isEmpty();
    return new SentinelAddress(
        isNamed ? info.hostname() : info.host(), info.clientPort(settings.get(TLS_PORT) != 0));
  }

  /** As {@code host:port}, with an IPv6 address in brackets. */
  public String name() {
    return Addresses.text(host, port);
  }

  /** As {@code host port}, the form that events have. */
  public String words() {
    return host + " " + port;
  }
}
