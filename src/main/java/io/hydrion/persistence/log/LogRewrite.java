package io.hydrion.persistence.log;

import java.io.IOException;
import java.nio.file.Path;

/**
 * A rewrite of an append log: a snapshot of the data at one position, and the later records in
 * separate files. For one thread at a time.
 *
 * <p>The steps: {@link AppendLog#cut} at the moment of the snapshot; write it to {@link #snapshot}
 * and sync it; {@link #install}. Until then a start loads the old log, afterwards the new one.
 */
public final class LogRewrite {
  private final AppendLog log;
  private final LogRotation cut;
  private final Path snapshot;

  LogRewrite(AppendLog log, LogRotation cut, Path snapshot) {
    this.log = log;
    this.cut = cut;
    this.snapshot = snapshot;
  }

  /** The file to write the snapshot to; replaces a file left by an earlier attempt. */
  public Path snapshot() {
    return snapshot;
  }

  /** The log being rewritten. */
  public AppendLog log() {
    return log;
  }

  /**
   * Replaces the log by the synced snapshot and the later records, and deletes the old files; this
   * recovers a failed log. Blocks.
   *
   * @param isRdb whether the snapshot is an RDB file, and not a file of commands
   * @throws IOException when the old log stays in force; the rewrite may be retried from the start
   */
  public void install(boolean isRdb) throws IOException {
    log.install(cut, snapshot, isRdb);
  }

  /** Abandons the rewrite: the old log continues, in two files instead of one. */
  public void abandon() {
    log.abandon(cut, snapshot);
  }
}
