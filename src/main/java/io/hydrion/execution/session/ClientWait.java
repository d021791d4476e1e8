package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.util.Bytes;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One wait of a client, from {@link Session#suspend} until its only end. The client's later
 * commands stay in its connection meanwhile. Whoever ends a wait holds this handle, and not just
 * the session, so that a late wake-up cannot end a later wait. Thread-safe.
 */
public final class ClientWait {
  /** The cancellation of a wait that holds nothing, or whose work cannot be stopped. */
  public static final Runnable NOTHING_TO_CANCEL = () -> {};

  /** How long the queries of a client that has closed its sending side go on. */
  private static final long HALF_CLOSED_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** What becomes of a waiting command when its client leaves. */
  private enum Fate {
    /** Redis would have run it at once. So it completes, and the commands behind it run too. */
    FINISH,
    /** It is cancelled and replies with an error. The commands behind it still run. */
    STOP,
    /** It is cancelled without a reply, and the commands behind it never run. */
    DROP
  }

  /**
   * What a client waits for. This is the one table of what a departure means, for all ports. Only
   * {@link Departure#CLOSE} overrides it, and cancels any wait.
   */
  public enum Reason {
    /** The end of CLIENT PAUSE, or of a pause for a failover or a shutdown. */
    PAUSE(true, Fate.DROP),
    /** The back-off after failed logins. */
    LOGIN_DELAY(true, Fate.DROP),
    /** A new primary, during an outage. */
    FAILOVER(true, Fate.DROP),
    /** The lock of a shard. */
    LOCK(true, Fate.FINISH),
    /** Values from the disk tier. */
    DISK(true, Fate.FINISH),
    /** A slot's handover, a new lease, or the client's earlier commands on other nodes. */
    CLUSTER(true, Fate.FINISH),
    /** A key, a signal or a timeout, as in BLPOP; on this node or on another one. */
    BLOCKED(false, Fate.DROP),
    /** Another thread, which computes a reply and changes nothing. */
    QUERY(false, Fate.STOP),
    /** Another thread, which runs the command. */
    OFFLOADED(false, Fate.FINISH),
    /** Another node, which is told of a departure and applies this table to the command. */
    FORWARDED(false, Fate.FINISH);

    private final boolean repeatsCommand;
    private final Fate fate;

    Reason(boolean repeatsCommand, Fate fate) {
      this.repeatsCommand = repeatsCommand;
      this.fate = fate;
    }
  }

  private final Session session;
  private final boolean repeatsCommand;
  private final AtomicBoolean hasEnded = new AtomicBoolean();
  private volatile Reason reason;
  private volatile boolean wasDropped;

  /** Null once it has been run. */
  @GuardedBy("this")
  private @Nullable Runnable cancel;

  @GuardedBy("this")
  private boolean hasBegun;

  ClientWait(Session session, Reason reason, Runnable cancel) {
    this.session = session;
    this.reason = reason;
    this.cancel = cancel;
    repeatsCommand = reason.repeatsCommand;
  }

  public Reason reason() {
    return reason;
  }

  /**
   * Whether the command has not run, and stays in its connection to be checked and run again.
   * Otherwise, whoever ends the wait supplies the reply.
   */
  public boolean repeatsCommand() {
    return repeatsCommand;
  }

  /** Whether a departure ends this wait, so that its port must keep looking out for one. */
  public boolean endsOnDeparture() {
    return reason.fate == Fate.DROP;
  }

  /** Whether a departure has cancelled the command and those behind it. */
  public boolean wasDropped() {
    return wasDropped;
  }

  /**
   * Lets departures take effect, including an earlier one. Call this once the wait is registered
   * with whatever will end it, since a cancellation before that would have nothing to undo.
   */
  public void begin() {
    synchronized (this) {
      hasBegun = true;
    }
    applyDeparture();
  }

  /**
   * Records that a command which has left its connection waits for something else.
   *
   * @param nextCancel as in {@link Session#suspend}
   * @return a task that restores the earlier reason and cancellation
   */
  public Runnable continueAs(Reason next, Runnable nextCancel) {
    assert !repeatsCommand;
    Reason earlier;
    Runnable earlierCancel;
    synchronized (this) {
      earlier = reason;
      earlierCancel = cancel == null ? NOTHING_TO_CANCEL : cancel;
      reason = next;
      cancel = nextCancel;
    }
    if (next.fate == Fate.DROP && earlier.fate != Fate.DROP) {
      session.output().watchForDeparture();
    }
    applyDeparture();
    return () -> continueAs(earlier, earlierCancel);
  }

  void applyDeparture() {
    Departure how = session.departure();
    Runnable task;
    Fate fate;
    synchronized (this) {
      task = cancel;
      fate = how == Departure.CLOSE ? Fate.DROP : reason.fate;
      if (how == null || task == null || fate == Fate.FINISH || !hasBegun || hasEnded.get()) {
        return;
      } else if (fate == Fate.STOP && how == Departure.END_OF_INPUT) {
        session.output().schedule(() -> session.leave(Departure.DISCONNECT), HALF_CLOSED_NANOS);
        return;
      }
      cancel = null;
    }
    if (fate == Fate.DROP) {
      wasDropped = true;
      session.dropCommands();
    }
    task.run();
    if (repeatsCommand) {
      resume();
    }
  }

  /** Sends replies, taking ownership of their bytes, unless the wait has ended. */
  public void reply(OwnedBytes replies, ReplyBarrier barrier) {
    if (!hasEnded.get()) {
      send(replies, barrier);
    }
  }

  private void send(OwnedBytes replies, ReplyBarrier barrier) {
    if (session.replies().takesReplies() && replies.length() > 0) {
      session.output().reply(replies, barrier);
    }
  }

  /** Ends the wait with a reply, taking ownership of its bytes. Only the first end counts. */
  public void finish(OwnedBytes reply, ReplyBarrier barrier) {
    try {
      if (hasEnded.compareAndSet(false, true)) {
        send(reply, barrier);
        session.output().resume();
      }
    } catch (RejectedExecutionException e) {
      // The client's event loop has shut down.
    }
  }

  /** Ends the wait with a reply that depends on no data of this server. */
  public void finish(OwnedBytes reply) {
    finish(reply, ReplyBarrier.NONE);
  }

  /** Ends the wait without a further reply. */
  public void resume() {
    finish(OwnedBytes.wrap(Bytes.EMPTY));
  }
}
