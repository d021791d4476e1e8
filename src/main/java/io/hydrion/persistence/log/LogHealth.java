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

  /**
   * The file rotation that starts recovery from a failure. Null again once the rewrite's snapshot
   * is installed.
   */
  private volatile @Nullable LogRotation restart;

  private volatile long healAtNanos;
  private volatile Consumer<@Nullable LogFailure> listener = why -> {};

  /**
   * @param threads the log's background threads, which notify waiters of a failure
   */
  LogHealth(LogBuffer buffer, Clock clock, LogThreads threads) {
    this.buffer = buffer;
    this.clock = clock;
    this.threads = threads;
  }

  // ---- state

  /** Returns the append log failure that prevents writes from being acknowledged, or null. */
  @Nullable LogFailure failure() {
    return failure;
  }

  /**
   * Returns whether writes to the append log file are suspended, apart from retries that test
   * whether a full disk has space again.
   */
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

  /** Returns whether the file rotation that starts recovery from a failure is still pending. */
  boolean hasRestart() {
    LogRotation cut = restart;
    return cut != null && !cut.isDone();
  }

  /**
   * Returns whether the append log has a failure that only a rewrite can fix, and no rewrite has
   * opened a new file yet.
   */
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

  /** Records the reason why the append log could not be started. */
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

  /** Clears the failure state and starts accepting records, once the append log's file is open. */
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
      // Do not clear the disk-full failure if a rewrite has begun to recover the log: the new file
      // is valid only once the rewrite's snapshot is installed.
      if (why != null && why.heals() && restart == null) {
        set(null);
        isStopped = false;
      }
    } finally {
      buffer.lock.unlock();
    }
  }

  /**
   * Directs further records to a new log file. After a failure that does not heal, records are
   * buffered again, but the new file is usable only together with a snapshot of this instant.
   */
  LogRotation cut() {
    buffer.lock.lock();
    try {
      LogFailure why = failure;
      if (why == null || why.heals()) {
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

  /** Called when recovery from a failure has opened a new log file, so that writing can resume. */
  void restarted() {
    buffer.lock.lock();
    try {
      isStopped = false;
    } finally {
      buffer.lock.unlock();
    }
  }

  /**
   * Called when a rewrite's snapshot and its new log file have been installed. Completes any
   * recovery from a failure.
   */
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
