package io.hydrion.cluster.proxy;

import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;

/** Finds the databases that a command names, which affect where the command can run. */
public final class DatabaseArguments {
  private static final int NAME_MAX = 128;

  /** The result for an argument that does not name an existing database. */
  public static final int UNKNOWN = -1;

  private DatabaseArguments() {}

  /**
   * Returns the index of the argument that names a database to select or to put keys in, or 0 if
   * there is none.
   */
  public static int databaseArgument(CommandSpec command, Arguments call) {
    if (!command.namesKeys() && !command.has(CommandTrait.SELECTS_DATABASE)) {
      return 0;
    } else if (command.databases() instanceof DatabaseSpec.Keyword keyword) {
      int last = 0;
      for (int i = keyword.from(); i < call.argc() - 1; i++) {
        if (call.is(i, keyword.word())) {
          last = ++i; // skips the name, which may equal the keyword
        }
      }
      return last;
    }
    return command.databases() instanceof DatabaseSpec.Range range ? range.first() : 0;
  }

  /** The database that an argument names in the cluster or on this node; or {@link #UNKNOWN}. */
  public static int databaseAt(Request request, int i, StoreCatalog catalog) {
    Stores stores = request.keyspace().stores();
    if (request.isLong(i)) {
      int number = Math.clamp(request.longAt(i), UNKNOWN, Integer.MAX_VALUE);
      return stores.exists(number) || catalog.at(number) != null ? number : UNKNOWN;
    }
    String name = request.text(i, NAME_MAX);
    StoreDefinition store = catalog.find(name);
    if (store != null) {
      return store.number();
    }
    NamedStore own = stores.find(name);
    return own != null ? own.database() : UNKNOWN;
  }
}
