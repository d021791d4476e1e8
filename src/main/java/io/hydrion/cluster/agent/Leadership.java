package io.hydrion.cluster.agent;

import io.hydrion.cluster.controller.Controller;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.raft.Leader;
import io.hydrion.cluster.raft.Voter;
import io.hydrion.cluster.raft.Voters;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.ClusterFile;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link Leader} for as long as this node's voter is the Raft leader. Confined to the
 * agent's thread.
 */
final class Leadership {

  private final AgentState state;
  private final Voters voting;
  private final QuorumRecovery recovery;
  private final Seeds seeds;
  private final Supplier<Controller.Rules> rules;

  /** The content of this node's cluster configuration file at startup; null if it has none. */
  private final @Nullable ClusterFile file;

  private @Nullable Leader leader;

  /** The latest proposal to share the cluster file, which is not repeated while it is pending. */
  private CompletableFuture<?> sharing = CompletableFuture.completedFuture(null);

  Leadership(
      AgentState state,
      Voters voting,
      QuorumRecovery recovery,
      Seeds seeds,
      Supplier<Controller.Rules> rules,
      @Nullable ClusterFile file) {
    this.state = state;
    this.voting = voting;
    this.recovery = recovery;
    this.seeds = seeds;
    this.rules = rules;
    this.file = file;
  }

  boolean isLeader() {
    return leader != null;
  }

  /**
   * Starts or stops leading, according to the voter's role, and does the leader's periodic work.
   */
  void update() {
    Voter current = voting.voter();
    Leader leading = leader;
    if (leading != null && !(leading.leads(current) && recovery.mayLead())) {
      leading.end();
      leading = null;
    }
    if (leading == null && current != null && current.isLeader() && !recovery.hasLostEntries()) {
      if (recovery.mayLead()) {
        leading =
            new Leader(
                state.id,
                current,
                state::topology,
                rules,
                state::timeoutMillis,
                voting,
                state.clock,
                state.loop);
      } else {
        recovery.seekClearance(seeds.addresses());
      }
    }
    leader = leading;
    if (leading != null) {
      leading.work();
      shareFile(leading);
    }
  }

  /**
   * On the leader, publishes its own cluster configuration file to the cluster, if the cluster has
   * none yet.
   */
  private void shareFile(Leader leading) {
    ClusterFile own = file;
    if (own != null
        && state.topology().file() == null
        && state.topology().node(state.id) != null
        && sharing.isDone()) {
      sharing =
          leading
              .propose(new TopologyChange.Configure(own.toJson()))
              .whenCompleteAsync((done, failure) -> {}, state.loop::execute);
    }
  }

  /**
   * Returns the leader state, or null if a recovery may have replaced this cluster. The check is
   * needed here because, after a long process pause, messages may be handled before the next tick.
   */
  @Nullable Leader clearedLeader() {
    return recovery.mayLead() ? leader : null;
  }

  /**
   * Transfers Raft leadership before a shutdown. An election instead would take so long that the
   * leases of all nodes would expire.
   */
  CompletableFuture<Void> handOver() {
    Leader leading = leader;
    return leading == null ? CompletableFuture.completedFuture(null) : leading.handOver();
  }

  void stepDown() {
    if (leader != null) {
      leader.end();
      leader = null;
    }
  }
}
