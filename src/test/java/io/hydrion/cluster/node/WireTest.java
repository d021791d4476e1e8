package io.hydrion.cluster.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.cluster.Change;
import io.hydrion.cluster.NodeInfo;
import io.hydrion.cluster.Topology;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

class WireTest {
  private static final NodeInfo INFO = new NodeInfo("10.0.0.1", 6379, 16379, "a.b", "east", 100);

  static final List<Change> CHANGES =
      List.of(
          new Change.Join("a", INFO),
          new Change.Join("b", INFO),
          new Change.Join("c", INFO),
          new Change.Assign(slots(0, 16384), "a", false),
          new Change.Assign(slots(5, 6), "b", true),
          new Change.Assign(slots(6, 7), null, true),
          new Change.Move(7, "b"),
          new Change.Place(Map.of("a", BitSet.valueOf(new long[] {1}))),
          new Change.Receive(BitSet.valueOf(new long[] {3}), "b"),
          new Change.Abandon(BitSet.valueOf(new long[] {1}), "b"),
          new Change.Share(Map.of("user app", "on\n+get"), Map.of("user app", "")),
          new Change.Replicate("c", "a"),
          new Change.InSync("a", Set.of("c")),
          new Change.Failed("a", true),
          new Change.Promote("c", false),
          new Change.Join("d", INFO),
          new Change.Replicate("d", null),
          new Change.Forget("d"));

  private static BitSet slots(int from, int to) {
    BitSet slots = new BitSet();
    slots.set(from, to);
    return slots;
  }

  @ParameterizedTest
  @FieldSource("CHANGES")
  void change_isReadAsItWas(Change change) throws Exception {
    assertThat(Wire.read(Wire.write(change), Change.class)).isEqualTo(change);
  }

  @Test
  void topology_isReadAsItWas() throws Exception {
    Topology topology = Topology.EMPTY;
    for (Change change : CHANGES) {
      topology = topology.with(change);
      Topology read = Wire.read(Wire.write(topology), Topology.class);

      assertThat(read).usingRecursiveComparison().ignoringFields("serving").isEqualTo(topology);
    }
  }

  @Test
  void fieldsOfNewerVersions_areIgnored() throws Exception {
    byte[] json = "{\"change\":\"forget\",\"id\":\"a\",\"reason\":7}".getBytes(UTF_8);
    assertThat(Wire.read(json, Change.class)).isEqualTo(new Change.Forget("a"));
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
        ""
      })
  void otherText_isRefused(String json) {
    assertThatThrownBy(() -> Wire.read(json.getBytes(UTF_8), Change.class))
        .isInstanceOf(IOException.class);
  }
}
