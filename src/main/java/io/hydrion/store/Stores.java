package io.hydrion.store;

import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.MissRatioCurve;
import io.hydrion.store.policy.RedisPolicy;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The registry of databases, with the names and settings of those that are named stores.
 * Thread-safe. Client-visible state changes only under the locks of all shards, so it is stable
 * while a command runs.
 */
public final class Stores {
  /** The maximum number of named stores, in addition to the plain databases. */
  public static final int MAX = 1000;

  /**
   * The lowest database number assigned to a named store, even if there are fewer plain databases,
   * as in a cluster.
   */
  private static final int FIRST_NUMBER = 16;

  /** The disk tier shared by all stores with ENGINE hybrid or disk. */
  public record Tier(DiskTier disk, ColdRecord.Serializer serializer) {}

  /** Receives the part of a partition that is on disk. */
  public interface ColdVisitor {
    void visit(int database, ColdKeys cold);
  }

  /**
   * The minimum maxmemory for estimating the hit rate. Below it, the estimator would use too large
   * a share of the memory.
   */
  private static final long ESTIMATED_MIN = 8 << 20;

  private final Keyspace keyspace;
  private final int plain;
  private final int capacity;

  /**
   * The stores by database number. Indexes from {@link #capacity} up hold staged stores, which are
   * being loaded to replace the current ones.
   */
  private final @Nullable NamedStore[] byDatabase;

  /** The bytes of the indexes that modules keep on each database's keys. */
  private final AtomicLongArray secondaryIndexBytes;

  private volatile List<NamedStore> all = List.of();
  private volatile Map<String, NamedStore> byName = Map.of();
  private volatile int databases;
  private volatile boolean isUsed;
  private volatile Runnable beforeUse = () -> {};
  private volatile Consumer<String> onDrop = name -> {};
  private volatile @Nullable MissRatioCurve serverCurve;
  private volatile EvictionPolicy serverPolicy = new RedisPolicy(MaxmemoryPolicy.NOEVICTION, 0, 0);
  private volatile LongSupplier serverLimit = () -> 0;

  private volatile @Nullable Tier tier;
  private volatile @Nullable TierException openFailure;
  private volatile Supplier<Tier> opener =
      () -> {
        throw new TierException("does not exist", null);
      };
  private volatile StoreOptions.Engine forcedEngine = StoreOptions.Engine.MEMORY;

  /**
   * The databases whose keys were restored from the disk tier, and are therefore skipped when the
   * persistence files are loaded.
   */
  private final Set<Integer> reopened = ConcurrentHashMap.newKeySet();

  /** The databases between which keys have been copied or moved since the server started. */
  private final Set<Integer> sharing = ConcurrentHashMap.newKeySet();

  Stores(Keyspace keyspace, int plain) {
    this.keyspace = keyspace;
    this.plain = plain;
    databases = plain;
    capacity = Math.max(plain, FIRST_NUMBER) + MAX;
    byDatabase = new NamedStore[2 * capacity];
    secondaryIndexBytes = new AtomicLongArray(2 * capacity);
  }

  /**
   * Whether a named store has ever existed. If not, commands can skip all store-specific checks.
   */
  public boolean isUsed() {
    return isUsed;
  }

  /**
   * Sets a task to run before the first named store comes into use, that is, before {@link #isUsed}
   * becomes true. The task may run more than once.
   */
  public void beforeUse(Runnable task) {
    assert !isUsed;
    beforeUse = task;
  }

  private void markUsed() {
    beforeUse.run();
    isUsed = true;
  }

  /** An exclusive upper bound on all database numbers used so far. */
  int databases() {
    return databases;
  }

  /**
   * The exclusive limit for database numbers. A database that is being loaded is staged at its own
   * number plus this value.
   */
  public int capacity() {
    return capacity;
  }

  /** Whether there is a plain database or a store with this number. */
  public boolean exists(long database) {
    return exists(database, false);
  }

  /**
   * Whether a plain database or a store has this number.
   *
   * @param isLoaded whether to check the stores that are being loaded to replace the current ones
   */
  public boolean exists(long database, boolean isLoaded) {
    return database >= 0
        && (database < plain
            || (database < capacity
                && byDatabase[(int) database + (isLoaded ? capacity : 0)] != null));
  }

  /** Whether database 0 is the only one. */
  public boolean isSingle() {
    List<NamedStore> defined = all;
    return plain == 1 && (defined.isEmpty() || defined.getLast().database() == 0);
  }

