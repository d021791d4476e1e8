package io.hydrion.execution.metrics;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.hydrion.execution.metrics.PauseLog.Kind;
import io.hydrion.util.io.CpuQuota;
import io.hydrion.util.io.ProcessStats;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Finds pauses of the process, and their causes. Its thread sleeps for a period at a time: if it
 * wakes up late, the other threads have stood still too. A pause may begin anywhere within a
 * period, so it is measured up to one period too short. Confined to that thread.
 */
public final class PauseDetector {
  private static final long PERIOD_MILLIS_MAX = 100;

  /** How often the kernel's counters are read while there is no pause. */
  private static final long READ_NANOS = 1_000_000_000;

  /** The clock, and the total times that the process has lost so far. All are in nanoseconds. */
  record Counters(
      LongSupplier now, LongSupplier collecting, LongSupplier throttled, LongSupplier runnable) {}

  private final PauseLog log;
  private final Map<Thread, LoopWatch> loops;
  private final Counters counters;
  private final long thresholdNanos;
  private final long periodNanos;

  // The counters at the last check.
  private long checkedNanos;
  private long collectingNanos;

  // The kernel's counters, and when they were read.
  private long readNanos;
  private long throttledNanos;
  private long runnableNanos;

  PauseDetector(
      PauseLog log, Map<Thread, LoopWatch> loops, Counters counters, long thresholdMillis) {
    this.log = log;
    this.loops = loops;
    this.counters = counters;
    thresholdNanos = MILLISECONDS.toNanos(thresholdMillis);
    periodNanos = MILLISECONDS.toNanos(Math.min(thresholdMillis, PERIOD_MILLIS_MAX));
    throttledNanos = counters.throttled.getAsLong();
    runnableNanos = counters.runnable.getAsLong();
    collectingNanos = counters.collecting.getAsLong();
    checkedNanos = counters.now.getAsLong();
    readNanos = checkedNanos;
  }

  /** Starts a thread that records pauses of at least this length, until it is interrupted. */
  public static Thread start(Telemetry telemetry, long thresholdMillis) {
    return Thread.ofPlatform()
        .daemon()
        .name("hydrion-pauses")
        .start(() -> run(telemetry, thresholdMillis));
  }

  private static void run(Telemetry telemetry, long thresholdMillis) {
    try (CollectorPauses collections = new CollectorPauses(telemetry.pauses(), thresholdMillis)) {
      Counters counters =
          new Counters(
              System::nanoTime,
              collections::totalNanos,
              CpuQuota.throttledNanos(),
              ProcessStats::runQueueNanos);
      PauseDetector detector =
          new PauseDetector(telemetry.pauses(), telemetry.loops(), counters, thresholdMillis);
      while (true) {
        Thread.sleep(detector.periodNanos / 1_000_000);
        detector.check();
      }
    } catch (InterruptedException e) {
      // The server is closing.
    }
  }

  /** Runs after each period. */
  void check() {
    // A collection between two readings must not look like another kind of pause, so the
    // collector's time is read before the clock for the next check, and after it for this one.
    long collecting = counters.collecting.getAsLong();
    long now = counters.now.getAsLong();
    long late = now - checkedNanos - periodNanos;
    boolean isLate = late >= thresholdNanos;
    if (isLate || now - readNanos >= READ_NANOS) {
      explain(now, late - (counters.collecting.getAsLong() - collectingNanos));
    }
    checkedNanos = now;
    collectingNanos = collecting;
    loops.forEach((thread, watch) -> watch.check(thread, now, thresholdNanos, isLate));
  }

  /** Records throttling, and the part of a delay that neither it nor a collection explains. */
  private void explain(long now, long delay) {
    long throttled = counters.throttled.getAsLong();
    long runnable = counters.runnable.getAsLong();
    // The kernel adds up the throttled time of all cores.
    long withheld = Math.clamp(throttled - throttledNanos, 0, now - readNanos);
    if (withheld >= thresholdNanos) {
      log.add(Kind.THROTTLING, withheld, "the process had used up its CPU quota");
    }
    if (delay - withheld >= thresholdNanos) {
      log.add(
          Kind.PROCESS,
          delay - withheld,
          2 * (runnable - runnableNanos) >= delay
              ? "the process waited for a free CPU"
              : "the process was stopped, such as by SIGSTOP, its host or swapping");
    }
    readNanos = now;
    throttledNanos = throttled;
    runnableNanos = runnable;
  }
}
