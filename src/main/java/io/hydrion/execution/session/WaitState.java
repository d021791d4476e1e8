package io.hydrion.execution.session;

import org.jspecify.annotations.Nullable;

/**
 * What a client waits for: a key or timeout, background work, or the disk tier. Part of a {@link
 * Session}.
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
}
