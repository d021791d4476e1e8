package io.hydrion;

import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.config.Config;
import io.hydrion.engine.Server;
import io.hydrion.time.Clock;
import io.hydrion.util.io.FileDisk;

/**
 * Starts the nodes of a cluster within this process. They agree without a bus and without Raft, so
 * they need none of the libraries for clusters. Thread-safe.
 */
public final class LocalCluster {
  private final LocalQuorum quorum = new LocalQuorum();

  public LocalCluster() {}

  /**
   * Starts a node, which the caller closes. It has no slots until CLUSTER ADDSLOTSRANGE assigns
   * some.
   *
   * @param config with {@code cluster-enabled yes}
   */
  public Hydrion start(Config config) {
    return new Hydrion(
        Server.start(config, Clock.system(), Server.randomGenerator(), new FileDisk(), quorum));
  }
}
