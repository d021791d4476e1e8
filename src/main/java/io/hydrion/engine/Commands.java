package io.hydrion.engine;

import io.hydrion.command.array.ArrayAggregation;
import io.hydrion.command.array.ArrayCommands;
import io.hydrion.command.array.ArrayInsertion;
import io.hydrion.command.array.ArraySearch;
import io.hydrion.command.cluster.ClusterCommands;
import io.hydrion.command.cluster.SentinelCommands;
import io.hydrion.command.connection.AclCommands;
import io.hydrion.command.connection.ClientCommands;
import io.hydrion.command.connection.ConnectionCommands;
import io.hydrion.command.connection.PubSubCommands;
import io.hydrion.command.connection.TransactionCommands;
import io.hydrion.command.geo.GeoCommands;
import io.hydrion.command.hash.HashCommands;
import io.hydrion.command.hash.HashExpiryCommands;
import io.hydrion.command.hash.HashImportCommands;
import io.hydrion.command.info.CommandLogCommands;
import io.hydrion.command.info.DiagnosticCommands;
import io.hydrion.command.info.HotKeysCommands;
import io.hydrion.command.info.InfoCommands;
import io.hydrion.command.info.SlowReportCommand;
import io.hydrion.command.key.BlessCommands;
import io.hydrion.command.key.ClusterScanCommand;
import io.hydrion.command.key.DumpCommands;
import io.hydrion.command.key.ExpireCommands;
import io.hydrion.command.key.GenericCommands;
import io.hydrion.command.key.KeyTreeCommand;
import io.hydrion.command.key.ObjectCommands;
import io.hydrion.command.key.ScanCommands;
import io.hydrion.command.key.SortCommand;
import io.hydrion.command.list.ListBatchMoves;
import io.hydrion.command.list.ListCommands;
import io.hydrion.command.list.ListQueues;
import io.hydrion.command.replication.ReplicationCommands;
import io.hydrion.command.replication.WaitCommands;
import io.hydrion.command.script.FunctionCommands;
import io.hydrion.command.script.ScriptCommands;
import io.hydrion.command.server.CommandCommands;
import io.hydrion.command.server.ConfigCommands;
import io.hydrion.command.server.DebugCommands;
import io.hydrion.command.server.PersistenceCommands;
import io.hydrion.command.server.ServerCommands;
import io.hydrion.command.server.ShutdownCommands;
import io.hydrion.command.server.StoreCommands;
import io.hydrion.command.set.SetAlgebra;
import io.hydrion.command.set.SetCommands;
import io.hydrion.command.stream.StreamCommands;
import io.hydrion.command.stream.StreamDeleteCommands;
import io.hydrion.command.stream.StreamGroupCommands;
import io.hydrion.command.stream.StreamIdempotencyCommands;
import io.hydrion.command.stream.StreamInfoCommands;
import io.hydrion.command.stream.StreamPendingCommands;
import io.hydrion.command.stream.StreamReadCommands;
import io.hydrion.command.stream.StreamReleaseCommand;
import io.hydrion.command.string.BitmapCommands;
import io.hydrion.command.string.BoundedIncrement;
import io.hydrion.command.string.CacheCommands;
import io.hydrion.command.string.ConditionalCommands;
import io.hydrion.command.string.HyperLogLogCommands;
import io.hydrion.command.string.StringCommands;
import io.hydrion.command.string.ThrottleCommand;
import io.hydrion.command.zset.SortedSetAlgebra;
import io.hydrion.command.zset.SortedSetCommands;
import io.hydrion.command.zset.SortedSetPops;
import io.hydrion.command.zset.SortedSetRanges;
import io.hydrion.execution.CommandDefinition;
import java.util.List;
import java.util.stream.Stream;

