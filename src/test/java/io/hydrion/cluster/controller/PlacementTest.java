package io.hydrion.cluster.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PlacementTest {
  private Topology topology = Topology.EMPTY;

  private void apply(TopologyChange change) throws Exception {
    topology = topology.with(change);
  }

  private void join(String id, String zone, int weight) throws Exception {
    apply(new TopologyChange.Join(id, TestNodes.info(id, 1, 2, "", zone, weight)));
  }

  private Map<String, BitSet> placed() {
    return Placement.slots(topology, topology.nodes());
  }

  private void place() throws Exception {
    for (Map.Entry<String, BitSet> entry : placed().entrySet()) {
      apply(new TopologyChange.Assign(entry.getValue(), entry.getKey(), false));
    }
  }

  private int moved(Map<String, BitSet> next) {
    int moved = 0;
    for (int slot = 0; slot < Slots.COUNT; slot++) {
      Node owner = topology.owner(slot);
      moved +=
          owner != null && next.containsKey(owner.id()) && !next.get(owner.id()).get(slot) ? 1 : 0;
    }
    return moved;
  }

  @Test
  void shares_followTheWeights() throws Exception {
    join("a", "", 1);
    join("b", "", 1);
    join("c", "", 2);
    Map<String, BitSet> placed = placed();

    assertThat(placed.get("a").cardinality()).isEqualTo(4096);
    assertThat(placed.get("b").cardinality()).isEqualTo(4096);
    assertThat(placed.get("c").cardinality()).isEqualTo(8192);
  }

  /** Regression test: one of these nodes had no place on the ring, and the leader stalled. */
  @Test
  void nodesWhoseVirtualNodesAllCollide_getTheirShares() throws Exception {
    join("a8d31e0a226b3e8c2992f88077e4ba5d3ed0977c", "", 1);
    join("a06ed16c70173cdfeb7a422984886f46ad3e01e6", "", 1);

    assertThat(placed().values()).extracting(BitSet::cardinality).containsExactly(8192, 8192);
  }

  @Test
  void ranges_areFew() throws Exception {
    for (int i = 0; i < 10; i++) {
      join("node" + i, "", 1);
    }
    int ranges = 0;
    for (BitSet slots : placed().values()) {
      for (int at = slots.nextSetBit(0); at >= 0; at = slots.nextSetBit(slots.nextClearBit(at))) {
        ranges++;
      }
    }
    assertThat(ranges).isLessThan(200);
  }

  @Test
  void joiningAndLeaving_moveNoMoreThanTheShares() throws Exception {
    for (int i = 0; i < 4; i++) {
      join("node" + i, "", 1);
    }
    place();
    assertThat(moved(placed())).isZero();
    join("node4", "", 1);
    assertThat(moved(placed())).isBetween(Slots.COUNT / 5, Slots.COUNT / 5 + 1);
    place();

    Collection<Node> rest =
        topology.nodes().stream().filter(node -> !node.id().equals("node0")).toList();
    assertThat(moved(Placement.slots(topology, rest)))
        .isZero(); // only the slots of the leaving node move
  }

  /**
   * Moves surplus slots between nodes until the cluster is balanced, and returns how many were
   * moved.
   */
  private int balance() throws Exception {
    int moved = 0;
    for (boolean isEven = false; !isEven; ) {
      isEven = true;
      for (Node node : topology.nodes()) {
        Placement.Transfer next = Placement.surplus(topology, node.id(), 1000);
        if (next != null) {
          assertThat(next.slots().cardinality()).isBetween(1, 1000);
          apply(new TopologyChange.Receive(next.slots(), next.to()));
          apply(new TopologyChange.CommitMigration(next.slots(), node.id(), next.to(), false));
          moved += next.slots().cardinality();
          isEven = false;
        }
      }
    }
    return moved;
  }

  @Test
  @Integration
  void eachNode_givesAwayItsSurplus_andSlotsMoveOnce() throws Exception {
    for (int i = 0; i < 4; i++) {
      join("node" + i, "", 1);
    }
    place();
    assertThat(balance()).isZero();
    join("node4", "", 1);
    assertThat(balance()).isBetween(Slots.COUNT / 5, Slots.COUNT / 5 + 1);
    assertThat(topology.slots("node4").cardinality()).isBetween(3276, 3277);

    apply(new TopologyChange.Assign(topology.slots("node0"), "node0", true));
    join("node0", "", 0); // a leaving node gives up even its manually assigned slots
    assertThat(balance()).isBetween(3276, 3277);
    assertThat(topology.hasSlots("node0")).isFalse();
  }

  @Test
  void pinnedSlots_stay() throws Exception {
    join("a", "", 1);
    join("b", "", 1);
    BitSet most = new BitSet();
    most.set(0, 12000);
    apply(new TopologyChange.Assign(most, "a", true));

    assertThat(placed().get("a")).isEqualTo(most);
    assertThat(placed().get("b").cardinality()).isEqualTo(Slots.COUNT - 12000);
  }

  @Test
  void primariesReplicasAndVoters_areInDifferentZones() throws Exception {
    for (int i = 0; i < 6; i++) {
      join("node" + i, "zone" + i / 2, 1);
    }
    assertThat(Placement.primaries(topology, topology.nodes(), 1))
        .extracting(node -> node.info().zone())
        .containsExactlyInAnyOrder("zone0", "zone1", "zone2");
    Node primary = topology.node("node0");
    Node elsewhere = topology.node("node2");
    assertThat(
            Placement.primaryFor(topology.node("node1"), topology, Set.of(primary, elsewhere), 1))
        .isEqualTo(elsewhere);
    assertThat(Placement.voters(topology.nodes(), Set.of("node0"), "node0", 3))
        .contains("node0")
        .extracting(id -> topology.node(id).info().zone())
        .containsExactlyInAnyOrder("zone0", "zone1", "zone2");
  }

  @Test
  void oddSlot_staysWithWhicheverNodeHasIt() throws Exception {
    Topology thirds = Topology.EMPTY;
    List<String> ids = List.of("c", "b", "a");
    for (String id : ids) {
      BitSet slots = new BitSet();
      for (int slot = ids.indexOf(id); slot < Slots.COUNT; slot += 3) {
        slots.set(slot);
      }
      thirds =
          thirds
              .with(new TopologyChange.Join(id, TestNodes.info(id, 1, 2, "", "", 1)))
              .with(new TopologyChange.Assign(slots, id, false));
    }

    assertThat(Placement.surplus(thirds, "c", 1)).isNull();
  }
}
