package io.hydrion.simulation;

import static io.hydrion.simulation.History.within;
import static io.hydrion.simulation.History.without;
import static io.hydrion.simulation.Timeline.MILLI;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Config;
import io.hydrion.testing.SimulatedDisk;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The nodes and clients of a simulation run. {@link Guarantees} checks each step; this class checks
 * the end of a run:
 *
 * <ul>
 *   <li>No node has acknowledged a write to a slot after its successor has.
 *   <li>With {@code in-sync}, an acknowledged write is served, unless an operator has accepted its
 *       loss, or the cluster has announced it and no node that was in sync has it.
 *   <li>So is one that a primary without replicas has acknowledged, unless a fault destroys it.
 *   <li>Any other acknowledged write is served or quarantined, unless a fault destroys its last
 *       copy.
 *   <li>After the last fault, all nodes serve, and all replicas get the keys of their primaries.
 * </ul>
 */
final class SimulatedCluster {
  /** The database number of the named store to which the clients write. */
  static final int STORE = 16;

  /** How the names of the event stores' directories begin, which are on the real file system. */
  static final String EVENTS = "simulated-events-";

  private static final long WRITE_PERIOD_MILLIS = 20;
  private static final long RECOVERY_MILLIS_MAX = 15_000;

  final List<SimulatedNode> nodes = new ArrayList<>();
  final History history = new History();
  final boolean isGroup;
  final boolean hasLog;

  /** Whether the append log survives a power cut whole. Otherwise it is synced once a second. */
  final boolean syncsAlways;

  final boolean waitsForReplicas;

  /** The errors that clients have got, other than redirections. */
  final Set<String> errors = new TreeSet<>();

  /** The nodes whose hosts are gone for good. */
  private final List<SimulatedNode> retired = new ArrayList<>();

  private final Map<String, Host> network = new HashMap<>();
  private final Map<String, SimulatedNode> nodesByIp = new HashMap<>();

  /**
   * Whether every second write goes to a named store. A second, non-persistent store then exists
   * too.
   */
  private final boolean hasStores;

  /** Whether every third host of a replication group is a witness. */
  private final boolean hasWitness;

  private final SimulatedProcess operator;

  /**
   * The writes that each node has lost by restarting from a stale directory. Such a node believes
   * that its append log is complete.
   */
  private final Map<SimulatedNode, BitSet> missing = new LinkedHashMap<>();

  private Topology newest = Topology.EMPTY;
  private boolean isWriting = true;

  SimulatedCluster(
      SimulatedProcess operator,
      int size,
      boolean isGroup,
      boolean hasLog,
      boolean waitsForReplicas) {
    this.isGroup = isGroup;
    hasWitness = isGroup && operator.random().nextBoolean();
    this.operator = operator;
    this.hasLog = hasLog;
    syncsAlways = operator.random().nextBoolean();
    hasStores = operator.random().nextBoolean();
    this.waitsForReplicas = waitsForReplicas;
    while (nodes.size() < size) {
      addHost();
    }
  }

  /** Adds a node with a new address and an empty disk, and does not start it. */
  SimulatedNode addHost() {
    Host host = new Host("10.0.0." + (network.size() + 1), operator.timeline, network);
    nodes.add(new SimulatedNode(host, operator.timeline, config(host), hasLog));
    nodesByIp.put(host.ip, nodes.getLast());
    return nodes.getLast();
  }

  /** Destroys a host, and tells the cluster nothing. */
  void retire(SimulatedNode node) {
    crash(node, disk -> new SimulatedDisk(operator.random()));
    nodes.remove(node);
    retired.add(node);
  }

