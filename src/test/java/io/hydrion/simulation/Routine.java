package io.hydrion.simulation;

import static io.hydrion.simulation.History.without;
import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/** Simulates the routine events that a healthy cluster must handle without an operator. */
final class Routine {
  private static final Logger LOG = LogManager.getLogger(Routine.class);

  private final SimulatedCluster cluster;
  private final Random random;

  Routine(SimulatedCluster cluster, Random random) {
    this.cluster = cluster;
    this.random = random;
  }

  /** With the default timeout, a pause of two seconds causes no failover and no error. */
  void pauseBriefly() {
    long delayMillis = random.nextBoolean() ? 125 : 0;
    cluster.nodes.forEach(node -> node.host.delayNanos = delayMillis * MILLI);
    cluster.sleep(2000);
    List<Node> primaries = primaries();
    cluster.errors.clear();
    SimulatedNode any = cluster.nodes.get(random.nextInt(cluster.nodes.size()));
    for (SimulatedNode node : List.of(requireNonNull(cluster.leader()), any)) {
      LOG.info("Routine: {} pauses, and messages take {} ms", node, delayMillis);
      node.process().pause(2000 * MILLI);
      cluster.sleep(6000);
    }
    require(cluster.errors.isEmpty(), () -> "A pause has caused errors: " + cluster.errors);
    require(primaries().equals(primaries), () -> "A pause has caused a failover");
    cluster.nodes.forEach(node -> node.host.delayNanos = 0);
  }

  /** A primary whose disk is full hands over to the replica with the best priority, by itself. */
  void fillDisk() {
    int slot = History.SLOTS.getFirst();
    List<Node> shard = cluster.shard(slot);
    int best = shard.stream().skip(1).mapToInt(node -> node.info().priority()).min().orElseThrow();
    SimulatedNode full = cluster.nodeOf(shard.getFirst());
    LOG.info("Routine: the disk of {} is full", full);
    BitSet acknowledged = (BitSet) cluster.history.unlost.clone();
    full.host.setDiskFull(true);
    var _ = full.call("BGSAVE");
    require(
        cluster.await(
            () -> cluster.nodeOf(cluster.owner(slot)) != full && cluster.servesAll(), 10_000),
        () -> "A primary with a full disk keeps its role: " + cluster.state());
    require(cluster.owner(slot).info().priority() == best, () -> "A priority is ignored");
    require(!isReady(full), () -> "A node with a full disk is ready");
    full.host.setDiskFull(false);
    cluster.awaitRecovery();
    require(
        without(acknowledged, cluster.history.unlost).isEmpty(),
        () -> "A handover has lost writes");
  }

  private boolean hasEachShardAReplicaInSync() {
    return primaries().stream()
        .filter(primary -> cluster.topology().hasSlots(primary.id()))
        .allMatch(
            primary -> cluster.topology().replicas(primary.id()).stream().anyMatch(Node::isInSync));
  }

  private static boolean isReady(SimulatedNode node) {
    Cluster c = node.cluster();
    return c != null && c.unready() == null;
  }

  private List<Node> primaries() {
    return cluster.topology().nodes().stream().filter(Node::isPrimary).toList();
  }

  /**
   * Replaces all hosts one after another, destroying each as soon as the previous replacement
   * reports that it is ready.
   */
  void replaceHosts() {
    cluster.sleep(3000); // a recently isolated replica may still be marked out of sync
    require(
        cluster.await(() -> cluster.isWhole() && hasEachShardAReplicaInSync(), 15_000),
        () -> "A shard stays without a replica: " + cluster.state());
    require(
        cluster.await(() -> cluster.nodes.stream().allMatch(Routine::isReady), 30_000),
        () -> "A node that has lost its directory does not get ready: " + cluster.state());
    for (SimulatedNode old : List.copyOf(cluster.nodes)) {
      LOG.info("Routine: {} is replaced", old);
      cluster.retire(old);
      cluster.sleep(random.nextLong(2000));
      SimulatedNode next = cluster.addHost();
      next.start();
      require(
          cluster.await(() -> isReady(next), 30_000),
          () -> "The new host " + next + " does not get ready: " + cluster.state());
    }
  }
}
