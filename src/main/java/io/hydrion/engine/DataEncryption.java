package io.hydrion.engine;

import static io.hydrion.config.Directives.APPENDDIRNAME;
import static io.hydrion.config.Directives.APPENDFILENAME;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.DBFILENAME;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.ENCRYPTION_KEY_FILE;
import static io.hydrion.config.Directives.ENCRYPTION_MIGRATE;

import io.hydrion.cluster.raft.RaftEncryption;
import io.hydrion.config.Settings;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.Quarantine;
import io.hydrion.persistence.log.PersistenceBackends;
import io.hydrion.replication.Replication;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionException;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.OsErrors;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets up encryption at rest before a server starts. Checks the encryption key of every data file,
 * even those read later or never, so that a server with the wrong key cannot overwrite them.
 */
final class DataEncryption {
  private static final Logger LOG = LoggerFactory.getLogger(DataEncryption.class);

  private final Settings settings;
  private final Disk disk;

  private DataEncryption(Settings settings, Disk disk) {
    this.settings = settings;
    this.disk = disk;
  }

  /**
   * Returns the disk for a server's data.
   *
   * @throws UncheckedIOException when a file does not match the configured encryption keys
   */
  static Disk open(Settings settings, Disk disk, boolean isProcess) {
    boolean keepsFiles = isProcess || settings.isExplicit(DIR);
    try {
      return new DataEncryption(settings, disk).open(keepsFiles);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reads the configured encryption keys. Returns null if encryption is off. */
  static @Nullable EncryptionKeys readKeys(Settings settings) {
    String name = settings.get(ENCRYPTION_KEY_FILE);
    if (name.isEmpty()) {
      if (settings.get(ENCRYPTION_MIGRATE)) {
        throw ENCRYPTION_MIGRATE.error("encryption-migrate needs an encryption-key-file");
      }
      return null;
    }
    try {
      return EncryptionKeys.read(settings.resolveExternal(name));
    } catch (IOException e) {
      throw ENCRYPTION_KEY_FILE.error("Cannot use the key file: " + OsErrors.textWithFile(e));
    }
  }

  private Disk open(boolean keepsFiles) throws IOException {
    EncryptionKeys keys = readKeys(settings);
    if (keys == null) {
      if (keepsFiles) {
        requirePlaintext();
      }
      return disk;
    }
    Path keyFile = settings.resolveExternal(settings.get(ENCRYPTION_KEY_FILE));
    EncryptedDisk encrypted = new EncryptedDisk(disk, keys);
    for (Path file : files()) {
      if (Files.exists(file) && Files.isSameFile(file, keyFile)) {
        throw ENCRYPTION_KEY_FILE.error("The key file cannot be among the data files");
      }
      encrypted.requireHeaderOrPlaintext(file);
    }
    if (settings.get(ENCRYPTION_MIGRATE)) {
      migrate(encrypted);
    }
    check(encrypted);
    return encrypted;
  }

  private void requirePlaintext() throws IOException {
    for (Path file : files()) {
      try {
        if (EncryptedDisk.isEncrypted(disk, file)) {
          throw new EncryptionException(file + " is encrypted, but encryption-key-file is not set");
        }
      } catch (FileSystemException e) {
        // Skip an unreadable file. The error is reported later if the server needs the file.
        LOG.debug("Cannot look into {}", file, e);
      }
    }
  }

  private void check(EncryptedDisk encrypted) throws IOException {
    int old = 0;
    for (Path file : files()) {
      old += encrypted.isCurrent(file) ? 0 : 1;
    }
    if (hasRaftFiles()) {
      old += new RaftEncryption(encrypted.keys()).countOld(clusterDirectory());
    }
    if (old == 0) {
      LOG.info("Encryption at rest is on, and no file needs an older key");
    } else {
      LOG.warn(
          "Encryption at rest is on, and {} files still need an older key."
              + " A start with 'encryption-migrate yes' rewrites them.",
          old);
    }
  }

  private void migrate(EncryptedDisk encrypted) throws IOException {
    try (Closeable lock = disk.lock(settings.resolve(Persistence.LOCK_FILE))) {
      List<Path> files = files();
      for (Path file : files) {
        if (EncryptedDisk.isEncrypted(disk, file)) {
          encrypted.isCurrent(file); // with a wrong key, fail before anything is changed
        }
      }
      for (String name : disk.list(settings.get(DIR))) {
        if (name.matches("temp-\\w+-[\\w-]+\\.rdb")) {
          // Delete unfinished snapshots, which may contain unencrypted data.
          disk.delete(settings.resolve(name));
        }
      }
      for (Path file : files) {
        migrate(encrypted, file);
      }
      addHeaders(encrypted);
      if (hasRaftFiles()) {
        new RaftEncryption(encrypted.keys()).migrate(clusterDirectory());
      }
    }
    LOG.warn("All files are migrated. Remove 'encryption-migrate': it accepts forged plaintext.");
  }

  private static void migrate(EncryptedDisk encrypted, Path file) throws IOException {
    try {
      if (encrypted.migrate(file)) {
        LOG.info("Encrypted {} with the current key", file);
      }
    } catch (IOException e) {
      throw new IOException(
          "Cannot migrate %s: %s. A migration needs space for a copy of the file, and can be repeated."
              .formatted(file, OsErrors.text(e)),
          e);
    }
  }

  /**
   * Adds an encryption header to empty AOF files, which would otherwise count as corrupt after the
   * migration.
   */
  private void addHeaders(EncryptedDisk encrypted) throws IOException {
    Path directory = settings.resolve(settings.get(APPENDDIRNAME));
    for (String name : disk.list(directory)) {
      if (name.endsWith(".aof") && disk.size(directory.resolve(name)) == 0) {
        encrypted.append(directory.resolve(name)).close();
      }
    }
  }

  private Path clusterDirectory() {
    return settings.resolve(ClusterMember.DIRECTORY);
  }

  private boolean hasRaftFiles() {
    return settings.get(CLUSTER_ENABLED) && Files.isDirectory(clusterDirectory());
  }

  /** The data files that exist, except for those of Raft. */
  private List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    for (String name :
        List.of(settings.get(DBFILENAME), settings.get(APPENDFILENAME), Replication.BACKLOG_FILE)) {
      files.add(settings.resolve(name));
    }
    List<String> directories = new ArrayList<>(PersistenceBackends.directoryNames(settings));
    directories.add(Quarantine.DIRECTORY);
    Modules.ALL.forEach(module -> directories.addAll(module.directories(settings)));
    if (settings.get(CLUSTER_ENABLED)) {
      directories.add(ClusterMember.DIRECTORY);
    }
    for (String directory : directories) {
      Path path = settings.resolve(directory);
      try {
        disk.list(path).stream().sorted().forEach(name -> files.add(path.resolve(name)));
      } catch (FileSystemException e) {
        // Skip an unreadable directory. The error is reported later if the server needs the
        // directory.
        LOG.debug("Cannot list {}", path, e);
      }
    }
    List<Path> found = new ArrayList<>();
    for (Path file : files) {
      if (disk.exists(file) && mayHoldData(file)) {
        found.add(file);
      }
    }
    return found;
  }

  /** Empty files are not opened: closing a lock file would release this process's lock on it. */
  private static boolean mayHoldData(Path file) {
    return !file.toString().endsWith(EncryptedDisk.COPY_SUFFIX)
        && (!Files.exists(file) || (Files.isRegularFile(file) && file.toFile().length() > 0));
  }
}
