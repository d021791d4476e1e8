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
import java.util.stream.Stream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Changes the shape of a cluster under a {@link Workload}, one step at a time. Each run kills the
 * source or the target during a move; some also add nodes, or let one leave and return. After each
 * step:
 *
 * <ul>
 *   <li>Rebalancing ends, and a move that a fault has stopped succeeds when it is repeated.
 *   <li>No node keeps a key of a slot that its cluster shard does not own. Events stay as hidden
 *       copies, which {@link ValueModel} must never see.
 * </ul>
 */
final class Resharding {
  private static final Logger LOG = LogManager.getLogger(Resharding.class);

  /** Log messages that show which steps the runs have covered. */
  static final List<String> MILESTONES =
      Stream.concat(
              Stream.of(
                  "is added",
                  "returns with its old directory",
                  "fails over during a move",
                  "slots belong to node",
                  "slots stay here",
                  "has been promoted"),
              Stream.of(SlotExport.State.values())
                  .flatMap(
                      state -> Stream.of("source dies in " + state, "target dies in " + state)))
          .toList();

  /** The slot that the steps move, in which the clients keep most of their data. */
  private static final int SLOT = History.SLOTS.getFirst();

  /** One seed in this many takes all steps, to find faults that need a long history. */
  private static final int LONG_RUN_PERIOD = 100;

  private static final long REBALANCE_MILLIS_MAX = 90_000;
  private static final long MOVE_MILLIS_MAX = 30_000;
  private static final long CLEANUP_MILLIS_MAX = 15_000;

  private final SimulatedCluster cluster;
  private final SimulatedProcess operator;
  private final Random random;
  private final long timeoutMillis;
  private long judgedEpoch;
  private boolean hasIdealPlacement;

  Resharding(SimulatedCluster cluster, SimulatedProcess operator) {
    this.cluster = cluster;
    this.operator = operator;
    random = operator.random();
    timeoutMillis = random.nextLong(800, 1300);
  }

  /** Returns a summary for the log. */
  String run(long seed) {
    cluster.nodes.forEach(node -> node.setTimeout(timeoutMillis));
    cluster.form();
    settle();
    Workload workload = new Workload(cluster, operator);
    workload.start();
    cluster.sleep(500);
    for (Runnable step : steps(seed)) {
      cluster.sleep(random.nextLong(1000));
      step.run();
      settle();
    }
    int commands = workload.finish();
    cluster.verify();
    return ": %d s, %d events, %d steps of clients"
        .formatted(operator.timeline.nanos() / (1000 * MILLI), operator.timeline.count(), commands);
  }

  /** Any 45 consecutive seeds combine each fault with growth, with a return, and with neither. */
  private List<Runnable> steps(long seed) {
    List<Runnable> faults = new ArrayList<>(List.of(this::failOverDuringMove));
    for (SlotExport.State state : SlotExport.State.values()) {
      faults.add(() -> killDuringMove(state, true));
      faults.add(() -> killDuringMove(state, false));
    }
    boolean isLong = seed % LONG_RUN_PERIOD == 0;
    List<Runnable> steps =
        new ArrayList<>(isLong ? faults : List.of(faults.get(Math.floorMod(seed, faults.size()))));
    if (isLong || seed % 5 == 1) {
      steps.add(this::grow);
    }
    if (isLong || seed % 5 == 3) {
      steps.add(this::leaveAndReturn);
    }
    Collections.shuffle(steps, random);
    return steps;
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
    if (cluster.nodes.stream().anyMatch(node -> node.export() != null)) {
      return false;
    } else if (topology.epoch() != judgedEpoch) { // a placement takes milliseconds
      judgedEpoch = topology.epoch();
      List<Node> primaries = topology.nodes().stream().filter(Node::isPrimary).toList();
      hasIdealPlacement =
          primaries.stream().allMatch(node -> topology.hasSlots(node.id()))
              && Placement.slots(topology, primaries).equals(topology.slots());
    }
    return hasIdealPlacement;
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
      node.setTimeout(timeoutMillis);
      node.start();
      cluster.sleep(random.nextLong(timeoutMillis));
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
    cluster.sleep(random.nextLong(3000));
    LOG.info("Step: {} returns with its old directory", node);
    node.start();
  }

