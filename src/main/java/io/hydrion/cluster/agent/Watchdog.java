package io.hydrion.cluster.agent;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects stalled server components, for example on a frozen disk. One thread runs the checks; any
 * thread may add a component.
 */
public final class Watchdog {
  /** The value of {@link Part#task} for a component with no pending work. */
  public static final long IDLE = 0;

  /**
   * How long a disk operation may take before it counts as stalled, unless the lease period is
   * longer.
   */
  public static final long DISK_TIMEOUT_MILLIS = 3000;

  /**
   * The most waiting time charged between two watchdog checks. A longer gap means that the whole
   * process was paused.
   */
  private static final long GAP_NANOS_MAX = 500_000_000;

  private static final long DELAY_NANOS = 1_000_000_000;

  /**
   * A monitored component that the server needs in order to serve. The suppliers must not block.
   *
   * @param name the component's name, used as the subject of a log message
   * @param task an identifier of its oldest unfinished task, or {@link #IDLE}
   * @param timeoutMillis how long that task may take
   */
  public record Part(String name, LongSupplier task, LongSupplier timeoutMillis) {}

  private static final class Watch {
    final Part part;
    long task = IDLE;
    long waitedNanos;

    Watch(Part part) {
      this.part = part;
    }
  }

  private final List<Watch> watches = new CopyOnWriteArrayList<>();
  private long checkedNanos;

  void add(Part part) {
    watches.add(new Watch(part));
  }

  /**
   * Checks all monitored components; call this several times a second.
   *
   * @param timeoutMillisMin the minimum timeout for any task
   * @return the name of a stalled component, or null
   */
  @Nullable String check(long nowNanos, long timeoutMillisMin) {
    long passed = Math.min(nowNanos - checkedNanos, GAP_NANOS_MAX);
    checkedNanos = nowNanos;
    String stalled = null;
    for (Watch watch : watches) {
      long task = watch.part.task.getAsLong();
      watch.waitedNanos = task == IDLE || task != watch.task ? 0 : watch.waitedNanos + passed;
      watch.task = task;
      long waitedMillis = TimeUnit.NANOSECONDS.toMillis(watch.waitedNanos);
      if (stalled == null
          && waitedMillis > timeoutMillisMin
          && waitedMillis > watch.part.timeoutMillis.getAsLong()) {
        stalled = watch.part.name;
      }
    }
    return stalled;
  }

  /**
   * Whether a component had made no progress for a second at the last check, and so may be
   * stalling.
   */
  boolean isDelayed() {
    return watches.stream().anyMatch(watch -> watch.waitedNanos >= DELAY_NANOS);
  }
}
