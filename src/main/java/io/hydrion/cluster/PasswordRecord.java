package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.util.Hmac;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file with a hash of the {@code requirepass} that a node was last configured with, by which the
 * node notices a new one at its start. Errors are logged, since a node must start on a full disk.
 */
public record PasswordRecord(Disk disk, Path directory) {
  private static final Logger LOG = LoggerFactory.getLogger(PasswordRecord.class);

  private static final String NAME = "password.json";
  private static final int BYTES_MAX = 4096;

  static String hash(String password) {
    byte[] key = "hydrion requirepass".getBytes(UTF_8);
    return HexFormat.of().formatHex(Hmac.sha256(key).doFinal(password.getBytes(UTF_8)));
  }

  /** Returns the saved hash, or null if there is none. */
  @Nullable String load() {
    try {
      return JsonFile.read(disk, directory.resolve(NAME), String.class, BYTES_MAX);
    } catch (IOException e) {
      LOG.warn("Cannot read {}, so a new requirepass may have no effect: {}", NAME, e.toString());
      return null;
    }
  }

  void save(String hash) {
    try {
      JsonFile.write(disk, directory, NAME, hash);
    } catch (IOException e) {
      LOG.warn("Cannot save {}: {}", NAME, e.toString());
    }
  }
}