  private Config.Builder config(Host host) {
    String seeds =
        IntStream.rangeClosed(retired.size() + 1, retired.size() + 3)
            .mapToObj(number -> "10.0.0." + number + ':' + SimulatedSockets.PORT)
            .collect(Collectors.joining(" "));
    Config.Builder config = Config.builder();
    if (hasStores) {
      config.set("store", "kept number " + STORE).set("store", "cache number 17 persist no");
    }
    return config
        .port(SimulatedSockets.PORT)
        .set("dir", ".")
        .set("events-dirname", EVENTS + host.ip)
        .set("cluster-databases", "2")
        .set("transport", "nio")
        .set("io-threads", "1")
        .set("shards-max", "2")
        .set("latency-tracking", "no")
        .set("rdbcompression", "no")
        .set("save", hasLog ? "" : "8 1")
        .set("appendonly", hasLog ? "yes" : "no")
        .set("appendfsync", syncsAlways ? "always" : "everysec")
        .set("replica-priority", Integer.toString(operator.random().nextInt(1, 3)))
        .set("cluster-enabled", "yes")
        .set("cluster-shards", isGroup ? "1" : "0")
        .set("cluster-witness", hasWitness && network.size() % 3 == 0 ? "yes" : "no")
        .set("cluster-announce-ip", host.ip)
        .set("cluster-seeds", seeds)
        .set("cluster-replicas", "1")
        .set("cluster-require-full-coverage", "no")
        .set("cluster-acks", waitsForReplicas ? "in-sync" : "async");
  }

  void sleep(long millis) {
    operator.await(() -> false, Long.MAX_VALUE, millis * MILLI);
  }

  boolean await(BooleanSupplier condition, long millisMax) {
    return operator.await(condition, 10 * MILLI, millisMax * MILLI);
  }

  /** Like {@link #await}, for a condition that holds only briefly. */
  boolean awaitClosely(BooleanSupplier condition, long millisMax) {
    return operator.await(condition, MILLI / 10, millisMax * MILLI);
  }

  /** Waits until a reply has come or its sender has died, and returns false on timeout. */
  boolean awaitReply(CompletableFuture<String> reply, SimulatedProcess sender, long millisMax) {
    Thread thread = Thread.currentThread();
    var _ = reply.thenRun(() -> LockSupport.unpark(thread));
    return operator.await(
        () -> reply.isDone() || !sender.isAlive(), 200 * MILLI, millisMax * MILLI);
  }

  /** Like {@link #await}, for a condition that is expensive to check. */
  boolean awaitSlowly(BooleanSupplier condition, long millisMax) {
    return operator.await(condition, 250 * MILLI, millisMax * MILLI);
  }

  static void require(boolean condition, Supplier<String> violation) {
    if (!condition) {
      throw new AssertionError(violation.get());
    }
  }

  // ---- cluster topology

  /** Returns the newest cluster topology that any node has seen. */
  Topology topology() {
    for (SimulatedNode node : nodes) {
      Cluster cluster = node.cluster();
      if (cluster != null
          && cluster.quorum().topology().epoch() > newest.epoch()
          && !cluster.quorum().topology().slots().isEmpty()) {
        newest = cluster.quorum().topology();
      }
    }
    return newest;
  }

  SimulatedNode nodeOf(Node listed) {
    return nodeAt(listed.info().host());
  }

  SimulatedNode nodeAt(String ip) {
    return requireNonNull(nodesByIp.get(ip), ip);
  }

  Node owner(int slot) {
    return requireNonNull(topology().owner(slot));
  }

  /** Waits until a slot has another primary, and notices the end of a move at once. */
  void awaitNewOwner(int slot, long millisMax) {
    Node old = owner(slot);
    BooleanSupplier hasChanged = () -> !owner(slot).id().equals(old.id());
    if (await(() -> hasChanged.getAsBoolean() || nodeOf(old).exports(slot), millisMax)) {
      awaitClosely(hasChanged, 200);
    }
  }

  /** The primary of a slot, and then its replicas. */
  List<Node> shard(int slot) {
    List<Node> members = new ArrayList<>(List.of(owner(slot)));
    members.addAll(topology().replicas(owner(slot).id()));
    return members;
  }

  private boolean isInShard(SimulatedNode node, int slot, Predicate<Node> as) {
    return shard(slot).stream().anyMatch(member -> nodeOf(member) == node && as.test(member));
  }

  // ---- clients

