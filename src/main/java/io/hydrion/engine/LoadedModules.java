package io.hydrion.engine;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.agent.Watchdog;
import io.hydrion.cluster.migration.MigratingStreams;
import io.hydrion.cluster.topology.ClusterVersions;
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
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.ModuleInfo;
import io.hydrion.replication.ReplicatedState;
import io.hydrion.replication.Replication;
import io.hydrion.server.ModulePort;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.Routes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The commands, routes and other extensions that modules have registered with one server. They do
 * not change once the modules are loaded.
 */
final class LoadedModules implements ModuleContext {
  final List<CommandDefinition> commands = new ArrayList<>();
  final List<InfoSection> info = new ArrayList<>();
  final List<Supplier<@Nullable HealthWarning>> healthChecks = new ArrayList<>();
  final List<Watchdog.Part> livenessChecks = new ArrayList<>();
  final List<Function<HttpGateway, Routes>> routes = new ArrayList<>();
  final List<ModulePort> ports = new ArrayList<>();
  final List<DiskPurge.Step> purges = new ArrayList<>();
  Migration migration = (cluster, migrations) -> MigratingStreams.NONE;

  private final List<Supplier<@Nullable String>> readinessChecks = new ArrayList<>();
  private final List<Consumer<Session>> clientResets = new ArrayList<>();
  private final List<Runnable> closers = new ArrayList<>();
  final List<Runnable> startTasks = new ArrayList<>();
  private final Map<Class<?>, Object> shared = new HashMap<>();
  private final Engine engine;
  private final QueryRunner queries;

  LoadedModules(List<ServerModule> modules, Engine engine) {
    this.engine = engine;
    queries = new QueryRunner(engine.context);
    closers.add(queries::close);
    for (ServerModule module : modules) {
      int first = commands.size();
      module.load(this);
      List<CommandSpec> own =
          commands.stream().skip(first).map(CommandDefinition::command).toList();
      controls().commands().addModule(new ModuleInfo(module.name(), module.version(), own));
    }
  }

  /** The error of the first readiness check that fails; null if none does. */
  @Nullable String unready() {
    return readinessChecks.stream()
        .flatMap(check -> Stream.ofNullable(check.get()))
        .findFirst()
        .orElse(null);
  }

  void resetClient(Session session) {
    clientResets.forEach(task -> task.accept(session));
  }

  void close() {
    closers.reversed().forEach(Runnable::run);
  }

  @Override
  public ServerEnvironment environment() {
    return engine.context;
  }

  @Override
  public ServerData data() {
    return engine.context;
  }

  @Override
  public ClientControls controls() {
    return engine.context;
  }

  @Override
  public Replication replication() {
    return engine.replication;
  }

  @Override
  public boolean isLoading() {
    return engine.persistence.loading().isRunning();
  }

  @Override
  public @Nullable Cluster cluster() {
    return engine.shardedCluster();
  }

  @Override
  public int clusterVersion() {
    Cluster cluster = engine.cluster();
    return cluster == null
        ? ClusterVersions.OF_THIS_BUILD.newest()
        : cluster.view().topology().version();
  }

  @Override
  public CatalogChanges catalogChanges() {
    return engine.catalogChanges();
  }

  @Override
  public AutomaticLog automaticLog() {
    return engine.persistence.automaticLog();
  }

  @Override
  public QueryRunner queries() {
    return queries;
  }

  @Override
  public <T> T shared(Class<T> type, Function<ModuleContext, T> create) {
    return type.cast(shared.computeIfAbsent(type, any -> create.apply(this)));
  }

  @Override
  public void addCommands(List<CommandDefinition> rows) {
    commands.addAll(rows);
  }

  @Override
  public void addInfo(InfoSection section) {
    info.add(section);
  }

  @Override
  public void addHealthCheck(Supplier<@Nullable HealthWarning> check) {
    healthChecks.add(check);
  }

  @Override
  public void addReadinessCheck(Supplier<@Nullable String> check) {
    readinessChecks.add(check);
  }

  @Override
  public void addLivenessCheck(Watchdog.Part part) {
    livenessChecks.add(part);
  }

  @Override
  public void addRoutes(Function<HttpGateway, Routes> more) {
    routes.add(more);
  }

  @Override
  public void addPort(ModulePort port) {
    ports.add(port);
  }

  @Override
  public void setExternalState(ReplicatedState state, Migration value) {
    engine.replication.setReplicatedState(state);
    migration = value;
  }

  @Override
  public void onSave(Runnable task) {
    engine.persistence.snapshots().onSave(task);
  }

  @Override
  public void onPurge(DiskPurge.Step step) {
    purges.add(step);
  }

  @Override
  public void onClientReset(Consumer<Session> task) {
    clientResets.add(task);
  }

  @Override
  public void onStart(Runnable task) {
    startTasks.add(task);
  }

  @Override
  public void onClose(Runnable task) {
    closers.add(task);
  }
}
