package io.hydrion.execution.metrics;

import io.hydrion.protocol.spec.CommandSpec;
import java.util.Arrays;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the stalls of one event loop. The loop numbers its steps, and the {@link PauseDetector}
 * notices when it stays in the same one. So the loop reads no clock, and is never woken up.
 */
public final class LoopWatch {
  private record Stall(long sinceNanos, String cause) {}

  private final PauseLog log;
  private final LongSupplier nanos;
  private final Supplier<@Nullable CommandSpec> running;

  /** Odd while the loop works. Only the loop writes it; the detector may see it a moment late. */
  private long step;

  private volatile @Nullable Stall stall;

  // Confined to the detector's thread: the step that it has last seen, and since when.
  private long seenStep;
  private long seenNanos;

  /**
   * @param nanos the detector's clock
   * @param running the command that the loop is running, if any
   */
  public LoopWatch(PauseLog log, LongSupplier nanos, Supplier<@Nullable CommandSpec> running) {
    this.log = log;
    this.nanos = nanos;
    this.running = running;
  }

  /** Called by the loop before a piece of work. That also ends the previous one. */
  public void busy() {
    advance((step + 2) | 1);
  }

  /** Called by the loop before it may wait for work. */
  public void idle() {
    advance((step | 1) + 1);
  }

  private void advance(long next) {
    step = next;
    if (stall != null) {
      endStall();
    }
  }

  private synchronized void endStall() {
    Stall ended = stall;
    if (ended != null) {
      stall = null;
      log.add(PauseLog.Kind.LOOP, nanos.getAsLong() - ended.sinceNanos, ended.cause);
    }
  }

  /**
   * Looks at the loop's progress since the last call.
   *
   * @param wasPaused whether the whole process has stood still meanwhile
   */
  void check(Thread loop, long nowNanos, long thresholdNanos, boolean wasPaused) {
    long current = step;
    if (current != seenStep) {
      endStall();
      seenStep = current;
      seenNanos = nowNanos;
    } else if (wasPaused) {
      seenNanos = nowNanos;
    } else if (current % 2 == 1 && stall == null && nowNanos - seenNanos >= thresholdNanos) {
      String work = describe(loop);
      synchronized (this) {
        // If the loop has moved on, the description may be that of its next step.
        boolean isOver = step != current;
        stall = new Stall(seenNanos, loop.getName() + (isOver ? "" : work));
        if (isOver) {
          endStall();
        }
      }
    }
  }

  private String describe(Thread loop) {
    CommandSpec command = running.get();
    if (command != null) {
      return " ran the command " + command.fullName();
    }
    return Arrays.stream(loop.getStackTrace())
        .filter(frame -> frame.getClassName().startsWith("io.hydrion."))
        .findFirst()
        .map(frame -> " ran a task, in " + frame.getClassName() + "." + frame.getMethodName())
        .orElse("");
  }
}
