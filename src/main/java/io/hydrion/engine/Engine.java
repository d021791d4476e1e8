package io.hydrion.engine;

import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.DATABASES;
import static io.hydrion.config.Directives.LFU_DECAY_TIME;
import static io.hydrion.config.Directives.LFU_LOG_FACTOR;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_CLIENTS;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static io.hydrion.config.Directives.REPLICAOF;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;
import static io.hydrion.config.Directives.SECURE_DELETE;
import static io.hydrion.config.Directives.TIER_EVERY_VALUE;
import static io.hydrion.config.Directives.TLS_CLUSTER;
import static io.hydrion.config.Directives.WORK_MEMORY;
import static java.util.Objects.requireNonNull;
import static java.util.concurrent.CompletableFuture.completedFuture;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.ClusterLibraries;
import io.hydrion.cluster.LibraryCopies;
import io.hydrion.cluster.PasswordRecord;
import io.hydrion.cluster.ReplicationGroup;
import io.hydrion.cluster.ReportedRole;
import io.hydrion.cluster.SharedState;
import io.hydrion.cluster.migration.MigrationContext;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.topology.Announcement;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Node;
import io.hydrion.command.CatalogChanges;
import io.hydrion.command.info.InfoSources;
import io.hydrion.command.info.MetricHistory;
import io.hydrion.command.key.MigrateCommand;
import io.hydrion.command.server.DiskPurge;
import io.hydrion.command.server.Shutdown;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.AutomaticLog;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.durability.DatasetPurge;
import io.hydrion.durability.LibraryFiles;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.Quarantine;
import io.hydrion.durability.RdbSaver;
import io.hydrion.durability.SnapshotService;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.Worker;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.change.Watches;
import io.hydrion.execution.dispatch.AuditedCommands;
import io.hydrion.execution.dispatch.ClientLifecycle;
import io.hydrion.execution.dispatch.DirectAccess;
import io.hydrion.execution.dispatch.Dispatcher;
import io.hydrion.execution.dispatch.Stripes;
import io.hydrion.execution.dispatch.UserConnections;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.execution.metrics.HotKeys;
import io.hydrion.execution.metrics.InstantaneousMetrics;
import io.hydrion.execution.metrics.Monitors;
import io.hydrion.execution.metrics.StatsCollector;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.execution.metrics.UserStats;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.execution.tier.TierDirectory;
import io.hydrion.execution.tier.Tiering;
import io.hydrion.execution.tracking.Tracking;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.VirtualMemory;
import io.hydrion.module.ServerModule;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.replication.Replication;
import io.hydrion.script.Scripts;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.limits.Logins;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.security.tls.Tls;
import io.hydrion.server.AcceptBackpressure;
import io.hydrion.server.Backend;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Stores;
import io.hydrion.store.policy.EvictionPolicies;
import io.hydrion.store.policy.RedisPolicy;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.SharedRandom;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.SocketNetwork;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Creates the parts of one server, connects them, and closes them. Thread-safe. */
public final class Engine implements AutoCloseable {
  private static final int LEAK_WAIT_MILLIS = 5000;

  // The components that Commands, HttpRoutes and Server pass to the code that needs them.
  final ServerContext context;
  final AdmissionControl admission;
  final Tls tls;
  final Pause pause;
  final CommandExecutor executor;
  final Transactions transactions;
  final ActiveExpiry expiry;
  final Scripts scripts;
  final Persistence persistence;
  final Replication replication;
  final Shutdown shutdown;
  final LoadedModules modules;
  final DiskPurge purge;
  final ClientLifecycle clients;
  final InfoSources sources;
  final MetricHistory history;
  final MigrateCommand migrate = new MigrateCommand(this::migrationNetwork);

