package io.hydrion.testing;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** The files of a server's events. */
public final class EventFiles {
  private EventFiles() {}

  /** Changes a byte of a text in the first file, also while the server runs. */
  public static void damage(Path dir, String text) throws IOException {
    Path file = dir.resolve("events/00000000000000000000.0.events");
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.seek(Bytes.string(Files.readAllBytes(file)).indexOf(text));
      out.write('#');
    }
  }
}
