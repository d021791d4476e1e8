package io.hydrion.cluster;

import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps commands out of databases that are not what the topology says: those of a store that this
 * node has yet to create, or to drop. Thread-safe.
 */
final class StoreCheck {
  /** Clients repeat the command. A proxy does not, since later ones may have run meanwhile. */
  private static final String NOT_READY = "CLUSTERDOWN The store is not ready on this node";

  private static final int NAME_MAX = 128;

  /** What an argument names that is no database. */
  static final int UNKNOWN = -1;

  private final Cluster cluster;
  private final Stores stores;

  StoreCheck(Cluster cluster, Stores stores) {
    this.cluster = cluster;
    this.stores = stores;
  }

  /** The error for a command that has come to the right node; null: it may run. */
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

  /** An operator can select, count and flush a store of this node that is in the way. */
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

  /** Whether it is safe to tell a client that there is no such store. */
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

  /** Which argument of a command names a database; 0: none. */
  private static int databaseArgument(Request request) {
    return switch (request.command().name()) {
      case "select" -> 1;
      case "move" -> 2;
      case "copy" -> {
        int i = request.argc() - 2;
        while (i > 2 && !request.is(i, "db")) {
          i--;
        }
        yield i > 2 ? i + 1 : 0;
      }
      default -> 0;
    };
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