  private final Cron cron = new Cron("hydrion-cron");
  private final Cron memoryThread = new Cron("hydrion-memory");
  private final Eviction eviction;
  private final Reclaimer reclaimer;
  private final Tiering tiering;
  private final TierDirectory tierDirectory;
  private final Backend backend;
  private volatile Network network = SocketNetwork.forServer(null);
  private volatile @Nullable Cluster cluster;
  private volatile @Nullable SlotMigrations migrations;
  private volatile boolean hasLoadedData;

  /**
   * @param families returns the definitions of all commands, given the engine with its parts
   * @param renamed new command names by old name, in lower case; an empty one removes the command
   */
  public Engine(
      Settings settings,
      Function<Engine, ? extends Collection<CommandDefinition>> families,
      Map<String, String> renamed,
      Clock clock,
      RandomGenerator random) {
    this(settings, Modules.ALL, families, renamed, clock, random, new FileDisk(), null);
  }

  /**
   * Creates an engine with the given modules and disk.
   *
   * @param memory the native memory for keys, or null to use the Java heap
   */
  public Engine(
      Settings settings,
      List<ServerModule> withModules,
      Function<Engine, ? extends Collection<CommandDefinition>> families,
      Map<String, String> renamed,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      @Nullable VirtualMemory memory) {
    tls = new Tls(settings, clock);
    context =
        context(
            settings, Modules.types(withModules), clock, random, disk, new SlabAllocator(memory));
    AuditLog audit = context.audit();
    tls.onRefusal(
        (address, reason) ->
            audit.denied(new Actor(0, address, Addresses.ip(address), null, null), reason, null));
    String runId = randomId();
    admission =
        new AdmissionControl(
            settings,
            context.users(),
            context.sessions(),
            context.audit(),
            context.clientMemory().logins());
    pause = context.pause();
    executor =
        new CommandExecutor(
            context, (command, handler) -> AuditedCommands.wrap(context.audit(), command, handler));
    eviction = new Eviction(context, executor);
    reclaimer = new Reclaimer(context, eviction, memoryThread);
    transactions = new Transactions(context, executor);
    expiry = new ActiveExpiry(context, executor);
    tierDirectory = new TierDirectory(settings, disk, context.keyspace());
    tiering = new Tiering(context, executor, eviction, expiry, tierDirectory);
    scripts = new Scripts(context, executor, eviction);
    persistence = persistence(runId);
    replication =
        new Replication(
            context,
            executor,
            transactions,
            persistence,
            () -> Tls.encryptsPeers(settings) ? tls.network() : network,
            this::randomId);
    shutdown = new Shutdown(context, persistence, replication.replicas(), scripts);
    modules = new LoadedModules(withModules, this);
    purge =
        new DiskPurge(
            () ->
                expiry
                    .catchUp(cron)
                    .thenCombine(completedFuture(tiering.expire()), Boolean::logicalAnd),
            this::migrations,
            modules.purges,
            replication,
            new DatasetPurge(
                settings, disk, persistence, List.of(Replication.BACKLOG_FILE), tiering::purge));
    clients =
        new ClientLifecycle(
            context, executor, transactions, modules::resetClient, replication.replicas()::forget);
    sources =
        new InfoSources(
            context,
            runId,
            new InstantaneousMetrics(clock.nanos()),
            pause,
            eviction,
            reclaimer,
            expiry,
            cron::busyNanos,
            scripts,
            persistence,
            replication,
            tls,
            modules.info,
            modules.healthChecks,
            this::cluster);
    history = new MetricHistory(sources);
    Dispatcher dispatcher =
        new Dispatcher(context, executor, transactions, eviction, reclaimer, tiering);
    backend =
        new Backend(
            context,
            admission,
            new AcceptBackpressure(),
            tls,
            dispatcher,
            clients,
            persistence.durability(),
            replication,
            cron,
            this::unavailable,
            this::group,
            scripts::occupies,
            clock.millis());
    try {
      Collection<CommandDefinition> rows = families.apply(this);
      context.commands().define(rows.stream().map(CommandDefinition::command).toList(), renamed);
      rows.forEach(executor::define);
      start();
    } catch (ConfigException e) {
      close();
      throw e;
    }
  }

