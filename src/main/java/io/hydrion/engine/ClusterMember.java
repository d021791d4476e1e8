package io.hydrion.engine;

import static io.hydrion.config.Directives.APPENDFSYNC;
import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.CLUSTER_ACKS;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;
import static io.hydrion.config.Directives.CLUSTER_PORT;
import static io.hydrion.config.Directives.CLUSTER_REPLICA_VALIDITY_FACTOR;
import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.CLUSTER_SECRET_ALTERNATE;
import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static io.hydrion.config.Directives.CLUSTER_SHARDS;
import static io.hydrion.config.Directives.CLUSTER_UNCLEAN_FAILOVER;
import static io.hydrion.config.Directives.NO_APPENDFSYNC_ON_REWRITE;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPL_PING_REPLICA_PERIOD;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.InSyncReplicas;
import io.hydrion.cluster.agent.ClusterAgent;
import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.agent.PasswordFile;
import io.hydrion.cluster.agent.RaftQuorum;
import io.hydrion.cluster.agent.UncleanShutdownMarker;
import io.hydrion.cluster.agent.UncleanShutdownMarker.Durability;
import io.hydrion.cluster.agent.VersionGuard;
import io.hydrion.cluster.agent.Watchdog;
import io.hydrion.cluster.bus.PeerAuthenticator;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.durability.LibraryFiles;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.Journal;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.ReplicationHistory;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.limits.Logins;
import io.hydrion.server.resp.RespServer;
import io.hydrion.util.OptionalDependency;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Connects a server with the other nodes of its cluster. Only servers with {@code cluster-enabled
 * yes} load this class and its libraries.
 */
final class ClusterMember implements AutoCloseable {
  static final String DIRECTORY = "cluster";

  /** The lowest disk throughput, 10 MB per second, that is not treated as a stall. */
  private static final long DISK_BYTES_PER_MILLI = 10_000;

  /**
   * How long all event loops may be unresponsive before the node loses its lease. Equals Redis's
   * default cluster-node-timeout.
   */
  private static final long LOOP_TIMEOUT_MILLIS = 15_000;

  private static final long MARKER_MILLIS = 250;

  private final Engine engine;
  private final RaftQuorum quorum;
  private final UncleanShutdownMarker marker;

  private ClusterMember(Engine engine, RaftQuorum quorum, UncleanShutdownMarker marker) {
    this.engine = engine;
    this.quorum = quorum;
    this.marker = marker;
  }

