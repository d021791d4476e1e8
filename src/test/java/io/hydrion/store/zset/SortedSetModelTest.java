package io.hydrion.store.zset;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.store.CountedSizes;
import io.hydrion.store.Entry;
import io.hydrion.store.ModelTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Compares sorted sets with plain Java maps under random operations. */
class SortedSetModelTest extends ModelTest {
  /** A member and its score. A score of -0 becomes 0, as in a packed sorted set. */
  private record Item(String member, double score) {
    Item {
      score += 0.0;
    }
  }

  private static final Comparator<Item> ORDER =
      Comparator.<Item>comparingDouble(Item::score)
          .thenComparing(Item::member, (a, b) -> Arrays.compareUnsigned(Bytes.of(a), Bytes.of(b)));

  private final Map<String, Double> model = new HashMap<>();

  private SortedSetValue set() {
    return set(entry, key);
  }

  private SortedSetValue set(Entry entry, byte[] ofKey) {
    findAfterDefragmenting(entry, ByteBuffer.wrap(ofKey));
    SortedSetValue set = new SortedSetValue(this, partition, entry);
    set.open(partition, entry);
    return set;
  }

  private double score(int kind) {
    int n = random.nextInt(1 << 1 + random.nextInt(20));
    return switch (kind) {
      case 0 -> 0;
      case 1 -> n;
      case 2 -> n / 8.0 * (random.nextBoolean() ? 1 : -1);
      default ->
          switch (random.nextInt(6)) {
            case 0 -> random.nextGaussian();
            case 1 -> Double.POSITIVE_INFINITY;
            case 2 -> Double.NEGATIVE_INFINITY;
            case 3 -> -0.0;
            case 4 -> random.nextLong() >> random.nextInt(64);
            default -> random.nextInt(3);
          };
    };
  }

  @Test
  @Integration
  void sortedSet_matchesAJavaMap() {
    for (int round = 0; round < TestEffort.times(4); round++) {
      int range = 1 << random.nextInt(17);
      int kind = random.nextInt(4);
      int longest = random.nextInt(3) == 0 ? 3000 : 60;
      for (int phase = 0; phase < 4; phase++) {
        int removals = random.nextInt(100);
        for (int i = random.nextInt(random.nextBoolean() ? 300 : 15_000); i > 0; i--) {
          int n = random.nextInt(range);
          String member = "m" + (n % 50 == 0 ? "x".repeat(n % longest) : "") + n;
          byte[] bytes = Bytes.of(member);
          SortedSetValue set = set();
          if (random.nextInt(100) < removals) {
            assertThat(set.remove(ByteBuffer.wrap(bytes), 0, bytes.length))
                .isEqualTo(model.remove(member) != null);
            deleteIfEmpty(set);
          } else {
            double score = score(kind);
            assertThat(set.put(ByteBuffer.wrap(bytes), 0, bytes.length, score))
                .isEqualTo(model.put(member, score) == null);
            assertThat(set.score() + 0.0).isEqualTo(score + 0.0);
            assertThat(Buffers.string(set.bytes(), set.offset(), set.length())).isEqualTo(member);
          }
        }
        removeSomeRange();
        check();
      }
      copyAndMove();
      partition.delete(entry);
      model.clear();
      assertThat(partition.memory()).isZero();
      assertThat(shard.memory()).isZero();
    }
  }

  private void deleteIfEmpty(SortedSetValue set) {
    if (set.isEmpty() && entry.exists()) {
      partition.delete(entry);
    }
  }

  private void removeSomeRange() {
    if (model.isEmpty()) {
      return;
    }
    int from = random.nextInt(model.size());
    int count = random.nextInt(model.size() - from + 1) / 2;
    List<Item> items = sorted();
    SortedSetValue set = set();
    set.removeRange(from, count);
    deleteIfEmpty(set);
    items.subList(from, from + count).forEach(item -> model.remove(item.member));
  }

  private List<Item> sorted() {
    List<Item> items = new ArrayList<>();
    model.forEach((member, score) -> items.add(new Item(member, score)));
    items.sort(ORDER);
    return items;
  }

  private void copyAndMove() {
    byte[] other = Bytes.of("other");
    set().put(ByteBuffer.wrap(Bytes.of("one")), 0, 3, 1);
    model.put("one", 1.0);
    Entry to = new Entry();
    partition.find(to.key(other, 0, other.length, keyspace.seed()));
    partition.find(entry);
    partition.copier().storeCopy(to, partition, entry, 0);
    check(set(to, other));
    partition.find(entry);
    partition.delete(entry);
    check(set(to, other));
    // Rebuild the sorted set under its original key by bulk loading the sorted items.
    List<Item> items = sorted();
    int longest = items.stream().mapToInt(i -> i.member.length()).max().orElse(0);
    long bytes = items.stream().mapToLong(i -> i.member.length()).sum();
    set().build(items.size(), longest, bytes, new ListSource(items));
    check();
    partition.find(to);
    partition.delete(to);
    check();
    set();
  }

  private static final class ListSource implements ScoredSource {
    private final List<Item> items;
    private int at = -1;

    ListSource(List<Item> items) {
      this.items = items;
    }

    @Override
    public boolean next() {
      return ++at < items.size();
    }

    @Override
    public ByteBuffer bytes() {
      return ByteBuffer.wrap(Bytes.of(items.get(at).member));
    }

    @Override
    public int offset() {
      return 0;
    }

    @Override
    public int length() {
      return items.get(at).member.length();
    }

    @Override
    public double score() {
      return items.get(at).score;
    }
  }

  private void check() {
    CountedSizes.check(keyspace);
    check(set());
  }

  private void check(SortedSetValue set) {
    List<Item> items = sorted();
    assertThat(set.size()).isEqualTo(items.size());
    List<Item> all = new ArrayList<>();
    set.forEach((a, at, n, score) -> all.add(new Item(Buffers.string(a, at, n), score)));
    assertThat(all).isEqualTo(items);
    Set<Item> scanned = new HashSet<>();
    long cursor = 0;
    do {
      cursor =
          set.scan(
              cursor,
              10,
              (a, at, n, score) ->
                  assertThat(scanned.add(new Item(Buffers.string(a, at, n), score))).isTrue());
    } while (cursor != 0);
    assertThat(scanned).isEqualTo(new HashSet<>(items));
    if (items.isEmpty()) {
      return;
    }
    set.seek(items.size() - 1);
    for (int i = items.size() - 1; i >= 0; i--) {
      assertThat(Buffers.string(set.bytes(), set.offset(), set.length()))
          .isEqualTo(items.get(i).member);
      assertThat(set.previous()).isEqualTo(i > 0);
    }
    for (int i = 0; i < 50; i++) {
      set.random(random);
      assertThat(model).containsKey(Buffers.string(set.bytes(), set.offset(), set.length()));
      int rank = random.nextInt(items.size());
      Item item = items.get(rank);
      ByteBuffer member = ByteBuffer.wrap(Bytes.of(item.member));
      assertThat(set.find(member, 0, member.capacity())).isTrue();
      assertThat(set.score() + 0.0).isEqualTo(item.score);
      assertThat(set.rank()).isEqualTo(rank);
      set.seek(rank);
      assertThat(set.score() + 0.0).isEqualTo(item.score);
      double bound = item.score + random.nextInt(2);
      assertThat(set.countBelow(bound, false))
          .isEqualTo(items.stream().filter(x -> x.score < bound).count());
      assertThat(set.countBelow(bound, true))
          .isEqualTo(items.stream().filter(x -> x.score <= bound).count());
    }
  }
}
