package io.hydrion.command;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** How commands change the {@link Catalog}, of a single server or of a cluster. Thread-safe. */
public final class CatalogChanges {
  private final boolean isClustered;
  private final Supplier<@Nullable Cluster> cluster;
  private final Supplier<@Nullable SlotMigrations> migrations;

  public CatalogChanges(
      Settings settings,
      Supplier<@Nullable Cluster> cluster,
      Supplier<@Nullable SlotMigrations> migrations) {
    isClustered = settings.get(CLUSTER_ENABLED);
    this.cluster = cluster;
    this.migrations = migrations;
  }

  /**
   * The flags for the row of such a command, which also needs {@link CommandTrait#USES_DATABASE}
   * and the ACL category write. In a cluster it changes the topology, which a replica may do too.
   */
  public int flags() {
    return (isClustered ? CommandFlags.MAY_REPLICATE : CommandFlags.WRITE)
        | CommandFlags.ALL_SHARDS;
  }

  /**
   * Replaces the entries of all databases by what a plan makes of them, and replies OK. A single
   * server logs the command, unless it has named other effects. In a cluster, the reply waits until
   * all nodes that answer have the change.
   *
   * @param plan has no side effects, and fails with a {@link CommandError}; it may run several
   *     times, after the request has ended
   */
  public void apply(Request request, RespWriter out, UnaryOperator<List<CatalogEntry>> plan) {
    if (!isClustered || request.isReplaying()) {
      Catalog catalog = request.keyspace().catalog();
      List<CatalogEntry> next = plan.apply(catalog.entries());
      request.worker().keyChanges().deliver();
      catalog.replace(next);
      request.logAsSent();
      request.countChanges(1);
      out.ok();
    } else if (!request.mayBlock()) {
      throw new CommandError("ERR the indexes of a cluster cannot be changed in a transaction");
    } else {
      Offload.replyOk(request, out, () -> share(plan));
    }
  }

  private @Nullable String share(UnaryOperator<List<CatalogEntry>> plan) {
    try {
      requireNonNull(cluster.get()).catalog().change(plan);
    } catch (CommandError e) {
      return e.getMessage();
    }
    requireNonNull(migrations.get()).spreadDefinitions();
    return null;
  }
}
