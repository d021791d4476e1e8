package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.time.Clock;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The state of a log: why it fails, and whether a recovery has begun. Thread-safe; changes are made
 * under the lock of the buffer, whose state changes with it.
 */
final class LogHealth {
  static final long HEAL_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final LogBuffer buffer;
  private final Clock clock;
  private final LogThreads threads;
  private volatile @Nullable LogFailure failure =
      new LogFailure(LogFailure.Step.NOT_STARTED, "the append log has not been started yet", false);
  private volatile boolean isStopped = true;

  /** The cut that follows a failure, until its snapshot is installed. */
  private volatile @Nullable LogRotation restart;

  private volatile long healAtNanos;
  private volatile Consumer<@Nullable LogFailure> listener = why -> {};

  /**
   * @param threads notify waiters of a failure
   */
  LogHealth(LogBuffer buffer, Clock clock, LogThreads threads) {
    this.buffer = buffer;
    this.clock = clock;
    this.threads = threads;
  }

  // ---- state

  /** Why nothing is acknowledged, or null. */
  @Nullable LogFailure failure() {
    return failure;
  }

  /** Whether writing has stopped, except to find out whether there is space again. */
  boolean isStopped() {
    return isStopped;
  }

  /** Whether a rewrite has begun that will recover the log. */
  boolean isRestarting() {
    return restart != null;
  }

  boolean isRestarting(LogRotation cut) {
    return restart == cut;
  }

  /** Whether the cut that follows a failure is still to be done. */
  boolean hasRestart() {
    LogRotation cut = restart;
    return cut != null && !cut.isDone();
  }

  /** Whether only a rewrite can help, and has not yet produced a file that can be written. */
  boolean isBroken() {
    LogFailure why = failure;
    return isStopped && why != null && !why.heals();
  }

  /** Whether it is time to retry after the disk was full. */
  boolean isRetryDue() {
    LogFailure why = failure;
    return why != null && why.heals() && clock.nanos() - healAtNanos >= 0;
  }

  /** Calls the listener now, and at each failure and recovery. */
  void onFailure(Consumer<@Nullable LogFailure> newListener) {
    buffer.lock.lock();
    try {
      listener = newListener;
      newListener.accept(failure);
    } finally {
      buffer.lock.unlock();
    }
  }

  @GuardedBy("buffer.lock")
  private void set(@Nullable LogFailure why) {
    failure = why;
    listener.accept(why);
  }

  // ---- failing

  void fail(LogFailure why) {
    buffer.lock.lock();
    try {
      LogFailure before = failure;
      if (before == null || before.heals() || restart != null) {
        set(why);
      }
      isStopped = true;
      if (why.heals()) {
        healAtNanos = clock.nanos() + HEAL_INTERVAL_NANOS;
      } else {
        restart = null;
        buffer.drop();
      }
    } finally {
      buffer.lock.unlock();
    }
    threads.wantWrite();
  }

  /** Tells why a log that has not begun cannot. */
  void failToBegin(LogFailure why) {
    buffer.lock.lock();
    try {
      set(why);
    } finally {
      buffer.lock.unlock();
    }
  }

  /** Stops accepting records. */
  void close() {
    buffer.lock.lock();
    try {
      isStopped = true;
      buffer.drop();
      if (failure == null) {
        set(new LogFailure(LogFailure.Step.NOT_STARTED, "the append log is closed", false));
      }
    } finally {
      buffer.lock.unlock();
    }
  }

  // ---- recovering

  /** Marks the log as working: it has a file. */
  void begin() {
    buffer.lock.lock();
    try {
      set(null);
      isStopped = false;
      buffer.keep();
    } finally {
      buffer.lock.unlock();
    }
  }

  /** Called when a write has succeeded after the disk was full. */
  void recovered() {
    buffer.lock.lock();
    try {
      LogFailure why = failure;
      // After a cut the log has another file, which is not valid before its snapshot is.
      if (why != null && why.heals() && restart == null) {
        set(null);
        isStopped = false;
      }
    } finally {
      buffer.lock.unlock();
    }
  }

  /**
   * Directs further records to another file. After a failure they are kept again, but only a
   * snapshot of this moment completes that file.
   */
  LogRotation cut() {
    buffer.lock.lock();
    try {
      if (failure == null) {
        return buffer.cut(false);
      }
      buffer.clear();
      buffer.keep();
      LogRotation cut = buffer.cut(true);
      restart = cut;
      return cut;
    } finally {
      buffer.lock.unlock();
    }
  }

  /** Called when there is a file for the records after the restart. */
  void restarted() {
    buffer.lock.lock();
    try {
      isStopped = false;
    } finally {
      buffer.lock.unlock();
    }
  }

  /** Called when the file and the snapshot before it have become the log. */
  void installed(LogRotation cut) {
    buffer.lock.lock();
    try {
      if (restart == cut) {
        restart = null;
        set(null);
      }
    } finally {
      buffer.lock.unlock();
    }
  }
}
