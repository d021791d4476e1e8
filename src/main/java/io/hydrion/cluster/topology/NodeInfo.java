package io.hydrion.cluster.topology;

import io.hydrion.util.text.Printable;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The details that a node announces about itself, which may change.
 *
 * @param host an IP address that clients can reach
 * @param port where other nodes speak RESP to it: either {@code plainPort} or {@code tlsPort}
 * @param plainPort for clients without TLS; 0: none
 * @param tlsPort for clients with TLS; 0: none
 * @param busPort for other nodes
 * @param hostname as announced; empty: none
 * @param zone its failure domain, such as a data center; empty: its host
 * @param weight its capacity, which determines its share of the slots; 0: it gets none
 *     automatically
 * @param priority its {@code replica-priority}: lower values take over first, but 0 only when an
 *     operator says so
 * @param versions the cluster versions that its build supports
 * @param group its part in a replication group; null in a sharded cluster
 * @param clusterName the {@code cluster-name} under which it has announced this; null: none
 */
public record NodeInfo(
    String host,
    int port,
    int plainPort,
    int tlsPort,
    int busPort,
    String hostname,
    String zone,
    int weight,
    int priority,
    ClusterVersions versions,
    @Nullable GroupMember group,
    @Nullable String clusterName) {
  /**
   * The details that only the nodes of a replication group announce.
   *
   * @param isWitness whether it only votes, and never has data
   * @param sentinelPort 0: none
   * @param isAnnounced whether Sentinel's clients are told of it while it is a replica
   */
  public record GroupMember(boolean isWitness, int sentinelPort, boolean isAnnounced) {}

  /**
   * The length of the node ID prefix in a bus address. It is enough to distinguish nodes that reuse
   * an address, and short because gossip sends it often.
   */
  private static final int ID_PREFIX = 8;

  /**
   * Sanitizes the host names, which CLUSTER NODES and redirects show verbatim. If only {@code port}
   * is given, it is taken as the plaintext port.
   */
  public NodeInfo {
    Objects.requireNonNull(versions);
    host = Printable.host(host);
    hostname = Printable.host(hostname);
    if (plainPort == 0 && tlsPort == 0) {
      plainPort = port;
    }
  }

  public NodeInfo withBusPort(int value) {
    return with(value, weight);
  }

  public NodeInfo withWeight(int value) {
    return with(busPort, value);
  }

  private NodeInfo with(int bus, int share) {
    return new NodeInfo(
        host,
        port,
        plainPort,
        tlsPort,
        bus,
        hostname,
        zone,
        share,
        priority,
        versions,
        group,
        clusterName);
  }

  /** Returns these details with an empty host and no ports, which nobody can connect to. */
  NodeInfo withoutAddress() {
    GroupMember member =
        group == null ? null : new GroupMember(group.isWitness(), 0, group.isAnnounced());
    return new NodeInfo("", 0, 0, 0, 0, "", zone, weight, priority, versions, member, clusterName);
  }

  /** Whether, as a replica, it takes over only when an operator says so. */
  public boolean refusesFailover() {
    return priority == 0;
  }

  public boolean isWitness() {
    return group != null && group.isWitness();
  }

  /** Whether both nodes have the same {@code cluster-shards}, so that they fit into one cluster. */
  public boolean hasModeOf(NodeInfo other) {
    return (group == null) == (other.group == null);
  }

  /**
   * The port to report to a client: the TLS or plaintext port that matches its connection, if the
   * node has one.
   */
  public int clientPort(boolean isEncrypted) {
    int same = isEncrypted ? tlsPort : plainPort;
    return same == 0 ? port : same;
  }

  /** The node's cluster bus address, as {@code host:port}. */
  public String busAddress() {
    return host + ':' + busPort;
  }

  /**
   * The bus address with an ID prefix, for messages that only the node with this ID may receive.
   */
  public String busAddress(String id) {
    return addressOf(id, busAddress());
  }

  /** Puts the beginning of a node's id before its bus address: {@code id@host:port}. */
  public static String addressOf(String id, String busAddress) {
    return id.substring(0, Math.min(id.length(), ID_PREFIX)) + '@' + busAddress;
  }

  /** The node's failure domain: its zone, or its host if no zone is set. */
  public String failureDomain() {
    return zone.isEmpty() ? host : zone;
  }

  /** The node's RESP address, as {@code host:port}. */
  public String address() {
    return host + ':' + port;
  }
}