  /** Starts all nodes, and their clients once the cluster has formed. */
  void form() {
    nodes.forEach(SimulatedNode::start);
    require(await(this::isWhole, RECOVERY_MILLIS_MAX), () -> "No cluster forms: " + state());
    Guarantees guarantees = new Guarantees(this);
    operator.spawn(
        () -> {
          for (; isWriting; sleep(WRITE_PERIOD_MILLIS)) {
            guarantees.check();
            writeEverywhere();
          }
        });
  }

  /** Picks a random slot, and writes to it on every node that believes it is the owner. */
  private void writeEverywhere() {
    int slot = History.SLOTS.get(operator.random().nextInt(History.SLOTS.size()));
    for (SimulatedNode node : nodes) {
      Cluster cluster = node.cluster();
      if (cluster != null && cluster.view().isSelf(cluster.view().topology().owner(slot))) {
        write(node, cluster, slot);
      }
    }
  }

  private void write(SimulatedNode node, Cluster cluster, int slot) {
    int write = history.next(slot, operator.timeline.nanos());
    History.Owner before = history.owner(slot);
    History.Owner self = new History.Owner(node, cluster.view().topology().epoch());
    var _ =
        node.call(hasStores && write % 2 == 1 ? STORE : 0, "SET", History.key(write), "1")
            .thenAccept(
                reply -> {
                  if (!reply.startsWith("+OK")) {
                    if (!reply.startsWith("-MOVED")) {
                      errors.add(reply);
                    }
                    return;
                  } else if (before != null
                      && before.node() != node
                      && cluster.view().topology().epoch() <= before.epoch()) {
                    operator.timeline.end(
                        new AssertionError(
                            node + " acknowledges write " + write + " after " + before));
                  }
                  history.acknowledge(
                      write,
                      self,
                      waitsForReplicas || isAlone(node, slot),
                      operator.timeline.nanos());
                });
  }

  private boolean isAlone(SimulatedNode node, int slot) {
    return shard(slot).stream()
        .allMatch(
            member ->
                member.isPrimary()
                    ? nodeOf(member) == node
                    : !member.isInSync() && !nodeOf(member).isAlive());
  }

  // ---- crashes and data loss

  /**
   * Kills a node's process, if it is running, and drops the durability guarantees that the crash
   * voids.
   *
   * @param damage maps the current disk to the one that the next process will find
   * @return the writes that the node has lost
   */
  BitSet crash(SimulatedNode node, UnaryOperator<SimulatedDisk> damage) {
    BitSet lost = requireNonNullElse(node.inMemory(), (BitSet) history.kept.clone());
    lost.or(node.onDisk());
    lost.or(node.quarantine());
    if (node.isAlive()) {
      topology();
      node.kill();
    }
    node.host.disk = damage.apply(node.host.disk);
    lost.andNot(node.onDisk());

    BitSet elsewhere = new BitSet();
    BitSet safe = new BitSet();
    for (SimulatedNode other : nodes) {
      BitSet inMemory = requireNonNullElse(other.inMemory(), new BitSet());
      if (isHealthy(other)) {
        safe.or(within(inMemory, slot -> isInShard(other, slot, this::mustNotLose)));
      }
      inMemory.or(other.onDisk());
      elsewhere.or(within(inMemory, slot -> isInShard(other, slot, any -> true)));
      elsewhere.or(other.quarantine());
    }
    history.kept.andNot(without(lost, elsewhere));
    if (!waitsForReplicas) {
      history.promised.andNot(without(lost, safe));
    }
    missing.forEach((stale, writes) -> history.promised.andNot(without(writes, safe)));
    return lost;
  }

  /** Whether any node has started from an old copy of its directory. */
  boolean hasRestoredStale() {
    return !missing.isEmpty();
  }

  void restoreStale(SimulatedNode node, SimulatedDisk backup) {
    missing.computeIfAbsent(node, any -> new BitSet()).or(crash(node, disk -> backup));
    crash(node, disk -> disk); // writes off the missing writes that no other node has
  }

  private boolean mustNotLose(Node member) {
    return member.isPrimary() || (waitsForReplicas && member.isFailoverCandidate());
  }

