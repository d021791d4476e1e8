package io.hydrion.cluster.agent;

import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.ClusterIds;
import io.hydrion.cluster.gossip.ClusterMerger.Home;
import io.hydrion.cluster.raft.Heartbeats;
import io.hydrion.cluster.raft.Proposals;
import io.hydrion.cluster.raft.Voter;
import io.hydrion.cluster.raft.Voters;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes which cluster this node belongs to: founds or joins a cluster, moves to another one, and
 * handles this node's removal. Its mutable fields are confined to the agent's thread.
 */
final class MembershipChanges {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgent.class);

  private final LocalNode local;
  private final AgentState state;
  private final Voters voting;
  private final Leadership leadership;
  private final Heartbeats heartbeats;
  private final Proposals proposals;
  private final RandomGenerator random;

  private final CompletableFuture<Void> rejected = new CompletableFuture<>();

  /** Whether the topology has listed this node after any reply from the leader. */
  private boolean wasListed;

  /** The latest proposal to rejoin, which is not repeated while it is pending. */
  private CompletableFuture<?> rejoining = CompletableFuture.completedFuture(null);

  /**
   * The ID of the cluster that this node last refused to join, kept so that the refusal is logged
   * only once.
   */
  private @Nullable String refusedCluster;

  /** The slots that this node brings from another cluster, until a leader has decided on them. */
  private @Nullable BitSet broughtSlots;

  private boolean isClaiming;

  MembershipChanges(
      LocalNode local,
      AgentState state,
      Voters voting,
      Leadership leadership,
      Heartbeats heartbeats,
      Proposals proposals,
      RandomGenerator random) {
    this.local = local;
    this.state = state;
    this.voting = voting;
    this.leadership = leadership;
    this.heartbeats = heartbeats;
    this.proposals = proposals;
    this.random = random;
  }

  /** Completes when this node finds that it was removed while it was not running. */
  CompletableFuture<Void> rejected() {
    return rejected;
  }

  void found() {
    String founded = ClusterIds.create(state.id, random);
    try {
      voting.start(founded, Voter.Start.FOUND);
      state.membership.join(founded);
      LOG.info("Founded cluster {}", founded);
    } catch (IOException | RuntimeException e) {
      LOG.error("Cannot found a cluster", e);
      voting.end(founded);
    }
  }

  void joinFirst(String other) throws IOException {
    if (state.membership.cluster() == null) {
      state.membership.join(other);
    }
  }

  /**
   * Moves this node to another cluster, keeping those of its slots that are unassigned there.
   *
   * @return whether the node has moved
   */
  boolean move(Home home) {
    String own = Objects.requireNonNull(state.membership.cluster());
    String to = Objects.requireNonNull(home.cluster());
    Topology theirs = home.topology();
    try {
      BitSet slots = broughtSlots != null ? broughtSlots : state.topology().slots(state.id);
      Progress data = local.progress();
      if (data.offset() == Heartbeat.LOADING) {
        return false; // whether it has data is not known yet
      } else if (!theirs.hasModeOf(local.info())
          || (local.info().group() != null && (data.hasKeysOrEvents() || data.hasLoadedData()))) {
        if (!to.equals(refusedCluster)) {
          LOG.error(
              "This node does not join cluster {}, which {}",
              to,
              theirs.hasModeOf(local.info())
                  ? "would replace its data"
                  : "has another value of cluster-shards");
        }
        refusedCluster = to;
        return false;
      }
      state.membership.join(to);
      Thread.startVirtualThread(() -> voting.end(own));
      leadership.update(); // steps down as leader of the old cluster
      heartbeats.forgetLeader();
      state.lease().end();
      state.feed().hold();
      broughtSlots = slots;
      state.forgetTopology();
      return true;
    } catch (IOException e) {
      LOG.error("Cannot join cluster {}: {}", to, e.getMessage());
      return false;
    }
  }

  /**
   * Stops serving and voting in the current cluster, and joins the cluster that replaced it in a
   * recovery.
   */
  void followSuccessor(String successor, Topology known) {
    String own = Objects.requireNonNull(state.membership.cluster());
    LOG.warn("A recovery has replaced cluster {} by {}. This node follows it.", own, successor);
    state.lease().end();
    synchronized (state) {
      try {
        state.membership.follow(successor);
        Thread.startVirtualThread(() -> voting.end(own));
      } catch (IOException e) {
        LOG.error("Cannot save which cluster this node belongs to: {}", e.toString());
      }
      state.forgetTopology();
      state.accept(successor, known);
    }
    leadership.update(); // steps down as leader of the old cluster
    heartbeats.forgetLeader();
  }

  /**
   * Claims the slots that this node had before it joined this cluster. It runs after each reply
   * from the leader, and so repeats a claim that got no answer.
   */
  void claimBroughtSlots() {
    BitSet slots = broughtSlots;
    Topology current = state.topology();
    if (slots == null || isClaiming || current.node(state.id) == null) {
      return;
    }
    BitSet free = (BitSet) slots.clone();
    slots.stream().filter(slot -> current.owner(slot) != null).forEach(free::clear);
    if (free.isEmpty()) {
      finishMove();
      return;
    }
    String asked = state.membership.cluster();
    isClaiming = true;
    proposals
        .submit(new TopologyChange.Assign(free, state.id, true))
        .whenCompleteAsync((done, failure) -> onClaimed(asked, failure), state.loop::execute);
  }

  private void onClaimed(@Nullable String cluster, @Nullable Throwable failure) {
    isClaiming = false;
    if (!Objects.equals(cluster, state.membership.cluster())) {
      return; // this node has moved on, and claims the slots again
    }
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof ChangeRefusedException) {
      LOG.warn("This node's slots were not accepted: {}", cause.getMessage());
      finishMove();
    } else if (cause == null) {
      finishMove();
    }
  }

  private void finishMove() {
    broughtSlots = null;
    state.feed().release();
  }

  /**
   * Updates this node's saved membership from the topology. Runs only after a reply from the
   * leader, because a voter's old Raft log may show an outdated removal.
   */
  void updateMembership(boolean isReleased) throws IOException {
    Topology current = state.topology();
    if (current.node(state.id) != null) {
      wasListed = true;
      state.membership.confirm();
    } else if (state.membership.isJoining()) {
      if (current.left().contains(state.id) && rejoining.isDone()) {
        local.restoreWeight();
        rejoining =
            rejoin()
                .whenCompleteAsync(
                    (done, failure) ->
                        LOG.info(
                            "Rejoining: {}", failure == null ? "accepted" : failure.toString()),
                    state.loop::execute);
      }
    } else if (isReleased && !state.released().isDone()) {
      state.membership.release(current.nodes().isEmpty());
      LOG.info("This node has been removed from its cluster");
      state.released().complete(null);
      if (!wasListed && !local.isNew()) {
        rejected.complete(null);
      }
    }
  }

  private CompletableFuture<?> rejoin() {
    if (state.membership.returns()) {
      return proposals.submit(new TopologyChange.Rejoin(state.id, local.info()));
    }
    // Joining marks this node's events as stale copies, but they may be the only ones.
    MetadataQuorum.Service server = state.server;
    return server == null
        ? CompletableFuture.completedFuture(null)
        : server
            .quarantineEvents()
            .thenComposeAsync(
                saved -> proposals.submit(new TopologyChange.Join(state.id, local.info())),
                state.loop::execute);
  }
}
