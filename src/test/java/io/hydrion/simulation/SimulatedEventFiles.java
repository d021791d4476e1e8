package io.hydrion.simulation;

import io.hydrion.util.io.FileDisk;
import java.io.Closeable;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/**
 * Adapts the files of the event store, which needs a real file system. They survive a kill whole,
 * and power cuts are not simulated for them.
 */
public final class SimulatedEventFiles {
  private SimulatedEventFiles() {}

  /** Creates a disk without locks, since a killed process would never release them. */
  @Replaces(FileDisk.class)
  public static FileDisk construct() {
    return new FileDisk() {
      @Override
      public Closeable lock(Path file) {
        return () -> {};
      }
    };
  }

  @Replaces(FileChannel.class)
  public static void force(FileChannel channel, boolean withMetadata) {}
}
