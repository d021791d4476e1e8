package io.hydrion.simulation;

import static io.hydrion.simulation.History.within;
import static io.hydrion.simulation.History.without;
import static io.hydrion.simulation.SimulatedCluster.require;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.testing.SimulatedDisk;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/**
 * Injects all faults, in a random order. Each runs in a thread of its own and heals itself, so they
 * overlap.
 */
final class Nemesis {
  private static final Logger LOG = LogManager.getLogger(Nemesis.class);
  private static final Pattern FORCE = Pattern.compile("CLUSTER FAILOVER FORCE on ([0-9.]+)");
  private static final Pattern FORGET = Pattern.compile("CLUSTER FORGET (\\w+)");

  private final SimulatedCluster cluster;
  private final SimulatedProcess operator;
  private final Random random;
  private final List<Runnable> faults =
      List.of(
          () -> restart(victim(), false),
          () -> restart(victim(), true),
          this::killShard,
          this::stopShard,
          () -> killAll(false),
          () -> killAll(true),
          this::restoreBackup,
          this::wipe,
          () -> pause(victim()),
          () -> pause(healthyPrimary()),
          this::isolatePrimary,
          this::isolateLeaderWithLongTimeout,
          this::delayMessages,
          this::blockLoop,
          this::killLaggingPrimary,
          this::killLonePrimary,
          () -> freezeDisk(victim()),
          () -> freezeDisk(healthyPrimary()),
          () -> fillDisk(victim()),
          () -> fillDisk(healthyPrimary()),
          this::changePriority,
          this::partition,
          this::partition,
          this::moveSlot,
          this::moveSlot,
          this::switchOver);
  private int active;
  private boolean hasWiped;

  Nemesis(SimulatedCluster cluster, SimulatedProcess operator) {
    this.cluster = cluster;
    this.operator = operator;
    random = operator.random();
  }

  /** Injects the faults, and returns once all of them have been healed. */
  void run() {
    cluster.nodes.forEach(node -> node.setTimeout(shortTimeoutMillis()));
    List<Runnable> order = new ArrayList<>(faults);
    Collections.shuffle(order, random);
    for (Runnable fault : order) {
      sleepUpTo(random.nextBoolean() ? 1000 : 8000);
      active++;
      operator.spawn(
          () -> {
            fault.run();
            active--;
          });
    }
    require(cluster.await(() -> active == 0, 120_000), () -> "A node does not stop");
    // All nodes are back, so only the loss of a directory may need an operator.

    while (!cluster.await(cluster::servesAll, 10_000)
        && hasWiped
        && (acceptLoss() || forgetWipedNode())) {
      LOG.info("The operator has done what the status says");
    }
    LOG.info("All faults have been healed");
  }

  /**
   * Picks a short node timeout that most faults outlast. It differs between nodes, as during a
   * rolling configuration change.
   */
  private long shortTimeoutMillis() {
    return random.nextLong(800, 1300);
  }

  private <T> T any(List<T> of) {
    return of.get(random.nextInt(of.size()));
  }

  private void sleepUpTo(long millis) {
    cluster.sleep(random.nextLong(millis));
  }

  /** Picks a random node for a fault, with a bias toward the cluster leader. */
  private SimulatedNode victim() {
    SimulatedNode leader = cluster.leader();
    return random.nextInt(3) == 0 && leader != null ? leader : any(cluster.nodes);
  }

  /**
   * Picks a healthy primary that a replica can replace, since only such a node could keep serving
   * beyond its lease. Because faults overlap, this may have to wait for one.
   */
  private SimulatedNode healthyPrimary() {
    return cluster.await(() -> !cluster.replaceablePrimaries().isEmpty(), 20_000)
        ? any(cluster.replaceablePrimaries())
        : victim();
  }

  /** Returns the nodes of a random cluster shard, with the primary last. */
  private List<SimulatedNode> anyShard() {
    return cluster.shard(any(History.SLOTS)).reversed().stream().map(cluster::nodeOf).toList();
  }

  private void call(SimulatedNode node, String... command) {
    LOG.info("Fault: {} on {}", String.join(" ", command), node);
    cluster.await(node.call(command)::isDone, 3000);
  }

  // ---- process faults

  private void kill(SimulatedNode node) {
    kill(node, random.nextBoolean());
  }

  private void kill(SimulatedNode node, boolean isPowerCut) {
    node.host.boots += isPowerCut ? 1 : 0;
    LOG.info("Fault: {} {}", node, isPowerCut ? "loses its power" : "is killed");
    cluster.crash(node, isPowerCut ? SimulatedDisk::afterPowerCut : SimulatedDisk::afterKill);
  }

  private void stop(SimulatedNode node) {
    LOG.info("Fault: {} gets SIGTERM", node);
    node.stop(() -> cluster.crash(node, SimulatedDisk::afterKill));
    require(cluster.await(() -> !node.isStopping(), 60_000), () -> node + " does not stop");
  }

  private void startLater(SimulatedNode node) {
    sleepUpTo(random.nextBoolean() ? 800 : 6000);
    LOG.info("Healing: {} starts", node);
    node.start();
  }

