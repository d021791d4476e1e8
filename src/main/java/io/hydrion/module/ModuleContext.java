package io.hydrion.module;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.agent.Watchdog;
import io.hydrion.cluster.migration.MigratingStreams;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.command.CatalogChanges;
import io.hydrion.command.server.DiskPurge;
import io.hydrion.durability.AutomaticLog;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.context.ClientControls;
import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.context.ServerEnvironment;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.session.Session;
import io.hydrion.replication.ReplicatedState;
import io.hydrion.replication.Replication;
import io.hydrion.server.ModulePort;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.Routes;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The server facilities that a module can use, and the extension points that it registers with
 * during {@link ServerModule#load}. Registered code must be thread-safe, and must not block unless
 * stated otherwise.
 */
public interface ModuleContext {
  ServerEnvironment environment();

  ServerData data();

  ClientControls controls();

  Replication replication();

  /** Whether the server is loading its data. Until that ends, it may yet join a cluster. */
  boolean isLoading();

  /**
   * This server as a node of a sharded cluster; null if it has all keys itself, and during {@link
   * ServerModule#load}.
   */
  @Nullable Cluster cluster();

  /** The version of this server's cluster or replication group; the newest one if it has none. */
  int clusterVersion();

  /**
   * Returns the service through which commands change definitions, such as search indexes, in
   * {@code data().keyspace().catalog()}.
   */
  CatalogChanges catalogChanges();

  /** Makes keys durable, for a feature that promises that. */
  AutomaticLog automaticLog();

  /** Runs the commands that may compute for long, and keeps their cursors. */
  QueryRunner queries();

  /**
   * Returns the per-server singleton of a class that several modules share, creating it on first
   * use.
   */
  <T> T shared(Class<T> type, Function<ModuleContext, T> create);

  void addCommands(List<CommandDefinition> rows);

  /** Adds fields to INFO, and with them metrics to {@code /metrics}. */
  void addInfo(InfoSection section);

  /** Adds a check for INFO.WARNINGS and the console; it returns null while all is well. */
  void addHealthCheck(Supplier<@Nullable HealthWarning> check);

  /** Adds a check for {@code /ready}; it returns an error reply, or null while all is well. */
  void addReadinessCheck(Supplier<@Nullable String> check);

  /**
   * Registers a component with the watchdog. A cluster node keeps its lease only while that
   * component makes progress.
   */
  void addLivenessCheck(Watchdog.Part part);

  /** Adds paths to the HTTP port. Pass a lambda: an embedded server may lack the HTTP classes. */
  void addRoutes(Function<HttpGateway, Routes> routes);

  /** Adds a TCP port for a protocol of the module. */
  void addPort(ModulePort port);

  /**
   * Registers module data that is stored outside the keyspace, so that it is replicated and backed
   * up.
   *
   * @param migration connects that data to a cluster that the server joins
   * @throws IllegalStateException if another module has such data; keep yours in keys
   */
  void setExternalState(ReplicatedState state, Migration migration);

  /**
   * Adds a task that runs after each snapshot saved to the server's own files, before the save is
   * reported as done. It may block, but must not take a shard lock, since its thread may hold all
   * of them.
   */
  void onSave(Runnable task);

  /** Adds a step to DISK.PURGE that takes deleted data out of the module's files. It may block. */
  void onPurge(DiskPurge.Step step);

  /** Adds a task for each client that leaves, or sends RESET. */
  void onClientReset(Consumer<Session> task);

  /** Adds a task for when the server has loaded its data and knows its role. */
  void onStart(Runnable task);

  /** Adds a task for the server's end, when no command runs any more. It may block. */
  void onClose(Runnable task);

  /** Migrates a module's data outside the keyspace together with its hash slots. */
  @FunctionalInterface
  interface Migration {
    /**
     * Connects the module's data to the cluster's slot migrations.
     *
     * @param migrations returns null until the node has joined
     */
    MigratingStreams join(Cluster cluster, Supplier<@Nullable SlotMigrations> migrations);
  }
}
