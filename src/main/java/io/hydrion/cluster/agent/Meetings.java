package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.gossip.ClusterMerger;
import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;

/**
 * Implements both sides of CLUSTER MEET. Thread-safe; decisions run on the cluster agent's thread.
 */
record Meetings(AgentState state, LocalNode local, Gossip gossip, ClusterMerger merger) {
  private static final long TIMEOUT_MILLIS = 5000;

  CompletableFuture<Void> meet(String address) {
    return state
        .bus
        .ask(address, Kind.MEET, ClusterJson.write(local.metadata()), TIMEOUT_MILLIS)
        .thenCompose(json -> state.loop.call(() -> acceptMeeting(json)))
        .thenCompose(other -> merger.merge(other, address));
  }

  byte[] answer(byte[] question) throws IOException {
    acceptMeeting(question);
    return ClusterJson.write(local.metadata());
  }

  /**
   * Reads the other node's metadata in a CLUSTER MEET. If this node was removed from that node's
   * cluster, the MEET allows it to rejoin.
   */
  private MemberMetadata acceptMeeting(byte[] json) throws IOException {
    MemberMetadata other = ClusterJson.read(json, MemberMetadata.class);
    String theirs = other.cluster();
    if (theirs != null && state.membership.invite(theirs)) {
      gossip.greet(other.id(), other.address());
    } else if (theirs != null
        && theirs.equals(state.membership.cluster())
        && state.topology().node(state.id) == null) {
      state.membership.join(theirs);
    }
    return other;
  }
}
