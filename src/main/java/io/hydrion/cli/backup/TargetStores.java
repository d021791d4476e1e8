package io.hydrion.cli.backup;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.NamedStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/**
 * Manages the named stores on the target of a restore or import. During the transfer their eviction
 * and default TTL are disabled; the real options are applied at the end. Thread-safe.
 */
final class TargetStores {
  private static final String NO_EVICTION = "noeviction";

  private final Progress progress;

  /**
   * The stores whose eviction and TTL are disabled during the transfer, with the definitions to
   * apply at the end.
   */
  private final Map<String, StoreDefinition> suspended = new LinkedHashMap<>();

  /**
   * The database numbers, by name, of the stores already copied from the source. Every source
   * primary reports all stores, so duplicates must be detected.
   */
  private final Map<String, Integer> added = new HashMap<>();

  /**
   * The IDs of the stores that at least one source primary has dropped. Other primaries may lag and
   * still send writes for them.
   */
  private final Set<Long> dropped = ConcurrentHashMap.newKeySet();

  /**
   * Each {@link ShardFollower} holds this lock in shared mode while writing to the target. Dropping
   * a store takes it exclusively.
   */
  final ReadWriteLock writing = new ReentrantReadWriteLock();

  private boolean hasEnded;

  TargetStores(Progress progress) {
    this.progress = progress;
  }

  /**
   * Returns the database numbers of a server's named stores, by name. Empty if the server does not
   * support STORE.LIST.
   */
  static Map<String, Integer> numbers(NodeClient node) throws IOException {
    Map<String, Integer> numbers = new LinkedHashMap<>();
    pairs(node.attempt("STORE.LIST"))
        .forEach((name, number) -> numbers.put(name, Integer.valueOf(number)));
    return numbers;
  }

  static Map<String, String> info(NodeClient node, String store) throws IOException {
    return pairs(node.attempt("STORE.INFO", store));
  }

  private static Map<String, String> pairs(@Nullable Object reply) {
    Map<String, String> pairs = new LinkedHashMap<>();
    List<?> words = NodeClient.list(reply);
    for (int i = 0; i + 1 < words.size(); i += 2) {
      pairs.put(NodeClient.text(words.get(i)), NodeClient.text(words.get(i + 1)));
    }
    return pairs;
  }

  /**
   * Throws if the source's stores conflict with the target's, or the target lacks a needed
   * database. Changes nothing.
   *
   * @param databases the source databases that contain keys
   */
  void check(CommandRouter router, Map<String, Integer> stores, Set<Integer> databases)
      throws IOException {
    for (Map.Entry<String, Integer> own : numbers(router.primaries().getFirst()).entrySet()) {
      for (Map.Entry<String, Integer> wanted : stores.entrySet()) {
        if (own.getKey().equals(wanted.getKey()) != own.getValue().equals(wanted.getValue())) {
          throw conflict(wanted.getKey(), wanted.getValue(), own.getKey(), own.getValue());
        }
      }
    }
    for (int database : databases) {
      if (!stores.containsValue(database)) {
        router.requireDatabase(database);
      }
    }
  }

  private static TransferException conflict(String name, int number, String own, int ownNumber) {
    return new TransferException(
        "the store '%s' must be database %s, but the target has the store '%s' as database %s"
            .formatted(name, number, own, ownNumber));
  }

  /**
   * Temporarily disables eviction and TTLs for the target's existing stores among the given
   * databases.
   */
  synchronized void suspendOwn(CommandRouter router, Set<Integer> databases) throws IOException {
    NodeClient node = router.primaries().getFirst();
    for (Map.Entry<String, Integer> store : numbers(node).entrySet()) {
      if (databases.contains(store.getValue()) && !added.containsKey(store.getKey())) {
        StoreDefinition own = own(node, store.getKey(), store.getValue());
        if (!lenient(own).equals(own)) {
          alter(router, own);
        }
      }
    }
  }

  private static StoreDefinition own(NodeClient node, String name, int number) throws IOException {
    Map<String, String> info = info(node, name);
    List<String> words = new ArrayList<>(StoreOptions.PLAIN.words());
    for (int i = 0; i < words.size(); i += 2) {
      words.set(i + 1, info.getOrDefault(words.get(i), words.get(i + 1)));
    }
    return new StoreDefinition(name, number, StoreOptions.PLAIN.with(words));
  }

  /**
   * Creates a source store on the target. If the store exists there, it gets the source's options.
   */
  synchronized void add(CommandRouter router, StoreDefinition store) throws IOException {
    Integer earlier = added.putIfAbsent(store.name(), store.number());
    if (earlier != null) {
      requireNumber(store, earlier);
      return;
    }
    NodeClient node = router.primaries().getFirst();
    Integer number = numbers(node).get(store.name());
    if (number == null) {
      requireRunning();
      StoreDefinition lenient = lenient(store);
      node.call(lenient.command().toArray());
      suspended.put(store.name(), store);
      await(router, lenient);
      return;
    }
    requireNumber(store, number);
    StoreOptions own =
        suspended.getOrDefault(store.name(), own(node, store.name(), number)).options();
    StoreOptions shown =
        store.options().with(List.of("policy", NamedStore.policyName(store.options())));
    if (!own.equals(StoreOptions.PLAIN) && !own.equals(shown)) {
      progress.say("The target's store '" + store.name() + "' gets the options of the source.");
    }
    alter(router, store);
  }