  private ServerContext context(
      Settings settings,
      ValueTypes types,
      Clock clock,
      RandomGenerator random,
      Disk disk,
      SlabAllocator slabs) {
    // Do not take the hash seed from the shared random generator, whose state can be derived from
    // IDs that clients see.
    long seed =
        TierDirectory.savedSeed(settings, disk)
            .orElseGet(() -> Long.getLong("hydrion.hash.seed", SeededHash.newSeed()));
    Keyspace keyspace =
        new Keyspace(Stripes.shardCount(settings), settings.get(DATABASES), seed, types, slabs);
    Stripes.follow(settings, keyspace);
    MemoryBudget budget = new MemoryBudget(slabs, clock);
    budget.setLimits(settings.get(MAXMEMORY), settings.get(WORK_MEMORY));
    ServerFlags flags = new ServerFlags(settings, clock);
    keyspace.stores().beforeUse(flags::enableCommandHooks);
    KeyListeners keyListeners = new KeyListeners();
    SharedRandom shared = new SharedRandom(random);
    CommandTable table = new CommandTable();
    Sessions sessions = new Sessions();
    HotKeys hotKeys = new HotKeys(clock, shared, flags::setTracksKeys);
    Monitors monitors = new Monitors(clock, any -> flags.restrict(ServerFlags.MONITORED, any));
    Users users = new Users(settings, table, clock, keyspace.stores()::numberOf);
    AuditLog audit = new AuditLog(settings, clock);
    return new ServerContext(
        settings,
        clock,
        cron,
        disk,
        shared,
        keyspace,
        budget,
        table,
        flags,
        new Pause(clock, cron, flags),
        users,
        sessions,
        keyListeners,
        new Watches(keyspace, keyListeners),
        new Tracking(settings, budget, cron, keyListeners, flags),
        new BlockedClients(keyspace),
        new PubSub(),
        new ClientMemory(settings, sessions, budget, clock),
        new Journal(),
        new Telemetry(
            settings,
            clock,
            new StatsCollector(CommandTable.CAPACITY),
            monitors,
            hotKeys,
            new UserStats(sessions, users)),
        audit,
        new Logins(settings, clock, users, audit),
        new RateLimiter(
            settings, clock, audit, isOn -> flags.restrict(ServerFlags.RATE_LIMITED, isOn)),
        () -> reclaimer);
  }

  private Persistence persistence(String runId) {
    DatasetLoader loading = new DatasetLoader(context, scripts.functions());
    SnapshotService snapshots =
        new SnapshotService(context, loading, context.budget()::used, runId);
    RdbSaver rdbSaver = new RdbSaver(context, snapshots, loading, runId);
    AppendLogService log = new AppendLogService(context, executor, snapshots, rdbSaver, loading);
    return new Persistence(
        loading,
        snapshots,
        rdbSaver,
        log,
        new AutomaticLog(context.settings(), context.disk(), log),
        new Quarantine(context, snapshots));
  }

  /** Starts the background tasks, and tracks changes to the settings. */
  private void start() {
    Settings settings = context.settings();
    context.users().start();
    DeclaredStores.rewriteWithChanges(context);
    context.users().onChange(context.audit()::userChanged);
    context.users().setClients(new UserConnections(context, clients));
    context.flags().listenToSettings();
    settings.addListener(this::choosePolicy, MAXMEMORY_POLICY, LFU_LOG_FACTOR, LFU_DECAY_TIME);
    settings.addListener(
        () -> context.keyspace().slabs().setZeroing(settings.get(SECURE_DELETE)), SECURE_DELETE);
    settings.addListener(this::estimateHitRate, MAXMEMORY, MAXMEMORY_POLICY);
    settings.addListener(context.clientMemory()::updateAll, MAXMEMORY_CLIENTS);
    settings.addListener(
        () ->
            context
                .sessions()
                .all()
                .forEach(session -> session.limitBulkLength(settings.get(PROTO_MAX_BULK_LEN))),
        PROTO_MAX_BULK_LEN);
    expiry.start(cron);
    tiering.start(memoryThread);
    context.keyspace().stores().force(settings.get(TIER_EVERY_VALUE));
    cron.every(InstantaneousMetrics.PERIOD_MILLIS, this::sample);
    cron.every(MetricHistory.PERIOD_MILLIS, history::sample);
    startBudget();
    persistence.rdbSaver().start();
    persistence.durability().aofRewriter().start();
    persistence.durability().applySettings();
  }

