package io.hydrion.execution.eviction;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DefragThrottleTest {
  private final DefragThrottle throttle = new DefragThrottle();

  @Test
  void applies_onlyWithAmpleMemoryAndLittleWaste() {
    throttle.tick(1000);
    assertThat(throttle.applies(1000, 150, 4000)).isTrue();
    assertThat(throttle.applies(1000, 250, 4000)).isFalse();
    assertThat(throttle.applies(1000, 150, 1500)).isFalse();
  }

  @Test
  void applies_untilTheServerHasBeenQuietForTenSeconds() {
    throttle.tick(1000);
    for (int tick = 1; tick <= 100; tick++) {
      assertThat(throttle.applies(1000, 150, 4000)).isTrue();
      throttle.tick(1000 + tick);
    }
    assertThat(throttle.applies(1000, 150, 4000)).isFalse();
  }
}
