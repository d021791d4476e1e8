package io.hydrion.store.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.hydrion.store.Partition;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Tests the hit rate estimate on an LRU cache with uniform reads, whose true hit rate is the
 * fraction of keys that fit.
 */
class MissRatioCurveTest {
  private static final long LIMIT = 4_000_000;

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final LinkedHashSet<Integer> cache = new LinkedHashSet<>();
  private long hits;
  private long misses;
  private final MissRatioCurve curve = new MissRatioCurve(LIMIT, () -> hits + misses, () -> misses);

  /** Simulates uniformly random cache reads, using each key as its own hash. */
  private void read(int reads, int firstKey, int keys, long bytes) {
    for (int i = 0; i < reads; i++) {
      int key = firstKey + random.nextInt(keys);
      boolean isHit = cache.remove(key);
      hits += isHit ? 1 : 0;
      misses += isHit ? 0 : 1;
      cache.add(key);
      while (cache.size() * bytes > LIMIT) {
        cache.removeFirst();
      }
      if (curve.follows(key)) {
        curve.read(key, isHit ? bytes : 0, Partition.NEVER, 0);
        curve.changed(key, bytes, Partition.NEVER, 0);
      }
    }
  }

  private void expect(double... ratios) {
    assertThat(curve.hitRatios().values().stream().mapToDouble(ratio -> ratio).toArray())
        .containsExactly(ratios, within(0.03));
  }

  @Test
  void estimate_followsTheWorkload() {
    assertThat(curve.hitRatios()).isEmpty();
    read(600_000, 1, 16_000, 1000);
    assertThat(List.copyOf(curve.hitRatios().keySet()))
        .containsExactly("0.25", "0.5", "1", "2", "4");
    expect(0.0625, 0.125, 0.25, 0.5, 0.99);
    read(1_000_000, 100_000, 2000, 1000);
    expect(0.5, 1, 1, 1, 1);
  }

  @Test
  @Integration
  void sample_isBounded_andGrowsAgainWhenFewerKeysFit() {
    read(600_000, 1, 400_000, 40);
    assertThat(curve.memory()).isBetween(100_000L, 262_144L);
    assertThat(curve.follows(8)).isFalse();
    read(2_000_000, 1_000_000, 8000, 4000);
    assertThat(curve.follows(8)).isTrue();
    expect(0.03, 0.0625, 0.125, 0.25, 0.5);
  }

  @Test
  void hugeValue_leavesTheOtherSamples() {
    read(20_000, 1, 2000, 1000);
    long memory = curve.memory();
    curve.changed(1 << 20, LIMIT, Partition.NEVER, 0);
    assertThat(curve.memory()).isGreaterThan(memory);
  }

  @Test
  void expiredKeys_leaveTheSample_thoughNobodyAsksForThem() {
    for (int key = 8; key <= 800; key += 8) {
      curve.changed(key, 100, 5, 0);
    }
    for (int i = 0; i < 2048; i++) {
      curve.changed(1 << 20, 0, Partition.NEVER, 5);
    }
    assertThat(curve.memory()).isZero();
  }
}
