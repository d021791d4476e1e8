package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_HOSTNAME;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_IP;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_PORT;
import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_TLS_PORT;
import static io.hydrion.config.Directives.CLUSTER_REPLICA_NO_FAILOVER;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;
import static io.hydrion.config.Directives.CLUSTER_ZONE;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCED;
import static io.hydrion.config.Directives.REPLICA_PRIORITY;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TLS_REPLICATION;

import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.ClusterFile;
import io.hydrion.config.ConfigException;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.Replication;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** How this node joins and leaves its cluster, and what it announces about itself. Thread-safe. */
public final class ClusterMembership {
  /*
   * Unlike in Redis, a reset needs the cluster's agreement, because a voter that forgets its log
   * could vote twice. A hard reset needs none, since the node takes a new ID. A node is not reset
   * as soon as it is removed, so that clients with an old slot map get MOVED rather than
   * CLUSTERDOWN.
   */

  private static final Logger LOG = LoggerFactory.getLogger(ClusterMembership.class);

  private static final long ANNOUNCE_SECONDS_MAX = 2;

  private final Cluster cluster;
  private final MetadataQuorum quorum;
  private final Announcement announcement;
  private final ServerContext context;
  private final Replication replication;
  private final SharedFile file;
  private final AtomicBoolean isResetting = new AtomicBoolean();

  private volatile CompletableFuture<Topology> announcing =
      CompletableFuture.completedFuture(Topology.EMPTY);
  private volatile NodeInfo announced;

  ClusterMembership(
      Cluster cluster,
      MetadataQuorum quorum,
      Announcement announcement,
      ServerContext context,
      Replication replication) {
    this.cluster = cluster;
    this.quorum = quorum;
    this.announcement = announcement;
    this.context = context;
    this.replication = replication;
    file = new SharedFile(context.settings());
    announced = announcement.info();
  }

  /** Announces this node again whenever a setting that other nodes must know changes. */
  void watchSettings() {
    context
        .settings()
        .addListener(
            this::announce,
            CLUSTER_ANNOUNCE_IP,
            CLUSTER_ANNOUNCE_HOSTNAME,
            CLUSTER_ANNOUNCE_PORT,
            CLUSTER_ANNOUNCE_BUS_PORT,
            CLUSTER_ANNOUNCE_TLS_PORT,
            CLUSTER_REPLICA_NO_FAILOVER,
            CLUSTER_ZONE,
            PORT,
            REPLICA_ANNOUNCED,
            REPLICA_PRIORITY,
            TLS_PORT,
            TLS_REPLICATION);
  }

  /** Applies the cluster file of a new topology. */
  void adopt(Topology next) {
    file.adopt(next.file());
  }

  /** Returns the {@code host:port} that this node has last announced. */
  String address() {
    return announced.address();
  }

  /** Whether the cluster has yet to accept a change of this node's address or hostname. */
  public boolean isAnnouncing() {
    return !announcing.isDone();
  }

  /**
   * Waits briefly until the cluster has accepted this node's new address or hostname. Without a
   * majority, the change is accepted later.
   */
  public void awaitAnnouncement() {
    Topology known = cluster.view().topology();
    cluster.adopt(
        announcing
            .exceptionally(failure -> known)
            .completeOnTimeout(known, ANNOUNCE_SECONDS_MAX, TimeUnit.SECONDS)
            .join());
  }

  private void announce() {
    NodeInfo info = announcement.info();
    announced = info;
    announcing =
        quorum
            .propose(new TopologyChange.Join(cluster.id(), info))
            .whenComplete(
                (topology, failure) -> {
                  if (failure != null && !cluster.isClosed()) {
                    LOG.warn(
                        "The cluster has not accepted this node's address: {}", failure.toString());
                  }
                });
  }

  /** Whether other nodes know this one by a {@code host:port}, or soon will. */
  public boolean isAt(String address) {
    Predicate<NodeInfo> isThere = info -> Addresses.isSame(address, info.address());
    Node self = cluster.view().self();
    return isThere.test(announced) || (self != null && isThere.test(self.info()));
  }

  /**
   * Replaces the cluster configuration file shared by all nodes.
   *
   * @param json the content of a {@link ClusterFile}
   * @return the error reply; null when a majority has it
   */
  public @Nullable String configure(byte[] json) {
    try {
      ClusterFile next = ClusterFile.parse(json);
      String current = cluster.view().topology().file();
      String name = current == null ? next.name() : ClusterFile.parse(Bytes.utf8(current)).name();
      return name.equals(next.name())
          ? cluster.change(new TopologyChange.Configure(next.toJson()))
          : "ERR ClusterName: this cluster is " + name;
    } catch (ConfigException e) {
      return "ERR " + e.getMessage();
    }
  }

  /** Whether this node has been removed from the shared cluster file. */
  public boolean isDecommissioned() {
    return file.excludesThisNode();
  }

  /**
   * Lets the smaller of this and another node's cluster join the other, if it has no data.
   *
   * @return the error reply; null when the attempt has begun
   */
  public @Nullable String meet(String address) {
    return Cluster.await(quorum.meet(address), done -> {});
  }

  /**
   * Removes this node from its cluster and makes it a lone primary without slots (CLUSTER RESET).
   *
   * @param checked the view in which the caller verified that this node is a replica or has no keys
   * @param isHard whether the node gets a new ID; only a hard reset works without a majority
   * @return the error reply; null on success
   */
  public @Nullable String reset(TopologyView checked, boolean isHard) {
    if (!isResetting.compareAndSet(false, true)) {
      return "ERR This node is being reset already";
    }
    try {
      String error = checked.hasLeft() ? awaitRelease() : withdraw(checked);
      if (error != null && (!isHard || reachesMajority())) {
        return error;
      }
      cluster.restartAs(isHard ? Node.randomId(context.random()) : cluster.id());
      replication.lead();
      return checked.hasLeft()
          ? null
          : cluster.change(new TopologyChange.Join(cluster.id(), announcement.info()));
    } catch (IOException e) {
      return "ERR " + e.getMessage();
    } finally {
      isResetting.set(false);
    }
  }

  private boolean reachesMajority() {
    return quorum.hasLease() || cluster.catchUp() == null;
  }

  private @Nullable String withdraw(TopologyView checked) {
    Node self = checked.self();
    Topology topology = checked.topology();
    if (!cluster.hasLease() && !topology.replicas(cluster.id()).isEmpty()) {
      // This primary may have restarted without keys that its replicas still have.
      return Errors.CLUSTER_DOWN;
    }
    String error =
        cluster.change(
            self != null && self.isPrimary()
                ? new TopologyChange.Withdraw(cluster.id(), topology.slots(cluster.id()))
                : new TopologyChange.Forget(cluster.id()));
    return error == null ? awaitRelease() : error;
  }

  /**
   * Waits until this node, which has been removed, can stop without harm to the cluster.
   *
   * @return the error reply; null on success
   */
  public @Nullable String awaitRelease() {
    return Cluster.await(quorum.released(), done -> {}) == null
        ? null
        : "ERR This node has been removed, but the cluster may still need its vote";
  }

  /**
   * Sets this node's weight, which determines its relative share of the slots. With 0, it gives all
   * slots away.
   *
   * @return the error reply; null once the cluster has the new weight
   */
  public @Nullable String setWeight(int weight) {
    context.settings().update(CLUSTER_WEIGHT, Integer.toString(weight));
    return cluster.change(new TopologyChange.Join(cluster.id(), announcement.info()));
  }
}
