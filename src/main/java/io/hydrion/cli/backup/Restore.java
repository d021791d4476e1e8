package io.hydrion.cli.backup;

import static java.util.stream.Collectors.toMap;

import io.hydrion.cli.backup.Manifest.Part;
import io.hydrion.cli.backup.Manifest.ShardFile;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.service.EventReplication;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Validates a backup and restores it into an empty deployment with any number of nodes. Not
 * thread-safe.
 */
public final class Restore {
  /** The number of bytes restored between two checks of whether the target is evicting keys. */
  private static final int CHECK_BYTES = 16 << 20;

  private final Disk contents;
  private final Path folder;
  private final Progress progress;
  private final Manifest manifest;
  private final List<ShardContent> shards = new ArrayList<>();
  private final UserRules users;
  private final long bytes;
  private long checkedBytes;
  private long events;

  /** The end of the current backup file's event log at the instant of its keys. */
  private long moment = Long.MAX_VALUE;

  /** For each log of a consumer group, whether the group exists after the records so far. */
  private final Map<ByteKey, Boolean> groups = new HashMap<>();

  /**
   * Reads all of a backup, and fails if it is incomplete or damaged.
   *
   * @param decrypting a decrypting wrapper around {@code disk}; null if no key was given
   */
  public Restore(Disk disk, @Nullable Disk decrypting, Path folder, Progress progress)
      throws IOException {
    this.folder = folder;
    this.progress = progress;
    manifest = Manifest.read(disk, folder);
    if (manifest.encrypted() != (decrypting != null)) {
      throw new TransferException(
          decrypting == null
              ? "the backup is encrypted: name its key with --key-file"
              : "the backup is not encrypted, although --key-file says so");
    }
    contents = decrypting == null ? disk : decrypting;
    bytes = manifest.shards().stream().mapToLong(shard -> shard.file().bytes()).sum();
    users =
        UserRules.of(
            Stream.of(
                Bytes.string(Manifest.readAll(contents, checked(disk, manifest.users())))
                    .split("\n", -1)));
    for (ShardFile shard : manifest.shards()) {
      Path file = checked(disk, shard.file());
      ShardContent content =
          ShardContent.read(contents, file, ShardMap.parse(shard.slots()), this::countChecked);
      if (content.keys != shard.keys() || content.events != shard.events()) {
        throw new TransferException(file + " does not have what " + Manifest.FILE + " says");
      }
      shards.add(content);
    }
    progress.say(
        "The backup of %s at %s is intact: %s keys, %s events and %s users."
            .formatted(manifest.source(), manifest.time(), keys(), events(), users.count()));
  }

  private long keys() {
    return shards.stream().mapToLong(shard -> shard.keys).sum();
  }

  private long events() {
    return shards.stream().mapToLong(shard -> shard.events).sum();
  }

  /** The backup's stores, once for each primary. */
  List<StoreDefinition> stores() {
    return shards.stream().flatMap(shard -> shard.stores.stream()).toList();
  }

  /** Reads all files of the backup, and passes on the wanted keys of each primary's own slots. */
  void readKeys(Predicate<byte[]> wanted, RdbPayloads.Sink sink) throws IOException {
    for (ShardFile shard : manifest.shards()) {
      BitSet slots = ShardMap.parse(shard.slots());
      read(shard, key -> slots.get(ShardMap.slot(key)) && wanted.test(key), sink);
    }
  }

  private void read(ShardFile shard, Predicate<byte[]> keys, RdbPayloads.Sink sink)
      throws IOException {
    try (Disk.Input in = contents.open(folder.resolve(shard.file().name()))) {
      RdbPayloads.read(in, keys, sink).close();
    }
  }

  private Path checked(Disk disk, Part part) throws IOException {
    if (!part.name().matches("\\w[\\w.-]*")) {
      throw new TransferException(Manifest.FILE + " names a file outside the backup");
    }
    Path file = folder.resolve(part.name());
    Part found = Part.of(disk, file, this::countChecked);
    if (!found.equals(part)) {
      throw new TransferException(
          found.bytes() == part.bytes()
              ? file + " is damaged: its checksum is wrong"
              : file + " is damaged: it has " + found.bytes() + " bytes of " + part.bytes());
    }
    return file;
  }

  private void countChecked(long more) {
    checkedBytes += more;
    // Validation reads each file twice, so each pass accounts for 50 % of the progress.
    long percent = Math.min(100, 50 * checkedBytes / Math.max(1, bytes));
    progress.update(() -> "Checked " + percent + " % of " + Progress.megabytes(bytes));
  }