  /** Throws if the node's directory has a cluster version that this build lacks. */
  static void checkVersion(Settings settings, Disk disk) {
    try {
      VersionGuard.check(disk, settings.resolve(DIRECTORY));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Makes a server whose ports are already bound a cluster node.
   *
   * @param server the server's RESP listeners
   */
  static ClusterMember join(Engine engine, RespServer server, Disk disk) throws IOException {
    Settings settings = engine.context.settings();
    checkSettings(engine);
    boolean isAnywhere = settings.isEphemeral(PORT) && settings.get(CLUSTER_PORT) == 0;
    Path directory = settings.resolve(DIRECTORY);
    try {
      Announcement announcement = new Announcement(settings, () -> Seeds.hosts(settings));
      UncleanShutdownMarker marker =
          new UncleanShutdownMarker(
              disk, directory, settings.get(APPENDONLY), UncleanShutdownMarker.bootId());
      RaftQuorum.Starter starter =
          port -> {
            ClusterAgent agent =
                new ClusterAgent(
                    isAnywhere ? announcement.info().withBusPort(0) : announcement.info(),
                    port,
                    settings,
                    new Authenticator(settings, engine.admission, engine.context.logins()),
                    settings.get(TLS_CLUSTER) ? engine.tls : null,
                    engine.context.clock(),
                    engine.context.random(),
                    disk,
                    directory,
                    () -> progress(engine, marker.mayHaveLostWrites()));
            vitalParts(engine, server).forEach(agent::watch);
            return agent;
          };
      RaftQuorum quorum = new RaftQuorum(isAnywhere ? 0 : Announcement.busPort(settings), starter);
      engine.joinCluster(
          quorum.id(),
          quorum,
          announcement,
          server.nodeLinks(),
          new PasswordFile(disk, directory),
          new LibraryFiles(disk, directory));
      requireNonNull(engine.cluster()).setLossAcceptor(marker::dismiss);
      return new ClusterMember(engine, quorum, marker);
    } catch (NoClassDefFoundError e) {
      throw CLUSTER_ENABLED.error(OptionalDependency.CLUSTER.neededBy("cluster-enabled"));
    }
  }

  /**
   * Starts updating the unclean-shutdown marker. Called after loading the data and before serving
   * clients.
   */
  void markRunning() {
    engine
        .context
        .settings()
        .addListener(
            this::updateMarker, CLUSTER_ACKS, APPENDONLY, APPENDFSYNC, NO_APPENDFSYNC_ON_REWRITE);
    engine.context.timers().every(MARKER_MILLIS, this::updateMarker);
    engine
        .persistence
        .durability()
        .onEnd(() -> marker.close(engine.persistence.rdbSaver().isSavedOnShutdown()));
  }

  private void updateMarker() {
    Cluster cluster = requireNonNull(engine.cluster());
    // The leader gives no lease to a primary that has lost writes, and a replica gets them back.
    if (cluster.hasLease() && (engine.replication.link() == null || cluster.isSynced())) {
      marker.dismiss();
    }

    Settings settings = engine.context.settings();
    if (!settings.get(CLUSTER_ACKS).equals("in-sync")) {
      marker.update(null);
    } else if (!settings.get(APPENDONLY) || engine.persistence.durability().isIncomplete()) {
      marker.update(Durability.MEMORY);
    } else if (settings.get(APPENDFSYNC).equals("always")
        && !settings.get(NO_APPENDFSYNC_ON_REWRITE)) {
      marker.update(Durability.DISK);
    } else {
      marker.update(Durability.PAGE_CACHE);
    }
  }

  /** Returns the components that must make progress for a node to keep its lease. */
  private static List<Watchdog.Part> vitalParts(Engine engine, RespServer server) {
    Journal journal = engine.context.journal();
    Stream<Watchdog.Part> core =
        Stream.of(
            new Watchdog.Part(
                "Its append log",
                () -> {
                  AppendLog current = journal.log();
                  return current != null ? current.oldestTask() : Watchdog.IDLE;
                },
                () -> {
                  AppendLog current = journal.log();
                  return Watchdog.DISK_TIMEOUT_MILLIS
                      + (current != null ? current.pendingBytes() / DISK_BYTES_PER_MILLI : 0);
                }),
            new Watchdog.Part(
                "Each of its event loops", server::pingLoops, () -> LOOP_TIMEOUT_MILLIS));
    return Stream.concat(core, engine.modules.livenessChecks.stream()).toList();
  }

  /** Authenticates other cluster nodes. A wrong challenge response counts as a failed login. */
  private record Authenticator(Settings settings, AdmissionControl admission, Logins logins)
      implements PeerAuthenticator {
    @Override
    public @Nullable String secret(boolean isLocal) {
      String secret = admission.nodeSecret(isLocal);
      return secret == null ? null : NodeLogin.qualify(settings, secret);
    }

    @Override
    public @Nullable String alternateSecret() {
      return NodeLogin.isOn(settings) && !settings.get(CLUSTER_SECRET_ALTERNATE).isEmpty()
          ? NodeLogin.qualify(settings, settings.get(CLUSTER_SECRET_ALTERNATE))
          : null;
    }

    @Override
    public boolean admits(String address) {
      return admission.filter(address) == null;
    }

    @Override
    public long delayMillis(String address) {
      return logins.hasFailures() ? logins.delayMillis(Addresses.ip(address), true) : 0;
    }

    @Override
    public void failed(String address) {
      Actor peer = new Actor(0, address, Addresses.ip(address), null, null);
      // Record the failed login with a random password fingerprint, so that it counts as a new
      // guess. Challenge responses do not reveal whether the same wrong password is being repeated.
      logins.failed(peer, "bus", Users.NODE, ThreadLocalRandom.current().nextLong());
    }
  }

  /** Refuses a configuration with which no other node could be found, or log in. */
  static void checkSettings(Engine engine) {
    Settings settings = engine.context.settings();
    if (settings.isReplicationGroup() && settings.get(CLUSTER_SEEDS).isBlank()) {
      throw CLUSTER_SHARDS.error(
          "cluster-shards 1 needs cluster-seeds, the addresses of the nodes");
    }
    if (engine.admission.nodeSecret(true) == null) {
      throw CLUSTER_SECRET.error(
          "cluster-secret is needed when ACL rules restrict the default user or set its password");
    }
  }

  /**
   * Collects the state of this node's data, such as its replication offset, for heartbeats to the
   * cluster leader.
   */
  static Progress progress(Engine engine, boolean mayHaveLostWrites) {
    Cluster cluster = engine.cluster();

    ReplicationHistory history = engine.replication.history();
    boolean isLoading = cluster == null || !cluster.hasJoined();
    boolean hasKeys = engine.context.keyspace().size() > 0;
    boolean isReplacingData = engine.replication.isReplacingData();
    InSyncReplicas.Report replicas =
        cluster == null
            ? InSyncReplicas.Report.NONE
            : cluster.inSync().report(cluster.leaseEpoch());
    boolean hasAppendLog =
        !isLoading
            && !isReplacingData
            && (hasKeys || engine.hasLoadedData())
            && engine.context.settings().get(APPENDONLY)
            && !engine.persistence.durability().isIncomplete();
    long offset = history.isKept() ? history.offset() : 0;
    // Even an intact log lacks the stores that are not persisted. Rank this node just below a
    // replica at the same offset that still has their keys, so that the replica takes over.
    if (offset > 0 && hasAppendLog && !mayHaveLostWrites && history.isPartlyRestored()) {
      offset--;
    }
    return new Progress(
        isLoading ? Heartbeat.LOADING : offset,
        hasKeys,
        replicas.inSync(),
        replicas.unawaited(),
        engine.replication.isStopping() || isReplacingData,
        acceptsLoss(engine),
        mayHaveLostWrites,
        engine.hasLoadedData(),
        hasAppendLog,
        engine.replication.replicatedState()::mayHaveData);
  }

  /** Whether an unclean failover is allowed, and a replica's data is recent enough for one. */
  private static boolean acceptsLoss(Engine engine) {
    Settings settings = engine.context.settings();
    long factor = settings.get(CLUSTER_REPLICA_VALIDITY_FACTOR);
    PrimaryLink link = engine.replication.link();
    if (factor == 0) {
      return true; // as in Redis, factor 0 always allows failover
    } else if (link == null || link.isUp()) {
      return settings.get(CLUSTER_UNCLEAN_FAILOVER);
    }
    double ageMax =
        (double) factor * settings.get(CLUSTER_NODE_TIMEOUT)
            + 1000.0 * settings.get(REPL_PING_REPLICA_PERIOD);
    return settings.get(CLUSTER_UNCLEAN_FAILOVER)
        && link.downMillis() >= 0
        && engine.context.clock().millis() - link.downMillis() <= ageMax;
  }

  /**
   * Refuses to start a new node that has cluster-seeds and already holds keys or events.
   *
   * @throws ConfigException with instructions
   */
  void refuseStrayData() {
    try {
      engine.replication.replicatedState().end(); // opens the event store, which may be empty
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (quorum.hasStrayData()) {
      throw CLUSTER_SEEDS.error(
          "This new node has keys or events, and only an empty node can join a cluster. Start it"
              + " with an empty directory. To bring the data in, start a standalone server on this"
              + " directory, and use hydrion import, or hydrion backup and hydrion restore.");
    }
  }

  /** The port for other nodes. */
  int port() {
    return quorum.port();
  }

  @Override
  public void close() {
    quorum.close();
  }
}
