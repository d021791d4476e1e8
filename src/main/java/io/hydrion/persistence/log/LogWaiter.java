package io.hydrion.persistence.log;

/**
 * Notified when a position of an append log is reached, or never will be. Called once, by a thread
 * of the log that holds no lock; it must not block.
 */
public interface LogWaiter {
  /** The position has been written or synced, whichever was requested. */
  void reached(long position);

  /**
   * Called if the records up to the position may be lost, so the waiting writes must not be
   * acknowledged.
   */
  void failed(long position, LogFailure why);
}
