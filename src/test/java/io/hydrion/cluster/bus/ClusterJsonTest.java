package io.hydrion.cluster.bus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestNodes;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterJsonTest {
  private static final NodeInfo INFO = TestNodes.info("10.0.0.1", 6379, 16379, "a.b", "east", 100);

  static final List<TopologyChange> CHANGES =
      List.of(
          new TopologyChange.Join("a", INFO),
          new TopologyChange.Join("b", INFO),
          new TopologyChange.Join("c", INFO),
          new TopologyChange.Assign(slots(0, 16384), "a", false),
          new TopologyChange.Assign(slots(5, 6), "b", true),
          new TopologyChange.Assign(slots(6, 7), null, true),
          new TopologyChange.Upgrade(1),
          new TopologyChange.Split(7, "b"),
          new TopologyChange.Place(Map.of("a", BitSet.valueOf(new long[] {1}))),
          new TopologyChange.Receive(BitSet.valueOf(new long[] {3}), "b"),
          new TopologyChange.Abandon(BitSet.valueOf(new long[] {1}), "b"),
          new TopologyChange.Share(Map.of("user app", "on\n+get"), Map.of("user app", "")),
          new TopologyChange.Replicate("c", "a"),
          new TopologyChange.InSync("a", Set.of("c"), 0),
          new TopologyChange.Failed("a", true),
          new TopologyChange.Promote("c", false, 0),
          new TopologyChange.Join("d", INFO),
          new TopologyChange.Replicate("d", null),
          new TopologyChange.Forget("d"));

  private static BitSet slots(int from, int to) {
    BitSet slots = new BitSet();
    slots.set(from, to);
    return slots;
  }

  @ParameterizedTest
  @FieldSource("CHANGES")
  void change_isReadAsItWas(TopologyChange change) throws Exception {
    assertThat(ClusterJson.read(ClusterJson.write(change), TopologyChange.class)).isEqualTo(change);
  }

  @Test
  @Integration
  void topology_isReadAsItWas() throws Exception {
    Topology topology = Topology.EMPTY;
    for (TopologyChange change : CHANGES) {
      topology = topology.with(change);
      Topology read = ClusterJson.read(ClusterJson.write(topology), Topology.class);

      assertThat(read).usingRecursiveComparison().ignoringFields("serving").isEqualTo(topology);
    }
  }

  @Test
  void fieldsOfNewerVersions_areIgnored() throws Exception {
    byte[] json = "{\"change\":\"forget\",\"id\":\"a\",\"reason\":7}".getBytes(UTF_8);
    assertThat(ClusterJson.read(json, TopologyChange.class))
        .isEqualTo(new TopologyChange.Forget("a"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "null",
        "{}",
        "[]",
        "{\"change\":\"x\"}",
        "{\"change\":\"assign\",\"slots\":\"9-1\"}",
        "{\"change\":\"assign\",\"slots\":\"0-16384\"}",
        "{\"change\":\"assign\",\"slots\":\"-\"}",
        "{\"change\":\"place\"}",
        "{\"change\":\"forget\",\"id\":null}",
        "{\"change\":\"place\",\"slots\":{\"a\":null}}",
        "{\"change\":\"in-sync\",\"primary\":\"a\",\"replicas\":[null]}",
        "{\"change\":\"join\",\"id\":\"a\",\"info\":{\"host\":\"h\",\"hostname\":\"\"}}",
        "{\"change\":\"move\",\"slot\":16384}",
        ""
      })
  void otherText_isRefused(String json) {
    assertThatThrownBy(() -> ClusterJson.read(json.getBytes(UTF_8), TopologyChange.class))
        .isInstanceOf(IOException.class);
  }
}
