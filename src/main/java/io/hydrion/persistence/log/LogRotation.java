package io.hydrion.persistence.log;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A position at which one file of a log ends and the next begins. */
final class LogRotation {
  final long position;

  /**
   * Whether this rotation recovers from a log failure. The records before it are then incomplete,
   * and the rewrite's snapshot must replace them.
   */
  final boolean isRestart;

  /** The error that prevented the file rotation, or null. Valid once {@link #isDone} is true. */
  volatile @Nullable IOException failure;

  private volatile boolean isDone;

  LogRotation(long position, boolean isRestart) {
    this.position = position;
    this.isRestart = isRestart;
  }

  /** Returns whether the file rotation has completed or failed. */
  boolean isDone() {
    return isDone;
  }

  void done() {
    isDone = true;
  }
}
