package io.hydrion.persistence.log;

import io.hydrion.util.Bytes;

/** When an append log syncs its file, and what a reply waits for. */
public enum FsyncPolicy {
  /** A reply waits until the command's changes are fsynced. */
  ALWAYS,
  /**
   * A reply waits until the command's changes are written to the operating system; an fsync follows
   * within a second.
   */
  EVERYSEC,
  /**
   * A reply waits until the command's changes are written to the operating system, which decides
   * when to sync.
   */
  NO;

  /** The policy of a value of {@code appendfsync}. */
  public static FsyncPolicy of(String text) {
    return valueOf(Bytes.upper(text));
  }
}
