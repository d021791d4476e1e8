package io.hydrion.replication;

import io.hydrion.execution.state.Pause;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands this primary's role over to a replica that has all changes, and becomes the replica's
 * replica. Writes are postponed meanwhile. Thread-safe.
 */
public final class Failover {
  /*
   * The monitor of Replication guards the role. It is held while the state and the role change
   * together, and is taken before this object's. The link's thread takes only this object's,
   * because a change of role waits for that thread.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Failover.class);
  private static final long WAIT_NANOS = 1_000_000;

  /** The stage of a failover. */
  public enum State {
    NONE("no-failover"),
    WAITING("waiting-for-sync"),
    HANDING_OVER("failover-in-progress"),

    /** The target has been told to take over, and only its answer shows whether it has. */
    REQUESTED("failover-in-progress");

    private final String text;

    State(String text) {
      this.text = text;
    }

    /** The name shown by INFO. */
    public String text() {
      return text;
    }
  }

  private final Replication replication;
  private final Replicas replicas;
  private final Pause pause;
  private final Clock clock;
  private volatile State state = State.NONE;

  /** The thread of the latest failover. */
  private volatile @Nullable Thread latest;

  Failover(Replication replication, Replicas replicas, Pause pause, Clock clock) {
    this.replication = replication;
    this.replicas = replicas;
    this.pause = pause;
    this.clock = clock;
  }

  public State state() {
    return state;
  }

  /**
   * Starts the failover on its own thread.
   *
   * @param target null: the first replica that has all changes
   * @param timeoutMillis the time after which it is aborted or forced; 0: never
   * @param isForced whether the target takes over after the timeout, even if it lacks changes
   * @return false when another one is under way
   */
  public synchronized boolean begin(
      @Nullable Replica target, long timeoutMillis, boolean isForced) {
    if (state != State.NONE) {
      return false;
    }
    state = State.WAITING;
    pause.holdWrites();
    Thread thread = new Thread(() -> run(target, timeoutMillis, isForced), "hydrion-failover");
    thread.setDaemon(true);
    latest = thread;
    thread.start();
    return true;
  }

  /**
   * Aborts the failover, unless the target may already have taken over. This server stays or
   * becomes a primary.
   *
   * @return the error reply; null on success
   */
  public @Nullable String abort() {
    return switch (abort("Failover manually aborted", false)) {
      case NONE -> "ERR No failover in progress.";
      case REQUESTED -> "ERR FAILOVER cannot be aborted: the target may already have taken over.";
      case WAITING, HANDING_OVER -> null;
    };
  }

  /**
   * Aborts the failover, and returns the state that it was in.
   *
   * @param hasFailed whether to abort it even in the state {@link State#REQUESTED}
   */
  private State abort(String reason, boolean hasFailed) {
    synchronized (replication) {
      State before;
      synchronized (this) {
        before = state;
        if (before == State.NONE || (before == State.REQUESTED && !hasFailed)) {
          return before;
        }
        state = State.NONE;
      }
      if (before != State.WAITING) {
        replication.lead();
      }
      LOG.warn(reason);
      pause.releaseWrites();
      return before;
    }
  }

  private void run(@Nullable Replica target, long timeoutMillis, boolean isForced) {
    try {
      Replica next = await(target, timeoutMillis, isForced);
      synchronized (replication) {
        synchronized (this) {
          if (!isWaiting()) {
            return; // the failover was aborted
          }
          state = next == null ? State.NONE : State.HANDING_OVER;
        }
        if (next == null) {
          LOG.warn("Failover has timed out");
          pause.releaseWrites();
          return;
        }
        LOG.info("Failover target is {}:{}", next.address(), next.port());
        replication.failOverTo(next.address(), next.port());
      }
    } catch (RuntimeException | Error e) {
      LOG.error("Failover has failed", e);
      abort("Failover aborted", true);
    }
  }

  /** Waits for a replica that has all changes; null when there is none in time. */
  private @Nullable Replica await(@Nullable Replica target, long timeoutMillis, boolean isForced) {
    long began = clock.millis();
    replication.context().keyspace().awaitRunningCommands();
    pause.awaitModuleWrites();
    replicas.askAll();
    long asked = replication.history().offset();
    while (isWaiting()) {
      long offset = Math.max(asked, replication.history().changedOffset());
      Optional<Replica> ready =
          replicas.connected().stream()
              .filter(r -> r.isOnline() && (target == null || r == target))
              .filter(r -> r.acknowledged() >= offset)
              .findFirst();
      if (ready.isPresent()) {
        return ready.get();
      }
      if (timeoutMillis > 0 && clock.millis() - began >= timeoutMillis) {
        if (isForced && target != null) {
          LOG.info(
              "FAILOVER to {}:{} time out exceeded, failing over.",
              target.address(),
              target.port());
        }
        return isForced ? target : null;
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
    return null;
  }

  /**
   * Returns whether this thread's failover is still waiting for a replica to catch up. After an
   * abort, another thread may have started a new failover.
   */
  private synchronized boolean isWaiting() {
    return state == State.WAITING && Thread.currentThread().equals(latest);
  }

  /**
   * Called just before the target is told to take over.
   *
   * @throws IOException if the failover has been aborted, so that the target must not be told
   */
  synchronized void beginRequest() throws IOException {
    if (state != State.HANDING_OVER) {
      throw new IOException("the failover has been aborted");
    }
    state = State.REQUESTED;
  }

  /** Called when the replica has taken over, or has refused to. */
  synchronized void ended(boolean worked) {
    if (state == State.NONE) {
      return;
    }
    if (worked) {
      state = State.NONE;
      pause.releaseWrites();
    } else { // abort on another thread, because aborting waits for the calling thread to end
      new Thread(() -> abort("Failover target rejected psync request", true), "hydrion-failover")
          .start();
    }
  }
}