  /** The number of plain databases, which exist without any named store being created. */
  public int plain() {
    return plain;
  }

  /**
   * Returns a database's named store, or null for a plain database. Database 0 is plain until its
   * options are altered.
   */
  public @Nullable NamedStore of(int database) {
    return isUsed ? byDatabase[database] : null;
  }

  /** All named stores, ordered by database number. */
  public List<NamedStore> all() {
    return all;
  }

  /** Like {@link #all}, but always includes the default store. */
  public List<NamedStore> withDefault() {
    List<NamedStore> defined = all;
    return !defined.isEmpty() && defined.getFirst().database() == 0
        ? defined
        : Stream.concat(Stream.of(new NamedStore(keyspace, 0)), defined.stream()).toList();
  }

  public List<StoreDefinition> definitions() {
    return all.stream().map(NamedStore::definition).toList();
  }

  /** The store with a name; null if there is none. The default store always exists. */
  public @Nullable NamedStore find(String name) {
    NamedStore found = byName.get(name);
    return found == null && name.equals(StoreDefinition.DEFAULT_NAME)
        ? new NamedStore(keyspace, 0)
        : found;
  }

  /** The database of the store with a name; -1 if there is none. */
  public int numberOf(String name) {
    NamedStore found = byName.get(name);
    if (found == null) {
      return name.equals(StoreDefinition.DEFAULT_NAME) ? 0 : -1;
    }
    return found.database();
  }

  public StoreOptions options(int database) {
    NamedStore store = of(database);
    return store == null ? StoreOptions.PLAIN : store.options();
  }

  /** Whether the keys of all databases are written to the server's files. */
  public boolean areAllPersisted() {
    return all.stream().allMatch(store -> store.options().persists());
  }

  /**
   * The memory that the stores use in addition to their keys, in bytes: eviction policies, hit
   * ratio estimators and the disk tier.
   */
  public long overhead() {
    long[] sum = {all.stream().mapToLong(NamedStore::overhead).sum() + serverPolicy.memory()};
    all.forEach(
        store -> {
          MissRatioCurve of = store.curve();
          sum[0] += of != null ? of.memory() : 0;
        });
    MissRatioCurve ofServer = serverCurve;
    sum[0] += ofServer != null ? ofServer.memory() : 0;
    Tier open = tier;
    if (open != null) {
      sum[0] += open.disk.engineMemory() + open.disk.tombstoneMemory();
      forEachCold((database, cold) -> sum[0] += cold.overhead());
    }
    return sum[0];
  }

  /** Counts more or fewer bytes of a database's search indexes and label indexes. */
  public void addSecondaryIndexBytes(int database, long delta) {
    secondaryIndexBytes.addAndGet(database, delta);
  }

  long secondaryIndexBytes(int database) {
    return secondaryIndexBytes.get(database);
  }

  /** The server-wide eviction policy, as set by maxmemory-policy. */
  public EvictionPolicy serverPolicy() {
    return serverPolicy;
  }

  /**
   * Changes the policy of the databases that have none of their own.
   *
   * @param limit gives maxmemory, in bytes; 0: none
   */
  public void setServerPolicy(EvictionPolicy value, LongSupplier limit) {
    value.attach(
        new EvictionPolicy.Store() {
          @Override
          public long keys() {
            return sumShared(Partition::size);
          }

          @Override
          public long bytes() {
            long most = limit.getAsLong();
            return Math.min(sumShared(Partition::memory), most > 0 ? most : Long.MAX_VALUE);
          }
        });
    serverPolicy = value;
    serverLimit = limit;
  }

  /**
   * Sums a statistic over the databases that use the server's eviction policy, without locking
   * them.
   */
  private long sumShared(ToLongFunction<Partition> of) {
    long sum = 0;
    for (int database = 0; database < databases; database++) {
      NamedStore store = of(database);
      sum += store == null || store.ownPolicy() == null ? keyspace.sum(database, of) : 0;
    }
    return sum;
  }

  /**
   * Begins to estimate the hit rate of all databases that have no limit of their own.
   *
   * @param limit maxmemory, in bytes; 0 if the server evicts nothing
   * @param hits supplies the keyspace hits of all databases
   * @param misses supplies the keyspace misses of all databases
   */
  public void estimateFor(long limit, LongSupplier hits, LongSupplier misses) {
    LongSupplier ownMisses = () -> misses.getAsLong() - ofLimited(NamedStore.Count.MISSES);
    LongSupplier reads =
        () -> hits.getAsLong() - ofLimited(NamedStore.Count.HITS) + ownMisses.getAsLong();
    serverCurve = limit < ESTIMATED_MIN ? null : new MissRatioCurve(limit, reads, ownMisses);
  }

