package io.hydrion.command;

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
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Applies a command's changes to the {@link Catalog} (such as search indexes) or to the named
 * stores, on a single server or in a cluster. Thread-safe.
 */
public final class CatalogChanges {
  private final boolean isClustered;
  private final Supplier<@Nullable Cluster> cluster;
  private final Supplier<@Nullable SlotMigrations> migrations;

  public CatalogChanges(
      Settings settings,
      Supplier<@Nullable Cluster> cluster,
      Supplier<@Nullable SlotMigrations> migrations) {
    isClustered = settings.isSharded();
    this.cluster = cluster;
    this.migrations = migrations;
  }

  /**
   * The command flags for a command that changes the catalog or the stores. It also needs the ACL
   * category {@code write} and, for the catalog, {@link CommandTrait#USES_DATABASE}. In a cluster
   * the command changes the topology, so a replica may run it too.
   */
  public int flags() {
    return (isClustered ? CommandFlags.MAY_REPLICATE : CommandFlags.WRITE)
        | CommandFlags.ALL_SHARDS;
  }

  /**
   * Replaces the catalog entries of all databases with the result of applying {@code plan} to them,
   * and replies OK. A single server propagates the command as sent, unless the handler has
   * specified other effects. In a cluster, the reply waits until all nodes that answer have the
   * change.
   *
   * @param plan has no side effects, and fails with a {@link CommandError}; it may run several
   *     times, after the request has ended
   */
  public void apply(Request request, RespWriter out, UnaryOperator<List<CatalogEntry>> plan) {
    apply(request, out, plan, RespWriter::ok);
  }

  /** Like {@link #apply(Request, RespWriter, UnaryOperator)}, with another reply than OK. */
  public void apply(
      Request request,
      RespWriter out,
      UnaryOperator<List<CatalogEntry>> plan,
      Consumer<RespWriter> reply) {
    UnaryOperator<List<CatalogEntry>> checked = request.isCopying() ? plan : limited(request, plan);
    if (!isForCluster(request)) {
      Catalog catalog = request.keyspace().catalog();
      List<CatalogEntry> next = checked.apply(catalog.entries());
      request.worker().keyChanges().deliver();
      if (request.isNested()) {
        catalog.beginCompoundChange();
      }
      catalog.replace(next);
      request.propagation().logAsSent();
      request.propagation().countChanges(1);
      reply.accept(out);
    } else {
      inCluster(
          request,
          out,
          "indexes",
          nodes -> {
            nodes.catalog().change(checked);
            return reply;
          },
          null);
    }
  }

  /** Returns a plan that also fails if the selected database's definitions exceed a limit. */
  private static UnaryOperator<List<CatalogEntry>> limited(
      Request request, UnaryOperator<List<CatalogEntry>> plan) {
    Catalog catalog = request.keyspace().catalog();
    int database = request.db().index();
    long storeLimit = request.keyspace().stores().options(database).maxmemory();
    long serverLimit = request.worker().context().budget().limit();
    return entries -> {
      List<CatalogEntry> next = plan.apply(entries);
      String refusal = catalog.refusal(next, database, storeLimit, serverLimit);
      if (refusal != null) {
        throw new CommandError(refusal);
      }
      return next;
    };
  }

  /**
   * Whether a catalog or store change must be committed by the cluster, through {@link #inCluster}.
   */
  public boolean isForCluster(Request request) {
    return isClustered && !request.isReplaying();
  }

  /**
   * Makes a cluster-wide change while the client is suspended, and replies once all reachable nodes
   * have it.
   *
   * @param what a plural noun for the things being changed, used in error messages
   * @param change makes the change and returns its reply, or throws a {@link CommandError}
   * @param unconfirmed the error to reply if a node does not confirm the change; null if it is
   *     enough that the node will catch up
   */
  public void inCluster(
      Request request,
      RespWriter out,
      String what,
      Function<Cluster, Consumer<RespWriter>> change,
      @Nullable String unconfirmed) {
    if (!request.suspension().mayBlock()) {
      throw new CommandError(
          "ERR the " + what + " of a cluster cannot be changed in a transaction");
    }
    Offload.run(request, out, () -> share(change, unconfirmed), Consumer::accept);
  }

  private Consumer<RespWriter> share(
      Function<Cluster, Consumer<RespWriter>> change, @Nullable String unconfirmed) {
    try {
      Consumer<RespWriter> reply = change.apply(requireNonNull(cluster.get()));
      boolean isConfirmed = requireNonNull(migrations.get()).spreadDefinitions();
      return isConfirmed || unconfirmed == null ? reply : out -> out.error(unconfirmed);
    } catch (CommandError e) {
      return out -> out.error(e.getMessage());
    }
  }
}
