package io.hydrion.cluster.agent;

import io.hydrion.cluster.gossip.Gossip;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.gossip.Seeds;
import io.hydrion.cluster.topology.Node;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Looks up the addresses of other nodes from gossip, the seed nodes and the topology. Thread-safe.
 */
record AddressBook(AgentState state, Gossip gossip, RandomGenerator random, Seeds seeds) {
  /** The bus address of a node: where gossip or the seeds have seen it, or the topology has it. */
  @Nullable String address(String node) {
    MemberMetadata metadata = gossip.find(node);
    if (metadata != null) {
      return metadata.address();
    }
    for (MemberMetadata seed : seeds.reached()) {
      if (seed.id().equals(node)) {
        return seed.address();
      }
    }
    Node listed = state.topology().node(node);
    return listed == null ? null : listed.busAddress();
  }

  /**
   * Returns the address of some other node of this cluster, which may know the leader. After
   * address changes, gossip may have found only part of the cluster, so a node without a lease also
   * tries the addresses in its last known topology.
   */
  @Nullable String anyAddress() {
    Map<String, String> byId = new HashMap<>();
    nearby()
        .filter(
            other ->
                !other.id().equals(state.id)
                    && Objects.equals(other.cluster(), state.membership.cluster()))
        .forEach(other -> byId.put(other.id(), other.address()));
    if (byId.isEmpty() || !state.hasLease()) {
      for (Node node : state.lastKnown().nodes()) {
        byId.putIfAbsent(node.id(), node.busAddress());
      }
      byId.remove(state.id);
    }
    List<String> others = List.copyOf(byId.values());
    return others.isEmpty() ? null : others.get(random.nextInt(others.size()));
  }

  /** The nodes that gossip or the seeds have found. */
  Stream<MemberMetadata> nearby() {
    return Stream.concat(gossip.others().stream(), seeds.reached().stream());
  }

  /**
   * Called on the leader to contact a node that is in the topology but missing from gossip. Without
   * seeds, that node could not find the leader itself.
   */
  void contactMissing() {
    List<Node> missing =
        state.topology().nodes().stream()
            .filter(node -> !node.id().equals(state.id) && gossip.find(node.id()) == null)
            .toList();
    if (!missing.isEmpty()) {
      Node node = missing.get(random.nextInt(missing.size()));
      gossip.greet(node.id(), node.busAddress());
    }
  }
}
