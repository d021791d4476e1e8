package io.hydrion.simulation;

import static io.hydrion.simulation.History.within;
import static io.hydrion.simulation.History.without;
import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks the first three guarantees of docs/operate/cluster.md, which hold under all faults, at
 * every step of a run. The other two hold under the conditions that {@link Routine} sets up.
 */
final class Guarantees {
  /**
   * The window of writes that an asynchronous failover may lose: one second, as measured by the
   * slowest clock.
   */
  private static final long LOSS_NANOS_MAX = 1020 * MILLI;

  private final SimulatedCluster cluster;
  private final History history;

  /** Maps each slot to the process that last served it. */
  private final Map<Integer, SimulatedProcess> servers = new HashMap<>();

  /** The topology at the previous step. */
  private Topology before = Topology.EMPTY;

  Guarantees(SimulatedCluster cluster) {
    this.cluster = cluster;
    history = cluster.history;
  }

  void check() {
    Topology topology = cluster.topology();
    topology.possibleLosses().tailMap(before.epoch(), false).values().forEach(this::onAnnouncement);
    before = topology;
    for (int slot : History.SLOTS) {
      List<SimulatedNode> serving =
          cluster.nodes.stream()
              .filter(
                  node -> {
                    Cluster c = node.cluster();
                    return c != null && c.serves(slot);
                  })
              .toList();
      require(serving.size() <= 1, () -> serving + " all serve slot " + slot);
      // Writes can disappear only when a different process starts serving their slot.
      for (SimulatedNode node : serving) {
        BitSet present = servers.get(slot) != node.process() ? node.inMemory() : null;
        if (present != null) {
          servers.put(slot, node.process());
          checkLoss(node, within(without(history.unlost, present), each -> each == slot));
        }
      }
    }
  }

  /**
   * Gives up the writes that an unclean recovery may lose: those that are not in the files of the
   * primary or of a replica that was in sync.
   */
  private void onAnnouncement(String loss) {
    for (Node primary : before.slotOwners()) {
      List<Node> shard = new ArrayList<>(before.replicas(primary.id()));
      shard.add(primary);
      if (shard.stream().anyMatch(node -> loss.contains(node.info().address() + " continued"))) {
        require(!cluster.hasLog || !loss.contains("snapshot"), () -> "A wrong warning: " + loss);
        BitSet lost = within(history.unlost, before.slots(primary.id())::get);
        if (cluster.waitsForReplicas && cluster.hasLog && !cluster.hasRestoredStale()) {
          shard.stream()
              .filter(node -> node.isPrimary() || node.isFailoverCandidate())
              .forEach(node -> lost.andNot(cluster.nodeOf(node).onDisk()));
        }
        history.giveUp(lost);
      }
    }
  }

  private void checkLoss(SimulatedNode server, BitSet lost) {
    history.unlost.andNot(lost);
    if (lost.isEmpty()) {
      return;
    } else if (cluster.waitsForReplicas) {
      require(
          !lost.intersects(history.promised),
          () -> server + " serves without writes acknowledged in sync: " + History.describe(lost));
      return;
    }
    // What a node has lost in its own restart is a matter of persistence, not of failover.
    long startedNanos = server.process().startedNanos;
    int[] ofFailover =
        without(lost, history.givenUp).stream()
            .filter(write -> history.acknowledgedNanos(write) > startedNanos)
            .toArray();
    if (ofFailover.length > 0) {
      long span =
          history.sentNanos(ofFailover[ofFailover.length - 1])
              - history.acknowledgedNanos(ofFailover[0]);
      require(
          span <= LOSS_NANOS_MAX,
          () -> "The failover to %s has lost %d ms of writes".formatted(server, span / MILLI));
    }
  }
}