  private void choosePolicy() {
    Settings settings = context.settings();
    Stores stores = context.keyspace().stores();
    MaxmemoryPolicy kind = settings.get(MAXMEMORY_POLICY);
    if (kind != MaxmemoryPolicy.ALLKEYS_ADAPTIVE) {
      stores.setServerPolicy(
          new RedisPolicy(kind, settings.get(LFU_LOG_FACTOR), settings.get(LFU_DECAY_TIME)),
          () -> settings.get(MAXMEMORY));
    } else if (stores.serverPolicy() instanceof RedisPolicy) {
      // Create the adaptive eviction policy only if it is not already active, so that it keeps what
      // it has learned.
      stores.setServerPolicy(
          EvictionPolicies.create(EvictionPolicies.DEFAULT), () -> settings.get(MAXMEMORY));
    }
  }

  private void estimateHitRate() {
    StatsCollector counters = context.telemetry().counters();
    boolean evicts = context.settings().get(MAXMEMORY_POLICY) != MaxmemoryPolicy.NOEVICTION;
    context
        .keyspace()
        .stores()
        .estimateFor(
            evicts ? context.settings().get(MAXMEMORY) : 0,
            () -> counters.sinceStart(stats -> stats.keyspaceHits),
            () -> counters.sinceStart(stats -> stats.keyspaceMisses));
  }

  private void startBudget() {
    MemoryBudget budget = context.budget();
    Settings settings = context.settings();
    budget.register(Part.KEYS, context.keyspace()::memory);
    budget.register(Part.STORES, context.keyspace().stores()::overhead);
    budget.register(Part.CATALOG, context.keyspace().catalog()::bytes);
    budget.register(Part.DATABASES, context.keyspace()::databaseOverhead);
    budget.register(Part.USERS, context.users()::memory);
    budget.register(
        Part.BACKLOG,
        () -> Math.min(replication.history().memory(), settings.get(REPL_BACKLOG_SIZE)));
    budget.register(
        Part.REPLICAS,
        () -> Math.max(0, replication.history().memory() - settings.get(REPL_BACKLOG_SIZE)));
    budget.register(Part.LOG, context.journal()::memory);
    budget.open();
    reclaimer.start();
    memoryThread.every(Worker.FORGET_MILLIS, executor::forgetValues);
  }

  private void sample() {
    sources.metrics().recordMemory(context.budget().used());
    context
        .telemetry()
        .counters()
        .sample(sources.metrics(), context.clock().nanos(), !eviction.isWithinLimit());
  }

  /** 40 random hexadecimal digits. */
  private String randomId() {
    return Node.randomId(context.random());
  }

  /** Returns the state shared by all threads that run commands. */
  public ServerContext context() {
    return context;
  }

  /** Returns the components that the network layer needs to serve clients. */
  public Backend backend() {
    return backend;
  }

  public Replication replication() {
    return replication;
  }

  public MetricHistory history() {
    return history;
  }

  /** Access to keys for threads of the embedding application. */
  public DirectAccess directAccess() {
    DirectAccess access =
        new DirectAccess(
            context,
            executor,
            eviction,
            reclaimer,
            barrier -> {
              persistence.durability().await(barrier.logPosition());
              if (barrier.replicas() != null) {
                replication.ackTracker().await(barrier.replicas());
              }
            });
    memoryThread.every(Worker.FORGET_MILLIS, access::forgetValues);
    return access;
  }

