package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;

import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.config.Settings;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What this node tells other nodes about itself: its ID, its addresses and the state of its data.
 * Thread-safe.
 */
final class LocalNode {
  private static final long PROBE_MILLIS = 2000;

  private final Settings settings;
  private final ClusterBus bus;
  private final Membership membership;
  private final Supplier<Progress> progress;

  private final String id;
  private final boolean isNew;
  private final boolean hasAnyPort;
  private volatile NodeInfo info;

  /**
   * Creates this node's description. The cluster bus must already be listening, so that its port is
   * known.
   */
  LocalNode(
      Settings settings,
      ClusterBus bus,
      Membership membership,
      Supplier<Progress> progress,
      NodeIdentity identity,
      NodeInfo info) {
    this.settings = settings;
    this.bus = bus;
    this.membership = membership;
    this.progress = progress;
    id = identity.id();
    isNew = identity.cluster() == null;
    hasAnyPort = info.busPort() == 0;
    this.info = withPort(info);
  }

  String id() {
    return id;
  }

  /** Whether this node belonged to no cluster when the agent started. */
  boolean isNew() {
    return isNew;
  }

  NodeInfo info() {
    return info;
  }

  Progress progress() {
    return progress.get();
  }

  /** Replaces this node's details. The next heartbeat carries them to the leader. */
  void setInfo(NodeInfo next) {
    info = withPort(next);
  }

  /** Restores the configured weight, which was set to 0 when this node left its cluster. */
  void restoreWeight() {
    info = info.withWeight(settings.get(CLUSTER_WEIGHT));
  }

  /**
   * Fills in the port on which the cluster bus actually listens. That port does not change when
   * CONFIG SET changes the client port from which it was derived.
   */
  private NodeInfo withPort(NodeInfo of) {
    return hasAnyPort || settings.get(CLUSTER_ANNOUNCE_BUS_PORT) == 0
        ? of.withBusPort(bus.port())
        : of;
  }

  /**
   * Throws if a node with this ID is already running at the address. This prevents a node started
   * from a copied directory from voting and serving alongside the original.
   */
  void refuseIfRunningAt(@Nullable String address) throws IOException {
    if (address == null || address.equals(info.busAddress())) {
      return;
    }
    boolean isRunning =
        bus.ask(address, Kind.HELLO, new byte[0], PROBE_MILLIS)
            .thenApply(
                json -> ClusterJson.readUnchecked(json, MemberMetadata.class).id().equals(id))
            .exceptionally(failure -> false)
            .join();
    if (isRunning) {
      throw new IOException(
          "Node %s is already running at %s, and this directory is a copy of its own. To start a new node, use an empty directory."
              .formatted(id, address));
    }
  }

  MemberMetadata metadata() {
    String own = membership.cluster();
    return new MemberMetadata(
        id,
        info,
        own,
        own == null && membership.usesSeeds(),
        membership.isDetached(),
        own == null && info.group() != null && mayHaveData());
  }

  private boolean mayHaveData() {
    Progress current = progress.get();
    return current.offset() == Heartbeat.LOADING || current.hasLoadedData();
  }

  /**
   * Whether this node has never been in a cluster but has loaded keys or events. If it joined, it
   * would be assigned unrelated slots, and most of them would become invisible to clients.
   */
  boolean mayLackSlotsForItsData() {
    if (membership.cluster() != null || !membership.usesSeeds()) {
      return false;
    }
    Progress current = progress.get();
    return current.offset() == Heartbeat.LOADING
        || (info.group() == null && current.hasKeysOrEvents());
  }
}
