package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Databases;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.policy.EvictionPolicies;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Changes the cluster-wide named stores, and keeps this node's stores in sync with them. Methods
 * that change them wait for the cluster, and fail with a {@link CommandError} or an {@link
 * IllegalArgumentException}. Thread-safe.
 */
public final class ClusterStores {
  /*
   * The topology defines which named stores exist. A primary applies differences as commands, which
   * reach its append log and its replicas. Keys are deleted only if the topology has a tombstone
   * with their store's ID. A store that is merely missing from the topology is proposed to the
   * cluster instead.
   *
   * A missing store must not be deleted, because a voter replays old topologies, and a recovery may
   * go back to one.
   */

  static final long CHECK_MILLIS = 250;

  /**
   * How long {@link #awaitInStep} waits for store definitions to be replicated from the primary, or
   * for a lease.
   */
  private static final long CATCH_UP_MILLIS = 2000;

  private static final long WAIT_NANOS = 2_000_000;

  private final Cluster cluster;
  private final ServerContext context;
  private final CommandExecutor executor;
  private final Stores stores;

  /**
   * The stores declared in this node's configuration that have not been created in the cluster yet.
   */
  private final List<StoreDefinition> declared;

  private final AtomicBoolean isApplying = new AtomicBoolean();
  private volatile List<String> problems = List.of();

  ClusterStores(Cluster cluster, ServerContext context, CommandExecutor executor) {
    this.cluster = cluster;
    this.context = context;
    this.executor = executor;
    stores = context.keyspace().stores();
    declared = new CopyOnWriteArrayList<>(context.settings().declaredStores());
  }

  private StoreCatalog catalog() {
    return cluster.view().topology().stores();
  }

  // ---- changing the cluster's stores

  /** Implements STORE.CREATE for the whole cluster, and returns the store's database number. */
  public int create(StoreDefinition wanted) {
    cluster.requireCurrent();
    int[] number = {0};
    change(
        catalog -> {
          StoreDefinition store = created(catalog, wanted);
          number[0] = store.number();
          return catalog.put(store);
        });
    return number[0];
  }

  /** Implements STORE.ALTER for the whole cluster. The options are name-value pairs. */
  public void alter(String name, List<String> options) {
    cluster.requireCurrent();
    change(
        catalog -> {
          StoreDefinition old = named(catalog, name);
          return catalog.put(altered(old, old.options().with(options)));
        });
  }

  /** Implements STORE.DROP for the whole cluster. */
  public void drop(String name) {
    cluster.requireCurrent();
    int[] number = {0};
    change(
        catalog -> {
          StoreDefinition store = named(catalog, name);
          require(store.number() != 0, "the default store cannot be dropped");
          require(
              !catalog.isFullOfTombstones()
                  || cluster.view().topology().nodes().stream().noneMatch(Node::hasFailed),
              "a failed node might miss a dropped store: start or forget it first");
          number[0] = store.number();
          return catalog.drop(store);
        });
    Predicate<CatalogEntry> isInStore = entry -> entry.database() == number[0];
    if (context.keyspace().catalog().entries().stream().anyMatch(isInStore)) {
      cluster.catalog().change(entries -> entries.stream().filter(isInStore.negate()).toList());
    }
  }

  private static StoreDefinition named(StoreCatalog catalog, String name) {
    StoreDefinition store = catalog.find(name);
    if (store != null) {
      return store;
    }
    require(name.equals(StoreDefinition.DEFAULT_NAME), "no such store");
    return StoreDefinition.DEFAULT;
  }

