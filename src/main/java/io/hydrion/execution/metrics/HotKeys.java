package io.hydrion.execution.metrics;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.io.ProcessStats;
import io.hydrion.util.io.ProcessStats.CpuTime;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys whose commands take the most CPU time, or carry the most bytes, while it is turned
 * on (HOTKEYS). Thread-safe.
 */
public final class HotKeys {
  /**
   * The options of HOTKEYS tracking.
   *
   * @param count how many keys to report for each metric
   * @param millis the tracking duration, or 0 to run until stopped
   * @param sampleRatio on average, one in this many commands is sampled
   */
  public record Options(boolean cpu, boolean net, int count, long millis, int sampleRatio) {}

  /**
   * The results of HOTKEYS tracking.
   *
   * @param nanos the total time of all commands with keys
   * @param bytes the request and reply bytes of all commands with keys
   * @param cpuTime the CPU time that the process used during tracking
   * @param sampledBytes the request and reply bytes of the sampled commands
   */
  public record Report(
      Options options,
      boolean isActive,
      long startMillis,
      long millis,
      long nanos,
      long bytes,
      CpuTime cpuTime,
      long sampledBytes,
      List<HeavyHitters.Hitter> byNanos,
      List<HeavyHitters.Hitter> byBytes) {}

  private static final class Tracking {
    final Options options;
    final long startMillis;
    final CpuTime cpuTimeBefore = ProcessStats.cpuTime();
    final HeavyHitters byNanos = new HeavyHitters();
    final HeavyHitters byBytes = new HeavyHitters();
    long nanos;
    long bytes;
    long sampledBytes;
    long endMillis;
    CpuTime cpuTime = cpuTimeBefore;

    Tracking(Options options, long startMillis) {
      this.options = options;
      this.startMillis = startMillis;
    }
  }

  private final Clock clock;
  private final RandomGenerator random;
  private final Consumer<Boolean> onSwitch;
  private @Nullable Tracking tracking;
  private volatile boolean active;
  private volatile @Nullable KeySample sample;

  /**
   * @param onSwitch is told whether tracking or a sample needs to hear of each command
   */
  public HotKeys(Clock clock, RandomGenerator random, Consumer<Boolean> onSwitch) {
    this.clock = clock;
    this.random = random;
    this.onSwitch = onSwitch;
  }

  /** Whether hot key tracking is on, so that commands must be reported to it. */
  public boolean isActive() {
    return active;
  }

  /** The sample to which commands must be reported, or null. */
  public @Nullable KeySample sample() {
    return sample;
  }

  /** Begins a sample, or ends it with null. That does not affect tracking. */
  public synchronized void setSample(@Nullable KeySample value) {
    sample = value;
    activate(active);
  }

  /** Starts tracking and drops earlier results; false when it is already active. */
  public synchronized boolean start(Options options) {
    stopIfDue();
    if (active) {
      return false;
    }
    tracking = new Tracking(options, clock.millis());
    activate(true);
    return true;
  }

  /** Stops tracking, but keeps the results; false when it is not active. */
  public synchronized boolean stop() {
    stopIfDue();
    Tracking t = tracking;
    if (t == null || !active) {
      return false;
    }
    end(t, clock.millis());
    return true;
  }

  /** Drops the results; false when tracking is active. */
  public synchronized boolean reset() {
    stopIfDue();
    if (!active) {
      tracking = null;
    }
    return !active;
  }

  private void stopIfDue() {
    Tracking t = tracking;
    if (t != null && active && t.options.millis > 0) {
      long due = t.startMillis + t.options.millis;
      if (clock.millis() >= due) {
        end(t, due);
      }
    }
  }

  private void end(Tracking tracking, long millis) {
    tracking.endMillis = millis;
    tracking.cpuTime = ProcessStats.cpuTime();
    activate(false);
  }

  private void activate(boolean value) {
    active = value;
    onSwitch.accept(value || sample != null);
  }

  /** Divides a command's time and bytes equally among its keys. */
  public void ran(CommandSpec command, Arguments arguments, long elapsedNanos, long bytes) {
    int[] keys = {0};
    command.keys(arguments, (i, flags) -> keys[0]++);
    if (keys[0] == 0) {
      return;
    }
    synchronized (this) {
      stopIfDue();
      Tracking t = tracking;
      if (t == null || !active) {
        return;
      }
      t.nanos += elapsedNanos;
      t.bytes += bytes;
      int ratio = t.options.sampleRatio;
      if (ratio > 1 && random.nextInt(ratio) != 0) {
        return;
      }
      t.sampledBytes += bytes;
      command.keys(
          arguments,
          (i, flags) -> {
            if (t.options.cpu) {
              t.byNanos.add(
                  arguments.bytes(i),
                  arguments.offset(i),
                  arguments.length(i),
                  elapsedNanos / keys[0]);
            }
            if (t.options.net) {
              t.byBytes.add(
                  arguments.bytes(i), arguments.offset(i), arguments.length(i), bytes / keys[0]);
            }
          });
    }
  }

  /** The results so far; null when there are none. */
  public synchronized @Nullable Report report() {
    stopIfDue();
    Tracking t = tracking;
    if (t == null) {
      return null;
    }
    CpuTime now = active ? ProcessStats.cpuTime() : t.cpuTime;
    CpuTime before = t.cpuTimeBefore;
    int count = t.options.count;
    return new Report(
        t.options,
        active,
        t.startMillis,
        (active ? clock.millis() : t.endMillis) - t.startMillis,
        t.nanos,
        t.bytes,
        new CpuTime(now.user() - before.user(), now.system() - before.system()),
        t.sampledBytes,
        t.byNanos.top(count),
        t.byBytes.top(count));
  }
}
