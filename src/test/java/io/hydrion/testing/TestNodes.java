package io.hydrion.testing;

import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.NodeInfo;

/** Describes the nodes of test clusters. */
public final class TestNodes {
  private TestNodes() {}

  /** The details of a node without TLS that is eligible for automatic failover. */
  public static NodeInfo info(
      String host, int port, int busPort, String hostname, String zone, int weight) {
    return new NodeInfo(
        host,
        port,
        port,
        0,
        busPort,
        hostname,
        zone,
        weight,
        100,
        ClusterVersions.OF_THIS_BUILD,
        null,
        null);
  }
}
