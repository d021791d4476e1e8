package io.hydrion.cluster.topology;

import io.hydrion.util.text.Printable;

/**
 * The details that a node announces about itself, which may change.
 *
 * @param host an IP address that clients can reach
 * @param port for RESP
 * @param busPort for other nodes
 * @param hostname as announced; empty: none
 * @param zone its failure domain, such as a data center; empty: unknown
 * @param weight its capacity, which determines its share of the slots; 0: it gets none
 *     automatically
 * @param refusesFailover whether, as a replica, it takes over only when an operator says so
 */
public record NodeInfo(
    String host,
    int port,
    int busPort,
    String hostname,
    String zone,
    int weight,
    boolean refusesFailover) {
  /** CLUSTER NODES and redirections show the names as they are. */
  public NodeInfo {
    host = Printable.host(host);
    hostname = Printable.host(hostname);
  }

  /** A node that may take over. */
  public NodeInfo(String host, int port, int busPort, String hostname, String zone, int weight) {
    this(host, port, busPort, hostname, zone, weight, false);
  }

  public NodeInfo withBusPort(int value) {
    return new NodeInfo(host, port, value, hostname, zone, weight, refusesFailover);
  }

  public NodeInfo withWeight(int value) {
    return new NodeInfo(host, port, busPort, hostname, zone, value, refusesFailover);
  }

  /** Where other nodes reach it, as {@code host:port}. */
  public String busAddress() {
    return host + ':' + busPort;
  }
}
