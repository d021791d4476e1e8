package io.hydrion.store;

import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.RedisPolicy;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Which databases there are, and the names and settings of those that are stores. Thread-safe. What
 * clients can see changes only under the locks of all shards, so it holds while a command runs.
 */
public final class Stores {
  /** How many stores there can be beside the plain databases. */
  public static final int MAX = 1000;

  /** Stores get numbers from here on even with fewer plain databases, as in a cluster. */
  private static final int FIRST_NUMBER = 16;

  private final Keyspace keyspace;
  private final int plain;
  private final int capacity;

  /** From {@link #capacity} on: those that are being loaded to replace the others. */
  private final @Nullable NamedStore[] byDatabase;

  private volatile List<NamedStore> all = List.of();
  private volatile Map<String, NamedStore> byName = Map.of();
  private volatile int databases;
  private volatile boolean isUsed;
  private volatile EvictionPolicy serverPolicy = new RedisPolicy(MaxmemoryPolicy.NOEVICTION, 0, 0);

  Stores(Keyspace keyspace, int plain) {
    this.keyspace = keyspace;
    this.plain = plain;
    databases = plain;
    capacity = Math.max(plain, FIRST_NUMBER) + MAX;
    byDatabase = new NamedStore[2 * capacity];
  }

  /** Whether there has ever been a store. If not, commands need none of their rules. */
  public boolean isUsed() {
    return isUsed;
  }

  /** No database has ever had this number, or a higher one. */
  int databases() {
    return databases;
  }

  /** No database can have this number. A database that is being loaded has its own plus this. */
  public int capacity() {
    return capacity;
  }

  /** Whether there is a plain database or a store with this number. */
  public boolean exists(long database) {
    return exists(database, false);
  }

  /** As above; {@code isLoaded}: among those that will replace the others. */
  public boolean exists(long database, boolean isLoaded) {
    return database >= 0
        && (database < plain
            || (database < capacity
                && byDatabase[(int) database + (isLoaded ? capacity : 0)] != null));
  }

  /** How many databases there are without any store. */
  public int plain() {
    return plain;
  }

  /** Null for a plain database, which database 0 is until it is altered. */
  public @Nullable NamedStore of(int database) {
    return isUsed ? byDatabase[database] : null;
  }

  /** What {@link #of} gives, in the order of the numbers. */
  public List<NamedStore> all() {
    return all;
  }

  /** As {@link #all}, with the default store in any case. */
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

  public StoreOptions options(int database) {
    NamedStore store = of(database);
    return store == null ? StoreOptions.PLAIN : store.options();
  }

  /** Whether the keys of all databases are written to the server's files. */
  public boolean areAllPersisted() {
    return all.stream().allMatch(store -> store.options().persists());
  }

  /** The bytes that the stores hold besides their keys. */
  public long overhead() {
    return all.stream().mapToLong(NamedStore::overhead).sum();
  }

  /** The policy of maxmemory-policy. */
  public EvictionPolicy serverPolicy() {
    return serverPolicy;
  }

  public void setServerPolicy(EvictionPolicy value) {
    serverPolicy = value;
  }

  /** The policy for a database's keys. */
  public EvictionPolicy policy(int database) {
    NamedStore store = of(database);
    EvictionPolicy own = store == null ? null : store.ownPolicy();
    return own == null ? serverPolicy : own;
  }

  /**
   * A number for a new store; -1 if there is none. That of a dropped store comes last, since
   * clients may still have it in their settings.
   */
  private int freeNumber() {
    int next = Math.max(databases, FIRST_NUMBER);
    for (int i = 0; i < capacity; i++) {
      int number = (next + i) % capacity;
      if (number >= FIRST_NUMBER && !exists(number)) {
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
    int number = wanted.number() == StoreDefinition.ANY_NUMBER ? freeNumber() : wanted.number();
    if (find(wanted.name()) != null) {
      throw new IllegalArgumentException("the store '" + wanted.name() + "' exists");
    } else if (number < 0) {
      throw new IllegalArgumentException("there can be at most " + MAX + " stores");
    }
    requireEmptyIfPersistenceChanges(number, wanted.options());
    return define(new StoreDefinition(wanted.name(), number, wanted.options()), false);
  }

  /**
   * Changes a store's options.
   *
   * @param isNew false if this has been done before, elsewhere or before a restart
   * @throws IllegalArgumentException with a message for the client; nothing has changed then
   */
  public NamedStore alter(NamedStore store, StoreOptions options, boolean isNew) {
    StoreDefinition old = store.definition();
    StoreDefinition next = new StoreDefinition(old.name(), old.number(), options);
    if (isNew) {
      requireEmptyIfPersistenceChanges(old.number(), options);
    }
    return define(next, false);
  }

  /** The files would have only a part of the history of its keys. */
  private void requireEmptyIfPersistenceChanges(int database, StoreOptions next) {
    if (exists(database)
        && options(database).persists() != next.persists()
        && keyspace.size(database) > 0) {
      throw new IllegalArgumentException("PERSIST can only change while the store is empty");
    }
  }

  /**
   * Creates a store, or changes its options, as a snapshot says.
   *
   * @param isLoaded whether it is one of those that will {@linkplain #adoptLoaded replace} all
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
    isUsed = true;
    index();
    return store;
  }

  /** Forgets a store, which has no keys. */
  public synchronized void drop(int database) {
    byDatabase[database] = null;
    index();
  }

  /** Forgets all stores, which have no keys. */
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
  }

  private void index() {
    all = Arrays.stream(byDatabase, 0, databases).filter(Objects::nonNull).toList();
    byName =
        all.stream()
            .collect(Collectors.toMap(store -> store.definition().name(), Function.identity()));
  }
}
