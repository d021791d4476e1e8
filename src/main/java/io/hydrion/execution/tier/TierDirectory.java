package io.hydrion.execution.tier;

import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.DBFILENAME;
import static io.hydrion.config.Directives.ENCRYPTION_KEY_FILE;
import static io.hydrion.config.Directives.LOG_FORMAT;
import static io.hydrion.config.Directives.STORAGE_ENGINE;
import static io.hydrion.config.Directives.TIER_DIRNAME;
import static io.hydrion.config.Directives.TIER_MEMORY;

import io.hydrion.config.Settings;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.persistence.log.PersistenceBackends;
import io.hydrion.persistence.rdb.RdbSerializer;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.StorageEngine;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import io.hydrion.util.Version;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.FileHeads;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.NewerFormatException;
import io.hydrion.util.io.OsErrors;
import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.ServiceLoader;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of the disk tier, which is opened when a store first needs it. Thread-safe.
 *
 * <p>It is only a cache of the snapshot and the append log, and is emptied at each start. The
 * exception is a <i>checkpoint</i>, which a clean stop leaves: if the files are still those that it
 * names, the stores with ENGINE disk are taken from the tier, and their keys in the files are
 * skipped. The checkpoint's lines are the seed of the hashes, the names, sizes and times of the
 * files, and for each partition its database, shard, number on disk and count of keys; then {@code
 * end}.
 */
