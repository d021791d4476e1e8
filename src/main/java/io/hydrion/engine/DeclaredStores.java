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
 * loaded, as changes that the append log and the replicas get like those of STORE.CREATE and
 * STORE.ALTER.
 */
final class DeclaredStores {
  private DeclaredStores() {}

  /**
   * Creates or alters the stores that the configuration declares.
   *
   * @throws io.hydrion.config.ConfigException if a declaration conflicts with the loaded data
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
   * Configures database 0's storage engine before loading, since an imported Redis file may be
   * larger than the heap. Other stores are configured afterwards, because the append log may
   * contain earlier stores with the same numbers.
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

  /**
   * Creates or alters a declared store, and returns the equivalent command, or an empty list if
   * nothing changed.
   */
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
   * Makes CONFIG REWRITE update the existing {@code store} statements. It adds no new ones, because
   * they would undo later STORE.ALTER commands at the next start.
   */
  static void rewriteWithChanges(ServerContext context) {
    List<StoreDefinition> declared = context.settings().declaredStores();
    Stores stores = context.keyspace().stores();
    // Remove a store's statement only if the store was dropped, not if it is merely absent, as on a
    // replica or before loading.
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
   * Validates the {@code store} statements beyond their syntax, without creating any store.
   *
   * @throws io.hydrion.config.ConfigException if a statement would prevent startup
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