  private long ofLimited(NamedStore.Count count) {
    return all.stream().mapToLong(store -> store.curve() == null ? 0 : store.counted(count)).sum();
  }

  /** The miss ratio curve that covers a database's keys, or null if there is none. */
  public @Nullable MissRatioCurve curve(int database) {
    NamedStore store = of(database);
    MissRatioCurve own = store == null ? null : store.curve();
    return own == null ? serverCurve : own;
  }

  /** The eviction policy for a database's keys. */
  public EvictionPolicy policy(int database) {
    NamedStore store = of(database);
    EvictionPolicy own = store == null ? null : store.ownPolicy();
    return own == null ? serverPolicy : own;
  }

  /**
   * Returns a free database number for a new store, or -1 if there is none. Numbers of dropped
   * stores are reused last, since clients may still be configured with them.
   *
   * @param unused an exclusive upper bound on the numbers that stores have used so far
   */
  public int freeNumber(int unused, IntPredicate isTaken) {
    int next = Math.max(unused, FIRST_NUMBER);
    for (int i = 0; i < capacity; i++) {
      int number = (next + i) % capacity;
      if (number >= Math.max(plain, FIRST_NUMBER) && !isTaken.test(number)) {
        return number;
      }
    }
    return -1;
  }

  /**
   * Creates a store. A plain database with its number becomes that store.
   *
   * @throws IllegalArgumentException with a message for the client; nothing has changed then
   */
  public NamedStore create(StoreDefinition wanted) {
    int number =
        wanted.number() == StoreDefinition.ANY_NUMBER
            ? freeNumber(databases, this::exists)
            : wanted.number();
    if (find(wanted.name()) != null) {
      throw new IllegalArgumentException("the store '" + wanted.name() + "' exists");
    } else if (number < 0) {
      throw new IllegalArgumentException("there can be at most " + MAX + " stores");
    }
    requireEmptyIfPersistenceChanges(number, wanted.options());
    requireRoomForDefinitions(number, wanted.options());
    return define(new StoreDefinition(wanted.name(), number, wanted.options()), false);
  }

  /**
   * Changes a store's options.
   *
   * @param isNew false when replaying a change that was made on another node or before a restart
   * @throws IllegalArgumentException with a message for the client; nothing has changed then
   */
  public NamedStore alter(NamedStore store, StoreOptions options, boolean isNew) {
    return put(store.definition().with(options), isNew);
  }

  /** As {@link #alter}, but it creates the store if there is none. */
  public NamedStore put(StoreDefinition next, boolean isNew) {
    if (!isNew) {
      return define(next, false);
    }
    requireEmptyIfPersistenceChanges(next.number(), next.options());
    requireRoomForDefinitions(next.number(), next.options());
    requireFitWithoutDisk(next);
    boolean isChange = exists(next.number()) && !options(next.number()).equals(next.options());
    NamedStore store = define(next, false);
    if (isChange) {
      store.noteNewOptions();
    }
    return store;
  }

  /** Rejects a lower limit under which definitions would displace the store's keys. */
  private void requireRoomForDefinitions(int database, StoreOptions next) {
    long limit = exists(database) ? options(database).maxmemory() : 0;
    if ((limit == 0 || next.maxmemory() < limit)
        && !keyspace.catalog().fits(database, next.maxmemory())) {
      throw new IllegalArgumentException(
          "MAXMEMORY must be four times what the store's indexes, dictionaries and views take to"
              + " define, which is "
              + keyspace.catalog().bytes(database)
              + " bytes");
    }
  }

  /**
   * Rejects a switch to ENGINE memory if the data on disk would not fit in the store's limit or in
   * the server's. Reads would otherwise evict keys one by one.
   */
  private void requireFitWithoutDisk(StoreDefinition next) {
    NamedStore store = exists(next.number()) ? of(next.number()) : null;
    StoreOptions options = next.options();
    if (store == null || !store.isTiered() || options.engine() != StoreOptions.Engine.MEMORY) {
      return;
    }
    long ownRoom = room(options.maxmemory(), store.memory());
    long room = Math.min(ownRoom, serverRoom());
    if (!fitsOnceLoaded(store.database(), options, room)) {
      throw new IllegalArgumentException(
          "ENGINE memory needs a %s that holds the data on disk"
              .formatted(room == ownRoom ? "MAXMEMORY" : "maxmemory of the server"));
    }
  }

