package io.hydrion.cluster.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WatchdogTest {
  private final Watchdog watchdog = new Watchdog();
  private final AtomicLong task = new AtomicLong(Watchdog.IDLE);
  private long leaseMillis = 1000;
  private long nowNanos;

  @BeforeEach
  void watch() {
    watchdog.add(new Watchdog.Part("log", task::get, () -> 3000));
  }

  private String after(int checks, long gapMillis) {
    String stalled = null;
    for (int i = 0; i < checks; i++) {
      nowNanos += gapMillis * 1_000_000;
      stalled = watchdog.check(nowNanos, leaseMillis);
    }
    return stalled;
  }

  @Test
  void part_isStalled_whileOneTaskOutlastsItsTimeout() {
    assertThat(after(100, 100)).as("idle").isNull();
    task.set(1);
    assertThat(after(30, 100)).isNull();
    task.set(2);
    assertThat(after(30, 100)).as("the next task").isNull();
    assertThat(after(2, 100)).isEqualTo("log");
    task.set(3);
    assertThat(after(1, 100)).isNull();
  }

  @Test
  void pauseOfTheProcess_isNoStall() {
    task.set(1);
    assertThat(after(2, 60_000)).isNull();
  }

  @Test
  void part_isDelayed_longBeforeItIsStalled() {
    task.set(1);
    after(10, 100);
    assertThat(watchdog.isDelayed()).isFalse();
    after(1, 100);
    assertThat(watchdog.isDelayed()).isTrue();
  }

  @Test
  void longLease_extendsTheTimeout() {
    leaseMillis = 15_000;
    task.set(1);
    assertThat(after(150, 100)).isNull();
    assertThat(after(2, 100)).isEqualTo("log");
  }
}
