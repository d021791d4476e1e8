package io.hydrion.cluster;

import io.hydrion.cluster.proxy.DatabaseArguments;
import io.hydrion.cluster.topology.StoreCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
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
      return null; // The commands of a transaction were already checked when EXEC began.
    }
    boolean[] isReady = {true};
    request.forEachCommand(
        command -> {
          int selected = command.db().index();
          boolean mayBeOwn = mayUseOwnStore(request, command);
          isReady[0] &= command.isGlobal() || isReady(request, topology, selected, mayBeOwn);
          int i = DatabaseArguments.databaseArgument(command.command(), command);
          if (i > 0) {
            int named = DatabaseArguments.databaseAt(command, i, topology.stores());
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
    return cluster.hasLease()
        && !cluster.stores().isDeclaring()
        && (known == null || known.number() <= topology.epoch());
  }
}
