package io.hydrion.module.vectorset;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.hydrion.module.vectorset.VectorIndex.Match;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class VectorIndexTest {
  private static final Runnable NO_CHECK = () -> {};
  private static final int DIMENSIONS = 8;

  private final Random random = new Random(TestSeed.get());
  private final Map<Long, List<byte[]>> model = new TreeMap<>();
  private VectorSpace space = new VectorSpace(VectorType.FLOAT32, DIMENSIONS, VectorMetric.L2);
  private VectorIndex index = VectorIndex.hnsw(space, 8, 40);
  private long nextLabel;

  private record Labels(Set<Long> labels) implements LabelFilter {
    @Override
    public boolean contains(long label) {
      return labels.contains(label);
    }

    @Override
    public long count() {
      return labels.size();
    }

    @Override
    public void forEach(LongConsumer action) {
      labels.forEach(action::accept);
    }
  }

  private byte[] vector() {
    return space.fromNumbers(random.doubles(DIMENSIONS, -1, 1).toArray());
  }

  private static long identity(long label, byte[] vector) {
    return label << 32 ^ Arrays.hashCode(vector);
  }

  private void add(long label, byte[] vector) {
    model.computeIfAbsent(label, none -> new ArrayList<>()).add(vector);
    index.add(label, identity(label, vector), vector);
  }

  private void addLinked(int count) {
    for (int i = 0; i < count; i++) {
      add(nextLabel++, vector());
    }
    drain();
  }

  private void remove(long label) {
    model.remove(label);
    index.remove(label);
  }

  private void drain() {
    while (index.step()) {}
    assertThat(index.backlog()).isZero();
  }

  private Labels filter(LongPredicate test) {
    return new Labels(model.keySet().stream().filter(test::test).collect(Collectors.toSet()));
  }

  private List<Match> truth(byte[] query, int k, @Nullable LabelFilter filter) {
    List<Match> all = new ArrayList<>();
    model.forEach(
        (label, vectors) -> {
          float least = Float.POSITIVE_INFINITY;
          for (byte[] vector : vectors) {
            least = Math.min(least, space.distance(query, vector));
          }
          if (filter == null || filter.contains(label)) {
            all.add(new Match(label, least));
          }
        });
    all.sort(Comparator.comparingDouble(Match::distance));
    return all.subList(0, Math.min(k, all.size()));
  }

  /**
   * Returns the fraction of the ten true nearest neighbors that a search with a small EF finds. A
   * tie counts as a hit.
   */
  private double recall(int queries, @Nullable LabelFilter filter) {
    double sum = 0;
    for (int i = 0; i < queries; i++) {
      byte[] query = vector();
      List<Match> truth = truth(query, 10, filter);
      List<Match> found = nearest(query, 10, 20, filter, NO_CHECK);
      assertThat(found).hasSameSizeAs(truth);
      float bound = truth.getLast().distance();
      sum +=
          found.stream().filter(match -> match.distance() <= bound).count() / (double) truth.size();
    }
    return sum / queries;
  }

  /** A large EF (HNSW search width) makes every query exact. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void randomOperations_agreeWithANaiveScan(boolean isFlat) {
    index = isFlat ? VectorIndex.flat(space) : index;
    for (int i = 0; i < TestEffort.times(1500); i++) {
      long label = nextLabel - random.nextInt(200);
      switch (random.nextInt(8)) {
        case 0, 1 -> add(++nextLabel, vector());
        case 2 -> add(label, vector());
        case 3 -> remove(label);
        case 4, 5 -> index.step();
        default -> {
          byte[] query = vector();
          Labels filter = random.nextBoolean() ? null : filter(each -> each % 3 == 0);
          List<Match> truth = truth(query, 7, filter);
          assertThat(nearest(query, 7, 1 << 20, filter, NO_CHECK)).isEqualTo(truth);
          for (Match match : truth) {
            assertThat(distance(match.label(), query)).isEqualTo(match.distance());
          }
          assertThat(index.contains(label)).isEqualTo(model.containsKey(label));
        }
      }
    }
    assertThat(index.size()).isEqualTo(model.values().stream().mapToInt(List::size).sum());
  }

  @ParameterizedTest
  @EnumSource(VectorMetric.class)
  void walks_findNearlyAll_inTheGraphAndTheBacklog(VectorMetric metric) {
    space = new VectorSpace(VectorType.FLOAT32, DIMENSIONS, metric);
    index = VectorIndex.hnsw(space, 8, 40);
    addLinked(1000);
    for (long label = 0; label < 1000; label += 10) {
      remove(label);
      add(nextLabel++, vector());
    }
    assertThat(recall(40, null)).isGreaterThan(0.9);
    int inRange = 0;
    for (int i = 0; i < 10; i++) {
      byte[] query = vector();
      List<Match> truth = truth(query, 30, null);
      List<Match> found = within(query, truth.getLast().distance(), 0.01, null, NO_CHECK);
      assertThat(found).allMatch(match -> match.distance() <= truth.getLast().distance());
      inRange += found.size();
    }
    assertThat(inRange).isGreaterThan(280);
    assertThat(within(vector(), 1000, 0, null, NO_CHECK)).hasSize(1000);
    assertThat(within(vector(), 1000, 0, filter(label -> label < 5), NO_CHECK)).hasSize(4);
  }

  private List<Match> nearest(
      byte[] query, int k, int ef, @Nullable LabelFilter filter, Runnable check) {
    try (VectorIndex.View view = index.view()) {
      return view.nearest(query, k, ef, filter, check);
    }
  }

  private List<Match> within(
      byte[] query, float radius, double epsilon, @Nullable LabelFilter filter, Runnable check) {
    try (VectorIndex.View view = index.view()) {
      return view.within(query, radius, epsilon, filter, check);
    }
  }

  private float distance(long label, byte[] query) {
    try (VectorIndex.View view = index.view()) {
      return view.distance(label, query);
    }
  }

  @Test
  void filters_keepTheRecall_alsoWhenTheyFollowTheVectors() {
    addLinked(3000);
    for (int oneIn : new int[] {1000, 100, 10, 3, 1}) {
      assertThat(recall(15, filter(label -> label % oneIn == 0))).isGreaterThan(0.9);
      double edge = 1 - 2.0 / Math.min(oneIn, 100);
      Labels side = filter(label -> VectorType.FLOAT32.get(model.get(label).getFirst(), 0) > edge);
      assertThat(recall(15, side)).isGreaterThan(0.9);
    }
  }

  @Test
  void manyCopies_trapNoWalk_andAreAllFound() {
    byte[] zero = space.fromNumbers(new double[DIMENSIONS]);
    for (int i = 0; i < 1000; i++) {
      add(nextLabel++, zero);
      addLinked(1);
    }
    for (long label = 0; label < 400; label += 2) {
      remove(label);
    }
    drain();
    assertThat(nearest(zero, 50, 0, null, NO_CHECK))
        .hasSize(50)
        .allMatch(match -> match.distance() == 0);
    assertThat(within(zero, 0, 0, null, NO_CHECK)).hasSize(800);
    assertThat(recall(40, null)).isGreaterThan(0.9);
  }

  @Test
  void aLabelWithManyVectors_countsOnce() {
    for (int i = 0; i < 1000; i++) {
      add(i % 20, vector());
    }
    drain();
    byte[] query = vector();
    List<Match> found = nearest(query, 15, 0, null, NO_CHECK);
    assertThat(found).hasSize(15).doesNotHaveDuplicates().isSubsetOf(truth(query, 20, null));
  }

  @Test
  void replace_keepsTheNodes_onlyOfTheSameVectors() {
    byte[] vector = vector();
    add(1, vector());
    drain();
    index.replace(1, new long[] {identity(1, vector)}, List.of(vector));
    assertThat(index.backlog()).isEqualTo(2);
    drain();
    index.replace(1, new long[] {identity(1, vector)}, List.of(vector.clone()));
    assertThat(index.backlog()).isZero();
    assertThat(nearest(vector, 5, 0, null, NO_CHECK)).containsExactly(new Match(1, 0));
    assertThat(index.bytes()).isLessThan(600);
  }

  @Test
  @Integration
  void replacingAllTenTimes_keepsRecallAndSize_andDeletionsGiveMemoryBack() {
    addLinked(2000);
    double freshRecall = recall(300, null);
    long freshBytes = index.bytes();
    for (int i = 0; i < 20_000; i++) {
      remove(nextLabel - 2000);
      addLinked(1);
    }
    assertThat(recall(300, null)).isGreaterThan(0.95 * freshRecall);
    assertThat(index.bytes()).isCloseTo(freshBytes, withinPercentage(5));
    filter(label -> label % 10 != 0).forEach(this::remove);
    drain();
    long spareBytes = 2 * new NodePage(NodePage.CAPACITY, Hnsw.linksMax(8)).bytes();
    assertThat(index.bytes()).isLessThan(freshBytes / 10 + spareBytes);
    assertThat(recall(100, null)).isGreaterThan(0.95 * freshRecall);
  }

  @Test
  void aRunningQuery_blocksNothing_andSeesTheIndexAsItWas() {
    addLinked(600);
    byte[] query = vector();
    List<Match> truth = truth(query, 600, null);
    Runnable churn =
        () -> {
          List.copyOf(model.keySet()).subList(0, model.size() / 2).forEach(this::remove);
          addLinked(50);
        };
    Runnable onAnotherThread = () -> CompletableFuture.runAsync(churn).join();
    assertThat(nearest(query, 600, 0, null, onAnotherThread)).isEqualTo(truth);
    assertThat(index.size()).isLessThan(300);
  }

  @Test
  void aCheckThatThrows_endsTheQuery_andLeavesNothingBehind() {
    index = VectorIndex.flat(space);
    addLinked(600);
    long bytes = index.bytes();
    Runnable cancel =
        () -> {
          throw new CancellationException();
        };
    assertThatThrownBy(() -> nearest(vector(), 1, 0, null, cancel))
        .isInstanceOf(CancellationException.class);
    remove(0);
    addLinked(1);
    assertThat(index.bytes()).isEqualTo(bytes);
  }

  @Test
  void concurrentQueries_neverMissOrMislabelWhatStays() {
    addLinked(300);
    Map<Long, List<byte[]>> staying = Map.copyOf(model);
    byte[] query = vector();
    Set<Match> truth = new HashSet<>(truth(query, 300, null));
    CompletableFuture<Void> churn =
        CompletableFuture.runAsync(
            () -> {
              for (int round = 0; round < TestEffort.times(4); round++) {
                addLinked(250);
                filter(label -> label >= 300).forEach(this::remove);
              }
            });
    do {
      List<Match> all = nearest(query, 1000, 0, null, NO_CHECK);
      List<Match> old = all.stream().filter(match -> staying.containsKey(match.label())).toList();
      assertThat(old.size() == 300 && truth.containsAll(old)).isTrue();
      assertThat(nearest(query, 10, 0, null, NO_CHECK))
          .hasSize(10)
          .allMatch(match -> match.label() >= 300 || truth.contains(match));
    } while (!churn.isDone());
    churn.join();
  }

  @Test
  void aSavedGraph_isAdoptedForWhatIsStillThere_andIgnoredIfDamagedOrForeign() throws IOException {
    addLinked(1000);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    index.saveGraph(out);
    byte[] saved = out.toByteArray();
    model.keySet().removeIf(label -> label % 4 == 0);
    restart(8);
    add(nextLabel++, vector());
    for (int i = 0; i < 20; i++) {
      byte[] damaged = saved.clone();
      damaged[random.nextInt(saved.length)] ^= (byte) (1 << random.nextInt(8));
      assertThat(index.adoptGraph(new ByteArrayInputStream(damaged))).isZero();
    }
    assertThat(index.adoptGraph(new ByteArrayInputStream(saved, 0, saved.length - 1))).isZero();
    assertThat(index.adoptGraph(new ByteArrayInputStream(saved))).isEqualTo(750);
    assertThat(index.backlog()).isEqualTo(1);
    assertThat(recall(40, null)).isGreaterThan(0.9);
    restart(9);
    assertThat(index.adoptGraph(new ByteArrayInputStream(saved))).isZero();
  }

  private void restart(int m) {
    index = VectorIndex.hnsw(space, m, 40);
    model.forEach(
        (label, all) -> index.add(label, identity(label, all.getFirst()), all.getFirst()));
  }
}
