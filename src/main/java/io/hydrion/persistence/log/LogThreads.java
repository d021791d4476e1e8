package io.hydrion.persistence.log;

import io.hydrion.util.time.Clock;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The two background threads of an append log. The writer does the writes that callers must not
 * block on, notifies waiters, and retries after a full disk. The syncer calls fsync every second or
 * on demand.
 */
final class LogThreads {
  private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long JOIN_MILLIS_MAX = TimeUnit.SECONDS.toMillis(10);

  private final AppendLog log;
  private final Clock clock;
  private final AtomicBoolean isWriteWanted = new AtomicBoolean();
  private final AtomicBoolean isSyncWanted = new AtomicBoolean();
  private volatile @Nullable Thread writer;
  private volatile @Nullable Thread syncer;
  private volatile boolean isStopping;

  LogThreads(AppendLog log, Clock clock) {
    this.log = log;
    this.clock = clock;
  }

  void start() {
    writer = Thread.ofPlatform().daemon().name("log-writer").start(this::runWriter);
    syncer = Thread.ofPlatform().daemon().name("log-syncer").start(this::runSyncer);
  }

  void stop() {
    isStopping = true;
    join(writer);
    join(syncer);
  }

  private static void join(@Nullable Thread thread) {
    if (thread == null) {
      return;
    }
    LockSupport.unpark(thread);
    try {
      thread.join(JOIN_MILLIS_MAX);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void wantWrite() {
    isWriteWanted.set(true);
    LockSupport.unpark(writer);
  }

  void wantSync() {
    isSyncWanted.set(true);
    LockSupport.unpark(syncer);
  }

  boolean takeSyncWanted() {
    return isSyncWanted.getAndSet(false);
  }

  private void runWriter() {
    while (!isStopping) {
      if (!isWriteWanted.getAndSet(false)) {
        boolean hasFailed = log.failure() != null;
        LockSupport.parkNanos(this, hasFailed ? LogHealth.HEAL_INTERVAL_NANOS : SECOND_NANOS);
      }
      log.runWriterCycle();
    }
  }

  private void runSyncer() {
    long next = clock.nanos() + SECOND_NANOS;
    while (!isStopping) {
      boolean isWanted = takeSyncWanted();
      if (!isWanted) {
        LockSupport.parkNanos(this, Math.max(1, next - clock.nanos()));
        isWanted = takeSyncWanted();
      }
      boolean isTick = clock.nanos() - next >= 0;
      if (isTick) {
        next = clock.nanos() + SECOND_NANOS;
      }
      if (isWanted || (isTick && log.policy() != FsyncPolicy.NO)) {
        log.runSyncCycle();
      }
    }
  }
}