  /**
   * Whether all keys of a database can replace those of another without being evicted there. The
   * caller holds all shard locks.
   */
  public boolean canTakeKeys(int from, int to) {
    NamedStore target = of(to);
    long inMemory = keyspace.sum(from, Partition::memory);
    if (target != null && target.isTiered()) {
      return target.canHold(inMemory + keyspace.sum(from, Stores::diskBytes));
    }
    StoreOptions options = options(to);
    long used = inMemory + secondaryIndexBytes(from);
    long room = room(options.maxmemory(), used);
    boolean losesDisk = options(from).engine() != StoreOptions.Engine.MEMORY;
    return (target == null || target.canHold(used))
        && fitsOnceLoaded(from, options, losesDisk ? Math.min(room, serverRoom()) : room);
  }

  private static long diskBytes(Partition of) {
    ColdKeys cold = of.cold();
    return cold != null ? cold.diskBytes() : 0;
  }

  /** Whether a database's values on disk take at most so many bytes of memory under new options. */
  private boolean fitsOnceLoaded(int database, StoreOptions options, long room) {
    long needed = 0;
    for (int i = 0; i < keyspace.shardCount() && room < Long.MAX_VALUE; i++) {
      Partition partition = keyspace.shard(i).partition(database);
      ColdKeys cold = partition != null ? partition.cold() : null;
      needed += cold != null ? cold.bytesToLoad(options.compression(), room - needed) : 0;
    }
    return needed <= room;
  }

  private long serverRoom() {
    return room(serverLimit.getAsLong(), keyspace.memory() + overhead());
  }

  private static long room(long limit, long used) {
    return limit == 0 ? Long.MAX_VALUE : Math.max(0, limit - used);
  }

  /**
   * Rejects a change of PERSIST on a non-empty store, because the persistence files would contain
   * only part of the history of its keys and definitions.
   */
  private void requireEmptyIfPersistenceChanges(int database, StoreOptions next) {
    if (exists(database)
        && options(database).persists() != next.persists()
        && (keyspace.size(database) > 0
            || keyspace.catalog().entries().stream()
                .anyMatch(entry -> entry.database() == database))) {
      throw new IllegalArgumentException(
          "PERSIST can only change while the store is empty, and has no indexes, dictionaries or"
              + " views");
    }
  }

  /**
   * Creates a store, or changes its options, as recorded in a snapshot.
   *
   * @param isLoaded whether the store is being loaded to {@linkplain #adoptLoaded replace} the
   *     current stores
   * @throws IllegalArgumentException with a message for the client; nothing has changed then
   */
  public synchronized NamedStore define(StoreDefinition definition, boolean isLoaded) {
    int number = definition.number();
    if (number < 0 || number >= capacity) {
      throw new IllegalArgumentException("the number of a store must be below " + capacity);
    }
    int database = isLoaded ? capacity + number : number;
    NamedStore old = byDatabase[database];
    if (old != null && !old.definition().name().equals(definition.name())) {
      throw new IllegalArgumentException(
          "database " + number + " is the store '" + old.definition().name() + "'");
    } else if (old == null && !isLoaded && byName.containsKey(definition.name())) {
      throw new IllegalArgumentException("the store '" + definition.name() + "' exists");
    }
    NamedStore store = old == null ? new NamedStore(keyspace, database) : old;
    store.define(definition);
    byDatabase[database] = store;
    databases = Math.max(databases, number + 1);
    markUsed();
    index();
    return store;
  }

  /** Removes a store's definition. The store must have no keys. */
  public synchronized void drop(int database) {
    NamedStore store = byDatabase[database];
    if (store != null) {
      onDrop.accept(store.definition().name());
    }
    byDatabase[database] = null;
    index();
  }

  /** Sets a listener that is told the name of each store that is dropped. */
  public void onDrop(Consumer<String> listener) {
    onDrop = listener;
  }

  /** Removes all store definitions. The stores must have no keys. */
  synchronized void clear() {
    Arrays.fill(byDatabase, 0, capacity, null);
    index();
  }

  /** Replaces all stores by those that have been loaded; the caller swaps their keys. */
  public synchronized void adoptLoaded() {
    System.arraycopy(byDatabase, capacity, byDatabase, 0, capacity);
    dropLoaded();
    index();
    all.forEach(store -> store.moveTo(store.definition().number()));
  }

