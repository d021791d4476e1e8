package io.hydrion.cli.backup;

import static java.util.Objects.requireNonNull;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.module.search.service.IndexCommands;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.io.Closeable;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReadWriteLock;

/**
 * Replays the snapshot and the writes of one source primary on the import's target. Belongs to one
 * thread; others may read its counts and close it.
 */
final class ShardFollower implements WholeSnapshotSink, Closeable {
  /** Large enough to catch up, although the events of each read wait for the target's disks. */
  private static final int READ_BYTES = 512 * 1024;

  /** How often a follower that waits for writes checks whether the link has been replaced. */
  private static final long POLL_MILLIS = 100;

  /**
   * The commands that the source propagates on its own when keys or hash fields expire or are
   * evicted.
   */
  private static final Set<String> DELETIONS = Set.of("del", "unlink", "hdel");

  /**
   * Replicated commands that are not replayed. MULTI and EXEC can be dropped because the target has
   * no other clients yet.
   */
  private static final Set<String> IGNORED =
      Set.of("multi", "exec", "publish", "spublish", "script");

  @FunctionalInterface
  interface Step {
    void run() throws IOException;
  }

  final ReplicationLink link;
  final CommandRouter router;
  final EventFollower events;
  final ChangedKeys changed = new ChangedKeys();
  private final WrittenKeys writtenKeys = new WrittenKeys();
  private final BitSet slots;
  private final Destination destination;
  private final ReadWriteLock writing;
  private final Clock clock;
  private final AtomicLong writes = new AtomicLong();
  private final AtomicLong deletions = new AtomicLong();
  private final CommandSplitter commands = new CommandSplitter(this::replay);
  private final byte[] buffer = new byte[READ_BYTES];
  private volatile long lastWriteMillis;

  /** The source's replication offset up to which the target has all writes. */
  private long offset;

  private int database;

  /** The source primary's named stores as of the current replication offset, by database number. */
  private final Map<Integer, StoreDefinition> stores = new HashMap<>();

  ShardFollower(
      ReplicationLink link,
      Destination destination,
      CommandRouter router,
      EventFollower events,
      Clock clock) {
    this.link = link;
    slots = link.slots;
    this.destination = destination;
    writing = destination.stores.writing;
    this.router = router;
    this.events = events;
    this.clock = clock;
  }

  /** The number of replayed writes, not counting deletions. */
  long writes() {
    return writes.get();
  }

  /** The number of replayed deletions of keys or hash fields. */
  long deletions() {
    return deletions.get();
  }

  /**
   * When the snapshot or the latest of the {@link #writes} was replayed, by the monotonic clock.
   */
  long lastWriteMillis() {
    return lastWriteMillis;
  }

  private void countWrite() {
    writes.incrementAndGet();
    lastWriteMillis = clock.monotonicMillis();
  }

  /** Records a write that is missing from the replication stream. */
  void noteWrite(ChangedKeys.Key key) {
    countWrite();
    changed.add(key);
  }

  /** Copies the snapshot. */
  void copy() throws IOException {
    send(() -> RdbPayloads.read(link.snapshot, key -> slots.get(ShardMap.slot(key)), this));
    events.endSnapshot();
    offset = link.start();
    lastWriteMillis = clock.monotonicMillis();
  }

  /**
   * Replays the writes up to a replication offset, and none beyond.
   *
   * @param peer the link's connection to the primary that has reported the offset
   */
  void advanceTo(long end, ReplicationLink.Peer peer) throws IOException {
    do {
      if (offset < end && link.stream.await(POLL_MILLIS)) {
        int n = link.stream.read(buffer, 0, (int) Math.min(buffer.length, end - offset));
        send(() -> commands.write(buffer, 0, n));
        events.flush();
        offset += n;
        link.acknowledge(offset);
      }
      if (!link.peer().equals(peer)) {
        throw new RetryException("the connection to the source has been replaced");
      }
    } while (offset < end);
  }

  /** Runs a step that queues commands for a database of the target, and waits for their replies. */
  void inDatabase(int number, Step step) throws IOException {
    send(
        () -> {
          if (isDropped(number)) {
            throw new RetryException("the source has dropped a store");
          }
          step.run();
        });
  }

