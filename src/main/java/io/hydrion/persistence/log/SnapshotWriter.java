package io.hydrion.persistence.log;

import io.hydrion.util.io.Disk;
import java.io.IOException;

/** Writes the snapshot of an empty server, the base of a new log. */
public interface SnapshotWriter {
  void write(Disk.Output out) throws IOException;

  /** Returns whether the snapshot is written in RDB format rather than as commands. */
  default boolean isRdb() {
    return true;
  }
}
