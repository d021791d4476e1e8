package io.hydrion.cluster.topology;

import static io.hydrion.config.Directives.CLUSTER_PREFERRED_ENDPOINT_TYPE;

import io.hydrion.config.Settings;

/** How clients are told to reach a node, by {@code cluster-preferred-endpoint-type}. */
public enum Endpoint {
  IP,
  HOSTNAME,

  /** Clients should keep their current host and use only the port. */
  UNKNOWN;

  /** The placeholder sent when a hostname is preferred but the node has none. */
  private static final String NO_HOSTNAME = "?";

  public static Endpoint of(Settings settings) {
    return switch (settings.get(CLUSTER_PREFERRED_ENDPOINT_TYPE)) {
      case "hostname" -> HOSTNAME;
      case "unknown-endpoint" -> UNKNOWN;
      default -> IP;
    };
  }

  /** The host to report to clients. An empty string tells them to keep their current host. */
  public String host(NodeInfo node) {
    return switch (this) {
      case IP -> node.host();
      case HOSTNAME -> node.hostname().isEmpty() ? NO_HOSTNAME : node.hostname();
      case UNKNOWN -> "";
    };
  }

  /** Returns the node's {@code host:port} for a MOVED redirect. */
  public String address(NodeInfo node, boolean isEncrypted) {
    return host(node) + ":" + node.clientPort(isEncrypted);
  }
}