  private void send(Step step) throws IOException {
    writing.readLock().lock();
    try {
      step.run();
      router.flush();
    } finally {
      writing.readLock().unlock();
    }
  }

  @Override
  public void key(RdbPayloads.Key key) throws IOException {
    if (!isDropped(key.database())) {
      destination.add(router, key, /* mayBeEvicted= */ false);
    }
  }

  @Override
  public void function(byte[] code) throws IOException {
    destination.addFunctions(router, code);
  }

  @Override
  public void catalogEntry(CatalogEntry entry) throws IOException {
    if (!isDropped(entry.database())) {
      destination.define(router, entry);
    }
  }

  @Override
  public void auxField(String name, RdbString value) throws IOException {
    if (name.equals(RdbFileWriter.STORE_FIELD)) {
      addStore(StoreDefinition.of(value.text()));
    } else if (name.equals("repl-stream-db")) {
      database = Math.max(0, Integer.parseInt(value.text()));
    } else {
      events.auxField(name, value);
    }
  }

  private void replay(byte[][] words) throws IOException {
    String name = lowerCase(words, 0);
    if (name.equals("select")) {
      database = Integer.parseInt(lowerCase(words, 1));
    } else if (name.equals("replconf")) {
      if (lowerCase(words, 1).equals("events") && events.follow(words[words.length - 1])) {
        countWrite();
      }
    } else if (name.equals("ping")) {
      router.ping();
    } else if (!IGNORED.contains(name)) {
      if (DELETIONS.contains(name)) {
        deletions.addAndGet(words.length - 1);
      } else {
        countWrite();
      }
      switch (name) {
        case "flushall", "flushdb" -> flush(name.equals("flushall"));
        case "function" -> changeFunctions(words);
        case "store.create", "store.alter", "store.drop" ->
            changeStore(name, Arrays.stream(words).skip(1).map(Bytes::string).toList());
        case "swapdb" -> swap(words);
        case "cluster" -> throw resharded();
        case "del", "unlink" -> {
          for (int i = 1; i < words.length; i++) {
            write(words[i], words[0], words[i]);
          }
        }
        case "mset", "msetnx" -> {
          for (int i = 1; i + 1 < words.length; i += 2) {
            write(words[i], "SET", words[i], words[i + 1]);
          }
        }
        case "json.mset" -> {
          for (int i = 1; i + 2 < words.length; i += 3) {
            write(words[i], "JSON.SET", words[i], words[i + 1], words[i + 2]);
          }
        }
        case "table.applyview" -> define(name, words);
        // Use the idempotent form, because every primary of a cluster propagates the same change.
        case String other
            when other.contains("ft.") && IndexCommands.idempotentName(other) != null ->
            define(requireNonNull(IndexCommands.idempotentName(other)), words);
        // Skip FT._RESTOREIFNX, which only copies an index that another source primary already has.
        case "ft._restoreifnx", "_ft._restoreifnx" -> {}
        case "ts.madd" -> {
          for (int i = 1; i + 2 < words.length; i += 3) {
            write(words[i], words[0], words[i], words[i + 1], words[i + 2]);
          }
        }
        default -> {
          List<ChangedKeys.Key> keys = writtenKeys.of(name, words, database, stores.values());
          write(keys.getFirst().bytes(), (Object[]) words);
          for (int i = 1; i < keys.size() && !isDropped(database); i++) {
            changed.add(keys.get(i));
          }
        }
      }
    }
  }

  /** Replays a change of a search index, a dictionary or a view under the given command name. */
  private void define(String name, byte[][] words) throws IOException {
    if (!isDropped(database)) {
      words[0] = Bytes.of(name);
      destination.define(router, database, words);
    }
  }

  private boolean isDropped(int number) {
    return !stores.isEmpty() && destination.stores.isDropped(stores.get(number));
  }

  private void addStore(StoreDefinition store) throws IOException {
    stores.put(store.number(), store);
    if (!isDropped(store.number())) {
      destination.stores.add(router, store);
    }
  }

