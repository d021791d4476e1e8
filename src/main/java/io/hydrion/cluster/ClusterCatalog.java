package io.hydrion.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.cluster.topology.SharedCatalog;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the cluster-wide catalog of definitions, such as search indexes, and keeps this node's
 * catalog in sync with it. Thread-safe.
 */
public final class ClusterCatalog {
  /*
   * Each node takes the catalog directly from the topology, and writes nothing to the AOF or the
   * replication stream. A new cluster has no catalog until the first change, so a primary that
   * loaded one from its files proposes it.
   */
  private static final Logger LOG = LoggerFactory.getLogger(ClusterCatalog.class);

  private final Cluster cluster;
  private final Catalog catalog;
  private final AtomicBoolean hasOffered = new AtomicBoolean();

  @GuardedBy("this")
  private String revision = "";

  ClusterCatalog(Cluster cluster, ServerContext context) {
    this.cluster = cluster;
    catalog = context.keyspace().catalog();
  }

  /** Applies the catalog of a new topology, before commands can see that topology. */
  synchronized void adopt(Topology next) {
    String newest = SharedCatalog.revision(next.shared());
    if (!newest.isEmpty() && !newest.equals(revision)) {
      revision = newest;
      catalog.follow(SharedCatalog.of(next.shared()).entries());
    }
  }

  /** Proposes this node's catalog entries to a cluster that has no catalog yet. Does not block. */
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
              LOG.warn("The cluster has not accepted this node's indexes: {}", e.getMessage());
            }
          });
    }
  }

  /**
   * Applies {@code plan} to the cluster's latest catalog entries, commits the result, and waits
   * until this node has it. The function runs again after a conflict.
   *
   * @throws CommandError if {@code plan} throws it, or the change cannot be committed
   */
  public void change(UnaryOperator<List<CatalogEntry>> plan) {
    cluster.requireCurrent();
    cluster.revise(
        "indexes",
        (topology, token) -> {
          SharedCatalog shared = SharedCatalog.of(topology.shared());
          List<CatalogEntry> old =
              shared.revision().isEmpty() ? catalog.entries() : shared.entries();
          return shared.change(plan.apply(old), token);
        });
  }
}
