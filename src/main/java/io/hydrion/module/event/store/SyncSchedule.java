package io.hydrion.module.event.store;

import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.segment.SegmentWriter;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Schedules background fsyncs of the event log, which appends do not wait for. They run as often as
 * the durability setting requires, and at least once a second on replicas. Everything except the
 * fsync itself runs on the appending thread.
 */
final class SyncSchedule {
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final SyncPolicy durability;
  private final long intervalNanos;
  private final SegmentWriter writer;
  private final Clock clock;
  private final EventStoreThreads threads;

  /** How many bytes have been written since the last sync was asked for. */
  private long bytes;

  /** When the next sync is due, if there are unsynced bytes. */
  private long dueNanos;

  private volatile boolean isSyncing;

  SyncSchedule(
      SyncPolicy durability, SegmentWriter writer, Clock clock, EventStoreThreads threads) {
    this.durability = durability;
    intervalNanos = durability.isSyncedEach() ? IDLE_NANOS : durability.interval().toNanos();
    this.writer = writer;
    this.clock = clock;
    this.threads = threads;
  }

  /** Records bytes that were acknowledged without a sync. */
  void written(int count) {
    dueNanos = bytes == 0 ? clock.nanos() + intervalNanos : dueNanos;
    bytes += count;
  }

  /** The time until the next sync is due. */
  long nanosLeft() {
    return bytes == 0 ? IDLE_NANOS : Math.max(1, dueNanos - clock.nanos());
  }

  /**
   * Starts a background fsync if one is due. If the previous fsync is still running, syncs on the
   * calling thread instead.
   */
  void syncIfDue() {
    if (bytes == 0 || (bytes < durability.bytes() && clock.nanos() - dueNanos < 0)) {
      return;
    }
    bytes = 0;
    if (isSyncing) {
      sync();
    } else {
      isSyncing = true;
      threads.sync(
          () -> {
            sync();
            isSyncing = false;
          });
    }
  }

  private void sync() {
    try {
      writer.sync();
    } catch (IOException e) {
      // Ignore the exception: the segment writer remembers its failure, and the next append reports
      // it.
    }
  }
}
