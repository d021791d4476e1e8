package io.hydrion.cluster.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.Change;
import io.hydrion.cluster.Node;
import io.hydrion.cluster.NodeInfo;
import io.hydrion.cluster.Topology;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** What the leader decides when nodes come and go, one lease after the other. */
class ControllerTest {
  private static final long LEASE = 1_000_000_000;

  private final Controller controller =
      new Controller(new Controller.Rules(LEASE, 1, true, true, true), 0);
  private final List<String> alive = new ArrayList<>();
  private final Set<String> following = new HashSet<>();
  private Topology topology = Topology.EMPTY;
  private long now;

  private void start(int first, int end) {
    for (int i = first; i < end; i++) {
      alive.add("node" + i);
    }
  }

  /** Lets all nodes report, and does what is decided, for some leases. */
  private void run(int leases) throws Exception {
    for (int i = 0; i < 4 * leases; i++) {
      now += LEASE / 4;
      for (String id : alive) {
        Set<String> inSync =
            topology.replicas(id).stream()
                .map(Node::id)
                .filter(following::contains)
                .collect(Collectors.toSet());
        NodeInfo info = new NodeInfo(id, 1, 2, "", "", 1);
        controller.hear(
            new Report(id, info, topology.epoch(), true, 100, inSync, false, false),
            topology,
            now,
            now);
      }
      for (Change change : controller.decide(topology, now)) {
        if (!(change instanceof Change.Promote promote)
            || controller.mayPromote(promote.id(), false, topology, now)) {
          topology = topology.with(change);
        }
      }
    }
  }

  private long primaries() {
    return topology.nodes().stream().filter(Node::isPrimary).count();
  }

  @Test
  void joiningNodes_becomePrimariesAsSoonAsThereAreReplicasForThem() throws Exception {
    start(0, 6);
    run(10);
    assertThat(primaries()).isEqualTo(3);
    start(6, 7);
    run(5);
    assertThat(primaries()).as("the seventh is a second replica").isEqualTo(3);
    start(7, 8);
    run(5);
    assertThat(primaries()).isEqualTo(4);
    assertThat(topology.nodes())
        .filteredOn(Node::isPrimary)
        .allSatisfy(node -> assertThat(topology.replicas(node.id())).hasSize(1));
  }

  @Test
  void nodeThatHasBeenForgotten_staysAway() throws Exception {
    start(0, 3);
    run(10);
    String replica =
        topology.nodes().stream().filter(node -> !node.isPrimary()).findFirst().orElseThrow().id();
    topology = topology.with(new Change.Forget(replica));
    run(5);
    assertThat(topology.node(replica)).isNull();
    topology = topology.with(new Change.Join(replica, new NodeInfo(replica, 1, 2, "", "", 1)));
    run(5);
    assertThat(topology.node(replica)).isNotNull();
  }

  @Test
  void replicaThatMayLackWrites_takesOverOnlyWhenNothingElseHelps() throws Exception {
    start(0, 2);
    run(10);
    Node primary = topology.nodes().stream().filter(Node::isPrimary).findFirst().orElseThrow();
    assertThat(topology.replicas(primary.id())).noneMatch(Node::isInSync);
    alive.remove(primary.id());
    run(2);
    assertThat(topology.hasSlots(primary.id())).isTrue();
    run(4);
    assertThat(topology.hasSlots(primary.id())).isFalse();
  }

  @Test
  void primaryThatRestartsEmpty_underANewLeader_leavesItsSlotsToItsReplica() throws Exception {
    start(0, 2);
    following.addAll(alive);
    run(10);
    Node primary = topology.owner(0);
    Node replica = topology.replicas(primary.id()).getFirst();
    Controller next = new Controller(new Controller.Rules(LEASE, 1, true, true, false), now);
    Report empty =
        new Report(primary.id(), primary.info(), topology.epoch(), false, 0, Set.of(), false, true);

    assertThat(next.hear(empty, topology, now, now)).as("before the replica reports").isZero();
    assertThat(next.decide(topology, now)).isEmpty();
    next.hear(
        new Report(
            replica.id(), replica.info(), topology.epoch(), true, 100, Set.of(), false, false),
        topology,
        now,
        now);

    assertThat(next.hear(empty, topology, now, now)).isEqualTo(Controller.STOP);
    assertThat(next.decide(topology, now)).containsExactly(new Change.Promote(replica.id(), false));
  }
}
