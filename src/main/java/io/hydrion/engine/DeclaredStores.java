package io.hydrion.engine;

import static io.hydrion.config.Directives.STORE;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import java.util.List;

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
          List<String> command = apply(context, declared);
          if (!command.isEmpty()) {
            command.forEach(worker.effects().begin(0, command.size())::word);
          }
        } catch (IllegalArgumentException e) {
          throw STORE.error("Cannot use the store '" + declared.name() + "': " + e.getMessage());
        }
        worker.effects().append();
      }
    } finally {
      worker.locks().release();
      worker.retire();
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
    } else if (saved.options().equals(declared.options())) {
      return List.of();
    }
    return stores.alter(saved, declared.options(), true).definition().alteration();
  }
}
