package io.hydrion.persistence.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The waiters for positions of a log; thread-safe. Their number is bounded, since each connection
 * waits at most once.
 *
 * <p>They are notified in order of arrival, which is nearly that of their positions: a waiter may
 * have to wait for a slightly later position of another thread. So each pass touches only the
 * waiters that it notifies.
 */
final class LogWaiters {
  private record Registration(long position, LogWaiter waiter) {}

  @GuardedBy("this")
  private final ArrayDeque<Registration> forWriting = new ArrayDeque<>();

  @GuardedBy("this")
  private final ArrayDeque<Registration> forSync = new ArrayDeque<>();

  synchronized void add(long position, boolean isForSync, LogWaiter waiter) {
    (isForSync ? forSync : forWriting).add(new Registration(position, waiter));
  }

  /** Notifies the waiters whose position has been reached, and all of them after a failure. */
  void complete(long written, long synced, @Nullable LogFailure why) {
    for (Registration w :
        take(why == null ? written : Long.MAX_VALUE, why == null ? synced : Long.MAX_VALUE)) {
      if (why == null) {
        w.waiter.reached(w.position);
      } else {
        w.waiter.failed(w.position, why);
      }
    }
  }

  private synchronized List<Registration> take(long written, long synced) {
    if (forWriting.isEmpty() && forSync.isEmpty()) {
      return List.of();
    }
    List<Registration> ready = new ArrayList<>();
    move(forWriting, written, ready);
    move(forSync, synced, ready);
    return ready;
  }

  private static void move(ArrayDeque<Registration> from, long upTo, List<Registration> to) {
    for (Registration w = from.peek(); w != null && w.position <= upTo; w = from.peek()) {
      to.add(from.remove());
    }
  }
}