public final class TierDirectory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TierDirectory.class);

  private static final String CHECKPOINT = "checkpoint";
  private static final String DATA = "data";
  private static final String LOCK = "tier.lock";
  private static final String END = "end";
  private static final int CHECKPOINT_MAX = 4 << 20;

  /**
   * The version of the disk tier's format. Increment it when the encoding of records or values, or
   * the key hash, changes.
   */
  public static final FormatVersion FORMAT = new FormatVersion("disk tier", 3);

  /**
   * How many times the disk tier may open a new storage engine on top of one that no longer accepts
   * writes. Each engine takes tier-memory, and a disk that has broken this many will break the next
   * too.
   */
  private static final int OVERLAYS_MAX = 3;

  private final Settings settings;
  private final Disk disk;
  private final Keyspace keyspace;
  private final Stores stores;

  /** Whether the directory is a temporary one, for a server without files. */
  private boolean isTemporary = true;

  private @Nullable Path directory;
  private @Nullable Closeable lock;
  private Stores.@Nullable Tier tier;
  private int overlays;
  private boolean isClosed;

  public TierDirectory(Settings settings, Disk disk, Keyspace keyspace) {
    this.settings = settings;
    this.disk = disk;
    this.keyspace = keyspace;
    stores = keyspace.stores();
    stores.setOpener(this::openEmpty);
  }

  private static Path path(Settings settings) {
    return settings.resolve(settings.get(TIER_DIRNAME));
  }

  /** Checks the version in the checkpoint, which begins its second line. */
  public static void checkFormat(Settings settings, Disk disk) throws NewerFormatException {
    Path file = path(settings).resolve(CHECKPOINT);
    FORMAT.checkCache(FileHeads.version(disk, file, "-?[0-9]+\n\\["), file);
  }

  /**
   * Returns the hash seed that the server must use to reopen the disk tier's checkpoint, or empty
   * if there is no checkpoint.
   */
  public static OptionalLong savedSeed(Settings settings, Disk disk) {
    List<String> lines = checkpoint(settings, disk);
    return lines.isEmpty()
        ? OptionalLong.empty()
        : OptionalLong.of(Long.parseLong(lines.getFirst()));
  }

  /**
   * Reads the lines of the checkpoint file. Returns an empty list if it is missing or incomplete.
   */
  private static List<String> checkpoint(Settings settings, Disk disk) {
    Path file = path(settings).resolve(CHECKPOINT);
    if (!Files.isRegularFile(file)) {
      return List.of();
    }
    try (Disk.Input in = disk.open(file)) {
      byte[] text = new byte[(int) Math.min(in.size(), CHECKPOINT_MAX)];
      int at = 0;
      for (int n; at < text.length && (n = in.read(text, at, text.length - at)) > 0; ) {
        at += n;
      }
      List<String> lines = new String(text, StandardCharsets.UTF_8).lines().toList();
      Long.parseLong(lines.isEmpty() ? "" : lines.getFirst()); // validates the first line
      return lines.size() > 2 && lines.getLast().equals(END) ? lines : List.of();
    } catch (IOException | NumberFormatException e) {
      LOG.warn("Cannot read {}: {}", file, e.getMessage());
      return List.of();
    }
  }

  /**
   * Returns a fingerprint of the version, settings and data files, which must be unchanged for a
   * checkpoint to be valid.
   */
  private String fingerprint() throws IOException {
    StringBuilder text = new StringBuilder();
    text.append(List.of(FORMAT.current(), Version.text(), keyspace.seed(), keyspace.shardCount()));
    Stream.of(STORAGE_ENGINE, APPENDONLY, LOG_FORMAT).map(settings::text).forEach(text::append);
    List<String> names = new ArrayList<>(PersistenceBackends.directoryNames(settings));
    names.addAll(List.of(settings.get(DBFILENAME), settings.get(ENCRYPTION_KEY_FILE)));
    for (String name : names) {
      Path root = settings.resolve(name);
      if (!name.isEmpty() && Files.exists(root)) {
        try (Stream<Path> files = Files.walk(root.toRealPath())) {
          for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
            text.append(
                List.of(file.getFileName(), Files.size(file), Files.getLastModifiedTime(file)));
          }
        }
      }
    }
    return text.toString().replaceAll("\\R", " ");
  }

  private StorageEngine.Provider provider() throws IOException {
    Map<String, StorageEngine.Provider> providers = new TreeMap<>();
    ServiceLoader.load(StorageEngine.Provider.class, StorageEngine.class.getClassLoader())
        .forEach(provider -> providers.put(provider.name(), provider));
    StorageEngine.Provider provider = providers.get(settings.get(STORAGE_ENGINE));
    if (provider == null) {
      throw new IOException(
          "storage-engine must be one of " + String.join(", ", providers.keySet()));
    }
    return provider;
  }

  private Path lockDirectory() throws IOException {
    Path root = directory;
    if (root == null) {
      root = isTemporary ? Files.createTempDirectory("hydrion-tier") : path(settings);
      if (!Files.exists(root.resolve(LOCK)) && Files.exists(root.resolve(DATA))) {
        throw new IOException(root + " has files that are not the tier's");
      }
    } else if (Files.exists(root.resolve(LOCK))) {
      return root;
    } else if (lock != null) { // the lock file was deleted externally
      lock.close();
    }
    lock = new FileDisk().lock(Files.createDirectories(root).resolve(LOCK));
    directory = root;
    return root;
  }

  private Stores.Tier open(Path root) throws IOException {
    Path data = Files.createDirectories(root.resolve(DATA));
    StorageEngine engine = provider().open(data, settings.get(TIER_MEMORY));
    var keys = disk instanceof EncryptedDisk encrypted ? encrypted.keys() : null;
    tier = new Stores.Tier(new DiskTier(engine, data, keys), new RdbSerializer(keyspace));
    return tier;
  }

  private synchronized Stores.Tier openEmpty() {
    try {
      if (isClosed) {
        throw new IOException("the server is closed");
      } else if (tier != null) {
        return tier;
      }
      Path root = lockDirectory();
      empty(root);
      return open(root);
    } catch (IOException e) {
      throw new TierException("cannot be opened: " + OsErrors.textWithFile(e), e);
    }
  }

  /**
   * If the storage engine has permanently stopped accepting writes, opens a new engine on top of it
   * in new files.
   */
  synchronized void overlayIfBroken() {
    Stores.Tier open = tier;
    if (open != null && overlays < OVERLAYS_MAX && open.disk().isBroken()) {
      try {
        Path files = lockDirectory().resolve(DATA).resolve("overlay-" + (overlays + 1));
        FileDisk.deleteTree(files);
        open.disk()
            .overlay(provider().open(Files.createDirectories(files), settings.get(TIER_MEMORY)));
        overlays++;
      } catch (IOException e) {
        throw new TierException("cannot go on in new files: " + OsErrors.textWithFile(e), e);
      }
    }
  }

  private static void empty(Path root) throws IOException {
    Files.deleteIfExists(root.resolve(CHECKPOINT));
    FileDisk.deleteTree(root.resolve(DATA));
  }

  /**
   * Prepares the disk tier before a persistent server loads its data. Call {@link
   * Stores#adoptReopened} after loading.
   */
  public synchronized void start() {
    isTemporary = false;
    if (!Files.exists(path(settings).resolve(LOCK))) {
      return;
    }
    try {
      Path root = lockDirectory();
      List<String> lines = checkpoint(settings, disk);
      Files.deleteIfExists(root.resolve(CHECKPOINT)); // writes will invalidate the checkpoint
      new FileDisk().syncDirectory(root);
      if (lines.isEmpty() || !reopen(root, lines)) {
        empty(root);
      }
    } catch (IOException e) {
      LOG.warn("Cannot use the directory of the disk tier: {}", OsErrors.textWithFile(e));
    }
  }

  private boolean reopen(Path root, List<String> lines) throws IOException {
    try {
      if (!lines.get(1).equals(fingerprint())) {
        throw new IOException("the files or settings have changed since the stop");
      }
      Stores.Tier opened = open(root);
      long keys = 0;
      for (String line : lines.subList(2, lines.size() - 1)) {
        long[] numbers = Arrays.stream(line.split(" ")).mapToLong(Long::parseLong).toArray();
        if (stores.reopen(opened, (int) numbers[0], (int) numbers[1], numbers[2]) != numbers[3]) {
          throw new IOException("it lacks keys");
        }
        keys += numbers[3];
      }
      stores.openTier();
      LOG.info("The disk tier has reopened in place, with {} keys", keys);
      return true;
    } catch (IOException | RuntimeException e) {
      LOG.warn(
          "The disk tier will be filled from the RDB snapshot and the AOF: {}", e.getMessage());
      keyspace.dropLoaded();
      closeEngine();
      return false;
    }
  }

  private boolean closeEngine() {
    Stores.Tier open = tier;
    tier = null;
    try {
      if (open != null) {
        open.disk().close();
      }
      return true;
    } catch (IOException e) {
      LOG.warn("Closing the disk tier has failed: {}", OsErrors.text(e));
      return false;
    }
  }

  /**
   * Closes the disk tier and writes a checkpoint. Call this once all data has been persisted and no
   * more changes can occur.
   *
   * @param isLogged whether the server has an append log
   */
  public void checkpoint(boolean isLogged) {
    Stores.Tier open = stores.tier();
    if (open == null || open.disk().readFailure() != null) {
      return;
    }
    keyspace.locks().lock(keyspace.allShards());
    try {
      List<String> partitions = new ArrayList<>();
      for (NamedStore store : stores.all()) {
        // Leave a store out of the checkpoint if commands have moved keys between it and other
        // databases. Replaying those commands from the append log needs the store's keys.
        if (store.options().engine() == StoreOptions.Engine.DISK
            && store.options().persists()
            && !(isLogged && stores.hasSharedKeys(store.database()))
            && store.demoteAll()) {
          describe(store.database(), partitions);
        }
      }
      if (!partitions.isEmpty()) {
        write(partitions);
      }
    } catch (IOException | TierException e) {
      LOG.warn("The disk tier will not reopen in place: {}", e.getMessage());
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
  }

  private void describe(int database, List<String> to) {
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      Partition partition = shard.partition(database);
      ColdKeys cold = partition != null ? partition.cold() : null;
      if (cold != null) {
        to.add(database + " " + i + " " + cold.entries().id() + " " + cold.entries().keep());
      }
    }
  }

  private synchronized void write(List<String> partitions) throws IOException {
    stores.forEachCold((database, cold) -> cold.entries().dropUnlessKept());
    isClosed = true;
    if (closeEngine()) {
      String text =
          String.join(
              "\n", "" + keyspace.seed(), fingerprint(), String.join("\n", partitions), END);
      byte[] bytes = Bytes.utf8(text);
      Path root = lockDirectory();
      try (Disk.Output out = disk.create(root.resolve(CHECKPOINT))) {
        out.write(bytes, 0, bytes.length);
        out.sync();
      }
      disk.syncDirectory(root);
    }
  }

  /** Deletes the tier's data, unless it has a checkpoint. */
  @Override
  public synchronized void close() {
    isClosed = true;
    closeEngine();
    Path root = directory;
    try (Closeable held = lock) {
      if (root != null && held != null && !Files.exists(root.resolve(CHECKPOINT))) {
        if (isTemporary) {
          held.close(); // Windows cannot delete the directory of an open file
        }
        FileDisk.deleteTree(isTemporary ? root : root.resolve(DATA));
      }
    } catch (IOException e) {
      LOG.warn("Cannot empty the directory of the disk tier: {}", OsErrors.textWithFile(e));
    }
    directory = null;
    lock = null;
  }
}
