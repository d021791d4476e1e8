package io.hydrion.cluster.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.ManualClock;
import org.junit.jupiter.api.Test;

class FailoverWaitTest {
  private final ManualClock clock = new ManualClock();
  private long epoch;
  private final FailoverWait failover =
      new FailoverWait(
          new Settings(Config.builder().set("cluster-node-timeout", "3000").build()),
          clock,
          () -> epoch);

  /**
   * Returns how many milliseconds a new command waits for a failover, running {@code meanwhile}
   * after each attempt.
   */
  private long waitedMillis(Runnable meanwhile) {
    FailoverWait.Wait wait = failover.begin();
    long millis = 0;
    for (; millis < 60_000 && wait.mayRetry(); millis += 100) {
      clock.advanceMillis(100);
      meanwhile.run();
    }
    return millis;
  }

  private long waitedMillis() {
    return waitedMillis(() -> {});
  }

  @Test
  void command_waitsForThreeTimeouts_evenIfTheTopologyKeepsChanging() {
    assertThat(waitedMillis(() -> epoch++)).isEqualTo(9000);
  }

  @Test
  void lastingOutage_failsCommandsAtOnce_untilTheTopologyChanges() {
    assertThat(waitedMillis()).isEqualTo(9000);
    assertThat(waitedMillis()).isZero();
    epoch++;
    assertThat(waitedMillis()).isEqualTo(9000);
  }

  @Test
  void outageAfterAQuietPeriod_isANewOne() {
    assertThat(waitedMillis()).isEqualTo(9000);
    clock.advanceMillis(3001);
    assertThat(waitedMillis()).isEqualTo(9000);
  }
}