  /**
   * Replays STORE.CREATE, STORE.ALTER or STORE.DROP. Every primary of a source cluster propagates
   * the same change, at different times.
   */
  private void changeStore(String command, List<String> arguments) throws IOException {
    String name = arguments.getFirst();
    StoreDefinition store =
        stores.values().stream().filter(each -> each.name().equals(name)).findAny().orElse(null);
    if (command.equals("store.create")) {
      addStore(StoreDefinition.of(arguments));
    } else if (command.equals("store.drop") && store != null) {
      stores.remove(store.number());
      changed.invalidate();
      dropStore(store);
    } else if (command.equals("store.alter") && !destination.stores.isDropped(store)) {
      destination.stores.alter(router, name, arguments.subList(1, arguments.size()));
    }
  }

  private void dropStore(StoreDefinition store) throws IOException {
    router.flush();
    writing.readLock().unlock();
    writing.writeLock().lock();
    try {
      destination.stores.drop(router, store);
    } finally {
      writing.readLock().lock();
      writing.writeLock().unlock();
    }
  }

  private static String lowerCase(byte[][] words, int i) {
    return i < words.length ? Bytes.lower(Bytes.string(words[i])) : "";
  }

  private void write(byte[] key, Object... words) throws IOException {
    int slot = ShardMap.slot(key);
    if (!slots.get(slot)) {
      throw resharded();
    } else if (!isDropped(database)) {
      router.write(database, slot, words);
      changed.add(database, key);
    }
  }

  /**
   * Returns the error for a source that is resharding. The replication streams of two primaries
   * have no common order, so a key that migrates between them could be lost.
   */
  static TransferException resharded() {
    return new TransferException("slots of the source are moving; import when that is over");
  }

  private boolean hasAllSlots() {
    return slots.cardinality() == Slots.COUNT;
  }

  /**
   * Replays FLUSHDB or FLUSHALL, deleting only the target's keys in this source primary's slots.
   */
  private void flush(boolean isAll) throws IOException {
    if (!isAll && isDropped(database)) {
      return;
    }
    // A flush removes the definitions too, except in a Hydrion cluster. A Redis cluster removes
    // them from one node only.
    if ((link.peer().isOfCluster() || router.map().isCluster())
        && destination.defined.stream().anyMatch(each -> isAll || each == database)) {
      throw new TransferException(
          "the source has flushed a database with indexes, dictionaries or views, which an import"
              + " from or into a cluster cannot follow");
    }
    router.requireDatabase(isAll ? 0 : database);
    if (hasAllSlots()) {
      for (NodeClient client : router.primaries()) {
        client.select(isAll ? 0 : database);
        client.call(isAll ? "FLUSHALL" : "FLUSHDB");
      }
      return;
    }
    for (int each : isAll ? router.databases() : Set.of(database)) {
      router.scan(
          each,
          keys -> {
            for (byte[] key : keys) {
              if (slots.get(ShardMap.slot(key))) {
                router.write(each, ShardMap.slot(key), "UNLINK", key);
              }
            }
          });
    }
  }

  private void swap(byte[][] words) throws IOException {
    if (!hasAllSlots()) {
      throw new TransferException("one shard of the source has swapped its databases");
    }
    changed.invalidate();
    for (NodeClient client : router.primaries()) {
      client.call((Object[]) words);
    }
  }

  /**
   * Replays a FUNCTION command idempotently, because every source primary propagates the same
   * change.
   */
  private void changeFunctions(byte[][] words) throws IOException {
    String action = lowerCase(words, 1);
    for (NodeClient client : router.primaries()) {
      if (action.equals("load")) {
        client.call("FUNCTION", "LOAD", "REPLACE", words[words.length - 1]);
      } else if (action.equals("restore") && !lowerCase(words, 3).equals("flush")) {
        client.call("FUNCTION", "RESTORE", words[2], "REPLACE");
      } else if (client.attempt((Object[]) words) instanceof ReplyError error
          && !error.message().equals("ERR Library not found")) {
        throw client.refusal("FUNCTION " + action, error);
      }
    }
  }

  @Override
  public void close() {
    link.close();
    events.close();
    router.close();
  }
}
