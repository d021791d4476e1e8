package io.hydrion.util.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Ends a write that takes too long, because a blocking socket has a timeout for reads only. Many
 * writes share a timer: starting one wakes a thread, which costs more than a write. Thread-safe.
 */
final class WriteTimeout {
  private final Clock clock;
  private final long timeoutNanos;
  private final Runnable abort;

  @GuardedBy("this")
  private @Nullable CompletableFuture<Boolean> timer;

  @GuardedBy("this")
  private boolean isWriting;

  @GuardedBy("this")
  private long deadlineNanos;

  @GuardedBy("this")
  private boolean hasExpired;

  WriteTimeout(Clock clock, int millis, Runnable abort) {
    this.clock = clock;
    timeoutNanos = TimeUnit.MILLISECONDS.toNanos(millis);
    this.abort = abort;
  }

  synchronized void beginWrite() {
    isWriting = true;
    deadlineNanos = clock.nanos() + timeoutNanos;
    if (timer == null) {
      startTimer(timeoutNanos);
    }
  }

  synchronized void endWrite() throws IOException {
    isWriting = false;
    if (hasExpired) {
      throw new IOException("timeout");
    }
  }

  /** Stops the timer, which would keep a closed connection in memory. */
  synchronized void close() {
    isWriting = false;
    if (timer != null) {
      timer.cancel(false);
      timer = null;
    }
  }

  /** Runs when the timer ends. The write that has started it may have ended long ago. */
  synchronized void check() {
    timer = null;
    long leftNanos = deadlineNanos - clock.nanos();
    if (isWriting && leftNanos > 0) {
      startTimer(leftNanos);
    } else if (isWriting) {
      hasExpired = true;
      abort.run();
    }
  }

  @GuardedBy("this")
  private void startTimer(long nanos) {
    timer = new CompletableFuture<>();
    var unused = timer.completeOnTimeout(true, nanos, TimeUnit.NANOSECONDS).thenRun(this::check);
  }
}
