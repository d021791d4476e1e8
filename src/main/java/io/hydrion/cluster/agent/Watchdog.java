package io.hydrion.cluster.agent;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the parts of a server that hang, as on a frozen disk. One thread checks them; any may add
 * one.
 */
public final class Watchdog {
  /** For {@link Part#task}: the part has nothing to do. */
  public static final long IDLE = 0;

  /** A disk may take this long, unless a lease is longer. */
  public static final long DISK_TIMEOUT_MILLIS = 3000;

  /** A longer gap between two checks was a pause of the whole process, and counts as this much. */
  private static final long GAP_NANOS_MAX = 500_000_000;

  private static final long DELAY_NANOS = 1_000_000_000;

  /**
   * Something without which the server cannot serve. The suppliers must not block.
   *
   * @param name as the subject of a sentence
   * @param task a number for the oldest task that is unfinished, or {@link #IDLE}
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
   * Looks at all parts; call it several times a second.
   *
   * @param timeoutMillisMin what any task may take
   * @return the name of a part that is stalled; null if none is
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

  /** Whether a part has been waiting for a second at the last check, and may turn out to hang. */
  boolean isDelayed() {
    return watches.stream().anyMatch(watch -> watch.waitedNanos >= DELAY_NANOS);
  }
}
