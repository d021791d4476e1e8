package io.hydrion.execution.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import org.jspecify.annotations.Nullable;

/**
 * What a client waits for: a key or timeout, a shard, another thread, or the disk tier. Part of a
 * {@link Session}.
 */
public final class WaitState {
  private volatile @Nullable BlockedClient waiter;

  /** The thread doing background work that the client waits for. */
  private volatile @Nullable Thread backgroundThread;

  /** Whether the current command has already waited for the disk tier. */
  public boolean hasWaitedForDisk;

  private final Session session;
  private volatile @Nullable LockWaiter lockWaiter;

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

  /** Whether the client waits for background work. */
  public boolean isServedInBackground() {
    return backgroundThread != null;
  }

  public void setBackgroundThread(@Nullable Thread value) {
    backgroundThread = value;
  }

  // ---- waiting for a shard

  /** The waiter that holds the client's place among the waiters for shards, or null. */
  public @Nullable LockWaiter lockWaiter() {
    return lockWaiter;
  }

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
    current.whenFree(miss, session.suspend(ClientWait.Reason.LOCK, current::close)::resume);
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
