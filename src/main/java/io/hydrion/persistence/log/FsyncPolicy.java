package io.hydrion.persistence.log;

import io.hydrion.util.Bytes;

/** When an append log syncs its file, and what a reply waits for. */
public enum FsyncPolicy {
  /** A reply waits until its effect is synced. */
  ALWAYS,
  /** A reply waits until its effect is written; a sync follows within a second. */
  EVERYSEC,
  /** A reply waits until its effect is written; the operating system syncs when it likes. */
  NO;

  /** The policy of a value of {@code appendfsync}. */
  public static FsyncPolicy of(String text) {
    return valueOf(Bytes.upper(text));
  }
}
