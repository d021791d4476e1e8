package io.hydrion.engine;

import static io.hydrion.config.Directives.STORE;

import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.EvictionPolicies;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.text.QuotedWords;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The {@code store} statements of the configuration. A primary applies them once its data is
 * loaded, as changes that the log and the replicas get like those of STORE.CREATE and STORE.ALTER.
 */
final class DeclaredStores {
  private DeclaredStores() {}

  /**
   * @throws io.hydrion.config.ConfigException if one does not go with the data
   */
  static void apply(ServerContext context) {
    Worker worker = new Worker(context);
    worker.locks().awaitAll(context.keyspace().allShards());
    try {
      for (StoreDefinition declared : context.settings().declaredStores()) {
        worker.effects().begin();
        try {
          if (declared.options().engine() != StoreOptions.Engine.MEMORY) {
            context.keyspace().stores().openTier();
          }
          List<String> command = apply(context, declared);
          if (!command.isEmpty()) {
            command.forEach(worker.effects().begin(0, command.size())::word);
          }
        } catch (IllegalArgumentException | TierException e) {
          throw unusable(declared, e);
        }
        worker.effects().append();
      }
    } finally {
      worker.locks().release();
      worker.retire();
    }
  }

  /**
   * Gives database 0 its engine before the data is loaded, which may be a file of Redis that is
   * larger than the heap. Other stores wait: the log may have had earlier ones with their numbers.
   */
  static void prepareDefault(ServerContext context) {
    for (StoreDefinition declared : context.settings().declaredStores()) {
      try {
        if (declared.number() == 0) {
          context.keyspace().stores().define(declared, false);
        }
      } catch (IllegalArgumentException e) {
        throw unusable(declared, e);
      }
    }
  }

  /** Returns the command that has the same effect; empty if there was none. */
  private static List<String> apply(ServerContext context, StoreDefinition declared) {
    Stores stores = context.keyspace().stores();
    NamedStore saved = stores.find(declared.name());
    if (saved == null) {
      return stores.create(declared).definition().command();
    } else if (declared.number() != StoreDefinition.ANY_NUMBER
        && declared.number() != saved.database()) {
      throw new IllegalArgumentException("it has been saved as database " + saved.database());
    } else if (saved.options().equals(declared.options()) && declared.number() != 0) {
      return List.of();
    }
    return stores.alter(saved, declared.options(), true).definition().alteration();
  }

  /**
   * Makes CONFIG REWRITE bring the statements up to date. It adds none: a statement would undo each
   * later STORE.ALTER at the next start.
   */
  static void rewriteWithChanges(ServerContext context) {
    List<StoreDefinition> declared = context.settings().declaredStores();
    Stores stores = context.keyspace().stores();
    // A store that is only missing, as on a replica or before the data is loaded, stays.
    Set<String> neverDropped = ConcurrentHashMap.newKeySet();
    declared.forEach(store -> neverDropped.add(store.name()));
    stores.onDrop(neverDropped::remove);
    context
        .settings()
        .rewriteLines(
            STORE,
            () -> {
              List<String> lines = new ArrayList<>();
              for (StoreDefinition store : declared) {
                NamedStore current = stores.of(Math.max(0, stores.numberOf(store.name())));
                if (current != null && current.definition().name().equals(store.name())) {
                  lines.add(line(current.definition()));
                } else if (neverDropped.contains(store.name())) {
                  lines.add(line(store));
                }
              }
              return lines;
            });
  }

  private static String line(StoreDefinition store) {
    List<String> words = new ArrayList<>(List.of(STORE.name(), store.name()));
    if (store.number() > 0) {
      words.addAll(List.of("number", Integer.toString(store.number())));
    }
    List<String> options = store.options().words();
    List<String> defaults = StoreOptions.PLAIN.words();
    for (int i = 1; i < options.size(); i += 2) {
      if (!options.get(i).equals(defaults.get(i))) {
        words.addAll(options.subList(i - 1, i + 1));
      }
    }
    return QuotedWords.join(words);
  }

  /**
   * Checks what the syntax of the statements does not tell, without creating a store.
   *
   * @throws io.hydrion.config.ConfigException if one would stop the start
   */
  static void check(Settings settings) {
    Map<Integer, String> names = new HashMap<>();
    for (StoreDefinition store : settings.declaredStores()) {
      try {
        String policy = NamedStore.policyName(store.options());
        if (!policy.equals(StoreOptions.AUTOMATIC)) {
          EvictionPolicies.create(policy);
        }
        String other = store.number() > 0 ? names.put(store.number(), store.name()) : null;
        if (other != null) {
          throw new IllegalArgumentException(
              "database " + store.number() + " is the store '" + other + "'");
        }
      } catch (IllegalArgumentException e) {
        throw unusable(store, e);
      }
    }
  }

  private static ConfigException unusable(StoreDefinition store, RuntimeException why) {
    return STORE.error("Cannot use the store '" + store.name() + "': " + why.getMessage());
  }
}
