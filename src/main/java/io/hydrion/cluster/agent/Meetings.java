package io.hydrion.cluster.agent;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.gossip.ClusterMerger;
import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.gossip.Membership;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.topology.Topology;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Implements both sides of CLUSTER MEET. Thread-safe; decisions run on the cluster agent's thread.
 */
record Meetings(
    ClusterBus bus,
    Gossip gossip,
    Membership membership,
    ClusterMerger merger,
    SerialExecutor loop,
    Supplier<MemberMetadata> self,
    Supplier<Topology> topology) {
  private static final long TIMEOUT_MILLIS = 5000;

  CompletableFuture<Void> meet(String host, int port, int busPort) {
    String address = host + ':' + (busPort == 0 ? port + Seeds.BUS_PORT_DISTANCE : busPort);
    return bus.ask(address, Kind.MEET, ClusterJson.write(self.get()), TIMEOUT_MILLIS)
        .thenCompose(json -> loop.call(() -> acceptMeeting(json)))
        .thenCompose(other -> merger.merge(other, address));
  }

  byte[] answer(byte[] question) throws IOException {
    acceptMeeting(question);
    return ClusterJson.write(self.get());
  }

  /**
   * Reads the other node's metadata in a CLUSTER MEET. If this node was removed from that node's
   * cluster, the MEET allows it to rejoin.
   */
  private MemberMetadata acceptMeeting(byte[] json) throws IOException {
    MemberMetadata other = ClusterJson.read(json, MemberMetadata.class);
    String theirs = other.cluster();
    if (theirs != null && membership.invite(theirs)) {
      gossip.greet(other.id(), other.address());
    } else if (theirs != null
        && theirs.equals(membership.cluster())
        && topology.get().node(self.get().id()) == null) {
      membership.join(theirs);
    }
    return other;
  }
}