  /**
   * Restores indexes, keys, functions, events and users, in this order. Keys precede events because
   * they can be flushed after a failure. Users come last because they may change the password.
   *
   * @param allowsEviction whether the target may evict keys
   * @throws TransferException also if everything but some consumer groups was restored
   */
  public void into(Deployment target, UserRules.Mode userMode, boolean allowsEviction)
      throws IOException {
    Destination destination = new Destination(target, progress);
    int restoredGroups;
    try (CommandRouter router = destination.newRouter(client -> {})) {
      List<StoreDefinition> stores = stores();
      Set<Integer> databases = new TreeSet<>();
      shards.forEach(shard -> databases.addAll(shard.databases));
      destination.stores.check(
          router,
          stores.stream()
              .collect(
                  toMap(StoreDefinition::name, StoreDefinition::number, (first, next) -> first)),
          databases);
      try (ExitHook unused = new ExitHook(() -> destination.stores.abandon(target))) {
        for (StoreDefinition store : stores) {
          destination.stores.add(router, store);
        }
        destination.stores.suspendOwn(router, databases);
        new Sender(destination, router, allowsEviction).sendAll();
        destination.persist(router);
        restoredGroups =
            groups.isEmpty() ? 0 : Destination.groups(router.client(router.map().owner(0)));
      } catch (IOException e) {
        destination.stores.abandon(target);
        progress.say("The target has only a part of the backup. Empty it before the next attempt.");
        throw e;
      }
    }
    users.create(target, userMode, progress);
    progress.say(
        "Restored %s keys, %s events and %s function libraries."
            .formatted(destination.keys(), events, destination.libraries()));
    requireGroups(restoredGroups);
  }

  private void requireGroups(int restored) throws TransferException {
    int count = Collections.frequency(groups.values(), true);
    if (restored < count) {
      throw new TransferException(
          "%s of %s consumer groups were not restored, although everything else was. They need a single server or a replication group that has never had events or consumer groups"
              .formatted(count - restored, count));
    } else if (count > 0) {
      progress.say("Restored " + count + " consumer groups.");
    }
  }

  private final class Sender implements WholeSnapshotSink {
    private final Destination destination;
    private final CommandRouter router;
    private final boolean allowsEviction;
    private long uncheckedBytes;

    /** The backup file whose events are being sent; null while keys are being sent. */
    private @Nullable ShardContent eventsOf;

    Sender(Destination destination, CommandRouter router, boolean allowsEviction) {
      this.destination = destination;
      this.router = router;
      this.allowsEviction = allowsEviction;
    }

    void sendAll() throws IOException {
      readKeys(key -> true, this);
      checkEviction();
      for (ShardContent shard : shards) {
        for (byte[] code : shard.functions) {
          destination.addFunctions(router, code);
        }
      }
      for (int i = 0; i < shards.size(); i++) {
        eventsOf = shards.get(i);
        if (eventsOf.hasRecords) {
          read(manifest.shards().get(i), key -> false, this);
        }
      }
      router.flush();
      destination.requireSamePrimaries(router);
      destination.requireKeys(router);
      long evicted = checkEviction();
      List<String> full = destination.stores.finish(router);
      if (!full.isEmpty() && !allowsEviction) {
        throw new TransferException(
            "the stores " + full + " are over their limits, and evict keys: use --allow-eviction");
      }
      destination.reportFull(router);
      if (evicted > 0) {
        progress.say("The target has evicted " + evicted + " keys.");
      }
    }

    private long checkEviction() throws IOException {
      uncheckedBytes = 0;
      long evicted = destination.evicted(router);
      if (evicted > 0 && !allowsEviction) {
        throw new TransferException(
            "the target has evicted "
                + evicted
                + " keys: raise its maxmemory, or use --allow-eviction");
      }
      return evicted;
    }

    @Override
    public void key(RdbPayloads.Key key) throws IOException {
      destination.add(router, key, allowsEviction);
      uncheckedBytes += key.name().length + key.payload().size();
      if (uncheckedBytes > CHECK_BYTES) {
        checkEviction();
      }
      progress.update(() -> "Restored " + destination.keys() + " of " + keys() + " keys");
    }

    @Override
    public void catalogEntry(CatalogEntry entry) throws IOException {
      destination.define(router, entry);
    }

    @Override
    // Function libraries are ignored here, because they were collected while the backup was
    // validated.
    public void function(byte[] code) {}

    @Override
    public void auxField(String name, RdbString value) throws IOException {
      if (eventsOf == null) {
        return;
      } else if (name.equals(EventReplication.MOMENT_FIELD)) {
        moment = EventReplication.moment(value.bytes(), value.offset(), value.length());
      }
      EventBatch records = new EventBatch(router);
      eventsOf.forEachOwnRecord(
          name,
          value,
          record -> {
            if (record.kind() == EventRecord.Kind.GROUP) {
              if (record.position() >= moment) {
                return; // it may acknowledge an event whose effects the keys lack
              }
              groups.put(new ByteKey(record.streamBytes()), record.data().length > 0);
              if (router.map().isCluster()) {
                return;
              }
            }
            records.add(record);
            events += record.kind() == EventRecord.Kind.EVENT ? 1 : 0;
          });
      records.flush();
      progress.update(() -> "Restored " + events + " of " + events() + " events");
    }
  }
}
