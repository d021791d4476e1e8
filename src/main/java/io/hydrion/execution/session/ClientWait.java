package io.hydrion.execution.session;

import io.hydrion.memory.OwnedBytes;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One wait of a client, from {@link Session#suspend} until {@link #resume}. The client's later
 * commands stay in its connection meanwhile. Thread-safe.
 */
public final class ClientWait {
  /** What a client waits for. */
  public enum Reason {
    /** The end of CLIENT PAUSE, or of a pause for a failover or a shutdown. */
    PAUSE(true, false),
    /** The back-off after failed logins. */
    LOGIN_DELAY(true, false),
    /** The lock of a shard. */
    LOCK(true, true),
    /** Values from the disk tier. */
    DISK(true, true),
    /** A slot's handover, a failover, or the client's earlier commands on other nodes. */
    CLUSTER(true, true),
    /** A key, a signal or a timeout, as in BLPOP; on this node or on another one. */
    BLOCKED(false, false),
    /** Another thread or node, which runs the command. */
    OFFLOADED(false, true);

    private final boolean repeatsCommand;
    private final boolean isInternal;

    Reason(boolean repeatsCommand, boolean isInternal) {
      this.repeatsCommand = repeatsCommand;
      this.isInternal = isInternal;
    }
  }

  private final Session session;
  private final boolean repeatsCommand;
  private final AtomicBoolean hasEnded = new AtomicBoolean();
  private volatile Reason reason;
  private volatile @Nullable Runnable onCancel;

  ClientWait(Session session, Reason reason) {
    this.session = session;
    this.reason = reason;
    repeatsCommand = reason.repeatsCommand;
  }

  public Reason reason() {
    return reason;
  }

  /** Records that a command which has left its connection now waits for something else. */
  public void setReason(Reason value) {
    assert !repeatsCommand;
    reason = value;
  }

  /**
   * Whether the command has not run, and stays in its connection to be checked and run again.
   * Otherwise, whoever ends the wait supplies the reply.
   */
  public boolean repeatsCommand() {
    return repeatsCommand;
  }

  /**
   * Whether the wait is due to how this server works. Redis would have run the command at once, so
   * it and those behind it still run if the client stops sending or disconnects.
   */
  public boolean isInternal() {
    return reason.isInternal;
  }

  /** Sets what releases the waiting command if its client is closed. It must not block. */
  public void onCancel(Runnable task) {
    onCancel = task;
  }

  void cancel() {
    Runnable task = onCancel;
    if (task != null) {
      task.run();
    }
  }

  /** Sends replies, taking ownership of their bytes, and lets the client wait for more. */
  public void reply(OwnedBytes replies, ReplyBarrier barrier) {
    if (session.replies().takesReplies() && replies.length() > 0) {
      session.output().reply(replies, barrier);
    }
  }

  /** Sends the reply, taking ownership of its bytes, and ends the wait. */
  public void finish(OwnedBytes reply, ReplyBarrier barrier) {
    reply(reply, barrier);
    resume();
  }

  /** Ends the wait with a reply that depends on no data of this server. */
  public void finish(OwnedBytes reply) {
    finish(reply, ReplyBarrier.NONE);
  }

  /** Ends the wait. Only the first call counts, so a late wake-up cannot end a later wait. */
  public void resume() {
    try {
      if (hasEnded.compareAndSet(false, true)) {
        session.output().resume();
      }
    } catch (RejectedExecutionException e) {
      // The client's event loop has shut down.
    }
  }
}
