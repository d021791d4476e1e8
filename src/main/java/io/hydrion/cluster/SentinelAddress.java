package io.hydrion.cluster;

import static io.hydrion.config.Directives.TLS_PORT;

import io.hydrion.cluster.topology.Endpoint;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;

/** The address of a node as reported to clients of {@code sentinel-port}. */
public record SentinelAddress(String host, int port) {
  /**
   * Returns the address that Sentinel reports for a node. If Sentinel uses TLS, that is the node's
   * TLS port.
   */
  public static SentinelAddress of(Node node, Settings settings) {
    NodeInfo info = node.info();
    boolean isNamed = Endpoint.of(settings) == Endpoint.HOSTNAME && !info.hostname().isEmpty();
    return new SentinelAddress(
        isNamed ? info.hostname() : info.host(), info.clientPort(settings.get(TLS_PORT) != 0));
  }

  /** Formats the address as {@code host:port}, with an IPv6 address in brackets. */
  public String name() {
    return Addresses.text(host, port);
  }

  /** Formats the address as {@code host port}, as used in Sentinel events. */
  public String words() {
    return host + " " + port;
  }
}
