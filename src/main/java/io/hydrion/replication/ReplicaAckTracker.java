package io.hydrion.replication;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.MIN_REPLICAS_SYNC;
import static io.hydrion.config.Directives.MIN_REPLICAS_SYNC_TIMEOUT;

import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Holds replies until replicas have the changes they report: min-replicas-sync replicas, all
 * in-sync replicas, or both. Thread-safe.
 */
public final class ReplicaAckTracker {
  private static final long CHECK_MILLIS_MAX = 100;

  private final Settings settings;
  private final Clock clock;
  private final Scheduler timers;
  private final Replicas replicas;
  private final Set<Wait> waits = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean isCheckPlanned = new AtomicBoolean();
  private volatile LongSupplier inSync = () -> Long.MAX_VALUE;

  /**
   * A callback that is told whether the replicas acknowledged a write. Any thread may call it, and
   * it must not block.
   */
  @FunctionalInterface
  public interface Listener {
    /**
     * @param isConfirmed false if the wait timed out or confirmation is no longer possible
     */
    void ended(boolean isConfirmed);
  }

  /**
   * A pending wait for replica acknowledgements. Not a Java record, because instances are compared
   * by identity.
   */
  private static final class Wait {
    final BooleanSupplier isConfirmed;
    final long untilNanos;
    final Listener listener;

    Wait(BooleanSupplier isConfirmed, long untilNanos, Listener listener) {
      this.isConfirmed = isConfirmed;
      this.untilNanos = untilNanos;
      this.listener = listener;
    }
  }

  ReplicaAckTracker(ServerContext context, Replicas replicas) {
    settings = context.settings();
    clock = context.clock();
    timers = context.timers();
    this.replicas = replicas;
    settings.addListener(this::check, MIN_REPLICAS_SYNC);
  }

  /** Sets the supplier of the offset that all in-sync replicas have reached; -1 means unknown. */
  public void setInSync(LongSupplier value) {
    inSync = value;
  }

  /** Returns whether enough replicas have acknowledged the changes for these replies to be sent. */
  public boolean isConfirmed(PendingReplies replies) {
    long offset = replies.offset();
    return (!replies.isInSync() || inSync.getAsLong() >= offset)
        && (!replies.hasChanges()
            || replicas.count(offset, Replica::acknowledged) >= settings.get(MIN_REPLICAS_SYNC));
  }

  /**
   * Notifies the listener once, when replicas have confirmed the replies' changes or the wait
   * fails. This may happen before the method returns.
   *
   * @return cancels the wait, for a client that has left
   */
  public Runnable await(PendingReplies replies, Listener listener) {
    return await(replies.offset(), () -> isConfirmed(replies), listener);
  }

  private Runnable await(long offset, BooleanSupplier isConfirmed, Listener listener) {
    if (isConfirmed.getAsBoolean()) {
      listener.ended(true);
      return () -> {};
    }
    long nanosMax = TimeUnit.MILLISECONDS.toNanos(settings.get(MIN_REPLICAS_SYNC_TIMEOUT));
    Wait wait = new Wait(isConfirmed, clock.nanos() + nanosMax, listener);
    waits.add(wait);
    replicas.askFor(offset);
    // Check again: the acknowledgement may have arrived before the wait was registered.
    if (isConfirmed.getAsBoolean()) {
      end(wait, true);
    }
    planCheck();
    return () -> waits.remove(wait);
  }

  /**
   * Blocks until replicas have confirmed the changes that the replies report.
   *
   * @throws UncheckedIOException if the confirmation times out or becomes impossible
   */
  public void await(PendingReplies replies) {
    CompletableFuture<Boolean> told = new CompletableFuture<>();
    await(replies, told::complete);
    if (!told.join()) {
      throw new UncheckedIOException(new IOException(PendingReplies.ERROR));
    }
  }

  /** Whether writes of events wait for replicas. In a cluster they do, whatever its keys do. */
  public boolean holdsEventWrites() {
    return settings.get(MIN_REPLICAS_SYNC) > 0 || hasFailover();
  }

  /** Whether an in-sync replica may take over by itself. */
  public boolean hasFailover() {
    return settings.get(CLUSTER_ENABLED);
  }

  /**
   * Notifies the listener when all in-sync replicas, and min-replicas-sync replicas that have an
   * event store, have acknowledged a replication offset.
   */
  public void awaitEvents(long offset, Listener listener) {
    await(
        offset,
        () ->
            inSync.getAsLong() >= offset
                && replicas.count(offset, r -> r.knowsEvents() ? r.acknowledged() : -1)
                    >= settings.get(MIN_REPLICAS_SYNC),
        listener);
  }

  /** Notifies the listener when all in-sync replicas have acknowledged a replication offset. */
  public void awaitInSync(long offset, Listener listener) {
    await(offset, () -> inSync.getAsLong() >= offset, listener);
  }

  private void end(Wait wait, boolean isConfirmed) {
    if (waits.remove(wait)) {
      wait.listener.ended(isConfirmed);
    }
  }

  /** Called when a replica acknowledges an offset, or the set of replicas that count changes. */
  public void check() {
    for (Wait wait : waits) {
      if (wait.isConfirmed.getAsBoolean()) {
        end(wait, true);
      }
    }
  }

  /** Fails all waits for replica acknowledgements, because this server is no longer the primary. */
  void refuseAll() {
    for (Wait wait : waits) {
      end(wait, false);
    }
  }

  private void planCheck() {
    if (!waits.isEmpty() && !isCheckPlanned.getAndSet(true)) {
      long millis = Math.min(CHECK_MILLIS_MAX, settings.get(MIN_REPLICAS_SYNC_TIMEOUT));
      timers.after(millis, this::endLate);
    }
  }

  private void endLate() {
    isCheckPlanned.set(false);
    check(); // a replica that was being waited for may no longer be required
    long now = clock.nanos();
    for (Wait wait : waits) {
      if (now - wait.untilNanos >= 0) {
        end(wait, false);
      }
    }
    planCheck();
  }
}
