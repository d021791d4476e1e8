package io.hydrion.cluster.agent;

import static io.hydrion.config.Directives.CLUSTER_SEEDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.gossip.NodeIdentity;
import io.hydrion.cluster.raft.Voter;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests cluster agents with real sockets and files, but without any keys. */
@Integration
class ClusterAgentTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);

  @TempDir private Path directory;
  private final List<ClusterAgent> nodes = new ArrayList<>();
  private final Map<ClusterAgent, Settings> settings = new HashMap<>();
  private final AtomicLong ports = new AtomicLong(1);
  private Clock clock = Clock.system();
  private volatile long offset;
  private volatile Consumer<Path> afterSave = file -> {};

  @AfterEach
  void closeAll() {
    try (var closing = Executors.newThreadPerTaskExecutor(Thread::new)) {
      nodes.stream()
          .map(node -> CompletableFuture.runAsync(node::close, closing))
          .toList()
          .forEach(CompletableFuture::join);
    }
  }

  private ClusterAgent start(String name, String seeds) throws IOException {
    return start(name, seeds, 4000);
  }

  private ClusterAgent start(String name, String seeds, int leaseMillis) throws IOException {
    Settings own =
        new Settings(
            Config.builder()
                .set("cluster-seeds", seeds)
                .bind("127.0.0.1")
                .set("cluster-node-timeout", Integer.toString(leaseMillis))
                .build());
    // All replicas are in sync: there is no data.
    ClusterAgent[] self = new ClusterAgent[1];
    ClusterAgent node =
        new ClusterAgent(
            TestNodes.info("127.0.0.1", (int) ports.getAndIncrement(), 0, "", "", 1),
            0,
            own,
            isLocal -> "s3cret",
            null,
            clock,
            new SplittableRandom(ports.get() * 31 + name.hashCode()),
            new FileDisk() {
              @Override
              public void rename(Path from, Path to) throws IOException {
                super.rename(from, to);
                afterSave.accept(to);
              }
            },
            directory.resolve(name),
            () ->
                new ClusterAgent.Progress(
                    offset,
                    false,
                    allReplicas(self[0]),
                    Set.of(),
                    false,
                    false,
                    false,
                    false,
                    false,
                    () -> false));
    self[0] = node;
    nodes.add(node);
    settings.put(node, own);
    return node;
  }

  private static Set<String> allReplicas(ClusterAgent of) {
    return of == null
        ? Set.of()
        : of.topology().replicas(of.id()).stream().map(Node::id).collect(Collectors.toSet());
  }

  private void seedAll() {
    String seeds =
        nodes.stream().map(node -> "127.0.0.1:1@" + node.port()).collect(Collectors.joining(" "));
    settings.values().forEach(own -> own.update(CLUSTER_SEEDS, seeds));
  }

  /** Waits until the first node's topology contains all six nodes. */
  private void awaitSix() {
    await().atMost(AWAIT_TIMEOUT).until(() -> nodes.get(0).topology().nodes().size() == 6);
  }

  private void startSix() throws IOException {
    for (int i = 0; i < 6; i++) {
      start("n" + i, "127.0.0.1:1@1");
    }
    seedAll();
  }

  /** Whether exactly one node would serve each slot just now. */
  private boolean isServed() {
    BitSet served = new BitSet();
    int claims = 0;
    for (ClusterAgent node : nodes) {
      if (node.hasLease()) {
        BitSet slots = node.topology().slots(node.id());
        served.or(slots);
        claims += slots.cardinality();
      }
    }
    return claims == Slots.COUNT && served.cardinality() == Slots.COUNT;
  }

  private void awaitServed() {
    await().atMost(AWAIT_TIMEOUT).until(this::isServed);
  }

  private boolean haveReplicas() {
    Topology topology = nodes.get(0).topology();
    return topology.nodes().stream()
        .filter(node -> !topology.slots(node.id()).isEmpty())
        .allMatch(node -> topology.replicas(node.id()).stream().anyMatch(Node::isInSync));
  }

  @Test
  void sixFreshNodes_serveAllSlots_andReplaceAPrimaryThatEnds() throws Exception {
    startSix();
    awaitServed();
    awaitSix();
    await().atMost(AWAIT_TIMEOUT).until(this::haveReplicas);
    Topology topology = nodes.get(0).topology();
    assertThat(topology.nodes()).hasSize(6);
    assertThat(topology.nodes().stream().filter(Node::isPrimary)).hasSize(3);

    String owner = topology.owner(0).id();
    ClusterAgent primary =
        nodes.stream().filter(node -> node.id().equals(owner)).findFirst().orElseThrow();
    nodes.remove(primary);
    primary.reachOnly(address -> false);
    awaitServed();

    assertThat(primary.hasLease()).isFalse();
    primary.close();
  }

  private ClusterAgent startWithSlot(String name, int slot) throws IOException {
    ClusterAgent node = start(name, "");
    node.awaitOwnCluster();
    BitSet slots = new BitSet();
    slots.set(slot);
    node.propose(new TopologyChange.Assign(slots, node.id(), true)).join();
    return node;
  }

  private static void meet(ClusterAgent from, ClusterAgent to) {
    from.meetings.meet("127.0.0.1:" + to.port());
  }

  private List<ClusterAgent> startPair(String name, int slot) throws IOException {
    List<ClusterAgent> pair = List.of(startWithSlot(name, slot), start(name + "2", ""));
    pair.getLast().awaitOwnCluster();
    meet(pair.getLast(), pair.getFirst());
    await().atMost(AWAIT_TIMEOUT).until(() -> pair.getFirst().topology().nodes().size() == 2);
    return pair;
  }

  /** When several clusters meet at once, a node may move into one that is itself dissolving. */
  @Test
  void node_bringsItsSlots_ifTheFirstClusterThatItMovesToVanishes() throws IOException {
    ClusterAgent full = startWithSlot("full", 1);
    List<ClusterAgent> vanishing = startPair("x", 2);
    ClusterAgent lasting = startPair("y", 3).getFirst();
    afterSave =
        file -> {
          if (file.equals(directory.resolve("full/node.json"))) {
            full.reachOnly(address -> false);
          }
        };
    meet(full, vanishing.getFirst());
    await().atMost(AWAIT_TIMEOUT).until(() -> full.topology().nodes().isEmpty());
    vanishing.forEach(ClusterAgent::close);
    afterSave = file -> {};
    full.reachOnly(address -> true);

    meet(full, lasting);

    await().atMost(AWAIT_TIMEOUT).until(() -> lasting.topology().slots(full.id()).get(1));
  }

  @Test
  void allNodes_comeBackWithOtherAddresses() throws Exception {
    startSix();
    awaitServed();
    await().atMost(AWAIT_TIMEOUT).until(() -> owners().size() == 3);
    Set<String> before = owners();
    closeAll();
    nodes.clear();
    settings.clear();
    startSix(); // restart with the same directories but new ports

    awaitServed();
    awaitSix();
    assertThat(nodes.get(0).topology().nodes()).hasSize(6);
    assertThat(owners()).hasSameSizeAs(before);
  }

  @Test
  @Nightly
  void returnedNodes_thatGossipOnlyWithEachOther_findTheRecoveredCluster() throws Exception {
    ClusterAgent survivor = start("survivor", "127.0.0.1:1@1", 1500);
    List<String> names = List.of("one", "two");
    for (String name : names) {
      start(name, "127.0.0.1:1@1", 1500);
    }
    seedAll();
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> nodes.stream().allMatch(node -> node.health().voters().size() == 3));
    String old = clusterOf("survivor");
    while (nodes.size() > 1) {
      nodes.removeLast().close();
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> survivor.health().voters().isEmpty());
    survivor.recovery.recover();
    String successor = clusterOf("survivor");
    assertThat(successor).isNotEqualTo(old);
    String leader = "127.0.0.1:" + survivor.port();
    // Each node learns of the recovered cluster, and is then cut off from its leader.
    for (String name : names) {
      start(name, "", 1500)
          .reachOnly(address -> !address.equals(leader) || clusterOf(name).equals(old));
    }
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> names.stream().allMatch(name -> clusterOf(name).equals(successor)));
    nodes
        .get(1)
        .meetings
        .meet("127.0.0.1:" + nodes.get(2).port())
        .exceptionally(slow -> null)
        .join();

    nodes.forEach(node -> node.reachOnly(address -> true));

    await().atMost(AWAIT_TIMEOUT).until(() -> nodes.stream().allMatch(ClusterAgent::hasLease));
  }

  /** A node that does not vote has no slot map until the leader answers. */
  @Test
  void restartedNode_letsCommandsWaitLongerForItsFirstLease() throws Exception {
    ClusterAgent founder = start("node", "");
    await().atMost(AWAIT_TIMEOUT).until(founder::hasLease);
    founder.close();
    Voter.delete(directory.resolve("node"), UUID.fromString(clusterOf("node")));
    ManualClock time = new ManualClock();
    clock = time;
    offset = Heartbeat.LOADING;
    ClusterAgent node = start("node", "");
    await().atMost(AWAIT_TIMEOUT).until(node::isInGracePeriod);

    offset = 0;
    time.advanceMillis(4000 + 1999); // just under the node timeout plus two seconds
    assertThat(node.isInGracePeriod()).isTrue();
    time.advanceMillis(1);
    assertThat(node.isInGracePeriod()).isFalse();
  }

  /** Returns the cluster ID that a node has saved on disk. */
  private String clusterOf(String name) {
    try {
      return NodeIdentity.loadOrCreate(
              new FileDisk(), directory.resolve(name), new SplittableRandom(0))
          .cluster();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The ids of the nodes that serve slots. */
  private Set<String> owners() {
    Topology topology = nodes.get(0).topology();
    return topology.nodes().stream()
        .map(Node::id)
        .filter(topology::hasSlots)
        .collect(Collectors.toSet());
  }
}
