package io.hydrion.persistence.log;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A position at which one file of a log ends and the next begins. */
final class LogRotation {
  final long position;

  /**
   * The log had failed: the records before the position are incomplete, and only the coming
   * snapshot replaces them.
   */
  final boolean isRestart;

  /** Why the file was not changed; valid once the cut {@link #isDone}. */
  volatile @Nullable IOException failure;

  private volatile boolean isDone;

  LogRotation(long position, boolean isRestart) {
    this.position = position;
    this.isRestart = isRestart;
  }

  /** Whether the file was changed, or never will be. */
  boolean isDone() {
    return isDone;
  }

  void done() {
    isDone = true;
  }
}