  private void kill(SimulatedNode node) {
    LOG.info("Fault: {} is killed", node);
    cluster.crash(node, SimulatedDisk::afterKill);
  }

  // ---- moves

  /** Draws the cluster shard that the slot moves to, and returns another slot of that shard. */
  private int anyTarget() {
    Topology topology = cluster.topology();
    Node target =
        any(
            topology.slotOwners().stream()
                .filter(node -> !node.equals(cluster.owner(SLOT)))
                .toList());
    return topology.slots(target.id()).nextSetBit(0);
  }

  private SimulatedNode primaryOf(int slot) {
    return cluster.nodeOf(cluster.owner(slot));
  }

  private void begin(int slotOfTarget) {
    String slot = "" + SLOT;
    String target = cluster.owner(slotOfTarget).id();
    LOG.info("Step: slot {} moves to {}", slot, primaryOf(slotOfTarget));
    var _ =
        primaryOf(SLOT)
            .callBesideReplicas(
                "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target);
  }

  /** Moves the slot without a fault at times, so that the next move may find what it has left. */
  private void maybeMove() {
    if (random.nextBoolean()) {
      complete(anyTarget());
      cluster.sleep(random.nextLong(600));
    }
  }

  private void killDuringMove(SlotExport.State state, boolean isSource) {
    maybeMove();
    int target = anyTarget();
    SimulatedNode source = primaryOf(SLOT);
    SimulatedNode victim = isSource ? source : primaryOf(target);
    begin(target);
    awaitState(source, state);
    operator.park(random.nextInt(3) > 0 ? 0 : random.nextLong(10 * MILLI));
    if (source.exports(SLOT)) {
      SlotExport.State now = requireNonNull(source.export()).state();
      LOG.info("Fault: the {} dies in {}", isSource ? "source" : "target", now);
    }
    kill(victim);
    cluster.sleep(random.nextLong(random.nextBoolean() ? 500 : 3 * timeoutMillis));
    victim.start();
    settle();
    complete(target);
    maybeMove();
  }

  /** Lets the source send what its replica lacks, and then lets that replica take over. */
  private void failOverDuringMove() {
    maybeMove();
    int target = anyTarget();
    SimulatedNode source = primaryOf(SLOT);
    source.process().sockets.blockLoop(SimulatedSockets.REPLICAS_LOOP, 2000 * MILLI);
    cluster.sleep(random.nextLong(timeoutMillis / 2));
    begin(target);
    awaitState(source, SlotExport.State.CATCHING_UP);
    operator.park(random.nextLong(5 * MILLI));
    kill(source);
    if (cluster.await(() -> primaryOf(SLOT) != source, 4 * timeoutMillis)) {
      LOG.info("Step: the source fails over during a move");
    }
    source.start();
    settle();
    complete(target);
  }

  /**
   * Waits until the move of the slot has reached a state, or has ended without being seen in it.
   */
  private void awaitState(SimulatedNode source, SlotExport.State state) {
    cluster.awaitClosely(() -> source.exports(SLOT), 1000);
    cluster.awaitClosely(
        () ->
            !source.exports(SLOT) || requireNonNull(source.export()).state().compareTo(state) >= 0,
        1000);
  }

  /** Moves the slot on a healthy cluster, unless it is there already. */
  private void complete(int slotOfTarget) {
    if (primaryOf(SLOT) != primaryOf(slotOfTarget)) {
      begin(slotOfTarget);
    }
    require(
        cluster.await(() -> primaryOf(SLOT) == primaryOf(slotOfTarget), MOVE_MILLIS_MAX),
        () -> "Slot " + SLOT + " cannot move: " + cluster.state());
    cluster.awaitRecovery(); // the new owner may not know yet
  }
}
