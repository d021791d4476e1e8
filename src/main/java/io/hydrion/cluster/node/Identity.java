package io.hydrion.cluster.node;

import io.hydrion.util.Disk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A node's identity, which persists across restarts.
 *
 * @param id 40 hexadecimal digits
 * @param cluster the id of the cluster that it belongs to; null: it has not found one yet
 */
record Identity(String id, @Nullable String cluster) {
  private static final String NAME = "node.json";
  private static final int BYTES_MAX = 4096;
  private static final int ID_BYTES = 20;

  /** Reads it from a directory, or saves a new one there. */
  static Identity loadOrCreate(Disk disk, Path directory, RandomGenerator random)
      throws IOException {
    Identity identity = load(disk, directory);
    if (identity == null) {
      byte[] id = new byte[ID_BYTES];
      random.nextBytes(id);
      identity = new Identity(HexFormat.of().formatHex(id), null);
      identity.save(disk, directory);
    }
    return identity;
  }

  /** Reads it from a directory; null when none is there. */
  static @Nullable Identity load(Disk disk, Path directory) throws IOException {
    Path file = directory.resolve(NAME);
    if (!disk.exists(file)) {
      return null;
    }
    ByteArrayOutputStream json = new ByteArrayOutputStream();
    byte[] buffer = new byte[BYTES_MAX];
    try (Disk.Input in = disk.open(file)) {
      for (int n = in.read(buffer, 0, BYTES_MAX);
          n >= 0 && json.size() < BYTES_MAX;
          n = in.read(buffer, 0, BYTES_MAX)) {
        json.write(buffer, 0, n);
      }
    }
    return Wire.read(json.toByteArray(), Identity.class);
  }

  void save(Disk disk, Path directory) throws IOException {
    Path next = directory.resolve(NAME + ".new");
    disk.createDirectory(directory);
    disk.delete(next);
    byte[] json = Wire.write(this);
    try (Disk.Output out = disk.create(next)) {
      out.write(json, 0, json.length);
      out.sync();
    }
    disk.rename(next, directory.resolve(NAME));
    disk.syncDirectory(directory);
  }
}
