package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.util.Slots;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Random;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Makes new nodes found rival clusters, which must merge. Checks that no node returns to a cluster
 * that it has left, and that all nodes serve together in the end.
 */
final class Formation {
  private static final Logger LOG = LogManager.getLogger(Formation.class);

  private static final long FORMING_MILLIS_MAX = 60_000;
  private static final long MEET_MILLIS_MAX = 3000;

  /** How many nodes get slots by hand. */
  private static final int PRIMARIES = 4;

  private final SimulatedCluster cluster;
  private final SimulatedProcess operator;
  private final Random random;
  private final Set<String> withSlots = new HashSet<>();

  /** The clusters that each node has belonged to, in order. */
  private final Map<SimulatedNode, SequencedSet<String>> visited = new HashMap<>();

  Formation(SimulatedCluster cluster, SimulatedProcess operator) {
    this.cluster = cluster;
    this.operator = operator;
    random = operator.random();
  }

  /** Introduces nodes without seeds by CLUSTER MEET, and returns a summary for the log. */
  String byMeeting() {
    addHosts();
    cluster.nodes.forEach(SimulatedNode::startWithoutSeeds);
    cluster.sleep(3000);
    boolean hasSlotsFirst = random.nextBoolean();
    if (hasSlotsFirst) {
      addSlots();
    }
    if (random.nextInt(4) == 0) {
      meetInTurn();
    } else {
      meetAtOnce();
    }
    long metNanos = operator.nanos();
    require(
        awaitAll(topology -> topology.nodes().size() == cluster.nodes.size()),
        () -> "The clusters do not merge: " + visited);
    if (!hasSlotsFirst) {
      addSlots();
    }
    require(awaitAll(topology -> topology.slots().size() == PRIMARIES), () -> "Slots are lost");
    require(
        watch(() -> cluster.nodes.stream().allMatch(SimulatedNode::isUp), FORMING_MILLIS_MAX),
        () -> "The merged cluster does not serve: " + cluster.state());
    return summary(metNanos);
  }

  /** Tools send one CLUSTER MEET after the other, and each must take effect promptly. */
  private void meetInTurn() {
    for (int i = 1; i < cluster.nodes.size(); i++) {
      SimulatedNode next = cluster.nodes.get(i);
      var reply = meet(cluster.nodes.getFirst(), next);
      require(watch(reply::isDone, MEET_MILLIS_MAX), () -> "CLUSTER MEET is slow for " + next);
    }
  }

  private void meetAtOnce() {
    long delayNanosMax = (random.nextInt(4) > 0 ? 300 : 5) * MILLI;
    cluster.nodes.forEach(node -> node.host.delayNanos = random.nextLong(delayNanosMax));
    boolean isStar = random.nextBoolean();
    for (int i = 1; i < cluster.nodes.size(); i++) {
      var _ = meet(cluster.nodes.get(i), cluster.nodes.get(isStar ? 0 : random.nextInt(i)));
    }
  }

  private static CompletableFuture<String> meet(SimulatedNode node, SimulatedNode other) {
    return node.call("CLUSTER", "MEET", other.host.ip, "" + SimulatedSockets.PORT);
  }

  /** Waits until each node's topology meets the condition, and returns false on timeout. */
  private boolean awaitAll(Predicate<Topology> condition) {
    return watch(
        () ->
            cluster.nodes.stream()
                .map(node -> requireNonNull(node.cluster()).quorum().topology())
                .allMatch(condition),
        FORMING_MILLIS_MAX);
  }

  private void addSlots() {
    int share = Slots.COUNT / PRIMARIES;
    for (int i = 0; i < PRIMARIES; i++) {
      var reply =
          cluster
              .nodes
              .get(i)
              .call("CLUSTER", "ADDSLOTSRANGE", "" + i * share, "" + ((i + 1) * share - 1));
      cluster.await(reply::isDone, FORMING_MILLIS_MAX);
    }
  }

  private void addHosts() {
    for (int more = random.nextInt(4); more > 0; more--) {
      cluster.addHost();
    }
  }

