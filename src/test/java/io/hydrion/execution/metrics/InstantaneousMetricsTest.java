package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.hydrion.execution.metrics.InstantaneousMetrics.Counter;
import org.junit.jupiter.api.Test;

class InstantaneousMetricsTest {
  private static final long PERIOD_NANOS = 100_000_000;

  @Test
  void rates_ofASteadyLoad_areItsRates() {
    InstantaneousMetrics metrics = new InstantaneousMetrics(0);
    for (int i = 1; i <= 20; i++) {
      metrics.sample(
          i * PERIOD_NANOS, new long[] {i * 50L, i * 1024L, i * 2048L, i, i * 10L}, i > 18);
    }
    assertThat(metrics.perSecond(Counter.COMMANDS)).isCloseTo(500, within(1e-6));
    assertThat(metrics.perSecond(Counter.INPUT_BYTES)).isCloseTo(10240, within(1e-6));
    assertThat(metrics.perSecond(Counter.OUTPUT_BYTES)).isCloseTo(20480, within(1e-6));
    assertThat(metrics.exceededMillis()).isEqualTo(200);
    assertThat(metrics.exceededNowMillis()).isEqualTo(200);
    metrics.sample(21 * PERIOD_NANOS, new long[5], false);
    assertThat(metrics.exceededMillis()).isEqualTo(200);
    assertThat(metrics.exceededNowMillis()).isZero();
  }

  @Test
  void peakMemory_keepsTheHighest() {
    InstantaneousMetrics metrics = new InstantaneousMetrics(0);
    metrics.recordMemory(7);
    metrics.recordMemory(9);
    metrics.recordMemory(3);
    assertThat(metrics.peakMemory()).isEqualTo(9);
  }
}
