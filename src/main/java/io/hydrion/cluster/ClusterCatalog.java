package io.hydrion.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.cluster.topology.SharedCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/** Changes the catalog of the cluster, and keeps that of this node equal to it. Thread-safe. */
public final class ClusterCatalog {
  /*
   * Every node follows the topology by itself, and logs nothing. Until the first change, the cluster
   * has no catalog, and a primary whose files had one offers it.
   */
  private static final Logger LOG = LogManager.getLogger(ClusterCatalog.class);

  private static final int ATTEMPTS_MAX = 20;

  private final Cluster cluster;
  private final Catalog catalog;
  private final RandomGenerator random;
  private final AtomicBoolean hasOffered = new AtomicBoolean();

  @GuardedBy("this")
  private String revision = "";

  ClusterCatalog(Cluster cluster, ServerContext context) {
    this.cluster = cluster;
    catalog = context.keyspace().catalog();
    random = context.random();
  }

  /** Follows a topology, before commands see it. */
  synchronized void adopt(Topology next) {
    String newest = SharedCatalog.revision(next.shared());
    if (!newest.isEmpty() && !newest.equals(revision)) {
      revision = newest;
      catalog.follow(SharedCatalog.of(next.shared()).entries());
    }
  }

  /** Offers this node's entries to a cluster without a catalog. Does not block. */
  void offer() {
    if (!catalog.entries().isEmpty()
        && SharedCatalog.revision(cluster.view().topology().shared()).isEmpty()
        && cluster.isUp()
        && hasOffered.compareAndSet(false, true)) {
      Thread.startVirtualThread(
          () -> {
            try {
              change(UnaryOperator.identity());
            } catch (CommandError e) {
              LOG.warn("The cluster has not taken this node's indexes: {}", e.getMessage());
            }
          });
    }
  }

  /**
   * Replaces the entries by those that a plan makes of the newest ones, and waits until this node
   * has them. The plan may run several times.
   *
   * @throws CommandError when the plan does, or the cluster does not agree
   */
  public void change(UnaryOperator<List<CatalogEntry>> plan) {
    String token = Long.toHexString(random.nextLong());
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      String lag = cluster.catchUp();
      if (lag != null) {
        throw new CommandError(lag);
      }
      SharedCatalog shared = SharedCatalog.of(cluster.view().topology().shared());
      if (shared.revision().equals(token)) {
        return; // the change was sent twice, and has conflicted with itself
      }
      List<CatalogEntry> next =
          plan.apply(shared.revision().isEmpty() ? catalog.entries() : shared.entries());
      String error = SharedState.share(cluster, shared.change(next, token));
      if (error == null) {
        return;
      } else if (!error.equals(TopologyChange.Share.CONFLICT)) {
        throw new CommandError(error);
      }
    }
    throw new CommandError("ERR Other nodes keep changing the indexes, try again");
  }
}