  private void restart(SimulatedNode node, boolean isGraceful) {
    if (isGraceful) {
      stop(node);
    } else {
      kill(node);
    }
    startLater(node);
  }

  private void killShard() {
    List<SimulatedNode> shard = anyShard();
    call(shard.getLast(), "SAVE");
    shard.forEach(this::kill);
    (random.nextInt(4) == 0 ? shard.reversed() : shard).forEach(this::startLater);
  }

  /**
   * Stops a whole cluster shard so that the replica misses writes, and restarts the replica first.
   */
  private void stopShard() {
    List<SimulatedNode> shard = anyShard();
    for (SimulatedNode node : shard) {
      stop(node);
      sleepUpTo(4000);
    }
    shard.forEach(this::startLater);
  }

  private void killAll(boolean isPowerCut) {
    cluster.nodes.forEach(node -> kill(node, isPowerCut || random.nextBoolean()));
    sleepUpTo(1000);
    LOG.info("Healing: all start");
    cluster.nodes.forEach(SimulatedNode::start);
  }

  private void restoreBackup() {
    SimulatedNode node = victim();
    SimulatedDisk backup = new SimulatedDisk(random);
    boolean hadWiped = hasWiped;
    node.host.disk.files().forEach(file -> backup.put(file, node.host.disk.bytes(file)));
    sleepUpTo(5000);
    if (hasWiped == hadWiped) { // after a wipe, the stale copy could revive an old node ID
      LOG.info("Fault: {} gets a stale directory", node);
      cluster.restoreStale(node, backup);
      startLater(node);
    }
  }

  /**
   * Erases a node's disk. Skipped if the cluster is already degraded, because it might then need a
   * manual recovery.
   */
  private void wipe() {
    List<SimulatedNode> shard = anyShard();
    if (shard.size() > 1 && cluster.isWhole()) {
      hasWiped = true;
      SimulatedNode node = any(shard);
      LOG.info("Fault: {} loses its directory", node);
      cluster.crash(node, disk -> new SimulatedDisk(random));
      startLater(node);
    }
  }

  /** Sends the CLUSTER FAILOVER FORCE that the cluster status recommends. */
  private boolean acceptLoss() {
    Matcher force = FORCE.matcher(String.join(" ", cluster.problems()));

    String ip = force.find() ? force.group(1) : null;
    for (Node listed : cluster.topology().nodes()) {
      if (listed.info().host().equals(ip)) {
        BitSet slots = cluster.topology().slots(requireNonNullElse(listed.primary(), listed.id()));
        cluster.history.giveUp(within(cluster.history.unlost, slots::get));
      }
    }
    cluster.nodes.stream()
        .filter(node -> node.host.ip.equals(ip))
        .forEach(node -> call(node, "CLUSTER", "FAILOVER", "FORCE"));
    return ip != null;
  }

  /**
   * Sends CLUSTER FORGET for a node that has lost its data directory, if the cluster is waiting for
   * that node.
   */
  private boolean forgetWipedNode() {
    Matcher forget = FORGET.matcher(String.join(" ", cluster.problems()));
    SimulatedNode leader = cluster.leader();
    if (forget.find() && leader != null) {
      call(leader, "CLUSTER", "FORGET", forget.group(1));
      return true;
    }
    return false;
  }

  private void pause(SimulatedNode node) {
    long millis = random.nextLong(4000);
    LOG.info("Fault: {} pauses for {} ms", node, millis);
    node.process().pause(millis * MILLI);
    cluster.sleep(millis);
  }

  private void blockLoop() {
    blockLoop(victim(), random.nextInt(2), random.nextLong(6000));
  }

  /** Blocks one of a node's event loops, and returns just before the loop resumes. */
  private void blockLoop(SimulatedNode node, int loop, long millis) {
    LOG.info("Fault: event loop {} of {} is busy for {} ms", loop, node, millis);
    node.process().sockets.blockLoop(loop, (millis + 100) * MILLI);
    cluster.sleep(millis);
  }

  /**
   * Stalls a primary's replication while clients on its other event loop keep writing, and then
   * kills it.
   */
  private void killLaggingPrimary() {
    SimulatedNode primary = healthyPrimary();
    blockLoop(primary, SimulatedSockets.REPLICAS_LOOP, random.nextLong(1200, 2500));
    kill(primary);
    cluster.sleep(3000);
    startLater(primary);
  }

  /** Kills a primary that has the only copy of the latest writes. */
  private void killLonePrimary() {
    SimulatedNode primary = healthyPrimary();
    blockLoop(primary, SimulatedSockets.REPLICAS_LOOP, random.nextLong(5000, 7000));
    restart(primary, false);
  }

  private void freezeDisk(SimulatedNode node) {
    LOG.info("Fault: the disk of {} freezes", node);
    node.host.freezeDisk();
    cluster.sleep(random.nextLong(3000, 9000));
    LOG.info("Healing: the disk of {} thaws", node);
    node.host.thawDisk();
  }

