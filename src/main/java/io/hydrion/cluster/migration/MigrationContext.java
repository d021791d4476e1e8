package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.migration.MigrationMessage.Kind;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.RdbSaver;
import io.hydrion.durability.SnapshotService;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.replication.Replication;
import io.hydrion.util.Scheduler;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** The server components that slot migrations need. */
public record MigrationContext(
    Cluster cluster,
    MetadataQuorum quorum,
    ServerContext context,
    CommandExecutor executor,
    Transactions transactions,
    Eviction eviction,
    ActiveExpiry expiry,
    SnapshotService snapshots,
    RdbSaver rdbSaver,
    AppendLogService durability,
    Replication replication,
    MigratingStreams streams,
    Scheduler timers) {
  SlotKeys keys() {
    return new SlotKeys(this);
  }

  Leftovers leftovers() {
    return new Leftovers(this);
  }

  /** Sends a message that contains only this node's ID. */
  CompletableFuture<byte[]> ask(String node, Kind kind, long timeoutMillis) {
    return quorum.ask(node, MigrationMessage.of(kind, cluster.id()).toBytes(), timeoutMillis);
  }

  /**
   * Like {@link #ask}, for all other nodes that have not failed. Yields whether all have answered.
   */
  CompletableFuture<Boolean> askOthers(Kind kind, long timeoutMillis) {
    Stream<Node> others =
        cluster.view().topology().nodes().stream()
            .filter(node -> !node.hasFailed() && !node.id().equals(cluster.id()));
    return Futures.all(others.map(node -> ask(node.id(), kind, timeoutMillis)))
        .handle((done, failure) -> failure == null);
  }

  /** Everything that lives in slots. */
  List<SlotContents> contents() {
    return List.of(keys(), streams);
  }

  /** Whether this node refuses keys or events because of its disk, or would as a primary. */
  boolean refusesWrites() {
    return context.flags().diskError() != null || !streams.isWritable();
  }
}
