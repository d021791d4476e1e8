package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.controller.Placement;
import io.hydrion.cluster.migration.SlotExport;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.testing.SimulatedDisk;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Changes the shape of a cluster under a {@link Workload}, one step at a time: adds nodes, lets one
 * leave and return, and kills the source or the target in each state of a move. After each step:
 *
 * <ul>
 *   <li>Rebalancing ends, and a move that a fault has stopped succeeds when it is repeated.
 *   <li>No node keeps a key of a slot that its cluster shard does not own. Events stay as hidden
 *       copies, which {@link ValueModel} must never see.
 * </ul>
 */
final class Resharding {
  private static final Logger LOG = LogManager.getLogger(Resharding.class);

  private static final long REBALANCE_MILLIS_MAX = 90_000;
  private static final long MOVE_MILLIS_MAX = 30_000;
  private static final long CLEANUP_MILLIS_MAX = 15_000;

  private final SimulatedCluster cluster;
  private final SimulatedProcess operator;
  private final Random random;

  Resharding(SimulatedCluster cluster, SimulatedProcess operator) {
    this.cluster = cluster;
    this.operator = operator;
    random = operator.random();
  }

  /** Returns a summary for the log. */
  String run() {
    cluster.form();
    settle();
    Workload workload = new Workload(cluster, operator);
    workload.start();
    List<Runnable> steps =
        new ArrayList<>(List.of(this::grow, this::leaveAndReturn, this::failOverDuringMove));
    for (SlotExport.State state : SlotExport.State.values()) {
      steps.add(() -> killDuringMove(state));
    }
    Collections.shuffle(steps, random);
    for (Runnable step : steps) {
      cluster.sleep(random.nextLong(2000));
      step.run();
      settle();
    }
    int commands = workload.finish();
    cluster.verify();
    return ": %d s, %d events, %d steps of clients"
        .formatted(operator.timeline.nanos() / (1000 * MILLI), operator.timeline.count(), commands);
  }

  private <T> T any(List<T> of) {
    return of.get(random.nextInt(of.size()));
  }

  private void settle() {
    cluster.awaitRecovery();
    require(
        cluster.awaitSlowly(() -> cluster.isWhole() && isBalanced(), REBALANCE_MILLIS_MAX),
        () -> "Rebalancing does not end: " + cluster.state());
    require(
        cluster.awaitSlowly(() -> leftovers().isEmpty(), CLEANUP_MILLIS_MAX),
        () -> "Nodes keep keys of other nodes' slots: " + leftovers());
  }

  private boolean isBalanced() {
    Topology topology = cluster.topology();
    return cluster.nodes.stream().allMatch(node -> node.export() == null)
        && topology.nodes().stream()
            .filter(Node::isPrimary)
            .allMatch(
                node ->
                    topology.hasSlots(node.id())
                        && Placement.surplus(topology, node.id(), 1) == null);
  }

  private List<String> leftovers() {
    List<String> found = new ArrayList<>();
    for (Node listed : cluster.topology().nodes()) {
      BitSet slots = cluster.nodeOf(listed).slotsWithKeys();
      slots.andNot(cluster.topology().slots(listed.isPrimary() ? listed.id() : listed.primary()));
      if (!slots.isEmpty()) {
        found.add(listed.info().host() + " " + slots);
      }
    }
    return found;
  }

  // ---- nodes

  /** Adds two nodes, which are enough for another cluster shard. */
  private void grow() {
    for (int i = 0; i < 2; i++) {
      SimulatedNode node = cluster.addHost();
      LOG.info("Step: {} is added", node);
      node.start();
      cluster.sleep(random.nextLong(3000));
    }
  }

  private void leaveAndReturn() {
    SimulatedNode node = any(cluster.nodes);
    LOG.info("Step: {} leaves", node);
    cluster.await(node.call("SAVE")::isDone, 3000);
    CompletableFuture<String> reply = node.call("CLUSTER", "LEAVE");
    cluster.await(reply::isDone, REBALANCE_MILLIS_MAX);
    require("+OK\r\n".equals(reply.getNow("")), () -> "CLUSTER LEAVE gets " + reply.getNow(""));
    cluster.sleep(random.nextLong(1000));
    kill(node);
    cluster.sleep(random.nextLong(15_000));
    LOG.info("Step: {} returns with its old directory", node);
    node.start();
  }

  private void kill(SimulatedNode node) {
    LOG.info("Fault: {} is killed", node);
    cluster.crash(node, SimulatedDisk::afterKill);
  }

  // ---- moves

  /** A move of a slot that the clients use. The target's cluster shard is known by another slot. */
  private record Move(int slot, int slotOfTarget) {}

  private Move anyMove() {
    int slot = History.SLOTS.get(random.nextInt(Workload.TAGS));
    Topology topology = cluster.topology();
    Node target =
        any(
            topology.slotOwners().stream()
                .filter(node -> !node.equals(cluster.owner(slot)))
                .toList());
    return new Move(slot, topology.slots(target.id()).nextSetBit(0));
  }

  private SimulatedNode primaryOf(int slot) {
    return cluster.nodeOf(cluster.owner(slot));
  }

  private void begin(Move move) {
    String slot = "" + move.slot;
    String target = cluster.owner(move.slotOfTarget).id();
    LOG.info("Step: slot {} moves to {}", slot, primaryOf(move.slotOfTarget));
    var _ =
        primaryOf(move.slot)
            .call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target);
  }

  private void killDuringMove(SlotExport.State state) {
    Move move = anyMove();
    SimulatedNode source = primaryOf(move.slot);
    SimulatedNode victim = random.nextBoolean() ? source : primaryOf(move.slotOfTarget);
    begin(move);
    if (cluster.awaitClosely(
        () -> source.export() != null && requireNonNull(source.export()).state() == state, 3000)) {
      operator.park(random.nextBoolean() ? 0 : random.nextLong(10 * MILLI));
      LOG.info("Fault: a kill in the state {}", state);
      kill(victim);
      cluster.sleep(random.nextLong(random.nextBoolean() ? 800 : 8000));
      victim.start();
    }
    complete(move);
  }

  /** Lets the source send what its replica lacks, and then lets that replica take over. */
  private void failOverDuringMove() {
    Move move = anyMove();
    SimulatedNode source = primaryOf(move.slot);
    source.process().sockets.blockLoop(SimulatedSockets.REPLICAS_LOOP, 2000 * MILLI);
    cluster.sleep(random.nextLong(800));
    begin(move);
    cluster.awaitClosely(
        () ->
            source.export() != null
                && requireNonNull(source.export()).state() != SlotExport.State.COPYING,
        1000);
    operator.park(random.nextLong(5 * MILLI));
    kill(source);
    cluster.await(() -> primaryOf(move.slot) != source, 10_000);
    source.start();
    complete(move);
  }

  /** Repeats a move on the healed cluster, unless it has succeeded. */
  private void complete(Move move) {
    settle();
    if (primaryOf(move.slot) != primaryOf(move.slotOfTarget)) {
      begin(move);
    }
    require(
        cluster.await(() -> primaryOf(move.slot) == primaryOf(move.slotOfTarget), MOVE_MILLIS_MAX),
        () -> "Slot " + move.slot + " cannot move: " + cluster.state());
  }
}