  /** How MIGRATE connects: as in Redis, {@code tls-cluster} decides, also without a cluster. */
  private Network migrationNetwork() {
    return context.settings().get(TLS_CLUSTER) ? tls.network() : network;
  }

  /** Sets how this server connects to others without TLS. */
  public void setNetwork(Network value) {
    network = value;
  }

  /** This server as a node of a cluster; null outside a cluster. */
  public @Nullable Cluster cluster() {
    return cluster;
  }

  /** This server as a node of a cluster whose keys may be on other nodes; otherwise null. */
  @Nullable Cluster shardedCluster() {
    return context.settings().isReplicationGroup() ? null : cluster;
  }

  /** This server as a node of a replication group; otherwise null. */
  @Nullable ReplicationGroup group() {
    Cluster joined = cluster;
    return joined == null ? null : joined.group();
  }

  /** Whether this replication group node loaded any data from its files at startup. */
  boolean hasLoadedData() {
    return hasLoadedData;
  }

  /** The users that this server shares with other nodes; null: it has its own. */
  @Nullable SharedState shared() {
    Cluster joined = cluster;
    return joined == null ? null : joined.shared();
  }

  CatalogChanges catalogChanges() {
    return new CatalogChanges(context.settings(), this::cluster, this::migrations);
  }

  /** The slot migrations to and from this server; null outside a cluster. */
  @Nullable SlotMigrations migrations() {
    return migrations;
  }

  private @Nullable String unavailable() {
    Cluster joined = cluster;
    if (persistence.loading().isRunning()) {
      return Errors.LOADING;
    }
    if (replication.isStale()) {
      return Errors.STALE;
    }
    String error = joined != null ? joined.unready() : null;
    return error != null ? error : modules.unready();
  }

  /**
   * Makes this server a node of a cluster, which it joins when it begins to serve clients.
   *
   * @param id 40 hexadecimal digits, the same at each start
   * @param password null if the node keeps nothing of its cluster across restarts
   * @param libraryFiles null in the same case
   */
  void joinCluster(
      String id,
      MetadataQuorum quorum,
      Announcement announcement,
      ForwardingTransport transport,
      @Nullable PasswordRecord password,
      @Nullable LibraryFiles libraryFiles) {
    LibraryCopies.Peers peers =
        (node, question, millis) -> requireNonNull(migrations).askLibraries(node, question, millis);
    Cluster joined =
        new Cluster(
            id,
            quorum,
            announcement,
            context,
            executor,
            replication,
            transport,
            node ->
                new ClusterLibraries(
                    node,
                    context,
                    scripts.functions(),
                    persistence.quarantine(),
                    libraryFiles,
                    peers));
    cluster = joined;
    Settings settings = context.settings();
    replication.setServesAsPrimary(() -> ReportedRole.servesAsPrimary(joined, settings));
    settings.excludeFromRewrite(directive -> ReportedRole.determines(directive, settings));
    SharedState shared = joined.shared();
    if (shared != null) {
      shared.start(password);
    }
    joined
        .sharedSettings()
        .start(
            (node, question, millis) ->
                requireNonNull(migrations).askSettings(node, question, millis),
            () -> admission.closeDenied(null, clients::kill));
    migrations =
        new SlotMigrations(
            new MigrationContext(
                joined,
                quorum,
                context,
                executor,
                transactions,
                eviction,
                expiry,
                persistence.snapshots(),
                persistence.rdbSaver(),
                persistence.durability(),
                replication,
                modules.migration.join(joined, this::migrations),
                cron));
  }

  /**
   * Whether this server applies its {@code store} statements. Replicas and cluster nodes get their
   * stores from the primary or the cluster instead.
   */
  private boolean declaresStores() {
    return context.settings().get(REPLICAOF).isEmpty() && cluster == null;
  }

  /** Prepares the disk tier and the default store before persisted data is loaded. */
  void beginLoading() {
    tierDirectory.start();
    if (declaresStores()) {
      DeclaredStores.prepareDefault(context);
    }
  }

