package io.hydrion.cluster;

import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Rejects commands on a database that does not match the topology yet, because this node has still
 * to create or drop its named store. Thread-safe.
 */
final class StoreCheck {
  /**
   * The error for a store that is not ready. Clients retry the command, but the proxy does not,
   * because later commands may have run meanwhile.
   */
  private static final String NOT_READY = "CLUSTERDOWN The store is not ready on this node";

  private static final int NAME_MAX = 128;

  /** The result for an argument that does not name an existing database. */
  static final int UNKNOWN = -1;

  private final Cluster cluster;
  private final Stores stores;

  StoreCheck(Cluster cluster, Stores stores) {
    this.cluster = cluster;
    this.stores = stores;
  }

  /**
   * Returns an error if a correctly routed command uses a store that is not ready, or null if it
   * may run.
   */
  @Nullable String refuse(Request request, Topology topology) {
    if (request.db().index() == 0
        && !stores.isUsed()
        && topology.stores().revision().isEmpty()
        && !cluster.stores().isDeclaring()
        && !cluster.isStarting()) {
      return null;
    } else if (request.isNested() && !request.isCalledByScript()) {
      return null; // EXEC was checked together with all its commands
    }
    boolean[] isReady = {true};
    request.forEachCommand(
        command -> {
          int selected = command.db().index();
          boolean mayBeOwn = mayUseOwnStore(request, command);
          isReady[0] &= command.isGlobal() || isReady(request, topology, selected, mayBeOwn);
          int i = databaseArgument(command);
          if (i > 0) {
            int named = databaseAt(command, i, topology.stores());
            isReady[0] &= isReady(request, topology, named, mayBeOwn && command.isLong(i));
          }
        });
    return isReady[0] ? null : NOT_READY;
  }

  /**
   * Whether a command may use a local store that conflicts with the cluster's. This lets an
   * operator select, count and flush such a store.
   */
  private static boolean mayUseOwnStore(Request request, Request command) {
    return request.session().cluster().isDirect()
        && request.session().peer() == Session.Peer.CLIENT
        && !request.command().has(CommandFlags.LOCKS_QUEUED)
        && command.command().keySpecs().isEmpty();
  }

  private boolean isReady(Request request, Topology topology, int database, boolean mayBeOwn) {
    if (database == 0) {
      return true;
    }
    StoreCatalog catalog = topology.stores();
    StoreDefinition wanted = catalog.at(database);
    NamedStore store = stores.exists(database) ? stores.of(database) : null;
    if (store != null) {
      StoreDefinition own = store.definition();
      return mayBeOwn
          || (wanted == null
              ? !catalog.hasDropped(own) && !catalog.conflictsWith(own)
              : wanted.id() == own.id() && wanted.name().equals(own.name()));
    }
    return wanted == null && (stores.exists(database) || knowsAllStores(request, topology));
  }

  /**
   * Whether this node's list of stores is up to date, so that it can safely tell a client that a
   * store does not exist.
   */
  private boolean knowsAllStores(Request request, Topology topology) {
    ClusterState.Epoch known = request.session().cluster().peerEpoch();
    return cluster.hasMajority()
        && !cluster.stores().isDeclaring()
        && (known == null || known.number() <= topology.epoch());
  }

  /** Passes on the databases that SELECT, MOVE and COPY name, in a command or its transaction. */
  static void forEachNamed(Request request, StoreCatalog catalog, IntConsumer to) {
    request.forEachCommand(
        command -> {
          int i = databaseArgument(command);
          if (i > 0) {
            to.accept(databaseAt(command, i, catalog));
          }
        });
  }

  /**
   * Returns the index of the argument that names a database to select or to put keys in, or 0 if
   * there is none.
   */
  private static int databaseArgument(Request request) {
    CommandSpec command = request.command();
    if (!command.namesKeys() && !command.has(CommandTrait.SELECTS_DATABASE)) {
      return 0;
    } else if (command.databases() instanceof DatabaseSpec.Keyword keyword) {
      for (int i = request.argc() - 2; i >= keyword.from(); i--) {
        if (request.is(i, keyword.word())) {
          return i + 1;
        }
      }
    }
    return command.databases() instanceof DatabaseSpec.Range range ? range.first() : 0;
  }

  /** The database that an argument names in the cluster or on this node; or {@link #UNKNOWN}. */
  static int databaseAt(Request request, int i, StoreCatalog catalog) {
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