  private StoreDefinition created(StoreCatalog catalog, StoreDefinition wanted) {
    int number =
        wanted.number() == StoreDefinition.ANY_NUMBER
            ? stores.freeNumber(catalog.unusedNumber(), each -> catalog.at(each) != null)
            : wanted.number();
    require(
        number != 0 && catalog.find(wanted.name()) == null,
        "the store '" + wanted.name() + "' exists");
    require(number > 0, "there can be at most " + Stores.MAX + " stores");
    require(
        number >= stores.plain() && number < stores.capacity(),
        "the number of a store must be from %s to %s"
            .formatted(stores.plain(), stores.capacity() - 1));
    StoreDefinition other = catalog.at(number);
    if (other != null) {
      throw new IllegalArgumentException(
          "database " + number + " is the store '" + other.name() + "'");
    }
    requirePolicy(wanted.options());
    return new StoreDefinition(wanted.name(), number, wanted.options(), newId());
  }

  private static StoreDefinition altered(StoreDefinition old, StoreOptions options) {
    require( // there is no way to verify that the store is empty on all nodes at once
        options.persists() == old.options().persists(), "PERSIST cannot change in a cluster");
    requirePolicy(options);
    return old.with(options);
  }

  private static void requirePolicy(StoreOptions options) {
    String name = NamedStore.policyName(options);
    if (!name.equals(StoreOptions.AUTOMATIC)) {
      EvictionPolicies.create(name);
    }
  }

