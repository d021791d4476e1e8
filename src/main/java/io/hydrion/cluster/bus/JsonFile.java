package io.hydrion.cluster.bus;

import io.hydrion.util.io.Disk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A file with one value in {@link ClusterJson}, which is replaced atomically. */
public final class JsonFile {
  private static final int BUFFER = 4096;

  private JsonFile() {}

  /**
   * Parses a JSON file, reading at most about {@code bytesMax} bytes. Returns null if the file does
   * not exist.
   */
  public static <T> @Nullable T read(Disk disk, Path file, Class<T> type, int bytesMax)
      throws IOException {
    if (!disk.exists(file)) {
      return null;
    }
    ByteArrayOutputStream json = new ByteArrayOutputStream();
    byte[] buffer = new byte[BUFFER];
    try (Disk.Input in = disk.open(file)) {
      for (int n; json.size() < bytesMax && (n = in.read(buffer, 0, BUFFER)) >= 0; ) {
        json.write(buffer, 0, n);
      }
    }
    try {
      return ClusterJson.read(json.toByteArray(), type);
    } catch (IOException e) {
      throw new IOException(file + " is damaged: " + e.getMessage(), e);
    }
  }

  public static void write(Disk disk, Path directory, String name, Object value)
      throws IOException {
    disk.createDirectory(directory);
    disk.replace(
        directory.resolve(name), directory.resolve(name + ".new"), ClusterJson.write(value));
  }
}
