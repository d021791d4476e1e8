package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HeavyHittersTest {
  private final HeavyHitters keys = new HeavyHitters();

  private void add(String key, long weight) {
    keys.add(Bytes.of(key), 0, key.length(), weight);
  }

  private static List<String> names(List<HeavyHitters.Hitter> top) {
    return top.stream().map(heavy -> Bytes.string(heavy.key())).toList();
  }

  @Test
  void top_ofFewKeys_isExact() {
    add("b", 3);
    add("a", 5);
    add("b", 4);
    add("c", 7);
    add("free", 0);
    add("x".repeat(HeavyHitters.KEY_BYTES_MAX + 1), 100);
    assertThat(names(keys.top(10))).containsExactly("b", "c", "a");
    assertThat(keys.top(2)).extracting(HeavyHitters.Hitter::sum).containsExactly(7L, 7L);
  }

  /**
   * Uses 100 times as many keys as the sketch can track. Each heavy key has 1/200 of the total
   * weight.
   */
  @Test
  @Integration
  void top_amongManyKeys_hasTheHeavyOnes() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    Map<String, Long> exact = new HashMap<>();
    for (int i = 0; i < 1_000_000; i++) {
      boolean isHeavy = random.nextInt(20) == 0;
      String key = isHeavy ? "heavy:" + random.nextInt(10) : "key:" + random.nextInt(400_000);
      long weight = 1 + random.nextInt(100);
      add(key, weight);
      exact.merge(key, weight, Long::sum);
    }
    List<HeavyHitters.Hitter> top = keys.top(10);
    assertThat(names(top)).allMatch(name -> name.startsWith("heavy:")).hasSize(10);
    for (HeavyHitters.Hitter heavy : top) {
      long real = exact.get(Bytes.string(heavy.key()));
      assertThat(heavy.sum()).isBetween(real * 9 / 10, real);
    }
    assertThat(keys.top(Integer.MAX_VALUE)).hasSizeLessThanOrEqualTo(HeavyHitters.KEYS_MAX);
  }
}