  private static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalArgumentException(message);
    }
  }

  private long newId() {
    return context.random().nextLong(1, StoreDefinition.ID_LIMIT);
  }

  /**
   * Commits the entries, if any, that {@code plan} derives from the latest store catalog. Retries
   * after a conflict.
   */
  private void change(Function<StoreCatalog, Map<String, String>> plan) {
    cluster.revise(
        "stores",
        (topology, token) -> {
          Map<String, String> entries = plan.apply(topology.stores());
          return entries.isEmpty() ? null : topology.stores().change(entries, token);
        });
  }

  // ---- applying the cluster's stores to this node

  /** Whether the cluster may still lack a store of this node's configuration. */
  boolean isDeclaring() {
    return !declared.isEmpty();
  }

  /**
   * Returns the errors from applying the cluster's stores to this node, for {@link NodeProblems}.
   */
  List<String> problems() {
    return problems;
  }

  private boolean isInStep(StoreCatalog catalog) {
    return stores.definitions().equals(List.copyOf(catalog.all()));
  }

  /** Starts a background update if this node's stores differ from the cluster's. Does not block. */
  void check() {
    if ((isDeclaring() || !problems.isEmpty() || !isInStep(catalog()))
        && isApplying.compareAndSet(false, true)) {
      Thread.ofPlatform()
          .daemon()
          .name("hydrion-stores")
          .start(
              () -> {
                try {
                  apply();
                } finally {
                  isApplying.set(false);
                }
              });
    }
  }

  /**
   * Waits until this node's named stores match its topology.
   *
   * @return their {@link StoreCatalog#revision}
   * @throws IOException if they cannot be applied, or the wait times out
   */
  public String awaitInStep() throws IOException {
    long until = context.clock().monotonicMillis() + CATCH_UP_MILLIS;
    for (boolean hasTried = false; ; hasTried = true) {
      StoreCatalog catalog = catalog();
      if (isInStep(catalog)) {
        return catalog.revision();
      } else if (hasTried && (!problems.isEmpty() || context.clock().monotonicMillis() > until)) {
        throw new IOException("the stores of a node differ from those of the cluster");
      } else if (hasTried) {
        context.clock().park(WAIT_NANOS);
      }
      apply();
    }
  }

  /** Declares the stores of this node's configuration, and applies those of the cluster. Blocks. */
  public synchronized void apply() {
    // Check the lease before reading the view: without a lease, the topology may be arbitrarily
    // old.
    if (cluster.isClosed() || !cluster.hasLease() || cluster.view().self() == null) {
      return;
    }
    List<String> found = new ArrayList<>();
    if (mayWrite()) {
      for (StoreDefinition own : stores.definitions()) {
        attempt(own, found, () -> offer(own));
      }
    }
    for (StoreDefinition store : declared) {
      attempt(store, found, () -> declare(store));
    }
    // A replica gets its stores by replication; only check for missing policy plug-ins.
    if (!mayWrite()) {
      for (StoreDefinition store : catalog().all()) {
        if (stores.find(store.name()) == null) {
          attempt(store, found, () -> requirePolicy(store.options()));
        }
      }
    } else if (!isInStep(catalog())) {
      follow(found);
    }
    problems = List.copyOf(found);
  }

  /**
   * Whether this node may write store changes to its replication stream now, as a primary that is
   * not paused.
   */
  private boolean mayWrite() {
    TopologyView view = cluster.view();
    Node self = view.self();
    return self != null
        && self.isPrimary()
        && !view.isHolding()
        && !cluster.isClosed()
        && (context.flags().restrictions() & (ServerFlags.REPLICA | ServerFlags.PAUSED)) == 0;
  }

  private static void attempt(StoreDefinition store, List<String> problems, Runnable step) {
    try {
      step.run();
    } catch (IllegalArgumentException | CommandError e) {
      problems.add(
          "cannot use the store '%s', and keeps trying. The last error is: %s"
              .formatted(store.name(), e.getMessage()));
    }
  }

  /** Proposes to the cluster a named store that exists only in this node's data files. */
  private void offer(StoreDefinition own) {
    boolean hasId = own.id() != StoreDefinition.NO_ID || own.number() == 0;
    change(
        catalog ->
            catalog.hasDropped(own)
                    || catalog.conflictsWith(own)
                    || catalog.at(own.number()) != null
                ? Map.of()
                : catalog.put(hasId ? own : own.withId(newId())));
  }

  private void declare(StoreDefinition store) {
    change(
        catalog -> {
          if (store.number() != 0 && catalog.find(store.name()) == null) {
            return catalog.put(created(catalog, store));
          }
          StoreDefinition old = named(catalog, store.name());
          require(
              store.number() == StoreDefinition.ANY_NUMBER || store.number() == old.number(),
              "the cluster has it as database " + old.number());
          return old.options().equals(store.options())
              ? Map.of()
              : catalog.put(altered(old, store.options()));
        });
    declared.remove(store);
  }

  /** Drops, creates and alters stores of this primary, while no command runs. */
  private void follow(List<String> found) {
    Worker worker = new Worker(context);
    worker.locks().awaitAll(context.keyspace().allShards());
    try {
      if (mayWrite()) {
        worker.readClock();
        StoreCatalog catalog = catalog();
        for (StoreDefinition own : stores.definitions()) {
          boolean isInTheWay = catalog.conflictsWith(own);
          if (catalog.hasDropped(own)
              || (isInTheWay && context.keyspace().size(own.number()) == 0)) {
            drop(worker, own);
          } else if (isInTheWay) {
            found.add(
                "has keys in its own store '%s', database %s, whose name or number another store has in the cluster. Drop that store, or discard these keys with SELECT %s and FLUSHDB on its main port."
                    .formatted(own.name(), own.number(), own.number()));
          }
        }
        List<StoreDefinition> present = stores.definitions();
        for (StoreDefinition store : catalog.all()) {
          if (!present.contains(store)) {
            attempt(store, found, () -> put(worker, store));
          }
        }
      }
    } finally {
      worker.locks().release();
    }
    executor.settle(worker);
    worker.retire();
  }

  /**
   * Creates or updates a store on this node and propagates the change. A changed store ID is
   * propagated as STORE.CREATE, even for an existing store.
   */
  private void put(Worker worker, StoreDefinition store) {
    NamedStore old = stores.find(store.name());
    boolean isKnown = old != null && old.definition().id() == store.id();
    stores.put(store, true);
    log(worker, isKnown ? store.alteration() : store.command());
  }

  private static void drop(Worker worker, StoreDefinition store) {
    Databases.dropStore(worker.request().db(), store.number());
    log(worker, List.of("STORE.DROP", store.name()));
  }

  private static void log(Worker worker, List<String> command) {
    worker.effects().begin();
    command.forEach(worker.effects().begin(0, command.size())::word);
    worker.effects().append();
    worker.request().propagation().countChanges(1);
  }
}
