package io.hydrion.testing;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** Test helpers for the files of a server's event store. */
public final class EventFiles {
  private EventFiles() {}

  /**
   * Corrupts one byte of the given text in the first event file. This also works while the server
   * is running.
   */
  public static void damage(Path dir, String text) throws IOException {
    Path file = dir.resolve("events/00000000000000000000.0.events");
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.seek(Bytes.string(Files.readAllBytes(file)).indexOf(text));
      out.write('#');
    }
  }
}
