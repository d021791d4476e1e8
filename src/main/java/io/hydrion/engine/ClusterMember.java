package io.hydrion.engine;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PORT;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.TLS_CLUSTER;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.ForwardingTransport;
import io.hydrion.cluster.agent.ClusterAgent;
import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.agent.RaftQuorum;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.config.Settings;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Connects a server with the other nodes of its cluster. Only servers with {@code cluster-enabled
 * yes} load this class and its libraries.
 */
final class ClusterMember implements AutoCloseable {
  static final String DIRECTORY = "cluster";

  private final RaftQuorum quorum;
  private final @Nullable Path temporary;

  private ClusterMember(RaftQuorum quorum, @Nullable Path temporary) {
    this.quorum = quorum;
    this.temporary = temporary;
  }

  /**
   * Makes a server, which has a port already, a node.
   *
   * @param keepsFiles whether it is the same node after a restart
   */
  static ClusterMember join(
      Engine engine, ForwardingTransport transport, Disk disk, boolean keepsFiles)
      throws IOException {
    Settings settings = engine.context.settings();
    requireSecret(engine);
    boolean isAnywhere = settings.isEphemeral(PORT) && settings.get(CLUSTER_PORT) == 0;
    Path temporary = keepsFiles ? null : Files.createTempDirectory("hydrion-cluster");
    Path directory = temporary == null ? settings.resolve(DIRECTORY) : temporary;
    try {
      RaftQuorum quorum =
          new RaftQuorum(
              isAnywhere ? 0 : Announcement.busPort(settings),
              port ->
                  new ClusterAgent(
                      isAnywhere
                          ? Announcement.of(settings).withBusPort(0)
                          : Announcement.of(settings),
                      port,
                      settings,
                      engine.admission::nodeSecret,
                      settings.get(TLS_CLUSTER) ? engine.tls : null,
                      engine.context.clock(),
                      engine.context.random(),
                      disk,
                      directory,
                      () -> progress(engine)));
      engine.joinCluster(quorum.id(), quorum, transport);
      return new ClusterMember(quorum, temporary);
    } catch (NoClassDefFoundError e) {
      throw CLUSTER_ENABLED.error(
          "cluster-enabled needs the libraries scalecube-cluster, ratis-server and"
              + " ratis-metrics-default: "
              + e.getMessage());
    }
  }

  /** Refuses a configuration with which no other node could log in. */
  static void requireSecret(Engine engine) {
    if (engine.admission.nodeSecret(true) == null) {
      throw CLUSTER_SECRET.error(
          "cluster-secret is needed when ACL rules restrict the default user or set its password");
    }
  }

  private static Progress progress(Engine engine) {
    Cluster cluster = engine.cluster();
    return new Progress(
        engine.replication.history().offset(),
        engine.context.keyspace().size(0) > 0,
        cluster == null ? Set.of() : cluster.inSync().report());
  }

  /** The port for other nodes. */
  int port() {
    return quorum.port();
  }

  @Override
  public void close() {
    quorum.close();
    if (temporary != null) {
      try (Stream<Path> files = Files.walk(temporary)) {
        List<Path> inner = files.sorted(Comparator.reverseOrder()).toList();
        for (Path file : inner) {
          Files.deleteIfExists(file);
        }
      } catch (IOException e) {
        temporary.toFile().deleteOnExit(); // somebody else has it open
      }
    }
  }
}
