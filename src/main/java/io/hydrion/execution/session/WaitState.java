package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * What a client waits for: a key or timeout, a shard, another thread, or the disk tier. Part of a
 * {@link Session}.
 */
public final class WaitState {
  private volatile @Nullable BlockedClient waiter;

  /**
   * The thread doing background work that the client waits for, such as MIGRATE's exchange with
   * another server.
   */
  private volatile @Nullable Thread backgroundThread;

  /** Whether the current command has already waited for the disk tier. */
  public boolean hasWaitedForDisk;

  private final Session session;
  private volatile @Nullable LockWaiter lockWaiter;
  private volatile boolean isDeferred;

  /** The number of threads, other than the client's own, that are running a command for it. */
  @GuardedBy("this")
  private int borrowers;

  @GuardedBy("this")
  private @Nullable Runnable cleanup;

  WaitState(Session session) {
    this.session = session;
  }

  /** What a blocked client waits for; null when it is not blocked. */
  public @Nullable BlockedClient waiter() {
    return waiter;
  }

  /** The thread that does background work for the client; null: none. */
  public @Nullable Thread backgroundThread() {
    return backgroundThread;
  }

  public void setWaiter(@Nullable BlockedClient value) {
    waiter = value;
  }

  public boolean isBlocked() {
    return waiter != null;
  }

  /** Whether the client's next command is postponed until the disk tier is ready. */
  public boolean awaitsDisk() {
    return hasWaitedForDisk && session.halt() == Session.Halt.POSTPONED;
  }

  /** Whether the client waits for background work. */
  public boolean isServedInBackground() {
    return backgroundThread != null;
  }

  public void setBackgroundThread(@Nullable Thread value) {
    backgroundThread = value;
  }

  // ---- waiting for a shard

  /**
   * Postpones the client's next command, which has missed a lock, and resumes the client when the
   * command should be tried again. {@link #endLockWait} must follow after the retry.
   */
  public void awaitLock(ShardBusyException miss) {
    LockWaiter current = lockWaiter;
    if (current == null) {
      current = new LockWaiter();
      lockWaiter = current;
      session.restrict(Session.AWAITED_LOCK, true);
    }
    isDeferred = true;
    session.setHalt(Session.Halt.POSTPONED);
    current.whenFree(miss, this::resumeClient);
  }

  /** Whether the client's next command is postponed until a lock is free. */
  public boolean awaitsLock() {
    return isDeferred && session.halt() == Session.Halt.POSTPONED;
  }

  private void resumeClient() {
    try {
      session.output().resume();
    } catch (RejectedExecutionException e) {
      // The client's event loop has shut down.
    }
  }

  /** Gives up the reservations that the client's command made while it waited for shards. */
  public void endLockWait() {
    LockWaiter current = lockWaiter;
    if (current != null) {
      lockWaiter = null;
      session.restrict(Session.AWAITED_LOCK, false);
      current.close();
    }
  }

  /**
   * Whether a command is only waiting for a shard or a thread. Redis would have run it at once, so
   * it must still run if the client disconnects.
   */
  public boolean isDeferred() {
    return isDeferred && !session.isClosing();
  }

  /** Marks the client's command as {@linkplain #isDeferred deferred}, until the client resumes. */
  public void setDeferred() {
    isDeferred = true;
  }

  void resume() {
    isDeferred = false;
  }

  // ---- ownership

  /**
   * Makes another thread the owner of the session, until it calls {@link #giveBack}. Called by the
   * client's own thread, or by the thread that ends its wait.
   */
  public synchronized void lend() {
    borrowers++;
  }

  /** Ends a {@link #lend}, and cleans the session up if its client has left meanwhile. */
  public void giveBack() {
    Runnable due = null;
    synchronized (this) {
      if (--borrowers == 0) {
        due = cleanup;
        cleanup = null;
      }
    }
    if (due != null) {
      due.run();
    }
  }

  /**
   * Leaves the cleanup after a disconnect to the thread that owns the session.
   *
   * @return false if the session is not lent, so that the caller has to clean it up
   */
  public synchronized boolean deferCleanup(Runnable task) {
    cleanup = borrowers > 0 ? task : null;
    return borrowers > 0;
  }
}
