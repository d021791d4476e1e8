package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.CLUSTER_ANNOUNCE_BUS_PORT;
import static io.hydrion.config.Directives.CLUSTER_WEIGHT;

import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.topology.NodeInfo;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What this node tells other nodes about itself: its ID, its addresses and the state of its data.
 * Thread-safe.
 */
final class LocalNode {
  private static final long PROBE_MILLIS = 2000;

  private final AgentState state;
  private final Supplier<Progress> progress;

  private final boolean isNew;
  private final boolean hasAnyPort;
  private volatile NodeInfo info;

  /**
   * Creates this node's description. The cluster bus must already be listening, so that its port is
   * known.
   */
  LocalNode(AgentState state, Supplier<Progress> progress, NodeIdentity identity, NodeInfo info) {
    this.state = state;
    this.progress = progress;

    isNew = identity.cluster() == null;
    hasAnyPort = info.busPort() == 0;
    this.info = withPort(info);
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
    info = info.withWeight(state.settings.get(CLUSTER_WEIGHT));
  }

  /**
   * Fills in the port on which the cluster bus actually listens. That port does not change when
   * CONFIG SET changes the client port from which it was derived.
   */
  private NodeInfo withPort(NodeInfo of) {
    return hasAnyPort || state.settings.get(CLUSTER_ANNOUNCE_BUS_PORT) == 0
        ? of.withBusPort(state.bus.port())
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
        state
            .bus
            .ask(address, Kind.HELLO, new byte[0], PROBE_MILLIS)
            .thenApply(
                json -> ClusterJson.readUnchecked(json, MemberMetadata.class).id().equals(state.id))
            .exceptionally(failure -> false)
            .join();
    if (isRunning) {
      throw new IOException(
          "Node %s is already running at %s, and this directory is a copy of its own. To start a new node, use an empty directory."
              .formatted(state.id, address));
    }
  }

  MemberMetadata metadata() {
    String own = state.membership.cluster();
    return new MemberMetadata(
        state.id,
        info,
        own,
        own == null && state.membership.usesSeeds(),
        state.membership.isDetached(),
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
    if (state.membership.cluster() != null || !state.membership.usesSeeds()) {
      return false;
    }
    Progress current = progress.get();
    return current.offset() == Heartbeat.LOADING
        || (info.group() == null && current.hasKeysOrEvents());
  }
}
