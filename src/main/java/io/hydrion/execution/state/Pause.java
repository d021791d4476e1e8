package io.hydrion.execution.state;

import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.Scheduler;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.time.Clock;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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

  /** The postponed clients, each with the task that makes it try again. */
  private final Map<Session, Runnable> postponed = new LinkedHashMap<>();

  private volatile long round;
  private volatile Mode mode = Mode.OFF;
  private volatile long untilMillis;
  private @Nullable Future<?> timer;
  private boolean closed;

  /** How many calls of {@link #holdWrites} have not been ended. */
  private volatile int holds;

  private volatile Runnable awaitModuleWrites = () -> {};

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

  /** Sets the task that implements {@link #awaitModuleWrites}. */
  public void setAwaitModuleWrites(Runnable task) {
    awaitModuleWrites = task;
  }

  /**
   * Waits until the admitted writes that hold no shard lock, such as event appends, are in the
   * replication stream. Call this after writes have been stopped.
   */
  public void awaitModuleWrites() {
    awaitModuleWrites.run();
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
    endIfDue();
    if (mode != Mode.OFF) {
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
    tryAgain();
  }

  /**
   * Ends the pause for CLIENT UNPAUSE. Redis runs the postponed commands before the caller's next
   * one; here they run on their own threads, so the caller has to wait.
   *
   * @return completes when the thread of each postponed client has resumed it
   */
  public synchronized CompletableFuture<Void> unpause() {
    List<Session> resumed = List.copyOf(postponed.keySet());
    end();
    return CompletableFuture.allOf(
        resumed.stream()
            .map(session -> CompletableFuture.runAsync(() -> {}, session.output()::execute))
            .toArray(CompletableFuture<?>[]::new));
  }

  /**
   * Counts how often postponed commands have been told to try again. Read it before finding that a
   * command must wait, so that the wake-up cannot be missed.
   */
  public long round() {
    return round;
  }

  /**
   * Runs a task when a client's command should try again, which is at once if the {@link #round} is
   * over. The task must not block.
   */
  public synchronized void postpone(Session session, long inRound, Runnable retry) {
    if (closed) {
      session.output().close(true);
    } else if (inRound == round) {
      postponed.put(session, retry);
    } else {
      retry.run();
    }
  }

  /** Lets all postponed commands try again, for example after the handover of a slot. */
  public synchronized void tryAgain() {
    round++;
    List<Runnable> all = List.copyOf(postponed.values());
    postponed.clear();
    all.forEach(Runnable::run);
    notifyAll();
  }

  /** Whether the current pause postpones commands that have these flags. */
  public boolean holdsBack(int flags) {
    if (mode != Mode.OFF) {
      endIfDue();
    }
    Mode current = mode();
    return current == Mode.ALL || (current == Mode.WRITES && (flags & CommandFlags.CHANGES) != 0);
  }

  private synchronized void endIfDue() {
    if (mode != Mode.OFF && clock.millis() >= untilMillis) {
      end();
    }
  }

  /** Forgets a client that has disconnected. */
  public synchronized void forget(Session session) {
    postponed.remove(session);
  }

  /**
   * Blocks until a {@link #round} is over. Interrupts do not end the wait. Must not be called on a
   * shared thread such as an event loop.
   *
   * @throws IllegalStateException when the server has been closed
   */
  public synchronized void awaitNextRound(long inRound) {
    Uninterruptibles.run(
        () -> {
          while (round == inRound && !closed) {
            wait();
          }
        });
    if (closed) {
      throw new IllegalStateException("the server has been closed");
    }
  }

  /**
   * Ends all waits, also future ones, because the server has stopped. Clients whose commands are
   * postponed are disconnected.
   */
  public synchronized void close() {
    closed = true;
    List<Session> all = List.copyOf(postponed.keySet());
    postponed.clear();
    all.forEach(session -> session.output().close(true));
    notifyAll();
  }

  /** How many clients are postponed. */
  public synchronized int postponedCount() {
    return postponed.size();
  }
}
