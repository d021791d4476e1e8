package io.hydrion.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The tickets of the waiters that have reserved a lock, and the younger waiters that let them go
 * first. A lower ticket is older. Thread-safe.
 */
final class Reservations {
  @GuardedBy("this")
  private final NavigableSet<Long> tickets = new TreeSet<>();

  @GuardedBy("this")
  private final NavigableMap<Long, Runnable> yielding = new TreeMap<>();

  private volatile long oldest = Long.MAX_VALUE;

  /** Whether a waiter older than this ticket has a reservation. */
  boolean precede(long ticket) {
    return oldest < ticket;
  }

  synchronized void add(long ticket) {
    tickets.add(ticket);
    oldest = tickets.first();
  }

  /** Ends a reservation, and returns the callbacks of those whose turn has come, oldest first. */
  synchronized List<Runnable> remove(long ticket) {
    tickets.remove(ticket);
    oldest = tickets.isEmpty() ? Long.MAX_VALUE : tickets.first();
    return takeUpTo(oldest);
  }

  /** Keeps a callback until no older waiter has a reservation. Returns false if that is so now. */
  synchronized boolean awaitTurn(long ticket, Runnable callback) {
    if (precede(ticket)) {
      yielding.put(ticket, callback);
    }
    return precede(ticket);
  }

  synchronized void cancel(long ticket) {
    yielding.remove(ticket);
  }

  /** Removes the callbacks up to a ticket, inclusive, and returns them oldest first. */
  synchronized List<Runnable> takeUpTo(long ticket) {
    Map<Long, Runnable> due = yielding.headMap(ticket, true);
    List<Runnable> callbacks = List.copyOf(due.values());
    due.clear();
    return callbacks;
  }
}
