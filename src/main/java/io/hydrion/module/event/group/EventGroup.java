package io.hydrion.module.event.group;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.GroupLog;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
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
  private final GroupMemory memory;
  private final Set<Runnable> waiters = ConcurrentHashMap.newKeySet();
  private volatile long dueMillis = Long.MAX_VALUE;
  private volatile long bytes;

  /** Whether a consumer may be blocked only because the group was at its limit on memory. */
  private final AtomicBoolean wasThrottled = new AtomicBoolean();

  /** Why the records cannot be loaded, or null. The state is then null, or has only settings. */
  private volatile @Nullable IOException damage;

  /**
   * Guards the fields below. It is held while events are read, but not while records are written.
   */
  private final ReentrantLock lock = new ReentrantLock();

  private GroupLog log;
  private @Nullable GroupState state;

  EventGroup(EventStore store, int number, GroupMemory memory) {
    this.store = store;
    this.number = number;
    this.memory = memory;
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
        load(loaded);
        log = loaded;
        wake();
      }
      return action.run(state);
    } finally {
      PendingEvent next = state == null ? null : state.nextDue();
      dueMillis = next == null ? Long.MAX_VALUE : next.lease().dueMillis();
      long before = bytes;
      bytes = state == null ? 0 : state.bytes();
      memory.changed(before, bytes);
      lock.unlock();
    }
  }

  private void load(GroupLog from) throws IOException {
    try {
      state = GroupRecord.read(from.load());
      damage = null;
    } catch (IOException e) {
      requireDamage(e);
      state = loadSettings(from);
      damage = e;
    }
  }

  /** Returns an empty group with the settings of a damaged one; null if they are damaged too. */
  private static @Nullable GroupState loadSettings(GroupLog from) throws IOException {
    try {
      GroupState base = GroupRecord.read(from.readBase());
      return base == null ? null : new GroupState(base.settings);
    } catch (IOException e) {
      requireDamage(e);
      return null;
    }
  }

  /** Rethrows a failure that may be gone at the next attempt. */
  private static void requireDamage(IOException failure) throws IOException {
    if (!DiskHealth.isDamage(failure) && !(failure instanceof GroupRecord.InvalidException)) {
      throw failure;
    }
  }

  /** Creates a group with this number; returns false if there is one. */
  boolean create(GroupState created) throws IOException {
    return confirmed(
        existing -> {
          boolean isFree = existing == null && damage == null;
          if (isFree) {
            replace(created);
          }
          return isFree;
        });
  }

  // ---- for actions

  void requireWritable() {
    log.requireWritable();
  }

  /** Returns the group's limit on memory, in bytes. */
  long bytesMax() {
    long limit = memory.limit(bytes);
    if (bytes >= limit) {
      wasThrottled.set(true);
    }
    return limit;
  }

  /** Makes a state the group's, and submits all of it. */
  void replace(GroupState whole) {
    log.write(whole.save(true), true, false);
    state = whole;
    wake();
  }

  /** Submits all of the current state, which frees the earlier records, even on a full disk. */
  void compact(GroupState current) {
    log.write(current.save(true), true, true);
  }

  void destroy() {
    log.write(Bytes.EMPTY, true, true);
    state = null;
    damage = null;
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

  /** Wakes the consumers if a timeout or delay has ended, or the group has memory again. */
  void wakeIfDue(long nowMillis) {
    if (dueMillis <= nowMillis || (!isThrottled() && wasThrottled.getAndSet(false))) {
      wake();
    }
  }

  boolean isThrottled() {
    long own = bytes;
    return own > 0 && own >= memory.limit(own);
  }

  boolean isDamaged() {
    return damage != null;
  }

  void requireIntact() throws IOException {
    IOException why = damage;
    if (why != null) {
      throw new IOException(
          "A consumer group is damaged: %s. %s".formatted(why.getMessage(), DiskHealth.REMEDY),
          why);
    }
  }
}