  synchronized void dropLoaded() {
    Arrays.fill(byDatabase, capacity, 2 * capacity, null);
    reopened.clear();
  }

  // ---- the disk tier

  /** The disk tier, or null if no store has needed it yet. */
  public @Nullable Tier tier() {
    return tier;
  }

  /**
   * Returns the disk tier, opening it if necessary, which takes about a second.
   *
   * @throws TierException if it cannot be opened
   */
  public Tier openTier() {
    Tier open = tier;
    if (open == null) {
      try {
        open = opener.get();
      } catch (TierException e) {
        openFailure = e;
        throw e;
      }
      tier = open;
    }
    return open;
  }

  /** Why the last attempt to open or write the disk tier failed, or null if it succeeded. */
  public @Nullable TierException tierFailure() {
    Tier open = tier;
    return open != null ? open.disk.writeFailure() : openFailure;
  }

  /** Sets the supplier that opens the disk tier. It must return the same instance on each call. */
  public void setOpener(Supplier<Tier> value) {
    opener = value;
  }

  /**
   * Visits the on-disk part of every partition, including those of databases being loaded. Takes no
   * locks.
   */
  public void forEachCold(ColdVisitor visitor) {
    for (int first : List.of(0, capacity)) {
      for (int database = first; database < first + databases; database++) {
        for (int i = 0; i < keyspace.shardCount(); i++) {
          Partition partition = keyspace.shard(i).partition(database);
          ColdKeys cold = partition != null ? partition.cold() : null;
          if (cold != null) {
            visitor.visit(database, cold);
          }
        }
      }
    }
  }

  /** The storage engine to which tests force all values to move after each command. */
  public StoreOptions.Engine forcedEngine() {
    return forcedEngine;
  }

  public void force(StoreOptions.Engine engine) {
    forcedEngine = engine;
    if (engine != StoreOptions.Engine.MEMORY) {
      markUsed();
    }
  }

  /**
   * Moves all values of a partition to disk, and returns true if none is left in memory. The caller
   * holds the shard's lock.
   */
  public boolean demoteAll(Partition partition, ColdKeys.Demotion how) {
    return partition.cold(openTier()).demoter().demoteAll(how) == 0;
  }

  /** Records that keys are copied or moved between two databases. */
  public void share(int one, int other) {
    if (one != other) {
      sharing.addAll(List.of(one, other));
    }
  }

  /** Whether the append log may have commands that use both this database and another. */
  public boolean hasSharedKeys(int database) {
    return sharing.contains(database);
  }

  /**
   * Restores a partition's keys from the disk tier of a previous server run, and returns their
   * number.
   */
  public synchronized int reopen(Tier from, int database, int shardIndex, long id) {
    if (database >= capacity) {
      throw new IllegalArgumentException("there is no database " + database);
    }
    Shard shard = keyspace.shard(shardIndex);
    databases = Math.max(databases, database + 1);
    reopened.add(database);
    from.disk.reserveIds(id);
    shard.lock();
    try {
      ColdKeys cold = shard.partitionForWrite(capacity + database).attach(from, id);
      cold.reopen();
      return cold.onDisk();
    } finally {
      shard.unlock();
    }
  }

  /**
   * Whether a database was restored from the disk tier, so that its keys in the persistence files
   * must be skipped.
   */
  public boolean isReopened(int database) {
    return !reopened.isEmpty() && reopened.contains(database);
  }

  /**
   * Moves the keys restored by {@link #reopen} into the live databases, once the persistence files
   * have been loaded.
   */
  public void adoptReopened(Runnable ifAny) {
    boolean hasAny = !reopened.isEmpty();
    for (int database : reopened) {
      keyspace.locks().lock(keyspace.allShards());
      try {
        for (int i = 0; i < keyspace.shardCount(); i++) {
          keyspace.shard(i).swap(database, capacity + database);
          keyspace.shard(i).drop(capacity + database);
          Partition partition = keyspace.shard(i).partition(database);
          if (partition != null) {
            partition.markConsumers(); // unread values on disk may include streams with consumers
          }
        }
      } finally {
        keyspace.locks().unlock(keyspace.allShards());
      }
    }
    reopened.clear();
    if (hasAny) {
      ifAny.run();
    }
  }

  private void index() {
    all = Arrays.stream(byDatabase, 0, databases).filter(Objects::nonNull).toList();
    byName =
        all.stream()
            .collect(Collectors.toMap(store -> store.definition().name(), Function.identity()));
  }
}