  /**
   * Lets the nodes find each other through their seeds, under partitions, pauses and restarts. Only
   * one cluster may ever get slots. Returns a summary for the log.
   */
  String fromSeeds() {
    startRivals();
    long roundMillisMax = random.nextBoolean() ? 1000 : 7000;
    for (int rounds = random.nextInt(8); rounds > 0; rounds--) {
      partition(random.nextInt(3, 30));
      cluster.nodes.forEach(node -> disturb(node, roundMillisMax));
      watch(() -> false, random.nextLong(roundMillisMax));
    }
    LOG.info("All faults have been healed");
    for (SimulatedNode node : cluster.nodes) {
      node.host.unreachable.clear();
      node.host.delayNanos = 0;
    }
    long healedNanos = operator.nanos();
    boolean isWhole = watch(cluster::isWhole, FORMING_MILLIS_MAX);
    require(withSlots.size() <= 1, () -> "Two clusters have assigned their slots: " + withSlots);
    require(isWhole, () -> "No cluster forms: " + cluster.state());
    return summary(healedNanos);
  }

  /**
   * Starts the nodes as on an overloaded machine, where gossip is late and founding is slow. Each
   * node then knows only the seeds, and founds a cluster if its ID is lower than theirs.
   */
  private void startRivals() {
    addHosts();
    // Rivals are more likely if a majority of the seeds is enough, instead of all.
    int expected = random.nextBoolean() ? 2 : 0;
    for (SimulatedNode node : cluster.nodes) {
      node.expectSeeds(expected);
      node.host.dropsGossip = true;
      node.host.delayNanos = 100 * MILLI;
      node.start();
    }
    cluster.sleep(100);
    cluster.nodes.forEach(node -> node.host.freezeDisk());
    partition(random.nextInt(4, 30));
    cluster.sleep(5000);
    cluster.nodes.forEach(node -> node.host.dropsGossip = false);
    cluster.sleep(random.nextLong(3000));
    cluster.nodes.forEach(node -> node.host.thawDisk());
  }

  /**
   * Delays messages, and cuts each direction of each link with a chance of one in {@code oneIn}.
   */
  private void partition(int oneIn) {
    for (SimulatedNode node : cluster.nodes) {
      node.host.delayNanos = random.nextBoolean() ? random.nextLong(300 * MILLI) : 0;
      node.host.unreachable.clear();
      cluster.nodes.stream()
          .filter(other -> other != node && random.nextInt(oneIn) == 0)
          .forEach(other -> node.host.unreachable.add(other.host));
    }
  }

  private void disturb(SimulatedNode node, long millisMax) {
    if (random.nextInt(3) == 0) {
      node.process().pause(random.nextLong(millisMax * MILLI));
    } else if (withSlots.isEmpty() && random.nextInt(20) == 0) {
      LOG.info("Fault: {} is killed and restarted", node);
      node.kill();
      node.host.disk = node.host.disk.afterKill();
      node.start();
    }
  }

  /** Waits for a condition while it observes the nodes, and returns false on timeout. */
  private boolean watch(BooleanSupplier condition, long millisMax) {
    return cluster.await(
        () -> {
          observe();
          return condition.getAsBoolean();
        },
        millisMax);
  }

  private void observe() {
    for (SimulatedNode node : cluster.nodes) {
      Cluster running = node.cluster();
      String id = running == null ? null : node.clusterId();
      if (running == null || id == null) {
        continue;
      }
      SequencedSet<String> ids = visited.computeIfAbsent(node, any -> new LinkedHashSet<>());
      require(
          ids.add(id) || ids.getLast().equals(id), () -> node + " has returned to cluster " + id);
      if (!running.quorum().topology().slots().isEmpty()) {
        withSlots.add(id);
      }
    }
  }

  private String summary(long sinceNanos) {
    long founders = visited.values().stream().flatMap(Set::stream).distinct().count();
    return ": %d founders, whole after %d ms"
        .formatted(founders, (operator.nanos() - sinceNanos) / MILLI);
  }
}