  private boolean isHealthy(SimulatedNode node) {
    return node.isUp()
        && node.process().isRunning()
        && !node.host.isDiskFrozen()
        && !node.host.isDiskFull
        && !node.isStopping()
        && nodes.stream().allMatch(other -> node.host.reaches(other.host));
  }

  /** The healthy nodes that serve a slot, and have a healthy replica that may take over. */
  List<SimulatedNode> replaceablePrimaries() {
    return History.SLOTS.stream()
        .filter(slot -> serves(slot) && isHealthy(nodeOf(owner(slot))))
        .filter(
            slot ->
                shard(slot).stream()
                    .anyMatch(it -> it.isFailoverCandidate() && isHealthy(nodeOf(it))))
        .map(slot -> nodeOf(owner(slot)))
        .toList();
  }

  // ---- checks at the end of a run

  @Nullable SimulatedNode leader() {
    for (SimulatedNode node : nodes) {
      Cluster cluster = node.cluster();
      if (cluster != null && cluster.id().equals(cluster.quorum().health().leader())) {
        return node;
      }
    }
    return null;
  }

  /** Returns the problems that the cluster status reports to the operator. */
  List<String> problems() {
    SimulatedNode leader = leader();
    return leader != null
        ? requireNonNull(leader.cluster()).quorum().health().problems()
        : List.of();
  }

  private boolean serves(int slot) {
    Node owner = topology().owner(slot);
    Cluster cluster = owner != null ? nodeOf(owner).cluster() : null;
    return cluster != null && cluster.serves(slot);
  }

  boolean servesAll() {
    return nodes.stream().allMatch(SimulatedNode::isUp)
        && History.SLOTS.stream().allMatch(this::serves);
  }

  /** Returns whether all slots are served and every node is a primary or an in-sync replica. */
  boolean isWhole() {
    return servesAll()
        && nodes.stream()
            .map(node -> topology().node(requireNonNull(node.cluster()).id()))
            .allMatch(self -> self != null && (self.isPrimary() || self.isInSync()));
  }

  private BitSet served(Node member, int slot) {
    return within(
        requireNonNullElse(nodeOf(member).inMemory(), new BitSet()), each -> each == slot);
  }

  private boolean haveSameKeys(int slot) {
    return shard(slot).stream()
        .filter(member -> !member.hasFailed())
        .allMatch(member -> served(member, slot).equals(served(owner(slot), slot)));
  }

  /** Waits until the cluster has recovered from faults that have been healed. */
  void awaitRecovery() {
    require(await(this::servesAll, RECOVERY_MILLIS_MAX), () -> "Slots stay down: " + state());
    require(
        await(this::isWhole, RECOVERY_MILLIS_MAX), () -> "Replicas are not in sync: " + state());
  }

  /** Checks the invariants that must hold at the end of a simulation run. */
  void verify() {
    awaitRecovery();
    sleep(1000);
    isWriting = false;
    require(
        await(
            () -> isWhole() && History.SLOTS.stream().allMatch(this::haveSameKeys),
            RECOVERY_MILLIS_MAX),
        () -> "Replicas do not catch up: " + state());
    require(
        topology().stores().all().size() == (hasStores && !isGroup ? 2 : 0),
        () -> "Stores are missing");
    var stores = nodeOf(owner(0)).call("STORE.LIST");
    require(
        await(stores::isDone, 3000) && stores.join().matches("(?s).*kept.*cache.*") == hasStores,
        () -> "The primary has the stores " + stores.getNow(""));
    BitSet found = new BitSet();
    History.SLOTS.forEach(slot -> found.or(served(owner(slot), slot)));
    BitSet lost = without(history.promised, found);
    require(lost.isEmpty(), () -> "Acknowledged writes are not served: " + History.describe(lost));
    nodes.forEach(node -> found.or(node.quarantine()));
    BitSet destroyed = without(history.kept, found);
    require(
        destroyed.isEmpty(),
        () -> "The only copy has been destroyed: " + History.describe(destroyed));
  }

  String state() {
    return "up: %s, problems: %s, nodes: %s"
        .formatted(
            nodes.stream().filter(SimulatedNode::isUp).toList(), problems(), topology().nodes());
  }
}
