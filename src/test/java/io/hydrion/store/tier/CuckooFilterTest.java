package io.hydrion.store.tier;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class CuckooFilterTest {
  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final CuckooFilter filter = new CuckooFilter();

  @Test
  @Integration
  void growing_keepsItemsBelowFourBytes_andFalsePositivesBelowOnePercent() {
    for (int items = 1; items <= 1_000_000; items++) {
      filter.add(random.nextLong());
      if (items > 2000 && filter.bytes() > 4L * items) {
        throw new AssertionError(filter.bytes() + " bytes for " + items + " items, seed " + seed);
      }
    }
    long wrong = random.longs(1_000_000).filter(filter::mayContain).count();
    assertThat(wrong).as("seed %d", seed).isBetween(1L, filter.falsePositivesPerMillion() + 300);
    assertThat(filter.falsePositivesPerMillion()).isLessThan(10_000);
  }

  /**
   * Uses few distinct fingerprints, so that many items collide within and across the cuckoo
   * filter's tables.
   */
  @Test
  void removals_neverLoseAnotherItem_andGiveAllMemoryBack() {
    LongArrayList items = new LongArrayList();
    for (int round = 0; round < 10; round++) {
      for (int i = random.nextInt(30_000); i > 0; i--) {
        items.add(random.nextLong() & 0x003f_0000_ffff_ffffL);
        filter.add(items.topLong());
      }
      for (int i = round == 9 ? items.size() : random.nextInt(items.size() + 1); i > 0; i--) {
        filter.remove(items.set(random.nextInt(items.size()), items.topLong()));
        items.popLong();
      }
      assertThat(items.longStream().allMatch(filter::mayContain)).as("seed %d", seed).isTrue();
    }
    assertThat(filter.bytes()).isZero();
  }
}
