package io.hydrion.store.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the eviction order of {@code allkeys-adaptive} without a server. */
class AdaptivePolicyTest implements EvictionPolicy.Store {
  private static final int HEADROOM = 512;
  private static final long KB = 1000;

  private record Key(int hash, int bits, long expireAt, long bytes) implements EvictionPolicy.Key {}

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final AdaptivePolicy policy = new AdaptivePolicy(() -> random);
  private final Map<Integer, Key> cache = new HashMap<>();
  private long keys = HEADROOM;
  private int scanned = 1_000_000;

  @Override
  public long keys() {
    return keys;
  }

  @Override
  public long bytes() {
    return keys * KB;
  }

  @BeforeEach
  void attach() {
    policy.attach(this);
  }

  /**
   * Simulates a cache access: reads a key, inserts it on a miss, and evicts the key with the worst
   * score.
   */
  private void use(int name, long bytes) {
    Key old = cache.get(name);
    int hash = new SplittableRandom(name).nextInt();
    int bits = old == null ? policy.added(hash, 0) : policy.used(hash, old.bits, 0);
    cache.put(name, new Key(hash, bits, Long.MAX_VALUE, bytes));
    if (cache.size() > HEADROOM) {
      cache.remove(
          cache.entrySet().stream()
              .max(Map.Entry.comparingByValue((a, b) -> Long.compare(score(a), score(b))))
              .orElseThrow()
              .getKey());
    }
  }

  private long score(Key key) {
    return policy.score(key, 0);
  }

  private long score(int bits) {
    return score(new Key(0, bits, Long.MAX_VALUE, KB));
  }

  private void useAll(int count, long bytes) {
    IntStream.range(0, count).forEach(name -> use(name, bytes));
  }

  private void scan(int count) {
    IntStream.range(0, count).forEach(i -> use(scanned++, KB));
  }

  private long cached(int count) {
    return IntStream.range(0, count).filter(cache::containsKey).count();
  }

  /** Advances the eviction policy's logical clock by simulating insertions. */
  private void add(long count) {
    for (long i = 0; i < count; i++) {
      policy.added(random.nextInt(), 0);
    }
  }

  @Test
  @Integration
  void hotKeys_outlastAScan_butNotForEver() {
    IntStream.range(0, 200).forEach(round -> useAll(100, KB));
    scan(5 * HEADROOM);
    assertThat(cached(100)).isEqualTo(100);
    scan(40 * HEADROOM);
    assertThat(cached(100)).isZero();
  }

  @Test
  void keysThatReturnAfterTheirEviction_areRemembered() {
    for (int round = 0; round < 4; round++) {
      useAll(100, KB);
      scan(2 * HEADROOM);
    }
    assertThat(cached(100)).isGreaterThan(90);
  }

  @Test
  void keyThatComesFromDiskWithOldBits_gainsFrequency() {
    int written = policy.added(7, 0);
    int bits = written;
    for (int i = 0; i < 5; i++) {
      add(HEADROOM / 4);
      bits = policy.used(7, written, 0);
    }
    assertThat(policy.frequency(bits, 0) / 16).isBetween(5, 7);
  }

  @Test
  void burstOfUses_countsLittle() {
    IntStream.range(0, 1000).forEach(i -> use(i / 10, KB));
    scan(2 * HEADROOM);
    assertThat(cached(100)).isLessThan(25);
  }

  @Test
  void largeKeys_goFirst_butNotAtOnce() {
    scan(HEADROOM);
    for (int name = 0; name < 100; name++) {
      use(name, 1_000_000 * KB);
      assertThat(cache).containsKey(name);
    }
    scan(HEADROOM / 4);
    assertThat(cached(100)).isZero();
  }

  @Test
  void frequency_fades_inTheKeyAndInTheSketch() {
    IntStream.range(0, 200).forEach(round -> useAll(100, KB));
    Key hot = cache.values().iterator().next();
    assertThat(policy.frequency(hot.bits, 0) / 16).isEqualTo(15);
    for (int i = 0; i < 40 * HEADROOM; i++) {
      policy.added(~hot.hash, 0);
    }
    assertThat(policy.frequency(policy.added(hot.hash, 0), 0) / 16).isBetween(2, 4);
    assertThat(policy.frequency(policy.used(hot.hash + 1, hot.bits, 0), 0) / 16).isBetween(2, 4);
  }

  /**
   * In a small store the policy's logical clock wraps around often, and a large store has more keys
   * than 24 bits can count.
   */
  @ParameterizedTest
  @ValueSource(longs = {256, 100_000_000})
  @Integration
  void olderKey_scoresHigher_whateverTheSizeAndAgeOfTheStore(long size) {
    EvictionPolicy.Store small =
        new EvictionPolicy.Store() {
          @Override
          public long keys() {
            return size;
          }

          @Override
          public long bytes() {
            return 100_000;
          }
        };
    policy.attach(small);
    long step = Math.max(1000, size / 16);
    int older = policy.restored(-1, -1, 0);
    int oldest = older;
    for (long added = 0; added < Math.max(3_000_000, size / 5); added += step) {
      add(step);
      int newer = policy.restored(-1, -1, 0);
      assertThat(score(older)).isGreaterThan(score(newer));
      if (size > 256) {
        assertThat(score(oldest)).isGreaterThanOrEqualTo(score(older));
      }
      older = newer;
    }
  }

  @Test
  void order_survivesASnapshot() {
    List<Integer> saved = new ArrayList<>();
    for (int idle : new int[] {5000, 1000, 200, 40, 0}) {
      saved.add(policy.frequency(policy.restored(idle, -1, 0), 0));
    }
    add(10 * HEADROOM);
    assertThat(saved.stream().map(each -> -score(policy.restored(-1, each, 0))).toList())
        .isSorted()
        .doesNotHaveDuplicates();
    for (int frequency = 0; frequency < 256; frequency++) {
      assertThat(policy.frequency(policy.restored(-1, frequency, 0), 0)).isEqualTo(frequency);
    }
  }

  @Test
  void sketch_growsAndShrinksWithTheStore() {
    keys = 1_000_000;
    add(1000);
    assertThat(policy.memory()).isEqualTo(8_000_000);
    keys = 100;
    add(50_000);
    assertThat(policy.memory()).isEqualTo(800);
  }
}
