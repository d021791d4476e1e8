package io.hydrion.execution.query;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.memory.Budget;
import io.hydrion.memory.WorkMemory;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The cursors of all modules that wait for their next read. A cursor belongs to a user and to a
 * scope, such as an index, and keeps the budget of its query. Thread-safe.
 */
public final class Cursors {
  private static final long SWEEP_MILLIS = 1000;

  /** A cursor's fixed overhead in bytes, in addition to the memory that its query has reserved. */
  private static final int CURSOR_BYTES = 2048;

  /**
   * The state of a query between two cursor reads. Only the thread that has taken the cursor for a
   * read may use it.
   */
  public interface Cursor {
    /** Whether the cursor can still be read. Checked once a second while it is idle. */
    default boolean isValid() {
      return true;
    }

    /** Called when the server gives up the idle cursor, before its budget is released. */
    default void closed() {}
  }

  /** A cursor, with the budget in which its next read runs. */
  public record Taken<C>(C cursor, Budget budget) {}

  private record Key(Object scope, long id) {}

  private record Idle(
      Key key, String user, Cursor cursor, Budget budget, long sinceMillis, long timeoutMillis) {}

  private final Clock clock;
  private final Scheduler timers;
  private final WorkMemory work;

  @GuardedBy("this")
  private final Map<Key, Idle> idle = new HashMap<>();

  @GuardedBy("this")
  private final Map<Object, Integer> countByScope = new HashMap<>();

  @GuardedBy("this")
  private boolean isSweepScheduled;

  Cursors(Clock clock, Scheduler timers, WorkMemory work) {
    this.clock = clock;
    this.timers = timers;
    this.work = work;
  }

  /**
   * Keeps a cursor until it is taken, or has been idle for too long. This must be the last step of
   * the query's task.
   *
   * @param id unique in its scope
   * @throws io.hydrion.memory.NoMemoryException when work-memory is used up
   */
  public void put(Object scope, long id, Cursor cursor, long timeoutMillis, RunningQuery query) {
    reserve(query.budget());
    query.keep();
    String user = query.session().auth().user();
    add(
        new Idle(
            new Key(scope, id),
            user,
            cursor,
            query.budget(),
            clock.monotonicMillis(),
            timeoutMillis));
  }

  /**
   * Keeps other state that outlasts a command, such as an SQL transaction. It is thread-safe, and
   * stays here while commands {@linkplain #use use} it.
   *
   * @return false if the scope has this ID already
   * @throws io.hydrion.memory.NoMemoryException when work-memory is used up
   */
  public synchronized boolean keep(
      Object scope, long id, Cursor cursor, long timeoutMillis, String user, Budget budget) {
    Key key = new Key(scope, id);
    if (idle.containsKey(key)) {
      return false;
    }
    reserve(budget);
    add(new Idle(key, user, cursor, budget, clock.monotonicMillis(), timeoutMillis));
    return true;
  }

  /** Returns what a user has left with {@link #keep}, or null. Its idle time starts over. */
  public synchronized <C extends Cursor> @Nullable C use(
      Object scope, long id, String user, Class<C> type) {
    Idle entry = find(scope, id, user);
    if (entry == null) {
      return null;
    }
    idle.put(
        entry.key,
        new Idle(
            entry.key,
            user,
            entry.cursor,
            entry.budget,
            clock.monotonicMillis(),
            entry.timeoutMillis));
    return type.cast(entry.cursor);
  }

  private static void reserve(Budget budget) {
    budget.reserve(CURSOR_BYTES);
    budget.requireReservation();
  }

  @GuardedBy("this")
  private @Nullable Idle find(Object scope, long id, String user) {
    Idle entry = idle.get(new Key(scope, id));
    return entry == null || !entry.user.equals(user) || hasTimedOut(entry) ? null : entry;
  }

  private synchronized void add(Idle entry) {
    idle.put(entry.key, entry);
    countByScope.merge(entry.key.scope, 1, Integer::sum);
    scheduleSweep();
  }

  /**
   * Removes a cursor, so that only one client reads it. The caller passes its budget to a {@link
   * QueryRunner}, or releases it.
   *
   * @return null unless the user has such a cursor in this scope
   */
  public synchronized <C extends Cursor> @Nullable Taken<C> take(
      Object scope, long id, String user, Class<C> type) {
    Idle entry = find(scope, id, user);
    if (entry == null) {
      return null;
    }
    remove(entry);
    entry.budget.release(CURSOR_BYTES);
    entry.budget.startClock();
    return new Taken<>(type.cast(entry.cursor), entry.budget);
  }

  /** Counts the idle cursors of the scopes that pass a test. */
  public synchronized long count(Predicate<Object> scope) {
    return countByScope.entrySet().stream()
        .filter(each -> scope.test(each.getKey()))
        .mapToLong(Map.Entry::getValue)
        .sum();
  }

  private long idleMillis(Idle entry) {
    return clock.monotonicMillis() - entry.sinceMillis;
  }

  private boolean hasTimedOut(Idle entry) {
    return idleMillis(entry) >= entry.timeoutMillis;
  }

  @GuardedBy("this")
  private void remove(Idle entry) {
    idle.remove(entry.key);
    countByScope.compute(entry.key.scope, (scope, n) -> n == null || n == 1 ? null : n - 1);
  }

  @GuardedBy("this")
  private void close(Idle entry) {
    remove(entry);
    entry.cursor.closed();
    entry.budget.releaseAll();
  }

  @GuardedBy("this")
  private void scheduleSweep() {
    if (!isSweepScheduled && !idle.isEmpty()) {
      isSweepScheduled = true;
      timers.after(SWEEP_MILLIS, this::sweep);
    }
  }

  /** Closes the cursors that have ended, and stalled ones whose memory others need. */
  private synchronized void sweep() {
    isSweepScheduled = false;
    for (Idle entry : List.copyOf(idle.values())) {
      if (hasTimedOut(entry) || !entry.cursor.isValid()) {
        close(entry);
      }
    }
    if (work.isShort()) {
      closeLargestStalled();
    }
    scheduleSweep();
  }

  @GuardedBy("this")
  private void closeLargestStalled() {
    List<Idle> stalled =
        idle.values().stream()
            .filter(entry -> idleMillis(entry) >= ClientMemory.STALL_MILLIS)
            .sorted(Comparator.comparingLong(entry -> -entry.budget.bytes()))
            .toList();
    long excess = stalled.stream().mapToLong(entry -> entry.budget.bytes()).sum() - work.idleMax();
    for (int i = 0; i < stalled.size() && excess > 0; i++) {
      excess -= stalled.get(i).budget.bytes();
      close(stalled.get(i));
    }
  }

  synchronized void closeAll() {
    for (Idle entry : List.copyOf(idle.values())) {
      close(entry);
    }
  }
}