  /** Starts serving clients, once the dataset has been loaded. */
  public void beginService() {
    persistence.loading().adoptReopened();
    replication.restore();
    if (declaresStores()) {
      DeclaredStores.apply(context);
    }
    // Remove hash fields that expired while the server was down. Otherwise hashes with no live
    // field would still seem to exist.
    persistence
        .loading()
        .end(
            () ->
                CompletableFuture.runAsync(expiry::removeFields, task -> cron.after(0, task))
                    .join());
    replication.start();
    ReplicationGroup group = group();
    if (group != null) {
      startGroup(group);
    }
    Cluster joined = cluster;
    if (joined != null) {
      joined.join();
    }
    modules.startTasks.forEach(Runnable::run);
    SlotMigrations mover = migrations;
    if (mover != null) {
      mover.start();
    }
  }

  private void startGroup(ReplicationGroup group) {
    Keyspace keyspace = context.keyspace();
    try {
      hasLoadedData =
          !keyspace.isEmpty()
              || !keyspace.catalog().entries().isEmpty()
              || !keyspace.stores().all().isEmpty()
              || scripts.functions().count() > 0
              || replication.replicatedState().end() > 0;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (hasLoadedData && context.settings().get(CLUSTER_WITNESS)) {
      throw CLUSTER_WITNESS.error(
          "A witness holds no data, but its directory has some. Use an empty one.");
    }
    DeclaredStores.check(context.settings());
    group.start(
        () -> DeclaredStores.apply(context),
        requireNonNull(migrations).switchover()::spreadTopology);
  }

  /**
   * Schedules a disk tier checkpoint at shutdown if all data will have been persisted, so that the
   * next start can reuse the tier's files.
   */
  private void checkpointTierAtEnd() {
    boolean isLogged = context.journal().log() != null;
    boolean isSaved =
        isLogged
            ? context.flags().diskError() == null && !persistence.durability().isIncomplete()
            : persistence.rdbSaver().isSavedOnShutdown() && !context.settings().get(APPENDONLY);
    if (isSaved && !persistence.loading().isRunning()) {
      context.flags().restrict(ServerFlags.KEEPS_EXPIRED, true);
      persistence.durability().onEnd(() -> tierDirectory.checkpoint(isLogged));
    }
  }

  /** Stops all background work and waits for it to end. */
  @Override
  public void close() {
    migrate.close(); // the steps below may wait for its locks
    if (migrations != null) {
      migrations.close();
    }
    if (cluster != null) {
      cluster.close();
    }
    // Stop scripts before replication, which may be waiting for a lock that a script holds.
    scripts.close();
    replication.close();
    executor.close();
    purge.close();
    modules.close();
    tiering.close();
    pause.holdWrites(); // the embedding application may still be writing
    persistence.rdbSaver().close();
    checkpointTierAtEnd();
    persistence.durability().close();
    pause.close();
    cron.close();
    memoryThread.close();
    tierDirectory.close();
    context.audit().close();
    context.budget().close();
    context.keyspace().slabs().setZeroing(false);
    if (Boolean.getBoolean("hydrion.leakDetection")) {
      checkForLeaks();
      context.keyspace().slabs().discardAll();
    }
  }

  /**
   * Fails a test if memory has leaked. Waits a little first, since stopping threads may still be
   * releasing memory.
   */
  private void checkForLeaks() {
    for (int i = 0; i < LEAK_WAIT_MILLIS && leaks() != null; i++) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
    }
    String leaks = leaks();
    if (leaks != null) {
      throw new AssertionError(leaks);
    }
  }

  private @Nullable String leaks() {
    Keyspace keyspace = context.keyspace();
    long spans = keyspace.slabs().spanBytes() - keyspace.reservedBytes();
    long reserved = context.budget().work().reservedBytes();
    return spans == 0 && reserved == 0
        ? null
        : "not released: %s bytes of spans, %s of reservations".formatted(spans, reserved);
  }
}