  private static void requireNumber(StoreDefinition store, int number) throws TransferException {
    if (store.number() != number) {
      throw conflict(store.name(), store.number(), store.name(), number);
    }
  }

  /** Replays a STORE.ALTER from the source on the target. */
  synchronized void alter(CommandRouter router, String name, List<String> changes)
      throws IOException {
    StoreDefinition old = added.containsKey(name) ? suspended.get(name) : StoreDefinition.DEFAULT;
    if (old != null && old.name().equals(name)) {
      added.put(name, old.number());
      alter(router, new StoreDefinition(name, old.number(), old.options().with(changes)));
    }
  }

  /** Replays a STORE.DROP on the target, only for the first source primary that reports it. */
  synchronized void drop(CommandRouter router, StoreDefinition store) throws IOException {
    boolean isFirst = store.id() == StoreDefinition.NO_ID || dropped.add(store.id());
    if (isFirst && added.remove(store.name()) != null) {
      suspended.remove(store.name());
      router.primaries().getFirst().call("STORE.DROP", store.name());
    }
  }

  /**
   * Whether the store has been dropped, so that late writes to it must be skipped. A null store
   * stands for a plain database.
   */
  boolean isDropped(@Nullable StoreDefinition store) {
    return store != null && dropped.contains(store.id());
  }

  private void alter(CommandRouter router, StoreDefinition store) throws IOException {
    requireRunning();
    suspended.put(store.name(), store);
    set(router, lenient(store));
  }

  private void requireRunning() throws TransferException {
    if (hasEnded) {
      throw new TransferException("the source has changed a store after the end");
    }
  }

  /**
   * Returns the store definition with eviction and the default TTL disabled. A store with a disk
   * tier keeps its memory limit, which is what moves its values to disk.
   */
  private static StoreDefinition lenient(StoreDefinition store) {
    StoreOptions options = store.options();
    if (options.ttlSeconds() > 0
        || !NamedStore.policyName(options).equals(StoreOptions.AUTOMATIC)) {
      long limit = options.engine() == StoreOptions.Engine.MEMORY ? 0 : options.maxmemory();
      options =
          options.with(
              List.of("ttl", "0", "maxdisk", "0", "policy", NO_EVICTION, "maxmemory", "" + limit));
    }
    return new StoreDefinition(store.name(), store.number(), options);
  }

  private static void set(CommandRouter router, StoreDefinition store) throws IOException {
    router.primaries().getFirst().call(store.alteration().toArray());
    await(router, store);
  }

  /** Waits until all target primaries have the given store definition. */
  static void await(CommandRouter router, StoreDefinition store) throws IOException {
    for (NodeClient node : router.primaries()) {
      for (int attempt = 0; !has(node, store); attempt++) {
        router.awaitRetry(
            attempt, new TransferException("not all nodes get the store '" + store.name() + "'"));
      }
    }
  }

  private static boolean has(NodeClient node, StoreDefinition store) throws IOException {
    Map<String, String> info = info(node, store.name());
    String policy = NamedStore.policyName(store.options());
    return policy.equals(info.get("policy"))
        && (!policy.equals(NO_EVICTION)
            || Long.toString(store.options().ttlSeconds()).equals(info.get("ttl")));
  }

  /**
   * Applies the real options to all stores at the end of the transfer.
   *
   * @return the names of the stores that exceed their limit and are now evicting keys
   */
  synchronized List<String> finish(CommandRouter router) throws IOException {
    hasEnded = true;
    List<String> full = new ArrayList<>();
    for (StoreDefinition store : List.copyOf(suspended.values())) {
      long evictedBefore = 0;
      for (NodeClient node : router.primaries()) {
        evictedBefore += number(info(node, store.name()), "evicted_keys");
      }
      set(router, store);
      suspended.remove(store.name());
      if (evicts(router, store, evictedBefore)) {
        full.add(store.name());
        progress.say("The store '" + store.name() + "' is full, and evicts keys.");
      }
    }
    return full;
  }

  private static boolean evicts(CommandRouter router, StoreDefinition store, long evictedBefore)
      throws IOException {
    StoreOptions options = store.options();
    boolean isInMemory = options.engine() == StoreOptions.Engine.MEMORY;
    boolean mayEvict =
        (isInMemory ? options.maxmemory() : options.maxdisk()) > 0
            && !options.policy().equals(NO_EVICTION);
    long evicted = 0;
    for (NodeClient node : router.primaries()) {
      Map<String, String> info = info(node, store.name());
      evicted += number(info, "evicted_keys");
      if (mayEvict
          && number(info, "keys") > 0
          && number(info, isInMemory ? "used_memory" : "used_disk")
              > number(info, isInMemory ? "maxmemory" : "maxdisk")) {
        return true;
      }
    }
    return evicted > evictedBefore;
  }

  private static long number(Map<String, String> info, String field) {
    return Long.parseLong(info.getOrDefault(field, "0"));
  }

  /**
   * Restores the stores' real options after a failed transfer. Uses new connections, because the
   * old ones may be broken.
   */
  synchronized void abandon(Deployment target) {
    hasEnded = true;
    if (suspended.isEmpty()) {
      return;
    }
    try (CommandRouter router = new CommandRouter(target, target.map())) {
      finish(router);
    } catch (IOException e) {
      progress.say("The stores " + suspended.keySet() + " lack their options: " + e.getMessage());
    }
  }
}
