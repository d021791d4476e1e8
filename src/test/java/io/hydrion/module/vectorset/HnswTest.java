package io.hydrion.module.vectorset;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.vectorset.NodePage.Content;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that the HNSW graph and its table keep their invariants under arbitrary changes. */
class HnswTest {
  private final Random random = new Random(TestSeed.get());

  /**
   * Using few distinct values per vector component produces many ties, duplicates and zero vectors.
   */
  @ParameterizedTest
  @CsvSource({"2, 12, 100, L2", "2, 2, 3, COSINE", "4, 3, 3, IP", "16, 1, 1, L2", "4, 30, 2, L2"})
  void randomChanges_keepTheInvariants_andOpenViewsAsTheyWere(
      int m, int dimensions, int values, VectorMetric metric) {
    VectorSpace space = new VectorSpace(VectorType.FLOAT32, dimensions, metric);
    NodeTable nodes = new NodeTable(Hnsw.linksMax(m));
    Hnsw graph = new Hnsw(nodes, space, m);
    long emptyBytes = nodes.bytes();
    long label = 0;
    for (int round = 0; round < TestEffort.times(12); round++) {
      try (NodeView view = nodes.view()) {
        List<String> before = describe(view);
        int addsInTen = round % 12 < 7 ? 8 : 2;
        for (int i = 0; i < 130; i++) {
          if (nodes.size() == 0 || random.nextInt(10) < addsInTen) {
            double[] numbers = random.ints(dimensions, 0, values).asDoubleStream().toArray();
            nodes.append(new Content(++label, label, space.fromNumbers(numbers), null, false));
          } else {
            graph.remove(random.nextInt(nodes.size()));
          }
          while (nodes.linked() < nodes.size() && random.nextInt(3) > 0) {
            graph.linkNext(10);
          }
        }
        assertThat(describe(view)).isEqualTo(before);
      }
      assertValid(nodes);
    }
    while (nodes.size() > 0) {
      graph.remove(random.nextInt(nodes.size()));
    }
    assertThat(nodes.entry()).isEqualTo(NodeReader.NONE);
    assertThat(nodes.bytes()).isLessThan(2 * emptyBytes);
  }

  @Test
  void restore_makesAValidGraphOfAnyLinks() {
    VectorSpace space = new VectorSpace(VectorType.FLOAT32, 4, VectorMetric.L2);
    for (int degreeMax : new int[] {1, 3, 40}) {
      NodeTable nodes = new NodeTable(Hnsw.linksMax(2));
      List<int[][]> links = new ArrayList<>();
      for (int i = 0; i < 300; i++) {
        nodes.append(
            new Content(i, i, space.fromNumbers(random.doubles(4).toArray()), null, false));
        int[][] layers = new int[1 + random.nextInt(3)][];
        Arrays.setAll(layers, layer -> random.ints(random.nextInt(degreeMax), 0, 300).toArray());
        links.add(layers);
      }
      new Hnsw(nodes, space, 2).restore(links, List.of(new Hnsw.Gap(new int[] {1, 1, 7, 9}, 1)));
      assertThat(nodes.linked()).isEqualTo(300);
      assertValid(nodes);
    }
  }

  /** A search for the neighbours of each node would take minutes, and give each many links. */
  @Test
  void restore_ofNodesWithoutLinks_searchesForOnlyAFewOfThem() {
    VectorSpace space = new VectorSpace(VectorType.FLOAT32, 4, VectorMetric.L2);
    NodeTable nodes = new NodeTable(Hnsw.linksMax(Hnsw.M_MAX));
    int count = 2000;
    for (int i = 0; i < count; i++) {
      nodes.append(new Content(i, i, space.fromNumbers(random.doubles(4).toArray()), null, false));
    }
    new Hnsw(nodes, space, Hnsw.M_MAX)
        .restore(Collections.nCopies(count, new int[1][0]), List.of());
    assertValid(nodes);
    assertThat(IntStream.range(0, count).filter(slot -> nodes.degree(slot, 0) > 2).count())
        .isLessThan(count / 10);
  }

  private static List<String> describe(NodeView view) {
    List<String> nodes = new ArrayList<>();
    for (int slot = 0; slot < view.size(); slot++) {
      String node = view.content(slot).label() + " " + Arrays.hashCode(view.vector(slot));
      for (int layer = 0; layer <= view.level(slot); layer++) {
        node += Arrays.toString(view.links(slot, layer));
      }
      nodes.add(node);
    }
    return nodes;
  }

  private static void assertValid(NodeTable nodes) {
    List<String> faults = new ArrayList<>();
    for (int slot = 0; slot < nodes.size(); slot++) {
      if (nodes.find(nodes.content(slot).label(), GraphWalk.ANY) != slot) {
        faults.add(slot + " is not found by its label");
      }
      for (int layer = 0; layer <= nodes.level(slot); layer++) {
        for (int other : nodes.links(slot, layer)) {
          if (other == slot || other >= nodes.linked() || !nodes.areLinked(other, slot, layer)) {
            faults.add(slot + " has a wrong link to " + other);
          }
        }
      }
    }
    assertThat(faults).isEmpty();
    BitSet reached = new BitSet();
    Queue<Integer> pending = new ArrayDeque<>();
    for (Integer slot = nodes.entry(); slot != null && slot >= 0; slot = pending.poll()) {
      if (!reached.get(slot)) {
        reached.set(slot);
        Arrays.stream(nodes.links(slot, 0)).forEach(pending::add);
      }
    }
    assertThat(reached.cardinality()).as("reachable nodes").isEqualTo(nodes.linked());
  }
}
