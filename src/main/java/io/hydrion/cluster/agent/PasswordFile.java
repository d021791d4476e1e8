package io.hydrion.cluster.agent;

import io.hydrion.cluster.PasswordRecord;
import io.hydrion.cluster.bus.JsonFile;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps the record in a file. Errors are only logged, since a node must start on a full disk. */
public record PasswordFile(Disk disk, Path directory) implements PasswordRecord {
  private static final Logger LOG = LoggerFactory.getLogger(PasswordFile.class);

  private static final String NAME = "password.json";
  private static final int BYTES_MAX = 4096;

  @Override
  public @Nullable String load() {
    try {
      return JsonFile.read(disk, directory.resolve(NAME), String.class, BYTES_MAX);
    } catch (IOException e) {
      LOG.warn("Cannot read {}, so a new requirepass may have no effect: {}", NAME, e.toString());
      return null;
    }
  }

  @Override
  public void save(String hash) {
    try {
      JsonFile.write(disk, directory, NAME, hash);
    } catch (IOException e) {
      LOG.warn("Cannot save {}: {}", NAME, e.toString());
    }
  }
}
