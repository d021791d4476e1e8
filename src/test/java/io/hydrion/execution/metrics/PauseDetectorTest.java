package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PauseDetectorTest {
  private static final long MILLIS = 1_000_000;

  private final ManualClock clock = new ManualClock();
  private final LatencyMonitor latency = new LatencyMonitor();
  private final PauseLog log = new PauseLog(latency, clock);
  private final LoopWatch loop = new LoopWatch(log, clock::nanos, () -> null);
  private long collecting;
  private long throttled;
  private long runnable;
  private final PauseDetector detector =
      new PauseDetector(
          log,
          Map.of(Thread.currentThread(), loop),
          new PauseDetector.Counters(
              clock::nanos, () -> collecting, () -> throttled, () -> runnable),
          100);

  private void wakeUp(int times, long lateMillis) {
    for (int i = 0; i < times; i++) {
      clock.advanceMillis(100 + lateMillis);
      detector.check();
    }
  }

  private List<String> pauses() {
    return latency.all().entrySet().stream()
        .flatMap(
            event ->
                event.getValue().samples().stream()
                    .map(each -> event.getKey() + " " + each.millis() + " " + each.cause()))
        .toList();
  }

  @Test
  void lateWakeUp_isAPauseOfTheProcess_andNoStallOfALoop() {
    wakeUp(30, 99);
    loop.busy();
    wakeUp(1, 0);
    wakeUp(1, 1500);
    loop.idle();
    runnable += 1100 * MILLIS;
    wakeUp(1, 1200);
    assertThat(pauses())
        .satisfiesExactly(
            first -> assertThat(first).startsWith("process-pause 1500 the process was stopped"),
            next ->
                assertThat(next).isEqualTo("process-pause 1200 the process waited for a free CPU"));
  }

  @Test
  void collectionOrThrottling_isNotCountedAgain() {
    collecting += 500 * MILLIS;
    wakeUp(1, 550);
    throttled += 300 * MILLIS;
    wakeUp(1, 350);
    assertThat(pauses()).singleElement().asString().startsWith("cpu-throttling 300 ");
  }

  @Test
  void throttling_inShortPieces_isAddedUp() {
    for (int i = 0; i < 10; i++) {
      throttled += 40 * MILLIS;
      wakeUp(1, 0);
    }
    assertThat(pauses()).singleElement().asString().startsWith("cpu-throttling 400 ");
  }

  @Test
  void loop_stalls_onlyIfItStaysInOneStep() {
    wakeUp(20, 0);
    for (int i = 0; i < 20; i++) {
      loop.busy();
      wakeUp(1, 0);
    }
    loop.idle();
    wakeUp(20, 0);
    assertThat(pauses()).isEmpty();

    loop.busy();
    wakeUp(5, 0);
    clock.advanceMillis(30);
    loop.idle();
    wakeUp(5, 0);
    assertThat(pauses())
        .singleElement()
        .asString()
        .startsWith("event-loop-stall 430 " + Thread.currentThread().getName())
        .contains("ran a task, in io.hydrion.");
  }

  @Test
  @Integration
  void collection_isRecordedWithItsCause() {
    try (CollectorPauses collections = new CollectorPauses(log, 0)) {
      long before = collections.totalNanos();
      System.gc();
      await()
          .until(
              () ->
                  pauses().stream()
                      .anyMatch(pause -> pause.matches("gc-pause .*: System.gc\\(\\)")));
      assertThat(collections.totalNanos()).isGreaterThan(before);
    }
  }
}
