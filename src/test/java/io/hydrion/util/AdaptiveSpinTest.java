package io.hydrion.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AdaptiveSpinTest {
  private final AdaptiveSpin spin = new AdaptiveSpin();

  private int futileRounds() {
    AtomicInteger rounds = new AtomicInteger();
    assertThat(spin.until(rounds, count -> count.incrementAndGet() < 0)).isFalse();
    return rounds.get();
  }

  @Test
  void spin_shrinksWhileTheHolderStays_andRecovers() {
    assumeTrue(Runtime.getRuntime().availableProcessors() > 1);
    assertThat(IntStream.range(0, 6).map(i -> futileRounds()))
        .containsExactly(2048, 1024, 512, 256, 128, 128);
    for (int i = 0; i < 20; i++) {
      assertThat(spin.until(this, any -> true)).isTrue();
    }
    assertThat(futileRounds()).isEqualTo(2048);
  }
}
