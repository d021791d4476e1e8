package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.CLUSTER_NAME;
import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.controller.Lease;
import io.hydrion.cluster.gossip.ClusterIds;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.time.Clock;
import java.net.InetAddress;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The topology, lease, life-cycle phase and services that the parts of a {@link ClusterAgent}
 * share. Any thread may read them. The topology and the phase change under this object's monitor.
 */
final class AgentState {
  private static final int LEASE_MILLIS_MIN = 500;
  private static final int LEASE_MILLIS_MAX = 600_000;

  final String id;
  final Settings settings;
  final Clock clock;
  final ClusterBus bus;
  final Membership membership;
  final VersionGuard versions;
  final TopologyFile topologyFile;

  /** The cluster agent's single decision-making thread. Its tasks must not block. */
  final SerialExecutor loop = new SerialExecutor("hydrion-cluster");

  /** The rest of the server; null until it has started. */
  volatile MetadataQuorum.@Nullable Service server;

  private final Lease lease = new Lease(() -> TimeUnit.MILLISECONDS.toNanos(leaseMillis()));
  private final TopologyFeed feed = new TopologyFeed(this::topology);
  private volatile Topology topology = Topology.EMPTY;
  private volatile AgentPhase phase = AgentPhase.STARTING;
  private volatile CompletableFuture<Void> released = new CompletableFuture<>();

  AgentState(
      String id,
      Settings settings,
      Clock clock,
      ClusterBus bus,
      Membership membership,
      VersionGuard versions,
      TopologyFile topologyFile) {
    this.id = id;
    this.settings = settings;
    this.clock = clock;
    this.bus = bus;
    this.membership = membership;
    this.versions = versions;
    this.topologyFile = topologyFile;
  }

  Topology topology() {
    return topology;
  }

  /** The newest topology of this cluster or of one that it has replaced, also after a restart. */
  Topology lastKnown() {
    return topologyOf(topologyFile.newest());
  }

  Topology topologyOf(TopologyFile.Known known) {
    return ClusterIds.areRelated(known.cluster(), membership.cluster())
        ? known.topology()
        : Topology.EMPTY;
  }

  TopologyFeed feed() {
    return feed;
  }

  Lease lease() {
    return lease;
  }

  AgentPhase phase() {
    return phase;
  }

  /** Completes when this node has been removed and the cluster no longer needs its vote. */
  CompletableFuture<Void> released() {
    return released;
  }

  boolean hasLease() {
    return lease.isHeld(clock.nanos());
  }

  /**
   * This node's {@code cluster-node-timeout}, which applies to the whole cluster while this node is
   * the leader.
   */
  int timeoutMillis() {
    return Math.clamp(settings.get(CLUSTER_NODE_TIMEOUT), LEASE_MILLIS_MIN, LEASE_MILLIS_MAX);
  }

  /** The lease duration that the cluster has agreed on, as far as this node knows. */
  long leaseMillis() {
    long agreed = topologyFile.newest().topology().leaseMillis();
    return agreed > 0 ? agreed : timeoutMillis();
  }

  boolean hasMemberAt(InetAddress address) {
    return topologyFile.newest().topology().nodes().stream()
        .anyMatch(node -> address.equals(Addresses.ip(node.info().busAddress())));
  }

  synchronized void advance(UnaryOperator<AgentPhase> transition) {
    phase = transition.apply(phase);
  }

  /**
   * Adopts a topology unless a newer one is known, and notifies the listeners.
   *
   * @param cluster the ID of the topology's cluster, which this node may have left while the
   *     message was in flight
   */
  synchronized void accept(@Nullable String cluster, Topology next) {
    if (Objects.equals(cluster, membership.cluster()) && next.epoch() > topology.epoch()) {
      bus.setVersions(versions.adopt(next.version()));
      topology = next.underName(settings.getOrNull(CLUSTER_NAME));
      topologyFile.remember(cluster, topology);
      if (next.node(id) != null) {
        membership.arrive();
        if (released.isDone()) {
          released = new CompletableFuture<>();
        }
      }
      feed.signal();
    }
  }

  /** Forgets the topology of the cluster that this node has left. */
  synchronized void forgetTopology() {
    topology = Topology.EMPTY;
  }
}