  private void fillDisk(SimulatedNode node) {
    LOG.info("Fault: the disk of {} is full", node);
    node.host.setDiskFull(true);
    cluster.sleep(random.nextLong(3000, 9000));
    LOG.info("Healing: the disk of {} has space", node);
    node.host.setDiskFull(false);
  }

  // ---- network faults

  /** Cuts one or two nodes off from all others or from some, in one direction or both. */
  private void partition() {
    List<SimulatedNode> side =
        random.nextBoolean() ? List.of(victim()) : List.of(victim(), victim());
    boolean isPartial = random.nextInt(3) == 0;
    List<SimulatedNode> rest =
        cluster.nodes.stream()
            .filter(node -> !side.contains(node) && (!isPartial || random.nextBoolean()))
            .toList();
    separate(side, rest, random.nextLong(6000));
  }

  /** Isolates a primary for long enough that its replica takes over. */
  private void isolatePrimary() {
    SimulatedNode primary = healthyPrimary();
    List<SimulatedNode> rest = cluster.nodes.stream().filter(node -> node != primary).toList();
    separate(List.of(primary), rest, random.nextLong(2000, 5000));
  }

  /**
   * Gives the leader a long timeout and isolates it, so that the leases it has granted outlast the
   * next leader's timeout.
   */
  private void isolateLeaderWithLongTimeout() {
    cluster.await(() -> cluster.replaceablePrimaries().contains(cluster.leader()), 10_000);
    SimulatedNode leader = requireNonNullElse(cluster.leader(), victim());
    long millis = random.nextLong(4000, 7000);
    LOG.info("Fault: {} gets a timeout of {} ms", leader, millis);
    leader.setTimeout(millis);
    sleepUpTo(1500);
    separate(
        List.of(leader), cluster.nodes.stream().filter(node -> node != leader).toList(), millis);
    leader.setTimeout(shortTimeoutMillis());
  }

  private void delayMessages() {
    LOG.info("Fault: messages take up to 300 ms");
    cluster.nodes.forEach(node -> node.host.delayNanos = random.nextLong(300 * MILLI));
    sleepUpTo(10_000);
    LOG.info("Healing: messages are fast again");
    cluster.nodes.forEach(node -> node.host.delayNanos = 0);
  }

  private void separate(List<SimulatedNode> side, List<SimulatedNode> rest, long millis) {
    int kind = random.nextInt(4);
    List<Runnable> repairs = new ArrayList<>();
    if (kind != 0) {
      cut(side, rest, repairs);
    }
    if (kind != 1) {
      cut(rest, side, repairs);
    }
    cluster.sleep(millis);
    LOG.info("Healing: {} and {} are connected", side, rest);
    repairs.forEach(Runnable::run);
  }

  private static void cut(
      List<SimulatedNode> from, List<SimulatedNode> to, List<Runnable> repairs) {
    LOG.info("Fault: nothing gets from {} to {}", from, to);
    for (SimulatedNode sender : from) {
      for (SimulatedNode receiver : to) {
        sender.host.unreachable.add(receiver.host);
        repairs.add(() -> sender.host.unreachable.remove(receiver.host));
      }
    }
  }

  // ---- actions by the operator

  private void changePriority() {
    SimulatedNode node = victim();
    LOG.info("Fault: {} gets priority 0", node);
    node.set("replica-priority", 0);
    sleepUpTo(15_000);
    LOG.info("Healing: {} may take over again", node);
    // A node that is starting has read its settings, and does not accept commands yet.
    cluster.await(() -> !node.isAlive() || node.cluster() != null, 60_000);
    node.set("replica-priority", 1);
  }

  private void switchOver() {
    call(anyShard().getFirst(), "CLUSTER", "FAILOVER");
  }

  /**
   * Migrates a slot. Writes that the old owner had persisted must be persisted by the new owner
   * when it takes over.
   */
  private void moveSlot() {
    if (cluster.isGroup) {
      switchOver();
      return;
    }
    int slot = any(History.SLOTS);
    Node from = cluster.owner(slot);
    Node to =
        any(
            cluster.topology().nodes().stream()
                .filter(node -> node.isPrimary() && !node.equals(from))
                .toList());
    SimulatedNode source = cluster.nodeOf(from);
    SimulatedNode target = cluster.nodeOf(to);
    Cluster before = source.cluster();
    SimulatedProcess receiver = target.process();
    call(source, "SAVE");
    BitSet saved = within(source.onDisk(), each -> each == slot);
    saved.and(cluster.history.promised);
    call(source, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "" + slot, "" + slot, "NODE", to.id());
    if (random.nextInt(3) == 0) { // restart a node mid-migration, which other faults rarely do
      sleepUpTo(40);
      restart(random.nextBoolean() ? source : target, false);
    } else if (cluster.await(() -> cluster.owner(slot).id().equals(to.id()), 3000)
        && before != null
        && source.cluster() == before
        && receiver.isAlive()) {
      BitSet unsaved = without(saved, target.onDisk());
      require(
          unsaved.isEmpty(),
          () -> "A move has made writes less durable: " + History.describe(unsaved));
    }
  }
}
