package io.hydrion.module.event.group;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.GroupLog;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The consumer group with one number, if there is one: its state, its log and its blocked
 * consumers. A destroyed group's number is used again. Thread-safe.
 */
final class EventGroup {
  /** An operation under the group's lock. The state is null if no group has this number. */
  @FunctionalInterface
  interface Action<T> {
    T run(@Nullable GroupState state) throws IOException;
  }

  private final EventStore store;
  private final int number;
  private final AtomicLong totalBytes;
  private final Set<Runnable> waiters = ConcurrentHashMap.newKeySet();
  private volatile long dueMillis = Long.MAX_VALUE;

  /**
   * Guards the fields below. It is held while events are read, but not while records are written.
   */
  private final ReentrantLock lock = new ReentrantLock();

  private GroupLog log;
  private @Nullable GroupState state;
  private long bytes;

  /**
   * @param totalBytes the memory of all groups, to which this one adds its own
   */
  EventGroup(EventStore store, int number, AtomicLong totalBytes) {
    this.store = store;
    this.number = number;
    this.totalBytes = totalBytes;
    log = new GroupLog(store, number);
  }

  /** Runs an action, and waits until no crash or failover can undo what it saw and saved. */
  <T> T confirmed(Action<T> action) throws IOException {
    record Outcome<T>(T value, Runnable confirmation) {}
    Outcome<T> outcome = locked(current -> new Outcome<>(action.run(current), log.confirmation()));
    outcome.confirmation.run();
    return outcome.value;
  }

  /** Runs an action. First reloads the state if a write has failed, or a primary has changed it. */
  <T> T locked(Action<T> action) throws IOException {
    lock.lock();
    try {
      if (!log.isCurrent()) {
        GroupLog loaded = new GroupLog(store, number);
        state = GroupRecord.read(loaded.load());
        log = loaded;
        wake();
      }
      return action.run(state);
    } finally {
      PendingEvent next = state == null ? null : state.nextDue();
      dueMillis = next == null ? Long.MAX_VALUE : next.lease().dueMillis();
      long before = bytes;
      bytes = state == null ? 0 : state.bytes();
      totalBytes.addAndGet(bytes - before);
      lock.unlock();
    }
  }

  /** Creates a group with this number; returns false if there is one. */
  boolean create(GroupState created) throws IOException {
    return confirmed(
        existing -> {
          if (existing == null) {
            log.write(created.save(true), true, false);
            state = created;
          }
          return existing == null;
        });
  }

  // ---- for actions

  void requireWritable() {
    log.requireWritable();
  }

  void destroy() {
    log.write(Bytes.EMPTY, true, true);
    state = null;
    wake();
  }

  /** Submits the changes to the state, if there are any. */
  void save(boolean mayUseReserve) {
    if (state != null && state.needsSaving()) {
      boolean isBase = log.needsBase();
      log.write(state.save(isBase), isBase, mayUseReserve);
    }
  }

  /** Returns a future that new events or {@link #wake} will complete. */
  CompletableFuture<Void> newSignal(Selection events) {
    CompletableFuture<Void> signal = StoreReads.whenAppended(store, events);
    Runnable waiter = () -> signal.complete(null);
    waiters.add(waiter);
    signal.whenComplete((result, failure) -> waiters.remove(waiter));
    return signal;
  }

  // ---- without the lock

  /** Makes the blocked consumers read again. */
  void wake() {
    waiters.forEach(Runnable::run);
  }

  void wakeIfDue(long nowMillis) {
    if (dueMillis <= nowMillis) {
      wake();
    }
  }
}
