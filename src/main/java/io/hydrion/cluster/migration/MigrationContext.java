package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.MetadataQuorum;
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

  /** Everything that lives in slots. */
  List<SlotContents> contents() {
    return List.of(keys(), streams);
  }

  /** Whether this node refuses keys or events because of its disk, or would as a primary. */
  boolean refusesWrites() {
    return context.flags().diskError() != null || !streams.isWritable();
  }
}