/** The command families of the core, and those of the server's modules. */
public final class Commands {
  /** The commands on keys and on Redis's own types whose rows exist without a server. */
  public static final List<CommandDefinition> ON_KEYS =
      Stream.of(
              StringCommands.TABLE,
              ConditionalCommands.TABLE,
              BoundedIncrement.TABLE,
              BitmapCommands.TABLE,
              CacheCommands.TABLE,
              SetCommands.TABLE,
              SetAlgebra.TABLE,
              HashCommands.TABLE,
              HashExpiryCommands.TABLE,
              HashImportCommands.TABLE,
              HyperLogLogCommands.TABLE,
              ThrottleCommand.TABLE,
              GeoCommands.TABLE,
              SortCommand.TABLE,
              SortedSetCommands.TABLE,
              SortedSetRanges.TABLE,
              SortedSetPops.TABLE,
              SortedSetAlgebra.TABLE,
              ListCommands.TABLE,
              ListQueues.TABLE,
              ListBatchMoves.TABLE,
              GenericCommands.TABLE,
              DumpCommands.TABLE,
              ExpireCommands.TABLE,
              ScanCommands.TABLE,
              BlessCommands.TABLE,
              ObjectCommands.TABLE,
              ArrayCommands.TABLE,
              ArrayInsertion.TABLE,
              ArraySearch.TABLE,
              ArrayAggregation.TABLE,
              StreamCommands.TABLE,
              StreamReadCommands.TABLE,
              StreamGroupCommands.TABLE,
              StreamPendingCommands.TABLE,
              StreamDeleteCommands.TABLE,
              StreamReleaseCommand.TABLE,
              StreamIdempotencyCommands.TABLE,
              StreamInfoCommands.TABLE)
          .flatMap(List::stream)
          .toList();

  private Commands() {}

  /**
   * Returns the definitions of all commands, with subcommands nested in their parents.
   *
   * @param engine supplies the components that the commands need
   */
  public static List<CommandDefinition> all(Engine engine) {
    return Stream.of(
            ON_KEYS,
            engine.migrate.table(),
            new ClusterScanCommand(engine::shardedCluster).table(),
            new KeyTreeCommand(engine::shardedCluster).table(),
            new ConnectionCommands(
                    engine.context,
                    engine.replication,
                    engine.clients,
                    engine.admission,
                    engine::cluster)
                .table(),
            new AclCommands(engine.context, engine::shared).table(),
            new ClusterCommands(
                    engine.context.settings(),
                    engine.replication,
                    engine::cluster,
                    engine::migrations)
                .table(),
            new ClientCommands(engine.context, engine.clients, engine.executor).table(),
            new PersistenceCommands(engine.persistence, engine.purge).table(),
            new ReplicationCommands(
                    engine.context,
                    engine.replication,
                    engine.persistence.loading(),
                    engine::cluster,
                    engine::migrations)
                .table(),
            new WaitCommands(
                    engine.context.settings(), engine.replication, engine.persistence.durability())
                .table(),
            new PubSubCommands(engine.context.pubSub(), engine::shardedCluster).table(),
            new SentinelCommands(engine.context.settings(), engine::cluster, engine::migrations)
                .table(),
            new TransactionCommands(engine.transactions).table(),
            new ServerCommands(engine.persistence.rdbSaver()).table(),
            new StoreCommands(engine.catalogChanges()).table(),
            new ShutdownCommands(engine.shutdown, engine.scripts).table(),
            new ScriptCommands(engine.scripts).table(),
            new FunctionCommands(engine.scripts, engine.catalogChanges(), engine::shardedCluster)
                .table(),
            CommandCommands.TABLE,
            new ConfigCommands(
                    engine.sources::reset,
                    author -> engine.admission.closeDenied(author, engine.clients::kill),
                    engine::cluster)
                .table(),
            new InfoCommands(engine.sources, engine.history).table(),
            new CommandLogCommands(engine.context.telemetry()).table(),
            new DiagnosticCommands(engine.sources).table(),
            new HotKeysCommands(engine.context.telemetry(), engine::cluster).table(),
            new SlowReportCommand(engine.sources).table(),
            new DebugCommands(engine.context, engine.persistence, engine.replication, engine.expiry)
                .table(),
            engine.modules.commands)
        .flatMap(List::stream)
        .toList();
  }
}
