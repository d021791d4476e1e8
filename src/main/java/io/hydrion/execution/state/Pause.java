package io.hydrion.execution.state;

import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** CLIENT PAUSE: postpones commands until a given time. Thread-safe. */
public final class Pause {
  /** Which commands are postponed. */
  public enum Mode {
    OFF,
    WRITES,
    ALL
  }

  /**
   * The longest interval between checks for the end of a pause, since the wall clock may be
   * adjusted.
   */
  private static final long TIMER_STEP_MILLIS = 100;

  private final Clock clock;
  private final Scheduler timers;
  private final ServerFlags serverFlags;
  private final Set<Session> postponed = new LinkedHashSet<>();
  private volatile Mode mode = Mode.OFF;
  private volatile long untilMillis;
  private @Nullable Future<?> timer;
  private boolean closed;

  /** How many calls of {@link #holdWrites} have not been ended. */
  private volatile int holds;

  public Pause(Clock clock, Scheduler timers, ServerFlags serverFlags) {
    this.clock = clock;
    this.timers = timers;
    this.serverFlags = serverFlags;
  }

  public Mode mode() {
    Mode current = mode;
    return current == Mode.OFF && holds > 0 ? Mode.WRITES : current;
  }

  /** Begins a pause, or extends the current one and makes it stricter. */
  public synchronized void begin(Mode wanted, long until) {
    untilMillis = mode == Mode.OFF ? until : Math.max(untilMillis, until);
    mode = mode == Mode.ALL ? Mode.ALL : wanted;
    serverFlags.restrict(ServerFlags.PAUSED, true);
    schedule();
  }

  /** Postpones writes until {@link #releaseWrites}; CLIENT UNPAUSE does not end this. */
  public synchronized void holdWrites() {
    holds++;
    serverFlags.restrict(ServerFlags.PAUSED, true);
  }

  /** Ends one call of {@link #holdWrites}. */
  public synchronized void releaseWrites() {
    assert holds > 0;
    holds--;
    if (mode == Mode.OFF) {
      end();
    }
  }

  private void schedule() {
    if (timer != null) {
      timer.cancel(false);
    }
    long left = Math.max(1, untilMillis - clock.millis());
    timer = timers.after(Math.min(left, TIMER_STEP_MILLIS), this::endWhenDue);
  }

  private synchronized void endWhenDue() {
    if (mode == Mode.OFF) {
      return;
    }
    if (clock.millis() >= untilMillis) {
      end();
    } else {
      schedule();
    }
  }

  /** Ends the pause and resumes the postponed clients. */
  public synchronized void end() {
    mode = Mode.OFF;
    untilMillis = 0;
    serverFlags.restrict(ServerFlags.PAUSED, holds > 0);
    if (timer != null) {
      timer.cancel(false);
      timer = null;
    }
    for (Session session : postponed) {
      session.output().resume();
    }
    postponed.clear();
    notifyAll();
  }

  /**
   * Ends the pause for CLIENT UNPAUSE. Redis runs the postponed commands before the caller's next
   * one; here they run on their own threads, so the caller has to wait.
   *
   * @return completes when the thread of each postponed client has resumed it
   */
  public synchronized CompletableFuture<Void> unpause() {
    List<Session> resumed = List.copyOf(postponed);
    end();
    return CompletableFuture.allOf(
        resumed.stream()
            .map(session -> CompletableFuture.runAsync(() -> {}, session.output()::execute))
            .toArray(CompletableFuture<?>[]::new));
  }

  /**
   * Whether a command with these flags is postponed; if so, the client is resumed when it may run.
   */
  public boolean postpones(Session session, int flags) {
    if (mode() == Mode.OFF) {
      return false;
    }
    synchronized (this) {
      boolean isHeldBack = holdsBack(flags);
      if (isHeldBack) {
        postponed.add(session);
      }
      return isHeldBack;
    }
  }

  /** Postpones a client's command until {@link #tryAgain}, independently of CLIENT PAUSE. */
  public synchronized void postpone(Session session) {
    session.setHalt(Session.Halt.POSTPONED);
    postponed.add(session);
  }

  /** Lets all postponed clients try again. */
  public synchronized void tryAgain() {
    List<Session> all = List.copyOf(postponed);
    postponed.clear();
    all.forEach(session -> session.output().resume());
  }

  /** Whether the current pause postpones commands that have these flags. */
  public synchronized boolean holdsBack(int flags) {
    if (mode != Mode.OFF && clock.millis() >= untilMillis) {
      end();
    }
    return mode == Mode.ALL
        || (mode() == Mode.WRITES
            && (flags & (CommandFlags.WRITE | CommandFlags.MAY_REPLICATE)) != 0);
  }

  /**
   * Removes a client from the set of postponed clients. Returns false if it was not postponed, or
   * has already been resumed.
   */
  public synchronized boolean forget(Session session) {
    return postponed.remove(session);
  }

  /**
   * Blocks until writes are allowed. Must not be called on a shared thread such as an event loop.
   *
   * @throws IllegalStateException when the server has been closed
   */
  public synchronized void awaitWrites() {
    boolean isInterrupted = false;
    while (mode() != Mode.OFF && !closed) {
      try {
        wait();
      } catch (InterruptedException e) {
        isInterrupted = true;
      }
    }
    if (isInterrupted) {
      Thread.currentThread().interrupt();
    }
    if (closed) {
      throw new IllegalStateException("the server has been closed");
    }
  }

  /** Ends all waits because the server has been closed. */
  public synchronized void close() {
    closed = true;
    notifyAll();
  }

  /** How many clients are postponed. */
  public synchronized int postponedCount() {
    return postponed.size();
  }
}
