package io.hydrion.cluster.topology;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_HOSTNAME;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_IP;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_TLS_PORT;
import static io.hydrion.config.Directives.CLUSTER_NAME;
import static io.hydrion.config.Directives.CLUSTER_PORT;
import static io.hydrion.config.Directives.CLUSTER_REPLICA_NO_FAILOVER;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;
import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.CLUSTER_ZONE;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCED;
import static io.hydrion.config.Directives.REPLICA_PRIORITY;
import static io.hydrion.config.Directives.SENTINEL_PORT;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.TLS_PORT;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.io.Addresses;
import java.net.InetAddress;
import java.util.List;
import java.util.function.Supplier;

/** The information that a node announces to the others, based on its settings. Thread-safe. */
public final class Announcement {
  public static final int BUS_PORT_DISTANCE = 10_000;

  private final Settings settings;

  /**
   * This node's reachable address. It is determined at startup, because that may need DNS and
   * {@link #info} runs on event loops.
   */
  private final String ownHost;

  /**
   * @param seeds supplies the seeds' IP addresses; called once, and only if {@code
   *     cluster-announce-ip} is not set
   */
  public Announcement(Settings settings, Supplier<List<InetAddress>> seeds) {
    this.settings = settings;
    boolean isGiven = !settings.get(CLUSTER_ANNOUNCE_IP).isEmpty();
    ownHost = Addresses.reachable(settings.get(BIND), isGiven ? List.of() : seeds.get());
  }

  /** Builds the node details to announce from the current settings. */
  public NodeInfo info() {
    int plainPort = portOr(CLUSTER_ANNOUNCE_PORT, settings, settings.get(PORT));
    int tlsPort = portOr(CLUSTER_ANNOUNCE_TLS_PORT, settings, settings.get(TLS_PORT));

    NodeInfo.GroupMember member =
        new NodeInfo.GroupMember(
            settings.get(CLUSTER_WITNESS),
            settings.get(SENTINEL_PORT),
            settings.get(REPLICA_ANNOUNCED));
    return new NodeInfo(
        host(),
        Tls.peersUseTlsPort(settings) ? tlsPort : plainPort,
        plainPort,
        tlsPort,
        portOr(CLUSTER_ANNOUNCE_BUS_PORT, settings, busPort(settings)),
        settings.get(CLUSTER_ANNOUNCE_HOSTNAME),
        settings.get(CLUSTER_ZONE),
        settings.get(CLUSTER_WEIGHT),
        settings.get(CLUSTER_REPLICA_NO_FAILOVER) ? 0 : settings.get(REPLICA_PRIORITY),
        ClusterVersions.OF_THIS_BUILD,
        settings.isReplicationGroup() ? member : null,
        settings.getOrNull(CLUSTER_NAME));
  }

  /** Returns the port on which this node's cluster bus listens. */
  public static int busPort(Settings settings) {
    boolean followsTls =
        settings.get(TLS_PORT) != 0 && (settings.get(TLS_CLUSTER) || settings.get(PORT) == 0);
    return portOr(
        CLUSTER_PORT, settings, settings.get(followsTls ? TLS_PORT : PORT) + BUS_PORT_DISTANCE);
  }

  private static int portOr(Directive<Integer> directive, Settings settings, int otherwise) {
    int port = settings.get(directive);
    return port == 0 ? otherwise : port;
  }

  private String host() {
    String given = settings.get(CLUSTER_ANNOUNCE_IP);
    return Addresses.canonicalHost(given.isEmpty() ? ownHost : given);
  }
}
